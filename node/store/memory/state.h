// SPDX-License-Identifier: Apache-2.0
// The state that all subsystems of the store share. Each subsystem keeps the rest of its state in a
// struct of its own, which is incomplete here.
#ifndef NODE_STORE_MEMORY_STATE_H
#define NODE_STORE_MEMORY_STATE_H

#include "node/core/store.h"
#include "node/store/common/key_set.h"
#include "node/store/common/settings.h"
#include "node/store/memory/memtable.h"
#include "node/store/memory/replica.h"
#include "node/store/memory/room.h"
#include "node/store/memory/spread.h"
#include "node/store/wal/log.h"
#include "node/store/wal/record.h"

enum {
    META_COUNT_MAX = 64,
    META_NAME_MAX = 32,
    META_VALUE_MAX = 4 << 20,
    DELTA_DOTS_MAX = 1 << 20, // a stranger's delta must not make us list its dots for ever
};

struct meta_value {
    char name[META_NAME_MAX + 1];
    struct buffer value;
    bool changed; // since the last checkpoint
};

// See checkpoint/spool.h.
struct spool {
    uint64_t bytes; // 0: there is none
    uint8_t side;   // 0 or 1: the next one is written beside this one
};

// See checkpoint/checkpoint.h.
enum checkpoint_state {
    CHECKPOINT_IDLE,
    CHECKPOINT_FROZEN,
    CHECKPOINT_RUNNING,
    CHECKPOINT_WAITING,
};

// What the subsystems below checkpoint/ know of it. They write only the two requests.
struct checkpoint_status {
    enum checkpoint_state state;
    bool requested;
    bool is_wanted;              // like `requested`, but nothing waits for it, so it is paced
    const struct spread *spread; // of a checkpoint in steps; otherwise NULL
    uint64_t moved_ms;           // when it began, or was last seen to be further
    bool is_copying;             // a compaction has the tree
};

struct store {
    struct store_settings settings;
    uint64_t actor; // of the next dots: this life in the present era
    struct disk *disk;
    struct tree *tree;
    void (*release)(
        void *owner); // of disk, tree and lock, when they are the store's (engine_file.c)
    void *owner;

    struct log log;
    uint64_t id;             // of the store: in segments and tree
    uint64_t covered;        // the tree has everything up to here
    bool marked_clean;       // in the tree
    struct spool spool;      // that its position names: a memtable has these objects too
    bool has_spools;         // records of them, be they named or left over
    uint64_t tree_bytes;     // as of the last checkpoint
    uint64_t replayed_bytes; // in the active memtable, from a log that a full disk kept long

    struct replica *replicas;
    uint32_t shards;
    uint64_t shards_position;
    bool shards_changed;
    struct dot_log dot_log;
    struct key_set damaged_keys;
    struct sums *sums;     // NULL until the number of shards is known
    struct key_set broken; // the first keys of blocks of which the tree does not show all
    struct meta_value *metas[META_COUNT_MAX];
    uint32_t meta_count;
    struct acceptor_entry **acceptors; // by shard; NULL: no leader has ever asked

    struct extent_pool extents; // that memtables have left
    struct memtable *active;
    struct memtable *frozen; // NULL unless a checkpoint is under way
    struct checkpoint_status checkpoint;
    struct room room;

    struct passes *passes;
    struct read_state *reads;
    struct dictionaries *dictionaries;
    struct index *index;
    struct feed_log *feed;
    struct write_state *writes;
    struct checkpointer *checkpointer;

    struct buffer scratch;  // one record being encoded
    struct arena arena;     // of one walk or strip
    uint64_t clock_changes; // of all replicas

    uint64_t now_ms;
    uint64_t checkpoints;
    uint64_t damaged;
    int fatal;

    store_resized *resized; // see store_follow_sizes
    void *resized_data;
};

static inline struct replica *replica_of(const struct store *store,
                                         const uint8_t tree_key[TREE_KEY_SIZE])
{
    return &store->replicas[key_tree_shard(tree_key, store->shards)];
}

// True during a step of a compaction: nothing else may be submitted to the tree.
static inline bool compact_copying(const struct store *store)
{
    return store->checkpoint.is_copying;
}

#endif
