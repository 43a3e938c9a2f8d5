// SPDX-License-Identifier: Apache-2.0
// The page: a chart for each thing that is counted, with a line for each variant; then nodes, with
// a panel for each variant. What happens in the script stands over all of them.
#include "sim/cluster/experiment/timeline.h"

#include "sim/common/output/chart.h"
#include "sim/study/placement/placement.h"

#include <inttypes.h>

enum { POINTS_MAX = 240, NODES_SHOWN = CHART_SERIES_MAX };

struct page_maker {
    const struct timeline *timeline;
    struct arena *arena;
    struct chart_moment *moments;
    size_t moment_count;
    double seconds; // of the longest variant
};

static const struct {
    enum curve curve;
    const char *name;
    const char *title;
    const char *y_title;
    const char *unit;
    bool up_to_one;
    bool log;
} charts[] = {
    {CURVE_ANSWERED, "answered", "Successful requests", "share", "", true, false},
    {CURVE_READ, "reads", "Reads: 99th percentile", "ms", "ms", false, true},
    {CURVE_WRITE, "writes", "Writes: 99th percentile", "ms", "ms", false, true},
    {CURVE_STALE, "stale", "Stale reads (missing an earlier acknowledged write)", "share", "",
     false, false},
    {CURVE_SIBLINGS, "siblings", "Reads that return siblings", "share", "", false, false},
    {CURVE_REPAIR, "repair", "Keys sent by hinted handoff and anti-entropy", "per second", "",
     false, false},
    {CURVE_MOVING, "moving", "Shard replicas being moved", "places", "", false, false},
    {CURVE_BUSIEST, "busiest", "Load of the busiest node", "peak / average (1 is even)", "", false,
     false},
};

enum { CHARTS = sizeof charts / sizeof *charts };

// ---- what happened ------------------------------------------------------------------------------

// A moment after the end of the run is left out: it did not happen.
static void moment_add(struct page_maker *maker, double at_s, const char *text)
{
    if (at_s < maker->seconds)
        maker->moments[maker->moment_count++] =
            (struct chart_moment){at_s, arena_text(maker->arena, "%.4g s: %s", at_s, text)};
}

// Marks the beginning of a fault and its end, when the node returns or the link heals.
static void fault_add(struct page_maker *maker, double from_s, double to_s, const char *text)
{
    moment_add(maker, from_s, text);
    if (to_s > from_s)
        moment_add(maker, to_s, arena_text(maker->arena, "end of %s", text));
}

// One that comes to node after node is a moment for each.
static void act_moments(struct page_maker *maker, const struct act *act, uint32_t nodes)
{
    double at_s = (double)act->at_us / 1e6, for_s = act->every_us ? 0 : (double)act->for_us / 1e6;

    if (!act->apart_us) {
        fault_add(maker, at_s, at_s + for_s, act->text);
        return;
    }
    for (uint32_t node = 0; node < nodes; node++) {
        if (!node_set_has(&act->nodes, node))
            continue;
        fault_add(maker, at_s, at_s + for_s,
                  arena_text(maker->arena, "%s n%" PRIu32, act->word, node + 1));
        at_s += (double)act->apart_us / 1e6;
    }
}

// A fault from the command line.
static void event_moments(struct page_maker *maker, const struct cluster_event *event)
{
    const char *text = event->kind == CLUSTER_KILL ? "kill" : "partition";

    for (unsigned i = 0; i < event->node_count; i++)
        text = arena_text(maker->arena, "%s n%" PRIu32, text, event->nodes[i] + 1);
    fault_add(maker, event->from, event->to, text);
}

static void moments_make(struct page_maker *maker)
{
    const struct script *script = &maker->timeline->script;
    const struct cluster_setup *setup = &maker->timeline->variants[0].setup;
    uint32_t nodes = maker->timeline->variants[0].series.nodes;
    size_t faults = (size_t)script->act_count * nodes + setup->event_count;

    for (unsigned i = 0; i < maker->timeline->count; i++) {
        if (maker->timeline->variants[i].setup.seconds > maker->seconds)
            maker->seconds = maker->timeline->variants[i].setup.seconds;
    }
    maker->moments = arena_new(maker->arena, (2 * faults + 1) * sizeof *maker->moments);
    for (unsigned i = 0; i < script->act_count; i++)
        act_moments(maker, &script->acts[i], nodes);
    for (unsigned i = 0; i < setup->event_count; i++)
        event_moments(maker, &setup->events[i]);
}

// ---- lines --------------------------------------------------------------------------------------

static void line_make(struct arena *arena, const struct series *series, uint32_t node,
                      enum curve curve, struct chart_series *out)
{
    uint32_t step = (series->intervals + POINTS_MAX - 1) / POINTS_MAX;

    out->points = arena_new(arena, (series->intervals / step + 1) * sizeof *out->points);
    for (uint32_t at = 0; at < series->intervals; at += step) {
        struct span span = {at, at + step < series->intervals ? at + step : series->intervals};
        double value = series_curve(series, node, span, curve);

        out->points[out->count++] = (struct chart_point){
            (double)(at * series->every_us) / 1e6, value, value, value, .mark = __builtin_nan("")};
    }
}

static void chart_begin(const struct page_maker *maker, unsigned which, struct chart *out)
{
    *out = (struct chart){.name = charts[which].name,
                          .title = charts[which].title,
                          .x_title = "seconds",
                          .y_title = charts[which].y_title,
                          .unit = charts[which].unit,
                          .kind = CHART_LINES,
                          .log_y = charts[which].log,
                          .up_to_one = charts[which].up_to_one,
                          .bare = true,
                          .moments = maker->moments,
                          .moment_count = maker->moment_count};
}

// Nothing of the kind happened: a chart would show a line at 0.
static bool is_flat(const struct chart *chart)
{
    for (size_t i = 0; i < chart->panels->count; i++) {
        const struct chart_series *line = &chart->panels->series[i];

        for (size_t j = 0; j < line->count; j++) {
            if (line->points[j].mean > 0)
                return false;
        }
    }
    return true;
}

static const char *variant_name(const struct variant *variant)
{
    return *variant->name ? variant->name : "all nodes";
}

static void chart_of_variants(const struct page_maker *maker, unsigned which, struct chart *out)
{
    const struct timeline *timeline = maker->timeline;
    const char **names = arena_new(maker->arena, timeline->count * sizeof *names);

    chart_begin(maker, which, out);
    out->panels = arena_new(maker->arena, sizeof *out->panels);
    out->panel_count = 1;
    out->panels->title = "";
    out->panels->series = arena_new(maker->arena, timeline->count * sizeof *out->panels->series);
    out->panels->count = timeline->count;
    for (unsigned i = 0; i < timeline->count; i++) {
        struct chart_series *line = &out->panels->series[i];

        names[i] = line->name = variant_name(&timeline->variants[i]);
        line->color = i;
        line_make(maker->arena, &timeline->variants[i].series, SERIES_ALL, charts[which].curve,
                  line);
    }
    out->series = names;
    out->series_count = timeline->count;
}

// ---- nodes --------------------------------------------------------------------------------------

static bool is_named(const struct script *script, uint32_t node)
{
    for (unsigned i = 0; i < script->act_count; i++) {
        if (!script->acts[i].nodes.all && node_set_has(&script->acts[i].nodes, node))
            return true;
    }
    return false;
}

// Those that something befalls come first.
static uint32_t nodes_choose(const struct timeline *timeline, uint32_t out[NODES_SHOWN])
{
    uint32_t nodes = timeline->variants[0].series.nodes;
    uint32_t count = 0;

    for (int named = 1; named >= 0; named--) {
        for (uint32_t node = 0; node < nodes && count < NODES_SHOWN; node++) {
            if (is_named(&timeline->script, node) == named)
                out[count++] = node;
        }
    }
    return count;
}

static void chart_of_nodes(const struct page_maker *maker, struct chart *out)
{
    const struct timeline *timeline = maker->timeline;
    uint32_t nodes[NODES_SHOWN];
    uint32_t count = nodes_choose(timeline, nodes);
    const char **names = arena_new(maker->arena, count * sizeof *names);

    chart_begin(maker, CURVE_READ, out);
    out->name = "nodes";
    out->title = count < timeline->variants[0].series.nodes
                     ? "Read latency by coordinator: 99th percentile (ten nodes shown)"
                     : "Read latency by coordinator: 99th percentile";
    out->panels = arena_new(maker->arena, timeline->count * sizeof *out->panels);
    out->panel_count = timeline->count;
    out->series = names;
    out->series_count = count;
    for (unsigned i = 0; i < timeline->count; i++) {
        struct chart_panel *panel = &out->panels[i];

        *panel = (struct chart_panel){.title = timeline->variants[i].name, .count = count};
        panel->series = arena_new(maker->arena, count * sizeof *panel->series);
        for (uint32_t j = 0; j < count; j++) {
            names[j] = panel->series[j].name = arena_text(maker->arena, "n%" PRIu32, nodes[j] + 1);
            panel->series[j].color = j;
            line_make(maker->arena, &timeline->variants[i].series, nodes[j], CURVE_READ,
                      &panel->series[j]);
        }
    }
}

static size_t charts_make(struct page_maker *maker, struct chart out[CHARTS + 1])
{
    size_t count = 0;

    moments_make(maker);
    for (unsigned i = 0; i < CHARTS; i++) {
        chart_of_variants(maker, i, &out[count]);
        count += !is_flat(&out[count]);
    }
    chart_of_nodes(maker, &out[count]);
    return count + 1;
}

// The comment at the top of the script, without its licence line.
static const char *comment_of(const struct script *script, struct arena *arena)
{
    const char *text = "";

    for (const char *line = (const char *)script->source.data; *line == '#';) {
        size_t size = strcspn(line, "\n"), mark = strspn(line, "# ");

        if (strncmp(line + mark, "SPDX-", 5) != 0)
            text = arena_text(arena, "%s%s%.*s", text, *text ? " " : "", (int)(size - mark),
                              line + mark);
        line += size + (line[size] != 0);
    }
    return text;
}

static const char *moments_told(const struct page_maker *maker)
{
    enum { NAMED_MAX = 24 };
    const char *text =
        maker->moment_count ? "The dashed lines in the charts mark these events." : "";

    for (size_t i = 0; i < maker->moment_count && i < NAMED_MAX; i++)
        text = arena_text(maker->arena, "%s At %s.", text, maker->moments[i].text);
    if (maker->moment_count > NAMED_MAX)
        text = arena_text(maker->arena, "%s Point at a line to see the others.", text);
    return text;
}

void timeline_page(const struct timeline *timeline, struct buffer *out)
{
    const struct options *options = &timeline->variants[0].options.shared;
    struct arena arena = {0};
    struct page_maker maker = {.timeline = timeline, .arena = &arena};
    struct chart list[CHARTS + 1];
    size_t count = charts_make(&maker, list);
    struct answer answer = timeline_answer(timeline, &arena);
    struct chart_page page = {.title = "A cluster over time",
                              .command = (const char *)options->command.data,
                              .seed = options->seed,
                              .heading = "What do clients observe?",
                              .caption = comment_of(&timeline->script, &arena),
                              .answer = &answer,
                              .words = moments_told(&maker),
                              .charts = list,
                              .count = count,
                              .text_title = "Script",
                              .text = (const char *)timeline->script.source.data};

    output_page(&page, &arena, out);
    arena_done(&arena);
}

int timeline_charts(const struct timeline *timeline, const char *folder, const char *program)
{
    struct arena arena = {0};
    struct page_maker maker = {.timeline = timeline, .arena = &arena};
    struct chart list[CHARTS + 1];
    size_t count = charts_make(&maker, list);
    struct buffer svg = {0};
    int code = 0;

    for (size_t i = 0; i < count && !code; i++) {
        svg.size = 0;
        chart_write(&list[i], true, &arena, &svg);
        code =
            deliver_file(program, "cannot write the chart",
                         arena_text(&arena, "%s/%s.svg", folder, list[i].name), buffer_slice(&svg));
    }
    buffer_done(&svg);
    arena_done(&arena);
    return code;
}
