// SPDX-License-Identifier: Apache-2.0
// Locks on the keys of Redis databases, held at the node that coordinates the key's writes.
#ifndef NODE_CORE_LOCK_LOCK_H
#define NODE_CORE_LOCK_LOCK_H

#include "node/core/quorum/poll.h"
#include "node/core/runtime/machine.h"

// The mode of a lock set that shares its keys with programs and with other such sets. Only records
// use LOCK_TRY, and the wire has no room for another mode.
enum { LOCK_JOINT = LOCK_TRY };

// The time by which a request decides what has expired and when a new time to live begins.
struct lock_time {
    uint64_t expiry_ms;
    uint64_t begin_ms;
};

// Whether the request must pass through lock_admit. Most requests need not.
bool lock_applies(const struct node *node, const struct request *request);

// Returns true if the request may run now, with `origin` and as of `time`, both of which this call
// may change. Otherwise the request has been answered, or is parked until its turn comes.
bool lock_admit(struct node *node, struct origin *origin, const struct request *request,
                const struct key *key, struct lock_time *time);

// After lock_admit: records how the request's claim follows a change of leader.
void lock_set_scope(struct node *node, const struct origin *origin, const struct request *request,
                    uint32_t shard);

// Whether a read under a lock must wait for the local replica, although it has its quorum.
bool lock_awaits_local(struct node *node, const struct poll *poll);

// Whether the answers to a read of a set or hash include a write that this node made during the
// read, but lack an earlier one. Their merge could show a state that the key never had.
bool lock_read_has_gap(struct node *node, const struct poll *poll);

// Passes locks on after the replies and writes of this step. Returns false if there were none.
bool locks_step(struct node *node);

// The oldest time by which a running command decides what has expired, or else the present. Such a
// command must still find every record that expires later.
uint64_t locks_expiry_ms(const struct node *node);

// A command that replaces a value deletes the old records first, so its key can be empty for a
// moment. Adds a tombstone for each such key to this node's page of a walk, so that FLUSHDB finds
// the key and waits for its lock.
void locks_list_deleted(struct node *node, const struct poll *poll, struct buffer *encoded);

// Once this node serves Redis keys, sends heartbeats to the nodes whose requests wait here.
void locks_upkeep(struct node *node);

// Leaders have changed. The holder of a lock sends its release to the new leader, so for a while
// this node does not wait for that release, unless succession.c will move the lock.
void locks_hand_over(struct node *node);

void locks_new(struct node *node);
void locks_done(struct node *node);

// A request for this group waits for the disk and has not reached the key's lock yet. Keeps its
// command's lock from expiring. Call it when the wait begins and then every UPKEEP_US.
void lock_keep(struct node *node, const struct origin *origin, const struct request *request,
               uint64_t group);

#endif
