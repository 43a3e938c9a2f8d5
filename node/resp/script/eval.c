// SPDX-License-Identifier: Apache-2.0
// EVAL, EVALSHA, their read-only forms, and SCRIPT.
#include "node/resp/script/api.h"

#include "node/resp/script/bridge.h"
#include "node/resp/script/local.h"
#include "node/resp/script/shared.h"
#include "node/resp/script/submit.h"

static bool text_fits(struct task *task, struct slice text)
{
    if (text.size > SCRIPT_SIZE_MAX)
        say_refused(task, "ERR", "the text of a script can have at most 32 KiB");
    return !task->is_done;
}

// ---- EVAL and EVALSHA ---------------------------------------------------------------------------

// Stores the number of keys in task->number. Returns false if it has answered.
static bool keys_read(struct task *task)
{
    if (!task_integer(task, 2, &task->number))
        return false;
    if (task->number < 0)
        say_error(task, "ERR Number of keys can't be negative");
    else if (task->number > task->count - FIRST_KEY)
        say_error(task, "ERR Number of keys can't be greater than number of args");
    else
        task_keep_args(task);
    return !task->is_done;
}

// Empty if the keys cannot be locked together. The script may then still use any one of them.
static struct key_list list_of(struct task *task)
{
    struct buffer keys = {0};
    struct key_list list;

    buffer_add(&keys, task->args + FIRST_KEY, (size_t)task->number * sizeof *task->args);
    list = key_list_make(task, &keys);
    if (list.count > 1)
        key_list_authorize(task, &list);
    if (list.count > SCRIPT_KEYS_MAX || !key_list_fits_program(task->session, list))
        list.count = 0;
    return list;
}

static void submit_on(struct task *task, struct key_list list)
{
    submit(task, &(struct submission){.kind = CODE_SCRIPT,
                                      .need = NEED_ALWAYS,
                                      .writes = task->command->flags & COMMAND_WRITES,
                                      .list = list});
}

static void key_found(struct task *task, struct key_list list)
{
    for (int64_t i = 0; i < task->number; i++) {
        if (slice_equal(task->args[FIRST_KEY + i], *list.keys)) {
            submit_on(task, list);
            return;
        }
    }
    say_refused(task, "ERR", SCRIPT_KEYS_RULE);
}

// The first argument is the script's text.
static void start(struct task *task)
{
    static const struct submission keyless = {.kind = CODE_SCRIPT, .declined = key_found};
    struct key_list list = list_of(task);

    if (list.count)
        submit_on(task, list);
    else
        local_start(task, &keyless);
}

void script_eval(struct task *task)
{
    if (!keys_read(task) || !text_fits(task, task->args[1]))
        return;
    (void)cache_resolve(task->session, false, &task->args[1]);
    start(task);
}

static struct slice text_of(const struct task *task, uint32_t at)
{
    struct slice text = task->args[at];

    (void)cache_resolve(task->session, true, &text);
    return text;
}

static void start_cached(struct task *task)
{
    struct slice text = text_of(task, 1);

    if (!text.data) {
        say_error(task, SCRIPT_UNKNOWN);
        return;
    }
    task->args[0] = slice_of_text(task->command->flags & COMMAND_WRITES ? "eval" : "eval_ro");
    task->args[1] = arena_copy(&task->arena, text);
    start(task);
}

void script_evalsha(struct task *task)
{
    if (keys_read(task))
        shared_fetch(task, task->args + 1, 1, start_cached);
}

struct prepared script_prepare(struct task *task)
{
    const struct slice name = task->args[0], given = task->args[1];
    const struct submission submission = {.kind = CODE_SCRIPT,
                                          .need = NEED_ALWAYS,
                                          .writes = task->command->flags & COMMAND_WRITES,
                                          .list = key_list_of_task(task)};
    struct prepared prepared = {0};
    struct script script;

    task->args[0] = slice_of_text(submission.writes ? "eval" : "eval_ro");
    task->args[1] = task->command->start == script_evalsha ? text_of(task, 1) : given;
    if (bridge_script(task->command, &(struct resp_args){.items = task->args, .count = task->count},
                      &script) &&
        script.text.data && script.text.size <= SCRIPT_SIZE_MAX &&
        submission.list.count <= SCRIPT_KEYS_MAX)
        prepared = submit_prepare(task, &submission);
    task->args[0] = name;
    task->args[1] = given;
    return prepared;
}

// ---- SCRIPT -------------------------------------------------------------------------------------

static void load_compiled(struct task *task, struct key_list list, struct reader error)
{
    (void)list;
    if (reader_left(&error)) {
        say_raw(task, reader_slice(&error, reader_left(&error)));
        return;
    }
    (void)cache_resolve(task->session, false, &task->args[2]);
    shared_store(task);
}

// Compiling takes its turn on the event loop like any other run.
static void load(struct task *task)
{
    static const struct submission compile = {.kind = CODE_COMPILE, .ran = load_compiled};

    if (text_fits(task, task->args[2]))
        local_start(task, &compile);
}

static void exists_answer(struct task *task)
{
    struct resp_out out = task_out(task);

    resp_array(out, task->count - 2);
    for (uint32_t at = 2; at < task->count; at++)
        resp_number(out, text_of(task, at).data != NULL);
    task_done(task);
}

static void exists(struct task *task)
{
    shared_fetch(task, task->args + 2, task->count - 2, exists_answer);
}

static void flush(struct task *task)
{
    if (task->count == 3 && !word_is(task->args[2], "sync") && !word_is(task->args[2], "async")) {
        say_error(task, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    cache_flush(task->session);
    shared_flush(task);
}

// No script outlasts one iteration of the event loop.
static void kill_none(struct task *task)
{
    say_error(task, "NOTBUSY No scripts in execution right now.");
}

void script_command(struct task *task)
{
    static const struct subcommand list[] = {{"exists", 3, UINT32_MAX, exists},
                                             {"flush", 2, 3, flush},
                                             {"kill", 2, 2, kill_none},
                                             {"load", 3, 3, load},
                                             {NULL, 0, 0, NULL}};

    task_keep_args(task);
    task_subcommand(task, list);
}
