// SPDX-License-Identifier: Apache-2.0
// The shard's leader counts the members before the given one with one request. If it declines, the
// client's node reads the members on both sides in turns, until it reaches the nearer end.
#include "node/resp/lock.h"
#include "node/resp/script/api.h"
#include "node/resp/single.h"
#include "node/resp/size.h"
#include "node/resp/sorted/api.h"
#include "node/resp/sorted/selection.h"

enum { FIRST_TURN = 32, TRIES_MAX = 8 };

// From one end of the set up to and including the member.
struct side {
    struct selection selection; // first, because task->state points to it
    struct side *other;
    bool is_far; // it begins at the highest rank
    struct slice score;
};

static void score_read(struct task *task);

static bool wants_score(const struct task *task)
{
    return task->count == 4;
}

// A negative rank means that the key has expired, or changed after the lock was lost.
static void answer(struct task *task, int64_t rank)
{
    const struct side *side = task->state;
    struct resp_out out;

    if (rank < 0) {
        score_read(task);
        return;
    }
    out = task_out(task);
    if (wants_score(task))
        resp_array(out, 2);
    resp_number(out, rank);
    if (wants_score(task))
        resp_score(out, side->score);
    task_done(task);
}

static void size_found(struct task *task)
{
    answer(task, task->number - (int64_t)((struct side *)task->state)->selection.count);
}

static void turn_start(struct task *task, struct side *side)
{
    side->selection.limit = 2 * side->selection.count + FIRST_TURN;
    selection_run(task, &side->selection);
}

static void turn_end(struct task *task)
{
    const struct side *side = task->state;

    if (!side->selection.is_exhausted)
        turn_start(task, side->other);
    else if (!side->selection.count || (!task->session->all->has_ranks &&
                                        !slice_equal(side->selection.last_member, task->args[2])))
        answer(task, -1);
    else if (side->is_far)
        size_count(task, size_found);
    else
        answer(task, (int64_t)side->selection.count - 1);
}

static void score_take(struct task *task, uint32_t part, const struct reply *reply)
{
    bool reverse = strcmp(task->command->name, "zrevrank") == 0;
    struct slice text = arena_copy(&task->arena, view_of(reply).text), position;
    struct side *sides = arena_alloc(&task->arena, 2 * sizeof *sides);
    double score;

    (void)part;
    if (!score_parse(text, &score)) {
        (wants_score(task) ? resp_null_array : resp_null)(task_out(task));
        task_done(task);
        return;
    }
    for (int i = 0; i < 2; i++) {
        sides[i] =
            (struct side){.selection = {.span = selection_everything(false, i), .then = turn_end},
                          .other = &sides[!i],
                          .is_far = i != reverse,
                          .score = text};
    }
    position = score_position(&task->arena, score, task->args[2]);
    sides[0].selection.span.to = span_cursor(&sides[0].selection.span, position, &task->arena);
    sides[1].selection.span.from = position;
    task->state = &sides[reverse];
}

static void score_end(struct task *task)
{
    turn_start(task, task->state);
}

static void score_read(struct task *task)
{
    static const struct round round = {
        .make = single_make_get, .take = score_take, .end = score_end};

    if (task->options++ < TRIES_MAX)
        task_ask(task, &round, 1);
    else
        say_failure(task, ERR_OVERLOADED, slice_of_text("the member keeps changing"));
}

static void rank_read(struct task *task)
{
    if (task_lock(task, ACCESS_READ))
        score_read(task);
}

void sorted_rank(struct task *task)
{
    task->kind = GROUP_SORTED;
    if (task->count > 4)
        say_error(task, "ERR wrong number of arguments for '%s' command", task->command->name);
    else if (wants_score(task) && !word_is(task->args[3], "withscore"))
        say_syntax(task);
    else
        submit_read(task, rank_read);
}
