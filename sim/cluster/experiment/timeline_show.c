// SPDX-License-Identifier: Apache-2.0
// Rows for programs, and a table of some twenty lines for people.
#include "sim/cluster/experiment/timeline.h"

#include "base/csv.h"
#include "base/json.h"
#include "base/text.h"
#include "sim/cluster/experiment/recovery.h"
#include "sim/common/output/show.h"

#include <inttypes.h>

enum { DIGITS = 9, LINES_MAX = 25 };

static const double none = __builtin_nan("");

// ---- curves -------------------------------------------------------------------------------------

static double sum_of(const struct series *series, uint32_t node, struct span span,
                     enum series_column column)
{
    double sum = 0;

    for (uint32_t i = span.from; i < span.to; i++)
        sum += series_row(series, i, node)->values[column];
    return sum;
}

static double most_of(const struct series *series, uint32_t node, struct span span,
                      enum series_column column)
{
    double most = none;

    for (uint32_t i = span.from; i < span.to; i++) {
        double value = series_row(series, i, node)->values[column];

        if (value == value && !(value <= most))
            most = value;
    }
    return most;
}

static double share(double part, double whole)
{
    return whole > 0 ? part / whole : none;
}

static double busiest_of(const struct series *series, struct span span)
{
    double most = 0, running = 0;

    for (uint32_t node = 0; node < series->nodes; node++) {
        double load = sum_of(series, node, span, SERIES_load);

        most = load > most ? load : most;
        running += load > 0;
    }
    return share(most * running, sum_of(series, SERIES_ALL, span, SERIES_load));
}

double series_curve(const struct series *series, uint32_t node, struct span span, enum curve curve)
{
    double reads = sum_of(series, node, span, SERIES_reads);
    double good = reads + sum_of(series, node, span, SERIES_writes);
    double seconds = (double)(span.to - span.from) * (double)series->every_us / 1e6;

    switch (curve) {
    case CURVE_ANSWERED:
        return share(good, good + sum_of(series, node, span, SERIES_failed));
    case CURVE_READ:
        return most_of(series, node, span, SERIES_read_p99);
    case CURVE_WRITE:
        return most_of(series, node, span, SERIES_write_p99);
    case CURVE_STALE:
        return share(sum_of(series, node, span, SERIES_stale), reads);
    case CURVE_SIBLINGS:
        return share(sum_of(series, node, span, SERIES_siblings), reads);
    case CURVE_REPAIR:
        return (sum_of(series, node, span, SERIES_handed_over) +
                sum_of(series, node, span, SERIES_repaired)) /
               seconds;
    case CURVE_MOVING:
        return most_of(series, node, span, SERIES_moving);
    case CURVE_BUSIEST:
        return busiest_of(series, span);
    }
    return none;
}

// ---- rows ---------------------------------------------------------------------------------------

static const char *node_name(struct arena *arena, uint32_t node)
{
    return node == SERIES_ALL ? "all" : arena_text(arena, "n%" PRIu32, node + 1);
}

static const char *zone_name(const struct timeline *timeline, uint32_t node)
{
    int zone = node == SERIES_ALL ? -1 : script_zone(&timeline->script, node);

    return zone < 0 ? "" : timeline->script.zones[zone].name;
}

// The command line without the command's name. It always has --script.
static const char *options_of(const struct timeline *timeline)
{
    return strstr((const char *)timeline->variants[0].options.shared.command.data, "--");
}

// Calls for each row of each variant, in the order of time.
typedef void row_writer(const struct timeline *timeline, const struct variant *variant,
                        uint32_t interval, const struct series_row *row, struct buffer *out);

static void rows_write(const struct timeline *timeline, row_writer *write, struct buffer *out)
{
    for (unsigned i = 0; i < timeline->count; i++) {
        const struct variant *variant = &timeline->variants[i];
        size_t width = variant->series.nodes + 1;

        for (size_t at = 0; at < variant->series.intervals * width; at++)
            write(timeline, variant, (uint32_t)(at / width), &variant->series.rows[at], out);
    }
}

static void csv_row(const struct timeline *timeline, const struct variant *variant,
                    uint32_t interval, const struct series_row *row, struct buffer *out)
{
    struct arena arena = {0};

    buffer_add_format(out, "%s,", variant->name);
    number_write(out, (double)(interval * variant->series.every_us) / 1e6, DIGITS);
    buffer_add_format(out, ",%s,%s", node_name(&arena, row->node), zone_name(timeline, row->node));
    for (unsigned i = 0; i < SERIES_COLUMNS; i++) {
        buffer_add_u8(out, ',');
        if (row->values[i] == row->values[i])
            number_write(out, row->values[i], DIGITS);
    }
    buffer_add_u8(out, ',');
    csv_add_field(out, slice_of_text(show_line(&arena, options_of(timeline))));
    buffer_add_u8(out, '\n');
    arena_done(&arena);
}

void timeline_csv(const struct timeline *timeline, struct buffer *out)
{
    buffer_add_format(out, "variant,at,node,zone");
    for (unsigned i = 0; i < SERIES_COLUMNS; i++)
        buffer_add_format(out, ",%s", series_names[i]);
    buffer_add_format(out, ",options\n");
    rows_write(timeline, csv_row, out);
}

static void json_row(const struct timeline *timeline, const struct variant *variant,
                     uint32_t interval, const struct series_row *row, struct buffer *out)
{
    struct arena arena = {0};

    json_open_line(out);
    show_json_text(out, "variant", variant->name);
    show_json_number(out, "at", (double)(interval * variant->series.every_us) / 1e6);
    show_json_text(out, "node", node_name(&arena, row->node));
    show_json_text(out, "zone", zone_name(timeline, row->node));
    for (unsigned i = 0; i < SERIES_COLUMNS; i++)
        show_json_number(out, series_names[i], row->values[i]);
    json_close(out, '}');
    arena_done(&arena);
}

void timeline_json(const struct timeline *timeline, struct buffer *out)
{
    const struct options *options = &timeline->variants[0].options.shared;

    show_json_begin(out, (const char *)options->command.data, options->seed, "rows");
    rows_write(timeline, json_row, out);
    if (script_has(&timeline->script, ACT_REPLACE))
        buffer_add_format(out, "\n],\"recoveries\":[");
    for (unsigned i = 0; i < timeline->count; i++)
        recoveries_json(&timeline->variants[i], out);
    buffer_add_format(out, "\n]}\n");
}

// ---- the answer ---------------------------------------------------------------------------------

static const struct {
    enum curve curve;
    const char *group, *title;
    enum answer_style style;
    bool is_final; // covers only the last quarter of the run
} totals[] = {{CURVE_ANSWERED, "", "answered", ANSWER_PERCENT, false},
              {CURVE_STALE, "", "stale reads", ANSWER_PERCENT, false},
              {CURVE_SIBLINGS, "", "reads with siblings", ANSWER_PERCENT, false},
              {CURVE_READ, "worst p99, ms", "reads", ANSWER_NUMBER, false},
              {CURVE_WRITE, "worst p99, ms", "writes", ANSWER_NUMBER, false},
              {CURVE_READ, "final p99, ms", "reads", ANSWER_NUMBER, true},
              {CURVE_WRITE, "final p99, ms", "writes", ANSWER_NUMBER, true}};

// Stepping aside takes seconds, so only the last two columns show its effect.
static size_t totals_count(const struct timeline *timeline)
{
    bool steps_aside = false;

    for (unsigned i = 0; i < timeline->count; i++)
        steps_aside |= timeline->variants[i].setup.steps_aside;
    return sizeof totals / sizeof *totals - (steps_aside ? 0 : 2);
}

static double total_of(const struct variant *variant, enum curve curve)
{
    return series_curve(&variant->series, SERIES_ALL, (struct span){0, variant->series.intervals},
                        curve);
}

// A p99 covers one interval, so it is marked if the average interval has too few requests.
static const char *total_shown(const struct variant *variant, size_t column, struct arena *arena)
{
    const struct series *series = &variant->series;
    enum curve curve = totals[column].curve;
    struct span span = {totals[column].is_final ? series->intervals * 3 / 4 : 0, series->intervals};
    double requests = sum_of(series, SERIES_ALL, (struct span){0, series->intervals},
                             curve == CURVE_READ ? SERIES_reads : SERIES_writes);
    bool is_rough = (curve == CURVE_READ || curve == CURVE_WRITE) && requests > 0 &&
                    percentile_is_rough(requests / series->intervals, 0.99);

    return arena_text(
        arena, "%s%s", is_rough ? ANSWER_ROUGH : "",
        answer_number(arena, series_curve(series, SERIES_ALL, span, curve), totals[column].style));
}

// "12% of the reads are stale", with the variant that does worst if there are several.
static const char *worst_told(const struct timeline *timeline, enum curve curve, const char *what,
                              struct arena *arena)
{
    const struct variant *worst = NULL;
    double most = 0;

    for (const struct variant *one = timeline->variants; one < timeline->variants + timeline->count;
         one++) {
        double value = curve == CURVE_ANSWERED ? 1 - total_of(one, curve) : total_of(one, curve);

        worst = value > most ? one : worst;
        most = value > most ? value : most;
    }
    if (!worst)
        return arena_text(arena, "none of the %s", what);
    if (timeline->count == 1)
        return arena_text(arena, "%s of the %s", answer_number(arena, most, ANSWER_PERCENT), what);
    return arena_text(arena, "up to %s of the %s (with %s)",
                      answer_number(arena, most, ANSWER_PERCENT), what, worst->name);
}

// When the first balance at or after this time begins; UINT64_MAX if there is none.
static uint64_t balance_next_us(const struct script *script, uint64_t from_us)
{
    uint64_t next_us = UINT64_MAX;

    for (const struct act *act = script->acts; act < script->acts + script->act_count; act++) {
        if (strcmp(act->word, "balance") == 0 && act->at_us >= from_us && act->at_us < next_us)
            next_us = act->at_us;
    }
    return next_us;
}

static bool has_balance(const struct timeline *timeline)
{
    return balance_next_us(&timeline->script, 0) != UINT64_MAX;
}

// The last intervals of the run, after every balance has begun and every move has ended.
static struct span span_balanced(const struct script *script, const struct series *series)
{
    uint32_t from = series->intervals;

    while (from > 0 && series_row(series, from - 1, SERIES_ALL)->values[SERIES_moving] == 0 &&
           balance_next_us(script, (from - 1) * series->every_us) == UINT64_MAX)
        from -= 1;
    return (struct span){from, series->intervals};
}

static const char *balances_told(const struct timeline *timeline, struct arena *arena)
{
    const char *text = "Load of the busiest node over the average:";

    for (unsigned i = 0; i < timeline->count; i++) {
        const struct variant *variant = &timeline->variants[i];
        const struct series *series = &variant->series;
        struct span before = {0,
                              (uint32_t)(balance_next_us(&timeline->script, 0) / series->every_us)};
        struct span after = span_balanced(&timeline->script, series);
        const char *result = "and the run ends before the moves do (raise seconds)";

        if (after.from < after.to)
            result = arena_text(arena, "and %s after it, from %.4g s on",
                                answer_number(arena, busiest_of(series, after), ANSWER_RATIO),
                                (double)(after.from * series->every_us) / 1e6);
        text = arena_text(arena, "%s %s before balancing%s%s, %s%c", text,
                          answer_number(arena, busiest_of(series, before), ANSWER_RATIO),
                          *variant->name ? " with " : "", variant->name, result,
                          i + 1 < timeline->count ? ';' : '.');
    }
    return text;
}

struct answer timeline_answer(const struct timeline *timeline, struct arena *arena)
{
    const struct variant *first = &timeline->variants[0];
    const char *setup = show_line(arena, options_of(timeline));
    struct answer answer = {
        "What clients observe over the whole run", {.arena = arena}, "", "", ""};

    sheet_column(&answer.sheet, &(struct sheet_column){"", "", SHEET_TEXTS, 0, 20});
    for (size_t i = 0; i < totals_count(timeline); i++)
        sheet_column(&answer.sheet,
                     &(struct sheet_column){totals[i].group, totals[i].title, SHEET_NUMBERS, 0, 0});
    for (unsigned i = 0; i < timeline->count; i++) {
        struct sheet_cell *cells = sheet_line(&answer.sheet);

        cells[0].text = timeline->variants[i].name;
        for (size_t k = 0; k < totals_count(timeline); k++)
            cells[1 + k].text = total_shown(&timeline->variants[i], k, arena);
    }
    answer.sentence =
        arena_text(arena, "Over the whole run, %s, %s, and %s.",
                   worst_told(timeline, CURVE_ANSWERED, "requests fail", arena),
                   worst_told(timeline, CURVE_STALE, "reads are stale", arena),
                   worst_told(timeline, CURVE_SIBLINGS, "reads return siblings", arena));
    if (has_balance(timeline))
        answer.notes = balances_told(timeline, arena);
    for (unsigned i = 0; i < timeline->count; i++)
        recoveries_note(&timeline->variants[i], &answer);
    answer_explain_marks(&answer);
    for (unsigned i = 0; i < timeline->count; i++) {
        const struct experiment *experiment = timeline->variants[i].grid.list;

        answer_note(&answer, experiment->caveat);
        if (experiment->means && !strstr(setup, experiment->means))
            setup = arena_text(arena, "%s%s", setup, experiment->means);
    }
    answer.setup = arena_text(arena, "Setup: %" PRIu32 " nodes; %s; a p99 covers %" PRIu64 " ms.",
                              first->series.nodes, setup, first->options.every_ms);
    return answer;
}

// ---- the table ----------------------------------------------------------------------------------

static const char *percent(struct arena *arena, double value)
{
    if (!(value == value))
        return "-";
    if (value > 0 && value < 0.001)
        return "<0.1%";
    return arena_text(arena, "%.*f%%", value < 1 && value > 0 ? 1 : 0,
                      value < 1 && value > 0.999 ? 99.9 : value * 100);
}

static const char *number(struct arena *arena, double value)
{
    return value == value ? show_digits(arena, value, 3) : "-";
}

static void cells_add(const struct series *series, struct span span, struct arena *arena,
                      struct buffer *out)
{
    double curves[CURVE_REPAIR + 1];

    for (unsigned i = 0; i <= CURVE_REPAIR; i++)
        curves[i] = series_curve(series, SERIES_ALL, span, i);
    buffer_add_format(out, "  %8s %6s %6s %5s %8s %6s", percent(arena, curves[CURVE_ANSWERED]),
                      number(arena, curves[CURVE_READ]), number(arena, curves[CURVE_WRITE]),
                      percent(arena, curves[CURVE_STALE]), percent(arena, curves[CURVE_SIBLINGS]),
                      number(arena, curves[CURVE_REPAIR]));
}

static void heads_add(const struct timeline *timeline, unsigned from, unsigned to,
                      struct buffer *out)
{
    if (timeline->count > 1) {
        buffer_add_format(out, "%7s", "");
        for (unsigned i = from; i < to; i++)
            buffer_add_format(out, "  %-44.44s", timeline->variants[i].name);
        while (out->data[out->size - 1] == ' ')
            out->size -= 1;
        buffer_add_u8(out, '\n');
    }
    buffer_add_format(out, "%7s", "s");
    for (unsigned i = from; i < to; i++)
        buffer_add_format(out, "  %8s %6s %6s %5s %8s %6s", "answered", "read", "write", "stale",
                          "siblings", "repair");
    buffer_add_format(out, "%s\n", has_balance(timeline) ? " busiest" : "");
}

// What begins from one time up to another, a line each.
static void acts_add(const struct script *script, uint64_t from_us, uint64_t to_us,
                     struct buffer *out)
{
    for (unsigned i = 0; i < script->act_count; i++) {
        const struct act *act = &script->acts[i];

        if (act->at_us >= from_us && act->at_us < to_us)
            buffer_add_format(out, "%7.4g  -- %s\n", (double)act->at_us / 1e6, act->text);
    }
}

// How many intervals share a line: 1, 2, 5, 10, ..
static uint32_t step_of(const struct series *series)
{
    uint32_t step = 1;

    for (unsigned i = 0; series->intervals > (uint64_t)LINES_MAX * step; i++)
        step = i % 3 == 1 ? step / 2 * 5 : step * 2;
    return step;
}

// How many variants fit side by side. A balance adds a column for the load.
static unsigned beside(const struct timeline *timeline, unsigned columns)
{
    return has_balance(timeline) || columns < TABLE_COLUMNS ? 1 : 2;
}

static void columns_add(const struct timeline *timeline, unsigned from, unsigned count,
                        struct arena *arena, struct buffer *out)
{
    const struct series *series = &timeline->variants[0].series;
    uint32_t step = step_of(series);
    unsigned to = from + count < timeline->count ? from + count : timeline->count;

    heads_add(timeline, from, to, out);
    for (uint32_t at = 0; at < series->intervals; at += step) {
        struct span span = {at, at + step < series->intervals ? at + step : series->intervals};
        uint64_t from_us = at * series->every_us;

        acts_add(&timeline->script, from_us, from_us + 1, out);
        buffer_add_format(out, "%7.4g", (double)from_us / 1e6);
        for (unsigned i = from; i < to; i++)
            cells_add(&timeline->variants[i].series, span, arena, out);
        if (has_balance(timeline))
            buffer_add_format(out, " %7s",
                              answer_number(arena,
                                            busiest_of(&timeline->variants[from].series, span),
                                            ANSWER_RATIO));
        buffer_add_u8(out, '\n');
        acts_add(&timeline->script, from_us + 1, span.to * series->every_us, out);
    }
}

void timeline_table(const struct timeline *timeline, unsigned columns, struct buffer *out)
{
    const struct variant *first = &timeline->variants[0];
    struct arena arena = {0};
    struct answer answer = timeline_answer(timeline, &arena);

    answer_write(&answer,
                 &(struct table_setup){.columns = columns, .color = first->options.shared.color},
                 out);
    buffer_add_u8(out, '\n');
    sheet_paragraph(out,
                    "Over time (read and write: worst p99 in ms; stale and siblings: share of "
                    "reads; repair: keys/s):",
                    columns, 0);
    for (unsigned from = 0; from < timeline->count; from += beside(timeline, columns)) {
        if (from > 0)
            buffer_add_u8(out, '\n');
        columns_add(timeline, from, beside(timeline, columns), &arena, out);
    }
    arena_done(&arena);
}
