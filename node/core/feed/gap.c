// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/gap.h"

#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/greeted.h"

#include <inttypes.h>

enum { GAP_SHARDS_SHOWN = 8 };

// A first snapshot sweeps nothing that the consumer has, so it follows the bucket's read level.
static bool has_majority(const struct node *node, const struct changes *changes,
                         const struct steer *steer)
{
    bool is_first = steer->place->state == CURSOR_NEW && steer->place->reason == FEED_SNAPSHOT;
    uint32_t local = changes->is_local && is_first ? owners_local(node, steer->shard) : 0;

    return steer_has_quorum(node, steer) ||
           2 * __builtin_popcount(steer->clocks & local) > __builtin_popcount(local);
}

bool majority_is_wanted(const struct changes *changes)
{
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        if (changes->steers[shard].majority == MAJORITY_WANTED)
            return true;
    }
    return false;
}

void majority_want(struct steer *steer)
{
    steer->majority = MAJORITY_WANTED;
    steer->clocks = 0;
    if (steer->place->state == CURSOR_NEW)
        steer->place->shown.count = 0;
}

// A resync must begin at a replica that covers these clocks, which have every write that a strict
// quorum has acknowledged.
void majority_take(const struct node *node, struct changes *changes, uint64_t from,
                   const struct feed_ask *answer)
{
    for (const struct feed_shard *at = answer->list; at < answer->list + answer->count; at++) {
        struct steer *steer = &changes->steers[at->shard];
        int rank = owner_rank(node, at->shard, from);

        if (at->outcome != FED_CURRENT || rank < 0 || steer->majority != MAJORITY_WANTED)
            continue;
        steer->clocks |= (uint8_t)(1U << rank);
        if (steer->place->state == CURSOR_NEW)
            clock_join(&steer->place->shown, &at->place.shown);
        if (has_majority(node, changes, steer))
            steer->majority = MAJORITY_MET;
    }
}

bool changes_is_cut_off(const struct node *node, const struct changes *changes)
{
    return !greeted_listens(node) && members_are_cut_off(node, changes->is_local);
}

static void trouble_add(struct node *node, struct feed_trouble *trouble, uint32_t shard,
                        enum steer_verdict verdict, enum feed_reason reason)
{
    if (!trouble->count || (verdict == STEER_GAP && trouble->verdict != STEER_GAP))
        *trouble = (struct feed_trouble){verdict, reason, 0, ""};
    if (verdict != trouble->verdict || reason != trouble->reason)
        return;
    trouble->count += 1;
    if (trouble->count <= GAP_SHARDS_SHOWN)
        trouble->shards = arena_text(&node->arena, "%s%s%" PRIu32, trouble->shards,
                                     trouble->count > 1 ? ", " : "", shard);
}

int trouble_error(struct node *node, const struct feed_trouble *trouble, const char **out_text)
{
    static const char *const causes[] = {
        [FEED_TRIMMED] = "no owner's change log has all the changes since this cursor",
        [FEED_LOST] = "the disk that served the last page is lost or was rolled back",
        [FEED_UNREACHABLE] = "only an unreachable owner could continue from this cursor"};
    const char *shards = arena_text(
        &node->arena, "shard%s %s%s", trouble->count > 1 ? "s" : "", trouble->shards,
        trouble->count > GAP_SHARDS_SHOWN
            ? arena_text(&node->arena, " and %" PRIu32 " more", trouble->count - GAP_SHARDS_SHOWN)
            : "");

    if (trouble->verdict == STEER_GAP) {
        node->counts.feed_gaps += 1;
        *out_text = arena_text(&node->arena, "%s: %s (%s): resync to receive the keys again",
                               feed_reason_names[trouble->reason], causes[trouble->reason], shards);
        return ERR_GAP;
    }
    *out_text = arena_text(
        &node->arena,
        "changes: no owner has been able to continue %s for 10 s%s: retry with the same cursor",
        shards,
        trouble->verdict == STEER_DAMAGED ? ", because of corrupt records or read errors" : "");
    return trouble->verdict == STEER_DAMAGED ? ERR_DAMAGED : ERR_UNAVAILABLE;
}

static void shard_resync(struct node *node, struct changes *changes, struct steer *steer,
                         enum feed_reason reason)
{
    *steer->place = cursor_place_in(&changes->arena, CURSOR_NEW);
    steer->place->reason = reason;
    *steer = (struct steer){steer->shard, steer->place, .refused = steer->refused};
    majority_want(steer);
    changes->cursor.goal_ms = 0;
    node->counts.feed_resyncs += 1;
}

// No owner is left to ask. A node that is cut off does not make the consumer wait for one.
static void shard_judge(struct node *node, struct changes *changes, struct steer *steer,
                        struct feed_trouble *trouble)
{
    uint64_t stalled_ms = steer->place->stalled_ms;
    enum steer_verdict verdict = steer_judge(node, steer, &steer->reason);

    changes->has_new_stall |= steer->place->stalled_ms != stalled_ms;
    steer->has_gap = verdict == STEER_GAP;
    steer->is_settled = !steer->has_gap;
    if (steer->has_gap)
        return;
    if (verdict != STEER_DAMAGED && changes_is_cut_off(node, changes))
        changes->is_blocked = true;
    else if (verdict != STEER_WAIT)
        trouble_add(node, trouble, steer->shard, verdict, steer->reason);
}

// Without a majority, this node may be the only one that cannot continue from the cursor.
static void gap_settle(struct node *node, struct changes *changes, struct steer *steer,
                       struct feed_trouble *trouble)
{
    steer->is_settled = steer->majority != MAJORITY_UNASKED;
    if (steer->majority == MAJORITY_UNASKED)
        majority_want(steer);
    else if (steer->majority == MAJORITY_MISSED)
        changes->is_blocked = true;
    else if (changes->request.feed.resync && steer->place->state >= CURSOR_SCAN)
        shard_resync(node, changes, steer, steer->reason);
    else
        trouble_add(node, trouble, steer->shard, STEER_GAP, steer->reason);
}

void shard_assign_owner(struct node *node, struct changes *changes, struct steer *steer,
                        struct feed_trouble *trouble)
{
    if (steer->is_settled || steer->majority == MAJORITY_WANTED)
        return;
    if (!steer->has_gap)
        steer->asked = steer_choose(node, steer);
    if (!steer->has_gap && !steer->asked)
        shard_judge(node, changes, steer, trouble);
    if (steer->has_gap)
        gap_settle(node, changes, steer, trouble);
}
