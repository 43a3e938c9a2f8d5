// SPDX-License-Identifier: Apache-2.0
#include "node/report/top.h"

#include "node/data/bucket_class.h"
#include "node/data/group.h"
#include "node/data/planner/sample.h"

#include <stdlib.h>

struct load_report load_report_copy(struct arena *arena, const struct load_report *from)
{
    struct load_report copy = *from;

    copy.shards = arena_copy(arena, from->shards);
    copy.history = arena_alloc(arena, from->history_count * sizeof *copy.history);
    for (uint32_t i = 0; i < from->history_count; i++)
        copy.history[i] = from->history[i];
    for (int kind = 0; kind < HOT_KINDS; kind++) {
        copy.items[kind] = arena_alloc(arena, from->counts[kind] * sizeof *copy.items[kind]);
        for (uint32_t i = 0; i < from->counts[kind]; i++) {
            struct hot_item *item = &copy.items[kind][i];

            *item = from->items[kind][i];
            for (int name = 0; name < HOT_NAMES; name++)
                item->names[name] = arena_copy(arena, item->names[name]);
        }
    }
    return copy;
}

// The first requests after a start must not look like a high rate.
static double seconds_of(const struct load_report *load)
{
    return load->window_ms < 1000 ? 1 : (double)load->window_ms / 1000;
}

static void rate_add(struct rate *to, struct rate more)
{
    to->reads += more.reads;
    to->writes += more.writes;
}

static int by_name(const void *a, const void *b)
{
    const struct top_item *left = a, *right = b;
    int order = 0;

    for (int i = 0; i < HOT_NAMES && !order; i++)
        order = slice_compare(left->names[i], right->names[i]);
    return order;
}

static int by_rate(const void *a, const void *b)
{
    const struct top_item *left = a, *right = b;
    double more = rate_sum(left->rate) - rate_sum(right->rate);

    if (more != 0)
        return more > 0 ? -1 : 1;
    if (left->shard != right->shard)
        return left->shard < right->shard ? -1 : 1;
    return by_name(a, b);
}

static struct top_list items_collect(const struct top *top, enum hot_kind kind, struct arena *arena)
{
    struct top_list list = {0};
    size_t room = 0;

    for (uint32_t member = 0; member < top->topology->member_count; member++)
        room += top->reports[member].err ? 0 : top->reports[member].load.counts[kind];
    list.items = arena_new(arena, room * sizeof *list.items);
    for (uint32_t member = 0; member < top->topology->member_count; member++) {
        const struct load_report *load = &top->reports[member].load;

        for (uint32_t i = 0; !top->reports[member].err && i < load->counts[kind]; i++) {
            const struct hot_item *from = &load->items[kind][i];
            struct top_item *to = &list.items[list.count++];

            memcpy(to->names, from->names, sizeof to->names);
            to->shard = from->shard % top->topology->shards;
            to->rate = (struct rate){(double)from->reads / seconds_of(load),
                                     (double)from->writes / seconds_of(load)};
        }
    }
    return list;
}

static struct top_list items_merge(struct top_list list)
{
    uint32_t count = 0;

    qsort(list.items, list.count, sizeof *list.items, by_name);
    for (uint32_t i = 0; i < list.count; i++) {
        if (count && by_name(&list.items[count - 1], &list.items[i]) == 0)
            rate_add(&list.items[count - 1].rate, list.items[i].rate);
        else
            list.items[count++] = list.items[i];
    }
    list.count = count;
    qsort(list.items, list.count, sizeof *list.items, by_rate);
    return list;
}

// For a moment after a doubling, a member may still count by another number of shards. Its requests
// are then in the total, but in no shard.
static void member_add(struct top *top, uint32_t member)
{
    const struct load_report *load = &top->reports[member].load;
    size_t shards = load->shards.size / SHARD_LOAD_SIZE;

    if (load->window_ms > top->window_ms)
        top->window_ms = load->window_ms;
    for (size_t shard = 0; shard < shards; shard++) {
        uint32_t reads = bytes_u32(load->shards.data + shard * SHARD_LOAD_SIZE);
        uint32_t writes = bytes_u32(load->shards.data + shard * SHARD_LOAD_SIZE + 4);
        struct rate rate = {reads / seconds_of(load), writes / seconds_of(load)};

        top->requests += (uint64_t)reads + writes;
        top->members[member].received += rate_sum(rate);
        rate_add(&top->total, rate);
        if (shards == top->topology->shards)
            rate_add(&top->shard_rates[shard], rate);
    }
}

static void shards_rank(struct top *top, struct arena *arena)
{
    const struct topology *topology = top->topology;
    struct top_list *list = &top->shards;

    list->items = arena_alloc(arena, topology->shards * sizeof *list->items);
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        struct rate rate = top->shard_rates[shard];

        if (rate_sum(rate) == 0)
            continue;
        list->items[list->count++] = (struct top_item){.shard = shard, .rate = rate};
        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            top->members[topology_owners(topology, shard)[rank]].owned += rate_sum(rate);
    }
    qsort(list->items, list->count, sizeof *list->items, by_rate);
}

void top_merge(const struct topology *topology, const struct member_report *reports,
               struct arena *arena, struct top *out)
{
    *out = (struct top){.topology = topology, .reports = reports};
    out->shard_rates = arena_new(arena, topology->shards * sizeof *out->shard_rates);
    out->members = arena_new(arena, topology->member_count * sizeof *out->members);
    for (uint32_t member = 0; member < topology->member_count; member++) {
        if (!reports[member].err)
            member_add(out, member);
    }
    shards_rank(out, arena);
    for (enum hot_kind kind = 0; kind < HOT_KINDS; kind++)
        out->lists[kind] = items_merge(items_collect(out, kind, arena));
}

bool top_key_hash(const struct top *top, const struct top_item *key, uint64_t *out)
{
    struct buffer name = {0};
    struct key made = {0};
    int err;

    if (bucket_is_typed(key->names[0]))
        group_encode(key->names[1], (struct slice){0}, &name);
    else
        buffer_add_slice(&name, key->names[1]);
    err = key_make(top->topology->seed, top->topology->shards, key->names[0], buffer_slice(&name),
                   &made);
    buffer_done(&name);
    *out = made.low;
    return !err && made.shard == key->shard;
}

uint32_t top_replica_load(const struct top *top, struct rate rate)
{
    double seconds = top->requests ? (double)top->requests / rate_sum(top->total) : 0;

    return sample_load(rate.reads * seconds, rate.writes * seconds, top->topology->replicas);
}

// Any owner coordinates a plain request, but the first owner coordinates every write to a typed
// bucket. That counts as one more request.
static uint32_t first_percent_of(const struct top *top)
{
    const struct top_list *buckets = &top->lists[HOT_BUCKETS];
    uint64_t all = top_replica_load(top, top->total), led;
    struct rate typed = {0};

    for (uint32_t i = 0; i < buckets->count; i++) {
        if (bucket_is_typed(buckets->items[i].names[0]))
            typed.writes += buckets->items[i].rate.writes;
    }
    led = top_replica_load(top, typed);
    return led < all ? (uint32_t)(100 * led / all) : 100;
}

uint64_t top_missing_ms(const struct top *top)
{
    uint64_t covered_ms = TOP_SAMPLE_MS;

    for (uint32_t i = 0; i < top->topology->member_count; i++) {
        const struct load_report *load = &top->reports[i].load;

        if (top->reports[i].err || top->members[i].received <= 0)
            continue;
        if (load->shards.size / SHARD_LOAD_SIZE != top->topology->shards)
            return TOP_SAMPLE_MS;
        covered_ms = load->window_ms < covered_ms ? load->window_ms : covered_ms;
    }
    return TOP_SAMPLE_MS - covered_ms;
}

// Whether a count is less than four standard deviations above the mean.
static bool is_ordinary(double count, double mean)
{
    return count <= mean || (count - mean) * (count - mean) <= 16 * (mean + 1);
}

// The planner picks the shards that chance made look busy or idle, so a plan promises more than it
// delivers. This shrinks the counts of ordinary shards towards their mean, by the part of their
// variance that is sampling noise (empirical Bayes). A count's noise has a variance near its mean.
static void loads_shrink(uint32_t *loads, uint32_t shards)
{
    double limit = 0, mean = UINT32_MAX, variance = 0, count = 0, kept = 0, carry = 0.5;

    for (int round = 0; round < 4; round++) {
        double sum = 0, squares = 0;

        limit = mean;
        count = 0;
        for (uint32_t i = 0; i < shards; i++) {
            double load = is_ordinary(loads[i], limit) ? loads[i] : 0;

            count += is_ordinary(loads[i], limit);
            sum += load;
            squares += load * load;
        }
        mean = sum / count;
        variance = squares / count - mean * mean;
    }
    // The variance of pure noise has a standard error of mean * sqrt(2 / count). Three are chance.
    if (variance > mean && (variance - mean) * (variance - mean) * count > 3 * 3 * 2 * mean * mean)
        kept = 1 - mean / variance;
    for (uint32_t i = 0; i < shards; i++) {
        if (!is_ordinary(loads[i], limit))
            continue;
        carry += mean + kept * (loads[i] - mean);
        loads[i] = carry < UINT32_MAX ? (uint32_t)carry : UINT32_MAX;
        carry -= loads[i];
    }
}

struct load_sample top_sample(const struct top *top, struct arena *arena)
{
    uint32_t *loads = arena_alloc(arena, top->topology->shards * sizeof *loads);

    for (uint32_t shard = 0; shard < top->topology->shards; shard++)
        loads[shard] = top_replica_load(top, top->shard_rates[shard]);
    loads_shrink(loads, top->topology->shards);
    return (struct load_sample){.loads = loads, .first_percent = first_percent_of(top)};
}
