// SPDX-License-Identifier: Apache-2.0
// Probes are too rare to tell packet loss from a short outage, so two events start a check, which
// sends extra pings in each probe interval. Neither event occurs in a healthy pool.
//
// - A probe has needed help. The prober and its helpers then send bursts. A crash, a pause or a
//   partition loses whole bursts, so only a burst that is partly answered counts as loss.
// - A suspect or dead member sends a ping. It then gets single pings until it answers one.
//
// These pings name no member, and their acknowledgements carry no updates. Otherwise one burst
// could use up the transmissions of updates when many are queued.
#include "gossip/loss.h"

#include "gossip/machine.h"

enum {
    BURST = 16,
    LOST_MIN = 4,     // pings of a burst; less loss only makes a node slow, which is a warning
    LOSSY_ROUNDS = 3, // until a check reports a fault
    QUIET_ROUNDS = 4, // in a row, until the loss has ended
    SETTLED_ROUNDS = 3
};

static void round_start(struct swim *swim, struct loss_check *check)
{
    const struct swim_member *member = members_find_hash(&swim->members, check->target);

    if (member) // it may have moved, or been forgotten
        check->address = member->address;
    if (check->pings == BURST) {
        check->last_sequence = check->sequence;
        check->sequence = machine_sequence(swim);
    }
    check->answers = 0;
    check->due_ms = swim->now_ms + swim->settings.timing.probe_interval_ms;
    for (uint32_t i = 0; i < check->pings; i++)
        spread_send_alone(swim, &check->address,
                          &(struct message){.type = MESSAGE_PING,
                                            .sequence = check->sequence,
                                            .source = swim->self->address});
}

// Returns the member's check, or else the idle one with the oldest result, or else NULL.
static struct loss_check *check_for(struct swim *swim, uint64_t target)
{
    struct loss_check *idle = NULL;

    for (struct loss_check *check = swim->checks; check < swim->checks + LOSS_CHECKS; check++) {
        if (check->target == target)
            return check;
        if (!check->due_ms && (!idle || check->lossy_ms < idle->lossy_ms))
            idle = check;
    }
    return idle;
}

static void check_start(struct swim *swim, const struct swim_member *member, uint32_t pings)
{
    struct loss_check *check = member ? check_for(swim, member->name_hash) : NULL;

    if (!check || check->due_ms || !member->node_id || !swim->settings.measures_loss)
        return;
    *check =
        (struct loss_check){.target = member->name_hash,
                            .pings = pings,
                            .sequence = machine_sequence(swim),
                            .lossy_ms = check->target == member->name_hash ? check->lossy_ms : 0};
    round_start(swim, check);
}

void loss_suspect(struct swim *swim, uint64_t target)
{
    check_start(swim, members_find_hash(&swim->members, target), BURST);
}

void loss_pinged(struct swim *swim, struct slice name)
{
    uint64_t target = members_hash(&swim->members, name);
    const struct swim_member *member = members_find_hash(&swim->members, target);
    struct loss_check *check = check_for(swim, target);

    if (check && check->due_ms && check->pings == 1) {
        check->is_one_way |= check->rounds >= LOSSY_ROUNDS;
        check->quiet_rounds = 0;
    } else if (member && (member->state == MEMBER_SUSPECT || member->state == MEMBER_DEAD)) {
        check_start(swim, member, 1);
    }
}

void loss_acknowledged(struct swim *swim, uint32_t sequence)
{
    for (struct loss_check *check = swim->checks; check < swim->checks + LOSS_CHECKS; check++) {
        if (sequence == check->last_sequence)
            check->lossy_rounds = 0; // the answers were only late
        check->answers += sequence == check->sequence;
        if (check->pings == 1 && check->answers)
            check->due_ms = 0;
    }
}

// Returns whether the check continues.
static bool round_end(const struct swim *swim, struct loss_check *check)
{
    check->rounds++;
    // A running member pings each of the others within two passes over its list.
    if (check->pings == 1)
        return ++check->quiet_rounds < QUIET_ROUNDS + 2 * swim->members.count;
    if (!check->answers || check->answers > BURST - LOST_MIN)
        return check->lossy_rounds && ++check->quiet_rounds < QUIET_ROUNDS;
    check->quiet_rounds = 0;
    if (++check->lossy_rounds >= LOSSY_ROUNDS)
        check->lossy_ms = swim->now_ms;
    return true;
}

void loss_tick(struct swim *swim)
{
    for (struct loss_check *check = swim->checks; check < swim->checks + LOSS_CHECKS; check++) {
        if (!check->due_ms || check->due_ms > swim->now_ms)
            continue;
        check->due_ms = 0;
        if (round_end(swim, check))
            round_start(swim, check);
    }
}

uint64_t loss_deadline(const struct swim *swim, uint64_t other_ms)
{
    for (size_t i = 0; i < LOSS_CHECKS; i++) {
        if (swim->checks[i].due_ms && swim->checks[i].due_ms < other_ms)
            other_ms = swim->checks[i].due_ms;
    }
    return other_ms;
}

struct swim_path swim_path_to(const struct swim *swim, uint64_t node_id)
{
    uint64_t settled_ms = (uint64_t)SETTLED_ROUNDS * swim->settings.timing.probe_interval_ms;
    char name[MEMBER_NAME_DIGITS + 1];
    const struct swim_member *member;
    struct swim_path path = {0};
    uint64_t target;

    member_write_name(node_id, name);
    target = members_hash(&swim->members, slice_of_text(name));
    member = members_find_hash(&swim->members, target);
    if (member && member->state == MEMBER_ALIVE &&
        swim->now_ms >= member->state_since_ms + settled_ms)
        path.heard_ms = member->heard_ms;
    for (size_t i = 0; i < LOSS_CHECKS; i++) {
        const struct loss_check *check = &swim->checks[i];

        if (check->target != target)
            continue;
        path.is_lossy = check->due_ms && check->lossy_rounds >= LOSSY_ROUNDS;
        path.is_one_way = check->due_ms && check->is_one_way;
        path.lossy_ms = check->lossy_ms;
    }
    return path;
}

static bool is_quiet_since(const struct swim *swim, uint64_t ms)
{
    return swim->now_ms > ms + 2 * (uint64_t)swim->settings.timing.probe_interval_ms;
}

bool swim_is_isolated(const struct swim *swim)
{
    return is_quiet_since(swim, swim->datagram_ms);
}

bool swim_hears_only_its_host(const struct swim *swim)
{
    for (size_t i = 0; is_quiet_since(swim, swim->remote_ms) && i < swim->members.count; i++) {
        if (machine_is_remote(swim, &swim->members.list[i]->address))
            return true;
    }
    return false;
}
