// SPDX-License-Identifier: Apache-2.0
// Only a single read is redirected. A client would resend a write after its later ones, and many
// clients cannot follow a redirect within a pipeline, MULTI or WATCH. A write that follows an
// unanswered read can therefore overtake it. Redirecting that write too would lose writes instead:
// the first MOVED already sends the client's new writes to the target, ahead of the resent ones.
//
// Redirects form no circle, however the nodes' gossip differs. The target has at least this node's
// epoch. Within one epoch, it precedes this node among the slot's owners, because the master is the
// first owner that is alive, and a node counts itself as alive.
#include "node/resp/redirect.h"

#include "node/resp/lock.h"
#include "node/resp/slots.h"

// The limit is for each connection. It bounds the cost to a client that cannot obtain a better map.
// Redirects continue at this rate, because clients ignore those that closely follow a reload.
enum { WINDOW_MS = 1000, WINDOW_REDIRECTS = 10 };

// The address of the key's master, or NULL if this node should serve the key.
static const char *target_of(const struct session *session, struct slice key)
{
    const struct session_calls *calls = session->all->calls;
    const struct topology *topology = calls->topology(session->client);
    const uint16_t *owners;

    if (!topology || !topology->owners)
        return NULL;
    owners = slot_owners(topology, group_slot(key));
    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        uint64_t id = topology->members[owners[rank]].id;
        const struct member_view *view;
        const char *address;

        if (id == session->all->self)
            break;
        view = calls->peer(session->client, id);
        address = view ? slot_address(session, view) : NULL;
        if (address)
            return view->epoch >= topology->epoch ? address : NULL;
    }
    return NULL;
}

// Lettuce 6 fails a command whose target is missing from its map, but reloads the map after any
// MOVED. It is therefore sent back to this node, which serves the repeated command.
static void moved_start(struct task *task)
{
    struct session *session = task->session;
    bool returns = session->is_lettuce;
    struct slot_endpoint target =
        slot_endpoint_of(returns ? session->all->calls->address(session->client, session->all->self)
                                 : target_of(session, task->args[1]));

    if (!session->redirects)
        session->redirected_ms = session->all->now_ms;
    session->redirects += returns ? WINDOW_REDIRECTS : 1;
    say_error(task, "MOVED %u %.*s:%d", group_slot(task->args[1]), (int)target.host.size,
              (const char *)target.host.data, target.port);
}

const struct command *redirect_command(struct session *session, const struct command *command)
{
    static const struct command moved = {.name = "", .start = moved_start};
    const struct resp_args *args = &session->all->args;

    if (command->first != 1 || command->flags & (COMMAND_WRITES | COMMAND_AT_ONCE) ||
        session->count || session->multi != MULTI_NONE || session->watch)
        return command;
    if (session->all->now_ms - session->redirected_ms >= WINDOW_MS)
        session->redirects = 0;
    if (session->redirects >= WINDOW_REDIRECTS || !target_of(session, args->items[1]))
        return command;
    return keys_have_one_tag(args->items, command_key_positions(command, args)) ? &moved : command;
}
