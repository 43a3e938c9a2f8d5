// SPDX-License-Identifier: Apache-2.0
// The peer links in a member's status and in its gossip reply.
#ifndef NODE_DATA_STANDING_H
#define NODE_DATA_STANDING_H

#include "base/buffer.h"

// Reasons that cluster status recognizes. The last is a suffix.
#define LINK_NEVER_SEEN  "gossip has not seen it"
#define LINK_SHUT_DOWN   "it has shut down"
#define LINK_STILL_ALIVE " (alive in gossip)"

// How one member reaches another, from best to worst. The numbers are part of the gossip reply.
enum reach {
    REACH_UNKNOWN,
    REACH_LINKED,  // its peer link works
    REACH_ALIVE,   // gossip works, and nothing is known against the peer link
    REACH_BLOCKED, // gossip works, but the peer link is down
    REACH_LOST,    // neither works
    REACH_STOPPED  // the other member has announced its shutdown
};

static inline bool reach_is_down(enum reach reach)
{
    return reach >= REACH_BLOCKED;
}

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

// What a member has noticed about its link to another. "Recent" means within the last minute.
enum symptom {
    SYMPTOM_LOSS = 1, // some packets are lost
    SYMPTOM_RECENT_LOSS = 2,
    SYMPTOM_TIMEOUTS = 4, // the link keeps timing out, although each handshake succeeds
    SYMPTOM_RECENT_TIMEOUTS = 8,
    SYMPTOM_RECENT_RESETS = 16,
    SYMPTOM_NO_GOSSIP = 32,   // the link is up and the peer sends pings, but it answers none
    SYMPTOM_GOSSIP_ONLY = 64, // the peer has sent gossip since the link went down
    SYMPTOM_OLD_RELEASE = 128 // the link is down because the peer's release is too old
};

enum { SYMPTOMS_CURRENT = SYMPTOM_LOSS | SYMPTOM_TIMEOUTS };

// A member is flapping if it has failed so often within so many minutes.
enum { FLAPPING_FAILURES = 3, FLAPPING_MINUTES = 5 };

// The lines of status.link_symptoms have the format of round trips. The number is a set of enum
// symptom, or the failures of a flapping member shifted by so many bits.
enum { FAILURES_SHIFT = 8 };
void link_symptoms_add(struct buffer *lines, uint64_t peer, unsigned symptoms);
bool link_symptoms_next(struct slice *rest, uint64_t *peer, unsigned *symptoms);

// Whether so many living owners of a shard are too few for a quorum.
static inline bool owners_are_short(uint32_t living, uint32_t replicas)
{
    return living <= replicas / 2;
}

#endif
