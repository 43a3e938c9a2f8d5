// SPDX-License-Identifier: Apache-2.0
// What quorate-sim writes for people at a terminal and for programs: CSV, JSON, tables and words.
// No row is lost, no line too wide, nothing depends on anything but the rows.
#include "base/sheet.h"
#include "sim/common/output/output.h"
#include "sim/common/output/show.h"
#include "tests/lib/sim_rows.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <jansson.h>

static void text_is(struct buffer *out, const char *text)
{
    if (!slice_is(buffer_slice(out), text))
        fail_msg("'%.*s' is not '%s'", (int)out->size, (const char *)out->data, text);
    buffer_reset(out, SIZE_MAX);
}

// ---- CSV ------------------------------------------------------------------------------------

static void csv_text(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};
    struct row row = {.unit = "ms", .note = "say \"hi\", twice", .repetitions = 2};

    (void)state;
    row.labels[LABEL_QUESTION] = "latency";
    row.labels[LABEL_SCHEME] = "static";
    row.labels[LABEL_NODES] = "10";
    row.labels[LABEL_METRIC] = "p99";
    row.labels[LABEL_AT] = "0.7";
    row.labels[LABEL_CLIENTS] = "16";
    row.value = (struct summary){1.5, __builtin_nan(""), __builtin_inf(), 1.0 / 3, 0.25};
    sim_rows_add(&rows, &row);
    rows.result.seed = 42;
    rows.result.options = "--kill 1,2@1";
    output_csv(&rows.result, &out);
    text_is(&out,
            "question,scheme,nodes,replicas,r,w,shards,vnodes,partitions,bound,boost,workload,"
            "theta,keys,operations,read_share,zones,weights,legs,event,subject,copies,metric,at,"
            "unit,mean,p5,p50,p95,repetitions,seed,note,rate,clients,service_us,from_s,error,"
            "options\n"
            "latency,static,10,,,,,,,,,,,,,,,,,,,,p99,0.7,"
            "ms,1.5,,inf,0.333333333,2,42,\"say \"\"hi\"\", twice\",,16,,,0.25,\"--kill 1,2@1\"\n");
    buffer_done(&out);
    sim_rows_done(&rows);
}

static void each_repetition_is_a_row(void **state)
{
    static const double each[] = {2, 1.5};
    struct sim_rows rows = {0};
    struct buffer out = {0};
    struct row row = {.unit = "ms", .note = "", .repetitions = 2, .each = each};

    (void)state;
    row.labels[LABEL_SCHEME] = "ring";
    row.labels[LABEL_CLIENTS] = "16";
    sim_rows_add(&rows, &row);
    row.each = NULL;
    sim_rows_add(&rows, &row);
    output_each(&rows.result, &out);
    text_is(&out,
            "question,scheme,nodes,replicas,r,w,shards,vnodes,partitions,bound,boost,workload,"
            "theta,keys,operations,read_share,zones,weights,legs,event,subject,copies,metric,"
            "at,rate,clients,service_us,from_s,unit,repetition,value,options\n"
            ",ring,,,,,,,,,,,,,,,,,,,,,,,,16,,,ms,1,2,\n"
            ",ring,,,,,,,,,,,,,,,,,,,,,,,,16,,,ms,2,1.5,\n");
    buffer_done(&out);
    sim_rows_done(&rows);
}

// One field from the front, as RFC 4180 says; returns the byte behind it.
static const char *csv_field(const char *at, char *field, size_t size)
{
    bool quoted = *at == '"';
    size_t used = 0;

    at += quoted;
    while (quoted ? *at != '"' || at[1] == '"' : *at != ',' && *at != '\n') {
        at += quoted && *at == '"';
        assert_true(*at && used + 1 < size);
        field[used++] = *at++;
    }
    field[used] = 0;
    return at + quoted;
}

// The extra labels have no column in these results.
enum { COLUMNS = LABELS - (LABEL_EXTRA_LAST - LABEL_EXTRA_FIRST + 1) + 10 };

// The label in a column of CSV: those that came later stand behind the eight of the value. LABELS:
// one of those.
static unsigned label_of_column(unsigned column)
{
    const unsigned late = LABEL_EXTRA_LAST - LABEL_LATE_FIRST + 1;

    if (column < LABEL_LATE_FIRST)
        return column;
    if (column < LABELS - late)
        return column + late;
    if (column < LABELS - late + 8 || column >= COLUMNS - 2)
        return LABELS;
    return column - (LABELS - late + 8) + LABEL_LATE_FIRST;
}

// Every row comes back, label by label.
static void csv_loses_nothing(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};
    const char *at;

    (void)state;
    sim_rows_hard(&rows);
    sim_rows_all(&rows, &sim_rows_plain);
    output_csv(&rows.result, &out);
    buffer_add_u8(&out, 0);
    at = strstr((const char *)out.data, "\n") + 1;
    for (size_t i = 0; i < rows.result.count; i++) {
        for (unsigned j = 0; j < COLUMNS; j++) {
            unsigned number = label_of_column(j);
            struct buffer label = {0};
            char field[512];

            at = csv_field(at, field, sizeof field);
            assert_int_equal(*at, j + 1 == COLUMNS ? '\n' : ',');
            at += 1;
            show_utf8(&label, number < LABELS ? rows.result.rows[i].labels[number] : "");
            if (number < LABELS)
                text_is(&label, field);
            buffer_done(&label);
        }
    }
    assert_int_equal(*at, 0);
    buffer_done(&out);
    sim_rows_done(&rows);
}

// ---- JSON -----------------------------------------------------------------------------------

static void json_label(const json_t *object, enum label label, const char *text)
{
    const json_t *value = json_object_get(object, label_about[label].key);
    struct buffer clean = {0};

    if (!*text) {
        assert_null(value);
        return;
    }
    if (json_is_number(value)) {
        assert_true(label_about[label].number);
        assert_true(json_number_value(value) == strtod(text, NULL));
        return;
    }
    assert_true(json_is_string(value));
    show_utf8(&clean, text);
    text_is(&clean, json_string_value(value));
    buffer_done(&clean);
}

static void json_mean(const json_t *object, double mean)
{
    const json_t *value = json_object_get(object, "mean");

    if (mean - mean != 0) {
        assert_true(json_is_null(value));
        return;
    }
    assert_true(json_is_number(value));
    assert_true(json_number_value(value) >= mean - 1e-8 * (mean < 0 ? -mean : mean));
    assert_true(json_number_value(value) <= mean + 1e-8 * (mean < 0 ? -mean : mean));
}

static void json_loses_nothing(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};
    json_error_t error;
    json_t *root;
    json_t *list;

    (void)state;
    sim_rows_hard(&rows);
    sim_rows_all(&rows, &sim_rows_plain);
    output_json(&rows.result, &out);
    root = json_loadb((const char *)out.data, out.size, JSON_REJECT_DUPLICATES, &error);
    if (!root)
        fail_msg("%s in line %d", error.text, error.line);
    assert_int_equal(json_integer_value(json_object_get(root, "seed")), rows.result.seed);
    list = json_object_get(root, "rows");
    assert_int_equal(json_array_size(list), rows.result.count);
    for (size_t i = 0; i < rows.result.count; i++) {
        const struct row *row = &rows.result.rows[i];
        const json_t *object = json_array_get(list, i);

        for (unsigned label = 0; label < LABELS; label++)
            json_label(object, label, row->labels[label]);
        json_mean(object, row->value.mean);
        assert_string_equal(json_string_value(json_object_get(object, "note")), row->note);
    }
    json_decref(root);
    buffer_done(&out);
    sim_rows_done(&rows);
}

// What looks like a number and is none in JSON stays a text; no rows are a document, too.
static void json_odd_numbers(void **state)
{
    static const char *const texts[] = {"007", ".5", "5.", "1e", "-", "endless", "0x1", "+1", "1 "};
    static const char *const numbers[] = {"0", "-0.5", "10", "1e6", "2.5E-3"};
    struct sim_rows rows = {0};
    struct buffer out = {0};

    (void)state;
    rows.result.command = "c";
    output_json(&rows.result, &out);
    text_is(&out, "{\"command\":\"c\",\"seed\":0,\"rows\":[]}\n");
    for (size_t i = 0; i < 14; i++) {
        const char *text = i < 9 ? texts[i] : numbers[i - 9];
        char expected[64];
        struct row row = {.labels[LABEL_KEYS] = text};

        sim_rows_add(&rows, &row);
        output_json(&rows.result, &out);
        buffer_add_u8(&out, 0);
        snprintf(expected, sizeof expected, i < 9 ? "\"keys\":\"%s\"," : "\"keys\":%s,", text);
        assert_non_null(strstr((const char *)out.data, expected));
        buffer_reset(&out, SIZE_MAX);
    }
    buffer_done(&out);
    sim_rows_done(&rows);
}

// ---- tables ---------------------------------------------------------------------------------

static void add_peak(struct sim_rows *rows, const char *scheme, const char *copies, double mean)
{
    struct row row = {.repetitions = 100};
    bool ring = strcmp(scheme, "ring") == 0;

    row.labels[LABEL_QUESTION] = "balance";
    row.labels[LABEL_SCHEME] = scheme;
    row.labels[LABEL_NODES] = "10";
    row.labels[LABEL_REPLICAS] = "3";
    row.labels[ring ? LABEL_VNODES : LABEL_SHARDS] = ring ? "128" : "256";
    row.labels[LABEL_WORKLOAD] = "zipf";
    row.labels[LABEL_THETA] = "0.99";
    row.labels[LABEL_KEYS] = "1000000";
    row.labels[LABEL_SUBJECT] = "load";
    row.labels[LABEL_COPIES] = copies;
    row.labels[LABEL_METRIC] = "peak/average";
    row.value = (struct summary){mean, mean - 0.07, mean, mean + 0.09, 0};
    sim_rows_add(rows, &row);
    row.labels[LABEL_METRIC] = "efficiency";
    row.value = (struct summary){1 / mean, 1 / mean, 1 / mean, 1 / mean, 0};
    sim_rows_add(rows, &row);
}

static void table_text(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};

    (void)state;
    add_peak(&rows, "static", "1", 1.591);
    add_peak(&rows, "static", "all", 1.209);
    add_peak(&rows, "ring", "1", 1.598);
    add_peak(&rows, "ring", "all", 1.244);
    output_tables(&rows.result, &(struct table_setup){.columns = 100, .details = true}, &out);
    text_is(
        &out,
        "Load of the busiest node over the average, counting all replicas (1 is perfectly even):\n"
        "                    busiest node\n"
        "static sharding             1.21\n"
        "consistent hashing          1.24\n"
        "\n"
        "Static sharding is more even than consistent hashing.\n"
        "\n"
        "Setup: 10 nodes, N=3, 256 shards, 128 vnodes, zipf, theta 0.99, 1,000,000 keys; 100 "
        "repetitions.\n"
        "\n"
        "balance: details, as mean [p5-p95]\n"
        "scheme             peak/avg              efficiency\n"
        "Load of nodes, first replica\n"
        "static 256 shards     1.591 [1.52-1.68]       0.629\n"
        "ring 128 vnodes       1.598 [1.53-1.69]       0.626\n"
        "\n"
        "Load of nodes, all replicas\n"
        "static 256 shards     1.209 [1.14-1.3]        0.827\n"
        "ring 128 vnodes       1.244 [1.17-1.33]       0.804\n");
    buffer_done(&out);
    sim_rows_done(&rows);
}

static void add_all(struct sim_rows *rows, unsigned schemes, bool many)
{
    static const char *const nodes[] = {"5", "10", "100", NULL};
    static const char *const thetas[] = {"0", "0.8", "0.99", NULL};
    struct sim_rows_setup setup = sim_rows_plain;

    setup.schemes = schemes;
    setup.repetitions = schemes == 1 ? 1 : 100;
    if (many) {
        setup.nodes = nodes;
        setup.thetas = thetas;
    }
    sim_rows_all(rows, &setup);
}

// The table of the rows, terminated.
static void write_table(const struct sim_rows *rows, unsigned columns, bool color,
                        struct buffer *out)
{
    buffer_reset(out, SIZE_MAX);
    output_tables(&rows->result,
                  &(struct table_setup){.columns = columns, .color = color, .details = true}, out);
    buffer_add_u8(out, 0);
}

static size_t count_of(const char *text, const char *word)
{
    size_t count = 0;

    for (; (text = strstr(text, word)); text += strlen(word))
        count += 1;
    return count;
}

static void no_line_wider(const char *text, unsigned columns)
{
    while (*text) {
        size_t bytes = strcspn(text, "\n");
        char line[2048];

        assert_true(bytes < sizeof line);
        memcpy(line, text, bytes);
        line[bytes] = 0;
        if (sheet_width(slice_of_text(line)) > columns)
            fail_msg("%u columns, not %u: %s", sheet_width(slice_of_text(line)), columns, line);
        if (bytes && line[bytes - 1] == ' ')
            fail_msg("a blank at the end: %s", line);
        text += bytes + 1;
    }
}

static void table_fits(void **state)
{
    static const unsigned widths[] = {60, 80, 100, 160};
    struct buffer out = {0};

    (void)state;
    for (unsigned i = 0; i < 5 * 4; i++) {
        struct sim_rows rows = {0};

        if (i / 4 == 4)
            sim_rows_hard(&rows);
        else
            add_all(&rows, i / 4 == 0 ? 1 : i / 4 == 1 ? 4 : SIM_ROWS_SCHEMES, i / 4 == 3);
        write_table(&rows, widths[i % 4], false, &out);
        no_line_wider((const char *)out.data, widths[i % 4]);
        assert_null(strchr((const char *)out.data, '\x1b'));
        sim_rows_done(&rows);
    }
    buffer_done(&out);
}

// In each block of the balance each experiment has its line, in each event of the movement, at
// each load.
static void table_loses_no_case(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};
    const char *latency;
    const char *staleness;

    (void)state;
    add_all(&rows, SIM_ROWS_SCHEMES, true);
    write_table(&rows, 100, false, &out);
    latency = strstr((const char *)out.data, "\nlatency: ");
    staleness = strstr((const char *)out.data, "\nstaleness: ");
    assert_true(latency && staleness);
    // 9 contexts: 4 blocks of balance, 3 events.
    assert_int_equal(count_of((const char *)out.data, " ring 16 vnodes ") -
                         count_of(latency, " ring 16 vnodes "),
                     9 * (4 + 3));
    // 5 loads, and the highest load.
    assert_int_equal(count_of(latency, " rendezvous ") - count_of(staleness, " rendezvous "),
                     9 * (5 + 1));
    assert_non_null(strstr((const char *)out.data, "shard 17 on n1, n2, n3"));
    buffer_done(&out);
    sim_rows_done(&rows);
}

static void table_color_changes_no_text(void **state)
{
    struct sim_rows rows = {0};
    struct buffer plain = {0};
    struct buffer colored = {0};
    size_t kept = 0;

    (void)state;
    add_all(&rows, 4, true);
    write_table(&rows, 100, false, &plain);
    write_table(&rows, 100, true, &colored);
    assert_true(colored.size > plain.size);
    for (size_t i = 0; i < colored.size; i++) {
        if (colored.data[i] == 0x1b) {
            while (colored.data[i] != 'm')
                i += 1;
            continue;
        }
        colored.data[kept++] = colored.data[i];
    }
    assert_int_equal(kept, plain.size);
    assert_memory_equal(colored.data, plain.data, kept);
    buffer_done(&plain);
    buffer_done(&colored);
    sim_rows_done(&rows);
}

static void table_of_nothing(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};

    (void)state;
    write_table(&rows, 100, false, &out);
    assert_int_equal(out.size, 1);
    buffer_done(&out);
}

// ---- words ----------------------------------------------------------------------------------

static void says(const char *text, const char *words)
{
    struct buffer flat = {0};

    for (; *text; text++)
        buffer_add_u8(&flat, *text == '\n' ? ' ' : (uint8_t)*text);
    buffer_add_u8(&flat, 0);
    if (!strstr((const char *)flat.data, words))
        fail_msg("not said: %s\nin %s", words, text - flat.size + 1);
    buffer_done(&flat);
}

static void a_difference_is_named_when_it_is_sure(void **state)
{
    static const struct {
        double ring, error;
        const char *words;
    } cases[] = {{1.24, 0.005, "Static sharding is more even than consistent hashing."},
                 {1.16, 0.005, "Consistent hashing is more even than static sharding."},
                 {1.24, 0.01, "The difference in the load of the busiest node is not significant."},
                 {1.201, 0, "is not significant."},
                 {__builtin_nan(""), 0, "There is nothing to compare."}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct sim_rows rows = {0};
        struct buffer out = {0};

        add_peak(&rows, "static", "all", 1.2);
        add_peak(&rows, "ring", "all", cases[i].ring);
        for (size_t row = 0; row < rows.result.count; row++)
            rows.result.rows[row].value.error = cases[i].error;
        write_table(&rows, 100, false, &out);
        says((const char *)out.data, cases[i].words);
        buffer_done(&out);
        sim_rows_done(&rows);
    }
}

// The scheme with the lowest mean is not called the best while another is as good.
static void the_best_of_several_must_beat_them_all(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};

    (void)state;
    add_peak(&rows, "static", "all", 1.02);
    add_peak(&rows, "ring", "all", 1.3);
    add_peak(&rows, "jump", "all", 1.01);
    write_table(&rows, 100, false, &out);
    says((const char *)out.data, "Jump is the most even.");
    rows.result.rows[0].value.error = 0.01;
    write_table(&rows, 100, false, &out);
    says((const char *)out.data, "Static sharding and jump tie for the best result.");
    for (size_t row = 0; row < rows.result.count; row++)
        rows.result.rows[row].repetitions = 1;
    write_table(&rows, 100, false, &out);
    says((const char *)out.data, "(one repetition cannot rule out chance).");
    buffer_done(&out);
    sim_rows_done(&rows);
}

static void every_question_opens_with_its_answer(void **state)
{
    static const char *const sentences[] = {
        "With static sharding, the load of the busiest node is 1.25 times the average.",
        "With static sharding, the share that moves ranges from ",
        "With static sharding, the p99 ranges from ",
        "With static sharding, the metadata is 15.0 KiB.", "with N=3 R=1 W=1, "};
    struct sim_rows rows = {0};
    struct buffer text = {0}, page = {0};

    (void)state;
    add_all(&rows, 1, false);
    output_tables(&rows.result, &(struct table_setup){.columns = 100}, &text);
    output_report(&rows.result, &page);
    buffer_add_u8(&text, 0);
    buffer_add_u8(&page, 0);
    for (size_t i = 0; i < sizeof sentences / sizeof *sentences; i++) {
        says((const char *)text.data, sentences[i]);
        says((const char *)page.data, sentences[i]);
    }
    assert_true(strstr((char *)page.data, "class=\"answer\"") <
                strstr((char *)page.data, "<figure"));
    assert_null(strstr((const char *)text.data, "gini"));
    says((const char *)text.data, "add --details");
    buffer_done(&text);
    buffer_done(&page);
    sim_rows_done(&rows);
}

static void add_one(struct sim_rows *rows, const char *scheme, const char *copies, double mean)
{
    struct row row = {.repetitions = 100, .value = {mean, mean, mean, mean, 0}};

    row.labels[LABEL_QUESTION] = "balance";
    row.labels[LABEL_SCHEME] = scheme;
    row.labels[LABEL_REPLICAS] = "1";
    row.labels[LABEL_BOOST] = strcmp(scheme, "static") == 0 ? "" : "2x1";
    row.labels[LABEL_SUBJECT] = "load";
    row.labels[LABEL_COPIES] = copies;
    row.labels[LABEL_METRIC] = "peak/average";
    sim_rows_add(rows, &row);
}

// With one copy of each key it is the copies of hot shards that tell static-boost from static.
static void more_copies_of_one_show(void **state)
{
    struct sim_rows rows = {0};
    struct buffer out = {0};

    (void)state;
    add_one(&rows, "static", "1", 1.5);
    add_one(&rows, "static", "all", 1.5);
    add_one(&rows, "static-boost", "1", 1.5);
    add_one(&rows, "static-boost", "all", 1.25);
    write_table(&rows, 100, false, &out);
    says((const char *)out.data, "Load of nodes, all replicas");
    says((const char *)out.data, "Boosted sharding is more even than static sharding.");
    buffer_done(&out);
    sim_rows_done(&rows);
}

static void doubling_is_not_of_nodes(void **state)
{
    struct row row = {.repetitions = 100};
    struct sim_rows rows = {0};
    struct buffer out = {0};

    (void)state;
    row.labels[LABEL_QUESTION] = "movement";
    row.labels[LABEL_SCHEME] = "static";
    row.labels[LABEL_EVENT] = "double";
    row.labels[LABEL_SUBJECT] = "keys";
    row.labels[LABEL_COPIES] = "all";
    row.labels[LABEL_METRIC] = "moved";
    sim_rows_add(&rows, &row);
    write_table(&rows, 100, false, &out);
    says((const char *)out.data, "doubling shards or tokens  static sharding     0%");
    buffer_done(&out);
    sim_rows_done(&rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_copies_of_one_show),
        cmocka_unit_test(doubling_is_not_of_nodes),
        cmocka_unit_test(a_difference_is_named_when_it_is_sure),
        cmocka_unit_test(csv_text),
        cmocka_unit_test(csv_loses_nothing),
        cmocka_unit_test(each_repetition_is_a_row),
        cmocka_unit_test(json_loses_nothing),
        cmocka_unit_test(json_odd_numbers),
        cmocka_unit_test(table_text),
        cmocka_unit_test(table_fits),
        cmocka_unit_test(table_loses_no_case),
        cmocka_unit_test(table_color_changes_no_text),
        cmocka_unit_test(table_of_nothing),
        cmocka_unit_test(every_question_opens_with_its_answer),
        cmocka_unit_test(the_best_of_several_must_beat_them_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
