// SPDX-License-Identifier: Apache-2.0
// A string is written in one request, without a lock. Only where that finds a hash or a set is the
// key locked, the old value deleted and the string written again.
#include "node/resp/replace.h"

#include "base/err.h"
#include "node/resp/lanes.h"
#include "node/resp/lock.h"
#include "node/resp/rewrite.h"
#include "node/resp/single.h"

static void write_make(struct task *task, uint32_t part, struct request *out)
{
    single_make_put(task, part, out);
    task_expiry(task, out);
}

// ---- one key ------------------------------------------------------------------------------------

static void write_instead(struct task *task)
{
    static const struct round round = {.make = write_make, .end = say_ok};

    task_ask(task, &round, 1);
    task->is_last_round = true;
}

// Another client may have written a string before the key is locked. Deleting that string would
// let readers miss the key.
void replace_other(struct task *task)
{
    static const struct rewrite wish = {.arg = 1, .keeps_string = true, .then = write_instead};

    if (task_lock(task, ACCESS_WRITE))
        rewrite_start(task, &wish);
}

static void one_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (!reply->err)
        say_ok(task);
    else if (reply->err != ERR_KIND)
        task_fail(task, reply->err, reply->text);
}

// ---- several keys -------------------------------------------------------------------------------

static void many_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct slice *pairs = task->state;

    if (reply->err == ERR_KIND) {
        memcpy(&pairs[2 * task->clash++], &task->args[2 * part + 1], 2 * sizeof *pairs);
    } else if (reply->err) {
        task_fail(task, reply->err, reply->text);
    }
}

static void many_end(struct task *task)
{
    const struct lanes_job job = {task->state, 2, task->clash, replace_other, say_ok};

    lanes_start(task, &job);
}

void replace_start(struct task *task)
{
    static const struct round one = {
        .make = write_make, .take = one_take, .end = replace_other, .wants_errors = true};
    static const struct round many = {
        .make = write_make, .take = many_take, .end = many_end, .wants_errors = true};

    if (task->count == 3) {
        task_ask(task, &one, 1);
        return;
    }
    for (uint32_t at = 1; at < task->count; at += 2) {
        if (!task_authorize(task, task->args[at], ACCESS_WRITE, 0) ||
            !task_value_fits(task, task->args[at + 1]))
            return;
    }
    task_keep_args(task);
    task->state = arena_alloc(&task->arena, task->count * sizeof(struct slice));
    task_ask(task, &many, (task->count - 1) / 2);
}
