// SPDX-License-Identifier: Apache-2.0
#include "node/core/quorum/quorum.h"

#include "base/check.h"

// Portable builds have no instruction for this, so masks of up to four ranks use a table.
static uint32_t bits(uint32_t mask)
{
    static const uint8_t small[] = {0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4};

    return mask < sizeof small ? small[mask] : (uint32_t)__builtin_popcount(mask);
}

// Nobody has both answered and failed, and whoever did either is among those asked.
static bool quorum_valid(const struct quorum *quorum)
{
    return !(quorum->ok & quorum->failed) && !((quorum->ok | quorum->failed) & ~quorum->all) &&
           !(quorum->owners & ~quorum->all) && bits(quorum->all) == quorum->ranks;
}

void quorum_init(struct quorum *quorum, uint32_t ranks, uint32_t owners, uint32_t needed,
                 uint32_t needed_owners)
{
    check(ranks <= QUORUM_RANKS_MAX && needed <= ranks && needed_owners <= ranks);
    *quorum = (struct quorum){
        .all = ranks == QUORUM_RANKS_MAX ? UINT32_MAX : (1u << ranks) - 1,
        .needed = (uint8_t)needed,
        .needed_owners = (uint8_t)needed_owners,
        .ranks = (uint8_t)ranks,
    };
    quorum->owners = owners & quorum->all;
    check(quorum_valid(quorum));
}

void quorum_set_local(struct quorum *quorum, uint32_t local, uint32_t needed,
                      uint32_t needed_owners)
{
    check(quorum->owners <= UINT8_MAX && !quorum->ok);
    quorum->remote = (uint8_t)(quorum->owners & ~local);
    quorum->needed = (uint8_t)needed;
    quorum->needed_owners = (uint8_t)needed_owners;
}

void quorum_set_each(struct quorum *quorum, const uint8_t *groups, uint32_t count, uint32_t home)
{
    check(count <= QUORUM_GROUPS_MAX);
    quorum->needed = 0;
    quorum->home = (uint8_t)home;
    for (uint32_t i = 0; i < count; i++) {
        quorum->groups[i] = groups[i];
        quorum->needed = (uint8_t)(quorum->needed + bits(groups[i]) / 2 + 1);
    }
}

uint32_t quorum_group_short(const struct quorum *quorum, uint32_t ranks, uint32_t spare)
{
    for (const uint8_t *group = quorum->groups; *group; group++) {
        uint32_t stand_ins = *group == quorum->home ? bits(ranks & ~quorum->owners) + spare : 0;

        if (bits(ranks & *group) + stand_ins <= bits(*group) / 2)
            return *group;
    }
    return 0;
}

uint32_t quorum_join(struct quorum *quorum)
{
    uint32_t rank = quorum->ranks;

    check(rank < QUORUM_RANKS_MAX);
    quorum->all |= 1u << rank;
    quorum->ranks += 1;
    check(quorum_valid(quorum) && !(quorum->owners & 1u << rank));
    return rank;
}

void quorum_set_spare(struct quorum *quorum, uint32_t spare)
{
    check(spare <= QUORUM_RANKS_MAX);
    quorum->spare = (uint8_t)spare;
}

void quorum_add(struct quorum *quorum, uint32_t rank)
{
    check(quorum->all & ~(uint32_t)quorum->remote & 1u << rank);
    quorum->ok |= 1u << rank;
    quorum->failed &= ~(1u << rank);
    check(quorum_valid(quorum));
}

void quorum_fail(struct quorum *quorum, uint32_t rank)
{
    check(quorum->all & 1u << rank);
    quorum->failed |= 1u << rank & ~quorum->ok;
    check(quorum_valid(quorum));
}

void quorum_forget(struct quorum *quorum, uint32_t rank)
{
    quorum->ok &= ~(1u << rank);
}

enum quorum_verdict quorum_verdict(const struct quorum *quorum)
{
    uint32_t possible = quorum->all & ~(quorum->failed | quorum->remote);

    // Any r answers and any w acknowledgements share a replica when r + w > N (Gifford, "Weighted
    // Voting for Replicated Data", SOSP 1979).
    if (quorum_count(quorum) >= quorum->needed &&
        quorum_owner_count(quorum) >= quorum->needed_owners &&
        !quorum_group_short(quorum, quorum->ok, 0))
        return QUORUM_MET;
    if (bits(possible) + quorum->spare < quorum->needed ||
        bits(possible & quorum->owners) < quorum->needed_owners ||
        quorum_group_short(quorum, possible, quorum->spare))
        return QUORUM_IMPOSSIBLE;
    return QUORUM_WAIT;
}

uint32_t quorum_count(const struct quorum *quorum)
{
    return bits(quorum->ok);
}

uint32_t quorum_owner_count(const struct quorum *quorum)
{
    return bits(quorum->ok & quorum->owners);
}
