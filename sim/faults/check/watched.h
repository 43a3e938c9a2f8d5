// SPDX-License-Identifier: Apache-2.0
// S18: what the change feed promises its consumers.
//
//   converges   After healing, a consumer catches up, and its mirror equals every owner.
//   exact       Whenever its cursor equals a replica's clock, its mirror equals that replica.
//   monotonic   Between resets, no version returns to the mirror, within the documented limits.
//   no gap      A GAP or resync has a cause of the kind that it names.
//   durable     An event shows no version that a crash can undo.
//   marks       A mark follows every strict quorum write that was acknowledged before its time.
//   whole       At a mark with the option `whole`, the consumer has all of a commit or nothing, and
//               also the writes that the commit had seen.
//   resync      A resync has every strict quorum write that was acknowledged before it.
//   no delete   A version leaves the mirror only if a write replaced it, or if no replica has it.
//               In particular, a corrupt record never becomes a delete.
#ifndef SIM_FAULTS_CHECK_WATCHED_H
#define SIM_FAULTS_CHECK_WATCHED_H

#include "node/data/feed/cursor.h"
#include "sim/faults/check/faults.h"
#include "sim/faults/check/mirror.h"
#include "sim/faults/check/moves.h"
#include "sim/faults/check/promises.h"
#include "sim/faults/check/replaced.h"

struct watched_setup {
    struct sim *sim;
    const struct knobs *knobs;
    struct moves *moves;
    const struct faults *faults;
    struct early *early;
    struct verdict *verdict;
};

// Zero it, then set `setup`.
struct watched {
    struct watched_setup setup;
    struct replaced replaced;
    struct table expiring; // records to which a renewal has given a deadline
    struct buffer acks;    // acknowledged strict quorum writes, in order
    struct buffer commits; // of several records
    struct table commit_hashes;
    bool is_healed;
    struct arena arena;
};

struct consumer {
    uint32_t index;
    struct request request; // without the cursor
    struct buffer cursor;
    struct mirror mirror;
    // private
    struct watched *watched;
    struct cursor progress; // `cursor`, decoded
    struct cursor start;    // the first cursor
    struct arena arena;     // of `progress`
    struct buffer drops;    // versions that resyncs have removed in this page
    size_t acks_marked;     // so many of watched.acks precede its last mark
    size_t acks_asked;      // and so many its last request
    uint64_t pages;
    uint64_t page_ms;     // the true time at which the previous page arrived
    uint64_t mark_ms_min; // the work on the next mark began no earlier
    bool has_final_mark;
};

void consumer_init(struct consumer *consumer, struct watched *watched, uint32_t index);
void consumer_done(struct consumer *consumer);
void watched_done(struct watched *watched);

// A store is about to apply a delta; a client is told of a strict quorum write. Both accept NULL.
void watched_applied(struct watched *watched, const struct key *key, const struct delta *delta);
void watched_acknowledged(struct watched *watched, const struct key *key, struct dot dot);

// A node sends the encoded records of a commit to a replica. Accepts NULL.
void watched_committed(struct watched *watched, struct slice records);

// The consumer sends a request.
void watched_asked(struct consumer *consumer);

// Applies a page to the consumer, and checks it.
void watched_page(struct watched *watched, struct consumer *consumer, const struct reply *reply);

// The consumer got ERR_GAP with this text.
void watched_gap(struct watched *watched, const struct consumer *consumer, struct slice text);

// From now on all nodes are up and in sync.
void watched_healed(struct watched *watched);

// Whether the consumer has caught up with every owner. If so, its mirror is compared with them.
bool watched_is_final(struct watched *watched, struct consumer *consumer);

#endif
