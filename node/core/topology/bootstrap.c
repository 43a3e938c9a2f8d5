// SPDX-License-Identifier: Apache-2.0
// The founder whose name sorts first runs `cluster init` when it is connected to all founders and
// sees no cluster. Gossip can be stale, so safety rests on the protocol alone: every founder must
// accept the record, and a founder that keeps its disk refuses the record of a second cluster.
//
//   - If it has a topology, it refuses every other record.
//   - If it has only accepted a record, the proposer may have decided that record and lost its disk
//     since. The cluster id of a proposal therefore derives from the proposer's disk, and a founder
//     accepts only one cluster id (cluster.c). A proposer that still has its disk knows that it has
//     decided nothing, and may try again.
#include "node/core/topology/bootstrap.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"
#include "node/core/topology/state.h"
#include "node/data/process.h"

enum { RETRY_US = 1000000, REPORT_US = 10000000 };

void bootstrap_report(struct node *node, const char *text)
{
    if (node_once_in(node, &node->cluster->bootstrap_reported_us, REPORT_US))
        node_log(node, LOG_INFO, "bootstrap: %s", text);
}

static bool is_present(const struct peer *peer)
{
    return peer->view.state == MEMBER_ALIVE || peer->view.state == MEMBER_SUSPECT;
}

static bool sees_cluster(const struct node *node)
{
    const struct peer *peer;
    size_t at = 0;

    while ((peer = table_next(&node->peers, &at))) {
        if (peer->cluster && is_present(peer))
            return true;
    }
    return false;
}

// NULL, or why the founder of this name cannot take part.
static const char *founder_find(struct node *node, const char *name, struct member *out)
{
    uint32_t count = strcmp(name, node->settings.self.name) == 0;
    const struct peer *peer, *found = NULL;
    size_t at = 0;

    while ((peer = table_next(&node->peers, &at))) {
        if (is_present(peer) && strcmp(name, peer->view.member.name) == 0) {
            found = peer;
            count++;
        }
    }
    *out = found ? found->view.member : node->settings.self;
    if (count != 1)
        return count ? "several nodes have this name" : "gossip does not see it";
    return found && !found->linked ? "not connected" : NULL;
}

uint32_t bootstrap_processes_of(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);
    uint32_t count = peer ? peer->view.processes : node->settings.processes;

    return count > 1 && count <= PROCESSES_MAX ? count : 1;
}

// Appends the founder's processes. False, and reported: one of them cannot take part.
static bool founder_add(struct node *node, const char *founder, struct member *members,
                        uint32_t *count)
{
    uint32_t processes = 1;

    for (uint32_t number = 1; number <= processes; number++, ++*count) {
        char name[NAME_SIZE_MAX + 1];
        const char *why = "the cluster would have too many members";

        (void)process_name_make(founder, number, name);
        if (*count < MEMBERS_MAX)
            why = founder_find(node, name, &members[*count]);
        for (uint32_t i = 0; !why && i < *count; i++)
            why = members[i].id == members[*count].id ? "it is a process of another founder" : NULL;
        if (why) {
            bootstrap_report(node,
                             arena_text(&node->arena, "waiting for founder %s: %s", name, why));
            return false;
        }
        if (number == 1)
            processes = bootstrap_processes_of(node, members[*count].id);
    }
    return true;
}

// Only the proposer's admin is created. Without one, the cluster would accept anonymous clients.
static bool lacks_admin(struct node *node, const struct member *members, uint32_t count)
{
    for (uint32_t i = 0; i < count && !node->settings.bootstrap.admin.size; i++) {
        const struct peer *peer = peer_find(node, members[i].id);

        if (!peer || !peer->view.requires_admin)
            continue;
        if (node_once_in(node, &node->cluster->bootstrap_warned_us, REPORT_US))
            node_log(node, LOG_WARNING,
                     "bootstrap: not forming the cluster, because %s has bootstrap-admin "
                     "and this node does not: restart this node with that setting",
                     members[i].name);
        return true;
    }
    return false;
}

struct member *bootstrap_founders(struct node *node, uint32_t *out_count)
{
    const struct bootstrap *bootstrap = &node->settings.bootstrap;
    const char *first = NULL;
    struct member *members;

    if (node->topology || !bootstrap->founder_count || sees_cluster(node))
        return NULL;
    members = arena_alloc(&node->arena, (node->peers.count + 2) * sizeof *members);
    *out_count = 0;
    for (uint32_t i = 0; i < bootstrap->founder_count; i++) {
        const char *name = bootstrap->founders[i];

        if (!founder_add(node, name, members, out_count))
            return NULL;
        first = first && strcmp(first, name) < 0 ? first : name;
    }
    if (strcmp(first, node->settings.self.name) != 0) {
        bootstrap_report(node,
                         arena_text(&node->arena, "waiting for %s to form the cluster", first));
        return NULL;
    }
    if (lacks_admin(node, members, *out_count) ||
        !node_once_in(node, &node->cluster->bootstrap_tried_us, RETRY_US))
        return NULL;
    ids_sort(members, *out_count, sizeof *members);
    return members;
}
