// SPDX-License-Identifier: Apache-2.0
// What another replica is sent, read from the dot log and the records as they are now.
//
//     missing:    dots wanted ─▶ dot log ─▶ keys ─▶ record + all dots of the key
//     fill page:  records in tree order, and between them the keys of new dots that have none
//
// An effect and its dots travel together: a receiver that had the effect of a dot without the dot
// would not be asked for it by a third one, and if the sender were then lost, the two would differ
// for ever under equal clocks. So a record that the tree has is given only with proof, as "nothing"
// is believed (absence.c): one that was deleted while the tree hid it may be there again.
//
// A hot key is the exception. The receiver would defer most of its dots, so they are not sent, and
// the page reports that its keys are ahead of them (`omits_dots`).
#include "base/check.h"
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/walk.h"

#include <stdlib.h>

enum { UNWANTED_DOTS_MAX = 64 }; // of a key that is not hot

bool store_prune(struct store *store, uint32_t shard, const struct clock *known, uint32_t dots_max)
{
    check(shard < store->shards);
    return replica_prune(&store->replicas[shard], &store->dot_log, shard, known, dots_max);
}

// The dots that the dot log has of a key, less what the receiver has (NULL: nothing). False when
// they are too many for a message.
static bool key_dots(struct store *store, const uint8_t *tree_key, const struct clock *known,
                     struct clock *out)
{
    const struct dot_entry *entry = NULL;

    while ((entry = dot_log_of_key(&store->dot_log, tree_key, entry))) {
        if (known && clock_contains(known, entry->dot))
            continue;
        clock_add(out, entry->dot);
        if (out->count > store_runs_limit(store, STORE_ITEM_RUNS_MAX))
            return false;
    }
    return true;
}

// The key's object, which is empty and has no name when nothing is stored. ERR_DAMAGED, ERR_IO.
static int effect_read(struct store *store, const uint8_t *tree_key, struct arena *arena,
                       struct store_item *out)
{
    struct lookup found;
    int err = object_find(store, tree_key, &found);

    *out = (struct store_item){.object = {.rest = clock_in(arena)}};
    memcpy(out->tree_key, tree_key, TREE_KEY_SIZE);
    if (err)
        return err;
    out->position = found.position;
    if (found.body.size && !found.entry)
        err = presence_check(store, tree_key);
    if (!err && found.body.size)
        err = object_read(store, tree_key, &found, arena, out);
    if (!err)
        object_widen(store, tree_key, &out->object);
    return err;
}

// ---------------------------------------------------------------- missing dots

struct gathering {
    struct store *store;
    const struct store_ask *ask;
    struct arena *arena;
    struct clock dots; // of the last key
    struct store_effects out;
    size_t bytes;
    bool needs_cached;
    const struct clock *wanted;  // NULL in a transfer
    const uint8_t **wanted_keys; // of each such dot, once a hot key has been met
};

static bool has_many_unwanted(const struct gathering *gathering, const uint8_t *tree_key)
{
    const struct clock *unwanted = gathering->ask->unwanted;
    uint32_t limit = store_runs_limit(gathering->store, UNWANTED_DOTS_MAX), count = 0;
    const struct dot_entry *entry = NULL;

    while (unwanted && unwanted->count && count <= limit &&
           (entry = dot_log_of_key(&gathering->store->dot_log, tree_key, entry)))
        count += clock_contains(unwanted, entry->dot);
    return count > limit;
}

// Goes through the wanted dots, because a hot key can have far more.
static void wanted_dots(struct gathering *gathering, const uint8_t *tree_key, struct clock *out)
{
    const struct clock *wanted = gathering->wanted;
    bool is_first = !gathering->wanted_keys;
    const uint8_t **at;

    if (is_first)
        gathering->wanted_keys = arena_alloc(gathering->arena, clock_size(wanted) * sizeof *at);
    at = gathering->wanted_keys;
    for (const struct run *run = wanted->runs; run < wanted->runs + wanted->count; run++) {
        for (struct dot dot = {run->actor, run->first}; dot.counter <= run->last; dot.counter++) {
            if (is_first)
                *at = dot_log_find(&gathering->store->dot_log, gathering->ask->shard, dot);
            if (memcmp(*at++, tree_key, TREE_KEY_SIZE) == 0)
                clock_add(out, dot);
        }
    }
}

// Takes a key in, with the dots that the receiver lacks (`known`: those it has).
static int key_gather(struct gathering *gathering, const uint8_t *tree_key,
                      const struct clock *known)
{
    struct store_effect *effect = &gathering->out.items[gathering->out.count];
    bool is_hot;
    int err;

    gathering->dots = clock_in(gathering->arena);
    is_hot = has_many_unwanted(gathering, tree_key) ||
             !key_dots(gathering->store, tree_key, known, &gathering->dots);
    if (is_hot && !gathering->ask->unwanted) {
        gathering->out.below_floor = true;
        return 0;
    }
    if (is_hot) {
        gathering->out.omits_dots = true;
        gathering->dots.count = 0;
        if (gathering->wanted)
            wanted_dots(gathering, tree_key, &gathering->dots);
    }
    err = effect_read(gathering->store, tree_key, gathering->arena, &effect->item);
    if (err == ERR_DAMAGED) {
        gathering->out.unknown += 1;
        return 0;
    }
    if (err || (object_is_empty(&effect->item.object) && gathering->dots.count == 0 && !is_hot))
        return err;
    effect->dots = gathering->dots;
    gathering->bytes += effect->item.bucket.size + effect->item.key.size +
                        effect->dots.count * sizeof(struct run) +
                        object_page_bytes(&effect->item.object);
    gathering->out.count += 1;
    return 0;
}

static bool page_is_full(const struct gathering *gathering)
{
    return gathering->out.count == gathering->ask->items_max ||
           (gathering->out.count > 0 && gathering->bytes > gathering->ask->bytes_max);
}

static int dots_gather(struct gathering *gathering, const struct clock *missing)
{
    struct store *store = gathering->store;
    struct clock done = clock_in(gathering->arena); // their keys were looked at

    dot_log_index(&store->dot_log, gathering->ask->shard);
    for (uint32_t i = 0; i < missing->count; i++) {
        struct dot dot = {missing->runs[i].actor, missing->runs[i].first};

        for (; dot.counter <= missing->runs[i].last; dot.counter++) {
            const uint8_t *tree_key;
            int err;

            if (clock_contains(&done, dot))
                continue;
            tree_key = dot_log_find(&store->dot_log, gathering->ask->shard, dot);
            check(tree_key != NULL);
            gathering->out.more =
                page_is_full(gathering) || (gathering->needs_cached && gathering->out.count &&
                                            fetch_object_proven(store, tree_key, &(size_t){0}));
            if (gathering->out.more)
                return 0;
            err = key_gather(gathering, tree_key, NULL);
            if (err || gathering->out.below_floor)
                return err;
            clock_join(&done, &gathering->dots);
        }
    }
    return 0;
}

static int missing_gather(struct store *store, const struct store_ask *ask, struct arena *arena,
                          bool needs_cached, struct store_effects *out)
{
    const struct replica *replica = &store->replicas[ask->shard];
    struct clock missing = clock_in(arena);
    struct gathering gathering = {.store = store,
                                  .ask = ask,
                                  .arena = arena,
                                  .needs_cached = needs_cached,
                                  .wanted = &missing};
    int err = 0;

    check(ask->shard < store->shards && ask->items_max > 0);
    clock_copy(&missing, &replica->clock);
    clock_intersect(&missing, ask->clock);
    gathering.out.below_floor = clock_overlaps(&missing, &replica->floor);
    if (!gathering.out.below_floor) {
        bool is_cut =
            ask->unwanted && clock_cut(&missing, store_runs_limit(store, STORE_ITEM_RUNS_MAX));

        gathering.out.items = arena_alloc(arena, ask->items_max * sizeof *gathering.out.items);
        err = dots_gather(&gathering, &missing);
        gathering.out.more |= is_cut;
    }
    if (err)
        return err;
    if (gathering.out.below_floor)
        gathering.out = (struct store_effects){.below_floor = true};
    *out = gathering.out;
    return 0;
}

int store_missing(struct store *store, const struct store_ask *ask, struct arena *arena,
                  struct store_effects *out)
{
    return missing_gather(store, ask, arena, false, out);
}

int store_missing_cached(struct store *store, const struct store_ask *ask, struct arena *arena,
                         struct store_effects *out)
{
    return missing_gather(store, ask, arena, true, out);
}

uint64_t store_fetch_missing(struct store *store, const struct store_ask *ask, struct arena *arena)
{
    const struct replica *replica = &store->replicas[ask->shard];
    struct clock missing = clock_in(arena);
    uint64_t reads_max = store_cache(store)->reads + STORE_BURST_READS;
    uint64_t ticket = 0;
    size_t bytes = 0;

    clock_copy(&missing, &replica->clock);
    clock_intersect(&missing, ask->clock);
    if (clock_overlaps(&missing, &replica->floor))
        return 0;
    dot_log_index(&store->dot_log, ask->shard);
    for (uint32_t i = 0; i < ask->items_max && missing.count && bytes <= ask->bytes_max; i++) {
        struct dot dot = {missing.runs[0].actor, missing.runs[0].first};
        const uint8_t *tree_key = dot_log_find(&store->dot_log, ask->shard, dot);
        struct clock dots = clock_in(arena);
        size_t size;

        if (!tree_key || store_cache(store)->reads >= reads_max ||
            !key_dots(store, tree_key, NULL, &dots))
            break;
        ticket = ticket_join(ticket, fetch_object_proven(store, tree_key, &size));
        bytes += size;
        clock_subtract(&missing, &dots);
    }
    return ticket;
}

// ---------------------------------------------------------------- a page for a fill

static int keys_compare(const void *left, const void *right)
{
    return memcmp(left, right, TREE_KEY_SIZE);
}

// The keys of a range with a dot that the start clock lacks.
static struct key_set fresh_gather(const struct store *store, const struct store_ask *ask,
                                   const struct key_range *range, struct arena *arena)
{
    const struct replica *replica = &store->replicas[ask->shard];
    struct clock dots = clock_in(arena);
    struct key_set fresh = {0};

    clock_copy(&dots, &replica->clock);
    clock_subtract(&dots, &replica->floor);
    clock_subtract(&dots, ask->clock);
    if (dots.count == 0)
        return fresh;
    fresh.keys.data = arena_alloc(arena, clock_size(&dots) * TREE_KEY_SIZE);
    for (uint32_t i = 0; i < dots.count; i++) {
        struct dot dot = {dots.runs[i].actor, dots.runs[i].first};

        for (; dot.counter <= dots.runs[i].last; dot.counter++) {
            const uint8_t *tree_key = dot_log_find(&store->dot_log, ask->shard, dot);

            check(tree_key != NULL);
            if (!range_has(range, tree_key))
                continue;
            memcpy(fresh.keys.data + fresh.keys.size, tree_key, TREE_KEY_SIZE);
            fresh.keys.size += TREE_KEY_SIZE;
        }
    }
    if (fresh.keys.size)
        qsort(fresh.keys.data, key_set_count(&fresh), TREE_KEY_SIZE, keys_compare);
    return fresh;
}

// The next key of the page: of a record or of a new dot. ERR_NOT_FOUND at the end.
static int page_key(struct store *store, struct key_range *left, const struct key_set *fresh,
                    uint8_t out[TREE_KEY_SIZE])
{
    struct key_range behind = *left;
    struct walk_item walk;
    int err = walk_next(store, &behind, &walk);
    const uint8_t *new = key_set_next(fresh, left);

    if (err && (err != ERR_NOT_FOUND || !new))
        return err;
    if (err || (new &&memcmp(new, walk.tree_key, TREE_KEY_SIZE) < 0))
        memcpy(out, new, TREE_KEY_SIZE);
    else
        memcpy(out, walk.tree_key, TREE_KEY_SIZE);
    range_pass(left, out);
    return 0;
}

int store_fill_page(struct store *store, const struct store_ask *ask, struct arena *arena,
                    struct store_effects *out)
{
    struct gathering gathering = {.store = store, .ask = ask, .arena = arena};
    struct store_effects *page = &gathering.out;
    struct key_range range = shard_range(ask->shard, store->shards);
    struct key_range left;
    uint8_t next[TREE_KEY_SIZE];
    struct key_set fresh;
    uint32_t broken;
    int err;

    check(ask->shard < store->shards && ask->items_max > 0);
    range_pass(&range, ask->after);
    left = range;
    page->items = arena_alloc(arena, ask->items_max * sizeof *page->items);
    dot_log_index(&store->dot_log, ask->shard);
    fresh = fresh_gather(store, ask, &range, arena);
    while (!(err = page_key(store, &left, &fresh, next)) && !page_is_full(&gathering)) {
        err = key_gather(&gathering, next, ask->clock);
        if (err || page->below_floor)
            break;
        memcpy(page->reached, next, TREE_KEY_SIZE);
    }
    if (err && err != ERR_NOT_FOUND)
        return err;
    if (page->below_floor) {
        *out = (struct store_effects){.below_floor = true};
        return 0;
    }
    page->more = !err;
    if (page->more)
        memcpy(range.last, page->reached, TREE_KEY_SIZE);
    // What is hidden must not pass for nothing: all keys up to where the page ends are looked at.
    err = absence_check_range(store, &range, &broken);
    page->unknown += broken;
    if (!err)
        *out = *page;
    return err;
}

// ---------------------------------------------------------------- damaged keys

// Writes whose keys are unknown are logged under the shard's last hash (load.c).
bool store_dots_exclude(struct store *store, const struct key *key, const struct clock *dots)
{
    const struct replica *replica = &store->replicas[key->shard];
    uint8_t tree_key[TREE_KEY_SIZE];
    struct clock own = {0};
    bool excludes;

    if (!clock_covers(&replica->clock, dots) || clock_overlaps(dots, &replica->floor))
        return false;
    key_tree(key, tree_key);
    dot_log_index(&store->dot_log, key->shard);
    excludes = key_dots(store, tree_key, NULL, &own) &&
               key_dots(store, shard_range(key->shard, store->shards).last, NULL, &own) &&
               !clock_overlaps(&own, dots);
    clock_done(&own);
    return excludes;
}

const uint8_t *store_dot_key(struct store *store, uint32_t shard, struct dot dot)
{
    struct key_range range = shard_range(shard, store->shards);
    const uint8_t *tree_key;

    dot_log_index(&store->dot_log, shard);
    tree_key = dot_log_find(&store->dot_log, shard, dot);
    return tree_key && memcmp(tree_key, range.last, TREE_KEY_SIZE) != 0 ? tree_key : NULL;
}

bool store_unknown_next(const struct store *store, uint32_t shard, const uint8_t *after,
                        uint8_t out[TREE_KEY_SIZE])
{
    struct key_range range = shard_range(shard, store->shards);
    const uint8_t *key;

    check(shard < store->shards);
    range_pass(&range, after);
    key = key_set_next(&store->damaged_keys, &range);
    if (!key)
        return false;
    memcpy(out, key, TREE_KEY_SIZE);
    return true;
}

struct key store_unknown_names(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    const size_t header = TREE_RECORD_HEADER_SIZE;
    struct slice key = slice_of(tree_key, TREE_KEY_SIZE), record;
    struct key names = {0};

    if (!store->tree->calls->get(store->tree, TREE_OBJECTS, key, &record) && record.size > header)
        (void)object_record_names(slice_of(record.data + header, record.size - header), &names);
    return names;
}
