// SPDX-License-Identifier: Apache-2.0
// The store keeps no totals per bucket, so a node counts them in a pass over the shards that it
// serves. Only a request starts a pass. The request itself reads the first records, which finishes
// the pass on a small node. On a larger one the pass continues in paced steps, and requests get the
// previous result or, without a recent one, an extrapolation: the tree is in hash order, so the
// records read so far are a sample.
//
// Quotas need current sizes, so the census then also follows each change in the store. It counts
// again when the node serves other shards, and now and then to correct for corrupt records.
// It also adds up Redis strings by deadline, because the expired ones that a node retains during an
// outage (prune/horizon.c) must not use up a quota.
#include "node/core/admin/census.h"

#include "node/core/admin/api.h"
#include "node/core/admin/state.h"
#include "node/core/bucket/bucket.h"
#include "node/core/prune/horizon.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/shard/copies.h"
#include "node/data/expiry/deadline_histogram.h"
#include "node/data/expiry/renewal.h"
#include "node/data/group.h"
#include "node/data/hash.h"
#include "node/data/pacing/passes.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    STEP_RECORDS = 1024,
    UNCACHED_RECORDS = 128, // in a page, so that requests do not queue behind many disk reads
    FIRST_RECORDS = 8 * STEP_RECORDS,
    // Between passes. Unless a client sets `start`, passes run for a tenth of the time at most.
    PAUSE_US = 100000,
    PAUSE_RECORD_US = 97,
    STALE_US = 60000000,   // after its pause, a result is still preferred to an extrapolation
    RECOUNT_PAUSES = 10,   // between passes for quotas, in addition to STALE_US
    SPARE_HISTOGRAMS = 64, // for buckets that have no known quota, but may get one before a recount
    TOTALS_MAX = 1 << 16   // buckets
};

struct usage {
    int64_t bytes;
    bool has_deadlines;                 // its strings go into the histogram
    struct deadline_histogram *strings; // NULL until a Redis string has a deadline
};

struct pass {
    struct totals totals;
    struct table stored; // with is_followed: hash of a bucket's name -> struct usage
    uint64_t served;     // a digest of the shards that the node served when the pass began
    bool is_followed;    // `stored` includes all changes to the records that were read
    uint64_t records;    // that it has read
    uint64_t began_us, ended_us;
    uint64_t origin_ms;        // of the histograms
    uint32_t spare_histograms; // that it has wanted
};

struct census {
    struct pass last, running;
    bool has_last, is_running;
    bool is_awaited; // the request that started the pass has waited for its pages
    uint32_t page_records;
    uint64_t due_us;
    uint64_t review_us; // when census_stored next considers a pass; 0: it was never called
    uint8_t after[TREE_KEY_SIZE]; // the running pass has read everything up to here
    bool has_after;
    bool is_inside; // `after` is not the end of its shard
    uint64_t group; // of the last record that was counted
    struct arena page;
};

// ---- totals -------------------------------------------------------------------------------------

static void size_add(struct bucket_size *into, const struct bucket_size *from)
{
    into->keys += from->keys;
    into->groups += from->groups;
    into->expiring += from->expiring;
    into->ttl_s += from->ttl_s;
    into->bytes += from->bytes;
}

void totals_add(struct totals *totals, const struct bucket_size *size)
{
    uint64_t hash = hash_64(size->bucket);
    struct bucket_size *total = table_find(&totals->buckets, hash);

    if (!total && totals->buckets.count == TOTALS_MAX) {
        totals->is_estimate = true;
        return;
    }
    if (!total) {
        total = arena_new(&totals->arena, sizeof *total);
        total->bucket = arena_copy(&totals->arena, size->bucket);
        table_set(&totals->buckets, hash, total);
    }
    size_add(total, size);
}

void totals_done(struct totals *totals)
{
    table_done(&totals->buckets);
    arena_done(&totals->arena);
    *totals = (struct totals){0};
}

// A bucket that some replica has is never rounded down to an empty one.
static uint64_t scaled(uint64_t number, double factor)
{
    double result = (double)number * factor + 0.5;

    return result < 1 ? number > 0 : result < 0x1p63 ? (uint64_t)result : INT64_MAX;
}

static int by_bucket(const void *a, const void *b)
{
    return slice_compare(((const struct bucket_size *)a)->bucket,
                         ((const struct bucket_size *)b)->bucket);
}

void totals_list(const struct totals *totals, const struct request *request, double factor,
                 struct arena *arena, struct reply *out)
{
    const struct bucket_size *total;
    uint32_t count = 0;

    out->sizes.items = arena_alloc(arena, totals->buckets.count * sizeof *out->sizes.items);
    for (size_t at = 0; (total = table_next(&totals->buckets, &at));) {
        if (key_is_listed(total->bucket, request->list.prefix, request->list.behind))
            out->sizes.items[count++] =
                (struct bucket_size){.bucket = arena_copy(arena, total->bucket),
                                     .keys = scaled(total->keys, factor),
                                     .groups = scaled(total->groups, factor),
                                     .expiring = scaled(total->expiring, factor),
                                     .ttl_s = scaled(total->ttl_s, factor),
                                     .bytes = scaled(total->bytes, factor)};
    }
    qsort(out->sizes.items, count, sizeof *out->sizes.items, by_bucket);
    out->sizes.count = count < SCAN_ITEMS_MAX ? count : SCAN_ITEMS_MAX;
    out->more = count > SCAN_ITEMS_MAX;
    out->sizes.is_estimate = totals->is_estimate;
    out->sizes.share = totals->share;
}

// ---- a pass -------------------------------------------------------------------------------------

static uint64_t since_origin(const struct pass *pass, uint64_t time_ms)
{
    return time_ms > pass->origin_ms ? time_ms - pass->origin_ms : 0;
}

// Returns when the last value of a Redis string expires; 0: never, or it is another record.
static uint64_t string_deadline(struct slice key, const struct object *object)
{
    uint64_t last_ms = 0;

    if (group_kind_of(key) != GROUP_TEXT)
        return 0;
    for (uint32_t i = 0; i < object->count; i++) {
        uint64_t deadline_ms;

        if (version_is_renewal(&object->versions[i]))
            continue;
        deadline_ms = version_deadline(object, &object->versions[i]);
        if (!deadline_ms)
            return 0;
        last_ms = deadline_ms > last_ms ? deadline_ms : last_ms;
    }
    return last_ms;
}

// Adds a record to its bucket's usage, or subtracts it if `sign` is -1.
static void stored_add(const struct node *node, struct pass *pass, const struct key *key,
                       const struct object *object, int64_t sign)
{
    uint64_t hash = hash_64(key->bucket), last_ms;
    struct usage *usage = table_find(&pass->stored, hash);
    int64_t bytes =
        sign * (int64_t)(key->key.size + versions_size(object->versions, object->count));

    if (!object->count || (!usage && pass->stored.count == TOTALS_MAX))
        return;
    if (!usage) {
        usage = arena_new(&pass->totals.arena, sizeof *usage);
        usage->has_deadlines = bucket_class_of(key->bucket)->has_kinds &&
                               (bucket_last_known(node, key->bucket)->quota.max_bytes ||
                                pass->spare_histograms++ < SPARE_HISTOGRAMS);
        table_set(&pass->stored, hash, usage);
    }
    usage->bytes += bytes;
    last_ms = usage->has_deadlines ? string_deadline(key->key, object) : 0;
    if (!last_ms)
        return;
    if (!usage->strings)
        usage->strings = arena_new(&pass->totals.arena, sizeof *usage->strings);
    deadline_histogram_add(usage->strings, since_origin(pass, last_ms), bytes);
}

static void pass_done(struct pass *pass)
{
    table_done(&pass->stored);
    totals_done(&pass->totals);
    *pass = (struct pass){0};
}

// The records of a group are neighbours, and share the first half of their tree keys.
static void record_count(struct node *node, struct census *census, const struct store_item *item)
{
    struct bucket_size size = {.bucket = item->bucket, .keys = 1, .bytes = item->key.size};
    struct object object = item->object;
    uint64_t group = bytes_u64_big(item->tree_key), expires_ms;

    if (census->running.is_followed)
        stored_add(node, &census->running, &(struct key){.bucket = item->bucket, .key = item->key},
                   &object, 1);
    object = deadlines_of_item(node, item);
    object_expire(&object, node->expiry_ms);
    if (object.count == 0 || item->bucket.size == 0 || bucket_class_of(item->bucket)->is_reserved)
        return;
    for (uint32_t i = 0; i < object.count; i++)
        size.bytes += object.versions[i].value.size;
    expires_ms = object.versions[0].expires_ms;
    size.groups = group != census->group;
    size.expiring = size.groups && expires_ms;
    if (size.expiring && expires_ms > node->wall_ms)
        size.ttl_s = (expires_ms - node->wall_ms + 500) / 1000;
    census->group = group;
    totals_add(&census->running.totals, &size);
}

static struct store_scan scan_of(const struct census *census, uint32_t shard)
{
    return (struct store_scan){.shard = shard,
                               .after = census->is_inside ? census->after : NULL,
                               .items_max = census->page_records,
                               .bytes_max = SCAN_BYTES_MAX};
}

// Uncached records are left to a later step, except for the first ones, which an estimate needs.
// A pass that only refreshes the previous result is a routine check.
static bool shard_waits(struct node *node, const struct census *census, uint32_t shard)
{
    const struct store_scan scan = scan_of(census, shard);
    struct passes *passes = store_passes(node->store);
    struct pass_reads *reads = &passes->each[PASS_SIZES].reads;
    uint64_t before = store_cache(node->store)->reads, now_ms = node->now_us / 1000;
    bool is_first = census->running.records < STEP_RECORDS;
    struct pass_fetch fetch;

    if (census->is_awaited || (!is_first && now_ms < reads->due_ms))
        return !census->is_awaited;
    fetch.is_cached = !store_fetch_scan(node->store, &scan, NULL) || is_first;
    fetch.reads = store_cache(node->store)->reads - before;
    reads->is_routine = census->has_last && census->last.served == census->running.served &&
                        census->last.is_followed == census->running.is_followed;
    return !passes_admit(passes, reads, fetch, now_ms);
}

// Returns the work that it took, in records.
static uint32_t shard_read(struct node *node, struct census *census, uint32_t shard)
{
    const struct store_scan scan = scan_of(census, shard);
    struct store_page page = {0};
    uint32_t work = 1;

    arena_reset(&census->page);
    if (store_scan(node->store, &scan, &census->page, &page) || page.broken || page.has_corrupt)
        census->running.totals.is_estimate = true;
    for (uint32_t i = 0; i < page.count; i++) {
        const struct object *object = &page.items[i].object;

        record_count(node, census, &page.items[i]);
        work += 1 + (object->count ? (uint32_t)(object->versions[0].value.size >> 10) : 0);
    }
    census->running.records += page.count;
    census->is_inside = page.more;
    memcpy(census->after, page.reached, TREE_KEY_SIZE);
    return work;
}

// The position is a tree key, so it stays valid if the number of shards doubles.
static uint32_t shard_next(const struct census *census, uint32_t shards)
{
    uint32_t shard = census->has_after ? key_tree_shard(census->after, shards) : 0;

    return census->has_after && !census->is_inside ? key_shard_behind(shard, shards) : shard;
}

static void pass_end(struct node *node, struct census *census)
{
    pass_done(&census->last);
    arena_done(&census->page);
    census->last = census->running;
    census->last.ended_us = node->now_us;
    census->running = (struct pass){0};
    census->has_last = true;
    census->is_running = false;
    passes_end(store_passes(node->store), PASS_SIZES);
}

static void pass_step(struct node *node, struct census *census, struct pass_step step)
{
    uint32_t shards = node->topology->shards, shard, work = 0;
    uint64_t before = census->running.records;

    census->page_records = step.work < STEP_RECORDS ? step.work : STEP_RECORDS;
    if (before >= STEP_RECORDS && store_cache(node->store)->is_partial)
        census->page_records = UNCACHED_RECORDS;
    while ((shard = shard_next(census, shards)) != UINT32_MAX && work < step.work) {
        bool is_served = node_serves(node, shard);

        if (is_served && shard_waits(node, census, shard))
            break;
        work += is_served ? shard_read(node, census, shard) : 0;
        census->has_after = true;
        if (is_served && census->is_inside)
            continue;
        census->running.totals.share += is_served * (SHARDS_MAX / shards);
        census->is_inside = false;
        key_shard_last(shard, shards, census->after);
    }
    passes_advance(store_passes(node->store), PASS_SIZES,
                   (uint32_t)(census->running.records - before));
    census->due_us = node->now_us + (uint64_t)step.interval_ms * 1000;
    if (shard == UINT32_MAX)
        pass_end(node, census);
}

void census_tick(struct node *node)
{
    if (node->now_us >= census_deadline(node))
        pass_step(node, node->admin->census,
                  passes_next(store_passes(node->store), PASS_SIZES, node->now_us / 1000));
}

uint64_t census_deadline(const struct node *node)
{
    return node->admin->census && node->admin->census->is_running ? node->admin->census->due_us
                                                                  : UINT64_MAX;
}

// Whether the first step of a pass can read all records. It measures work as shard_read does.
static bool is_small(struct node *node)
{
    uint64_t work = 0;
    struct store_shard replica;

    for (uint32_t shard = 0; shard < node->topology->shards && work < FIRST_RECORDS; shard++) {
        if (!node_serves(node, shard))
            continue;
        store_shard(node->store, shard, &replica);
        work += 1 + replica.keys + (replica.bytes >> 10);
    }
    return work < FIRST_RECORDS;
}

static uint64_t served_digest(struct node *node)
{
    uint64_t digest = 0;

    for (uint32_t shard = 0; shard < node->topology->shards; shard++)
        digest += node_serves(node, shard) ? rng_mix(shard + 1) : 0;
    return digest;
}

static void pass_begin(struct node *node, struct census *census, bool is_awaited)
{
    struct store_totals stored;

    store_totals(node->store, &stored);
    passes_begin(store_passes(node->store), PASS_SIZES, (struct pass_size){.work = stored.keys},
                 node->now_us / 1000);
    pass_done(&census->running);
    census->is_running = true;
    census->has_after = census->is_inside = false;
    census->group = 0;
    census->running.began_us = node->now_us;
    census->running.origin_ms = node->wall_ms;
    census->running.served = served_digest(node);
    census->running.is_followed = census->review_us != 0;
    census->is_awaited = is_awaited;
    pass_step(node, census,
              (struct pass_step){FIRST_RECORDS, pass_rows[PASS_SIZES].gentle_ms, false});
    census->is_awaited = false;
}

static uint64_t pause_us(const struct census *census)
{
    return PAUSE_US + census->last.records * PAUSE_RECORD_US;
}

// Such a pass can take days, so it starts again when a current count is needed.
static bool pass_is_slowed(const struct node *node)
{
    return node->admin->census->is_running &&
           store_passes(node->store)->each[PASS_SIZES].reads.granted_ms;
}

static bool pass_is_due(const struct node *node, const struct request *request)
{
    const struct census *census = node->admin->census;

    if (!census || (request->list.recount && pass_is_slowed(node)))
        return true;
    return !census->is_running && (request->list.recount || !census->has_last ||
                                   node->now_us - census->last.ended_us >= pause_us(census));
}

// A larger node answers with an estimate or its previous count, so waiting would gain nothing.
uint64_t census_fetch(struct node *node, const struct request *request)
{
    struct store_scan scan = {.items_max = FIRST_RECORDS, .bytes_max = FIRST_RECORDS << 10};
    uint64_t ticket = 0;

    if (!pass_is_due(node, request) || !is_small(node))
        return 0;
    for (; scan.shard < node->topology->shards; scan.shard++) {
        if (node_serves(node, scan.shard))
            ticket = ticket_join(ticket, store_fetch_scan(node->store, &scan, NULL));
    }
    return ticket;
}

// ---- results ------------------------------------------------------------------------------------

static void extrapolate(struct node *node, const struct request *request, struct reply *out)
{
    const struct pass *pass = &node->admin->census->running;
    uint32_t shards = node->topology->shards, served = 0;
    uint64_t records = 0;
    struct store_shard replica;

    for (uint32_t shard = 0; shard < shards; shard++) {
        if (!node_serves(node, shard))
            continue;
        store_shard(node->store, shard, &replica);
        records += replica.keys;
        served++;
    }
    totals_list(&pass->totals, request,
                records > pass->records ? (double)records / (double)(pass->records + 1) : 1,
                &node->arena, out);
    out->sizes.share = served * (SHARDS_MAX / shards);
    out->sizes.is_estimate = true;
}

void census_list(struct node *node, const struct request *request, struct reply *out)
{
    struct census *census = node->admin->census ? node->admin->census : memory_new(sizeof *census);
    bool is_stale = node->now_us - census->last.ended_us > 2 * pause_us(census) + STALE_US;

    node->admin->census = census;
    if (request->list.recount || (is_stale && !pass_is_slowed(node)))
        census->has_last = false;
    if (pass_is_due(node, request))
        pass_begin(node, census, is_small(node));
    if (census->has_last)
        totals_list(&census->last.totals, request, 1, &node->arena, out);
    else
        extrapolate(node, request, out);
    out->sizes.is_estimate |= is_stale && pass_is_slowed(node);
    out->sizes.age_ms =
        (node->now_us - (census->has_last ? census->last : census->running).began_us) / 1000;
}

// ---- current sizes ------------------------------------------------------------------------------

static void stored_replace(const struct node *node, struct pass *pass, const struct key *key,
                           const struct object *old, const struct object *next)
{
    stored_add(node, pass, key, old, -1);
    stored_add(node, pass, key, next, 1);
}

static void on_resize(void *data, const struct key *key, const uint8_t *tree_key,
                      const struct object *old, const struct object *next)
{
    struct node *node = data;
    struct census *census = node->admin->census;

    if (!node->topology || !node_serves(node, key_tree_shard(tree_key, node->topology->shards)))
        return;
    if (census->last.is_followed)
        stored_replace(node, &census->last, key, old, next);
    if (census->is_running && census->has_after &&
        memcmp(tree_key, census->after, TREE_KEY_SIZE) <= 0)
        stored_replace(node, &census->running, key, old, next);
}

static bool recount_is_due(struct node *node, const struct census *census)
{
    if (census->is_running)
        return !census->running.is_followed ||
               (pass_is_slowed(node) && census->running.served != served_digest(node));
    return !census->last.is_followed || census->last.served != served_digest(node) ||
           node->wall_ms + STALE_US / 1000 < census->last.origin_ms || // the time was set back
           node->now_us - census->last.ended_us > STALE_US + RECOUNT_PAUSES * pause_us(census);
}

// The expired bytes that a quota ignores. It still limits those that a full disk could not release,
// so that one bucket cannot fill the disk.
static int64_t retained_bytes(const struct node *node, const struct pass *pass, struct slice bucket,
                              const struct usage *usage)
{
    int64_t expired, most;
    uint64_t releasable_ms;

    if (!usage->strings || !horizons_may_retain(node, &releasable_ms))
        return 0;
    expired = deadline_histogram_sum(usage->strings, since_origin(pass, node->expiry_ms));
    most = deadline_histogram_sum(usage->strings, since_origin(pass, releasable_ms)) +
           (int64_t)bucket_last_known(node, bucket)->quota.max_bytes;
    return MIN(expired, most);
}

uint64_t census_stored_peek(const struct node *node, struct slice bucket)
{
    const struct census *census = node->admin->census;
    const struct usage *usage;
    const struct pass *pass;
    int64_t bytes;

    if (!census)
        return 0;
    pass = census->last.is_followed ? &census->last : &census->running;
    usage = table_find(&pass->stored, hash_64(bucket));
    if (!usage)
        return 0;
    bytes = usage->bytes - retained_bytes(node, pass, bucket, usage);
    return bytes > 0 ? (uint64_t)bytes : 0;
}

uint64_t census_stored(struct node *node, struct slice bucket)
{
    struct census *census = node->admin->census ? node->admin->census : memory_new(sizeof *census);

    node->admin->census = census;
    if (node->now_us >= census->review_us) {
        census->review_us = node->now_us + UPKEEP_US;
        store_follow_sizes(node->store, on_resize, node);
        if (recount_is_due(node, census))
            pass_begin(node, census, false);
    }
    return census_stored_peek(node, bucket);
}

uint32_t census_stored_share(const struct node *node)
{
    const struct census *census = node->admin->census;

    return census && census->last.is_followed ? census->last.totals.share : 0;
}

void census_done(struct node *node)
{
    if (!node->admin->census)
        return;
    store_follow_sizes(node->store, NULL, NULL);
    pass_done(&node->admin->census->last);
    pass_done(&node->admin->census->running);
    arena_done(&node->admin->census->page);
    free(node->admin->census);
}
