// SPDX-License-Identifier: Apache-2.0
// The library against nodes that are made up: they speak the protocol, on the same loop, and
// answer or refuse. Who is asked, how often, and what closing does. client_trouble_test.c has
// the ways that fail.
#include "base/check.h"
#include "base/err.h"
#include "client/lib/api.h"
#include "client/lib/machine/client.h"
#include "node/data/status.h"
#include "tests/lib/asker_clock.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

// ---- asking -------------------------------------------------------------------------------------

static void a_node_answers(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    asker_get(&asker, "hello");
    assert_int_equal(asker.done, 0);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, 0);
    assert_string_equal(asker.value, "hello");
    assert_int_equal(asker.attempts, 1);
    assert_string_equal(asker.address, asker.fakes[0].address);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 2);
    assert_int_equal(asker.acks, 2);
    asker_close(&asker);
}

static void many_are_under_way(void **state)
{
    struct asker asker;
    char key[16];

    (void)state;
    asker_open(&asker, answer_well);
    for (int i = 0; i < 2000; i++) {
        (void)snprintf(key, sizeof key, "k%d", i);
        asker_get(&asker, key);
    }
    assert_int_equal(quorate_in_flight(asker.client), 2000);
    asker_wait(&asker, 2000);
    assert_int_equal(quorate_in_flight(asker.client), 0);
    assert_int_equal(asker.err, 0);
    assert_in_range(asker.fakes[0].guest_count, 1, 2);
    asker_close(&asker);
}

static void refused_puts_are_repeated(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_third);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, 0);
    assert_int_equal(asker.attempts, 3);
    asker_close(&asker);
}

static void repeating_ends(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_refusing);
    for (uint32_t i = 0; i < 100; i++) {
        asker_put(&asker, "k", 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, QUORATE_OVERLOADED);
        assert_false(asker.unknown);
        assert_string_equal(asker.message, "put k: too much to do: retry");
    }
    // 10 to begin with, and a tenth; some requests more are for the topology.
    assert_in_range(asker.fakes[0].requests, 100, 100 + 10 + 10 + 10);
    asker_close(&asker);
}

static void a_put_that_may_have_arrived_is_not_repeated(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_hanging_up);
    asker_put(&asker, "k", 0);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_CLOSED);
    assert_true(asker.unknown);
    assert_int_equal(asker.fakes[0].requests, 1);
    asker_get(&asker, "k");
    asker_wait(&asker, 2);
    assert_int_equal(asker.err, QUORATE_CLOSED);
    assert_false(asker.unknown);
    assert_true(asker.attempts > 1);
    asker_close(&asker);
}

// ---- routing ------------------------------------------------------------------------------------

static void owners_are_asked(void **state)
{
    uint32_t asked[3] = {0};
    struct asker asker;
    char key[16];

    (void)state;
    asker_open_three(&asker);
    for (uint32_t i = 0; i < 300; i++) {
        (void)snprintf(key, sizeof key, "key %u", i);
        asker_put(&asker, key, 0); // not timed, so a stall of this process moves no requests
        asker_wait(&asker, i + 1);
        for (int member = 0; member < 3; member++) {
            if (strcmp(asker.address, asker.fakes[member].address) != 0)
                continue;
            assert_true(asker_owns(&asker, key, member));
            asked[member]++;
        }
    }
    for (int i = 0; i < 3; i++)
        assert_in_range(asked[i], 60, 140);
    asker_close(&asker);
}

static void the_other_owner_is_asked(void **state)
{
    struct asker asker;
    char key[16];

    (void)state;
    asker_open_three(&asker);
    fake_close(&asker.fakes[1]);
    for (uint32_t i = 0; i < 100; i++) {
        (void)snprintf(key, sizeof key, "key %u", i);
        asker_get(&asker, key);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
        assert_string_equal(asker.value, key);
    }
    asker_close(&asker);
}

// When no owner can be reached any other node does: it forwards, or stands in.
static void a_stranger_is_asked_when_all_owners_are_gone(void **state)
{
    uint32_t strange = 0;
    struct asker asker;
    char key[16];

    (void)state;
    asker_open_three(&asker);
    fake_close(&asker.fakes[0]);
    fake_close(&asker.fakes[1]);
    for (uint32_t i = 0; i < 60; i++) {
        (void)snprintf(key, sizeof key, "key %u", i);
        if (i % 2 || i < 20) // a put on a line that breaks may have arrived: reads find that out
            asker_get(&asker, key);
        else
            asker_put(&asker, key, 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
        assert_string_equal(asker.address, asker.fakes[2].address);
        strange += !asker_owns(&asker, key, 2);
    }
    assert_true(strange > 5);
    asker_close(&asker);
}

static uint64_t epoch_told;
static uint32_t topologies_asked;

static void answer_as_passed_on(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = METHOD_GET, .epoch = epoch_told};

    topologies_asked += request->request.method == METHOD_TOPOLOGY;
    if (request->request.method == METHOD_GET)
        guest_reply(guest, request->id, &reply);
    else
        answer_well(guest, request);
}

// Gets, 10 ms apart, until the topology is asked for.
static bool topology_is_asked_within(struct asker *asker, uint32_t gets)
{
    topologies_asked = 0;
    for (uint32_t i = 0; i < gets && !topologies_asked; i++) {
        asker_get(asker, "k");
        asker_wait(asker, asker->done + 1);
        asker_sleep(asker, 10);
    }
    return topologies_asked;
}

static void a_later_epoch_has_the_topology_asked_for(void **state)
{
    struct asker asker;

    (void)state;
    asker_open_three(&asker);
    for (int i = 0; i < 3; i++)
        asker.fakes[i].answer = answer_as_passed_on;
    epoch_told = 1;
    assert_true(topology_is_asked_within(&asker, 70)); // as by every client that goes on asking
    assert_false(topology_is_asked_within(&asker, 70));
    epoch_told = 2;
    assert_true(topology_is_asked_within(&asker, 70));
    asker_close(&asker);
}

// ---- clusters -----------------------------------------------------------------------------------

static uint32_t writes[3]; // by the node's cluster

static void answer_counting(struct guest *guest, const struct wire_request *request)
{
    writes[guest->fake->cluster % 3] += request->request.method == METHOD_PUT;
    answer_well(guest, request);
}

// Which cluster has the writes is left to chance; never do both.
static void endpoints_of_two_clusters(void **state)
{
    struct asker asker;
    char both[80];

    (void)state;
    asker_open(&asker, answer_counting);
    fake_open(&asker.fakes[1], &asker.loop, answer_counting);
    asker.fakes[0].cluster = 1;
    asker.fakes[1].cluster = 2;
    (void)snprintf(both, sizeof both, "%s %s", asker.fakes[0].address, asker.fakes[1].address);
    for (uint32_t i = 0; i < 20; i++) {
        writes[1] = writes[2] = 0;
        asker.done = 0;
        asker_reopen(&asker, both, NULL);
        for (uint32_t k = 0; k < 64; k++)
            asker_put(&asker, "k", 0);
        asker_wait(&asker, 64);
        asker_put(&asker, "k", 0);
        asker_wait(&asker, 65);
        assert_true(writes[1] == 0 || writes[2] == 0);
        assert_int_equal(asker.err, QUORATE_WRONG_CLUSTER);
        assert_false(asker.unknown);
        assert_non_null(strstr(asker.message, "cluster 0000000000000001"));
        assert_non_null(strstr(asker.message, "cluster 0000000000000002"));
    }
    quorate_status_start(asker.client, asker.fakes[1].address, 0, quorate_done(asker_done, &asker));
    asker_wait(&asker, 66);
    assert_int_equal(asker.err, 0); // who names a node gets it
    fake_close(&asker.fakes[1]);
    while (asker.err || asker.done == 66) {
        asker_put(&asker, "k", 0);
        asker_wait(&asker, asker.done + 1);
    }
    asker_close(&asker);
}

// A member's address may have come to a node of another cluster: it is passed by.
static void a_member_address_of_another_cluster(void **state)
{
    struct asker asker;
    char key[16];

    (void)state;
    asker_open_three(&asker);
    for (int i = 0; i < 3; i++)
        asker.fakes[i].cluster = i == 2 ? 8 : 9;
    asker.fakes[2].answer = answer_counting;
    writes[2] = 0;
    for (uint32_t i = 0; i < 60; i++) {
        (void)snprintf(key, sizeof key, "key %u", i);
        asker_put(&asker, key, 0);
        asker_wait(&asker, i + 1);
        assert_int_equal(asker.err, 0);
    }
    assert_true(asker.fakes[2].guests_come > 0);
    assert_int_equal(asker.fakes[2].requests, 0);
    assert_int_equal(writes[2], 0);
    asker_close(&asker);
}

static uint32_t logins;

static void greet_counting_logins(struct guest *guest, const struct wire_request *request)
{
    logins += request->request.method == METHOD_LOGIN;
    fake_greet(guest, request);
}

// Answers for the member that is named, as if relayed; status.requests tells whether one was.
static void answer_relaying(struct guest *guest, const struct wire_request *request)
{
    uint64_t named = request->request.about;
    struct reply reply = {
        .method = METHOD_STATUS,
        .status = &(struct status){.id = named ? named : guest->fake->id, .requests = named != 0}};

    guest_reply(guest, request->id, &reply);
}

// As release 0.2 does.
static void answer_without_relay(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = METHOD_STATUS,
                          .err = ERR_INVALID,
                          .text = slice_of_text("status: no option node")};

    if (request->request.about)
        guest_reply(guest, request->id, &reply);
    else
        answer_relaying(guest, request);
}

static struct quorate_status member_said;

static void member_answered(void *data, const struct quorate_result *result)
{
    member_said = result->err ? (struct quorate_status){0} : *result->status;
    asker_done(data, result);
}

static void member_ask(struct asker *asker, uint64_t member)
{
    (void)ask_start(asker->client, ask_member(METHOD_STATUS, member, 20000),
                    quorate_done(member_answered, asker));
    asker_wait(asker, asker->done + 1);
}

// The node at its address is of the same cluster, but another one.
static void a_member_behind_a_stranger_is_asked_through_an_endpoint(void **state)
{
    struct asker asker;

    (void)state;
    asker_open_three(&asker);
    asker.fakes[0].answer = asker.fakes[2].answer = answer_relaying;
    asker.fakes[2].id = 77;
    asker.fakes[2].greet = greet_counting_logins;
    buffer_add_format(&asker.client->user, "ada");
    member_ask(&asker, 3);
    assert_int_equal(member_said.id, 3);
    assert_int_equal(member_said.requests, 1);
    assert_string_equal(asker.address, asker.fakes[0].address);
    assert_int_equal(asker.fakes[2].requests + logins, 0);
    quorate_status_start(asker.client, asker.fakes[2].address, 0, quorate_done(asker_done, &asker));
    asker_wait(&asker, 2);
    assert_int_equal(asker.err, QUORATE_CONNECT);
    assert_non_null(strstr(asker.message, "a different node answers at"));
    asker_close(&asker);
}

static void old_nodes_are_asked_directly_or_not_at_all(void **state)
{
    struct asker asker;

    (void)state;
    asker_open_three(&asker);
    for (int i = 0; i < 3; i++)
        asker.fakes[i].answer = answer_without_relay;
    fake_close(&asker.fakes[2]);
    for (uint64_t member = 1; member <= 2; member++) {
        member_ask(&asker, member);
        assert_int_equal(member_said.id, member);
    }
    member_ask(&asker, 3);
    assert_int_equal(asker.err, QUORATE_CONNECT);
    asker_close(&asker);
}

// As when a tunnel is pointed elsewhere in the middle of a dump.
static void a_pinned_client_stays_with_its_cluster(void **state)
{
    struct asker asker;
    uint64_t pinned = 0;

    (void)state;
    asker_open(&asker, answer_well);
    asker.client->pinned = &pinned;
    asker.fakes[0].cluster = 1;
    asker_get(&asker, "k");
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, 0);
    asker.fakes[0].cluster = 2;
    guest_close(asker.fakes[0].guests[0]);
    asker_get(&asker, "k");
    asker_wait(&asker, 2);
    assert_int_equal(asker.err, QUORATE_WRONG_CLUSTER);
    assert_int_equal(asker.fakes[0].requests, 1);
    asker_close(&asker);
}

// ---- ends ---------------------------------------------------------------------------------------

static void close_in_callback(void *data, const struct quorate_result *result)
{
    struct asker *asker = data;

    quorate_close(asker->client);
    asker->client = NULL;
    assert_int_equal(result->value_count, 1); // still there
    asker_done(data, result);
}

static void closing_in_a_callback(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    quorate_get_start(asker.client, quorate_key("b", "k"), NULL,
                      quorate_done(close_in_callback, &asker));
    for (int i = 0; i < 10; i++)
        asker_get(&asker, "k");
    asker_wait(&asker, 11);
    assert_int_equal(asker.done, 11);
    assert_string_equal(asker.value, "k");
    asker_close(&asker);
}

static void ask_again(void *data, const struct quorate_result *result)
{
    struct asker *asker = data;

    asker_done(data, result);
    quorate_put_start(asker->client, quorate_key("b", "k"), quorate_text("v"), NULL,
                      quorate_done(ask_again, asker));
}

// What a callback starts while the client closes is dropped; else this would not end.
static void closing_under_load(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    for (int i = 0; i < 5; i++)
        quorate_put_start(asker.client, quorate_key("b", "k"), quorate_text("v"), NULL,
                          quorate_done(ask_again, &asker));
    asker_wait(&asker, 100);
    asker_close(&asker);
    assert_in_range(asker.done, 105, 120);
    assert_int_equal(asker.err, QUORATE_CLOSED);
}

static void closing_at_once(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    asker_put(&asker, "k", 0);
    quorate_close(asker.client);
    asker.client = NULL;
    assert_int_equal(asker.done, 1);
    assert_int_equal(asker.err, QUORATE_CLOSED);
    assert_false(asker.unknown); // it never left
    asker_close(&asker);
}

static void too_many(void **state)
{
    struct quorate_client_options options = {.in_flight_max = 3};
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    quorate_close(asker.client);
    assert_int_equal(quorate_attach(&asker.loop, asker.fakes[0].address, &options, &asker.client),
                     0);
    for (int i = 0; i < 4; i++)
        asker_get(&asker, "k");
    assert_int_equal(asker.done, 0);
    asker_wait(&asker, 1);
    assert_int_equal(asker.err, QUORATE_OVERLOADED);
    asker_wait(&asker, 4);
    assert_int_equal(asker.err, 0);
    asker_close(&asker);
}

// The library's own request for the topology takes nobody's place.
static void the_refresh_is_not_counted(void **state)
{
    struct quorate_client_options options = {.in_flight_max = 3, .timeout_ms = UINT32_MAX};
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_well);
    asker_reopen(&asker, asker.fakes[0].address, &options);
    asker_get(&asker, "k");
    asker_wait(&asker, 1);
    for (int i = 0; i < 3; i++)
        asker_get(&asker, "k");
    asker_wait(&asker, 4);
    assert_int_equal(asker.failed, 0);
    asker_close(&asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_answers),
        cmocka_unit_test(many_are_under_way),
        cmocka_unit_test(refused_puts_are_repeated),
        cmocka_unit_test(repeating_ends),
        cmocka_unit_test(a_put_that_may_have_arrived_is_not_repeated),
        cmocka_unit_test(owners_are_asked),
        cmocka_unit_test(the_other_owner_is_asked),
        cmocka_unit_test(a_stranger_is_asked_when_all_owners_are_gone),
        cmocka_unit_test(a_later_epoch_has_the_topology_asked_for),
        cmocka_unit_test(endpoints_of_two_clusters),
        cmocka_unit_test(a_member_address_of_another_cluster),
        cmocka_unit_test(a_member_behind_a_stranger_is_asked_through_an_endpoint),
        cmocka_unit_test(old_nodes_are_asked_directly_or_not_at_all),
        cmocka_unit_test(a_pinned_client_stays_with_its_cluster),
        cmocka_unit_test(closing_in_a_callback),
        cmocka_unit_test(closing_under_load),
        cmocka_unit_test(closing_at_once),
        cmocka_unit_test(too_many),
        cmocka_unit_test(the_refresh_is_not_counted),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    (void)alarm(300); // nothing here may hang
    return cmocka_run_group_tests(tests, NULL, NULL);
}
