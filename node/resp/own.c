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

    task_ask(task, &round, 1);
}

// ---- PUT, DEL -----------------------------------------------------------------------------------

// From `at` on there may be CONTEXT and what a GET has given. False: answered.
static bool read_context(struct task *task, uint32_t at)
{
    struct buffer token = {0};
    struct slice *kept;
    int err;

    if (task->count == at)
        return true;
    if (task->count != at + 2 || !word_is(task->args[at], "context")) {
        say_syntax(task);
        return false;
    }
    err = text_read_base64(task->args[at + 1], &token);
    kept = arena_alloc(&task->arena, sizeof *kept);
    *kept = arena_copy(&task->arena, buffer_slice(&token));
    buffer_done(&token);
    task->state = kept;
    if (err)
        say_error(task, "ERR the causal context was not issued by QUORATE GET");
    return !err;
}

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

    if (read_context(task, 4))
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

    if (read_context(task, 3))
        task_ask(task, &round, 1);
}

// ---- LEVEL --------------------------------------------------------------------------------------

static void own_level(struct task *task)
{
    struct scope scope = task->session->scope;
    int *const levels[] = {&scope.r, &scope.w, &scope.pr, &scope.pw};

    for (uint32_t i = 2; i < task->count; i++) {
        if (word_is(task->args[i], "default")) {
            *levels[i - 2] = LEVEL_DEFAULT;
        } else if (level_read(task->args[i], levels[i - 2])) {
            say_error(task,
                      "ERR give one, quorum, all, local, each, default or a number of replicas");
            return;
        }
    }
    task->session->scope = scope;
    say_ok(task);
}

// ---- the command --------------------------------------------------------------------------------

void own_command(struct task *task)
{
    static const struct subcommand list[] = {{"get", 3, 3, own_get},
                                             {"put", 4, 6, own_put},
                                             {"del", 3, 5, own_del},
                                             {"level", 3, 6, own_level},
                                             {NULL, 0, 0, NULL}};

    task_subcommand(task, list);
}
