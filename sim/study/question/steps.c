// SPDX-License-Identifier: Apache-2.0
// The steps of a history as people type them.
#include "base/err.h"
#include "base/option.h"
#include "base/plural.h"
#include "sim/common/number/number.h"
#include "sim/study/question/growth.h"

static const struct {
    const char *word, *argument;
} kinds[] = {
#define X(name, word, argument, text) [name] = {word, argument},
    GROWTH_MAP(X)
#undef X
};

static struct slice trim(struct slice text)
{
    while (text.size > 0 && text.data[0] == ' ')
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size > 0 && text.data[text.size - 1] == ' ')
        text.size -= 1;
    return text;
}

// Takes what stands before the next such byte off the text, and that byte.
static struct slice part_take(struct slice *text, char end)
{
    const uint8_t *at = text->size ? memchr(text->data, end, text->size) : NULL;
    struct slice part = *text;

    *text = slice_of(NULL, 0);
    if (at) {
        *text = slice_of(at + 1, part.size - (size_t)(at + 1 - part.data));
        part.size = (size_t)(at - part.data);
    }
    return trim(part);
}

static bool count_read(struct slice text, uint32_t max, uint32_t *out)
{
    double value;

    if (!decimal_read(&text, &value) || text.size > 0 || value < 1 || value > max ||
        value != (double)(uint32_t)value)
        return false;
    *out = (uint32_t)value;
    return true;
}

// "5%" or "0.05".
static bool share_read(struct slice text, double *out)
{
    double value;

    if (!decimal_read(&text, &value))
        return false;
    if (text.size == 1 && text.data[0] == '%')
        value /= 100;
    else if (text.size > 0)
        return false;
    if (!(value > 0 && value <= 1))
        return false;
    *out = value;
    return true;
}

static bool argument_read(struct growth_step *step, struct slice text)
{
    const char *argument = kinds[step->kind].argument;

    step->count = 1;
    if (text.size == 0)
        return argument[0] == '[' || !*argument;
    if (step->kind == GROWTH_HOT || step->kind == GROWTH_DRIFT)
        return share_read(text, &step->share);
    return *argument && count_read(text, SCHEME_NODES_MAX, &step->count);
}

// "add 2 x 12": a step, and how often.
static bool step_read(struct slice text, struct arena *arena, struct growth_step *out,
                      uint32_t *times)
{
    struct slice rest = text;
    struct slice step = part_take(&rest, 'x');
    struct slice argument = step;
    struct slice word = part_take(&argument, ' ');

    *times = 1;
    if (rest.data && !count_read(trim(rest), GROWTH_STEPS_MAX, times))
        return false;
    argument = trim(argument);
    for (unsigned kind = 0; kind < GROWTH_KINDS; kind++) {
        if (!slice_is(word, kinds[kind].word))
            continue;
        out->kind = kind;
        out->text = arena_text(arena, "%s%s%.*s", kinds[kind].word, argument.size ? " " : "",
                               (int)argument.size, (const char *)argument.data);
        return argument_read(out, argument);
    }
    return false;
}

static int step_refuse(struct slice text, struct buffer *why)
{
    buffer_add_format(why, "unknown step '%.*s': use", (int)text.size, (const char *)text.data);
    for (unsigned kind = 0; kind < GROWTH_KINDS; kind++)
        buffer_add_format(why, "%s %s%s%s", kind ? "," : "", kinds[kind].word,
                          *kinds[kind].argument ? " " : "", kinds[kind].argument);
    buffer_add_format(why,
                      ", separated by semicolons; a SHARE is a percentage such as 5%%, the limit "
                      "is %d nodes, and x "
                      "TIMES after a step repeats it",
                      SCHEME_NODES_MAX);
    return ERR_INVALID;
}

int growth_read(const char *text, struct arena *arena, struct growth_setup *out, struct buffer *why)
{
    struct growth_step *steps = arena_alloc(arena, GROWTH_STEPS_MAX * sizeof *steps);
    struct slice rest = slice_of_text(text);
    uint32_t drifts = 0;
    uint32_t count = 0;

    do {
        struct slice part = part_take(&rest, ';');
        struct growth_step step = {0};
        uint32_t times;

        if (part.size == 0 && count > 0 && !trim(rest).size)
            break; // a ; at the end
        if (!step_read(part, arena, &step, &times))
            return step_refuse(part, why);
        drifts += step.share > 0 ? times : 0;
        if (times > GROWTH_STEPS_MAX - count || drifts > DRIFT_CHANGES_MAX)
            return option_refuse(why,
                                 "give at most %d steps, including at most %d hot and drift steps",
                                 GROWTH_STEPS_MAX, DRIFT_CHANGES_MAX);
        while (times-- > 0)
            steps[count++] = step;
    } while (rest.data);
    out->steps = steps;
    out->count = count;
    return 0;
}

// ---- how many nodes there are -------------------------------------------------------------------

static bool begins(const struct growth_setup *setup)
{
    return setup->count > 0 && setup->steps[0].kind == GROWTH_NODES;
}

uint32_t growth_first(const struct growth_setup *setup, uint32_t nodes)
{
    return begins(setup) ? setup->steps[0].count : nodes;
}

// After a step; 0 when there would be none, or too many.
static uint32_t nodes_after(const struct growth_step *step, uint32_t nodes)
{
    if (step->kind == GROWTH_NODES)
        return step->count;
    if (step->kind == GROWTH_ADD)
        return nodes + step->count <= SCHEME_NODES_MAX ? nodes + step->count : 0;
    if (step->kind == GROWTH_REMOVE)
        return step->count < nodes ? nodes - step->count : 0;
    return nodes;
}

uint32_t growth_fewest(const struct growth_setup *setup, uint32_t nodes)
{
    uint32_t fewest;

    nodes = growth_first(setup, nodes);
    fewest = nodes;
    for (uint32_t i = 0; i < setup->count && nodes; i++) {
        nodes = nodes_after(&setup->steps[i], nodes);
        fewest = nodes < fewest ? nodes : fewest;
    }
    return fewest;
}

bool growth_fits(const struct growth_setup *setup, uint32_t nodes, uint32_t replicas,
                 struct buffer *why)
{
    nodes = growth_first(setup, nodes);
    for (uint32_t i = 0; i < setup->count; i++) {
        uint32_t after = nodes_after(&setup->steps[i], nodes);

        if (after >= replicas) {
            nodes = after;
            continue;
        }
        buffer_add_format(why,
                          "step %u, %s, with %s and %s: the number of nodes must be between the "
                          "replication factor and %d",
                          i + 1, setup->steps[i].text, count_of(nodes, "node").text,
                          count_of(replicas, "replica").text, SCHEME_NODES_MAX);
        return false;
    }
    return true;
}
