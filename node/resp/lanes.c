// SPDX-License-Identifier: Apache-2.0
// The upper bits of a request's part name its lane.
#include "node/resp/lanes.h"

#include "base/check.h"

#include <stdlib.h>

enum { LANE_PART_BITS = 12, LANES_MAX = 128 };

struct lanes {
    struct lanes_job job;
    uint32_t started; // keys
    uint32_t count;
    struct task *tasks[LANES_MAX]; // NULL: free
};

void lanes_start(struct task *task, const struct lanes_job *job)
{
    check(task->is_authorized && !task->parent && !task->lanes && job->width <= 2);
    task_ask(task, NULL, 0);
    task->lanes = memory_new(sizeof *task->lanes);
    task->lanes->job = *job;
    task->lanes->count = job->count < LANES_MAX ? job->count : LANES_MAX;
}

static struct task *lane_begin(struct task *task, uint32_t at)
{
    const struct lanes_job *job = &task->lanes->job;
    const struct slice *args = job->args + (size_t)task->lanes->started++ * job->width;
    struct task *lane = task_create(task->session);

    lane->parent = task;
    lane->command = task->command;
    lane->place = task->place;
    lane->part_base = at << LANE_PART_BITS;
    lane->scope = task->scope;
    lane->sets = task->sets;
    lane->is_authorized = true;
    lane->count = 1 + job->width;
    lane->args = arena_new(&lane->arena, lane->count * sizeof *args);
    memcpy(lane->args + 1, args, job->width * sizeof *args);
    job->start(lane);
    return lane;
}

// Returns whether the lane is still busy.
static bool lane_make(struct task *task, uint32_t at)
{
    struct lanes *lanes = task->lanes;
    struct task **lane = &lanes->tasks[at];

    while (*lane || (!task->err && lanes->started < lanes->job.count)) {
        if (!*lane)
            *lane = lane_begin(task, at);
        task_make(*lane);
        check((*lane)->parts < 1 << LANE_PART_BITS);
        if (!(*lane)->is_done)
            return true;
        if ((*lane)->err)
            task_fail(task, (*lane)->err, (*lane)->why);
        task->number += (*lane)->number;
        task_free(*lane);
        *lane = NULL;
    }
    return false;
}

bool lanes_make(struct task *task)
{
    void (*then)(struct task *) = task->lanes->job.then;
    bool is_busy = false;

    for (uint32_t at = 0; at < task->lanes->count; at++)
        is_busy |= lane_make(task, at);
    if (is_busy)
        return false;
    lanes_free(task);
    if (task->err)
        say_failure(task, task->err, task->why);
    else
        then(task);
    return true;
}

void lanes_take(struct task *task, uint32_t part, const struct reply *reply)
{
    task_take(task->lanes->tasks[part >> LANE_PART_BITS], part & ((1u << LANE_PART_BITS) - 1),
              reply);
}

void lanes_free(struct task *task)
{
    for (uint32_t at = 0; at < task->lanes->count; at++) {
        if (task->lanes->tasks[at])
            task_free(task->lanes->tasks[at]);
    }
    free(task->lanes);
    task->lanes = NULL;
}
