// SPDX-License-Identifier: Apache-2.0
// The interface of conditional writes for other subsystems.
#ifndef NODE_CORE_CONDITIONAL_API_H
#define NODE_CORE_CONDITIONAL_API_H

#include "node/core/runtime/machine.h"

// ---- acceptor.c ---------------------------------------------------------------------------------

// The number of the newest term that was promised to anybody; 0: none was.
uint64_t acceptor_promised(const struct node *node, uint32_t shard);

// 0, or ERR_PRECONDITION: a newer term than this was promised.
int acceptor_refusal(const struct node *node, uint32_t shard, struct term term);

// ---- clock_check.c ------------------------------------------------------------------------------

// A leader wants its clock of the key's shard compared with that of one of these owners.
struct clock_check {
    uint64_t id;
    const struct key *key;
    uint32_t ranks;
};

bool clock_check_is_due(const struct node *node);
bool clock_check_take(struct node *node, struct clock_check *out); // false: there are no more

// `equal_owner` had the same clock when it was asked, or is 0.
void clock_check_end(struct node *node, uint64_t id, uint64_t equal_owner);

// ---- divided.c ----------------------------------------------------------------------------------

// The name of some Redis string in the key's bucket and shard, found by trial. It is in the arena.
struct slice name_in_shard(struct node *node, const struct key *key);

// ---- leader.c and term_change.c -----------------------------------------------------------------

// As the leader; an owner that serves.
void leader_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties);

// Another node leads from now on. Tasks that wait for a term without their locks restart, because
// that term would depose it.
void leader_cede(struct node *node, uint32_t shard);

// ---- leftover.c ---------------------------------------------------------------------------------

bool leftover_is_open(const struct node *node, uint32_t shard); // as far as this owner knows

// Whether an open proposal may still change the key's slot, or its shard if the key has no name.
// The term of the peer `asker` is left out, because that peer knows its own proposals. It may be 0.
bool leftover_may_write(struct node *node, const struct key *key, uint64_t asker);

// Whether an open proposal has a sum to which a reset in this replica applies (types/resets.c).
bool leftover_needs_reset(struct node *node, uint32_t shard);

// Asks the front end to resolve a provisional value or to end a lease. It may drop the request.
void leftover_report(struct node *node, const struct key *key);

// ---- premise.c ----------------------------------------------------------------------------------

#define PREMISES_BUCKET "$tables"

// For a write to that bucket. Unless it comes from the front end, which fences its own changes,
// *request becomes a copy in the step's arena that has PREMISE_UNLEASED and goes to the leader.
int premises_protect(struct node *node, const struct request **request, bool is_of_client,
                     const char **out_text);

// ---- levels.c -----------------------------------------------------------------------------------

// Whether a program should go to the leader, given its consistency levels.
bool leader_suits(const struct node *node, const struct request *request,
                  const struct bucket_properties *properties);

// Whether a request at these levels may read and write at the leader, with a majority.
bool levels_suit_leader(const struct node *node, int r, int w,
                        const struct bucket_properties *properties);

// ---- region_relay.c -----------------------------------------------------------------------------

// A program waits for a silent owner's lock. Asks the leader to probe that owner meanwhile, so that
// the program does not wait for it a second time there.
void region_relay_warn(struct node *node, const struct request *program,
                       const struct bucket_properties *properties, uint64_t leader, uint64_t owner);

// ---- task.c -------------------------------------------------------------------------------------

// For a bucket whose class is_led. Returns the request, or a copy in the step's arena that the
// leader cannot miss. A plain write goes through the leader if possible, or else to all owners.
const struct request *leader_include(struct node *node, const struct request *request,
                                     uint32_t shard);

bool task_holds_lock(const struct op *op); // of an OP_TASK

// ---- term.c -------------------------------------------------------------------------------------

// The number of operations that count against the node's limit. Terms do not count, because a node
// keeps one for each shard that it leads, even while it is idle. Nor do guarded lock sets, of which
// one block can have thousands; their memory is counted.
size_t ops_load(const struct node *node);

void ops_count_guarded(struct node *node, int change);

// The term in which this node leads the shard. ERR_AGAIN: one is about to begin.
int term_require(struct node *node, uint32_t shard, struct term *out, const char **out_text);

// False if this node knows that another one has led the shard after the term *since, which may be
// none. Otherwise advances *since to the latest own term for which that is certain.
bool term_is_unbroken(const struct node *node, uint32_t shard, struct term *since);

// Whether this node has run programs of the shard in a later term than `since`, which may be none.
bool term_has_executed(const struct node *node, uint32_t shard, struct term since);

#define LOCK_LOST_TEXT "the keys' locks were lost in a fault: nothing was written"

// ---- batch.c ------------------------------------------------------------------------------------

// Identifies the queue of a key's batches. Two keys that collide merely wait for each other.
uint64_t line_of(const struct key *key);

// The id of the key's last batch, or 0. An increment waits for that batch, which may replace the
// value. Requests that are parked on it restart when it leaves the line. Batches that only wait
// for a term do not count.
uint64_t line_last(struct node *node, const struct key *key);

#endif
