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

// The same with the column names that --table-csv has released.
struct answer answer_for_csv(const struct view *view);

// A second table that follows the answer. For most results, it has no lines.
struct answer answer_sequel(const struct view *view);

// Whether a table fits so many columns of a terminal with all its errors.
bool answer_fits(const struct sheet *sheet, unsigned columns);

// Changes the cells for the layout, so it must be the last use of the answer.
void answer_write(struct answer *answer, const struct table_setup *setup, struct buffer *out);

void answer_write_html(const struct answer *answer, struct buffer *out);

// The table as it is printed, with the standard errors in columns of their own.
void answer_write_csv(const struct answer *answer, struct buffer *out);

// Appends each line of the text to the notes, unless it is already there. Accepts NULL.
void answer_note(struct answer *answer, const char *text);

#define ANSWER_ERROR "\xc2\xb1 " // a plus-minus sign, which begins the `range` of a cell
#define ANSWER_ROUGH "~"         // precedes a percentile from too few samples

// Adds a note for each of these marks that the table has.
void answer_explain_marks(struct answer *answer);

enum answer_style {
    ANSWER_RATIO,   // "1.23"
    ANSWER_PERCENT, // "8.9%"; only 0 and 1 become "0%" and "100%"
    ANSWER_NUMBER,  // three significant digits
    ANSWER_BYTES,
    ANSWER_NS
};

// "-" if the value is not a number.
const char *answer_number(struct arena *arena, double value, enum answer_style style);

// The text, after ANSWER_ROUGH and OVERLOAD_MARK if the row calls for them.
const char *answer_marked(struct arena *arena, const struct row *row, const char *text);

// A value with the standard error and the mark of its row. Empty if the row is NULL.
struct sheet_cell answer_cell(struct arena *arena, const struct row *row, double value,
                              enum answer_style style);

#endif
