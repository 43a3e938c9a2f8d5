// SPDX-License-Identifier: Apache-2.0
// The owners count by themselves, a large key part by part: then they are asked again until they
// have done so. While the key is being written they may not agree; where that goes on, the
// shard's leader counts. If it declines, the records are read and counted here.
#include "node/resp/size.h"

#include "node/resp/gather.h"
#include "node/resp/script/api.h"

enum { TRIES_MAX = 4 };

static void answer_gathered(struct task *task)
{
    const struct gathered *group = gathered_of(task, 0);

    if (!group)
        return;
    task->number = group->count;
    task->when_counted(task);
}

static void read_all(struct task *task)
{
    const struct gather wish = {
        .arg = 1, .count = 1, .is_whole = true, .only = task->kind, .then = answer_gathered};

    gather_start(task, &wish);
}

static void count_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    task_part(task, METHOD_GROUP, (struct slice){0}, out);
    out->list.counts = true;
    if (!out->lock.mode)
        out->lock.mode = LOCK_SHARED;
}

static void count_take(struct task *task, uint32_t part, const struct reply *reply)
{
    bool goes_on = reply->more && !reply->after.size;

    (void)part;
    if (reply->scan.has_count)
        task->number = reply->scan.count;
    else if (reply->scan.item_count || reply->after.size)
        task->clash = TRIES_MAX;
    else
        task->clash += !goes_on;
}

static void count_start(struct task *task);

static void count_end(struct task *task)
{
    if (task->number >= 0)
        task->when_counted(task);
    else if (task->clash < TRIES_MAX)
        count_start(task);
    else if (task->when_counted == say_count)
        submit_read(task, read_all);
    else
        read_all(task);
}

static void count_start(struct task *task)
{
    static const struct round round = {.make = count_make, .take = count_take, .end = count_end};

    task_ask(task, &round, 1);
}

void size_count(struct task *task, void (*then)(struct task *task))
{
    task->number = -1;
    task->when_counted = then;
    count_start(task);
}

void size_start(struct task *task, enum group_kind kind)
{
    task->kind = kind;
    size_count(task, say_count);
}
