// SPDX-License-Identifier: Apache-2.0
// A disk stalls when a write waits for half of the default timeout, because a conditional write
// needs two in a row. Checkpoints and the preparation of log segments may take much longer, so they
// count only when they stop making progress.
//
// Time is counted in upkeeps. A paused process skips those, so a pause is not blamed on the disk.
#include "node/core/runtime/disk_watch.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    SECOND = 1000000 / UPKEEP_US,
    WRITE_STALLED = SECOND,
    WRITE_SLOW = SECOND - 1,    // such a write restarts the probation
    JOB_SLOW = 5 * SECOND,      // the same for a job; a stall if writes are refused meanwhile
    JOB_STALLED = 30 * SECOND,  // even if they are not
    PROBATION_MIN = 5 * SECOND, // of good behaviour ends a stall; it doubles with each relapse
    PROBATION_MAX = 40 * SECOND,
    RELAPSE = 60 * SECOND,
    PROBE_STALLED = SECOND, // an idle disk is tested with a write after this long
    PROBE_HEALTHY = 5 * SECOND,
    REPORT_US = 3000000 // for which a peer believes a report, in case the recovery gets lost
};

struct wait_count {
    uint64_t mark; // what is awaited; 0: nothing
    uint32_t upkeeps;
};

struct disk_watch {
    struct wait_count write; // for a log position to be durable
    struct wait_count jobs[STORE_JOBS];
    struct wait_count idle; // for the log to grow
    uint32_t good;          // upkeeps since the disk was last slow during a stall
    uint32_t probation;     // 0: it has never stalled
    uint32_t bad;           // consecutive upkeeps that have found a reason for a stall
};

void disk_watch_new(struct node *node)
{
    node->disk_watch = memory_new(sizeof *node->disk_watch);
}

void disk_watch_done(struct node *node)
{
    free(node->disk_watch);
}

// Returns for how many upkeeps the mark has been the same.
static uint32_t wait_count(struct wait_count *count, uint64_t mark)
{
    count->upkeeps = mark && mark == count->mark ? count->upkeeps + 1 : 0;
    count->mark = mark;
    return count->upkeeps;
}

// Returns the reason for a stall, or NULL.
static const char *disk_measure(struct node *node, bool *out_slow)
{
    static const char *const reasons[STORE_JOBS] = {
        [STORE_JOB_CHECKPOINT] = "writing the data file makes no progress",
        [STORE_JOB_SEGMENT] = "creating a segment of the write-ahead log makes no progress"};
    struct disk_watch *watch = node->disk_watch;
    uint64_t durable = store_durable(node->store);
    uint64_t awaited = watch->write.mark > durable ? watch->write.mark : store_end(node->store);
    uint32_t waited = wait_count(&watch->write, awaited > durable ? awaited : 0);
    const char *reason = NULL;

    *out_slow = waited >= WRITE_SLOW;
    for (int kind = 0; kind < STORE_JOBS; kind++) {
        struct store_job job = store_job(node->store, (enum store_job_kind)kind);
        uint32_t upkeeps = wait_count(&watch->jobs[kind], job.step);

        *out_slow |= upkeeps >= JOB_SLOW;
        if (upkeeps >= (job.blocks_writes ? JOB_SLOW : JOB_STALLED))
            reason = reasons[kind];
    }
    return waited >= WRITE_STALLED ? "a write to the write-ahead log has waited for a second"
                                   : reason;
}

void disk_watch_write(struct node *node)
{
    uint64_t position;

    if (node->topology && !store_refusal(node->store))
        (void)store_meta_put(node->store, "probe", slice_of_text("1"), &position);
}

// Without writes, a hung disk would look healthy.
static void disk_probe(struct node *node)
{
    struct disk_watch *watch = node->disk_watch;
    uint32_t idle = wait_count(&watch->idle, store_end(node->store));
    bool is_due = node->counts.disk_stalled ? idle >= PROBE_STALLED
                                            : idle >= PROBE_HEALTHY && node->settings.probes_disk;

    if (is_due && !watch->write.mark)
        disk_watch_write(node);
}

static void stall_begin(struct node *node, const char *reason)
{
    struct disk_watch *watch = node->disk_watch;

    if (!watch->probation || watch->good >= watch->probation + RELAPSE)
        watch->probation = PROBATION_MIN;
    else if (watch->probation < PROBATION_MAX)
        watch->probation *= 2;
    node->counts.disk_stalled = 1;
    node->counts.disk_stalls += 1;
    node_log(node, LOG_ALARM, "the disk is stalled: %s; check the volume of the data directory",
             reason);
}

static void peers_tell(struct node *node)
{
    struct message message = {.kind = MESSAGE_DISK, .err = node->counts.disk_stalled ? ERR_IO : 0};
    const struct peer *peer;

    message.op = message.err && !node->disk_watch->bad; // it is only on probation
    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        if (node_reachable(node, peer->id))
            node_send(node, peer->id, &message);
    }
}

bool disk_watch_upkeep(struct node *node)
{
    struct disk_watch *watch = node->disk_watch;
    bool was_stalled = node->counts.disk_stalled, is_slow;
    const char *reason = disk_measure(node, &is_slow);

    watch->bad = reason ? watch->bad + 1 : 0;
    if (reason && !was_stalled)
        stall_begin(node, reason);
    watch->good = is_slow && node->counts.disk_stalled ? 0 : watch->good + 1;
    if (was_stalled && watch->good >= watch->probation) {
        node->counts.disk_stalled = 0;
        node_log(node, LOG_INFO, "the disk has kept up for %" PRIu32 " s: it is no longer stalled",
                 watch->probation / SECOND);
    }
    if (was_stalled || reason)
        peers_tell(node);
    disk_probe(node);
    return was_stalled != node->counts.disk_stalled;
}

bool disk_watch_message(struct node *node, uint64_t from, const struct message *message)
{
    struct peer *peer = peer_find(node, from);
    bool was_stalled = disk_is_stalled(node, from);

    // A report of probation (`op`) must expire before silence alone could make the disk seem hung.
    if (peer && (!was_stalled || message->op || peer->stalled_us > node->now_us))
        peer->stalled_us = node->now_us + (message->op ? REPORT_US : 0);
    if (peer)
        peer->stalled_until_us = message->err ? node->now_us + REPORT_US : 0;
    return was_stalled != disk_is_stalled(node, from);
}

bool disk_is_stalled(const struct node *node, uint64_t id)
{
    const struct peer *peer;

    if (id == node->settings.self.id)
        return node->counts.disk_stalled;
    peer = peer_find(node, id);
    return peer && node->now_us < peer->stalled_until_us;
}

bool disk_is_lagging(const struct node *node)
{
    return node->disk_watch->write.upkeeps >= WRITE_STALLED / 2;
}

bool disk_is_hung(const struct node *node, uint64_t id)
{
    if (id == node->settings.self.id)
        return node->disk_watch->bad > SECOND;
    return disk_is_stalled(node, id) &&
           node->now_us >= peer_find(node, id)->stalled_us + (uint64_t)SECOND * UPKEEP_US;
}

bool node_disk_is_stalled(const struct node *node)
{
    return node->counts.disk_stalled;
}

bool node_peers_are_stalled(const struct node *node)
{
    uint32_t others = 0, stalled = 0;

    for (uint32_t i = 0; node->topology && i < members_count(node); i++) {
        uint64_t id = member_at(node, i);

        if ((int)i == node->self || member_is_dead(node, id))
            continue;
        others += 1;
        stalled += disk_is_stalled(node, id);
    }
    return 2 * stalled > others;
}
