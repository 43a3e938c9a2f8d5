// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/story/history.h"

#include "base/json.h"

#include <inttypes.h>

static void puts_list(const struct history *history, uint32_t key, const struct clock *context,
                      bool covered, struct buffer *out)
{
    const struct history_entry *writes = (const void *)history->writes.data;

    json_open(out, covered ? "replaced" : "concurrent", '[');
    for (size_t i = 0; i < history->writes.size / sizeof *writes; i++) {
        if (writes[i].key != key || writes[i].replaced_us || !writes[i].has_value ||
            clock_contains(context, writes[i].dot) != covered)
            continue;
        json_comma(out);
        buffer_add_format(out, "%" PRIu64, writes[i].ticket);
    }
    json_close(out, ']');
}

void history_write(struct history *history, const struct history_entry *write,
                   const struct clock *context, struct buffer *out)
{
    struct history_entry *writes = (void *)history->writes.data;

    puts_list(history, write->key, context, true, out);
    puts_list(history, write->key, context, false, out);
    for (size_t i = 0; i < history->writes.size / sizeof *writes; i++) {
        if (writes[i].key == write->key && !writes[i].replaced_us &&
            clock_contains(context, writes[i].dot))
            writes[i].replaced_us = write->ended_us;
    }
    buffer_add(&history->writes, write, sizeof *write);
}

static bool was_current(const struct history_entry *write, uint64_t us)
{
    return write->ended_us <= us && (!write->replaced_us || write->replaced_us > us);
}

void history_read(const struct history *history, const struct history_entry *read,
                  const struct clock *context, uint32_t n, struct buffer *out)
{
    const struct history_entry *writes = (const void *)history->writes.data;

    for (size_t i = history->writes.size / sizeof *writes; i-- > 0;) {
        const struct history_entry *write = &writes[i];

        if (write->key != read->key || !was_current(write, read->began_us) ||
            clock_contains(context, write->dot))
            continue;
        json_number(out, "missed", write->ticket);
        if (read->replicas + write->replicas <= n)
            json_text(out, "cause", "small");
        else
            json_text(out, "cause", read->is_strict && write->is_strict ? "lost" : "sloppy");
        return;
    }
}
