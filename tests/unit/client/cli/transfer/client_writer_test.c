// SPDX-License-Identifier: Apache-2.0
// Records of load on their way into a made-up node with one key: what is read, what is written, and
// with which context.
#include "base/err.h"
#include "client/cli/transfer/cli_writer.h"
#include "tests/lib/asker.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

// What the node has, and what became of it.
static struct {
    char values[2][16]; // "": none
    char token[16];     // of the next get
    char puts[64];      // "token=value " for each
    int lost;           // so many puts are not answered: the connection ends
    bool lost_count;    // but they take effect
    bool shows_late;    // or do so beside the next put
    bool is_permanent;  // the last put overrides the bucket's TTL with "no expiry"
} node;

static void put(const struct request *request)
{
    size_t size = strlen(node.puts);

    node.is_permanent = request->set & PUT_SET_EXPIRES && !request->write.expires_ms;
    (void)snprintf(node.puts + size, sizeof node.puts - size, "%.*s=%.*s ",
                   (int)request->write.token.size, (const char *)request->write.token.data,
                   (int)request->write.value.size, (const char *)request->write.value.data);
}

static void answer(struct guest *guest, const struct wire_request *request)
{
    struct version versions[2] = {0};
    struct reply reply = {.method = request->request.method, .kv.acks = 2, .kv.w = 2};

    if (reply.method != METHOD_GET && reply.method != METHOD_PUT) {
        answer_well(guest, request);
        return;
    }
    if (reply.method == METHOD_PUT) {
        put(&request->request);
        if (node.lost == 0 && node.shows_late)
            (void)strcpy(node.values[0], node.values[0][0] ? "" : "new");
        if (node.lost == 0 || node.lost_count)
            (void)snprintf(node.values[1], sizeof node.values[1], "%.*s",
                           (int)request->request.write.value.size,
                           (const char *)request->request.write.value.data);
        reply.kv.token = slice_of_text("written");
        if (node.lost > 0) {
            node.lost--;
            guest_close(guest);
            return;
        }
    }
    for (uint32_t i = 0; i < 2 && reply.method == METHOD_GET; i++) {
        if (node.values[i][0])
            versions[reply.kv.version_count++] = (struct version){
                .dot = {1, i + 1}, .stamp = 77 << 16, .value = slice_of_text(node.values[i])};
    }
    reply.kv.found = reply.kv.version_count > 0;
    reply.kv.versions = versions;
    if (reply.method == METHOD_GET)
        reply.kv.token = slice_of_text(node.token);
    guest_reply(guest, request->id, &reply);
}

// Others write between the first read and the next.
static void waits(void *data, const struct quorate_result *result)
{
    (void)data;
    (void)result;
    if (!node.shows_late)
        (void)strcpy(node.values[0], "theirs");
    (void)strcpy(node.token, "later");
}

static void failed(void *data, uint64_t line, struct quorate_key key,
                   const struct quorate_result *result)
{
    (void)data;
    (void)key;
    fail_msg("line %u: %s", (unsigned)line, result->message);
}

// Writes the values, all at once, and waits for the end.
static void write_all(struct writer *writer, const char *const *values)
{
    struct asker asker;
    struct record record = {0};

    asker_open(&asker, answer);
    writer->client = asker.client;
    writer->failed = failed;
    writer->waits = waits;
    writer_init(writer, &asker.loop);
    for (int i = 0; values[i]; i++) {
        record_set(&record, slice_of_text("k"), slice_of_text(values[i]));
        writer_add(writer, &record, (uint64_t)i + 1);
    }
    while (writer->count > 0)
        (void)uv_run(&asker.loop, UV_RUN_ONCE);
    writer_settle(writer);
    while (writer->count > 0)
        (void)uv_run(&asker.loop, UV_RUN_ONCE);
    writer_done(writer);
    asker_close(&asker);
    record_done(&record);
}

static int node_begins(void **state)
{
    (void)state;
    (void)memset(&node, 0, sizeof node);
    (void)snprintf(node.token, sizeof node.token, "first");
    return 0;
}

static void what_was_read_is_replaced(void **state)
{
    struct writer writer = {0};

    (void)state;
    (void)strcpy(node.values[0], "old");
    write_all(&writer, (const char *const[]){"new", NULL});
    assert_string_equal(node.puts, "first=new ");
    assert_int_equal(writer.counts.written, 1);
}

static void an_equal_value_is_skipped(void **state)
{
    struct writer writer = {0};

    (void)state;
    (void)strcpy(node.values[0], "same");
    write_all(&writer, (const char *const[]){"same", NULL});
    assert_string_equal(node.puts, "");
    assert_int_equal(writer.counts.skipped, 1);
}

static void equal_siblings_become_one(void **state)
{
    struct writer writer = {0};

    (void)state;
    (void)strcpy(node.values[0], "same");
    (void)strcpy(node.values[1], "same");
    write_all(&writer, (const char *const[]){"same", NULL});
    assert_string_equal(node.puts, "first=same ");
}

static void records_of_a_key_keep_their_order(void **state)
{
    struct writer writer = {0};

    (void)state;
    write_all(&writer, (const char *const[]){"1", "2", "3", NULL});
    assert_string_equal(node.puts, "first=1 written=2 written=3 ");
    assert_int_equal(writer.counts.written, 3);
}

// The node that had the lost put shows it when all is over.
static void a_put_that_comes_to_light_is_taken_away(void **state)
{
    struct writer writer = {0};

    (void)state;
    node.lost = 1;
    node.shows_late = true;
    write_all(&writer, (const char *const[]){"new", NULL});
    assert_string_equal(node.puts, "first=new first=new later=new ");
    assert_int_equal(writer.counts.written, 1);
}

static void merged_duplicates_stay_permanent(void **state)
{
    struct writer writer = {.keeps_expiry = true};

    (void)state;
    node.lost = 1;
    node.shows_late = true;
    write_all(&writer, (const char *const[]){"new", NULL});
    assert_string_equal(node.puts, "first=new first=new later=new ");
    assert_true(node.is_permanent);
}

static void blind_writes_read_nothing(void **state)
{
    struct writer writer = {.blind = true, .put.blind = QUORATE_BLIND_SIBLINGS};

    (void)state;
    (void)strcpy(node.values[0], "same");
    write_all(&writer, (const char *const[]){"same", NULL});
    assert_string_equal(node.puts, "=same ");
}

static void a_repeated_overwrite_replaces_a_concurrent_write(void **state)
{
    for (int has_sibling = 0; has_sibling < 2; has_sibling++) {
        struct writer writer = {.blind = true, .put.blind = QUORATE_BLIND_OVERWRITE};

        (void)node_begins(state);
        if (has_sibling)
            (void)strcpy(node.values[0], "theirs");
        write_all(&writer, (const char *const[]){"1", "2", NULL});
        assert_string_equal(node.puts, has_sibling ? "=1 written=2 =2 " : "=1 written=2 ");
        assert_int_equal(writer.counts.written, 2);
    }
}

// The context of the first read, not of the second: what others wrote between them stays.
static void a_lost_put_is_repeated_with_its_context(void **state)
{
    struct writer writer = {0};

    (void)state;
    (void)strcpy(node.values[0], "old");
    node.lost = 1;
    write_all(&writer, (const char *const[]){"new", NULL});
    assert_string_equal(node.puts, "first=new first=new ");
    assert_string_equal(node.values[0], "theirs");
    assert_int_equal(writer.counts.written, 1);
}

static void a_put_that_took_effect_is_not_repeated(void **state)
{
    struct writer writer = {0};

    (void)state;
    node.lost = 1;
    node.lost_count = true;
    write_all(&writer, (const char *const[]){"new", NULL});
    assert_string_equal(node.puts, "first=new ");
    assert_int_equal(writer.counts.written, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(what_was_read_is_replaced, node_begins),
        cmocka_unit_test_setup(an_equal_value_is_skipped, node_begins),
        cmocka_unit_test_setup(equal_siblings_become_one, node_begins),
        cmocka_unit_test_setup(records_of_a_key_keep_their_order, node_begins),
        cmocka_unit_test_setup(blind_writes_read_nothing, node_begins),
        cmocka_unit_test(a_repeated_overwrite_replaces_a_concurrent_write),
        cmocka_unit_test_setup(a_lost_put_is_repeated_with_its_context, node_begins),
        cmocka_unit_test_setup(a_put_that_comes_to_light_is_taken_away, node_begins),
        cmocka_unit_test_setup(merged_duplicates_stay_permanent, node_begins),
        cmocka_unit_test_setup(a_put_that_took_effect_is_not_repeated, node_begins),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
