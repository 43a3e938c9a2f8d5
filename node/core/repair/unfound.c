// SPDX-License-Identifier: Apache-2.0
#include "node/core/repair/unfound.h"

#include "base/plural.h"
#include "node/core/repair/state.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/orphans.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"

enum {
    QUIET_US = 5000000, // after a change of owners, their offers need a moment to arrive
    NAMED_RUNS_MAX = 4096
};

// Scans one page. A dot leaves an extra context only for the shard clock, so `named` need not be
// emptied between scans.
static void contexts_scan(struct node *node, struct own_copy *own)
{
    struct unfound_search *search = &own->unfound;
    struct store_scan scan = {own->shard, search->has_after ? search->after : NULL, RESTS_PAGE,
                              PAGE_BYTES};
    struct store_page page;

    if (node->now_us < search->next_us || store_rests(node->store, &scan, &node->arena, &page))
        return;
    clock_subtract(&search->named, store_clock(node->store, own->shard));
    for (uint32_t i = 0; i < page.count && search->named.count < NAMED_RUNS_MAX; i++) {
        struct clock orphans = orphans_among(node, own->shard, &page.items[i].object.rest);

        clock_join(&search->named, &orphans);
    }
    search->has_after = page.more;
    memcpy(search->after, page.reached, TREE_KEY_SIZE);
    if (page.count)
        search->next_us = node->now_us + (page.more ? OFFER_US : AGAIN_US_MAX);
}

// The names of the removed members that are unreachable, or an empty text.
static const char *members_text(struct node *node)
{
    const char *names = "";

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (member_is_lost(node, member_at(node, i)))
            names = arena_text(&node->arena, "%s%s%s", names, *names ? ", " : "",
                               node->topology->members[i].name);
    }
    return names;
}

static uint64_t writes_count(struct node *node)
{
    uint64_t count = 0;

    for (uint32_t shard = 0; shard < node->replicas->shards; shard++) {
        struct own_copy *own = node->replicas->copies[shard];
        struct clock dots = clock_in(&node->arena);

        if (!own || !own->owned || !replica_born(node, shard))
            continue;
        contexts_scan(node, own);
        ahead_join(node, shard, &dots);
        clock_join(&dots, &own->unfound.named);
        dots = orphans_among(node, shard, &dots);
        offered_subtract(node, own, &dots);
        count += clock_size(&dots);
    }
    return count;
}

uint64_t node_unfound_writes(struct node *node, struct slice *out_members)
{
    const char *names = repair_ready(node) ? members_text(node) : "";
    uint64_t count = *names ? writes_count(node) : 0;

    *out_members = slice_of_text(count ? names : "");
    return count;
}

void unfound_turn(struct node *node)
{
    struct repair *repair = node->repair;
    struct slice names;
    uint64_t count = node_unfound_writes(node, &names);

    if (!count || !repair->unfound_us)
        repair->unfound_us = count ? node->now_us : 0;
    else if (node->now_us >= repair->unfound_us + QUIET_US &&
             node_once_in(node, &repair->unfound_warned_us, 10 * (uint64_t)ALARM_US))
        node_log(
            node, LOG_WARNING,
            "this node's shards lack %s that only a removed member can have (%.*s): start that "
            "member, or give the writes up by removing it a second time",
            count_of(count, "write").text, (int)names.size, (const char *)names.data);
}

void unfound_status(struct node *node, struct status *status)
{
    status->unfound_writes = node_unfound_writes(node, &status->unfound_members);
    for (uint32_t shard = 0; shard < node->replicas->shards; shard++) {
        const struct own_copy *own = node->replicas->copies[shard];

        status->shards_feed_paused += own && own->owned && orphans_unoffered(node, own).count;
    }
}
