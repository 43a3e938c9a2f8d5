// SPDX-License-Identifier: Apache-2.0
// The state of a merged read, and the hooks of the reads that build on it.
#ifndef NODE_CORE_READ_GET_OP_H
#define NODE_CORE_READ_GET_OP_H

#include "node/core/quorum/poll.h"

enum get_state {
    GET_GATHERING,     // the answers do not suffice yet
    GET_AWAITING_TIME, // it cannot tell yet what has expired, or its kind pauses before a restart
    GET_AWAITING_REST, // the quorum is met, but its kind waits briefly for the other owners
    GET_REPAIRING      // the result has been delivered, and late answers are awaited
};

// What the read before a removal knows about open proposals (recovery.c).
enum recovery { RECOVERY_OFF, RECOVERY_ASKS, RECOVERY_NEEDED, RECOVERY_DONE };

struct get;

// What a read is for. It needs `fail`, and either `deliver` or `complete`. The rest is optional.
struct get_kind {
    // Receives the merged versions after the read repair.
    void (*deliver)(struct node *node, struct get *get, const struct object *merged);
    void (*fail)(struct node *node, struct get *get, int err);
    bool ignores_expiry; // it never enters GET_AWAITING_TIME

    // Replaces the merge and the read repair. It must end the read, restart it or await the time.
    void (*complete)(struct node *node, struct get *get);
    // Too many replicas have failed. Returns true if it has paused the read instead of failing it.
    bool (*retries)(struct node *node, struct get *get);
    // Receives the answer to a MESSAGE_DIFF that the kind has sent in this round.
    void (*diffed)(struct node *node, struct get *get, const struct message *message);
    // These replace ask_enough and the hedging. `next` is the result of ask_next.
    void (*ask)(struct node *node, struct get *get);
    void (*hedge)(struct node *node, struct get *get, int next);
    // Returns true if it has replaced the first MESSAGE_READ to this owner with a cheaper question.
    bool (*ask_cheaply)(struct node *node, struct poll *poll, uint32_t rank);

    // For a query other than one record: adapts a MESSAGE_READ; answers from the local replica;
    // keeps an answer that is only a first part, and returns whether it was one.
    void (*query)(struct node *node, struct poll *poll, struct answer *answer,
                  struct message *message);
    int (*read_local)(struct node *node, struct poll *poll, struct answer *answer,
                      uint64_t *out_position);
    bool (*keep_partial)(struct node *node, struct poll *poll, struct answer *answer,
                         struct slice payload);
};

// How a read of the node itself has ended: `merged` without an error only.
typedef void get_fetched(struct node *node, const struct poll *poll, int err,
                         const struct object *merged);

struct internal_read {
    get_fetched *fetched;
    uint32_t timeout_ms;
    bool is_local;         // at `local` instead of `quorum`
    bool may_leave_region; // with is_local: at `quorum` after all if no local replica can answer
    bool is_impatient;     // fails early instead of waiting for a slow handoff or a stalled disk
    bool is_refresh;       // of a cached value: skips the owners that a slow handoff delays
    bool skips_stalled;    // the last owner to answer counts as down if its disk is stalled
    bool is_clock_only;    // `merged` has only the owners' shard clocks, and no replica is repaired
    bool probes;           // if it is late, it finds out which members are silent
    enum recovery recovery;
};

// Continues a request after its read. See get_start_first.
typedef void get_followed(struct node *node, struct poll *poll, const struct request *request,
                          const struct object *merged);

struct get {
    struct poll poll; // the replicas and their answers
    const struct get_kind *kind;
    enum get_state state;
    bool is_unanimous;    // the merged answers had the same versions
    struct buffer merged; // in GET_REPAIRING: the merge so far, encoded

    // The coordinator only keeps these for the kind.
    struct internal_read internal;
    get_followed *follow;
    struct buffer saved;
    bool is_removal;        // the client will delete the records that it finds
    bool was_sloppy;        // the get that this one has taken over
    bool has_asked_all;     // owners, in this round of a removal
    bool leader_has_failed; // to recover a proposal, for lack of a majority
    enum recovery recovery;
};

#endif
