// SPDX-License-Identifier: Apache-2.0
// Nothing leaves a node before the log position that it depends on is durable: answers to reads
// show no version, offers and pages no dot, that the node's own log may still lose. Seen as it
// happens, since a history shows it only after a crash at the right moment.
#ifndef SIM_FAULTS_CHECK_PROMISES_H
#define SIM_FAULTS_CHECK_PROMISES_H

#include "base/table.h"
#include "sim/cluster/world/sim.h"
#include "sim/faults/checker/verdict.h"

struct early {
    struct buffer pending[SIM_NODES_MAX]; // of what is applied and not yet durable
    struct table taken[SIM_NODES_MAX];    // dots of this life
    struct table synced;                  // writes that have left `pending` by becoming durable
};

// A zeroed one is ready.
void early_done(struct early *early);

// The store of a node took a delta.
void early_applied(struct early *early, const struct sim *sim, uint32_t node, const struct key *key,
                   const struct delta *delta);

// A node says something.
void early_message(struct early *early, const struct sim *sim, uint32_t node,
                   const struct message *message, struct verdict *verdict);

// True while the dot is applied at the node and not yet durable there. Not where a node takes it
// once more: what it acknowledges then may be the time before.
bool early_is_pending(struct early *early, const struct sim *sim, uint32_t node,
                      const struct key *key, struct dot dot);

// True if the write is known to have been durable on some node, even if that disk is now lost.
bool early_was_durable(const struct early *early, const struct key *key, struct dot dot);

// Its process has ended.
void early_closed(struct early *early, uint32_t node);

// ---------------------------------------------------------------- acks

// An acknowledgement means a write on stable storage: that of a replica, on its own; that of a
// client, on as many nodes as it says. Seen as it happens, since a history shows it only when just
// these copies are lost.

// A write that its coordinator sent to others.
struct acks_write;

struct acks {
    struct table by_op;
    struct table by_dot;
    struct arena arena;             // of the writes
    uint32_t copies[SIM_NODES_MAX]; // by each node's record, when it last sent something
};

// A zeroed one is ready.
void acks_done(struct acks *acks);

struct acks_sight {
    const struct sim *sim;
    struct early *early; // what is not durable yet
    uint32_t from, to;
    const struct message *message;
};

// The coordinator sends a write with a key, or (key NULL) a replica says something.
void acks_message(struct acks *acks, const struct acks_sight *sight, const struct key *key,
                  struct verdict *verdict);

struct acks_told {
    struct key key;
    uint32_t level; // that was asked for
    const struct reply *reply;
};

// A client is told that a write has been done. Returns the nodes that have it durably, or all bits
// if the reply is not one that can be checked.
uint64_t acks_reply(const struct acks *acks, const struct sim *sim, struct early *early,
                    const struct acks_told *told, struct verdict *verdict);

// ---------------------------------------------------------------- contexts

// What an owner's copy has seen of a key, clock, rest and clocks of fills together, never gets
// less: answers and pages were given away on the strength of it. Not while its process lives, and
// over its end not what was on the disk. Looked at when somebody asks for the key; a history shows
// it only if just then something old comes again.

struct contexts {
    struct table seen; // by node and key
    uint64_t lives[SIM_NODES_MAX];
    bool lost[SIM_NODES_MAX]; // its disk is another one or an older one
    struct arena arena;       // of one look
};

// A zeroed one is ready.
void contexts_done(struct contexts *contexts);

// The node owns the key's shard. Must not be called where stored bytes change: reading a record is
// how damage comes to be known.
void contexts_look(struct contexts *contexts, const struct sim *sim, uint32_t node,
                   const struct key *key, struct verdict *verdict);

// Its process has ended: what was not durable may be gone.
void contexts_closed(struct contexts *contexts, uint32_t node);

// Its disk was destroyed: anything may be gone at its next start.
void contexts_lost(struct contexts *contexts, uint32_t node);

#endif
