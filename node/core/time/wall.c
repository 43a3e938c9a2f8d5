// SPDX-License-Identifier: Apache-2.0
#include "node/core/time/wall.h"

#include "base/check.h"

#include <stdlib.h>

enum {
    JUMP_MS = 100,    // less is what events and clocks differ by in their course
    SUSPEND_MS = 250, // a shorter suspend is not noticed
    SMOOTH_MS = 1000, // so much the time stands still rather than go back
    ROUNDING_MS = 2,  // by which two readings of the same time can differ
};

// Stamps have 48 bits for it. What a peer says has no bound of its own.
#define CLOCK_MS_MAX ((UINT64_C(1) << 48) - 1)

static int64_t ahead_of(uint64_t now_us, uint64_t clock_ms)
{
    uint64_t ms = clock_ms < CLOCK_MS_MAX ? clock_ms : CLOCK_MS_MAX;

    return (int64_t)ms - (int64_t)(now_us / 1000);
}

void wall_init(struct wall *wall, uint64_t now_us, uint64_t mark_ms)
{
    *wall = (struct wall){.known = 1, .since_us = now_us, .mark_ms = mark_ms};
}

void wall_done(struct wall *wall)
{
    free(wall->said);
    wall->said = NULL;
    wall->said_count = 0;
}

bool wall_own(struct wall *wall, uint64_t now_us, uint64_t clock_ms)
{
    int64_t before_ms = wall->own_ms;

    wall->own_ms = ahead_of(now_us, clock_ms);
    return llabs(wall->own_ms - before_ms) > JUMP_MS;
}

static bool is_fresh(const struct wall *wall, const struct wall_said *said, uint64_t now_us)
{
    return said->at_us >= wall->doubted_us && now_us - said->at_us < WALL_MINUTE_US;
}

static struct wall_said *said_find(const struct wall *wall, uint64_t member)
{
    for (uint32_t i = 0; i < wall->said_count; i++) {
        if (wall->said[i].member == member)
            return &wall->said[i];
    }
    return NULL;
}

void wall_receive(struct wall *wall, uint64_t member, uint64_t asked_us, uint64_t now_us,
                  uint64_t clock_ms)
{
    struct wall_said *said = said_find(wall, member);

    check(asked_us >= wall->doubted_us);
    for (uint32_t i = 0; i < wall->said_count && !said; i++) {
        if (!is_fresh(wall, &wall->said[i], now_us))
            said = &wall->said[i];
    }
    if (!said) {
        wall->said = memory_grow(wall->said, (wall->said_count + 1) * sizeof *wall->said);
        said = &wall->said[wall->said_count++];
    }
    *said = (struct wall_said){member, now_us, ahead_of(now_us, clock_ms),
                               (int64_t)((now_us - asked_us) / 1000)};
}

// ---- the middle ---------------------------------------------------------------------------------

static int compare(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;

    return (left > right) - (left < right);
}

static uint32_t known_count(const struct wall *wall, uint64_t now_us)
{
    uint32_t count = 1;

    for (uint32_t i = 0; i < wall->said_count; i++)
        count += is_fresh(wall, &wall->said[i], now_us);
    return count;
}

static void clocks_sort(const struct wall *wall, uint64_t now_us, bool adds_lag, int64_t *clocks)
{
    uint32_t count = 0;

    clocks[count++] = wall->own_ms;
    for (uint32_t i = 0; i < wall->said_count; i++) {
        if (is_fresh(wall, &wall->said[i], now_us))
            clocks[count++] = wall->said[i].ahead_ms + (adds_lag ? wall->said[i].lag_ms : 0);
    }
    check(count == wall->known);
    qsort(clocks, count, sizeof *clocks, compare);
}

static void find_middle(struct wall *wall, uint64_t now_us)
{
    int64_t *clocks = memory_new(wall->known * sizeof *clocks);

    clocks_sort(wall, now_us, false, clocks);
    wall->early_ms = clocks[(wall->known - 1) / 2];
    wall->late_ms = clocks[wall->known / 2];
    clocks_sort(wall, now_us, true, clocks);
    wall->bound_ms = clocks[(wall->known - 1) / 2];
    free(clocks);
}

void wall_judge(struct wall *wall, uint64_t now_us, uint32_t members)
{
    uint32_t majority = members / 2 + 1;

    wall->known = known_count(wall, now_us);
    if (wall->is_in_doubt)
        return;
    if (members <= 1) {
        wall->by = WALL_BY_SELF;
    } else if (wall->known >= majority) {
        wall->by = WALL_BY_MEMBERS;
        find_middle(wall, now_us);
    } else if (wall->by != WALL_BY_MEMBERS) {
        wall->by = WALL_BY_NOBODY;
    }
}

bool wall_has_heard(const struct wall *wall, uint64_t member, uint64_t now_us)
{
    const struct wall_said *said = said_find(wall, member);

    return said && is_fresh(wall, said, now_us);
}

void wall_accept(struct wall *wall, uint64_t now_us)
{
    wall->by = WALL_BY_MEMBERS;
    find_middle(wall, now_us);
}

// ---- suspends -----------------------------------------------------------------------------------

bool wall_is_behind(const struct wall *wall, uint64_t now_us, uint64_t time_ms)
{
    int64_t least_ms = ahead_of(now_us, time_ms) - SUSPEND_MS;

    return least_ms > wall->late_ms && least_ms > wall->bound_ms && wall->by == WALL_BY_MEMBERS;
}

bool wall_own_leaps(const struct wall *wall, uint64_t now_us, uint64_t clock_ms)
{
    return ahead_of(now_us, clock_ms) - SUSPEND_MS > wall->own_ms &&
           wall_is_behind(wall, now_us, clock_ms);
}

// Members that hear different clocks can disagree for good, which must not keep stopping writes.
bool wall_claim(struct wall *wall, uint64_t now_us, uint64_t time_ms)
{
    check(wall_is_behind(wall, now_us, time_ms));
    wall->late_ms = ahead_of(now_us, time_ms);
    if (wall->is_in_doubt ||
        (now_us < wall->claimed_until_us && wall->late_ms - SUSPEND_MS <= wall->claimed_ms))
        return false;
    wall->claimed_ms = wall->late_ms;
    wall->claimed_until_us = now_us + WALL_MINUTE_US;
    return true;
}

void wall_doubt(struct wall *wall, uint64_t now_us)
{
    check(wall->by == WALL_BY_MEMBERS);
    wall->is_in_doubt = true;
    wall->doubted_us = now_us;
    wall->known = 1;
}

void wall_settle(struct wall *wall)
{
    wall->is_in_doubt = false;
}

// ---- the time -----------------------------------------------------------------------------------

static uint64_t at(int64_t ahead_ms, uint64_t now_us)
{
    int64_t ms = ahead_ms + (int64_t)(now_us / 1000);

    return ms > 0 ? (uint64_t)ms : 0;
}

// Members whose clocks differ by little take turns in the middle.
static uint64_t smoothed(struct wall *wall, uint64_t ms)
{
    if (ms >= wall->last_ms || wall->last_ms - ms > SMOOTH_MS)
        wall->last_ms = ms;
    return wall->last_ms;
}

struct wall_time wall_time(struct wall *wall, uint64_t now_us)
{
    bool agreed = wall->by == WALL_BY_MEMBERS;
    uint64_t ms = smoothed(wall, at(agreed ? wall->early_ms : wall->own_ms, now_us));
    struct wall_time time = {ms, wall->by == WALL_BY_NOBODY ? 0 : ms, ms, ms};

    if (agreed && wall->own_ms >= wall->early_ms - ROUNDING_MS &&
        wall->own_ms <= wall->bound_ms + ROUNDING_MS)
        time.stamp_ms = at(wall->own_ms, now_us);
    if (agreed)
        time.begin_ms = at(wall->late_ms, now_us);
    if (time.begin_ms < ms)
        time.begin_ms = ms;
    // Nobody but our own clock says so, and our own disk says that it is later.
    if (!agreed && ms < wall->mark_ms && now_us - wall->since_us < WALL_MARK_US) {
        time.expiry_ms = 0;
        time.begin_ms = wall->mark_ms;
    }
    return time;
}

uint64_t wall_stamp_bound_ms(const struct wall *wall, uint64_t member, uint64_t now_us)
{
    const struct wall_said *said = said_find(wall, member);
    int64_t ahead_ms = wall->by == WALL_BY_MEMBERS ? wall->early_ms : wall->own_ms;

    if (said)
        ahead_ms = (said->ahead_ms < ahead_ms ? said->ahead_ms : ahead_ms) - said->lag_ms;
    return at(ahead_ms - ROUNDING_MS, now_us);
}

int64_t wall_off_ms(const struct wall *wall)
{
    return wall->by == WALL_BY_MEMBERS ? wall->own_ms - wall->early_ms : 0;
}

int64_t wall_error_ms(const struct wall *wall, uint64_t now_us, uint64_t clock_ms)
{
    int64_t own_ms = ahead_of(now_us, clock_ms);

    if (wall->by != WALL_BY_MEMBERS)
        return 0;
    if (own_ms < wall->early_ms - JUMP_MS)
        return own_ms - wall->early_ms;
    if (own_ms > wall->late_ms + JUMP_MS && own_ms > wall->bound_ms + JUMP_MS)
        return own_ms - wall->late_ms;
    return 0;
}
