// SPDX-License-Identifier: Apache-2.0
// What time it is, by the wall clocks of all members. Each says now and then what its clock shows;
// what counts is the median of the last minute, this node's own clock included, so that one clock
// that is wrong moves nothing. Of an even number there are two in the middle:
//
//      the earlier one is the time, which decides what has expired
//      the later one is where a new time to live begins
//
// so that no value is gone before its time whichever of them is right. Clocks are compared as
// differences to our monotonic clock, which goes on where our wall clock jumps. Pure: no clock is
// read here.
//
// A report is already old when it arrives, by at most its round trip. The median therefore lags, by
// a different amount on each node. That is safe for expiry, but it would reorder timestamps. So
// timestamps follow this node's own clock whenever the lag can explain its distance to the median,
// and the median otherwise.
//
// A suspend can stop the monotonic clock, which leaves every difference too small. Either our wall
// clock then jumps ahead of the time, or a member's message states a later one. Neither is proof,
// so neither makes anything expire. The time is in doubt until the members have reported again.
//
// Nothing expires before a majority of the members has spoken, or one of this node's region
// (clocks.c). When a majority falls silent later, the time goes on from what was agreed.
//
// A sole member follows its own clock.
#ifndef NODE_CORE_TIME_WALL_H
#define NODE_CORE_TIME_WALL_H

#include <stdbool.h>
#include <stdint.h>

#define WALL_MINUTE_US UINT64_C(60000000)

// A clock behind the disk's mark is believed after so long: then the mark was the wrong one.
#define WALL_MARK_US (60 * WALL_MINUTE_US)

// What a member's clock showed, less our monotonic clock at that moment.
struct wall_said {
    uint64_t member;
    uint64_t at_us;
    int64_t ahead_ms;
    int64_t lag_ms; // the round trip: the clock may be this much further ahead
};

enum wall_by {
    WALL_BY_NOBODY, // no majority yet: our own clock, and nothing expires
    WALL_BY_SELF,   // a sole member: our own clock
    WALL_BY_MEMBERS
};

struct wall {
    struct wall_said *said; // heap; of a member the newest only
    uint32_t said_count;
    uint32_t known; // members that count at present, this node included
    enum wall_by by;
    int64_t own_ms;      // our wall clock less our monotonic clock
    int64_t early_ms;    // the two in the middle, likewise
    int64_t late_ms;     //
    int64_t bound_ms;    // early_ms if every report had its greatest lag
    bool is_in_doubt;    // the three above are kept until wall_settle
    uint64_t doubted_us; // reports that were requested before this do not count
    int64_t claimed_ms;  // the member's time that last raised a doubt, less our monotonic clock
    uint64_t claimed_until_us; // until when the same claim raises no other
    uint64_t since_us;         // when this life began
    uint64_t mark_ms;          // a time that has been: lives before stamped by it; 0: none known
    uint64_t last_ms;          // the time last given out
};

// `mark_ms`: as the disk has it, 0: it has none.
void wall_init(struct wall *wall, uint64_t now_us, uint64_t mark_ms);
void wall_done(struct wall *wall);

// Our own wall clock at this moment. True when it has jumped: judge again.
bool wall_own(struct wall *wall, uint64_t now_us, uint64_t clock_ms);

// Before wall_own: whether this reading is a sign of a suspend.
bool wall_own_leaps(const struct wall *wall, uint64_t now_us, uint64_t clock_ms);

// Whether a time is further ahead of ours than the lag of the reports explains.
bool wall_is_behind(const struct wall *wall, uint64_t now_us, uint64_t time_ms);

// A member has stated such a time. New times to live begin no earlier, until a majority of the
// clocks is known again. Returns whether this is a new sign of a suspend.
bool wall_claim(struct wall *wall, uint64_t now_us, uint64_t time_ms);

// Discards all reports. Those that follow take effect together, in wall_judge after wall_settle.
void wall_doubt(struct wall *wall, uint64_t now_us);
void wall_settle(struct wall *wall);

// What the clock of another member showed at some moment since `asked_us`.
void wall_receive(struct wall *wall, uint64_t member, uint64_t asked_us, uint64_t now_us,
                  uint64_t clock_ms);

// Finds the middle among `members` (this node included).
void wall_judge(struct wall *wall, uint64_t now_us, uint32_t members);

// Whether the member has reported its clock within the last minute.
bool wall_has_heard(const struct wall *wall, uint64_t member, uint64_t now_us);

// After wall_judge: uses the clocks that are known, although they are not a majority.
void wall_accept(struct wall *wall, uint64_t now_us);

// Milliseconds since 1970.
struct wall_time {
    uint64_t now_ms;    // goes back only where the members' clocks are far apart
    uint64_t expiry_ms; // what expires by then has expired; 0: nothing has
    uint64_t begin_ms;  // where a new time to live begins
    uint64_t stamp_ms;  // for timestamps
};

struct wall_time wall_time(struct wall *wall, uint64_t now_us);

// A lower bound of the member's `stamp_ms`. The member follows its own clock or its median, which
// can lag behind ours.
uint64_t wall_stamp_bound_ms(const struct wall *wall, uint64_t member, uint64_t now_us);

// How far our clock is ahead of the members' (negative: behind); 0 where only it counts.
int64_t wall_off_ms(const struct wall *wall);

// How far a reading of our clock at now_us is ahead of the members' time (negative: behind).
// It is 0 unless they outvote it by more than the lag of their reports explains.
int64_t wall_error_ms(const struct wall *wall, uint64_t now_us, uint64_t clock_ms);

#endif
