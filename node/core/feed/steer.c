// SPDX-License-Identifier: Apache-2.0
// A shard stays with the owner that served its last page, because that owner certainly covers
// `shown` and the cursor has a position in its log. When that owner cannot name a dot, the shard
// waits for the others; asking the first one again would keep `shown` ahead of their clocks.
#include "node/core/feed/steer.h"

#include "node/core/quorum/levels.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/time/api.h"

enum {
    SENDING_US = 500000,
    PAGE_SHIFT_MAX = 8,
    STALL_MS = 10000,       // after which an unreachable owner is no longer waited for
    STALL_BEHIND_MS = 60000 // the same for owners that are reachable but do not catch up
};

bool steer_has_quorum(const struct node *node, const struct steer *steer)
{
    return __builtin_popcount(steer->clocks) >= level_resolve(LEVEL_QUORUM, replicas_count(node));
}

uint32_t steer_page_bytes(const struct node *node, uint64_t owner, uint32_t bytes)
{
    const struct peer *peer = peer_find(node, owner);

    return peer && bytes ? ((bytes - 1) >> peer->feed_shift) + 1 : bytes;
}

void steer_page_arrived(struct node *node, uint64_t owner, uint64_t took_us, uint64_t allowed_us)
{
    struct peer *peer = peer_find(node, owner);

    if (took_us > allowed_us && peer_is_sending(node, owner, SENDING_US))
        peer->feed_shift += peer->feed_shift < PAGE_SHIFT_MAX;
    else if (peer && took_us < allowed_us / 4 + peer_round_trip_us(node, owner))
        peer->feed_shift -= peer->feed_shift > 0;
}

bool steer_page_awaited(struct node *node, uint64_t owner, bool has_time)
{
    struct peer *peer = peer_find(node, owner);

    if (!peer_is_sending(node, owner, SENDING_US))
        return false;
    if (!has_time) {
        peer->feed_shift = PAGE_SHIFT_MAX;
        peer->feed_late_us = node->now_us;
        clocks_ask(node, owner, node->now_us);
    }
    return has_time;
}

static bool is_congested(const struct node *node, uint64_t owner)
{
    return peer_is_sending(node, owner, SENDING_US) &&
           !clocks_heard(node, owner, peer_find(node, owner)->feed_late_us);
}

// A rebuilt record can be delivered, so all owners are tried again.
static void damage_forget(struct cursor_place *place)
{
    if (place->is_damaged)
        place->tried = 0;
    place->is_damaged = false;
}

// An error has no cursor. If a stalled cursor excluded the owner that had a corrupt record, every
// retry with that cursor would fail, even after the rebuild.
struct steer steer_begin(uint32_t shard, struct cursor_place *place)
{
    if (place->stalled_ms)
        damage_forget(place);
    return (struct steer){shard, place, .is_settled = !place->state};
}

static int preference(const struct node *node, const struct steer *steer, uint64_t owner)
{
    if (owner == steer->place->member)
        return steer->wants_change ? 1 : 5;
    return owner == node->settings.self.id ? 4 : member_is_remote(node, owner) ? 2 : 3;
}

// Rule 3 of docs/internals/feed.md. A disk that was replaced or restored may be known only to its
// own node, so a poll asks that node first, even if another owner is to continue.
static bool needs_check(const struct node *node, const struct steer *steer, uint64_t chosen)
{
    uint64_t member = steer->place->member;

    return !steer->has_begun && steer->place->state >= CURSOR_SCAN && chosen != member &&
           owner_rank(node, steer->shard, member) >= 0 && node_reachable(node, member);
}

uint64_t steer_choose(const struct node *node, struct steer *steer)
{
    struct cursor_place *place = steer->place;
    uint64_t owners[REPLICAS_MAX], best = 0;
    uint32_t count = owners_list(node, steer->shard, owners);
    unsigned passed = steer->refused | steer->behind | steer->damaged | steer->strangers;

    if (place->generation != owners_generation(node, steer->shard))
        place->tried = 0;
    for (uint32_t rank = 0; rank < count && !steer->is_lost && steer->majority != MAJORITY_MISSED;
         rank++) {
        uint64_t owner = owners[rank];

        if ((passed | place->tried) >> rank & 1 || member_is_dead(node, owner))
            continue;
        if (!node_reachable(node, owner)) {
            steer->refused |= (uint8_t)(1U << rank);
            steer->silent |= (uint8_t)(1U << rank);
        } else if (is_congested(node, owner)) {
            steer->refused |= (uint8_t)(1U << rank);
            steer->slow |= (uint8_t)(1U << rank);
        } else if (!best || preference(node, steer, owner) > preference(node, steer, best)) {
            best = owner;
        }
    }
    steer->only_checks = needs_check(node, steer, best);
    steer->has_begun = true;
    return steer->only_checks ? place->member : best;
}

void steer_take(const struct node *node, struct steer *steer, const struct feed_shard *answer)
{
    enum feed_outcome outcome = answer ? answer->outcome : FED_REFUSED;
    uint8_t bit = (uint8_t)(1U << owner_rank(node, steer->shard, steer->asked));

    steer->asked = 0;
    if (steer->only_checks && outcome > FED_UNNAMED && outcome != FED_LOST) {
        steer->slow |= answer ? 0 : bit;
        return;
    }
    if (answer && outcome <= FED_UNNAMED)
        cursor_place_copy(steer->place, &answer->place);
    switch (outcome) {
    case FED_CURRENT:
    case FED_MORE:
        steer->place->stalled_ms = 0;
        steer->has_more = outcome == FED_MORE;
        steer->is_settled = true;
        break;
    case FED_UNNAMED:
        steer->place->tried |= bit;
        steer->has_tried = true;
        steer->strangers = 0; // the place now names a member that they know
        steer->place->generation = owners_generation(node, steer->shard);
        break;
    case FED_BEHIND:
        steer->behind |= bit;
        break;
    case FED_REFUSED:
        steer->refused |= bit;
        steer->slow |= answer ? 0 : bit;
        break;
    case FED_DAMAGED:
        steer->damaged |= bit;
        break;
    case FED_STRANGER:
        steer->strangers |= bit;
        break;
    case FED_LOST:
        steer->is_lost = true;
        break;
    }
}

// An owner that answers but may not serve is being filled, and may have names in its log.
// A stall's age includes time in which the consumer did not ask, so one late answer is no gap.
static enum steer_verdict stall_judge(const struct node *node, const struct steer *steer,
                                      enum feed_reason *out_reason)
{
    struct cursor_place *place = steer->place;
    bool misses = steer->silent || (steer->behind && !node_reachable(node, place->member));
    bool is_damaged = steer->damaged || place->is_damaged;
    uint64_t age_ms;

    // An owner that was just tried has moved `shown`, so the wait for the others begins again.
    // Corruption has all owners tried in every poll, and must not extend the wait.
    if (!place->stalled_ms || place->stalled_ms > node->wall_ms ||
        (steer->has_tried && !is_damaged))
        place->stalled_ms = node->wall_ms;
    age_ms = node->wall_ms - place->stalled_ms;
    if (age_ms < STALL_MS)
        return STEER_WAIT;
    if (steer->strangers && !steer->behind) {
        *out_reason = FEED_LOST;
        return STEER_GAP;
    }
    if (is_damaged)
        return STEER_DAMAGED;
    if (place->state < CURSOR_SCAN || (steer->slow && !misses))
        return STEER_UNAVAILABLE;
    *out_reason = misses || steer->behind ? FEED_UNREACHABLE : FEED_TRIMMED;
    if (steer->behind || place->tried)
        return misses || age_ms >= STALL_BEHIND_MS ? STEER_GAP : STEER_UNAVAILABLE;
    return STEER_UNAVAILABLE;
}

enum steer_verdict steer_judge(const struct node *node, struct steer *steer,
                               enum feed_reason *out_reason)
{
    struct cursor_place *place = steer->place;
    bool all_tried = place->tried && !steer->refused && !steer->behind;
    bool may_have_witness = steer->behind || steer->refused || steer->damaged; // of a departure
    enum steer_verdict verdict;

    if (steer->is_lost || (steer->strangers && !may_have_witness)) {
        *out_reason = FEED_LOST;
        return STEER_GAP;
    }
    if (all_tried && !place->is_damaged) {
        *out_reason = FEED_TRIMMED;
        return STEER_GAP;
    }
    *out_reason = FEED_UNREACHABLE;
    verdict = stall_judge(node, steer, out_reason);
    damage_forget(place);
    return verdict;
}
