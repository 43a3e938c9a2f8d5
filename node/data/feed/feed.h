// SPDX-License-Identifier: Apache-2.0
// The change feed as a client sees it: the options of a `changes` request and the events of its
// reply. docs/internals/feed.md describes the mechanism.
#ifndef NODE_DATA_FEED_FEED_H
#define NODE_DATA_FEED_FEED_H

#include "node/data/key.h"
#include "node/data/object.h"

enum {
    FEED_WAIT_MS_MAX = 60000,
    FEED_MARK_MS_MAX = 24 * 3600 * 1000,
    FEED_HASH_MAX = SHARDS_MAX - 1,
    FEED_WHOLE_LIMIT =
        8192, // the default limit with `whole`, whose marks must catch up with writes
    // A reply has at most `limit` puts and deletes, two other events for each shard, and a mark.
    FEED_EVENTS_MAX = FEED_WHOLE_LIMIT + 2 * SHARDS_MAX + 1
};

// Where a feed without a cursor begins.
enum feed_start { FEED_FROM_NOW, FEED_FROM_SNAPSHOT };
extern const char *const feed_start_names[]; // "now", "snapshot", then NULL

// The other parameters are in struct request: `bucket` (empty: all buckets), `prefix`, `after`
// (the cursor) and `items_max` (the limit).
struct feed_options {
    struct slice cursor; // from the previous reply; empty: a new feed
    struct slice prefix; // of the keys
    uint32_t limit;      // of keys in a page; 0: SCAN_ITEMS_MAX
    uint32_t wait_ms;    // how long the node waits for an event, in addition to the timeout
    uint32_t mark_ms;    // the interval between marks; 0: no marks
    uint32_t part;       // 0..parts - 1
    uint32_t parts;      // 0: 1
    enum feed_start start;
    bool resync; // sends shards again instead of failing with ERR_GAP
    bool raw;    // records as they are stored; implied for all buckets
    bool whole;  // a mark waits until the consumer has no partial Redis commit
};

enum feed_event_kind { FEED_PUT, FEED_DELETE, FEED_RESET, FEED_SWEEP, FEED_MARK };
extern const char *const feed_event_names[]; // "put", "delete", "reset", "sweep", "mark", then NULL

// What a record of a Redis bucket is. Other buckets and raw feeds have FEED_PLAIN.
enum feed_type { FEED_PLAIN, FEED_STRING, FEED_HASH, FEED_SET, FEED_ZSET };
extern const char *const feed_type_names[]; // "plain", "string", "hash", "set", "zset", then NULL

// Why shards are sent in full. The text of ERR_GAP begins with one of the last three and a colon.
enum feed_reason { FEED_SNAPSHOT, FEED_TRIMMED, FEED_LOST, FEED_UNREACHABLE };
extern const char *const feed_reason_names[]; // "snapshot", "trimmed", "lost", "unreachable", NULL

struct feed_event {
    enum feed_event_kind kind;
    // put, delete
    struct slice bucket;
    struct slice key;
    enum feed_type type;
    struct slice field; // of a hash, or the member of a set
    uint32_t hash;      // see feed_hash
    // put
    struct version *versions; // without expired ones; never empty
    uint32_t version_count;
    // Where readers see one value: those that follow it, each from the expiry of the one before
    struct version *later;
    uint32_t later_count;
    struct slice token;
    // reset, sweep: a range of hashes, both included
    uint32_t first, last;
    enum feed_reason reason; // reset
    uint64_t time_ms;        // mark: since 1970
};

// A reply also has `after` (the next cursor) and `more`.
struct feed_page {
    struct feed_event *events;
    uint32_t count;
    uint64_t time_ms; // when the reply was made, since 1970
    // If not empty, the next request to the same node may pass this in place of the cursor. Its
    // reply then has a patch (patch.h) in place of the next cursor.
    struct slice handle;
};

// The first 16 bits of a tree key. Every shard is one range of these numbers.
static inline uint32_t feed_hash(const uint8_t tree_key[TREE_KEY_SIZE])
{
    return (uint32_t)tree_key[0] << 8 | tree_key[1];
}

#endif
