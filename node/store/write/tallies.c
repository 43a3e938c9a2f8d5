// SPDX-License-Identifier: Apache-2.0
// A group is counted page by page, in the order of its tree keys:
//
//     counted, and followed ──────▶ reached        not looked at yet
//
// A change in front of `reached` is noted at once, one behind it is met later. Whether a version
// has expired is judged by one moment for all, so that each one leaves as it came; when the first
// of those that count expires the group is counted anew.
#include "node/store/write/tallies.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/expiry/renewal.h"
#include "node/data/tally.h"
#include "node/store/read/lookup.h"
#include "node/store/write/change.h"
#include "node/store/write/write_state.h"

#include <stdlib.h>

enum {
    PAGE = 1024,
    PAGE_BYTES = 1 << 20, // of values: each is read to check its sum
    SMALL = 64,           // records that are counted at each request
    IN_USE_MS = 10000     // a group that was asked for since stays
};

struct followed {
    struct buffer name; // bucket and key without a rest, as key_name writes them
    struct tally tally;
    bool whole;
    uint8_t reached[TREE_KEY_SIZE];
    uint64_t judged_ms; // what expires up to then does not count
    uint64_t until_ms;  // and of the rest nothing before this
    uint64_t asked_ms;
    uint64_t expired;         // versions that do not count
    struct lifetime lifetime; // the expiry register
    struct arena arena;       // for that
};

static uint64_t half_of(const uint8_t tree_key[TREE_KEY_SIZE])
{
    return bytes_u64_big(tree_key);
}

static int find(const struct tallies *tallies, uint64_t half)
{
    for (uint32_t i = 0; i < tallies->count; i++) {
        if (tallies->halves[i] == half)
            return (int)i;
    }
    return -1;
}

static void drop(struct tallies *tallies, int at)
{
    struct followed *followed = tallies->items[at];

    tallies->count -= 1;
    tallies->items[at] = tallies->items[tallies->count];
    tallies->halves[at] = tallies->halves[tallies->count];
    buffer_done(&followed->name);
    arena_done(&followed->arena);
    free(followed);
}

void tallies_done(struct tallies *tallies)
{
    while (tallies->count)
        drop(tallies, 0);
}

void tallies_forget(struct tallies *tallies, const struct key_range *range)
{
    for (uint32_t i = tallies->count; i-- > 0;) {
        uint8_t tree_key[TREE_KEY_SIZE] = {0};

        bytes_put_u64_big(tree_key, tallies->halves[i]);
        if (range_has(range, tree_key))
            drop(tallies, (int)i);
    }
}

// ---- noting -------------------------------------------------------------------------------------

static void key_name(const struct key *key, struct buffer *out)
{
    struct slice group = {0}, rest;

    (void)group_decode(key->key, &group, &rest);
    buffer_add_u8(out, (uint8_t)key->bucket.size);
    buffer_add_slice(out, key->bucket);
    buffer_add_slice(out, group);
}

// Groups of one hash are told apart, as everywhere.
static bool is_named(const struct followed *followed, const struct key *key)
{
    struct slice name = buffer_slice(&followed->name), group, rest;

    return group_decode(key->key, &group, &rest) == 0 &&
           name.size == 1 + key->bucket.size + group.size && name.data[0] == key->bucket.size &&
           slice_equal(slice_of(name.data + 1, key->bucket.size), key->bucket) &&
           slice_equal(slice_of(name.data + 1 + key->bucket.size, group.size), group);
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
            continue;
        }
        if (expires_ms && expires_ms < followed->until_ms)
            followed->until_ms = expires_ms;
        left[count++] = object->versions[i];
    }
    tally_note(&followed->tally, key, left, count, one);
}

// Takes a new value of the expiry register. Returns false if it may change the count, which an
// ordinary renewal does not.
static bool lifetime_follow(struct followed *followed, const struct change *change,
                            const struct object *next)
{
    struct lifetime old = lifetime_decode(change->arena, &change->old);

    arena_reset(&followed->arena);
    followed->lifetime = lifetime_decode(&followed->arena, next);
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
    return next->count && !followed->expired && followed->until_ms > followed->judged_ms;
}

void tallies_follow(struct tallies *tallies, const struct change *change, const struct object *next)
{
    int at = find(tallies, half_of(change->tree_key));
    struct followed *followed = at < 0 ? NULL : tallies->items[at];

    if (!followed)
        return;
    if (change->damaged || // nobody knows what it counted for
        (record_is_lifetime(change->key.bucket, change->key.key) &&
         !(is_named(followed, &change->key) && lifetime_follow(followed, change, next)))) {
        drop(tallies, at);
        return;
    }
    if (!followed->whole && memcmp(change->tree_key, followed->reached, TREE_KEY_SIZE) > 0)
        return;
    note(followed, &change->key, &change->old, change->arena, -1);
    note(followed, &change->key, next, change->arena, 1);
}

// ---- counting -----------------------------------------------------------------------------------

// One more; the place of the one that was not asked for the longest time. -1: all are in use.
static int begin(struct store *store, const struct key *key, uint64_t half, uint64_t wall_ms)
{
    struct tallies *tallies = &store->writes->tallies;
    struct followed *followed;
    int oldest = 0;

    for (uint32_t i = 1; i < tallies->count; i++) {
        if (tallies->items[i]->asked_ms < tallies->items[oldest]->asked_ms)
            oldest = (int)i;
    }
    if (tallies->count == TALLIES_MAX) {
        if (tallies->items[oldest]->asked_ms + IN_USE_MS > store->now_ms)
            return -1;
        drop(tallies, oldest);
    }
    followed = memory_new(sizeof *followed);
    followed->judged_ms = wall_ms;
    followed->until_ms = UINT64_MAX;
    key_name(key, &followed->name);
    tallies->items[tallies->count] = followed;
    tallies->halves[tallies->count] = half;
    return (int)tallies->count++;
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
        note(followed, &key, &item->object, arena, 1);
    }
    followed->whole = !page.more;
    memcpy(followed->reached, page.reached, TREE_KEY_SIZE);
    return followed->whole ? 0 : ERR_AGAIN;
}

static bool is_small(const struct tally *tally)
{
    return tally->texts + tally->fields + tally->members + tally->scored <= SMALL;
}

int store_tally(struct store *store, const struct key *key, uint64_t wall_ms, struct arena *arena,
                struct tally *out)
{
    struct tallies *tallies = &store->writes->tallies;
    uint8_t tree_key[TREE_KEY_SIZE];
    struct followed *followed;
    int at, err = 0;
    bool is_new;

    key_tree(key, tree_key);
    at = find(tallies, half_of(tree_key));
    if (at >= 0 &&
        (tallies->items[at]->until_ms <= wall_ms || !is_named(tallies->items[at], key))) {
        bool was_whole = tallies->items[at]->whole;

        drop(tallies, at);
        if (!was_whole)
            return ERR_OVERLOADED; // begun anew each time, it might never end
        at = -1;
    }
    is_new = at < 0;
    if (is_new)
        at = begin(store, key, half_of(tree_key), wall_ms);
    if (at < 0)
        return ERR_OVERLOADED;
    followed = tallies->items[at];
    followed->asked_ms = store->now_ms;
    if (is_new)
        err = lifetime_load(store, key, &followed->arena, &followed->lifetime);
    if (!err && !followed->whole)
        err = go_on(store, tree_key, followed, arena);
    if (!err)
        *out = followed->tally;
    if (err ? err != ERR_AGAIN : is_new && is_small(out))
        drop(tallies, at);
    return err;
}

uint64_t store_fetch_tally(struct store *store, const struct key *key)
{
    const struct tallies *tallies = &store->writes->tallies;
    struct store_scan scan = {.shard = key->shard, .items_max = PAGE, .bytes_max = PAGE_BYTES};
    uint8_t tree_key[TREE_KEY_SIZE];
    int at;

    key_tree(key, tree_key);
    at = find(tallies, half_of(tree_key));
    if (at >= 0 && tallies->items[at]->whole)
        return 0;
    scan.after = at >= 0 ? tallies->items[at]->reached : NULL;
    return store_fetch_scan(store, &scan, key);
}
