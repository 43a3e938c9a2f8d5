// SPDX-License-Identifier: Apache-2.0
// Where requests enter: refused at once, answered at once, coordinated here, forwarded once to an
// owner, or parked until something that they need has been fetched. Where no owner serves, the node
// that was asked coordinates as a guest, unless that is forbidden (strict).
#include "node/core/request.h"

#include "node/core/abandoned/abandoned.h"
#include "node/core/admin/about.h"
#include "node/core/admin/bucket_request.h"
#include "node/core/admin/held.h"
#include "node/core/admin/keys.h"
#include "node/core/admin/plan.h"
#include "node/core/admin/quota.h"
#include "node/core/admin/sizes.h"
#include "node/core/admin/status.h"
#include "node/core/auth/rights.h"
#include "node/core/auth/users_request.h"
#include "node/core/bucket/bucket.h"
#include "node/core/bucket/locality.h"
#include "node/core/conditional/api.h"
#include "node/core/feed/api.h"
#include "node/core/fetch/api.h"
#include "node/core/observe/api.h"
#include "node/core/overload.h"
#include "node/core/prepare/behind.h"
#include "node/core/relay/relay.h"
#include "node/core/route/forward.h"
#include "node/core/route/hold.h"
#include "node/core/route/owners_first.h"
#include "node/core/route/region_lock.h"
#include "node/core/route/returning.h"
#include "node/core/route/succession.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/share.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/topology/cluster_init.h"
#include "node/core/topology/finalize.h"
#include "node/core/types/api.h"
#include "node/core/types/typed.h"
#include "node/data/plain_commit.h"
#include "node/data/program.h"

#include <inttypes.h>

// 0, or why a request for data is refused before its key is looked at.
static int data_refusal(struct node *node, const struct request *request, const char **out_text)
{
    if (!node->topology) {
        *out_text = reply_no_cluster(node);
        return ERR_NO_CLUSTER;
    }
    if (request_write(request)->value.size > node->settings.value_size_max &&
        !request->lock.is_set && !request->write.is_program) {
        *out_text = arena_text(&node->arena, "a value of %zu bytes is over the limit of %zu bytes",
                               request->write.value.size, node->settings.value_size_max);
        return ERR_TOO_LARGE;
    }
    if (bucket_class_of(request->bucket)->is_reserved) {
        *out_text = "bucket names that begin with '$' are reserved";
        return ERR_INVALID;
    }
    if (request->method == METHOD_EXPIRE && !request->set) {
        *out_text =
            "expire: ttl_ms is missing: give the time to live in milliseconds, or 0 for no expiry";
        return ERR_INVALID;
    }
    return 0;
}

static int commit_refusal(struct node *node, const struct request *request, const char **out_text)
{
    struct request_records records = request_records(request);
    int err = 0;

    while (!err && request_records_next(&records)) {
        err = data_refusal(node, &records.record, out_text);
        if (!err)
            err = typed_refusal(node, &records.record, out_text);
    }
    return err;
}

static bool is_typed(const struct request *request)
{
    return bucket_is_typed(request->bucket) || request->method == METHOD_ADD ||
           request->method == METHOD_GROUP;
}

static const char *key_refusal(struct node *node, const struct request *request)
{
    if (request->bucket.size == 0 || request->bucket.size > BUCKET_SIZE_MAX)
        return arena_text(&node->arena, "a bucket name has 1..%d bytes, but this one has %zu",
                          BUCKET_SIZE_MAX, request->bucket.size);
    return arena_text(&node->arena, "a key has 1..%d bytes, but this one has %zu", KEY_SIZE_MAX,
                      request->key.size);
}

// While the bucket's properties are being read nobody knows: the request comes here again.
static bool asks_one(struct node *node, const struct request *request)
{
    struct bucket_properties properties = {.r = request->r};
    uint64_t waits_for;

    if (request->r == LEVEL_DEFAULT &&
        bucket_lookup(node, request->bucket, &properties, &waits_for))
        return false;
    return level_resolve(properties.r, replicas_count(node)) == 1;
}

// Whether a client's request for a typed bucket is the first owner's to coordinate, and that is not
// this node. A node that has stepped aside sends its reads after the writes that it now forwards.
static bool first_is_elsewhere(struct node *node, const struct origin *origin,
                               const struct request *request, const struct key *key)
{
    return bucket_is_typed(request->bucket) &&
           (method_writes(request->method) || request->lock.mode || node->is_aside ||
            hold_follows_write(node, origin->client_port, key) || asks_one(node, request)) &&
           leader_is_another(node, key->shard, locality_of(node, request, key->shard).first);
}

// The first owner that can leads the shard; one that was asked by another node is.
static bool coordinates(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key)
{
    bool asked = origin->kind == ORIGIN_PEER;

    if (asked && (peer_knows_shutdown(node, origin->peer) ||
                  returning_lacks_links(node, origin->peer, request, key->shard)))
        return false;
    if (self_steps_aside(node, key->shard) && forward_possible(node, request, key->shard))
        return false;
    if (!request_is_led(request))
        return node_holds(node, key->shard) &&
               (asked || !first_is_elsewhere(node, origin, request, key));
    return asked ? node_serves(node, key->shard) : leader_is_self(node, key->shard);
}

// Once, however often the request is restarted. A listing of a whole bucket has no key.
static void count_key(struct node *node, const struct key *key, bool writes)
{
    observe_key(node, key, writes);
    observe_source(node, node->uncounted, key->bucket, (uint32_t[]){!writes, writes});
}

static void count(struct node *node, const struct request *request, const struct key *key)
{
    struct reader chain = chain_of(request);
    struct key linked;

    if (!reader_left(&chain) && request->key.size && !request->lock.is_bare)
        count_key(node, key, request->method != METHOD_GET && request->method != METHOD_GROUP);
    for (struct chain_link link; reader_left(&chain) && chain_next(&chain, &link);) {
        if (!link.is_counted && !key_locate(node, key->bucket, link.key, &linked))
            count_key(node, &linked, link.writes);
    }
    node->uncounted = NULL;
}

static void coordinate_when_cached(struct node *node, struct origin origin,
                                   const struct request *request, const struct key *key)
{
    bool may_wait = !origin.is_past_gate && gate_is_on(node);

    origin.is_past_gate = true; // a restart must not queue behind later requests
    if (!may_wait || !gate_holds_request(node, &origin, request, key))
        request_coordinate(node, &origin, request, key);
}

// Whether a client's request was held back for a quota, or waits for its flow's turn.
static bool is_kept_out(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key)
{
    struct wait_queue *queue;

    if (node->has_quotas && quota_holds_back(node, origin, request, key))
        return true;
    queue = origin->flow && !origin->peer ? share_queue(node, origin, request) : NULL;
    if (queue)
        park_for_share(node, origin, request, queue);
    return queue != NULL;
}

// Returns false if the program was declined or rerouted, or waits for properties or locks.
static bool program_admit(struct node *node, const struct origin *origin,
                          const struct request *request, const struct key *key)
{
    struct bucket_properties properties;
    uint64_t waits_for;
    int err;

    if (origin->peer)
        return true;
    err = bucket_lookup(node, request->bucket, &properties, &waits_for);
    if (err == ERR_AGAIN)
        park_request(node, origin, request, waits_for);
    else if (leader_suits(node, request, key->shard,
                          err ? bucket_last_known(node, request->bucket) : &properties))
        return region_lock_admit(node, origin, request, key->shard) &&
               !forward_declined(node, origin, request, key);
    else
        reply_send(node, origin, reply_new(node, request->method));
    return false;
}

static void data_request(struct node *node, const struct origin *origin,
                         const struct request *request)
{
    const char *text = NULL;
    bool is_put_check = request->method == METHOD_PUT && request->owners == OWNERS_CHECK;
    struct key key;
    int err = data_refusal(node, request, &text);

    if (!err && is_typed(request) && !is_put_check) // which needs no valid value
        err = request_is_commit(request) ? commit_refusal(node, request, &text)
                                         : typed_refusal(node, request, &text);
    if (!err) {
        err = request_locate(node, request, &key);
        text = err ? key_refusal(node, request) : NULL;
    }
    if (!err && request->owners && !owners_first_admit(node, origin, request, key.shard))
        return;
    if (!err && node->counts.avoid == AVOID_CUT_OFF && node->uncounted)
        err = unheard_refusal(node, request, key.shard, &text);
    if (!err && slice_is(request->bucket, PREMISES_BUCKET) && method_writes(request->method))
        err = premises_protect(node, &request, node->uncounted && !node->uncounted->who.is_node,
                               &text);
    if (!err && node->uncounted) {
        count(node, request, &key);
        if (is_kept_out(node, origin, request, &key))
            return;
    }
    if (!err && bucket_class_of(request->bucket)->is_led)
        request = leader_include(node, request, key.shard);
    if (err)
        reply_error(node, origin, request->method, err, text);
    else if ((node->hold_due_us && hold_keep_order(node, origin, request, &key)) ||
             (request_is_program(request) && !program_admit(node, origin, request, &key)) ||
             (cluster_has_regions(node) && !locality_admit(node, origin, request, key.shard)) ||
             (request->lock.releases && succession_keep_order(node, origin, request, key.shard)))
        return;
    else if (coordinates(node, origin, request, &key))
        coordinate_when_cached(node, *origin, request, &key);
    else if (!behind_keep_order(node, origin, request, &key) &&
             !(request_is_led(request) && bucket_keep_order(node, origin, request)))
        forward_start(node, origin, request, &key);
}

typedef void request_handler(struct node *node, const struct origin *origin,
                             const struct request *request);

// A login has no handler, because the driver answers it.
static request_handler *const handlers[METHOD_COUNT] = {
    [METHOD_PING] = status_request,        [METHOD_GET] = data_request,
    [METHOD_PUT] = data_request,           [METHOD_DELETE] = data_request,
    [METHOD_SCAN] = scan_request,          [METHOD_BUCKET_SET] = bucket_request,
    [METHOD_BUCKET_SHOW] = bucket_request, [METHOD_CLUSTER_INIT] = cluster_init_request,
    [METHOD_TOPOLOGY] = topology_request,  [METHOD_STATUS] = status_request,
    [METHOD_REPLICAS] = replicas_request,  [METHOD_HELD] = held_request,
    [METHOD_COMPACT] = compact_request,    [METHOD_PLAN] = plan_request,
    [METHOD_EXPIRE] = data_request,        [METHOD_KEYS] = keys_request,
    [METHOD_ADD] = data_request,           [METHOD_GROUP] = data_request,
    [METHOD_ACCESS] = users_request,       [METHOD_SIZES] = sizes_request,
    [METHOD_TOP] = observe_request,        [METHOD_SLOW] = observe_request,
    [METHOD_CHANGES] = changes_request,
};

static void request_dispatch(struct node *node, const struct origin *origin,
                             const struct request *request)
{
    if (!cluster_finalized(node, RELEASE_0_6) && !owners_first_follows_decline(node, request) &&
        finalize_holds_request(node, origin, request))
        return;
    if (handlers[request->method])
        handlers[request->method](node, origin, request);
    else
        reply_error(node, origin, request->method, ERR_METHOD, "no such method");
}

// Nodes ask how they are while somebody looks on: that is no load to be shown.
static bool is_of_nodes(const struct origin *origin, const struct request *request)
{
    return request->about || (origin->kind == ORIGIN_PEER &&
                              (request->method == METHOD_STATUS || request->method == METHOD_TOP));
}

static bool scan_is_held(struct node *node, const struct origin *origin,
                         const struct request *request)
{
    return method_is(request->method, M_SCANS) && gate_is_on(node) &&
           gate_holds_request(node, origin, request, NULL);
}

static uint32_t timeout_ms_of(const struct request *request)
{
    if (request->timeout_ms == 0)
        return TIMEOUT_MS_DEFAULT;
    return request->timeout_ms < TIMEOUT_MS_MAX ? request->timeout_ms : TIMEOUT_MS_MAX;
}

void request_step(struct node *node, const struct origin *origin, const struct request *request)
{
    struct request checked = *request;
    const char *text = NULL;
    int err = 0;

    check(checked.method < METHOD_COUNT);
    checked.timeout_ms = timeout_ms_of(request);
    // A ping asks whether requests may come (again).
    if (!method_is(checked.method, M_INSTANT) || (node->draining && checked.method == METHOD_PING))
        err = admission_refusal(node, origin, &checked, &text);
    node->counts.requests += !is_of_nodes(origin, &checked);
    if (err)
        reply_error(node, origin, checked.method, err, text);
    else if (checked.about && checked.about != node->settings.self.id)
        about_start(node, origin, &checked);
    else if (!scan_is_held(node, origin, &checked))
        request_dispatch(node, origin, &checked);
}

void request_asked(struct node *node, const struct origin *origin, const struct event *event)
{
    struct origin asker = *origin;
    const char *text;
    bool checks = !event->request->is_authorized;
    int err = checks ? rights_refusal(node, &event->who, event->request, &text) : 0;

    asker.may_not_read = checks && rights_hide_key(node, &event->who, event->request);
    if (!err)
        err = context_refusal(node, event, &text);
    if (err) {
        reply_error(node, origin, event->request->method, err, text);
        return;
    }
    asker.lease_end_us = node->now_us + UINT64_C(1000) * timeout_ms_of(event->request);
    asker.client_port = event->requester ? event->requester->port : 0;
    node->uncounted = event->requester || !event->who.is_node ? event : NULL;
    if (shares_apply(node) && method_has_key(event->request->method))
        share_assign(node, event, event->request, &asker);
    abandoned_watch(node, &asker, event->request);
    request_step(node, &asker, event->request);
    node->uncounted = NULL;
}

// ---- beginning anew -----------------------------------------------------------------------------

static void parked_restart(struct node *node, struct op *op)
{
    struct request request = request_again(node, op, &((struct parked *)op)->request);
    struct origin origin = op->origin;

    op_end(node, op);
    request_dispatch(node, &origin, &request);
}

// The record is damaged here, and nobody can tell yet what it held: another owner coordinates. A
// request that somebody forwarded goes back to him, and he does the same.
static bool parked_elsewhere(struct node *node, struct op *op)
{
    struct request request = request_again(node, op, &((struct parked *)op)->request);
    struct origin origin = op->origin;
    struct key key;

    if (origin.kind != ORIGIN_CLIENT || request.method == METHOD_BUCKET_SET ||
        key_locate(node, request.bucket, request.key, &key) ||
        !forward_possible(node, &request, key.shard))
        return false;
    op_end(node, op);
    forward_start(node, &origin, &request, &key);
    return true;
}

// The list may grow meanwhile.
void requests_resume(struct node *node)
{
    for (size_t at = 0; at < node->woken.size; at += sizeof(struct woken)) {
        struct woken woken;
        struct op *op;

        memcpy(&woken, node->woken.data + at, sizeof woken);
        op = op_find(node, woken.id);
        if (!op)
            continue;
        if (!woken.err) {
            parked_restart(node, op);
        } else if (woken.err != ERR_DAMAGED || !parked_elsewhere(node, op)) {
            reply_error(node, &op->origin, op->method, woken.err, woken.text);
            op_end(node, op);
        }
    }
    node->woken.size = 0;
}
