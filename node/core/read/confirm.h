// SPDX-License-Identifier: Apache-2.0
// Gets for which two replicas are wanted.
#ifndef NODE_CORE_READ_CONFIRM_H
#define NODE_CORE_READ_CONFIRM_H

#include "node/core/quorum/poll.h"

// What consecutive gets of one step share.
struct confirm_run {
    const struct request *request; // the current get
    const struct bucket_properties *properties;
    uint32_t ranks;          // the owners that it may use, one bit each
    bool omits_token;        // the replies need none
    struct confirming *last; // the operation that took the previous get; NULL at first
};

// What a confirmation that has failed knows about the other owner.
struct get_known {
    const struct bucket_properties *properties;
    uint64_t owner;
    uint64_t asked_us;   // when it was asked
    struct slice object; // what it has said: encoded, with the full context; empty: nothing
    bool is_late;        // a hedge has been paid for: one more is asked at once
};

// Takes over a get that was not confirmed. `request` has the time that is left.
typedef void confirm_failed(struct node *node, const struct origin *origin,
                            const struct request *request, const struct key *key,
                            const struct get_known *known);

// Takes a get with r = 2 if the local replica can answer it and another owner can confirm that.
// Otherwise returns false and does nothing.
bool confirm_start(struct node *node, struct confirm_run *run, const struct origin *origin,
                   const struct key *key, confirm_failed *failed);

// `more` has all dots of the other owner's shard clock that the local one lacks. It is NULL
// if that owner has refused or is late.
typedef void clock_confirmed(struct node *node, const struct key *key, bool is_local,
                             const struct clock *more);

// Compares the key's shard clock with one owner's, and calls back in a later step. Returns false
// and does nothing unless the two are a majority of the owners in `ranks`.
bool confirm_clock(struct node *node, const struct request *request, const struct key *key,
                   uint32_t ranks, clock_confirmed *confirmed);

// Asks an owner for a merged read's record in this turn's shared message. The read gets the same
// answer as from a MESSAGE_READ. Returns false, and does nothing, if it must send that message.
bool confirm_read(struct node *node, struct poll *poll, uint32_t rank);

// At the end of a turn: what was taken in it is asked.
void confirms_ask(struct node *node);

// As the owner that is asked.
void confirm_asked(struct node *node, uint64_t from, const struct message *message);

#endif
