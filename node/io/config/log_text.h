// SPDX-License-Identifier: Apache-2.0
// The operator's log: lines on stderr, each with a time (UTC), a level and a sentence.
//
//     2026-01-31T12:00:00.123Z warning link to n2: closed by the other side
//     {"time":"2026-01-31T12:00:00.123Z","level":"warning","message":"link to n2: closed by ..."}
#ifndef NODE_IO_CONFIG_LOG_TEXT_H
#define NODE_IO_CONFIG_LOG_TEXT_H

#include "node/data/log_level.h"

#include <stdbool.h>
#include <stdint.h>

extern const char *const log_level_names[]; // "info", "warning", "alarm", then NULL

// Lines below `least` are left out from now on. The default is text, from LOG_INFO.
void log_configure(enum log_level least, bool is_json);

// Marks all further lines with this process number, for a node that runs several.
void log_set_process(unsigned number);

// Writes one line with one system call, and never waits: a line that a full pipe does not take is
// left out, and the next that goes through says how many were. Control characters in what is
// formatted are escaped, so that a stranger's name cannot forge a line.
void log_line(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define log_info(...)    log_line(LOG_INFO, __VA_ARGS__)
#define log_warning(...) log_line(LOG_WARNING, __VA_ARGS__)
#define log_alarm(...)   log_line(LOG_ALARM, __VA_ARGS__) // a person must act

// Written whatever the least level is.
void log_forced(enum log_level level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define log_always(...) log_forced(LOG_INFO, __VA_ARGS__)

// For sentences that a stranger can provoke at will: true at most ten times a second, or in so many
// seconds; what was left out is reported by the next that passes.
struct log_limit {
    uint32_t seconds; // 0: one
    uint32_t count;
    uint64_t period;
    uint64_t dropped;
};

bool log_limit_pass(struct log_limit *limit, uint64_t now_us);

#endif
