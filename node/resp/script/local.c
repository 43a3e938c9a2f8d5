// SPDX-License-Identifier: Apache-2.0
#include "node/resp/script/local.h"

#include "base/check.h"
#include "node/resp/script/api.h"

enum {
    REST_MS_MAX = 2000, // a longer rest means that the wall clock was set back
    WAIT_MS_MAX = 5000
};

struct local {
    struct execution execution; // first, for its callbacks
    struct task *task;
    const struct submission *submission;
    struct key_list used; // the key that has stopped the run, if any
    uint64_t waits_since_ms;
};

// ---- sharing the loop ---------------------------------------------------------------------------

static bool may_run_long(const struct sessions *all)
{
    return all->now_ms >= all->rest_until_ms || all->rest_until_ms - all->now_ms > REST_MS_MAX;
}

static bool is_late(const struct local *self)
{
    return self->waits_since_ms &&
           self->task->session->all->now_ms - self->waits_since_ms > WAIT_MS_MAX;
}

static bool is_ready(struct task *task)
{
    const struct local *self = task->state;
    struct session *session = task->session;

    if (self->waits_since_ms && !may_run_long(session->all) && !is_late(self)) {
        session->is_paused = true;
        return false;
    }
    session->is_due |= session->script_us > RUN_SHORT_US;
    return session->script_us <= RUN_SHORT_US;
}

static void run_charge(struct session *session, const struct execution *run)
{
    session->script_us += run->elapsed_us;
    if (run->may_run_long && run->elapsed_us > RUN_SHORT_US)
        session->all->rest_until_ms = session->all->now_ms + 2 * run->elapsed_us / 1000;
}

// ---- running ------------------------------------------------------------------------------------

static enum serving serve(struct execution *execution, const struct request *request,
                          struct reply *out)
{
    struct local *self = (struct local *)execution;
    struct arena *arena = &self->task->arena;
    struct slice rest;

    *out = (struct reply){.method = request->method};
    self->used = (struct key_list){arena_alloc(arena, sizeof *self->used.keys), 1};
    if (group_decode(arena_copy(arena, request->key), self->used.keys, &rest))
        self->used.count = 0;
    return SERVING_UNDECLARED;
}

static bool has_memory(struct execution *execution, size_t size)
{
    const struct session *session = ((struct local *)execution)->task->session;

    return session->all->calls->has_room(session->client, size);
}

static void run_once(struct local *self)
{
    struct session *session = self->task->session;
    const struct sessions *all = session->all;
    struct buffer code = {0};

    submission_encode(self->task, self->submission, &code);
    self->execution = (struct execution){.code = buffer_slice(&code),
                                         .now_ms = sessions_time_ms(all),
                                         .expiry_ms = all->expiry_ms,
                                         .seed = sessions_draw_seed(session->all),
                                         .value_max = all->value_max,
                                         .may_run_long = may_run_long(all),
                                         .serve = serve,
                                         .has_memory = has_memory};
    executor_run(&self->execution, all->calls->cpu_us);
    run_charge(session, &self->execution);
    buffer_done(&code);
}

static void run_when_ready(struct task *task);

static void run(struct task *task)
{
    struct local *self = task->state;

    task->is_ready = NULL;
    if (is_late(self)) {
        say_failure(task, ERR_OVERLOADED,
                    slice_of_text("this node is busy with long scripts: nothing was written"));
        return;
    }
    run_once(self);
    if (self->used.count) {
        self->submission->declined(task, self->used);
    } else if (self->execution.end == EXECUTION_POSTPONED) {
        if (!self->waits_since_ms)
            self->waits_since_ms = task->session->all->now_ms;
        run_when_ready(task);
    } else {
        submission_answer(task, self->submission, reader_of(buffer_slice(&self->execution.output)));
    }
    buffer_done(&self->execution.output);
}

static void run_when_ready(struct task *task)
{
    static const struct round round = {.end = run};

    task_ask(task, &round, 0);
    task->is_ready = is_ready;
}

void local_start(struct task *task, const struct submission *submission)
{
    struct local *self = arena_alloc(&task->arena, sizeof *self);

    check(!submission->list.count);
    *self = (struct local){.task = task, .submission = submission};
    task->state = self;
    run_when_ready(task);
}
