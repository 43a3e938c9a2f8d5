// SPDX-License-Identifier: Apache-2.0
// The report of a forecast: bar charts of the scenarios, the members and the consistency levels.
#include "sim/common/output/chart.h"
#include "sim/common/output/output.h"
#include "sim/study/forecast/prediction.h"

#include <math.h>

enum { MEMBERS_SHOWN = 16, CHARTS_MAX = SCENARIOS_MAX + 2 };

static struct chart bars_of(struct arena *arena, const char *name, const char *title, size_t room)
{
    struct chart chart = {.name = name, .title = title, .kind = CHART_BARS, .panel_count = 1};

    chart.categories = arena_new(arena, room * sizeof *chart.categories);
    chart.panels = arena_new(arena, sizeof *chart.panels);
    *chart.panels = (struct chart_panel){"", arena_new(arena, sizeof(struct chart_series)), 1};
    chart.panels->series->name = "";
    chart.panels->series->points = arena_new(arena, room * sizeof(struct chart_point));
    chart.unit = "";
    return chart;
}

static void bar_add(struct chart *chart, const char *name, double value, double mark)
{
    struct chart_series *series = chart->panels->series;

    series->points[series->count] =
        (struct chart_point){(double)series->count, value, value, value, mark, 0, 0, false};
    ((const char **)chart->categories)[series->count] = name;
    chart->category_count = ++series->count;
}

static struct chart peaks_chart(const struct scenarios *all)
{
    struct chart chart =
        bars_of(all->arena, "peaks", "The busiest node in each scenario", all->count);

    chart.x_title = "replica operations per second";
    chart.y_title = "scenario";
    for (uint32_t i = 0; i < all->count; i++)
        bar_add(&chart, all->list[i]->name, scenario_peak(all->list[i]), NAN);
    return chart;
}

// The busiest members, each with a mark at its load today.
static struct chart members_chart(const struct scenarios *all, uint32_t index)
{
    const struct load *now = &all->list[0]->load;
    struct load left = all->list[index]->load;
    struct chart chart = bars_of(
        all->arena, arena_text(all->arena, "nodes-%u", index),
        arena_text(all->arena, "The busiest nodes: %s", all->list[index]->name), MEMBERS_SHOWN);

    chart.x_title = "replica operations per second";
    chart.y_title = "node";
    chart.mark_name = index ? "load today (mark)" : NULL;
    for (uint32_t i = 0; i < MEMBERS_SHOWN && i < left.topology->member_count; i++) {
        uint32_t busiest = load_busiest(&left);
        const struct member *member = &left.topology->members[busiest];
        int today = index ? topology_member(now->topology, member->id) : -1;

        bar_add(&chart, member->name, left.operations[busiest],
                today < 0 ? NAN : now->operations[today]);
        left.operations[busiest] = -1;
    }
    return chart;
}

static struct chart staleness_chart(const struct staleness *staleness, struct arena *arena)
{
    struct chart chart =
        bars_of(arena, "staleness", "Reads that miss the write just before them", staleness->count);

    chart.x_title = "percent";
    chart.y_title = "write, then read";
    for (uint32_t i = 0; i < staleness->count; i++) {
        const struct stale_pair *pair = &staleness->pairs[i];

        bar_add(&chart,
                arena_text(arena, "%s, %s", level_words[pair->write], level_words[pair->read]),
                100 * pair->stale, NAN);
    }
    return chart;
}

void prediction_page(const struct prediction *prediction, const char *command, uint64_t seed,
                     struct buffer *out)
{
    const struct scenarios *all = &prediction->scenarios;
    struct chart *charts = arena_new(all->arena, CHARTS_MAX * sizeof *charts);
    char *words = (char *)prediction_summary(prediction);
    struct buffer tables = {0};
    size_t count = 0;

    for (char *at = words; (at = strchr(at, '\n'));)
        *at = ' ';
    charts[count++] = peaks_chart(all);
    for (uint32_t i = 0; i < all->count; i++)
        charts[count++] = members_chart(all, i);
    charts[count++] = staleness_chart(&prediction->staleness, all->arena);
    prediction_tables(prediction, TABLE_COLUMNS, &tables);
    buffer_add_u8(&tables, 0);
    output_page(&(struct chart_page){.title = "Forecast for a live cluster",
                                     .command = command,
                                     .seed = seed,
                                     .heading = "Findings",
                                     .words = words,
                                     .charts = charts,
                                     .count = count,
                                     .text_title = "Tables",
                                     .text = (const char *)tables.data},
                all->arena, out);
    buffer_done(&tables);
}
