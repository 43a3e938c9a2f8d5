// SPDX-License-Identifier: Apache-2.0
// A MULTI block on one key runs like a script whose text is the list of queued commands.
#include "node/resp/script/api.h"

#include "base/check.h"
#include "node/resp/script/watched.h"

// Reads the queued command at `*at` and moves past it. False: there are no more.
static bool next_command(const struct session *session, size_t *at, struct resp_args *out)
{
    struct resp_scan scan = {.bulk_max = SIZE_MAX, .size_max = SIZE_MAX};
    struct slice rest = slice_of(session->queued.data + *at, session->queued.size - *at);

    if (rest.size == 0)
        return false;
    check(resp_command_read(&scan, rest, out, &rest.size) == 0);
    *at += rest.size;
    return true;
}

// Compares the command's keys with `key`, which is a copy of the first one that the block names.
static bool fits(const struct resp_args *args, struct buffer *key)
{
    const struct command *command = command_for(args);
    struct key_positions keys = command_key_positions(command, args);

    if (!draft_accepts(command))
        return false;
    for (uint32_t i = keys.first; i < keys.end; i += keys.step) {
        if (!key->data) {
            (void)buffer_reserve(key, 1);
            buffer_add_slice(key, args->items[i]);
        }
        if (!slice_equal(buffer_slice(key), args->items[i]))
            return false;
    }
    return true;
}

bool block_is_atomic(struct session *session)
{
    struct resp_args args = {0};
    struct buffer key = {0};
    bool is_atomic = session->queued_count > 1 && session->all->calls->is_upgraded(session->client);

    for (size_t at = 0; is_atomic && next_command(session, &at, &args);)
        is_atomic = fits(&args, &key);
    is_atomic = is_atomic && key.data;
    resp_args_done(&args);
    buffer_done(&key);
    return is_atomic;
}

// A write is taken to store data unless it is listed here, so a new command cannot evade the quota.
static bool may_store(const struct command *command, const struct resp_args *args)
{
    static const char *const exempt[] = {
        "del",       "expire", "expireat",       "flushall",        "flushdb",
        "getdel",    "getex",  "hdel",           "persist",         "pexpire",
        "pexpireat", "spop",   "srem",           "unlink",          "zpopmax",
        "zpopmin",   "zrem",   "zremrangebylex", "zremrangebyrank", "zremrangebyscore"};

    for (size_t i = 0; i < sizeof exempt / sizeof *exempt; i++) {
        if (strcmp(command->name, exempt[i]) == 0)
            return false;
    }
    if (strcmp(command->name, "quorate") == 0)
        return word_is(args->items[1], "put");
    return command->flags & COMMAND_WRITES;
}

// Bit sets of the databases that a block uses, and of those in which it may store data.
struct databases {
    unsigned used, stored;
};

static struct databases databases_of(const struct session *session)
{
    unsigned selected = 1u << session->scope.database;
    struct databases found = {0};
    struct resp_args args = {0};

    for (size_t at = 0; next_command(session, &at, &args);) {
        const struct command *command = command_for(&args);
        int64_t number;

        if (strcmp(command->name, "select") == 0 && typed_integer(args.items[1], &number) &&
            number >= 0 && number < SESSION_DATABASES) {
            selected = 1u << number;
        } else if (strcmp(command->name, "flushall") == 0) {
            found.used = ~0u;
        } else if (command_key_positions(command, &args).first || command->flags & COMMAND_ALL) {
            found.used |= selected;
            found.stored |= may_store(command, &args) ? selected : 0;
        }
    }
    resp_args_done(&args);
    return found;
}

void block_admit(struct task *task)
{
    struct session *session = task->session;
    const struct session_calls *calls = session->all->calls;
    struct databases databases = databases_of(session);

    for (uint8_t i = 0; calls->quota_refusal && i < SESSION_DATABASES; i++) {
        const char *why;
        int err;

        if (!(databases.used >> i & 1))
            continue;
        err = calls->quota_refusal(session->client, database_bucket(i), databases.stored >> i & 1,
                                   &why);
        // A block that proved too large to be atomic has passed the rate quota already.
        if (err && !(err == ERR_OVERLOADED && task->has_asked)) {
            session->queued_at = session->queued.size;
            say_failure(task, err, slice_of_text(why));
            return;
        }
    }
    session->queued_at = 0;
    resp_array(task_out(task), session->queued_count);
    task_done(task);
}

// As in Redis, a command that fails does not stop the others.
static bool run(struct task *task, struct draft *draft, struct resp_out out)
{
    struct resp_args args = {0};

    resp_array(out, task->session->queued_count);
    for (size_t at = 0; !draft->budget->is_spent && next_command(task->session, &at, &args);) {
        buffer_add_slice(out.to, draft_run(draft, args.items, args.count));
        if (draft->wants_whole) // the run is void
            break;
    }
    resp_args_done(&args);
    return true;
}

static void run_one_by_one(struct task *task, const char *why)
{
    (void)why;
    block_admit(task);
}

static void start(struct task *task)
{
    struct session *session = task->session;
    const struct atomic_job job = {.run = run, .give_up = run_one_by_one, .is_3 = session->is_3};

    session->queued_at = session->queued.size;
    if (session->watch)
        watched_block_start(task, run);
    else
        atomic_start(task, &job);
}

const struct command command_block = {.name = "exec", .flags = COMMAND_WRITES, .start = start};
