// SPDX-License-Identifier: Apache-2.0
// A round passes through the shards, and examines the keys that their timetables
// (memory/timetable.h) show as due. It surveys a whole shard if the timetable is missing or has too
// few cells, and now and then to find records that corruption had hidden. On a large store
// that is not cached, a slow *patrol* replaces those periodic surveys.
#include "node/store/write/sweep.h"

#include "base/err.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/group.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/walk.h"
#include "node/store/write/change.h"
#include "node/store/write/registry.h"
#include "node/store/write/write_state.h"

enum {
    RECHECK_MS = 60000,     // of what could not be read; also the least time between surveys
    SURVEY_MS_PER_KEY = 10, // the time between surveys grows with the store
    SURVEY_ITEMS = 4096,    // a round that has surveyed this many postpones periodic surveys
    PATROL_MS_PER_KEY = 100,
    CELL_KEYS_MIN = 2,
    CELLS_SHARE = 8,          // the cells of one kind may take this part of a memtable's size
    CELL_BYTES_MIN = 4 << 10, // or more, to keep a cell near this much of the data file
    CELLS_PER_ITEM = 4096,    // searching them costs as much as examining a record
    FETCH_MS_MAX = 5000,
    FETCH_RUNS = 32,
    FETCH_RUN_ITEMS = 64,
    FETCH_ITEMS = 128, // of the current run
    FETCH_ENTRIES = 64,
    LAPSED_BYTES_MAX = 2 << 20,
    LAPSED_RECORDS_MAX = 256
};

// One call of store_sweep.
struct step {
    uint64_t wall_ms;
    int64_t items; // that it may still examine
    uint32_t dropped;
    uint64_t retained_ms; // the deadline of the last examined record, if that was retained; or 0
};

uint32_t expire_apply(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], uint64_t wall_ms,
                      uint64_t position)
{
    struct key key = key_of_tree(tree_key, store->shards);
    struct change change;
    struct object next;
    uint32_t dropped;

    if (change_begin(store, &key, &store->arena, &change) || !change.found)
        return 0;
    object_copy(&store->arena, &change.old, &next);
    dropped = object_drop_expired(&next, wall_ms);
    if (dropped)
        change_put(store, &change, &next, position);
    return dropped;
}

static bool item_is_due(const struct store_item *item, uint64_t wall_ms)
{
    for (uint32_t i = 0; i < item->object.count; i++) {
        uint64_t expires_ms = version_deadline(&item->object, &item->object.versions[i]);

        if (expires_ms && expires_ms <= wall_ms)
            return true;
    }
    return false;
}

static uint64_t time_before(uint64_t wall_ms, uint64_t delay_ms)
{
    return wall_ms > delay_ms ? wall_ms - delay_ms : 0;
}

// The latest deadline that the sweep may act on.
static uint64_t due_time(const struct replica *replica, enum expiry_kind kind, uint64_t wall_ms)
{
    uint64_t limit_ms = replica->sweep_limit_ms[kind];

    return time_before(limit_ms && limit_ms < wall_ms ? limit_ms : wall_ms,
                       kind == EXPIRY_PLAIN ? 0 : STORE_LOCKABLE_DELAY_MS);
}

// The sweep examines the retained strings up to this deadline again.
static uint64_t waiver_time(const struct store *store)
{
    return time_before(store->writes->waiver.since_ms, STORE_LOCKABLE_DELAY_MS);
}

bool store_has_expired(const struct store *store, uint32_t shard, enum expiry_kind kind,
                       uint64_t wall_ms)
{
    const struct replica *replica = &store->replicas[shard];

    return replica->expiring &&
           !deadline_outlasts(timetable_earliest_ms(&replica->timetable, kind), wall_ms);
}

void store_limit_sweep(struct store *store, uint32_t shard, enum expiry_kind kind,
                       uint64_t limit_ms)
{
    store->replicas[shard].sweep_limit_ms[kind] = limit_ms ? limit_ms : 1;
}

void store_retain(struct store *store, uint64_t created_ms, struct retention_waiver waiver)
{
    store->writes->waiver = waiver;
    store->writes->retained_ms = created_ms;
}

static struct key key_of_item(const struct store *store, const struct store_item *item)
{
    struct key key = key_of_tree(item->tree_key, store->shards);

    key.bucket = item->bucket;
    key.key = item->key;
    return key;
}

static void revisit(struct store *store, const uint8_t *tree_key, enum expiry_kind kind,
                    uint64_t deadline_ms)
{
    timetable_add(&replica_of(store, tree_key)->timetable, tree_key, kind, deadline_ms);
}

// ---- sets and hashes ----------------------------------------------------------------------------

// When the last version of a member expires; 0: never.
static uint64_t member_deadline(const struct lifetime *lifetime, const struct object *member)
{
    uint64_t last_ms = 0;

    for (uint32_t i = 0; i < member->count; i++) {
        uint64_t deadline_ms = lifetime_deadline(lifetime, member, &member->versions[i]);

        if (version_is_reset(&member->versions[i]))
            continue;
        if (!deadline_ms)
            return 0;
        last_ms = deadline_ms > last_ms ? deadline_ms : last_ms;
    }
    return last_ms;
}

// An expiry register is unused once its group has no members. Otherwise the sweep returns to it
// when the first member expires, even if that member is deleted before this run reaches it.
static bool register_is_unused(struct store *store, const struct store_item *item, uint64_t wall_ms)
{
    const struct store_scan scan = {key_tree_shard(item->tree_key, store->shards), NULL,
                                    STORE_GLANCE_ITEMS, SIZE_MAX};
    struct lifetime lifetime = lifetime_decode(&store->arena, &item->object);
    struct store_page page;

    if (store_scan_group(store, &scan, item->tree_key, &store->arena, &page) || page.broken ||
        page.has_corrupt) {
        revisit(store, item->tree_key, EXPIRY_REAPED, wall_ms + RECHECK_MS);
        return false;
    }
    for (const struct store_item *at = page.items; at < page.items + page.count; at++) {
        if (!record_is_member(at->bucket, at->key))
            continue;
        // A deleted member remains until its extra context has been stripped.
        revisit(store, item->tree_key, EXPIRY_REAPED,
                at->object.count ? member_deadline(&lifetime, &at->object) : wall_ms);
        return false;
    }
    return !page.more;
}

static void lapsed_note(struct write_state *state, struct store_lapsed record, size_t bytes,
                        bool is_due)
{
    bool continues = record.records && state->lapsed && state->lapsed->records &&
                     state->lapsed->records < LAPSED_RECORDS_MAX &&
                     state->lapsed->key.low == record.key.low &&
                     group_kind_of(state->lapsed->key.key) != GROUP_TEXT &&
                     group_kind_of(record.key.key) != GROUP_TEXT;

    if (state->lapsed_bytes > LAPSED_BYTES_MAX || !(continues || is_due))
        return;
    state->lapsed_bytes += bytes;
    if (!continues) {
        record.key.bucket = arena_copy(&state->lapsed_arena, record.key.bucket);
        record.key.key = arena_copy(&state->lapsed_arena, record.key.key);
        record.next = state->lapsed;
        state->lapsed = arena_alloc(&state->lapsed_arena, sizeof record);
        *state->lapsed = record;
    }
    state->lapsed->records += continues;
    state->lapsed->bytes += bytes;
}

// A reset that a wrong clock has dated far ahead is due as well. The key stays due until the
// delete, because the reports that one attempt requests would be outdated after RECHECK_MS.
static void resets_check(struct store *store, const struct store_item *item, uint64_t wall_ms)
{
    struct store_lapsed record = {.key = key_of_item(store, item)};
    uint64_t due_ms = time_before(wall_ms, STORE_LOCKABLE_DELAY_MS);

    for (uint32_t i = 0; i < item->object.count; i++) {
        const struct version *version = &item->object.versions[i];
        uint64_t stamp_ms = version->stamp >> STAMP_LOGICAL_BITS;
        uint64_t deadline_ms = stamp_ms < wall_ms + RECHECK_MS ? stamp_ms : due_ms;

        if (!version_is_reset(version) || reset_is_needed(&item->object, version))
            continue;
        revisit(store, item->tree_key, EXPIRY_RESET, deadline_ms);
        if (deadline_ms > due_ms)
            continue;
        record.deadline_ms = stamp_ms;
        lapsed_note(store->writes, record, item->key.size + sizeof record, true);
        return;
    }
}

// Whether a sum has expired by the deadline of a text or renewal that may not have seen it. Another
// replica may have swept that version before the sum arrived, and would keep the sum. If one node
// coordinates both INCR and EXPIRE, the renewal has seen the sum.
static bool has_borrowed_expiry(const struct object *object, const struct version *sum,
                                uint64_t due_ms)
{
    struct renewed renewed;

    if (version_is_renewal(sum) || typed_is_text(sum->value))
        return false;
    if (counter_text(object->versions, object->count) && counter_host(object, sum))
        return !deadline_outlasts(version_deadline(object, sum), due_ms);
    if (!deadline_outlasts(sum->expires_ms, due_ms))
        return false;
    renewed = renewals_apply(object, sum);
    return renewed.by && !deadline_outlasts(renewed.deadline_ms, due_ms) &&
           (renewed.by->dot.actor != sum->dot.actor || renewed.by->dot.counter < sum->dot.counter);
}

// Reports a counter with such a sum, whose removal may need a dot (core/prune/late.c).
static bool counter_check(struct store *store, struct store_lapsed record,
                          const struct store_item *item, uint64_t wall_ms)
{
    const struct replica *replica = replica_of(store, item->tree_key);

    if (item->object.count < 2 || !replica->sweep_limit_ms[EXPIRY_RENEWABLE] ||
        !bucket_class_of(item->bucket)->has_kinds)
        return false;
    record.deadline_ms = due_time(replica, EXPIRY_RENEWABLE, wall_ms);
    for (uint32_t i = 0; i < item->object.count; i++) {
        if (!has_borrowed_expiry(&item->object, &item->object.versions[i], record.deadline_ms))
            continue;
        revisit(store, item->tree_key, EXPIRY_RENEWABLE, record.deadline_ms);
        lapsed_note(store->writes, record, object_bytes(&item->object), true);
        return true;
    }
    return false;
}

// Postpones an expired string that an unreachable member may have renewed (core/prune/horizon.c).
static bool retention_check(struct store *store, const struct store_item *item, struct step *step)
{
    const struct replica *replica = replica_of(store, item->tree_key);
    uint64_t due_ms = due_time(replica, EXPIRY_RENEWABLE, step->wall_ms), last_ms = 0;
    uint64_t heard_ms = due_time(replica, EXPIRY_RETAINED, step->wall_ms);
    uint64_t waived_ms = waiver_time(store);
    bool is_old = false;

    if (heard_ms >= due_ms || !bucket_class_of(item->bucket)->has_kinds ||
        store->writes->waiver.databases & bucket_database_bit(item->bucket))
        return false;
    for (uint32_t i = 0; i < item->object.count; i++) {
        const struct version *version = &item->object.versions[i];
        uint64_t deadline_ms = version_deadline(&item->object, version);

        if (deadline_ms <= due_ms && deadline_ms > last_ms)
            last_ms = deadline_ms;
        is_old |= version_first_stamp(version) >> STAMP_LOGICAL_BITS <= store->writes->retained_ms;
    }
    if (!is_old || last_ms <= heard_ms)
        return false;
    // It must be due after the waiver, or every round would examine it again.
    revisit(store, item->tree_key, EXPIRY_RETAINED, last_ms > waived_ms ? last_ms : waived_ms + 1);
    step->retained_ms = last_ms;
    return true;
}

// Returns false for a record that this replica may drop by itself.
static bool lapsed_check(struct store *store, const struct store_item *item, struct step *step)
{
    struct replica *replica = replica_of(store, item->tree_key);
    struct store_lapsed record = {.key = key_of_item(store, item), .records = 1};
    uint64_t wall_ms = step->wall_ms, due_ms = time_before(wall_ms, STORE_LOCKABLE_DELAY_MS);
    struct lifetime lifetime;

    resets_check(store, item, wall_ms);
    if (record_is_lifetime(item->bucket, item->key)) {
        record.deadline_ms =
            item->object.count && register_is_unused(store, item, wall_ms) ? due_ms : 0;
    } else if (!record_is_member(item->bucket, item->key)) {
        return retention_check(store, item, step) || counter_check(store, record, item, wall_ms);
    } else if (lifetime_load(store, &record.key, &store->arena, &lifetime) == 0) {
        if (!replica->sweep_limit_ms[EXPIRY_RENEWABLE] && !lifetime.count)
            return false; // no node has taken over the reaping yet
        record.deadline_ms = member_deadline(&lifetime, &item->object);
    } else {
        revisit(store, item->tree_key, EXPIRY_REAPED, wall_ms + RECHECK_MS);
    }
    revisit(store, item->tree_key, EXPIRY_REAPED, record.deadline_ms);
    lapsed_note(store->writes, record, object_bytes(&item->object),
                !deadline_outlasts(record.deadline_ms, due_ms));
    return true;
}

const struct store_lapsed *store_lapsed(const struct store *store)
{
    return store->writes->lapsed;
}

// ---- runs ---------------------------------------------------------------------------------------

// Removes the record's expired versions, and schedules the others. Fails if the log has no room.
static int item_sweep(struct store *store, struct step *step, const struct store_item *item)
{
    struct replica *replica = replica_of(store, item->tree_key);
    bool is_renewable = bucket_class_of(item->bucket)->is_lockable;
    struct key key = key_of_item(store, item);
    struct log_record record = {
        .type = LOG_EXPIRE,
        .key = key_of_tree(item->tree_key, store->shards),
        .wall_ms =
            due_time(replica, is_renewable ? EXPIRY_RENEWABLE : EXPIRY_PLAIN, step->wall_ms)};
    uint32_t dropped = 0;

    if (item_is_due(item, record.wall_ms)) {
        uint64_t position;
        int err = record_append(store, &record, &position);

        if (err)
            return err;
        dropped = expire_apply(store, item->tree_key, record.wall_ms, position);
    }
    if (!dropped && store->writes->sweep.is_survey)
        (void)timetable_add_object(&replica->timetable, &key, NULL, &item->object,
                                   &store->writes->queue_budget);
    else if (!dropped)
        timetable_keep_object(&replica->timetable, &key, &item->object, record.wall_ms);
    step->dropped += dropped;
    return 0;
}

static int record_sweep(struct store *store, struct step *step, struct walk_item *walk)
{
    struct store_item item;

    step->retained_ms = 0;
    if (!walk->damaged && !walk->found.body.size)
        return 0;
    arena_reset(&store->arena);
    if (walk->damaged || object_read(store, walk->tree_key, &walk->found, &store->arena, &item)) {
        revisit(store, walk->tree_key, EXPIRY_PLAIN, step->wall_ms + RECHECK_MS);
        return 0;
    }
    return lapsed_check(store, &item, step) ? 0 : item_sweep(store, step, &item);
}

static void due_times(const struct store *store, const struct replica *replica, uint64_t wall_ms,
                      uint64_t out[EXPIRY_KINDS])
{
    for (enum expiry_kind kind = 0; kind < EXPIRY_KINDS; kind++)
        out[kind] = due_time(replica, kind, wall_ms);
    if (out[EXPIRY_RETAINED] < waiver_time(store))
        out[EXPIRY_RETAINED] = waiver_time(store);
}

// Takes the next due run out of what is left of the shard. Doubling or erasing the shard discards
// its timetable, and leaves it to the next round.
static bool run_find(struct store *store, const struct step *step, struct key_range *left,
                     struct key_range *out)
{
    const struct replica *replica = &store->replicas[store->writes->sweep.shard];
    uint64_t due_ms[EXPIRY_KINDS];

    due_times(store, replica, step->wall_ms, due_ms);
    if (range_is_empty(left) || !replica->timetable.survey_ms ||
        !timetable_next(&replica->timetable, left->first, due_ms, out))
        return false;
    range_pass(left, out->last);
    return true;
}

// Loads the pages of the shard's next runs too, so that the disk reads them in parallel.
static void runs_fetch(struct store *store, const struct step *step)
{
    struct key_range left = store->writes->sweep.left, run;

    for (int i = 0; i < FETCH_RUNS && run_find(store, step, &left, &run); i++)
        (void)fetch_records(store, &run, FETCH_RUN_ITEMS);
}

static void range_clear(struct key_range *range)
{
    *range = (struct key_range){.first = {1}};
}

// A small cache can evict the pages before each next step, which must not stop the sweep.
static bool may_wait(const struct store *store)
{
    return store->now_ms < store->writes->sweep.moved_ms + FETCH_MS_MAX;
}

static bool run_is_cached(struct store *store, const struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;

    if (sweep->is_survey)
        return fetch_step(store, &sweep->reads, &sweep->run, FETCH_ITEMS, PASS_BYTES_MAX);
    if (!fetch_records(store, &sweep->run, FETCH_ITEMS))
        return true;
    runs_fetch(store, step);
    return false;
}

// Whether the queue has yet to report a string with this deadline, and will count it then.
static bool is_still_queued(const struct timetable *timetable, uint64_t deadline_ms)
{
    return deadline_ms > timetable->latest_ms[EXPIRY_RENEWABLE] &&
           !deadline_outlasts(expiry_queue_first_ms(&timetable->queues[EXPIRY_RENEWABLE]),
                              deadline_ms);
}

// Examines the next records of the run. Returns false if it has to wait.
static bool run_continue(struct store *store, struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;
    struct timetable *timetable = &store->replicas[sweep->shard].timetable;

    if (may_wait(store) && !run_is_cached(store, step))
        return false;
    for (int i = 0; i < FETCH_ITEMS && step->items > 0 && !range_is_empty(&sweep->run); i++) {
        struct key_range left = sweep->run;
        struct walk_item walk;
        int err = walk_step(store, &left, &walk);

        timetable->is_incomplete |= err && err != ERR_NOT_FOUND;
        if (timetable->is_incomplete && timetable->survey_ms > step->wall_ms + RECHECK_MS)
            timetable->survey_ms = step->wall_ms + RECHECK_MS;
        if (err)
            range_clear(&left);
        else if (record_sweep(store, step, &walk))
            return false;
        else if (step->retained_ms &&
                 (sweep->is_survey || !is_still_queued(timetable, step->retained_ms)))
            timetable_count_retained(timetable, walk.tree_key);
        sweep->run = left;
        sweep->status.examined += !err;
        sweep->status.surveyed += !err && sweep->is_survey;
        step->items -= 1;
    }
    return true;
}

// ---- queues -------------------------------------------------------------------------------------

// If the first key is not cached, this also loads the due keys near the top of the heap.
static bool queue_is_cached(struct store *store, const struct expiry_queue *queue, uint64_t due_ms)
{
    size_t bytes;

    if (!fetch_object(store, queue->entries->tree_key, &bytes))
        return true;
    for (uint32_t i = 1; i < queue->count && i < FETCH_ENTRIES; i++) {
        if (queue->entries[i].deadline_ms <= due_ms)
            (void)fetch_object(store, queue->entries[i].tree_key, &bytes);
    }
    return false;
}

// Examines the shard's next due entry, or waits for its page. Returns false if there is none.
static bool queue_advance(struct store *store, struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;
    struct replica *replica = &store->replicas[sweep->shard];
    uint64_t due_ms[EXPIRY_KINDS];
    struct expiry_entry entry;
    enum expiry_kind kind;
    struct walk_item walk;

    due_times(store, replica, step->wall_ms, due_ms);
    kind = timetable_due_queue(&replica->timetable, due_ms);
    if (kind == EXPIRY_KINDS)
        return false;
    if (may_wait(store) &&
        !queue_is_cached(store, &replica->timetable.queues[kind], due_ms[kind])) {
        sweep->status.state = SWEEP_WAITING;
        return true;
    }
    entry = expiry_queue_pop(&replica->timetable.queues[kind]);
    step->items -= 1;
    memcpy(walk.tree_key, entry.tree_key, TREE_KEY_SIZE);
    walk.damaged = object_find(store, entry.tree_key, &walk.found) != 0;
    if (record_sweep(store, step, &walk) == 0) {
        if (step->retained_ms == entry.deadline_ms)
            timetable_count_retained(&replica->timetable, entry.tree_key);
        sweep->status.examined += 1;
        return true;
    }
    sweep->status.state = SWEEP_WAITING;
    revisit(store, entry.tree_key, kind, entry.deadline_ms);
    return true;
}

static uint64_t queues_bytes(const struct store *store)
{
    uint64_t bytes = 0;

    for (uint32_t shard = 0; shard < store->shards; shard++)
        bytes += timetable_queue_bytes(&store->replicas[shard].timetable);
    return bytes;
}

struct store_caches store_caches(const struct store *store)
{
    const struct write_state *state = store->writes;

    return (struct store_caches){queues_bytes(store) + state->tallies.bytes,
                                 state->queue_budget.overflows, state->tallies.coarsenings};
}

// ---- rounds -------------------------------------------------------------------------------------

static uint64_t survey_period_ms(const struct sweep_round *sweep)
{
    uint64_t period_ms = sweep->keys * SURVEY_MS_PER_KEY;

    return period_ms > RECHECK_MS ? period_ms : RECHECK_MS;
}

// The logarithm of the number of cells that the shard should have. A run also passes the keys that
// were removed since the last checkpoint, which outnumber the others if TTLs are short.
static uint8_t cell_bits(const struct store *store, const struct replica *replica)
{
    uint64_t cells_max = store->settings.memtable_bytes / CELLS_SHARE / sizeof(uint64_t) + 1;
    uint64_t recent = memtable_keys(store->active) / store->shards;
    uint64_t keys = replica->keys > recent ? replica->keys : recent;
    uint64_t cells;

    if (cells_max < store->room.live / CELL_BYTES_MIN)
        cells_max = store->room.live / CELL_BYTES_MIN;
    cells = keys / (CELL_KEYS_MIN + store->writes->sweep.keys / cells_max);
    return (uint8_t)(63 - __builtin_clzll((cells < cells_max ? cells : cells_max) | 1));
}

static void timetable_restart(struct store *store, struct replica *replica, uint64_t wall_ms)
{
    store->writes->queue_budget.free_bytes += timetable_queue_bytes(&replica->timetable);
    timetable_reset(&replica->timetable, store->shards, cell_bits(store, replica));
    replica->timetable.is_incomplete = false;
    replica->timetable.survey_ms = wall_ms + survey_period_ms(&store->writes->sweep);
}

// A survey that lies far ahead means that the store has shrunk or the clock was set back. It does
// not start at once, or a mass delete would cause one each time the number of keys halves.
static void survey_advance(const struct sweep_round *sweep, uint64_t *survey_ms, uint64_t wall_ms)
{
    if (*survey_ms > wall_ms + 2 * survey_period_ms(sweep))
        *survey_ms = wall_ms + RECHECK_MS;
}

static bool has_surveyed(const struct sweep_round *sweep)
{
    return sweep->status.surveyed - sweep->surveyed >= SURVEY_ITEMS;
}

static bool survey_is_due(const struct sweep_round *sweep, const struct timetable *timetable,
                          uint64_t wall_ms)
{
    if (timetable->survey_ms &&
        (has_surveyed(sweep) || (sweep->patrols && !timetable->is_incomplete)))
        return false;
    return timetable->survey_ms <= wall_ms;
}

// Decides what to examine of the shard that the round has reached. Returns false for nothing.
static bool shard_enter(struct store *store, struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;
    struct replica *replica = &store->replicas[sweep->shard];
    uint64_t due_ms[EXPIRY_KINDS];
    bool is_due;

    if (!replica->expiring) {
        timetable_restart(store, replica, step->wall_ms);
        timetable_refresh(&replica->timetable);
        return false;
    }
    due_times(store, replica, step->wall_ms, due_ms);
    is_due = timetable_is_due(&replica->timetable, due_ms);
    survey_advance(sweep, &replica->timetable.survey_ms, step->wall_ms);
    sweep->is_survey = survey_is_due(sweep, &replica->timetable, step->wall_ms) ||
                       (is_due && cell_bits(store, replica) > replica->timetable.bits);
    // Uncached surveys take minutes each, so the other shards are swept between them.
    if (sweep->is_survey && sweep->patrols && has_surveyed(sweep)) {
        sweep->is_survey = is_due = false;
        sweep->has_skipped = true;
    }
    sweep->uses_cells = sweep->is_survey || is_due;
    if (!sweep->uses_cells)
        return timetable_due_queue(&replica->timetable, due_ms) != EXPIRY_KINDS;
    sweep->run = sweep->left = shard_range(sweep->shard, store->shards);
    range_clear(sweep->is_survey ? &sweep->left : &sweep->run);
    if (sweep->is_survey)
        timetable_restart(store, replica, step->wall_ms);
    step->items -= (INT64_C(1) << replica->timetable.bits) / CELLS_PER_ITEM;
    return true;
}

static void shard_leave(struct store *store)
{
    struct sweep_round *sweep = &store->writes->sweep;
    const struct timetable *timetable = &store->replicas[sweep->shard++].timetable;

    for (enum expiry_kind kind = 0; kind < EXPIRY_KINDS; kind++) {
        uint64_t earliest_ms = timetable_earliest_ms(timetable, kind);

        if (!deadline_outlasts(earliest_ms, sweep->swept_ms[kind]))
            sweep->swept_ms[kind] = earliest_ms;
    }
}

// Moves on to the next shard that needs work, or ends the round.
static void round_seek(struct store *store, struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;

    while (sweep->shard < store->shards && !shard_enter(store, step))
        shard_leave(store);
    if (sweep->shard < store->shards)
        return;
    sweep->status.state = SWEEP_IDLE;
    if (!sweep->has_skipped)
        memcpy(sweep->status.swept_ms, sweep->swept_ms, sizeof sweep->swept_ms);
}

// Removes expired records that the timetable lacks. Repairs and read errors cause surveys, so this
// can be slow, and leave most of the budget of routine checks to the scrub.
static void patrol_step(struct store *store, struct step *step)
{
    struct sweep_patrol *patrol = &store->writes->patrol;
    struct key_range left = shard_range(key_tree_shard(patrol->next, store->shards), store->shards);
    struct walk_item walk;
    bool more = replica_of(store, patrol->next)->expiring > 0;

    memcpy(left.first, patrol->next, TREE_KEY_SIZE);
    patrol->reads.is_routine = true;
    if (store->now_ms < patrol->due_ms ||
        (more && !fetch_step(store, &patrol->reads, &left, FETCH_ITEMS, PASS_BYTES_MAX)))
        return;
    memcpy(patrol->next, left.last, TREE_KEY_SIZE);
    patrol->due_ms = store->now_ms;
    for (size_t i = 0, bytes = 0; more && i < FETCH_ITEMS && bytes < PASS_BYTES_MAX; i++) {
        more = !range_is_empty(&left) && walk_step(store, &left, &walk) == 0;
        if (more && !walk.damaged) {
            bytes += walk.found.body.size;
            (void)record_sweep(store, step, &walk);
        }
        patrol->due_ms += PATROL_MS_PER_KEY;
    }
    if (more)
        memcpy(patrol->next, walk.tree_key, TREE_KEY_SIZE);
    if (!key_up(patrol->next))
        memset(patrol->next, 0, TREE_KEY_SIZE);
}

static void round_begin(struct store *store, struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;

    *sweep = (struct sweep_round){
        .status = sweep->status, .surveyed = sweep->status.surveyed, .moved_ms = store->now_ms};
    for (int kind = 0; kind < EXPIRY_KINDS; kind++)
        sweep->swept_ms[kind] = step->wall_ms;
    for (uint32_t shard = 0; shard < store->shards; shard++)
        sweep->keys += store->replicas[shard].keys;
    store->writes->queue_budget.free_bytes = store->settings.expiry_bytes - queues_bytes(store);
    sweep->patrols = store_cache(store)->is_partial && sweep->keys > SURVEY_ITEMS;
    if (sweep->patrols)
        patrol_step(store, step);
    round_seek(store, step);
}

static void round_advance(struct store *store, struct step *step)
{
    struct sweep_round *sweep = &store->writes->sweep;
    struct timetable *timetable = &store->replicas[sweep->shard].timetable;

    if (!sweep->uses_cells) {
        if (queue_advance(store, step))
            return;
        shard_leave(store);
        round_seek(store, step);
    } else if (!range_is_empty(&sweep->run)) {
        if (!run_continue(store, step))
            sweep->status.state = SWEEP_WAITING;
    } else if (run_find(store, step, &sweep->left, &sweep->run)) {
        timetable_clear(timetable, &sweep->run);
    } else {
        timetable_refresh(timetable);
        sweep->uses_cells = sweep->is_survey = false;
    }
}

uint32_t store_sweep(struct store *store, uint64_t wall_ms, uint32_t items_max)
{
    struct sweep_round *sweep = &store->writes->sweep;
    struct step step = {.wall_ms = wall_ms, .items = items_max};
    bool begins = sweep->status.state == SWEEP_IDLE;

    store->writes->lapsed = NULL;
    store->writes->lapsed_bytes = 0;
    arena_reset(&store->writes->lapsed_arena);
    sweep->status.state = SWEEP_RUNNING;
    if (begins)
        round_begin(store, &step);
    while (sweep->status.state == SWEEP_RUNNING && step.items > 0)
        round_advance(store, &step);
    if (step.items < items_max)
        sweep->moved_ms = store->now_ms;
    sweep->status.is_crowded = !room_is_spare(store);
    arena_reset(&store->arena);
    return step.dropped;
}

const struct sweep_status *store_sweep_status(const struct store *store)
{
    return &store->writes->sweep.status;
}
