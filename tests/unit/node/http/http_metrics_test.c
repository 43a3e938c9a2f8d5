// SPDX-License-Identifier: Apache-2.0
// What /metrics answers, whole, as http_metrics.txt has it; that nothing of the status is
// forgotten; and that docs/reference/metrics.md lists it.
//
//      QUORATE_REWRITE=1 build/asan/tests/unit/node/http/http_metrics_test
#include "node/data/status.h"
#include "node/http/metrics.h"
#include "tests/lib/page.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define WORD(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

static const struct status full = {
    .id = 0x1234,
    .name = WORD("the \"first\" \\ of\ntwo"),
    .cluster = 0xfedcba9876543210,
    .epoch = 3,
    .build = WORD("1.2.3"),
    .actor = 1,
    .digest = 2,
    .shards_owned = 64,
    .shards_born = 63,
    .keys = 1000,
    .bytes = 100000,
    .disk_bytes = UINT64_MAX,
    .requests = 12,
    .refusal = ERR_DISK_FULL,
    .repair_age_ms = 61002,
    .repair_state = WORD("pulling"),
    .durability = WORD("sync"),
    .clock_by = WORD("members"),
    .expiry_lag_cause = WORD("none"),
    .lagging_pass = WORD("none"),
    .slow_cause = WORD("none"),
    .clock_ahead_ms = 5,
};

static void make(const struct status *status, struct buffer *out)
{
    static uint8_t quoted[] = "a\"b", binary[] = "\xff";
    static const struct bucket_totals buckets = {
        .named = {{{quoted, 3, 0}, {7, 8}}, {{binary, 1, 0}, {1, 0}}},
        .count = 2,
        .others.counts = {2, 3}};
    static const struct figures figures = {5,        4,  12, 9, {{1, 2, [SIBLING_STEPS] = 1}, 209},
                                           &buckets, 41, 16, 2, false};
    static struct latencies latencies;

    latencies = (struct latencies){0};
    latencies_add(&latencies, METHOD_GET, 0);
    latencies_add(&latencies, METHOD_GET, 100);
    latencies_add(&latencies, METHOD_GET, 4000);
    latencies_add(&latencies, METHOD_GET, 12000000);
    latencies_add_failure(&latencies, METHOD_GET, ERR_TIMEOUT);
    latencies_add_failure(&latencies, METHOD_SCAN, ERR_INVALID);
    out->size = 0;
    metrics_write(status, &latencies, out);
    metrics_write_figures(&figures, out);
    metrics_write_failures("n4", 3, out);
    metrics_write_connections(5, 1, 3, out);
    metrics_write_redis(3, 70, 5, out);
    metrics_write_refused("lpush", 2, out);
    metrics_write_process(
        &(struct process_use){1700000000123, 2500000, 4096, 1800000000000, 1000, 250}, out);
    metrics_write_memory((struct memory_use[]){{"store", 700}, {"redis", 80}, {0}}, 9000, 2, out);
}

static void the_whole_text(void **state)
{
    struct buffer out = {0};

    (void)state;
    make(&full, &out);
    page_expect_whole("tests/unit/node/http/http_metrics.txt", buffer_slice(&out));
    buffer_done(&out);
}

// Adds a bit to one row; true when the text tells.
static bool tells(int row)
{
    struct status other = full;
    uint8_t *place = (uint8_t *)&other + status_rows[row].place;
    struct buffer before = {0}, after = {0};
    bool same;

    if (status_rows[row].type == STATUS_TEXT || status_rows[row].type == STATUS_WORD)
        *(struct slice *)(void *)place = slice_of_text("another");
    else if (status_rows[row].type == STATUS_ERR)
        *(int *)(void *)place = ERR_IO;
    else
        *place ^= 1;
    make(&full, &before);
    make(&other, &after);
    same = slice_equal(buffer_slice(&before), buffer_slice(&after));
    buffer_done(&before);
    buffer_done(&after);
    return !same;
}

static void each_row_is_told_or_left_out(void **state)
{
    static const char *const left_out[] = {
        "actor",         "digest",          "requests_refused", "uptime_ms",   "waits_for",
        "get_p50_us",    "get_p99_us",      "put_p50_us",       "put_p99_us",  "links_why",
        "exposures",     "round_trips",     "region_lags",      "stalled_why", "certificate_end_ms",
        "link_symptoms", "disk_free_bytes", "gossip_address",   "lost_shards", "unfound_members",
    };
    size_t found = 0;

    (void)state;
    for (int row = 0; row < STATUS_ROWS; row++) {
        const char *name = status_rows[row].name;
        bool left =
            found < sizeof left_out / sizeof *left_out && strcmp(name, left_out[found]) == 0;

        found += left;
        if (tells(row) == left)
            fail_msg("%s: %s", name, left ? "is told all the same" : "is not told");
    }
    assert_int_equal(found, sizeof left_out / sizeof *left_out);
}

// "# HELP NAME what it is" and "# TYPE NAME type" become a row.
static void the_page_lists_all(void **state)
{
    struct buffer made = {0};
    struct buffer out = {0};
    struct slice rest, line;
    char name[80], help[200], type[20];

    (void)state;
    make(&full, &out);
    rest = buffer_slice(&out);
    buffer_add_u8(&out, 0); // for sscanf
    buffer_add_format(&made, "| Metric | Type | Meaning |\n|---|---|---|\n");
    while (rest.size) {
        const uint8_t *end = memchr(rest.data, '\n', rest.size);

        line = slice_of(rest.data, (size_t)(end - rest.data));
        rest = slice_of(end + 1, rest.size - line.size - 1);
        if (sscanf((const char *)line.data, "# HELP %79s %199[^\n]", name, help) == 2)
            continue;
        if (sscanf((const char *)line.data, "# TYPE %79s %19s", name, type) == 2)
            buffer_add_format(&made, "| `%s` | %s | %s |\n", name, type, help);
    }
    page_expect("docs/reference/metrics.md", "metrics", buffer_slice(&made));
    buffer_done(&made);
    buffer_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_whole_text),
        cmocka_unit_test(each_row_is_told_or_left_out),
        cmocka_unit_test(the_page_lists_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
