// SPDX-License-Identifier: Apache-2.0
// Which sheets a question is shown in: the metrics that people ask for first.
#include "base/sheet.h"
#include "sim/common/output/answer.h"
#include "sim/common/output/show.h"
#include "sim/common/output/steps.h"
#include "sim/common/output/view.h"

// ---------------------------------------------------------------- form

// A sheet of a view: columns for what tells the lines apart, then columns of metrics. The lines
// come context by context, so that series of one context stand below each other.

enum { FORM_WORDS = 30 }; // columns of words that are wider are cut before all else

// A column of metrics: what is looked up, and how it is called.
struct form_metric {
    struct spot spot;
    const char *group;
    const char *title;
    unsigned rank;
    const char *below; // not NULL: divided by the mean of this metric of the same spot
};

struct form {
    const struct view *view;
    const enum label *extras; // of LABEL_EVENT.. LABEL_AT, such as the event
    unsigned extra_count;
    const struct form_metric *metrics;
    unsigned metric_count;
    const struct view_case **cases; // by context; view->count of them
    struct sheet sheet;
    enum label contexts[LABELS];
    unsigned context_count;
    bool scheme; // there is a column of schemes
};

// Cases of one context behind the first of them; the contexts in order of appearance.
static void order_cases(struct form *form)
{
    const struct view *view = form->view;
    struct arena *arena = view->arena;
    const char **contexts = arena_alloc(arena, view->count * sizeof *contexts);
    bool *taken = arena_new(arena, view->count * sizeof *taken);
    size_t count = 0;

    form->cases = arena_alloc(arena, view->count * sizeof *form->cases);
    for (size_t i = 0; i < view->count; i++)
        contexts[i] = view_context(view, &view->cases[i], LABELS);
    for (size_t i = 0; i < view->count; i++) {
        for (size_t j = i; j < view->count && !taken[i]; j++) {
            if (taken[j] || strcmp(contexts[i], contexts[j]) != 0)
                continue;
            taken[j] = j > i;
            form->cases[count++] = &view->cases[j];
        }
    }
}

static void add_label(struct form *form, enum label label)
{
    struct sheet_column column = {"", label_about[label].title, SHEET_LABELS, 0, 0};

    if (!label_about[label].number) {
        column.kind = SHEET_WORDS;
        column.least = FORM_WORDS;
    }
    sheet_column(&form->sheet, &column);
}

// Columns for the contexts, then the extras, the schemes and the metrics. Extras and metrics must
// outlive the form.
static struct form form_of(const struct view *view, const enum label *extras, unsigned extra_count,
                           const struct form_metric *metrics, unsigned metric_count)
{
    struct form form = {.view = view,
                        .extras = extras,
                        .extra_count = extra_count,
                        .metrics = metrics,
                        .metric_count = metric_count,
                        .sheet = {.arena = view->arena}};

    order_cases(&form);
    for (enum label label = VIEW_FIRST; label <= VIEW_LAST; label++) {
        if (!view->varies[label])
            continue;
        if (label == LABEL_SCHEME || view_is_own(label)) {
            form.scheme = true;
            continue;
        }
        form.contexts[form.context_count++] = label;
        add_label(&form, label);
    }
    for (unsigned i = 0; i < extra_count; i++)
        add_label(&form, extras[i]);
    if (form.scheme)
        add_label(&form, LABEL_SCHEME);
    for (unsigned i = 0; i < metric_count; i++)
        sheet_column(&form.sheet, &(struct sheet_column){metrics[i].group, metrics[i].title,
                                                         SHEET_NUMBERS, metrics[i].rank, 0});
    return form;
}

// The first of form->cases behind `first` that is of another context, or their count.
static size_t form_next_context(const struct form *form, size_t first)
{
    const struct view *view = form->view;
    const char *context = view_context(view, form->cases[first], LABELS);
    size_t next = first + 1;

    while (next < view->count &&
           strcmp(view_context(view, form->cases[next], LABELS), context) == 0)
        next += 1;
    return next;
}

// Milliseconds are said once, in the group.
static struct sheet_cell cell_of(const struct view *view, const struct view_case *one,
                                 const struct form_metric *metric, struct spot spot)
{
    const struct row *row = view_find(one, &spot);
    struct sheet_cell cell = {.text = ""};

    if (!row)
        return cell;
    if (metric->below) {
        spot.metric = metric->below;
        cell.text = show_number(view->arena, row->value.mean / view_mean(one, &spot));
        return cell;
    }
    cell.text = show_value(
        view->arena, row->value.mean,
        strcmp(row->unit, "ms") == 0 || strcmp(spot.metric, "copied") == 0 ? "" : row->unit);
    cell.text = answer_marked(view->arena, row, cell.text);
    cell.range = show_range(view->arena, row);
    return cell;
}

// A line of a case: `at` adds to the spots of all metrics what is not NULL in it; its texts fill
// the columns of the extras. No line when the case has none of the rows.
static void form_line(struct form *form, const struct view_case *one, const struct spot *at)
{
    const struct view *view = form->view;
    struct sheet_cell *cells = arena_new(view->arena, form->metric_count * sizeof *cells);
    struct sheet_cell *line;
    bool any = false;

    for (unsigned i = 0; i < form->metric_count; i++) {
        struct spot spot = form->metrics[i].spot;

        for (unsigned k = 0; k < LABELS - LABEL_EVENT; k++)
            spot.texts[k] = spot.texts[k] ? spot.texts[k] : at->texts[k];
        cells[i] = cell_of(view, one, &form->metrics[i], spot);
        any |= *cells[i].text != 0;
    }
    if (!any)
        return;
    line = sheet_line(&form->sheet);
    for (unsigned i = 0; i < form->context_count; i++)
        (line++)->text = view_label(view, one, form->contexts[i]);
    for (unsigned i = 0; i < form->extra_count; i++) {
        const char *text = at->texts[form->extras[i] - LABEL_EVENT];

        (line++)->text = text ? show_line(view->arena, text) : "";
    }
    if (form->scheme)
        (line++)->text = view_series(view, one, LABELS);
    memcpy(line, cells, form->metric_count * sizeof *cells);
}

// ---------------------------------------------------------------- tables

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

enum { HOT_LINES = 5, HOT_LINES_MANY = 1, MANY_CASES = 3, POINTS_MAX = 24 };

struct writing {
    const struct view *view;
    const struct table_setup *setup;
    struct buffer *out;
};

static void heading(const struct writing *writing, const char *text)
{
    buffer_add_format(writing->out, "\n%s%s%s\n", writing->setup->color ? "\x1b[1m" : "", text,
                      writing->setup->color ? "\x1b[0m" : "");
}

static void finish(const struct writing *writing, const struct form *form)
{
    const struct sheet_look look = {.columns = writing->setup->columns,
                                    .colour = writing->setup->color,
                                    .title = "\x1b[1m",
                                    .rest = "--format csv"};

    sheet_write(&form->sheet, &look, writing->out);
}

// What makes lines beside the cases: the values that a label has in rows of that metric.
struct by {
    enum label label;
    const char *metric; // NULL: any
    const char *title;  // of the column; NULL: the label's
    bool sent;          // only where the metric is above 0 in some case
};

static bool is_sent(const struct view *view, const struct spot *spot, const char *metric)
{
    struct spot count = *spot;
    bool sent = false;

    count.metric = metric;
    for (size_t i = 0; i < view->count; i++)
        sent |= view_mean(&view->cases[i], &count) > 0;
    return sent;
}

// A sheet under a heading (NULL: none), when there are such rows: context by context, lines of all
// its cases for each of the values.
static void lines(const struct writing *writing, const char *title,
                  const struct form_metric *metrics, unsigned count, const struct by *by)
{
    const struct view *view = writing->view;
    const char **values = NULL;
    size_t value_count = 1;
    struct form form = form_of(view, by ? &by->label : NULL, by != NULL, metrics, count);

    if (by)
        value_count = view_values(view, &(struct spot){.metric = by->metric}, by->label, &values);
    if (by && by->title)
        form.sheet.columns[form.context_count].title = by->title;
    for (size_t first = 0, next; first < view->count; first = next) {
        next = form_next_context(&form, first);
        for (size_t i = 0; i < value_count * (next - first); i++) {
            struct spot spot = {0};

            if (by)
                spot.texts[by->label - LABEL_EVENT] = values[i / (next - first)];
            if (!by || !by->sent || is_sent(view, &spot, by->metric))
                form_line(&form, form.cases[first + i % (next - first)], &spot);
        }
    }
    if (form.sheet.line_count == 0)
        return;
    if (title)
        heading(writing, title);
    finish(writing, &form);
}

// ---- balance --------------------------------------------------------------------------------

static const struct form_metric balance_metrics[] = {
    {{.metric = "peak/average"}, "", "peak/avg", 0, NULL},
    {{.metric = "min/average"}, "", "min/avg", 2, NULL},
    {{.metric = "cv"}, "", "cv", 3, NULL},
    {{.metric = "gini"}, "", "gini", 4, NULL},
    {{.metric = "efficiency"}, "", "efficiency", 1, NULL},
    {{.metric = "p99/average"}, "", "p99/avg", 5, NULL},
};

static void hot_shards(const struct writing *writing)
{
    static const struct form_metric metrics[] = {{{.metric = "share"}, "", "of load", 0, NULL}};
    static const enum label extras[] = {LABEL_AT};
    size_t lines = writing->view->count > MANY_CASES ? HOT_LINES_MANY : HOT_LINES;
    unsigned note;
    struct form form = form_of(writing->view, extras, lines > 1, metrics, COUNT(metrics));

    if (lines > 1)
        form.sheet.columns[form.context_count].title = "rank";
    note =
        sheet_column(&form.sheet, &(struct sheet_column){"", "which", SHEET_WORDS, 1, FORM_WORDS});
    for (size_t i = 0; i < writing->view->count; i++) {
        const struct view_case *one = form.cases[i];
        size_t done = 0;

        for (size_t j = 0; j < one->count && done < lines; j++) {
            const struct row *row = one->rows[j];
            struct spot spot = {.subject = "hot-shard", .at = row->labels[LABEL_AT]};

            if (strcmp(row->labels[LABEL_SUBJECT], "hot-shard") != 0)
                continue;
            form_line(&form, one, &spot);
            form.sheet.lines[form.sheet.line_count - 1].cells[note].text =
                show_line(writing->view->arena, row->note);
            done += 1;
        }
    }
    if (form.sheet.line_count == 0)
        return;
    heading(writing, lines == 1 ? "The hottest shard or range" : "The hottest shards or ranges");
    finish(writing, &form);
}

static void balance(const struct writing *writing)
{
    static const struct {
        struct spot spot;
        const char *heading;
    } blocks[] = {
        {{.subject = "keys", .copies = "1"}, "Keys on nodes, first replica"},
        {{.subject = "keys", .copies = "all"}, "Keys on nodes, all replicas"},
        {{.subject = "load", .copies = "1"}, "Load of nodes, first replica"},
        {{.subject = "load", .copies = "all"}, "Load of nodes, all replicas"},
        {{.subject = "shard-keys"}, "Keys in shards or ranges"},
        {{.subject = "shard-load"}, "Load of shards or ranges"},
    };
    static const enum label extras[] = {LABEL_SUBJECT, LABEL_COPIES};
    bool blocked = writing->view->count > 1;
    struct form form = form_of(writing->view, extras, blocked ? 0 : COUNT(extras), balance_metrics,
                               COUNT(balance_metrics));

    for (size_t i = 0; i < COUNT(blocks); i++) {
        bool all = blocks[i].spot.copies && strcmp(blocks[i].spot.copies, "all") == 0;

        if ((all && view_single_copy(writing->view)) || !view_has(writing->view, &blocks[i].spot))
            continue;
        if (blocked)
            sheet_heading(&form.sheet, blocks[i].heading);
        for (size_t k = 0; k < writing->view->count; k++)
            form_line(&form, form.cases[k], &blocks[i].spot);
    }
    finish(writing, &form);
    hot_shards(writing);
}

// ---- movement, latency, staleness, cost -----------------------------------------------------

static void movement(const struct writing *writing)
{
    static const struct form_metric metrics[] = {
        {{.subject = "keys", .copies = "all", .metric = "moved"}, "copies", "moved", 0, NULL},
        {{.subject = "keys", .copies = "all", .metric = "minimum"}, "copies", "minimum", 2, NULL},
        {{.subject = "keys", .copies = "all", .metric = "moved"}, "copies", "ratio", 1, "minimum"},
        {{.subject = "keys", .copies = "all", .metric = "copied"}, "copies", "made", 5, NULL},
        {{.subject = "keys", .copies = "1", .metric = "moved"}, "owners", "moved", 4, NULL},
        {{.subject = "load", .copies = "all", .metric = "peak/average"}, "", "peak load", 3, NULL},
        {{.subject = "keys", .copies = "all", .metric = "peak/average"}, "", "peak keys", 6, NULL},
        {{.subject = "bytes", .copies = "all", .metric = "moved"}, "bytes", "moved", 7, NULL},
    };

    lines(writing, NULL, metrics, COUNT(metrics), &(struct by){.label = LABEL_EVENT});
}

static void latency(const struct writing *writing)
{
    static const struct form_metric metrics[] = {
        {{.subject = "reads", .metric = "mean"}, "reads, ms", "mean", 4, NULL},
        {{.subject = "reads", .metric = "p50"}, "reads, ms", "p50", 3, NULL},
        {{.subject = "reads", .metric = "p99"}, "reads, ms", "p99", 0, NULL},
        {{.subject = "reads", .metric = "p99.9"}, "reads, ms", "p99.9", 1, NULL},
        {{.subject = "writes", .metric = "mean"}, "writes, ms", "mean", 6, NULL},
        {{.subject = "writes", .metric = "p50"}, "writes, ms", "p50", 5, NULL},
        {{.subject = "writes", .metric = "p99"}, "writes, ms", "p99", 2, NULL},
        {{.subject = "writes", .metric = "p99.9"}, "writes, ms", "p99.9", 3, NULL},
        {{.metric = "busiest"}, "", "busiest", 7, NULL},
        {{.metric = "extra-requests"}, "", "hedges", 8, NULL},
    };
    static const struct form_metric most[] = {{{.metric = "max-load"}, "", "max load", 0, NULL}};

    lines(writing, NULL, metrics, COUNT(metrics), &(struct by){LABEL_AT, "p99", "load", false});
    lines(writing, "Highest load before the hottest node saturates", most, COUNT(most), NULL);
}

// Columns at so many points of a curve, evenly chosen when there are more than fit; when they are
// too wide still, every second goes first.
static void curve(const struct writing *writing, const char *metric, const char *title,
                  const char *prefix)
{
    struct form_metric metrics[POINTS_MAX];
    const char **points;
    size_t all = view_values(writing->view, &(struct spot){.metric = metric}, LABEL_AT, &points);
    size_t count = all < POINTS_MAX ? all : POINTS_MAX;

    for (size_t i = 0; i < count; i++) {
        const char *at = points[count == 1 ? 0 : i * (all - 1) / (count - 1)];
        unsigned halvings = 0;

        while (halvings < 5 && (i == count - 1 || (i >> halvings) % 2 == 0))
            halvings += 1;
        metrics[i] = (struct form_metric){{.metric = metric, .at = at},
                                          "",
                                          arena_text(writing->view->arena, "%s%s", prefix, at),
                                          7 - halvings,
                                          NULL};
    }
    lines(writing, title, metrics, (unsigned)count, NULL);
}

static void staleness(const struct writing *writing)
{
    static const struct form_metric times[] = {
        {{.subject = "reads", .metric = "mean"}, "reads", "mean", 3, NULL},
        {{.subject = "reads", .metric = "p50"}, "reads", "p50", 2, NULL},
        {{.subject = "reads", .metric = "p99"}, "reads", "p99", 1, NULL},
        {{.subject = "reads", .metric = "p99.9"}, "reads", "p99.9", 0, NULL},
        {{.subject = "writes", .metric = "mean"}, "writes", "mean", 3, NULL},
        {{.subject = "writes", .metric = "p50"}, "writes", "p50", 2, NULL},
        {{.subject = "writes", .metric = "p99"}, "writes", "p99", 1, NULL},
        {{.subject = "writes", .metric = "p99.9"}, "writes", "p99.9", 0, NULL},
    };

    curve(writing, "p-consistent", "P(consistent) when the read starts t ms after the write", "t=");
    curve(writing, "t-visible", "t in ms after which P(consistent) is at least", "P=");
    lines(writing, "Latency in ms", times, COUNT(times), NULL);
    curve(writing, "p-stale-versions", "P(missing more than k versions), at any time", "k=");
    curve(writing, "p-consistent-replica", "For comparison, P(consistent) with " MODEL_REPLICA,
          "t=");
    curve(writing, "p-consistent-apart", "For comparison, P(consistent) with " MODEL_APART, "t=");
}

static void growth(const struct writing *writing)
{
    steps_write(writing->view, writing->setup, writing->out);
}

static void drift(const struct writing *writing)
{
    static const struct form_metric metrics[] = {
        {{.subject = "load", .metric = "peak/average"}, "peak load", "mean", 0, NULL},
        {{.metric = "worst"}, "peak load", "worst", 2, NULL},
        {{.metric = "moved"}, "", "moved", 1, NULL},
        {{.subject = "keys", .metric = "peak/average"}, "", "peak keys", 3, NULL},
    };

    lines(writing, NULL, metrics, COUNT(metrics),
          &(struct by){LABEL_AT, "moved", "changes", false});
}

static void cost(const struct writing *writing)
{
    static const struct form_metric metrics[] = {
        {{.metric = "metadata"}, "", "metadata", 0, NULL},
        {{.metric = "look-up"}, "", "look-up", 1, NULL},
        {{.metric = "rebuild"}, "", "rebuild", 2, NULL},
    };

    lines(writing, NULL, metrics, COUNT(metrics), NULL);
}

static void cluster(const struct writing *writing)
{
    static const struct form_metric metrics[] = {
        {{.metric = "throughput"}, "", "answered/s", 2, NULL},
        {{.subject = "reads", .metric = "p50"}, "reads, ms", "p50", 4, NULL},
        {{.subject = "reads", .metric = "p95"}, "reads, ms", "p95", 7, NULL},
        {{.subject = "reads", .metric = "p99"}, "reads, ms", "p99", 0, NULL},
        {{.subject = "reads", .metric = "p99.9"}, "reads, ms", "p99.9", 3, NULL},
        {{.subject = "writes", .metric = "p50"}, "writes, ms", "p50", 5, NULL},
        {{.subject = "writes", .metric = "p95"}, "writes, ms", "p95", 7, NULL},
        {{.subject = "writes", .metric = "p99"}, "writes, ms", "p99", 1, NULL},
        {{.subject = "writes", .metric = "p99.9"}, "writes, ms", "p99.9", 4, NULL},
    };
    static const struct form_metric works[] = {
        {{.subject = "reads", .metric = "available"}, "answered", "reads", 3, NULL},
        {{.subject = "writes", .metric = "available"}, "answered", "writes", 3, NULL},
        {{.metric = "stale"}, "reads", "stale", 1, NULL},
        {{.metric = "behind"}, "reads", "behind", 5, NULL},
        {{.metric = "hedges"}, "reads", "hedges", 6, NULL},
        {{.metric = "repairs"}, "reads", "repairs", 6, NULL},
        {{.subject = "coordinated", .metric = "peak/average"}, "peak/avg", "coord.", 2, NULL},
        {{.subject = "replicated", .metric = "peak/average"}, "peak/avg", "replica", 4, NULL},
        {{.subject = "messages", .metric = "peak/average"}, "peak/avg", "messages", 0, NULL},
        {{.metric = "busiest"}, "", "busiest", 3, NULL},
    };
    static const struct form_metric sent[] = {
        {{.metric = "messages/operation"}, "per operation", "messages", 0, NULL},
        {{.metric = "bytes/operation"}, "per operation", "bytes", 1, NULL},
    };

    lines(writing, "Throughput and latency", metrics, COUNT(metrics), NULL);
    lines(writing, "Consistency and load balance", works, COUNT(works), NULL);
    curve(writing, "p-consistent", "P(consistent) when the read starts t ms after the write", "t=");
    lines(writing, "Traffic", sent, COUNT(sent),
          &(struct by){LABEL_SUBJECT, "messages/operation", NULL, true});
}

static void conflicts(const struct writing *writing)
{
    static const struct form_metric metrics[] = {
        {{.metric = "started"}, "", "started", 1, NULL},
        {{.metric = "lost"}, "", "lost", 0, NULL},
        {{.metric = "refused"}, "", "refused", 0, NULL},
        {{.metric = "unknown"}, "", "unknown", 0, NULL},
    };

    lines(writing, "Updates by kind and by side", metrics, COUNT(metrics),
          &(struct by){LABEL_SUBJECT, "started", NULL, true});
}

// A question that is not known here: its rows as they are.
static void other(const struct writing *writing)
{
    static const struct form_metric metrics[] = {{{.metric = NULL}, "", "mean", 0, NULL}};
    static const enum label extras[] = {LABEL_EVENT, LABEL_SUBJECT, LABEL_COPIES, LABEL_METRIC,
                                        LABEL_AT};
    struct form form = form_of(writing->view, extras, COUNT(extras), metrics, COUNT(metrics));

    for (size_t i = 0; i < writing->view->count; i++) {
        const struct view_case *one = form.cases[i];

        for (size_t j = 0; j < one->count; j++) {
            struct spot spot;

            memcpy(spot.texts, one->rows[j]->labels + LABEL_EVENT, sizeof spot.texts);
            form_line(&form, one, &spot);
        }
    }
    finish(writing, &form);
}

void tables_write(const struct view *view, const struct table_setup *setup, struct buffer *out)
{
    static const struct {
        const char *question;
        void (*write)(const struct writing *writing);
    } questions[] = {{"balance", balance}, {"movement", movement},   {"growth", growth},
                     {"latency", latency}, {"staleness", staleness}, {"cost", cost},
                     {"cluster", cluster}, {"drift", drift},         {"conflicts", conflicts}};
    void (*write)(const struct writing *) = other;

    for (size_t i = 0; i < COUNT(questions); i++) {
        if (strcmp(view->question, questions[i].question) == 0)
            write = questions[i].write;
    }
    write(&(struct writing){view, setup, out});
}

// An unknown question has no answer, so it always gets its details.
static void write_view(const struct view *view, const struct table_setup *setup, struct buffer *out)
{
    struct answer answer = answer_of(view), sequel = answer_sequel(view);
    bool has_ranges = view->repetitions > 1 && strcmp(view->question, "growth") != 0;

    if (answer.sheet.line_count > 0) {
        answer_write(&answer, setup, out);
        if (sequel.sheet.line_count > 0) {
            buffer_add_u8(out, '\n');
            answer_write(&sequel, setup, out);
        }
        if (!setup->details)
            return;
        buffer_add_u8(out, '\n');
    }
    buffer_add_format(
        out, "%s: details%s%s\n", view->question, has_ranges ? ", as mean [p5-p95]" : "",
        view_has(view, &(struct spot){.metric = "p99"}) ? "; " ANSWER_ROUGH ": " NOTE_FEW_SAMPLES
                                                        : "");
    tables_write(view, setup, out);
}

void output_tables(const struct run_result *result, const struct table_setup *setup,
                   struct buffer *out)
{
    struct arena arena = {0};
    struct view *views;
    size_t count = view_list(result, &arena, &views);

    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buffer_add_format(out, "\n\n");
        views[i].columns = setup->columns;
        write_view(&views[i], setup, out);
    }
    if (count > 0 && !setup->details)
        buffer_add_format(out, "For more metrics, add --details.\n");
    arena_done(&arena);
}

void output_tables_csv(const struct run_result *result, struct buffer *out)
{
    struct arena arena = {0};
    struct view *views;
    size_t count = view_list(result, &arena, &views);

    for (size_t i = 0; i < count; i++) {
        struct answer answer = answer_for_csv(&views[i]);

        buffer_add_format(out, "%s", i ? "\n" : "");
        answer_write_csv(&answer, out);
    }
    arena_done(&arena);
}
