// SPDX-License-Identifier: Apache-2.0
// A request that names another member (such as status, keys or top) is forwarded to that
// member without the name, a form that every release answers. A client therefore needs only one
// reachable address to list, compare or monitor the whole cluster.
//
// It is no client's request: it counts neither as one nor, without an answer, as one refused.
#include "node/core/admin/about.h"

#include "node/core/relay/relay.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"

struct about {
    struct op op;
    uint64_t member;
};

static const struct op_form about_form; // at the end of this file

static void about_reply(struct node *node, const struct origin *origin, const struct reply *reply)
{
    struct action *action;

    if (origin->kind != ORIGIN_CLIENT)
        return;
    action = node_act(node, ACTION_REPLY);
    action->ticket = origin->id;
    action->reply = reply;
}

static void about_fail(struct node *node, const struct origin *origin, enum method method,
                       uint64_t member, int err)
{
    struct reply *reply = reply_new(node, method);
    const char *what = err == ERR_TIMEOUT ? "does not answer" : "cannot be reached from";

    reply->err = err;
    reply->text =
        slice_of_text(arena_text(&node->arena, "%s: %s %s %s", method_title(method),
                                 node_name_of(node, member), what, node->settings.self.name));
    about_reply(node, origin, reply);
}

void about_start(struct node *node, const struct origin *origin, const struct request *request)
{
    struct message message = {.kind = MESSAGE_FORWARD};
    struct request *question;
    struct op *op;

    if (!node_reachable(node, request->about)) {
        about_fail(node, origin, request->method, request->about, ERR_CLOSED);
        return;
    }
    op = op_new(node, &about_form, origin, request->method, request->timeout_ms);
    ((struct about *)op)->member = request->about;
    question = arena_alloc(&node->arena, sizeof *question);
    *question = request_copy(request, arena_alloc(&node->arena, request_bytes(request)));
    question->about = 0;
    message.op = op->id;
    message.request = question;
    node_send(node, request->about, &message);
}

// Slices of the reply belong to the event: they are good until the step ends, like all actions.
static void about_answered(struct node *node, struct op *op, uint64_t from,
                           const struct message *message)
{
    struct reply *reply;

    if (!message->reply || from != ((struct about *)op)->member)
        return;
    reply = forward_reply(node, op, from, message->reply);
    about_reply(node, &op->origin, reply);
    op_end(node, op);
}

static void about_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    if (peer != ((struct about *)op)->member)
        return;
    about_fail(node, &op->origin, op->method, peer, ERR_CLOSED);
    op_end(node, op);
}

static void about_timed_out(struct node *node, struct op *op)
{
    about_fail(node, &op->origin, op->method, ((struct about *)op)->member, ERR_TIMEOUT);
    op_end(node, op);
}

static const struct op_form about_form = {
    .kind = OP_ABOUT,
    .size = sizeof(struct about),
    .answers = {MESSAGE_FORWARDED},
    .answered = about_answered,
    .peer_gone = about_peer_gone,
    .timed_out = about_timed_out,
};
