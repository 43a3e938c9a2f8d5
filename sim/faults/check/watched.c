// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/watched.h"

#include "base/check.h"
#include "base/text.h"
#include "node/core/shard/ahead.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"
#include "node/data/group.h"
#include "node/data/hash.h"
#include "node/data/typed_text.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    COMPARE_PAGES = 8,      // between two comparisons with a replica
    EXPIRY_EARLY_MS = 2000, // nodes may be so far ahead in dropping expired versions
    MUTANT_KEYS = 2         // of each consumer
};

struct ack {
    struct key key; // without its name
    struct dot dot;
    uint64_t wall_ms;
};

struct drop {
    const struct mirror_key *entry;
    struct dot dot;
    bool may_be_hidden; // it may return until the cursor has the write that replaces it
};

// `key` may be NULL.
__attribute__((format(printf, 3, 4))) static void
report(const struct consumer *consumer, const struct key *key, const char *format, ...)
{
    const struct watched_setup *setup = &consumer->watched->setup;
    struct buffer name = {0};
    va_list arguments;
    char text[256];

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (key) {
        text_add_shown(&name, key->bucket);
        buffer_add_u8(&name, '/');
        text_add_shown(&name, key->key);
        buffer_add_u8(&name, ' ');
    }
    buffer_add_u8(&name, 0);
    verdict_add(setup->verdict, VERDICT_FEED, "watcher %" PRIu32 " at %" PRIu64 ": %s%s",
                consumer->index, sim_now_us(setup->sim), (const char *)name.data, text);
    buffer_done(&name);
}

static const struct cursor_place *place_of(const struct cursor *cursor, const struct key *key)
{
    return &cursor->places[key_shard(key, cursor->shards)];
}

static bool is_followed(const struct cursor_place *place)
{
    return place->state == CURSOR_LOG;
}

static bool is_watched(const struct consumer *consumer, const struct key *key)
{
    const struct request *request = &consumer->request;
    struct slice name = group_name(key->bucket, key->key);

    return !request->bucket.size ||
           (slice_equal(key->bucket, request->bucket) && name.size >= request->feed.prefix.size &&
            slice_equal(slice_of(name.data, request->feed.prefix.size), request->feed.prefix));
}

// Whether the events show typed records as one value, which stands for several versions.
static bool shows_types(const struct consumer *consumer)
{
    return !consumer->request.feed.raw && bucket_is_redis(consumer->request.bucket);
}

static uint64_t slots_of(const struct consumer *consumer, const struct key *key)
{
    return slots_of_shard(key->low, consumer->progress.shards);
}

static bool is_exempt(const struct consumer *consumer, enum exemption exemption, unsigned incidents,
                      uint64_t slots)
{
    return verdict_exempts_after(consumer->watched->setup.verdict, exemption, incidents, slots);
}

// ---- versions that leave or arrive --------------------------------------------------------------

void watched_applied(struct watched *watched, const struct key *key, const struct delta *delta)
{
    const struct object object = {.versions = delta->versions, .count = delta->count};

    if (!watched)
        return;
    replaced_note(&watched->replaced, key, delta);
    if (record_is_lifetime(key->bucket, key->key))
        table_set(&watched->expiring, key->low, watched);
    for (uint32_t i = 0; i < delta->count; i++) {
        if (version_is_renewal(&delta->versions[i]) &&
            version_deadline(&object, &delta->versions[i]))
            table_set(&watched->expiring, key->high, watched);
    }
}

// An event shows a renewal or a reset only beside a value, whose expiry time then includes it.
static bool is_shown_renewal(const struct key *key, const struct version *version)
{
    return bucket_is_redis(key->bucket) && version->value.size &&
           (version->value.data[0] == RENEWAL_TAG || version->value.data[0] == RESET_TAG);
}

static bool node_stores(const struct watched_setup *setup, uint32_t node, struct key key,
                        struct dot dot)
{
    struct store *store = host_store(setup->sim, node);
    struct arena arena = {0};
    struct store_view view;
    bool is_stored;

    if (!store || !store_shards(store) || faults_is_victim(setup->faults, node))
        return false;
    key.shard = key_shard(&key, store_shards(store));
    is_stored = store_read(store, &key, &arena, &view) == 0 && mirror_version(&view.object, dot);
    arena_done(&arena);
    return is_stored;
}

static void loss_check(const struct consumer *consumer, const struct key *key, struct dot dot)
{
    const struct watched_setup *setup = &consumer->watched->setup;

    for (uint32_t node = 0; node < sim_nodes(setup->sim); node++) {
        if (!node_stores(setup, node, *key, dot))
            continue;
        report(consumer, key,
               "loses (%" PRIx64 ",%" PRIu64 "), which no write replaced and n%" PRIu32 " stores",
               dot.actor, dot.counter, node + 1);
        return;
    }
}

static bool is_shown_replaced(const struct consumer *consumer, const struct key *key,
                              struct dot dot)
{
    return replaced_within(&consumer->watched->replaced, key, dot,
                           &place_of(&consumer->progress, key)->shown);
}

// A version can leave the mirror before the cursor has the write that replaces it: it expires on
// one replica, or a sibling hides it in a typed view. It may then return.
static bool on_removed(void *data, const struct mirror_key *entry, const struct version *version,
                       bool in_resync)
{
    struct consumer *consumer = data;
    const struct watched *watched = consumer->watched;
    struct dot dot = version->dot;
    bool is_replaced = replaced_anywhere(&watched->replaced, &entry->key, dot);

    if (version->expires_ms || shows_types(consumer) ||
        table_find(&watched->expiring, entry->key.low) ||
        table_find(&watched->expiring, entry->key.high) || is_shown_renewal(&entry->key, version)) {
        if (!in_resync)
            buffer_add(&consumer->drops, &(struct drop){entry, dot, true}, sizeof(struct drop));
        return false;
    }
    if (is_replaced)
        return true;
    if (in_resync)
        buffer_add(&consumer->drops, &(struct drop){entry, dot, false}, sizeof(struct drop));
    else
        loss_check(consumer, &entry->key, dot);
    return true;
}

// A resync may begin at a replica that lacks a version, and deliver it later, even in the same
// page. The cursor describes only the end of the page, so the mirror is compared with it there.
static void drops_check(struct consumer *consumer)
{
    const struct drop *drops = (const void *)consumer->drops.data;

    for (size_t i = 0; i < consumer->drops.size / sizeof *drops; i++) {
        const struct mirror_key *entry = drops[i].entry;
        struct dot dot = drops[i].dot;

        if (entry->awaits_put || mirror_version(&entry->object, dot))
            continue;
        if (drops[i].may_be_hidden && is_shown_replaced(consumer, &entry->key, dot))
            (void)clock_add((struct clock *)(uintptr_t)&entry->removed, dot);
        if (!drops[i].may_be_hidden &&
            clock_contains(&place_of(&consumer->progress, &entry->key)->done, dot))
            loss_check(consumer, &entry->key, dot);
    }
    consumer->drops.size = 0;
}

// If corruption destroys the only replica of a write, the version that it replaced returns.
static void on_returned(void *data, const struct key *key)
{
    const struct consumer *consumer = data;

    if (!is_exempt(consumer, EXEMPT_FEED_LOST_WRITE, INCIDENT_WRITE_LOST, slots_of(consumer, key)))
        report(consumer, key, "returns to an older state without a reset");
}

static void on_wrong(void *data, const struct key *key, const char *why)
{
    report(data, key, "%s", why);
}

// A node that is down may have the version on its disk, and a lost disk may have had it.
static bool is_undoable(const struct watched_setup *setup, struct key key, struct dot dot)
{
    bool is_pending = false;

    for (uint32_t node = 0; node < sim_nodes(setup->sim); node++) {
        const struct store *store = host_store(setup->sim, node);

        if (early_is_pending(setup->early, setup->sim, node, &key, dot))
            is_pending = true;
        else if (!store ||
                 (store_shards(store) &&
                  clock_contains(store_clock(store, key_shard(&key, store_shards(store))), dot)))
            return false;
    }
    return is_pending && !early_was_durable(setup->early, &key, dot);
}

static void key_check(const struct consumer *consumer, const struct mirror_key *entry)
{
    const struct watched_setup *setup = &consumer->watched->setup;

    if (!is_watched(consumer, &entry->key))
        report(consumer, &entry->key, "is outside the filter");
    for (uint32_t i = 0; i < entry->object.count; i++) {
        struct dot dot = entry->object.versions[i].dot;

        if (is_undoable(setup, entry->key, dot))
            report(consumer, &entry->key, "shows (%" PRIx64 ",%" PRIu64 ") before it is durable",
                   dot.actor, dot.counter);
    }
}

// ---- commits ------------------------------------------------------------------------------------

struct sent_commit {
    const struct store_write *records;
    size_t count;
};

void watched_committed(struct watched *watched, struct slice records)
{
    struct buffer list = {0};
    struct sent_commit commit;
    struct reader reader;

    if (!watched || table_find(&watched->commit_hashes, hash_64(records)))
        return;
    table_set(&watched->commit_hashes, hash_64(records), watched);
    reader = reader_of(arena_copy(&watched->arena, records));
    for (struct written at; written_next(&reader, &watched->arena, &at);) {
        struct store_write record = {.delta = at.delta};

        check(key_make(watched->setup.moves->newest->seed, 1, at.bucket, at.key, &record.key) == 0);
        buffer_add(&list, &record, sizeof record);
    }
    commit.records = memcpy(arena_alloc(&watched->arena, list.size), list.data, list.size);
    commit.count = list.size / sizeof *commit.records;
    buffer_add(&watched->commits, &commit, sizeof commit);
    buffer_done(&list);
}

static bool is_mirrored(const struct consumer *consumer, const struct store_write *record)
{
    const struct mirror_key *entry = mirror_find(&consumer->mirror, &record->key);

    for (uint32_t i = 0; entry && i < entry->object.count; i++) {
        if (clock_contains(&record->delta.dots, entry->object.versions[i].dot))
            return true;
    }
    return false;
}

// Deleted and overwritten records are judged by the cursor, which exact_check ties to the mirror.
static void commit_check(const struct consumer *consumer, const struct sent_commit *commit)
{
    const struct clock *done = &place_of(&consumer->progress, &commit->records->key)->done;
    const struct key *missing = NULL;
    size_t received = 0;

    for (const struct store_write *at = commit->records; at < commit->records + commit->count;
         at++) {
        bool is_shown = is_mirrored(consumer, at);

        if (is_shown || clock_covers(done, &at->delta.dots))
            received++;
        else
            missing = &at->key;
        if (is_shown && !clock_covers(done, &at->delta.context))
            report(consumer, &at->key,
                   "has a commit at a whole mark, but not all that it had seen");
    }
    if (received && missing)
        report(consumer, missing,
               "is missing at a whole mark, which has %zu of a commit's %zu records", received,
               commit->count);
    else if (received)
        probe_hit(consumer->watched->setup.sim, PROBE_FEED_WHOLE);
}

static void commits_check(const struct consumer *consumer)
{
    const struct buffer *commits = &consumer->watched->commits;

    for (size_t at = 0; at < commits->size; at += sizeof(struct sent_commit))
        commit_check(consumer, (const void *)(commits->data + at));
}

// ---- marks --------------------------------------------------------------------------------------

void watched_acknowledged(struct watched *watched, const struct key *key, struct dot dot)
{
    struct ack ack = {.key = {.low = key->low, .high = key->high}, .dot = dot};

    if (!watched)
        return;
    ack.wall_ms = sim_wall_ms(watched->setup.sim);
    buffer_add(&watched->acks, &ack, sizeof ack);
}

// However wrong its time is, a mark must follow the writes from before the work on it began.
static bool mark_is_exempt(const struct consumer *consumer, const struct ack *ack)
{
    return (ack->wall_ms >= consumer->mark_ms_min &&
            is_exempt(consumer, EXEMPT_FEED_CLOCK, INCIDENT_CLOCK_WRONG, ALL_SLOTS)) ||
           is_exempt(consumer, EXEMPT_FEED_MARK_LOST_DISK,
                     INCIDENT_RESTORED | INCIDENT_DECLARED_DEAD, slots_of(consumer, &ack->key));
}

static void mark_check(struct consumer *consumer, uint64_t time_ms)
{
    const struct watched *watched = consumer->watched;
    const struct ack *acks = (const void *)watched->acks.data;
    size_t count = watched->acks.size / sizeof *acks, *at = &consumer->acks_marked;

    consumer->has_final_mark = watched->is_healed;
    if (time_ms > sim_wall_ms(watched->setup.sim) &&
        !is_exempt(consumer, EXEMPT_FEED_CLOCK, INCIDENT_CLOCK_WRONG, ALL_SLOTS))
        report(consumer, NULL, "a mark has a time in the future");
    for (; *at < count && acks[*at].wall_ms < time_ms; ++*at) {
        const struct ack *ack = &acks[*at];
        const struct cursor_place *place = place_of(&consumer->progress, &ack->key);

        if (place->state != CURSOR_NONE && !clock_contains(&place->done, ack->dot) &&
            !mark_is_exempt(consumer, ack))
            report(consumer, NULL,
                   "a mark precedes (%" PRIx64 ",%" PRIu64 "), acknowledged %" PRIu64 " ms earlier",
                   ack->dot.actor, ack->dot.counter, time_ms - ack->wall_ms);
    }
    consumer->mark_ms_min = consumer->page_ms;
    if (consumer->request.feed.whole)
        commits_check(consumer);
}

// ---- resyncs ------------------------------------------------------------------------------------

void watched_asked(struct consumer *consumer)
{
    consumer->acks_asked = consumer->watched->acks.size / sizeof(struct ack);
}

// A resync must begin with every write that a strict quorum has acknowledged. drops_check then
// shows that it sweeps none of them. The first snapshot of a bucket may be a `local` read.
static void reset_check(const struct consumer *consumer, const struct feed_event *reset)
{
    const struct ack *acks = (const void *)consumer->watched->acks.data;

    if (reset->reason == FEED_SNAPSHOT && consumer->request.bucket.size &&
        consumer->watched->setup.moves->newest->regions.count)
        return;
    for (size_t i = 0; i < consumer->acks_asked; i++) {
        const struct cursor_place *place = place_of(&consumer->progress, &acks[i].key);
        uint64_t hash = bits_reverse(acks[i].key.low) >> 48;

        if (hash < reset->first || hash > reset->last || place->state < CURSOR_SCAN ||
            clock_contains(&place->done, acks[i].dot) ||
            is_exempt(consumer, EXEMPT_FEED_MARK_LOST_DISK,
                      INCIDENT_RESTORED | INCIDENT_DECLARED_DEAD, slots_of(consumer, &acks[i].key)))
            continue;
        report(consumer, NULL,
               "a resync lacks (%" PRIx64 ",%" PRIu64 "), which a strict quorum had acknowledged",
               acks[i].dot.actor, acks[i].dot.counter);
        return;
    }
}

// ---- gaps ---------------------------------------------------------------------------------------

// Owners that did not see a member leave must assume that its disk was lost.
static bool gap_has_cause(const struct consumer *consumer, enum feed_reason reason, uint64_t slots)
{
    const struct incidents *incidents = consumer->watched->setup.verdict->incidents;
    const unsigned losses = INCIDENT_DISK_LOST | INCIDENT_DECLARED_DEAD;

    switch (reason) {
    case FEED_SNAPSHOT:
        return consumer->request.feed.start == FEED_FROM_SNAPSHOT;
    case FEED_TRIMMED:
        return incidents_any(incidents, losses | INCIDENT_LOG_TRIMMED, slots) ||
               is_exempt(consumer, EXEMPT_FEED_GAP_MOVED, INCIDENT_MOVED | INCIDENT_FILLED, slots);
    case FEED_LOST:
        return incidents_any(incidents, losses, slots) ||
               is_exempt(consumer, EXEMPT_FEED_GAP_MOVED, INCIDENT_MOVED, slots);
    default:
        return !consumer->watched->is_healed;
    }
}

// A shard's halves inherit its gap, so the cause may be anywhere in the shard that the feed began
// with.
static void gap_check(const struct consumer *consumer, enum feed_reason reason, uint64_t shard)
{
    if (!gap_has_cause(consumer, reason,
                       slots_of_shard(shard, consumer->start.shards ? consumer->start.shards : 1)))
        report(consumer, NULL,
               "a gap has the reason \"%s\", but nothing of that kind happened to shard %" PRIu64,
               feed_reason_names[reason], shard);
}

// The first shard that the text of a GAP names.
static uint64_t gap_shard(struct slice text)
{
    char line[256];

    snprintf(line, sizeof line, "%.*s", (int)text.size, (const char *)text.data);
    return strtoul(line + strcspn(line, "0123456789"), NULL, 10);
}

void watched_gap(struct watched *watched, const struct consumer *consumer, struct slice text)
{
    const uint8_t *colon = text.size ? memchr(text.data, ':', text.size) : NULL;

    probe_hit(watched->setup.sim, PROBE_FEED_GAP);
    if (consumer->request.feed.resync)
        report(consumer, NULL, "GAP although the request allows a resync");
    for (int reason = FEED_TRIMMED; colon && feed_reason_names[reason]; reason++) {
        if (slice_is(slice_of(text.data, (size_t)(colon - text.data)), feed_reason_names[reason])) {
            gap_check(consumer, (enum feed_reason)reason, gap_shard(text));
            return;
        }
    }
    report(consumer, NULL, "GAP without a reason");
}

// ---- the mirror and a replica -------------------------------------------------------------------

struct comparison {
    const struct consumer *consumer;
    uint32_t node, shard;
    uint64_t expired_ms; // versions that expire by then may or may not be there
    bool is_final;
    struct dot extra; // the last difference
    const struct key *key;
    bool is_missing;     // from the mirror, not from the replica
    struct table stored; // the keys that the replica has
    struct arena arena;
};

static bool may_have_expired(const struct comparison *comparison, const struct version *version)
{
    return version->expires_ms && version->expires_ms <= comparison->expired_ms;
}

// The first version of `object` that `other` lacks, or NULL.
static const struct version *version_extra(const struct comparison *comparison,
                                           const struct object *object, const struct object *other)
{
    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *version = &object->versions[i];
        const struct version *same = mirror_version(other, version->dot);

        if (same ? !slice_equal(same->value, version->value) ||
                       same->expires_ms != version->expires_ms
                 : !may_have_expired(comparison, version) &&
                       !is_shown_renewal(comparison->key, version))
            return version;
    }
    return NULL;
}

// Returns whether they differ.
static bool versions_compare(struct comparison *comparison, const struct object *stored,
                             const struct object *mirrored)
{
    const struct version *missing = version_extra(comparison, stored, mirrored);
    const struct version *extra = missing ? missing : version_extra(comparison, mirrored, stored);

    if (extra) {
        comparison->extra = extra->dot;
        comparison->is_missing = missing;
    }
    return extra;
}

// Compares what a reader and the consumer will see at a time, if nothing more is written.
static bool views_compare(struct comparison *comparison, const struct object *stored,
                          const struct object *mirrored, uint64_t at_ms)
{
    struct version text = {0};
    struct object left, seen, view = {.versions = &text};

    if (at_ms < comparison->expired_ms)
        return false;
    object_copy(&comparison->arena, stored, &left);
    object_copy(&comparison->arena, mirrored, &seen);
    object_expire(&left, at_ms);
    object_expire(&seen, at_ms);
    view.count = typed_text_of(left.versions, left.count, &comparison->arena, &text);
    text.expires_ms = 0;
    seen.count = seen.count > 0;
    if (seen.count)
        seen.versions[0].expires_ms = 0;
    return versions_compare(comparison, &view, &seen);
}

static bool key_differs(struct comparison *comparison, const struct object *stored,
                        const struct object *mirrored, uint64_t expired_ms)
{
    struct object resolved; // with the deadlines of its renewals
    bool differs;

    comparison->expired_ms = expired_ms;
    object_copy(&comparison->arena, stored, &resolved);
    object_expire(&resolved, 0);
    if (bucket_is_redis(comparison->key->bucket))
        counter_flatten(&comparison->arena, &resolved);
    stored = &resolved;
    if (!shows_types(comparison->consumer))
        return versions_compare(comparison, stored, mirrored);
    differs = views_compare(comparison, stored, mirrored, expired_ms);
    for (uint32_t i = 0; !differs && i < stored->count; i++) {
        uint64_t expires_ms = stored->versions[i].expires_ms;

        differs = expires_ms && (views_compare(comparison, stored, mirrored, expires_ms - 1) ||
                                 views_compare(comparison, stored, mirrored, expires_ms));
    }
    return differs;
}

// After a relayed fill, replicas can be ahead of their clocks until they converge.
static void key_compare(struct comparison *comparison, const struct key *key,
                        const struct object *stored, const struct object *mirrored)
{
    const struct consumer *consumer = comparison->consumer;
    uint64_t expired_ms = sim_wall_ms(consumer->watched->setup.sim) + EXPIRY_EARLY_MS;
    struct object unexpired;

    comparison->key = key;
    if (!key_differs(comparison, stored, mirrored, expired_ms))
        return;
    // An event omits an expired text that is still stored, and its sums then do not name that text.
    object_copy(&comparison->arena, stored, &unexpired);
    if (bucket_is_redis(key->bucket) && object_expire(&unexpired, expired_ms) &&
        !key_differs(comparison, &unexpired, mirrored, expired_ms))
        return;
    if (!key_differs(comparison, stored, mirrored, UINT64_MAX) &&
        is_exempt(consumer, EXEMPT_FEED_CLOCK, INCIDENT_CLOCK_TRUSTED, ALL_SLOTS))
        return;
    report(consumer, key,
           "%s (%" PRIx64 ",%" PRIu64 "), although the cursor has caught up with n%" PRIu32,
           comparison->is_missing ? "lacks" : "keeps", comparison->extra.actor,
           comparison->extra.counter, comparison->node + 1);
}

// A feed from now owes no event for what was written before it began. Such a version can have a
// deferred dot, whose event is owed only once the cursor has that dot.
static bool predates(const struct consumer *consumer, const struct key *key,
                     const struct store_item *item)
{
    bool all = consumer->request.feed.start == FEED_FROM_NOW &&
               !mirror_is_swept(&consumer->mirror, feed_hash(item->tree_key));

    for (uint32_t i = 0; all && i < item->object.count; i++) {
        struct dot dot = item->object.versions[i].dot;

        all = clock_contains(&place_of(&consumer->start, key)->done, dot) ||
              !clock_contains(&place_of(&consumer->progress, key)->done, dot);
    }
    return all;
}

// Events show a member with the deadline from its expiry register.
static struct object item_dated(struct comparison *comparison, const struct key *key,
                                const struct object *stored)
{
    struct store *store = host_store(comparison->consumer->watched->setup.sim, comparison->node);
    struct key place = lifetime_key(&comparison->arena, key);
    struct lifetime lifetime = {0};
    struct store_view view;

    place.shard = comparison->shard;
    if (record_is_member(key->bucket, key->key) &&
        !store_read(store, &place, &comparison->arena, &view))
        lifetime = lifetime_decode(&comparison->arena, &view.object);
    return lifetime_apply(&comparison->arena, &lifetime, stored);
}

static void item_compare(struct comparison *comparison, const struct store_item *item)
{
    const struct consumer *consumer = comparison->consumer;
    struct key key = key_of_tree(item->tree_key, 1);
    const struct mirror_key *entry = mirror_find(&consumer->mirror, &key);
    struct object dated;

    key.bucket = item->bucket;
    key.key = item->key;
    if (!item->object.count || !is_watched(consumer, &key) ||
        record_is_lifetime(key.bucket, key.key))
        return;
    dated = item_dated(comparison, &key, &item->object);
    table_set(&comparison->stored, key.high, comparison);
    if (entry || !predates(consumer, &key, item))
        key_compare(comparison, &key, &dated, entry ? &entry->object : &(struct object){0});
}

static void shard_compare(const struct consumer *consumer, uint32_t node, uint32_t shard,
                          bool is_final)
{
    const struct watched_setup *setup = &consumer->watched->setup;
    struct comparison comparison = {
        .consumer = consumer, .node = node, .shard = shard, .is_final = is_final};
    struct store_scan scan = {.shard = shard, .items_max = 256, .bytes_max = 1 << 20};
    struct store_page page = {.more = true};
    uint8_t after[TREE_KEY_SIZE];

    while (page.more &&
           store_scan(host_store(setup->sim, node), &scan, &comparison.arena, &page) == 0) {
        for (uint32_t i = 0; i < page.count; i++)
            item_compare(&comparison, &page.items[i]);
        scan.after = memcpy(after, page.reached, sizeof after);
    }
    for (size_t i = 0; !page.more && i < consumer->mirror.count; i++) {
        const struct mirror_key *entry = consumer->mirror.keys[i];

        if (key_shard(&entry->key, consumer->progress.shards) == shard &&
            !table_find(&comparison.stored, entry->key.high))
            key_compare(&comparison, &entry->key, &(struct object){0}, &entry->object);
    }
    probe_hit(setup->sim, PROBE_FEED_COMPARED);
    table_done(&comparison.stored);
    arena_done(&comparison.arena);
}

// The clock of a complete replica that can be compared with the cursor, or NULL.
static const struct clock *replica_clock(const struct consumer *consumer, uint32_t node,
                                         uint32_t shard)
{
    const struct store *store = host_store(consumer->watched->setup.sim, node);
    struct store_shard state;

    if (!store || store_shards(store) != consumer->progress.shards)
        return NULL;
    store_shard(store, shard, &state);
    return state.born && !replica_is_ahead(host_node(consumer->watched->setup.sim, node), shard)
               ? store_clock(store, shard)
               : NULL;
}

// Each call looks at another shard and node.
static void exact_check(const struct consumer *consumer)
{
    const struct watched_setup *setup = &consumer->watched->setup;
    uint64_t draw = rng_mix(consumer->pages);
    uint32_t shard = (uint32_t)(draw % consumer->progress.shards), nodes = sim_nodes(setup->sim);
    const struct cursor_place *place = &consumer->progress.places[shard];

    if (!is_followed(place) || !clock_covers(&place->done, &place->shown))
        return;
    for (uint32_t i = 0; i < nodes; i++) {
        uint32_t node = (uint32_t)(((draw >> 32) + i) % nodes);
        const struct clock *clock = replica_clock(consumer, node, shard);

        if (clock && clock_equal(clock, &place->done) &&
            !faults_have_corrupted(setup->faults, node)) {
            shard_compare(consumer, node, shard, false);
            return;
        }
    }
}

// ---- the final mirror and its mutants -----------------------------------------------------------

// The consumer has missed all events of a key, has missed the last one, or gets the last two again.
static bool mutant_is_rejected(struct consumer *consumer, struct mirror_key *mutant,
                               enum mutation mutation, uint32_t node)
{
    struct watched_setup *setup = &consumer->watched->setup;
    struct mirror *mirror = &consumer->mirror;
    const struct mirror_key original = *mutant;
    struct verdict *verdict = setup->verdict, scratch = verdict_scratch(verdict);

    setup->verdict = &scratch;
    if (mutation == MUTATION_ERASE) {
        table_remove(&mirror->by_hash, original.key.high);
    } else if (mutation == MUTATION_REVERT) {
        mutant->object = original.previous;
    } else {
        mutant->removed = clock_in(&mirror->arena);
        clock_copy(&mutant->removed, &original.removed);
        mirror_replace(mirror, mutant, &original.previous);
        mirror_replace(mirror, mutant, &original.object);
    }
    shard_compare(consumer, node, key_shard(&original.key, consumer->progress.shards), true);
    *mutant = original;
    table_set(&mirror->by_hash, original.key.high, mutant);
    setup->verdict = verdict;
    return verdict_discard(&scratch);
}

// Whether `object` has a version that `other` lacks, and that has not expired.
static bool has_lasting_extra(const struct consumer *consumer, const struct key *key,
                              const struct object *object, const struct object *other)
{
    struct comparison now = {
        .key = key, .expired_ms = sim_wall_ms(consumer->watched->setup.sim) + EXPIRY_EARLY_MS};

    return version_extra(&now, object, other);
}

static void key_mutate(struct consumer *consumer, struct mirror_key *entry)
{
    const struct watched_setup *setup = &consumer->watched->setup;
    bool has_value = has_lasting_extra(consumer, &entry->key, &entry->object, &(struct object){0});
    bool has_changed = has_lasting_extra(consumer, &entry->key, &entry->previous, &entry->object);
    uint32_t shard = key_shard(&entry->key, consumer->progress.shards), node = 0;

    while (node < sim_nodes(setup->sim) && !replica_clock(consumer, node, shard))
        node++;
    if (node == sim_nodes(setup->sim) || !verdict_is_clean(setup->verdict))
        return;
    for (enum mutation mutation = 0; mutation < MUTATIONS; mutation++) {
        if (mutation == MUTATION_ERASE ? has_value : has_changed)
            verdict_add_mutant(setup->verdict, MUTANT_FEED, mutation,
                               mutant_is_rejected(consumer, entry, mutation, node));
    }
}

bool watched_is_final(struct watched *watched, struct consumer *consumer)
{
    const struct cursor *cursor = &consumer->progress;
    uint32_t nodes = sim_nodes(watched->setup.sim);

    if (cursor->shards != moves_look(watched->setup.moves)->shards ||
        (consumer->request.feed.mark_ms && !consumer->has_final_mark))
        return false;
    for (uint32_t i = 0; i < cursor->shards * nodes; i++) {
        const struct cursor_place *place = &cursor->places[i / nodes];
        const struct clock *clock = replica_clock(consumer, i % nodes, i / nodes);

        if (place->state != CURSOR_NONE &&
            (!is_followed(place) || (clock && !clock_covers(&place->done, clock))))
            return false;
    }
    for (uint32_t i = 0; i < cursor->shards * nodes; i++) {
        if (is_followed(&cursor->places[i / nodes]) &&
            replica_clock(consumer, i % nodes, i / nodes))
            shard_compare(consumer, i % nodes, i / nodes, true);
    }
    for (size_t i = 0; i < MUTANT_KEYS && i < consumer->mirror.count; i++)
        key_mutate(consumer,
                   consumer->mirror.keys[(rng_mix(consumer->pages) + i) % consumer->mirror.count]);
    return true;
}

// ---- pages --------------------------------------------------------------------------------------

static void event_tell(const struct consumer *consumer, const struct feed_event *event)
{
    static const enum probe probes[] = {[FEED_PUT] = PROBE_FEED_PUT,
                                        [FEED_DELETE] = PROBE_FEED_DELETE,
                                        [FEED_RESET] = PROBE_FEED_RESYNC,
                                        [FEED_SWEEP] = PROBE_FEED_SWEEP,
                                        [FEED_MARK] = PROBE_FEED_MARK};
    struct sim *sim = consumer->watched->setup.sim;
    struct buffer text = {0};

    if (event->kind != FEED_RESET || event->reason != FEED_SNAPSHOT)
        probe_hit(sim, probes[event->kind]);
    if (!sim_listens(sim))
        return;
    buffer_add_format(&text, "%s ", feed_event_names[event->kind]);
    text_add_shown(&text, event->key);
    for (uint32_t i = 0; i < event->version_count; i++)
        buffer_add_format(&text, " (%" PRIx64 ",%" PRIu64 ")", event->versions[i].dot.actor,
                          event->versions[i].dot.counter);
    if (event->kind == FEED_RESET)
        buffer_add_format(&text, "from %" PRIu32 ": %s", event->first,
                          feed_reason_names[event->reason]);
    sim_line(sim, -1, "watcher %" PRIu32 ": %.*s", consumer->index, (int)text.size,
             (const char *)text.data);
    buffer_done(&text);
}

// A resync that was decided under faults may begin only after they have ended.
static bool awaits_unreachable_reset(const struct cursor *cursor)
{
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        if (cursor->places[shard].state == CURSOR_NEW &&
            cursor->places[shard].reason == FEED_UNREACHABLE)
            return true;
    }
    return false;
}

void watched_page(struct watched *watched, struct consumer *consumer, const struct reply *reply)
{
    bool is_first = !consumer->cursor.size;
    bool was_decided = !is_first && awaits_unreachable_reset(&consumer->progress);

    consumer->cursor.size = 0;
    buffer_add_slice(&consumer->cursor, reply->after);
    arena_reset(&consumer->arena);
    check(cursor_decode(reply->after, &consumer->arena, &consumer->progress) == 0);
    if (is_first)
        check(cursor_decode(reply->after, &watched->arena, &consumer->start) == 0);
    for (uint32_t i = 0; i < reply->feed.count; i++) {
        const struct feed_event *event = &reply->feed.events[i];
        const struct mirror_key *entry;

        event_tell(consumer, event);
        entry = mirror_apply(&consumer->mirror, event);
        if (event->kind == FEED_RESET)
            reset_check(consumer, event);
        if (entry)
            key_check(consumer, entry);
        else if (event->kind == FEED_RESET && !(was_decided && event->reason == FEED_UNREACHABLE))
            gap_check(consumer, event->reason, bits_reverse((uint64_t)event->first << 48));
        else if (event->kind == FEED_MARK)
            mark_check(consumer, event->time_ms);
    }
    drops_check(consumer);
    consumer->page_ms = sim_wall_ms(watched->setup.sim);
    if (++consumer->pages % COMPARE_PAGES == 0)
        exact_check(consumer);
}

void watched_healed(struct watched *watched)
{
    watched->is_healed = true;
}

void consumer_init(struct consumer *consumer, struct watched *watched, uint32_t index)
{
    consumer->index = index;
    consumer->watched = watched;
    consumer->mirror.seed = watched->setup.moves->newest->seed;
    consumer->mirror.calls = (struct mirror_calls){on_removed, on_returned, on_wrong, consumer};
}

void consumer_done(struct consumer *consumer)
{
    mirror_done(&consumer->mirror);
    buffer_done(&consumer->cursor);
    buffer_done(&consumer->drops);
    arena_done(&consumer->arena);
}

void watched_done(struct watched *watched)
{
    table_done(&watched->expiring);
    replaced_done(&watched->replaced);
    buffer_done(&watched->acks);
    buffer_done(&watched->commits);
    table_done(&watched->commit_hashes);
    arena_done(&watched->arena);
}
