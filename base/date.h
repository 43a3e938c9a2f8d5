// SPDX-License-Identifier: Apache-2.0
// Dates and times as RFC 3339 and spreadsheets write them.
#ifndef BASE_DATE_H
#define BASE_DATE_H

#include <stdbool.h>
#include <stdint.h>

struct date {
    int64_t seconds; // since 1970; a time without a zone counts as UTC
    double fraction; // of a second
    bool has_zone;
};

// Reads a whole text such as "2024-02-29T12:30:00.5+01:00". A blank may replace the T, and UTC the
// offset. The zone, the seconds and the whole time are optional. The day must exist.
bool date_read(const char *text, struct date *out);

#endif
