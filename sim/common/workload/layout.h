// SPDX-License-Identifier: Apache-2.0
// How the lines of a trace are to be read: each a key, or columns of which one is the key. It is
// said by the user, column by column or by the name under which a layout is known, or found out
// from the first lines.
#ifndef SIM_COMMON_WORKLOAD_LAYOUT_H
#define SIM_COMMON_WORKLOAD_LAYOUT_H

#include "base/buffer.h"

enum { LAYOUT_COLUMNS_MAX = 128, LAYOUT_HEAD = 256 };

// X(name, word in --columns, what it is)
#define COLUMN_MAP(X)                                                                              \
    X(COLUMN_OTHER, "-", "something else")                                                         \
    X(COLUMN_KEY, "key", "the key, or a part of it")                                               \
    X(COLUMN_TIME, "time",                                                                         \
      "seconds (else use time-ms or time-us), or a date like 2024-02-29T12:30:00Z")                \
    X(COLUMN_TIME_S, "time-s", "seconds")                                                          \
    X(COLUMN_TIME_MS, "time-ms", "milliseconds (else use time-us)")                                \
    X(COLUMN_TIME_US, "time-us", "microseconds")                                                   \
    X(COLUMN_TIME_DAYS, "time-days", "days")                                                       \
    X(COLUMN_SIZE, "size", "a whole number of bytes, without separators")                          \
    X(COLUMN_OPERATION, "op", "a common name for a read or a write")                               \
    X(COLUMN_COUNT, "count", "a whole number of requests, without separators")

enum column {
#define X(name, word, text) name,
    COLUMN_MAP(X)
#undef X
};

struct layout {
    const char *name;  // "twitter"; NULL: the columns were given
    char separator;    // 0: each line is a key
    unsigned preamble; // comments and titles at the start, which are not requests
    bool header;       // the line after the preamble has the names of the columns
    unsigned count;    // columns up to the last that is wanted
    enum column columns[LAYOUT_COLUMNS_MAX];
    unsigned whole; // columns that a line has; what is more belongs to the key. 0: not known
    unsigned width; // a line with more columns has a separator inside a field. 0: not known
};

// Consecutive lines among the first LAYOUT_HEAD of a file, empty ones left out.
struct sample {
    const struct slice *lines;
    unsigned count;
};

// The layout that is no text: records of 24 bytes, little end first: 4 for the time in seconds, 8
// for the key, 4 for the size, 8 for when the key comes next. Files of it are named so.
#define LAYOUT_BINARY "oracleGeneral"
void layout_binary(struct layout *out);

// `columns` like "time,key,-,size" or "key=url,time=ts"; `name` one of layout_names; NULL: not
// given. ERR_INVALID when it does not fit the lines, or when neither is given and it is not plain
// which column has the key; `why` then says so (a sentence without a full stop).
int layout_find(const char *columns, const char *name, const struct sample *head,
                struct layout *out, struct buffer *why);

// False when these are no columns, or there is no layout of that name; `why` says what is allowed.
bool layout_columns_valid(const char *columns, struct buffer *why);
bool layout_name_valid(const char *name, struct buffer *why);

bool layout_has(const struct layout *layout, enum column column);

// The columns as --columns takes them.
void layout_add(const struct layout *layout, struct buffer *out);

#endif
