// SPDX-License-Identifier: Apache-2.0
// A MULTI block on one key or hash tag runs at the leader as a program (submit.h). If it cannot, it
// runs here in one of three ways:
//
//     on drafts, like a script        it has one key, or follows WATCH
//     one by one under a lock set     its keys have one hash tag
//     one by one                      otherwise
//
// Under a lock set, each command keeps its consistency levels and its cost, so the block needs no
// majority and has no size limit. A fault ends it, and the client gets one error for the block.
#include "node/resp/script/api.h"

#include "base/check.h"
#include "node/resp/script/cache.h"
#include "node/resp/script/submit.h"
#include "node/resp/script/watched.h"

#include <stdlib.h>

enum { HELD_REPLIES_MAX = 64 << 10 }; // bytes; a longer answer is sent as it grows

struct locked_block {
    struct lock_set *set;
    struct buffer replies;
    uint32_t left; // tasks that have not answered, including that of EXEC
    bool has_sent;
};

// ---- what a block contains ----------------------------------------------------------------------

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

struct survey {
    struct key_list list;
    uint32_t accesses;    // commands that use the database
    const char *obstacle; // to a lock set, among the commands
    bool writes;
    bool fits_draft;
};

static struct survey survey_of(struct task *task)
{
    struct survey survey = {.fits_draft = true};
    struct resp_args args = {0};
    struct buffer keys = {0};

    for (size_t at = 0; next_command(task->session, &at, &args);) {
        const struct command *command = command_for(&args);
        bool uses_all = command->flags & COMMAND_ALL && strcmp(command->name, "wait") != 0;
        size_t before = keys.size;

        keys_collect(task, &args, &keys);
        survey.accesses += uses_all || keys.size > before;
        survey.writes |= command->flags & COMMAND_WRITES;
        survey.fits_draft &= draft_accepts(command);
        // The others can change the user, the database or the node that holds the locks.
        if (!survey.obstacle &&
            (uses_all || command->flags & COMMAND_OPEN || strcmp(command->name, "select") == 0 ||
             strcmp(command->name, "quorate") == 0))
            survey.obstacle = arena_text(&task->arena, "it contains '%s'", command->name);
    }
    resp_args_done(&args);
    survey.list = key_list_make(task, &keys);
    return survey;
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

// ---- one by one ---------------------------------------------------------------------------------

// No quota refuses a command of an admitted block. Returns false if it has answered.
static bool admit(struct task *task)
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
            say_failure(task, err, slice_of_text(why));
            return false;
        }
    }
    task->is_admitted = true;
    return true;
}

// Leaves the commands to the session, along with the task's lock set if it has one.
static void hand_over(struct task *task)
{
    struct session *session = task->session;

    if (task->set && session->is_abandoned) { // its client may have sent it again by now
        say_failure(task, ERR_CLOSED, (struct slice){0});
        return;
    }
    if (task->set) {
        session->block = memory_new(sizeof *session->block);
        *session->block =
            (struct locked_block){.set = task->set, .left = session->queued_count + 1};
        task->owns_set = false;
    }
    session->queued_at = 0;
    resp_array(task_out(task), session->queued_count);
    task_done(task);
}

static void run_one_by_one(struct task *task, struct survey survey)
{
    struct key_list *list = &survey.list;
    bool has_steps = survey.accesses > 1 || list->count > 1;
    const char *why = survey.obstacle;

    if (!admit(task))
        return;
    // A lone read needs a lock only to stay out of the blocks on its hash tag.
    if (!has_steps &&
        (survey.writes || (list->count && group_tag(*list->keys).size == list->keys->size)))
        list->count = 0;
    if (!why && list->count)
        why = lock_set_obstacle(task->session, *list);
    if (!why)
        key_list_authorize(task, list);
    if (!why && list->count)
        task_lock_set(task, *list, survey.writes ? LOCK_EXCLUSIVE : LOCK_SHARED, false, hand_over);
    else if (!why || !has_steps || task_forgo_isolation(task, why))
        hand_over(task);
}

void block_enter(struct task *task)
{
    task->set = task->session->block->set;
    task_keep_args(task); // for a retry on an overloaded node
}

// Once a part of the array has been sent, the remaining commands need a reply each.
static void block_fail(struct locked_block *block, struct task *task)
{
    struct slice error = buffer_slice(&task->answer);
    uint32_t count = task->session->queued_count;

    if (block->set->has_written)
        error = slice_of_text(arena_text(
            &task->arena,
            "-ERR INCOMPLETE 'exec' may have been applied in part: its command %u of %u ('%s') "
            "failed (%s), and no later one has run\r\n",
            count - block->left + 1, count, task->command->name, err_code(task->fault)));
    if (!block->has_sent) {
        block->replies.size = 0;
        block->left = 1;
    }
    for (; block->left; block->left--) {
        buffer_add_slice(&block->replies, error);
        error = slice_of_text("-ERR not run\r\n");
    }
    task->session->queued_at = task->session->queued.size;
}

void block_collect(struct task *task)
{
    struct session *session = task->session;
    struct locked_block *block = session->block;

    block->set->has_written |= task->has_written || task->is_in_doubt;
    // Reads are cancelled when the client has gone, but its writes are finished.
    if (task->fault && (!session->is_abandoned || task->command->flags & COMMAND_WRITES)) {
        block_fail(block, task);
    } else {
        buffer_add_slice(&block->replies, buffer_slice(&task->answer));
        block->left -= 1;
    }
    if (block->left && block->replies.size <= HELD_REPLIES_MAX)
        return;
    if (!session->is_abandoned)
        buffer_add_slice(session->all->calls->output(session->client),
                         buffer_slice(&block->replies));
    buffer_done(&block->replies);
    block->has_sent = true;
    if (block->left)
        return;
    lock_set_release(session, block->set);
    block_free(session);
}

void block_free(struct session *session)
{
    if (!session->block)
        return;
    free(session->block->set);
    buffer_done(&session->block->replies);
    free(session->block);
    session->block = NULL;
}

// ---- on drafts ----------------------------------------------------------------------------------

// As in Redis, a command that fails does not stop the others.
static bool run(struct task *task, struct draft *draft, struct resp_out out)
{
    struct resp_args args = {0};

    resp_array(out, task->session->queued_count);
    for (size_t at = 0; !draft->budget->is_spent && next_command(task->session, &at, &args);) {
        buffer_add_slice(out.to, draft_run(draft, args.items, args.count));
        if (draft->is_void)
            break;
    }
    resp_args_done(&args);
    return true;
}

static void give_up(struct task *task, const char *why)
{
    (void)why;
    task_unlock(task);
    run_one_by_one(task, survey_of(task));
}

static bool runs_on_draft(const struct session *session, const struct survey *survey)
{
    return survey->list.count == 1 && survey->fits_draft && session->queued_count > 1;
}

static void start_here(struct task *task)
{
    struct session *session = task->session;
    const struct atomic_job job = {.run = run, .give_up = give_up, .is_3 = session->is_3};
    struct survey survey = survey_of(task);

    if (session->watch)
        watched_block_start(task, survey.list, run);
    else if (runs_on_draft(session, &survey))
        atomic_start(task, &job);
    else
        run_one_by_one(task, survey);
}

// ---- at the leader ------------------------------------------------------------------------------

// Returns false if one of the commands cannot run in a program.
static bool commands_encode(const struct session *session, struct buffer *out)
{
    struct resp_args args = {0};
    bool fits = true;

    for (size_t at = 0; fits && next_command(session, &at, &args);) {
        const struct command *command = command_for(&args);

        if (command->flags & COMMAND_COUNTS_KEYS)
            fits = cache_resolve(session, command->start == script_evalsha, &args.items[1]);
        else
            fits = draft_accepts(command) || command->start == watched_unwatch;
        code_add_command(args.items, args.count, out);
        fits &= out->size <= PROGRAM_SIZE_MAX;
    }
    resp_args_done(&args);
    return fits;
}

// A block that would run on a draft needs a majority there too.
static bool describe(struct task *task, struct submission *out)
{
    const struct session *session = task->session;
    struct survey survey = survey_of(task);

    *out = (struct submission){.kind = CODE_BLOCK,
                               .need = session->watch || runs_on_draft(session, &survey)
                                           ? NEED_ALWAYS
                                           : NEED_WITH_MAJORITY,
                               .writes = survey.writes,
                               .list = survey.list,
                               .declined = start_here};
    if (session->watch)
        return watched_block_describe(task, out);
    return survey.list.count == 1 ||
           (survey.list.count && !lock_set_obstacle(session, survey.list));
}

static void start(struct task *task)
{
    struct session *session = task->session;
    struct submission submission;
    struct buffer code = {0};
    bool fits = session->all->has_programs && describe(task, &submission) &&
                commands_encode(session, &code);

    session->queued_at = session->queued.size;
    submission.commands = buffer_slice(&code);
    if (!fits || !submit(task, &submission))
        start_here(task);
    buffer_done(&code);
}

const struct command command_block = {.name = "exec", .flags = COMMAND_WRITES, .start = start};
