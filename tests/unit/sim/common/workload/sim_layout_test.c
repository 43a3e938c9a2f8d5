// SPDX-License-Identifier: Apache-2.0
// Traces as people have them: layouts in which they are published, columns by place and by name,
// reads and writes, stretches of time; and what is refused, in which words.
#include "base/err.h"
#include "sim/common/workload/traces.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

// Reads a file with this content; the setup's path is set here.
static int read_bytes(struct slice bytes, struct traces_setup setup, struct traces *out,
                      struct buffer *why)
{
    char folder[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE + 8];
    int err;

    files_make_folder(folder);
    snprintf(path, sizeof path, "%s/log", folder);
    assert_true(files_write(path, bytes));
    setup.path = path;
    err = traces_read(&setup, out, why);
    files_remove_folder(folder);
    buffer_add_u8(why, 0);
    return err;
}

static int read_text(const char *text, struct traces_setup setup, struct traces *out,
                     struct buffer *why)
{
    return read_bytes(slice_of_text(text), setup, out, why);
}

static struct traces traces_of(const char *text, struct traces_setup setup)
{
    struct traces traces;
    struct buffer why = {0};

    if (read_text(text, setup, &traces, &why))
        fail_msg("%s", (const char *)why.data);
    buffer_done(&why);
    return traces;
}

// What follows the name of the file.
static void refused(const char *text, struct traces_setup setup, const char *sentence)
{
    struct traces traces = {0};
    struct buffer why = {0};

    assert_int_equal(read_text(text, setup, &traces, &why), ERR_INVALID);
    assert_string_equal(strstr((const char *)why.data, "/log: ") + 6, sentence);
    assert_null(traces.list);
    buffer_done(&why);
}

// ---- published layouts --------------------------------------------------------------------------

struct sample_case {
    const char *name; // as recognised
    const char *text; // two requests for the first key, the last a write if any; one for another
    const char *key;  // the first
    bool named;       // must be named
    bool operations;
    uint32_t size;
    double seconds;
};

static const struct sample_case samples[] = {
    {"twitter", "0,q,a:1,5,120,7,get,0\n0,q:b:2,5,0,3,gets,0\n4,q,a:1,5,130,7,set,86400\n", "q,a:1",
     false, true, 130, 4},
    {"cloudphysics",
     "version,time,op,size,lbn\n1,33898,28,512,4293\n1,33899,2a,512,77\n1,33901,2a,4096,4293\n",
     "4293", false, true, 4096, 3},
    {"cloudphysics", "1,33898,28,512,4293\n1,33899,2a,512,77\n1,33901,2a,4096,4293\n", "4293",
     false, true, 4096, 3},
    {"wikipedia",
     "relative_unix\thashed_path_query\timage_type\tresponse_size\ttime_firstbyte\n"
     "0\t833946053\tjpeg\t9665\t0.15\n0\t-57\tpng\t0\t0.01\n9\t833946053\tjpeg\t9664\t0.00015\n",
     "833946053", false, false, 9664, 9},
    {"wikipedia",
     "relative_unix\thashed_host_path_query\tresponse_size\ttime_firstbyte\n"
     "0\t833\t9665\t0.15\n0\t57\t0\t0.01\n9\t833\t9664\t0.00015\n",
     "833", false, false, 9664, 9},
    {"wikipedia", "0\t833\t9665\t0.15\n0\t57\t0\t0.01\n9\t833\t9664\t0.00015\n", "833", true, false,
     9664, 9},
    {"wikibench",
     "929840853 1190146243.250 http://a/Berlin,_DE -\n929840856 1190146243.303 http://a/x -\n"
     "929840892 1190146243.750 http://a/Berlin,_DE save\n",
     "http://a/Berlin,_DE", false, true, 0, 0.5},
    {"wikibench",
     "1 2010-05-27T23:59:59.50 http://a/b -\n2 2010-05-27T23:59:59.55 http://a/x -\n"
     "3 2010-05-28T00:00:01.50 http://a/b save\n",
     "http://a/b", false, true, 0, 2},
    {"meta", "key,op,size,op_count,key_size\n17,GET,5,1,9\n18,GET_LEASE,0,1,9\n17,SET,6,1,9\n",
     "17", false, true, 6, 0},
    {"meta", "3,17,9,GET,1,5,1,0,a,b\n4,18,9,GET,1,0,0,0,a,b\n5,17,9,SET,1,6,0,60,a,b\n", "17",
     false, true, 6, 2},
    {"pageviews", "en Graz 2 0\nde Graz 1 0\n", "en Graz", true, false, 0, 0},
};

static void published_layouts(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof samples[0]; i++) {
        const struct sample_case *sample = &samples[i];
        struct traces traces = traces_of(
            sample->text, (struct traces_setup){.layout = sample->named ? sample->name : NULL});
        const struct trace *trace = traces.list[0];

        assert_string_equal(traces.layout.name, sample->name);
        assert_true(traces.count == 1 && trace->keys == 2 && trace->lines == 3);
        assert_true(slice_is(trace_key(trace, 0), sample->key) && trace->counts[0] == 2);
        assert_int_equal(trace->writes != NULL, sample->operations);
        assert_true(!trace->writes || trace->writes[0] == 1);
        assert_int_equal(trace->sizes ? trace->sizes[0] : 0, sample->size);
        assert_true(trace->until - trace->from == sample->seconds);
        traces_done(&traces);
    }
}

// 24 bytes a request, little end first.
static void binary_layout(void **state)
{
    static const struct {
        uint32_t time;
        uint64_t key;
        uint32_t size;
    } requests[] = {{0, 10, 512}, {3600, UINT64_MAX, 0}, {3601, 10, 4096}};
    struct traces_setup setup = {.layout = "oracleGeneral", .every_s = 3600};
    struct buffer bytes = {0}, why = {0};
    struct traces traces;

    (void)state;
    for (size_t i = 0; i < 3; i++) {
        buffer_add_u32(&bytes, requests[i].time);
        buffer_add_u64(&bytes, requests[i].key);
        buffer_add_u32(&bytes, requests[i].size);
        buffer_add_u64(&bytes, UINT64_MAX);
    }
    assert_int_equal(read_bytes(buffer_slice(&bytes), setup, &traces, &why), 0);
    assert_true(traces.count == 2 && traces.list[0]->lines == 1 && traces.list[1]->lines == 2);
    assert_true(slice_is(trace_key(traces.list[1], 0), "18446744073709551615"));
    assert_true(slice_is(trace_key(traces.list[1], 1), "10") && traces.list[1]->sizes[1] == 4096);
    traces_done(&traces);
    buffer_reset(&why, 0);
    assert_int_equal(read_bytes(slice_of(bytes.data, 60), setup, &traces, &why), ERR_INVALID);
    assert_non_null(
        strstr((const char *)why.data, "/log: the file ends in the middle of a 24-byte record"));
    buffer_done(&bytes);
    buffer_done(&why);
}

// ---- columns ------------------------------------------------------------------------------------

static void columns_by_place_and_name(void **state)
{
    static const struct {
        const char *columns, *text, *key;
    } cases[] = {
        {"time,key,-,size,-,op", "1,a b,x,5,y,GET,z\n2,c,x,5,y,Put,z\n3,a b,x,5,y,head,z\n", "a b"},
        {"time,key", "when,what\n1,a\n2,b\n3,a\n", "a"}, // the first line has no time: names
        {"-,key", "1;a\n2;b\n3;a\n", "a"},
        {"key", "a 1\nb 2\na 3\n", "a"},
        {"key", "\"a, \"\"b\"\"\",1\nc,2\n\"a, \"\"b\"\"\",3\n", "a, \"b\""},
        {"time-ms,key,key", "1000|disk|7\n2000|disk|8\n3000|disk|7\n", "disk|7"},
        {"key=url,time=at", "at\tn\turl\n1\t5\ta\n2\t5\tb\n3\t5\ta\n", "a"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct traces traces =
            traces_of(cases[i].text, (struct traces_setup){.columns = cases[i].columns});
        const struct trace *trace = traces.list[0];

        assert_true(trace->keys == 2 && trace->lines == 3 && trace->counts[0] == 2);
        assert_true(slice_is(trace_key(trace, 0), cases[i].key));
        assert_true(!layout_has(&traces.layout, COLUMN_TIME) || trace->until - trace->from == 2);
        traces_done(&traces);
    }
}

// Lines are taken whole where they may be keys, and where somebody says so.
static void names_ignore_case_and_blanks(void **state)
{
    struct traces_setup setup = {.columns = "key=url,time=ts,op=Verb"};
    struct traces traces =
        traces_of(" \nTS, URL , verb\n1, /home, GET\n \t\n2, /cart, put\n3, /home, get\n", setup);

    (void)state;
    assert_int_equal(traces.list[0]->lines, 3);
    assert_int_equal(traces.list[0]->keys, 2);
    assert_int_equal(traces.list[0]->written, 1);
    traces_done(&traces);
    traces = traces_of("URL,url\na,x\nb,x\n", (struct traces_setup){.columns = "key=url"});
    assert_int_equal(traces.list[0]->keys, 1); // the exact name wins
    traces_done(&traces);
}

static void whole_lines(void **state)
{
    static const char *const texts[] = {"user,17\nuser,18\nuser,17\n",
                                        "new york 1\na\nnew york 1\n", "a,b,c\nd,e,f\na,b,c\n",
                                        "1,a,2\n2,b,2\n1,a,2\n"};

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct traces traces =
            traces_of(texts[i], (struct traces_setup){.layout = i == 1 ? NULL : "lines"});

        assert_true(traces.list[0]->keys == 2 && traces.list[0]->lines == 3);
        assert_int_equal(traces.list[0]->counts[0], 2);
        traces_done(&traces);
    }
}

static void layouts_refused(void **state)
{
    static const char three[] =
        "the lines have 3 columns: select the key column, as in --columns "
        "time,key,-,size,-,op, or use --layout lines to treat each whole line as a key";
    static const char two[] =
        "the lines have 2 columns: select the key column, as in --columns "
        "time,key,-,size,-,op, or use --layout lines to treat each whole line as a key";
    struct traces_setup none = {0};
    struct traces_setup timed = {.columns = "time,key"};

    (void)state;
    refused("a,get,5\nb,set,7\n", none, three);
    refused("1 7 4096\n2 8 4096\n", none, three);
    refused("{\"k\": 1}\n{\"k\": 2}\n", none,
            "the lines are JSON: extract the keys with jq -r .FIELD "
            "(or use --layout lines to treat each whole line as a key)");
    refused("1,a\n2,b\n3,a\n", none, two);
    refused("a,120\nb,7\n", none, two);
    refused("a 120\nb 7\n", none, two);
    refused("a,b\n", (struct traces_setup){.layout = "twitter"},
            "the first lines do not match --layout twitter: use --columns");
    refused("a,b\n1,2\n", (struct traces_setup){.columns = "key=c"},
            "there is no column c in the header line, a,b");
    refused("1,a\n\n2\n", timed, "line 3: the line has 1 columns, but 2 are required");
    refused("a,look\nb,look\n", (struct traces_setup){.columns = "key,op"},
            "line 2: column 2 should be a common name for a read or a write, but is look");
    refused("a,1\n", (struct traces_setup){.columns = "key", .every_s = 60},
            "--every needs timestamps: name the time column, as in --columns time,key");
}

// The preamble, and then `rows` requests for two keys, each after a row number.
static const char *table_below(struct buffer *text, const char *preamble, unsigned rows)
{
    text->size = 0;
    buffer_add_format(text, "%s", preamble);
    for (unsigned i = 0; i < rows; i++)
        buffer_add_format(text, "%u,item%u\n", i, i % 2);
    buffer_add_u8(text, 0);
    return (const char *)text->data;
}

static void assert_counts(const char *text, const char *columns, uint64_t requests, uint32_t keys)
{
    struct traces traces = traces_of(text, (struct traces_setup){.columns = columns});

    assert_int_equal(traces.list[0]->lines, requests);
    assert_int_equal(traces.list[0]->keys, keys);
    traces_done(&traces);
}

static void a_preamble_does_not_hide_a_table(void **state)
{
    static const char two[] =
        "the lines have 2 columns: select the key column, as in --columns "
        "time,key,-,size,-,op, or use --layout lines to treat each whole line as a key";
    static const char *const skipped[] = {
        "# exported today, at noon\nat,url\n", "sep=,\nat,url\n", "Requests of May\nat,url\n",
        "#a\n#b\n#c\n#d\n#e\n#f\n#g\n#h\n#i\n#j\n#k\n#l\n#m\n#n\n#o\n#p\n#q\n#r\nat,url\n"};
    static const char *const odd[] = {"at,url\n", "at,url\nseconds\n", "May, June, July\n"};
    struct buffer text = {0};

    (void)state;
    for (size_t i = 0; i < sizeof skipped / sizeof *skipped; i++) {
        refused(table_below(&text, skipped[i], 40), (struct traces_setup){0}, two);
        assert_counts((const char *)text.data, "key=url", 40, 2);
        assert_counts((const char *)text.data, "time,key", 40, 2);
    }
    assert_counts(table_below(&text, "Requests of May,\n,\nat,url\n", 40), "key=url", 40, 2);
    assert_counts(table_below(&text, "\"May, June\",\nat,url\n", 40), "key=url", 40, 2);
    for (size_t i = 0; i < sizeof odd / sizeof *odd; i++) {
        refused(table_below(&text, odd[i], 6), (struct traces_setup){0}, two);
        refused(table_below(&text, odd[i], 300), (struct traces_setup){0}, two);
    }
    assert_counts("# twitter\n0,a,1,9,1,get,0\n1,a,1,9,1,get,0\n", NULL, 2, 1);
    assert_counts("# keys\na\nb\na\n", NULL, 3, 2);
    assert_counts("#music\n#art\n#music\n", NULL, 3, 2);
    assert_counts("#music,2\n#art,1\n#music,4\n", "key,count", 7, 2);
    refused("a\nb,c\nb,c\nb,c\n", (struct traces_setup){0}, two);
    buffer_done(&text);
}

static void only_text_is_taken_for_keys(void **state)
{
    static const char returns[] =
        "the lines end with a bare carriage return: convert them with tr '\\r' '\\n'";
    static const char binary[] = "this is binary data: convert it to text with one request per "
                                 "line, or name its format with --layout";
    struct buffer text = {0};
    struct traces traces;

    (void)state;
    refused("a\rb\ra\r", (struct traces_setup){0}, returns);
    refused("1,a\r2,b\r", (struct traces_setup){.columns = "time,key"}, returns);
    for (unsigned i = 0; i < 20000; i++)
        buffer_add_format(&text, "key%u\r", i);
    buffer_add_u8(&text, 0);
    refused((const char *)text.data, (struct traces_setup){0}, returns);
    for (size_t i = 0; i + 1 < text.size; i++)
        text.data[i] = (uint8_t)(1 + i * 7 % 255);
    refused((const char *)text.data, (struct traces_setup){0}, binary);
    traces = traces_of("\1\2\n\1\2\n", (struct traces_setup){.layout = "lines"});
    assert_int_equal(traces.list[0]->counts[0], 2);
    traces_done(&traces);
    buffer_done(&text);
}

static void words_of_options(void **state)
{
    static const char *const wrong[] = {"", "time", "key,", "key,kex", "key=a,time", "time,-"};
    struct buffer why = {0};

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(layout_columns_valid(wrong[i], &why));
    buffer_reset(&why, 0);
    assert_true(layout_columns_valid("time-us,key,-,key,count", &why));
    assert_true(layout_columns_valid("key=a,key=b", &why));
    assert_true(layout_name_valid("lines", &why) && layout_name_valid("wikibench", &why));
    assert_int_equal(why.size, 0);
    assert_false(layout_name_valid("twiter", &why));
    buffer_add_u8(&why, 0);
    assert_string_equal((const char *)why.data,
                        "give lines, twitter, meta, oracleGeneral, cloudphysics, wikipedia, "
                        "wikibench or pageviews");
    buffer_done(&why);
}

// ---- what is made of them -----------------------------------------------------------------------

// Each key's requests, and those of each part, in the order of keys.
static void reads_and_writes(void **state)
{
    struct traces traces = traces_of("a,get\na,set\nb,set\nc,get\nc,get\n",
                                     (struct traces_setup){.columns = "key,op"});
    const struct trace *trace = traces.list[0];
    static const uint64_t reads[] = {0, 2, 2};
    static const uint64_t writes[] = {0, 1};

    (void)state;
    assert_int_equal(trace_part(trace, false), TRACE_READS);
    assert_int_equal(trace_part(trace, true), TRACE_WRITES);
    assert_int_equal(trace_part_size(trace, TRACE_READS), 3);
    assert_int_equal(trace_part_size(trace, TRACE_WRITES), 2);
    for (uint64_t i = 0; i < 3; i++)
        assert_int_equal(trace_part_key(trace, TRACE_READS, i), reads[i]);
    for (uint64_t i = 0; i < 2; i++)
        assert_int_equal(trace_part_key(trace, TRACE_WRITES, i), writes[i]);
    traces_done(&traces);
    traces = traces_of("a,get\nb,get\n", (struct traces_setup){.columns = "key,op"});
    assert_int_equal(trace_part(traces.list[0], true), TRACE_ALL); // there is no write
    traces_done(&traces);
}

static void dates_are_seconds(void **state)
{
    static const struct {
        const char *text;
        double seconds;
    } cases[] = {{"1970-01-01 00:00:00,a\n", 0},
                 {"2000-03-01T00:00:00.25Z,a\n", 951868800.25},
                 {"2023-12-31 23:59:59,a\n", 1704067199},
                 {"2023-12-31 18:59 -0500,a\n", 1704067140},
                 {"2016-12-31 23:59:60 UTC,a\n", 1483228800},
                 {"2024-02-29T12:30:00+01:00,a\n", 1709206200}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct traces traces =
            traces_of(cases[i].text, (struct traces_setup){.columns = "time,key"});

        assert_true(traces.list[0]->from == cases[i].seconds);
        traces_done(&traces);
    }
}

// A wrong field in the first line must not make that line a header.
static void fields_are_read_whole(void **state)
{
    static const char *const cases[][3] = {
        {"time,key", "1,a\nx,b\n", "line 2: column 1 should be seconds"},
        {"time,key", "1709632800000,a\n1709632830000,b\n", "line 1: column 1 should be seconds"},
        {"time-ms,key", "1709632800000000,a\n", "(else use time-us)"},
        {"time,key", "2024-13-45,a\n2024-01-01,b\n", "line 1: column 1"},
        {"time,key", "2023-02-29,a\n", "but is 2023-02-29"},
        {"time,key", "2024-03-05 01:00:00 PM,a\n", "line 1: column 1"},
        {"time,key", "2024-03-05 01:00:00 CET,a\n", "line 1: column 1"},
        {"time,key", "2024-03-05T01:00:00Z,a\n2024-03-05T01:00:00,b\n", "line 2: the time has"},
        {"time,key", "45356.25,a\n45356.5,b\n", "time-days"},
        {"time,key", "20240305,a\n20240401,b\n", "write dates as"},
        {"time,key,op", "1,a,flush\n2,a,get\n", "line 1: column 3"},
        {"key,count", "a,5\nb,7\nTotal,12\n", "line 3: this line is the total"},
        {"key,size", "a,1.024\n", "a whole number of bytes"},
        {"key,count", "a,5,000\nb,30\n", "line 1: the line has more than the 2 columns"},
        {"key=url", "at,url\n1,/a,b\n", "line 2: the line has more than the 2 columns"}};
    static const char *const spans[][2] = {{"time-days,key", "45356.25,a\n45356.5,b\n"},
                                           {"time-s,key", "60000,a\n38400,b\n"},
                                           {"time,key,-", "0,a\n21600,b,c,d\n"}};
    struct traces traces;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buffer why = {0};
        int err =
            read_text(cases[i][1], (struct traces_setup){.columns = cases[i][0]}, &traces, &why);

        if (err != ERR_INVALID || !strstr((const char *)why.data, cases[i][2]))
            fail_msg("%s: %s", cases[i][1], (const char *)why.data);
        buffer_done(&why);
    }
    for (size_t i = 0; i < sizeof spans / sizeof *spans; i++) {
        traces = traces_of(spans[i][1], (struct traces_setup){.columns = spans[i][0]});
        assert_true(traces.list[0]->until - traces.list[0]->from == 21600);
        traces_done(&traces);
    }
}

// An hour without requests is left out; what is a little late counts for the hour that is on.
static void stretches_of_time(void **state)
{
    static const double from[] = {100, 3700, 10900};
    static const uint64_t lines[] = {2, 3, 1};
    const char *text = "100,a\n3699.9,b\n3700,a\n3650,c\n5000,c\n12000,a\n";
    struct traces traces =
        traces_of(text, (struct traces_setup){.columns = "time,key", .every_s = 3600});

    (void)state;
    assert_int_equal(traces.count, 3);
    for (unsigned i = 0; i < 3; i++)
        assert_true(traces.list[i]->from == from[i] && traces.list[i]->lines == lines[i]);
    traces_done(&traces);
    refused("9000,a\n5300,b\n", (struct traces_setup){.columns = "time,key", .every_s = 3600},
            "line 2: the timestamp is earlier than preceding lines by more than --every: sort the "
            "file by time");
}

// Keys that a node would refuse are counted, and lines for no request are not.
static void lines_passed_over(void **state)
{
    struct buffer text = {0};
    struct traces traces;

    (void)state;
    buffer_add_format(&text, "a,2\n,1\nb,0\n%02049d,1\n", 7);
    buffer_add_u8(&text, 0);
    traces = traces_of((const char *)text.data, (struct traces_setup){.columns = "key,count"});
    assert_true(traces.passed_over == 2 && traces.list[0]->keys == 1);
    assert_int_equal(traces.list[0]->lines, 2);
    traces_done(&traces);
    buffer_done(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(binary_layout),
        cmocka_unit_test(published_layouts),
        cmocka_unit_test(columns_by_place_and_name),
        cmocka_unit_test(names_ignore_case_and_blanks),
        cmocka_unit_test(whole_lines),
        cmocka_unit_test(layouts_refused),
        cmocka_unit_test(a_preamble_does_not_hide_a_table),
        cmocka_unit_test(only_text_is_taken_for_keys),
        cmocka_unit_test(words_of_options),
        cmocka_unit_test(reads_and_writes),
        cmocka_unit_test(dates_are_seconds),
        cmocka_unit_test(fields_are_read_whole),
        cmocka_unit_test(stretches_of_time),
        cmocka_unit_test(lines_passed_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
