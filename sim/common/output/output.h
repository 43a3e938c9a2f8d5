// SPDX-License-Identifier: Apache-2.0
// The forms in which a result leaves the program. All are pure: rows in, bytes out, the same bytes
// for the same rows.
#ifndef SIM_COMMON_OUTPUT_OUTPUT_H
#define SIM_COMMON_OUTPUT_OUTPUT_H

#include "sim/common/output/row.h"

// For people, at most `columns` wide (100 is what is aimed at): the answer to each question. With
// `details`, tables of all main metrics follow, as "mean [p5-p95]" after several repetitions.
// Curves and per-node shares are left to CSV, JSON and the report.
enum { TABLE_COLUMNS = 100 };
struct table_setup {
    unsigned columns;
    bool color;
    bool details;
};
void output_tables(const struct run_result *result, const struct table_setup *setup,
                   struct buffer *out);

// The table of each answer (answer_write_csv), with an empty line between two of them.
void output_tables_csv(const struct run_result *result, struct buffer *out);

// RFC 4180 with a header line, but lines end as Unix tools want them, with a line feed: every
// label, then unit, mean, p5, p50, p95, repetitions, seed, note; labels that came later; error, the
// standard error of the mean; options. Columns are only ever added, at the end. Numbers with up to
// 9 significant digits; a value that does not exist is empty, an infinite one "inf". UTF-8.
void output_csv(const struct run_result *result, struct buffer *out);

// The same of each repetition by itself: every label, unit, repetition, value, options. Rows that
// have no such values are left out.
void output_each(const struct run_result *result, struct buffer *out);

// One object: {"command":..., "seed":..., "rows":[{...}]}; the keys of the CSV; labels that do not
// apply are left out, values that do not exist or are infinite are null. One row a line. A label of
// numbers is a number where its text is one, else a string.
void output_json(const struct run_result *result, struct buffer *out);

// One HTML page that needs nothing else: the command and seed, the answers, a chart for
// each question with its numbers beside it, light and dark, printable. See chart.h.
void output_report(const struct run_result *result, struct buffer *out);

// A page like it, of charts that come from elsewhere.
struct answer;
struct chart;
struct chart_page {
    const char *title;
    const char *command;
    uint64_t seed;
    const char *heading;         // of the charts
    const char *words;           // what is to be seen
    const struct answer *answer; // precedes the words; may be NULL
    const char *caption;         // precedes the answer; may be NULL
    const struct chart *charts;
    size_t count;
    const char *text_title; // of a text below the charts
    const char *text;
};
void output_page(const struct chart_page *page, struct arena *arena, struct buffer *out);

// The charts of the report one by one, each a standalone SVG: for each calls `take` with a file
// name ("balance-peak.svg") and the text, which is valid during the call.
void output_charts(const struct run_result *result,
                   void (*take)(void *context, const char *name, struct slice svg), void *context);

#endif
