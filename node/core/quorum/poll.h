// SPDX-License-Identifier: Apache-2.0
// The replicas of a key are asked: what all operations that do so have in common.
#ifndef NODE_CORE_QUORUM_POLL_H
#define NODE_CORE_QUORUM_POLL_H

#include "node/core/quorum/quorum.h"
#include "node/core/runtime/machine.h"

// The owners, and as many that stand in for them or for each other.
enum { ANSWERS_MAX = 2 * REPLICAS_MAX };

enum answer_state { ANSWER_UNASKED, ANSWER_WAITING, ANSWER_OK, ANSWER_FAILED };

// One replica's part in it. The first N ranks are the owners, the others stand-ins.
struct answer {
    uint64_t node;
    enum answer_state state;
    int err; // with FAILED; with WAITING: 0, or what it said before it was asked again
    bool hedge;
    bool repaired;
    bool replaced; // somebody stands in for it; if it answers all the same that counts
    bool busy;     // a write: WAITING, but refused for now, and not offered again yet
    uint64_t asked_us;
    uint64_t answered_us;
    struct buffer object; // reads: versions and full context, encoded
};

// Of the records of a group, those that are asked for (range.c).
struct range {
    uint32_t items_max; // 0: one key is asked for, and no group
    bool has_after;
    bool distinct;   // of a bucket: one record of each group is enough; of a key: omit its resets
    bool omits;      // of one Redis key: replicas may leave out its expired members and resets
    bool lists_gone; // also records that are deleted or expired, but still on some replica
    uint8_t after[TREE_KEY_SIZE]; // the page begins behind this key
    struct slice question;        // of an ordered read, encoded (data/span.h); otherwise empty
};

// First in the struct of each kind that asks.
struct poll {
    struct op op;
    struct key key;
    struct slice commit; // the records of a plain commit that has been sent (term.h)
    struct bucket_properties properties;
    struct quorum quorum;
    int levels[2]; // as asked for: r and pr, or w and pw
    uint32_t answer_count;
    uint32_t owner_count; // the ranks below are owners
    bool sloppy;          // others may stand in for owners
    struct range range;
    bool counts;        // the records of a group (tally.c)
    bool is_clock_only; // see struct internal_read
    bool explain;
    uint8_t first_asked; // 1 + the rank of an owner that was asked before the poll began; or 0
    uint8_t relayed;     // the ranks that have answered a leader only through another node
    uint64_t begun_us;   // when replicas were first asked, for the slow log; 0: not yet
    uint64_t generation; // of the shard, when its owners were listed
    struct buffer trace; // explain: sentences, each terminated by 0
    struct answer answers[ANSWERS_MAX]; // last: those beyond answer_count are not touched
};

void poll_set_owners(struct node *node, struct poll *poll); // of its key: none is asked yet

// Wants so many answers, and so many of them of owners. Whoever cannot be reached has failed before
// being asked, and so have the owners in other regions for a read at `local`.
void poll_begin(struct node *node, struct poll *poll, uint32_t needed, uint32_t needed_owners);

// How many answers, and of owners, its levels stand for now. A quorum of another number of copies
// is another number; where there are fewer copies than were asked for by number, it is all of them.
void poll_levels(struct node *node, const struct poll *poll, uint32_t wanted[2]);

// The same once more, since the shard has other owners: what was answered so far does not count.
void poll_renew(struct node *node, struct poll *poll);
int poll_rank(const struct poll *poll, uint64_t node_id); // -1: it has no part in it

// What replicas are asked for, whatever the request is in the end: r counts, and not w.
bool poll_reads(const struct poll *poll);

// An answer that is none yet: the owners of the shard are changing, and who was asked is to be
// asked again in a moment. After how long.
bool answer_is_soon(const struct node *node, uint64_t from, int err);
uint64_t answer_soon_us(const struct node *node, const struct poll *poll);

// A replica has answered; it has failed, or said why not.
void answer_ok(struct node *node, struct poll *poll, uint32_t rank);
void answer_fail(struct poll *poll, uint32_t rank, int err);
// Records a replica's object or error. False if no answer was awaited from that replica.
bool answer_take(struct node *node, struct poll *poll, uint64_t from,
                 const struct message *message);
// The `peer_gone` handler of a poll: fails the answer that the peer owes, and settles the poll.
void poll_peer_gone(struct node *node, struct op *op, uint64_t peer);

void poll_trace(struct poll *poll, const char *format, ...) __attribute__((format(printf, 2, 3)));

// A sentence about a decision, kept only when the request asked to be explained.
#define trace(poll, ...) ((poll)->explain ? poll_trace((poll), __VA_ARGS__) : (void)0)

#endif
