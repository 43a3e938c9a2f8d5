// SPDX-License-Identifier: Apache-2.0
// A chart: panels that share a legend and mostly a scale, in one of five kinds.
//
//   lines   a line a series, over x; p5-p95 as a band; a series without x is a level, dashed
//   ranks   bars side by side, the largest first (the first series) and a step line (the second)
//   bars    a bar a category, lying, with p5-p95 as a whisker and a tick for a mark to compare with
//   dots    a line of dots a category, one dot a series
//   points  a scatter plot: each series is one point, with its name beside it and whiskers
//
// A chart is 720 wide, or 320 with its panels below each other, and as high as it needs; texts are
// at least 12 high. Colours are those of Okabe and Ito ("Color Universal Design", 2008), shaded so
// that they stand out on paper and on dark ground; shapes tell series apart without them.
#ifndef SIM_COMMON_OUTPUT_CHART_H
#define SIM_COMMON_OUTPUT_CHART_H

#include "base/arena.h"
#include "base/buffer.h"
#include "sim/common/output/view.h"

enum {
    CHART_WIDTH = 720,
    CHART_PHONE_WIDTH = 320,
    CHART_COLORS = 8,
    CHART_SERIES_MAX = 10,
    CHART_PANELS_MAX = 24
};

enum chart_kind { CHART_LINES, CHART_RANKS, CHART_BARS, CHART_DOTS, CHART_POINTS };

struct chart_point {
    double x;    // of lines and ranks; of bars and dots the number of the category
    double mean; // not a number: there is none, and that is said where there is room
    double low;  // p5 and p95; the mean when there is one repetition
    double high;
    double mark;          // of bars: to compare with; not a number: none
    double x_low, x_high; // of points: p5 and p95 of x
    bool is_overloaded;   // as in struct row
};

// The mean with its unit, after OVERLOAD_MARK if the point calls for that.
const char *chart_mean_text(struct arena *arena, const struct chart_point *point, const char *unit);

struct chart_series {
    const char *name;
    unsigned color; // and shape; its place in the legend
    bool level;     // one point, which holds for every x
    struct chart_point *points;
    size_t count;
};

struct chart_panel {
    const char *title; // "" for none
    struct chart_series *series;
    size_t count;
};

// Something that happened at a place of x: a line over the plots, told when the pointer rests on
// it.
struct chart_moment {
    double x;
    const char *text;
};

// Something that lasts on the axis of x, like a failure.
struct chart_span {
    double from;
    double to;
    const char *text;
};

struct chart {
    const char *name; // of the file, without the end
    const char *title;
    const char *x_short;   // the same where there is little room; NULL: x_title
    const char *x_title;   // with unit; of bars and dots that of the values
    const char *y_title;   // with unit; of bars and dots that of the categories
    const char *unit;      // of the values, as in rows; plot_make takes NULL for none
    const char *mark_name; // what a mark is
    bool even_line;        // a line across at 1, which is an even share
    enum chart_kind kind;
    bool log_x; // of bars and dots: of the values
    bool log_y;
    bool scale_each; // of bars and lines: each panel has its own scale
    bool up_to_one;  // values are probabilities: the scale ends at 1
    bool ticks_at_points;
    bool bare; // of lines: too many points to mark each, or to print all their numbers
    const struct chart_moment *moments; // of lines
    size_t moment_count;
    bool counts_x; // of lines: x counts what comes in turn, so it is never logarithmic
    const char *const *categories;
    size_t category_count;
    const char *const *series; // names in the legend, in the order of their colours
    size_t series_count;
    struct chart_panel *panels;
    size_t panel_count;
    size_t columns; // of panels that line up: one thing down, another across; 0: as many as fit
    const struct chart_span *spans; // of lines
    size_t span_count;
};

// In a page values show when the pointer rests on them, and the title and the style are the page's.
// Alone: a file of its own, with title, style and ground.
enum chart_form { CHART_IN_PAGE, CHART_ON_PHONE, CHART_ALONE };

// An <svg> element.
void chart_write(const struct chart *chart, enum chart_form form, struct arena *arena,
                 struct buffer *out);

// The rules of style that the element needs, in a page or alone.
void chart_style(struct buffer *out);

// Those of notes and spans, which most charts that stand alone do not have.
void chart_style_extra(struct buffer *out);

// Which charts a question gets. What varies decides: a numeric label that varies becomes the x of
// lines, the others panels; when none varies there are bars. Curves that were found (shares of
// nodes, latency over load, consistency over time) are drawn over what they run over. At most ten
// lines meet in one panel; more become panels of their own, and more panels than one page holds
// become charts of their own.

// In the view's arena; returns how many.
size_t figures_of(const struct view *view, struct chart **out);

#endif
