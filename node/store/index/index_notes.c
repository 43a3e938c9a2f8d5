// SPDX-License-Identifier: Apache-2.0
#include "node/store/index/index_notes.h"

#include "base/array.h"
#include "base/check.h"
#include "base/expect.h"

#include <stdlib.h>

enum {
    STRETCH = 4096,            // sorting one takes some tenths of a millisecond
    JOINED_MAX = 16 * STRETCH, // merging up to it takes some milliseconds
    RADIX_MIN = 24,
    RADIX_DEPTH_MAX = 16,
    INSERTS_MAX = 64 // so many new notes are put into place one by one
};

// Each name follows its size, a u16.
struct removed_names {
    struct removed_names *older;
    size_t size;
    uint8_t bytes[4 * INDEX_NAME_MAX];
};

void index_notes_done(struct index_notes *notes)
{
    arena_done(&notes->arena);
    arena_done(&notes->scratch);
    free(notes->items);
    *notes = (struct index_notes){0};
}

// ---------------------------------------------------------------- sorting

static int note_order(const void *left, const void *right)
{
    const struct index_note *a = left;
    const struct index_note *b = right;

    if (a->front != b->front)
        return a->front < b->front ? -1 : 1;
    return slice_compare(a->name, b->name);
}

static uint64_t front_of(struct slice name, size_t at)
{
    uint8_t bytes[8] = {0};
    size_t left = name.size - at;

    if (left >= sizeof bytes)
        return bytes_u64_big(name.data + at);
    memcpy(bytes, name.data + at, left);
    return bytes_u64_big(bytes);
}

// Names of neighbours begin alike. Behind that a few bytes tell most of them apart, and comparing
// those is much cheaper than comparing names.
static void fronts_read(struct index_note *notes, size_t count)
{
    size_t common = count ? notes[0].name.size : 0;

    for (size_t i = 1; i < count; i++)
        common = index_name_common(slice_of(notes[0].name.data, common), notes[i].name);
    for (size_t i = 0; i < count; i++)
        notes[i].front = front_of(notes[i].name, common);
}

static uint64_t fronts_differing(const struct index_note *notes, size_t count)
{
    uint64_t bits = 0;

    for (size_t i = 1; i < count; i++)
        bits |= notes[i].front ^ notes[0].front;
    return bits;
}

static void insertion_sort(struct index_note *notes, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        struct index_note note = notes[i];
        size_t at = i;

        for (; at > 0 && note_order(&notes[at - 1], &note) > 0; at--)
            notes[at] = notes[at - 1];
        notes[at] = note;
    }
}

// Distributes the notes by the first byte in which their fronts differ, and then sorts each part.
// Notes with equal fronts get new ones. `spare` has room for all.
static void radix_sort(struct index_note *notes, struct index_note *spare, size_t count, int depth)
{
    uint32_t places[256 + 1];
    uint64_t differing = fronts_differing(notes, count);
    unsigned shift;

    if (!differing) {
        fronts_read(notes, count);
        differing = fronts_differing(notes, count);
    }
    if (count < RADIX_MIN) {
        insertion_sort(notes, count);
        return;
    }
    if (!differing || depth == RADIX_DEPTH_MAX) {
        qsort(notes, count, sizeof *notes, note_order);
        return;
    }
    shift = (63 - (unsigned)__builtin_clzll(differing)) / 8 * 8;
    memset(places, 0, sizeof places);
    for (size_t i = 0; i < count; i++)
        places[(notes[i].front >> shift & 0xff) + 1] += 1;
    for (size_t byte = 1; byte < 256; byte++)
        places[byte] += places[byte - 1];
    for (size_t i = 0; i < count; i++)
        spare[places[notes[i].front >> shift & 0xff]++] = notes[i];
    memcpy(notes, spare, count * sizeof *notes);
    for (size_t byte = 0, first = 0; first < count; first = places[byte++]) {
        if (places[byte] - first > 1)
            radix_sort(&notes[first], spare, places[byte] - first, depth + 1);
    }
}

static void notes_sort(struct index_note *notes, size_t count)
{
    struct index_note *spare = memory_grow(NULL, (count + 1) * sizeof *spare);

    check(count <= UINT32_MAX);
    fronts_read(notes, count);
    radix_sort(notes, spare, count, 0);
    free(spare);
}

// ---------------------------------------------------------------- noting

static void note_add(struct index_notes *notes, struct index_note note)
{
    array_reserve(notes->items, notes->count, notes->room, 256);
    notes->items[notes->count++] = note;
    if (notes->count % STRETCH == 0) {
        notes_sort(&notes->items[notes->count - STRETCH], STRETCH);
        notes->sorted = notes->count;
    }
}

void index_notes_add(struct index_notes *notes, const struct key *key, const uint8_t *tree_key,
                     struct memtable_entry *entry)
{
    struct slice names[INDEX_NAMES];
    size_t count = index_names_of(&notes->arena, key->bucket, key->key, tree_key, names);

    for (size_t i = 0; i < count; i++)
        note_add(notes, (struct index_note){.name = names[i], .entry = entry});
}

void index_notes_add_removal(struct index_notes *notes, const struct key *key,
                             const uint8_t *tree_key)
{
    struct slice names[INDEX_NAMES];
    size_t count = index_names_of(&notes->scratch, key->bucket, key->key, tree_key, names);

    for (const struct slice *name = names; name < names + count; name++) {
        struct removed_names *chunk = notes->removed;

        if (!chunk || chunk->size + 2 + name->size > sizeof chunk->bytes) {
            chunk = arena_alloc(&notes->arena, sizeof *chunk);
            chunk->older = notes->removed;
            chunk->size = 0;
            notes->removed = chunk;
        }
        bytes_put_u16(chunk->bytes + chunk->size, (uint16_t)name->size);
        memcpy(chunk->bytes + chunk->size + 2, name->data, name->size);
        chunk->size += 2 + name->size;
    }
    notes->removed_count += count;
    arena_reset(&notes->scratch);
}

struct slice index_notes_add_alias(struct index_notes *notes, struct slice bucket,
                                   struct slice alias, bool is_used)
{
    struct index_note note = {.name = index_name_of_alias(&notes->arena, bucket, alias),
                              .change = 2 * (notes->count + 1) + is_used};

    note_add(notes, note);
    notes->churn_bytes += is_used ? 0 : 2 * (sizeof note + note.name.size);
    return note.name;
}

void index_notes_add_stale(struct index_notes *notes, struct slice name)
{
    note_add(notes, (struct index_note){.name = arena_copy(&notes->arena, name)});
}

// ---------------------------------------------------------------- reading

size_t index_notes_stretches(const struct index_notes *notes)
{
    return (notes->count + STRETCH - 1) / STRETCH;
}

// How many notes sort before a name, or with `inclusive` up to it.
static size_t notes_rank(const struct index_note *notes, size_t count, struct slice name,
                         bool inclusive)
{
    size_t low = 0;
    size_t high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        // Each step would miss the processor's cache twice, so the next two steps are prefetched.
        for (size_t eighth = 1; high - low >= 8 && eighth < 8; eighth += 2)
            __builtin_prefetch(&notes[low + (high - low) * eighth / 8]);
        __builtin_prefetch(notes[(low + middle) / 2].name.data);
        if (middle + 1 < high)
            __builtin_prefetch(notes[(middle + 1 + high) / 2].name.data);
        if (slice_compare(notes[middle].name, name) < (int)inclusive)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void index_notes_settle(struct index_notes *notes)
{
    size_t first = notes->count - notes->count % STRETCH;

    if (notes->count - notes->sorted > INSERTS_MAX) {
        notes_sort(&notes->items[first], notes->count - first);
        notes->sorted = notes->count;
    }
    for (; notes->sorted < notes->count; notes->sorted++) {
        struct index_note note = notes->items[notes->sorted];
        size_t at =
            first + notes_rank(&notes->items[first], notes->sorted - first, note.name, true);

        memmove(&notes->items[at + 1], &notes->items[at], (notes->sorted - at) * sizeof note);
        notes->items[at] = note;
    }
}

// Merges the two sorted halves of some notes.
static void halves_merge(struct index_note *notes, size_t count)
{
    size_t half = count / 2;
    struct index_note *left =
        memcpy(memory_grow(NULL, half * sizeof *left), notes, half * sizeof *left);

    for (size_t at = 0, right = half, out = 0; at < half; out++) {
        bool is_right = right < count && slice_compare(notes[right].name, left[at].name) < 0;

        notes[out] = is_right ? notes[right++] : left[at++];
    }
    free(left);
}

// Joined stretches have the sizes of the binary digits of their total, up to JOINED_MAX.
void index_notes_join(struct index_notes *notes)
{
    if (notes->count - notes->joined < STRETCH)
        return;
    notes->joined += STRETCH;
    for (size_t size = 2 * STRETCH; size <= JOINED_MAX && notes->joined % size == 0; size *= 2)
        halves_merge(&notes->items[notes->joined - size], size);
}

static size_t stretch_size(const struct index_notes *notes, size_t first)
{
    size_t size = JOINED_MAX;

    while (size > STRETCH && first + size > notes->joined)
        size /= 2;
    return size < notes->count - first ? size : notes->count - first;
}

// Consecutive pages of one bucket find the same place in every stretch that has none of its names.
static size_t stretch_seek(const struct index_note *notes, size_t count, struct slice after,
                           uint32_t *hint)
{
    if (*hint > count || (*hint > 0 && slice_compare(notes[*hint - 1].name, after) > 0) ||
        (*hint < count && slice_compare(notes[*hint].name, after) <= 0))
        *hint = (uint32_t)notes_rank(notes, count, after, true);
    return *hint;
}

size_t index_notes_between(struct index_notes *notes, struct slice after, struct slice before,
                           bool reverse, struct index_stretch *out)
{
    size_t found = 0;

    check(notes->sorted == notes->count);
    for (size_t first = 0; first < notes->count; first += stretch_size(notes, first)) {
        const struct index_note *at = &notes->items[first];
        size_t count = stretch_size(notes, first);
        size_t hint = first / STRETCH % (sizeof notes->hints / sizeof *notes->hints);
        size_t passed = stretch_seek(at, count, after, &notes->hints[hint]);

        at += passed;
        count -= passed;
        if (count == 0 || (before.size && slice_compare(at->name, before) >= 0))
            continue;
        if (before.size && reverse)
            count = notes_rank(at, count, before, false);
        out[found++] = (struct index_stretch){at, at + count};
    }
    return found;
}

// ---------------------------------------------------------------- writing

// The same name may have been noted as stale, and come again.
static size_t name_write(const struct index_note *notes, size_t count, struct index_writer *writer)
{
    bool there = false;
    bool gone = false;
    size_t same = 0;

    for (; same < count && slice_equal(notes[same].name, notes->name); same++) {
        const struct memtable_entry *entry = notes[same].entry;

        there |= entry && entry->record;
        gone |= !entry || entry->beneath;
    }
    if (there || gone)
        index_writer_add(writer, notes->name, !there);
    return same;
}

// The last note decides. If the first one brought the alias into use, no run needs to lose it.
static size_t alias_write(const struct index_note *notes, size_t count, struct index_writer *writer)
{
    uintptr_t first = UINTPTR_MAX, last = 0;
    size_t same = 0;

    for (; same < count && slice_equal(notes[same].name, notes->name); same++) {
        first = notes[same].change < first ? notes[same].change : first;
        last = notes[same].change > last ? notes[same].change : last;
    }
    if (last & 1 || !(first & 1))
        index_writer_add(writer, notes->name, !(last & 1));
    return same;
}

static void removed_list(const struct removed_names *chunk, struct index_note *out)
{
    for (; chunk; chunk = chunk->older) {
        for (size_t at = 0; at < chunk->size; at += 2 + out++->name.size)
            *out = (struct index_note){
                .name = slice_of(chunk->bytes + at + 2, bytes_u16(chunk->bytes + at))};
    }
}

void index_notes_write(const struct index_notes *notes, struct index_writer *writer)
{
    enum { AHEAD = 8 };
    size_t count = index_notes_total(notes);
    struct index_note *sorted = memory_grow(NULL, (count + 1) * sizeof *sorted);

    if (notes->count > 0)
        memcpy(sorted, notes->items, notes->count * sizeof *sorted);
    removed_list(notes->removed, sorted + notes->count);
    notes_sort(sorted, count);
    for (size_t i = 0; i < count;) {
        if (i + AHEAD < count) {
            __builtin_prefetch(sorted[i + AHEAD].name.data);
            expect_bytes(sorted[i + AHEAD].entry, sizeof(struct memtable_entry));
        }
        i += (index_name_is_alias(sorted[i].name) ? alias_write : name_write)(&sorted[i], count - i,
                                                                              writer);
    }
    free(sorted);
}
