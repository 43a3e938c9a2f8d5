// SPDX-License-Identifier: Apache-2.0
// Turns the arguments of range commands into a selection, and writes their replies.
#include "node/resp/lock.h"
#include "node/resp/script/api.h"
#include "node/resp/size.h"
#include "node/resp/sorted/api.h"
#include "node/resp/sorted/selection.h"

enum { NEAR = 128 }; // members that a range skips by reading them, without the leader's counts

enum order { BY_RANK, BY_SCORE, BY_NAME };
enum action { LISTS, COUNTS, REMOVES };

static const struct form {
    const char *name;
    enum action action;
    enum order order;
    bool reverse;
} forms[] = {
    {"zrange", LISTS, BY_RANK, false}, // first: its options can change the order and direction
    {"zrangebyscore", LISTS, BY_SCORE, false},
    {"zrangebylex", LISTS, BY_NAME, false},
    {"zrevrange", LISTS, BY_RANK, true},
    {"zrevrangebyscore", LISTS, BY_SCORE, true},
    {"zrevrangebylex", LISTS, BY_NAME, true},
    {"zcount", COUNTS, BY_SCORE, false},
    {"zlexcount", COUNTS, BY_NAME, false},
    {"zremrangebyrank", REMOVES, BY_RANK, false},
    {"zremrangebyscore", REMOVES, BY_SCORE, false},
    {"zremrangebylex", REMOVES, BY_NAME, false},
};

struct query {
    struct selection selection; // first, because task->state points to it
    struct form form;
    int64_t offset, count; // of LIMIT
    int64_t start, stop;   // ranks
    bool with_scores;
};

static void answer(struct task *task)
{
    const struct query *query = task->state;
    struct resp_out out = task_out(task);

    if (!query->selection.keeps)
        resp_number(out, (int64_t)query->selection.count);
    else if (!query->with_scores)
        selection_write(&query->selection, LAYOUT_MEMBERS, out);
    else
        selection_write(&query->selection, out.is_3 ? LAYOUT_PAIRS : LAYOUT_FLAT, out);
    task_done(task);
}

// ---- by rank ------------------------------------------------------------------------------------

// Selects the ranks from `first` to `last`, which count from the other end if `flips` is set.
static void ranks_select(struct task *task, int64_t first, int64_t last, bool flips)
{
    struct selection *selection = task->state;

    selection->skip = (uint64_t)first;
    selection->limit = first > last ? 0 : (uint64_t)(last - first) + 1;
    selection->flips = flips;
    selection->span.reverse ^= flips;
    selection_run(task, selection);
}

static void size_found(struct task *task)
{
    const struct query *query = task->state;
    int64_t size = task->number;
    int64_t first = query->start + (query->start < 0 ? size : 0);
    int64_t last = query->stop + (query->stop < 0 ? size : 0);

    first = first < 0 ? 0 : first;
    last = last < size ? last : size - 1;
    if (first > last)
        answer(task);
    else if (first <= size - 1 - last)
        ranks_select(task, first, last, false);
    else
        ranks_select(task, size - 1 - last, size - 1 - first, true);
}

static bool is_near_first(const struct query *query)
{
    return query->start >= 0 && query->start <= NEAR && query->stop >= -1;
}

static bool is_near_last(const struct query *query)
{
    return query->stop < 0 && query->stop >= -NEAR && query->start <= 0;
}

static void ranks_start(struct task *task, const struct query *query)
{
    int64_t start = query->start, stop = query->stop;

    if (is_near_first(query))
        ranks_select(task, start, stop < 0 ? INT64_MAX : stop, false);
    else if (is_near_last(query))
        ranks_select(task, -1 - stop, start ? -1 - start : INT64_MAX, true);
    else
        size_count(task, size_found);
}

// ---- by score or name ---------------------------------------------------------------------------

// These return the position for one end of a span, or an empty slice if the text is invalid.
static struct slice score_bound(struct arena *arena, struct slice text, bool is_upper)
{
    bool is_open = text.size && text.data[0] == '(';
    struct slice position;
    double score;

    if (!score_parse_bound(is_open ? slice_of(text.data + 1, text.size - 1) : text, &score))
        return (struct slice){0};
    position = score_position(arena, score, (struct slice){0});
    return is_open == is_upper ? position : span_prefix_end(position, arena);
}

// No member has GROUP_SIZE_MAX bytes, so cutting a bound there changes no comparison.
static struct slice name_bound(struct arena *arena, struct slice text, bool is_upper)
{
    struct key_span all = selection_everything(true, false);
    size_t size = text.size <= GROUP_SIZE_MAX ? text.size : GROUP_SIZE_MAX + 1;
    uint8_t *position;

    if (slice_is(text, "-") || slice_is(text, "+"))
        return text.data[0] == '-' ? all.from : all.to;
    if (!size || (text.data[0] != '(' && text.data[0] != '['))
        return (struct slice){0};
    position = memcpy(arena_new(arena, size + 1), text.data, size);
    position[0] = GROUP_SORTED;
    return slice_of(position, size + ((text.data[0] == '(') != is_upper));
}

static struct slice bound_of(struct task *task, struct slice text, bool is_upper)
{
    const struct query *query = task->state;

    return (query->form.order == BY_NAME ? name_bound : score_bound)(&task->arena, text, is_upper);
}

// Returns false if it has answered with an error.
static bool bounds_read(struct task *task, struct query *query)
{
    struct selection *selection = &query->selection;
    struct key_span *span = &selection->span;

    if (query->form.order == BY_RANK)
        return task_integer(task, 2, &query->start) && task_integer(task, 3, &query->stop);
    span->from = bound_of(task, task->args[span->reverse ? 3 : 2], false);
    span->to = bound_of(task, task->args[span->reverse ? 2 : 3], true);
    selection->skip = (uint64_t)query->offset;
    selection->limit = query->offset < 0 ? 0 : (uint64_t)query->count; // negative: no limit
    if (!span->from.size || !span->to.size)
        say_error(task, "ERR min or max %s",
                  query->form.order == BY_NAME ? "not valid string range item" : "is not a float");
    return !task->is_done;
}

static bool is_everything(struct task *task, const struct query *query)
{
    bool by_name = query->form.order == BY_NAME;
    const struct key_span *span = &query->selection.span;

    return slice_equal(span->from, bound_of(task, slice_of_text(by_name ? "-" : "-inf"), false)) &&
           slice_equal(span->to, bound_of(task, slice_of_text(by_name ? "+" : "+inf"), true));
}

// ---- the commands -------------------------------------------------------------------------------

// Returns false if it has answered with an error.
static bool options_read(struct task *task, struct query *query, bool is_general)
{
    struct form *form = &query->form;

    for (uint32_t at = 4; at < task->count && !task->is_done; at++) {
        struct slice word = task->args[at];

        if (word_is(word, "withscores"))
            query->with_scores = true;
        else if (is_general && !form->reverse && word_is(word, "rev"))
            form->reverse = true;
        else if (is_general && form->order == BY_RANK && word_is(word, "byscore"))
            form->order = BY_SCORE;
        else if (is_general && form->order == BY_RANK && word_is(word, "bylex"))
            form->order = BY_NAME;
        else if (!word_is(word, "limit") || at + 2 >= task->count)
            say_syntax(task);
        else if (task_integer(task, ++at, &query->offset))
            (void)task_integer(task, ++at, &query->count);
    }
    if (task->is_done)
        return false;
    if (query->count != -1 && form->order == BY_RANK)
        say_error(task, "ERR syntax error, LIMIT is only supported in combination with either "
                        "BYSCORE or BYLEX");
    else if (query->with_scores && form->order == BY_NAME)
        say_error(task, "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    return !task->is_done;
}

static bool skips_many(const struct query *query)
{
    return query->form.order == BY_RANK ? !is_near_first(query) && !is_near_last(query)
                                        : query->offset > NEAR;
}

static void query_run(struct task *task)
{
    struct query *query = task->state;

    if (!task_lock(task, query->form.action == REMOVES ? ACCESS_WRITE : ACCESS_READ))
        return;
    if (query->form.order == BY_RANK)
        ranks_start(task, query);
    else
        selection_run(task, &query->selection);
}

void sorted_range(struct task *task)
{
    struct query *query = task->state = arena_alloc(&task->arena, sizeof *query);
    const struct form *form = forms;

    while (strcmp(form->name, task->command->name) != 0)
        form++;
    task->kind = GROUP_SORTED;
    *query = (struct query){.form = *form, .count = -1};
    if (!options_read(task, query, form == forms))
        return;
    query->selection = (struct selection){.span = selection_everything(false, query->form.reverse),
                                          .keeps = form->action == LISTS,
                                          .deletes = form->action == REMOVES,
                                          .then = answer};
    if (!bounds_read(task, query))
        return;
    if (form->action == COUNTS && is_everything(task, query))
        size_start(task, GROUP_SORTED);
    else if (form->action == COUNTS || (form->action == LISTS && skips_many(query)))
        submit_read(task, query_run);
    else
        query_run(task);
}
