// SPDX-License-Identifier: Apache-2.0
// This node as the leader of shards: how a term begins, and how it ends.
#ifndef NODE_CORE_CONDITIONAL_TERM_H
#define NODE_CORE_CONDITIONAL_TERM_H

#include "node/core/quorum/poll.h"
#include "node/core/runtime/machine.h"

enum term_phase {
    TERM_ASKS,   // for promises
    TERM_BEGINS, // has the open writes that it found accepted as its own
    TERM_BEGUN,  // they are to be applied from the end of this step on; then it leads
    TERM_LEADS,
    TERM_YIELDS, // to somebody with a newer term; asks again after a while
    TERM_FAILED  // too few owners can be reached
};

// The dots that the leader's own replica needs in order to be complete (complete.h).
struct completeness {
    bool is_known;          // the term has read a majority
    struct clock inherited; // covers the writes that a majority had applied before the term
    struct clock applied;   // covers those that the term has applied
};

// The leader of one shard. The shard is that of poll.key, which has no name.
struct leading {
    struct poll poll;
    enum term_phase phase;
    struct term term;
    struct term base;            // only this node has led since then, as far as it knows
    struct term promised;        // its latest term that a majority has promised
    struct term executed;        // its latest term that has run programs
    uint64_t confirmed_us;       // when a majority last accepted something in `term`
    uint64_t begun_epoch;        // see premise.c
    uint64_t fenced_epoch;       // premises must have been verified since
    uint64_t fenced_number;      // of the last write before that
    struct buffer opens;         // those that the term begins with: struct acceptor, encoded
    uint64_t number;             // of the last open write
    uint64_t settled;            // up to here all are applied by a majority
    uint64_t told_settled;       // the same as the owners know it
    uint8_t done[OPENS_MAX / 8]; // a bit by number modulo that: one before it is not settled yet
    size_t open_bytes;
    struct wait_queue waiting; // batches whose writes do not fit among the open ones yet
    struct wait_queue open;    // batches with a proposal
    bool wanted;               // somebody waits for it since it last asked
    bool expects_no_diff;      // its last batch of programs wrote, and had only empty diffs
    uint64_t recheck_end_us;   // see region_relay_recheck
    uint64_t used_us;          // when it last had something to do
    uint64_t asked_us;         // when it last asked for promises
    uint64_t led_us;           // when it last began to lead
    uint64_t pause_us;         // the shortest one when it yields once more
    struct completeness completeness;
};

// The one of this shard; NULL: there is none.
struct leading *term_find(const struct node *node, uint32_t shard);

static inline bool term_leads(const struct node *node, uint32_t shard)
{
    const struct leading *leading = term_find(node, shard);

    return leading && leading->phase == TERM_LEADS;
}

// Asks for promises. NULL: *out_err and *out_text say why that is in vain.
struct leading *term_begin(struct node *node, uint32_t shard, int *out_err, const char **out_text);

// Somebody has promised a newer one, with this number.
void term_yield(struct node *node, struct leading *leading, uint64_t number);

// Yields the shards that this node leaves to others because its disk is stalled, and those for
// which it has promised a later term.
void terms_upkeep(struct node *node);

// Ends the term soon, unless it is used again.
void term_retire(struct node *node, struct leading *leading);

// A majority cannot be reached any more.
void term_fail(struct node *node, struct leading *leading);

// What it began with, once, to be applied; from now on it leads.
void term_take_found(struct node *node, struct leading *leading, struct acceptor *out);

// Why there is no majority.
const char *term_shortfall(struct node *node, uint32_t shard);

// Whether there may be one open write more, of such a value; its number.
bool term_has_room(const struct node *node, const struct leading *leading, size_t value);
uint64_t term_open(struct leading *leading, size_t bytes);

// A majority has applied the open write of this number.
void term_applied(struct node *node, struct leading *leading, uint64_t number, size_t bytes);

// The message to owners for these open writes, without op and generation; `whole` as in struct
// lead. In the arena.
struct message term_message(struct node *node, struct leading *leading,
                            const struct acceptor *opens, bool whole);

void terms_new(struct node *node);
void terms_done(struct node *node);

#endif
