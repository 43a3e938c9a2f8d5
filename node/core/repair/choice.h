// SPDX-License-Identifier: Apache-2.0
// Chooses the source and the method of a pull. These functions are pure.
#ifndef NODE_CORE_REPAIR_CHOICE_H
#define NODE_CORE_REPAIR_CHOICE_H

#include <stdbool.h>
#include <stdint.h>

enum pull_method { PULL_SYNC, PULL_TRANSFER, PULL_COMPARE };

// What another replica can do for the local one.
enum {
    SOURCE_SYNCS = 1,          // it has missing writes, which a sync can fetch
    SOURCE_TRANSFERS = 2,      // it is complete, and has not refused the running transfer
    SOURCE_NEEDS_TRANSFER = 4, // it has missing writes, which a sync cannot fetch
    SOURCE_DIFFERS = 8,        // it has the same clock and another digest
    SOURCE_WATERMARK = 16,     // the local replica has yet to reach its handoff watermark
};

// Another replica that is reachable and has made an offer.
struct pull_candidate {
    uint64_t node;
    uint64_t asked_us;  // when it was last asked for this shard
    uint32_t uses;      // SOURCE_*
    bool must_wait;     // for its backoff, or for the rules of wan.c
    bool keeps_failing; // its backoff is maximal
    bool is_remote;     // it is in another region
    bool has_room;      // in its window
};

struct pull_facts {
    bool is_complete;
    bool is_transferring; // a complete replica can be, too
    bool is_urgent;
    bool may_compare;
    uint32_t count;
    const struct pull_candidate *candidates;
};

struct pull_choice {
    enum pull_method method;
    const struct pull_candidate *source; // NULL: there is nothing to pull now
};

struct pull_choice pull_choose(const struct pull_facts *facts);

// The best candidate that has all of these uses, or NULL.
const struct pull_candidate *pull_choose_source(const struct pull_facts *facts, uint32_t uses);

#endif
