// SPDX-License-Identifier: Apache-2.0
// The part of abandoned.c that runs on other nodes. A coordinator names the dot of a put, and a
// replica changes exactly that version by a write of its own. Both can be repeated.
//
//     question   op; u64 life, u64 since          answer   u64 actor, u64 counter; empty: forgotten
//     change     op 0; u64 each: actor, counter, stamp, deadline, op, life; u8 size, bucket, key
#include "node/core/kv/retract.h"

#include "node/core/kv/state.h"
#include "node/core/quorum/minted.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/data/counter.h"

enum { MADE_MAX = 8192 }; // the latest puts, of which a coordinator that is cut off gets no more

struct made {
    uint64_t op; // at the client's node; ids start at a random number in each process
    struct dot dot;
    uint64_t at_ms;
};

struct made_ring {
    struct made items[MADE_MAX];
    uint64_t count;
};

static void scratch_send(struct node *node, uint64_t to, enum message_kind kind, uint64_t op)
{
    struct message message = {.kind = kind, .op = op};

    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    if (to == node->settings.self.id || peer_has(node, to, FEATURE_0_5))
        node_send(node, to, &message);
}

// ---- the dot of a put ---------------------------------------------------------------------------

static void made_add(struct node *node, uint64_t op, struct dot dot)
{
    struct made_ring *ring = node->kv->made;

    if (!ring)
        ring = node->kv->made = memory_new(sizeof *ring);
    ring->items[ring->count++ % MADE_MAX] = (struct made){op, dot, node->wall_ms};
}

static const struct made *made_find(const struct made_ring *ring, uint64_t op)
{
    for (uint64_t age = 1; ring && age <= MADE_MAX && age <= ring->count; age++) {
        const struct made *made = &ring->items[(ring->count - age) % MADE_MAX];

        if (made->op == op)
            return made;
    }
    return NULL;
}

void retract_note_made(struct node *node, const struct op *op, struct dot dot)
{
    if (op->origin.peer) // even if that peer has cancelled the request
        made_add(node, op_id_of(op->origin.id), dot);
}

void retract_ask_dot(struct node *node, uint64_t to, uint64_t op, uint64_t life, uint64_t since_ms)
{
    node->scratch.size = 0;
    buffer_add_u64(&node->scratch, life);
    buffer_add_u64(&node->scratch, since_ms);
    scratch_send(node, to, MESSAGE_RETRACT, op);
}

// The lease has ended, so a put that has not been made by now never will be. Its dot is 0. A copy
// has no lease, so the answer is recorded, which keeps a late request from making it.
static void dot_tell(struct node *node, uint64_t to, uint64_t op, struct reader *question)
{
    const struct made_ring *ring = node->kv->made;
    uint64_t life = reader_u64(question), since_ms = reader_u64(question);
    bool remembers = life == store_life(node->store) &&
                     (!ring || ring->items[ring->count % MADE_MAX].at_ms < since_ms);
    const struct made *made = made_find(ring, op);
    struct dot dot = made ? made->dot : (struct dot){0};

    if (!made)
        made_add(node, op, dot);
    node->scratch.size = 0;
    if (dot.counter || remembers) {
        buffer_add_u64(&node->scratch, dot.actor);
        buffer_add_u64(&node->scratch, dot.counter);
    }
    scratch_send(node, to, MESSAGE_RETRACTED, op);
}

// ---- the change ---------------------------------------------------------------------------------

// A client that has seen the put may have renewed it or added to it. That write must stay.
bool fate_is_due(const struct key *key, const struct object *object, const struct version *put,
                 struct fate fate)
{
    struct renewed renewed = renewals_apply(object, put);
    struct typed_sum sum;

    if (renewed.by && renewed.by->stamp >= fate.stamp)
        return false;
    if (fate.deadline_ms != FATE_DELETED)
        return renewed.deadline_ms != fate.deadline_ms;
    for (uint32_t i = 0; bucket_is_typed(key->bucket) && i < object->count; i++) {
        if (!typed_read_sum(object->versions[i].value, &sum) && !dot_compare(sum.text, put->dot))
            return false;
    }
    return true;
}

// As in expire.c, a Redis record gets a renewal, and any other value is replaced by a copy.
static int fate_apply(struct node *node, const struct key *key, const struct object *stored,
                      const struct version *put, struct retraction change)
{
    struct clock replaced = clock_in(&node->arena);
    struct fate fate = change.fate;
    struct version copy = *put;
    int err;

    if (fate.deadline_ms != FATE_DELETED && !fate_makes_copy(key, fate)) {
        struct version renewal = renewal_of(&node->arena, put, fate.stamp, fate.deadline_ms);

        return minted_replace(node, key, stored, &replaced, &renewal);
    }
    clock_add(&replaced, put->dot);
    if (fate.deadline_ms == FATE_DELETED)
        return minted_delete(node, key, &replaced);
    if (change.life != store_life(node->store) || made_find(node->kv->made, change.op))
        return ERR_STALE;
    copy.expires_ms = fate.deadline_ms;
    copy.value = arena_copy(&node->arena, put->value);
    err = minted_replace(node, key, stored, &replaced, &copy);
    if (!err)
        made_add(node, change.op, copy.dot);
    return err;
}

void retract_send(struct node *node, uint64_t to, const struct key *key, struct retraction change)
{
    node->scratch.size = 0;
    buffer_add_u64(&node->scratch, change.dot.actor);
    buffer_add_u64(&node->scratch, change.dot.counter);
    buffer_add_u64(&node->scratch, change.fate.stamp);
    buffer_add_u64(&node->scratch, change.fate.deadline_ms);
    buffer_add_u64(&node->scratch, change.op);
    buffer_add_u64(&node->scratch, change.life);
    buffer_add_u8(&node->scratch, (uint8_t)key->bucket.size);
    buffer_add_slice(&node->scratch, key->bucket);
    buffer_add_slice(&node->scratch, key->key);
    scratch_send(node, to, MESSAGE_RETRACT, 0);
}

static void change_asked(struct node *node, struct reader *reader)
{
    uint64_t actor = reader_u64(reader), counter = reader_u64(reader), stamp = reader_u64(reader);
    struct fate fate = {stamp, reader_u64(reader)};
    uint64_t op = reader_u64(reader);
    struct retraction change = {{actor, counter}, fate, op, reader_u64(reader)};
    struct slice bucket = reader_slice(reader, reader_u8(reader));
    struct slice name = reader_slice(reader, reader_left(reader));
    struct store_view own;
    struct key key;

    if (reader->failed || !node->topology || key_locate(node, bucket, name, &key) ||
        store_read(node->store, &key, &node->arena, &own))
        return;
    for (uint32_t i = 0; i < own.object.count; i++) {
        const struct version *put = &own.object.versions[i];

        if (!dot_compare(put->dot, change.dot) && fate_is_due(&key, &own.object, put, fate)) {
            (void)fate_apply(node, &key, &own.object, put, change); // the sender reads the result
            return;
        }
    }
}

void retract_asked(struct node *node, uint64_t from, const struct message *message)
{
    struct reader reader = reader_of(message->payload);

    if (message->op)
        dot_tell(node, from, message->op, &reader);
    else
        change_asked(node, &reader);
}
