// SPDX-License-Identifier: Apache-2.0
// When Redis keys were last written, for frontend/confirm.c. All processes of a node share one
// table, without locks. It starts as zeros, so its 2 MiB are untouched until a password is checked.
#ifndef NODE_IO_LOOP_WRITE_TIMES_H
#define NODE_IO_LOOP_WRITE_TIMES_H

#include "node/data/written_key.h"

#include <stdatomic.h>

enum { WRITE_TIMES_ROWS = 1 << 15, WRITE_TIMES_WAYS = 8 };

struct write_times {
    _Atomic uint64_t needed_until_ms; // later writes are not recorded
    _Atomic uint64_t rows[WRITE_TIMES_ROWS][WRITE_TIMES_WAYS];
};

// In both functions, `key.table` is not 0.
void write_times_add(struct write_times *times, struct written_key key, uint64_t ms);

// The time of the latest write that a write of `key` could undo. It is never too early. It is too
// late for about 1% of the keys once 80,000 other keys and members have been written since.
uint64_t write_times_latest(const struct write_times *times, struct written_key key);

#endif
