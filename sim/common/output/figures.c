// SPDX-License-Identifier: Apache-2.0
#include "base/check.h"
#include "sim/common/output/chart.h"
#include "sim/common/output/idle.h"
#include "sim/common/output/plot.h"
#include "sim/common/output/quorums.h"
#include "sim/common/output/show.h"

// ---------------------------------------------------------------- figures draw

// What the charts of all questions are made with: a metric over what varies, and curves that were
// found.

enum { FIGURES_X_MAX = 2 };

struct figures {
    const struct view *view;
    struct plot plot;
};

// What is drawn: points for each of the spots.
struct figure {
    struct chart like; // name, title, y_title as of lines, and what else it needs
    const struct spot *spots;
    const char *const *titles; // of their panels; NULL: none
    const char *const *series; // of bars and dots; NULL: one
    size_t count;
};

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

enum { CONTEXTS_MAX = 4, COLUMNS_MAX = 3 };

static const double log_ratio = 30; // spans of values from this ratio on are logarithmic

static const char *const x_titles[LABELS] = {
    [LABEL_NODES] = "nodes",
    [LABEL_REPLICAS] = "replication factor (N)",
    [LABEL_R] = "read quorum (R)",
    [LABEL_W] = "write quorum (W)",
    [LABEL_SHARDS] = "shards (S)",
    [LABEL_VNODES] = "virtual nodes per node (V)",
    [LABEL_PARTITIONS] = "partitions (Q)",
    [LABEL_BOUND] = "bound (c)",
    [LABEL_THETA] = "theta of the Zipf distribution",
    [LABEL_KEYS] = "keys",
    [LABEL_OPERATIONS] = "operations",
    [LABEL_READ_SHARE] = "share of reads",
    [LABEL_ZONES] = "zones",
    [LABEL_RATE] = "offered operations per second",
    [LABEL_CLIENTS] = "clients",
    [LABEL_SERVICE] = "service time per message, us",
    [LABEL_FROM] = "seconds since the trace began",
    [LABEL_THINK] = "think time, ms",
    [LABEL_CUT] = "length of the partition, s",
    [LABEL_SKEW] = "clock skew, ms",
    [LABEL_PAUSE] = "length of a pause, s",
    [LABEL_PAUSED] = "members that pause",
};

static const char *joined(const struct figures *figures, const char *a, const char *b)
{
    return arena_text(figures->view->arena, "%s%s%s", a, *a && *b ? ", " : "", b);
}

static const char *title_of(const struct figure *figure, size_t spot)
{
    return figure->titles ? figure->titles[spot] : "";
}

// What the cases are called: "scheme", or "case" when other things vary.
static const char *figures_case_title(const struct figures *figures)
{
    const struct view *view = figures->view;

    if (strcmp(view->question, "conflicts") == 0)
        return "strategy";
    for (unsigned label = VIEW_FIRST; label <= VIEW_LAST; label++) {
        if (view->varies[label] && label != LABEL_SCHEME && !view_is_own(label) &&
            !view->varies[LABEL_SCHEME])
            return "case";
    }
    return *view->cases[0].rows[0]->labels[LABEL_SCHEME] ? "scheme" : "case";
}

// The cases that are shown where all would be too many: those of the last context; and the title
// with that context: "Keys: 10 nodes, theta 0.99".
static bool figures_show(const struct figures *figures, const struct view_case *one)
{
    const struct view *view = figures->view;

    return strcmp(view_context(view, one, LABELS),
                  view_context(view, &view->cases[view->count - 1], LABELS)) == 0;
}

// ": 10 nodes, theta 0.99" of that context.
static const char *figures_title(const struct figures *figures, const char *title)
{
    const struct view *view = figures->view;
    const char *context = view_context(view, &view->cases[view->count - 1], LABELS);

    return arena_text(view->arena, "%s%s%s", title, *context ? ": " : "", context);
}

// ---- a metric over what varies --------------------------------------------------------------

// Numbers of a label that differ; of a scheme's own label among cases of one scheme.
static bool is_x(const struct view *view, enum label label)
{
    if (!view->varies[label] || !x_titles[label])
        return false;
    for (size_t i = 0; i < view->count; i++) {
        for (size_t j = i + 1; j < view->count; j++) {
            const char *const *a = view->cases[i].rows[0]->labels;
            const char *const *b = view->cases[j].rows[0]->labels;
            double left;
            double right;

            if (view_is_own(label) && strcmp(a[LABEL_SCHEME], b[LABEL_SCHEME]) != 0)
                continue;
            if (view_read(a[label], &left) && view_read(b[label], &right) && left != right)
                return true;
        }
    }
    return false;
}

// Which labels become the x of lines; their count.
// Which labels become x: time, nodes and theta first; a scheme's own when no other varies.
static size_t figures_x(const struct view *view, enum label out[FIGURES_X_MAX])
{
    static const enum label order[] = {
        LABEL_FROM,       LABEL_THINK,  LABEL_SKEW,       LABEL_NODES,      LABEL_RATE,
        LABEL_CLIENTS,    LABEL_THETA,  LABEL_SERVICE,    LABEL_REPLICAS,   LABEL_KEYS,
        LABEL_READ_SHARE, LABEL_ZONES,  LABEL_OPERATIONS, LABEL_R,          LABEL_W,
        LABEL_CUT,        LABEL_VNODES, LABEL_SHARDS,     LABEL_PARTITIONS, LABEL_BOUND};
    size_t count = 0;

    for (size_t i = 0; i < COUNT(order) && count < FIGURES_X_MAX; i++) {
        if (view_is_own(order[i]) && count > 0 && !view_is_own(out[0]))
            break;
        if (is_x(view, order[i]) && (order[i] != LABEL_CUT || count == 0))
            out[count++] = order[i];
    }
    return count;
}

// How many contexts there are without that label.
static size_t contexts_of(const struct view *view, enum label skip)
{
    const char **known = arena_alloc(view->arena, (view->count + 1) * sizeof *known);
    size_t count = 0;

    for (size_t i = 0; i < view->count; i++) {
        const char *context = view_context(view, &view->cases[i], skip);
        size_t at = 0;

        while (at < count && strcmp(known[at], context) != 0)
            at += 1;
        known[at] = context;
        count += at == count;
    }
    return count;
}

// Panels that line up: spots down and contexts across, or the other way round where those are many.
struct lineup {
    bool contexts_down;
    size_t columns; // 0: only one of the two varies
};

static struct lineup lineup_of(const struct view *view, const struct figure *figure,
                               enum label skip)
{
    size_t contexts = contexts_of(view, skip);

    if (contexts < 2 || figure->count < 2)
        return (struct lineup){false, 0};
    if (contexts <= COLUMNS_MAX)
        return (struct lineup){false, contexts};
    return (struct lineup){true, figure->count};
}

static void add_over(struct figures *figures, const struct figure *figure, enum label x,
                     bool contexts_down)
{
    const struct view *view = figures->view;

    for (size_t i = 0; i < view->count * figure->count; i++) {
        size_t at = contexts_down ? i / figure->count : i % view->count;
        size_t spot = contexts_down ? i % figure->count : i / view->count;
        const struct view_case *one = &view->cases[at];
        struct plot_item item = {
            .panel = joined(figures, title_of(figure, spot), view_context(view, one, x)),
            .series = view_series(view, one, x),
            .row = view_find(one, &figure->spots[spot])};

        item.level = !view_number(one, x, &item.x);
        if (item.row && item.row->value.mean == item.row->value.mean)
            plot_add(&figures->plot, &item);
    }
}

// In a chart of percentages, a 0 matters, and a logarithmic scale could not show it.
static bool needs_log(const struct figures *figures, const struct figure *figure)
{
    bool is_percent = figure->like.unit && strcmp(figure->like.unit, "%") == 0;

    return !is_percent && plot_ratio(&figures->plot) >= log_ratio;
}

// Lines over that label.
static void figures_over(struct figures *figures, const struct figure *figure, enum label x)
{
    struct arena *arena = figures->view->arena;
    struct chart chart = figure->like;
    struct lineup lineup = lineup_of(figures->view, figure, x);

    add_over(figures, figure, x, lineup.contexts_down);
    chart.columns = lineup.columns;
    chart.kind = CHART_LINES;
    chart.name = arena_text(arena, "%s-%s", chart.name, label_about[x].key);
    chart.title =
        arena_text(arena, "%s, by %s", chart.title, x == LABEL_THETA ? "theta" : x_titles[x]);
    chart.x_title = x_titles[x];
    chart.x_short = label_about[x].title;
    chart.log_y = needs_log(figures, figure);
    chart.ticks_at_points = true;
    plot_make(&figures->plot, &chart);
}

// A bar for each case, or dots: those that the chart says, or where a scale of bars would hide the
// small ones.
static void figures_bars(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    struct chart chart = figure->like;

    for (size_t i = 0; i < view->count * figure->count; i++) {
        const struct view_case *one = &view->cases[i % view->count];
        size_t spot = i / view->count;

        plot_add(
            &figures->plot,
            &(struct plot_item){
                .panel = joined(figures, title_of(figure, spot), view_context(view, one, LABELS)),
                .series = figure->series ? figure->series[spot] : chart.y_title,
                .category = view_series(view, one, LABELS),
                .row = view_find(one, &figure->spots[spot])});
    }
    if (chart.kind != CHART_DOTS)
        chart.kind = needs_log(figures, figure) ? CHART_DOTS : CHART_BARS;
    chart.log_x = chart.kind == CHART_DOTS;
    chart.x_title = chart.y_title;
    chart.y_title = figures_case_title(figures);
    plot_make(&figures->plot, &chart);
}

// Read latency by W, or write latency by R.
static bool is_other_quorum(const struct figure *figure, enum label x)
{
    const char *subject = figure->spots[0].subject;

    return subject && (x == LABEL_R || x == LABEL_W) &&
           strcmp(subject, x == LABEL_R ? "writes" : "reads") == 0;
}

// Lines over each label that varies, or bars when none does. What makes no difference is left out.
static void figures_measure(struct figures *figures, const struct figure *figure)
{
    const struct view *whole = figures->view;
    struct view view = view_without_idle(whole, figure->spots, figure->count);
    enum label labels[FIGURES_X_MAX];
    size_t count = figures_x(&view, labels);

    figures->view = &view;
    for (size_t i = 0; i < count; i++) {
        if (count == 1 || !is_other_quorum(figure, labels[i]))
            figures_over(figures, figure, labels[i]);
    }
    if (count == 0)
        figures_bars(figures, figure);
    figures->view = whole;
}

// Two conditions, such as healthy and partitioned, make no curve.
static void bars_or_measure(struct figures *figures, const struct figure *figure)
{
    if (contexts_of(figures->view, LABELS) <= 2 && figures->view->varies[LABEL_SCHEME])
        figures_bars(figures, figure);
    else
        figures_measure(figures, figure);
}

// ---- curves ---------------------------------------------------------------------------------

// Adds points like the item for all rows of a case that are like the spot, over `at`.
static void figures_points(struct figures *figures, const struct view_case *one,
                           const struct spot *spot, struct plot_item item)
{
    for (size_t i = 0; i < one->count; i++) {
        item.row = one->rows[i];
        if (view_matches(item.row, spot) && view_read(item.row->labels[LABEL_AT], &item.x))
            plot_add(&figures->plot, &item);
    }
}

// A curve that was found: lines over `at`.
static void figures_curve(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    struct chart chart = figure->like;
    bool few = contexts_of(view, LABELS) <= CONTEXTS_MAX;
    struct lineup lineup = few ? lineup_of(view, figure, LABELS) : (struct lineup){false, 0};

    for (size_t i = 0; i < view->count * figure->count; i++) {
        size_t at = lineup.contexts_down ? i / figure->count : i % view->count;
        size_t spot = lineup.contexts_down ? i % figure->count : i / view->count;
        const struct view_case *one = &view->cases[at];
        const char *context = few ? view_context(view, one, LABELS) : "";

        if (few || figures_show(figures, one))
            figures_points(
                figures, one, &figure->spots[spot],
                (struct plot_item){.panel = joined(figures, title_of(figure, spot), context),
                                   .series = view_series(view, one, LABELS)});
    }
    chart.kind = CHART_LINES;
    chart.columns = lineup.columns;
    if (!few)
        chart.title = figures_title(figures, chart.title);
    plot_make(&figures->plot, &chart);
}

// A replayed trace has no rates of change to draw a curve over.
static void drift_figure(struct figures *figures, const struct figure *figure)
{
    if (view_has(figures->view, &(struct spot){.metric = "hindsight"}) &&
        !figures->view->varies[LABEL_WORKLOAD])
        figures_measure(figures, figure);
    else
        figures_curve(figures, figure);
}

// The same over time, with what was broken.
static void figures_timeline(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    const struct view_case *last = &view->cases[view->count - 1];
    struct chart_span *spans = arena_alloc(view->arena, (last->count + 1) * sizeof *spans);
    struct figure own = *figure;
    size_t count = 0;

    for (size_t i = 0; i < last->count; i++) {
        const struct row *from = last->rows[i];
        struct spot to = {.event = from->labels[LABEL_EVENT],
                          .subject = from->labels[LABEL_SUBJECT],
                          .metric = "to",
                          .at = from->labels[LABEL_AT]};

        if (strcmp(from->labels[LABEL_METRIC], "from") != 0)
            continue;
        spans[count++] = (struct chart_span){
            from->value.mean, view_mean(last, &to),
            arena_text(view->arena, "%s %s", show_line(view->arena, to.subject),
                       strcmp(to.event, "kill") == 0 ? "killed" : "partitioned")};
    }
    own.like.spans = spans;
    own.like.span_count = count;
    figures_curve(figures, &own);
}

// ---- how some are drawn -------------------------------------------------------------------------

static bool gossip_is_swept(const struct view *view)
{
    bool varies = false;

    for (enum label label = LABEL_PAUSE; label <= LABEL_TIMING_LAST; label++)
        varies |= view->varies[label];
    return varies;
}

// A sweep of timings or pauses at one loss has only the charts of its trade-off.
static void gossip_curve(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    struct figure own = *figure;
    const char **losses;

    for (const struct view_case *one = view->cases; one < view->cases + view->count; one++) {
        for (size_t i = 0; i < one->count && strcmp(figure->spots->metric, "detection") != 0; i++) {
            if (view_matches(one->rows[i], &(struct spot){.metric = "fell-apart"}) &&
                one->rows[i]->value.mean > 0)
                own.like.x_title = "share of datagrams lost; a pool that fell apart has no point";
        }
    }
    if (!gossip_is_swept(view) || view_values(view, figure->spots, LABEL_AT, &losses) > 1)
        figures_curve(figures, &own);
}

// Over one timing, or over the pauses. A line joins the rows that agree in everything else.
static void gossip_trade_off_over(struct figures *figures, const struct figure *figure,
                                  enum label x)
{
    const struct view *view = figures->view;
    const struct label_about *about = &label_about[x];
    const char **losses;
    size_t count = view_values(view, figure->spots, LABEL_AT, &losses);
    struct chart chart = figure->like;

    for (size_t i = 0; i < figure->count * view->count * count; i++) {
        const struct view_case *one = &view->cases[i / count % view->count];
        const char *others = view_series(view, one, x);
        struct spot spot = figure->spots[i / count / view->count];
        struct plot_item item = {.panel = figure->titles[i / count / view->count]};

        spot.at = losses[i % count];
        item.row = view_find(one, &spot);
        item.series = joined(figures, others == view->question ? "" : others,
                             arena_text(view->arena, "loss %s", spot.at));
        if (view_number(one, x, &item.x))
            plot_add(&figures->plot, &item);
    }
    chart.name = arena_text(view->arena, "%s-%s", chart.name, about->key);
    chart.x_title = x_titles[x]
                        ? x_titles[x]
                        : joined(figures, about->title, strstr(about->key, "_ms") ? "ms" : "");
    plot_make(&figures->plot, &chart);
}

static void gossip_trade_off(struct figures *figures, const struct figure *figure)
{
    for (enum label label = LABEL_PAUSE; label <= LABEL_TIMING_LAST; label++) {
        if (figures->view->varies[label])
            gossip_trade_off_over(figures, figure, label);
    }
}

// Without the second panel where all copies are one.
static void copies_measure(struct figures *figures, const struct figure *figure)
{
    struct figure own = *figure;

    own.count -= view_single_copy(figures->view);
    figures_measure(figures, &own);
}

// Ranks of the nodes of each case, a series a spot.
static void node_shares(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    struct chart chart = figure->like;
    size_t first = figure->count == 2 && view_single_copy(view); // without all copies

    for (size_t i = first * view->count; i < figure->count * view->count; i++) {
        const struct view_case *one = &view->cases[i % view->count];
        size_t spot = i / view->count;

        if (figures_show(figures, one))
            figures_points(figures, one, &figure->spots[spot],
                           (struct plot_item){.panel = view_series(view, one, LABELS),
                                              .series = figure->titles[spot]});
    }
    chart.title = figures_title(figures, chart.title);
    chart.kind = CHART_RANKS;
    plot_make(&figures->plot, &chart);
}

static void key_shares(struct figures *figures, const struct figure *figure)
{
    if (!view_has(figures->view, &(struct spot){.subject = "load", .metric = "peak/average"}))
        node_shares(figures, figure);
}

static void movement_bars(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    struct chart chart = figure->like;

    for (size_t i = 0; i < view->count * figure->count; i++) {
        const struct view_case *one = &view->cases[i % view->count];
        struct spot spot = figure->spots[i / view->count];
        struct plot_item item = {.panel = spot.event,
                                 .series = spot.metric,
                                 .category = view_series(view, one, LABELS),
                                 .row = view_find(one, &spot)};

        spot.metric = "minimum";
        item.mark = view_find(one, &spot);
        if (figures_show(figures, one))
            plot_add(&figures->plot, &item);
    }
    chart.title = figures_title(figures, chart.title);
    chart.kind = CHART_BARS;
    chart.x_title = chart.y_title;
    chart.y_title = figures_case_title(figures);
    chart.scale_each = true;
    chart.mark_name = "minimum for an even spread";
    plot_make(&figures->plot, &chart);
}

// A panel an event, each with the figure's one spot.
static void movement(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    const char **events;
    size_t count = view_values(view, &(struct spot){.metric = "moved"}, LABEL_EVENT, &events);
    struct spot *spots = arena_new(view->arena, count * sizeof *spots);
    struct figure own = {figure->like, spots, events, NULL, count};
    enum label labels[FIGURES_X_MAX];
    size_t x_count = figures_x(view, labels);

    for (size_t i = 0; i < count; i++) {
        spots[i] = figure->spots[0];
        spots[i].event = events[i];
    }
    if (strcmp(figure->spots[0].metric, "moved") != 0) {
        figures_measure(figures, &own);
        return;
    }
    movement_bars(figures, &own);
    for (size_t i = 0; i < x_count; i++)
        figures_over(figures, &own, labels[i]);
}

// A series a probability that was asked for.
static void visible_times(struct figures *figures, const struct figure *figure)
{
    const struct view *view = figures->view;
    const char **wanted;
    size_t count = view_values(view, figure->spots, LABEL_AT, &wanted);
    struct spot *spots = arena_new(view->arena, count * sizeof *spots);

    for (size_t i = 0; i < count; i++) {
        spots[i] = (struct spot){.metric = "t-visible", .at = wanted[i]};
        wanted[i] = arena_text(view->arena, "P \xe2\x89\xa5 %s", wanted[i]);
    }
    figures_bars(figures, &(struct figure){figure->like, spots, NULL, wanted, count});
}

// Never any, where R + W > N.
static void stale_versions(struct figures *figures, const struct figure *figure)
{
    double most = 0;

    for (size_t i = 0; i < figures->view->count; i++) {
        double mean = view_mean(&figures->view->cases[i], figure->spots);

        most = mean > most ? mean : most;
    }
    if (most > 0)
        figures_curve(figures, figure);
}

static void trade_off(struct figures *figures, const struct figure *figure)
{
    struct chart *chart = arena_new(figures->view->arena, sizeof *chart);

    (void)figure;
    check(figures->plot.chart_count == 0);
    if (!quorums_vary(figures->view) || !quorums_chart(figures->view, chart))
        return;
    figures->plot.charts = chart;
    figures->plot.chart_count = 1;
}

// ---- all of them --------------------------------------------------------------------------------

#define EVEN     "peak / average (1 is even)"
#define CAPACITY "share of the cluster's capacity"
#define CERTAIN  "Probability that a read sees the last write"
#define CHANGES  "changes of the hot keys per timer interval"
#define LOSS     "share of datagrams lost"
#define LATER    "t, ms between the write and the read"

#define SPOTS(...)                                                                                 \
    (const struct spot[])                                                                          \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }
#define METRIC(what) SPOTS({.metric = what})
#define ONE(of, what)                                                                              \
    {                                                                                              \
        .subject = of, .metric = what                                                              \
    }
#define TAILS(of) ONE(of, "p50"), ONE(of, "p99"), ONE(of, "p99.9")
#define COPIES(first, second, of, what)                                                            \
    SPOTS({.subject = of, .copies = first, .metric = what},                                        \
          {.subject = of, .copies = second, .metric = what})
#define NODES(what) SPOTS(ONE("coordinated", what), ONE("replicated", what), ONE("messages", what))

#define TRANSPORTS(what) SPOTS(ONE("udp+tcp", what), ONE("udp", what))

static const char *const tails[] = {"p50", "p99", "p99.9", "p50", "p99", "p99.9"};
static const char *const ways[] = {"reads", "reads", "reads", "writes", "writes", "writes"};
static const char *const copies[] = {"first replica", "all replicas", "first replica"};
static const char *const works[] = {"coordinating", "storing", "all messages"};
static const char *const transports[] = {"UDP and TCP", "UDP only"};
static const char *const gossip_costs[] = {"detection by all, s", "datagrams per second",
                                           "false deaths per hour"};
static const char *const outcomes[] = {"lost", "reappeared", "refused"};
static const char *const messages[] = {"messages"};

// The spots with their panels and series, how many; then the chart.
#define FIGURE(spots, titles, series, count, ...)                                                  \
    {                                                                                              \
        {__VA_ARGS__}, spots, titles, series, count                                                \
    }

static const struct {
    const char *question;
    void (*draw)(struct figures *figures, const struct figure *figure);
    struct figure figure;
} all[] = {
    {"cluster", trade_off, {.count = 0}},
    {"staleness", trade_off, {.count = 0}},
    {"balance", copies_measure,
     FIGURE(COPIES("1", "all", "load", "peak/average"), copies, NULL, 2, "balance-load",
            "Load of the busiest node", .y_title = EVEN, .even_line = true)},
    {"balance", copies_measure,
     FIGURE(COPIES("1", "all", "keys", "peak/average"), copies, NULL, 2, "balance-keys",
            "Keys on the fullest node", .y_title = EVEN, .even_line = true)},
    {"balance", node_shares,
     FIGURE(COPIES("all", "1", "load", "share"), copies + 1, NULL, 2, "balance-load-shares",
            "Load of each node", NULL, "nodes, in descending order", "share / fair share",
            .even_line = true)},
    {"balance", key_shares,
     FIGURE(COPIES("all", "1", "keys", "share"), copies + 1, NULL, 2, "balance-keys-shares",
            "Keys on each node", NULL, "nodes, in descending order", "share / fair share",
            .even_line = true)},
    {"movement", movement,
     FIGURE(SPOTS({.subject = "keys", .copies = "all", .metric = "moved"}), NULL, NULL, 1,
            "movement-moved", "Replicas moved", .y_title = "share of all replicas")},
    {"movement", movement,
     FIGURE(SPOTS({.subject = "load", .copies = "all", .metric = "peak/average"}), NULL, NULL, 1,
            "movement-peak", "Load of the busiest node after the change", .y_title = EVEN,
            .even_line = true)},
    {"growth", figures_curve,
     FIGURE(SPOTS({.subject = "keys", .metric = "moved"}), NULL, NULL, 1, "growth-moved",
            "Replicas moved", "step", "step", "share of all replicas", .counts_x = true)},
    {"growth", figures_curve,
     FIGURE(SPOTS({.subject = "load", .metric = "peak/average"}), NULL, NULL, 1, "growth-peak",
            "Load of the busiest node after each step", "step", "step", EVEN, .even_line = true,
            .counts_x = true)},
    {"drift", drift_figure,
     FIGURE(SPOTS(ONE("load", "peak/average")), NULL, NULL, 1, "drift-peak",
            "Load of the busiest node, mean over time", "changes", CHANGES, EVEN, .even_line = true,
            .ticks_at_points = true)},
    {"drift", drift_figure,
     FIGURE(METRIC("moved"), NULL, NULL, 1, "drift-moved", "Replicas moved per change or window",
            "changes", CHANGES, "share of all replicas", .ticks_at_points = true)},
    {"ranges", figures_measure,
     FIGURE(SPOTS(ONE("load", "peak/average")), NULL, NULL, 1, "ranges-peak",
            "Load of the busiest node", .y_title = EVEN, .even_line = true)},
    {"ranges", figures_measure,
     FIGURE(METRIC("scan-nodes"), NULL, NULL, 1, "ranges-scan", "Nodes that a range scan reads",
            .y_title = "nodes")},
    {"ranges", figures_measure,
     FIGURE(METRIC("join-moved"), NULL, NULL, 1, "ranges-join", "Replicas moved when a node joins",
            .y_title = "share of all replicas")},
    {"latency", figures_curve,
     FIGURE(SPOTS(TAILS("reads")), tails, NULL, 3, "latency-reads", "Read latency", "load",
            "load (" CAPACITY ")", "ms", "ms", .log_y = true, .ticks_at_points = true)},
    {"latency", figures_curve,
     FIGURE(SPOTS(TAILS("writes")), tails, NULL, 3, "latency-writes", "Write latency", "load",
            "load (" CAPACITY ")", "ms", "ms", .log_y = true, .ticks_at_points = true)},
    {"loss", figures_measure,
     FIGURE(METRIC("p-loss"), NULL, NULL, 1, "loss-chance", "Chance that an outage destroys data",
            .y_title = "probability", .log_y = true)},
    {"latency", figures_measure,
     FIGURE(METRIC("max-load"), NULL, NULL, 1, "latency-max-load",
            "Highest load before the hottest node saturates", .y_title = CAPACITY)},
    {"staleness", figures_curve,
     FIGURE(METRIC("p-consistent"), NULL, NULL, 1, "staleness-consistent", CERTAIN, "t, ms", LATER,
            "P(consistent)", .up_to_one = true, .log_x = true)},
    {"staleness", figures_curve,
     FIGURE(METRIC("p-consistent-replica"), NULL, NULL, 1, "staleness-replica",
            CERTAIN " with quorate's coordinator", "t, ms", LATER, "P(consistent)",
            .up_to_one = true, .log_x = true)},
    {"staleness", visible_times,
     FIGURE(METRIC("t-visible"), NULL, NULL, 1, "staleness-visible",
            "Time until a write is visible", .y_title = "ms after the write", .unit = "ms",
            .kind = CHART_DOTS)},
    {"staleness", figures_bars,
     FIGURE(SPOTS(TAILS("reads"), TAILS("writes")), ways, tails, 6, "staleness-latency",
            "Read and write latency", .y_title = "ms", .unit = "ms", .kind = CHART_DOTS)},
    {"staleness", stale_versions,
     FIGURE(METRIC("p-stale-versions"), NULL, NULL, 1, "staleness-versions",
            "Probability that a read misses more than k versions, at any time", NULL, "k",
            "probability", .ticks_at_points = true)},
    {"cost", figures_measure,
     FIGURE(METRIC("metadata"), NULL, NULL, 1, "cost-metadata", "Metadata", .y_title = "bytes",
            .unit = "bytes")},
    {"cost", figures_measure,
     FIGURE(METRIC("look-up"), NULL, NULL, 1, "cost-look-up", "Key lookup time", .y_title = "time",
            .unit = "ns")},
    {"cost", figures_measure,
     FIGURE(METRIC("rebuild"), NULL, NULL, 1, "cost-rebuild",
            "Time to rebuild the map when a node is added", .y_title = "time", .unit = "ns")},
    {"cluster", figures_measure,
     FIGURE(SPOTS(TAILS("reads")), tails, NULL, 3, "cluster-reads", "Read latency", .y_title = "ms",
            .unit = "ms")},
    {"cluster", figures_measure,
     FIGURE(SPOTS(TAILS("writes")), tails, NULL, 3, "cluster-writes", "Write latency",
            .y_title = "ms", .unit = "ms")},
    {"cluster", figures_measure,
     FIGURE(METRIC("throughput"), NULL, NULL, 1, "cluster-throughput",
            "Operations completed per second", .y_title = "operations/s")},
    {"cluster", figures_measure,
     FIGURE(NODES("peak/average"), works, NULL, 3, "cluster-load", "Work of the busiest node",
            .y_title = EVEN, .even_line = true)},
    {"cluster", figures_measure,
     FIGURE(METRIC("stale"), NULL, NULL, 1, "cluster-stale", "Stale reads",
            .y_title = "share of reads")},
    {"cluster", node_shares,
     FIGURE(SPOTS(ONE("messages", "share")), messages, NULL, 1, "cluster-shares",
            "Messages that each node handles", NULL, "nodes, busiest first", "share / average",
            .even_line = true)},
    {"cluster", figures_curve,
     FIGURE(METRIC("p-consistent"), NULL, NULL, 1, "cluster-consistent", CERTAIN, "t, ms", LATER,
            "P(consistent)", .up_to_one = true, .log_x = true)},
    {"cluster", figures_timeline,
     FIGURE(METRIC("answered"), NULL, NULL, 1, "cluster-answered", "Successful operations", "s",
            "seconds", "share", .up_to_one = true)},
    {"conflicts", bars_or_measure,
     FIGURE(SPOTS(ONE("updates", "lost"), ONE("removals", "reappeared"), ONE("updates", "refused")),
            outcomes, NULL, 3, "conflicts-outcomes", "Lost updates, reappeared items and refusals",
            .y_title = "share of updates or removals", .unit = "%", .columns = 2)},
    {"conflicts", bars_or_measure,
     FIGURE(METRIC("siblings"), NULL, NULL, 1, "conflicts-siblings", "Reads with several versions",
            .y_title = "share of reads", .unit = "%")},
    {"conflicts", bars_or_measure,
     FIGURE(SPOTS(TAILS("updates")), tails, NULL, 2, "conflicts-latency", "Latency of an update",
            .y_title = "ms", .unit = "ms")},
    {"gossip", gossip_trade_off,
     FIGURE(SPOTS(ONE("udp+tcp", "detection"), ONE("udp+tcp", "datagrams"),
                  ONE("udp+tcp", "false-deaths")),
            gossip_costs, NULL, 3, "gossip-trade-off",
            "Detection time, and each node's traffic and false deaths",
            .y_title = "with UDP and TCP", .kind = CHART_LINES, .scale_each = true,
            .ticks_at_points = true)},
    {"gossip", gossip_curve,
     FIGURE(TRANSPORTS("detection"), transports, NULL, 2, "gossip-detection",
            "Time until every member has detected a crash", "loss", LOSS, "seconds", .log_y = true,
            .ticks_at_points = true)},
    {"gossip", gossip_curve,
     FIGURE(TRANSPORTS("false-deaths"), transports, NULL, 2, "gossip-false-deaths",
            "Running members that were declared dead", "loss", LOSS, "per node and hour",
            .ticks_at_points = true)},
    {"gossip", gossip_curve,
     FIGURE(TRANSPORTS("false-suspicions"), transports, NULL, 2, "gossip-false-suspicions",
            "Running members that were suspected", "loss", LOSS, "per node and hour",
            .ticks_at_points = true)},
};

size_t figures_of(const struct view *view, struct chart **out)
{
    struct figures figures = {.view = view, .plot = {.arena = view->arena}};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (strcmp(view->question, all[i].question) == 0)
            all[i].draw(&figures, &all[i].figure);
    }
    *out = figures.plot.charts;
    return figures.plot.chart_count;
}
