// SPDX-License-Identifier: Apache-2.0
// The list of abandoned puts, which the client's node keeps on disk.
#ifndef NODE_CORE_ABANDONED_LIST_H
#define NODE_CORE_ABANDONED_LIST_H

#include "node/core/abandoned/retract.h"
#include "node/data/era.h"

enum {
    ABANDONED_MAX = 1024,
    FILTER_SIZE = 16 * ABANDONED_MAX,
    RETRY_US = 1000000 // between two questions or reads for one put
};

struct abandoned {
    uint64_t op, coordinator;
    struct dot dot;      // until the counter is known, the actor is the coordinator's process
    uint64_t value_hash; // 0 for an expire, which must not match a put of an empty value
    uint64_t since_ms, until_stamp; // when the request was in flight
    struct dot later; // the first dot that this process gave to a later write of the key
    struct fate fate;
    uint64_t
        index; // in its plain commit, and so the distance from the dot that the coordinator names
    // The rest is not stored, except for the names in the key.
    struct key key;
    uint64_t number;   // the order of the reports
    uint64_t known_us; // when its cool-down began; 0: the coordinator has yet to answer
    uint64_t position; // of the log, at which its fate is durable; UINT64_MAX: not yet saved
    uint64_t due_us;
    uint64_t read;      // the latest read since the fate was set
    uint64_t census;    // the latest read from all owners
    uint64_t spread_us; // when a census first found it on all of them; 0: none has
    uint64_t fate_us;   // when the write that set its fate began
    bool has_arrived;   // in this region; until then, the reads do not cross the WAN
    bool is_waiting;    // to be deleted at its fate's deadline
    uint8_t names[];
};

struct abandoned_list {
    struct abandoned *puts[ABANDONED_MAX]; // the oldest first
    uint32_t count;
    uint32_t turn;                // where the next upkeep begins
    uint16_t filter[FILTER_SIZE]; // how many puts there are, by the hash of their group
    struct table watches;         // by ticket + 1
    uint64_t added;
    uint64_t position; // of the log, at which the last saved list is durable
    bool has_changed;  // since then
};

static inline uint16_t *filter_at(struct abandoned_list *list, const struct key *key)
{
    return &list->filter[(key->low >> 32) % FILTER_SIZE];
}

// Whether this can be the dot of a put whose dot is not known.
static inline bool may_have_dot(const struct abandoned *put, struct dot dot)
{
    return !put->dot.counter && dot.counter && era_actor_is_of(dot.actor, put->dot.actor) &&
           (dot.actor != put->later.actor || dot.counter < put->later.counter);
}

// Frees the put at this index.
void list_drop(struct abandoned_list *list, uint32_t at);

// One save is in flight at a time, so a burst of changes costs few writes.
void list_save(struct node *node);

#endif
