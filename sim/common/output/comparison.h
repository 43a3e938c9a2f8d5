// SPDX-License-Identifier: Apache-2.0
// Compares schemes under each set of conditions: the table of an answer, and which scheme wins.
#ifndef SIM_COMMON_OUTPUT_COMPARISON_H
#define SIM_COMMON_OUTPUT_COMPARISON_H

#include "sim/common/output/answer.h"

// One scheme under one set of conditions.
struct entrant {
    const struct view_case *one;
    const char *scheme;     // "consistent hashing (16 vnodes)"
    const char *conditions; // "20 nodes, uniform load"; may be empty
    const char *event, *at; // complete the spot of a measure; NULL: any
};

struct measure {
    const char *group, *title;
    struct spot spot;
    enum answer_style style;
    unsigned rank; // as in struct sheet_column
};

struct comparison {
    const struct view *view;
    struct entrant *entrants;
    size_t count;
    const char **schemes, **conditions; // each name once, in order of appearance
    size_t scheme_count, condition_count;
    bool is_curve; // the conditions are the points of one curve
};

// An entrant for each case. With `hides_quorum`, N, R and W are not part of the conditions.
struct comparison comparison_of(const struct view *view, bool hides_quorum);

// An entrant for each case and each value that rows like the spot have in LABEL_EVENT or LABEL_AT.
// `name` turns the value into words for the conditions.
struct comparison comparison_by(const struct view *view, const struct spot *spot, enum label label,
                                const char *(*name)(struct arena *arena, const char *value));

// The row of a measure, or NULL.
const struct row *entrant_row(const struct entrant *entrant, const struct measure *measure);
double entrant_mean(const struct entrant *entrant, const struct measure *measure);

// Fills an empty sheet with a line for each entrant.
void comparison_list(const struct comparison *comparison, const struct measure *measures,
                     unsigned count, struct sheet *sheet);

// The same, but puts the schemes or the conditions side by side if that fits a terminal.
void comparison_table(const struct comparison *comparison, const struct measure *measures,
                      unsigned count, struct sheet *sheet);

// The words for a measure of which less is better.
struct verdict_words {
    const char *quantity; // "the load of the busiest node"
    const char *unit;     // " ms"
    const char *better;   // "is more even than"
    const char *best;     // "is the most even"
};

// A sentence without a capital or a full stop. A scheme wins only by three standard errors, and
// only if the table shows the difference.
const char *comparison_verdict(const struct comparison *comparison, const struct measure *measure,
                               const struct verdict_words *words);

#endif
