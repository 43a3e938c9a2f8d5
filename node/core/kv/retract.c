// SPDX-License-Identifier: Apache-2.0
// A coordinator can make a put within its lease (lease.c), and then be paused or cut off before any
// other replica has it. A later put wins by its timestamp. A later delete leaves no tombstone and
// cannot cover a dot that it has never seen, so the abandoned put would bring the key back.
//
// A node therefore remembers the puts for which it has reported an unknown outcome. Once one of its
// clients has deleted such a key, it asks the put's coordinator to retract the put. The coordinator
// knows the dot, and deletes exactly that version by a write of its own.
#include "node/core/kv/retract.h"

#include "node/core/kv/state.h"
#include "node/core/quorum/minted.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/data/counter.h"

#include <stdlib.h>

enum {
    MADE_MAX = 8192, // the latest puts, of which a coordinator that is cut off gets no more
    ABANDONED_MAX = 1024,
    ABANDONED_US = 600000000 // for how long a delete is awaited
};

struct made {
    uint64_t op; // at the client's node; ids start at a random number in each process
    struct dot dot;
};

struct abandoned {
    uint64_t op;
    uint64_t coordinator;
    uint64_t at_us;
    uint64_t low, high; // the key's hash
    bool is_deleted;
    struct buffer name; // the payload of MESSAGE_RETRACT: u8 size, bucket, key
};

struct retractions {
    struct made made[MADE_MAX]; // a ring
    uint64_t made_count;
    struct abandoned abandoned[ABANDONED_MAX]; // the oldest first
    uint32_t abandoned_count;
};

static struct retractions *state_take(struct node *node)
{
    if (!node->kv->retractions)
        node->kv->retractions = memory_new(sizeof *node->kv->retractions);
    return node->kv->retractions;
}

// ---- the coordinator ----------------------------------------------------------------------------

void retract_note_made(struct node *node, const struct op *op, struct dot dot)
{
    struct retractions *state = state_take(node);
    uint64_t asking = op->origin.kind == ORIGIN_PEER ? op->origin.id : op->id;

    state->made[state->made_count++ % MADE_MAX] = (struct made){op_id_of(asking), dot};
}

// Whether the version may be an increment or a change of expiry that was made on the put.
static bool builds_on(const struct version *version, struct dot put)
{
    struct typed_sum sum;

    if (typed_read_sum(version->value, &sum) == 0)
        return dot_compare(sum.text, put) == 0;
    return version_is_renewal(version) && !version_is_reset(version);
}

// Writes that build on the put have been acknowledged since, so the put stays with them.
static int version_delete(struct node *node, const struct key *key, struct dot dot)
{
    struct clock seen = clock_in(&node->arena);
    struct store_view own;
    int err = store_read(node->store, key, &node->arena, &own);

    for (uint32_t i = 0; !err && bucket_is_typed(key->bucket) && i < own.object.count; i++) {
        if (builds_on(&own.object.versions[i], dot))
            return 0;
    }
    clock_add(&seen, dot);
    return err ? err : minted_delete(node, key, &seen);
}

static void retract_asked(struct node *node, uint64_t from, const struct message *message)
{
    const struct retractions *state = node->kv->retractions;
    struct reader reader = reader_of(message->payload);
    struct slice bucket = reader_slice(&reader, reader_u8(&reader));
    struct slice name = reader_slice(&reader, reader_left(&reader));
    struct key key;

    if (reader.failed || !node->topology || key_locate(node, bucket, name, &key))
        return;
    for (uint32_t i = 0; state && i < MADE_MAX && i < state->made_count; i++) {
        if (state->made[i].op == message->op && version_delete(node, &key, state->made[i].dot))
            return; // the sender asks again
    }
    node_send(node, from, &(struct message){.kind = MESSAGE_RETRACTED, .op = message->op});
}

// ---- the client's node --------------------------------------------------------------------------

static void abandoned_drop(struct retractions *state, uint32_t at)
{
    buffer_done(&state->abandoned[at].name);
    state->abandoned_count -= 1;
    memmove(&state->abandoned[at], &state->abandoned[at + 1],
            (state->abandoned_count - at) * sizeof *state->abandoned);
}

void retract_note_abandoned(struct node *node, const struct poll *poll, uint64_t coordinator)
{
    struct retractions *state = state_take(node);
    struct abandoned *put;

    if (poll->op.origin.kind != ORIGIN_CLIENT)
        return;
    if (state->abandoned_count == ABANDONED_MAX)
        abandoned_drop(state, 0);
    put = &state->abandoned[state->abandoned_count++];
    *put = (struct abandoned){.op = poll->op.id,
                              .coordinator = coordinator,
                              .at_us = node->now_us,
                              .low = poll->key.low,
                              .high = poll->key.high};
    buffer_add_u8(&put->name, (uint8_t)poll->key.bucket.size);
    buffer_add_slice(&put->name, poll->key.bucket);
    buffer_add_slice(&put->name, poll->key.key);
}

static void retract_send(struct node *node, const struct abandoned *put)
{
    struct message message = {.kind = MESSAGE_RETRACT, .op = put->op};

    if (put->coordinator != node->settings.self.id &&
        !peer_has(node, put->coordinator, FEATURE_0_5))
        return;
    message.payload = arena_copy(&node->arena, buffer_slice(&put->name));
    node_send(node, put->coordinator, &message);
}

// The delete of a Redis string succeeds only if the key has no fields or members either.
void retract_note_deleted(struct node *node, const struct poll *poll)
{
    struct retractions *state = node->kv->retractions;
    const struct key *key = &poll->key;
    bool is_whole;

    if (!state || !state->abandoned_count || poll->op.origin.kind != ORIGIN_CLIENT)
        return;
    is_whole = bucket_class_of(key->bucket)->has_kinds && group_kind_of(key->key) == GROUP_TEXT;
    for (uint32_t i = 0; i < state->abandoned_count; i++) {
        struct abandoned *put = &state->abandoned[i];

        if (put->low != key->low || (put->high != key->high && !is_whole) || put->is_deleted ||
            put->at_us > poll->op.origin.since_us)
            continue;
        put->is_deleted = true;
        retract_send(node, put);
    }
}

void retract_upkeep(struct node *node)
{
    struct retractions *state = node->kv->retractions;

    for (uint32_t i = state ? state->abandoned_count : 0; i-- > 0;) {
        const struct abandoned *put = &state->abandoned[i];

        if (!put->is_deleted && node->now_us - put->at_us > ABANDONED_US)
            abandoned_drop(state, i);
        else if (put->is_deleted && node_reachable(node, put->coordinator) &&
                 !peer_is_stuck(node, put->coordinator))
            retract_send(node, put);
    }
}

// ---- both ---------------------------------------------------------------------------------------

void retract_message(struct node *node, uint64_t from, const struct message *message)
{
    struct retractions *state = node->kv->retractions;

    if (message->kind == MESSAGE_RETRACT) {
        retract_asked(node, from, message);
        return;
    }
    for (uint32_t i = state ? state->abandoned_count : 0; i-- > 0;) {
        if (state->abandoned[i].op == message->op && state->abandoned[i].coordinator == from)
            abandoned_drop(state, i);
    }
}

void retract_done(struct node *node)
{
    struct retractions *state = node->kv->retractions;

    while (state && state->abandoned_count)
        abandoned_drop(state, state->abandoned_count - 1);
    free(state);
}
