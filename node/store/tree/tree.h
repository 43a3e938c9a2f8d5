// SPDX-License-Identifier: Apache-2.0
// The ordered tables under the store, as a table of calls: LMDB (tree_lmdb) or memory
// (tree_memory). Reads happen on the loop's thread and see the last committed transaction; the
// slices that they give live until turn_end. Writes happen in one sorted transaction at a time,
// inside a job.
#ifndef NODE_STORE_TREE_TREE_H
#define NODE_STORE_TREE_TREE_H

#include "base/bytes.h"
#include "node/store/common/key_filter.h"
#include "node/store/common/keys.h"

#include <stdatomic.h>

enum tree_table {
    TREE_OBJECTS, // tree key -> object record
    TREE_RESTS,   // tree key -> nothing: the objects whose rest is not empty
    TREE_DOTS,    // shard, actor, counter (all big-endian) -> tree key: the dot log
    TREE_CLOCKS,  // shard (u32 big-endian) -> replica record
    TREE_META,    // name -> meta record
    TREE_TABLES,
};

// A piece of work that writes: `work` is called once, on the tree's own thread if it has one, with
// only the writing calls allowed in it. Its result is told by `poll`.
struct tree_job {
    int (*work)(struct tree_job *job);
    int err; // 0, ERR_MAP_FULL (call grow, submit again), ERR_DISK_FULL (submit again), ERR_IO
};

// Some neighbouring keys of a table of tree keys, added up.
struct tree_sum {
    uint32_t sum; // of tree_key_sum, modulo 2^32
    uint32_t count;
    uint8_t first[TREE_KEY_SIZE]; // of those added, when there are any
    uint8_t last[TREE_KEY_SIZE];
    struct key_filter filter;
    bool more; // keys_max was reached, and the range has another one
};

// What a key adds to a sum: all of its bits count, and the same on every machine.
static inline uint32_t tree_key_sum(const uint8_t tree_key[TREE_KEY_SIZE])
{
    uint64_t high = bytes_u64(tree_key + 8);
    uint64_t both = bytes_u64(tree_key) ^ (high << 32 | high >> 32);

    return (uint32_t)(both * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

// Takes the next key into a sum. False when there is no room for it.
static inline bool tree_sum_add(struct tree_sum *sum, const uint8_t tree_key[TREE_KEY_SIZE],
                                uint32_t keys_max)
{
    if (sum->count == keys_max) {
        sum->more = true;
        return false;
    }
    if (sum->count == 0)
        memcpy(sum->first, tree_key, TREE_KEY_SIZE);
    memcpy(sum->last, tree_key, TREE_KEY_SIZE);
    sum->sum += tree_key_sum(tree_key);
    key_filter_add(&sum->filter, tree_key_sum(tree_key));
    sum->count += 1;
    return true;
}

struct tree_room {
    uint64_t free;  // bytes in the file that transactions use before it grows
    uint64_t small; // bytes of the tables beside the objects that a checkpoint may write anew
    uint64_t live;  // bytes of the pages in use
};

// The number of object records, including those that a corrupt page hides.
struct tree_count {
    uint64_t before; // the open transaction
    uint64_t after;
};

struct tree;
struct cache;

struct tree_calls {
    // ERR_NOT_FOUND, ERR_IO, ERR_DAMAGED (the table itself is malformed).
    int (*get)(struct tree *tree, enum tree_table table, struct slice key, struct slice *out);
    // These objects are about to be got, at most STORE_EXPECT_MAX of them: they are sought and come
    // into the processor's cache at one time. Changes nothing.
    void (*expect)(struct tree *tree, uint8_t (*tree_keys)[TREE_KEY_SIZE], size_t count);
    // The first record whose key is greater than `after` (an empty one: the first at all). What
    // should be a tree key and is none is passed by, as in `sum`.
    int (*next)(struct tree *tree, enum tree_table table, struct slice after, struct slice out[2]);
    // Adds up the objects' keys in a range, at most keys_max of them, without looking at their
    // records. ERR_IO.
    int (*sum)(struct tree *tree, const struct key_range *range, uint32_t keys_max,
               struct tree_sum *out);
    void (*turn_end)(struct tree *tree);

    // One job at a time.
    void (*submit)(struct tree *tree, struct tree_job *job);
    // The job if it has ended, else NULL.
    struct tree_job *(*poll)(struct tree *tree);
    // Waits until the job has ended; at once when there is none.
    void (*wait)(struct tree *tree);
    // More room after ERR_MAP_FULL. Between turns only.
    int (*grow)(struct tree *tree);
    // Goes over to the copy that `compact` made, after its job; between turns only. ERR_IO, for
    // ever: nobody knows whether a start would find the copy or what was there before, so that
    // nothing more may be written to either.
    int (*adopt)(struct tree *tree);
    // Opens the file anew, if it is still in its place, which gives back the memory that earlier
    // transactions needed; between turns, while no job runs. ERR_IO, for ever: nothing can be read
    // or written any more.
    int (*reopen)(struct tree *tree);

    // Inside a job. After any error: abort.
    int (*begin)(struct tree *tree);
    int (*put)(struct tree *tree, enum tree_table table, struct slice key, struct slice value);
    int (*remove)(struct tree *tree, enum tree_table table, struct slice key); // 0 also if absent
    // Removes at most `max` records of a range; in a transaction that changes nothing else of the
    // table.
    int (*remove_some)(struct tree *tree, enum tree_table table, const struct key_range *range,
                       uint32_t max, uint32_t *out_removed);
    // What `sum` will give when the transaction has been committed.
    int (*sum_next)(struct tree *tree, const struct key_range *range, uint32_t keys_max,
                    struct tree_sum *out);
    struct tree_count (*count)(struct tree *tree);
    // Starts to load the page that a put or removal of this object will change. May be NULL.
    void (*prefetch)(struct tree *tree, const uint8_t tree_key[TREE_KEY_SIZE]);
    // About how many bytes the commit would write for the objects so far. LMDB has them in memory.
    uint64_t (*changed)(struct tree *tree);
    int (*commit)(struct tree *tree);
    void (*abort)(struct tree *tree);

    // Inside a job, without a transaction: one step of copying all tables into a new, packed file.
    // Transactions may run between the steps. ERR_AGAIN: more steps are needed. 0: the copy has
    // atomically replaced the file, and reads use the old one until `adopt`, which must follow.
    // After any other result the copy is gone and the file is unchanged: ERR_SHUTDOWN (cancelled),
    // ERR_DISK_FULL, ERR_READ_ONLY, ERR_PRECONDITION (a mount point), ERR_DAMAGED, ERR_IO.
    int (*compact)(struct tree *tree, bool is_first);

    // Bytes on disk.
    uint64_t (*used)(struct tree *tree);
    // How its file is used. Between turns.
    void (*room)(struct tree *tree, struct tree_room *out);
    // Waits for a job and frees everything.
    void (*close)(struct tree *tree);

    // Inside a job, without a transaction: estimates by how many bytes `compact` would reduce the
    // pages in use. 0 if it meets a corrupt page.
    uint64_t (*slack)(struct tree *tree);
    // Free bytes on its disk.
    uint64_t (*disk_free)(struct tree *tree);
    // In a transaction that reads a range of objects in order: starts to load the next pages of
    // what is left of it. May be NULL.
    void (*read_ahead)(struct tree *tree, const struct key_range *left);
};

// What counts as `small`, by what each table has: of the dots only the newest are written together.
static inline uint64_t tree_small_bytes(const uint64_t tables[TREE_TABLES])
{
    enum { DOTS_TOGETHER = 4 << 20 };

    return tables[TREE_META] + tables[TREE_CLOCKS] +
           (tables[TREE_DOTS] < DOTS_TOGETHER ? tables[TREE_DOTS] : DOTS_TOGETHER);
}

struct tree {
    const struct tree_calls *calls;
    struct cache *cache; // NULL: reads never wait for a disk
    uint32_t page_bytes; // what a changed record costs at least; the kernel's page when it was made
    // In a job: waits so many times as long as has passed, and returns the time. NULL: the tree
    // has no disk, and its jobs take no time of their own.
    uint64_t (*pause)(uint64_t since_us, uint32_t times);
    atomic_bool is_copy_cancelled; // set by the loop: the next job discards a compaction's copy
    uint64_t
        copy_spare_bytes; // a copy leaves at least this much of the disk free; set between jobs
    // Bytes written since the tree was opened: to its file, and to the copies of compactions.
    _Atomic uint64_t written_bytes, copied_bytes;
    _Atomic uint32_t read_aheads; // shows that a job advances while it only reads
};

// Ends a transaction: commits it unless there was an error. Returns that, or the commit's.
static inline int tree_end(struct tree *tree, int err)
{
    if (!err)
        err = tree->calls->commit(tree);
    if (err)
        tree->calls->abort(tree);
    return err;
}

#endif
