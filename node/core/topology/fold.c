// SPDX-License-Identifier: Apache-2.0
// An era is begun by whoever has a clock with too many ended lives. The first member collects the
// words, since all members are needed anyway, and asks for the record that folds.
#include "node/core/topology/fold.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/repair_state.h"
#include "node/core/shard/reports.h"
#include "node/core/topology/api.h"
#include "node/core/topology/register.h"
#include "node/core/topology/state.h"
#include "node/data/planner/next.h"

#include <inttypes.h>

enum {
    COUNT_US = 5000000, // between two looks at how many lives the clocks have
    SKEW_US = 500000,   // a report that arrived this long before a moment still counts for it
    FRESH_US = 10000000 // older reports do not count
};
#define WARN_US UINT64_C(3600000000) // between two warnings

// One that is dead or away; NULL: there is none.
static const struct member *member_missing(const struct node *node)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        const struct member *member = &node->topology->members[i];

        if (member->role == ROLE_DEAD || !node_reachable(node, member->id))
            return member;
    }
    return NULL;
}

// When something has lasted for a while, then once an hour.
static bool warning_is_due(struct node *node)
{
    if (!node->cluster->fold.warn_us)
        node->cluster->fold.warn_us = node->now_us + node->settings.repair_cool_down_us;
    if (node->now_us < node->cluster->fold.warn_us)
        return false;
    node->cluster->fold.warn_us = node->now_us + WARN_US;
    return true;
}

static void missing_warn(struct node *node, const struct member *missing)
{
    if (warning_is_due(node))
        node_log(node, LOG_WARNING,
                 "clock compaction is blocked: retired actors stay in shard clocks and causal "
                 "contexts until %s is back or has left the cluster",
                 missing->name);
}

// ---- an era begins ------------------------------------------------------------------------------

static uint32_t clock_ended_lives(const struct node *node, const struct clock *clock)
{
    struct clock old = clock_below(clock, era_first(node->topology->era + 1));
    uint32_t count = 0;

    for (uint32_t i = 0; i < old.count; i++) {
        uint64_t actor = old.runs[i].actor;

        count += (i == 0 || old.runs[i - 1].actor != actor) && !era_is_first(actor) &&
                 !era_life_goes_on(node, actor);
    }
    return count;
}

// Only complete replicas are compacted, so counting any other would begin new eras without end.
uint32_t fold_ended_lives(const struct node *node)
{
    uint32_t most = 0;

    for (uint32_t shard = 0; node->topology && shard < node->topology->shards; shard++) {
        const struct clock *clock = store_clock(node->store, shard);
        bool may_count = clock->count > most && replica_born(node, shard);
        uint32_t count = may_count ? clock_ended_lives(node, clock) : 0;

        most = count > most ? count : most;
    }
    return most;
}

static void era_propose(struct node *node)
{
    struct topology *next = topology_next(node->topology);

    if (next_era(next))
        register_propose(node, next, NULL, NULL);
    else
        topology_free(next);
}

static void era_begin(struct node *node)
{
    const struct member *missing;
    uint32_t lives;

    if (!node->settings.fold_lives || node->now_us < node->cluster->fold.count_us)
        return;
    node->cluster->fold.count_us = node->now_us + COUNT_US;
    lives = fold_ended_lives(node);
    missing = member_missing(node);
    if (lives < node->settings.fold_lives) {
        node->cluster->fold.warn_us = 0;
    } else if (missing) {
        missing_warn(node, missing);
    } else if (!repair_all_follow(node, true)) {
        repair_ask_all(node); // a life that we have not heard of counts as ended
    } else if (!register_is_busy(node)) {
        era_propose(node);
    }
}

// ---- those before it are folded -----------------------------------------------------------------

// The reports must all have been true at one moment, which is when the last of them changed. A
// member that reported earlier confirms its report by repeating it, however slow its link is.
static uint64_t words_moment_us(const struct node *node)
{
    uint64_t moment_us = era_word_since_us(node);

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (report_at(node, i)->word_since_us > moment_us)
            moment_us = report_at(node, i)->word_since_us;
    }
    return moment_us;
}

static struct era_word word_of(const struct node *node, uint32_t member, uint64_t moment_us)
{
    const struct member_report *report = report_at(node, member);

    if ((int)member == node->self)
        return era_word(node);
    if (moment_us >= report->word_us + SKEW_US || node->now_us >= report->word_us + FRESH_US)
        return (struct era_word){0};
    return report->word;
}

static void words_collect(struct node *node)
{
    struct era_word *words = arena_alloc(&node->arena, members_count(node) * sizeof *words);
    uint64_t moment_us = words_moment_us(node);
    struct topology *next;

    for (uint32_t i = 0; i < members_count(node); i++)
        words[i] = word_of(node, i, moment_us);
    if (!era_words_agree(node, words) || register_is_busy(node))
        return;
    next = topology_next(node->topology);
    next->fold = next->era;
    for (uint32_t i = 0; i < next->member_count; i++)
        next->members[i].folded = words[i].sum;
    register_propose(node, next, NULL, NULL);
}

static void hindrance_warn(struct node *node)
{
    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        const char *why = era_hindrance(node, shard);

        if (!why)
            continue;
        node_log(node, LOG_WARNING,
                 "clock compaction is waiting for shard %" PRIu32 " on this node: %s", shard, why);
        return;
    }
}

static void era_close(struct node *node, bool leads_old_write)
{
    const struct member *missing = member_missing(node);

    // However often nodes start, records do not follow each other closely.
    node->cluster->fold.count_us = node->now_us + node->settings.repair_cool_down_us;
    if (missing) {
        era_word_drop(node);
        missing_warn(node, missing);
        return;
    }
    era_word_look(node, leads_old_write);
    if (warning_is_due(node))
        hindrance_warn(node);
    if (node->self == 0)
        words_collect(node);
    // Each for itself: a word is about all lives, also of members that it shares no shard with.
    if (!node->topology->handover_count && !node->topology->copies)
        repair_ask_all(node);
}

void fold_upkeep(struct node *node, bool leads_old_write)
{
    if (!node->topology || node->self < 0 || !repair_ready(node))
        return;
    if (era_is_closing(node))
        era_close(node, leads_old_write);
    else
        era_begin(node);
}
