// SPDX-License-Identifier: Apache-2.0
// What replicas of a shard send each other in order to become equal: offers ("this is what I have
// durably"), needs ("send what I lack") and pages (the answers). Plain values and their
// layouts; all slices and clocks are borrowed or live in the arena given.
//
// Source: Goncalves, Almeida, Baquero, Fonte, "DottedDB: Anti-Entropy without Merkle Trees, Deletes
// without Tombstones" (SRDS 2017), section IV, the anti-entropy protocol; here without sessions:
// each page stands for itself, and a dot enters a clock only together with its effect.
#ifndef NODE_DATA_REPAIR_H
#define NODE_DATA_REPAIR_H

#include "node/data/key.h"
#include "node/data/object.h"

// What a node receives in a second, unless it is set. That of keys holds only while clients ask;
// any other number holds always.
#define REPAIR_MIB_DEFAULT  64
#define REPAIR_KEYS_DEFAULT 50000
#define WAN_MIB_DEFAULT     32 // of that, from other regions

// The numbers by which nodes name shards to each other (core/runtime/owners.h).
enum { SHARD_NAMES_MAX = 2 * SHARDS_MAX };

// ---- offers -------------------------------------------------------------------------------------

enum {
    OFFER_ASK = 1,       // I do not know yours to be equal: tell me
    OFFER_SERVES = 2,    // complete: may feed others
    OFFER_GUEST = 4,     // I own none of this; my copy goes when its owners have it
    OFFER_RESTS = 8,     // some object here may know of more than the clock
    OFFER_WORD = 16,     // the clock was taken when I knew of the life that the offers are made to
    OFFER_WAITS = 32,    // complete, but I do not know yet all that I have acknowledged: not read
    OFFER_ENTERED = 64,  // the clock was taken in the epoch that the offers name
    OFFER_TERMS = 128,   // I have promised something to a leader of the shard
    OFFER_OPEN = 256,    // an open proposal needs one of my resets
    OFFER_ORPHANS = 512, // my keys may show unpublished writes whose dots no replica offers
    OFFER_FLAGS = 1023
};

// The durable state of one shard replica: clock, digest, flags and count as of one moment.
struct offer {
    uint32_t shard;
    uint32_t flags;
    uint64_t digest;  // over (key, dots), see version_digest
    uint64_t unknown; // damaged keys not yet rebuilt
    struct clock clock;
};

// One run of a node, and up to which position of its log it has written for good.
struct life {
    uint64_t actor;
    uint64_t position;
};

// What a member says of its dots of earlier eras (core/shard/era.c).
struct era_word {
    uint64_t sum;     // of all of them; 0: it says nothing
    uint64_t balance; // for comparing them with the other owners'
};

// All that a node offers at one time to one peer.
struct offers {
    uint64_t actor;     // of the life that offers: what an older one said counts no more
    uint32_t guests;    // shards of which it holds something without owning them
    uint64_t position;  // of that life; 0: not said
    struct life met;    // the receiver's, as known here; actor 0: not said
    struct life before; // the one before that, or as remembered from before our start
    uint64_t epoch;     // of the topology that the node follows; 0: not said, it is the first
    bool emptied;       // its disk is not the one that the topology names
    bool ask;           // send me the same about you, be there nothing to offer
    bool lost_fill;     // a fill clock here has dots that no owner has
    bool fetching;      // a long fetch from another region is in progress
    struct era_word word;
    struct offer *items;
    uint32_t count;
};

enum { OFFERS_MAX = SHARDS_MAX }; // in one message

//   u64 actor, varint guests, u8 (1 ask, 2 met, 4 epoch, 8 emptied, 16 positions, 32 word, 64
//   lost fill, 128 fetching), with 2: u64 actor met, with 4: varint epoch, with 16: varint
//   position, varint position met, u64 actor before, varint its position, with 32: u64 sum, u64
//   balance; then varint count, per offer:
//          varint shard + SHARD_NAMES_MAX * (flags / 256), u8 other flags, u64 digest,
//          varint unknown, clock
void offers_encode(const struct offers *offers, struct buffer *out);

// ERR_PROTOCOL for anything but the above; needs not be the reader's end.
int offers_decode(struct reader *reader, struct arena *arena, struct offers *out);

// ---- needs --------------------------------------------------------------------------------------

enum fill_mode {
    FILL_WHOLE,  // give me everything
    FILL_COMPARE // equal clocks and another digest: give me what you hold, key by key
};

struct need {
    uint32_t shard;
    // sync
    struct clock have; // the asker's clock now; also of a fill with `takes_parts`
    struct clock want; // what it was offered
    struct clock seen; // versions with deferred dots, whose values need not be sent again
    // fill
    enum fill_mode mode;
    struct clock start;           // of the fill that goes on; empty: a new one begins
    bool has_after;               // false: from the first key on
    uint8_t after[TREE_KEY_SIZE]; // the page begins behind this key
    bool takes_parts;             // the asker accepts pages with `is_part`
};

//   sync:  varint shard, clock have, clock want; from format 7 on, clock seen unless it is empty
//   fill:  varint shard, u8 mode, clock start, u8 flags (1 after, 2 takes parts), with 1: 16 bytes,
//          with 2: clock have
void need_encode_sync(const struct need *need, struct buffer *out);
void need_encode_fill(const struct need *need, struct buffer *out);
int need_decode_sync(struct reader *reader, struct arena *arena, struct need *out);
int need_decode_fill(struct reader *reader, struct arena *arena, struct need *out);

// ---- pages --------------------------------------------------------------------------------------

// One key. Without a name (bucket and key empty) the giver knows only that it is gone, and the tree
// key says which; with a name the receiver computes the tree key itself.
struct page_item {
    struct slice bucket;
    struct slice key;
    uint8_t tree_key[TREE_KEY_SIZE]; // of a nameless item
    struct object object;            // versions, and what it knows beyond the page's context
    struct clock dots;               // of this key in the giver's dot log
};

struct page {
    uint32_t shard;
    bool more;
    struct clock context; // the giver's clock as of reading: of every item
    struct clock ahead;   // other dots whose effects the giver's keys can show (core/shard/ahead.h)
    uint64_t omitted_ms;  // of a range: see store_omit.ended_ms
    // fill
    bool is_part; // some siblings of a large key, to be applied as in a sync
    bool has_upto;
    struct clock start;
    uint8_t upto[TREE_KEY_SIZE]; // with has_upto: the keys up to here are decided by this page
    struct page_item *items;
    uint32_t count;
};

enum { PAGE_ITEMS_MAX = 1024 };

//   varint shard, u8 flags (1 more, 2 upto, 4 part, 8 ahead, 16 omitted), with 16: varint omitted,
//   clock context, clock start, with 8: clock ahead, with 2: 16 bytes upto, varint count, per item:
//          u8 bucket size, bucket, then with 0: 16 bytes tree key, else varint key size, key
//          object (versions and rest), clock dots without those of the versions
void page_encode(const struct page *page, struct buffer *out);
int page_decode(struct reader *reader, struct arena *arena, struct page *out);
bool page_has_upto(struct slice encoded);
uint64_t page_omitted_ms(struct slice encoded);

// What an item is to its receiver: a delta whose context is the page's context, the item's rest and
// the dots of its versions, and which stands for the item's dots. In the arena.
void page_item_delta(const struct page *page, const struct page_item *item, struct arena *arena,
                     struct delta *out);

#endif
