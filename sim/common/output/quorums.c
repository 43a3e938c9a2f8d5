// SPDX-License-Identifier: Apache-2.0
#include "sim/common/output/quorums.h"

#include "sim/common/output/comparison.h"

// One case. A value that was not measured is not a number.
struct setting {
    const struct entrant *entrant;
    double n, r, w;
    double read_ms[2], write_ms[2]; // p50 and p99
    double stale;                   // share of all reads
    double missed;                  // share of the reads that follow a write at the first t
    double missed_other;            // the same in the other model of a coordinator
    double failed;                  // the higher share, of reads or of writes
};

struct sweep {
    const struct view *view;
    struct setting *settings;
    size_t count;
    bool has_schemes;
    const struct entrant *subject; // the scheme and conditions of the sentence and the chart
    const char *subject_name;      // empty if there are no others
    const char *when;              // "right after a write"; NULL if that was not measured
};

bool quorums_vary(const struct view *view)
{
    return view->varies[LABEL_REPLICAS] || view->varies[LABEL_R] || view->varies[LABEL_W];
}

static double mean(const struct view_case *one, const char *subject, const char *metric)
{
    return view_mean(one, &(struct spot){.subject = subject, .metric = metric});
}

static struct setting setting_of(const struct entrant *entrant)
{
    const double none = __builtin_nan("");
    const struct view_case *one = entrant->one;
    double reads = mean(one, "reads", "available"), writes = mean(one, "writes", "available");
    double other = mean(one, NULL, "p-consistent-replica");
    struct setting setting = {
        .entrant = entrant,
        .n = none,
        .r = none,
        .w = none,
        .read_ms = {mean(one, "reads", "p50"), mean(one, "reads", "p99")},
        .write_ms = {mean(one, "writes", "p50"), mean(one, "writes", "p99")},
        .stale = mean(one, "reads", "stale"),
        .missed = 1 - mean(one, NULL, "p-consistent"),
        .missed_other = 1 - (other == other ? other : mean(one, NULL, "p-consistent-apart")),
        .failed = 1 - (writes < reads || reads != reads ? writes : reads)};

    (void)view_number(one, LABEL_REPLICAS, &setting.n);
    (void)view_number(one, LABEL_R, &setting.r);
    (void)view_number(one, LABEL_W, &setting.w);
    return setting;
}

static const char *block_name(const struct sweep *sweep, const struct entrant *entrant)
{
    const char *scheme = sweep->has_schemes ? entrant->scheme : "";

    return arena_text(sweep->view->arena, "%s%s%s", scheme,
                      *scheme && *entrant->conditions ? ", " : "", entrant->conditions);
}

// The subject is the first scheme under the last conditions.
static struct sweep sweep_of(const struct view *view)
{
    struct comparison comparison = comparison_of(view, true);
    const struct row *first = view_find(view->cases, &(struct spot){.metric = "p-consistent"});
    struct sweep sweep = {.view = view, .count = comparison.count, .subject = comparison.entrants};

    sweep.has_schemes = comparison.scheme_count > 1;
    sweep.settings = arena_new(view->arena, sweep.count * sizeof *sweep.settings);
    for (size_t i = 0; i < comparison.count; i++) {
        if (strcmp(comparison.entrants[i].scheme, comparison.schemes[0]) == 0)
            sweep.subject = &comparison.entrants[i];
        sweep.settings[i] = setting_of(&comparison.entrants[i]);
    }
    sweep.subject_name = block_name(&sweep, sweep.subject);
    if (first)
        sweep.when = strcmp(first->labels[LABEL_AT], "0") == 0
                         ? "right after a write"
                         : arena_text(view->arena, "%s ms after a write", first->labels[LABEL_AT]);
    return sweep;
}

static bool is_alike(const struct entrant *a, const struct entrant *b)
{
    return strcmp(a->scheme, b->scheme) == 0 && strcmp(a->conditions, b->conditions) == 0;
}

static double staleness(const struct sweep *sweep, const struct setting *setting)
{
    return sweep->when ? setting->missed : setting->stale;
}

static double latency(const struct setting *setting)
{
    double read = setting->read_ms[1], write = setting->write_ms[1];

    return read != read ? write : write != write ? read : read + write;
}

static const char *quorum_name(const struct sweep *sweep, const struct setting *setting)
{
    const struct view *view = sweep->view;
    const struct view_case *one = setting->entrant->one;

    return arena_text(view->arena, "%s %s %s", view_pair(view, one, LABEL_REPLICAS),
                      view_pair(view, one, LABEL_R), view_pair(view, one, LABEL_W));
}

// ---- the table ----------------------------------------------------------------------------------

static const char *cell(const struct sweep *sweep, double value, enum answer_style style)
{
    return value == value ? answer_number(sweep->view->arena, value, style) : "";
}

static const struct row *row_of(const struct setting *setting, const char *subject,
                                const char *metric)
{
    return view_find(setting->entrant->one, &(struct spot){.subject = subject, .metric = metric});
}

static struct sheet_cell measured(const struct sweep *sweep, const struct row *row, double value,
                                  enum answer_style style)
{
    return answer_cell(sweep->view->arena, value == value ? row : NULL, value, style);
}

// There is no room for the errors of the medians, which are far smaller than those of the tails.
static void line_add(const struct sweep *sweep, const struct setting *setting, bool any_failed,
                     struct sheet *sheet)
{
    const struct view *view = sweep->view;
    const struct entrant *entrant = setting->entrant;
    const struct sheet_cell cells[] = {
        {.text = view_label(view, entrant->one, LABEL_REPLICAS)},
        {.text = view_label(view, entrant->one, LABEL_R)},
        {.text = view_label(view, entrant->one, LABEL_W)},
        {.text =
             measured(sweep, row_of(setting, "reads", "p50"), setting->read_ms[0], ANSWER_NUMBER)
                 .text},
        measured(sweep, row_of(setting, "reads", "p99"), setting->read_ms[1], ANSWER_NUMBER),
        {.text =
             measured(sweep, row_of(setting, "writes", "p50"), setting->write_ms[0], ANSWER_NUMBER)
                 .text},
        measured(sweep, row_of(setting, "writes", "p99"), setting->write_ms[1], ANSWER_NUMBER),
        measured(sweep, row_of(setting, NULL, "p-consistent"), setting->missed, ANSWER_PERCENT),
        measured(sweep, row_of(setting, "reads", "stale"), setting->stale, ANSWER_PERCENT),
        {.text = cell(sweep, setting->missed_other, ANSWER_PERCENT)},
        {.text =
             setting->r == setting->r ? number_text(view->arena, setting->n - setting->r, 2) : ""},
        {.text =
             setting->w == setting->w ? number_text(view->arena, setting->n - setting->w, 2) : ""},
        {.text = any_failed ? cell(sweep, setting->failed, ANSWER_PERCENT) : ""}};

    memcpy(sheet_line(sheet), cells, sizeof cells);
}

// The lines of all settings with the scheme and conditions of the first one.
static void block_add(const struct sweep *sweep, const struct setting *first, bool *is_added,
                      struct sheet *sheet)
{
    bool any_failed = false;

    for (size_t i = 0; i < sweep->count; i++)
        any_failed |= sweep->settings[i].failed > 0;
    for (size_t i = 0; i < sweep->count; i++) {
        if (!is_alike(sweep->settings[i].entrant, first->entrant))
            continue;
        line_add(sweep, &sweep->settings[i], any_failed, sheet);
        is_added[i] = true;
    }
}

static void table_add(const struct sweep *sweep, struct sheet *sheet)
{
    static const struct sheet_column columns[] = {
        {"", "N", SHEET_NUMBERS, 0, 0},
        {"", "R", SHEET_NUMBERS, 0, 0},
        {"", "W", SHEET_NUMBERS, 0, 0},
        {"read, ms", "p50", SHEET_NUMBERS, 3, 0},
        {"read, ms", "p99", SHEET_NUMBERS, 0, 0},
        {"write, ms", "p50", SHEET_NUMBERS, 3, 0},
        {"write, ms", "p99", SHEET_NUMBERS, 0, 0},
        {"stale reads", "after a write", SHEET_NUMBERS, 0, 0},
        {"stale reads", "of all reads", SHEET_NUMBERS, 1, 0},
        {"stale reads", "other model", SHEET_NUMBERS, 1, 0},
        {"may be down", "reads", SHEET_NUMBERS, 2, 0},
        {"may be down", "writes", SHEET_NUMBERS, 2, 0},
        {"", "errors", SHEET_NUMBERS, 1, 0}};
    bool *is_added = arena_new(sheet->arena, sweep->count * sizeof *is_added);

    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
        sheet_column(sheet, &columns[i]);
    for (size_t i = 0; i < sweep->count; i++) {
        if (!is_added[i] && *sweep->subject_name)
            sheet_heading(sheet, block_name(sweep, sweep->settings[i].entrant));
        if (!is_added[i])
            block_add(sweep, &sweep->settings[i], is_added, sheet);
    }
}

// ---- the sentence -------------------------------------------------------------------------------

// Leaves out what was not measured, such as the writes of a workload that only reads.
static const char *setting_told(const struct sweep *sweep, const struct setting *setting)
{
    struct arena *arena = sweep->view->arena;
    const char *stale = cell(sweep, staleness(sweep, setting), ANSWER_PERCENT);
    const char *read =
        measured(sweep, row_of(setting, "reads", "p99"), setting->read_ms[1], ANSWER_NUMBER).text;
    const char *write =
        measured(sweep, row_of(setting, "writes", "p99"), setting->write_ms[1], ANSWER_NUMBER).text;

    if (*stale)
        stale = arena_text(arena, "%s of the reads%s%s are stale, and ", stale,
                           sweep->when ? " " : "", sweep->when ? sweep->when : "");
    return arena_text(arena, "with %s, %sthe p99 is %s%s%s%s%s", quorum_name(sweep, setting), stale,
                      read,
                      *read    ? " ms for reads"
                      : *write ? ""
                               : "unknown",
                      *read && *write ? " and " : "", write, *write ? " ms for writes" : "");
}

static double tolerated(const struct setting *setting)
{
    return setting->n - (setting->r > setting->w ? setting->r : setting->w);
}

// Contrasts the smallest quorums with those that overlap and tolerate the most failures.
static const char *sentence_of(const struct sweep *sweep)
{
    struct arena *arena = sweep->view->arena;
    const struct setting *least = NULL, *safe = NULL;
    const char *text;

    for (const struct setting *one = sweep->settings; one < sweep->settings + sweep->count; one++) {
        if (!is_alike(one->entrant, sweep->subject))
            continue;
        if (!least || one->r + one->w - one->n < least->r + least->w - least->n)
            least = one;
        if (one->r + one->w > one->n &&
            (!safe || tolerated(one) > tolerated(safe) ||
             (tolerated(one) == tolerated(safe) && one->r + one->w < safe->r + safe->w)))
            safe = one;
    }
    text = setting_told(sweep, least);
    if (safe && safe != least)
        text = arena_text(arena, "%s; %s", text, setting_told(sweep, safe));
    return *sweep->subject_name ? arena_text(arena, "for %s %s", sweep->subject_name, text) : text;
}

static const char *notes_of(const struct sweep *sweep)
{
    const struct view *view = sweep->view;
    bool is_apart = view_has(view, &(struct spot){.metric = "p-consistent-replica"});

    if (strcmp(view->question, "staleness") == 0)
        return arena_text(view->arena, "The figures assume %s. The other model is %s.",
                          is_apart ? MODEL_APART : MODEL_REPLICA,
                          is_apart ? MODEL_REPLICA : MODEL_APART);
    return arena_text(view->arena,
                      "%sThe share of all reads that are stale depends on how often this workload "
                      "reads a key that was just written. The last columns count the replicas of a "
                      "key that may be down without the help of fallback nodes.",
                      sweep->when
                          ? "Choose quorums by the stale reads after a write, which are the "
                            "worst case. "
                          : "");
}

void quorums_answer(const struct view *view, struct answer *answer)
{
    struct sweep sweep = sweep_of(view);

    answer->heading = "Latency, stale reads and failures tolerated, by N, R and W";
    table_add(&sweep, &answer->sheet);
    answer->sentence = sentence_of(&sweep);
    answer->notes = notes_of(&sweep);
}

// ---- the chart ----------------------------------------------------------------------------------

// The range of the latency adds up the ranges of its two parts.
static struct chart_point point_of(const struct sweep *sweep, const struct setting *setting)
{
    const struct row *tails[] = {row_of(setting, "reads", "p99"), row_of(setting, "writes", "p99")};
    const struct row *stale = row_of(setting, NULL, sweep->when ? "p-consistent" : "stale");
    struct chart_point point = {
        .x = 100 * staleness(sweep, setting), .mean = latency(setting), .mark = __builtin_nan("")};

    for (size_t i = 0; i < sizeof tails / sizeof *tails; i++) {
        if (!tails[i] || tails[i]->value.mean != tails[i]->value.mean)
            continue;
        point.low += tails[i]->value.p5;
        point.high += tails[i]->value.p95;
        point.is_overloaded |= tails[i]->is_overloaded;
    }
    if (stale) {
        point.x_low = 100 * (sweep->when ? 1 - stale->value.p95 : stale->value.p5);
        point.x_high = 100 * (sweep->when ? 1 - stale->value.p5 : stale->value.p95);
    }
    return point;
}

bool quorums_chart(const struct view *view, struct chart *out)
{
    struct arena *arena = view->arena;
    struct sweep sweep = sweep_of(view);
    struct chart_panel *panel = arena_new(arena, sizeof *panel);
    const char **names = arena_new(arena, sweep.count * sizeof *names);

    *panel = (struct chart_panel){"", arena_new(arena, sweep.count * sizeof *panel->series), 0};
    for (const struct setting *one = sweep.settings; one < sweep.settings + sweep.count; one++) {
        struct chart_point *point = arena_new(arena, sizeof *point);
        double ms = latency(one);

        *point = point_of(&sweep, one);
        if (!is_alike(one->entrant, sweep.subject) || point->x != point->x || ms - ms != 0)
            continue;
        names[panel->count] = arena_text(arena, "%s%s", quorum_name(&sweep, one),
                                         point->is_overloaded ? " (overloaded)" : "");
        panel->series[panel->count] = (struct chart_series){
            names[panel->count], one->r + one->w > one->n ? 0 : 1, false, point, 1};
        panel->count += 1;
    }
    *out = (struct chart){
        .name = arena_text(arena, "%s-quorums", view->question),
        .title = arena_text(arena, "Latency against staleness%s%s", *sweep.subject_name ? ": " : "",
                            sweep.subject_name),
        .x_short = "% stale",
        .x_title = arena_text(arena, "%% stale %s", sweep.when ? sweep.when : "of all reads"),
        .y_title = "read p99 + write p99, ms",
        .unit = "ms",
        .kind = CHART_POINTS,
        .series = names,
        .series_count = panel->count,
        .panels = panel,
        .panel_count = 1};
    return panel->count > 1;
}
