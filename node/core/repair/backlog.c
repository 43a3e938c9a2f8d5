// SPDX-License-Identifier: Apache-2.0
// The backlog of repair: how much is missing where, since when, and what it waits for. Zero
// everywhere means that all owners of all our shards hold the same.
#include "node/core/repair/api.h"

#include "node/core/repair/stall.h"
#include "node/core/repair/state.h"
#include "node/core/repair/unfound.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"
#include "node/core/shard/takeover.h"
#include "node/data/region_report.h"

enum { KEY_BYTES = 100 }; // of a record, as long as there is none to go by

static void older(uint64_t *oldest, uint64_t since)
{
    if (since && since < *oldest)
        *oldest = since;
}

// How many dots of `from` are not in `in`.
static uint64_t beyond(struct node *node, const struct clock *from, const struct clock *in)
{
    struct clock left = clock_in(&node->arena);

    if (clock_covers(in, from))
        return 0;
    clock_copy(&left, from);
    clock_subtract(&left, in);
    return clock_size(&left);
}

// What the other replicas have and ours lacks, and the other way round. Most are equal, and a node
// has thousands: those cost a comparison.
static void clocks_backlog(struct node *node, const struct own_copy *own, const struct clock *ours,
                           struct status *status)
{
    struct clock missing = clock_in(&node->arena);

    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (clock_equal(ours, &other->offer.clock))
            continue;
        if (own->owned && !clock_covers(ours, &other->offer.clock))
            clock_join(&missing, &other->offer.clock);
        if (other->owner)
            status->repair_owed += beyond(node, ours, &other->offer.clock);
    }
    status->repair_missing += beyond(node, &missing, ours);
}

// The first owner that is up reports a shard's backlog, so the figures of all nodes add up.
static bool reports_backlog(const struct node *node, uint32_t shard)
{
    const uint16_t *owners = topology_owners(node->topology, shard);

    for (uint32_t rank = 0; rank < node->topology->replicas; rank++) {
        uint64_t id = member_at(node, owners[rank]);

        if (node_reachable(node, id) && !member_is_dead(node, id))
            return owners[rank] == node->self;
    }
    return false;
}

static bool is_overdue(const struct node *node, uint64_t since_us)
{
    return since_us && node->now_us - since_us >= BACKLOG_AGE_MS * UINT64_C(1000);
}

// The writes that some replica has and some owner lacks. An owner that has made no offer since
// this node started may lack the `logged` writes, which the dot log keeps for it.
static uint64_t shard_backlog(struct node *node, const struct own_copy *own, uint64_t logged)
{
    struct clock anywhere = clock_in(&node->arena), everywhere = clock_in(&node->arena);
    uint64_t unconfirmed = 0, lacking;

    clock_copy(&anywhere, store_clock(node->store, own->shard));
    clock_copy(&everywhere, &anywhere);
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (is_overdue(node, other->we_lack_us))
            clock_join(&anywhere, &other->offer.clock);
        if (!other->owner || other->heir || !is_overdue(node, other->it_lacks_us))
            continue;
        if (other->actor)
            clock_intersect(&everywhere, &other->offer.clock);
        else
            unconfirmed = logged;
    }
    lacking = beyond(node, &anywhere, &everywhere);
    return lacking > unconfirmed ? lacking : unconfirmed;
}

static void own_copy_backlog(struct node *node, struct own_copy *own, struct status *status,
                             uint64_t *oldest)
{
    const struct clock *ours = store_clock(node->store, own->shard);
    struct store_shard shard;

    store_shard(node->store, own->shard, &shard);
    if (!own->owned && ours->count) {
        status->guest_shards += 1;
        status->guest_keys += shard.keys;
    }
    status->shards_filling += shard.filling;
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        older(oldest, other->we_lack_us);
        if (other->owner)
            older(oldest, other->it_lacks_us);
    }
    clocks_backlog(node, own, ours, status);
    if (!own->equal_us && reports_backlog(node, own->shard))
        status->repair_backlog += shard_backlog(node, own, shard.dots);
    if (!own->owned || (node_serves(node, own->shard) && !shard.filling))
        own->repair->unready_us = 0;
    else if (!own->repair->unready_us)
        own->repair->unready_us = node->now_us;
    older(oldest, own->repair->unready_us);
}

// The writes of our replicas that no owner in the region has reported.
static uint64_t region_lag(struct node *node, const char *region)
{
    const struct replica_table *table = node->replicas;
    uint64_t lag = 0;

    for (uint32_t shard = 0; table->copies && shard < table->shards; shard++) {
        const struct own_copy *own = table->copies[shard];
        uint64_t least = UINT64_MAX;

        for (uint32_t i = 0; own && own->since && i < own->other_count; i++) {
            const struct peer_copy *other = own->others[i];
            int member = topology_member(node->topology, other->node);
            uint64_t lacks;

            if (member < 0 || !other->owner || other->heir || !other->actor ||
                strcmp(node->topology->members[member].region, region) != 0)
                continue;
            lacks = beyond(node, store_clock(node->store, shard), &other->offer.clock);
            least = lacks < least ? lacks : least;
        }
        lag += least < UINT64_MAX ? least : 0;
    }
    return lag;
}

// Returns the largest lag of another region, and adds a line for each unless `lines` is NULL.
static uint64_t regions_lag(struct node *node, struct buffer *lines)
{
    const struct regions *regions = &node->topology->regions;
    uint64_t most = 0;

    for (uint32_t i = 0; i < regions->count; i++) {
        uint64_t lag;

        if (strcmp(regions->at[i].name, region_own(node)) == 0)
            continue;
        lag = region_lag(node, regions->at[i].name);
        most = lag > most ? lag : most;
        if (lines)
            region_lag_add(lines, regions->at[i].name, lag);
    }
    return most;
}

uint64_t node_region_lag(struct node *node)
{
    return node->topology && node->replicas->digest == node->topology_digest
               ? regions_lag(node, NULL)
               : 0;
}

bool node_has_incomplete(const struct node *node)
{
    for (uint32_t shard = 0; node->topology && shard < node->topology->shards; shard++) {
        if (!replica_born(node, shard) && owner_is_self(node, shard))
            return true;
    }
    return false;
}

struct slice node_lost_shards(struct node *node)
{
    return lost_list(node, &(uint32_t){0});
}

// The first thing that keeps a difference from going away.
static const char *reason(const struct node *node, const struct status *status)
{
    const struct repair *repair = node->repair;

    if (!status->repair_missing && !status->repair_owed && !status->shards_filling &&
        !status->shards_waiting)
        return "level";
    for (uint32_t i = 0; i < PULLS_MAX; i++) {
        if (repair->pulls[i].state == PULL_ASKING)
            return "pulling";
        if (repair->pulls[i].state != PULL_FREE)
            return "budget";
    }
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (!node_reachable(node, member_at(node, i)))
            return "unreachable";
    }
    return status->repair_missing || status->shards_filling ? "retry" : "others";
}

void repair_status(struct node *node, struct status *status)
{
    struct repair *repair = node->repair;
    struct replica_table *table = node->replicas;
    uint64_t oldest = UINT64_MAX;
    struct takeover takeover;

    status->pulled_items = repair->pulled_items;
    status->pulled_bytes = repair->pulled_bytes;
    status->digest_alarms = repair->alarms;
    status->repair_state = slice_of_text("level");
    if (!repair_ready(node))
        return;
    for (uint32_t shard = 0; shard < table->shards; shard++) {
        if (table->copies[shard])
            own_copy_backlog(node, table->copies[shard], status, &oldest);
    }
    node->scratch.size = 0;
    (void)regions_lag(node, &node->scratch);
    status->region_lags = arena_copy(&node->arena, buffer_slice(&node->scratch));
    stall_status(node, status);
    unfound_status(node, status);
    status->lost_shards = lost_list(node, &status->shards_lost);
    takeover_look(node, &takeover);
    status->shards_waiting = takeover.shards;
    if (takeover.away)
        status->waits_for = slice_of_text(takeover_names(node, &takeover));
    status->repair_bytes =
        status->repair_missing * (status->keys ? status->bytes / status->keys : KEY_BYTES);
    if (oldest != UINT64_MAX)
        status->repair_age_ms = (node->now_us - oldest) / 1000 + 1;
    status->repair_state = slice_of_text(reason(node, status));
    if (slice_is(status->repair_state, "level"))
        status->repair_age_ms = 0; // what was lacking has come, and not all have said so yet
}
