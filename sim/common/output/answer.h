// SPDX-License-Identifier: Apache-2.0
// The answer that opens a run and its report: one small table and one sentence about that table.
#ifndef SIM_COMMON_OUTPUT_ANSWER_H
#define SIM_COMMON_OUTPUT_ANSWER_H

#include "base/sheet.h"
#include "sim/common/output/view.h"

// The texts are never NULL, and are empty if there is nothing to say.
struct answer {
    const char *heading; // what the table shows
    struct sheet sheet;
    const char *sentence;
    const char *notes; // how to read the columns
    const char *setup; // the parameters that do not vary
};

// In the view's arena. The table of an unknown question has no lines.
struct answer answer_of(const struct view *view);

void answer_write(const struct answer *answer, const struct table_setup *setup, struct buffer *out);
void answer_write_html(const struct answer *answer, struct buffer *out);

enum answer_style {
    ANSWER_RATIO,   // "1.23"
    ANSWER_PERCENT, // "8.9%"; only 0 and 1 become "0%" and "100%"
    ANSWER_NUMBER,  // three significant digits
    ANSWER_BYTES,
    ANSWER_NS
};

// "-" if the value is not a number.
const char *answer_number(struct arena *arena, double value, enum answer_style style);

#endif
