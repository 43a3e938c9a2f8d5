// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/exposure.h"

#include "base/err.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/data/program.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"

enum {
    SLOW_US = 200000,    // two such requests can outlast an idle lock
    RECENT_US = 2000000, // a broken link releases locks, and loses writes in flight
    DOWN_US = 2000000,   // a program waits at least this long for an owner that is up
    CLOCK_ERROR_MS = 100
};

static bool is_off(const struct sim *sim, uint64_t wall_ms)
{
    return wall_ms + CLOCK_ERROR_MS < sim_wall_ms(sim) ||
           wall_ms > sim_wall_ms(sim) + CLOCK_ERROR_MS;
}

// Whether the node can use all owners of the shard, and could for a while.
static bool sees_owners(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    for (uint32_t rank = 0; rank < count; rank++) {
        const struct peer *peer = peer_find(node, owners[rank]);

        if (!leader_among(node, shard, 1u << rank) ||
            (peer && peer->changed_us + RECENT_US > node->now_us))
            return false;
    }
    return true;
}

// The incidents that the request's node and the owners of its key show now.
static unsigned incidents_seen(const struct sim *sim, const struct exposed_request *request)
{
    unsigned kinds = 0;

    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        const struct node *node = host_node(sim, i);
        const struct topology *topology = node ? node_topology(node) : NULL;
        uint32_t shard = topology ? (uint32_t)(request->hash % topology->shards) : 0;

        if (!topology || (i != request->node &&
                          topology_rank(topology, shard,
                                        topology_member(topology, host_member(sim, i)->id)) < 0))
            continue;
        if (!sees_owners(node, shard) || net_has_reordered(sim, i, request->began_us) ||
            (node->resumed_us && node->resumed_us + RECENT_US > node->now_us))
            kinds |= INCIDENT_DISTURBED;
        if (is_off(sim, host_wall_ms(sim, i)) ||
            (host_monotonic_us(sim, i) < sim_now_us(sim) && host_time_is_unsure(sim, i)))
            kinds |= INCIDENT_CLOCK_USED;
        if (host_time_is_unsure(sim, i))
            kinds |= INCIDENT_TIME_UNSURE;
    }
    return kinds;
}

// A write that has left the dot log may be a delete of any key, which the absent owner still shows.
static bool has_unnamed_writes(const struct sim *sim, const struct exposed_request *request)
{
    const struct node *client = host_node(sim, request->node);
    const struct store *up[REPLICAS_MAX];
    uint32_t shard, count = 0;

    if (!client || !client->topology)
        return false;
    shard = (uint32_t)(request->hash % client->topology->shards);
    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        const struct node *node = host_node(sim, i);

        if (node && !node_disk_is_stalled(node) && shard < store_shards(node->store) &&
            owner_rank(client, shard, host_member(sim, i)->id) >= 0)
            up[count++] = node->store;
    }
    for (uint32_t i = 0; i < count && count < replicas_count(client); i++) {
        for (uint32_t k = 0; k < count; k++) {
            if (!clock_covers(store_clock(up[i], shard), store_floor(up[k], shard)))
                return true;
        }
    }
    return false;
}

// Whether the client's node has lost the owner at some time during the request.
static bool was_lost(const struct node *client, uint64_t owner, uint64_t since_us)
{
    const struct peer *peer = peer_find(client, owner);

    return !node_reachable(client, owner) || member_is_dead(client, owner) ||
           peer_is_stuck(client, owner) || disk_is_stalled(client, owner) ||
           (peer && (peer->changed_us >= since_us || peer->returned_us >= since_us ||
                     peer->stalled_us >= since_us));
}

static bool replica_refuses(const struct node *node, uint64_t hash)
{
    return !node || !node->topology || node_disk_is_stalled(node) || store_refusal(node->store) ||
           !node_serves(node, (uint32_t)(hash % node->topology->shards));
}

// What the leader can reach is no excuse, unless the client's node is no member and cannot relay.
static void program_note(const struct sim *sim, const struct incidents *incidents,
                         const struct exposed_request *request, unsigned kinds)
{
    const struct node *client = host_node(sim, request->node);
    uint32_t shard = (uint32_t)(request->hash % client->topology->shards), owners = 0, down = 0;
    uint64_t now_us = sim_now_us(sim);
    struct program_run *run = request->run;

    for (uint32_t i = 0; i < sim_nodes(sim); i++) {
        uint64_t id = host_member(sim, i)->id;

        if (owner_rank(client, shard, id) < 0 || member_is_remote(client, id))
            continue;
        owners += 1;
        down += was_lost(client, id, request->node_began_us) ||
                replica_refuses(host_node(sim, i), request->hash);
    }
    run->region_was_late |= kinds & INCIDENT_DISTURBED;
    run->region_was_down |=
        2 * down > owners || (client->self < 0 && run->region_was_late) ||
        incidents_on_key(incidents, INCIDENT_DISK_FULL, request->hash, run->began, now_us) ||
        (now_us - run->began >= DOWN_US && // a corrupt replica is down once it has refused so long
         incidents_on_key(incidents, INCIDENT_DISK_LOST, request->hash, 0, now_us));
}

static struct incidents *incidents_of(const struct frontend *frontend)
{
    return frontend->setup.verdict ? frontend->setup.verdict->incidents : NULL;
}

static void exposure_note(const struct frontend *frontend, const struct exposed_request *request,
                          unsigned kinds)
{
    const struct sim *sim = frontend->setup.sim;
    struct incidents *incidents = incidents_of(frontend);

    if (request->is_ignored || !incidents)
        return;
    kinds |= incidents_seen(sim, request);
    if (request->run && host_node(sim, request->node))
        program_note(sim, incidents, request, kinds);
    if (!incidents_any(incidents, INCIDENT_CLOCK_WRONG, ALL_SLOTS))
        kinds &= ~(unsigned)INCIDENT_TIME_UNSURE;
    if (request->slots)
        kinds = kinds & INCIDENT_DISTURBED ? INCIDENT_LISTING_DISTURBED : 0;
    if (has_unnamed_writes(sim, request))
        kinds |= INCIDENT_WRITES_UNNAMED;
    if (request->slots)
        incidents_add(incidents, kinds, request->slots, sim_now_us(sim));
    else
        incidents_add_key(incidents, kinds, request->hash, sim_now_us(sim));
}

struct exposed_request redis_exposure_begin(const struct frontend *frontend, uint32_t node,
                                            const struct request *request)
{
    const struct topology *topology = node_topology(host_node(frontend->setup.sim, node));
    struct exposed_request exposed = {.began_us = sim_now_us(frontend->setup.sim), .node = node};
    uint8_t place[TREE_KEY_SIZE] = {0};
    struct key key;

    if (topology && request->method == METHOD_GROUP && !request->key.size) {
        if (request->list.after.size == TREE_KEY_SIZE)
            bytes_put_u64_big(place, bytes_u64_big(request->list.after.data) + 1);
        exposed.hash = key_of_tree(place, 1).low;
        exposed.slots = slots_of_shard(exposed.hash, topology->shards);
    } else if (topology && !key_make(topology->seed, 1, request->bucket, request->key, &key)) {
        exposed.hash = key.low;
    } else {
        exposed.is_ignored = true;
    }
    exposed.is_program = request_write(request)->is_program;
    exposed.awaits_repair = exposed.is_program && program_of(request).need <= NEED_CONDITIONAL;
    exposed.node_began_us = host_node(frontend->setup.sim, node)->now_us;
    if (exposed.is_program && topology && topology->regions.count && incidents_of(frontend))
        exposed.run = incidents_add_program(incidents_of(frontend), program_of(request).groups,
                                            exposed.began_us);
    exposure_note(frontend, &exposed, 0);
    return exposed;
}

void redis_exposure_end(const struct frontend *frontend, const struct exposed_request *request,
                        int err)
{
    bool has_failed = err && err != ERR_KIND && err != ERR_PRECONDITION && err != ERR_INVALID;
    bool is_slow = sim_now_us(frontend->setup.sim) - request->began_us > SLOW_US;

    exposure_note(frontend, request, has_failed || is_slow ? INCIDENT_DISTURBED : 0);
    if (request->run)
        request->run->ended = sim_now_us(frontend->setup.sim);
}

bool redis_exposure_has_stuck_peer(const struct frontend *frontend,
                                   const struct exposed_request *request)
{
    const struct node *node = host_node(frontend->setup.sim, request->node);

    for (uint32_t i = 0; node && i < members_count(node); i++) {
        if (peer_is_stuck(node, member_at(node, i)))
            return true;
    }
    return false;
}
