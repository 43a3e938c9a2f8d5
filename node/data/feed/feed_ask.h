// SPDX-License-Identifier: Apache-2.0
// What the coordinator of a feed asks an owner (MESSAGE_FEED), and the answer (MESSAGE_FED). The
// answer has the form of the question, with outcomes, new places and events.
#ifndef NODE_DATA_FEED_FEED_ASK_H
#define NODE_DATA_FEED_FEED_ASK_H

#include "node/data/feed/cursor.h"

// The first three come with a new place.
enum feed_outcome {
    FED_CURRENT,  // the owner has nothing more
    FED_MORE,     // it stopped at a limit
    FED_UNNAMED,  // its log cannot name some of the dots that are due
    FED_BEHIND,   // its clock does not cover `shown`
    FED_REFUSED,  // its replica may not serve the feed now
    FED_DAMAGED,  // its replica has corrupt records, so it cannot send the shard in full
    FED_STRANGER, // the place's member has left, and this owner does not know how
    FED_LOST      // the place's disk is lost
};

struct feed_shard {
    uint32_t shard;
    // In a question, FED_REFUSED asks only for a check of the place's disk. FED_MORE also asks for
    // `is_whole`.
    enum feed_outcome outcome;
    struct cursor_place place;
};

struct feed_ask {
    // Each place of the answer has only the replica's clock: as `shown`, and with its fill clocks
    // as `done`.
    bool wants_clocks;
    uint64_t epoch; // the owner's must be this one (wants_clocks) or at least this one
    uint32_t shards;
    struct slice bucket; // empty: all
    struct slice prefix;
    uint32_t keys_max;  // may be 0
    uint32_t bytes_max; // the last key may exceed it
    struct feed_shard *list;
    uint32_t count;
    // In an answer, a series of feed_records. In a question, `shown` of each place in CURSOR_NEW.
    struct slice events;
};

// Layout: u8 wants_clocks, varints epoch and shards, bucket and prefix (each a varint size and
// bytes), varints keys_max, bytes_max and count; for each shard a varint, a u8 outcome and the
// place; then the events.
void feed_ask_encode(const struct feed_ask *ask, struct buffer *out);

// Slices point into the bytes. ERR_PROTOCOL if they are malformed; the events are not examined.
int feed_ask_decode(struct slice bytes, struct arena *arena, struct feed_ask *out);

// Only the count and the shards, with relative places. Decoding needs `ask->shards`.
void feed_list_encode(const struct feed_ask *ask, struct sections *out);
int feed_list_decode(struct slice bytes, struct arena *arena, struct feed_ask *ask);

// An event as a replica reports it. FEED_MARK is no event: it names a key that had a provisional
// version when the feed began.
struct feed_record {
    struct feed_event event; // without versions
    struct object object;    // FEED_PUT: the stored versions, perhaps none, and the full context
    bool is_quiet; // FEED_PUT: only placeholders have changed; encoded as the kind FEED_DELETE
    struct cursor_provisional provisional; // FEED_MARK
};

// Layout: u8 kind; for a key u16 hash, bucket, key and object; for FEED_MARK the cursor's entry;
// otherwise u16 first, u16 last and u8 reason.
void feed_record_encode(const struct feed_record *record, struct buffer *out);
int feed_record_decode(struct reader *reader, struct arena *arena, struct feed_record *out);

#endif
