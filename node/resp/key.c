// SPDX-License-Identifier: Apache-2.0
#include "node/resp/key.h"

#include "node/resp/lanes.h"
#include "node/resp/lock.h"
#include "node/resp/replace.h"
#include "node/resp/rewrite.h"
#include "node/resp/size.h"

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

// ---- MEMORY USAGE -------------------------------------------------------------------------------

enum {
    SAMPLES_DEFAULT = 5,
    RECORD_BYTES = 64 // roughly: the tree key, bucket, dot, timestamp and checksum
};

struct sample {
    int64_t records, bytes;
};

static void answer_usage(struct task *task)
{
    const struct sample *sample = task->state;

    if (task->number)
        say_number(task, sample->bytes * task->number / sample->records);
    else
        say_null(task);
}

static void sample_measure(struct task *task)
{
    const struct gathered *group = &task->gather->groups[0];
    struct sample *sample = task->state = arena_new(&task->arena, sizeof *sample);
    char memory[VIEW_DIGITS];

    for (const struct record *record = group->first; record; record = record->next)
        sample->bytes += (int64_t)(RECORD_BYTES + task->args[1].size + record->rest.size +
                                   view_text(&record->view, memory).size);
    task->number = sample->records = group->count;
    if (group->more && gathered_kind(group) > GROUP_TEXT) {
        task->kind = (enum group_kind)gathered_kind(group);
        size_count(task, answer_usage);
    } else {
        answer_usage(task);
    }
}

// MEMORY USAGE key [SAMPLES count]. The sample is at most one page.
static void usage_start(struct task *task)
{
    struct gather wish = {.arg = 1, .count = 1, .wants_values = true, .then = sample_measure};
    int64_t samples = SAMPLES_DEFAULT;

    for (uint32_t at = 3; at < task->count && !task->is_done; at += 2) {
        if (at + 1 == task->count || !word_is(task->args[at], "samples") ||
            (task_integer(task, at + 1, &samples) && samples < 0))
            say_syntax(task);
    }
    if (task->is_done)
        return;
    task_keep_args(task);
    task->args[1] = task->args[2]; // where size_count expects the key
    task->is_estimate = true;
    wish.items_max = samples < SCAN_ITEMS_MAX ? (uint32_t)samples : 0;
    gather_start(task, &wish);
}

void key_memory(struct task *task)
{
    static const struct subcommand list[] = {{"usage", 3, UINT32_MAX, usage_start}, {0}};

    task_subcommand(task, list);
}
