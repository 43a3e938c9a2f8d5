// SPDX-License-Identifier: Apache-2.0
#include "node/resp/own.h"

#include "base/text.h"

static void request_make(struct task *task, enum method method, struct request *out)
{
    task_request(task, method, task->args[2], out);
    if (task->state) {
        out->write.has_token = true;
        out->write.token = *(const struct slice *)task->state;
    }
}

// ---- options ------------------------------------------------------------------------------------

// Each of these returns false after it has answered with an error.

static bool read_level(struct task *task, struct slice text, int *out)
{
    if (word_is(text, "default")) {
        *out = LEVEL_DEFAULT;
    } else if (level_read(text, out)) {
        say_error(task, "ERR give one, quorum, all, local, each, default or a number of replicas");
        return false;
    }
    return true;
}

static bool read_context(struct task *task, struct slice text)
{
    struct buffer token = {0};
    struct slice *kept = arena_alloc(&task->arena, sizeof *kept);
    int err = text_read_base64(text, &token);

    *kept = arena_copy(&task->arena, buffer_slice(&token));
    buffer_done(&token);
    task->state = kept;
    if (err)
        say_error(task, "ERR the causal context was not issued by QUORATE GET");
    return !err;
}

// The task has its own copy of the connection's levels, so an option affects only this command.
static bool read_option(struct task *task, uint32_t at, bool writes)
{
    struct slice name = task->args[at];
    struct scope *scope = &task->scope;

    if (at + 1 < task->count) {
        if (word_is(name, writes ? "w" : "r"))
            return read_level(task, task->args[at + 1], writes ? &scope->w : &scope->r);
        if (word_is(name, writes ? "pw" : "pr"))
            return read_level(task, task->args[at + 1], writes ? &scope->pw : &scope->pr);
        if (writes && word_is(name, "context") && !task->state)
            return read_context(task, task->args[at + 1]);
    }
    say_syntax(task);
    return false;
}

static bool read_options(struct task *task, uint32_t first, enum method method)
{
    for (uint32_t at = first; at < task->count; at += 2) {
        if (!read_option(task, at, method_writes(method)))
            return false;
    }
    return true;
}

// ---- GET ----------------------------------------------------------------------------------------

static void get_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    request_make(task, METHOD_GET, out);
}

// Texts that nobody has replaced; a counter is one value.
static uint32_t count_texts(const struct reply *reply)
{
    struct typed_view view = view_of(reply);
    uint32_t count = 0;

    if (view.kind == TYPED_NUMBER)
        return 1;
    for (uint32_t i = 0; i < reply->kv.version_count; i++)
        count += typed_is_text(reply->kv.versions[i].value);
    return count;
}

static void get_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct typed_view view = view_of(reply);
    struct resp_out out = task_out(task);
    struct buffer context = {0};

    (void)part;
    text_add_base64url(&context, reply->kv.token);
    resp_array(out, 1 + count_texts(reply));
    resp_text(out, buffer_slice(&context));
    buffer_done(&context);
    if (view.kind == TYPED_NUMBER)
        resp_view(out, &view);
    for (uint32_t i = 0; view.kind == TYPED_TEXT && i < reply->kv.version_count; i++) {
        struct slice value = reply->kv.versions[i].value;

        if (typed_is_text(value))
            resp_text(out, slice_of(value.data + 1, value.size - 1));
    }
    task_done(task);
}

static void own_get(struct task *task)
{
    static const struct round round = {.make = get_make, .take = get_take};

    if (read_options(task, 3, METHOD_GET))
        task_ask(task, &round, 1);
}

// ---- PUT, DEL -----------------------------------------------------------------------------------

static void done_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    (void)reply;
    say_ok(task);
}

static void put_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    request_make(task, METHOD_PUT, out);
    task_value(task, task->args[3], out);
}

static void own_put(struct task *task)
{
    static const struct round round = {.make = put_make, .take = done_take};

    if (read_options(task, 4, METHOD_PUT))
        task_ask(task, &round, 1);
}

static void del_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    request_make(task, METHOD_DELETE, out);
}

static void own_del(struct task *task)
{
    static const struct round round = {.make = del_make, .take = done_take};

    if (read_options(task, 3, METHOD_DELETE))
        task_ask(task, &round, 1);
}

// ---- LEVEL --------------------------------------------------------------------------------------

static void own_level(struct task *task)
{
    struct scope scope = task->session->scope;
    int *const levels[] = {&scope.r, &scope.w, &scope.pr, &scope.pw};

    for (uint32_t i = 2; i < task->count; i++) {
        if (!read_level(task, task->args[i], levels[i - 2]))
            return;
    }
    task->session->scope = scope;
    say_ok(task);
}

// ---- the command --------------------------------------------------------------------------------

static void own_help(struct task *task)
{
    static const char *const lines[] = {
        "QUORATE <subcommand> [<arg> ...]. Subcommands are:",
        "GET <key> [R <level>] [PR <level>]",
        "    Return the causal context of a string, followed by all of its siblings.",
        "PUT <key> <value> [CONTEXT <context>] [W <level>] [PW <level>]",
        "    Write a string. With a context, replace only the values that GET returned with it.",
        "DEL <key> [CONTEXT <context>] [W <level>] [PW <level>]",
        "    Delete a string, or only the values that the context covers.",
        "LEVEL <r> [<w> [<pr> [<pw>]]]",
        "    Set the levels of this connection only. With a pool, send it from the connect hook.",
        "A level is one, quorum, all, local, each (writes only), default or a number of replicas.",
        "R and W count all replicas that answer. PR and PW count only the key's owners."};
    const size_t count = sizeof lines / sizeof *lines;
    struct resp_out out = task_out(task);

    resp_array(out, count);
    for (size_t i = 0; i < count; i++)
        resp_simple(out, lines[i]);
    task_done(task);
}

void own_command(struct task *task)
{
    static const struct subcommand list[] = {
        {"get", 3, 7, own_get},     {"put", 4, 10, own_put},           {"del", 3, 9, own_del},
        {"level", 3, 6, own_level}, {"help", 2, UINT32_MAX, own_help}, {NULL, 0, 0, NULL}};

    task_subcommand(task, list);
}
