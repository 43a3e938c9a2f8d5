// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/upkeep.h"

#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/job.h"
#include "node/dynamo/operations/lease.h"
#include "node/dynamo/operations/sweep.h"

enum {
    JOBS_PAUSE_MS = 1000,
    CHECK_PAUSE_FACTOR = 10, // times as long as the pass took
    CHECK_PAUSE_MS_MIN = 60000,
    CHECK_PAUSE_MS_MAX = 3600000,
    PASS_SIZE_MAX = 64 << 10 // bytes of descriptions at a time
};

void upkeep_done(struct upkeep *upkeep)
{
    buffer_done(&upkeep->jobs.after);
    buffer_done(&upkeep->checks.after);
}

static uint64_t check_pause_ms(uint64_t took_ms)
{
    uint64_t pause_ms = CHECK_PAUSE_FACTOR * took_ms;

    if (pause_ms < CHECK_PAUSE_MS_MIN)
        return CHECK_PAUSE_MS_MIN;
    return pause_ms < CHECK_PAUSE_MS_MAX ? pause_ms : CHECK_PAUSE_MS_MAX;
}

// False if the pass must wait for the job that was started.
static bool table_visit(struct operation *op, const struct pass *pass,
                        const struct dynamo_record *record)
{
    struct arena arena = {0};
    struct table table;
    bool is_valid = table_parse(&arena, record->value, &table) == 0;
    bool checks = pass == &op->dynamo->upkeep.checks;
    bool waits = is_valid && checks && job_is_due(&table, JOB_CHECK, op->now_ms);

    if (is_valid && !checks)
        lease_upkeep(op, &table, record->token);
    if (waits)
        job_start(op->dynamo, table.name, JOB_CHECK, op->now_ms);
    else if (is_valid && !checks)
        jobs_start_due(op->dynamo, &table, op->now_ms);
    arena_done(&arena);
    return !waits;
}

static void listed(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct pass *pass = what;
    uint64_t now_ms = op->dynamo->duty.monotonic_ms;
    bool checks = pass == &op->dynamo->upkeep.checks;

    pass->is_reading = false;
    pass->due_ms = answer->err ? now_ms + JOBS_PAUSE_MS : now_ms;
    for (uint32_t i = 0; i < answer->count; i++) {
        pass->after.size = 0;
        buffer_add_slice(&pass->after, answer->records[i].rest);
        if (!table_visit(op, pass, &answer->records[i]))
            return;
    }
    if (answer->err || answer->more)
        return;
    pass->after.size = 0;
    pass->due_ms = now_ms + (checks ? check_pause_ms(now_ms - pass->began_ms) : JOBS_PAUSE_MS);
}

static void pass_step(struct dynamo *dynamo, struct pass *pass)
{
    struct place place = place_of_table(buffer_slice(&pass->after));
    struct dynamo_question question = operation_question(DYNAMO_RANGE, &place);
    struct operation *op;

    if (pass->is_reading || dynamo->duty.monotonic_ms < pass->due_ms)
        return;
    if (!pass->after.size)
        pass->began_ms = dynamo->duty.monotonic_ms;
    pass->is_reading = true;
    question.behind = pass->after.size > 0;
    question.level = DYNAMO_QUORUM;
    question.size_max = PASS_SIZE_MAX;
    op = operation_new_own(dynamo, dynamo->duty.now_ms);
    operation_ask(op, &question, listed, pass);
    operation_leave(op);
}

void upkeep_tick(struct dynamo *dynamo)
{
    const struct dynamo_duty *duty = &dynamo->duty;
    struct pass *checks = &dynamo->upkeep.checks;

    // A pass that waits for leadership or for a retry does no work, so its pause must not grow.
    if (!duty->is_keeper || dynamo->stalled || duty->monotonic_ms <= checks->due_ms)
        checks->began_ms += duty->monotonic_ms - dynamo->upkeep.tick_ms;
    dynamo->upkeep.tick_ms = duty->monotonic_ms;
    sweeps_resume(dynamo);
    if (duty->is_keeper)
        pass_step(dynamo, &dynamo->upkeep.jobs);
    if (duty->is_keeper && !dynamo->is_checking)
        pass_step(dynamo, checks);
}
