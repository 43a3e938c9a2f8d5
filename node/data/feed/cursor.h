// SPDX-License-Identifier: Apache-2.0
// The cursor of the change feed: for each shard, the dots that a consumer has received. Clients
// store it as opaque bytes, so decoding trusts nothing.
#ifndef NODE_DATA_FEED_CURSOR_H
#define NODE_DATA_FEED_CURSOR_H

#include "base/table.h"
#include "node/data/feed/feed.h"
#include "node/data/feed/patch.h"

enum cursor_state {
    CURSOR_NONE, // the shard belongs to another part
    CURSOR_NOW,  // it starts at an owner's present clock; never given to a client
    CURSOR_NEW,  // it is about to be sent in full
    CURSOR_SCAN, // it is being sent in full
    CURSOR_LOG   // it follows the change log
};

enum { RESENT_KEYS_MAX = 16 };

// Sets and hashes whose members took several pages to send after a change of expiry.
struct cursor_resent {
    struct clock shown;             // each was sent with all its changes of expiry among these dots
    uint64_t keys[RESENT_KEYS_MAX]; // the high halves of their registers' hashes
    uint8_t count;
    uint64_t after; // the last key is sent only up to the member with this high half; 0: entirely
};

// Where the feed stands in one shard.
struct cursor_place {
    enum cursor_state state;
    enum feed_reason reason; // CURSOR_NEW
    bool has_after;          // CURSOR_SCAN
    uint8_t after[TREE_KEY_SIZE];
    struct clock done;  // each of these dots was delivered with the state of its key
    struct clock shown; // no page has shown the effect of any other dot
    uint64_t member;    // served the last page
    uint64_t disk;      // of that member, as the topology named it
    uint64_t hint;      // the position in that member's change log at which to continue
    // CURSOR_LOG: the member's actor (its ERA_LIFE_BITS) and log position at the last page. A disk
    // that never reached them has been rolled back. Both are 0 if release 0.3 served the page.
    uint64_t actor, position;

    // Dots that must be in `done` once the hint reaches `due_end`. Otherwise the member's log
    // cannot name them, and the other owners are tried.
    struct clock due;
    uint64_t due_end;    // 0: not yet known for this member
    uint8_t tried;       // a bit for the rank of each owner whose log could not name them
    uint64_t generation; // of the owners that `tried` refers to
    bool is_damaged;     // a corrupt record has kept one of them from being delivered
    uint8_t unsure;      // only owners that run release 0.4 use it

    uint64_t stalled_ms; // since when no owner has continued; 0: one has
    struct clock goal;   // the pending mark is valid once `done` covers these dots
    bool is_whole;       // the last page reached the goal, and left no commit partly delivered
    struct cursor_resent resent;
};

struct cursor {
    uint64_t cluster;
    uint64_t filter; // a hash of the bucket, prefix and part
    uint64_t epoch;  // the newest topology under which a page was served
    uint32_t shards;
    uint64_t runs;               // in all its clocks when it was decoded
    uint64_t marked_ms;          // the time of the last mark
    uint64_t goal_ms;            // the time of the pending mark; 0: there is none
    struct cursor_place *places; // by shard
    struct slice provisional;    // encoded cursor_provisionals
};

// A key whose last event had a provisional version. Layout: sized key, u64 actor, varint counter.
struct cursor_provisional {
    struct slice key;
    struct dot dot;
};

void cursor_provisional_encode(const struct cursor_provisional *entry, struct buffer *out);
bool cursor_provisional_next(struct reader *reader, struct cursor_provisional *out); // false: none

// An empty place whose clocks grow in the arena.
struct cursor_place cursor_place_in(struct arena *arena, enum cursor_state state);

// A deep copy that reuses the memory of the clocks of `into`.
void cursor_place_copy(struct cursor_place *into, const struct cursor_place *from);

// A page advances the log positions in all places. In the relative form, they
// are XORed with those of the member's previous place, so that most bytes stay the same.
// `previous` maps members to those places, and starts empty. It is NULL for the absolute form.
void cursor_place_encode(const struct cursor_place *place, struct table *previous,
                         struct buffer *out);
int cursor_place_decode(struct reader *reader, struct table *previous, struct arena *arena,
                        struct cursor_place *out);

// Both halves of each shard inherit its place, until there are this many shards.
void cursor_double(struct cursor *cursor, uint32_t shards, struct arena *arena);

// Layout: u8 version (2), u64 cluster, u64 filter, varints epoch, shards, marked_ms and goal_ms,
// the places, any provisional keys, and a u64 checksum of all that. Version 1, which is only
// decoded, has absolute places. `out` must be empty.
void cursor_encode_relative(const struct cursor *cursor, struct sections *out);

// Decoded clocks take far more memory than their bytes, so the runs of a cursor are limited.
static inline uint64_t cursor_runs_max(uint32_t shards)
{
    return 4 * (uint64_t)CLOCK_RUNS_MAX + 32 * (uint64_t)shards;
}

// ERR_INVALID if the bytes are not a cursor, or one with too many runs.
int cursor_decode(struct slice bytes, struct arena *arena, struct cursor *out);

#endif
