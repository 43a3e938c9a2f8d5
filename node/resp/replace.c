// SPDX-License-Identifier: Apache-2.0
// A string is written in one request, without a lock. Only where that finds a hash or a set is the
// key locked, and a commit deletes the old value and writes the string.
#include "node/resp/replace.h"

#include "base/check.h"
#include "base/err.h"
#include "node/resp/lanes.h"
#include "node/resp/lock.h"
#include "node/resp/plain_commit.h"
#include "node/resp/rewrite.h"
#include "node/resp/single.h"

static void write_make(struct task *task, uint32_t part, struct request *out)
{
    single_make_put(task, part, out);
    task_expiry(task, out);
}

// ---- in one commit ------------------------------------------------------------------------------

struct removal {
    struct slice key;
    const struct record *record;
};

struct replacement {
    uint32_t strings;
    struct removal *removals;
    uint32_t removal_count;
    void (*otherwise)(struct task *task);
    void *state; // the task's, for `otherwise`
};

static void replacement_make(struct task *task, uint32_t part, struct request *out)
{
    const struct replacement *self = task->state;
    const struct removal *removal;

    if (part >= self->removal_count) {
        write_make(task, part - self->removal_count, out);
        return;
    }
    removal = &self->removals[part];
    task_record(task, METHOD_DELETE, removal->key, removal->record->rest, out);
    out->write.has_token = true;
    out->write.token = removal->record->token;
    out->removes = REMOVES_KEY;
}

static void removals_add(struct replacement *self, struct slice key, const struct record *record)
{
    for (; record; record = record->next) {
        if (record->rest.size || !self->strings)
            self->removals[self->removal_count++] = (struct removal){key, record};
    }
}

static void replacement_commit(struct task *task)
{
    static const struct round sets = {.make = replacement_make, .end = say_ok};
    static const struct round deletes = {.make = replacement_make, .end = say_count};
    const struct gather *gather = task->gather;
    struct replacement *self = task->state;
    int64_t existing = 0;

    self->removals = arena_alloc(&task->pages, gather->total * sizeof *self->removals);
    for (uint32_t i = 0; i < gather->count; i++) {
        const struct gathered *group = &gather->groups[i];
        struct slice key = task->args[1 + i * (1 + gather->gap)];

        removals_add(self, key, group->first);
        removals_add(self, key, group->gone);
        existing += group->first != NULL;
        if (group->more || self->removal_count + self->strings > PLAIN_COMMIT_RECORDS_MAX) {
            task->state = self->state;
            self->otherwise(task);
            return;
        }
    }
    task->number = existing;
    task_ask_commit(task, self->strings ? &sets : &deletes, self->removal_count + self->strings);
    task->is_last_round = true;
}

void replace_at_once(struct task *task, uint32_t width, void (*otherwise)(struct task *task))
{
    enum { FIRST_ITEMS = 32 }; // of each of several keys, which bounds the memory
    uint32_t keys = (task->count - 1) / width;
    struct replacement *self;

    // A block's locks would show only one of the deleted keys to a FLUSHDB (locks_list_deleted).
    if (!task_may_commit_keys(task, width) || keys > PLAIN_COMMIT_RECORDS_MAX ||
        (width == 1 && task->sets && !task->owns_sets)) {
        otherwise(task);
        return;
    }
    self = arena_alloc(&task->arena, sizeof *self);
    *self = (struct replacement){
        .strings = width == 2 ? keys : 0, .otherwise = otherwise, .state = task->state};
    task->state = self;
    gather_start(task, &(struct gather){.arg = 1,
                                        .count = keys,
                                        .gap = width - 1,
                                        .items_max = keys > 1 ? FIRST_ITEMS : 0,
                                        .fills_commit = true,
                                        .wants_tokens = true,
                                        .removes = width == 1,
                                        .then = replacement_commit});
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
static void replace_by_pages(struct task *task)
{
    static const struct rewrite wish = {.arg = 1, .keeps_string = true, .then = write_instead};

    rewrite_start(task, &wish);
}

void replace_other(struct task *task)
{
    check(task->count == 3);
    if (task_lock(task, ACCESS_WRITE))
        replace_at_once(task, 2, replace_by_pages);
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

static void replace_by_keys(struct task *task)
{
    const struct lanes_job job = {task->state, 2, task->clash, replace_other, say_ok};

    lanes_start(task, &job);
}

static void many_end(struct task *task)
{
    if (task->clash && !task->has_written)
        replace_at_once(task, 2, replace_by_keys);
    else
        replace_by_keys(task);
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
    (task_may_commit_keys(task, 2) ? task_ask_commit : task_ask)(task, &many,
                                                                 (task->count - 1) / 2);
}
