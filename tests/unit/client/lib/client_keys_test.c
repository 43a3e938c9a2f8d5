// SPDX-License-Identifier: Apache-2.0
// quorate_keys against three made-up nodes, which run in a thread and own every key.
#include "base/err.h"
#include "client/quorate.h"
#include "client/quorate_keys.h"
#include "tests/lib/fake_node.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

enum { NODES = 3, KEYS_MAX = 26 };
// A listing that too few nodes can answer takes its whole timeout. Others run on a stopped clock.
enum { TIMELESS = 0, HOPELESS_MS = 2000 };

// What a node tells: letters, each followed by the number of the write that it comes from.
struct told {
    const char *words;
    bool ordered;
    uint32_t page; // keys in an answer; 0: as many as asked for
    int err;
    uint64_t epoch; // 0: that of the topology
    uint32_t lacking;
};

static struct {
    uv_thread_t thread;
    uv_loop_t loop;
    uv_async_t stop;
    uv_sem_t ready;
    struct fake fakes[NODES];
    struct member members[NODES];
    struct told told[NODES];
    const char *alive; // keys that a get finds
    uint32_t gets;
} stage;

static uint16_t owners[NODES] = {0, 1, 2};

static void topology_answer(struct guest *guest, uint32_t id)
{
    struct topology topology = {.epoch = 1,
                                .cluster = 0xc1,
                                .seed = 7,
                                .shards = 1,
                                .replicas = NODES,
                                .members = stage.members,
                                .member_count = NODES,
                                .owners = owners};
    struct member_view views[NODES] = {{.state = MEMBER_ALIVE}};
    struct reply reply = {.method = METHOD_TOPOLOGY,
                          .cluster.topology = &topology,
                          .cluster.members = views,
                          .cluster.member_count = NODES};

    for (int i = 0; i < NODES; i++)
        views[i] = (struct member_view){.member = stage.members[i], .state = MEMBER_ALIVE};
    guest_reply(guest, id, &reply);
}

static void keys_answer(struct guest *guest, const struct wire_request *request)
{
    const struct told *told = &stage.told[guest->fake - stage.fakes];
    uint32_t items = told->page ? told->page : request->request.list.items_max;
    struct held_key held[KEYS_MAX];
    struct dot dots[KEYS_MAX];
    uint8_t after[TREE_KEY_SIZE] = {0};
    uint32_t lacking = 0;
    struct reply reply = {.method = METHOD_KEYS,
                          .err = told->err,
                          .text = slice_of_text("no method keys"),
                          .keys.items = held,
                          .keys.ordered = told->ordered,
                          .keys.epoch = told->epoch ? told->epoch : 1,
                          .keys.lacking = &lacking,
                          .keys.lacking_count = told->lacking,
                          .after = slice_of(after, sizeof after)};
    const char *word = told->words;

    if (request->request.list.after.size)
        word += request->request.list.after.data[0];
    for (; *word && reply.keys.count < items; word += 2) {
        if (slice_compare(slice_of(word, 1), request->request.list.behind) <= 0)
            continue;
        dots[reply.keys.count] = (struct dot){1, (uint64_t)(word[1] - '0')};
        held[reply.keys.count] = (struct held_key){
            .key = slice_of(word, 1), .dots = &dots[reply.keys.count], .dot_count = 1};
        reply.keys.count++;
    }
    reply.more = *word != 0;
    after[0] = (uint8_t)(word - told->words);
    guest_reply(guest, request->id, &reply);
}

static void answer(struct guest *guest, const struct wire_request *request)
{
    struct version version = {.dot = {1, 1}};
    struct reply reply = {.method = request->request.method, .kv.versions = &version};

    if (request->request.method == METHOD_TOPOLOGY) {
        topology_answer(guest, request->id);
    } else if (request->request.method == METHOD_KEYS) {
        keys_answer(guest, request);
    } else if (request->request.method == METHOD_PING) { // the client checks on a slow node
        fake_greet(guest, request);
    } else {
        stage.gets += request->request.method == METHOD_GET;
        reply.kv.found = request->request.key.size == 1 &&
                         strchr(stage.alive, request->request.key.data[0]) != NULL;
        reply.kv.version_count = reply.kv.found;
        guest_reply(guest, request->id, &reply);
    }
}

static void stage_stop(uv_async_t *async)
{
    for (int i = 0; i < NODES; i++)
        fake_close(&stage.fakes[i]);
    uv_close((uv_handle_t *)async, NULL);
}

static void run(void *data)
{
    (void)data;
    assert_int_equal(uv_loop_init(&stage.loop), 0);
    assert_int_equal(uv_async_init(&stage.loop, &stage.stop, stage_stop), 0);
    for (int i = 0; i < NODES; i++) {
        struct member *member = &stage.members[i];

        fake_open(&stage.fakes[i], &stage.loop, answer);
        stage.fakes[i].cluster = 0xc1;
        stage.fakes[i].id = (uint64_t)i + 1;
        *member = (struct member){.id = (uint64_t)i + 1, .weight = 100};
        snprintf(member->name, sizeof member->name, "n%d", i + 1);
        memcpy(member->client_address, stage.fakes[i].address, sizeof stage.fakes[i].address);
    }
    uv_sem_post(&stage.ready);
    (void)uv_run(&stage.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&stage.loop), 0);
}

static int nodes_begin(void **state)
{
    (void)state;
    return uv_sem_init(&stage.ready, 0) || uv_thread_create(&stage.thread, run, NULL) ||
           (uv_sem_wait(&stage.ready), 0);
}

static int nodes_end(void **state)
{
    (void)state;
    (void)uv_async_send(&stage.stop);
    uv_sem_destroy(&stage.ready);
    return uv_thread_join(&stage.thread);
}

static bool is_timeless;

// Takes the place of libuv's function, which is the library's clock. A listing leaves out a node
// that is 100 ms late, so a pause of the nodes' thread would otherwise change its result.
uint64_t uv_hrtime(void)
{
    struct timespec now = {.tv_sec = 3600};

    if (!is_timeless)
        (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

// All pages, "|" between two of them; returns the last error.
static int list(struct quorate_keys_options options, uint32_t timeout_ms, char *out, char *message)
{
    struct quorate_client_options client_options = {.timeout_ms = timeout_ms};
    struct quorate_client *client;
    char after[8] = "";
    bool more = true;
    int err = 0;

    stage.gets = 0;
    is_timeless = timeout_ms == TIMELESS;
    assert_int_equal(quorate_open(stage.fakes[0].address, &client_options, &client), 0);
    for (*out = 0; more && !err;) {
        struct quorate_result *page;

        err = quorate_keys(client, quorate_text("b"), &options, &page);
        snprintf(message, 300, "%s", page->message);
        if (!err) {
            const struct quorate_listing *listing = page->listing;

            for (size_t i = 0; i < listing->key_count; i++)
                strncat(out, listing->keys[i].key.data, 1);
            more = listing->more;
            snprintf(after, sizeof after, "%.*s", (int)listing->after.size,
                     listing->after.size ? (const char *)listing->after.data : "");
        }
        if (more && !err)
            strcat(out, "|");
        options.after = quorate_text(after);
        quorate_result_free(page);
    }
    quorate_close(client);
    return err;
}

static void expect(uint32_t items, const char *wanted)
{
    struct quorate_keys_options options = {.items_max = items};
    char message[300];
    char found[200];

    assert_int_equal(list(options, TIMELESS, found, message), 0);
    assert_string_equal(found, wanted);
}

static void all_tell(const char *words, bool ordered)
{
    for (int i = 0; i < NODES; i++)
        stage.told[i] = (struct told){.words = words, .ordered = ordered};
    stage.alive = "";
}

static void what_all_have_is_not_read(void **state)
{
    (void)state;
    all_tell("d1a2c1b1", false);
    expect(0, "abcd");
    expect(2, "ab|cd");
    expect(3, "abc|d");
    for (int i = 0; i < NODES; i++)
        stage.told[i].page = (uint32_t)i + 1;
    expect(0, "abcd");
    assert_int_equal(stage.gets, 0);
}

static void reads_decide_where_nodes_differ(void **state)
{
    (void)state;
    all_tell("a1b1c1d1e1", false);
    stage.told[1].words = "a1c2d1e1f1";
    stage.alive = "bcf";
    expect(0, "abcdef");
    assert_int_equal(stage.gets, 3);
    stage.alive = "c";
    expect(0, "acde");
    expect(2, "a|cd|e");
}

// A page ends where one node's answer did.
static void pages_in_order(void **state)
{
    (void)state;
    all_tell("a1b1c1d1e1", true);
    stage.told[1].page = 2;
    expect(0, "ab|cd|e");
    stage.told[2].ordered = false;
    expect(0, "ab|cd|e");
    assert_int_equal(stage.gets, 0);
}

static void too_few_is_an_error(void **state)
{
    struct quorate_keys_options options = {0};
    char message[300];
    char found[200];

    (void)state;
    all_tell("a1b1", false);
    stage.told[0].err = ERR_METHOD;
    expect(0, "ab");
    stage.told[1].epoch = 2;
    assert_int_equal(list(options, HOPELESS_MS, found, message), QUORATE_UNAVAILABLE);
    assert_string_equal(found, "");
    assert_non_null(strstr(message, "n1 "));
    assert_non_null(strstr(message, "n2 "));
    assert_null(strstr(message, "n3 "));
    options.r = QUORATE_LEVEL_ONE;
    assert_int_equal(list(options, TIMELESS, found, message), 0);
    assert_string_equal(found, "ab");
    stage.told[2].lacking = 1;
    assert_int_equal(list(options, HOPELESS_MS, found, message), QUORATE_UNAVAILABLE);
    options.r = 4;
    assert_int_equal(list(options, TIMELESS, found, message), QUORATE_INVALID);
}

static void attached_clients_do_not_block(void **state)
{
    struct quorate_client *client;
    uv_loop_t loop;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(quorate_attach(&loop, "127.0.0.1:1", NULL, &client), 0);
    assert_int_equal(quorate_keys(client, quorate_text("b"), NULL, NULL), QUORATE_INVALID);
    quorate_close(client);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_all_have_is_not_read),
        cmocka_unit_test(reads_decide_where_nodes_differ),
        cmocka_unit_test(pages_in_order),
        cmocka_unit_test(too_few_is_an_error),
        cmocka_unit_test(attached_clients_do_not_block),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    (void)alarm(300); // nothing here may hang
    return cmocka_run_group_tests(tests, nodes_begin, nodes_end);
}
