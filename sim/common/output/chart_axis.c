// SPDX-License-Identifier: Apache-2.0
// Scales of charts and their axes.
#include "sim/common/output/chart_draw.h"
#include "sim/common/output/show.h"
#include "sim/common/output/svg.h"

bool is_drawn(const struct scale *scale, double value)
{
    return value - value == 0 && (!scale->log || value > 0 || scale->zero);
}

static void see(struct scale *scale, double value)
{
    if (value - value != 0)
        return;
    if (scale->log && !(value > 0)) {
        scale->zero |= value == 0;
        return;
    }
    scale->low = value < scale->low ? value : scale->low;
    scale->high = value > scale->high ? value : scale->high;
}

static void see_point(struct scale *scale, const struct chart_point *point, bool by_x)
{
    if (by_x) {
        see(scale, point->x);
        return;
    }
    see(scale, point->mean);
    see(scale, point->low);
    see(scale, point->high);
    see(scale, point->mark);
}

static void see_panel(struct scale *scale, const struct chart_panel *panel, bool by_x)
{
    for (size_t i = 0; i < panel->count; i++) {
        const struct chart_series *series = &panel->series[i];

        for (size_t j = 0; j < series->count && !(by_x && series->level); j++)
            see_point(scale, &series->points[j], by_x);
    }
}

// Nothing to draw is a scale, too.
static void see_something(struct scale *scale)
{
    if (scale->low <= scale->high)
        return;
    scale->low = scale->log ? 1 : 0;
    scale->high = scale->log ? 10 : 1;
}

static void see_all(struct scale *scale, const struct chart *chart, bool by_x)
{
    for (size_t i = 0; i < chart->panel_count; i++)
        see_panel(scale, &chart->panels[i], by_x);
    see_something(scale);
}

void scale_see_panel(struct scale *scale, const struct chart_panel *panel)
{
    see_panel(scale, panel, false);
    see_something(scale);
}

void scale_see_values(struct scale *scale, const struct chart *chart)
{
    see_all(scale, chart, false);
}

void scale_see_x(struct scale *scale, const struct chart *chart)
{
    see_all(scale, chart, true);
}

void divide_width(struct drawing *drawing)
{
    double gaps = (drawing->columns - 1) * drawing->gap;

    drawing->plot_width =
        (drawing->width - drawing->left - drawing->right - gaps) / drawing->columns;
}

double x_of(const struct drawing *drawing, double value)
{
    return drawing->plot_left + scale_place(&drawing->x, value);
}

double y_of(const struct drawing *drawing, double value)
{
    return drawing->plot_top + scale_place(&drawing->y, value);
}

void draw_upright(const struct drawing *drawing, const char *class, double x)
{
    svg_line(drawing->out, class, (double[]){x, drawing->plot_top},
             (double[]){x, drawing->plot_top + drawing->plot_height});
}

void draw_across(const struct drawing *drawing, const char *class, double y)
{
    svg_line(drawing->out, class, (double[]){drawing->plot_left, y},
             (double[]){drawing->plot_left + drawing->plot_width, y});
}

static unsigned y_ticks_most(const struct drawing *drawing)
{
    return drawing->plot_height < 150 ? 4 : drawing->plot_height < 240 ? 6 : 8;
}

double left_of_ticks(const struct drawing *drawing)
{
    double ticks[SCALE_TICKS_MAX];
    size_t count = scale_ticks(&drawing->y, y_ticks_most(drawing), ticks);
    double widest = 0;

    for (size_t i = 0; i < count; i++) {
        double width =
            svg_text_width(scale_label(drawing->arena, ticks[i], drawing->y.unit), SVG_SMALL);

        widest = width > widest ? width : widest;
    }
    return 24 + widest + 10;
}

void draw_y_axis(const struct drawing *drawing)
{
    double ticks[SCALE_TICKS_MAX];
    size_t count = scale_ticks(&drawing->y, y_ticks_most(drawing), ticks);

    for (size_t i = 0; i < count; i++) {
        double y = y_of(drawing, ticks[i]);

        draw_across(drawing, "grid", y);
        if (drawing->first)
            svg_text(drawing->out, "tick", 'e', (double[]){drawing->plot_left - 8, y + 4},
                     scale_label(drawing->arena, ticks[i], drawing->y.unit));
    }
    if (drawing->chart->even_line && drawing->y.low <= 1 && drawing->y.high >= 1) {
        double y = y_of(drawing, 1);

        draw_across(drawing, "even", y);
    }
}

void draw_x_axis(const struct drawing *drawing, const double *ticks, size_t count)
{
    double bottom = drawing->plot_top + drawing->plot_height;
    double used = -1e9; // where the last label ends
    const char *last = "";

    draw_across(drawing, "base", bottom);
    for (size_t i = 0; i < count; i++) {
        const char *label = scale_label(drawing->arena, ticks[i], drawing->x.unit);
        double x = x_of(drawing, ticks[i]);
        double half = svg_text_width(label, SVG_SMALL) / 2;

        svg_line(drawing->out, "base", (double[]){x, bottom}, (double[]){x, bottom + 4});
        if (x - half < used + 6 || strcmp(label, last) == 0)
            continue;
        last = label;
        used = x + half;
        svg_text(drawing->out, "tick", 'm', (double[]){x, bottom + 18}, label);
    }
}

const char *chart_mean_text(struct arena *arena, const struct chart_point *point, const char *unit)
{
    return arena_text(arena, "%s%s", point->is_overloaded ? OVERLOAD_MARK : "",
                      show_value(arena, point->mean, unit));
}

// "1.591 ms [1.52 - 1.68]".
static const char *value_text(const struct drawing *drawing, const struct chart_point *point)
{
    struct arena *arena = drawing->arena;
    const char *unit = drawing->chart->unit;
    const char *text = chart_mean_text(arena, point, unit);

    if (point->low == point->high)
        return text;
    return arena_text(arena, "%s [%s \xe2\x80\x93 %s]", text, show_value(arena, point->low, unit),
                      show_value(arena, point->high, unit));
}

static const char *place_text(const struct drawing *drawing, const struct point_note *note)
{
    return arena_text(drawing->arena, "%s%s%s", note->name, *note->name && *note->where ? ", " : "",
                      note->where);
}

const char *point_title(const struct drawing *drawing, const struct point_note *note)
{
    if (drawing->form != CHART_ALONE)
        return NULL;
    return arena_text(drawing->arena, "%s: %s", place_text(drawing, note),
                      value_text(drawing, note->point));
}

// Two lines of text above the box, or below it where there is no room above.
void draw_tip(const struct drawing *drawing, const struct svg_box *box,
              const struct point_note *note)
{
    static const double height = 38;
    const char *place =
        svg_text_fit(drawing->arena, place_text(drawing, note), SVG_SMALL, drawing->width - 24);
    const char *value = svg_text_fit(drawing->arena, value_text(drawing, note->point), SVG_SMALL,
                                     drawing->width - 24);
    double widths[] = {svg_text_width(place, SVG_SMALL), svg_text_width(value, SVG_SMALL)};
    double width = (widths[0] > widths[1] ? widths[0] : widths[1]) + 16;
    double left = box->x + box->width / 2 - width / 2;
    double top = box->y - height - 2;

    if (note->point->is_overloaded)
        svg_rect(drawing->out, "line", box, NULL);
    if (drawing->form == CHART_ALONE)
        return;
    left = left < 2 ? 2 : left > drawing->width - width - 2 ? drawing->width - width - 2 : left;
    top = top < 0 ? box->y + box->height + 2 : top;
    buffer_add_format(drawing->tips, "<g class=\"tip\">\n");
    svg_rect(drawing->tips, "spot", box, NULL);
    buffer_add_format(drawing->tips, "<g class=\"told\">\n");
    svg_rect(drawing->tips, "note", &(struct svg_box){left, top, width, height}, NULL);
    svg_text(drawing->tips, "", 's', (double[]){left + 8, top + 15}, place);
    svg_text(drawing->tips, "", 's', (double[]){left + 8, top + 31}, value);
    buffer_add_format(drawing->tips, "</g>\n</g>\n");
}
