// SPDX-License-Identifier: Apache-2.0
// The library where the way to a node fails: nobody listens, nobody answers, something else does,
// the connection ends or dies without a word.
#include "base/err.h"
#include "client/lib/machine/client.h"
#include "client/lib/machine/link.h"
#include "client/lib/machine/operation.h"
#include "client/quorate.h"
#include "client/quorate_changes.h"
#include "tests/lib/asker_clock.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

// A read that must succeed has half of this left for its second node, even on a busy machine.
enum { PATIENT_MS = 6000 };

static void time_runs_out(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_never);
    asker_put(&asker, "k", 20);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_TIMEOUT);
    assert_true(asker.unknown);
    assert_int_equal(asker.fakes[0].requests, 1);
    assert_non_null(strstr(asker.message, asker.fakes[0].address));
    asker_close(&asker);
}

// The answer came while the application was busy with other things, and counts.
static void an_answer_before_a_late_look(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 1);
    asker_put(&asker, "k", 10);
    while (asker.fakes[0].requests < 2)
        (void)uv_run(&asker.loop, UV_RUN_ONCE);
    if (asker.done == 1)
        asker_sleep(&asker, 150);
    asker_wait(&asker, 2);
    assert_int_equal(asker.err, 0);
    asker_close(&asker);
}

static void nonsense_is_told(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_nonsense);
    asker_get(&asker, "k");
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_PROTOCOL);
    asker_close(&asker);
}

// An endpoint that is something else does not keep the others from being asked; but what it did
// with a write, nobody knows.
static void nonsense_is_passed_by(void **state)
{
    struct asker asker;
    char both[80];

    (void)state;
    asker_open(&asker, answer_nonsense);
    fake_open(&asker.fakes[1], &asker.loop, answer_well);
    (void)snprintf(both, sizeof both, "%s,%s", asker.fakes[0].address, asker.fakes[1].address);
    for (uint32_t i = 0; i < 20; i++) {
        asker_reopen(&asker, both, NULL);
        asker_get(&asker, "k");
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
    }
    asker_reopen(&asker, asker.fakes[0].address, NULL);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 21);
    assert_int_equal(asker.err, QUORATE_PROTOCOL);
    assert_true(asker.unknown);
    assert_int_equal(asker.attempts, 1);
    asker_close(&asker);
}

// One of many endpoints is there; whether it is asked must not be left to luck.
static void all_endpoints_are_asked(void **state)
{
    struct asker asker;
    char all[256];

    (void)state;
    asker_open(&asker, answer_well);
    (void)snprintf(all, sizeof all,
                   "127.0.0.1:1 127.0.0.2:1 127.0.0.3:1 127.0.0.4:1 127.0.0.5:1 127.0.0.6:1 "
                   "127.0.0.7:1 127.0.0.8:1 127.0.0.9:1 %s",
                   asker.fakes[0].address);
    for (uint32_t i = 0; i < 20; i++) {
        asker_reopen(&asker, all, NULL);
        asker_put(&asker, "k", 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
    }
    asker_close(&asker);
}

static void nobody_listens(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    fake_close(&asker.fakes[0]);
    (void)uv_run(&asker.loop, UV_RUN_NOWAIT);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_CONNECT);
    assert_false(asker.unknown);
    asker_close(&asker);
}

// The second endpoint answers what the first cannot: nothing is lost, and nothing said twice.
static void another_is_asked(void **state)
{
    struct quorate_client_options options = {0};
    struct asker asker;
    char both[80];

    (void)state;
    asker_open(&asker, answer_well);
    fake_open(&asker.fakes[1], &asker.loop, answer_well);
    (void)snprintf(both, sizeof both, "%s, %s", asker.fakes[0].address, asker.fakes[1].address);
    fake_close(&asker.fakes[0]);
    (void)uv_run(&asker.loop, UV_RUN_NOWAIT);
    asker_reopen(&asker, both, &options);
    for (uint32_t i = 0; i < 50; i++) {
        asker_put(&asker, "k", 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
    }
    asker_close(&asker);
}

// A node that says nothing keeps a read for half of its time, then another one is asked.
static void silence_is_not_waited_for(void **state)
{
    struct quorate_get_options options = {.timeout_ms = PATIENT_MS};
    struct asker asker;
    char both[80];
    uint32_t most = 0;

    (void)state;
    asker_open(&asker, answer_never);
    fake_open(&asker.fakes[1], &asker.loop, answer_well);
    (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
    asker_reopen(&asker, both, NULL);
    for (uint32_t i = 0; i < 20; i++) {
        quorate_get_start(asker.client, quorate_key("b", "k"), &options,
                          quorate_done(asker_done, &asker));
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
        most = asker.attempts > most ? asker.attempts : most;
    }
    assert_int_equal(most, 2);
    asker_close(&asker);
}

static uint32_t gets_received;

// It ignores pings too, so it looks silent until the read returns to it.
static void answer_second_get(struct guest *guest, const struct wire_request *request)
{
    gets_received += request->request.method == METHOD_GET;
    if (gets_received > 1)
        answer_well(guest, request);
}

// Reads through two endpoints, of which one is slow and the other refuses connections. The client
// picks its first endpoint at random, so the roles are assigned after it has chosen.
static int read_slow_and_closed(bool is_slow_first)
{
    struct quorate_get_options options = {.timeout_ms = 1000};
    struct asker asker;
    char both[80];
    int first, err;

    gets_received = 0;
    asker_open(&asker, answer_second_get);
    fake_open(&asker.fakes[1], &asker.loop, answer_second_get);
    (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
    asker_reopen(&asker, both, NULL);
    quorate_get_start(asker.client, quorate_key("b", "k"), &options,
                      quorate_done(asker_done, &asker));
    first = strcmp(TAILQ_FIRST(&asker.client->operations)->address, asker.fakes[0].address) != 0;
    fake_close(&asker.fakes[is_slow_first ? 1 - first : first]);
    asker_wait(&asker, 1);
    err = asker.err;
    asker_close(&asker);
    return err;
}

// A read that was taken from a node for being slow comes back when the other one is not there.
static void slowness_is_better_than_nobody(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) // the retry can go to either endpoint first
        assert_int_equal(read_slow_and_closed(true), 0);
    // If the other endpoint has already failed, the read stays at the slow node.
    assert_int_equal(read_slow_and_closed(false), QUORATE_TIMEOUT);
}

static void answer_nothing(struct guest *guest, const struct wire_request *request)
{
    (void)guest;
    (void)request;
}

// However many reads a node has when it hangs: half of their time is enough for it.
static void many_reads_are_not_lost_in_silence(void **state)
{
    struct quorate_get_options options = {.timeout_ms = PATIENT_MS};
    struct asker asker;
    char both[80];

    (void)state;
    asker_open(&asker, answer_nothing);
    fake_open(&asker.fakes[1], &asker.loop, answer_well);
    (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
    asker_reopen(&asker, both, NULL);
    for (uint32_t i = 0; i < 200; i++)
        quorate_get_start(asker.client, quorate_key("b", "k"), &options,
                          quorate_done(asker_done, &asker));
    asker_wait(&asker, 200);
    assert_int_equal(asker.failed, 0);
    assert_true(asker.fakes[0].requests > 50);
    asker_close(&asker);
}

// A connection whose other end has gone without a word is not asked for ever.
static void a_dead_line_is_left(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_later_guests);
    for (uint32_t i = 0; i < 3; i++)
        asker_put(&asker, "k", 20);
    asker_wait(&asker, 3);
    assert_int_equal(asker.err, QUORATE_TIMEOUT);
    assert_true(asker.unknown);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 4);
    assert_int_equal(asker.err, 0);
    while (asker.fakes[0].guest_count > 1)
        (void)uv_run(&asker.loop, UV_RUN_ONCE);
    assert_int_equal(asker.fakes[0].guests_come, 2);
    asker_close(&asker);
}

// A connection that the node closed while nothing was asked costs nothing.
static void closed_meanwhile(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    for (uint32_t i = 0; i < 20; i++) {
        asker_put(&asker, "k", 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
        while (asker.fakes[0].guest_count > 0)
            guest_close(asker.fakes[0].guests[0]);
        (void)uv_run(&asker.loop, UV_RUN_NOWAIT);
        (void)uv_run(&asker.loop, UV_RUN_NOWAIT);
    }
    asker_close(&asker);
}

// Nodes whose disks are full refuse; a third one takes every write, however many there are: no
// budget is spent on it, and nobody is asked twice.
static void a_full_disk_is_passed_by(void **state)
{
    struct asker asker;
    char all[120];

    (void)state;
    asker_open(&asker, answer_full);
    fake_open(&asker.fakes[1], &asker.loop, answer_full);
    fake_open(&asker.fakes[2], &asker.loop, answer_well);
    (void)snprintf(all, sizeof all, "%s %s %s", asker.fakes[0].address, asker.fakes[1].address,
                   asker.fakes[2].address);
    asker_reopen(&asker, all, NULL);
    for (uint32_t i = 0; i < 100; i++) {
        asker_put(&asker, "k", 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
        assert_true(asker.attempts <= 3);
    }
    asker.fakes[2].answer = answer_full;
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 101);
    assert_int_equal(asker.err, QUORATE_DISK_FULL);
    assert_int_equal(asker.attempts, 3);
    assert_false(asker.unknown);
    asker_close(&asker);
}

static void answer_stopping(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = request->request.method, .err = ERR_SHUTDOWN};

    guest_reply(guest, request->id, &reply);
}

// It may close its connections at any time: after its first word nothing more is sent to it.
static void a_node_that_stops_is_left_alone(void **state)
{
    uint32_t before;
    struct quorate_client_options options = {.no_routing = true}; // puts and nothing else
    struct asker asker;
    char both[80];

    (void)state;
    asker_open(&asker, answer_stopping);
    fake_open(&asker.fakes[1], &asker.loop, answer_well);
    (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
    asker_reopen(&asker, both, &options);
    do {
        asker_put(&asker, "k", 0);
        asker_wait(&asker, asker.done + 1);
    } while (asker.attempts == 1);
    before = asker.fakes[0].requests;
    for (int i = 0; i < 20; i++) // at once: a quarter of a second later it may be asked again
        asker_put(&asker, "k", 0);
    asker_wait(&asker, asker.done + 20);
    assert_int_equal(asker.fakes[0].requests, before);
    assert_int_equal(asker.failed, 0);
    asker_close(&asker);
}

// However many requests a node has when it stops or dies: none fails that can be asked of another.
static void a_node_that_goes_is_passed_by(void **state)
{
    struct asker asker;
    char both[80];

    (void)state;
    for (int dies = 0; dies < 2; dies++) {
        asker_open(&asker, dies ? answer_hanging_up : answer_stopping);
        fake_open(&asker.fakes[1], &asker.loop, answer_well);
        (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
        asker_reopen(&asker, both, &(struct quorate_client_options){.timeout_ms = 30000});
        for (uint32_t i = 0; i < 1000; i++) {
            if (dies)
                asker_get(&asker, "k");
            else
                asker_put(&asker, "k", 0);
        }
        asker_wait(&asker, 1000);
        assert_int_equal(asker.failed, 0);
        assert_true(asker.fakes[0].requests > 0);
        asker_close(&asker);
    }
}

// All requests that fail with it tell of one failure: it is asked again soon after it is back.
static void a_node_that_is_back_is_found_soon(void **state)
{
    struct asker asker;
    char both[80];

    (void)state;
    asker_open(&asker, answer_hanging_up);
    fake_open(&asker.fakes[1], &asker.loop, answer_well);
    (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
    asker_reopen(&asker, both, NULL);
    for (uint32_t i = 0; i < 200; i++)
        asker_get(&asker, "k");
    asker_wait(&asker, 200);
    asker.fakes[0].answer = answer_well;
    for (struct site *site = TAILQ_FIRST(&asker.client->sites); site;
         site = TAILQ_NEXT(site, entry))
        assert_true(site->avoid_until_ms < client_now_ms(asker.client) + SITE_AVOID_MS_MAX / 2);
    do {
        asker_get(&asker, "k");
        asker_wait(&asker, asker.done + 1);
    } while (strcmp(asker.address, asker.fakes[0].address) != 0);
    asker_close(&asker);
}

// ---- the first word -----------------------------------------------------------------------------

static void greet_full(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = METHOD_PING,
                          .err = ERR_OVERLOADED,
                          .text = slice_of_text("as many connections as it takes")};

    guest_reply(guest, request->id, &reply);
    guest_close(guest);
}

static void asker_open_two(struct asker *asker, answer_fn *greet)
{
    char both[80];

    asker_open(asker, answer_well);
    asker->fakes[0].greet = greet;
    fake_open(&asker->fakes[1], &asker->loop, answer_well);
    (void)snprintf(both, sizeof both, "%s %s", asker->fakes[0].address, asker->fakes[1].address);
    asker_reopen(asker, both, NULL);
}

// Whatever is wrong with a node, one that works takes the write: nothing is lost, no budget spent.
static void a_node_that_works_is_found(void **state)
{
    static answer_fn *const greets[] = {greet_full, answer_nothing, answer_nonsense,
                                        answer_hanging_up};
    struct asker asker;
    char both[80];

    (void)state;
    for (int kind = 0; kind < 4; kind++) {
        uint32_t most = 0;

        asker_open_two(&asker, greets[kind]);
        (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
        for (uint32_t i = 0; i < 16; i++) {
            asker_reopen(&asker, both, NULL);
            asker_put(&asker, "k", 800);
            asker_wait(&asker, i + 1);
            assert_int_equal(asker.err, 0);
            assert_string_equal(asker.address, asker.fakes[1].address);
            most = asker.attempts > most ? asker.attempts : most;
        }
        assert_int_equal(most, 2);
        assert_int_equal(asker.fakes[0].requests, 0);
        asker_close(&asker);
    }
}

// Where no other node is, it may soon have room: that is asked again. Nothing has been written.
static void a_full_node_says_so(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    asker.fakes[0].greet = greet_full;
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_OVERLOADED);
    assert_false(asker.unknown);
    assert_true(asker.attempts > 2);
    assert_string_equal(asker.message, "put k: as many connections as it takes");
    asker.fakes[0].greet = fake_greet;
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 2);
    assert_int_equal(asker.err, 0);
    asker_close(&asker);
}

static void what_was_held_has_no_effect(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    asker.fakes[0].greet = answer_nothing;
    asker_put(&asker, "k", 20);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_TIMEOUT);
    assert_false(asker.unknown);
    assert_int_equal(asker.fakes[0].requests, 0);
    asker_close(&asker);
}

static struct guest *slow_guest;
static uv_timer_t slow_timer;

static void greet_now(uv_timer_t *timer)
{
    struct wire_request ping = {0};

    fake_greet(slow_guest, &ping);
    uv_close((uv_handle_t *)timer, NULL);
}

static void greet_slowly(struct guest *guest, const struct wire_request *request)
{
    (void)request;
    slow_guest = guest;
    assert_int_equal(uv_timer_init(guest->fake->loop, &slow_timer), 0);
    assert_int_equal(uv_timer_start(&slow_timer, greet_now, 300, 0), 0);
}

// A node far away is left for others, and found again when they are no better.
static void a_slow_node_is_come_back_to(void **state)
{
    struct asker asker;

    (void)state;
    for (int i = 0; i < 8; i++) { // either may be asked first
        asker_open_two(&asker, greet_slowly);
        if (i % 2)
            fake_close(&asker.fakes[1]);
        else
            asker.fakes[1].greet = answer_nothing;
        asker_put(&asker, "k", 1500);
        asker_wait(&asker, 1);
        assert_int_equal(asker.err, 0);
        assert_string_equal(asker.address, asker.fakes[0].address);
        assert_int_equal(asker.fakes[0].requests, 1);
        asker_close(&asker);
    }
}

static struct buffer feed_requests; // the cursor or handle of each, in brackets

// It has the handle h1, has dropped h2, and answers h3 with a patch that exceeds its base.
static void answer_feed(struct guest *guest, const struct wire_request *request)
{
    struct slice sent = request->request.feed.cursor;
    struct reply reply = {.method = METHOD_CHANGES, .after = slice_of_text("abc")};
    struct buffer patch = {0};

    if (request->request.method != METHOD_CHANGES) {
        answer_well(guest, request);
        return;
    }
    buffer_add_u8(&feed_requests, '[');
    buffer_add_slice(&feed_requests, sent);
    buffer_add_u8(&feed_requests, ']');
    reply.feed.handle = slice_of_text(slice_is(sent, "old") ? "h3" : "h1");
    reply.err = slice_is(sent, "h2") ? ERR_NOT_FOUND : 0;
    if (slice_is(sent, "h1") || slice_is(sent, "h3")) {
        buffer_add_u32(&patch, 1);
        buffer_add_u32(&patch, slice_is(sent, "h1") ? 2 : 3);
        buffer_add_u32(&patch, 1);
        buffer_add_u8(&patch, 'd');
        reply.after = buffer_slice(&patch);
        reply.feed.handle = slice_of_text("h2");
    }
    guest_reply(guest, request->id, &reply);
    buffer_done(&patch);
}

static void page_done(void *data, const struct quorate_result *result)
{
    struct asker *asker = data;

    asker_done(asker, result);
    if (!result->err)
        (void)snprintf(asker->value, sizeof asker->value, "%.*s", (int)result->changes->cursor.size,
                       (const char *)result->changes->cursor.data);
}

// Continues a feed at `cursor`. The node must receive `sent`, and the application `next`.
static void page_check(struct asker *asker, const char *cursor, const char *sent, const char *next)
{
    struct quorate_changes_options options = {.cursor = quorate_text(cursor)};

    quorate_changes_start(asker->client, &options, quorate_done(page_done, asker));
    asker_wait(asker, asker->done + 1);
    buffer_add_u8(&feed_requests, 0);
    assert_string_equal((const char *)feed_requests.data, sent);
    assert_string_equal(asker->value, next);
    buffer_done(&feed_requests);
}

static void a_feed_handle_stands_only_for_the_last_cursor(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_feed);
    page_check(&asker, "", "[]", "abc");
    page_check(&asker, "abc", "[h1]", "bcd");
    page_check(&asker, "bcd", "[h2][bcd]", "abc");
    assert_int_equal(asker.attempts, 1);
    page_check(&asker, "old", "[old]", "abc"); // the application goes back
    page_check(&asker, "abc", "[h3][abc]", "abc");
    asker_close(&asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(time_runs_out),
        cmocka_unit_test(an_answer_before_a_late_look),
        cmocka_unit_test(nonsense_is_told),
        cmocka_unit_test(nonsense_is_passed_by),
        cmocka_unit_test(all_endpoints_are_asked),
        cmocka_unit_test(nobody_listens),
        cmocka_unit_test(another_is_asked),
        cmocka_unit_test(slowness_is_better_than_nobody),
        cmocka_unit_test(silence_is_not_waited_for),
        cmocka_unit_test(many_reads_are_not_lost_in_silence),
        cmocka_unit_test(a_dead_line_is_left),
        cmocka_unit_test(closed_meanwhile),
        cmocka_unit_test(a_full_disk_is_passed_by),
        cmocka_unit_test(a_node_that_stops_is_left_alone),
        cmocka_unit_test(a_node_that_goes_is_passed_by),
        cmocka_unit_test(a_node_that_is_back_is_found_soon),
        cmocka_unit_test(a_node_that_works_is_found),
        cmocka_unit_test(a_full_node_says_so),
        cmocka_unit_test(what_was_held_has_no_effect),
        cmocka_unit_test(a_slow_node_is_come_back_to),
        cmocka_unit_test(a_feed_handle_stands_only_for_the_last_cursor),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    (void)alarm(300); // nothing here may hang
    return cmocka_run_group_tests(tests, NULL, NULL);
}
