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

bool local_may_run_long(const struct sessions *all)
{
    return all->now_ms >= all->rest_until_ms || all->rest_until_ms - all->now_ms > REST_MS_MAX;
}

bool local_is_ready(struct session *session, uint64_t since_ms)
{
    if (since_ms && !local_may_run_long(session->all) &&
        session->all->now_ms - since_ms <= WAIT_MS_MAX) {
        session->is_paused = true;
        return false;
    }
    session->is_due |= session->script_us > RUN_SHORT_US;
    return session->script_us <= RUN_SHORT_US;
}

bool local_wait_end(struct task *task, uint64_t since_ms)
{
    task->is_ready = NULL;
    if (since_ms && task->session->all->now_ms - since_ms > WAIT_MS_MAX)
        say_failure(task, ERR_OVERLOADED,
                    slice_of_text("this node is busy with long scripts: nothing was written"));
    return !task->is_done;
}

bool local_charge(struct session *session, uint64_t us, bool may_be_long)
{
    struct sessions *all = session->all;

    session->script_us += us;
    if (us <= RUN_SHORT_US || !may_be_long)
        return false;
    all->rest_until_ms =
        (local_may_run_long(all) ? all->now_ms : all->rest_until_ms) + 2 * us / 1000;
    return true;
}

// ---- running ------------------------------------------------------------------------------------

static enum serving serve(struct execution *execution, const struct request *request,
                          struct reply *out)
{
    struct local *self = (struct local *)execution;
    struct arena *arena = &self->task->arena;
    struct slice rest;

    (void)out;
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
                                         .may_run_long = local_may_run_long(all),
                                         .serve = serve,
                                         .has_memory = has_memory};
    executor_run(&self->execution, all->calls->cpu_us);
    (void)local_charge(session, self->execution.elapsed_us, self->execution.may_run_long);
    buffer_done(&code);
}

static void run_when_ready(struct task *task);

static void run(struct task *task)
{
    struct local *self = task->state;

    if (!local_wait_end(task, self->waits_since_ms))
        return;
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

static bool is_ready(struct task *task)
{
    return local_is_ready(task->session, ((struct local *)task->state)->waits_since_ms);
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
