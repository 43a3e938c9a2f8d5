// SPDX-License-Identifier: Apache-2.0
// Members ask each other what their wall clocks show, every 20 seconds and as soon as a link
// stands; what follows from the answers is wall.h. An answer brings back when it was asked for, by
// the asker's clock: one that took long (it waited in a cut link, or this process stood still)
// would tell a time that is over, and is dropped. The exchange also measures the round-trip time.
//
// A node whose clocks have stood still cannot tell by itself. Every message therefore states its
// sender's cluster time, so the node finds out before it acts on anything that was sent meanwhile.
// It then ends the leases of its requests, as a pause would have, and asks the members again.
//
// The newest time by which something was stamped here is written to the disk now and then: a node
// that starts with a clock behind it, and has nobody to ask, lets nothing expire.
#include "node/core/time/clocks.h"

#include "base/bytes.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/send.h"
#include "node/core/time/api.h"
#include "node/core/time/state.h"
#include "node/data/expiry/renewal.h"
#include "node/data/process.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    LOOK_US = 1000000, // how often
    ASK_US = 20000000,
    ASK_AGAIN_US = 2000000, // without an answer
    ASK_SOON_US = 200000,   // the same while a write waits for one
    ASK_MEMBER_US = 200000, // after a slow answer, for each member
    ANSWER_US_MAX = 1000000,
    WAIT_US = 1000000, // for the first answers, since the start or the last link
    OFF_MS = 5000,     // ahead or behind: reported
    WELL_MS = 2000
};

static const char mark_name[] = "clock";

const char clocks_suspect_text[] = "the coordinator was suspended or its clock has jumped: the "
                                   "write may take effect, but may expire early";

// ---- the disk's mark ----------------------------------------------------------------------------

void clocks_new(struct node *node)
{
    struct buffer bytes = {0};

    node->time = memory_new(sizeof *node->time);
    if (store_meta_get(node->store, mark_name, &bytes) == 0 && bytes.size == 8)
        node->time->mark_ms = bytes_u64(bytes.data);
    buffer_done(&bytes);
    node->stamp = node->time->mark_ms << STAMP_LOGICAL_BITS;
    node->time->clocks_patience_us = node->now_us + WAIT_US;
    wall_init(&node->time->wall, node->now_us, node->time->mark_ms);
}

void clocks_done(struct node *node)
{
    wall_done(&node->time->wall);
    free(node->time);
}

// With the first stamp of a life, then once a minute; not where nothing was stamped: an idle node
// leaves its disk alone. A mark that
// a wrong clock has left is put right when it is believed no more.
static void mark_write(struct node *node)
{
    uint64_t stamped_ms = node->stamp >> STAMP_LOGICAL_BITS;
    uint64_t mark_ms = stamped_ms < node->wall_ms ? stamped_ms : node->wall_ms;
    bool older = mark_ms < node->time->mark_ms && node->now_us - node->started_us > WALL_MARK_US;
    uint8_t bytes[8];
    uint64_t position;

    if (node->now_us < node->time->mark_due_us || node->expiry_ms == 0 ||
        (mark_ms <= node->time->mark_ms && !older))
        return;
    bytes_put_u64(bytes, mark_ms);
    node->time->mark_ms = mark_ms;
    node->time->mark_due_us = node->now_us + WALL_MINUTE_US; // refused or not
    (void)store_meta_put(node->store, mark_name, slice_of(bytes, sizeof bytes), &position);
}

// ---- what the others' clocks show ---------------------------------------------------------------

static void ask(struct node *node, struct peer *peer)
{
    struct message message = {.kind = MESSAGE_CLOCK_GET, .op = node->now_us};

    peer->clock_asked_us = node->now_us;
    peer->clock_due_us = node->now_us + (node->time->clocks_parked ? ASK_SOON_US : ASK_AGAIN_US);
    node_send(node, peer->id, &message);
}

void clocks_asked(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {
        .kind = MESSAGE_CLOCK, .op = message->op, .clock_ms = node->time->clock_ms};
    struct peer *peer = peer_find(node, from);

    if (peer) {
        peer->monotonic_us = message->op;
        peer->monotonic_at_us = node->now_us;
    }
    node_send(node, from, &answer);
}

void clocks_ask(struct node *node, uint64_t id, uint64_t since_us)
{
    struct peer *peer = peer_find(node, id);

    if (peer && peer->linked &&
        (peer->clock_asked_us < since_us || node->now_us >= peer->clock_asked_us + ASK_SOON_US))
        ask(node, peer);
}

bool clocks_heard(const struct node *node, uint64_t id, uint64_t since_us)
{
    const struct peer *peer = peer_find(node, id);

    return peer && peer->clock_heard_us >= since_us;
}

bool clocks_take_heard(struct node *node)
{
    bool heard = node->time->clock_heard;

    node->time->clock_heard = false;
    return heard;
}

static void ask_all_soon(struct node *node)
{
    struct peer *peer;
    size_t at = 0;

    while ((peer = table_next(&node->peers, &at)))
        peer->clock_due_us = 0;
}

// A node that is not a member only repeats unanswered questions. After one lost answer, it would
// otherwise count as cut off (shard/silence.c).
static void ask_due(struct node *node)
{
    const struct topology *topology = node->topology;

    for (uint32_t i = 0; topology && i < topology->member_count; i++) {
        struct peer *peer = peer_find(node, topology->members[i].id);

        if (peer && node->now_us >= peer->clock_due_us && node_reachable(node, peer->id) &&
            (node->self >= 0 || peer->clock_heard_us < peer->clock_asked_us))
            ask(node, peer);
    }
}

// ---- writes that wait for the time --------------------------------------------------------------

bool clocks_wait(const struct node *node)
{
    return node->time->wall.is_in_doubt ||
           (node->time->wall.by == WALL_BY_NOBODY && node->now_us < node->time->clocks_patience_us);
}

bool clocks_doubt(const struct node *node, const struct version *versions, uint32_t count)
{
    for (uint32_t i = 0; clocks_wait(node) && i < count; i++) {
        if (versions[i].expires_ms &&
            (node->time->wall.is_in_doubt || versions[i].expires_ms <= node->wall_ms ||
             version_is_renewal(&versions[i])))
            return true;
    }
    return false;
}

// Who was asked before may have had no link to answer by: links go one way, and the others' to a
// node that has just started may come later than its own. All are asked at once: where many have
// joined a few, every write waits for this.
void clocks_hurry(struct node *node)
{
    if (!node->time->clocks_parked) {
        node->time->clocks_parked = true;
        node->time->clocks_due_us = 0;
        ask_all_soon(node);
        ask_due(node);
    }
}

void clocks_park(struct node *node, const struct origin *origin, const struct request *request)
{
    clocks_hurry(node);
    park_in(node, origin, request, &node->time->writes);
}

bool clocks_defer(struct node *node, const struct origin *origin, const struct request *request)
{
    enum { PAUSE_US = 5000 };

    if (node->now_us - origin->since_us + PAUSE_US >= (uint64_t)request->timeout_ms * 1000)
        return false;
    clocks_hurry(node);
    park_for(node, origin, request, PAUSE_US);
    return true;
}

static void wake(struct node *node)
{
    if (!node->time->clocks_parked || clocks_wait(node))
        return;
    node->time->clocks_parked = false;
    queue_wake(node, &node->time->writes, 0, NULL);
}

// ---- answers ------------------------------------------------------------------------------------

// A slow answer is followed by another question. If all members of a large, overloaded cluster
// repeated theirs at the usual pace, that alone would keep it overloaded.
static void repeat_delay(struct node *node, struct peer *peer)
{
    uint64_t wait_us = (uint64_t)members_count(node) * ASK_MEMBER_US;

    if (wait_us > ASK_AGAIN_US && node->time->wall.by == WALL_BY_MEMBERS && !clocks_wait(node))
        peer->clock_due_us = node->now_us + (wait_us < ASK_US ? wait_us : ASK_US);
}

void clocks_answered(struct node *node, uint64_t from, const struct message *message)
{
    struct peer *peer = peer_find(node, from);
    bool late = node->now_us - message->op > ANSWER_US_MAX; // or of an earlier life

    if (peer && message->op <= node->now_us && message->op > peer->clock_heard_us) {
        peer->clock_heard_us = message->op;
        node->time->clock_heard = true;
        peer->has_old_reading &= message->op < node->resumed_us;
    }
    if (message->op < node->resumed_us || !peer || !member_is(node, from))
        return;
    repeat_delay(node, peer);
    if (late)
        return;
    speed_measure(&peer->speed, node->now_us, node->now_us - message->op);
    if (speed_is_known(&peer->speed))
        peer->clock_due_us = node->now_us + ASK_US;
    wall_receive(&node->time->wall, from, message->op, node->now_us, message->clock_ms);
    clocks_judge(node);
    wake(node);
}

// ---- what time it is ----------------------------------------------------------------------------

uint64_t clocks_stamp_bound(const struct node *node, uint64_t id)
{
    return wall_stamp_bound_ms(&node->time->wall, id, node->now_us) << STAMP_LOGICAL_BITS;
}

int64_t clocks_error_ms(const struct node *node, uint64_t now_us, uint64_t clock_ms)
{
    return wall_error_ms(&node->time->wall, now_us, clock_ms);
}

static void take_time(struct node *node)
{
    struct wall_time time = wall_time(&node->time->wall, node->now_us);

    node->wall_ms = time.now_ms;
    node->stamp_us = time.stamp_ms * 1000 + node->time->clock_part_us;
    node->expiry_ms = time.expiry_ms;
    node->begin_ms = time.begin_ms;
    node->agreed_ms = node->time->wall.by == WALL_BY_MEMBERS ? time.now_ms : 0;
    // As long as nobody can say that our clock is wrong, it may have fallen back: what was stamped
    // by now has been. A new time to live that began before that would be over at once.
    if (node->time->wall.by == WALL_BY_NOBODY && node->begin_ms < node->stamp >> STAMP_LOGICAL_BITS)
        node->begin_ms = node->stamp >> STAMP_LOGICAL_BITS;
}

// A node that starts in a cut-off region takes the time from that region's majority. It must
// include another node, whose processes do not share this clock: expiry follows the earlier of two
// clocks, but a single wrong one would destroy values.
static bool region_has_reported(const struct node *node)
{
    const struct topology *topology = node->topology;
    uint32_t members = 0, heard = 0, own = 0, first;

    if (node->self < 0 || !cluster_has_regions(node) ||
        node->now_us < node->time->clocks_patience_us)
        return false;
    first = process_first(topology->members, topology->member_count, (uint32_t)node->self);
    for (uint32_t i = 0; i < topology->member_count; i++) {
        uint64_t id = topology->members[i].id;

        if (member_is_remote(node, id))
            continue;
        members += 1;
        if ((int)i != node->self && !wall_has_heard(&node->time->wall, id, node->now_us))
            continue;
        heard += 1;
        own += process_first(topology->members, topology->member_count, i) == first;
    }
    return 2 * heard > members && 2 * own <= heard;
}

// The first majority is not enough: it may consist of processes that were suspended together.
static bool all_have_reported(const struct node *node)
{
    uint32_t members = node->topology ? members_count(node) : 0, heard = 0;

    for (uint32_t i = 0; i < members; i++) {
        uint64_t id = member_at(node, i);

        if ((int)i == node->self || wall_has_heard(&node->time->wall, id, node->now_us))
            heard += 1;
        else if (node_reachable(node, id))
            return false;
    }
    return 2 * heard > members;
}

static void doubt_end(struct node *node)
{
    struct wall *wall = &node->time->wall;

    if (wall->is_in_doubt &&
        (node->now_us - node->resumed_us >= WAIT_US || all_have_reported(node)))
        wall_settle(wall);
}

void clocks_judge(struct node *node)
{
    const struct topology *topology = node->topology;

    doubt_end(node);
    wall_judge(&node->time->wall, node->now_us, topology ? topology->member_count : 0);
    if (topology && node->time->wall.by == WALL_BY_NOBODY && region_has_reported(node))
        wall_accept(&node->time->wall, node->now_us);
    take_time(node);
}

static void doubt_begin(struct node *node)
{
    struct peer *peer;

    node->resumed_us = ++node->now_us; // earlier steps can have the same reading of the clock
    wall_doubt(&node->time->wall, node->now_us);
    for (size_t at = 0; (peer = table_next(&node->peers, &at));)
        peer->has_old_reading = true;
    node->time->clocks_parked = false;
    clocks_hurry(node);
}

void clocks_compare(struct node *node, uint64_t from, uint64_t sent_ms)
{
    if (sent_ms <= node->begin_ms || !wall_is_behind(&node->time->wall, node->now_us, sent_ms) ||
        !member_is(node, from))
        return;
    if (wall_claim(&node->time->wall, node->now_us, sent_ms)) {
        node_log(node, LOG_WARNING,
                 "the cluster time of %s is ahead of this node's, after a suspend or a clock step; "
                 "writes wait until the members have reported their clocks",
                 node_name_of(node, from));
        doubt_begin(node);
    }
    take_time(node);
}

void clocks_step(struct node *node, const struct event *event)
{
    // Most steps of a loop iteration share one reading of the clocks.
    if (node->now_us == node->time->read_us && event->wall_ms == node->time->clock_ms &&
        event->wall_part_us == node->time->clock_part_us && node->time->wall.by == WALL_BY_MEMBERS)
        return;
    if (wall_own_leaps(&node->time->wall, node->now_us, event->wall_ms))
        doubt_begin(node);
    node->time->read_us = node->now_us;
    node->time->clock_ms = event->wall_ms;
    node->time->clock_part_us = event->wall_part_us;
    if (wall_own(&node->time->wall, node->now_us, event->wall_ms)) {
        ask_all_soon(node); // theirs may have jumped as well
        clocks_judge(node);
    } else {
        take_time(node);
    }
}

// ---- the operator -------------------------------------------------------------------------------

static void log_off(struct node *node)
{
    int64_t off_ms = wall_off_ms(&node->time->wall);
    uint64_t far_ms = (uint64_t)llabs(off_ms);
    bool still = node->time->clock_far; // since the last look: theirs have not jumped as well

    node->time->clock_far = far_ms > OFF_MS && !node->time->wall.is_in_doubt;
    if (!node->time->clock_off && node->time->clock_far && still) {
        node->time->clock_off = true;
        node_log(node, LOG_ALARM,
                 "this node's clock is %" PRIu64 " s %s the median of the members' clocks (%" PRIu32
                 " of %" PRIu32 " known); expiry and timestamps use the median; correct this clock",
                 far_ms / 1000, off_ms > 0 ? "ahead of" : "behind", node->time->wall.known,
                 node->topology ? members_count(node) : 1);
    } else if (node->time->clock_off && far_ms < WELL_MS) {
        node->time->clock_off = false;
        node_log(node, LOG_INFO, "this node's clock agrees with the members' clocks again");
    }
}

static void log_expiry(struct node *node)
{
    bool stopped = node->time->wall.by == WALL_BY_SELF && node->expiry_ms == 0;

    if (stopped && !node->time->expiry_stopped)
        node_log(node, LOG_ALARM,
                 "this node's clock is %" PRIu64
                 " s behind the newest write on its own disk; expiry is paused until the clock is "
                 "corrected, for at most an hour",
                 (node->begin_ms - node->wall_ms) / 1000);
    else if (!stopped && node->time->expiry_stopped)
        node_log(node, LOG_INFO, "expiry has resumed");
    node->time->expiry_stopped = stopped;
}

void clocks_upkeep(struct node *node)
{
    wake(node);
    if (node->now_us < node->time->clocks_due_us)
        return;
    node->time->clocks_due_us = node->now_us + (node->time->clocks_parked ? ASK_SOON_US : LOOK_US);
    ask_due(node);
    clocks_judge(node);
    wake(node);
    log_off(node);
    log_expiry(node);
    mark_write(node);
}

// There is somebody new to ask.
static void begin_anew(struct node *node)
{
    node->time->clocks_due_us = 0;
    node->time->clocks_patience_us = node->now_us + WAIT_US;
    clocks_judge(node);
    wake(node);
}

void clocks_linked(struct node *node, struct peer *peer)
{
    peer->clock_due_us = 0;
    begin_anew(node);
}

void clocks_joined(struct node *node)
{
    begin_anew(node);
}

void clocks_status(const struct node *node, struct status *status)
{
    static const char *const words[] = {"nobody", "self", "members"};
    int64_t off_ms = wall_off_ms(&node->time->wall);

    status->clock_by = slice_of_text(words[node->time->wall.by]);
    status->clocks_known = node->time->wall.known;
    status->clock_ahead_ms = off_ms > 0 ? (uint64_t)off_ms : 0;
    status->clock_behind_ms = off_ms < 0 ? (uint64_t)-off_ms : 0;
}
