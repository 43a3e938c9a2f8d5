// SPDX-License-Identifier: Apache-2.0
// A write names a path: a database, a key in it, or a member of that key. Two writes conflict if
// one path is a prefix of the other. Each path therefore has two times: that of its own latest
// write, under its hash, and that of the latest write inside it, under the inverted hash. An
// increment counts as a write inside its path, so increments do not conflict with each other.
#include "node/io/loop/write_times.h"

#include "node/data/hash.h"

#include <sys/param.h>

enum { TAG_BITS = 24, TAG_MASK = (1 << TAG_BITS) - 1 }; // an entry is a time and part of a hash

// Returns the entry of the hash, or else the oldest of its row. An entry's time never decreases, so
// the oldest is no earlier than any that has been replaced.
static uint64_t entry_find(const _Atomic uint64_t *row, uint64_t hash, int *out_way)
{
    uint64_t best = UINT64_MAX;
    bool is_found = false;

    for (int way = 0; way < WRITE_TIMES_WAYS; way++) {
        uint64_t entry = row[way];
        bool matches = !((entry ^ hash) & TAG_MASK); // two can, if two processes added it at once

        if (is_found ? matches && entry > best : matches || entry < best) {
            best = entry;
            is_found = matches;
            *out_way = way;
        }
    }
    return best;
}

static size_t row_of(uint64_t hash)
{
    return (hash >> TAG_BITS) % WRITE_TIMES_ROWS;
}

static uint64_t time_of(const struct write_times *times, uint64_t hash)
{
    return entry_find(times->rows[row_of(hash)], hash, &(int){0}) >> TAG_BITS;
}

static void time_raise(struct write_times *times, uint64_t hash, uint64_t ms)
{
    _Atomic uint64_t *row = times->rows[row_of(hash)];
    uint64_t old, entry = ms << TAG_BITS | (hash & TAG_MASK);
    int way = 0;

    do
        old = entry_find(row, hash, &way);
    while (old >> TAG_BITS < ms && !atomic_compare_exchange_weak(&row[way], &old, entry));
}

static size_t path_length(struct written_key key)
{
    return key.member ? 3 : key.item ? 2 : 1;
}

static uint64_t prefix_hash(struct written_key key, size_t length)
{
    uint64_t path[] = {key.table, key.item, key.member};

    return hash_64(slice_of(path, length * sizeof *path));
}

void write_times_add(struct write_times *times, struct written_key key, uint64_t ms)
{
    for (size_t length = 1; length <= path_length(key); length++) {
        uint64_t hash = prefix_hash(key, length);

        time_raise(times, length < path_length(key) || key.adds ? ~hash : hash, ms);
    }
}

uint64_t write_times_latest(const struct write_times *times, struct written_key key)
{
    uint64_t latest_ms = key.adds ? 0 : time_of(times, ~prefix_hash(key, path_length(key)));

    for (size_t length = 1; length <= path_length(key); length++) {
        uint64_t ms = time_of(times, prefix_hash(key, length));

        latest_ms = MAX(latest_ms, ms);
    }
    return latest_ms;
}
