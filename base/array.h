// SPDX-License-Identifier: Apache-2.0
// Heap arrays that double when they are full.
#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

#include "base/check.h"

// Makes room for items[count]. An array begins as NULL with capacity 0, and ends with free. The
// arguments are evaluated more than once.
#define array_reserve(items, count, capacity, first_capacity)                                      \
    do {                                                                                           \
        if ((count) >= (capacity)) {                                                               \
            (capacity) = (capacity) ? 2 * (capacity) : (first_capacity);                           \
            check((count) < (capacity));                                                           \
            (items) = memory_grow(items, (capacity) * sizeof *(items));                            \
        }                                                                                          \
    } while (0)

#endif
