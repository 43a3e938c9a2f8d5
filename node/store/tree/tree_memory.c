// SPDX-License-Identifier: Apache-2.0
// Each table is one sorted array of records. A transaction gathers its changes, sorted as they
// come, and its commit merges them into the arrays in one pass. Values that a turn may still look
// at are kept until the turn ends.
#include "node/store/tree/tree_memory.h"

#include "base/buffer.h"
#include "base/check.h"
#include "base/err.h"
#include "node/store/common/faults.h"

#include <stdlib.h>

struct tree_record {
    struct tree_record *next; // of the ones to free
    size_t key_size;
    size_t value_size;
    bool removed;    // a change: not a value but its end
    bool hidden;     // is there, and is not found; a change: finds also such
    uint8_t bytes[]; // key, value
};

struct tree_array {
    struct tree_record **records;
    size_t count;
    size_t capacity;
};

struct tree_memory {
    struct tree tree;
    bool eager;
    struct tree_array tables[TREE_TABLES];
    struct tree_array changes[TREE_TABLES];
    uint64_t changed;        // bytes of all that were added to them
    struct tree_record *old; // freed when the turn ends
    struct tree_job *waiting;
    struct tree_job *done;
    uint64_t bytes;
    uint64_t file;   // most bytes that there were: a file does not shrink
    uint64_t *room;  // on the disk, for more than that
    uint64_t plenty; // the same when nobody limits it
    uint64_t limit;
    uint64_t copied;      // by the current compaction
    struct faults faults; // of commits
};

static struct tree_memory *memory_of(struct tree *tree)
{
    return (struct tree_memory *)tree;
}

static struct slice key_of(const struct tree_record *record)
{
    return slice_of(record->bytes, record->key_size);
}

static struct slice value_of(const struct tree_record *record)
{
    return slice_of(record->bytes + record->key_size, record->value_size);
}

// The first record whose key is not less than `key` (`behind`: greater).
static size_t array_find(const struct tree_array *array, struct slice key, bool behind)
{
    size_t low = 0;
    size_t high = array->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = slice_compare(key_of(array->records[middle]), key);

        if (order < 0 || (order == 0 && behind))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

// The place of a key; NULL: it has no record.
static struct tree_record **record_find(const struct tree_array *array, struct slice key)
{
    size_t at = array_find(array, key, false);

    return at < array->count && slice_equal(key_of(array->records[at]), key) ? &array->records[at]
                                                                             : NULL;
}

static void array_reserve(struct tree_array *array, size_t count)
{
    size_t capacity = array->capacity ? array->capacity : 64;

    if (count <= array->capacity)
        return;
    while (capacity < count)
        capacity *= 2;
    array->records = memory_grow(array->records, capacity * sizeof(struct tree_record *));
    array->capacity = capacity;
}

static void record_retire(struct tree_memory *memory, struct tree_record *record)
{
    record->next = memory->old;
    memory->old = record;
}

static void memory_turn_end(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);

    while (memory->old) {
        struct tree_record *record = memory->old;

        memory->old = record->next;
        free(record);
    }
}

static int memory_get(struct tree *tree, enum tree_table table, struct slice key, struct slice *out)
{
    struct tree_record **found = record_find(&memory_of(tree)->tables[table], key);

    if (!found || (*found)->hidden)
        return ERR_NOT_FOUND;
    *out = value_of(*found);
    return 0;
}

static void memory_expect(struct tree *tree, uint8_t (*tree_keys)[TREE_KEY_SIZE], size_t count)
{
    (void)tree;
    (void)tree_keys;
    (void)count;
}

static int memory_next(struct tree *tree, enum tree_table table, struct slice after,
                       struct slice out[2])
{
    const struct tree_array *array = &memory_of(tree)->tables[table];
    size_t at = array_find(array, after, after.size > 0);

    while (at < array->count && array->records[at]->hidden)
        at += 1;
    if (at == array->count)
        return ERR_NOT_FOUND;
    out[0] = key_of(array->records[at]);
    out[1] = value_of(array->records[at]);
    return 0;
}

// The first record of a range, and the first behind it.
static size_t range_begin(const struct tree_array *array, const struct key_range *range)
{
    return array_find(array, slice_of(range->first, TREE_KEY_SIZE), false);
}

static size_t range_end(const struct tree_array *array, const struct key_range *range)
{
    return array_find(array, slice_of(range->last, TREE_KEY_SIZE), true);
}

// Of the records as the changes leave them.
static int keys_sum(const struct tree_array *array, const struct tree_array *changes,
                    const struct key_range *range, uint32_t keys_max, struct tree_sum *out)
{
    size_t at = range_begin(array, range), end = range_end(array, range);
    size_t change = range_begin(changes, range), changes_end = range_end(changes, range);
    struct tree_sum sum = {0};

    while (!sum.more && (at < end || change < changes_end)) {
        int order = change == changes_end ? -1 : 1;
        const struct tree_record *record;

        if (at < end && change < changes_end)
            order = slice_compare(key_of(array->records[at]), key_of(changes->records[change]));
        record = order < 0 ? array->records[at] : changes->records[change++];
        at += order <= 0;
        if (order < 0 ? record->hidden : record->removed)
            continue;
        if (key_of(record).size != TREE_KEY_SIZE)
            return ERR_DAMAGED;
        (void)tree_sum_add(&sum, key_of(record).data, keys_max);
    }
    *out = sum;
    return 0;
}

static int memory_sum(struct tree *tree, const struct key_range *range, uint32_t keys_max,
                      struct tree_sum *out)
{
    static const struct tree_array none;

    return keys_sum(&memory_of(tree)->tables[TREE_OBJECTS], &none, range, keys_max, out);
}

// ---------------------------------------------------------------- transactions

static int memory_begin(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);

    for (int table = 0; table < TREE_TABLES; table++)
        check(memory->changes[table].count == 0);
    memory->changed = 0;
    return 0;
}

static void change_add(struct tree_memory *memory, enum tree_table table,
                       struct tree_record *record)
{
    struct tree_array *changes = &memory->changes[table];
    struct tree_record **found = record_find(changes, key_of(record));
    size_t at;

    memory->changed += record->key_size + record->value_size;
    if (found) {
        free(*found);
        *found = record;
        return;
    }
    at = array_find(changes, key_of(record), false);
    array_reserve(changes, changes->count + 1);
    memmove(&changes->records[at + 1], &changes->records[at],
            (changes->count - at) * sizeof(struct tree_record *));
    changes->records[at] = record;
    changes->count += 1;
}

static struct tree_record *record_new(struct slice key, struct slice value)
{
    struct tree_record *record = memory_new(sizeof *record + key.size + value.size);

    record->key_size = key.size;
    record->value_size = value.size;
    memcpy(record->bytes, key.data, key.size);
    if (value.size)
        memcpy(record->bytes + key.size, value.data, value.size);
    return record;
}

static struct tree_record *record_copy(const struct tree_record *record)
{
    struct tree_record *copy = record_new(key_of(record), value_of(record));

    copy->hidden = record->hidden;
    return copy;
}

static int memory_put(struct tree *tree, enum tree_table table, struct slice key,
                      struct slice value)
{
    change_add(memory_of(tree), table, record_new(key, value));
    return 0;
}

static void removal_add(struct tree_memory *memory, enum tree_table table, struct slice key,
                        bool hidden)
{
    struct tree_record *record = record_new(key, (struct slice){0});

    record->removed = true;
    record->hidden = hidden;
    change_add(memory, table, record);
}

static int memory_remove(struct tree *tree, enum tree_table table, struct slice key)
{
    removal_add(memory_of(tree), table, key, false);
    return 0;
}

static int memory_remove_some(struct tree *tree, enum tree_table table,
                              const struct key_range *range, uint32_t max, uint32_t *out_removed)
{
    const struct tree_array *array = &memory_of(tree)->tables[table];
    size_t begin = range_begin(array, range);
    size_t count = range_end(array, range) - begin;

    *out_removed = count < max ? (uint32_t)count : max;
    for (size_t i = 0; i < *out_removed; i++)
        removal_add(memory_of(tree), table, key_of(array->records[begin + i]), true);
    return 0;
}

static void memory_abort(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);

    for (int table = 0; table < TREE_TABLES; table++) {
        for (size_t i = 0; i < memory->changes[table].count; i++)
            free(memory->changes[table].records[i]);
        memory->changes[table].count = 0;
    }
}

static uint64_t record_bytes(const struct tree_record *record)
{
    return record->key_size + record->value_size;
}

static bool change_misses(const struct tree_record *change, const struct tree_record *record)
{
    return change->removed && !change->hidden && record->hidden;
}

static void changes_merge(struct tree_memory *memory, struct tree_array *into,
                          struct tree_array *changes)
{
    struct tree_array merged = {0};
    size_t old = 0;

    if (changes->count == 0)
        return;
    array_reserve(&merged, into->count + changes->count);
    for (size_t i = 0; i < changes->count; i++) {
        struct tree_record *change = changes->records[i];

        while (old < into->count && slice_compare(key_of(into->records[old]), key_of(change)) < 0)
            merged.records[merged.count++] = into->records[old++];
        if (old < into->count && slice_equal(key_of(into->records[old]), key_of(change)) &&
            !change_misses(change, into->records[old])) {
            memory->bytes -= record_bytes(into->records[old]);
            record_retire(memory, into->records[old++]);
        }
        if (change->removed) {
            free(change);
            continue;
        }
        memory->bytes += record_bytes(change);
        merged.records[merged.count++] = change;
    }
    while (old < into->count)
        merged.records[merged.count++] = into->records[old++];
    free(into->records);
    *into = merged;
    changes->count = 0;
}

static uint64_t changes_bytes(const struct tree_memory *memory)
{
    uint64_t bytes = 0;

    for (int table = 0; table < TREE_TABLES; table++) {
        for (size_t i = 0; i < memory->changes[table].count; i++)
            bytes += record_bytes(memory->changes[table].records[i]);
    }
    return bytes;
}

static int memory_sum_next(struct tree *tree, const struct key_range *range, uint32_t keys_max,
                           struct tree_sum *out)
{
    return keys_sum(&memory_of(tree)->tables[TREE_OBJECTS], &memory_of(tree)->changes[TREE_OBJECTS],
                    range, keys_max, out);
}

static struct tree_count memory_count(struct tree *tree)
{
    const struct tree_array *objects = &memory_of(tree)->tables[TREE_OBJECTS];
    const struct tree_array *changes = &memory_of(tree)->changes[TREE_OBJECTS];
    struct tree_count count = {objects->count, objects->count};

    for (size_t i = 0; i < changes->count; i++) {
        const struct tree_record *change = changes->records[i];
        struct tree_record **old = record_find(objects, key_of(change));

        count.after += !change->removed;
        count.after -= old && !change_misses(change, *old);
    }
    return count;
}

static uint64_t memory_changed(struct tree *tree)
{
    return memory_of(tree)->changed;
}

static int memory_commit(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);
    int err = faults_next(&memory->faults);
    uint64_t need;
    uint64_t more;

    if (err)
        return err;
    need = memory->bytes + changes_bytes(memory);
    more = need > memory->file ? need - memory->file : 0;
    if (memory->limit && need > memory->limit)
        return ERR_MAP_FULL;
    if (*memory->room < more)
        return ERR_DISK_FULL;
    *memory->room -= more;
    memory->file += more;
    tree->written_bytes += need - memory->bytes;
    for (int table = 0; table < TREE_TABLES; table++)
        changes_merge(memory, &memory->tables[table], &memory->changes[table]);
    return 0;
}

// ---------------------------------------------------------------- jobs

bool tree_memory_complete(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);
    struct tree_job *job = memory->waiting;

    if (!job)
        return false;
    memory->waiting = NULL;
    job->err = job->work(job);
    memory->done = job;
    return true;
}

static void memory_submit(struct tree *tree, struct tree_job *job)
{
    struct tree_memory *memory = memory_of(tree);

    check(!memory->waiting && !memory->done);
    memory->waiting = job;
    if (memory->eager)
        tree_memory_complete(tree);
}

static struct tree_job *memory_poll(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);
    struct tree_job *job = memory->done;

    memory->done = NULL;
    return job;
}

static void memory_wait(struct tree *tree)
{
    tree_memory_complete(tree);
}

static int memory_grow_map(struct tree *tree)
{
    memory_of(tree)->limit *= 2;
    return 0;
}

// The arrays have no holes, so the steps only take time, may fail, and return the free space.
static int memory_compact(struct tree *tree, bool is_first)
{
    enum { STEP_BYTES = 16 << 10 };
    struct tree_memory *memory = memory_of(tree);
    int err = atomic_load(&tree->is_copy_cancelled) ? ERR_SHUTDOWN : faults_next(&memory->faults);

    memory->copied = (is_first ? 0 : memory->copied) + STEP_BYTES;
    if (err || memory->copied < memory->bytes)
        return err ? err : ERR_AGAIN;
    *memory->room += memory->file - memory->bytes;
    memory->file = memory->bytes;
    tree->copied_bytes += memory->bytes;
    return 0;
}

static uint64_t memory_slack(struct tree *tree)
{
    (void)tree;
    return 0;
}

static uint64_t memory_disk_free(struct tree *tree)
{
    return *memory_of(tree)->room;
}

static int memory_nothing(struct tree *tree)
{
    (void)tree;
    return 0;
}

static uint64_t memory_used(struct tree *tree)
{
    return memory_of(tree)->bytes;
}

static void memory_room(struct tree *tree, struct tree_room *out)
{
    const struct tree_memory *memory = memory_of(tree);
    uint64_t tables[TREE_TABLES] = {0};

    for (int table = TREE_DOTS; table < TREE_TABLES; table++) {
        for (size_t i = 0; i < memory->tables[table].count; i++)
            tables[table] += record_bytes(memory->tables[table].records[i]);
    }
    *out =
        (struct tree_room){memory->file - memory->bytes, tree_small_bytes(tables), memory->bytes};
}

static void memory_close(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);

    memory_abort(tree);
    memory_turn_end(tree);
    for (int table = 0; table < TREE_TABLES; table++) {
        for (size_t i = 0; i < memory->tables[table].count; i++)
            free(memory->tables[table].records[i]);
        free(memory->tables[table].records);
        free(memory->changes[table].records);
    }
    free(memory);
}

static const struct tree_calls memory_calls = {
    memory_get,      memory_expect,    memory_next, memory_sum,      memory_turn_end,
    memory_submit,   memory_poll,      memory_wait, memory_grow_map, memory_nothing,
    memory_nothing,  memory_begin,     memory_put,  memory_remove,   memory_remove_some,
    memory_sum_next, memory_count,     NULL,        memory_changed,  memory_commit,
    memory_abort,    memory_compact,   memory_used, memory_room,     memory_close,
    memory_slack,    memory_disk_free, NULL,
};

struct tree *tree_memory_new(void)
{
    struct tree_memory *memory = memory_new(sizeof *memory);

    memory->tree.calls = &memory_calls;
    memory->tree.page_bytes = 4096;
    memory->eager = true;
    memory->plenty = UINT64_MAX / 2;
    memory->room = &memory->plenty;
    return &memory->tree;
}

void tree_memory_eager(struct tree *tree, bool eager)
{
    memory_of(tree)->eager = eager;
    if (eager)
        tree_memory_complete(tree);
}

void tree_memory_crash(struct tree *tree)
{
    struct tree_memory *memory = memory_of(tree);

    memory->waiting = NULL;
    memory->done = NULL;
    memory_abort(tree);
}

void tree_memory_fail(struct tree *tree, uint32_t n, int err, bool forever)
{
    faults_set(&memory_of(tree)->faults, n, err, forever);
}

void tree_memory_on(struct tree *tree, uint64_t *room)
{
    memory_of(tree)->room = room;
}

void tree_memory_limit(struct tree *tree, uint64_t bytes)
{
    memory_of(tree)->limit = bytes;
}

bool tree_memory_flip(struct tree *tree, enum tree_table table, struct slice key, size_t offset)
{
    struct tree_record **found = record_find(&memory_of(tree)->tables[table], key);
    struct tree_record *damaged;

    if (!found || offset >= (*found)->value_size)
        return false;
    damaged = record_copy(*found);
    damaged->bytes[key.size + offset] ^= 0x10;
    record_retire(memory_of(tree), *found);
    *found = damaged;
    return true;
}

bool tree_memory_waiting(const struct tree *tree)
{
    return ((const struct tree_memory *)tree)->waiting != NULL;
}

struct tree *tree_memory_clone(const struct tree *tree)
{
    const struct tree_memory *from = (const struct tree_memory *)tree;
    struct tree *copy = tree_memory_new();
    struct tree_memory *to = memory_of(copy);

    to->limit = from->limit;
    to->bytes = from->bytes;
    to->file = from->file;
    for (int table = 0; table < TREE_TABLES; table++) {
        const struct tree_array *records = &from->tables[table];

        array_reserve(&to->tables[table], records->count);
        to->tables[table].count = records->count;
        for (size_t i = 0; i < records->count; i++)
            to->tables[table].records[i] = record_copy(records->records[i]);
    }
    return copy;
}

bool tree_memory_pick(const struct tree *tree, enum tree_table table, uint64_t draw,
                      struct slice *key, size_t *offset)
{
    const struct tree_array *records = &((const struct tree_memory *)tree)->tables[table];
    const struct tree_record *record;

    if (records->count == 0)
        return false;
    record = records->records[(draw >> 16) % records->count];
    if (record->value_size == 0)
        return false;
    *key = key_of(record);
    *offset = (draw & 0xffff) % record->value_size;
    return true;
}

uint32_t tree_memory_hide(struct tree *tree, struct slice first, struct slice last)
{
    const struct tree_array *array = &memory_of(tree)->tables[TREE_OBJECTS];
    size_t at = array_find(array, first, false);
    uint32_t hidden = 0;

    for (; at < array->count && slice_compare(key_of(array->records[at]), last) <= 0; at++) {
        hidden += !array->records[at]->hidden;
        array->records[at]->hidden = true;
    }
    return hidden;
}

void tree_memory_show(struct tree *tree)
{
    const struct tree_array *array = &memory_of(tree)->tables[TREE_OBJECTS];

    for (size_t at = 0; at < array->count; at++)
        array->records[at]->hidden = false;
}
