// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/explore/ranges.h"

#include "base/check.h"
#include "base/json.h"
#include "sim/common/output/show.h"
#include "sim/common/workload/order.h"
#include "sim/study/question/replay.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { NODES = 4, SHARDS = 256, HOURS = 4, ORDERS_PER_HOUR = 400, LETTERS_MIN = 3 };

static const struct {
    const char *name;
    uint32_t vnodes;
} schemes[] = {{"key-ranges", 0}, {"key-split", 2}, {"static", 0}, {"ring", 128}};

// ---- the keys

static struct traces traces_new(uint32_t count)
{
    struct traces traces = {.list = memory_new(count * sizeof *traces.list), .count = count};

    for (uint32_t i = 0; i < count; i++)
        traces.list[i] = trace_new(&traces.layout);
    return traces;
}

static void key_add(struct trace *trace, struct slice key)
{
    struct buffer why = {0};

    check(trace_add(trace, &(struct record){.key = key, .count = 1}, &why) == 0);
}

static int word_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

// The words in lower case that follow a blank.
static struct traces words_of(struct slice text)
{
    struct traces traces = traces_new(1);
    struct slice *words = memory_new(text.size * sizeof *words);
    size_t count = 0;

    for (size_t at = 1; at < text.size; at++) {
        size_t size = 0;

        while (text.data[at - 1] == ' ' && at + size < text.size && islower(text.data[at + size]))
            size += 1;
        if (size >= LETTERS_MIN)
            words[count++] = slice_of(text.data + at, size);
    }
    qsort(words, count, sizeof *words, word_compare);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !slice_equal(words[i - 1], words[i]))
            key_add(traces.list[0], words[i]);
    }
    free(words);
    return traces;
}

static struct traces orders_new(void)
{
    struct traces traces = traces_new(HOURS);

    for (unsigned i = 0; i < HOURS * ORDERS_PER_HOUR; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "order:%04u", i + 1);
        key_add(traces.list[i / ORDERS_PER_HOUR], slice_of_text(name));
    }
    return traces;
}

// ---- JSON

static void scheme_write(size_t which, struct workload *const *windows, uint32_t last,
                         struct buffer *out)
{
    uint64_t seed = rng_mix(rng_mix(1)); // as in the first repetition of `placement`
    struct trial trial = {
        .kind = scheme_find(schemes[which].name),
        .nodes = NODES,
        .setup = {.replicas = 1, .shards = SHARDS, .vnodes = schemes[which].vnodes},
        .workload = windows[last]};
    double moved;
    struct scheme *scheme = replay_scheme(&trial, seed, &moved);

    json_open(out, schemes[which].name, '{');
    show_json_number(out, "moved", moved);
    json_open(out, "owners", '[');
    for (uint32_t i = 0; i <= last; i++) {
        trial.workload = windows[i];
        for (uint64_t key = 0; key < workload_setup(windows[i])->keys; key++) {
            uint32_t range = ranges_find(scheme->ranges, trial_position(&trial, seed, key));

            json_comma(out);
            buffer_add_format(out, "%d", scheme->ranges->owners[range] + 1);
        }
    }
    json_close(out, ']');
    json_close(out, '}');
    scheme_free(scheme);
}

// Shows the windows up to `last`, and frees the traces.
static void scene_write(struct traces traces, uint32_t last, struct buffer *out)
{
    struct workload *windows[HOURS];
    uint64_t busy_from = 0;

    traces_order(&traces, NULL);
    json_open(out, NULL, '{');
    json_open(out, "keys", '[');
    for (uint32_t i = 0; i <= last; i++) {
        const struct workload_setup setup = {.kind = WORKLOAD_TRACE,
                                             .trace = traces.list[i],
                                             .is_window = traces.count > 1,
                                             .previous = i ? windows[i - 1] : NULL};

        trace_settle(traces.list[i]);
        check(workload_new(&setup, &windows[i], out) == 0);
        for (uint32_t key = 0; key < setup.trace->keys; key++)
            json_string(out, NULL, trace_key(setup.trace, key));
        busy_from += i < last ? setup.trace->keys : 0;
    }
    json_close(out, ']');
    json_number(out, "busy_from", busy_from);
    json_open(out, "schemes", '{');
    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
        scheme_write(i, windows, last, out);
    json_close(out, '}');
    json_close(out, '}');
    for (uint32_t i = 0; i <= last; i++)
        workload_free(windows[i]);
    traces_done(&traces);
}

void ranges_lesson_write(struct slice text, struct buffer *out)
{
    json_open(out, NULL, '[');
    scene_write(words_of(text), 0, out);
    scene_write(orders_new(), 1, out);
    scene_write(orders_new(), 2, out);
    json_close(out, ']');
}
