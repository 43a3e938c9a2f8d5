// SPDX-License-Identifier: Apache-2.0
// What goes wrong in a run, and when: a list that is drawn before the run begins, so that each
// fault has a number, and a run can be repeated without some of them. And the supervisor that
// starts processes again.
//
// Disks are destroyed within limits (a "fault atlas"): only those of one node, the victim, and only
// when every acknowledged write has a copy elsewhere (w of 2 and more; of a majority, because
// rebuilding a damaged record asks one). So whatever is lost is lost by a fault of the store.
// A run with regions may instead lose, once, all disks of a region that has no majority.
#ifndef SIM_FAULTS_CHECK_FAULTS_H
#define SIM_FAULTS_CHECK_FAULTS_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/check/regions.h"
#include "sim/faults/checker/history.h"
#include "sim/faults/checker/verdict.h"

enum { FAULTS_MAX = 4096 };

// Which of the faults of a run happen; all when not given.
struct faults_kept {
    bool given;
    uint8_t bits[FAULTS_MAX / 8];
};

static inline bool fault_is_kept(const struct faults_kept *kept, uint32_t fault)
{
    return !kept->given || kept->bits[fault / 8] >> fault % 8 & 1;
}

struct faults_setup {
    struct sim *sim;
    const struct knobs *knobs;
    uint64_t seed;
    const struct faults_kept *kept;
    struct history *history; // is told of lost disks
    struct verdict *verdict; // gets starts that fail without a reason
};

struct fault {
    enum fault_kind kind;
    uint64_t at_us; // behind the beginning
    uint64_t length_us;
    uint64_t draw;
    bool going;
};

struct faults {
    struct faults_setup setup;
    struct sim *sim;
    struct fault *list;
    uint32_t count; // drawn
    uint32_t nodes;
    uint32_t victim;
    struct layout layout;
    uint64_t lost;  // the nodes of the region that was lost; 0: none was
    uint32_t liar;  // whose clock is wrong now and then: never two, so that a median is right
    bool destroyed; // the disk of the victim was destroyed or changed
    bool hidden;    // its tree hid something
    bool shown; // a tree showed what it had hidden, perhaps deleted since: its node rightly alarms
    bool corrupted;         // stored bytes of the victim were changed or hidden
    uint64_t saved_us;      // when the victim's image was taken; 0: never
    uint64_t restored_us;   // the same of the one that was put back, until its node notices
    bool is_old;            // that one was put back, and its node has not been started since
    bool is_recent;         // it was of the last seconds before that
    uint64_t restarted_us;  // when another node was last started anew
    uint64_t calm_until_us; // until then no fault begins
    uint64_t overtime_us; // for which faults go on after all clients but the watchers have stopped
    uint64_t hung;        // the node whose disk hangs, as a bit
    const struct fault *ambush; // the FAULT_PROPOSER that waits for a proposer; NULL: none
    bool ended;
    uint64_t happened;
    uint64_t down_until_us[SIM_NODES_MAX];
    bool held[SIM_NODES_MAX];
    bool starting[SIM_NODES_MAX];                // a start is in the queue
    uint32_t cuts[SIM_NODES_MAX][SIM_NODES_MAX]; // faults that cut a direction
};

struct faults *faults_new(const struct faults_setup *setup);
void faults_free(struct faults *faults);

void faults_draw(struct faults *faults); // for faults_new

// From now on they happen.
void faults_begin(struct faults *faults);

// No more happen, and those under way end: everything passes, disks have room, clocks are right,
// processes go on. Those that are down come back soon, if they are not held.
void faults_end(struct faults *faults);

// A hung disk outlasts faults_end, until this call.
void faults_end_hang(struct faults *faults);

// A held node is stopped now and not started until it is let go.
void faults_hold(struct faults *faults, uint32_t node, bool hold);

// Owners rightly differ although they have seen the same: a tree showed again what had been deleted
// meanwhile, or hid something while its shards were counted anew, since they have doubled.
bool faults_explain_alarms(const struct faults *faults, bool doubled);

// A node's disk was destroyed or changed in this run; -1: none.
int faults_victim(const struct faults *faults);

// Reading a corrupt record is how its node finds out, so a checker must not read such a store.
static inline bool faults_have_corrupted(const struct faults *faults, uint32_t node)
{
    return faults->corrupted && node == faults->victim;
}

// Whether it is that node, or another one of a region that was lost.
bool faults_is_victim(const struct faults *faults, uint32_t node);

// The world's calls: a process has ended; a node has found out that its disk was set back.
void faults_closed(struct faults *faults, uint32_t node);
void faults_set_back(struct faults *faults, uint32_t node);

// Sees each message that a node sends, to find the proposer of a topology.
void faults_message(struct faults *faults, uint32_t from, uint32_t to,
                    const struct message *message);

// A node reports that corruption has destroyed the only replica of a write.
void faults_write_lost(struct faults *faults, uint32_t node);

#endif
