// SPDX-License-Identifier: Apache-2.0
// A process: what happened is handed to its node, whose turn is the one of node/turn, and then the
// disk is set to work.
#include "sim/cluster/world/inside.h"

#include "base/check.h"
#include "base/err.h"
#include "node/core/memory_audit.h"
#include "node/core/runtime/machine.h"
#include "node/core/runtime/owners.h"
#include "node/core/time/api.h"
#include "node/dynamo/dynamo.h"
#include "node/resp/script/api.h"
#include "node/store/feed/feed_files.h"
#include "node/store/index/index.h"
#include "node/store/tree/tree_memory.h"
#include "node/store/write/sweep.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

// A Tuesday in November 2023.
#define WALL_MS UINT64_C(1700000000000)

enum { TICK_DELAY_US_MAX = 20000 };
enum { HOST_LINGER_US = 1000, STALL_LOOK_US = 20000, DRAIN_POLL_US = 10000 };

// ---- the turn -----------------------------------------------------------------------------------

uint64_t sim_wall_ms(const struct sim *sim)
{
    return WALL_MS + sim->now_us / 1000;
}

uint64_t host_monotonic_us(const struct sim *sim, uint32_t node)
{
    return sim->now_us - sim->hosts[node].lost_us;
}

bool host_is_waking(const struct sim *sim, uint32_t node)
{
    enum { REFRESH_US = 60000000 }; // by when new reports have corrected an unnoticed suspend
    const struct node *machine = host_node(sim, node);
    uint64_t woke_us = sim->hosts[node].woke_us;

    if (machine && machine->resumed_us < woke_us)
        return machine->now_us < woke_us + REFRESH_US;
    return machine && machine->resumed_us && clocks_wait(machine);
}

bool host_time_is_unsure(const struct sim *sim, uint32_t node)
{
    enum { ERROR_MS = 100 };
    const struct node *machine = host_node(sim, node);
    struct status status;
    uint64_t true_ms;

    if (!machine)
        return false;
    clocks_status(machine, &status);
    if (slice_is(status.clock_by, "members") && status.clocks_known >= 3 &&
        !host_is_waking(sim, node))
        return false;
    true_ms = WALL_MS + (machine->now_us + sim->hosts[node].lost_us) / 1000;
    return machine->expiry_ms + ERROR_MS < true_ms || machine->begin_ms > true_ms + ERROR_MS;
}

uint64_t host_wall_ms(const struct sim *sim, uint32_t node)
{
    const struct host *host = &sim->hosts[node];
    int64_t since_ms = (int64_t)((sim->now_us - host->wall_since_us) / 1000);
    int64_t ms =
        (int64_t)sim_wall_ms(sim) + host->wall_skew_ms + since_ms * host->wall_drift / 1000;

    return ms < 0 ? 0 : (uint64_t)ms;
}

static void action_log(struct sim *sim, const struct host *host, const struct action *action)
{
    static const char *const words[] = {
        [LOG_INFO] = "says", [LOG_WARNING] = "warns", [LOG_ALARM] = "ALARMS"};

    sim->counts.alarms += action->level == LOG_ALARM;
    if (strncmp(action->text, "a corrupt record in shard", 25) == 0)
        probe_hit(sim, PROBE_DAMAGE_SEEN);
    if (action->level == LOG_ALARM && strstr(action->text, "no member has a complete replica"))
        sim->counts.lost_alarms += 1;
    if (strstr(action->text, "shards have lost records"))
        sim->counts.lacking_alarms += 1;
    if (action->level == LOG_ALARM && strstr(action->text, "has seen the same writes and holds")) {
        sim->counts.digest_alarms += 1;
        sim->counts.alarmed_shards |= UINT64_C(1)
                                      << strtoul(action->text + strlen("shard"), NULL, 10) % 64;
    }
    if (action->level == LOG_ALARM && strstr(action->text, "no other replica has") &&
        sim->settings.calls.write_lost)
        sim->settings.calls.write_lost(sim->settings.data, host->index);
    sim_tell(sim, (int)host->index, "%s: %s", words[action->level], action->text);
}

uint64_t host_queue_full_us(const struct sim *sim, uint32_t node)
{
    return sim->hosts[node].queue_full_us;
}

static void act(void *data, const struct action *action)
{
    enum { QUEUE_MIN = 8, QUEUE_SHARE = 4 }; // as in docs/reference/limits.md
    struct host *host = data;
    const struct node *node = host_node(host->sim, host->index);

    if (node && node->room_count >= QUEUE_MIN &&
        node->room_count >= node->settings.operations_max / QUEUE_SHARE)
        host->queue_full_us = host->sim->now_us;
    if (action->kind == ACTION_REPLY && action->ticket & SIM_TICKET_LOCAL)
        host->settings->calls.local_reply(host->settings->data, action->ticket, action->reply);
    else if (action->kind == ACTION_REPLY)
        sim_reply(host->sim, host, action);
    else if (action->kind == ACTION_SEND)
        net_send(host->sim, host, action);
    else
        action_log(host->sim, host, action);
}

static void now(void *data, struct event *event)
{
    const struct host *host = data;

    event->now_us = host_monotonic_us(host->sim, host->index);
    event->wall_ms = host_wall_ms(host->sim, host->index);
    event->wall_part_us = (uint32_t)(host->sim->now_us % 1000);
}

static void topology_changed(void *data, const struct topology *topology)
{
    struct host *host = data;

    host->cluster = topology->cluster;
    host->topology_epoch = topology->epoch;
    host->topology_digest = topology_digest(topology);
    if (host->settings->calls.topology)
        host->settings->calls.topology(host->settings->data, topology);
    rumor_refresh(host->sim);
}

static bool resume(void *data)
{
    const struct host *host = data;
    const struct sim_settings *settings = host->settings;

    return settings->calls.resume && settings->calls.resume(settings->data, host->index);
}

// ---- what the process waits for -----------------------------------------------------------------

static void arm_disk(struct sim *sim, struct host *host)
{
    struct happening *happening;
    uint64_t at_us = sim->now_us + sim->settings.disk_us;

    if (host->disk_busy || !disk_memory_waiting(host->disk))
        return;
    at_us += rng_below(&host->disk_rng, 1 + sim->settings.disk_us);
    if (host->disk_slow > 1)
        at_us += (at_us - sim->now_us) * (host->disk_slow - 1);
    host->disk_busy = true;
    happening = happening_new(sim, HAPPEN_DISK, host->index);
    happening->number = host->life;
    happening_add(sim, happening, at_us);
}

static void arm_tree(struct sim *sim, struct host *host)
{
    struct happening *happening;

    if (host->tree_busy || !tree_memory_waiting(host->tree))
        return;
    host->tree_busy = true;
    happening = happening_new(sim, HAPPEN_TREE, host->index);
    happening->number = host->life;
    happening_add(sim, happening,
                  sim->now_us + sim->settings.tree_us +
                      rng_below(&host->disk_rng, 1 + sim->settings.tree_us));
}

static void arm_tick(struct sim *sim, struct host *host)
{
    uint64_t due_us = turn_deadline(&host->turn) + host->lost_us;

    if (due_us > sim->now_us || !host->tick.place)
        host->tick_limit_us = (due_us > sim->now_us ? due_us : sim->now_us) + TICK_DELAY_US_MAX;
    if (due_us <= sim->now_us) {
        if (host->tick_limit_us > sim->now_us + TICK_DELAY_US_MAX)
            host->tick_limit_us = sim->now_us + TICK_DELAY_US_MAX;
        due_us = sim->now_us + (sim->now_us < host->tick_limit_us ? HOST_LINGER_US : 0);
    }
    if (host->tick.place && host->tick.key == due_us)
        return;
    heap_remove(&sim->ticks, &host->tick);
    heap_add(&sim->ticks, &host->tick, due_us);
}

static void note_checkpoints(struct sim *sim, struct host *host)
{
    struct store_totals totals;

    store_totals(host->turn.store, &totals);
    if (totals.checkpoints == host->checkpoints)
        return;
    host->checkpoints = totals.checkpoints;
    probe_hit(sim, PROBE_CHECKPOINT);
    sim_tell(sim, (int)host->index, "checkpoint: %" PRIu64 " keys, %" PRIu64 " bytes of log left",
             totals.keys, totals.log_bytes);
}

// The log cannot be written: the process stops at once, and nothing more leaves it.
static void stop_itself(struct sim *sim, struct host *host)
{
    probe_hit(sim, PROBE_DISK_STOPPED);
    sim->counts.stops += 1;
    sim_tell(sim, (int)host->index, "the log cannot be written: the process stops");
    host_stop(sim, host->index, HOST_KILLED);
}

static void note_set_back(struct sim *sim, struct host *host)
{
    host->set_back = true;
    probe_hit(sim, PROBE_SET_BACK);
    if (sim->settings.calls.set_back)
        sim->settings.calls.set_back(sim->settings.data, host->index);
}

enum { FENCE_EXIT_US = 100000 }; // in which the marker reaches the disk

static void fence_exit(void *data, uint64_t life)
{
    struct host *host = data;
    struct sim *sim = host->sim;
    struct store_totals totals;
    bool is_removed;

    if (host->life != life || host->state == HOST_DOWN)
        return;
    is_removed = host->turn.node->fence == FENCE_REMOVED;
    if (!is_removed && !host->disk_is_replaced) {
        check(disk_is_new(host->turn.node));
        sim->counts.new_disks_fenced += 1;
    }
    store_totals(host->turn.store, &totals);
    host->fenced_keys = totals.keys;
    probe_hit(sim, PROBE_FENCED);
    sim_tell(sim, (int)host->index, "exits: %s", node_written_off(host->turn.node));
    host_stop(sim, host->index, HOST_KILLED);
    if (sim->settings.keeps_fences)
        return;
    if (is_removed)
        host_empty(sim, host->index);
    host->readmits = !is_removed;
    (void)host_start(sim, host->index);
}

bool host_is_fenced(const struct sim *sim, uint32_t node, uint64_t *out_keys)
{
    *out_keys = sim->hosts[node].fenced_keys;
    return sim->hosts[node].is_fenced && sim->hosts[node].state == HOST_DOWN;
}

bool host_is_written_off(const struct sim *sim, uint32_t node)
{
    const struct host *host = &sim->hosts[node];

    return host->disk_is_replaced && !host->turn.node->settings.readmits;
}

void sim_keep_fences(struct sim *sim, bool keeps)
{
    sim->settings.keeps_fences = keeps;
}

void host_readmit(struct sim *sim, uint32_t node)
{
    sim->hosts[node].readmits = true;
}

static bool has_instant_disks(const struct sim *sim)
{
    return sim->settings.is_scripted && !sim->settings.disk_us;
}

enum { AUDIT_TURNS = 32 }; // between two audits of an idle node, on average

void host_turn_end(struct sim *sim, struct host *host)
{
    do {
        if (turn_end(&host->turn, host_monotonic_us(sim, host->index) / 1000) == ERR_IO) {
            stop_itself(sim, host);
            return;
        }
    } while (has_instant_disks(sim) && store_poll(host->turn.store) == 0 &&
             store_durable(host->turn.store) != host->turn.durable);
    if (sim->settings.is_scripted ||
        rng_mix(sim->now_us) % (AUDIT_TURNS + node_in_flight(host->turn.node)) == 0)
        memory_audit(host->turn.node);
    if (!host->set_back && node_was_set_back(host->turn.node))
        note_set_back(sim, host);
    if (!host->is_fenced && node_written_off(host->turn.node)) {
        host->is_fenced = true;
        sim_call(sim, sim->now_us + FENCE_EXIT_US, fence_exit, host, host->life);
    }
    arm_disk(sim, host);
    arm_tree(sim, host);
    host_cache_arm(sim, host);
    arm_tick(sim, host);
}

void host_event(struct sim *sim, struct host *host, struct event *event)
{
    check(host->turn.node && host->state == HOST_UP);
    turn_step(&host->turn, event);
    host_turn_end(sim, host);
}

void host_step(struct sim *sim, uint32_t node, struct event *event)
{
    check(sim->hosts[node].state == HOST_UP);
    turn_step(&sim->hosts[node].turn, event);
}

void host_call(struct sim *sim, uint32_t node, uint64_t at_us, struct host_call call)
{
    struct happening *happening = happening_new(sim, HAPPEN_HOST_CALL, node);

    happening->call = call.run;
    happening->data = call.data;
    happening->number = call.number;
    happening_add(sim, happening, at_us);
}

void host_tick(struct sim *sim, struct host *host)
{
    struct event event = {.kind = EVENT_TICK};

    heap_remove(&sim->ticks, &host->tick);
    if (node_deadline(host->turn.node) <= host_monotonic_us(sim, host->index))
        turn_step(&host->turn, &event);
    host_turn_end(sim, host);
}

// Looks now and then whether a stall is over: it may end sooner than was planned.
static void look_again(struct sim *sim, struct host *host, enum happening_kind kind)
{
    struct happening *happening = happening_new(sim, kind, host->index);

    happening->number = host->life;
    happening_add(sim, happening, sim->now_us + STALL_LOOK_US);
}

void host_disk_done(struct sim *sim, struct host *host)
{
    if (host_disk_waits(sim, host)) {
        look_again(sim, host, HAPPEN_DISK);
        return;
    }
    host->disk_busy = false;
    disk_memory_complete(host->disk, 1);
    host_turn_end(sim, host);
}

void host_tree_done(struct sim *sim, struct host *host)
{
    if (host->hang) {
        look_again(sim, host, HAPPEN_TREE);
        return;
    }
    host->tree_busy = false;
    tree_memory_complete(host->tree);
    host_turn_end(sim, host);
    if (host->turn.node)
        note_checkpoints(sim, host);
}

// ---- starting and stopping ----------------------------------------------------------------------

static void on_applied(void *data, const struct key *key, const struct delta *delta)
{
    struct host *host = data;
    const struct sim_settings *settings = host->settings;

    settings->calls.applied(settings->data, host->index, key, delta);
}

// Limits that refuse a change must stay above the number of actors in a run.
static void runs_limits_lower(const struct host *host, struct store_settings *out)
{
    enum { SHIFT_MAX = 8, REFUSAL_SHIFT_MAX = 6 };
    uint32_t shift = host->settings->limit_shift;

    out->runs_shift = shift < SHIFT_MAX ? shift : SHIFT_MAX;
    out->spared_shift =
        out->runs_shift > REFUSAL_SHIFT_MAX ? out->runs_shift - REFUSAL_SHIFT_MAX : 0;
}

static void settings_make(struct sim *sim, struct host *host, struct store_settings *out)
{
    const struct sim_settings *settings = &sim->settings;

    *out = store_settings_default();
    out->actor = rng_u64(&host->process_rng) | 1;
    out->salt = (uint32_t)rng_u64(&host->process_rng);
    out->segment_bytes = settings->segment_bytes;
    out->memtable_bytes = settings->memtable_bytes;
    out->memtable_keys = settings->memtable_keys;
    if (settings->step_bytes)
        out->step_bytes = settings->step_bytes;
    out->dot_log_bytes = settings->dot_log_bytes;
    out->indexed = settings->indexed && rng_below(&host->process_rng, 4) > 0;
    out->feed_bytes = settings->feed_bytes;
    out->feed_files = host->feed;
    out->compresses = out->compresses_all = settings->compress_ms > 0;
    out->dictionary_bytes = 320;
    out->dictionary_age_ms = settings->compress_ms;
    out->wall_ms = host_wall_ms(sim, host->index);
    out->reclaim_bytes = settings->reclaims;
    out->retry_ms = 200;
    out->recount_ms = 10000;
    out->rank_members = 1; // sorted sets have few members
    out->strip_runs_max >>= sim->settings.limit_shift;
    runs_limits_lower(host, out);
    out->tally_bytes = host->index % 2 ? 800 * host->index : 1 << 20;
    out->expiry_bytes = host->index % 3 == 1 ? 100 : 1 << 20;
    out->sum_pieces = 1; // few keys: they share blocks
    out->chunk_blocks = 4;
    if (settings->calls.applied) {
        out->watch = on_applied;
        out->watch_data = host;
    }
    if (settings->calls.configure_store)
        settings->calls.configure_store(settings->data, out);
}

void host_lose_index(struct sim *sim, uint32_t node)
{
    sim_tell(sim, (int)node, "the key index is lost");
    index_give_up(host_store(sim, node));
}

static int open_store(struct sim *sim, struct host *host)
{
    struct store_settings settings;
    struct store_found found = {0};
    int err;

    settings_make(sim, host, &settings);
    host_cache_begin(sim, host);
    disk_memory_eager(host->disk, true);
    tree_memory_eager(host->tree, true);
    err = store_open(&settings, host->disk, host->tree, &host->turn.store, &found);
    disk_memory_eager(host->disk, has_instant_disks(sim) && !host->hang);
    tree_memory_eager(host->tree, sim->settings.is_scripted && !host->hang);
    if (err) {
        memcpy(host->why, found.error, sizeof host->why);
        probe_hit(sim, err == ERR_DAMAGED ? PROBE_RESTART_DAMAGED : PROBE_RESTART_FAILED);
        return err;
    }
    sim->counts.probes[PROBE_RESTART_FULL] += host->disk_room < settings.segment_bytes;
    sim->counts.probes[PROBE_RESTART_REPLAYED] += found.replayed > 0;
    sim->counts.probes[PROBE_RESTART_TORN] += found.torn_bytes > 0;
    if (sim->settings.calls.started)
        sim->settings.calls.started(sim->settings.data, host->index, settings.actor);
    sim_tell(sim, (int)host->index,
             "starts: actor %016" PRIx64 ", %" PRIu64 " keys, %" PRIu64
             " records replayed, %" PRIu64 " bytes torn off",
             found.actor, found.keys, found.replayed, found.torn_bytes);
    return 0;
}

static uint32_t longest_delay_us(const struct sim_settings *settings)
{
    uint32_t apart_us = 0;

    for (uint32_t i = 0; settings->apart_us && i < settings->nodes * settings->nodes; i++)
        apart_us = settings->apart_us[i] > apart_us ? settings->apart_us[i] : apart_us;
    return settings->delay_us + apart_us;
}

// Real parts have thousands of records. Each costs a round trip, so slow links get larger ones.
// The minimum lets a Scan read a shard of a thousand records within its timeout.
static uint32_t draw_part_items(const struct sim *sim, struct host *host)
{
    uint32_t delay_ms = longest_delay_us(&sim->settings) / 1000;
    uint32_t items = 1 + (uint32_t)rng_below(&host->process_rng, 16) + delay_ms / 2;

    return items > delay_ms ? items : delay_ms;
}

static void execute(struct execution *execution)
{
    executor_run(execution, NULL);
}

static int open_node(struct sim *sim, struct host *host)
{
    struct node_settings settings;
    const struct topology *topology;
    int err;

    node_settings_init(&settings);
    host->member.disk = store_id(host->turn.store);
    settings.self = host->member;
    settings.update = dynamo_update;
    settings.execute = execute;
    settings.bootstrap = sim->settings.bootstrap;
    settings.seed = rng_u64(&host->process_rng);
    settings.repair_bytes_per_s = sim->settings.repair_bytes_per_s;
    settings.repair_keys_per_s = sim->settings.repair_keys_per_s;
    settings.fill_page_items_shared = sim->settings.fill_page_items_shared;
    settings.repair_cool_down_us = sim->settings.calm_us;
    settings.finalizes = !sim->settings.is_upgraded || host->life;
    settings.readmits = host->readmits;
    settings.probes_disk = sim->settings.probes_disks;
    settings.limit_shift = sim->settings.limit_shift;
    settings.fold_lives = sim->settings.fold_lives;
    settings.feeds = sim->settings.feed_bytes > 0;
    settings.siblings_max = sim->settings.siblings_max;
    settings.operations_max = sim->settings.operations_max;
    if (sim->settings.indexed)
        settings.ordered_part_items = draw_part_items(sim, host);
    if (sim->settings.value_size_max)
        settings.value_size_max = sim->settings.value_size_max;
    if (sim->settings.diff_records)
        settings.diff_records_max = sim->settings.diff_records;
    if (sim->settings.wan_bytes_per_s)
        settings.wan_bytes_per_s = sim->settings.wan_bytes_per_s;
    if (sim->settings.hedge_us_min)
        settings.hedge_us_min = sim->settings.hedge_us_min;
    if (sim->settings.calls.configure_node)
        sim->settings.calls.configure_node(sim->settings.data, &settings);
    err = node_new(&settings, host->turn.store, host_monotonic_us(sim, host->index),
                   &host->turn.node);
    if (err) {
        snprintf(host->why, sizeof host->why, "the machine: %s", err_text(err));
        host->turn.node = NULL;
        disk_memory_crash(host->disk, DISK_CRASH_KEEP);
        tree_memory_crash(host->tree);
        store_abandon(host->turn.store);
        host->turn.store = NULL;
        return err;
    }
    topology = node_topology(host->turn.node);
    host->cluster = topology ? topology->cluster : 0;
    host->topology_epoch = topology ? topology->epoch : 0;
    host->topology_digest = topology ? topology_digest(topology) : 0;
    return 0;
}

int host_start(struct sim *sim, uint32_t node)
{
    static const struct turn_calls calls = {
        .now = now, .act = act, .topology = topology_changed, .resume = resume};
    struct host *host = &sim->hosts[node];
    int err;

    if (host->turn.node)
        return 0;
    sim_mark(sim, 's', node, 0);
    err = open_store(sim, host);
    if (!err)
        err = open_node(sim, host);
    if (err) {
        sim_tell(sim, (int)node, "does not start: %s: %s", err_code(err), host->why);
        return err;
    }
    host->state = HOST_UP;
    host->life = ++sim->lives;
    host->turn.calls = &calls;
    host->turn.data = host;
    host->turn.self = host->member.id;
    turn_begin(&host->turn);
    host->checkpoints = 0;
    host->set_back = host->is_fenced = host->readmits = false;
    host->woke_us = 0;
    host->disk_busy = host->tree_busy = false;
    sim->counts.starts += 1;
    host_turn_end(sim, host);
    net_host_started(sim, node);
    rumor_refresh(sim);
    return 0;
}

static bool all_are_down(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->settings.nodes; i++) {
        if (sim->hosts[i].state != HOST_DOWN)
            return false;
    }
    return true;
}

static enum disk_crash crash_kind(struct host *host, enum host_end how)
{
    static const enum disk_crash kinds[] = {DISK_CRASH_LOSE, DISK_CRASH_CUT, DISK_CRASH_TEAR};

    return how == HOST_KILLED ? DISK_CRASH_KEEP : kinds[rng_below(&host->disk_rng, 3)];
}

void host_stop(struct sim *sim, uint32_t node, enum host_end how)
{
    struct host *host = &sim->hosts[node];
    struct happening *parked;

    if (!host->turn.node)
        return;
    sim_mark(sim, 'k', node, how);
    sim_tell(sim, (int)node, how == HOST_KILLED ? "the process is gone" : "the power is gone");
    heap_remove(&sim->ticks, &host->tick);
    if (store_caches(host->turn.store).overflows)
        probe_hit(sim, PROBE_QUEUE_FULL);
    if (store_caches(host->turn.store).coarsenings)
        probe_hit(sim, PROBE_COARSENED);
    node_free(host->turn.node);
    disk_memory_crash(host->disk, crash_kind(host, how));
    tree_memory_crash(host->tree);
    store_abandon(host->turn.store);
    host->turn.node = NULL;
    host->turn.store = NULL;
    host->state = HOST_DOWN;
    host->drain_end_us = 0;
    host->turn.to_self.size = 0;
    // What waited for a stopped process meets nobody now.
    while ((parked = happenings_take(&host->parked)))
        happening_add(sim, parked, sim->now_us);
    rumor_forget(sim, node);
    net_host_ended(sim, node, how == HOST_POWER_OFF);
    rumor_refresh(sim);
    if (all_are_down(sim))
        probe_hit(sim, PROBE_ALL_DOWN);
    if (sim->settings.calls.closed)
        sim->settings.calls.closed(sim->settings.data, node);
}

static void drain_poll(void *data, uint64_t life)
{
    struct host *host = data;
    struct sim *sim = host->sim;

    if (host->life != life || host->state == HOST_DOWN)
        return;
    if (host->state == HOST_UP &&
        (node_is_drained(host->turn.node) || sim->now_us >= host->drain_end_us))
        host_stop(sim, host->index, HOST_KILLED);
    else
        sim_call(sim, sim->now_us + DRAIN_POLL_US, drain_poll, host, life);
}

void host_terminate(struct sim *sim, uint32_t node)
{
    struct host *host = &sim->hosts[node];

    if (host->state != HOST_UP || host->drain_end_us)
        return;
    sim_mark(sim, 'T', node, 0);
    sim_tell(sim, (int)node, "begins a graceful shutdown");
    host->drain_end_us = sim->now_us + HOST_DRAIN_US;
    node_drain(host->turn.node);
    arm_tick(sim, host);
    sim_call(sim, sim->now_us + DRAIN_POLL_US, drain_poll, host, host->life);
}

void host_suspend(struct sim *sim, uint32_t node, enum host_clocks stopped)
{
    struct host *host = &sim->hosts[node];

    if (host->state != HOST_UP)
        return;
    sim_mark(sim, 'p', node, 0);
    sim_tell(sim, (int)node, "the process stands still");
    host->state = HOST_PAUSED;
    host->stopped = stopped;
    host->paused_us = sim->now_us;
    heap_remove(&sim->ticks, &host->tick);
    net_host_paused(sim, node);
    rumor_refresh(sim);
}

void host_pause(struct sim *sim, uint32_t node)
{
    host_suspend(sim, node, CLOCKS_NONE);
}

static void clocks_resume(struct sim *sim, struct host *host)
{
    uint64_t lost_ms = (sim->now_us - host->paused_us) / 1000;

    host->lost_us += lost_ms * 1000;
    host->woke_us = host_monotonic_us(sim, host->index);
    if (host->stopped == CLOCKS_BOTH)
        host->wall_skew_ms -= (int64_t)lost_ms;
    sim_tell(sim, (int)host->index, "%s lost %" PRIu64 " ms",
             host->stopped == CLOCKS_BOTH ? "both clocks have" : "the monotonic clock has",
             lost_ms);
}

void host_resume(struct sim *sim, uint32_t node)
{
    struct host *host = &sim->hosts[node];
    struct happening *parked;

    if (host->state != HOST_PAUSED)
        return;
    sim_mark(sim, 'p', node, 1);
    sim_tell(sim, (int)node, "the process goes on");
    if (host->stopped)
        clocks_resume(sim, host);
    host->state = HOST_UP;
    while ((parked = happenings_take(&host->parked)))
        happening_add(sim, parked, sim->now_us);
    arm_tick(sim, host);
    rumor_refresh(sim);
}

// ---- beginning and end --------------------------------------------------------------------------

static void member_name(const struct sim_settings *settings, uint32_t index, struct member *member)
{
    uint32_t span = settings->host_span ? settings->host_span : 1;
    uint32_t labels = settings->host_labels ? settings->host_labels : settings->nodes;
    uint32_t label = index / span % labels;
    uint32_t process = index / span / labels * span + index % span;

    snprintf(member->host, sizeof member->host, "h%u", label + 1);
    if (settings->names)
        snprintf(member->name, sizeof member->name, "%s", settings->names[index]);
    else if (settings->has_processes && process)
        snprintf(member->name, sizeof member->name, "n%u.%u", label + 1, process + 1);
    else
        snprintf(member->name, sizeof member->name, "n%u",
                 (settings->has_processes ? label : index) + 1);
}

static uint64_t host_seed(const struct sim_settings *settings, uint32_t index)
{
    return rng_mix(rng_mix(settings->seed) + 0x1000 + index);
}

void host_describe(const struct sim_settings *settings, uint32_t index, struct member *out)
{
    // A topology sorts its members by id, and a script relies on their numbers.
    out->id = settings->is_scripted ? 0x1000 + index : host_seed(settings, index) | 1;
    out->weight = 100;
    member_name(settings, index, out);
    snprintf(out->client_address, sizeof out->client_address, "10.0.0.%u:7400", index + 1);
    snprintf(out->peer_address, sizeof out->peer_address, "10.0.0.%u:7500", index + 1);
    if (settings->regions)
        snprintf(out->region, sizeof out->region, "%s", settings->regions[index]);
    if (settings->zones)
        snprintf(out->zone, sizeof out->zone, "%s", settings->zones[index]);
}

void host_init(struct sim *sim, uint32_t index)
{
    struct host *host = &sim->hosts[index];
    uint64_t seed = host_seed(&sim->settings, index);

    host->index = index;
    host->sim = sim;
    host->settings = &sim->settings;
    rng_init(&host->disk_rng, seed ^ 0xd15c);
    rng_init(&host->process_rng, seed ^ 0x970c);
    happenings_init(&host->parked);
    host_describe(&sim->settings, index, &host->member);
    sim->ids[index] = host->member.id;
    host->disk = disk_memory_new(sim->settings.segment_bytes, rng_u64(&host->disk_rng));
    host->tree = tree_memory_new();
    host->feed = feed_files_memory(NULL);
    host_place_disk(host, DISK_ROOM);
}

void host_done(struct host *host)
{
    host->disk->calls->close(host->disk);
    host->tree->calls->close(host->tree);
    host->feed->calls->close(host->feed);
    if (host->image_feed)
        host->image_feed->calls->close(host->image_feed);
    if (host->image_disk)
        host->image_disk->calls->close(host->image_disk);
    if (host->image_tree)
        host->image_tree->calls->close(host->image_tree);
    turn_done(&host->turn);
}

enum host_state host_state(const struct sim *sim, uint32_t node)
{
    return sim->hosts[node].state;
}

const struct member *host_member(const struct sim *sim, uint32_t node)
{
    return &sim->hosts[node].member;
}

struct store *host_store(const struct sim *sim, uint32_t node)
{
    return sim->hosts[node].turn.store;
}

struct node *host_node(const struct sim *sim, uint32_t node)
{
    return sim->hosts[node].turn.node;
}

uint64_t host_handled(const struct sim *sim, uint32_t node)
{
    return sim->hosts[node].handled;
}

const char *host_why(const struct sim *sim, uint32_t node)
{
    return sim->hosts[node].why;
}
