// SPDX-License-Identifier: Apache-2.0
// Judges the replicas of each shard over several looks. Digests are comparable only under equal
// clocks, which a busy shard has only at times, so each shard's last comparison is remembered.
#include "client/cli/cluster/cli_verify.h"

#include "base/check.h"

#include <stdlib.h>

enum { WATERMARK_MS = 3000 }; // a replica that takes longer to reach a watermark is behind

static const char behind_text[] = "behind: the replicas have not seen the same writes";
const char verify_busy_text[] = "caught up, but too busy to compare";
static const char digests_text[] =
    "the replicas have seen the same writes but hold different values";
static const char fallback_text[] = "a fallback node still holds writes for handoff";

// What earlier looks have shown of a shard.
struct history {
    bool has_passed;        // its replicas were equal, and no digests have differed since
    bool digests_differ;    // under equal clocks, and they have not been equal since
    bool is_caught_up;      // all owners reached the previous watermark in time
    struct clock watermark; // the join of all its clocks, as in cluster can-stop
    uint64_t watermark_ms;  // when that was taken; 0: never
};

void histories_done(struct histories *histories)
{
    for (uint32_t shard = 0; shard < histories->count; shard++)
        clock_done(&histories->shards[shard].watermark);
    free(histories->shards);
}

static void lacks_count(struct shard_copies *copies, const struct clock *all)
{
    // Counted, not subtracted: a clock that is not folded yet lacks nothing for that.
    for (uint32_t i = 0; i < copies->count; i++) {
        uint64_t seen = copies->copies[i].seen;

        copies->copies[i].lacks = clock_size(all) > seen ? clock_size(all) - seen : 0;
    }
}

static void watermark_follow(struct history *history, const struct shard_copies *copies,
                             const struct clock *all, uint64_t now_ms)
{
    bool is_reached = history->watermark_ms > 0;

    for (const struct copy *copy = copies->copies; copy < copies->copies + copies->count; copy++)
        is_reached &= !copy->owner || clock_covers(&copy->clock, &history->watermark);
    if (is_reached || !history->watermark_ms || now_ms > history->watermark_ms + WATERMARK_MS) {
        history->is_caught_up = is_reached;
        clock_copy(&history->watermark, all);
        history->watermark_ms = now_ms;
    }
}

// The most serious fault that one look shows; NULL if there is none.
static const char *copies_trouble(const struct shard_copies *copies)
{
    bool has_fallback = false, clocks_differ = false, digests_differ = false;

    for (uint32_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->copies[i];

        has_fallback |= !copy->owner;
        if (!copy->owner)
            continue;
        if (!copy->complete)
            return "a replica is incomplete";
        if (copy->unknown)
            return "a replica has corrupt keys";
        for (const struct copy *other = copies->copies; other < copy; other++) {
            bool is_equal = clock_equal(&other->clock, &copy->clock);

            clocks_differ |= other->owner && !is_equal;
            digests_differ |= other->owner && is_equal && other->digest != copy->digest;
        }
    }
    if (digests_differ)
        return digests_text;
    return clocks_differ ? behind_text : has_fallback ? fallback_text : NULL;
}

// New writes explain unequal clocks and hints, so those do not overrule an earlier comparison.
static const char *trouble_judge(struct history *history, const struct shard_copies *copies)
{
    const char *trouble = copies_trouble(copies);

    if (trouble && trouble != behind_text && trouble != fallback_text) {
        history->has_passed = false;
        history->digests_differ |= trouble == digests_text;
        return trouble;
    }
    if (trouble != behind_text && !copies->unseen) {
        history->has_passed |= !trouble;
        history->digests_differ = false;
    }
    if (history->has_passed)
        return NULL;
    if (history->digests_differ)
        return digests_text;
    return trouble == behind_text && history->is_caught_up ? verify_busy_text : trouble;
}

static uint32_t owners_count(const struct shard_copies *copies)
{
    uint32_t owners = 0;

    for (uint32_t i = 0; i < copies->count; i++)
        owners += copies->copies[i].owner;
    return owners;
}

void verify_judge(struct verify *verify, struct histories *histories, int64_t only, uint64_t now_ms)
{
    if (histories->epoch != verify->epoch || histories->count != verify->shards) {
        histories_done(histories);
        *histories = (struct histories){verify->epoch, verify->shards,
                                        memory_new(verify->shards * sizeof *histories->shards)};
    }
    for (uint32_t shard = 0; shard < verify->shards; shard++) {
        struct shard_copies *copies = &verify->table[shard];
        struct history *history = &histories->shards[shard];
        struct clock all = {0};

        if (only >= 0 && only != shard)
            continue;
        for (uint32_t i = 0; i < copies->count; i++)
            clock_join(&all, &copies->copies[i].clock);
        lacks_count(copies, &all);
        watermark_follow(history, copies, &all, now_ms);
        clock_done(&all);
        copies->unseen = owners_count(copies) < verify->replicas;
        copies->trouble = trouble_judge(history, copies);
        copies->unseen &= !history->has_passed;
        verify->differing += copies->trouble != NULL;
        verify->busy += copies->trouble == verify_busy_text;
        verify->unseen += copies->unseen;
    }
}
