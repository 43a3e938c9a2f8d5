// SPDX-License-Identifier: Apache-2.0
// A round of the sweep advances in short steps, between which the node serves requests. Each write
// of an expiring record adds to the next step, so a faster writer gets a faster sweep, and no rate
// of writes can outrun it. The repair budget does not apply, because it shrinks under load.
#include "node/core/expiry/sweeper.h"

#include "node/core/bucket/bucket.h"
#include "node/core/expiry/reap.h"
#include "node/core/expiry/state.h"
#include "node/core/lock/lock.h"
#include "node/core/prune/horizon.h"
#include "node/core/runtime/action.h"
#include "node/data/expiry/backlog.h"
#include "node/data/group.h"

#include <inttypes.h>
#include <stdlib.h>

// Steps are measured in examined records.
enum {
    PAUSE_US = 2000,
    IDLE_REQUESTS = 8, // between upkeeps, as from monitoring
    STEP_IDLE = 512,
    STEP_BUSY = 128, // while the node serves requests
    STEP_SLOW = 32,  // while the sweep finds little, or writers need the room in the memtable
    YIELD_MIN = 16,  // a step finds little if it removes less than one in this many records
    CREDIT_PER_WRITE = 8,
    CREDIT_MAX = 16384
};

enum { LAG_NORMAL_MS = 10000, LAG_BACKLOG_MS = 30000, WARN_US = 600000000 };

static uint32_t step_size(const struct node *node)
{
    if (!node->expiry->sweeper.is_productive)
        return STEP_SLOW;
    if (node->expiry->sweeper.is_idle)
        return STEP_IDLE;
    return store_sweep_status(node->store)->is_crowded ? STEP_SLOW : STEP_BUSY;
}

static void step(struct node *node)
{
    struct sweeper *sweeper = &node->expiry->sweeper;
    const struct sweep_status *status = store_sweep_status(node->store);
    const struct sweep_status before = *status;
    uint64_t credit = sweeper->credit + CREDIT_PER_WRITE * (status->writes - sweeper->writes);
    uint64_t removed, examined;

    credit = credit < CREDIT_MAX ? credit : CREDIT_MAX;
    removed = store_sweep(node->store, locks_expiry_ms(node), step_size(node) + (uint32_t)credit);
    removed += reap_start(node);
    examined = status->examined - before.examined;
    sweeper->writes = status->writes;
    sweeper->credit = status->state == SWEEP_WAITING && credit > examined ? credit - examined : 0;
    sweeper->is_productive = removed * YIELD_MIN >= examined || status->surveyed > before.surveyed;
    if (status->state != SWEEP_WAITING || examined)
        sweeper->pause_us = PAUSE_US;
    else if (sweeper->pause_us < UPKEEP_US / 2)
        sweeper->pause_us *= 2;
    sweeper->stepped_us = node->now_us;
}

uint64_t sweeper_deadline(const struct node *node)
{
    if (!node->expiry_ms || store_sweep_status(node->store)->state == SWEEP_IDLE)
        return UINT64_MAX;
    return node->expiry->sweeper.stepped_us + node->expiry->sweeper.pause_us;
}

void sweeper_tick(struct node *node)
{
    if (node->now_us >= sweeper_deadline(node))
        step(node);
}

// ---- the backlog --------------------------------------------------------------------------------

static uint64_t age_ms(const struct node *node, uint64_t time_ms)
{
    return node->wall_ms > time_ms ? node->wall_ms - time_ms : 0;
}

static enum backlog_cause cause_find(const struct node *node, const struct sweep_status *status)
{
    const uint64_t *swept_ms = status->swept_ms;

    if (age_ms(node, node->expiry_ms) > LAG_NORMAL_MS)
        return BACKLOG_TIME;
    if (age_ms(node, locks_expiry_ms(node)) > LAG_NORMAL_MS)
        return BACKLOG_COMMAND;
    if (age_ms(node, swept_ms[EXPIRY_PLAIN]) > LAG_NORMAL_MS)
        return status->state == SWEEP_WAITING ? BACKLOG_DISK : BACKLOG_SCAN;
    return swept_ms[EXPIRY_RENEWABLE] <= swept_ms[EXPIRY_REAPED] ? BACKLOG_RENEWALS
                                                                 : BACKLOG_OWNERS;
}

// A record can arrive long after its deadline, so the lag grows no faster than time passes.
// Resets do not count, because even a healthy cluster can keep them for over a minute.
static uint64_t lag_measure(struct node *node, const struct sweep_status *status)
{
    struct sweeper *sweeper = &node->expiry->sweeper;
    uint64_t lag_ms = 0, most_ms;
    struct store_totals totals;

    for (int kind = 0; kind < EXPIRY_RESET; kind++) {
        if (age_ms(node, status->swept_ms[kind]) > lag_ms)
            lag_ms = age_ms(node, status->swept_ms[kind]);
    }
    if (lag_ms > LAG_NORMAL_MS) {
        store_totals(node->store, &totals);
        lag_ms = totals.expiring ? lag_ms : 0;
    }
    if (lag_ms <= LAG_NORMAL_MS || !sweeper->on_time_us)
        sweeper->on_time_us = node->now_us;
    most_ms = LAG_NORMAL_MS + (node->now_us - sweeper->on_time_us) / 1000;
    return lag_ms < most_ms ? lag_ms : most_ms;
}

static void backlog_report(struct node *node)
{
    const struct sweep_status *status = store_sweep_status(node->store);
    uint64_t lag_ms = lag_measure(node, status);
    enum backlog_cause cause = lag_ms < LAG_BACKLOG_MS ? BACKLOG_NONE : cause_find(node, status);

    node->counts.expiry_lag_ms = lag_ms;
    node->counts.expiry_lag_cause = slice_of_text(backlog_causes[cause].word);
    if (cause != BACKLOG_NONE && node_once_in(node, &node->expiry->sweeper.warned_us, WARN_US))
        node_log(node, LOG_WARNING, "the removal of expired keys is %" PRIu64 " s behind: %s",
                 lag_ms / 1000, backlog_causes[cause].text);
}

// ---- upkeep -------------------------------------------------------------------------------------

static uint32_t strict_databases(struct node *node, uint32_t before)
{
    uint32_t databases = 0;

    for (uint32_t number = 0; number < GROUP_DATABASES; number++) {
        struct slice name = slice_of_text(arena_text(&node->arena, "$redis.%" PRIu32, number));
        struct bucket_properties properties;
        uint64_t read;

        if (bucket_lookup(node, name, &properties, &read))
            databases |= before & bucket_database_bit(name);
        else if (properties.strict)
            databases |= bucket_database_bit(name);
    }
    return databases;
}

void sweeper_upkeep(struct node *node)
{
    struct sweeper *sweeper = &node->expiry->sweeper;
    const struct sweep_status *status = store_sweep_status(node->store);
    uint64_t requests =
        node->counts.requests + node->counts.replica_reads + node->counts.replica_writes;

    sweeper->is_idle = requests - sweeper->requests <= IDLE_REQUESTS;
    sweeper->requests = requests;
    horizons_advance(node, strict_databases);
    reap_upkeep(node);
    if (node->expiry_ms && status->state == SWEEP_IDLE) {
        sweeper->writes = status->writes; // the sweep has kept up with them
        sweeper->is_productive = true;
        sweeper->pause_us = PAUSE_US;
        step(node);
    }
    backlog_report(node);
}

void sweeper_new(struct node *node)
{
    node->expiry = memory_new(sizeof *node->expiry);
}

void sweeper_done(struct node *node)
{
    table_done(&node->expiry->reaping);
    free(node->expiry);
}
