// SPDX-License-Identifier: Apache-2.0
// The columns: what each says about a member, as people read it and as scripts do.
#ifndef GOSSIP_CLI_COLUMN_H
#define GOSSIP_CLI_COLUMN_H

#include "gossip/cli/report.h"

// In the order in which they are shown.
enum column {
    COLUMN_NAME,
    COLUMN_ADDRESS,
    COLUMN_STATE,
    COLUMN_REGION,
    COLUMN_ZONE,
    COLUMN_EPOCH,
    COLUMN_SHARDS,
    COLUMN_KEYS,
    COLUMN_BYTES,
    COLUMN_LOAD, // requests in flight
    COLUMN_RTT,  // round trip: from here, or else of that acknowledgement
    COLUMN_LAG,  // writes that it has and some other region lacks
    COLUMN_ACK,  // age of the last direct acknowledgement
    COLUMN_AGE,  // of the state
    COLUMN_INCARNATION,
    COLUMN_ACCUSERS, // who suspect it
    COLUMN_BUILD,
    COLUMN_TAGS, // of foreign members
    COLUMNS
};

extern const struct column_kind {
    const char *title;
    bool number;  // aligned to the right
    uint8_t rank; // those of higher rank give way first when there is no room
    char key;     // that sorts by it, when watched; 0: none
} column_kinds[COLUMNS];

// Appends the cell; nothing when that is not known. Exact: numbers in full, times in milliseconds
// (round trips in microseconds).
void column_write(enum column column, const struct row *row, bool exact, struct buffer *out);

// Sorts the shown rows; equal ones stay in their order. Numbers come largest first, what is not
// known last.
void column_sort(struct report *report, enum column column, bool reverse);

// ---------------------------------------------------------------- grid

// The table for people, and the verdict above it. Columns of which nothing is known are left out;
// where there is no room the least important ones are, and long cells end in an ellipsis.

struct grid_look {
    size_t width; // columns of the terminal
    bool color;
    bool is_terminal;
    size_t first;      // rows that are not shown at the top (scrolled away)
    size_t rows;       // at most; 0: all
    const char *clear; // in front of each line: what clears it on a screen; NULL: nothing
};

// The first line: "healthy: 5 members, 5 alive; one epoch (1); the 2 asked agree".
// It names any fault first. On a terminal, the notes and the counts then get their own lines.
void grid_write_verdict(const struct report *report, const struct grid_look *look,
                        struct buffer *out);

// What clients lose, what to do, and warnings.
void grid_write_notes(const struct report *report, const struct grid_look *look,
                      struct buffer *out);

void grid_write(const struct report *report, const struct grid_look *look, struct buffer *out);

// A line for each shown row, with all cells in full, separated by tabs, - for what is not known.
// Region and lag come last, and only if some member has a region.
void grid_write_plain(const struct report *report, struct buffer *out);

#endif
