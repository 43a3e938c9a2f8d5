// SPDX-License-Identifier: Apache-2.0
// The frame of a chart: where panels go, the legend, titles of axes.
#include "sim/common/output/chart.h"

#include "sim/common/output/chart_draw.h"
#include "sim/common/output/show.h"
#include "sim/common/output/svg.h"

static const double title_height = 36; // alone only
static const double legend_row = 22;   // a row of the legend
static const double panel_title_height = 22;
static const double tick_height = 24; // labels of ticks under a plot
static const double row_gap = 14;
static const double x_title_height = 22;
static const double margin = 12;
static const double swatch = 28; // of an item of the legend, with the room behind it
static const double item_gap = 20;

static const struct {
    void (*measure)(struct drawing *drawing);
    void (*draw)(const struct drawing *drawing, const struct chart_panel *panel);
    unsigned columns_max;
} kinds[] = {
    [CHART_LINES] = {lines_measure, lines_draw, 3},
    [CHART_RANKS] = {ranks_measure, ranks_draw, 4},
    [CHART_BARS] = {bars_measure, bars_draw, 3},
    [CHART_DOTS] = {bars_measure, bars_draw, 2},
    [CHART_POINTS] = {points_measure, points_draw, 1},
};

// Distance from the top of one panel to that of the one below.
static double drawing_pitch(const struct drawing *drawing)
{
    return drawing->panel_title + drawing->plot_height + tick_height + row_gap;
}

static unsigned columns_of(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    unsigned most = kinds[chart->kind].columns_max;
    size_t panels = chart->panel_count;

    if (drawing->form == CHART_ON_PHONE)
        return 1;
    if (chart->columns > 0 && panels % chart->columns == 0)
        return (unsigned)chart->columns;
    if (panels == 4 && most == 3)
        return 2;
    return panels < most ? (unsigned)panels : most;
}

static bool has_panel_titles(const struct chart *chart)
{
    for (size_t i = 0; i < chart->panel_count; i++) {
        if (*chart->panels[i].title)
            return true;
    }
    return false;
}

// One panel of lines is labelled at the ends of its lines.
static bool has_legend(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;

    if (chart->kind == CHART_LINES)
        return (chart->panel_count > 1 || drawing->form == CHART_ON_PHONE) &&
               chart->series_count > 1;
    if (chart->kind == CHART_BARS)
        return chart->mark_name != NULL;
    return chart->kind != CHART_POINTS && chart->series_count > 1;
}

// ---- legend ---------------------------------------------------------------------------------

static void draw_swatch(const struct drawing *drawing, size_t item, double x, double y)
{
    const struct chart *chart = drawing->chart;
    struct buffer *out = drawing->out;
    bool bar = (chart->kind == CHART_BARS || chart->kind == CHART_RANKS) && item == 0;

    buffer_add_format(out, "<g class=\"s%zu\">", item % CHART_COLORS);
    if (bar)
        svg_rect(out, "bar", &(struct svg_box){x + 4, y - 10, 14, 10}, NULL);
    else if (chart->kind == CHART_BARS)
        svg_line(out, "mark", (double[]){x + 11, y - 13}, (double[]){x + 11, y + 3});
    else
        svg_line(out, chart->kind == CHART_RANKS ? "step" : "line", (double[]){x, y - 5},
                 (double[]){x + 22, y - 5});
    if (chart->kind == CHART_LINES || chart->kind == CHART_DOTS)
        svg_mark(out, (unsigned)item, (double[]){x + 11, y - 5}, NULL);
    buffer_add_format(out, "</g>\n");
}

// Items side by side, in rows; returns the height. Draws nothing without `draw`.
static double legend(const struct drawing *drawing, double top, bool draw)
{
    const struct chart *chart = drawing->chart;
    double width = drawing->width - 2 * margin;
    double at[2] = {margin, top + 15};

    for (size_t i = 0; i < chart->series_count + (chart->mark_name != NULL); i++) {
        const char *whole = i < chart->series_count ? chart->series[i] : chart->mark_name;
        const char *name = svg_text_fit(drawing->arena, whole, SVG_SMALL, width - swatch);
        double item = swatch + svg_text_width(name, SVG_SMALL);

        if (at[0] > margin && at[0] + item > drawing->width - margin) {
            at[0] = margin;
            at[1] += legend_row;
        }
        if (draw) {
            draw_swatch(drawing, i, at[0], at[1]);
            svg_text(drawing->out, "legend", 's', (double[]){at[0] + swatch, at[1] - 1}, name);
        }
        at[0] += item + item_gap;
    }
    return at[1] - top + legend_row - 6;
}

// Over its plot and the gap behind that.
static double panel_title_room(const struct drawing *drawing)
{
    return drawing->plot_width + drawing->gap - 8;
}

static bool titles_fit(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;

    for (size_t i = 0; i < chart->panel_count; i++) {
        if (svg_text_width(chart->panels[i].title, SVG_TEXT + 1) > panel_title_room(drawing))
            return false;
    }
    return true;
}

// ---- frame ----------------------------------------------------------------------------------

static void measure(struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    size_t rows;

    drawing->columns = columns_of(drawing);
    drawing->panel_title = has_panel_titles(chart) ? panel_title_height : 6;
    kinds[chart->kind].measure(drawing);
    while (drawing->columns > 3 && !titles_fit(drawing)) {
        drawing->columns -= 1;
        kinds[chart->kind].measure(drawing);
    }
    drawing->top = drawing->form == CHART_ALONE ? title_height : 4;
    if (has_legend(drawing))
        drawing->top += legend(drawing, drawing->top, false);
    rows = (chart->panel_count + drawing->columns - 1) / drawing->columns;
    drawing->height =
        drawing->top + (double)rows * drawing_pitch(drawing) - row_gap + x_title_height + 6;
}

static void draw_titles(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    double plots = drawing->width - drawing->left - drawing->right;
    double first = drawing->top + drawing->panel_title;
    double middle = drawing->left + plots / 2;
    double half = middle < drawing->width - middle ? middle : drawing->width - middle;
    // On a phone at the first panel: the others are out of sight.
    double last =
        drawing->form == CHART_ON_PHONE ? first + drawing->plot_height + 52 : drawing->height;

    svg_text(drawing->out, "axis", 'm', (double[]){middle, drawing->height - 10},
             svg_text_fit(drawing->arena, chart->x_title, SVG_SMALL, 2 * half - 4));
    if (chart->kind == CHART_BARS || chart->kind == CHART_DOTS)
        svg_text(drawing->out, "axis", 'e', (double[]){drawing->left - 10, first - 6},
                 chart->y_title);
    else // not out of the drawing, however long
        svg_text(drawing->out, "axis", 'u', (double[]){14, (first + last - 52) / 2},
                 svg_text_fit(drawing->arena, chart->y_title, SVG_SMALL, last - first - 20));
}

static void draw_panel(struct drawing drawing, const struct chart_panel *panel, size_t number)
{
    double column = (double)(number % drawing.columns);
    double row = (double)(number / drawing.columns);
    double room = panel_title_room(&drawing);

    drawing.plot_left = drawing.left + column * (drawing.plot_width + drawing.gap);
    drawing.plot_top = drawing.top + drawing.panel_title + row * drawing_pitch(&drawing);
    drawing.first = column == 0;
    if (*panel->title)
        svg_text(drawing.out, "panel", 's', (double[]){drawing.plot_left, drawing.plot_top - 8},
                 svg_text_fit(drawing.arena, panel->title, SVG_TEXT + 1, room));
    kinds[drawing.chart->kind].draw(&drawing, panel);
}

// In a page its caption is the title.
static void begin(const struct drawing *drawing)
{
    const struct chart *chart = drawing->chart;
    const char *form = drawing->form == CHART_ON_PHONE ? "-phone" : "";
    struct buffer *out = drawing->out;

    buffer_add_format(out,
                      "<svg xmlns=\"http://www.w3.org/2000/svg\" class=\"chart\" role=\"img\" "
                      "aria-labelledby=\"%s-title %s-text%s\" viewBox=\"0 0 ",
                      chart->name, chart->name, form);
    svg_number(out, drawing->width);
    buffer_add_u8(out, ' ');
    svg_number(out, drawing->height);
    if (drawing->form == CHART_ALONE) {
        buffer_add_format(out, "\" width=\"%d\" height=\"", CHART_WIDTH);
        svg_number(out, drawing->height);
        buffer_add_format(out, "\">\n<title id=\"%s-title\">", chart->name);
        show_html(out, chart->title);
        buffer_add_format(out, "</title");
    }
    buffer_add_format(out, "%s>\n<desc id=\"%s-text%s\">", drawing->form == CHART_ALONE ? "" : "\"",
                      chart->name, form);
    show_html(out, chart->y_title);
    buffer_add_format(out, " by ");
    show_html(out, chart->x_title);
    buffer_add_format(out, "</desc>\n");
}

static void begin_alone(const struct drawing *drawing)
{
    struct buffer *out = drawing->out;

    buffer_add_format(out, "<style>\n");
    chart_style(out);
    if (drawing->chart->span_count > 0)
        chart_style_extra(out);
    buffer_add_format(out, "</style>\n");
    svg_rect(out, "paper", &(struct svg_box){0, 0, CHART_WIDTH, drawing->height}, NULL);
    svg_text(out, "title", 's', (double[]){margin, 24},
             svg_text_fit(drawing->arena, drawing->chart->title, 17, CHART_WIDTH - 2 * margin));
}

void chart_write(const struct chart *chart, enum chart_form form, struct arena *arena,
                 struct buffer *out)
{
    struct buffer tips = {0};
    struct drawing drawing = {.chart = chart,
                              .arena = arena,
                              .out = out,
                              .tips = &tips,
                              .form = form,
                              .width = form == CHART_ON_PHONE ? CHART_PHONE_WIDTH : CHART_WIDTH};

    measure(&drawing);
    begin(&drawing);
    if (form == CHART_ALONE)
        begin_alone(&drawing);
    if (has_legend(&drawing))
        legend(&drawing, form == CHART_ALONE ? title_height : 4, true);
    draw_titles(&drawing);
    for (size_t i = 0; i < chart->panel_count; i++)
        draw_panel(drawing, &chart->panels[i], i);
    buffer_add_slice(out, buffer_slice(&tips));
    buffer_done(&tips);
    buffer_add_format(out, "</svg>\n");
}
