// SPDX-License-Identifier: Apache-2.0
// Point reads go through a hash table (open: only the entry sought is touched), ordered ones
// through an array that is sorted on demand. It has three sorted runs and an unsorted tail:
//
//     order: | oldest run ............ | run ..... | run | tail, in order of arrival |
//                                      ^ ends[0]   ^ [1] ^ [2]
//
// An ordered read searches all four. It first merges each part that has outgrown its limit into the
// one before it. A read after every write thus moves some dozens of entries on average, even in a
// large table, and writes without ordered reads never sort.
//
// The members of a deleted Redis key arrive in ascending order. Such a *series* is appended to an
// array of its own instead of the hash table, where each entry would cost a cache miss.
//
// `order` has no entries of erased shards: they leave it once, when their shard is erased, and no
// walk has to pass them by.
#include "node/store/memory/memtable.h"

#include "base/array.h"
#include "base/buffer.h"
#include "base/check.h"
#include "base/expect.h"
#include "base/rng.h"
#include "node/core/store.h"
#include "node/store/common/huge.h"

#include <stdlib.h>

enum {
    MEMTABLE_SLOTS_MIN = 128,
    MEMTABLE_ORDER_MIN = 256,
    MEMTABLE_RADIX_MIN = 512,
    MEMTABLE_RUNS = 3
};

enum { EXPECT_BYTES = 4 * CACHE_LINE }; // of a record: the rest follows by itself

// Memory of records is counted in grains, and used again up to so many of them.
enum { GRAIN = 16, SPARE_GRAINS_MAX = 128 };

// Where a record was that has been replaced.
struct spare {
    struct spare *next; // of the same size
};

struct replaced {
    void *record;
    uint32_t grains;
};

struct slot {
    uint64_t hash;
    struct memtable_entry *entry; // NULL: free
};

struct series {
    uint64_t group;               // the first half of the keys
    struct memtable_order *items; // their fronts are the second halves
    size_t count, capacity;
};

struct memtable {
    struct arena arena;                         // the first entries and records
    struct extents extents;                     // the others
    struct buffer replaced;                     // in this turn: struct replaced
    struct spare *spares[SPARE_GRAINS_MAX + 1]; // by their grains
    struct slot *slots;
    size_t slot_count; // a power of two; a quarter at least are free
    size_t slots_used;
    struct series series[2];
    uint64_t removed_group; // of the last entry that was added as a removal
    size_t keys;            // entries ever added
    uint64_t grains;        // of their records
    uint64_t large;         // bytes of large records, replaced ones too
    struct memtable_order *order;
    size_t count;
    size_t capacity;
    size_t ends[MEMTABLE_RUNS];  // of the sorted runs in `order`
    size_t hints[MEMTABLE_RUNS]; // where the last search of each run has ended
    STAILQ_HEAD(, memtable_entry) rests;
};

struct memtable *memtable_new(struct extent_pool *pool)
{
    struct memtable *table = memory_new(sizeof *table);

    table->extents.pool = pool;
    table->slot_count = MEMTABLE_SLOTS_MIN;
    table->slots = huge_new(table->slot_count * sizeof *table->slots);
    STAILQ_INIT(&table->rests);
    return table;
}

void memtable_free(struct memtable *table)
{
    if (!table)
        return;
    arena_done(&table->arena);
    buffer_done(&table->replaced);
    extents_done(&table->extents);
    huge_free(table->slots, table->slot_count * sizeof *table->slots);
    free(table->order);
    free(table->series[0].items);
    free(table->series[1].items);
    free(table);
}

// ---- memory -------------------------------------------------------------------------------------

static void *grains_new(struct memtable *table, uint32_t grains)
{
    size_t size = (size_t)grains * GRAIN;

    if (table->arena.total < HUGE_PAGE)
        return arena_alloc(&table->arena, size);
    return extents_alloc(&table->extents, size);
}

// Not zeroed.
static void *grains_take(struct memtable *table, uint32_t grains)
{
    struct spare *spare = grains <= SPARE_GRAINS_MAX ? table->spares[grains] : NULL;

    if (!spare)
        return grains_new(table, grains);
    table->spares[grains] = spare->next;
    if (spare->next)
        expect_bytes(spare->next, grains * GRAIN < EXPECT_BYTES ? grains * GRAIN : EXPECT_BYTES);
    return spare;
}

static uint32_t grains_of(size_t size)
{
    return (uint32_t)((size + GRAIN - 1) / GRAIN);
}

// ---- by key -------------------------------------------------------------------------------------

// Keys of one group differ in their second half, those of others in the first.
static uint64_t hash_of(const uint8_t *tree_key)
{
    return rng_mix(bytes_u64(tree_key) ^ bytes_u64(tree_key + 8));
}

static struct slot *slot_at(const struct memtable *table, uint64_t place)
{
    return &table->slots[place & (table->slot_count - 1)];
}

// The first slot that is free, or has the hash and the key; without a key the hash is enough.
static struct slot *slot_find(const struct memtable *table, uint64_t hash, const uint8_t *tree_key)
{
    for (uint64_t place = hash;; place++) {
        struct slot *slot = slot_at(table, place);

        if (!slot->entry ||
            (slot->hash == hash &&
             (!tree_key || memcmp(slot->entry->tree_key, tree_key, TREE_KEY_SIZE) == 0)))
            return slot;
    }
}

static bool series_is_of(const struct series *series, const uint8_t *tree_key)
{
    return series->count && series->group == bytes_u64_big(tree_key);
}

static bool series_ends_before(const struct series *series, const uint8_t *tree_key)
{
    return series->items[series->count - 1].front < bytes_u64_big(tree_key + 8);
}

static struct memtable_entry *series_find(const struct series *series, const uint8_t *tree_key)
{
    const struct memtable_order *item = series->items;
    uint64_t sought = bytes_u64_big(tree_key + 8);

    if (!series_is_of(series, tree_key) || series_ends_before(series, tree_key))
        return NULL;
    for (size_t count = series->count; count > 1; count -= count / 2)
        item += item[count / 2].front <= sought ? count / 2 : 0;
    return item->front == sought ? item->entry : NULL;
}

struct memtable_entry *memtable_find(const struct memtable *table,
                                     const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct memtable_entry *entry = slot_find(table, hash_of(tree_key), tree_key)->entry;

    for (int i = 0; i < 2 && !entry; i++)
        entry = series_find(&table->series[i], tree_key);
    return entry;
}

static void memtable_expect_record(const struct memtable_entry *entry)
{
    expect_bytes(entry->record, entry->size < EXPECT_BYTES ? entry->size : EXPECT_BYTES);
}

void memtable_expect_slot(const struct memtable *table, const uint8_t tree_key[TREE_KEY_SIZE])
{
    expect_bytes(slot_at(table, hash_of(tree_key)), 3 * sizeof(struct slot));
}

size_t memtable_expect(const struct memtable *table, uint8_t (*tree_keys)[TREE_KEY_SIZE],
                       size_t count)
{
    const struct memtable_entry *entries[STORE_EXPECT_MAX];
    uint64_t hashes[STORE_EXPECT_MAX];
    size_t found = 0;

    check(count <= STORE_EXPECT_MAX);
    for (size_t i = 0; i < count; i++) {
        hashes[i] = hash_of(tree_keys[i]);
        expect_bytes(slot_at(table, hashes[i]), 3 * sizeof(struct slot));
    }
    for (size_t i = 0; i < count; i++) {
        entries[found] = slot_find(table, hashes[i], NULL)->entry;
        if (entries[found])
            expect_bytes(entries[found++], sizeof **entries);
        else
            memmove(tree_keys[i - found], tree_keys[i], TREE_KEY_SIZE);
    }
    for (size_t i = 0; i < found; i++)
        memtable_expect_record(entries[i]);
    return count - found;
}

static void slot_add(struct memtable *table, struct slot slot)
{
    uint64_t place = slot.hash;

    while (slot_at(table, place)->entry)
        place += 1;
    *slot_at(table, place) = slot;
}

static void slots_grow(struct memtable *table)
{
    struct slot *old = table->slots;
    size_t old_count = table->slot_count;

    table->slot_count *= 2;
    table->slots = huge_new(table->slot_count * sizeof *table->slots);
    for (size_t i = 0; i < old_count; i++) {
        if (old[i].entry)
            slot_add(table, old[i]);
    }
    huge_free(old, old_count * sizeof *old);
}

static void entry_hash(struct memtable *table, struct memtable_entry *entry)
{
    table->slots_used += 1;
    if (4 * table->slots_used > 3 * table->slot_count)
        slots_grow(table);
    slot_add(table, (struct slot){hash_of(entry->tree_key), entry});
}

// Returns the series that a removal continues, or NULL. A group's second removal in a row begins
// one, and moves the shorter series to the hash table.
static struct series *series_take(struct memtable *table, const uint8_t *tree_key)
{
    struct series *shorter = &table->series[table->series[1].count < table->series[0].count];
    uint64_t previous = table->removed_group;

    table->removed_group = bytes_u64_big(tree_key);
    for (struct series *series = table->series; series < table->series + 2; series++) {
        if (series_is_of(series, tree_key))
            return series_ends_before(series, tree_key) ? series : NULL;
    }
    if (previous != table->removed_group)
        return NULL;
    while (shorter->count)
        entry_hash(table, shorter->items[--shorter->count].entry);
    shorter->group = previous;
    return shorter;
}

static struct memtable_entry *entry_add(struct memtable *table, const uint8_t *tree_key,
                                        bool is_removal)
{
    struct memtable_entry *entry = grains_take(table, grains_of(sizeof *entry));
    struct series *series = is_removal ? series_take(table, tree_key) : NULL;

    *entry = (struct memtable_entry){0};
    memcpy(entry->tree_key, tree_key, TREE_KEY_SIZE);
    table->keys += 1;
    if (!series) {
        entry_hash(table, entry);
        return entry;
    }
    array_reserve(series->items, series->count, series->capacity, MEMTABLE_ORDER_MIN);
    series->items[series->count++] = (struct memtable_order){bytes_u64_big(tree_key + 8), entry};
    return entry;
}

static void order_add(struct memtable *table, struct memtable_entry *entry)
{
    array_reserve(table->order, table->count, table->capacity, MEMTABLE_ORDER_MIN);
    table->order[table->count++] = (struct memtable_order){bytes_u64_big(entry->tree_key), entry};
}

static void record_replace(struct memtable *table, struct memtable_entry *entry,
                           struct slice record)
{
    struct replaced old = {entry->record, entry->grains};

    if (old.record && old.grains <= SPARE_GRAINS_MAX)
        buffer_add(&table->replaced, &old, sizeof old);
    entry->size = (uint32_t)record.size;
    entry->grains = grains_of(record.size);
    table->grains = table->grains - old.grains + entry->grains;
    table->large += entry->grains > SPARE_GRAINS_MAX ? record.size : 0;
    entry->record = NULL;
    if (record.size)
        entry->record = memcpy(grains_take(table, entry->grains), record.data, record.size);
}

void memtable_turn_end(struct memtable *table)
{
    const struct replaced *replaced = (const void *)table->replaced.data;

    for (size_t i = 0; i < table->replaced.size / sizeof *replaced; i++) {
        struct spare *spare = replaced[i].record;

        spare->next = table->spares[replaced[i].grains];
        table->spares[replaced[i].grains] = spare;
    }
    table->replaced.size = 0;
}

struct memtable_entry *memtable_set(struct memtable *table, const uint8_t tree_key[TREE_KEY_SIZE],
                                    uint32_t erasures, struct slice record, uint64_t position)
{
    struct memtable_entry *entry = memtable_find(table, tree_key);
    bool in_order = entry && entry->erasures == erasures;

    check(record.size <= UINT32_MAX);
    if (!entry)
        entry = entry_add(table, tree_key, !record.size);
    if (!in_order)
        order_add(table, entry);
    entry->erasures = erasures;
    record_replace(table, entry, record);
    if (position > entry->position)
        entry->position = position;
    return entry;
}

// The first bytes tell shards apart, so no entry is touched.
void memtable_void(struct memtable *table, const struct key_range *shard)
{
    uint64_t first = bytes_u64_big(shard->first);
    uint64_t last = bytes_u64_big(shard->last);
    size_t ends[MEMTABLE_RUNS] = {0};
    size_t count = 0;

    for (size_t i = 0; i < table->count; i++) {
        struct memtable_order order = table->order[i];

        if (order.front >= first && order.front <= last)
            continue;
        table->order[count++] = order;
        for (int run = 0; run < MEMTABLE_RUNS; run++)
            ends[run] += i < table->ends[run];
    }
    memcpy(table->ends, ends, sizeof ends);
    table->count = count;
}

void memtable_rest_push(struct memtable *table, struct memtable_entry *entry)
{
    if (entry->in_rest)
        return;
    entry->in_rest = true;
    STAILQ_INSERT_TAIL(&table->rests, entry, rest_next);
}

struct memtable_entry *memtable_rest_pop(struct memtable *table)
{
    struct memtable_entry *entry = STAILQ_FIRST(&table->rests);

    if (entry) {
        STAILQ_REMOVE_HEAD(&table->rests, rest_next);
        entry->in_rest = false;
    }
    return entry;
}

uint32_t memtable_keys(const struct memtable *table)
{
    return (uint32_t)table->keys;
}

uint64_t memtable_bytes(const struct memtable *table)
{
    size_t ordered = table->capacity + table->series[0].count + table->series[1].count;

    return table->arena.total + table->extents.used + ordered * sizeof *table->order +
           table->slot_count * sizeof *table->slots;
}

uint64_t memtable_record_bytes(const struct memtable *table)
{
    return table->grains * GRAIN;
}

uint64_t memtable_large_bytes(const struct memtable *table)
{
    return table->large;
}

// ---- in order -----------------------------------------------------------------------------------

static int order_compare(const void *left, const void *right)
{
    const struct memtable_order *a = left;
    const struct memtable_order *b = right;

    if (a->front != b->front)
        return a->front < b->front ? -1 : 1;
    return tree_key_compare(a->entry->tree_key, b->entry->tree_key);
}

// One pass of a radix sort: from `order` to `to` by one byte of the fronts.
static void order_pass(const struct memtable_order *order, struct memtable_order *to, size_t count,
                       unsigned shift)
{
    size_t places[256] = {0};
    size_t place = 0;

    for (size_t i = 0; i < count; i++)
        places[order[i].front >> shift & 0xff] += 1;
    for (size_t byte = 0; byte < 256; byte++) {
        size_t here = places[byte];

        places[byte] = place;
        place += here;
    }
    for (size_t i = 0; i < count; i++)
        to[places[order[i].front >> shift & 0xff]++] = order[i];
}

static bool fronts_ascend(const struct memtable_order *order, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        if (order[i - 1].front > order[i].front)
            return false;
    }
    return true;
}

// Keys are hashes: a radix sort by their fronts takes a few milliseconds for a full table, where
// comparing takes tens. It sorts by the 32 bits from `shift` on. The upper ones leave few ties.
static void fronts_sort(struct memtable_order *order, size_t count, unsigned shift)
{
    struct memtable_order *copy;

    if (count < MEMTABLE_RADIX_MIN) {
        if (count)
            qsort(order, count, sizeof *order, order_compare);
        return;
    }
    if (fronts_ascend(order, count))
        return;
    copy = memory_grow(NULL, count * sizeof *copy);
    for (unsigned at = shift; at < shift + 32; at += 16) {
        order_pass(order, copy, count, at);
        order_pass(copy, order, count, at + 8);
    }
    free(copy);
    for (size_t i = 0, end; shift && i < count; i = end) {
        for (end = i + 1; end < count && !((order[end].front ^ order[i].front) >> shift); end++)
            ;
        if (!fronts_ascend(&order[i], end - i))
            fronts_sort(&order[i], end - i, 0);
    }
}

// The records of a group have equal fronts, so the second halves of their keys stand in for those.
static void group_sort(struct memtable_order *order, size_t count)
{
    uint64_t front = order->front;

    for (size_t i = 0; i < count; i++)
        order[i].front = bytes_u64_big(order[i].entry->tree_key + sizeof front);
    fronts_sort(order, count, 32);
    for (size_t i = 0; i < count; i++)
        order[i].front = front;
}

void memtable_sort(struct memtable_order *order, size_t count)
{
    fronts_sort(order, count, 32);
    for (size_t i = 0, end; count >= MEMTABLE_RADIX_MIN && i < count; i = end) {
        for (end = i + 1; end < count && order[end].front == order[i].front; end++)
            ;
        if (end - i > 1)
            group_sort(&order[i], end - i);
    }
}

void memtable_expect_next(const struct memtable_order *order, size_t count)
{
    enum { AHEAD = 4 };

    if (count <= 2 * AHEAD)
        return;
    expect_bytes(order[2 * AHEAD].entry, sizeof(struct memtable_entry));
    memtable_expect_record(order[AHEAD].entry);
}

size_t memtable_list(const struct memtable *table, struct memtable_order *out)
{
    if (table->count)
        memcpy(out, table->order, table->count * sizeof *out);
    return table->count;
}

// How many entries of a sorted run are not greater than `bound`.
static size_t order_rank(const struct memtable_order *order, size_t count,
                         const struct memtable_order *bound)
{
    size_t low = 0;

    while (low < count) {
        size_t middle = low + (count - low) / 2;

        if (order_compare(&order[middle], bound) > 0)
            count = middle;
        else
            low = middle + 1;
    }
    return low;
}

// Merges two adjacent sorted runs from the back, so that only the second needs a copy. Comparing
// the keys of one group touches their entries, so the parts that do not overlap move as blocks.
static void order_merge(struct memtable_order *order, size_t first, size_t second)
{
    struct memtable_order *copy;
    size_t at;

    if (first == 0 || order_compare(&order[first - 1], &order[first]) < 0)
        return;
    copy = memory_grow(NULL, second * sizeof *copy);
    memcpy(copy, order + first, second * sizeof *copy);
    at = order_rank(order, first, &copy[second - 1]);
    memmove(order + at + second, order + at, (first - at) * sizeof *order);
    first = at;
    at += second;
    while (second > 0) {
        if (first > 0 && order_compare(&order[first - 1], &copy[second - 1]) > 0)
            order[--at] = order[--first];
        else
            order[--at] = copy[--second];
    }
    free(copy);
}

static size_t run_begin(const struct memtable *table, int run)
{
    return run ? table->ends[run - 1] : 0;
}

static void order_settle(struct memtable *table)
{
    static const size_t after_max[MEMTABLE_RUNS] = {8192, 256, 8}; // entries after each run

    for (int run = MEMTABLE_RUNS - 1; run >= 0; run--) {
        size_t begin = run_begin(table, run), end = table->ends[run];

        if (table->count - end <= after_max[run])
            return;
        if (run == MEMTABLE_RUNS - 1)
            memtable_sort(table->order + end, table->count - end);
        order_merge(table->order + begin, end - begin, table->count - end);
        table->ends[run] = table->count;
    }
}

// `front` is that of `from`: mostly no entry is touched.
static bool is_before(const struct memtable_order *order, uint64_t front, const uint8_t *from)
{
    return order->front != front ? order->front < front
                                 : bytes_u64_big(order->entry->tree_key + sizeof front) <
                                       bytes_u64_big(from + sizeof front);
}

// Returns the first entry of a run that is not before `from`, or NULL. A walk finds it at the hint
// or just after it.
static const struct memtable_order *run_seek(struct memtable *table, int run, const uint8_t *from)
{
    uint64_t front = bytes_u64_big(from);
    size_t low = run_begin(table, run), high = table->ends[run];

    for (size_t step = 0, at = table->hints[run] - 1; step < 3; step++, at++) {
        if (at < low || at >= high)
            continue;
        if (is_before(&table->order[at], front, from))
            low = at + 1;
        else
            high = at;
    }
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (is_before(&table->order[middle], front, from))
            low = middle + 1;
        else
            high = middle;
    }
    if (low == table->hints[run] + 1)
        memtable_expect_next(&table->order[low], table->ends[run] - low);
    table->hints[run] = low;
    return low < table->ends[run] ? &table->order[low] : NULL;
}

// Either may be NULL.
static const struct memtable_order *order_least(const struct memtable_order *a,
                                                const struct memtable_order *b)
{
    return !a || (b && order_compare(b, a) < 0) ? b : a;
}

struct memtable_entry *memtable_next(struct memtable *table, const struct key_range *range)
{
    uint64_t front = bytes_u64_big(range->first);
    const struct memtable_order *best = NULL;

    order_settle(table);
    for (int run = 0; run < MEMTABLE_RUNS; run++) {
        if (run_begin(table, run) < table->ends[run])
            best = order_least(best, run_seek(table, run, range->first));
    }
    for (size_t i = table->ends[MEMTABLE_RUNS - 1]; i < table->count; i++) {
        if (!is_before(&table->order[i], front, range->first))
            best = order_least(best, &table->order[i]);
    }
    if (!best || best->front > bytes_u64_big(range->last)) // avoids a cache miss on the entry
        return NULL;
    return range_has(range, best->entry->tree_key) ? best->entry : NULL;
}
