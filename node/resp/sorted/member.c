// SPDX-License-Identifier: Apache-2.0
// A plain ZADD writes without reading, like HSET. With a condition or CH it first reads the members
// under the key's lock. An increment always runs at the leader, so that it cannot be lost.
// Even a write of one member takes the lock, because ranges and ranks read in several requests.
#include "node/resp/sorted/api.h"

#include "node/data/sorted/score.h"
#include "node/resp/draft.h"
#include "node/resp/lock.h"
#include "node/resp/single.h"
#include "node/resp/size.h"

#include <math.h>
#include <stdlib.h>

enum { NX = 1, XX = 2, GT = 4, LT = 8, CH = 16, INCR = 32 }; // in task->options

// After arguments_read, the key is followed by these.
struct pair {
    struct slice member, score;
};

struct addition {
    const struct pair **pairs; // by member, and then in the order of the arguments
    uint32_t *starts;          // for each distinct member and for the end: an index into `pairs`
    const struct pair **writes;
    uint32_t write_count;
};

// NaN stands for an absent member.
static double score_of(struct slice text)
{
    double score;

    return score_parse(text, &score) ? score : (double)NAN;
}

static bool is_allowed(uint32_t options, double old, double next)
{
    if (isnan(old))
        return !(options & XX);
    return !(options & NX) && !(options & GT && next <= old) && !(options & LT && next >= old);
}

// ---- ZADD with a condition ----------------------------------------------------------------------

static void read_make(struct task *task, uint32_t part, struct request *out)
{
    const struct addition *addition = task->state;

    task_part(task, METHOD_GET, addition->pairs[addition->starts[part]]->member, out);
}

// The writes keep the deadline that was read, so they cannot revive a key that expires meanwhile.
static void read_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct addition *addition = task->state;
    struct typed_view view = view_of(reply);
    double score = score_of(view.text);
    const struct pair *last = NULL;

    if (view.expires_ms > task->expires_ms)
        task->expires_ms = view.expires_ms;
    for (uint32_t i = addition->starts[part]; i < addition->starts[part + 1]; i++) {
        double next = score_of(addition->pairs[i]->score);

        if (!is_allowed(task->options, score, next))
            continue;
        task->number += isnan(score) || (task->options & CH && next != score);
        last = addition->pairs[i];
        score = next;
    }
    if (last)
        addition->writes[addition->write_count++] = last;
}

static void write_make(struct task *task, uint32_t part, struct request *out)
{
    const struct pair *pair = ((struct addition *)task->state)->writes[part];

    task_part(task, METHOD_PUT, pair->member, out);
    task_value(task, pair->score, out);
    task_expiry(task, out);
}

static void read_end(struct task *task)
{
    static const struct round round = {.make = write_make, .end = say_count};

    task_ask(task, &round, ((struct addition *)task->state)->write_count);
    task->is_last_round = true;
}

static int pair_compare(const void *a, const void *b)
{
    const struct pair *one = *(const struct pair *const *)a;
    const struct pair *other = *(const struct pair *const *)b;
    int order = slice_compare(one->member, other->member);

    return order ? order : (one > other) - (one < other);
}

static void addition_start(struct task *task)
{
    static const struct round round = {.make = read_make, .take = read_take, .end = read_end};
    struct addition *addition = task->state = arena_new(&task->arena, sizeof *addition);
    uint32_t count = (task->count - 2) / 2, members = 0;
    const struct pair **pairs = arena_alloc(&task->arena, count * sizeof(void *));

    task_keep_args(task);
    addition->pairs = pairs;
    addition->starts = arena_alloc(&task->arena, (count + 1) * sizeof *addition->starts);
    addition->writes = arena_alloc(&task->arena, count * sizeof(void *));
    for (uint32_t i = 0; i < count; i++)
        pairs[i] = (const struct pair *)&task->args[2 + 2 * i];
    qsort(pairs, count, sizeof(void *), pair_compare);
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || !slice_equal(pairs[i]->member, pairs[i - 1]->member))
            addition->starts[members++] = i;
    }
    addition->starts[members] = count;
    task_ask(task, &round, members);
}

// ---- increments ---------------------------------------------------------------------------------

static void increment(struct task *task)
{
    char memory[SCORE_TEXT_MAX];
    struct draft_value old;
    double score, sum;

    if (!draft_get(task, &old))
        return;
    score = score_of(old.text);
    sum = (isnan(score) ? 0 : score) + score_of(task->args[3]);
    if (!is_allowed(task->options, score, sum)) {
        say_null(task);
    } else if (isnan(sum)) {
        say_error(task, "ERR resulting score is not a number (NaN)");
    } else {
        const struct typed_view view = {.kind = TYPED_TEXT, .text = score_format(sum, memory)};

        if (draft_put(task, view.text, &old))
            say_view(task, &view);
    }
}

// ---- arguments ----------------------------------------------------------------------------------

static uint32_t option_of(struct slice word)
{
    static const char *const names[] = {"nx", "xx", "gt", "lt", "ch", "incr"};

    for (uint32_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (word_is(word, names[i]))
            return 1u << i;
    }
    return 0;
}

// Returns the index of the first score, unless it has answered with an error.
static uint32_t options_read(struct task *task)
{
    uint32_t at = 2;

    for (; at < task->count && option_of(task->args[at]); at++)
        task->options |= option_of(task->args[at]);
    if (at == task->count || (task->count - at) % 2)
        say_syntax(task);
    else if (task->options & NX && task->options & XX)
        say_error(task, "ERR XX and NX options at the same time are not compatible");
    else if (__builtin_popcount(task->options & (NX | GT | LT)) > 1)
        say_error(task, "ERR GT, LT, and/or NX options at the same time are not compatible");
    else if (task->options & INCR && task->count - at > 2)
        say_error(task, "ERR INCR option supports a single increment-element pair");
    return at;
}

// Gives the arguments the form of HSET's. Returns false if it has answered with an error.
static bool arguments_read(struct task *task)
{
    uint32_t at = options_read(task), kept = 2;
    unsigned rights = ACCESS_WRITE | (task->options & (GT | LT | CH | INCR) ? ACCESS_READ : 0);
    size_t longest = 0;

    if (task->is_done)
        return false;
    for (; at < task->count; at += 2) {
        struct slice member = task->args[at + 1];
        char memory[SCORE_TEXT_MAX];
        double score;

        if (!score_parse(task->args[at], &score)) {
            say_error(task, "ERR value is not a valid float");
            return false;
        }
        task->args[kept++] = member;
        task->args[kept++] = arena_copy(&task->arena, score_format(score, memory));
        longest = member.size > longest ? member.size : longest;
    }
    task->count = kept;
    return task_authorize(task, task->args[1], rights, 1 + SCORE_SIZE + longest);
}

// ---- the commands -------------------------------------------------------------------------------

void sorted_zadd(struct task *task)
{
    task->kind = GROUP_SORTED;
    if (!arguments_read(task) || !task_lock(task, ACCESS_WRITE))
        return;
    if (task->options & INCR)
        increment(task);
    else if (!task->options)
        single_put(task, GROUP_SORTED);
    else
        addition_start(task);
}

bool sorted_zadd_increments(const struct task *task)
{
    uint32_t options = 0;

    if (task->command->start != sorted_zadd)
        return false;
    for (uint32_t at = 2; at < task->count && option_of(task->args[at]); at++)
        options |= option_of(task->args[at]);
    return options & INCR;
}

void sorted_zincrby(struct task *task)
{
    task->options = INCR;
    sorted_zadd(task);
}

void sorted_zrem(struct task *task)
{
    if (task_lock(task, ACCESS_WRITE))
        single_delete(task, GROUP_SORTED);
}

void sorted_zscore(struct task *task)
{
    single_show(task, GROUP_SORTED);
}

void sorted_zmscore(struct task *task)
{
    single_show_all(task, GROUP_SORTED);
}

void sorted_zcard(struct task *task)
{
    size_start(task, GROUP_SORTED);
}
