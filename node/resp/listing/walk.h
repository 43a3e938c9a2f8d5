// SPDX-License-Identifier: Apache-2.0
// A walk through the shards of a data base, in the order of the tree: some shards at a time, page
// after page. All records of a key are neighbours, so each key is met once. The replicas skip the
// rest of a large key. Each page is read at the database's read quorum.
#ifndef NODE_RESP_LISTING_WALK_H
#define NODE_RESP_LISTING_WALK_H

#include "node/data/key.h"
#include "node/resp/task.h"

enum { WALK_SHARDS = 16, WALK_PAGE = 1024 };

struct met {
    struct slice key;
    uint8_t kind; // enum group_kind
    uint64_t at;  // its place in the order of the tree
    struct met *next;
};

struct stretch {
    uint32_t shard;
    uint8_t after[TREE_KEY_SIZE];
    bool has_after;
    bool is_over;
    bool is_inside;     // `after` lies within a key of which no record has been found yet
    struct met *listed; // the keys within whose hash a page has ended, the latest first
};

struct walk {
    uint32_t shards;                 // at a time, up to WALK_SHARDS
    uint32_t page;                   // records
    void (*then)(struct task *task); // after each round of pages
    void *own;                       // the command's
    uint32_t next;                   // shard; UINT32_MAX: all are begun
    struct stretch stretches[WALK_SHARDS];
    uint32_t count;
    struct met *first[WALK_SHARDS]; // what the last pages had, by stretch
    struct met *last[WALK_SHARDS];
    uint32_t asked[WALK_SHARDS];
    const bool *mine; // by shard, of `mine_shards`; NULL: all
    uint32_t mine_shards;
};

// Copies the wish into task->state and reads the first pages. Where this node speaks for its own
// shards alone, they are looked up before.
void walk_start(struct task *task, const struct walk *wish, uint64_t at);

// The next pages of what was begun, or further shards where that is over. False: nothing is left.
bool walk_on(struct task *task);

// The first place in the order of the tree that a stretch has not read in full.
uint64_t stretch_place(const struct stretch *stretch);

// Continues at the first place that has not been read in full, and discards the progress of the
// stretches after it. Call walk_on next.
void walk_resume(struct task *task, uint64_t at);

#endif
