// SPDX-License-Identifier: Apache-2.0
// Between the frame of a chart (chart.c) and the kinds of panels: the layout, and what draws a
// panel into its place.
//
//   title, when alone
//   legend
//   panel   panel   panel      each: title, plot, ticks of x
//   panel   ...
//         title of x
#ifndef SIM_COMMON_OUTPUT_CHART_DRAW_H
#define SIM_COMMON_OUTPUT_CHART_DRAW_H

#include "sim/common/output/chart.h"
#include "sim/common/output/scale.h"
#include "sim/common/output/svg.h"

struct drawing {
    const struct chart *chart;
    struct arena *arena;
    struct buffer *out;
    struct buffer *tips; // what shows where the pointer rests, above all else
    enum chart_form form;
    double width; // of all
    unsigned columns;
    double left;  // of the first plot
    double right; // margin behind the last plot of a row
    double gap;   // between plots of a row
    double plot_width;
    double plot_height;
    double panel_title; // height
    double top;         // of the first panel's title
    double height;      // of all
    struct scale x;     // pixels from the left of a plot
    struct scale y;     // pixels from the top of a plot
    // Of the panel that is being drawn.
    double plot_left;
    double plot_top;
    bool first; // in its row, so that it has the labels
};

// Fill all but top and height. The columns are settled; widths follow from them.
void lines_measure(struct drawing *drawing);
void ranks_measure(struct drawing *drawing);
void bars_measure(struct drawing *drawing); // and dots
void points_measure(struct drawing *drawing);

// Plot with axes.
void lines_draw(const struct drawing *drawing, const struct chart_panel *panel);
void ranks_draw(const struct drawing *drawing, const struct chart_panel *panel);
void bars_draw(const struct drawing *drawing, const struct chart_panel *panel);
void points_draw(const struct drawing *drawing, const struct chart_panel *panel);

// ---- what the kinds share -------------------------------------------------------------------

// True when it can be drawn: a number, and on a logarithmic scale above 0 or with a place for 0.
bool is_drawn(const struct scale *scale, double value);

// Widens low..high of the scale, which begins with low > high, by the values of all points that can
// be drawn; notes zeros of a logarithmic scale. By mean, low, high and mark, or by x.
void scale_see_values(struct scale *scale, const struct chart *chart);
void scale_see_panel(struct scale *scale, const struct chart_panel *panel);
void scale_see_x(struct scale *scale, const struct chart *chart);

// The width of plots: what margins and gaps leave to the columns.
void divide_width(struct drawing *drawing);

// Pixels of a value in the drawing.
double x_of(const struct drawing *drawing, double value);
double y_of(const struct drawing *drawing, double value);

// A line over the whole plot, at a pixel from its left or top.
void draw_upright(const struct drawing *drawing, const char *class, double x);
void draw_across(const struct drawing *drawing, const char *class, double y);

// The left margin: the turned title, the widest label of a tick of y, room between.
double left_of_ticks(const struct drawing *drawing);

// Lines across with labels at the left of the first plot of a row.
void draw_y_axis(const struct drawing *drawing);

// The line below, ticks and as many labels as have room.
void draw_x_axis(const struct drawing *drawing, const double *ticks, size_t count);

// What is told about a point when the pointer rests on it: "ring, theta 0.99: 1.591 [1.52-1.68]".
struct point_note {
    const char *name;
    const char *where; // "" for nowhere
    const struct chart_point *point;
};

// As the title of an element; NULL in a page, which has tips instead.
const char *point_title(const struct drawing *drawing, const struct point_note *note);

// In a page: shows the note while the pointer rests on the box. An overloaded point gets a frame.
void draw_tip(const struct drawing *drawing, const struct svg_box *box,
              const struct point_note *note);

#endif
