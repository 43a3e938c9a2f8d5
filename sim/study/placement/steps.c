// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/steps.h"

#include "base/text.h"
#include "sim/study/placement/effect.h"

int choose_steps(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;

    (void)row;
    return growth_read(text, &options->texts, &options->growth, why);
}

// "100MB/s", "100M": decimal units, as links and disks have them.
int take_rate(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    size_t size = strlen(text);
    double value;

    if (size > 2 && strcmp(text + size - 2, "/s") == 0)
        size -= 2;
    if (size > 1 && text[size - 1] == 'B')
        size -= 1;
    if (!number_read(slice_of(text, size), &value) || value < row->min || value > row->max)
        return option_refuse(why, "give a rate in bytes per second, such as 100MB/s");
    *(double *)at = value;
    return 0;
}

static uint32_t fewest_nodes(const struct options *options)
{
    uint32_t fewest = SCHEME_NODES_MAX;

    for (size_t i = 0; i < options->nodes.count; i++) {
        uint32_t here = growth_fewest(&options->growth, (uint32_t)options->nodes.values[i]);

        fewest = here < fewest ? here : fewest;
    }
    return fewest;
}

// The smallest of --nodes and --to.
static uint32_t fewest_in_moves(const struct options *options)
{
    uint64_t fewest = (uint64_t)options->nodes.values[0], to;

    for (unsigned i = 0; i < options->event_count; i++) {
        if (strncmp(options->events[i], "to:", 3) == 0 &&
            text_read_u64(options->events[i] + 3, 1, fewest, &to) == 0)
            fewest = to;
    }
    return (uint32_t)fewest;
}

static void drift_suit(struct options *options)
{
    if (!options_given(options, "scheme"))
        options->schemes[1] = scheme_find("static-balanced");
    if (!options_given(options, "keys"))
        options->keys.values[0] = 100000;
    if (!(options->given & GIVEN_THETA))
        options->theta = (struct list){.count = 1, .values = {1.2}};
}

static void ranges_suit(struct options *options)
{
    for (size_t i = 0; scheme_key_kinds[i] && !options_given(options, "scheme"); i++)
        options->schemes[options->scheme_count++] = scheme_key_kinds[i];
}

void steps_suit(struct options *options)
{
    bool alone = options->asked_count == 1 && options->asked[0]->uses & QUESTION_USES_STEPS;
    bool only_moves = options->asked_count == 1 && options->nodes.count == 1 &&
                      strcmp(options->asked[0]->name, "movement") == 0;
    uint32_t fewest = only_moves ? fewest_in_moves(options) : fewest_nodes(options);

    if (options->asked_count == 1 && options->asked[0]->uses & QUESTION_USES_CHANGES)
        drift_suit(options);
    if (options->asked_count == 1 && options->asked[0]->uses & QUESTION_USES_SCAN)
        ranges_suit(options);
    if ((alone || only_moves) && !(options->given & GIVEN_REPLICAS) && fewest > 0 &&
        fewest < options->replicas.values[0])
        options->replicas.values[0] = fewest;
    if (alone && !(options->given & GIVEN_THETA))
        options->theta = (struct list){.count = 1, .values = {0.99}};
}
