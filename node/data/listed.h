// SPDX-License-Identifier: Apache-2.0
// The keys of a bucket as several nodes tell them, put together: in the order of their bytes, and
// for each whether all owners agree that it is there. Pure.
//
//     listed_add, ... listed_end  (each node)  ─▶ tellers_short ─▶ roll_next, roll_next, ...
#ifndef NODE_DATA_LISTED_H
#define NODE_DATA_LISTED_H

#include "base/buffer.h"
#include "node/data/message.h"

struct listed_name {
    size_t at; // in the names' bytes
    uint32_t size;
    uint64_t held; // stands for the writes that its values come from; 0: not known
};

// What one node tells. A zeroed one with `most` is empty and ready.
struct listed {
    struct buffer bytes;
    struct listed_name *items; // heap
    size_t count;
    size_t room;
    size_t most; // only so many of the first ones are stored
    bool cut;    // there may be more behind the last one
};

void listed_add(struct listed *names, struct slice key, uint64_t held);
void listed_end(struct listed *names); // nothing more comes: in their order now, at most `most`
void listed_done(struct listed *names);

static inline struct slice listed_key(const struct listed *names, size_t index)
{
    return slice_of(names->bytes.data + names->items[index].at, names->items[index].size);
}

// A member of the topology, at its index there.
struct teller {
    struct listed names;
    bool told;
    bool *lacks; // heap; by shard: it cannot tell all. NULL: it can
};

// How many keys to request from each member for a page of `items_max`. Keys are spread evenly, so a
// part of the page is enough.
uint32_t teller_share(const struct topology *topology, uint32_t items_max);

// Adds a successful reply to METHOD_KEYS. Returns false if the member must be asked again, with
// the reply's cursor.
bool teller_take(struct teller *teller, const struct topology *topology, const struct reply *reply);

// Discards the member's answers. The teller then counts as a member that has not answered.
void teller_done(struct teller *teller);

// How many shards have fewer than `wanted` owners that have told all of theirs.
uint32_t tellers_short(const struct topology *topology, const struct teller *tellers,
                       uint32_t wanted);

// Once no shard is short, a listing waits this long for the other members. They may have keys that
// were written at a weak level or to fallback nodes.
enum { LISTED_GRACE_MS = 100 };

// Reads the names of all tellers side by side.
struct roll {
    const struct topology *topology;
    const struct teller *tellers;
    struct slice bucket;
    size_t *at; // by teller, zeroed; the caller's
};

struct roll_name {
    struct slice key;
    bool agreed; // all owners that have told hold it, with the same writes
};

// The next key that anybody holds. False at the end, or where a teller's names were cut: nothing is
// known of what lies behind.
bool roll_next(struct roll *roll, struct roll_name *out);

// Whether there may be keys behind the last one given.
bool roll_more(const struct roll *roll);

#endif
