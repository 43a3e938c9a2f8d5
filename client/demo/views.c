// SPDX-License-Identifier: Apache-2.0
#include "client/demo/views.h"

#include "base/check.h"
#include "base/err.h"
#include "client/quorate.h"

enum { WAIT_MS = 60000, AGAIN_MS = 100, ASK_MS = 1000 };

struct view {
    struct nodes *nodes;
    uint32_t node; // whose
    bool answered;
    bool right;
    uint64_t again_ms; // when to ask all again
};

// Requests go by the links. Gossip may take half a minute to give others up, at a node that is
// alone and doubts itself.
static bool member_is_right(const struct view *view, const struct quorate_member *member)
{
    const struct relay *relay = view->nodes->relay;
    uint32_t other = (uint32_t)(member->name[1] - '1');
    bool is_there = other < relay->count && nodes_run(view->nodes, other) &&
                    relay->nodes[other].side == relay->nodes[view->node].side;

    return member->linked == is_there && (!is_there || strcmp(member->state, "alive") == 0);
}

static void on_topology(void *data, const struct quorate_result *result)
{
    struct view *view = data;

    view->answered = true;
    view->right = !result->err && result->topology;
    for (size_t i = 0; view->right && i < result->topology->member_count; i++)
        view->right = member_is_right(view, &result->topology->members[i]);
}

static bool has_answered(void *data)
{
    return ((struct view *)data)->answered;
}

static bool view_is_right(struct view *view)
{
    struct quorate_client_options options = {
        .timeout_ms = ASK_MS, .no_retry = true, .no_routing = true};
    struct events *events = view->nodes->events;
    struct buffer endpoint = {0};
    struct quorate_client *client;

    nodes_add_endpoint(view->nodes, view->node, &endpoint);
    buffer_add_u8(&endpoint, 0);
    check(quorate_attach(&events->loop, (const char *)endpoint.data, &options, &client) == 0);
    view->answered = view->right = false;
    quorate_topology_start(client, quorate_done(on_topology, view));
    (void)events_until(events, has_answered, view, ASK_MS * 2);
    quorate_close(client); // which has it answered, if nothing else did
    buffer_done(&endpoint);
    return view->right;
}

static bool all_are_right(void *data)
{
    struct view *view = data;

    if (view->nodes->events->interrupted)
        return true;
    if (turn_now_ms() < view->again_ms)
        return false;
    view->again_ms = turn_now_ms() + AGAIN_MS;
    for (view->node = 0; view->node < view->nodes->relay->count; view->node++) {
        if (nodes_run(view->nodes, view->node) && !view_is_right(view))
            return false;
    }
    return true;
}

int views_await(struct nodes *nodes, struct buffer *why)
{
    struct view view = {.nodes = nodes};

    if (events_until(nodes->events, all_are_right, &view, WAIT_MS) && !nodes->events->interrupted)
        return 0;
    buffer_add_format(why, "n%u has not detected the change yet: see cluster status",
                      view.node + 1);
    return ERR_TIMEOUT;
}
