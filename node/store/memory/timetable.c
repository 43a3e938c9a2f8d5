// SPDX-License-Identifier: Apache-2.0
// An empty cell holds 0, which is the deadline "never" here as in a version.
//
// A large store has millions of cells. Each array is therefore followed by the lowest bound
// of every group of GROUP_CELLS, and searches skip the groups that are not due.
#include "node/store/memory/timetable.h"

#include "base/check.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"

#include <stdlib.h>

enum { GROUP_CELLS = 32 };

static size_t cell_count(const struct timetable *timetable)
{
    return (size_t)1 << timetable->bits;
}

// The index of the bound of a cell's group.
static size_t group_of(const struct timetable *timetable, size_t cell)
{
    return cell_count(timetable) + cell / GROUP_CELLS;
}

static size_t cell_of(const struct timetable *timetable, const uint8_t *tree_key)
{
    if (!timetable->bits)
        return 0;
    return (bytes_u64_big(tree_key) >> (64 - timetable->prefix_bits)) & (cell_count(timetable) - 1);
}

static void bound_lower(uint64_t *bound_ms, uint64_t deadline_ms)
{
    if (deadline_ms && deadline_outlasts(*bound_ms, deadline_ms))
        *bound_ms = deadline_ms;
}

void timetable_done(struct timetable *timetable)
{
    timetable_reset(timetable, 1, 0);
    *timetable = (struct timetable){0};
}

void timetable_reset(struct timetable *timetable, uint32_t shards, uint8_t bits)
{
    for (enum expiry_kind kind = 0; kind < EXPIRY_KINDS; kind++) {
        free(timetable->cells[kind]);
        timetable->cells[kind] = NULL;
        timetable->earliest_ms[kind] = timetable_earliest_ms(timetable, kind);
        timetable->latest_ms[kind] = 0;
        expiry_queue_done(&timetable->queues[kind]);
    }
    free(timetable->retained_by_cell);
    timetable->retained_by_cell = NULL;
    timetable->retained = 0;
    timetable->bits = bits;
    timetable->prefix_bits = (uint8_t)(__builtin_ctz(shards) + bits);
    check(timetable->prefix_bits < 64);
}

void timetable_add(struct timetable *timetable, const uint8_t tree_key[TREE_KEY_SIZE],
                   enum expiry_kind kind, uint64_t deadline_ms)
{
    size_t cell = cell_of(timetable, tree_key);

    if (!deadline_ms)
        return;
    if (!timetable->cells[kind])
        timetable->cells[kind] =
            memory_new((group_of(timetable, cell_count(timetable)) + 1) * sizeof(uint64_t));
    bound_lower(&timetable->cells[kind][cell], deadline_ms);
    bound_lower(&timetable->cells[kind][group_of(timetable, cell)], deadline_ms);
    bound_lower(&timetable->earliest_ms[kind], deadline_ms);
    if (deadline_ms > timetable->latest_ms[kind])
        timetable->latest_ms[kind] = deadline_ms;
}

void timetable_count_retained(struct timetable *timetable, const uint8_t tree_key[TREE_KEY_SIZE])
{
    if (!timetable->retained_by_cell)
        timetable->retained_by_cell = memory_new(cell_count(timetable) * sizeof(uint32_t));
    timetable->retained_by_cell[cell_of(timetable, tree_key)] += 1;
    timetable->retained += 1;
}

static enum expiry_kind kind_of(const struct key *key, const struct version *version)
{
    if (version_is_reset(version))
        return EXPIRY_RESET;
    if (!bucket_class_of(key->bucket)->is_lockable)
        return EXPIRY_PLAIN;
    return record_is_member(key->bucket, key->key) || record_is_lifetime(key->bucket, key->key)
               ? EXPIRY_REAPED
               : EXPIRY_RENEWABLE;
}

// The other kinds are deleted by a leader, in batches of adjacent records.
static bool is_queued(enum expiry_kind kind)
{
    return kind == EXPIRY_PLAIN || kind == EXPIRY_RENEWABLE;
}

static uint64_t deadline_at(const struct object *object, uint32_t i)
{
    return version_deadline(object, &object->versions[i]) & ~EXPIRES_LIFETIME;
}

static bool has_deadline(const struct object *object, uint32_t i, uint64_t deadline_ms)
{
    return !version_is_reset(&object->versions[i]) && deadline_at(object, i) == deadline_ms;
}

// A write that keeps a deadline, such as INCR, needs no second entry. The sweep has cleared the old
// deadlines when it changes a record, but it always lowers the number of versions.
static bool is_repeated(const struct object *old, const struct object *object, uint32_t i,
                        uint64_t deadline_ms)
{
    return (i && has_deadline(object, i - 1, deadline_ms)) ||
           (old && old->count == object->count && has_deadline(old, i, deadline_ms));
}

// An overwritten string was probably counted if its deadline is among those of the retained ones.
static void retained_discount(struct timetable *timetable, const struct key *key,
                              const struct object *old)
{
    uint64_t deadline_ms = deadline_at(old, 0);
    uint8_t tree_key[TREE_KEY_SIZE];
    size_t cell;

    key_tree(key, tree_key);
    cell = cell_of(timetable, tree_key);
    if (timetable->retained_by_cell[cell] && kind_of(key, old->versions) == EXPIRY_RENEWABLE &&
        deadline_ms >= timetable->cells[EXPIRY_RETAINED][cell] &&
        deadline_ms <= timetable->latest_ms[EXPIRY_RETAINED]) {
        timetable->retained_by_cell[cell] -= 1;
        timetable->retained -= 1;
    }
}

bool timetable_add_object(struct timetable *timetable, const struct key *key,
                          const struct object *old, const struct object *object,
                          struct expiry_budget *budget)
{
    bool may_expire = false;

    if (timetable->retained && old && old->count && object->count)
        retained_discount(timetable, key, old);
    for (uint32_t i = 0; i < object->count; i++) {
        struct expiry_entry entry = {.deadline_ms = deadline_at(object, i)};
        enum expiry_kind kind = kind_of(key, &object->versions[i]);

        may_expire |= entry.deadline_ms || !is_queued(kind);
        if (!entry.deadline_ms ||
            (is_queued(kind) && is_repeated(old, object, i, entry.deadline_ms)))
            continue;
        key_tree(key, entry.tree_key);
        if (!is_queued(kind) || !expiry_queue_push(&timetable->queues[kind], entry, budget))
            timetable_add(timetable, entry.tree_key, kind, entry.deadline_ms);
    }
    return may_expire;
}

// If queued keys were added too, a cell would stay in use long after an overflow has ended.
void timetable_keep_object(struct timetable *timetable, const struct key *key,
                           const struct object *object, uint64_t due_ms)
{
    uint8_t tree_key[TREE_KEY_SIZE];

    key_tree(key, tree_key);
    for (uint32_t i = 0; i < object->count; i++) {
        enum expiry_kind kind = kind_of(key, &object->versions[i]);
        uint64_t deadline_ms = deadline_at(object, i);

        if (!is_queued(kind) || deadline_ms <= due_ms || deadline_ms <= timetable->latest_ms[kind])
            timetable_add(timetable, tree_key, kind, deadline_ms);
    }
}

uint64_t timetable_queue_bytes(const struct timetable *timetable)
{
    return (timetable->queues[EXPIRY_PLAIN].capacity +
            timetable->queues[EXPIRY_RENEWABLE].capacity) *
           sizeof(struct expiry_entry);
}

uint64_t timetable_earliest_ms(const struct timetable *timetable, enum expiry_kind kind)
{
    uint64_t earliest_ms = timetable->earliest_ms[kind];

    bound_lower(&earliest_ms, expiry_queue_first_ms(&timetable->queues[kind]));
    return earliest_ms;
}

enum expiry_kind timetable_due_queue(const struct timetable *timetable,
                                     const uint64_t due_ms[EXPIRY_KINDS])
{
    enum expiry_kind kind = 0;

    while (kind < EXPIRY_KINDS &&
           deadline_outlasts(expiry_queue_first_ms(&timetable->queues[kind]), due_ms[kind]))
        kind += 1;
    return kind;
}

bool timetable_is_due(const struct timetable *timetable, const uint64_t due_ms[EXPIRY_KINDS])
{
    for (int kind = 0; kind < EXPIRY_KINDS; kind++) {
        if (!deadline_outlasts(timetable->earliest_ms[kind], due_ms[kind]))
            return true;
    }
    return false;
}

static inline bool cell_is_due(const struct timetable *timetable, size_t cell,
                               const uint64_t *due_ms)
{
    for (int kind = 0; kind < EXPIRY_KINDS; kind++) {
        if (timetable->cells[kind] &&
            !deadline_outlasts(timetable->cells[kind][cell], due_ms[kind]))
            return true;
    }
    return false;
}

bool timetable_next(const struct timetable *timetable, const uint8_t from[TREE_KEY_SIZE],
                    const uint64_t due_ms[EXPIRY_KINDS], struct key_range *out)
{
    uint64_t within = UINT64_MAX >> timetable->prefix_bits, start = bytes_u64_big(from) & ~within;
    size_t origin = cell_of(timetable, from), first = origin, last;

    while (first < cell_count(timetable)) {
        if (first % GROUP_CELLS == 0 && !cell_is_due(timetable, group_of(timetable, first), due_ms))
            first += GROUP_CELLS;
        else if (!cell_is_due(timetable, first, due_ms))
            first += 1;
        else
            break;
    }
    if (first >= cell_count(timetable))
        return false;
    last = first;
    while (last + 1 < cell_count(timetable) && cell_is_due(timetable, last + 1, due_ms))
        last += 1;
    memset(out->first, 0, TREE_KEY_SIZE);
    memset(out->last, 0xff, TREE_KEY_SIZE);
    bytes_put_u64_big(out->first, start + (first - origin) * (within + 1));
    bytes_put_u64_big(out->last, start + (last - origin) * (within + 1) + within);
    return true;
}

static uint64_t bounds_lowest(const uint64_t *bounds_ms, size_t count)
{
    uint64_t lowest_ms = 0;

    for (size_t i = 0; i < count; i++)
        bound_lower(&lowest_ms, bounds_ms[i]);
    return lowest_ms;
}

void timetable_clear(struct timetable *timetable, const struct key_range *run)
{
    size_t first = cell_of(timetable, run->first), last = cell_of(timetable, run->last);
    size_t size = cell_count(timetable) < GROUP_CELLS ? cell_count(timetable) : GROUP_CELLS;

    check(first <= last);
    for (size_t cell = first; timetable->retained && cell <= last; cell++) {
        timetable->retained -= timetable->retained_by_cell[cell];
        timetable->retained_by_cell[cell] = 0;
    }
    for (int kind = 0; kind < EXPIRY_KINDS; kind++) {
        uint64_t *cells = timetable->cells[kind];

        if (!cells)
            continue;
        memset(cells + first, 0, (last - first + 1) * sizeof *cells);
        for (size_t at = first - first % GROUP_CELLS; at <= last; at += GROUP_CELLS)
            cells[group_of(timetable, at)] = bounds_lowest(cells + at, size);
    }
}

void timetable_refresh(struct timetable *timetable)
{
    for (int kind = 0; kind < EXPIRY_KINDS; kind++) {
        const uint64_t *cells = timetable->cells[kind];
        size_t count = cell_count(timetable);

        timetable->earliest_ms[kind] =
            cells ? bounds_lowest(cells + count, count / GROUP_CELLS + 1) : 0;
    }
}
