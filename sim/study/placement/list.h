// SPDX-License-Identifier: Apache-2.0
// Numbers and lists of them as people type them: "5,10,20", "0,0.8,0.99", "1e6", "10k", "2M".
// Decimal points only; k, M and G are thousands, millions and billions.
#ifndef SIM_STUDY_PLACEMENT_LIST_H
#define SIM_STUDY_PLACEMENT_LIST_H

#include "base/option.h"

enum { LIST_MAX = 1024 };

struct list {
    size_t count;
    double values[LIST_MAX];
};

// One number; false for anything else. Exact for whole numbers up to 2^53.
bool number_read(struct slice text, double *out);

// The unit of a bare number. An option's row declares it in `words`, and then accepts other units:
// "250us", "20ms", "1.5s", "2m", "1h" and "1d" for durations, and "5%" for shares.
extern const char *const in_us[], *const in_ms[], *const in_seconds[], *const in_shares[];

// A number with or without a unit, converted to `unit`. That is NULL for plain numbers.
bool quantity_read(struct slice text, const char *const *unit, double *out);

// Takes the part up to the next comma; false when the last has been taken.
bool list_part(struct slice *rest, struct slice *part);

// False when it cannot be read, is empty or too long. All of `out` is set, or nothing.
bool list_read(struct slice text, struct list *out);

// True when all values lie within the bounds, and are whole numbers if `whole`.
bool list_within(const struct list *list, double min, double max, bool whole);

// Leaves out what stands in the list before.
void list_unique(struct list *list);

// Readers for tables of rows (base/option.h).
option_reader take_whole;     // an unsigned integer of any size
option_reader take_decimal;   // double
option_reader take_or_none;   // double; infinite for "none"
option_reader take_wholes;    // struct list, each value once
option_reader take_decimals;  // the same
option_reader take_some;      // a struct like struct list, with less room
option_reader take_ascending; // the same, sorted

#endif
