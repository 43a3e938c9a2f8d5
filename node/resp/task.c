// SPDX-License-Identifier: Apache-2.0
#include "node/resp/task.h"

#include "base/check.h"
#include "base/err.h"
#include "base/ledger.h"
#include "node/resp/lanes.h"
#include "node/resp/lock_sets.h"

#include <stdlib.h>

enum { SPARES_MAX = 256, ARENA_KEEP = 64 << 10, ANSWER_KEEP = 4 << 10 };

enum { STALL_MS_MAX = 30000 }; // for which a half-done command retries on an overloaded node

enum { MEMORY_WAIT_MS = 10000 }; // for which the next command to be answered waits for memory

// A request for one record counts as 1, and one that may read a whole page as PAGE_WORK.
enum { WORK_MAX = 1024, PAGE_WORK = 128 };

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
        task->arena.starts_small = true; // thousands of tasks can hold only an error text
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
    struct buffer answer;
    struct arena arena, pages;

    if (task->lanes)
        lanes_free(task);
    if (task->retries.data)
        buffer_done(&task->retries);
    all->held -= task->held;
    free(task->kept);
    if (task->owns_sets)
        lock_sets_free(task->session, task->sets);
    if (all->spares == SPARES_MAX || task->held > ARENA_KEEP) {
        task_destroy(task);
        return;
    }
    buffer_reset(&task->answer, ANSWER_KEEP);
    arena_reset(&task->arena);
    arena_reset(&task->pages);
    answer = task->answer;
    arena = task->arena;
    pages = task->pages;
    *task = (struct task){.answer = answer, .arena = arena, .pages = pages, .next = all->spare};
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
    size_t held = task->arena.total + task->pages.total + task->kept_size + task->answer.size;

    all->held += held - task->held;
    task->held = held;
    return task->held <= ARENA_KEEP || all->held <= all->held_max;
}

void task_keep_args(struct task *task)
{
    size_t size = task->count * sizeof *task->args;
    struct slice *args;
    uint8_t *at;

    if (task->kept)
        return;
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
    task->is_last_round = false;
}

static void end_round(struct task *task)
{
    const struct round *round = task->round;

    task->round = NULL;
    if (task->err)
        say_failure(task, task->err, task->why);
    else if (round->end)
        round->end(task);
    check(task->round || task->lanes || task->is_done);
}

static struct task *command_of(struct task *task)
{
    return task->parent ? task->parent : task;
}

// A quota refuses a command as a whole. The node does so at once, before the next request is made,
// unless a lone put may merely replace a value.
static void quota_mark(struct task *task, struct request *request)
{
    struct task *command = command_of(task);

    if (request->bucket.size >= sizeof "$redis.15") // the scripts have no quota
        return;
    request->is_follow_up = (task->is_admitted ? task : command)->has_asked; // a block's tags count
    request->may_overfill = command->has_stored || command->has_written;
    request->is_admitted = command->is_admitted;
    if (request->method == METHOD_PUT && (task->parent || task->parts > 1))
        request->write.prepares = &request->bucket;
    command->has_asked = task->has_asked = true;
    command->has_stored |= request->method == METHOD_PUT || request->method == METHOD_ADD;
}

static void make_one(struct task *task, uint32_t part)
{
    struct session *session = task->session;
    struct request request;

    task->open++;
    task->round->make(task, part, &request);
    quota_mark(task, &request);
    if (task->lock.mode)
        lock_use(task, &request);
    request.lock.releases |= !request.lock.id; // if it has to wait, it locks only while it runs
    if (task->sets)
        lock_sets_use(task, &request);
    session->all->calls->ask(session->client,
                             task->place << TASK_PART_BITS | task->part_base | part, &request);
}

static uint32_t retry_next(struct task *task)
{
    uint32_t part;

    task->retries.size -= sizeof part;
    memcpy(&part, task->retries.data + task->retries.size, sizeof part);
    return part;
}

// Returns false if the task must wait.
static bool make_next(struct task *task)
{
    if (task->lanes)
        return lanes_make(task);
    if (task->is_ready && !task->is_ready(task))
        return false;
    if (task->open >= TASK_WINDOW || (task->retries.size && task->session->is_paused))
        return false;
    if (task->retries.size)
        make_one(task, retry_next(task));
    else if (task->made < task->parts)
        make_one(task, task->made++);
    else if (task->open == 0)
        end_round(task);
    else
        return false;
    return true;
}

// Requests that the node answers at once never make a task wait, so a long task must yield.
static bool yields(struct task *task, uint32_t *work)
{
    if (task->lanes || task->parent || task->open || task->made == task->parts)
        return false;
    *work += task->gather || task->command->flags & COMMAND_ALL || !task->made ? PAGE_WORK : 1;
    task->session->is_due |= *work > WORK_MAX;
    return *work > WORK_MAX;
}

void task_make(struct task *task)
{
    uint32_t work = 0;

    if (task->sets && !task->parent && !task->is_done)
        lock_sets_keep(task);
    task->is_making = true;
    while (!task->is_done && !yields(task, &work) && make_next(task))
        ;
    task->is_making = false;
}

void task_fail(struct task *task, int err, struct slice why)
{
    if (!task->err) {
        task->err = err;
        task->why = arena_copy(&task->arena, why);
    }
    task->parts = task->made; // no further ones
    task->retries.size = 0;
}

// Whether it is a read of one key that holds no lock and little memory.
static bool may_wait(const struct task *task)
{
    return task->session->all->output_pause && !(task->command->flags & COMMAND_WRITES) &&
           !task->lock.mode && !task->owns_sets && !task->is_ready && task->parts == 1 &&
           task->held <= ARENA_KEEP;
}

// Of a long answer, which will have what was collected and what has come now.
static bool has_room(const struct task *task, const struct reply *reply)
{
    struct session *session = task->session;
    size_t size = task->held;

    for (uint32_t i = 0; i < reply_kv(reply)->version_count; i++)
        size += reply->kv.versions[i].value.size;
    if (task->gather && may_wait(task))
        size = task->held + reply_values_size(reply);
    if (size <= LEDGER_TINY || task->has_written || task->parent || session->is_abandoned)
        return true;
    if (size > LEDGER_SMALL)
        session->ahead = 0; // session_take looks at the output before the next command
    return session->all->calls->has_room(session->client, size);
}

// A command that may have written something waits for an overloaded node and sends the request
// again, because giving up would leave it half done.
static bool is_retried(struct task *task, uint32_t part)
{
    const struct task *command = command_of(task);
    uint64_t now_ms = task->session->all->now_ms;
    bool has_company = task->open || task->part_base || (task->parent && !task->is_making);
    bool is_begun = command->has_written || (has_company && task->is_authorized);

    if (!task->stalled_ms)
        task->stalled_ms = now_ms;
    is_begun = (is_begun && task->command->flags & COMMAND_WRITES) ||
               (task->sets && task->sets->has_written);
    if (!is_begun || task->err || now_ms > task->stalled_ms + STALL_MS_MAX)
        return false;
    buffer_add(&task->retries, &part, sizeof part);
    task->session->is_paused = true;
    return true;
}

static void again_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    task_database(task, METHOD_GET, out);
    out->key = task->asked_again;
    if (!task->awaited_bytes)
        out->lock.mode = LOCK_SHARED;
}

static void get_repeat(struct task *task, struct slice key)
{
    struct round *round = arena_alloc(&task->arena, sizeof *round);

    task->asked_again = arena_copy(&task->arena, key);
    *round = *task->round;
    round->make = again_make;
    task_ask(task, round, 1);
}

// Whether a missing record means nil or WRONGTYPE depends on the other records. A replica that
// lags cannot tell, so the read is repeated at the first owner.
static bool is_asked_again(struct task *task, const struct reply *reply)
{
    if (reply->method != METHOD_GET || task->round->wants_errors || task->parts != 1 ||
        task->lock.mode || (task->asked_again.size && !task->awaited_bytes))
        return false;
    task->awaited_bytes = 0;
    get_repeat(task, reply->kv.doubted_key);
    return true;
}

static bool is_next_to_answer(const struct task *task)
{
    return task->place == task->session->first;
}

static bool is_out_of_patience(const struct task *task)
{
    return task->stalled_ms && task->session->all->now_ms > task->stalled_ms + MEMORY_WAIT_MS;
}

// Commands resume in order, because a later answer could not be sent and would only hold memory.
static bool memory_is_ready(struct task *task)
{
    struct session *session = task->session;

    if (!is_next_to_answer(task))
        return false;
    if (!task->stalled_ms)
        task->stalled_ms = session->all->now_ms;
    if (session->is_abandoned || is_out_of_patience(task) ||
        session->all->calls->has_room(session->client, task->awaited_bytes))
        task->is_ready = NULL;
    else
        session->is_paused = true;
    return !task->is_ready;
}

// Drops the reply, and asks again when there is room. Returns false if the command must fail.
static bool waits_for_memory(struct task *task, const struct reply *reply)
{
    if (!may_wait(task) || is_out_of_patience(task))
        return false;
    if (reply->method == METHOD_GROUP && task->gather)
        task_ask(task, task->round, 1);
    else if (reply->method == METHOD_GET && reply->kv.key.size && !task->command->flags)
        get_repeat(task, reply->kv.key);
    else
        return false;
    task->awaited_bytes = task->held + reply_values_size(reply);
    task->is_ready = memory_is_ready;
    return true;
}

static void take_error(struct task *task, uint32_t part, const struct reply *reply)
{
    bool is_unknown = method_writes(reply->method) && err_outcome_unknown(reply->err);

    task->holds_lock = task->lock.mode; // the request may not have reached the lock
    command_of(task)->is_in_doubt |= is_unknown;
    if (reply->err == ERR_OVERLOADED && is_retried(task, part))
        return;
    // Only the leader reports a failed condition, and it sends the context of what it found.
    if (reply->err == ERR_PRECONDITION && !reply_kv(reply)->token.size)
        task_fail(task, ERR_NOT_SERVING, reply->text);
    else if (task->round->wants_errors && task->round->take)
        task->round->take(task, part, reply);
    else if (!task->round->wants_errors)
        task_fail(task, reply->err, reply->text);
}

void acks_note(struct session *session, uint32_t acks)
{
    if (acks && (!session->acks_min || acks < session->acks_min))
        session->acks_min = acks;
}

void task_take(struct task *task, uint32_t part, const struct reply *reply)
{
    static const char scarce[] =
        "no memory for the reply (output-max, buffers-max): read the pending replies, or try later";
    bool writes = method_writes(reply->method);

    if (task->lanes) {
        lanes_take(task, part, reply);
        return;
    }
    check(task->open > 0 && !task->is_done);
    task->open--;
    if (reply_kv(reply)->doubted_key.data && is_asked_again(task, reply))
        return;
    if (task->session->is_abandoned && !(task->command->flags & COMMAND_WRITES)) {
        task_fail(task, ERR_CLOSED, (struct slice){0});
    } else if (reply->is_over_quota) {
        task->holds_lock = task->lock.mode;
        command_of(task)->has_stored = false; // its other lanes are refused too
        task_fail(task, reply->err, reply->text);
    } else if (reply->err) {
        take_error(task, part, reply);
    } else if (!writes && !has_room(task, reply)) {
        if (waits_for_memory(task, reply))
            return;
        task_fail(task, ERR_OVERLOADED, slice_of(scarce, sizeof scarce - 1));
    } else {
        command_of(task)->has_written |= writes;
        command_of(task)->has_changed |=
            writes && (reply->method != METHOD_DELETE || reply->kv.replaced);
        if (writes)
            acks_note(task->session, reply_kv(reply)->acks);
        task->is_continued = task->lock.mode;
        task->stalled_ms = 0;
        if (task->round->take)
            task->round->take(task, part, reply);
    }
    if (task->is_done && task->answer.size > ARENA_KEEP) // it waits behind an earlier command
        (void)is_within_bounds(task);
    if (task->is_done)
        return;
    if (!is_within_bounds(task) && !command_of(task)->has_written)
        task_fail(task, ERR_OVERLOADED, slice_of(scarce, sizeof scarce - 1));
    if (!task->is_making && task->made == task->parts && task->open == 0 && !task->retries.size)
        end_round(task);
}

// ---- requests -----------------------------------------------------------------------------------

struct slice database_bucket(uint8_t database)
{
    static const char names[SESSION_DATABASES][sizeof "$redis.15"] = {
        "$redis.0",  "$redis.1",  "$redis.2",  "$redis.3", "$redis.4",  "$redis.5",
        "$redis.6",  "$redis.7",  "$redis.8",  "$redis.9", "$redis.10", "$redis.11",
        "$redis.12", "$redis.13", "$redis.14", "$redis.15"};

    return slice_of_text(database == DATABASE_SCRIPTS ? "$redis.scripts" : names[database]);
}

static bool is_global_majority(int level, uint32_t replicas)
{
    return level != LEVEL_LOCAL && level_resolve(level, replicas) > (int)replicas / 2;
}

void scope_route(const struct sessions *all, const struct scope *scope, struct request *out)
{
    out->bucket = database_bucket(scope->database);
    out->strict = true; // a fallback node has none of the key's earlier writes
    out->r = scope->r == LEVEL_LOCAL ? LEVEL_LOCAL : LEVEL_DEFAULT;
    out->w = scope->w == LEVEL_LOCAL ? LEVEL_LOCAL : LEVEL_DEFAULT;
    out->is_global = all->has_regions && is_global_majority(scope->r, all->replicas) &&
                     is_global_majority(scope->w, all->replicas);
}

void task_database(struct task *task, enum method method, struct request *out)
{
    request_init(out, method);
    scope_route(task->session->all, &task->scope, out);
    out->lock = task->lock;
    out->is_authorized = task->is_authorized;
    out->is_continued = task->is_continued || command_of(task)->has_written;
    if (method_writes(method)) {
        out->w = task->scope.w;
        out->pw = task->scope.pw;
    } else {
        out->r = task->scope.r;
        out->pr = task->scope.pr;
        out->lock.is_weak = method == METHOD_GROUP && level_is_weak(task->scope.w);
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
    out->write.value = buffer_slice(value);
}
