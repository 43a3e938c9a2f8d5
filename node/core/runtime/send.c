// SPDX-License-Identifier: Apache-2.0
// Messages to peers. An answer to one to which no link of ours stands yet waits: links go one
// way: whoever starts again is asked things as soon as the others' links to it stand, while its own
// to them come up only when gossip has told it where they are. What it answers until then is stored
// for a moment and sent when the link is there; else writes that it has on disk would time out for
// want of an acknowledgement.
//
// An answer is true for longer than that, and an op of an earlier life fits nobody's.
#include "node/core/runtime/send.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"

#include <stdlib.h>

enum {
    UNSENT_US = 500000,
    UNSENT_MAX = 1024,
    UNSENT_COST = 72 // bytes beside its own: not sizeof, so that every build decides the same
};

struct unsent {
    struct pending answer;
    uint64_t since_us;
    struct unsent *next;
};

// ---- answers that are stored --------------------------------------------------------------------

void pending_store(struct node *node, uint64_t to, const struct message *message,
                   struct pending *out)
{
    out->to = to;
    out->kind = message->kind;
    out->op = message->op;
    out->ballot = message->ballot;
    out->shard = message_has(message, BODY_SHARD) ? message->shard : 0;
    out->err = message->err;
    if (message->kind == MESSAGE_OBJECT && !message->err && !message->payload.size)
        object_encode(&message->object, &out->bytes);
    else if (message->kind == MESSAGE_FORWARDED)
        node->encode(message, &out->bytes);
    else
        buffer_add_slice(&out->bytes, message->payload);
    node->memory += out->bytes.size;
}

// The bytes move to the step's arena: they are sent when the answer is stored no more.
void pending_send(struct node *node, const struct pending *pending)
{
    struct slice bytes = arena_copy(&node->arena, buffer_slice(&pending->bytes));
    struct message message = {.kind = pending->kind,
                              .op = pending->op,
                              .ballot = pending->ballot,
                              .err = pending->err,
                              .payload = bytes};
    struct reader reader = reader_of(bytes);

    if (pending->shard)
        message.shard = pending->shard;
    if (message.kind == MESSAGE_OBJECT && !message.err)
        check(object_decode(&reader, &node->arena, &message.object) == 0);
    node_send(node, pending->to, &message);
}

// ---- without a link -----------------------------------------------------------------------------

static void first_drop(struct node *node)
{
    struct unsent *unsent = node->unsent;

    node->unsent = unsent->next;
    if (!node->unsent)
        node->unsent_last = NULL;
    node->unsent_count -= 1;
    node->memory -= UNSENT_COST + unsent->answer.bytes.size;
    buffer_done(&unsent->answer.bytes);
    free(unsent);
}

void unsent_expire(struct node *node)
{
    while (node->unsent && node->now_us - node->unsent->since_us > UNSENT_US)
        first_drop(node);
}

void unsent_done(struct node *node)
{
    while (node->unsent)
        first_drop(node);
}

void node_set_encoder(struct node *node, void (*encode)(const struct message *, struct buffer *))
{
    node->encode = encode;
}

// Anti-entropy and the exchange of clocks repeat their own questions.
static bool is_awaited(const struct node *node, enum message_kind kind)
{
    if (kind == MESSAGE_FORWARDED)
        return node->encode != NULL;
    return message_rows[kind].is_answer || kind == MESSAGE_LED;
}

static bool is_unsent(const struct node *node, uint64_t to, const struct peer *peer,
                      const struct message *message)
{
    if ((peer && peer->linked) || !is_awaited(node, message->kind) || to == node->settings.self.id)
        return false;
    // A node outside the cluster forwards requests and reads bucket properties.
    return (member_is(node, to) || message->kind == MESSAGE_FORWARDED ||
            message->kind == MESSAGE_OBJECT) &&
           node->unsent_count < UNSENT_MAX && node->memory < node->settings.memory_max;
}

static void unsent_append(struct node *node, struct unsent *unsent)
{
    if (node->unsent_last)
        node->unsent_last->next = unsent;
    else
        node->unsent = unsent;
    node->unsent_last = unsent;
    unsent->next = NULL;
}

void node_send(struct node *node, uint64_t to, const struct message *message)
{
    const struct peer *peer = peer_find(node, to);
    struct unsent *unsent;
    struct action *action;

    unsent_expire(node);
    if (!is_unsent(node, to, peer, message)) {
        action = node_act(node, ACTION_SEND);
        action->to = to;
        action->message = *message;
        action->message.sent_ms = peer && peer->linked ? node->agreed_ms : 0;
        return;
    }
    unsent = memory_new(sizeof *unsent);
    unsent->since_us = node->now_us;
    pending_store(node, to, message, &unsent->answer);
    unsent_append(node, unsent);
    node->unsent_count += 1;
    node->memory += UNSENT_COST;
}

void members_send(struct node *node, const struct message *message)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        if ((int)i != node->self && node_reachable(node, member_at(node, i)))
            node_send(node, member_at(node, i), message);
    }
}

// In the order in which they were given. Those for others stay, behind one another as before.
void unsent_send(struct node *node, uint64_t to)
{
    uint32_t count;

    unsent_expire(node);
    count = node->unsent_count;
    for (uint32_t i = 0; i < count; i++) {
        struct unsent *unsent = node->unsent;

        if (unsent->answer.to == to) {
            pending_send(node, &unsent->answer);
            first_drop(node);
        } else if (unsent->next) {
            node->unsent = unsent->next;
            unsent_append(node, unsent);
        }
    }
}
