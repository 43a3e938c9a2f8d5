// SPDX-License-Identifier: Apache-2.0
// The private state of the local replicas.
#ifndef NODE_CORE_SHARD_STATE_H
#define NODE_CORE_SHARD_STATE_H

#include "node/core/runtime/machine.h"

// By shard: the epoch that gave us the place under which our copy counts; 0: it does not
// (takeover.c).
struct held {
    uint64_t *since; // heap
    uint32_t shards;
    bool stored;       // on disk; else it follows from which copies are complete
    uint64_t position; // of the log, where that is durable
};

// This life and the eras of the cluster (era.c).
struct era {
    bool is_known;        // our record is not that of a disk that was set back
    uint32_t closed;      // it has given its word on the eras before this one
    struct era_word word; // as things were at the last look
    uint64_t word_us;     // when that will have been true for long enough ..
    bool is_steady;       // .. and it has
    uint64_t rejected_us; // when a rejected topology was last logged
};

struct shard_state {
    struct held held;      // which of our copies count (takeover.c)
    struct buffer waiting; // by shard, a bit: the place is ours, and our copy does not count yet
    struct era era;

    struct buffer met; // the last lives of other members, as the disk has them (met.c)
    uint64_t met_due_us;

    bool listens; // started lately: others have not told their records yet
    uint64_t listens_until_us;
    uint64_t heard_epoch; // the newest that another member has spoken of while we listened
    uint64_t heard_from;  // the last one that did
    uint64_t heard_warn_us;
    bool heard_is_gone; // that member is down, and the others are asked again
};

#endif
