// SPDX-License-Identifier: Apache-2.0
// The record: look-ups, and what must hold of it. Who should own what is decided in plan.c.
#include "node/data/topology.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/data/era.h"
#include "node/data/hash.h"
#include "node/data/key.h"
#include "node/data/region.h"

#include <assert.h>
#include <stdlib.h>

enum { DOUBLINGS_MAX = 16 };

static_assert(MEMBERS_MAX < MEMBER_NONE, "owners are 16-bit indices");
static_assert(SHARDS_MAX == 1 << DOUBLINGS_MAX, "one shard can become as many as there can be");

static size_t owners_count(const struct topology *topology)
{
    return (size_t)topology->shards * topology->replicas;
}

// On the heap; NULL for nothing.
static void *copy_of(const void *from, size_t size)
{
    return from && size ? memcpy(memory_new(size), from, size) : NULL;
}

struct topology *topology_clone(const struct topology *from)
{
    struct topology *topology = memory_new(sizeof *topology);
    size_t owners = owners_count(from);

    *topology = *from;
    topology->members = copy_of(from->members, from->member_count * sizeof *from->members);
    topology->owners = copy_of(from->owners, owners * sizeof *from->owners);
    topology->since = copy_of(from->since, owners * sizeof *from->since);
    topology->handovers = copy_of(from->handovers, from->handover_count * sizeof *from->handovers);
    topology->rows = copy_of(from->rows, from->shards * sizeof *from->rows);
    topology->pins = copy_of(from->pins, from->pin_count * sizeof *from->pins);
    topology->loads = copy_of(from->loads, from->shards * sizeof *from->loads);
    return topology;
}

void topology_free(struct topology *topology)
{
    if (!topology)
        return;
    free(topology->members);
    free(topology->owners);
    free(topology->since);
    free(topology->handovers);
    free(topology->rows);
    free(topology->pins);
    free(topology->loads);
    free(topology);
}

int topology_member(const struct topology *topology, uint64_t id)
{
    uint32_t low = 0;
    uint32_t high = topology->member_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (topology->members[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < topology->member_count && topology->members[low].id == id ? (int)low : -1;
}

const uint16_t *topology_owners(const struct topology *topology, uint32_t shard)
{
    check(shard < topology->shards);
    return &topology->owners[(size_t)shard * topology->replicas];
}

int topology_rank(const struct topology *topology, uint32_t shard, int member)
{
    const uint16_t *owners = topology_owners(topology, shard);

    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        if (owners[rank] == member)
            return (int)rank;
    }
    return -1;
}

uint64_t topology_since(const struct topology *topology, uint32_t shard, uint32_t rank)
{
    check(shard < topology->shards && rank < topology->replicas);
    return topology->since ? topology->since[(size_t)shard * topology->replicas + rank] : 1;
}

uint64_t topology_generation(const struct topology *topology, uint32_t shard)
{
    uint64_t generation = topology->split > 1 ? topology->split : 1;

    for (uint32_t rank = 0; topology->since && rank < topology->replicas; rank++) {
        if (topology_since(topology, shard, rank) > generation)
            generation = topology_since(topology, shard, rank);
    }
    return generation;
}

uint32_t topology_handover_at(const struct topology *topology, uint32_t place)
{
    uint32_t low = 0;
    uint32_t high = topology->handover_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (topology->handovers[middle].place < place)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct handover *topology_handover(const struct topology *topology, uint32_t shard,
                                         uint32_t rank)
{
    uint32_t place = shard * topology->replicas + rank;
    uint32_t at = topology_handover_at(topology, place);

    return at < topology->handover_count && topology->handovers[at].place == place
               ? &topology->handovers[at]
               : NULL;
}

int topology_heir_rank(const struct topology *topology, uint32_t shard, int member)
{
    uint32_t first = shard * topology->replicas;
    uint32_t at = member < 0 ? topology->handover_count : topology_handover_at(topology, first);

    for (; at < topology->handover_count; at++) {
        const struct handover *handover = &topology->handovers[at];

        if (handover->place >= first + topology->replicas)
            break;
        if (handover->heir == member)
            return (int)(handover->place - first);
    }
    return -1;
}

bool topology_is_orphan(const struct topology *topology, uint32_t place)
{
    return topology->members[topology->owners[place]].role == ROLE_DEAD;
}

uint16_t topology_newcomer(const struct topology *topology, uint32_t shard)
{
    return topology->rows && topology->copies > topology->replicas ? topology->rows[shard].member
                                                                   : MEMBER_NONE;
}

uint32_t topology_first_shards(const struct topology *topology)
{
    return topology->shards >> topology->doublings;
}

uint32_t topology_owned(const struct topology *topology, int member)
{
    size_t count = owners_count(topology);
    uint32_t owned = 0;

    for (size_t i = 0; i < count; i++)
        owned += topology->owners[i] == member;
    return owned;
}

static uint64_t stand_in_score(const struct topology *topology, uint32_t shard, uint16_t member)
{
    uint8_t bytes[8 + 4 + 8];

    bytes_put_u64(bytes, topology->seed);
    bytes_put_u32(bytes + 8, shard);
    bytes_put_u64(bytes + 12, topology->members[member].id);
    return hash_64(slice_of(bytes, sizeof bytes));
}

// Highest score first (a shell sort: a few to a thousand members, and no memory of its own).
static void scores_sort(uint64_t *scores, uint16_t *members, uint32_t count)
{
    static const uint32_t gaps[] = {701, 301, 132, 57, 23, 10, 4, 1};

    for (unsigned g = 0; g < sizeof gaps / sizeof gaps[0]; g++) {
        for (uint32_t i = gaps[g]; i < count; i++) {
            uint64_t score = scores[i];
            uint16_t member = members[i];
            uint32_t at = i;

            for (; at >= gaps[g] && scores[at - gaps[g]] < score; at -= gaps[g]) {
                scores[at] = scores[at - gaps[g]];
                members[at] = members[at - gaps[g]];
            }
            scores[at] = score;
            members[at] = member;
        }
    }
}

uint32_t topology_stand_ins(const struct topology *topology, uint32_t shard, uint16_t *out)
{
    uint64_t scores[MEMBERS_MAX];
    uint32_t count = 0;

    check(topology->member_count <= MEMBERS_MAX);
    for (uint32_t i = 0; i < topology->member_count; i++) {
        if (topology_rank(topology, shard, (int)i) >= 0 || topology->members[i].role != ROLE_MEMBER)
            continue;
        scores[count] = stand_in_score(topology, shard, (uint16_t)i);
        out[count++] = (uint16_t)i;
    }
    scores_sort(scores, out, count);
    return count;
}

static bool text_valid(const char *text, size_t max)
{
    return strnlen(text, max + 1) <= max && text_is_printable(slice_of_text(text));
}

static bool member_valid(const struct member *member)
{
    return member->id && member->name[0] && member->role <= ROLE_DEAD &&
           (!member->region[0] || region_name_valid(slice_of_text(member->region))) &&
           text_valid(member->name, NAME_SIZE_MAX) && text_valid(member->zone, NAME_SIZE_MAX) &&
           text_valid(member->host, NAME_SIZE_MAX) &&
           text_valid(member->client_address, ADDRESS_SIZE_MAX) &&
           text_valid(member->peer_address, ADDRESS_SIZE_MAX);
}

static bool owners_valid(const struct topology *topology, uint32_t shard)
{
    const uint16_t *owners = topology_owners(topology, shard);

    for (uint32_t i = 0; i < topology->replicas; i++) {
        if (owners[i] >= topology->member_count)
            return false;
        for (uint32_t j = 0; j < i; j++) {
            if (owners[j] == owners[i])
                return false;
        }
    }
    return true;
}

// An heir owns none of the shard yet, and nobody is to get two places of it.
static bool handover_valid(const struct topology *topology, uint32_t at)
{
    const struct handover *handover = &topology->handovers[at];
    uint32_t shard = handover->place / topology->replicas;
    int heir = handover->heir;

    if (handover->place >= owners_count(topology) || handover->need_count > NEEDS_MAX ||
        (heir == MEMBER_NONE && !handover->need_count) ||
        (at && topology->handovers[at - 1].place >= handover->place))
        return false;
    for (uint32_t i = 0; i < handover->need_count; i++) {
        if (handover->needs[i] >= topology->member_count ||
            (i && handover->needs[i - 1] >= handover->needs[i]))
            return false;
    }
    return heir == MEMBER_NONE ||
           (heir < (int)topology->member_count && topology_rank(topology, shard, heir) < 0 &&
            topology_heir_rank(topology, shard, heir) ==
                (int)(handover->place % topology->replicas));
}

// Who comes owns none of the shard and is no heir; who goes has a place in which nobody follows.
static bool rows_valid(const struct topology *topology)
{
    bool more = topology->copies > topology->replicas;

    if (topology->copies > REPLICAS_MAX || topology->copies == topology->replicas ||
        (topology->rows && !topology->copies))
        return false;
    for (uint32_t shard = 0; shard < topology->shards && topology->rows; shard++) {
        uint16_t member = topology->rows[shard].member;
        int rank = topology_rank(topology, shard, member);
        const struct handover *handover =
            rank < 0 ? NULL : topology_handover(topology, shard, (uint32_t)rank);

        if (member >= topology->member_count || (rank < 0) != more ||
            topology_heir_rank(topology, shard, member) >= 0 ||
            (handover && handover->heir != MEMBER_NONE))
            return false;
    }
    return true;
}

// Where every place is as the first record made it nothing else can have happened.
static bool changes_valid(const struct topology *topology)
{
    size_t owners = owners_count(topology);

    if (topology->split > topology->epoch || topology->handover_count > owners ||
        !topology->split != !topology->doublings || topology->doublings > DOUBLINGS_MAX ||
        !topology_first_shards(topology) ||
        (topology->epoch == 1 && (topology->since || topology->split || topology->plan ||
                                  topology->handover_count || topology->copies || topology->era)) ||
        topology->era > ERA_MAX || topology->fold > topology->era ||
        topology->fold + 1 < topology->era || !rows_valid(topology))
        return false;
    for (size_t i = 0; i < owners && topology->since; i++) {
        if (topology->since[i] < 1 || topology->since[i] > topology->epoch)
            return false;
    }
    for (uint32_t i = 0; i < topology->handover_count; i++) {
        if (!handover_valid(topology, i))
            return false;
    }
    return true;
}

static bool extension_valid(const struct topology *topology)
{
    if (topology->partners > (topology->finalized < FINALIZED_0_6 ? 0 : PARTNERS_MAX))
        return false;
    if (topology->finalized < FINALIZED_0_4 || topology->finalized > FINALIZED_RELEASE)
        return !topology->finalized && !topology->pin_count && !topology->loads;
    for (uint32_t i = 0; i < topology->pin_count; i++) {
        if (topology->pins[i].shard >= topology->shards ||
            (i && topology->pins[i - 1].shard > topology->pins[i].shard))
            return false;
    }
    return topology->first_percent <= FIRST_PERCENT_MAX;
}

bool topology_valid(const struct topology *topology)
{
    bool power = topology->shards && (topology->shards & (topology->shards - 1)) == 0;

    if (topology->epoch == 0 || topology->cluster == 0 || !power || topology->shards > SHARDS_MAX)
        return false;
    if (topology->epoch == 1 && topology->parent_digest)
        return false;
    if (topology->replicas < 1 || topology->replicas > REPLICAS_MAX || topology->member_count < 1 ||
        topology->member_count > MEMBERS_MAX)
        return false;
    for (uint32_t i = 0; i < topology->member_count; i++) {
        if (!member_valid(&topology->members[i]))
            return false;
        if (i > 0 && topology->members[i - 1].id >= topology->members[i].id)
            return false;
    }
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        if (!owners_valid(topology, shard))
            return false;
    }
    return changes_valid(topology) && regions_valid(&topology->regions) &&
           extension_valid(topology);
}
