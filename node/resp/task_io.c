// SPDX-License-Identifier: Apache-2.0
// How a command writes its answer and reads its arguments (task.h).
#include "base/check.h"
#include "base/err.h"
#include "base/table.h"
#include "node/data/advice.h"
#include "node/data/hash.h"
#include "node/data/sorted/score.h"
#include "node/resp/lock_sets.h"
#include "node/resp/task.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

// ---- answers ------------------------------------------------------------------------------------

struct resp_out task_out(struct task *task)
{
    struct session *session = task->session;
    bool is_next = task->place == session->first && !task->parent && !session->is_abandoned &&
                   !session->block && !session->outer;

    return (struct resp_out){is_next ? session->all->calls->output(session->client) : &task->answer,
                             session->is_3};
}

void task_done(struct task *task)
{
    check(!task->is_done && task->open == 0);
    task->is_done = true;
    if (task->holds_lock)
        locks_release(task);
    if (task->owns_sets)
        task_unlock_sets(task);
    task->session->is_blocked = false;
    task->session->is_due |= task->session->held > 0;
}

void say_raw(struct task *task, struct slice answer)
{
    buffer_add_slice(task_out(task).to, answer);
    task_done(task);
}

void say_ok(struct task *task)
{
    resp_simple(task_out(task), "OK");
    task_done(task);
}

void say_number(struct task *task, int64_t number)
{
    resp_number(task_out(task), number);
    task->number = number; // for the command of a lane
    task_done(task);
}

void say_count(struct task *task)
{
    say_number(task, task->number);
}

void say_text(struct task *task, struct slice text)
{
    resp_text(task_out(task), text);
    task_done(task);
}

void say_null(struct task *task)
{
    resp_null(task_out(task));
    task_done(task);
}

void say_error(struct task *task, const char *format, ...)
{
    enum { USUAL_SIZE = 256 };
    struct buffer text = {0};
    va_list values;
    int size;

    va_start(values, format);
    size = vsnprintf((char *)buffer_reserve(&text, USUAL_SIZE), USUAL_SIZE, format, values);
    va_end(values);
    va_start(values, format);
    if (size >= USUAL_SIZE)
        vsnprintf((char *)buffer_reserve(&text, (size_t)size + 1), (size_t)size + 1, format,
                  values);
    va_end(values);
    resp_error(task_out(task), slice_of(text.data, (size_t)size));
    buffer_done(&text);
    task_done(task);
}

void say_refused(struct task *task, const char *code, const char *why)
{
    refusals_add(task->session, slice_of_text(task->command->name), why);
    say_error(task, "%s %s: nothing was written", code, why);
}

void say_log_in(struct task *task)
{
    say_error(task, "NOAUTH Authentication required.");
}

// An overloaded node sends more of these than of other replies, so it avoids printf.
static void say_overloaded(struct task *task, struct slice why)
{
    static const char code[] = "TRYAGAIN ";
    struct buffer text = {0};

    buffer_reserve(&text, sizeof code + why.size);
    buffer_add(&text, code, sizeof code - 1);
    buffer_add_slice(&text, why);
    resp_error(task_out(task), buffer_slice(&text));
    buffer_done(&text);
    task_done(task);
}

static void say_denied(struct task *task, struct slice why)
{
    const struct session *session = task->session;

    if (session->all->calls->knows(session->client))
        say_error(task, "NOPERM %.*s", (int)why.size, (const char *)why.data);
    else
        say_log_in(task);
}

void say_failure(struct task *task, int err, struct slice why)
{
    int size = (int)advice_strip(why).size;
    const char *text = size ? (const char *)why.data : "";

    if (task->parent) { // its command reads task->err
        task_fail(task, err, why);
        task_done(task);
        return;
    }
    // A value of another type can expire between the steps of an HDEL or SREM.
    if ((err == ERR_KIND ? task->has_changed : task->has_written) ||
        (task->is_in_doubt && !err_outcome_unknown(err))) {
        task->fault = err;
        say_error(task,
                  "ERR INCOMPLETE '%s' may have been applied in part, because one of its steps "
                  "failed (%s); check the keys before you repeat it",
                  task->command->name, err_code(err));
        return;
    }
    if (err != ERR_KIND && err != ERR_INVALID && err != ERR_TOO_LARGE && err != ERR_DENIED)
        task->fault = err;
    switch (err) {
    case ERR_KIND:
        say_error(task, "WRONGTYPE Operation against a key holding the wrong kind of value");
        break;
    case ERR_UNAVAILABLE:
    case ERR_NOT_SERVING:
    case ERR_NO_CLUSTER:
    case ERR_SHUTDOWN:
        say_error(task, "CLUSTERDOWN %.*s", size, text);
        break;
    case ERR_DENIED:
        say_denied(task, why);
        break;
    case ERR_OVERLOADED:
        say_overloaded(task, slice_of(text, (size_t)size));
        break;
    case ERR_DISK_FULL:
        say_error(task, "OOM %.*s", size, text);
        break;
    case ERR_INVALID:
        say_error(task, "ERR %.*s", size, text);
        break;
    default:
        say_error(task, "ERR %s %.*s", err_code(err), size, text);
    }
}

struct typed_view view_of(const struct reply *reply)
{
    struct typed_view view;

    typed_view(reply->kv.versions, reply->kv.version_count, &view);
    return view;
}

struct slice view_text(const struct typed_view *view, char memory[VIEW_DIGITS])
{
    int size;

    if (view->kind != TYPED_NUMBER)
        return view->text;
    size = snprintf(memory, VIEW_DIGITS, "%lld", (long long)view->number);
    return slice_of(memory, (size_t)size);
}

void resp_view(struct resp_out out, const struct typed_view *view)
{
    if (view->kind == TYPED_NOTHING)
        resp_null(out);
    else if (view->kind == TYPED_NUMBER)
        resp_decimal(out, view->number);
    else
        resp_text(out, view->text);
}

void resp_score(struct resp_out out, struct slice text)
{
    char memory[SCORE_TEXT_MAX];
    double score;

    if (!score_parse(text, &score)) {
        resp_null(out);
        return;
    }
    text = score_format(score, memory);
    if (out.is_3)
        buffer_add_format(out.to, ",%s\r\n", memory);
    else
        resp_text(out, text);
}

void resp_value(struct resp_out out, enum group_kind kind, const struct typed_view *view)
{
    if (kind == GROUP_SORTED)
        resp_score(out, view->text);
    else
        resp_view(out, view);
}

void say_view(struct task *task, const struct typed_view *view)
{
    resp_value(task_out(task), task->kind, view);
    task_done(task);
}

// ---- arguments ----------------------------------------------------------------------------------

bool word_is(struct slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

bool task_integer(struct task *task, uint32_t at, int64_t *out)
{
    if (typed_integer(task->args[at], out))
        return true;
    say_error(task, "ERR value is not an integer or out of range");
    return false;
}

bool task_value_fits(struct task *task, struct slice value)
{
    size_t max = task->session->all->value_max;

    if (value.size < max) // one byte marks it as a string
        return true;
    say_error(task, "ERR TOO_LARGE a value of %zu bytes is over the limit of %zu bytes",
              value.size + 1, max);
    return false;
}

void task_drop_repeated(struct task *task, uint32_t first, uint32_t width)
{
    struct table seen = {0}; // hash of a name -> its group
    uint32_t kept = first;

    if (task->count <= first + width)
        return;
    for (uint32_t at = first; at < task->count; at += width) {
        uint64_t hash = hash_128(task->args[at], task->session->all->seed).low;
        struct slice *group = table_find(&seen, hash);

        if (!group || !slice_equal(*group, task->args[at])) {
            group = &task->args[kept];
            kept += width;
            table_set(&seen, hash, group);
        }
        memmove(group, &task->args[at], width * sizeof *group);
    }
    task->count = kept;
    table_done(&seen);
}

void say_syntax(struct task *task)
{
    say_error(task, "ERR syntax error");
}

// ---- subcommands --------------------------------------------------------------------------------

static void say_unknown_subcommand(struct task *task)
{
    char name[16];
    size_t size = strlen(task->command->name);
    int shown = task->args[1].size < 128 ? (int)task->args[1].size : 128;
    const char *both = arena_text(&task->arena, "%s|%.*s", task->command->name, shown,
                                  (const char *)task->args[1].data);

    refusals_add(task->session, slice_of_text(both), "it is not supported");
    for (size_t i = 0; i <= size; i++)
        name[i] = (char)toupper(task->command->name[i]);
    say_error(task, "ERR unknown subcommand '%s'. Try %s HELP.", both + size + 1, name);
}

static void say_subcommands(struct task *task, const struct subcommand *list)
{
    struct resp_out out = task_out(task);
    size_t count = 0;

    while (list[count].name)
        count++;
    resp_array(out, count + 1);
    resp_simple(out, "These subcommands are supported:");
    for (size_t i = 0; i < count; i++)
        resp_simple(out, list[i].name);
    task_done(task);
}

void task_subcommand(struct task *task, const struct subcommand *list)
{
    const struct subcommand *at = list;

    while (at->name && !word_is(task->args[1], at->name))
        at++;
    if (!at->name && word_is(task->args[1], "help"))
        say_subcommands(task, list);
    else if (!at->name)
        say_unknown_subcommand(task);
    else if (task->count < at->min || task->count > at->max)
        say_error(task, "ERR wrong number of arguments for '%s|%s' command", task->command->name,
                  at->name);
    else
        at->start(task);
}
