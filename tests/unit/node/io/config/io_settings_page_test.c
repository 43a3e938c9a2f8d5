// SPDX-License-Identifier: Apache-2.0
// Generates the settings in the reference, the manual page and the example configuration.
//
//      QUORATE_REWRITE=1 build/asan/tests/unit/node/io/config/io_settings_page_test
#include "node/io/config/command_line.h"
#include "tests/lib/page.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const char page[] = "docs/reference/configuration.md";

static void add_limits(struct buffer *out, const struct option_row *row)
{
    option_add_value(row, (uint64_t)row->min, out);
    buffer_add_format(out, "..");
    option_add_value(row, (uint64_t)row->max, out);
}

static void add_escaped(struct buffer *out, const char *text, const char *special)
{
    for (; *text; text++)
        buffer_add_format(out, "%s%c", strchr(special, *text) ? "\\" : "", *text);
}

static void add_meaning(struct buffer *out, const struct option_row *setting, const char *special)
{
    add_escaped(out, setting->text, special);
    if (setting->max > 0) {
        buffer_add_format(out, " [");
        add_limits(out, setting);
        buffer_add_format(out, "]");
    }
}

static void add_row(struct buffer *out, const struct option_row *setting)
{
    buffer_add_format(out, "| `%s` ", setting->name);
    add_escaped(out, setting->argument, "|");
    buffer_add_format(out, " | %s | ", setting->fallback ? setting->fallback : "");
    add_meaning(out, setting, "|");
    buffer_add_format(out, " |\n");
}

static void add_settings(struct buffer *out, bool common)
{
    buffer_add_format(out, "| Setting | Default | Meaning |\n|---|---|---|\n");
    for (const struct option_row *setting = settings_table; setting->name; setting++) {
        if (setting->rare != common)
            add_row(out, setting);
    }
}

static void lists_all_settings(void **state)
{
    struct buffer made = {0};

    (void)state;
    add_settings(&made, true);
    page_expect(page, "common settings", buffer_slice(&made));
    made.size = 0;
    add_settings(&made, false);
    page_expect(page, "further settings", buffer_slice(&made));
    buffer_done(&made);
}

static void fills_the_manual_page(void **state)
{
    struct buffer made = {0};

    (void)state;
    for (const struct option_row *setting = settings_table; setting->name; setting++) {
        buffer_add_format(&made, "*%s* _%s_\n\t", setting->name, setting->argument);
        add_meaning(&made, setting, "*_");
        if (setting->fallback)
            buffer_add_format(&made, ". Default: %s", setting->fallback);
        buffer_add_format(&made, ".%s\n\n", setting->reloads ? " SIGHUP reloads it." : "");
    }
    buffer_add_format(&made, "; "); // the end marker is in a comment
    page_expect("node/man/quorate-node.1.scd", "settings", buffer_slice(&made));
    buffer_done(&made);
}

static void add_examples(struct buffer *out, bool common)
{
    for (const struct option_row *setting = settings_table; setting->name; setting++) {
        if (setting->rare == common || strcmp(setting->name, "config") == 0)
            continue;
        buffer_add_format(out, "\n# ");
        add_meaning(out, setting, "");
        if (strcmp(setting->name, "data") == 0)
            buffer_add_format(out, "\ndata = /var/lib/quorate\n");
        else
            buffer_add_format(out, "\n;%s = %s\n", setting->name,
                              setting->fallback ? setting->fallback : setting->argument);
    }
}

static void writes_an_example_that_a_node_reads(void **state)
{
    static const char path[] = "node/quorate-node.conf.example";
    struct buffer made = {0}, why = {0};
    struct settings settings;

    (void)state;
    buffer_add_format(
        &made,
        "# SPDX-License-Identifier: %s\n#\n"
        "# Settings for quorate-node --config FILE; see quorate-node(1). A line that begins "
        "with ;\n"
        "# shows the default, or the kind of value in capitals. Remove the ; to set it.\n",
        "Apache-2.0");
    add_examples(&made, true);
    buffer_add_format(&made, "\n# --- Advanced settings ---\n");
    add_examples(&made, false);
    page_expect_whole(path, buffer_slice(&made));
    settings_init(&settings);
    assert_int_equal(command_line_read_file(path, &settings, &why), 0);
    assert_int_equal(settings_verify(&settings, &why), 0);
    settings_done(&settings);
    buffer_done(&made);
    buffer_done(&why);
}

static void lists_the_timings_of_gossip(void **state)
{
    struct buffer made = {0};

    (void)state;
    buffer_add_format(&made, "| Timing | lan | wan | local | Limits |\n|---|---|---|---|---|\n");
    for (const struct swim_knob *knob = swim_knobs; knob->name; knob++) {
        const struct option_row row = {
            .read = knob->is_time ? option_ms : option_number, .min = knob->min, .max = knob->max};

        buffer_add_format(&made, "| `%s` |", knob->name);
        for (int profile = SWIM_LAN; profile <= SWIM_LOCAL; profile++) {
            struct swim_timing timing = swim_timing_of((enum swim_profile)profile);

            buffer_add_u8(&made, ' ');
            option_add_value(&row, swim_knob_get(knob, &timing), &made);
            buffer_add_format(&made, " |");
        }
        buffer_add_u8(&made, ' ');
        add_limits(&made, &row);
        buffer_add_format(&made, " |\n");
    }
    page_expect(page, "timings", buffer_slice(&made));
    buffer_done(&made);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_all_settings),
        cmocka_unit_test(fills_the_manual_page),
        cmocka_unit_test(writes_an_example_that_a_node_reads),
        cmocka_unit_test(lists_the_timings_of_gossip),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
