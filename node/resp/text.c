// SPDX-License-Identifier: Apache-2.0
// Texts and counters: GET, SET and what is made of them.
#include "node/resp/text.h"

#include "node/resp/conditional.h"
#include "node/resp/expiry.h"
#include "node/resp/replace.h"
#include "node/resp/single.h"

// ---- reading ------------------------------------------------------------------------------------

void text_get(struct task *task)
{
    single_show(task, GROUP_TEXT);
}

void text_strlen(struct task *task)
{
    single_show_size(task, GROUP_TEXT);
}

void text_mget(struct task *task)
{
    single_show_all(task, GROUP_TEXT);
}

// Both ends count, and negative ones from behind.
static struct slice range_of(struct slice text, int64_t begin, int64_t end)
{
    int64_t size = (int64_t)text.size;

    if (begin < 0 && end < 0 && begin > end)
        return (struct slice){0};
    begin = begin < 0 ? begin + size : begin;
    end = end < 0 ? end + size : end;
    begin = begin < 0 ? 0 : begin;
    end = end < 0 ? 0 : end;
    end = end >= size ? size - 1 : end;
    if (size == 0 || begin > end)
        return (struct slice){0};
    return slice_of(text.data + begin, (size_t)(end - begin + 1));
}

static void range_take(struct task *task, uint32_t part, const struct reply *reply)
{
    const int64_t *ends = task->state;
    struct typed_view view = view_of(reply);
    char memory[VIEW_DIGITS];

    (void)part;
    say_text(task, range_of(view_text(&view, memory), ends[0], ends[1]));
}

void text_getrange(struct task *task)
{
    static const struct round round = {.make = single_make_get, .take = range_take};
    int64_t *ends = arena_alloc(&task->arena, 2 * sizeof *ends);

    task->state = ends;
    if (task_integer(task, 2, &ends[0]) && task_integer(task, 3, &ends[1]))
        task_ask(task, &round, 1);
}

// ---- writing ------------------------------------------------------------------------------------

void text_mset(struct task *task)
{
    if (task->count % 2 == 0) {
        say_error(task, "ERR wrong number of arguments for 'mset' command");
        return;
    }
    task_drop_repeated(task, 1, 2);
    replace_start(task);
}

// Returns false if it has answered with an error. A time becomes the expiry of the task.
static bool read_option(struct task *task, uint32_t *at, struct set_options *out)
{
    struct slice word = task->args[*at];
    int unit = expiry_option(word);

    if (unit >= 0 && *at + 1 < task->count && !task->ttl_ms && !out->keeps_ttl)
        return expiry_read(task, ++*at, (enum expiry_unit)unit);
    if (word_is(word, "nx") && !out->if_present)
        out->if_absent = true;
    else if (word_is(word, "xx") && !out->if_absent)
        out->if_present = true;
    else if (word_is(word, "get"))
        out->gets = true;
    else if (word_is(word, "keepttl") && !task->ttl_ms)
        out->keeps_ttl = true;
    else {
        say_syntax(task);
        return false;
    }
    return true;
}

void text_set(struct task *task)
{
    struct set_options options = {0};

    for (uint32_t at = 3; at < task->count; at++) {
        if (!read_option(task, &at, &options))
            return;
    }
    if (options.if_absent || options.if_present || options.gets || options.keeps_ttl) {
        conditional_set(task, options);
        return;
    }
    task->count = 3;
    replace_start(task);
}

// The time stands between key and value.
static void set_for(struct task *task, enum expiry_unit unit)
{
    struct slice value = task->args[3];

    if (!expiry_read(task, 2, unit))
        return;
    task->args[2] = value;
    task->count = 3;
    replace_start(task);
}

void text_setex(struct task *task)
{
    set_for(task, EXPIRY_SECONDS);
}

void text_psetex(struct task *task)
{
    set_for(task, EXPIRY_MS);
}

// ---- counters -----------------------------------------------------------------------------------

void text_incr(struct task *task)
{
    single_add(task, GROUP_TEXT, 1);
}

void text_decr(struct task *task)
{
    single_add(task, GROUP_TEXT, -1);
}

void text_incrby(struct task *task)
{
    int64_t amount;

    if (task_integer(task, 2, &amount))
        single_add(task, GROUP_TEXT, amount);
}

void text_decrby(struct task *task)
{
    int64_t amount;

    if (!task_integer(task, 2, &amount))
        return;
    if (amount == INT64_MIN)
        say_error(task, "ERR decrement would overflow");
    else
        single_add(task, GROUP_TEXT, -amount);
}
