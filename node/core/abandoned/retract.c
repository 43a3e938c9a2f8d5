// SPDX-License-Identifier: Apache-2.0
// The part of abandoned.c that runs on other nodes. A coordinator names the dot of a put, and a
// replica changes exactly that version by a write of its own. Both can be repeated.
//
//     question   op; u64 life, u64 since          answer   u64 actor, u64 counter; empty: forgotten
//     change     op 0; u64 each: actor, counter, stamp, deadline; u8 size, bucket, key
#include "node/core/abandoned/retract.h"

#include "node/core/abandoned/state.h"
#include "node/core/quorum/minted.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"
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
    if (to == node->settings.self.id || peer_is_linked(node, to))
        node_send(node, to, &message);
}

// ---- dots that survive a restart ----------------------------------------------------------------

// A search by timestamp misses a put if the coordinator's clock was read over a slow link. Saving
// every dot would slow all writes, so the coordinator saves those of writes that are late, have
// failed or may be missing on most owners. A missing entry therefore proves nothing.
enum {
    DOUBTFUL_US = UPKEEP_US / 2,                     // beyond the usual time of a write
    DOUBTFUL_BYTES_MAX = 1024 * 3 * sizeof(uint64_t) // each entry has op, actor and counter
};

static const char doubtful_meta[] = "doubtful";

void retract_note_doubtful(struct node *node, struct put *put)
{
    const struct op *op = &put->poll.op;
    struct buffer *unsaved = &node->abandoned->doubtful;
    struct slice bucket = put->poll.key.bucket;

    if (!op->origin.peer || !put->dot.counter || put->is_doubtful ||
        !write_stores_value(op->method, bucket) || unsaved->size == DOUBTFUL_BYTES_MAX)
        return;
    put->is_doubtful = true;
    buffer_add_u64(unsaved, op_id_of(op->origin.id));
    buffer_add_u64(unsaved, put->dot.actor);
    buffer_add_u64(unsaved, put->dot.counter);
}

// The latest entries, saved or not, in the node's scratch buffer.
static struct slice doubtful_list(struct node *node)
{
    struct buffer *all = &node->scratch;

    all->size = 0;
    (void)store_meta_get(node->store, doubtful_meta, all);
    buffer_add_slice(all, buffer_slice(&node->abandoned->doubtful));
    if (all->size <= DOUBTFUL_BYTES_MAX)
        return buffer_slice(all);
    return slice_of(all->data + all->size - DOUBTFUL_BYTES_MAX, DOUBTFUL_BYTES_MAX);
}

static struct dot doubtful_find(struct node *node, uint64_t op)
{
    struct reader list = reader_of(doubtful_list(node));

    while (reader_left(&list) && !list.failed) {
        uint64_t id = reader_u64(&list), actor = reader_u64(&list), counter = reader_u64(&list);

        if (id == op)
            return (struct dot){actor, counter};
    }
    return (struct dot){0};
}

void retract_upkeep(struct node *node)
{
    struct abandoned_state *state = node->abandoned;
    size_t count = 0;
    const uint64_t *ids = state->made ? ops_of(node, OP_PUT, &count) : NULL;

    for (size_t i = 0; i < count; i++) {
        struct op *op = op_find(node, ids[i]);

        if (op_age_us(node, op) >= node->put_hedge.delay_us + DOUBTFUL_US)
            retract_note_doubtful(node, (struct put *)op);
    }
    if (state->doubtful.size && wait_durable(node, state->doubtful_position) &&
        !store_meta_put(node->store, doubtful_meta, doubtful_list(node), &state->doubtful_position))
        state->doubtful.size = 0;
}

// ---- the dot of a put ---------------------------------------------------------------------------

void retract_note_made(struct node *node, const struct op *op, struct dot dot)
{
    struct made_ring *ring = node->abandoned->made;

    if (!op->origin.peer) // which stays set if that peer has cancelled the request
        return;
    if (!ring)
        ring = node->abandoned->made = memory_new(sizeof *ring);
    ring->items[ring->count++ % MADE_MAX] =
        (struct made){op_id_of(op->origin.id), dot, node->wall_ms};
}

void retract_ask_dot(struct node *node, uint64_t to, uint64_t op, uint64_t life, uint64_t since_ms)
{
    node->scratch.size = 0;
    buffer_add_u64(&node->scratch, life);
    buffer_add_u64(&node->scratch, since_ms);
    scratch_send(node, to, MESSAGE_RETRACT, op);
}

// The lease has ended, so a put that has not been made by now never will be. Its dot is 0.
static void dot_tell(struct node *node, uint64_t to, uint64_t op, struct reader *question)
{
    const struct made_ring *ring = node->abandoned->made;
    uint64_t life = reader_u64(question), since_ms = reader_u64(question);
    bool remembers = life == store_life(node->store) &&
                     (!ring || ring->items[ring->count % MADE_MAX].at_ms < since_ms);
    struct dot dot = doubtful_find(node, op);

    for (uint32_t i = 0; ring && i < MADE_MAX && i < ring->count; i++) {
        if (ring->items[i].op == op)
            dot = ring->items[i].dot;
    }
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

// Only a Redis record can get a new expiry and keep its dot.
static int fate_apply(struct node *node, const struct key *key, const struct object *stored,
                      const struct version *put, struct fate fate)
{
    struct clock replaced = clock_in(&node->arena);

    if (fate.deadline_ms != FATE_DELETED && bucket_is_typed(key->bucket))
        return minted_replace(node, key, stored, &replaced,
                              renewal_of(&node->arena, put, fate.stamp, fate.deadline_ms));
    clock_add(&replaced, put->dot);
    return fate.deadline_ms == FATE_DELETED ? minted_delete(node, key, &replaced) : ERR_INVALID;
}

void retract_send(struct node *node, uint64_t to, const struct key *key, struct dot dot,
                  struct fate fate)
{
    node->scratch.size = 0;
    buffer_add_u64(&node->scratch, dot.actor);
    buffer_add_u64(&node->scratch, dot.counter);
    buffer_add_u64(&node->scratch, fate.stamp);
    buffer_add_u64(&node->scratch, fate.deadline_ms);
    buffer_add_u8(&node->scratch, (uint8_t)key->bucket.size);
    buffer_add_slice(&node->scratch, key->bucket);
    buffer_add_slice(&node->scratch, key->key);
    scratch_send(node, to, MESSAGE_RETRACT, 0);
}

static void change_asked(struct node *node, struct reader *reader)
{
    uint64_t actor = reader_u64(reader), counter = reader_u64(reader), stamp = reader_u64(reader);
    struct fate fate = {stamp, reader_u64(reader)};
    struct slice bucket = reader_slice(reader, reader_u8(reader));
    struct slice name = reader_slice(reader, reader_left(reader));
    struct store_view own;
    struct key key;

    if (reader->failed || !node->topology || key_locate(node, bucket, name, &key) ||
        store_read(node->store, &key, &node->arena, &own))
        return;
    for (uint32_t i = 0; i < own.object.count; i++) {
        const struct version *put = &own.object.versions[i];

        if (!dot_compare(put->dot, (struct dot){actor, counter}) &&
            fate_is_due(&key, &own.object, put, fate)) {
            (void)fate_apply(node, &key, &own.object, put, fate); // the sender reads the result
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
