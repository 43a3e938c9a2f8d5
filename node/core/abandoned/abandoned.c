// SPDX-License-Identifier: Apache-2.0
// A coordinator can make a put within its lease (lease.c), and then be paused or cut off before any
// other replica has it. A later put wins by its timestamp, but only until it expires. A later
// delete or change of expiry cannot cover a dot that it has never seen.
//
// The rule is that an abandoned put shares the fate of its key. The client's node keeps a list of
// such puts on disk, and records there what its clients' later writes do to their keys. It asks the
// coordinator for each put's dot. It then reads the key from a majority of the owners, and has the
// fate applied (retract.c), until a read shows that nothing is left to do.
//
// A coordinator that has restarted may not know the dot. The put is then the version that its
// previous process wrote with the same value while the request was in flight. That time ends
// early enough to exclude every write that follows the report. In case the coordinator's clock was
// set back, the dots of this node's later writes are excluded too. So is every copy by an expire,
// which may have been acknowledged: its timestamp lacks STAMP_ORIGINAL.
//
// A copy carries the id of the operation that forwarded its expire. Any
// replica can therefore identify the copy of an abandoned expire, without a clock.
//
// A value in a plain bucket cannot get a new expiry and keep its dot, and a copy would escape a
// delete that has seen only the put. Such a put stays in the list, and is deleted at the deadline.
// Deleting it sooner could lose an acknowledged write that it has replaced.
#include "node/core/abandoned/abandoned.h"

#include "node/core/abandoned/later.h"
#include "node/core/abandoned/list.h"
#include "node/core/abandoned/state.h"
#include "node/core/conditional/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/read/internal.h"
#include "node/core/relay/lease.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/first.h"
#include "node/core/shard/reports.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"
#include "node/data/hash.h"

enum {
    STEPS_MAX = 128,     // questions and reads in one upkeep
    WAIT_MS_MAX = 60000, // between two of them for a put that waits for its deadline
    CENSUSES_MAX = 4,    // in one upkeep; each fetches a value from every owner
    SKEW_MS = 1000       // by which the coordinator's clock may be behind
};

// ---- applying a fate ----------------------------------------------------------------------------

static bool matches_without_dot(const struct abandoned *put, const struct version *version)
{
    if (version->copied_by == put->op)
        return may_have_dot(put, version->dot);
    return may_have_dot(put, version->dot) && (version->stamp & STAMP_ORIGINAL) &&
           version->stamp <= put->until_stamp &&
           (version->stamp >> STAMP_LOGICAL_BITS) + SKEW_MS >= put->since_ms &&
           hash_64(version->value) == put->value_hash;
}

static const struct version *version_find(const struct abandoned *put, const struct object *object)
{
    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *at = &object->versions[i];

        if (put->dot.counter ? !dot_compare(at->dot, put->dot) : matches_without_dot(put, at))
            return at;
    }
    return NULL;
}

// A client of another node may have changed the expiry again, also without seeing the put.
static struct fate fate_latest(const struct abandoned *put, const struct object *object)
{
    struct fate fate = put->fate;

    for (uint32_t i = 0; put->fate.deadline_ms != FATE_DELETED && i < object->count; i++) {
        const struct version *at = &object->versions[i];

        if (at->stamp > fate.stamp && renewal_read_deadline(at, &fate.deadline_ms))
            fate.stamp = at->stamp;
    }
    return fate;
}

static bool has_plain_expiry(const struct abandoned *put)
{
    return put->fate.stamp && put->fate.deadline_ms != FATE_DELETED &&
           !bucket_is_typed(put->key.bucket);
}

static bool is_overdue(const struct node *node, const struct abandoned *put)
{
    return has_plain_expiry(put) && !deadline_outlasts(put->fate.deadline_ms, node->expiry_ms);
}

static bool has_value_before(const struct node *node, const struct object *object, uint64_t stamp)
{
    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *at = &object->versions[i];

        if (at->stamp < stamp && deadline_outlasts(at->expires_ms, node->expiry_ms))
            return true;
    }
    return false;
}

// The reads become rarer with the distance from the deadline, both before and after it.
static void deadline_await(const struct node *node, struct abandoned *put)
{
    uint64_t now_ms = node->expiry_ms, deadline_ms = put->fate.deadline_ms;
    uint64_t wait_ms = deadline_ms > now_ms ? deadline_ms - now_ms : now_ms - deadline_ms;

    put->is_waiting = true;
    if (now_ms)
        put->due_us = node->now_us + 1000 * (wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX);
}

// Turns the fate into a delete once the key has expired. A client of another node may have renewed
// the older value, which the delete must not uncover. `own` is NULL if the put has not arrived.
static void plain_expiry_step(struct node *node, struct abandoned *put, const struct object *object,
                              const struct version *own)
{
    uint64_t deadline_ms = put->fate.deadline_ms;
    uint64_t stamp = own ? own->stamp : put->fate.stamp;
    bool outlasts = own && deadline_ms && deadline_outlasts(own->expires_ms, deadline_ms);

    if (own && !outlasts) {
        put->fate = (struct fate){0};
        node->abandoned->list->has_changed = true;
    } else if (is_overdue(node, put) && !has_value_before(node, object, stamp)) {
        put->fate.deadline_ms = FATE_DELETED;
        node->abandoned->list->has_changed = true;
    } else if (own) {
        deadline_await(node, put);
    }
}

// A put whose expiry is right stays in the list, because the next write may miss it again.
static void key_fetched(struct node *node, const struct poll *poll, int err,
                        const struct object *merged)
{
    struct abandoned_list *list = node->abandoned->list;
    const struct version *own;
    struct abandoned *put;
    struct fate fate;
    uint32_t at = 0;
    bool is_gone;

    while (at < list->count && list->puts[at]->read != poll->op.id)
        at += 1;
    if (at == list->count || err)
        return;
    put = list->puts[at];
    if (!put->dot.counter && is_being_replaced(list, put))
        return;
    own = version_find(put, merged);
    is_gone = !own && put->dot.counter && clock_contains(&merged->rest, put->dot);
    put->has_arrived = own || is_gone;
    if (quorum_count(&poll->quorum) <= poll->owner_count / 2 || (own && !put->known_us))
        return;
    if (is_gone) {
        list_drop(list, at);
        return;
    }
    put->is_waiting = false;
    if (has_plain_expiry(put))
        plain_expiry_step(node, put, merged, own);
    if (!own || !put->fate.stamp)
        return;
    list->has_changed |= !put->dot.counter;
    put->dot = own->dot;
    if (put->is_waiting)
        return;
    fate = fate_latest(put, merged);
    if (fate_is_due(&put->key, merged, own, fate)) {
        retract_send(node, leader_among(node, poll->key.shard, RANKS_ALL), &put->key, own->dot,
                     fate);
    } else {
        put->fate = (struct fate){0};
        list->has_changed = true;
    }
}

// Clients are refused once all operations are in use, so a burst of reads stops at half of them.
static bool has_spare_operations(const struct node *node)
{
    return ops_load(node) < (size_t)node->settings.operations_max * OPS_PER_REQUEST / 2;
}

// The coordinator can delete the put before it spreads. The read may drop the put from the list.
static void fate_pursue(struct node *node, struct abandoned *put)
{
    struct internal_read read = {.fetched = key_fetched, .timeout_ms = TIMEOUT_MS_DEFAULT};
    struct key key = put->key;

    key.shard = key_shard(&key, node->topology->shards);
    if (put->dot.counter && put->fate.deadline_ms == FATE_DELETED)
        retract_send(node, put->coordinator, &key, put->dot, put->fate);
    read.is_local = !put->has_arrived && !is_overdue(node, put) && cluster_has_regions(node) &&
                    owners_local(node, key.shard);
    get_start_internal(node, &key, read, &put->read);
}

bool abandoned_is_read_by(const struct node *node, uint64_t op)
{
    const struct abandoned_list *list = node->abandoned->list;

    for (uint32_t i = 0; list && i < list->count; i++) {
        if (list->puts[i]->read == op_id_of(op) || list->puts[i]->census == op_id_of(op))
            return true;
    }
    return false;
}

void abandoned_named(struct node *node, uint64_t from, const struct message *message)
{
    struct abandoned_list *list = node->abandoned->list;
    struct reader reader = reader_of(message->payload);
    uint64_t actor = reader_u64(&reader), counter = reader_u64(&reader);

    // The loop runs backwards, because a step can drop its own put.
    for (uint32_t i = list && node->topology ? list->count : 0; i-- > 0;) {
        struct abandoned *put = list->puts[i];

        if (put->op != message->op || put->coordinator != from || put->known_us)
            continue;
        put->known_us = node->now_us;
        put->dot = reader.failed ? put->dot : (struct dot){actor, counter + put->index};
        list->has_changed = true;
        if (!put->dot.actor)
            list_drop(list, i);
        else if (put->fate.stamp && has_spare_operations(node))
            fate_pursue(node, put);
    }
}

// ---- forgetting a put ---------------------------------------------------------------------------

// A census would miss a put that waits for a stalled disk, or that only a pending replica has.
static bool owners_are_steady(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX], heirs[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    for (uint32_t rank = 0; rank < count; rank++) {
        if (!node_reachable(node, owners[rank]) || disk_is_stalled(node, owners[rank]))
            return false;
    }
    return !heirs_list(node, shard, heirs);
}

// Once the cluster has long been healthy, only owners can have the put. Anti-entropy may still be
// behind, so only a census shows which of them do.
static bool has_cooled_down(struct node *node, struct abandoned *put)
{
    if (!put->known_us)
        return false;
    if (put->is_waiting || !owners_are_steady(node, key_shard(&put->key, node->topology->shards)))
        put->known_us = node->now_us;
    if (node->now_us - put->known_us < node->settings.repair_cool_down_us)
        return false;
    repair_ask_all(node);
    return repair_all_well(node);
}

static bool all_have_seen(struct node *node, const struct poll *poll, struct dot dot)
{
    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        struct object object;

        check(poll->answers[rank].state == ANSWER_OK);
        answer_decode(node, &poll->answers[rank], &object);
        if (!clock_contains(&object.rest, dot))
            return false;
    }
    return true;
}

static void census_fetched(struct node *node, const struct poll *poll, int err,
                           const struct object *merged)
{
    struct abandoned_list *list = node->abandoned->list;
    const struct version *own;
    struct abandoned *put;
    uint32_t at = 0;

    while (at < list->count && list->puts[at]->census != poll->op.id)
        at += 1;
    if (at == list->count || err || !repair_all_well(node))
        return;
    put = list->puts[at];
    own = version_find(put, merged);
    if (!own)
        list_drop(list, at);
    else if (!put->spread_us && all_have_seen(node, poll, own->dot))
        put->spread_us = put->known_us = node->now_us;
}

// Restarts the cool-down, which therefore spaces the attempts. It may drop the put from the list.
static void census_start(struct node *node, struct abandoned *put)
{
    struct key key = put->key;

    key.shard = key_shard(&key, node->topology->shards);
    put->known_us = node->now_us;
    get_start_census(node, &key, census_fetched, &put->census);
}

// Commands that were in flight during the census may have missed the put, so it stays for another
// cool-down. Later ones see it and need no help, which frees a key whose expiry keeps changing.
static bool has_settled(const struct node *node, const struct abandoned *put)
{
    return put->spread_us && (!put->fate.stamp ||
                              put->fate_us >= put->spread_us + node->settings.repair_cool_down_us);
}

// ---- upkeep -------------------------------------------------------------------------------------

// Returns whether it has sent anything.
static bool put_step(struct node *node, struct abandoned *put)
{
    uint64_t id = put->coordinator;
    bool asks, reads;

    if (!put->known_us && (!member_is(node, id) || member_is_dead(node, id)))
        put->known_us = node->now_us;
    asks = !put->known_us && node_reachable(node, id) && !peer_is_stuck(node, id);
    reads =
        put->fate.stamp && (put->known_us || is_overdue(node, put)) && !op_find(node, put->read);
    if (node->now_us < put->due_us || !(asks || reads))
        return false;
    put->due_us = node->now_us + RETRY_US;
    if (asks)
        retract_ask_dot(node, id, put->op, put->dot.actor, put->since_ms);
    if (reads)
        fate_pursue(node, put);
    return true;
}

void abandoned_upkeep(struct node *node)
{
    struct abandoned_list *list = node->abandoned->list;
    uint32_t steps = 0, censuses = 0;

    if (!list || !node->topology)
        return;
    for (uint32_t left = list->count; left && list->count && steps < STEPS_MAX; left--) {
        uint32_t at = list->turn++ % list->count;
        struct abandoned *put = list->puts[at];
        bool is_cool = has_cooled_down(node, put);

        if (is_cool && has_settled(node, put))
            list_drop(list, at);
        else if (is_cool && censuses++ < CENSUSES_MAX)
            census_start(node, put);
        else
            steps += put_step(node, put);
        if ((steps || censuses) && !has_spare_operations(node)) // even a busy node makes progress
            break;
    }
    list_save(node);
}
