// SPDX-License-Identifier: Apache-2.0
#include "node/resp/script/submit.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/sorted/score.h"
#include "node/resp/script/api.h"
#include "node/resp/script/atomic.h"
#include "node/resp/sorted/api.h"

enum { POSTPONED_MS_MAX = 5000 };
enum { SMALL_BYTES = 64 << 10 }; // of a result that needs no share of the memory budget

enum progress { PROGRESS_SENT, PROGRESS_DECLINED, PROGRESS_POSTPONED };

struct submitted {
    struct submission submission;
    struct slice program;
    enum progress progress;
    uint64_t since_ms;
};

// ---- the program --------------------------------------------------------------------------------

static void code_encode(const struct task *task, const struct submission *submission,
                        struct buffer *out)
{
    const struct session *session = task->session;

    buffer_add_u8(out, (uint8_t)submission->kind);
    buffer_add_u8(out, session->is_3);
    buffer_add_u8(out, task->scope.database);
    buffer_add_varint(out, submission->watched.count);
    for (uint32_t i = 0; i < submission->watched.count; i++) {
        code_add_sized(submission->watched.keys[i], out);
        buffer_add_u64(out, submission->fingerprints[i]);
    }
    if (submission->kind == CODE_BLOCK) {
        buffer_add_varint(out, session->queued_count);
        buffer_add_slice(out, submission->commands);
    } else {
        code_add_command(task->args, task->count, out);
    }
}

static bool is_over_quota(const struct task *task)
{
    const struct session *session = task->session;
    const char *why;

    return !task->is_admitted && session->all->calls->quota_refusal &&
           session->all->calls->quota_refusal(
               session->client, database_bucket(task->scope.database), true, &why) == ERR_DISK_FULL;
}

// Empty if the program is too large.
static struct slice program_make(struct task *task, const struct submission *submission)
{
    const struct session *session = task->session;
    const struct program program = {.groups = key_list_hashes(task, submission->list),
                                    .need = submission->need,
                                    .is_over_quota = submission->writes && is_over_quota(task),
                                    .user = session->all->calls->user(session->client)};
    struct buffer bytes = {0};
    struct slice copy = {0};

    program_encode(&program, &bytes);
    code_encode(task, submission, &bytes);
    if (bytes.size <= PROGRAM_SIZE_MAX)
        copy = arena_copy(&task->pages, buffer_slice(&bytes));
    buffer_done(&bytes);
    return copy;
}

// The leader checks the permissions of each command, and whether it stores a value.
static void request_make(struct task *task, uint32_t part, struct request *out)
{
    const struct submitted *self = task->state;
    bool writes = self->submission.writes;

    (void)part;
    task_request(task, writes ? METHOD_PUT : METHOD_GET, self->submission.list.keys[0], out);
    out->r = task->scope.r;
    out->pr = task->scope.pr;
    out->write.value = self->program;
    out->write.is_program = out->is_authorized = true;
    out->write.condition = writes ? CONDITION_ANY : CONDITION_NONE;
    out->latest = !writes;
    task->has_stored = true;
}

// ---- the result ---------------------------------------------------------------------------------

// Only this node knows the client, so it repeats the leader's check for its audit log.
static void denial_audit(struct task *task, struct reader *output)
{
    const struct session *session = task->session;
    uint8_t method = reader_u8(output);
    struct slice key = code_read_sized(output);
    struct request request;
    const char *why;

    if (!key.size || method >= METHOD_COUNT)
        return;
    task_database(task, (enum method)method, &request);
    request.key = key;
    (void)session->all->calls->refusal(session->client, &request, &why);
}

static void output_answer(struct task *task, struct reader output)
{
    const struct session *session = task->session;
    enum verdict verdict = (enum verdict)reader_u8(&output);
    struct slice refused;

    denial_audit(task, &output);
    refused = code_read_sized(&output);
    if (verdict == VERDICT_UNDECLARED_KEY) {
        say_refused(task, "ERR", ATOMIC_KEYS_RULE);
    } else if (verdict == VERDICT_TOO_LONG) {
        say_refused(task, "ERR", ATOMIC_TIME_RULE);
    } else if (verdict == VERDICT_NO_MEMORY) {
        say_failure(
            task, ERR_OVERLOADED,
            slice_of_text("the key's leader has no memory to run it now: nothing was written"));
    } else if (!task->has_written && reader_left(&output) > SMALL_BYTES && !session->is_abandoned &&
               !session->all->calls->has_room(session->client, reader_left(&output))) {
        say_failure(task, ERR_OVERLOADED,
                    slice_of_text("no memory for the result: nothing was written"));
    } else {
        if (refused.size)
            refusals_add(task->session, refused, "scripts cannot call it");
        buffer_add_slice(task_out(task).to, reader_slice(&output, reader_left(&output)));
        if (task->has_written)
            acks_note(task->session, task->session->all->replicas / 2 + 1);
        task_done(task);
    }
}

static void reply_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct submitted *self = task->state;
    struct program_result result = {0};
    bool has_result = program_result_of(reply, &result);

    (void)part;
    check(self->progress == PROGRESS_SENT);
    task->has_written = task->has_changed = task->has_stored = result.has_written;
    if (!has_result)
        self->progress = PROGRESS_DECLINED;
    else if (!result.output.size)
        self->progress = PROGRESS_POSTPONED;
    else
        output_answer(task, reader_of(result.output));
}

static bool has_paused(struct task *task)
{
    return !task->session->is_paused;
}

static void round_end(struct task *task);

static const struct round program_round = {
    .make = request_make, .take = reply_take, .end = round_end};

static void round_end(struct task *task)
{
    struct submitted *self = task->state;

    check(self->progress != PROGRESS_SENT);
    task->is_ready = NULL;
    if (self->progress == PROGRESS_DECLINED) {
        task->state = NULL;
        self->submission.declined(task);
    } else if (task->session->is_abandoned ||
               task->session->all->now_ms - self->since_ms > POSTPONED_MS_MAX) {
        say_failure(
            task, ERR_OVERLOADED,
            slice_of_text(
                "the key's leader is busy with long scripts or a repair: nothing was written"));
    } else {
        self->progress = PROGRESS_SENT;
        task->session->is_paused = true;
        task->is_ready = has_paused;
        task_ask(task, &program_round, 1);
    }
}

bool submit(struct task *task, const struct submission *submission)
{
    struct submitted self = {*submission, .since_ms = task->session->all->now_ms};
    struct key_list *list = &self.submission.list;

    if (!task->session->all->has_programs || !list->count)
        return false;
    list->keys = memcpy(arena_alloc(&task->arena, list->count * sizeof *list->keys), list->keys,
                        list->count * sizeof *list->keys);
    key_list_authorize(task, list);
    if (list->count)
        self.program = program_make(task, &self.submission);
    if (!self.program.size)
        return false;
    task->state = memcpy(arena_alloc(&task->arena, sizeof self), &self, sizeof self);
    task_ask(task, &program_round, 1);
    return true;
}

static bool is_plain(const struct task *task)
{
    const struct session *session = task->session;
    const struct session_calls *calls = session->all->calls;
    double score;

    if (task->command->flags & COMMAND_ADDS)
        return !calls->may_be_strict ||
               !calls->may_be_strict(session->client, database_bucket(task->scope.database));
    return task->command->start == sorted_zadd && score_parse(task->args[2], &score); // no options
}

static enum program_need need_of(const struct command *command)
{
    if (command->flags & COMMAND_ADDS)
        return NEED_IF_STRICT;
    return command->start == sorted_zincrby ? NEED_ALWAYS : NEED_AT_QUORUM;
}

bool submit_command(struct task *task)
{
    if (!task->session->all->has_programs || is_plain(task))
        return false;
    task_keep_args(task);
    return submit(task, &(struct submission){.kind = CODE_COMMAND,
                                             .need = need_of(task->command),
                                             .writes = true,
                                             .list = {&task->args[1], 1},
                                             .declined = task->command->start});
}
