// SPDX-License-Identifier: Apache-2.0
// Formats integers on hot paths, where printf costs ten times as much.
#ifndef BASE_DECIMAL_H
#define BASE_DECIMAL_H

#include <stdint.h>

enum { DECIMAL_SIZE_MAX = 20 };

// Writes the number so that its last digit precedes `end`, and returns where it begins.
static inline char *decimal_prepend(char *end, int64_t number)
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;

    do {
        *--end = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest);
    if (number < 0)
        *--end = '-';
    return end;
}

#endif
