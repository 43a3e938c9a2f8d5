// SPDX-License-Identifier: Apache-2.0
// Counts how often each member has failed recently, so that a flapping one can be named while it
// is up. A member fails when its process ends unannounced, or when it stays silent while gossip
// suspects it. A false suspicion is refuted sooner. A node that may be cut off cannot tell who has
// failed, so it counts a silent member only if that returns as a new process.
#include "node/core/observe/api.h"
#include "node/core/observe/state.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/data/standing.h"

#include <stdlib.h>

enum { SECOND_US = 1000000, SUSPECTED_US = 2 * SECOND_US, FAILURES_KEPT = 255 };

struct failures {
    uint64_t id;
    uint64_t life;     // the peer's process at the last look
    uint64_t alive_us; // when gossip last had no doubt about it
    bool is_up;        // it has recovered from its last failure or stop
    bool is_silent;    // its latest failure is a silence that still lasts
    uint32_t total;
    uint32_t at_s[FAILURES_KEPT]; // a ring of the latest
};

static struct failures *failures_take(struct node *node, uint64_t id)
{
    struct failures *failures = table_find(&node->observe->failures, id);

    if (!failures) {
        failures = memory_new(sizeof *failures);
        failures->id = id;
        table_set(&node->observe->failures, id, failures);
    }
    return failures;
}

static uint32_t uptime_s(const struct node *node)
{
    return (uint32_t)((node->now_us - node->started_us) / SECOND_US);
}

static void failure_add(const struct node *node, struct failures *failures)
{
    if (failures->is_up)
        failures->at_s[failures->total++ % FAILURES_KEPT] = uptime_s(node);
    failures->is_up = false;
}

void observe_peer(struct node *node, const struct peer *peer)
{
    struct failures *failures = failures_take(node, peer->id);

    if (peer->view.state == MEMBER_ALIVE) {
        failures->alive_us = node->now_us;
        failures->is_silent = false;
    }
    if (peer->phase == PEER_STOPPING || peer->view.state == MEMBER_LEFT) {
        failures->is_up = false;
    } else if (peer->has_exited || peer->life != failures->life) {
        failure_add(node, failures);
        failures->is_up = peer->linked && !peer->has_exited; // it can crash before the next look
    } else if (peer->view.state == MEMBER_ALIVE) {
        failures->is_up |= peer->linked;
    } else if (failures->is_up && node->now_us - failures->alive_us >= SUSPECTED_US &&
               peer_is_silent(node, peer->id, SUSPECTED_US)) {
        failures->is_silent = node->observe->cut_off_us < failures->alive_us;
        if (failures->is_silent)
            failure_add(node, failures);
    } else if (failures->is_silent && node->observe->cut_off_us >= failures->alive_us) {
        // The small side of a partition notices only now that it is cut off.
        failures->total--;
        failures->is_silent = false;
    }
    failures->life = peer->life;
}

void failures_upkeep(struct node *node)
{
    struct observe_state *observe = node->observe;
    struct failures *failures;

    if (observe->may_be_isolated || node->counts.avoid == AVOID_CUT_OFF)
        observe->cut_off_us = node->now_us;
    for (uint32_t i = 0; node->topology && i < members_count(node); i++) {
        const struct peer *peer = peer_find(node, member_at(node, i));

        if (peer)
            observe_peer(node, peer);
    }
    if (node->topology && observe->failures.count <= members_count(node))
        return;
    for (size_t at = 0; (failures = table_next(&observe->failures, &at));) {
        if (!member_is(node, failures->id)) {
            free(table_remove(&observe->failures, failures->id));
            break;
        }
    }
}

void failures_done(struct node *node)
{
    struct failures *failures;

    for (size_t at = 0; (failures = table_next(&node->observe->failures, &at));)
        free(failures);
    table_done(&node->observe->failures);
}

void node_set_isolated(struct node *node, bool may_be_isolated)
{
    node->observe->may_be_isolated = may_be_isolated;
}

uint32_t node_failures_of(const struct node *node, uint64_t id)
{
    const struct failures *failures = table_find(&node->observe->failures, id);
    uint32_t count = 0;

    while (failures && count < failures->total && count < FAILURES_KEPT &&
           uptime_s(node) - failures->at_s[(failures->total - count - 1) % FAILURES_KEPT] <
               60 * FLAPPING_MINUTES)
        count++;
    return count;
}
