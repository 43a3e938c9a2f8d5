// SPDX-License-Identifier: Apache-2.0
#include "node/resp/task.h"

#include "base/check.h"
#include "base/err.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { SPARES_MAX = 256, ARENA_KEEP = 64 << 10, ANSWER_KEEP = 4 << 10 };

// ---- memory -------------------------------------------------------------------------------------

struct task *task_create(struct session *session)
{
    struct sessions *all = session->all;
    struct task *task = all->spare;

    if (task) {
        all->spare = task->next;
        all->spares--;
        task->next = NULL;
    } else {
        task = memory_new(sizeof *task);
    }
    task->session = session;
    return task;
}

static void task_destroy(struct task *task)
{
    buffer_done(&task->answer);
    arena_done(&task->arena);
    arena_done(&task->pages);
    free(task);
}

void task_free(struct task *task)
{
    struct sessions *all = task->session->all;
    struct task clean = {.next = all->spare};

    all->held -= task->held;
    free(task->kept);
    if (all->spares == SPARES_MAX || task->held > ARENA_KEEP) {
        task_destroy(task);
        return;
    }
    buffer_reset(&task->answer, ANSWER_KEEP);
    arena_reset(&task->arena);
    arena_reset(&task->pages);
    clean.answer = task->answer;
    clean.arena = task->arena;
    clean.pages = task->pages;
    *task = clean;
    all->spare = task;
    all->spares++;
}

void tasks_done(struct sessions *all)
{
    while (all->spare) {
        struct task *task = all->spare;

        all->spare = task->next;
        task_destroy(task);
    }
    all->spares = 0;
}

// Counts what the task has taken since the last time.
static bool is_within_bounds(struct task *task)
{
    struct sessions *all = task->session->all;
    size_t held = task->arena.total + task->pages.total + task->kept_size;

    all->held += held - task->held;
    task->held = held;
    return task->held <= ARENA_KEEP || all->held <= all->held_max;
}

void task_keep_args(struct task *task)
{
    size_t size = task->count * sizeof *task->args;
    struct slice *args;
    uint8_t *at;

    if (!(task->command->flags & COMMAND_KEEPS) && task->made == task->parts) {
        task->args = NULL;
        task->count = 0;
        return;
    }
    for (uint32_t i = 0; i < task->count; i++)
        size += task->args[i].size;
    task->kept = args = memory_grow(NULL, size);
    task->kept_size = size;
    at = (uint8_t *)(args + task->count);
    for (uint32_t i = 0; i < task->count; i++) {
        if (task->args[i].size)
            memcpy(at, task->args[i].data, task->args[i].size);
        args[i] = slice_of(at, task->args[i].size);
        at += args[i].size;
    }
    task->args = args;
    is_within_bounds(task); // they are counted, and stay
}

// ---- rounds -------------------------------------------------------------------------------------

void task_ask(struct task *task, const struct round *round, uint32_t parts)
{
    check(task->open == 0 && !task->is_done);
    task->round = round;
    task->parts = parts;
    task->made = 0;
    task->err = 0;
}

static void end_round(struct task *task)
{
    const struct round *round = task->round;

    task->round = NULL;
    if (task->err)
        say_failure(task, task->err, task->why);
    else if (round->end)
        round->end(task);
    check(task->round || task->is_done);
}

static void make_one(struct task *task)
{
    struct session *session = task->session;
    uint32_t part = task->made++;
    struct request request;

    task->open++;
    task->round->make(task, part, &request);
    session->all->calls->ask(session->client, task->place << TASK_PART_BITS | part, &request);
}

void task_make(struct task *task)
{
    task->is_making = true;
    while (!task->is_done) {
        if (task->made < task->parts && task->open < TASK_WINDOW)
            make_one(task);
        else if (task->made == task->parts && task->open == 0)
            end_round(task);
        else
            break;
    }
    task->is_making = false;
}

void task_fail(struct task *task, int err, struct slice why)
{
    if (!task->err) {
        task->err = err;
        task->why = arena_copy(&task->arena, why);
    }
    task->parts = task->made; // no further ones
}

// Of a long answer, which will have what was collected and what has come now.
static bool has_room(const struct task *task, const struct reply *reply)
{
    const struct session *session = task->session;
    size_t size = task->held;

    for (uint32_t i = 0; i < reply->version_count; i++)
        size += reply->versions[i].value.size;
    return size <= ARENA_KEEP || session->all->calls->has_room(session->client, size);
}

void task_take(struct task *task, uint32_t part, const struct reply *reply)
{
    static const char scarce[] = "no memory for the answer: read those that wait, or try later";

    check(task->open > 0 && !task->is_done);
    task->open--;
    if (reply->err && !task->round->wants_errors)
        task_fail(task, reply->err, reply->text);
    else if (!method_writes(reply->method) && !has_room(task, reply))
        task_fail(task, ERR_OVERLOADED, slice_of(scarce, sizeof scarce - 1));
    else if (task->round->take)
        task->round->take(task, part, reply);
    if (task->is_done)
        return;
    if (!is_within_bounds(task))
        task_fail(task, ERR_OVERLOADED, slice_of(scarce, sizeof scarce - 1));
    if (!task->is_making && task->made == task->parts && task->open == 0)
        end_round(task);
}

// ---- requests -----------------------------------------------------------------------------------

struct slice database_bucket(uint8_t database)
{
    static const char names[SESSION_DATABASES][sizeof "$redis.15"] = {
        "$redis.0",  "$redis.1",  "$redis.2",  "$redis.3", "$redis.4",  "$redis.5",
        "$redis.6",  "$redis.7",  "$redis.8",  "$redis.9", "$redis.10", "$redis.11",
        "$redis.12", "$redis.13", "$redis.14", "$redis.15"};

    return slice_of_text(names[database]);
}

void task_database(struct task *task, enum method method, struct request *out)
{
    request_init(out, method);
    out->bucket = database_bucket(task->scope.database);
    if (method_writes(method) || method == METHOD_ADD) {
        out->w = task->scope.w;
        out->pw = task->scope.pw;
    } else {
        out->r = task->scope.r;
        out->pr = task->scope.pr;
    }
}

void task_request(struct task *task, enum method method, struct slice key, struct request *out)
{
    task_record(task, method, key, (struct slice){0}, out);
}

void task_record(struct task *task, enum method method, struct slice key, struct slice rest,
                 struct request *out)
{
    struct buffer *encoded = &task->session->all->key;

    task_database(task, method, out);
    encoded->size = 0;
    group_encode(key, rest, encoded);
    out->key = buffer_slice(encoded);
}

void task_part(struct task *task, enum method method, struct slice name, struct request *out)
{
    struct buffer *encoded = &task->session->all->key;

    task_request(task, method, task->args[1], out);
    buffer_add_u8(encoded, (uint8_t)task->kind);
    buffer_add_slice(encoded, name);
    out->key = buffer_slice(encoded);
}

void task_value(struct task *task, struct slice text, struct request *out)
{
    struct buffer *value = &task->session->all->value;

    buffer_reset(value, ARENA_KEEP);
    typed_write_text(text, value);
    out->value = buffer_slice(value);
}

// ---- answers ------------------------------------------------------------------------------------

struct resp_out task_out(struct task *task)
{
    struct session *session = task->session;
    bool is_next = task->place == session->first;

    return (struct resp_out){is_next ? session->all->calls->output(session->client) : &task->answer,
                             session->is_3};
}

void task_done(struct task *task)
{
    check(!task->is_done && task->open == 0);
    task->is_done = true;
    task->session->is_blocked = false;
}

void say_ok(struct task *task)
{
    resp_simple(task_out(task), "OK");
    task_done(task);
}

void say_number(struct task *task, int64_t number)
{
    resp_number(task_out(task), number);
    task_done(task);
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
    struct buffer text = {0};
    va_list values;
    int size;

    va_start(values, format);
    size = vsnprintf(NULL, 0, format, values);
    va_end(values);
    va_start(values, format);
    vsnprintf((char *)buffer_reserve(&text, (size_t)size + 1), (size_t)size + 1, format, values);
    va_end(values);
    resp_error(task_out(task), slice_of(text.data, (size_t)size));
    buffer_done(&text);
    task_done(task);
}

void say_log_in(struct task *task)
{
    say_error(task, "NOAUTH Authentication required.");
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
    int size = (int)why.size;
    const char *text = size ? (const char *)why.data : "";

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
        say_error(task, "TRYAGAIN %.*s", size, text);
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

    typed_view(reply->versions, reply->version_count, &view);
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

void say_view(struct task *task, const struct typed_view *view)
{
    resp_view(task_out(task), view);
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

void say_syntax(struct task *task)
{
    say_error(task, "ERR syntax error");
}

// ---- subcommands --------------------------------------------------------------------------------

static void say_unknown_subcommand(struct task *task)
{
    char name[16];
    size_t size = strlen(task->command->name);

    for (size_t i = 0; i <= size; i++)
        name[i] = (char)toupper(task->command->name[i]);
    say_error(task, "ERR unknown subcommand '%.*s'. Try %s HELP.",
              task->args[1].size < 128 ? (int)task->args[1].size : 128,
              (const char *)task->args[1].data, name);
}

void task_subcommand(struct task *task, const struct subcommand *list)
{
    const struct subcommand *at = list;

    while (at->name && !word_is(task->args[1], at->name))
        at++;
    if (!at->name)
        say_unknown_subcommand(task);
    else if (task->count < at->min || task->count > at->max)
        say_error(task, "ERR wrong number of arguments for '%s|%s' command", task->command->name,
                  at->name);
    else
        at->start(task);
}
