// SPDX-License-Identifier: Apache-2.0
// Entries live in one array and are linked by indices: by dot and by key in two hash tables, and by
// age in a list.
//
//     oldest -> ... -> [unsaved] -> ... -> newest
//    saved in the tree | one by one
//
// In a healthy cluster entries go within a second or so, when all owners have them. So those that
// a checkpoint meets are mostly about to go: it writes the newest into one record, the tail, which
// the next checkpoint replaces, and only what has grown old gets a record of its own.
//
// Only anti-entropy asks by key, so the newest entries, from `unkeyed` on, enter that table later.
//
// Notes enter the list shard by shard, so among them age is kept within a shard only. They are an
// eighth of the budget at most: a log that has to evict has none.
#include "node/store/memory/dot_log.h"

#include "base/array.h"
#include "base/check.h"
#include "base/expect.h"
#include "base/rng.h"

#include <assert.h>
#include <stdlib.h>

enum {
    DOT_LOG_SLOTS_MIN = 1024,
    DOT_LOG_GROWTH = 8,
    DOT_LOG_COUNT_MAX = 1 << 28,
    DOT_ENTRY_COST = sizeof(struct dot_entry) + 2 * sizeof(uint32_t),
    NOTES_SHARE = 8,       // of the budget, up to which dots are noted
    NOTES_MAX = 1024,      // of one shard: they are looked through whenever some go
    UNKEYED_MAX = 1 << 17, // linking them takes a few milliseconds
};

struct note {
    struct dot dot;
    uint8_t tree_key[TREE_KEY_SIZE];
};

static struct dot_log log_empty(uint32_t slots)
{
    return (struct dot_log){.slots = slots,
                            .dots = memory_new(slots * sizeof(uint32_t)),
                            .keys = memory_new(slots * sizeof(uint32_t))};
}

void dot_log_init(struct dot_log *log, uint64_t budget_bytes)
{
    uint64_t count = budget_bytes / DOT_ENTRY_COST;

    *log = log_empty(DOT_LOG_SLOTS_MIN);
    log->count_max = count < DOT_LOG_COUNT_MAX ? (uint32_t)count : DOT_LOG_COUNT_MAX;
}

uint64_t dot_log_memory(const struct dot_log *log)
{
    uint64_t bytes = log->used * sizeof *log->entries + 2 * sizeof *log->dots * log->slots;

    for (uint32_t shard = 0; shard < log->shards; shard++)
        bytes += log->notes[shard].capacity;
    return bytes + log->gone.capacity;
}

void dot_log_done(struct dot_log *log)
{
    for (uint32_t shard = 0; shard < log->shards; shard++)
        buffer_done(&log->notes[shard]);
    free(log->notes);
    free(log->entries);
    free(log->dots);
    free(log->keys);
    buffer_done(&log->gone);
    clock_done(&log->scratch);
    *log = (struct dot_log){0};
}

// ---- the index ----------------------------------------------------------------------------------

// Dots of one life in one shard come one after the other, and so they stand in the table: most are
// met in the line of memory that the one before was in.
static uint32_t dot_slot(const struct dot_log *log, uint32_t shard, struct dot dot)
{
    return (uint32_t)(rng_mix(dot.actor ^ rng_mix(shard)) + dot.counter) & (log->slots - 1);
}

static uint32_t key_slot(const struct dot_log *log, const uint8_t *tree_key)
{
    return (uint32_t)rng_mix(bytes_u64(tree_key) ^ bytes_u64(tree_key + 8)) & (log->slots - 1);
}

static struct dot_entry *entry_at(const struct dot_log *log, uint32_t index)
{
    return index ? &log->entries[index - 1] : NULL;
}

static uint32_t index_of(const struct dot_log *log, const struct dot_entry *entry)
{
    return (uint32_t)(entry - log->entries) + 1;
}

static void dot_link(struct dot_log *log, struct dot_entry *entry)
{
    uint32_t *dot = &log->dots[dot_slot(log, entry->shard, entry->dot)];

    entry->by_dot = *dot;
    *dot = index_of(log, entry);
}

static void key_link(struct dot_log *log, struct dot_entry *entry)
{
    uint32_t *key = &log->keys[key_slot(log, entry->tree_key)];

    entry->by_key = *key;
    entry->by_key_back = 0;
    if (*key)
        entry_at(log, *key)->by_key_back = index_of(log, entry);
    *key = index_of(log, entry);
}

// Links the oldest unkeyed entries by key, until at most `left` remain.
static void keys_catch_up(struct dot_log *log, uint32_t left)
{
    for (; log->unkeyed_count > left; log->unkeyed_count--) {
        struct dot_entry *entry = entry_at(log, log->unkeyed);

        key_link(log, entry);
        entry->keyed = true;
        log->unkeyed = entry->newer;
    }
}

// In few large steps: each one stops the loop while all entries are linked anew.
static void chains_grow(struct dot_log *log)
{
    log->slots *= DOT_LOG_GROWTH;
    free(log->dots);
    free(log->keys);
    log->dots = memory_new(log->slots * sizeof *log->dots);
    log->keys = memory_new(log->slots * sizeof *log->keys);
    for (uint32_t at = log->oldest; at; at = entry_at(log, at)->newer) {
        dot_link(log, entry_at(log, at));
        if (entry_at(log, at)->keyed)
            key_link(log, entry_at(log, at));
    }
}

static struct dot_entry *entry_take(struct dot_log *log)
{
    struct dot_entry *entry = entry_at(log, log->free);

    if (entry) {
        log->free = entry->by_dot;
        expect_bytes(entry_at(log, log->free), sizeof *entry);
        return entry;
    }
    array_reserve(log->entries, log->used, log->capacity, DOT_LOG_SLOTS_MIN);
    return &log->entries[log->used++];
}

static const struct dot_entry *entry_find(const struct dot_log *log, uint32_t shard, struct dot dot)
{
    const struct dot_entry *entry = entry_at(log, log->dots[dot_slot(log, shard, dot)]);

    while (entry && (entry->shard != shard || dot_compare(entry->dot, dot)))
        entry = entry_at(log, entry->by_dot);
    return entry;
}

static void entry_add(struct dot_log *log, uint32_t shard, struct dot dot,
                      const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct dot_entry *entry;
    uint32_t index;

    if (log->count - log->noted >= 2 * (uint64_t)log->slots)
        chains_grow(log);
    entry = entry_take(log);
    index = index_of(log, entry);
    *entry = (struct dot_entry){.dot = dot, .shard = shard, .older = log->newest};
    memcpy(entry->tree_key, tree_key, TREE_KEY_SIZE);
    if (log->newest)
        entry_at(log, log->newest)->newer = index;
    else
        log->oldest = index;
    log->newest = index;
    if (!log->unsaved)
        log->unsaved = index;
    if (!log->unkeyed)
        log->unkeyed = index;
    dot_link(log, entry);
    log->count += 1;
    log->unkeyed_count += 1;
    keys_catch_up(log, UNKEYED_MAX);
}

const struct dot_entry *dot_log_of_key(struct dot_log *log, const uint8_t tree_key[TREE_KEY_SIZE],
                                       const struct dot_entry *after)
{
    const struct dot_entry *entry;

    keys_catch_up(log, 0);
    entry = entry_at(log, after ? after->by_key : log->keys[key_slot(log, tree_key)]);
    while (entry && memcmp(entry->tree_key, tree_key, TREE_KEY_SIZE) != 0)
        entry = entry_at(log, entry->by_key);
    return entry;
}

static void chains_unlink(struct dot_log *log, struct dot_entry *entry)
{
    uint32_t index = index_of(log, entry);
    uint32_t *dot = &log->dots[dot_slot(log, entry->shard, entry->dot)];

    while (*dot != index)
        dot = &entry_at(log, *dot)->by_dot;
    *dot = entry->by_dot;
    if (!entry->keyed) {
        log->unkeyed_count -= 1;
        return;
    }
    if (entry->by_key)
        entry_at(log, entry->by_key)->by_key_back = entry->by_key_back;
    if (entry->by_key_back)
        entry_at(log, entry->by_key_back)->by_key = entry->by_key;
    else
        log->keys[key_slot(log, entry->tree_key)] = entry->by_key;
}

static void age_unlink(struct dot_log *log, struct dot_entry *entry)
{
    if (log->kept == index_of(log, entry))
        log->kept = entry->older;
    if (log->unsaved == index_of(log, entry))
        log->unsaved = entry->newer;
    if (log->unkeyed == index_of(log, entry))
        log->unkeyed = entry->newer;
    if (entry->older)
        entry_at(log, entry->older)->newer = entry->newer;
    else
        log->oldest = entry->newer;
    if (entry->newer)
        entry_at(log, entry->newer)->older = entry->older;
    else
        log->newest = entry->older;
}

// Its record in the tree is to be removed.
static void gone_note(struct dot_log *log, const struct dot_entry *entry)
{
    dot_key(entry->shard, entry->dot, buffer_reserve(&log->gone, DOT_KEY_SIZE));
    log->gone.size += DOT_KEY_SIZE;
}

bool dot_log_remove(struct dot_log *log, uint32_t shard, struct dot dot)
{
    const struct dot_entry *found = entry_find(log, shard, dot);
    struct dot_entry *entry;

    if (!found)
        return false;
    entry = entry_at(log, index_of(log, found));
    if (entry->saved) {
        log->saved -= 1;
        gone_note(log, entry);
    }
    chains_unlink(log, entry);
    age_unlink(log, entry);
    entry->by_dot = log->free;
    log->free = index_of(log, entry);
    log->count -= 1;
    return true;
}

// The entries are far apart: some of them are fetched at one time.
static void entries_expect(const struct dot_log *log, uint32_t shard, struct dot first,
                           uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        struct dot dot = {first.actor, first.counter + i};

        expect_bytes(entry_at(log, log->dots[dot_slot(log, shard, dot)]), sizeof(struct dot_entry));
    }
}

// Returns how many of them the index had.
static uint64_t run_remove(struct dot_log *log, uint32_t shard, const struct run *run)
{
    enum { SOME = 16 };
    uint64_t count = run->last - run->first + 1;
    uint64_t removed = 0;

    for (uint64_t i = 0; i < count; i++) {
        struct dot dot = {run->actor, run->first + i};

        if (i % SOME == 0)
            entries_expect(log, shard, dot, count - i < SOME ? count - i : SOME);
        removed += dot_log_remove(log, shard, dot);
    }
    return removed;
}

// ---- notes, and both ----------------------------------------------------------------------------

static uint32_t notes_count(const struct dot_log *log, uint32_t shard)
{
    return shard < log->shards ? (uint32_t)(log->notes[shard].size / sizeof(struct note)) : 0;
}

static struct note *note_at(const struct dot_log *log, uint32_t shard, uint32_t index)
{
    return (struct note *)(void *)log->notes[shard].data + index;
}

// Only so many of the first ones stay.
static void notes_cut(struct dot_log *log, uint32_t shard, uint32_t count)
{
    uint32_t gone = notes_count(log, shard) - count;

    if (!gone)
        return;
    log->count -= gone;
    log->noted -= gone;
    log->notes[shard].size = count * sizeof(struct note);
    if (!count)
        buffer_done(&log->notes[shard]);
}

void dot_log_index(struct dot_log *log, uint32_t shard)
{
    uint32_t count = notes_count(log, shard);

    for (uint32_t i = 0; i < count; i++)
        entry_add(log, shard, note_at(log, shard, i)->dot, note_at(log, shard, i)->tree_key);
    notes_cut(log, shard, 0);
}

void dot_log_index_all(struct dot_log *log)
{
    for (uint32_t shard = 0; log->noted; shard++)
        dot_log_index(log, shard);
}

void dot_log_expect(const struct dot_log *log, uint32_t shard)
{
    if (notes_count(log, shard))
        expect_bytes(note_at(log, shard, notes_count(log, shard)), sizeof(struct note));
}

const uint8_t *dot_log_find(const struct dot_log *log, uint32_t shard, struct dot dot)
{
    const struct dot_entry *entry = entry_find(log, shard, dot);

    for (uint32_t i = 0; !entry && i < notes_count(log, shard); i++) {
        if (dot_compare(note_at(log, shard, i)->dot, dot) == 0)
            return note_at(log, shard, i)->tree_key;
    }
    return entry ? entry->tree_key : NULL;
}

void dot_log_add(struct dot_log *log, uint32_t shard, struct dot dot,
                 const uint8_t tree_key[TREE_KEY_SIZE])
{
    check_slow(!dot_log_find(log, shard, dot));
    dot_log_index_all(log);
    entry_add(log, shard, dot, tree_key);
}

static struct buffer *notes_of(struct dot_log *log, uint32_t shard)
{
    if (shard >= log->shards) {
        log->notes = memory_grow(log->notes, (2 * shard + 1) * sizeof *log->notes);
        while (log->shards < 2 * shard + 1)
            log->notes[log->shards++] = (struct buffer){0};
    }
    return &log->notes[shard];
}

void dot_log_note(struct dot_log *log, uint32_t shard, struct dot dot,
                  const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct note note = {.dot = dot};

    if (log->count >= log->count_max / NOTES_SHARE) {
        dot_log_add(log, shard, dot, tree_key);
        return;
    }
    check_slow(!dot_log_find(log, shard, dot));
    if (notes_count(log, shard) == NOTES_MAX)
        dot_log_index(log, shard);
    memcpy(note.tree_key, tree_key, TREE_KEY_SIZE);
    buffer_add(notes_of(log, shard), &note, sizeof note);
    log->noted += 1;
    log->count += 1;
}

// Returns how many of them were noted.
static uint32_t notes_remove(struct dot_log *log, uint32_t shard, const struct clock *dots)
{
    uint32_t count = notes_count(log, shard);
    uint32_t left = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (!clock_contains(dots, note_at(log, shard, i)->dot))
            *note_at(log, shard, left++) = *note_at(log, shard, i);
    }
    notes_cut(log, shard, left);
    return count - left;
}

void dot_log_remove_all(struct dot_log *log, uint32_t shard, const struct clock *dots)
{
    uint64_t left = clock_size(dots);

    if (left)
        left -= notes_remove(log, shard, dots);
    for (uint32_t i = 0; i < dots->count && left; i++)
        left -= run_remove(log, shard, &dots->runs[i]);
    check(left == 0);
}

// ---- doubling -----------------------------------------------------------------------------------

enum {
    GROUPS_BITS = 8, // of keys with dots, in each half
    VOID_BITS = 24   // of a tree key: all behind them are 0 in a void one
};

static_assert(SHARDS_MAX <= 1 << (VOID_BITS - GROUPS_BITS), "void keys of all shards are known");

// Where the other half notes the dot: under the key at the same place in it, cut short, so that
// those of neighbours are sent together.
static void void_key(const uint8_t *tree_key, uint32_t shards, uint8_t out[TREE_KEY_SIZE])
{
    uint32_t half = (uint32_t)__builtin_ctz(shards) - 1; // the bit in which the two differ
    uint64_t front = bytes_u64_big(tree_key) ^ UINT64_C(1) << (63 - half);

    memset(out, 0, TREE_KEY_SIZE);
    bytes_put_u64_big(out, front & ~(UINT64_MAX >> (half + 1 + GROUPS_BITS)));
}

bool dot_log_is_void(const uint8_t tree_key[TREE_KEY_SIZE])
{
    return !(bytes_u64_big(tree_key) << VOID_BITS) && !bytes_u64_big(tree_key + 8);
}

static void entry_double(struct dot_log *log, const struct dot_entry *entry, uint32_t shards)
{
    uint8_t other[TREE_KEY_SIZE];

    void_key(entry->tree_key, shards, other);
    dot_log_add(log, key_tree_shard(entry->tree_key, shards), entry->dot, entry->tree_key);
    dot_log_add(log, key_tree_shard(other, shards), entry->dot, other);
}

// All is put in anew, in the same order, and saved anew.
void dot_log_double(struct dot_log *log, uint32_t shards)
{
    struct dot_log old;

    dot_log_index_all(log);
    old = *log;
    *log = log_empty(old.slots);
    log->count_max = old.count_max;
    log->gone = old.gone;
    log->scratch = old.scratch;
    for (uint32_t at = old.oldest; at; at = entry_at(&old, at)->newer) {
        const struct dot_entry *entry = entry_at(&old, at);

        if (entry->saved)
            gone_note(log, entry);
        entry_double(log, entry, shards);
    }
    free(old.notes);
    free(old.entries);
    free(old.dots);
    free(old.keys);
}

// ---- the budget ---------------------------------------------------------------------------------

const struct dot_entry *dot_log_over(const struct dot_log *log)
{
    const struct dot_entry *kept = entry_at(log, log->kept);

    check(log->count <= log->count_max || !log->noted);
    return log->count > log->count_max ? entry_at(log, kept ? kept->newer : log->oldest) : NULL;
}

void dot_log_keep(struct dot_log *log, const struct dot_entry *entry)
{
    log->kept = index_of(log, entry);
}

void dot_log_keep_none(struct dot_log *log)
{
    log->kept = 0;
}

const struct dot_entry *dot_log_unsaved(const struct dot_log *log, const struct dot_entry *after)
{
    return entry_at(log, after ? after->newer : log->unsaved);
}

void dot_log_saved(struct dot_log *log, uint32_t count)
{
    for (; count > 0 && log->unsaved; count--) {
        struct dot_entry *entry = entry_at(log, log->unsaved);

        entry->saved = true;
        log->saved += 1;
        log->unsaved = entry->newer;
    }
}

void dot_key(uint32_t shard, struct dot dot, uint8_t out[DOT_KEY_SIZE])
{
    bytes_put_u32_big(out, shard);
    bytes_put_u64_big(out + 4, dot.actor);
    bytes_put_u64_big(out + 12, dot.counter);
}
