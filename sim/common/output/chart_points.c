// SPDX-License-Identifier: Apache-2.0
// A scatter plot in which each series is one point with its name beside it. Both axes begin at 0.
#include "sim/common/output/chart_draw.h"

#include <stdlib.h>

static const double label_pitch = 16;
static const double label_gap = 18; // between a point and its name

struct label_box {
    const struct chart_series *series;
    double point[2];
    double left, right, y;
};

void points_measure(struct drawing *drawing)
{
    double needed = label_pitch * (double)(drawing->chart->series_count + 1);

    drawing->plot_height = needed > 290 ? needed : 290;
    drawing->y = (struct scale){.from = drawing->plot_height, .unit = drawing->chart->unit};
    scale_see_values(&drawing->y, drawing->chart);
    scale_nice(&drawing->y, 6);
    drawing->left = left_of_ticks(drawing);
    drawing->right = 24;
    divide_width(drawing);
    drawing->x = (struct scale){.from = 8, .to = drawing->plot_width - 8};
    scale_see_x(&drawing->x, drawing->chart);
    for (size_t i = 0; i < drawing->chart->panels->count; i++) {
        double high = drawing->chart->panels->series[i].points->x_high;

        drawing->x.high = high > drawing->x.high ? high : drawing->x.high;
    }
    scale_nice(&drawing->x, 5);
}

static int from_top(const void *a, const void *b)
{
    const struct label_box *left = a, *right = b;

    if (left->y != right->y)
        return left->y < right->y ? -1 : 1;
    return left->series < right->series ? -1 : 1;
}

static struct label_box label_of(const struct drawing *drawing, const struct chart_series *series)
{
    double x = x_of(drawing, series->points->x), y = y_of(drawing, series->points->mean);
    double width = svg_text_width(series->name, SVG_SMALL);
    double left = x + label_gap + width < drawing->width ? x + label_gap : x - label_gap - width;

    // The name stays clear of a horizontal whisker.
    return (struct label_box){series,
                              {x, y},
                              left,
                              left + width,
                              series->points->x_high > series->points->x_low ? y - 10 : y};
}

static bool share_columns(const struct label_box *a, const struct label_box *b)
{
    return a->left < b->right + label_gap && b->left < a->right + label_gap;
}

// Moves each name below those above it, and then up again as far as the plot requires.
static void push_apart(struct label_box *labels, size_t count, double bottom)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t above = 0; above < i; above++) {
            if (share_columns(&labels[i], &labels[above]) &&
                labels[i].y < labels[above].y + label_pitch)
                labels[i].y = labels[above].y + label_pitch;
        }
    }
    for (size_t i = count; i-- > 0;) {
        labels[i].y = labels[i].y < bottom ? labels[i].y : bottom;
        for (size_t below = i + 1; below < count; below++) {
            if (share_columns(&labels[i], &labels[below]) &&
                labels[i].y > labels[below].y - label_pitch)
                labels[i].y = labels[below].y - label_pitch;
        }
    }
}

static void whiskers_draw(const struct drawing *drawing, const struct chart_point *point,
                          const double at[2])
{
    if (point->high > point->low)
        svg_line(drawing->out, "whisker", (double[]){at[0], y_of(drawing, point->low)},
                 (double[]){at[0], y_of(drawing, point->high)});
    if (point->x_high > point->x_low)
        svg_line(drawing->out, "whisker", (double[]){x_of(drawing, point->x_low), at[1]},
                 (double[]){x_of(drawing, point->x_high), at[1]});
}

static void label_draw(const struct drawing *drawing, const struct label_box *label)
{
    const struct point_note note = {label->series->name, "", label->series->points};
    bool is_right = label->left > label->point[0];
    double edge = is_right ? label->left : label->right;

    buffer_add_format(drawing->out, "<g class=\"s%u\">", label->series->color);
    svg_line(drawing->out, "leader", label->point,
             (double[]){edge + (is_right ? -3 : 3), label->y});
    whiskers_draw(drawing, label->series->points, label->point);
    svg_mark(drawing->out, label->series->color, label->point, point_title(drawing, &note));
    svg_text(drawing->out, "legend", is_right ? 's' : 'e', (double[]){edge, label->y + 4},
             note.name);
    buffer_add_format(drawing->out, "</g>\n");
}

void points_draw(const struct drawing *drawing, const struct chart_panel *panel)
{
    struct label_box *labels = arena_new(drawing->arena, panel->count * sizeof *labels);
    double ticks[SCALE_TICKS_MAX];

    draw_y_axis(drawing);
    draw_x_axis(drawing, ticks, scale_ticks(&drawing->x, drawing->plot_width > 300 ? 9 : 5, ticks));
    for (size_t i = 0; i < panel->count; i++)
        labels[i] = label_of(drawing, &panel->series[i]);
    qsort(labels, panel->count, sizeof *labels, from_top);
    push_apart(labels, panel->count, drawing->plot_top + drawing->plot_height - label_pitch / 2);
    for (size_t i = 0; i < panel->count; i++)
        label_draw(drawing, &labels[i]);
}
