// SPDX-License-Identifier: Apache-2.0
#include "node/data/planner/draft.h"

#include "base/check.h"
#include "node/data/process.h"

#include <stdlib.h>

static struct domains domains_of(const struct topology *topology, uint16_t index)
{
    const struct member *members = topology->members, *own = &members[index];
    struct domains domains = {index, index, index,
                              (uint16_t)process_first(members, topology->member_count, index)};

    for (uint16_t i = index; i-- > 0;) {
        if (strcmp(members[i].region, own->region) != 0)
            continue;
        domains.region = i;
        if (strcmp(members[i].zone, own->zone) == 0)
            domains.zone = i;
        if (own->host[0] && strcmp(members[i].host, own->host) == 0)
            domains.host = i;
    }
    return domains;
}

static int row_find(const struct draft *draft, const uint16_t *table, uint32_t shard, int member)
{
    for (uint32_t place = shard * draft->replicas; place < (shard + 1) * draft->replicas; place++) {
        if (table[place] == member)
            return (int)place;
    }
    return -1;
}

int draft_find(const struct draft *draft, uint32_t shard, int member)
{
    return row_find(draft, draft->owners, shard, member);
}

static void draft_reset(struct draft *draft, uint16_t *owners, struct arena *arena)
{
    size_t size = draft->places * sizeof *owners;

    draft->owners = owners;
    draft->base = memcpy(arena_alloc(arena, size), owners, size);
    draft->is_manual = arena_new(arena, draft->places * sizeof *draft->is_manual);
}

struct draft draft_of(const struct topology *topology, uint16_t *owners, uint32_t replicas,
                      struct arena *arena)
{
    struct draft draft = {
        .topology = topology, .replicas = replicas, .places = topology->shards * replicas};

    draft_reset(&draft, owners, arena);
    draft.domains = arena_alloc(arena, topology->member_count * sizeof *draft.domains);
    for (uint32_t i = 0; i < topology->member_count; i++)
        draft.domains[i] = domains_of(topology, (uint16_t)i);
    for (uint32_t i = 0; i < topology->pin_count; i++) {
        const struct pin *pin = &topology->pins[i];
        int place = draft_find(&draft, pin->shard, topology_member(topology, pin->to));
        int from = topology_member(topology, pin->from);

        if (place < 0)
            continue;
        draft.is_manual[place] = pin->is_manual;
        if (from >= 0 && row_find(&draft, draft.base, pin->shard, from) < 0)
            draft.base[place] = (uint16_t)from;
    }
    return draft;
}

struct draft draft_of_goals(const struct topology *topology, struct arena *arena)
{
    size_t size = (size_t)topology->shards * topology->replicas * sizeof *topology->owners;
    uint16_t *goals = memcpy(arena_alloc(arena, size), topology->owners, size);

    for (uint32_t i = 0; i < topology->handover_count; i++) {
        if (topology->handovers[i].heir != MEMBER_NONE)
            goals[topology->handovers[i].place] = topology->handovers[i].heir;
    }
    return draft_of(topology, goals, topology->replicas, arena);
}

const char *draft_obstacle(const struct draft *draft, uint32_t place, uint16_t member)
{
    const struct member *taker = &draft->topology->members[member];
    struct domains from = draft->domains[draft->owners[place]], to = draft->domains[member];
    uint32_t first = place - place % draft->replicas;
    int more_on_host = 0, more_in_zone = 0;

    if (taker->role != ROLE_MEMBER || !taker->weight)
        return "is leaving the cluster or has a weight of 0";
    if (to.region != from.region)
        return "is in another region, and a replica stays in its region";
    for (uint32_t other = first; other < first + draft->replicas; other++) {
        struct domains beside = draft->domains[draft->owners[other]];

        if (draft->owners[other] == member || (other != place && beside.node == to.node))
            return "already has a replica of this shard on its node";
        if (other == place)
            continue;
        more_on_host += (beside.host == to.host) - (beside.host == from.host);
        more_in_zone += (beside.zone == to.zone) - (beside.zone == from.zone);
    }
    if (more_on_host > 0)
        return "shares its host with another replica of this shard";
    return more_in_zone > 0 ? "shares its zone with another replica of this shard" : NULL;
}

void draft_move(struct draft *draft, uint32_t place, uint16_t member)
{
    int home = row_find(draft, draft->base, place / draft->replicas, member);

    draft->owners[place] = member;
    if (home < 0)
        return;
    // The member regains a shard that already counts towards its share.
    draft->base[home] = draft->base[place];
    draft->base[place] = member;
}

static bool is_pinned(const struct draft *draft, uint32_t place)
{
    return draft->is_manual[place] || draft->base[place] != draft->owners[place];
}

// The pinned owner displaces a member that has no data of the shard, if possible one that is there
// only because of a pin. Returns the place, or -1.
static int place_for_pin(const struct draft *draft, const struct draft *old, uint32_t shard,
                         uint16_t member)
{
    int found = -1;

    for (uint32_t place = shard * draft->replicas; place < (shard + 1) * draft->replicas; place++) {
        uint16_t planned = draft->owners[place];

        if (draft_find(old, shard, planned) >= 0 || draft_obstacle(draft, place, member))
            continue;
        if (found < 0 || row_find(old, old->base, shard, planned) >= 0)
            found = (int)place;
    }
    return found;
}

void draft_rebase(struct draft *draft, uint16_t *planned, struct arena *arena)
{
    const struct draft old = *draft;

    draft_reset(draft, planned, arena);
    for (uint32_t from = 0; from < old.places; from++) {
        uint32_t shard = from / old.replicas;
        int place;

        if (!is_pinned(&old, from))
            continue;
        place = draft_find(draft, shard, old.owners[from]);
        if (place < 0)
            place = place_for_pin(draft, &old, shard, old.owners[from]);
        if (place < 0)
            continue;
        draft_move(draft, (uint32_t)place, old.owners[from]);
        draft->is_manual[place] = old.is_manual[from];
    }
}

void draft_save_pins(const struct draft *draft, struct topology *next)
{
    uint32_t count = 0;

    for (uint32_t place = 0; place < draft->places; place++)
        count += is_pinned(draft, place);
    free(next->pins);
    next->pins = count ? memory_new(count * sizeof *next->pins) : NULL;
    next->pin_count = 0;
    for (uint32_t place = 0; next->pin_count < count; place++) {
        if (is_pinned(draft, place))
            next->pins[next->pin_count++] =
                (struct pin){.shard = place / draft->replicas,
                             .is_manual = draft->is_manual[place],
                             .from = next->members[draft->base[place]].id,
                             .to = next->members[draft->owners[place]].id};
    }
}
