// SPDX-License-Identifier: Apache-2.0
#include "node/resp/key.h"

#include "node/resp/lanes.h"
#include "node/resp/lock.h"
#include "node/resp/replace.h"
#include "node/resp/rewrite.h"

const char *key_type_name(int kind)
{
    switch (kind) {
    case GROUP_TEXT:
        return "string";
    case GROUP_HASH:
        return "hash";
    case GROUP_SET:
        return "set";
    case GROUP_SORTED:
        return "zset";
    default:
        return "none";
    }
}

static void look(struct task *task, void (*then)(struct task *task))
{
    const struct gather wish = {.arg = 1, .count = task->count - 1, .items_max = 1, .then = then};

    gather_start(task, &wish);
}

// A key that is named twice counts twice.
static void answer_there(struct task *task)
{
    int64_t count = 0;

    for (uint32_t i = 0; i < task->gather->count; i++)
        count += task->gather->groups[i].first != NULL;
    say_number(task, count);
}

void key_exists(struct task *task)
{
    look(task, answer_there);
}

static void answer_type(struct task *task)
{
    resp_simple(task_out(task), key_type_name(gathered_kind(&task->gather->groups[0])));
    task_done(task);
}

void key_type(struct task *task)
{
    look(task, answer_type);
}

static void answer_erased(struct task *task)
{
    say_number(task, task->number);
}

void key_delete_one(struct task *task)
{
    static const struct rewrite wish = {.arg = 1, .is_last = true, .then = answer_erased};

    if (task_lock(task, ACCESS_WRITE))
        rewrite_start(task, &wish);
}

static void delete_by_keys(struct task *task)
{
    lanes_start(task, &(struct lanes_job){task->args + 1, 1, task->count - 1, key_delete_one,
                                          answer_erased});
}

void key_del(struct task *task)
{
    task_drop_repeated(task, 1, 1);
    if (task->count == 2) {
        key_delete_one(task);
        return;
    }
    for (uint32_t at = 1; at < task->count; at++) {
        if (!task_authorize(task, task->args[at], ACCESS_WRITE, 0))
            return;
    }
    task_keep_args(task);
    replace_at_once(task, 1, delete_by_keys);
}
