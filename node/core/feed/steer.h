// SPDX-License-Identifier: Apache-2.0
// Which owner a feed asks for a shard, and what follows when none can continue it.
#ifndef NODE_CORE_FEED_STEER_H
#define NODE_CORE_FEED_STEER_H

#include "node/core/runtime/machine.h"
#include "node/data/feed/feed_ask.h"

// What one poll has learned about a shard. The masks have a bit for the rank of each owner.
struct steer {
    uint32_t shard;
    struct cursor_place *place;
    uint64_t asked;    // the owner whose answer is awaited; 0: none
    bool is_settled;   // nobody else is asked in this poll
    bool has_more;     // the owner stopped at a limit
    bool is_lost;      // an owner knows that the place's disk is lost
    bool wants_change; // the last owner lacks writes that others have had for long
    bool has_tried;    // this poll has added an owner to the place's `tried`
    bool has_begun;    // this poll has chosen an owner
    bool only_checks;  // `asked` only has to say whether the place's disk is lost
    uint8_t refused;   // did not answer, or may not serve
    uint8_t silent;    // of those, the ones that are unreachable
    uint8_t slow;      // of those, the ones that were asked and did not answer
    uint8_t behind, damaged, strangers;
    uint8_t clocks; // have reported their clocks
    // A gap counts, and a resync begins, only after a majority of the owners has answered.
    enum { MAJORITY_UNASKED, MAJORITY_WANTED, MAJORITY_MET, MAJORITY_MISSED } majority;
    bool has_gap;
    enum feed_reason reason; // of the gap
};

enum steer_verdict {
    STEER_WAIT,        // the next poll tries again
    STEER_GAP,         // the shard must be sent in full
    STEER_UNAVAILABLE, // it has waited for too long, and a resync would not help
    STEER_DAMAGED      // the same, because of corrupt records
};

// Whether a quorum of the shard's owners has reported its clocks.
bool steer_has_quorum(const struct node *node, const struct steer *steer);

// The state of a shard at the start of a poll.
struct steer steer_begin(uint32_t shard, struct cursor_place *place);

// The next owner to ask, or 0 if none is left.
uint64_t steer_choose(const struct node *node, struct steer *steer);

// Takes an owner's answer for the shard. NULL: the owner has not answered.
void steer_take(const struct node *node, struct steer *steer, const struct feed_shard *answer);

// The owner's answer is discarded, and the next page asks for it again.
static inline void steer_postpone(struct steer *steer)
{
    steer->asked = 0;
    steer->is_settled = steer->has_more = true;
}

// For a shard that has no owner left to ask.
enum steer_verdict steer_judge(const struct node *node, struct steer *steer,
                               enum feed_reason *out_reason);

// Pages must cross the owner's link within a request, so they shrink when they are late.
uint32_t steer_page_bytes(const struct node *node, uint64_t owner, uint32_t bytes);
void steer_page_arrived(struct node *node, uint64_t owner, uint64_t took_us, uint64_t allowed_us);

// For an owner whose page is overdue: whether to wait on, because data is arriving from it. If the
// request has no time left, the owner gets no more questions until its link has drained.
bool steer_page_awaited(struct node *node, uint64_t owner, bool has_time);

#endif
