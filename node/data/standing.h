// SPDX-License-Identifier: Apache-2.0
// The peer links in a member's status, and which member is to blame for those that are down.
#ifndef NODE_DATA_STANDING_H
#define NODE_DATA_STANDING_H

#include "base/buffer.h"

#define LINK_NEVER_SEEN "gossip has not seen it" // a reason that cluster status recognizes

// One line of status.links_why.
struct link_down {
    uint64_t peer;
    struct slice why;
};

void link_down_add(struct buffer *lines, uint64_t peer, const char *why);

// Takes the next line from `rest`; false at the end. Malformed lines are skipped.
bool link_down_next(struct slice *rest, struct link_down *out);

// One line of status.round_trips.
struct round_trip {
    uint64_t peer;
    uint64_t us;
};

void round_trip_add(struct buffer *lines, struct round_trip trip);

// Takes the next line from `rest`; false at the end. Malformed lines are skipped.
bool round_trip_next(struct slice *rest, struct round_trip *out);

// A member's peer links, judged together with those of all other members.
struct reach {
    uint64_t id;
    bool answers;           // it reported its status, and is expected to serve
    struct slice links_why; // of that status
    // results; only links between members that answer count
    uint32_t broken; // links from it or to it that are down
    bool cut_off;    // it has at least as many of those as the other end of one of them
    bool isolated;   // it can reach none of the others
};

// Attributes each link that is down to the end that has more of them, or to both on a tie. A member
// that only misses a failed member is therefore healthy.
void reach_judge(struct reach *members, size_t count);

// Whether so many living owners of a shard are too few for a quorum.
static inline bool owners_are_short(uint32_t living, uint32_t replicas)
{
    return living <= replicas / 2;
}

#endif
