// SPDX-License-Identifier: Apache-2.0
// The tables of docs/reference/protocol.md and docs/internals/peer-protocol.md lack no error,
// counter or message.
#include "base/err.h"
#include "node/data/status.h"
#include "node/wire/client.h"
#include "tests/lib/files.h"
#include "tests/lib/page.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const char clients_page[] = "docs/reference/protocol.md";
static const char nodes_page[] = "docs/internals/peer-protocol.md";

// A page from one heading to another, as a text.
static struct buffer section(const char *path, const char *from, const char *to)
{
    struct buffer page = {0};
    char *begin, *end;

    assert_true(files_read(path, &page));
    buffer_add_u8(&page, 0);
    begin = strstr((char *)page.data, from);
    end = begin ? strstr(begin, to) : NULL;
    if (!end)
        fail_msg("%s lacks %s or %s", path, from, to);
    *end = 0;
    buffer_drop(&page, (size_t)(begin - (char *)page.data));
    return page;
}

static void expect_part(const struct buffer *text, const char *part)
{
    if (!strstr((const char *)text->data, part))
        fail_msg("the page lacks %s", part);
}

static void error_table(void **state)
{
    struct buffer text = section(clients_page, "\n## Errors", "\n## Versions");
    char row[64];

    (void)state;
#define X(name, number, exit_code, unknown, text_)                                                 \
    snprintf(row, sizeof row, "\n| `%s` | %d | %d | %s |", err_code(name), number, exit_code,      \
             unknown ? "Yes" : "No");                                                              \
    expect_part(&text, row);
    ERR_MAP(X)
#undef X
    buffer_done(&text);
}

static const char *type_text(const struct status_row *row)
{
    switch (row->type) {
    case STATUS_ID:
        return "text of 16 hex digits";
    case STATUS_TEXT:
    case STATUS_WORD:
        return "text";
    case STATUS_ERR:
        return "nil or a code";
    case STATUS_U32:
    case STATUS_U64:
        return "number";
    case STATUS_TOTAL:
        return "number, since start";
    }
    return NULL;
}

// Whether the metrics page already describes this number, under the same name.
static bool is_metric(const struct buffer *metrics, const struct status_row *row)
{
    char name[80];

    snprintf(name, sizeof name, "| `quorate_%s%s` |", row->name,
             row->type == STATUS_TOTAL ? "_total" : "");
    return strstr(type_text(row), "number") && strstr((const char *)metrics->data, name);
}

// Made of the list of counters: QUORATE_REWRITE=1 writes it.
static void status_table(void **state)
{
    struct buffer metrics = section("docs/reference/metrics.md", "<!-- made", "<!-- end");
    struct buffer made = {0}, gauges = {0}, totals = {0};

    (void)state;
    buffer_add_format(&made, "| Field | Type | Unit | Meaning |\n|---|---|---|---|\n");
    for (int i = 0; i < STATUS_ROWS; i++) {
        const struct status_row *row = &status_rows[i];
        struct buffer *names = row->type == STATUS_TOTAL ? &totals : &gauges;

        if (is_metric(&metrics, row))
            buffer_add_format(names, "%s`%s`", names->size ? ", " : "", row->name);
        else
            buffer_add_format(&made, "| `%s` | %s | %s | %s |\n", row->name, type_text(row),
                              row->unit, row->text);
    }
    buffer_add_format(&made, "\nThese numbers equal the metric `quorate_FIELD`:\n\n");
    buffer_add_slice(&made, buffer_slice(&gauges));
    buffer_add_format(&made, "\n\nThese count since the start, as `quorate_FIELD_total`:\n\n");
    buffer_add_slice(&made, buffer_slice(&totals));
    buffer_add_u8(&made, '\n');
    page_expect(clients_page, "counters", buffer_slice(&made));
    buffer_done(&metrics);
    buffer_done(&gauges);
    buffer_done(&totals);
    buffer_done(&made);
}

static void message_table(void **state)
{
    struct buffer text = section(nodes_page, "\n## Messages", "\n## Versions");
    char row[64];

    (void)state;
    for (int kind = 0; kind < MESSAGE_KIND_COUNT; kind++) {
        snprintf(row, sizeof row, "\n| %d | `%s` |", kind, message_name((enum message_kind)kind));
        expect_part(&text, row);
    }
    buffer_done(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(error_table),
        cmocka_unit_test(status_table),
        cmocka_unit_test(message_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
