// SPDX-License-Identifier: Apache-2.0
// An owner's answer to a feed, while it is being built.
#ifndef NODE_CORE_FEED_GIVING_H
#define NODE_CORE_FEED_GIVING_H

#include "node/core/runtime/machine.h"
#include "node/data/feed/feed_ask.h"

struct giving {
    struct node *node;
    struct feed_ask ask; // its places and outcomes become those of the answer
    struct buffer events;
    uint32_t keys;
    size_t bytes;
    bool only_fetches; // the keys are counted and their pages loaded, but nothing is read
    uint64_t ticket;   // for those pages
    uint64_t reads;    // that they have started
    bool is_quiet;     // the next key needs no event if it is absent; cleared if it is present
};

// Whether the feed's bucket and prefix select this key.
bool giving_wants(const struct giving *giving, struct slice bucket, struct slice key);

// Whether another key fits, if `keys_max` may be added in all.
bool giving_has_room(const struct giving *giving, uint32_t keys_max);

// Adds a key with its stored object. It fails if a member's expiry register cannot be read.
int giving_add(struct giving *giving, const struct key *key, const struct object *stored);

// Reads a key and adds it. Errors are those of store_read and store_verify, or ERR_AGAIN if
// the key must wait for a later answer (see STORE_BURST_READS).
int giving_read(struct giving *giving, const struct key *key);

#endif
