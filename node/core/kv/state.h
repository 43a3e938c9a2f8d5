// SPDX-License-Identifier: Apache-2.0
// The private state of key-value requests.
#ifndef NODE_CORE_KV_STATE_H
#define NODE_CORE_KV_STATE_H

#include "node/core/quorum/poll.h"

struct sweeper {
    uint64_t stepped_us, pause_us;
    uint64_t credit;     // records that writes have paid for, and the sweep has not yet examined
    uint64_t writes;     // of sweep_status, that have been credited
    uint64_t requests;   // that the node had served at the last upkeep
    bool is_idle;        // it had served hardly any since the upkeep before
    bool is_productive;  // the last step was worth its cost
    uint64_t on_time_us; // when the lag was last normal
    uint64_t warned_us;
};

struct kv_state {
    struct table buckets;      // hash of name -> struct bucket
    struct bucket *defaults;   // the cluster's; NULL: not asked for yet
    struct bucket *recent;     // of the others the one that was last looked up; NULL: none
    uint64_t buckets_due_us;   // when the cache is to be written to disk; 0: it has not changed
    uint64_t buckets_pause_us; // the earliest time for that

    struct buffer gathered;   // ids of operations that are asked at the end of the turn (confirm.c)
    uint64_t order;           // decides which of equally fast owners is asked (ask.c)
    uint64_t chosen;          // the owner that confirms the get that was gathered last
    uint64_t chosen_among;    // the sum of the ids of the owners that it was chosen from
    struct table behind;      // key -> struct line: the writes that wait for its read (behind.c)
    struct table reaping;     // the records whose groups are being read (reap.c)
    struct table locks;       // group -> struct key_lock (claim.c)
    struct table claims;      // command and group -> struct claim
    uint64_t handover_end_us; // see locks_hand_over
    bool serves_locks;        // it has coordinated a request in a lockable bucket
    struct made_ring *made;   // retract.c; NULL until the first forwarded put
    struct abandoned_list *abandoned; // abandoned.c; NULL until the first one

    bool (*awaits_local)(struct node *node, const struct poll *poll);

    struct sweeper sweeper;
    uint64_t reap_cost; // of the current batch of reads (reap.c)

    // Set by forward.c. Its handlers start writes, which call relay.c, so relay.c cannot name it.
    const struct op_form *forward_form;

    struct clock_memo *memos;        // at_hand.c; NULL until the first read
    size_t question_size, held_size; // of the last confirmation, to size the buffers of the next

    struct buffer doubtful;     // the entries that retract.c has yet to save
    uint64_t doubtful_position; // of the log, at which its last save is durable

    uint64_t unlinked_until_us; // until when a member without a link counts as running (shutdown.c)
    bool knows_phase;           // its peers have had the time to say that they avoid it
    bool has_resumed;           // this process has told its peers to forward requests again
    bool catches_up;            // it fetches the writes that it has missed before it does so

    struct table transitions;   // shard -> struct transition
    struct topology *followed;  // the last topology that transition.c has seen
    uint64_t ticket;            // the highest that succession.c has seen
    uint64_t succession_due_us; // 0: no node waits for a grant
};

#endif
