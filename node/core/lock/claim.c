// SPDX-License-Identifier: Apache-2.0
#include "node/core/lock/claim.h"

#include "node/core/conditional/api.h"
#include "node/core/lock/state.h"
#include "node/core/relay/transition.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/first.h"

#include <stdlib.h>

enum { HANDOVER_US = 2000000 }; // covers the requests that were in flight when a leader changed

static const struct op_form claim_form; // at the end of this file

// ---- the queue ----------------------------------------------------------------------------------

static struct wait_queue *queue_of(const struct claim *claim)
{
    return claim->is_exclusive ? &claim->lock->waiting_exclusive : &claim->lock->waiting_shared;
}

static enum company company_of(const struct claim *claim)
{
    return claim->is_joint ? COMPANY_PROGRAMS : claim->is_reader ? COMPANY_READERS : COMPANY_NONE;
}

static void claim_grant(struct node *node, struct claim *claim)
{
    queue_remove(&claim->turn);
    claim->is_granted = true;
    claim->lock->holders += 1;
    claim->lock->company = company_of(claim);
    queue_wake(node, &holder_of(claim)->op.waiters, 0, NULL);
}

static void company_grant(struct node *node, struct key_lock *lock, enum company company)
{
    for (struct claim *claim = (struct claim *)queue_first(&lock->waiting_exclusive), *next; claim;
         claim = next) {
        next = (struct claim *)queue_next(&claim->turn);
        if (company_of(claim) == company)
            claim_grant(node, claim);
    }
}

// The oldest claim is next. If it is shared or has company, all of its kind are granted with it.
static void lock_pass(struct node *node, struct key_lock *lock)
{
    struct claim *shared = (struct claim *)queue_first(&lock->waiting_shared);
    struct claim *exclusive = (struct claim *)queue_first(&lock->waiting_exclusive);
    bool is_next =
        exclusive && (!shared || exclusive->is_urgent || exclusive->op.id < shared->op.id);
    enum company company = is_next ? company_of(exclusive) : COMPANY_NONE;

    if (company && (!lock->holders || lock->company == company))
        company_grant(node, lock, company);
    if (lock->holders && lock->exclusive)
        return;
    if (is_next) {
        claim_grant(node, exclusive);
        return;
    }
    while ((shared = (struct claim *)queue_first(&lock->waiting_shared)))
        claim_grant(node, shared);
}

static void claim_ended(struct node *node, struct op *op)
{
    struct claim *claim = (struct claim *)op;
    struct key_lock *lock = claim->lock;

    if (claim->is_guarded)
        ops_count_guarded(node, -1);
    if (claim->name)
        table_remove(&node->locks->claims, claim->name);
    for (uint32_t i = 0; i < claim->member_count; i++)
        claim_ended(node, &claim->members[i].op);
    if (!lock)
        return;
    queue_remove(&claim->turn);
    lock->holders -= claim->is_granted;
    lock->exclusive -= claim->is_exclusive;
    lock->sets -= claim->set != NULL;
    lock_pass(node, lock);
    if (lock->holders == 0)
        free(table_remove(&node->locks->keys, lock->group));
}

static void claim_done(struct node *node, struct op *op)
{
    struct claim *claim = (struct claim *)op;

    (void)node;
    for (uint32_t i = 0; i < claim->member_count; i++)
        buffer_done(&claim->members[i].op.bytes);
    free(claim->members);
}

static struct key_lock *lock_of(struct node *node, uint64_t group)
{
    struct key_lock *lock = table_find(&node->locks->keys, group);

    if (lock)
        return lock;
    lock = memory_new(sizeof *lock);
    lock->group = group;
    table_set(&node->locks->keys, group, lock);
    return lock;
}

void claim_enqueue(struct node *node, struct claim *claim, uint64_t group)
{
    claim->lock = lock_of(node, group);
    (claim->is_urgent ? queue_prepend : queue_append)(queue_of(claim), &claim->turn, &claim->op);
    claim->lock->exclusive += claim->is_exclusive;
    claim->lock->sets += claim->set != NULL;
    lock_pass(node, claim->lock);
}

struct claim *claim_begin(struct node *node, uint32_t shard, uint64_t name)
{
    struct claim *claim = (struct claim *)op_new(node, &claim_form, NULL, METHOD_GET, 0);

    claim->name = name;
    claim->shard = shard;
    if (name)
        table_set(&node->locks->claims, name, claim);
    return claim;
}

void set_guard(struct node *node, struct claim *set)
{
    set->is_guarded = true;
    ops_count_guarded(node, 1);
}

void set_reserve(struct node *node, struct claim *set, uint32_t key_count)
{
    set->key_count = key_count;
    set->members = memory_new(key_count * sizeof *set);
    op_account(node, &set->op, key_count * (sizeof *set + sizeof *set->lock));
}

void member_enqueue(struct node *node, struct claim *set, uint64_t name, uint64_t group)
{
    struct claim *member = &set->members[set->member_count - 1];

    *member = (struct claim){.op.id = node->next_op++,
                             .name = name,
                             .is_exclusive = set->is_exclusive,
                             .is_joint = set->is_joint || set->is_for_program,
                             .is_reader = set->is_reader,
                             .set = set};
    if (name)
        table_set(&node->locks->claims, name, member);
    claim_enqueue(node, member, group);
}

// ---- the end of a claim -------------------------------------------------------------------------

const char record_is_locked[] = "other requests are using the record: nothing was done";

static void claim_overdue(struct node *node, struct op *op)
{
    if (((struct claim *)op)->is_granted)
        return;
    queue_wake(node, &op->waiters, ERR_CONFLICT, record_is_locked);
    op_end(node, op);
}

static bool claim_has_moved(const struct node *node, const struct claim *claim)
{
    return node->now_us < node->locks->handover_end_us &&
           !(claim->is_portable && transition_find(node, claim->shard)) &&
           leader_is_another(node, claim->shard, claim->ranks);
}

static void claim_review(struct node *node, struct claim *claim)
{
    uint64_t due_us = node->now_us + (claim->is_of_record ? RECORD_IDLE_US : IDLE_US) +
                      (claim->peer ? peer_distance_us(node, claim->peer) : 0);

    if (claim->pending == 0 && (claim->is_released || claim_has_moved(node, claim)))
        op_end(node, &claim->op);
    else if (claim->open == 0)
        op_expire_at(node, &claim->op, due_us > claim->lease_us ? due_us : claim->lease_us);
}

void locks_hand_over(struct node *node)
{
    size_t count;
    const uint64_t *ids = ops_of(node, OP_LOCK, &count);

    node->locks->handover_end_us = node->now_us + HANDOVER_US;
    for (size_t i = 0; i < count; i++) {
        struct claim *claim = (struct claim *)op_find(node, ids[i]);

        if (claim_has_moved(node, claim))
            claim_review(node, claim);
    }
}

bool locks_step(struct node *node)
{
    if (node->claim_events.size == 0)
        return false;
    for (size_t at = 0; at < node->claim_events.size; at += sizeof(struct claim_event)) {
        struct claim_event event;
        struct claim *claim;

        memcpy(&event, node->claim_events.data + at, sizeof event);
        claim = (struct claim *)op_find(node, event.claim);
        if (!claim)
            continue;
        check(claim->pending >= event.was_pending && claim->open >= event.is_answered);
        claim->pending -= event.was_pending;
        claim->open -= event.is_answered;
        claim->is_released |= event.withdraws;
        claim_review(node, claim);
    }
    node->claim_events.size = 0;
    return true;
}

static void lock_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    struct claim *claim = (struct claim *)op;

    if (claim->peer != peer)
        return;
    claim->is_released = true;
    claim_review(node, claim);
}

void locks_new(struct node *node)
{
    node->locks = memory_new(sizeof *node->locks);
}

void locks_done(struct node *node)
{
    struct key_lock *lock;
    size_t at = 0;

    while ((lock = table_next(&node->locks->keys, &at)))
        free(lock);
    table_done(&node->locks->keys);
    table_done(&node->locks->claims);
    free(node->locks);
}

// ---- a change of leader -------------------------------------------------------------------------

// An exported claim has the holder's node and the name (u64), its kind (u8), and the rest of its
// lease and its number of members (varints). Its key follows, or the name and key of each member.
// A key is its group (u64) and its lock_time (varints).
//
// After the claims come two zeros (u64), and the name and term (u64 each) of each guarded set.

enum { EXPORTED_JOINT = 2, EXPORTED_READER }; // 0 is shared and 1 exclusive

static bool is_held(const struct claim *claim)
{
    if (!claim->members)
        return claim->name && claim->is_granted;
    return claim->name && claim->member_count && claim->member_count == claim->key_count &&
           claim->members[claim->member_count - 1].is_granted;
}

static void key_export(const struct claim *claim, struct buffer *out)
{
    buffer_add_u64(out, claim->lock ? claim->lock->group : 0);
    buffer_add_varint(out, claim->time.expiry_ms);
    buffer_add_varint(out, claim->time.begin_ms);
}

static void claim_export(const struct node *node, const struct claim *claim, struct buffer *out)
{
    buffer_add_u64(out, claim->peer ? claim->peer : node->settings.self.id);
    buffer_add_u64(out, claim->name);
    buffer_add_u8(out, claim->is_for_program ? EXPORTED_JOINT
                       : claim->is_reader    ? EXPORTED_READER
                                             : claim->is_exclusive);
    buffer_add_varint(out, claim->lease_us > node->now_us ? claim->lease_us - node->now_us : 0);
    buffer_add_varint(out, claim->member_count);
    if (!claim->members)
        key_export(claim, out);
    for (uint32_t i = 0; claim->members && i < claim->member_count; i++) {
        buffer_add_u64(out, claim->members[i].name);
        key_export(&claim->members[i], out);
    }
}

// The shards may have doubled since the claim was made.
void claim_list_for_export(struct node *node, const struct claim *claim)
{
    const struct key_lock *lock = claim->member_count ? claim->members[0].lock : claim->lock;
    struct transition *transition =
        lock ? transition_find(node, (uint32_t)(lock->group % node->topology->shards)) : NULL;

    if (transition && claim->is_portable)
        buffer_add(&transition->claims, &claim->op.id, sizeof claim->op.id);
}

void claims_export(struct node *node, struct buffer *list, struct buffer *out)
{
    uint64_t *ids = (void *)list->data;
    size_t count = list->size / sizeof *ids;
    struct buffer terms = {0};

    if (count)
        ids_sort(ids, count, sizeof *ids);
    for (size_t i = 0; i < count; i++) {
        struct claim *claim = (struct claim *)op_find(node, ids[i]);

        if (!is_held(claim) || !term_is_unbroken(node, claim->shard, &claim->term))
            continue;
        claim_export(node, claim, out);
        if (!claim->is_guarded)
            continue;
        buffer_add_u64(&terms, claim->name);
        buffer_add_u64(&terms, claim->term.number);
        buffer_add_u64(&terms, claim->term.life);
    }
    if (terms.size) {
        buffer_add(out, (uint64_t[2]){0}, 2 * sizeof(uint64_t));
        buffer_add_slice(out, buffer_slice(&terms));
    }
    buffer_done(&terms);
    for (size_t i = 0; i < count; i++) // only now, because each end grants other claims
        op_end(node, op_find(node, ids[i]));
    list->size = 0;
}

static uint64_t key_import(struct reader *reader, struct lock_time *out_time)
{
    uint64_t group = reader_u64(reader);

    out_time->expiry_ms = reader_varint(reader);
    out_time->begin_ms = reader_varint(reader);
    return group;
}

static bool members_import(struct node *node, struct claim *set, struct reader *reader)
{
    while (set->member_count < set->key_count) {
        struct claim *member = &set->members[set->member_count++];
        struct lock_time time;
        uint64_t name = reader_u64(reader);
        uint64_t group = key_import(reader, &time);

        member->is_granted = !name; // it has the hash of another member
        if (name && !table_find(&node->locks->claims, name))
            member_enqueue(node, set, name, group);
        member->time = time;
        if (!member->is_granted)
            return false;
    }
    return true;
}

// Fails the reader if the key is taken.
static void claim_import(struct node *node, struct claim *claim, struct reader *reader)
{
    uint8_t kind = reader_u8(reader);
    uint64_t lease_us = reader_varint(reader);
    uint64_t count = reader_varint(reader);

    reader->failed |= count > LOCK_SET_KEYS_MAX;
    claim->ranks = RANKS_ALL;
    claim->is_portable = true;
    claim->is_exclusive = kind;
    claim->is_for_program = kind == EXPORTED_JOINT;
    claim->is_reader = kind == EXPORTED_READER;
    claim->lease_us = node->now_us + (uint32_t)lease_us;
    if (count && !reader->failed)
        set_reserve(node, claim, (uint32_t)count);
    else if (!reader->failed)
        claim_enqueue(node, claim, key_import(reader, &claim->time));
    reader->failed |= !members_import(node, claim, reader) || !is_held(claim);
}

static void terms_import(struct node *node, struct reader *reader)
{
    while (reader_left(reader) && !reader->failed) {
        struct claim *set = table_find(&node->locks->claims, reader_u64(reader) | 1);
        struct term term = {.number = reader_u64(reader)};

        term.life = reader_u64(reader);
        if (!set || !set->members || set->is_guarded)
            continue;
        set_guard(node, set);
        set->term = term;
        reader->failed |= term_has_executed(node, set->shard, term);
    }
}

// If a key is taken, or this node has run programs since, it has led without these locks. That
// needs a fault, and all their commands have then lost them.
void claims_import(struct node *node, uint32_t shard, struct slice exported)
{
    struct reader reader = reader_of(exported);
    struct buffer ids = {0};

    while (reader_left(&reader) && !reader.failed) {
        uint64_t holder = reader_u64(&reader), name = reader_u64(&reader);
        struct claim *claim;

        if (!name) {
            terms_import(node, &reader);
            break;
        }
        reader.failed |= table_find(&node->locks->claims, name) != NULL;
        if (reader.failed)
            break;
        claim = claim_begin(node, shard, name);
        claim->peer = holder == node->settings.self.id ? 0 : holder;
        buffer_add_u64(&ids, claim->op.id);
        claim_import(node, claim, &reader);
    }
    for (size_t at = 0; at < ids.size; at += sizeof(uint64_t)) {
        struct op *op = op_find(node, bytes_u64(ids.data + at));

        if (reader.failed)
            op_end(node, op);
        else
            claim_review(node, (struct claim *)op);
    }
    buffer_done(&ids);
}

bool claims_await_export(const struct node *node)
{
    const struct claim *claim;

    for (size_t at = 0; (claim = table_next(&node->locks->claims, &at));) {
        if (claim->is_portable && claim->peer)
            return true;
    }
    return false;
}

static const struct op_form claim_form = {
    .kind = OP_LOCK,
    .size = sizeof(struct claim),
    .ended = claim_ended,
    .done = claim_done,
    .peer_gone = lock_peer_gone,
    .look = claim_overdue,
    .timed_out = op_end,
};
