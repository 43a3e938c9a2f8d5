// SPDX-License-Identifier: Apache-2.0
// A quota applies to the whole cluster, but no request waits for another node. Instead, each node
// reports its usage at every upkeep: how many requests it has received, and how many bytes it
// stores. A report goes to all members, so a node omits a negligible one (is_negligible).
//
// Each node fills a token bucket with the part of the rate that corresponds to its part of the
// demand (Raghavan et al., "Cloud Control with Distributed Rate Limiting", 2007). Tokens arrive
// once per upkeep, so that the items of a transaction tend to pass or fail together.
//
// A full bucket still takes a put with a condition or a causal context if it replaces at least as
// many bytes as it stores, so that a client can renew or release a lease. Such a put waits for a
// read of its key. Blind puts are always refused, which released programs can rely on.
//
// A report is a varint with the share of the key space that the sender has counted. For each bucket
// there follow a u8 size, the name, and varints with the requests and the bytes.
#include "node/core/admin/quota.h"

#include "node/core/admin/census.h"
#include "node/core/admin/state.h"
#include "node/core/bucket/bucket.h"
#include "node/core/conditional/api.h"
#include "node/core/quorum/poll.h"
#include "node/core/read/internal.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/types/api.h"
#include "node/data/group.h"
#include "node/data/hash.h"
#include "node/data/program.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    METERS_MAX = 2048,        // fewer than the buckets whose properties a node caches
    REPORT_US = 2000000,      // between reports of a size that has not changed
    IDLE_US = 10000000,       // after which a meter without a size quota is dropped
    DEMAND_US = 4 * UPKEEP_US // the time constant of the demand's moving average
};

struct stored {
    uint64_t node;
    uint64_t bytes;
    uint32_t share;
};

// Of this node, or of all others together.
struct demand {
    double requests; // since the last upkeep, including those that were refused
    double per_s;
};

struct meter {
    uint8_t name[BUCKET_SIZE_MAX], name_size;
    struct demand own, others;
    double spent;        // tokens missing from a full token bucket
    double max_rate;     // at the last upkeep
    double ceded_per_s;  // the part of the rate that the other nodes get
    struct buffer peers; // struct stored
    uint64_t peer_bytes; // their sum
    double replicas;     // how often the reports and this node cover the key space
    uint64_t reported_bytes;
    uint64_t used_us, report_due_us;
};

static struct slice meter_name(const struct meter *meter)
{
    return slice_of(meter->name, meter->name_size);
}

static void meter_drop(struct node *node, struct meter *meter)
{
    table_remove(&node->admin->meters, hash_64(meter_name(meter)));
    buffer_done(&meter->peers);
    free(meter);
}

static struct meter *meter_least_used(const struct node *node)
{
    struct meter *meter, *oldest = NULL;

    for (size_t at = 0; (meter = table_next(&node->admin->meters, &at));) {
        if (!oldest || meter->used_us < oldest->used_us)
            oldest = meter;
    }
    return oldest;
}

// Only a bucket that has requests displaces another. Otherwise the result may be NULL.
static struct meter *meter_take(struct node *node, struct slice name, bool has_requests)
{
    uint64_t hash = hash_64(name);
    struct meter *meter = table_find(&node->admin->meters, hash);

    if (meter || (node->admin->meters.count == METERS_MAX && !has_requests))
        return meter;
    if (node->admin->meters.count == METERS_MAX)
        meter_drop(node, meter_least_used(node));
    meter = memory_new(sizeof *meter);
    memcpy(meter->name, name.data, name.size);
    meter->name_size = (uint8_t)name.size;
    meter->replicas = replicas_count(node);
    meter->used_us = node->now_us;
    table_set(&node->admin->meters, hash, meter);
    return meter;
}

// ---- requests -----------------------------------------------------------------------------------

static bool is_full(const struct meter *meter, uint64_t own, uint64_t max_bytes)
{
    return own >= max_bytes ||
           (double)own + (double)meter->peer_bytes >= (double)max_bytes * meter->replicas;
}

// The token bucket holds this node's part of one second, and may go into debt by one request or by
// the MULTI blocks that it has admitted.
static bool has_token(const struct meter *meter, uint64_t max_rate)
{
    return meter->spent <= 0 || meter->spent + meter->ceded_per_s < (double)max_rate;
}

static const char *limit_text(struct node *node, const struct quota *quota, int err)
{
    return arena_text(&node->arena, "the bucket has reached its quota of %" PRIu64 " %s",
                      err == ERR_DISK_FULL ? quota->max_bytes : quota->max_rate,
                      err == ERR_DISK_FULL
                          ? "bytes; nothing was written; delete keys or raise --max-bytes"
                          : "requests a second; nothing was done; retry with backoff");
}

static void refuse(struct node *node, const struct origin *origin, enum method method, int err,
                   const struct quota *quota)
{
    struct reply *reply = reply_new(node, method);

    reply->err = err;
    reply->is_over_quota = true;
    reply->text = slice_of_text(limit_text(node, quota, err));
    reply_send(node, origin, reply);
}

// No operation may start between steps, so this uses what the last upkeep has found.
int quota_check(struct node *node, struct slice bucket, bool stores, const char **out_text)
{
    const struct quota *quota = node->has_quotas ? &bucket_last_known(node, bucket)->quota : NULL;
    struct meter *meter;
    int err;

    if (!quota || !quota_is_set(quota))
        return 0;
    meter = meter_take(node, bucket, true);
    meter->used_us = node->now_us;
    if (quota->max_bytes && stores &&
        is_full(meter, census_stored_peek(node, bucket), quota->max_bytes))
        err = ERR_DISK_FULL;
    else if (quota->max_rate && !has_token(meter, quota->max_rate))
        err = ERR_OVERLOADED;
    else
        return 0;
    meter->own.requests += err == ERR_OVERLOADED;
    *out_text = limit_text(node, quota, err);
    return err;
}

// Whether a put has a condition under which it replaces all versions of its key.
static bool replaces_all(const struct request *put)
{
    return put->write.condition != CONDITION_NONE && put->write.condition != CONDITION_ABSENT;
}

static bool adds_data(struct node *node, const struct request *put, const struct object *stored)
{
    struct clock seen = clock_in(&node->arena);
    bool all = replaces_all(put), replaces = false;
    size_t bytes = 0;

    if (!all && token_decode(put->write.token, put->bucket, put->key, &seen))
        return true;
    for (uint32_t i = 0; i < stored->count; i++) {
        if (all || clock_contains(&seen, stored->versions[i].dot)) {
            replaces = true;
            bytes += stored->versions[i].value.size;
        }
    }
    return !replaces || put->write.value.size > bytes;
}

static void sizing_end(struct node *node, const struct poll *poll, int err,
                       const struct object *stored)
{
    struct wait_queue *puts = table_remove(&node->admin->sizings, line_of(&poll->key));

    while (puts->first) {
        struct parked *put = (struct parked *)queue_first(puts);
        const struct quota *quota = &bucket_last_known(node, put->request.bucket)->quota;

        queue_remove(&put->turn);
        if (quota->max_bytes && (err || adds_data(node, &put->request, stored))) {
            refuse(node, &put->op.origin, METHOD_PUT, ERR_DISK_FULL, quota);
            op_end(node, &put->op);
        } else {
            op_wake(node, &put->op, 0, NULL);
        }
    }
    free(puts);
}

// The puts of one key share a read, which keeps them in order.
static void sizing_join(struct node *node, const struct origin *origin, const struct request *put,
                        const struct key *key)
{
    struct wait_queue *puts = table_find(&node->admin->sizings, line_of(key));
    bool is_first = !puts;
    uint64_t read;

    if (is_first) {
        puts = memory_new(sizeof *puts);
        table_set(&node->admin->sizings, line_of(key), puts);
    }
    park_in(node, origin, put, puts);
    if (is_first)
        get_start_internal(node, key,
                           (struct internal_read){.fetched = sizing_end,
                                                  .timeout_ms = put->timeout_ms / 2 + 1,
                                                  .is_local = true,
                                                  .may_leave_region = true},
                           &read);
}

static uint32_t requests_in(const struct request *request)
{
    struct reader chain = chain_of(request);
    uint32_t count = 0;

    if (!reader_left(&chain))
        return !request->is_follow_up && !(request->lock.is_bare && request->lock.releases);
    for (struct chain_link link; chain_next(&chain, &link);)
        count += !link.is_counted;
    return count;
}

bool quota_holds_back(struct node *node, const struct origin *origin, const struct request *request,
                      const struct key *key)
{
    const struct slice *prepares = request_write(request)->prepares;
    struct slice bucket = prepares ? *prepares : request->bucket;
    const struct quota *quota = bucket_quota(node, bucket);
    bool stores = prepares || request->method == METHOD_ADD ||
                  (request->method == METHOD_PUT && !put_renews(request));
    uint32_t counts = requests_in(request);
    bool may_replace = request->method == METHOD_PUT && !prepares && !request->write.is_update &&
                       (request->write.has_token || replaces_all(request));
    bool meets_full;
    struct meter *meter;

    if (!quota || bucket_is_internal(bucket))
        return false;
    meter = meter_take(node, bucket, true);
    meter->used_us = node->now_us;
    meets_full = quota->max_bytes && stores && !request->may_overfill && !request->is_admitted &&
                 is_full(meter, census_stored(node, bucket), quota->max_bytes);
    if (meets_full && !may_replace) {
        refuse(node, origin, request->method, ERR_DISK_FULL, quota);
        return true;
    }
    // The programs of a refused chain come again one by one, and are counted then.
    if (quota->max_rate && counts > 1 &&
        meter->spent + meter->ceded_per_s + counts > (double)quota->max_rate) {
        reply_error(node, origin, request->method, ERR_UNAVAILABLE, "the chain exceeds the quota");
        return true;
    }
    meter->own.requests += counts;
    if (quota->max_rate && counts && !request->is_admitted && !has_token(meter, quota->max_rate)) {
        refuse(node, origin, request->method, ERR_OVERLOADED, quota);
        return true;
    }
    meter->spent += quota->max_rate ? counts : 0;
    if (meets_full)
        sizing_join(node, origin, request, key);
    return meets_full;
}

// ---- reports ------------------------------------------------------------------------------------

static void stored_note(struct meter *meter, struct stored report)
{
    struct stored *peers = (void *)meter->peers.data;

    for (size_t i = 0; i < meter->peers.size / sizeof *peers; i++) {
        if (peers[i].node == report.node) {
            peers[i] = report;
            return;
        }
    }
    buffer_add(&meter->peers, &report, sizeof report);
}

void quotas_reported(struct node *node, uint64_t from, const struct message *message)
{
    struct reader reader = reader_of(message->payload);
    uint64_t share = reader_varint(&reader);

    if (!node->topology || share > SHARDS_MAX)
        return;
    while (reader_left(&reader)) {
        struct slice name = reader_slice(&reader, reader_u8(&reader));
        uint64_t requests = reader_varint(&reader);
        uint64_t bytes = reader_varint(&reader);
        struct meter *meter;

        if (reader.failed || !name.size || requests > UINT32_MAX || bytes > QUOTA_MAX)
            return;
        meter = meter_take(node, name, requests > 0);
        if (!meter)
            continue;
        if (requests)
            meter->used_us = node->now_us;
        meter->others.requests += (double)requests;
        stored_note(meter, (struct stored){from, bytes, (uint32_t)share});
    }
}

// ---- upkeep -------------------------------------------------------------------------------------

static void demand_age(struct demand *demand, double seconds)
{
    const double memory_s = DEMAND_US / 1e6;

    demand->per_s = (demand->per_s * memory_s + demand->requests) / (memory_s + seconds);
    demand->requests = 0;
}

// While the demand is within the quota, a node may use all that the others leave.
static void tokens_add(struct meter *meter, double max_rate, double seconds)
{
    double total;

    demand_age(&meter->own, seconds);
    demand_age(&meter->others, seconds);
    total = meter->own.per_s + meter->others.per_s;
    meter->ceded_per_s = meter->others.per_s * (total > max_rate ? max_rate / total : 1);
    meter->spent -= (max_rate - meter->ceded_per_s) * seconds;
    if (meter->spent < 0 || max_rate <= 0)
        meter->spent = 0;
    if (max_rate < meter->max_rate && meter->spent > max_rate + 1)
        meter->spent = max_rate + 1;
    meter->max_rate = max_rate;
    if (meter->spent > max_rate + 1) // a debt is demand, or each node would repay at the full rate
        meter->own.requests += max_rate * seconds + 1;
}

// Replicas that are down or not counted yet are taken to be like the others. That needs reports
// about most replicas, because one large group makes a few of them look like a full bucket.
static void peers_sum(struct node *node, struct meter *meter)
{
    struct stored *peers = (void *)meter->peers.data;
    double covered = census_stored_share(node);
    size_t kept = 0;

    meter->peer_bytes = 0;
    for (size_t i = 0; i < meter->peers.size / sizeof *peers; i++) {
        if (!node_reachable(node, peers[i].node))
            continue;
        meter->peer_bytes += peers[i].share ? peers[i].bytes : 0;
        covered += peers[i].share;
        peers[kept++] = peers[i];
    }
    meter->peers.size = kept * sizeof *peers;
    covered /= SHARDS_MAX;
    meter->replicas = 2 * covered >= replicas_count(node) ? covered : replicas_count(node);
}

// While half of a quota is unused, the members together may leave an eighth of it unreported.
static bool is_negligible(const struct node *node, double own, double total, double limit)
{
    return 2 * total < limit && 8 * own * members_count(node) < limit;
}

static bool rate_needs_report(const struct node *node, const struct meter *meter, double requests)
{
    return requests > 0 && meter->max_rate > 0 &&
           !is_negligible(node, meter->own.per_s, meter->own.per_s + meter->others.per_s,
                          meter->max_rate);
}

static bool size_needs_report(const struct node *node, const struct meter *meter, uint64_t bytes,
                              uint64_t max_bytes)
{
    uint64_t last = meter->reported_bytes;
    uint64_t change = bytes > last ? bytes - last : last - bytes;
    double size = ((double)bytes + (double)meter->peer_bytes) / meter->replicas;

    if (max_bytes && node->now_us >= meter->report_due_us)
        return true;
    return change && !is_negligible(node, (double)change,
                                    (double)bytes > size ? (double)bytes : size, (double)max_bytes);
}

static void meter_upkeep(struct node *node, struct meter *meter, double seconds,
                         struct buffer *report)
{
    const struct quota *known = bucket_quota(node, meter_name(meter));
    struct quota quota = known ? *known : (struct quota){0};
    uint64_t bytes = quota.max_bytes ? census_stored(node, meter_name(meter)) : 0;
    double requests = meter->own.requests;

    tokens_add(meter, (double)quota.max_rate, seconds);
    if (rate_needs_report(node, meter, requests) ||
        size_needs_report(node, meter, bytes, quota.max_bytes)) {
        buffer_add_u8(report, meter->name_size);
        buffer_add_slice(report, meter_name(meter));
        buffer_add_varint(report, (uint64_t)requests);
        buffer_add_varint(report, bytes);
        meter->reported_bytes = bytes;
        meter->report_due_us = node->now_us + REPORT_US;
    }
    peers_sum(node, meter);
    if (!quota.max_bytes && meter->spent <= meter->max_rate + 1 &&
        node->now_us - meter->used_us > IDLE_US)
        meter_drop(node, meter);
}

static void report_send(struct node *node, struct slice buckets)
{
    struct buffer payload = {0};
    struct message message = {.kind = MESSAGE_USAGE};

    buffer_add_varint(&payload, census_stored_share(node));
    buffer_add_slice(&payload, buckets);
    message.payload = arena_copy(&node->arena, buffer_slice(&payload));
    buffer_done(&payload);
    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t member = member_at(node, i);

        if (peer_is_linked(node, member))
            node_send(node, member, &message);
    }
}

void quotas_upkeep(struct node *node)
{
    struct admin_state *admin = node->admin;
    double seconds = (double)(node->now_us - admin->metered_us) / 1e6;
    size_t count = admin->meters.count;
    struct buffer report = {0};
    uint64_t *hashes;

    admin->metered_us = node->now_us;
    if (!count || !node->topology)
        return;
    hashes = arena_alloc(&node->arena, count * sizeof *hashes);
    for (size_t i = 0, at = 0; i < count; i++)
        hashes[i] = hash_64(meter_name(table_next(&admin->meters, &at)));
    ids_sort(hashes, count, sizeof *hashes);
    for (size_t i = 0; i < count; i++)
        meter_upkeep(node, table_find(&admin->meters, hashes[i]), seconds, &report);
    if (report.size)
        report_send(node, buffer_slice(&report));
    buffer_done(&report);
}

void quotas_done(struct node *node)
{
    struct wait_queue *puts;
    struct meter *meter;

    for (size_t at = 0; (meter = table_next(&node->admin->meters, &at));) {
        buffer_done(&meter->peers);
        free(meter);
    }
    table_done(&node->admin->meters);
    for (size_t at = 0; (puts = table_next(&node->admin->sizings, &at));)
        free(puts);
    table_done(&node->admin->sizings);
}
