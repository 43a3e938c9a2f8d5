// SPDX-License-Identifier: Apache-2.0
// Lying bars and dots, a line a category: names have room at the left, values behind the bars.
#include "sim/common/output/chart_draw.h"
#include "sim/common/output/svg.h"

static const double row_height = 24;
static const double bar_height = 13;
static const double names_width_max = 250;
static const double names_width_max_phone = 130;

static double values_width(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    double widest = svg_text_width("none", SVG_SMALL);

    for (size_t i = 0; i < chart->panel_count && chart->kind == CHART_BARS; i++) {
        const struct chart_series *series = &chart->panels[i].series[0];

        for (size_t j = 0; j < series->count; j++) {
            const char *text = chart_mean_text(drawing->arena, &series->points[j], chart->unit);
            double width = svg_text_width(text, SVG_SMALL);

            widest = width > widest ? width : widest;
        }
    }
    return chart->kind == CHART_BARS ? widest + 8 : 0;
}

static double names_width(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    double widest = svg_text_width(chart->y_title, SVG_SMALL);
    double most = drawing->form == CHART_ON_PHONE ? names_width_max_phone : names_width_max;

    for (size_t i = 0; i < chart->category_count; i++) {
        double width = svg_text_width(chart->categories[i], SVG_SMALL);

        widest = width > widest ? width : widest;
    }

    return widest > most ? most : widest;
}

void bars_measure(struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    bool dots = chart->kind == CHART_DOTS;

    drawing->left = 12 + names_width(drawing) + 12;
    drawing->right = 20;
    drawing->gap = 26;
    drawing->plot_height = row_height * (double)chart->category_count;
    drawing->panel_title = 26; // at least the title of the names stands there
    for (;; drawing->columns--) {
        divide_width(drawing);
        if (drawing->columns == 1 || drawing->plot_width >= (dots ? 200 : 150))
            break;
    }
    drawing->x = (struct scale){.low = chart->log_x ? 1e300 : 0,
                                .high = -1e300,
                                .from = dots ? 8 : 0,
                                .to = drawing->plot_width - (dots ? 8 : values_width(drawing)),
                                .unit = chart->unit,
                                .log = chart->log_x};
    if (!chart->scale_each)
        scale_see_values(&drawing->x, chart);
    if (dots || (!chart->scale_each && !(drawing->x.high > 0)))
        scale_nice(&drawing->x, 4);
}

static double row_middle(const struct drawing *drawing, double category)
{
    return drawing->plot_top + row_height * (category + 0.5);
}

static void draw_names(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;

    for (size_t i = 0; i < chart->category_count; i++)
        svg_text(drawing->out, "legend", 'e',
                 (double[]){drawing->plot_left - 10, row_middle(drawing, (double)i) + 4},
                 svg_text_fit(drawing->arena, chart->categories[i], SVG_SMALL, drawing->left - 20));
}

static void draw_grid(const struct drawing *drawing)
{
    double ticks[SCALE_TICKS_MAX];
    size_t count = scale_ticks(&drawing->x, drawing->plot_width > 300 ? 7 : 4, ticks);

    for (size_t i = 0; i < count; i++) {
        double x = x_of(drawing, ticks[i]);

        draw_upright(drawing, "grid", x);
    }
    if (drawing->chart->even_line && drawing->x.low <= 1 && drawing->x.high >= 1)
        draw_upright(drawing, "even", x_of(drawing, 1));
    draw_x_axis(drawing, ticks, count);
}

static void draw_whisker(const struct drawing *drawing, const struct chart_point *point, double y)
{
    if (!(point->high > point->low))
        return;
    svg_line(drawing->out, "whisker", (double[]){x_of(drawing, point->low), y},
             (double[]){x_of(drawing, point->high), y});
}

static void draw_bar(const struct drawing *drawing, const struct chart_point *point)
{
    const struct chart *chart = drawing->chart;
    double y = row_middle(drawing, point->x);
    double end = x_of(drawing, point->mean);
    bool there = is_drawn(&drawing->x, point->mean);
    bool marked = is_drawn(&drawing->x, point->mark);
    double far = there ? end : drawing->plot_left;
    double mark = x_of(drawing, marked ? point->mark : 0);

    if (there) {
        const struct point_note note = {chart->categories[(size_t)point->x], "", point};
        struct svg_box box = {drawing->plot_left, y - bar_height / 2, end - drawing->plot_left,
                              bar_height};

        svg_rect(drawing->out, "bar", &box, point_title(drawing, &note));
        draw_tip(drawing, &box, &note);
        draw_whisker(drawing, point, y);
        if (point->high > point->mean)
            far = x_of(drawing, point->high);
    }
    if (marked)
        svg_line(drawing->out, "mark", (double[]){mark, y - 9}, (double[]){mark, y + 9});
    far = marked && mark > far ? mark : far;
    svg_text(drawing->out, there ? "value" : "tick", 's', (double[]){far + 6, y + 4},
             there ? chart_mean_text(drawing->arena, point, chart->unit) : "none");
}

static void draw_dot(const struct drawing *drawing, const struct chart_series *series,
                     const struct chart_point *point)
{
    double at[2] = {x_of(drawing, point->mean), row_middle(drawing, point->x)};
    const struct point_note note = {drawing->chart->categories[(size_t)point->x], series->name,
                                    point};

    if (!is_drawn(&drawing->x, point->mean))
        return;
    draw_whisker(drawing, point, at[1]);
    svg_mark(drawing->out, series->color, at, point_title(drawing, &note));
    draw_tip(drawing, &(struct svg_box){at[0] - 7, at[1] - 9, 14, 18}, &note);
}

// A faint line from the first to the last dot of a category.
static void draw_span(const struct drawing *drawing, const struct chart_panel *panel,
                      double category)
{
    double low = 1e300;
    double high = -1e300;
    double y = row_middle(drawing, category);

    for (size_t i = 0; i < panel->count; i++) {
        const struct chart_series *series = &panel->series[i];

        for (size_t j = 0; j < series->count; j++) {
            double mean = series->points[j].mean;

            if (series->points[j].x != category || !is_drawn(&drawing->x, mean))
                continue;
            low = mean < low ? mean : low;
            high = mean > high ? mean : high;
        }
    }
    if (high > low)
        svg_line(drawing->out, "span", (double[]){x_of(drawing, low), y},
                 (double[]){x_of(drawing, high), y});
}

static void draw_panel(const struct drawing *drawing, const struct chart_panel *panel)
{
    bool dots = drawing->chart->kind == CHART_DOTS;

    draw_grid(drawing);
    if (drawing->first)
        draw_names(drawing);
    for (size_t i = 0; i < drawing->chart->category_count && dots; i++)
        draw_span(drawing, panel, (double)i);
    for (size_t i = 0; i < panel->count; i++) {
        const struct chart_series *series = &panel->series[i];

        buffer_add_format(drawing->out, "<g class=\"s%u\">", series->color % CHART_COLORS);
        for (size_t j = 0; j < series->count; j++) {
            if (dots)
                draw_dot(drawing, series, &series->points[j]);
            else
                draw_bar(drawing, &series->points[j]);
        }
        buffer_add_format(drawing->out, "</g>\n");
    }
}

void bars_draw(const struct drawing *drawing, const struct chart_panel *panel)
{
    struct drawing own = *drawing;

    if (drawing->chart->scale_each) {
        scale_see_panel(&own.x, panel);
        if (!(own.x.high > 0))
            scale_nice(&own.x, 4);
    }
    draw_panel(&own, panel);
}
