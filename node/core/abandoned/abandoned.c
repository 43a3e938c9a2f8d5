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

#include "node/core/abandoned/effect.h"
#include "node/core/abandoned/retract.h"
#include "node/core/abandoned/state.h"
#include "node/core/conditional/api.h"
#include "node/core/read/internal.h"
#include "node/core/relay/lease.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/first.h"
#include "node/core/shard/reports.h"
#include "node/core/time/api.h"
#include "node/data/counter.h"
#include "node/data/era.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"
#include "node/data/hash.h"
#include "node/data/plain_commit.h"
#include "node/data/program.h"

#include <stdlib.h>

enum {
    ABANDONED_MAX = 1024,
    FILTER_SIZE = 16 * ABANDONED_MAX,
    COMMIT_SHARE = 16,   // puts; a commit with more of them is large
    STEPS_MAX = 128,     // questions and reads in one upkeep
    RETRY_US = 1000000,  // between two of them for one put
    WAIT_MS_MAX = 60000, // the same, while the put waits for its deadline
    HOLD_MS = 500,       // the longest that a reply waits for the list to be durable
    SKEW_MS = 1000       // by which the coordinator's clock may be behind
};

static const char abandoned_meta[] = "abandoned";

struct abandoned {
    uint64_t op, coordinator;
    struct dot dot;      // until the counter is known, the actor is the coordinator's process
    uint64_t value_hash; // 0 for an expire, which must not match a put of an empty value
    uint64_t since_ms, until_stamp; // when the request was in flight
    struct dot later; // the first dot that this process gave to a later write of the key
    struct fate fate;
    uint64_t
        index; // in its plain commit, and so the distance from the dot that the coordinator names
    // The rest is not stored, except for the names in the key.
    struct key key;
    uint64_t number;   // the order of the reports
    uint64_t known_us; // when the coordinator answered; 0: it has yet to
    uint64_t position; // of the log, at which its fate is durable; UINT64_MAX: not yet saved
    uint64_t due_us;
    uint64_t read;    // the latest read since the fate was set
    bool has_arrived; // in this region; until then, the reads do not cross the WAN
    bool is_waiting;  // to be deleted at its fate's deadline
    uint8_t names[];
};

#define STORED_FIELDS(put)                                                                         \
    {                                                                                              \
        &(put)->op, &(put)->coordinator, &(put)->dot.actor, &(put)->dot.counter,                   \
            &(put)->value_hash, &(put)->since_ms, &(put)->until_stamp, &(put)->fate.stamp,         \
            &(put)->fate.deadline_ms, &(put)->later.actor, &(put)->later.counter, NULL             \
    }

struct abandoned_list {
    struct abandoned *puts[ABANDONED_MAX]; // the oldest first
    uint32_t count;
    uint32_t turn;                // where the next upkeep begins
    uint16_t filter[FILTER_SIZE]; // how many puts there are, by the hash of their group
    struct table watches;         // by ticket + 1
    uint64_t added;
    uint64_t position; // of the log, at which the last saved list is durable
    bool has_changed;  // since then
};

// ---- the list -----------------------------------------------------------------------------------

static uint16_t *filter_at(struct abandoned_list *list, const struct key *key)
{
    return &list->filter[(key->low >> 32) % FILTER_SIZE];
}

static void list_drop(struct abandoned_list *list, uint32_t at)
{
    *filter_at(list, &list->puts[at]->key) -= 1;
    free(list->puts[at]);
    list->count -= 1;
    memmove(&list->puts[at], &list->puts[at + 1], (list->count - at) * sizeof(void *));
    list->has_changed = true;
}

static bool is_idle(const struct abandoned *put)
{
    return !put->fate.stamp || put->is_waiting;
}

// A full list forgets the oldest idle put, if there is one. Large commits go first, so that one
// request cannot displace all others. The puts of a commit are adjacent.
static uint32_t list_victim(const struct abandoned_list *list)
{
    for (uint32_t at = 0; at + COMMIT_SHARE < list->count; at += COMMIT_SHARE) {
        if (is_idle(list->puts[at]) && list->puts[at]->op == list->puts[at + COMMIT_SHARE]->op)
            return at;
    }
    for (uint32_t at = 0; at < list->count; at++) {
        if (is_idle(list->puts[at]))
            return at;
    }
    return 0;
}

static void list_append(struct node *node, const struct abandoned *fields)
{
    struct slice bucket = fields->key.bucket, name = fields->key.key;
    struct abandoned *put = memory_new(sizeof *put + bucket.size + name.size);
    struct abandoned_list *list = node->abandoned->list;

    if (!list)
        list = node->abandoned->list = memory_new(sizeof *list);
    if (list->count == ABANDONED_MAX)
        list_drop(list, list_victim(list));
    *put = *fields;
    put->key.bucket.data = memcpy(put->names, bucket.data, bucket.size);
    put->key.key.data = memcpy(put->names + bucket.size, name.data, name.size);
    put->number = ++list->added;
    put->known_us = put->dot.counter ? node->now_us : 0;
    *filter_at(list, &put->key) += 1;
    list->puts[list->count++] = put;
    list->has_changed = true;
}

// One save is in flight at a time, so a burst of changes costs few writes.
static void list_save(struct node *node)
{
    struct abandoned_list *list = node->abandoned->list;
    struct buffer bytes = {0};

    if (!list->has_changed || !wait_durable(node, list->position))
        return;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct abandoned *put = list->puts[i];
        const uint64_t *fields[] = STORED_FIELDS(put);

        for (size_t k = 0; fields[k]; k++)
            buffer_add_varint(&bytes, *fields[k]);
        buffer_add_varint(&bytes, put->index << 8 | put->key.bucket.size); // 0 before format 6
        buffer_add_slice(&bytes, put->key.bucket);
        buffer_add_varint(&bytes, put->key.key.size);
        buffer_add_slice(&bytes, put->key.key);
    }
    if (!store_meta_put(node->store, abandoned_meta, buffer_slice(&bytes), &list->position))
        list->has_changed = false;
    for (uint32_t i = 0; !list->has_changed && i < list->count; i++) {
        if (list->puts[i]->position == UINT64_MAX)
            list->puts[i]->position = list->position;
    }
    buffer_done(&bytes);
}

void abandoned_load(struct node *node)
{
    struct buffer bytes = {0};
    struct reader reader;

    (void)store_meta_get(node->store, abandoned_meta, &bytes);
    reader = reader_of(buffer_slice(&bytes));
    while (node->topology && reader_left(&reader) && !reader.failed) {
        struct abandoned put = {0};
        uint64_t *fields[] = STORED_FIELDS(&put);
        struct slice bucket, name;
        uint64_t packed;

        for (size_t k = 0; fields[k]; k++)
            *fields[k] = reader_varint(&reader);
        packed = reader_varint(&reader);
        put.index = packed >> 8;
        bucket = reader_slice(&reader, packed & UINT8_MAX);
        name = reader_slice(&reader, reader_varint(&reader));
        if (!reader.failed && !key_locate(node, bucket, name, &put.key))
            list_append(node, &put);
    }
    buffer_done(&bytes);
}

// A timestamp below those of all writes that the coordinator's process `life` makes from now on.
// An exit is reported at once, so the bound from its clock would often exclude the put itself.
static uint64_t stamp_bound(const struct node *node, uint64_t coordinator, uint64_t life)
{
    const struct peer *peer = peer_find(node, coordinator);

    if (peer && (peer->has_exited || (peer->life && peer->life != life)))
        return UINT64_MAX;
    return clocks_stamp_bound(node, coordinator);
}

static bool is_tracked(const struct poll *poll)
{
    return poll->op.origin.kind == ORIGIN_CLIENT &&
           write_stores_value(poll->op.method, poll->key.bucket);
}

static struct abandoned entry_of(const struct node *node, const struct poll *poll,
                                 uint64_t coordinator, struct dot dot)
{
    return (struct abandoned){.op = poll->op.id,
                              .coordinator = coordinator,
                              .dot = dot,
                              .since_ms = node->wall_ms - op_age_us(node, &poll->op) / 1000,
                              .until_stamp = stamp_bound(node, coordinator, dot.actor),
                              .key = poll->key};
}

void abandoned_add_own(struct node *node, const struct put *put)
{
    struct abandoned entry = entry_of(node, &put->poll, node->settings.self.id, put->dot);
    struct reader commit = reader_of(buffer_slice(&put->delta));

    if (!is_tracked(&put->poll))
        return;
    if (!put->is_commit)
        list_append(node, &entry);
    for (struct written at; put->is_commit && written_next(&commit, &node->arena, &at);) {
        entry.dot.counter = at.delta.dots.runs->first;
        if (!delta_deletes(&at.delta) && !record_is_lifetime(at.bucket, at.key) &&
            !key_locate(node, at.bucket, at.key, &entry.key))
            list_append(node, &entry);
    }
    list_save(node);
}

void abandoned_add_forwarded(struct node *node, const struct forward *forward, uint64_t coordinator)
{
    struct abandoned entry =
        entry_of(node, &forward->poll, coordinator, (struct dot){.actor = forward->life});
    struct request_records records = request_records(&forward->request);

    if (!is_tracked(&forward->poll))
        return;
    for (const struct request *at = &records.record; request_records_next(&records);
         entry.index++) {
        entry.value_hash = at->method == METHOD_PUT ? hash_64(at->write.value) : 0;
        if (at->method != METHOD_DELETE && !key_locate(node, at->bucket, at->key, &entry.key))
            list_append(node, &entry);
    }
    list_save(node);
}

void abandoned_new(struct node *node)
{
    node->abandoned = memory_new(sizeof *node->abandoned);
}

void abandoned_done(struct node *node)
{
    struct abandoned_list *list = node->abandoned->list;

    while (list && list->count)
        list_drop(list, list->count - 1);
    if (list)
        table_done(&list->watches);
    free(list);
    free(node->abandoned->made);
    buffer_done(&node->abandoned->doubtful);
    free(node->abandoned);
}

// ---- replies that wait for the list -------------------------------------------------------------

struct held {
    struct op op;
    struct reply reply;
    struct version result; // of a program
    uint64_t position;     // of a save that has the fate; 0: none has begun
};

// The write has succeeded on its owners, so a hung or full disk here does not fail it.
static void held_release(struct node *node, struct op *op)
{
    struct reply *reply = arena_alloc(&node->arena, sizeof *reply);
    struct reader bytes = reader_of(arena_copy(&node->arena, buffer_slice(&op->bytes)));
    struct action *action;

    *reply = ((struct held *)op)->reply;
    if (reply->method != METHOD_GROUP) {
        reply->kv.token = reader_slice(&bytes, reply->kv.token.size);
        reply->kv.bucket = reader_slice(&bytes, reply->kv.bucket.size);
        reply->kv.key = reader_slice(&bytes, reply->kv.key.size);
    }
    if (reply_kv(reply)->version_count) {
        reply->kv.versions = arena_alloc(&node->arena, sizeof *reply->kv.versions);
        *reply->kv.versions = ((struct held *)op)->result;
        reply->kv.versions->value = reader_slice(&bytes, reader_left(&bytes));
    }
    if (op->origin.kind == ORIGIN_CLIENT) {
        action = node_act(node, ACTION_REPLY);
        action->ticket = op->origin.id;
        action->reply = reply;
    }
    op_end(node, op);
}

static void held_step(struct node *node, struct op *op)
{
    const struct abandoned_list *list = node->abandoned->list;
    struct held *held = (struct held *)op;
    uint64_t position;

    list_save(node);
    if (!held->position && !list->has_changed)
        held->position = list->position;
    position = held->position ? held->position : list->position;
    if (wait_durable(node, position))
        held_release(node, op);
    else
        wait_new(node, WAIT_OP, position)->op = op_asking(op);
}

static bool reply_hold(struct node *node, const struct origin *origin, const struct reply *reply)
{
    static const struct op_form form = {.kind = OP_WATCH,
                                        .size = sizeof(struct held),
                                        .durable = held_step,
                                        .timed_out = held_release};
    const struct kv_result *kv = reply_kv(reply);
    struct held *held;

    list_save(node);
    if (kv->has_explain || kv->version_count > 1 || node_disk_is_stalled(node))
        return false;
    held = (struct held *)op_new(node, &form, origin, reply->method, HOLD_MS);
    if (origin->lease_end_us < held->op.deadline.item.key) // the end of the request's timeout
        op_expire_at(node, &held->op, origin->lease_end_us);
    held->reply = *reply;
    held->reply.slow_client = NULL;
    held->reply.after = held->reply.text = (struct slice){0};
    buffer_add_slice(&held->op.bytes, kv->token);
    buffer_add_slice(&held->op.bytes, kv->bucket);
    buffer_add_slice(&held->op.bytes, kv->key);
    if (kv->version_count) {
        held->result = *kv->versions;
        buffer_add_slice(&held->op.bytes, held->result.value);
    }
    op_account(node, &held->op, held->op.bytes.size);
    held_step(node, &held->op);
    return true;
}

// ---- later writes -------------------------------------------------------------------------------

struct target {
    uint64_t low, high; // the record's hash
    struct effect effect;
};

struct watch {
    struct op op;    // its bytes are a struct target for each record whose key may be in the list
    bool is_program; // its reply lists the effects and their records
    uint64_t ticket, stamp;
    uint64_t added; // the puts that were reported later are concurrent with it
};

// Returns NULL after the last one.
static const struct target *target_at(const struct watch *watch, size_t index)
{
    const struct target *targets = (const void *)watch->op.bytes.data;

    return index < watch->op.bytes.size / sizeof *targets ? &targets[index] : NULL;
}

// Whether this can be the dot of a put whose dot is not known.
static bool may_have_dot(const struct abandoned *put, struct dot dot)
{
    return !put->dot.counter && dot.counter && era_actor_is_of(dot.actor, put->dot.actor) &&
           (dot.actor != put->later.actor || dot.counter < put->later.counter);
}

// Returns whether the reply must wait until the list is durable.
static bool fates_note(struct abandoned_list *list, const struct watch *watch,
                       const struct target *target, const struct reply *reply)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < list->count; i++) {
        struct abandoned *put = list->puts[i];

        if (put->key.low != target->low || put->number > watch->added)
            continue;
        if (reply->method == METHOD_PUT && may_have_dot(put, reply->kv.dot)) {
            put->later = reply->kv.dot;
            list->has_changed = true;
            has_changed |= put->fate.stamp != 0;
        }
        if (put->fate.deadline_ms == FATE_DELETED ||
            !(put->key.high == target->high ? target->effect.to_record : target->effect.to_others))
            continue;
        put->fate = (struct fate){watch->stamp, target->effect.deadline_ms};
        put->position = UINT64_MAX;
        put->read = put->due_us = 0;
        put->is_waiting = false;
        list->has_changed = has_changed = true;
    }
    return has_changed;
}

static bool program_fates_note(struct abandoned_list *list, struct watch *watch,
                               const struct reply *reply)
{
    struct program_result result;
    struct program_effect effect;
    bool has_changed = false;

    if (!program_result_of(reply, &result))
        return false;
    for (struct reader effects = reader_of(result.effects);
         program_effect_next(&effects, &effect);) {
        const struct target target = {
            effect.low,
            effect.high,
            {true, effect.replaces ? FATE_DELETED : effect.deadline_ms, effect.removes_others}};

        if (*filter_at(list, &(struct key){.low = effect.low}))
            has_changed |= fates_note(list, watch, &target, reply);
    }
    return has_changed;
}

static bool watched_reply(struct node *node, const struct origin *origin, const struct reply *reply)
{
    struct abandoned_list *list = node->abandoned->list;
    struct watch *watch = table_find(&list->watches, origin->id + 1);
    bool has_changed = false;

    if (!watch)
        return false;
    if (watch->is_program && has_taken_effect(reply))
        has_changed = program_fates_note(list, watch, reply);
    for (size_t i = 0; !watch->is_program && has_taken_effect(reply) && target_at(watch, i); i++) {
        struct target target = *target_at(watch, i);

        if (reply->method == METHOD_EXPIRE && reply->kv.expires_ms)
            target.effect.deadline_ms = reply->kv.expires_ms;
        has_changed |= fates_note(list, watch, &target, reply);
    }
    op_end(node, &watch->op);
    return has_changed && reply_hold(node, origin, reply);
}

static void watch_ended(struct node *node, struct op *op)
{
    struct table *watches = &node->abandoned->list->watches;
    uint64_t name = ((struct watch *)op)->ticket + 1;

    if (table_find(watches, name) == op) // the ticket of a client that has left may be used again
        table_remove(watches, name);
}

// Lists them in the node's scratch buffer, and returns whether there are any.
static bool targets_find(struct node *node, const struct request *request)
{
    struct request_records records = request_records(request);
    struct key key;

    node->scratch.size = 0;
    while (request_records_next(&records) &&
           !key_locate(node, request->bucket, records.record.key, &key)) {
        if (*filter_at(node->abandoned->list, &key))
            buffer_add(&node->scratch,
                       &(struct target){key.low, key.high, effect_of(node, &records.record)},
                       sizeof(struct target));
    }
    return node->scratch.size;
}

void abandoned_watch(struct node *node, struct origin *origin, const struct request *request)
{
    static const struct op_form form = {
        .kind = OP_WATCH, .size = sizeof(struct watch), .ended = watch_ended, .timed_out = op_end};
    struct abandoned_list *list = node->abandoned->list;
    struct watch *watch;

    if (!list || !list->count || !node->topology || !method_has_key(request->method) ||
        !(method_writes(request->method) || request->removes) ||
        !(targets_find(node, request) || request_is_program(request)))
        return;
    watch = (struct watch *)op_new(node, &form, NULL, request->method, 0);
    op_expire_at(node, &watch->op, // if the client has left
                 origin->lease_end_us + (may_be_prolonged(request) ? PROLONGED_US_MAX : RETRY_US));
    buffer_add_slice(&watch->op.bytes, buffer_slice(&node->scratch));
    op_account(node, &watch->op, watch->op.bytes.size);
    watch->is_program = request_is_program(request);
    watch->stamp = stamp_next(&node->stamp, node->stamp_us);
    watch->added = list->added;
    watch->ticket = origin->id;
    table_set(&list->watches, origin->id + 1, watch);
    origin->is_watched = true;
    node->on_watched = watched_reply;
}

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

// Whether a later put of the record has yet to report its dot.
static bool is_being_replaced(const struct abandoned_list *list, const struct abandoned *put)
{
    const struct target *target;
    const struct watch *watch;

    for (size_t at = 0; (watch = table_next(&list->watches, &at));) {
        for (size_t i = 0; watch->op.method == METHOD_PUT && (target = target_at(watch, i)); i++) {
            if (target->low == put->key.low && target->high == put->key.high)
                return true;
        }
    }
    return false;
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
        if (list->puts[i]->read == op_id_of(op))
            return true;
    }
    return false;
}

bool abandoned_awaits_disk(const struct node *node, uint64_t group)
{
    const struct abandoned_list *list = node->abandoned->list;

    for (uint32_t i = 0; list && i < list->count; i++) {
        if (list->puts[i]->key.low == group && !wait_durable(node, list->puts[i]->position))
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

// An owner whose disk is stalled is reachable, but anti-entropy cannot fetch its writes.
static bool owners_can_sync(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    for (uint32_t rank = 0; rank < count; rank++) {
        if (!node_reachable(node, owners[rank]) || disk_is_stalled(node, owners[rank]))
            return false;
    }
    return true;
}

// Once the cluster has long been healthy, the put is on all owners or nowhere.
static bool has_settled(struct node *node, struct abandoned *put)
{
    if (!put->known_us)
        return false;
    if (put->is_waiting || !owners_can_sync(node, key_shard(&put->key, node->topology->shards)))
        put->known_us = node->now_us;
    if (node->now_us - put->known_us < node->settings.repair_cool_down_us)
        return false;
    repair_ask_all(node);
    return repair_all_well(node);
}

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
    uint32_t steps = 0;

    if (!list || !node->topology)
        return;
    for (uint32_t left = list->count; left && list->count && steps < STEPS_MAX; left--) {
        uint32_t at = list->turn++ % list->count;

        if (has_settled(node, list->puts[at]))
            list_drop(list, at);
        else
            steps += put_step(node, list->puts[at]);
        if (steps && !has_spare_operations(node)) // even a busy node makes progress
            break;
    }
    list_save(node);
}
