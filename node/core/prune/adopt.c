// SPDX-License-Identifier: Apache-2.0
// Dots of ended lives in rests: when all owners are equal and nobody is a guest, such a dot is
// nobody's. It is not forgotten, since a disk that was away may bring its version back: it is
// adopted, as if the key had been written without a version, and so enters all owners' clocks. The
// same with the clocks of fills that were given up.
//
// A replica that is ahead of its clock may be the only one that shows the effects of such dots.
// Once another owner's clock had them, it would take those versions for deleted. So the replica
// first publishes its keys: it writes them again under new dots, which replicate in order. No owner
// adopts anything until then (OFFER_ORPHANS). Before format 7, it adopts the versions one by one.
#include "node/core/prune/adopt.h"

#include "node/core/conditional/api.h"
#include "node/core/quorum/minted.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/orphans.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"
#include "node/data/confirm.h"

#include <inttypes.h>

enum {
    ADOPT_AGAIN_US = 2000000,
    VERSIONS_PAGE = 512,
    SPARE_RUNS = 512 // of a client's context, for later actors
};

struct adoption {
    uint64_t next_us; // when rests are looked at again
    uint64_t warned_us;
    bool versions; // rests have been: those that fills brought are next
    bool has_after;
    uint8_t after[TREE_KEY_SIZE];
    uint64_t publishing; // the orphans_sum of the scan in progress, or 0
    uint64_t published;  // that of the last complete one
};

static void dead_dots(struct node *node, uint32_t shard, const struct clock *rest,
                      struct clock *out)
{
    struct clock beyond = clock_in(&node->arena);

    *out = clock_in(&node->arena);
    clock_copy(&beyond, rest);
    clock_subtract(&beyond, store_clock(node->store, shard));
    for (uint32_t i = 0; i < beyond.count; i++) {
        if (!era_life_goes_on(node, beyond.runs[i].actor))
            clock_add_run(out, beyond.runs[i]);
    }
    check_slow(!clock_overlaps(out, store_clock(node->store, shard)));
}

static void adopt_later(struct node *node, struct own_copy *own)
{
    own->adoption->next_us = node->now_us + ADOPT_AGAIN_US;
    own->adoption->has_after = own->adoption->versions = false;
    own->adoption->publishing = 0;
}

// The cursor moves on; false at the end.
static bool adopt_moves(struct node *node, struct own_copy *own, const struct store_page *page)
{
    budget_spend(&node->replicas->budget, 0, page->count);
    own->adoption->has_after = page->more;
    if (page->more)
        memcpy(own->adoption->after, page->reached, TREE_KEY_SIZE);
    return page->more;
}

// ---- the same for clocks of fills that were given up --------------------------------------------

// The dead dots of such clocks that the shard's clock lacks.
static void fills_dead(struct node *node, const struct own_copy *own, struct clock *out)
{
    struct clock passed = clock_in(&node->arena);

    ahead_join(node, own->shard, &passed);
    dead_dots(node, own->shard, &passed, out);
}

// Identifies the orphaned dots that the replica has yet to publish, or is 0. Adopting some of them
// does not change it, because it includes the dots that the clock has.
static uint64_t orphans_sum(struct node *node, const struct own_copy *own)
{
    struct clock ahead = clock_in(&node->arena), ended = clock_in(&node->arena);
    uint64_t sum;

    if (!store_defers(node->store) || !own->owned)
        return 0;
    ahead_join(node, own->shard, &ahead);
    for (uint32_t i = 0; i < ahead.count; i++) {
        if (!era_life_goes_on(node, ahead.runs[i].actor))
            clock_add_run(&ended, ahead.runs[i]);
    }
    if (clock_covers(store_clock(node->store, own->shard), &ended))
        return 0;
    sum = clock_sum(&ended) | 1;
    return own->adoption && own->adoption->published == sum ? 0 : sum;
}

// `deferred` is the part of `dead` outside the fill clocks. A deferred delete leaves no other trace
// than such a dot in the extra context, which the key shares with others.
static int item_publish(struct node *node, const struct store_item *item, const struct clock *dead,
                        const struct clock *deferred)
{
    struct key key = key_locate_tree(node, item->tree_key);
    bool is_affected = clock_overlaps(&item->object.rest, deferred);

    for (uint32_t i = 0; i < item->object.count; i++)
        is_affected |= clock_contains(dead, item->object.versions[i].dot);
    key.bucket = item->bucket;
    key.key = item->key;
    return is_affected ? minted_merge(node, &key, &(struct object){0}) : 0;
}

static void orphans_publish(struct node *node, struct own_copy *own, uint64_t sum)
{
    struct adoption *adoption = own->adoption;
    struct store_scan scan = {
        .shard = own->shard, .items_max = VERSIONS_PAGE, .bytes_max = PAGE_BYTES};
    struct clock dead, deferred = clock_in(&node->arena), filled = clock_in(&node->arena);
    struct store_page page;
    int err;

    adoption->has_after &= adoption->publishing == sum;
    adoption->publishing = sum;
    scan.after = adoption->has_after ? adoption->after : NULL;
    fills_dead(node, own, &dead);
    fill_clocks_join(node, own->shard, &filled);
    clock_copy(&deferred, &dead);
    clock_subtract(&deferred, &filled);
    err = store_scan(node->store, &scan, &node->arena, &page);
    for (uint32_t i = 0; !err && i < page.count; i++)
        err = item_publish(node, &page.items[i], &dead, &deferred);
    if (err) {
        adoption->next_us = node->now_us + ADOPT_AGAIN_US;
    } else if (!adopt_moves(node, own, &page)) {
        adoption->published = sum;
        adopt_later(node, own);
    }
}

// Versions are adopted in the order of their hashes, which leaves up to a run for each key, or for
// every fourth dot. A clock with more runs than a client's context may have would block writes.
// Each dot of the clock accounts for at most one key, so the other keys have yet to be adopted.
static int versions_admit(struct node *node, struct own_copy *own, const struct clock *dead)
{
    const struct clock *clock = store_clock(node->store, own->shard);
    uint64_t known = clock_size(clock), runs = clock->count;
    struct store_shard replica;

    store_shard(node->store, own->shard, &replica);
    runs += replica.keys > known ? replica.keys - known : 0;
    if (runs < TOKEN_RUNS_MAX - SPARE_RUNS || clock_size(dead) / 4 < TOKEN_RUNS_MAX)
        return 0;
    if (node_once_in(node, &own->adoption->warned_us, ALARM_US))
        node_log(node, LOG_WARNING,
                 "shard %" PRIu32 ": the writes of an unfinished transfer stay outside the shard "
                 "clock, which would have too many gaps; they remain readable",
                 own->shard);
    return ERR_TOO_LARGE;
}

// A version that such a fill brought, and nobody else has now: it is written again, as it is.
static int item_adopt(struct node *node, struct own_copy *own, const struct store_item *item,
                      const struct clock *dead)
{
    struct key key = key_locate_tree(node, item->tree_key);
    struct object object = item->object;
    struct delta delta = {.context = clock_in(&node->arena), .dots = clock_in(&node->arena)};
    uint64_t position;
    int err;

    key.bucket = item->bucket;
    key.key = item->key;
    delta.versions = arena_alloc(&node->arena, (object.count + 1) * sizeof *delta.versions);
    for (uint32_t i = 0; i < object.count; i++) {
        if (!clock_contains(dead, object.versions[i].dot))
            continue;
        delta.versions[delta.count++] = object.versions[i];
        clock_add(&delta.context, object.versions[i].dot);
    }
    if (!delta.count)
        return 0;
    err = versions_admit(node, own, dead);
    return err ? err : store_apply(node->store, &key, &delta, &node->arena, &position);
}

// The keys of the other dots are unknown, so they are entered for a hash that no key has. The
// change feed skips dots of the shard's first hash, but reports a gap for its last hash.
static void fills_adopt(struct node *node, struct own_copy *own)
{
    struct store_scan scan = {.shard = own->shard,
                              .after = own->adoption->has_after ? own->adoption->after : NULL,
                              .items_max = VERSIONS_PAGE,
                              .bytes_max = PAGE_BYTES};
    struct store_item unused = {0};
    struct store_page page;
    struct clock dead;
    bool has_versions;
    int err;

    fills_dead(node, own, &dead);
    has_versions = dead.count && !store_defers(node->store);
    err = has_versions ? store_scan(node->store, &scan, &node->arena, &page) : 0;
    for (uint32_t i = 0; has_versions && !err && i < page.count; i++)
        err = item_adopt(node, own, &page.items[i], &dead);
    if (has_versions && !err && adopt_moves(node, own, &page))
        return;
    fills_dead(node, own, &dead);
    if (node->settings.feeds)
        key_shard_last(own->shard, node->topology->shards, unused.tree_key);
    else
        key_shard_first(own->shard, node->topology->shards, unused.tree_key);
    if (!err && dead.count)
        (void)dots_adopt(node, &unused, &dead);
    adopt_later(node, own);
}

static void rests_adopt(struct node *node, struct own_copy *own)
{
    struct store_scan scan = {.shard = own->shard,
                              .after = own->adoption->has_after ? own->adoption->after : NULL,
                              .items_max = RESTS_PAGE,
                              .bytes_max = PAGE_BYTES};
    struct store_page page;
    int err = store_rests(node->store, &scan, &node->arena, &page);

    for (uint32_t i = 0; !err && i < page.count; i++) {
        struct clock dead;

        dead_dots(node, own->shard, &page.items[i].object.rest, &dead);
        if (dead.count)
            err = dots_adopt(node, &page.items[i], &dead);
    }
    if (err)
        adopt_later(node, own);
    else if (!adopt_moves(node, own, &page))
        own->adoption->versions = true;
}

// A fill whose source was lost has applied deletes without their dots, and those dots are also in
// the extra contexts of unrelated keys. If they were adopted under such a key's name, the change
// feed would count them as delivered. Fill clocks are therefore adopted first, on all owners.
static bool has_lost_fill(struct node *node, const struct own_copy *own)
{
    struct clock dead;

    if (!node->settings.feeds || !own->equal_us || !replica_is_ahead(node, own->shard))
        return false;
    fills_dead(node, own, &dead);
    return dead.count > 0;
}

// The report outlasts the adoption, so that the other owners learn of the new clock first.
void adopt_look(struct node *node, struct own_copy *own)
{
    own->has_orphans = orphans_sum(node, own);
    if (has_lost_fill(node, own))
        node->replicas->lost_fill_us = node->now_us + node->settings.repair_cool_down_us;
}

static bool an_owner_has_orphans(const struct own_copy *own)
{
    bool any = false;

    for (uint32_t i = 0; i < own->other_count; i++)
        any |= own->others[i]->offer.flags & OFFER_ORPHANS;
    return any;
}

// Publishing is always safe, so it need not wait for messages in flight. Its own writes make the
// clocks differ, which does not interrupt it.
bool adopt_wanted(const struct node *node, const struct own_copy *own)
{
    if (!own->owned || !(own->ours.flags & OFFER_RESTS) ||
        (own->adoption && node->now_us < own->adoption->next_us))
        return false;
    if (own->has_orphans)
        return own->equal_us || (own->adoption && own->adoption->publishing);
    return own->equal_us && !leftover_is_open(node, own->shard) && !an_owner_has_orphans(own) &&
           node->now_us >= own->equal_us + node->settings.repair_cool_down_us;
}

void adopt_some(struct node *node, struct own_copy *own)
{
    uint64_t orphans = orphans_sum(node, own);

    if (!own->adoption)
        own->adoption = memory_new(sizeof *own->adoption);
    if (orphans)
        orphans_publish(node, own, orphans);
    if (orphans || own->has_orphans)
        return;
    if (own->adoption->publishing) // the missing dots have arrived meanwhile
        adopt_later(node, own);
    if (!own->adoption->versions && has_lost_fill(node, own)) {
        own->adoption->versions = true;
        own->adoption->has_after = false;
    }
    if (!own->adoption->versions && repair_owner_has_lost_fill(node, own->shard))
        adopt_later(node, own);
    else if (!own->adoption->versions)
        rests_adopt(node, own);
    if (own->adoption->versions)
        fills_adopt(node, own);
}
