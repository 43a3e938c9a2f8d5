// SPDX-License-Identifier: Apache-2.0
// WATCH leaves no state at the key's owners. The session keeps a fingerprint of the key's versions,
// and EXEC compares it with what it reads under the key's lock. The lock can fail under faults, so
// a string is also committed by compare-and-set.
//
// The client decides by what it reads between WATCH and MULTI. An ordinary read could return an
// older value than WATCH saw, at a weak level or while a write is in flight, and EXEC would not
// notice. Those reads therefore compare the fingerprint too.
#include "node/resp/script/watched.h"

#include "base/check.h"
#include "node/resp/lock.h"
#include "node/resp/script/api.h"

#include <stdlib.h>

#define ONE_KEY_ONLY "WATCH supports one key, and its block can have only commands on that key"

struct watched_key {
    atomic_run *block;
    uint64_t fingerprint;
    bool is_read;       // false: WATCH has failed, which the client may have ignored
    bool is_over_quota; // WATCH has answered OK without reading, and EXEC fails
    bool has_changed;
    bool has_second_key;
    uint8_t database;
    size_t size;
    uint8_t name[];
};

// Which keys a command names.
enum { NAMES_WATCHED = 1, NAMES_OTHER = 2 };

static unsigned keys_named(const struct session *session, const struct command *command,
                           const struct resp_args *args)
{
    const struct watched_key *watch = session->watch;
    struct key_positions keys = command_key_positions(command, args);
    unsigned named = 0;

    for (uint32_t i = keys.first; i < keys.end; i += keys.step) {
        bool is_same = session->scope.database == watch->database &&
                       slice_equal(args->items[i], slice_of(watch->name, watch->size));

        named |= is_same ? NAMES_WATCHED : NAMES_OTHER;
    }
    return named;
}

static unsigned keys_of_task(const struct task *task)
{
    return keys_named(task->session, task->command,
                      &(struct resp_args){.items = task->args, .count = task->count});
}

static void refuse(struct task *task, const char *why)
{
    say_refused(task, "NOTSUPPORTED", why);
}

// The job gets a copy of the name, because a pipelined UNWATCH can end the watch during a read.
static void job_start(struct task *task, atomic_run *run)
{
    const struct watched_key *watch = task->session->watch;
    void *name = memcpy(arena_alloc(&task->arena, watch->size + 1), watch->name, watch->size);

    task->scope.database = watch->database;
    atomic_start(task, &(struct atomic_job){.run = run,
                                            .give_up = refuse,
                                            .is_3 = task->session->is_3,
                                            .is_watched = true,
                                            .key = slice_of(name, watch->size)});
}

// ---- WATCH and UNWATCH --------------------------------------------------------------------------

void watched_key_forget(struct session *session)
{
    free(session->watch);
    session->watch = NULL;
}

// The new key replaces one whose WATCH has failed, but the next EXEC still answers nil.
// A name that is too long is not copied, because its WATCH is about to fail.
static void key_remember(struct session *session, struct slice name)
{
    size_t size = name.size > GROUP_SIZE_MAX ? 0 : name.size;
    struct watched_key *watch = memory_new(sizeof *watch + size);

    watch->has_changed = session->watch;
    watch->database = session->scope.database;
    watch->size = size;
    memcpy(watch->name, name.data, size);
    free(session->watch);
    session->watch = watch;
}

static bool run_watch(struct task *task, struct draft *draft, struct resp_out out)
{
    task->session->watch->fingerprint = draft->fingerprint;
    task->session->watch->is_read = true;
    resp_simple(out, "OK");
    return false;
}

static void watch_admit(struct task *task)
{
    struct session *session = task->session;
    const struct session_calls *calls = session->all->calls;
    const char *why;

    if (calls->quota_refusal &&
        calls->quota_refusal(session->client, database_bucket(task->scope.database), false, &why)) {
        session->watch->is_over_quota = true;
        say_ok(task);
        return;
    }
    task->is_admitted = true;
    job_start(task, run_watch);
}

// A second key or an exceeded rate quota is refused only in the block. After an error from WATCH,
// redis-py would return the connection to its pool without UNWATCH.
void watched_watch(struct task *task)
{
    struct session *session = task->session;

    if (session->multi != MULTI_NONE) {
        say_error(task, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    if (!session->watch || !(session->watch->is_read || session->watch->is_over_quota))
        key_remember(session, task->args[1]);
    session->watch->has_second_key |= keys_of_task(task) != NAMES_WATCHED;
    if (session->watch->is_read || session->watch->is_over_quota)
        say_ok(task);
    else if (task_authorize(task, task->args[1], ACCESS_READ, 0) && atomic_is_enabled(task))
        watch_admit(task);
}

void watched_unwatch(struct task *task)
{
    watched_key_forget(task->session);
    say_ok(task);
}

// ---- reads --------------------------------------------------------------------------------------

static bool run_read(struct task *task, struct draft *draft, struct resp_out out)
{
    struct watched_key *watch = task->session->watch;

    if (watch)
        watch->has_changed |= draft->fingerprint != watch->fingerprint;
    buffer_add_slice(out.to, draft_run(draft, task->args, task->count));
    return false;
}

bool watched_read_start(struct task *task)
{
    const struct watched_key *watch = task->session->watch;
    unsigned named;

    if (!watch->is_read || !task->command->first || task->command->flags & COMMAND_WRITES ||
        !draft_accepts(task->command))
        return false;
    named = keys_of_task(task);
    if (named == (NAMES_WATCHED | NAMES_OTHER) && task->scope.r != LEVEL_ALL)
        task->scope.r = task->scope.pr = LEVEL_QUORUM;
    if (named != NAMES_WATCHED)
        return false;
    task_keep_args(task);
    job_start(task, run_read);
    return true;
}

// ---- the block ----------------------------------------------------------------------------------

bool watched_block_accepts(const struct session *session, const struct command *command,
                           const struct resp_args *args)
{
    if (!session->watch->is_read || command->start == watched_unwatch)
        return true;
    return !session->watch->has_second_key && draft_accepts(command) &&
           !(keys_named(session, command, args) & NAMES_OTHER);
}

static void refuse_block(struct task *task)
{
    refuse(task, ONE_KEY_ONLY);
}

const struct command command_unwatchable = {.name = "watch", .start = refuse_block};

static bool run_block(struct task *task, struct draft *draft, struct resp_out out)
{
    const struct watched_key *watch = task->session->watch;

    if (draft->fingerprint == watch->fingerprint)
        return watch->block(task, draft, out);
    resp_null_array(out);
    return false;
}

void watched_block_start(struct task *task, atomic_run *block)
{
    struct watched_key *watch = task->session->watch;

    watch->block = block;
    if (watch->has_second_key) {
        refuse_block(task);
    } else if (watch->is_over_quota) {
        say_error(task, "TRYAGAIN WATCH exceeded the bucket's rate quota; nothing was done; retry "
                        "with backoff");
    } else if (watch->is_read && !watch->has_changed) {
        job_start(task, run_block);
    } else {
        resp_null_array(task_out(task));
        task_done(task);
    }
}
