// SPDX-License-Identifier: Apache-2.0
// Whom a node may call to find its ring: the hosts given by --join, looked up beside the loop, and
// the members that it knew.
#ifndef NODE_IO_MEMBERSHIP_SEEDS_H
#define NODE_IO_MEMBERSHIP_SEEDS_H

#include "node/io/config/known.h"
#include "node/io/config/settings.h"

enum { SEEDS_LIST_MAX = SETTINGS_JOIN_MAX + 256 };

struct seed {
    struct endpoint endpoint;
    struct name_lookup *lookup; // NULL: none is running
    uint32_t turn; // look-ups so far: each takes another of the addresses that a name has
    struct swim_address address; // size 0: not known yet
};

struct seeds {
    int family;    // of our own socket
    uint64_t self; // node id: never called
    struct seed list[SETTINGS_JOIN_MAX];
    size_t count;
    bool reported; // that a look-up failed
};

void seeds_init(struct seeds *seeds, const struct endpoint *join, size_t count);

// Resolves all host names again: a name may appear late, or move to another address.
void seeds_look_up(struct seeds *seeds);

// True once after a look-up found something.
bool seeds_take_news(struct seeds *seeds);

// Writes at most SEEDS_LIST_MAX addresses: of the hosts, and of known members that are not here;
// with `all` also those who left. Returns how many.
size_t seeds_list(const struct seeds *seeds, const struct known *known, bool all,
                  struct swim_address *out);

// Abandons the running lookups.
void seeds_close(struct seeds *seeds);

#endif
