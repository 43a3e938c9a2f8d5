// SPDX-License-Identifier: Apache-2.0
#include "node/io/config/log_text.h"

#include "base/check.h"
#include "base/text.h"
#include "node/store/common/last_line.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

// Even with every byte escaped for JSON, a line fits the 4096 bytes that a pipe takes at once.
enum { MESSAGE_SIZE_MAX = 1920, LIMIT_COUNT = 10 };

const char *const log_level_names[] = {"info", "warning", "alarm", NULL};

static enum log_level least_level;
static bool writes_json;
static unsigned process;

static void add_time(char *line, size_t size)
{
    struct timespec now;
    struct tm parts;
    size_t used;

    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    used = strftime(line, size, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(line + used, size - used, ".%03ldZ", now.tv_nsec / 1000000);
}

// A reader who has stopped reading must not stop the node. A pipe with room has room for a line.
static bool would_wait(void)
{
    struct pollfd out = {.fd = STDERR_FILENO, .events = POLLOUT};

    return poll(&out, 1, 0) == 0;
}

static void add_text(struct buffer *out, struct slice message)
{
    for (size_t i = 0; i < message.size; i++)
        buffer_add_u8(out,
                      message.data[i] < 0x20 || message.data[i] == 0x7f ? '?' : message.data[i]);
}

// JSON must be UTF-8, and a message that was cut may end within a character.
static void add_json(struct buffer *out, struct slice message)
{
    enum { CHARACTER_MAX = 4 };
    struct buffer valid = {0};

    for (size_t at = 0, size; at < message.size; at += size) {
        for (size = 1; size <= CHARACTER_MAX && at + size <= message.size; size++) {
            if (text_is_utf8(slice_of(message.data + at, size)))
                break;
        }
        if (size > CHARACTER_MAX || at + size > message.size) {
            size = 1;
            buffer_add_u8(&valid, '?');
        } else {
            add_text(&valid, slice_of(message.data + at, size));
        }
    }
    text_add_json(out, buffer_slice(&valid));
    buffer_done(&valid);
}

static void add_line(struct buffer *out, enum log_level level, struct slice message)
{
    char time[64];

    add_time(time, sizeof time);
    if (writes_json) {
        buffer_add_format(out, "{\"time\":\"%s\",\"level\":\"%s\",", time, log_level_names[level]);
        if (process)
            buffer_add_format(out, "\"process\":%u,", process);
        buffer_add_format(out, "\"message\":");
        add_json(out, message);
        buffer_add_u8(out, '}');
    } else {
        buffer_add_format(out, "%s %s ", time,
                          level == LOG_ALARM ? "ALARM" : log_level_names[level]);
        if (process)
            buffer_add_format(out, "[%u] ", process);
        add_text(out, message);
    }
    buffer_add_u8(out, '\n');
}

static void add_lost(struct buffer *out, unsigned long lost)
{
    char text[80];

    snprintf(text, sizeof text, "%lu lines were dropped because the log was not being read", lost);
    if (writes_json)
        add_line(out, LOG_WARNING, slice_of_text(text));
    else
        buffer_add_format(out, "(%s)\n", text);
}

__attribute__((format(printf, 2, 0))) static void put_line(enum log_level level, const char *format,
                                                           va_list arguments)
{
    static unsigned long lost;
    char message[MESSAGE_SIZE_MAX];
    struct buffer out = {0};
    ssize_t written;

    if (would_wait()) {
        lost++;
        return;
    }
    check(vsnprintf(message, sizeof message, format, arguments) >= 0);
    if (lost)
        add_lost(&out, lost);
    lost = 0;
    add_line(&out, level, slice_of_text(message));
    written = write(STDERR_FILENO, out.data, out.size);
    (void)written;
    buffer_done(&out);
}

void log_configure(enum log_level least, bool is_json)
{
    least_level = least;
    writes_json = is_json;
    last_line_use_json(is_json);
}

void log_set_process(unsigned number)
{
    process = number;
}

void log_line(enum log_level level, const char *format, ...)
{
    va_list arguments;

    if (level < least_level)
        return;
    va_start(arguments, format);
    put_line(level, format, arguments);
    va_end(arguments);
}

void log_forced(enum log_level level, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    put_line(level, format, arguments);
    va_end(arguments);
}

bool log_limit_pass(struct log_limit *limit, uint64_t now_us)
{
    uint64_t period = now_us / 1000000 / (limit->seconds ? limit->seconds : 1);

    if (limit->period != period) {
        limit->period = period;
        limit->count = 0;
        if (limit->dropped)
            log_warning("%llu lines like the next were suppressed",
                        (unsigned long long)limit->dropped);
        limit->dropped = 0;
    }
    if (limit->count >= LIMIT_COUNT) {
        limit->dropped++;
        return false;
    }
    limit->count++;
    return true;
}
