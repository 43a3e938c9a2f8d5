// SPDX-License-Identifier: Apache-2.0
// One line of a trace as a request: its columns, and what stands in them.
#ifndef SIM_COMMON_WORKLOAD_RECORD_H
#define SIM_COMMON_WORKLOAD_RECORD_H

#include "base/csv.h"
#include "sim/common/workload/layout.h"

struct record {
    struct slice key; // empty: there is none
    double time;      // seconds; 0: not said
    uint64_t count;   // requests
    uint32_t size;    // of the value; 0: not said
    bool write;
    enum time_form { TIME_NUMBER, TIME_LOCAL, TIME_ZONED } time_form;
};

// Room for the columns of a line, used again for the next; zeroed at first.
struct fields {
    struct slice list[LAYOUT_COLUMNS_MAX];
    unsigned count; // may be more than LAYOUT_COLUMNS_MAX: those behind are only counted
    bool in_line;   // all stand in the line, one behind the other
    struct csv_fields quoted;
    struct buffer key;
};

void fields_done(struct fields *fields);

// The text without leading and trailing spaces and tabs.
struct slice field_trimmed(struct slice text);

// Compares a field with a name, ignoring ASCII case and surrounding blanks.
bool field_is_name(struct slice field, struct slice name);

bool field_is_number(struct slice text);

// Splits a line; a column may be in quotes, unless blanks separate them. Blanks around a
// column are dropped, except inside quotes.
void fields_split(struct fields *fields, struct slice line, char separator);

// Where a line has more columns than the layout knows, separators stand in its key: joins them.
void fields_join(struct fields *fields, const struct layout *layout);

// Reads a line, the out's key valid until the next. ERR_INVALID: `why` says which column is wrong.
int record_read(const struct layout *layout, struct slice line, struct fields *fields,
                struct record *out, struct buffer *why);

// Whether a text is meant for such a column, even if its value is wrong.
bool column_takes(enum column column, struct slice text);

#endif
