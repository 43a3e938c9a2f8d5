// SPDX-License-Identifier: Apache-2.0
// A group is counted page by page, in the order of its tree keys:
//
//     counted, and followed ──────▶ reached        not looked at yet
//
// A change in front of `reached` is noted at once, one behind it is met later. Whether a version
// has expired is judged by one moment for all, so that each one leaves as it came; when the first
// of those that count expires the group is counted anew.
//
// While the budget allows, every member of a sorted set begins a range. Tree keys are hashes, so
// the first members are a uniform sample. If the sample shows that the set is too large, only they
// become bounds, and the same pass counts the other members into their ranges.
#include "node/store/write/tallies.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/expiry/renewal.h"
#include "node/data/sorted/score.h"
#include "node/data/typed.h"
#include "node/store/read/lookup.h"
#include "node/store/write/change.h"
#include "node/store/write/write_state.h"

#include <stdlib.h>

enum {
    PAGE = 1024,
    PAGE_BYTES = 1 << 20,       // of values: each is read to check its sum
    SMALL = 64,                 // records that are counted at each request
    IN_USE_MS = 10000,          // after a request; other entries are evicted first
    UNUSED_MS = 600000,         // after this time, an entry is evicted even to keep another exact
    EXACT_BYTES_MAX = 32 << 20, // of one entry, because it is freed in one step
    ENTRY_OVERHEAD = 64,        // of the allocator and the hash table
    LARGE_SHARE = 64 // ranges that take this part of the budget are merged instead of evicted
};

// ---- entries ------------------------------------------------------------------------------------

static uint64_t half_of(const struct key *key)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    return bytes_u64_big(tree_key);
}

struct followed *tallies_find(const struct tallies *tallies, const struct key *key)
{
    return table_find(&tallies->by_half, half_of(key));
}

// Groups of one hash are told apart, as everywhere.
static bool is_named(const struct followed *followed, const struct key *key)
{
    struct slice group, rest;

    return group_decode(key->key, &group, &rest) == 0 &&
           slice_equal(slice_of(followed->name, followed->bucket_size), key->bucket) &&
           slice_equal(slice_of(followed->name + followed->bucket_size, followed->group_size),
                       group);
}

static void lifetime_keep(struct followed *followed, struct lifetime next)
{
    struct lifetime *kept = &followed->lifetime;

    for (uint32_t i = 0; i < kept->count; i++)
        clock_done(&kept->periods[i].seen);
    free(kept->periods);
    kept->count = next.count;
    kept->periods = next.count ? memory_new(next.count * sizeof *next.periods) : NULL;
    for (uint32_t i = 0; i < next.count; i++) {
        kept->periods[i] = next.periods[i];
        kept->periods[i].seen = (struct clock){0};
        clock_copy(&kept->periods[i].seen, &next.periods[i].seen);
    }
}

void tallies_drop(struct tallies *tallies, struct followed *followed)
{
    check(table_remove(&tallies->by_half, followed->half) == followed);
    TAILQ_REMOVE(&tallies->by_use, followed, link);
    if (followed->is_exact)
        TAILQ_REMOVE(&tallies->exact, followed, exact_link);
    tallies->bytes -= followed->bytes;
    for (int order = 0; order < RANK_ORDERS; order++)
        rank_tree_done(&followed->ranks[order]);
    lifetime_keep(followed, (struct lifetime){0});
    free(followed);
}

void tallies_forget(struct tallies *tallies, const struct key_range *range)
{
    for (struct followed *at = TAILQ_FIRST(&tallies->by_use), *next; at; at = next) {
        uint8_t tree_key[TREE_KEY_SIZE] = {0};

        next = TAILQ_NEXT(at, link);
        bytes_put_u64_big(tree_key, at->half);
        if (range_has(range, tree_key))
            tallies_drop(tallies, at);
    }
}

void tallies_init(struct tallies *tallies)
{
    *tallies = (struct tallies){0};
    TAILQ_INIT(&tallies->by_use);
    TAILQ_INIT(&tallies->exact);
}

void tallies_done(struct tallies *tallies)
{
    const struct key_range all = shard_range(0, 1);

    tallies_forget(tallies, &all);
    table_done(&tallies->by_half);
    check(tallies->bytes == 0);
}

// ---- the budget ---------------------------------------------------------------------------------

static size_t ranks_bytes(const struct followed *followed)
{
    return followed->ranks[RANK_BY_NAME].bytes + followed->ranks[RANK_BY_SCORE].bytes;
}

static void account(struct tallies *tallies, struct followed *followed)
{
    size_t bytes = ENTRY_OVERHEAD + sizeof *followed + followed->bucket_size +
                   followed->group_size + ranks_bytes(followed);

    for (uint32_t i = 0; i < followed->lifetime.count; i++)
        bytes += sizeof(struct period) +
                 followed->lifetime.periods[i].seen.capacity * sizeof(struct run);
    tallies->bytes += bytes - followed->bytes;
    followed->bytes = bytes;
}

// The sample of a set consists of the members whose hashes are below this.
static uint64_t sample_end(const struct followed *followed)
{
    return UINT64_MAX / 2 / followed->range_members;
}

// Leaves an exact entry about as many ranges as its sample has members. Any other entry loses half
// of its ranges, which doubles the members that its ranks read.
static void coarsen(struct tallies *tallies, struct followed *followed)
{
    uint64_t reached = followed->whole ? UINT64_MAX : key_of_tree(followed->reached, 1).high;
    uint64_t factor = followed->is_exact ? 1 + reached / (sample_end(followed) + 1) : 2;

    for (int order = 0; order < RANK_ORDERS; order++)
        rank_tree_coarsen(&followed->ranks[order], factor);
    if (followed->is_exact)
        TAILQ_REMOVE(&tallies->exact, followed, exact_link);
    else if (followed->range_members < PAGE)
        followed->range_members *= 2;
    followed->is_sampling &= followed->is_exact;
    followed->is_exact = false;
    tallies->coarsenings += 1;
    account(tallies, followed);
}

static void sampling_end(struct store *store, struct followed *followed)
{
    uint64_t expected = ranks_bytes(followed) * 2 * followed->range_members;

    followed->is_sampling = false;
    if (followed->is_exact &&
        (expected > store->settings.tally_bytes || expected > EXACT_BYTES_MAX))
        coarsen(&store->writes->tallies, followed);
}

// Returns false if nothing can be freed. A count in progress is kept, because it might never end.
static bool shrink(struct store *store)
{
    struct tallies *tallies = &store->writes->tallies;
    struct followed *largest = TAILQ_FIRST(&tallies->by_use), *oldest = NULL;
    struct followed *exact = TAILQ_FIRST(&tallies->exact);
    size_t before = tallies->bytes;

    if (largest->asked_ms + (exact ? UNUSED_MS : IN_USE_MS) <= store->now_ms) {
        tallies_drop(tallies, largest);
        return true;
    }
    if (exact) {
        coarsen(tallies, exact);
        return true;
    }
    for (struct followed *at = largest; at; at = TAILQ_NEXT(at, link)) {
        largest = ranks_bytes(at) > ranks_bytes(largest) ? at : largest;
        oldest = !oldest && at->whole ? at : oldest;
    }
    if (!oldest || ranks_bytes(largest) > store->settings.tally_bytes / LARGE_SHARE)
        coarsen(tallies, largest);
    if (oldest && tallies->bytes >= before)
        tallies_drop(tallies, oldest);
    return tallies->bytes < before;
}

static bool budget_restore(struct store *store)
{
    while (store->writes->tallies.bytes > store->settings.tally_bytes) {
        if (!shrink(store))
            return false;
    }
    return true;
}

void tallies_trim(struct store *store, struct followed *grown)
{
    if (grown->is_exact && ranks_bytes(grown) > EXACT_BYTES_MAX)
        coarsen(&store->writes->tallies, grown);
    account(&store->writes->tallies, grown);
    (void)budget_restore(store);
}

// ---- noting -------------------------------------------------------------------------------------

struct slice rank_position(struct arena *arena, enum rank_order order, struct slice key,
                           const struct object *live)
{
    struct slice group, rest;
    struct typed_view view;

    typed_view(live->versions, live->count, &view);
    if (view.kind == TYPED_NOTHING || group_kind_of(key) != GROUP_SORTED ||
        group_decode(key, &group, &rest))
        return (struct slice){0};
    return order == RANK_BY_SCORE ? member_position(arena, key, view.text) : rest;
}

static void rank_note(struct followed *followed, struct rank_tree *tree, struct slice position,
                      int one)
{
    struct rank_range range;

    if (followed->is_exact) {
        if (!rank_tree_set(tree, position, one > 0))
            followed->until_ms = 0; // a corrupt data file has hidden or revealed the record
        return;
    }
    if (one > 0 && !followed->is_sampling) {
        rank_tree_add(tree, position, 1);
        return;
    }
    range = rank_tree_find(tree, position);
    if (one > 0 && !slice_equal(range.from, position))
        rank_tree_split(tree, position, range.count);
    if (one > 0 || range.count)
        rank_tree_add(tree, position, one);
    else // a corrupt data file has revealed a record that was never counted
        followed->until_ms = 0;
    if (one < 0 && range.count <= 1 + (followed->whole ? followed->range_members / 4 : 0))
        rank_tree_merge(tree, position);
}

static void note(struct followed *followed, const struct key *key, const struct object *object,
                 struct arena *arena, int one)
{
    bool is_member = record_is_member(key->bucket, key->key);
    struct version *left;
    uint32_t count = 0;

    if (!object->count || !is_named(followed, key) || record_is_lifetime(key->bucket, key->key))
        return;
    left = arena_alloc(arena, object->count * sizeof *left);
    for (uint32_t i = 0; i < object->count; i++) {
        uint64_t expires_ms =
            is_member ? lifetime_deadline(&followed->lifetime, object, &object->versions[i])
                      : version_deadline(object, &object->versions[i]);

        if (expires_ms && expires_ms <= followed->judged_ms) {
            followed->expired += (uint64_t)one;
            followed->may_revive |= !lifetime_end(&followed->lifetime, object);
            followed->since_ms = expires_ms > followed->since_ms ? expires_ms : followed->since_ms;
            continue;
        }
        if (expires_ms && expires_ms < followed->until_ms)
            followed->until_ms = expires_ms;
        left[count++] = object->versions[i];
    }
    tally_note(&followed->tally, key, left, count, one);
    for (enum rank_order order = 0; order < RANK_ORDERS; order++) {
        const struct object live = {.versions = left, .count = count};
        struct slice position = {0};

        if (followed->ranks[order].root)
            position = rank_position(arena, order, key->key, &live);
        if (position.size)
            rank_note(followed, &followed->ranks[order], position, one);
    }
}

// Takes a new value of the expiry register. Returns false if it may change the count, which an
// ordinary renewal does not.
static bool lifetime_follow(struct followed *followed, const struct change *change,
                            const struct object *next)
{
    struct lifetime old = lifetime_decode(change->arena, &change->old);

    lifetime_keep(followed, lifetime_decode(change->arena, next));
    for (uint32_t i = 0; i < followed->lifetime.count; i++) {
        const struct period *period = &followed->lifetime.periods[i];

        if (period->closed && (i >= old.count || old.periods[i].closed != period->closed))
            return false;
        if (i < old.count && old.periods[i].stamp == period->stamp &&
            old.periods[i].deadline_ms == period->deadline_ms)
            continue;
        if (!deadline_outlasts(period->deadline_ms, followed->until_ms))
            followed->until_ms = period->deadline_ms;
    }
    if (followed->expired &&
        (followed->may_revive ||
         lifetime_digest(change->arena, &old, followed->since_ms) !=
             lifetime_digest(change->arena, &followed->lifetime, followed->since_ms)))
        return false;
    return next->count && followed->until_ms > followed->judged_ms;
}

void tallies_follow(struct store *store, const struct change *change, const struct object *next)
{
    struct tallies *tallies = &store->writes->tallies;
    struct followed *followed = table_find(&tallies->by_half, bytes_u64_big(change->tree_key));

    if (!followed)
        return;
    if (change->damaged || // nobody knows what it counted for
        (record_is_lifetime(change->key.bucket, change->key.key) &&
         !(is_named(followed, &change->key) && lifetime_follow(followed, change, next)))) {
        tallies_drop(tallies, followed);
        return;
    }
    if (followed->whole || memcmp(change->tree_key, followed->reached, TREE_KEY_SIZE) <= 0) {
        note(followed, &change->key, &change->old, change->arena, -1);
        note(followed, &change->key, next, change->arena, 1);
    }
    tallies_trim(store, followed);
}

// ---- counting -----------------------------------------------------------------------------------

static int begin(struct store *store, const struct store_rank *ask, unsigned orders,
                 struct arena *arena, struct followed **out)
{
    struct tallies *tallies = &store->writes->tallies;
    struct slice bucket = ask->key->bucket, group = slice_of_text(""), rest;
    struct followed *followed;
    struct lifetime lifetime;
    int err = lifetime_load(store, ask->key, arena, &lifetime);

    if (err || !budget_restore(store))
        return err ? err : ERR_OVERLOADED;
    (void)group_decode(ask->key->key, &group, &rest);
    followed = memory_new(sizeof *followed + bucket.size + group.size);
    *followed = (struct followed){.half = half_of(ask->key),
                                  .range_members = store->settings.rank_members,
                                  .is_sampling = true,
                                  .is_exact = orders != 0,
                                  .judged_ms = ask->wall_ms,
                                  .until_ms = UINT64_MAX,
                                  .bucket_size = bucket.size,
                                  .group_size = group.size};
    memcpy(followed->name, bucket.data, bucket.size);
    memcpy(followed->name + bucket.size, group.data, group.size);
    lifetime_keep(followed, lifetime);
    for (int order = 0; order < RANK_ORDERS; order++) {
        if (orders >> order & 1)
            rank_tree_init(&followed->ranks[order]);
    }
    table_set(&tallies->by_half, followed->half, followed);
    TAILQ_INSERT_TAIL(&tallies->by_use, followed, link);
    if (followed->is_exact)
        TAILQ_INSERT_TAIL(&tallies->exact, followed, exact_link);
    *out = followed;
    return 0;
}

// Another page.
static int go_on(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                 struct followed *followed, struct arena *arena)
{
    static const uint8_t none[TREE_KEY_SIZE];
    bool begun = memcmp(followed->reached, none, TREE_KEY_SIZE) != 0;
    struct store_scan scan = {.shard = key_tree_shard(tree_key, store->shards),
                              .after = begun ? followed->reached : NULL,
                              .items_max = PAGE,
                              .bytes_max = PAGE_BYTES};
    struct store_page page;
    int err = store_scan_group(store, &scan, tree_key, arena, &page);

    if (!err && (page.broken || page.has_corrupt))
        err = ERR_DAMAGED;
    if (err)
        return err;
    for (uint32_t i = 0; i < page.count; i++) {
        const struct store_item *item = &page.items[i];
        struct key key = key_of_tree(item->tree_key, store->shards);

        key.bucket = item->bucket;
        key.key = item->key;
        if (followed->is_sampling && key.high >= sample_end(followed))
            sampling_end(store, followed);
        note(followed, &key, &item->object, arena, 1);
    }
    followed->whole = !page.more;
    followed->is_sampling &= page.more;
    memcpy(followed->reached, page.reached, TREE_KEY_SIZE);
    return followed->whole ? 0 : ERR_AGAIN;
}

// Finds or creates a current entry. If it lacks one of these orders, the count starts again.
static int entry_get(struct store *store, const struct store_rank *ask, unsigned orders,
                     struct arena *arena, struct followed **out)
{
    struct followed *followed = tallies_find(&store->writes->tallies, ask->key);
    bool is_current, was_whole;
    unsigned present = 0;

    if (!followed)
        return begin(store, ask, orders, arena, out);
    for (int order = 0; order < RANK_ORDERS; order++)
        present |= followed->ranks[order].root ? 1u << order : 0;
    is_current = followed->since_ms <= ask->wall_ms && ask->wall_ms < followed->until_ms &&
                 is_named(followed, ask->key);
    if (is_current && !(orders & ~present)) {
        *out = followed;
        return 0;
    }
    was_whole = followed->whole;
    tallies_drop(&store->writes->tallies, followed);
    if (!is_current && !was_whole)
        return ERR_OVERLOADED; // begun anew each time, it might never end
    return begin(store, ask, orders | present, arena, out);
}

int tallies_count(struct store *store, const struct store_rank *ask, unsigned orders,
                  struct arena *arena, struct followed **out)
{
    struct tallies *tallies = &store->writes->tallies;
    uint8_t tree_key[TREE_KEY_SIZE];
    struct followed *followed;
    int err = entry_get(store, ask, orders, arena, &followed);

    if (err)
        return err;
    followed->asked_ms = store->now_ms;
    TAILQ_REMOVE(&tallies->by_use, followed, link);
    TAILQ_INSERT_TAIL(&tallies->by_use, followed, link);
    if (followed->is_exact) {
        TAILQ_REMOVE(&tallies->exact, followed, exact_link);
        TAILQ_INSERT_TAIL(&tallies->exact, followed, exact_link);
    }
    key_tree(ask->key, tree_key);
    err = followed->whole ? 0 : go_on(store, tree_key, followed, arena);
    if (err == ERR_AGAIN)
        tallies_trim(store, followed);
    else if (err)
        tallies_drop(tallies, followed);
    else
        *out = followed;
    return err;
}

int store_tally(struct store *store, const struct key *key, uint64_t wall_ms, struct arena *arena,
                struct tally *out)
{
    const struct store_rank ask = {.key = key, .wall_ms = wall_ms};
    bool is_new = !tallies_find(&store->writes->tallies, key);
    struct followed *followed;
    int err = tallies_count(store, &ask, 0, arena, &followed);

    if (err)
        return err;
    *out = followed->tally;
    if (is_new && out->texts + out->fields + out->members + out->scored <= SMALL)
        tallies_drop(&store->writes->tallies, followed);
    else
        tallies_trim(store, followed);
    return 0;
}

uint64_t store_fetch_tally(struct store *store, const struct key *key)
{
    const struct followed *followed = tallies_find(&store->writes->tallies, key);
    const struct store_scan scan = {key->shard, followed ? followed->reached : NULL, PAGE,
                                    PAGE_BYTES};

    return followed && followed->whole ? 0 : store_fetch_scan(store, &scan, key);
}
