// SPDX-License-Identifier: Apache-2.0
#include "node/core/abandoned/later.h"

#include "node/core/abandoned/abandoned.h"
#include "node/core/abandoned/effect.h"
#include "node/core/abandoned/state.h"
#include "node/core/conditional/api.h"
#include "node/core/relay/lease.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/wait.h"
#include "node/data/plain_commit.h"
#include "node/data/program.h"

enum { HOLD_MS = 500 }; // the longest that a reply waits for the list to be durable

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
        put->fate_us = watch->op.started_us;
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

bool is_being_replaced(const struct abandoned_list *list, const struct abandoned *put)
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
