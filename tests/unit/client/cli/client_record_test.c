// SPDX-License-Identifier: Apache-2.0
// Records of load and dump: what is written reads back the same, what is wrong is told.
#include "base/err.h"
#include "base/rng.h"
#include "client/cli/cli_record.h"
#include "client/cli/cli_rules.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct slice bytes_slice(struct quorate_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static void assert_bytes(struct quorate_bytes bytes, const char *text, size_t size)
{
    assert_int_equal(bytes.size, size);
    assert_memory_equal(bytes.data, text, size);
}

static void json_is_read(void **state)
{
    static const char line[] =
        "{\"key\":\"a\\u00e9\\ud83d\\ude00\\u0000z\",\"value\":\"\\\"\\\\\\n\","
        "\"bucket\":\"b\",\"expires_ms\":5}";
    struct record record = {0};
    char why[160];

    (void)state;
    assert_int_equal(record_read_json(slice_of_text(line), &record, why), 0);
    assert_bytes(record_key(&record).bucket, "b", 1);
    assert_bytes(record_key(&record).key, "a\xc3\xa9\xf0\x9f\x98\x80\0z", 9);
    assert_bytes(record_value(&record, 0), "\"\\\n", 3);
    assert_int_equal(record.values[0].expires_ms, 5);
    record_done(&record);
}

// Digits, order and blanks as they were written.
static void any_json_is_a_value(void **state)
{
    static const char *const values[] = {"{\"b\": 1.10, \"a\":[12345678901234567890, \"}\\\"\"]}",
                                         "[]", "-0.50", "true", "{}"};
    struct record record = {0};
    struct buffer line = {0};
    char why[160];

    (void)state;
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        buffer_reset(&line, SIZE_MAX);
        buffer_add_format(&line, " { \"x\":{\"value\":1}, \"value\" : %s ,\"key\":\"k\"}",
                          values[i]);
        assert_int_equal(record_read_json(buffer_slice(&line), &record, why), 0);
        assert_bytes(record_value(&record, 0), values[i], strlen(values[i]));
        assert_bytes(record_key(&record).key, "k", 1);
    }
    assert_int_equal(record_read_json(slice_of_text("{\"key\":-7,\"value\":\"n\"}"), &record, why),
                     0);
    assert_bytes(record_key(&record).key, "-7", 2);
    record.key_name = "id";
    record.value_name = "name";
    assert_int_equal(
        record_read_json(slice_of_text("{\"id\":7,\"name\":\"n\",\"ttl\":9}"), &record, why), 0);
    assert_bytes(record_key(&record).key, "7", 1);
    assert_bytes(record_value(&record, 0), "n", 1);
    assert_true(record.has_ttl);
    buffer_done(&line);
    record_done(&record);
}

static void json_bytes_are_read(void **state)
{
    static const char line[] = "{\"key\":\"/w==\",\"key_encoding\":\"base64\",\"values\":["
                               "{\"value\":\"AP8=\",\"encoding\":\"base64\"},{\"value\":\"\"}]}";
    struct record record = {0};
    char why[160];

    (void)state;
    assert_int_equal(record_read_json(slice_of_text(line), &record, why), 0);
    assert_int_equal(record_key(&record).bucket.size, 0);
    assert_bytes(record_key(&record).key, "\xff", 1);
    assert_int_equal(record.count, 2);
    assert_bytes(record_value(&record, 0), "\0\xff", 2);
    assert_int_equal(record_value(&record, 1).size, 0);
    record_done(&record);
}

static void bad_json_is_told(void **state)
{
    static const char *const lines[] = {
        "{",
        "[]",
        "5",
        "{}",
        "{\"key\":\"k\"}",
        "{\"key\":\"k\",\"value\":null}",
        "{\"key\":true,\"value\":\"v\"}",
        "{\"key\":\"\",\"value\":\"v\"}",
        "{\"key\":\"k\",\"key\":\"k\",\"value\":\"v\"}",
        "{\"key\":\"k\",\"value\":\"v\"} x",
        "{\"key\":\"k\",\"value\":\"\\ud800\"}",
        "{\"key\":\"k\",\"value\":\"\xff\"}",
        "{\"key\":\"k\",\"value\":\"v\",}",
        "{\"key\":\"k\",\"value\":\"!\",\"encoding\":\"base64\"}",
        "{\"key\":\"k\",\"value\":\"v\",\"encoding\":\"rot13\"}",
        "{\"key\":\"k\",\"values\":[]}",
        "{\"key\":\"k\",\"values\":[5]}",
        "{\"key\":\"k\",\"value\":\"v\",\"values\":[{\"value\":\"v\"}]}",
        "{\"key\":\"k\",\"value\":\"v\",\"expires_ms\":\"soon\"}",
        "{\"bucket\":\"b\",\"key\":\"k\",\"expires_ms\":1,\"rules\":{\"r\":\"few\"}}",
        "{\"bucket\":\"b\",\"key\":\"k\",\"expires_ms\":1,\"rules\":{\"conflict\":\"last\"}}",
    };
    struct record record = {0};

    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        char why[160] = "";

        assert_int_equal(record_read_json(slice_of_text(lines[i]), &record, why), ERR_INVALID);
        assert_true(strlen(why) > 5);
    }
    record_done(&record);
}

static void bad_json_is_located(void **state)
{
    static const char *const cases[][2] = {
        {"{\"key\":\"\xc3\xa4\",}", "column 12: unexpected '}' in the JSON"},
        {"{\"key\":\"a\tb\"}", "column 10: unexpected byte 0x09 in the JSON"},
        {"{\"key\":\"\\u12", "column 13: the JSON is incomplete"},
        {"{\"key\":\"\\ud800\"}", "column 15: half of a surrogate pair"},
        {"{\"v\":{\"a\":1,\"b\":2,\"\\u0061\":3}}",
         "column 29: the object that ends here repeats the member \"a\""},
    };
    struct record record = {0};
    char why[160];

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(record_read_json(slice_of_text(cases[i][0]), &record, why), ERR_INVALID);
        assert_string_equal(why, cases[i][1]);
    }
    record_done(&record);
}

// Versions 0.1 and 0.2 read lines with jansson. A file that they accepted must still be accepted,
// with the same bytes. They also refused two kinds of valid JSON.
static void assert_as_jansson(struct slice value, struct record *record)
{
    struct buffer line = {0};
    json_error_t error;
    json_t *root, *member;
    char why[160];
    int err;

    buffer_add_format(&line, "{\"key\":\"k\",\"value\":%.*s}", (int)value.size,
                      (const char *)value.data);
    err = record_read_json(buffer_slice(&line), record, why);
    root = json_loadb((const char *)line.data, line.size,
                      JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
    member = json_object_get(root, "value");
    if (root)
        assert_int_equal(err, json_is_null(member) ? ERR_INVALID : 0);
    else if (json_error_code(&error) != json_error_numeric_overflow &&
             json_error_code(&error) != json_error_null_byte_in_key)
        assert_int_equal(err, ERR_INVALID);
    if (json_is_string(member))
        assert_bytes(record_value(record, 0), json_string_value(member),
                     json_string_length(member));
    json_decref(root);
    buffer_done(&line);
}

static void json_is_read_as_released(void **state)
{
    static const char *const values[] = {
        "\"a\\u0000\\ud83d\\ude00\\n\\/\xe2\x82\xac\\u00e4\"",
        "{\"a\":[1,-0.5e+3,true,null],\"b\":{\"a\":\"\"},\"\\u0063\":false}", "-10.0E1"};
    static const char bytes[] = "{}[]\",:\\ \t01-+.eEabcdu8\xe2\x80";
    struct record record = {0};
    struct buffer value = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int i = 0; i < 20000; i++) {
        value.size = 0;
        buffer_add_slice(&value, slice_of_text(values[i % 3]));
        for (uint64_t changes = rng_below(&rng, 3); changes > 0; changes--)
            value.data[rng_below(&rng, value.size)] =
                (uint8_t)bytes[rng_below(&rng, sizeof bytes - 1)];
        assert_as_jansson(buffer_slice(&value), &record);
    }
    for (size_t depth = 2047; depth <= 2048; depth++) { // the deepest value, and one beyond
        value.size = 0;
        for (size_t i = 0; i < 2 * depth; i++)
            buffer_add_u8(&value, i < depth ? '[' : ']');
        assert_as_jansson(buffer_slice(&value), &record);
    }
    buffer_done(&value);
    record_done(&record);
}

static void tsv_is_read(void **state)
{
    struct record record = {0};
    char why[160];

    (void)state;
    assert_int_equal(record_read_tsv(slice_of_text("k\\t\tv\\n\\\\w\\tx"), &record, why), 0);
    assert_bytes(record_key(&record).key, "k\t", 2);
    assert_bytes(record_value(&record, 0), "v\n\\w\tx", 6);
    assert_int_equal(record_read_tsv(slice_of_text("k\tv\t\t"), &record, why), 0);
    assert_bytes(record_value(&record, 0), "v", 1);
    assert_int_equal(record_read_tsv(slice_of_text("k\tv\tx"), &record, why), ERR_INVALID);
    assert_int_equal(record_read_tsv(slice_of_text("k\t"), &record, why), 0);
    assert_int_equal(record_value(&record, 0).size, 0);
    assert_int_equal(record_read_tsv(slice_of_text("k"), &record, why), ERR_INVALID);
    assert_int_equal(record_read_tsv(slice_of_text("\tv"), &record, why), ERR_INVALID);
    assert_int_equal(record_read_tsv(slice_of_text("k\ta\\b"), &record, why), ERR_INVALID);
    assert_int_equal(record_read_tsv(slice_of_text("k\ta\\"), &record, why), ERR_INVALID);
    record_done(&record);
}

// ---- there and back -----------------------------------------------------------------------------

static struct quorate_bytes random_bytes(struct rng *rng, uint8_t *out, size_t size_min)
{
    static const uint8_t special[] = {'\t', '\n', '\r', '\\', '"', 0, 0xff, 0xc3, 0xa9, 'x'};
    size_t size = size_min + rng_below(rng, 12);

    for (size_t i = 0; i < size; i++)
        out[i] = rng_below(rng, 4) ? special[rng_below(rng, sizeof special)]
                                   : (uint8_t)rng_below(rng, 256);
    return quorate_bytes(out, size);
}

static void check_line(const struct quorate_item *item, struct slice line, bool is_json)
{
    struct record record = {0};
    char why[160] = "";
    int err;

    assert_int_equal(line.data[line.size - 1], '\n');
    line.size--;
    assert_null(memchr(line.data, '\n', line.size));
    err = is_json ? record_read_json(line, &record, why) : record_read_tsv(line, &record, why);
    assert_int_equal(err, 0);
    assert_true(slice_equal(bytes_slice(record_key(&record).key), bytes_slice(item->key.key)));
    if (is_json)
        assert_true(
            slice_equal(bytes_slice(record_key(&record).bucket), bytes_slice(item->key.bucket)));
    assert_int_equal(record.count, item->value_count);
    for (uint32_t i = 0; i < record.count; i++) {
        assert_true(
            slice_equal(bytes_slice(record_value(&record, i)), bytes_slice(item->values[i].value)));
        if (is_json)
            assert_int_equal(record.values[i].expires_ms, item->values[i].expires_ms);
    }
    record_done(&record);
}

static void all_bytes_come_back(void **state)
{
    struct buffer line = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 11);
    for (int run = 0; run < 20000; run++) {
        uint8_t memory[5][16];
        struct quorate_value values[3] = {0};
        struct quorate_item item = {.values = values};

        item.key.bucket = random_bytes(&rng, memory[0], 1);
        item.key.key = random_bytes(&rng, memory[1], 1);
        item.value_count = 1 + rng_below(&rng, 3);
        for (size_t i = 0; i < item.value_count; i++) {
            values[i].value = random_bytes(&rng, memory[2 + i], 0);
            values[i].expires_ms = rng_below(&rng, 2) ? rng_below(&rng, 1ULL << 44) : 0;
        }
        buffer_reset(&line, SIZE_MAX);
        record_write_json(&item, false, &line);
        check_line(&item, buffer_slice(&line), true);
        buffer_reset(&line, SIZE_MAX);
        assert_int_equal(record_write_tsv(&item, &line), item.value_count > 1 ? ERR_CONFLICT : 0);
        if (item.value_count == 1)
            check_line(&item, buffer_slice(&line), false);
    }
    buffer_done(&line);
}

static void rules_come_back(void **state)
{
    const struct bucket_rules rules = {.quota = {7, UINT64_C(1) << 53},
                                       .properties = {.lww = true,
                                                      .r = QUORATE_LEVEL_ONE,
                                                      .w = 3,
                                                      .pr = QUORATE_LEVEL_NONE,
                                                      .ttl_ms = 5,
                                                      .strict = true}};
    struct record record = {0};
    struct buffer line = {0};
    char why[160];

    (void)state;
    rules_write(&line, quorate_text("b"), &rules);
    line.size--;
    assert_int_equal(record_read_json(buffer_slice(&line), &record, why), 0);
    assert_true(record.has_rules && record.count == 0);
    assert_bytes(record_key(&record).bucket, "b", 1);
    assert_true(record.rules.properties.lww && record.rules.properties.strict);
    assert_int_equal(record.rules.properties.r, QUORATE_LEVEL_ONE);
    assert_int_equal(record.rules.properties.w, 3);
    assert_int_equal(record.rules.properties.pr, QUORATE_LEVEL_NONE);
    assert_int_equal(record.rules.properties.pw, QUORATE_LEVEL_DEFAULT);
    assert_int_equal(record.rules.properties.ttl_ms, 5);
    assert_memory_equal(&record.rules.quota, &rules.quota, sizeof rules.quota);
    assert_int_equal(
        record_read_json(slice_of_text("{\"key\":\"k\",\"value\":\"v\"}"), &record, why), 0);
    assert_false(record.has_rules);
    record_done(&record);
    buffer_done(&line);
}

static void rules_that_somebody_has_set_are_known(void **state)
{
    const struct quorate_bytes bucket = quorate_text("b"), defaults = quorate_text("$default");
    const struct quorate_bucket first = {0}, lww = {.lww = true};
    struct quorate_result shown = {.bucket = &lww, .source = "cluster"};

    (void)state;
    assert_false(rules_are_set(bucket, &shown));
    assert_true(rules_are_set(defaults, &shown));
    shown.bucket = &first;
    assert_false(rules_are_set(bucket, &shown));
    shown.source = "bucket";
    assert_true(rules_are_set(bucket, &shown));
    shown.source = "cluster";
    assert_false(rules_are_set(defaults, &shown));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_is_read),
        cmocka_unit_test(json_bytes_are_read),
        cmocka_unit_test(bad_json_is_told),
        cmocka_unit_test(bad_json_is_located),
        cmocka_unit_test(json_is_read_as_released),
        cmocka_unit_test(tsv_is_read),
        cmocka_unit_test(all_bytes_come_back),
        cmocka_unit_test(rules_come_back),
        cmocka_unit_test(rules_that_somebody_has_set_are_known),
        cmocka_unit_test(any_json_is_a_value),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
