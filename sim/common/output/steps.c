// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/steps.h"

#include "base/sheet.h"
#include "sim/common/output/digits.h"
#include "sim/common/output/show.h"

enum { SIDE_BY_SIDE = 3, STEP_COLUMNS = 4, COLUMNS_EACH = 3 };

static const char *decimals(struct arena *arena, double value, unsigned count)
{
    struct buffer out = {0};
    const char *text;

    if (value != value)
        return "-";
    digits_write_fixed(&out, value, count);
    text = arena_text(arena, "%.*s", (int)out.size, (const char *)out.data);
    buffer_done(&out);
    return text;
}

// "80 ms", "0.5 s", "12 min", "3.4 h", "12 days".
static const char *span(struct arena *arena, double seconds)
{
    static const struct {
        const char *unit;
        double seconds, up_to;
    } units[] = {{"ms", 0.001, 0.1},
                 {"s", 1, 100},
                 {"min", 60, 6000},
                 {"h", 3600, 172800},
                 {"days", 86400, 0}};
    unsigned unit = 0;

    if (seconds != seconds || seconds == 0)
        return seconds == 0 ? "0" : "-";
    while (units[unit].up_to > 0 && seconds >= units[unit].up_to)
        unit += 1;
    return arena_text(arena, "%s %s", number_text(arena, seconds / units[unit].seconds, 2),
                      units[unit].unit);
}

static const char *percent(struct arena *arena, double share)
{
    return share == 0 ? "0" : show_percent(arena, share);
}

static double mean_of(const struct view_case *one, const struct row *step, const char *subject,
                      const char *metric)
{
    return view_mean(one, &(struct spot){.event = step->labels[LABEL_EVENT],
                                         .subject = subject,
                                         .metric = metric,
                                         .at = step->labels[LABEL_AT]});
}

static void columns_add(struct sheet *sheet, const struct view *view,
                        const struct view_case *const *cases, size_t count)
{
    static const char *const titles[COLUMNS_EACH] = {"moved", "takes", "peak"};

    sheet_column(sheet, &(struct sheet_column){"", "", SHEET_NUMBERS, 0, 0});
    sheet_column(sheet, &(struct sheet_column){"", "step", SHEET_TEXTS, 0, 0});
    sheet_column(sheet, &(struct sheet_column){"", "nodes", SHEET_NUMBERS, 2, 0});
    sheet_column(sheet, &(struct sheet_column){"", "least", SHEET_NUMBERS, 3, 0});
    for (size_t i = 0; i < count * COLUMNS_EACH; i++) {
        const char *series = view_series(view, cases[i / COLUMNS_EACH], LABELS);

        sheet_column(sheet, &(struct sheet_column){series, titles[i % COLUMNS_EACH], SHEET_NUMBERS,
                                                   i % COLUMNS_EACH == 1, 0});
    }
}

// The line of a step, or of all together, which has neither nodes nor a peak.
static void line_add(struct sheet *sheet, const struct row *step,
                     const struct view_case *const *cases, size_t count)
{
    struct sheet_cell *cells = sheet_line(sheet);
    struct arena *arena = sheet->arena;
    bool one = *step->labels[LABEL_AT];

    cells[0].text = step->labels[LABEL_AT];
    cells[1].text = show_line(arena, step->labels[LABEL_EVENT]);
    if (one) {
        cells[2].text = number_text(arena, mean_of(cases[0], step, "", "nodes"), 9);
        cells[3].text = percent(arena, mean_of(cases[0], step, "keys", "minimum"));
    }
    for (size_t i = 0; i < count; i++) {
        struct sheet_cell *own = cells + STEP_COLUMNS + i * COLUMNS_EACH;

        own[0].text = percent(arena, mean_of(cases[i], step, "keys", "moved"));
        own[1].text = span(arena, mean_of(cases[i], step, "bytes", "time"));
        if (one)
            own[2].text = decimals(arena, mean_of(cases[i], step, "load", "peak/average"), 2);
    }
}

static void sheet_add(const struct view *view, const struct table_setup *setup,
                      const struct view_case *const *cases, size_t count, struct buffer *out)
{
    const struct sheet_look look = {.columns = setup->columns,
                                    .colour = setup->color,
                                    .title = "\x1b[1m",
                                    .rest = "--format csv"};
    struct sheet sheet = {.arena = view->arena};
    const struct spot moves = {.subject = "keys", .metric = "moved"};

    columns_add(&sheet, view, cases, count);
    for (size_t i = 0; i < cases[0]->count; i++) {
        if (view_matches(cases[0]->rows[i], &moves))
            line_add(&sheet, cases[0]->rows[i], cases, count);
    }
    sheet_write(&sheet, &look, out);
}

// The cases of the context of `first` that were not written; marks them.
static size_t context_take(const struct view *view, size_t first, bool *written,
                           const struct view_case **out)
{
    const char *context = view_context(view, &view->cases[first], LABELS);
    size_t count = 0;

    for (size_t i = first; i < view->count && count < SIDE_BY_SIDE; i++) {
        if (written[i] || strcmp(view_context(view, &view->cases[i], LABELS), context) != 0)
            continue;
        written[i] = true;
        out[count++] = &view->cases[i];
    }
    return count;
}

void steps_write(const struct view *view, const struct table_setup *setup, struct buffer *out)
{
    bool *written = arena_new(view->arena, view->count * sizeof *written);
    const char *before = "";

    for (size_t first = 0; first < view->count; first++) {
        const struct view_case *cases[SIDE_BY_SIDE];
        const char *context = view_context(view, &view->cases[first], LABELS);
        size_t count;

        if (written[first])
            continue;
        if (first > 0)
            buffer_add_u8(out, '\n');
        if (strcmp(context, before) != 0)
            sheet_paragraph(out, context, setup->columns, 0);
        before = context;
        count = context_take(view, first, written, cases);
        sheet_add(view, setup, cases, count, out);
    }
}
