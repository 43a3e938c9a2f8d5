// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/checker/incidents.h"

#include "base/check.h"
#include "node/data/group.h"

struct delivery {
    struct dot dot;
    uint64_t first, last;
    uint64_t nodes; // that have applied it
    struct delivery *earlier;
};

struct program_use {
    const struct program_run *run;
    struct program_use *earlier;
};

void incidents_done(struct incidents *incidents)
{
    table_done(&incidents->keys);
    table_done(&incidents->deliveries);
    table_done(&incidents->programs);
    arena_done(&incidents->arena);
}

uint64_t slots_of_shard(uint64_t shard, uint32_t shards)
{
    uint64_t slots = 0;

    for (uint64_t slot = shard % shards % INCIDENT_SLOTS; slot < INCIDENT_SLOTS; slot += shards)
        slots |= UINT64_C(1) << slot;
    return slots;
}

struct key incidents_key(const struct incidents *incidents, const char *bucket, const char *name,
                         const char *rest)
{
    struct buffer stored = {0};
    struct key key;

    group_encode(slice_of_text(name), slice_of_text(rest), &stored);
    check(key_make(incidents->hash_seed, 1, slice_of_text(bucket), buffer_slice(&stored), &key) ==
          0);
    buffer_done(&stored);
    return (struct key){.low = key.low, .high = key.high};
}

static void times_add(struct incident_times *times, unsigned kinds, uint64_t now)
{
    for (unsigned rest = kinds; rest; rest &= rest - 1) {
        int kind = __builtin_ctz(rest);

        if (!(times->kinds >> kind & 1))
            times->first[kind] = now;
        times->last[kind] = now;
    }
    times->kinds |= kinds;
}

static bool times_overlap(const struct incident_times *times, unsigned kinds, uint64_t from,
                          uint64_t to)
{
    for (unsigned rest = times ? kinds & times->kinds : 0; rest; rest &= rest - 1) {
        int kind = __builtin_ctz(rest);

        if (times->first[kind] <= to && times->last[kind] >= from)
            return true;
    }
    return false;
}

void incidents_add(struct incidents *incidents, unsigned kinds, uint64_t slots, uint64_t now)
{
    for (; slots; slots &= slots - 1)
        times_add(&incidents->slots[__builtin_ctzll(slots)], kinds, now);
}

void incidents_add_key(struct incidents *incidents, unsigned kinds, uint64_t hash, uint64_t now)
{
    struct incident_times *times = table_find(&incidents->keys, hash);

    if (!times) {
        times = arena_new(&incidents->arena, sizeof *times);
        table_set(&incidents->keys, hash, times);
    }
    times_add(times, kinds, now);
}

bool incidents_by(const struct incidents *incidents, unsigned kinds, uint64_t slots, uint64_t time)
{
    for (; incidents && slots; slots &= slots - 1) {
        if (times_overlap(&incidents->slots[__builtin_ctzll(slots)], kinds, 0, time))
            return true;
    }
    return false;
}

bool incidents_on_key(const struct incidents *incidents, unsigned kinds, uint64_t hash,
                      uint64_t from, uint64_t to)
{
    return incidents && (times_overlap(&incidents->slots[hash % INCIDENT_SLOTS], kinds, from, to) ||
                         times_overlap(table_find(&incidents->keys, hash), kinds, from, to));
}

void incidents_add_version(struct incidents *incidents, uint64_t hash, struct dot dot,
                           uint32_t node, uint64_t now)
{
    struct delivery *delivery = arena_alloc(&incidents->arena, sizeof *delivery);

    *delivery = (struct delivery){dot, now, now, UINT64_C(1) << node,
                                  table_find(&incidents->deliveries, hash)};
    table_set(&incidents->deliveries, hash, delivery);
}

void incidents_add_delivery(struct incidents *incidents, uint64_t hash, const struct clock *dots,
                            uint32_t node, uint64_t now)
{
    for (struct delivery *at = table_find(&incidents->deliveries, hash); at; at = at->earlier) {
        if (clock_contains(dots, at->dot)) {
            at->last = now;
            at->nodes |= UINT64_C(1) << node;
        }
    }
}

void incidents_add_coordinator(struct incidents *incidents, uint64_t hash, uint32_t node,
                               uint64_t now)
{
    for (struct delivery *at = table_find(&incidents->deliveries, hash); at; at = at->earlier) {
        if (!(at->nodes >> node & 1))
            at->last = now;
    }
}

uint64_t incidents_delivered(const struct incidents *incidents, uint64_t hash, uint64_t from,
                             uint64_t to)
{
    uint64_t last = 0;

    for (const struct delivery *at = table_find(&incidents->deliveries, hash); at;
         at = at->earlier) {
        if (at->first >= from && at->first <= to && at->last > last)
            last = at->last;
    }
    return last;
}

struct program_run *incidents_add_program(struct incidents *incidents, struct slice groups,
                                          uint64_t now)
{
    struct program_run *run = arena_new(&incidents->arena, sizeof *run);

    run->began = now;
    for (size_t at = 0; at < groups.size; at += sizeof(uint64_t)) {
        struct program_use *use = arena_alloc(&incidents->arena, sizeof *use);
        uint64_t hash = bytes_u64(groups.data + at);

        *use = (struct program_use){run, table_find(&incidents->programs, hash)};
        table_set(&incidents->programs, hash, use);
    }
    return run;
}

// Without a reply, nothing was recorded about the end of the run.
bool incidents_bypassed_region(const struct incidents *incidents, uint64_t hash, uint64_t from,
                               uint64_t to)
{
    const struct program_use *use = incidents ? table_find(&incidents->programs, hash) : NULL;

    for (; use; use = use->earlier) {
        const struct program_run *run = use->run;

        if (run->began <= to && (run->ended ? run->ended : run->began) >= from &&
            (!run->ended || run->region_was_down))
            return true;
    }
    return false;
}
