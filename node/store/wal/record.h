// SPDX-License-Identifier: Apache-2.0
// Everything that the store writes, byte by byte. Integers are little-endian unless said otherwise;
// `varint` is LEB128 in its shortest spelling; a sum is XXH3-64 over the bytes named.
//
// A log segment begins with (64 bytes):
//
//      0  u64  sum of bytes 8..63
//      8  u32  0x47455351 ("QSEG")
//     12  u32  format, 1
//     16  u64  segment id, from 1
//     24  u64  store id: random, made with the first segment; the tree carries it too
//     32  u64  base: log position of the first byte behind this header
//     40  u64  previous end: where the segment before was cut; what lies behind it is void
//     48  u32  salt: random, drawn at each start
//     52  u32  0
//     56  u64  size of the file, at least
//
// and then holds groups without gaps, each at segment offset 64 + position - base:
//
//      0  u64  sum of bytes 8..39 and the payload, padding included
//      8  u32  salt of the segment
//     12  u32  payload size, without padding
//     16  u64  segment id
//     24  u64  position of this group's first byte
//     32  u64  mark: what was on stable storage when the group was handed to the writer
//     40  payload: records; then zeros up to a multiple of 8
//
// Headers of segments and unused tails do not count in positions: the groups of all segments form
// one stream. Salt, segment id and position are under each sum, so what a reused file held before
// is no group: neither one of ours nor a value that somebody made to look like one.
//
// A log record:  u8 type, varint body size, body
//
//     LOG_APPLY     u64 low, u64 high, u8 bucket size, bucket, varint key size, key, delta
//                   (both sizes 0: the name is not known; then there are no versions)
//     LOG_REBUILD   the same with an object in place of the delta
//     LOG_EXPIRE    u64 low, u64 high, u64 wall_ms: versions expired by then are dropped
//     LOG_SHARDS    u32 shards; more than before: each has been split
//     LOG_BORN      u32 shard
//     LOG_META      u8 name size, name, value
//     LOG_FILL_BEGIN   u32 shard, clock: start
//     LOG_FILL_ITEM    as LOG_REBUILD, then clock: context of the page, clock: dots. The cursor
//                      moves to this key.
//     LOG_FILL_PASS    16 bytes tree key, clock: context. What lies between the cursor and the key
//                      (included) is merged with nothing, and the cursor moves there.
//     LOG_FILL_END     u32 shard
//     LOG_ERASE        u32 shard
//     LOG_ACCEPTOR     u32 shard, acceptor (data/term.h): in place of what was remembered before
//     LOG_OPEN         u32 shard, varint settled, open write: one more
//                      (Programs of before conditional writes read neither.)
//     LOG_FOLD         u32 shard, clock: one run of the first actor of an era
//
// From format 7 on, the type of LOG_APPLY, LOG_FILL_ITEM and LOG_FILL_PASS can have the bit 128. It
// means that the record defers dots (core/store.h), so that a replay need not know any limit.
//
// A record of the tree:
//
//      0  u64  sum of the bytes from 8 on, seeded (record_seed) with its table and key, so that a
//              record found under another key is damaged as well
//      8  u8   format, 1
//      9  body
//
//     TREE_OBJECTS  u8 bucket size, bucket, u16 key size, key, object (object_encode)
//                   (both sizes 0: the name is not known; then there are no versions)
//                   or, compressed: u8 0, u8 4, the names as above, the object as a zstd frame
//     TREE_RESTS    no record: the value is empty
//     TREE_DOTS     16 bytes tree key; the tail: for each dot of it 20 bytes dot key, 16 tree key
//     TREE_CLOCKS   u8 flags, varint keys, varint bytes, varint expiring, u64 digest, clock;
//                   flags: 1: born; 2: the last fill goes on; 4: varint rests (not 0) follows:
//                   records with a rest; 8: then u8 fills (not 0) follows, and of each: u8 1 when
//                   its cursor has moved, 16 bytes cursor (zeros if not), clock: start; 16: the
//                   shard was split, and the numbers are guesses
//     TREE_META     "position": u64 position covered, u64 store id, u8 clean. While objects
//                   are spooled (spool.h) it has format 2, which programs without spools refuse,
//                   and then u8 side and u64 bytes of the spool
//                   "spooled" + u8 side + u64 number (big-endian): 4,000 of those bytes, or the
//                   last ones; for each object 16 bytes tree key, varint size (0: it is removed),
//                   body as in TREE_OBJECTS
//                   "shards": u32; "unknown": 16 bytes tree key, ...; "m:" + name: value
//                   "sums": u64 serial, u64 position, u64 records with a rest, u32 broken blocks,
//                   their first tree keys, and of each piece a u8: 0: no sums, 1: no keys ever, 2:
//                   "sums:" + two hex digits has its blocks: u8 size, first tree key without zeros
//                   at its end, u32 sum. (Programs without sums pass these names by.) From format 6
//                   on, it may end with 0xff and a tree key: the next blocks are in the record
//                   whose name has that key after the digits
//                   "sums-filters": u64 serial and u64 position as in "sums", u64 generation
//                   "filters:" + the first tree key of a "sums:" record: u64 digest (filters.h),
//                   and for each block u8 1 + its keys (0: unknown), 7 u16 of its filter
//                   "scrub": the tree key at which the scrub resumes
//                   "terms:" + eight hex digits of a shard: acceptor (data/term.h)
//                   "index": u64 position, u64 id of the index that belongs to it, u64 its last run
//                   "dictionary:" + a or b + a hex digit: u64 wall_ms when built, zstd dictionary
//                   "compression": u8 1 during a pass (compression.h), 16 bytes next tree
//                   key, u32 mask of retired dictionaries, u64 bytes converted
#ifndef NODE_STORE_WAL_RECORD_H
#define NODE_STORE_WAL_RECORD_H

#include "base/bytes.h"
#include "node/data/key.h"
#include "node/data/object.h"
#include "node/data/term.h"
#include "node/store/tree/tree.h"

enum {
    SEGMENT_HEADER_SIZE = 64,
    GROUP_HEADER_SIZE = 40,
    GROUP_ALIGN = 8,
    TREE_RECORD_HEADER_SIZE = 9,
    STORE_FORMAT = 1,
    SPOOLED_FORMAT = 2,   // of the position alone
    FINALIZED_FORMAT = 4, // in the mark of a compressed object
    COMPRESSED_MARK_SIZE = 2,
    COMPRESSED_OBJECT_MAX = 128 << 10, // bounds the time and memory of a read on the event loop
};

struct segment_header {
    uint64_t segment;
    uint64_t store;
    uint64_t base;
    uint64_t previous_end;
    uint64_t size; // of the file
    uint32_t salt;
};

void segment_header_put(const struct segment_header *header, uint8_t out[SEGMENT_HEADER_SIZE]);

// ERR_DAMAGED: no header of this segment id; ERR_STALE: one of a newer format.
int segment_header_read(struct slice bytes, uint64_t segment, struct segment_header *out);

struct group_header {
    uint64_t segment;
    uint64_t position;
    uint64_t mark;
    uint32_t size; // payload
    uint32_t salt;
};

// The whole size of a group with that much payload.
size_t group_size(size_t payload);

// Completes a group: `group` has group_size(header->size) bytes, payload and padding in place.
void group_seal(uint8_t *group, const struct group_header *header);

// Whether these GROUP_HEADER_SIZE bytes name the segment. A search for groups asks it at every
// eighth byte.
static inline bool group_may_be(const uint8_t *bytes, uint64_t segment)
{
    return bytes_u64(bytes + 16) == segment;
}

// Reads the group at the front of `bytes`. ERR_DAMAGED when there is none of this segment.
int group_read(struct slice bytes, const struct segment_header *segment, struct group_header *out,
               struct slice *out_payload);

enum log_type {
    LOG_APPLY = 1,
    LOG_REBUILD,
    LOG_EXPIRE,
    LOG_SHARDS,
    LOG_BORN,
    LOG_META,
    LOG_FILL_BEGIN,
    LOG_FILL_ITEM,
    LOG_FILL_PASS,
    LOG_FILL_END,
    LOG_ERASE,
    LOG_ACCEPTOR,
    LOG_OPEN,
    LOG_FOLD,
};

struct log_record {
    enum log_type type;
    struct key key; // apply, rebuild, fill item (shard not set); expire: low and high only
    struct delta delta;
    struct object object;            // rebuild, fill item
    struct clock clock;              // fill begin: start; item, pass: the page's context; fold
    struct clock dots;               // fill item
    uint8_t tree_key[TREE_KEY_SIZE]; // fill pass
    bool defers;                     // fill item, fill pass; an apply has this in its delta
    uint64_t wall_ms;
    uint32_t number;    // shards, shard
    struct slice name;  // meta
    struct slice value; // meta, acceptor, open
};

// Appends one record.
void log_record_encode(const struct log_record *record, struct buffer *out);

// Reads one; slices point into the reader's bytes. ERR_PROTOCOL when malformed.
int log_record_decode(struct reader *reader, struct arena *arena, struct log_record *out);

uint64_t record_seed(enum tree_table table, struct slice key);

// Reserves the header at the end of `out`; returns where the record begins (an offset).
size_t record_begin(struct buffer *out);

// Puts the sum: `record` is a whole record, header included.
void record_seal(enum tree_table table, struct slice key, uint8_t *record, size_t size);

// Checks the sum and gives the body. ERR_DAMAGED; ERR_STALE for a newer format.
int record_open(enum tree_table table, struct slice key, struct slice record, struct slice *out);

// Appends a whole record of an object, not yet sealed.
void object_record_put(const struct key *key, const struct object *object, struct buffer *out);

// Reads its body: the names into `key`, both empty when they are not known. ERR_DAMAGED when
// malformed.
int object_record_read(struct slice body, struct arena *arena, struct key *key, struct object *out);

// An uncompressed body cannot begin like this, because it would have a key and no bucket.
static inline bool object_record_is_compressed(struct slice body)
{
    return body.size > COMPRESSED_MARK_SIZE && body.data[0] == 0 &&
           body.data[1] == FINALIZED_FORMAT;
}

// Reads the names of either kind of body, and returns the encoded object or its frame. All are
// empty if the names are cut short.
struct slice object_record_names(struct slice body, struct key *key);

// Writes a compressed record: `head` is the uncompressed one without its object. `out` has room for
// both slices and the mark.
void object_record_put_compressed(struct slice head, struct slice frame, uint8_t *out);

// Reads one record of the tree, and gives its body until the turn ends. Errors of the tree's `get`
// and of record_open.
int record_get(struct tree *tree, enum tree_table table, struct slice key, struct slice *out);

// Seals and writes one, within a transaction.
int record_put(struct tree *tree, enum tree_table table, struct slice key, uint8_t *record,
               size_t size);

// The key of TREE_DOTS behind all others: the tail of the dot log.
#define DOT_TAIL_NAME "\xff"

#endif
