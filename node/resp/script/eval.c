// SPDX-License-Identifier: Apache-2.0
// EVAL, EVALSHA, their read-only forms, and SCRIPT.
#include "node/resp/script/api.h"

#include "base/check.h"
#include "node/resp/script/atomic.h"
#include "node/resp/script/bridge.h"
#include "node/resp/script/shared.h"
#include "node/resp/script/submit.h"

static void give_up(struct task *task, const char *why)
{
    say_refused(task, "ERR", why);
}

static bool text_fits(struct task *task, struct slice text)
{
    if (text.size > SCRIPT_SIZE_MAX)
        give_up(task, "the text of a script can have at most 32 KiB");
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

static bool is_declared(struct task *task, struct slice key)
{
    for (int64_t i = 0; i < task->number; i++) {
        if (slice_equal(task->args[FIRST_KEY + i], key))
            return true;
    }
    give_up(task, ATOMIC_KEYS_RULE);
    return false;
}

static bool draft_call(void *data, const struct slice *args, uint32_t count,
                       struct slice *out_reply)
{
    struct draft *draft = data;

    *out_reply = draft_run(draft, args, count);
    return !draft->has_other_key && !draft->is_void;
}

static bool evaluate(struct task *task, struct draft *draft, struct resp_out out)
{
    const struct script_host host = {draft_call,   draft,           draft->budget,
                                     &task->pages, &draft->refused, draft->seed};
    struct script script;

    check(bridge_script(task->command,
                        &(struct resp_args){.items = task->args, .count = task->count}, &script));
    return bridge_run(&script, &host, out);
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
    if (list.count > ATOMIC_KEYS_MAX || (list.count > 1 && lock_set_obstacle(task->session, list)))
        list.count = 0;
    return list;
}

static void start_here(struct task *task)
{
    atomic_start(task, &(struct atomic_job){.run = evaluate,
                                            .give_up = give_up,
                                            .approve = is_declared,
                                            .list = list_of(task)});
}

static bool submit_on(struct task *task, struct key_list list)
{
    return submit(task, &(struct submission){.kind = CODE_SCRIPT,
                                             .need = NEED_ALWAYS,
                                             .writes = task->command->flags & COMMAND_WRITES,
                                             .list = list,
                                             .declined = start_here});
}

// A run on an empty draft has shown which key the script uses.
static bool key_found(struct task *task, struct slice key)
{
    return is_declared(task, key) && !submit_on(task, (struct key_list){&key, 1});
}

// The first argument is the script's text.
static void start(struct task *task)
{
    struct key_list list = list_of(task);

    if (!submit_on(task, list))
        atomic_start(task, &(struct atomic_job){.run = evaluate,
                                                .give_up = give_up,
                                                .approve = list.count ? NULL : key_found,
                                                .list = list});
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
        say_error(task, "NOSCRIPT No matching script. Please use EVAL.");
        return;
    }
    task->args[1] = arena_copy(&task->arena, text);
    start(task);
}

void script_evalsha(struct task *task)
{
    if (keys_read(task))
        shared_fetch(task, 1, 1, start_cached);
}

// ---- SCRIPT -------------------------------------------------------------------------------------

static bool compile(struct task *task, struct draft *draft, struct resp_out out)
{
    return bridge_compile(task->args[2], draft->budget, out);
}

static void load_compiled(struct task *task)
{
    struct digest digest = digest_of(task->args[2]);

    cache_add(task->session, &digest, task->args[2]);
    shared_store(task);
}

// Compiling takes its turn on the event loop like any other run.
static void load(struct task *task)
{
    static const struct atomic_job job = {
        .run = compile, .give_up = give_up, .then = load_compiled};

    if (text_fits(task, task->args[2]))
        atomic_start(task, &job);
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
    shared_fetch(task, 2, task->count - 2, exists_answer);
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
