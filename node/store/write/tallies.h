// SPDX-License-Identifier: Apache-2.0
// A cache of the sizes of large groups, and of the counts behind the ranks of sorted sets. A group
// is read once, and each later change updates its counts. store_settings.tally_bytes limits it.
#ifndef NODE_STORE_WRITE_TALLIES_H
#define NODE_STORE_WRITE_TALLIES_H

#include "base/table.h"
#include "node/core/store.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/tally.h"
#include "node/store/common/keys.h"
#include "node/store/write/rank_tree.h"

#include <sys/queue.h>

struct change;

enum rank_order { RANK_BY_NAME, RANK_BY_SCORE, RANK_ORDERS };

// The counts of one group.
struct followed {
    TAILQ_ENTRY(followed) link, exact_link;
    uint64_t half; // with which all its tree keys begin
    size_t bytes;  // as last added to tallies.bytes
    struct tally tally;
    struct rank_tree ranks[RANK_ORDERS]; // without a root until a rank in that order is requested
    uint32_t range_members;              // a rank splits a range instead of reading more
    bool is_sampling;                    // every member so far begins a range
    bool is_exact;                       // its trees are exact (rank_tree.h)
    bool whole;
    bool may_revive; // lifetime_digest does not decide about one of the expired versions
    uint8_t reached[TREE_KEY_SIZE];
    uint64_t judged_ms; // what expires up to then does not count
    uint64_t until_ms;  // and of the rest nothing before this
    uint64_t since_ms;  // the last deadline of a version that does not count
    uint64_t asked_ms;
    uint64_t expired;         // versions that do not count
    struct lifetime lifetime; // the expiry register, on the heap
    size_t bucket_size, group_size;
    uint8_t name[]; // the bucket and the group
};

struct tallies {
    struct table by_half;
    TAILQ_HEAD(, followed) by_use; // the least recently used is first
    TAILQ_HEAD(, followed) exact;  // the exact entries, in the same order
    size_t bytes;
    uint64_t lookups; // in exact trees
    uint64_t coarsenings;
};

void tallies_init(struct tallies *tallies);
void tallies_done(struct tallies *tallies); // leaves it empty and usable

// What is stored of a key is about to become `next`.
void tallies_follow(struct store *store, const struct change *change, const struct object *next);

// All in that range is gone.
void tallies_forget(struct tallies *tallies, const struct key_range *range);

// ---- for rank.c ---------------------------------------------------------------------------------

// The entry for the hash of a key's group, which may be incomplete or outdated; or NULL.
struct followed *tallies_find(const struct tallies *tallies, const struct key *key);

// As store_tally, with ranges for a bit set of orders. After 0, call tallies_trim or tallies_drop.
int tallies_count(struct store *store, const struct store_rank *ask, unsigned orders,
                  struct arena *arena, struct followed **out);

// Restores the budget after an entry has grown. It may free any entry.
void tallies_trim(struct store *store, struct followed *grown);
void tallies_drop(struct tallies *tallies, struct followed *followed);

// The position of a record whose unexpired versions are `live`; empty unless it is a member.
struct slice rank_position(struct arena *arena, enum rank_order order, struct slice key,
                           const struct object *live);

#endif
