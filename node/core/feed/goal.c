// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/goal.h"

#include "node/core/feed/provisional.h"
#include "node/core/runtime/owners.h"

enum { GOAL_AGE_MS = 5000 }; // after which a mark that no owner's changes reach is given up

bool mark_is_due(const struct node *node, const struct changes *changes)
{
    const struct cursor *cursor = &changes->cursor;
    uint32_t every_ms = changes->request.feed.mark_ms;

    return every_ms && !cursor->goal_ms && !changes->has_failed_clocks &&
           (every_ms == 1 || node->wall_ms - cursor->marked_ms >= every_ms) &&
           places_all_have(cursor, CURSOR_LOG);
}

void goal_take(const struct node *node, struct changes *changes, uint64_t from,
               const struct feed_ask *answer)
{
    for (const struct feed_shard *at = answer->list; at < answer->list + answer->count; at++) {
        struct steer *steer = &changes->steers[at->shard];
        int rank = owner_rank(node, at->shard, from);

        if (at->outcome != FED_CURRENT || rank < 0 || steer_has_quorum(node, steer))
            continue;
        steer->clocks |= (uint8_t)(1U << rank);
        if (changes->cursor.provisional.size || !clock_covers(&steer->place->done, &at->place.done))
            clock_join(&steer->place->goal, &at->place.done);
    }
}

bool goal_has_quorum(const struct node *node, const struct changes *changes)
{
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        if (changes->cursor.places[shard].state && !steer_has_quorum(node, &changes->steers[shard]))
            return false;
    }
    return true;
}

static bool place_is_ready(const struct changes *changes, const struct cursor_place *place)
{
    if (place->state && goal_needs_whole(changes) && !place->is_whole)
        return false;
    return clock_covers(&place->done, &place->goal);
}

bool goal_is_met(struct node *node, const struct changes *changes)
{
    const struct cursor *cursor = &changes->cursor;

    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        if (!place_is_ready(changes, &cursor->places[shard]))
            return false;
    }
    return cursor->goal_ms && places_all_have(cursor, CURSOR_LOG) &&
           !provisional_delays_mark(node, changes->request.bucket, cursor);
}

void goal_drop(struct cursor *cursor)
{
    cursor->goal_ms = 0;
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        cursor->places[shard].goal.count = 0;
        cursor->places[shard].is_whole = false;
    }
}

// An owner that has nothing more, and still lacks the goal after seconds, may be cut off from the
// others. The goal may also name a write whose only replica is down.
void goal_review(const struct node *node, struct changes *changes)
{
    struct cursor *cursor = &changes->cursor;
    bool is_stuck = false;

    if (!cursor->goal_ms || node->wall_ms - cursor->goal_ms < GOAL_AGE_MS)
        return;
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        const struct cursor_place *place = &cursor->places[shard];

        changes->steers[shard].wants_change =
            clock_covers(&place->done, &place->shown) && !place_is_ready(changes, place);
        is_stuck |= changes->steers[shard].wants_change;
    }
    if (is_stuck)
        goal_drop(cursor);
}
