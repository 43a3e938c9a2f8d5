// SPDX-License-Identifier: Apache-2.0
// A MULTI block on one key or hash tag runs at the leader as a program (submit.h).
//
// Commands such as SELECT or CLIENT need the connection and use no key, so they stay out of the
// program. After its commit, the session runs them and puts the leader's replies between theirs.
#include "node/resp/script/block.h"

#include "base/check.h"
#include "node/resp/locked/api.h"
#include "node/resp/script/api.h"
#include "node/resp/script/bridge.h"
#include "node/resp/script/shared.h"
#include "node/resp/script/watched.h"

// ---- what a block contains ----------------------------------------------------------------------

size_t block_parse(struct slice bytes, struct resp_args *out)
{
    struct resp_scan scan = {.bulk_max = SIZE_MAX, .size_max = SIZE_MAX};
    size_t size;

    check(resp_command_read(&scan, bytes, out, &size) == 0);
    return size;
}

bool block_next(const struct session *session, size_t *at, struct resp_args *out)
{
    if (*at == session->queued.size)
        return false;
    *at += block_parse(slice_of(session->queued.data + *at, session->queued.size - *at), out);
    return true;
}

bool block_selects(const struct command *command, const struct resp_args *args, uint8_t *out)
{
    int64_t number;

    if (strcmp(command->name, "select") != 0 || !typed_integer(args->items[1], &number) ||
        number < 0 || number >= SESSION_DATABASES)
        return false;
    *out = (uint8_t)number;
    return true;
}

static bool own_has_key(const struct resp_args *args)
{
    return word_is(args->items[1], "get") || word_is(args->items[1], "put") ||
           word_is(args->items[1], "del");
}

struct block_survey block_survey(struct task *task)
{
    const struct session *session = task->session;
    struct block_survey survey = {.fits_program = true,
                                  .is_like_script = session->queued_count > 1};
    uint8_t database = session->scope.database;
    struct resp_args args = {0};
    struct buffer keys = {0};

    for (size_t at = 0; block_next(session, &at, &args);) {
        const struct command *command = command_for(&args);
        bool uses_all = command->flags & COMMAND_ALL && strcmp(command->name, "wait") != 0;
        bool is_own = strcmp(command->name, "quorate") == 0;
        // The others can change the user or the consistency levels.
        bool is_unfit =
            uses_all || command->flags & COMMAND_OPEN || (is_own && !own_has_key(&args));
        size_t before = keys.size;

        keys_collect(task, &args, &keys);
        survey.database = before ? survey.database : database;
        survey.accesses += uses_all || keys.size > before;
        survey.writes |= command->flags & COMMAND_WRITES;
        survey.fits_program &=
            !is_unfit && !is_own && (keys.size == before || database == survey.database);
        survey.is_like_script &= command_is_scriptable(command);
        (void)block_selects(command, &args, &database);
        if (is_unfit && !survey.obstacle)
            survey.obstacle = command->name;
    }
    resp_args_done(&args);
    survey.list = key_list_make(task, &keys);
    survey.is_like_script &= survey.list.count == 1;
    return survey;
}

// An EVAL with invalid arguments only gets an error, which is left to the session.
static bool is_for_leader(const struct command *command, const struct resp_args *args)
{
    struct script script;

    if (bridge_script(command, args, &script))
        return script.text.size <= SCRIPT_SIZE_MAX;
    return command->name && (command_is_scriptable(command) || command->start == watched_unwatch);
}

// ---- after a program that has only a part of the commands ---------------------------------------

static void results_keep(struct task *task, struct key_list list, struct reader answer)
{
    struct session *session = task->session;

    (void)list;
    check(!session->results.size && !session->watch);
    buffer_add_slice(&session->results, reader_slice(&answer, reader_left(&answer)));
    session->all->held += session->results.size;
    session->queued_at = 0;
    resp_array(task_out(task), session->queued_count);
    task_done(task);
}

static void result_say(struct task *task)
{
    struct session *session = task->session;
    struct reader results = reader_of(buffer_slice(&session->results));

    (void)reader_slice(&results, session->results_at);
    say_raw(task, code_read_sized(&results));
    session->results_at = session->results.size - reader_left(&results);
}

const struct command *block_command(const struct session *session, const struct command *queued)
{
    static const struct command result = {.name = "", .start = result_say};

    return session->results.size && is_for_leader(queued, &session->all->args) ? &result : queued;
}

// ---- the program --------------------------------------------------------------------------------

bool block_resolve(const struct session *session, struct resp_args *args)
{
    const struct command *command = command_for(args);
    struct slice *items = args->items, text = items[args->count > 1];

    if (command->start == script_command && args->count == 3 && word_is(text, "load")) {
        (void)cache_resolve(session, false, &items[2]);
    } else if (command->flags & COMMAND_COUNTS_KEYS &&
               cache_resolve(session, command->start == script_evalsha, &text)) {
        items[0] = slice_of_text(command->flags & COMMAND_WRITES ? "eval" : "eval_ro");
        items[1] = text;
    }
    return is_for_leader(command, args);
}

static void program_submit(struct task *task)
{
    struct submission *submission = task->state;
    struct resp_args args = {0};
    struct buffer code = {0};

    for (size_t at = 0;
         code.size <= submission_size_max(submission) && block_next(task->session, &at, &args);) {
        if (block_resolve(task->session, &args)) {
            code_add_command(args.items, args.count, &code);
        } else {
            submission->kind = CODE_PARTS;
            submission->ran = results_keep;
        }
    }
    submission->commands = buffer_slice(&code);
    submit(task, submission);
    resp_args_done(&args);
    buffer_done(&code);
}

static void scripts_fetch(struct task *task, void (*then)(struct task *task))
{
    struct resp_args args = {0};
    struct buffer digests = {0};
    struct key_list distinct;

    for (size_t at = 0; block_next(task->session, &at, &args);) {
        if (args.count > 2 && args.items[1].size == DIGEST_SIZE &&
            command_for(&args)->start == script_evalsha) {
            struct slice digest = arena_copy(&task->arena, args.items[1]);

            buffer_add(&digests, &digest, sizeof digest);
        }
    }
    resp_args_done(&args);
    distinct = key_list_make(task, &digests);
    shared_fetch(task, distinct.keys, distinct.count, then);
}

// Scripts may have to be fetched, and some commands need the connection. Such blocks run alone.
struct prepared block_prepare(struct task *task)
{
    enum { CODE_SIZE_MAX = 256 << 10 };
    const struct block_survey survey = block_survey(task);
    bool fits = survey.fits_program && key_list_fits_program(task->session, survey.list);
    struct prepared prepared = {0};
    struct resp_args args = {0};
    struct buffer code = {0};

    for (size_t at = 0; fits && block_next(task->session, &at, &args);) {
        const struct command *command = command_for(&args);

        fits = block_resolve(task->session, &args);
        code_add_command(args.items, args.count, &code);
        fits = fits && code.size <= CODE_SIZE_MAX &&
               (command->start != script_evalsha || command_for(&args) != command);
    }
    if (fits)
        prepared = submit_prepare(
            task, &(struct submission){.kind = CODE_BLOCK,
                                       .commands = buffer_slice(&code),
                                       .need = survey.is_like_script ? NEED_ALWAYS : NEED_AT_QUORUM,
                                       .writes = survey.writes,
                                       .list = survey.list});
    resp_args_done(&args);
    buffer_done(&code);
    return prepared;
}

// A block that is watched or like a script needs a majority at every level.
static void start(struct task *task)
{
    struct session *session = task->session;
    struct block_survey survey = block_survey(task);
    struct submission *submission = arena_alloc(&task->arena, sizeof *submission);

    *submission = (struct submission){
        .kind = CODE_BLOCK,
        .need = session->watch || survey.is_like_script ? NEED_ALWAYS : NEED_AT_QUORUM,
        .writes = survey.writes,
        .list = survey.list,
        .declined = session->watch ? NULL : locked_block_declined};
    session->queued_at = session->queued.size;
    if (survey.fits_program && survey.list.count)
        task->scope.database = survey.database;
    if (session->is_abandoned) // its client may have sent it again by now
        say_failure(task, ERR_CLOSED, (struct slice){0});
    else if (session->watch)
        watched_block_admit(task, submission);
    if (task->is_done)
        return;
    task->state = submission;
    if (session->watch || (survey.fits_program && key_list_fits_program(session, submission->list)))
        scripts_fetch(task, program_submit);
    else
        scripts_fetch(task, locked_block_start);
}

const struct command command_block = {.name = "exec", .flags = COMMAND_WRITES, .start = start};
