// SPDX-License-Identifier: Apache-2.0
// The page: style and texts in it, charts as inline SVG, the numbers of each chart in a table
// beside it. No script, no address of anything outside.
#include "base/buffer.h"
#include "sim/common/output/answer.h"
#include "sim/common/output/chart.h"
#include "sim/common/output/output.h"
#include "sim/common/output/page.h"
#include "sim/common/output/scale.h"
#include "sim/common/output/show.h"
#include "sim/common/output/view.h"

// ---------------------------------------------------------------- numbers

// The numbers of a chart as a table of HTML: of every point the mean and, where they differ, p5
// and p95; of ranks the first and the last.

enum { ROWS_PRINTED_MAX = 60, ROWS_SHORT_MAX = 10 };

struct table {
    const struct chart *chart;
    bool ranges;
    bool names; // a column of series or categories
    struct arena *arena;
    struct buffer *out;
};

static bool is_lying(const struct chart *chart)
{
    return chart->kind == CHART_BARS || chart->kind == CHART_DOTS;
}

static bool is_told(const struct chart *chart, const struct chart_series *series, size_t point)
{
    return chart->kind != CHART_RANKS || point == 0 || point + 1 == series->count;
}

static size_t count_rows(const struct chart *chart)
{
    size_t count = 0;

    for (size_t i = 0; i < chart->panel_count; i++) {
        for (size_t j = 0; j < chart->panels[i].count; j++)
            count += chart->kind == CHART_RANKS ? 2 : chart->panels[i].series[j].count;
    }
    return count;
}

static bool is_ranged(const struct chart_panel *panel)
{
    for (size_t i = 0; i < panel->count; i++) {
        for (size_t j = 0; j < panel->series[i].count; j++) {
            if (panel->series[i].points[j].high > panel->series[i].points[j].low)
                return true;
        }
    }
    return false;
}

static void cell(const struct table *table, const char *kind, const char *text)
{
    buffer_add_format(table->out, "<%s>", kind);
    show_html(table->out, text);
    buffer_add_format(table->out, "</%.2s>", kind);
}

// Milliseconds are said once, in the head.
static const char *said_unit(const struct table *table)
{
    return strcmp(table->chart->unit, "ms") == 0 ? "" : table->chart->unit;
}

static void value(const struct table *table, double number)
{
    cell(table, "td", show_value(table->arena, number, said_unit(table)));
}

// The second column: x of lines, the rank, the series of dots.
static bool has_place(const struct table *table)
{
    return table->chart->kind != CHART_BARS &&
           !(table->chart->kind == CHART_DOTS && table->chart->series_count < 2);
}

static void write_head(const struct table *table)
{
    const struct chart *chart = table->chart;

    buffer_add_format(table->out, "<thead><tr>");
    if (table->names)
        cell(table, "th scope=\"col\"", is_lying(chart) ? chart->y_title : "series");
    if (has_place(table))
        cell(table, "th scope=\"col\"",
             chart->kind == CHART_DOTS    ? "of"
             : chart->kind == CHART_RANKS ? "rank"
             : chart->x_short             ? chart->x_short
                                          : chart->x_title);
    cell(table, "th scope=\"col\"", strcmp(chart->unit, "ms") == 0 ? "mean, ms" : "mean");
    if (table->ranges)
        cell(table, "th scope=\"col\"", "p5 \xe2\x80\x93 p95");
    if (chart->mark_name)
        cell(table, "th scope=\"col\"", chart->mark_name);
    buffer_add_format(table->out, "</tr></thead>\n");
}

static void write_range(const struct table *table, const struct chart_point *point)
{
    const char *unit = said_unit(table);
    const char *text = "";

    if (point->high > point->low)
        text = arena_text(table->arena, "%s \xe2\x80\x93 %s",
                          show_value(table->arena, point->low, unit),
                          show_value(table->arena, point->high, unit));
    cell(table, "td class=\"range\"", text);
}

static void write_row(const struct table *table, const struct chart_series *series,
                      const struct chart_point *point)
{
    const struct chart *chart = table->chart;
    const char *place = series->level ? "any" : scale_label(table->arena, point->x, NULL);

    buffer_add_format(table->out, "<tr>");
    if (table->names)
        cell(table, "th scope=\"row\"",
             is_lying(chart) ? chart->categories[(size_t)point->x] : series->name);
    if (has_place(table))
        cell(table, "td", chart->kind == CHART_DOTS ? series->name : place);
    cell(table, "td", chart_mean_text(table->arena, point, said_unit(table)));
    if (table->ranges)
        write_range(table, point);
    if (chart->mark_name)
        value(table, point->mark);
    buffer_add_format(table->out, "</tr>\n");
}

static void write_panel(const struct table *table, const struct chart_panel *panel)
{
    int columns =
        1 + table->names + has_place(table) + table->ranges + (table->chart->mark_name != NULL);

    buffer_add_format(table->out, "<tbody>\n");
    if (*panel->title) {
        buffer_add_format(table->out, "<tr class=\"panel\"><th colspan=\"%d\" scope=\"rowgroup\">",
                          columns);
        show_html(table->out, panel->title);
        buffer_add_format(table->out, "</th></tr>\n");
    }
    for (size_t i = 0; i < panel->count; i++) {
        const struct chart_series *series = &panel->series[i];

        for (size_t j = 0; j < series->count; j++) {
            if (is_told(table->chart, series, j))
                write_row(table, series, &series->points[j]);
        }
    }
    buffer_add_format(table->out, "</tbody>\n");
}

// Of a line with too many points: between what it lies, and where it is highest.
static void write_reach(const struct table *table, const struct chart_panel *panel,
                        const struct chart_series *series)
{
    const struct chart_point *low = NULL;
    const struct chart_point *high = NULL;

    for (size_t i = 0; i < series->count; i++) {
        const struct chart_point *point = &series->points[i];

        if (!(point->mean == point->mean))
            continue;
        low = !low || point->mean < low->mean ? point : low;
        high = !high || point->mean > high->mean ? point : high;
    }
    buffer_add_format(table->out, "<tr>");
    cell(table, "th scope=\"row\"",
         *panel->title ? arena_text(table->arena, "%s, %s", panel->title, series->name)
                       : series->name);
    cell(table, "td", low ? show_value(table->arena, low->mean, said_unit(table)) : "-");
    cell(table, "td", high ? show_value(table->arena, high->mean, said_unit(table)) : "-");
    cell(table, "td", high ? scale_label(table->arena, high->x, NULL) : "-");
    buffer_add_format(table->out, "</tr>\n");
}

static void reaches_write(const struct table *table)
{
    const struct chart *chart = table->chart;

    buffer_add_format(table->out, "<div class=\"numbers\" tabindex=\"0\" role=\"group\" "
                                  "aria-label=\"Numbers\">\n<table>\n<thead><tr>");
    cell(table, "th scope=\"col\"", "line");
    cell(table, "th scope=\"col\"", "lowest");
    cell(table, "th scope=\"col\"", "highest");
    cell(table, "th scope=\"col\"", arena_text(table->arena, "at %s", chart->x_title));
    buffer_add_format(table->out, "</tr></thead>\n<tbody>\n");
    for (size_t i = 0; i < chart->panel_count; i++) {
        for (size_t j = 0; j < chart->panels[i].count; j++)
            write_reach(table, &chart->panels[i], &chart->panels[i].series[j]);
    }
    buffer_add_format(table->out, "</tbody>\n</table>\n</div>\n");
}

static void numbers_write(const struct chart *chart, struct arena *arena, struct buffer *out)
{
    struct table table = {chart, false, is_lying(chart) || chart->series_count > 1, arena, out};
    size_t rows = count_rows(chart);
    bool printed = rows <= ROWS_PRINTED_MAX;
    const char *tall = rows > ROWS_SHORT_MAX ? " tall" : "";

    if (chart->bare) {
        reaches_write(&table);
        return;
    }
    buffer_add_format(out,
                      "<div class=\"numbers%s%s\" tabindex=\"0\" role=\"group\" "
                      "aria-label=\"Numbers\">\n<table>\n",
                      tall, printed ? "" : " long");
    for (size_t i = 0; i < chart->panel_count; i++)
        table.ranges |= is_ranged(&chart->panels[i]);
    write_head(&table);
    for (size_t i = 0; i < chart->panel_count; i++)
        write_panel(&table, &chart->panels[i]);
    buffer_add_format(out, "</table>\n</div>\n");
    if (!printed)
        buffer_add_format(out,
                          "<p class=\"unprinted\">%zu numbers: too many to print; see --format "
                          "csv.</p>\n",
                          rows);
}

// ---------------------------------------------------------------- report

enum { TEXT_COLUMNS = 120, FILE_ROWS_MAX = 50000 };

static const struct {
    const char *question;
    const char *title;
} titles[] = {{"balance", "Balance: how evenly are keys and load spread?"},
              {"movement", "Movement: how much data does a topology change move?"},
              {"growth", "Growth: what does each step cost?"},
              {"drift", "Drift: does balancing keep up with hot keys that change?"},
              {"ranges", "Ranges: why hash the keys at all?"},
              {"loss", "Loss: how often do simultaneous failures destroy data?"},
              {"latency", "Latency: how long do requests queue?"},
              {"staleness", "Staleness: how stale can a read be?"},
              {"cost", "Cost: how much memory and time does the map need?"},
              {"gossip", "Gossip: how fast and how reliably are crashes detected?"},
              {"conflicts", "Conflicts: how should concurrent updates be resolved?"},
              {"cluster", "Cluster: how do the nodes perform under load?"}};

static const char *title_of(const struct view *view)
{
    for (size_t i = 0; i < sizeof titles / sizeof titles[0]; i++) {
        if (strcmp(titles[i].question, view->question) == 0)
            return titles[i].title;
    }
    return view->question;
}

static const char *subject_of(const struct view *views, size_t count)
{
    if (count && strcmp(views[0].question, "gossip") == 0)
        return "Failure detection";
    if (count && strcmp(views[0].question, "conflicts") == 0)
        return "Concurrent updates";
    return count && strcmp(views[0].question, "cluster") == 0 ? "Clusters under load"
                                                              : "Placement of data on nodes";
}

// The page up to the list of what it was made with, which goes on.
static void write_top(const char *title, const char *command, uint64_t seed, struct buffer *out)
{
    buffer_add_format(out, "<header>\n<p class=\"brand\">quorate</p>\n");
    page_element(out, "<h1>", title, "</h1>");
    buffer_add_format(out, "<dl>\n<div class=\"wide\"><dt>Command</dt><dd><code>");
    page_command(command, out);
    buffer_add_format(out, "</code></dd></div>\n");
    buffer_add_format(out, "<div><dt>Seed</dt><dd>%llu</dd></div>\n", (unsigned long long)seed);
    buffer_add_format(out, "<div><dt>Version</dt><dd>%s</dd></div>\n", QUORATE_VERSION);
}

// All rows, to take away; a page that opens quickly has no room for too many.
static void write_file(const struct run_result *result, struct buffer *out)
{
    struct buffer rows = {0};

    if (result->count == 0 || result->count > FILE_ROWS_MAX)
        return;
    output_csv(result, &rows);
    buffer_add_format(out, "<div><dt>Numbers</dt><dd>");
    page_file("quorate-sim.csv", "Save as CSV", buffer_slice(&rows), out);
    buffer_add_format(out, "</dd></div>\n");
    buffer_done(&rows);
}

static void write_header(const struct run_result *result, const struct view *views, size_t count,
                         struct buffer *out)
{
    write_top(subject_of(views, count), result->command, result->seed, out);
    if (count > 0)
        buffer_add_format(out, "<div><dt>Repetitions</dt><dd>%u</dd></div>\n",
                          views[0].repetitions);
    write_file(result, out);
    buffer_add_format(out, "</dl>\n");
    if (count > 1) {
        buffer_add_format(out, "<nav aria-label=\"Questions\">\n");
        for (size_t i = 0; i < count; i++) {
            buffer_add_format(out, "<a href=\"#question-%zu\">", i + 1);
            page_element(out, "", views[i].question, "</a>");
        }
        buffer_add_format(out, "</nav>\n");
    }
    buffer_add_format(out, "</header>\n");
}

static void write_figure(const struct chart *chart, struct arena *arena, struct buffer *out)
{
    buffer_add_format(out, "<figure id=\"%s\">\n", chart->name);
    buffer_add_format(out, "<figcaption id=\"%s-title\">", chart->name);
    page_element(out, "", chart->title, "</figcaption>");
    buffer_add_format(out, "<div class=\"plot\">\n");
    chart_write(chart, CHART_IN_PAGE, arena, out);
    buffer_add_format(out, "</div>\n<div class=\"plot phone\">\n");
    chart_write(chart, CHART_ON_PHONE, arena, out);
    buffer_add_format(out, "</div>\n");
    numbers_write(chart, arena, out);
    buffer_add_format(out, "</figure>\n");
}

// A text of several lines as it is.
static void write_lines(struct slice text, struct buffer *out)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];

        if (byte == '<' || byte == '>' || byte == '&')
            buffer_add_format(out, "&#%u;", byte);
        else
            buffer_add_u8(out, byte);
    }
}

// All metrics, as in the terminal, for whom the charts are not enough.
static void write_text(const struct view *view, struct buffer *out)
{
    struct buffer text = {0};

    tables_write(view, &(struct table_setup){.columns = TEXT_COLUMNS}, &text);
    buffer_add_format(out, "<details>\n<summary>More metrics, as text</summary>\n<pre>");
    write_lines(buffer_slice(&text), out);
    buffer_add_format(out, "</pre>\n</details>\n");
    buffer_done(&text);
}

static void write_question(const struct view *view, size_t number, struct buffer *out)
{
    struct answer answer = answer_of(view), sequel = answer_sequel(view);
    struct chart *charts = NULL;
    size_t count = figures_of(view, &charts);

    buffer_add_format(out, "<section id=\"question-%zu\">\n", number);
    page_element(out, "<h2>", title_of(view), "</h2>");
    if (*answer.setup)
        page_element(out, "<p class=\"caption\">", answer.setup, "</p>");
    answer_write_html(&answer, out);
    answer_write_html(&sequel, out);
    for (size_t i = 0; i < count; i++)
        write_figure(&charts[i], view->arena, out);
    write_text(view, out);
    buffer_add_format(out, "</section>\n");
}

void output_page(const struct chart_page *page, struct arena *arena, struct buffer *out)
{
    page_begin(arena_text(arena, "quorate: %s", page->title), out);
    write_top(page->title, page->command, page->seed, out);
    buffer_add_format(out, "</dl>\n</header>\n<main>\n<section>\n");
    page_element(out, "<h2>", page->heading, "</h2>");
    if (page->caption && *page->caption)
        page_element(out, "<p class=\"caption\">", page->caption, "</p>");
    if (page->answer)
        answer_write_html(page->answer, out);
    page_element(out, page->answer ? "<p>" : "<p class=\"words\">", page->words, "</p>");
    for (size_t i = 0; i < page->count; i++)
        write_figure(&page->charts[i], arena, out);
    page_element(out, "<details open>\n<summary>", page->text_title, "</summary>");
    buffer_add_format(out, "<pre>");
    write_lines(slice_of_text(page->text), out);
    buffer_add_format(out, "</pre>\n</details>\n");
    buffer_add_format(out, "</section>\n</main>\n</body>\n</html>\n");
}

void output_report(const struct run_result *result, struct buffer *out)
{
    struct arena arena = {0};
    struct view *views = NULL;
    size_t count = view_list(result, &arena, &views);

    page_begin(arena_text(&arena, "quorate: %s", subject_of(views, count)), out);
    write_header(result, views, count, out);
    buffer_add_format(out, "<main>\n");
    for (size_t i = 0; i < count; i++)
        write_question(&views[i], i + 1, out);
    buffer_add_format(out, "</main>\n<footer>Ranges are from the 5th to the 95th percentile over "
                           "repetitions. All rows: <code>--format csv</code>.</footer>\n"
                           "</body>\n</html>\n");
    arena_done(&arena);
}

void output_charts(const struct run_result *result,
                   void (*take)(void *context, const char *name, struct slice svg), void *context)
{
    struct arena arena = {0};
    struct view *views = NULL;
    size_t count = view_list(result, &arena, &views);
    struct buffer svg = {0};

    for (size_t i = 0; i < count; i++) {
        struct chart *charts = NULL;
        size_t chart_count = figures_of(&views[i], &charts);

        for (size_t j = 0; j < chart_count; j++) {
            buffer_reset(&svg, SIZE_MAX);
            chart_write(&charts[j], CHART_ALONE, &arena, &svg);
            take(context, arena_text(&arena, "%s.svg", charts[j].name), buffer_slice(&svg));
        }
    }
    buffer_done(&svg);
    arena_done(&arena);
}
