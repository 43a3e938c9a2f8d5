// SPDX-License-Identifier: Apache-2.0
#include "node/turn/turn.h"

#include "base/check.h"
#include "base/err.h"
#include "node/wire/peer.h"

enum {
    ROUNDS_MAX = 64,        // of one turn; what is left waits for the next
    TO_SELF_SHARE = 16,     // of memory_max
    TO_SELF_KEEP = 1 << 19, // bytes
    UNENCODED = 0           // precedes a struct message in the queue; no frame begins with it
};

void turn_begin(struct turn *turn)
{
    turn->durable = store_durable(turn->store);
    turn->fetched = store_fetched(turn->store);
    turn->topology_changed = false;
    node_set_encoder(turn->node, peer_message_encode);
}

void turn_done(struct turn *turn)
{
    wire_decoder_done(&turn->decoder);
    buffer_done(&turn->to_self);
    buffer_done(&turn->spare);
    buffer_done(&turn->deferred);
}

// The turn's decoder may still hold the message of the current event.
__attribute__((noinline)) static void send_encoded(struct turn *turn, const struct action *action)
{
    struct wire_decoder decoder = {0};
    struct action decoded = *action;

    if (peer_message_decode(action->message.payload, &decoder, &decoded.message) == 0)
        turn->calls->act(turn->data, &decoded);
    wire_decoder_done(&decoder);
}

// Whether the message refers to no memory except its payload, bucket and key.
static bool is_flat(const struct message *message)
{
    if (message->kind == MESSAGE_APPLY_ALL || message->kind == MESSAGE_DIFF)
        return !message->replica.relay_count;
    return message_has(message, BODY_ACKS) || message_has(message, BODY_BALLOT) ||
           message_has(message, BODY_PAYLOAD);
}

// A leader sends every round to itself too. Those messages need no encoding and no checksum.
static void message_enqueue(const struct message *message, struct buffer *queue)
{
    if (!is_flat(message)) {
        peer_message_encode(message, queue);
        return;
    }
    buffer_add_u8(queue, UNENCODED);
    buffer_add(queue, message, sizeof *message);
    buffer_add_slice(queue, message->payload);
    if (message_has(message, BODY_REPLICA)) {
        buffer_add_slice(queue, message->replica.bucket);
        buffer_add_slice(queue, message->replica.key);
    }
}

static void act(struct turn *turn, const struct action *action)
{
    if (action->kind == ACTION_TOPOLOGY)
        turn->topology_changed = true;
    else if (action->kind == ACTION_SEND && action->to == turn->self)
        message_enqueue(&action->message, &turn->to_self);
    else if (action->kind == ACTION_SEND && action->message.kind == MESSAGE_FORWARDED &&
             !action->message.reply)
        send_encoded(turn, action);
    else
        turn->calls->act(turn->data, action);
}

void turn_step(struct turn *turn, struct event *event)
{
    const struct actions *actions;

    check(!turn->stepping);
    turn->stepping = true;
    turn->calls->now(turn->data, event);
    actions = node_step(turn->node, event);
    for (uint32_t i = 0; i < actions->count; i++)
        act(turn, &actions->items[i]);
    turn->stepping = false;
}

size_t turn_memory(const struct turn *turn)
{
    return node_memory(turn->node) + turn->to_self.size + turn->deferred.size;
}

// Returns the size of the message.
static size_t message_at(struct turn *turn, const struct buffer *queue, size_t at,
                         struct message *out)
{
    struct slice rest = slice_of(queue->data + at, queue->size - at);
    struct reader reader = reader_of(rest);
    size_t size;

    if (reader_u8(&reader) != UNENCODED) {
        check(peer_message_size(rest, &size) == 0);
        check(peer_message_decode(slice_of(rest.data, size), &turn->decoder, out) == 0);
        return size;
    }
    check(reader_slice(&reader, sizeof *out).size);
    memcpy(out, rest.data + 1, sizeof *out);
    out->payload = reader_slice(&reader, out->payload.size);
    if (message_has(out, BODY_REPLICA)) {
        out->replica.bucket = reader_slice(&reader, out->replica.bucket.size);
        out->replica.key = reader_slice(&reader, out->replica.key.size);
    }
    check(!reader.failed);
    return rest.size - reader_left(&reader);
}

// A read is small and its answer may be large, so reads wait while the queue is full.
static bool to_self_is_full(const struct turn *turn)
{
    return turn->to_self.size > node_settings_of(turn->node)->memory_max / TO_SELF_SHARE;
}

static void step_deferred(struct turn *turn)
{
    struct message message;
    struct event event = {.kind = EVENT_MESSAGE, .from = turn->self, .message = &message};
    size_t at = 0;

    do {
        at += message_at(turn, &turn->deferred, at, &message);
        if (node_awaits(turn->node, &message))
            turn_step(turn, &event);
    } while (at < turn->deferred.size && !to_self_is_full(turn));
    buffer_drop(&turn->deferred, at);
    if (!turn->deferred.size)
        buffer_done(&turn->deferred);
}

// A message to ourselves comes back as an event, as from anybody else.
static bool step_to_self(struct turn *turn)
{
    struct event event = {.kind = EVENT_MESSAGE, .from = turn->self};
    struct buffer batch = turn->to_self;
    struct message message;
    size_t size;

    if (batch.size == 0)
        return false;
    turn->to_self = turn->spare;
    turn->spare = (struct buffer){0};
    event.message = &message;
    for (size_t at = 0; at < batch.size; at += size) {
        size = message_at(turn, &batch, at, &message);
        if ((message.kind == MESSAGE_READ || message.kind == MESSAGE_FEED) && to_self_is_full(turn))
            buffer_add(&turn->deferred, batch.data + at, size);
        else
            turn_step(turn, &event);
    }
    buffer_reset(&batch, TO_SELF_KEEP);
    turn->spare = batch;
    return true;
}

static bool tell_topology(struct turn *turn)
{
    if (!turn->topology_changed)
        return false;
    turn->topology_changed = false;
    turn->calls->topology(turn->data, node_topology(turn->node));
    return true;
}

static bool step_gathered(struct turn *turn)
{
    struct event event = {.kind = EVENT_GATHERED};

    if (!node_has_gathered(turn->node))
        return false;
    turn_step(turn, &event);
    return true;
}

static bool step_durable(struct turn *turn)
{
    struct event event = {.kind = EVENT_DURABLE};
    uint64_t durable = store_durable(turn->store);

    if (durable == turn->durable)
        return false;
    turn->durable = durable;
    turn_step(turn, &event);
    return true;
}

static bool step_fetched(struct turn *turn)
{
    uint64_t fetched = store_fetched(turn->store);

    if (fetched == turn->fetched)
        return false;
    turn->fetched = fetched;
    turn_step(turn, &(struct event){.kind = EVENT_FETCHED});
    return true;
}

int turn_end(struct turn *turn, uint64_t now_ms)
{
    bool more = true;

    for (int round = 0; more && round < ROUNDS_MAX; round++) {
        if (store_poll(turn->store))
            return ERR_IO;
        more = turn->calls->resume && turn->calls->resume(turn->data);
        more |= step_fetched(turn);
        if (turn->deferred.size && round == 0) // once, so that replies are sent in between
            step_deferred(turn);
        more |= step_to_self(turn);
        more |= tell_topology(turn);
        more |= step_gathered(turn);
        more |= step_durable(turn);
        store_turn_end(turn->store, now_ms);
        more |= store_durable(turn->store) != turn->durable;
    }
    return more ? ERR_AGAIN : 0;
}

uint64_t turn_deadline(const struct turn *turn)
{
    uint64_t due_us = turn->deferred.size ? 0 : node_deadline(turn->node);
    uint64_t store_ms = store_deadline(turn->store);

    return store_ms < UINT64_MAX / 1000 && store_ms * 1000 < due_us ? store_ms * 1000 : due_us;
}
