// SPDX-License-Identifier: Apache-2.0
// Which of a key's owners the library prefers: fast ones, those in its zone, and those that have
// finished starting. Puts are not timed, so nothing here depends on the speed of the machine.
#include "client/lib/api.h"
#include "client/lib/loop.h"
#include "client/lib/machine/calls.h"
#include "client/lib/machine/operation.h"
#include "client/quorate_location.h"
#include "node/data/status.h"
#include "tests/lib/asker.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { TIMES = 100 };

static bool is_starting;
static uint32_t avoid;

static const char *key_of(const struct asker *asker, int member)
{
    static char key[16];
    int number = 0;

    do
        (void)snprintf(key, sizeof key, "key %d", number++);
    while (!asker_owns(asker, key, member));
    return key;
}

// Whether a put of one of the member's keys goes to the member.
static bool is_asked(struct asker *asker, int member)
{
    asker_put(asker, key_of(asker, member), 60000);
    asker_wait(asker, asker->done + 1);
    assert_int_equal(asker->err, 0);
    return strcmp(asker->address, asker->fakes[member].address) == 0;
}

static void make_far(struct asker *asker, int member)
{
    struct site *site = asker->client->view_sites[member];

    site->speed = (struct speed){0};
    while (!speed_is_known(&site->speed))
        speed_measure(&site->speed, turn_now_us(), 200000);
}

static void a_far_owner_is_passed_over_and_measured_again(void **state)
{
    struct asker asker;
    struct site *site;

    (void)state;
    asker_open_three(&asker);
    site = asker.client->view_sites[0];
    for (int i = 0; i < TIMES; i++) {
        make_far(&asker, 0);
        assert_false(is_asked(&asker, 0));
    }
    site->pinged_us = site->speed.recent.since_us = turn_now_us() - 20000000;
    while (!is_asked(&asker, 0))
        continue;
    assert_true(site->speed.recent.previous_us); // the ping has begun a new window
    asker_close(&asker);
}

static void an_answer_does_not_end_the_memory_of_a_stall(void **state)
{
    struct asker asker;
    struct site *site;
    unsigned asked = 0;

    (void)state;
    asker_open_three(&asker);
    site = asker.client->view_sites[0];
    asker.fakes[0].answer = answer_never;
    while (!site->slow_until_ms) {
        site_answered(site);
        asker_get(&asker, key_of(&asker, 0));
        asker_wait(&asker, asker.done + 1);
    }
    asker.fakes[0].answer = answer_well;
    site->slow_until_ms += 60000; // however slow this machine is
    for (int i = 0; i < TIMES; i++) {
        for (int member = 0; member < 3; member++) {
            struct site *each = asker.client->view_sites[member];

            site_answered(each);
            each->speed = (struct speed){0};
            each->pinged_us = turn_now_us();
            each->slow_until_ms = member ? 0 : each->slow_until_ms;
        }
        asked += is_asked(&asker, 0);
    }
    assert_in_range(asked, 0, TIMES / 10); // a slow owner is still measured now and then
    site->slow_until_ms = turn_now_ms();
    while (!is_asked(&asker, 0))
        continue;
    asker_close(&asker);
}

static void the_own_zone_is_preferred_unless_it_is_slow(void **state)
{
    char too_long[300] = "";
    struct asker asker;

    (void)state;
    assert_int_equal(setenv("QUORATE_ZONE", "z2", 1), 0);
    asker_open_three(&asker);
    assert_int_equal(unsetenv("QUORATE_ZONE"), 0);
    memset(too_long, 'z', sizeof too_long - 1);
    assert_int_equal(quorate_use_zone(asker.client, too_long), QUORATE_INVALID);
    for (int member = 1; member < 3; member++) {
        for (int i = 0; i < TIMES / 4; i++) {
            asker.client->view_sites[member]->speed = (struct speed){0};
            assert_true(is_asked(&asker, member));
        }
        assert_int_equal(quorate_use_zone(asker.client, "z3"), 0);
    }
    make_far(&asker, 2);
    assert_false(is_asked(&asker, 2));
    asker_close(&asker);
}

// Starts a put while the client's clock stands still. Returns its link.
static const struct link *put_now(struct asker *asker, const char *key, size_t size)
{
    static const char value[100000];
    struct ask ask = ask_put(quorate_key("b", key), quorate_bytes(value, size),
                             &(struct quorate_put_options){.timeout_ms = TIMEOUT_MS_MAX});

    return calls_start(asker->client, &ask, quorate_done(asker_done, asker))->question->link;
}

// Leaves every node with two idle links, and all nodes equally fast.
static void links_settle(struct asker *asker)
{
    for (int member = 0; member < 3; member++) {
        const struct site *site = asker->client->view_sites[member];

        while (site->link_count < 2 || site->links[1]->state != LINK_UP ||
               asker->client->in_flight) {
            for (int i = 0; i < TIMES; i++)
                asker_put(asker, key_of(asker, member), TIMEOUT_MS_MAX);
            while (asker->client->in_flight)
                (void)uv_run(&asker->loop, UV_RUN_ONCE);
        }
    }
    loop_stamp(asker->client);
    for (int member = 0; member < 3; member++) {
        site_answered(asker->client->view_sites[member]);
        asker->client->view_sites[member]->speed = (struct speed){0};
    }
}

static void requests_that_start_together_share_a_write(void **state)
{
    const struct link *first;
    struct asker asker;
    unsigned shared = 0;

    (void)state;
    asker_open_three(&asker);
    links_settle(&asker);
    first = put_now(&asker, "k", 1);
    for (int i = 0; i < TIMES / 4; i++)
        assert_ptr_equal(put_now(&asker, "k", 1), first);
    asker.client->now_us += SITE_GROUP_US; // as if the socket took nothing
    assert_ptr_not_equal(put_now(&asker, "k", 1), first);
    links_settle(&asker);
    first = put_now(&asker, "k", 100000);
    assert_ptr_not_equal(put_now(&asker, "k", 1), first);
    links_settle(&asker);
    asker.client->reply_size = 100000;
    first = put_now(&asker, "k", 1);
    assert_ptr_not_equal(put_now(&asker, "k", 1), first);
    links_settle(&asker);
    first = put_now(&asker, "k", 1);
    for (int i = 1; i < 90;
         i++) // no more than the retry budget could hedge, while an owner is free
        shared += put_now(&asker, "k", 1)->site == first->site;
    assert_in_range(shared, 45, RETRY_BUDGET_MAX / 1000 - 1);
    links_settle(&asker);
    assert_int_equal(asker.failed, 0);
    asker_close(&asker);
}

// The first key belongs to members 0 and 1, which are equally bad, and the second also to member 2.
static void a_shared_write_is_no_reason_to_use_a_worse_owner(void **state)
{
    enum { FAR, FOREIGN, FAILED, CASES };
    struct asker asker;
    char key[16];

    (void)state;
    for (int why = 0; why < CASES; why++) {
        struct site *first;
        int number = 0;

        asker_open_three(&asker);
        links_settle(&asker);
        for (int member = 0; member < 2 && why == FAR; member++)
            make_far(&asker, member);
        assert_int_equal(quorate_use_zone(asker.client, why == FOREIGN ? "z3" : ""), 0);
        loop_stamp(asker.client);
        do
            (void)snprintf(key, sizeof key, "key %d", number++);
        while (asker_owns(&asker, key, 2));
        first = put_now(&asker, key, 1)->site;
        if (why == FAILED)
            site_failed(first);
        do
            (void)snprintf(key, sizeof key, "key %d", number++);
        while (!asker_owns(&asker, key, 2) || !asker_owns(&asker, key, (int)first->node - 1));
        assert_ptr_equal(put_now(&asker, key, 1)->site, asker.client->view_sites[2]);
        asker_close(&asker);
    }
}

static void answer_starting(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {
        .method = METHOD_PING,
        .status = &(struct status){.id = guest->fake->id, .starting = is_starting, .avoid = avoid}};

    if (request->request.method == METHOD_PING)
        guest_reply(guest, request->id, &reply);
    else
        answer_well(guest, request);
}

static void a_starting_owner_is_left_alone(void **state)
{
    struct asker asker;

    (void)state;
    asker_open_three(&asker);
    is_starting = true;
    asker.fakes[1].greet = asker.fakes[1].answer = answer_starting;
    while (!asker.client->view_sites[1]->starting) // until it is connected to
        (void)is_asked(&asker, 1);
    for (int i = 0; i < TIMES; i++)
        assert_false(is_asked(&asker, 1));
    is_starting = false;
    while (!is_asked(&asker, 1))
        continue;
    asker_close(&asker);
}

static void an_owner_is_avoided_while_it_asks_for_that(void **state)
{
    struct asker asker;

    (void)state;
    asker_open_three(&asker);
    asker.fakes[1].greet = asker.fakes[1].answer = answer_starting;
    while (!is_asked(&asker, 1))
        continue;
    avoid = AVOID_SLOW;
    while (!asker.client->view_sites[1]->avoid)
        (void)is_asked(&asker, 1);
    for (int i = 0; i < TIMES; i++)
        assert_false(is_asked(&asker, 1));
    avoid = 0;
    while (!is_asked(&asker, 1))
        continue;
    asker_close(&asker);
}

static void answer_unless_forwarded(struct guest *guest, const struct wire_request *request)
{
    if (!slice_is(request->request.key, "forwarded"))
        answer_well(guest, request);
}

// It answers pings, so it is not the node that is slow.
static void an_owner_that_waits_for_another_node_is_still_used(void **state)
{
    struct asker asker;
    struct ask ask = ask_put(quorate_key("b", "forwarded"), quorate_text("v"), NULL);

    (void)state;
    asker_open_three(&asker);
    asker.fakes[0].answer = answer_unless_forwarded;
    ask.address = asker.fakes[0].address;
    ask.request.timeout_ms = TIMEOUT_MS_MAX;
    for (int i = 0; i < TIMES; i++) // until the topology has been refreshed
        (void)is_asked(&asker, 0);
    (void)ask_start(asker.client, ask, (struct quorate_done){0});
    uv_sleep(2 * SITE_SILENCE_MS);
    while (!is_asked(&asker, 0))
        assert_true(asker.done < 100 * TIMES);
    asker_close(&asker);
}

static struct buffer arrivals; // c: a check, L: a large put, s: a small one, g: a get

static void answer_degraded(struct guest *guest, const struct wire_request *wire)
{
    const struct request *request = &wire->request;
    bool is_check = request->owners == OWNERS_CHECK;

    if (request->method == METHOD_PUT)
        buffer_add_format(&arrivals, "%s",
                          is_check                         ? "c"
                          : request->write.value.size > 99 ? "L"
                                                           : "s");
    if (request->method == METHOD_GET)
        buffer_add_u8(&arrivals, 'g');
    if (request->method == METHOD_PING)
        guest_reply(guest, wire->id,
                    &(struct reply){.method = METHOD_PING,
                                    .owners_option = true,
                                    .degraded = true,
                                    .status = &(struct status){0}});
    else if (is_check)
        guest_reply(
            guest, wire->id,
            &(struct reply){.method = METHOD_PUT, .err = QUORATE_UNAVAILABLE, .owners = {2, 2}});
    else
        answer_well(guest, wire);
}

static void resend_wait(struct asker *asker)
{
    const struct operation *first;

    while ((first = TAILQ_FIRST(&asker->client->operations)) &&
           !(first->surveys && first->state == OPERATION_ASKING))
        (void)uv_run(&asker->loop, UV_RUN_NOWAIT);
}

// Starts calls of one key, named as in `arrivals`, and waits for them all. At a dot, the loop runs
// until the first call has finished its check and is sent.
static void pipeline_check(struct asker *asker, const char *calls, const char *expected)
{
    static const char value[100000];
    struct quorate_done done = quorate_done(asker_done, asker);

    for (const char *call = calls; *call; call++) {
        if (*call == '.')
            resend_wait(asker);
        else if (*call == '!') // a small put with a short timeout
            asker_put(asker, "k", 2000);
        else if (*call == 'g')
            quorate_get_start(asker->client, quorate_key("b", "k"),
                              &(struct quorate_get_options){.timeout_ms = TIMEOUT_MS_MAX}, done);
        else
            quorate_put_start(asker->client, quorate_key("b", "k"),
                              (struct quorate_bytes){value, *call == 'L' ? sizeof value : 1},
                              &(struct quorate_put_options){.timeout_ms = TIMEOUT_MS_MAX}, done);
    }
    while (asker->client->in_flight)
        (void)uv_run(&asker->loop, UV_RUN_ONCE);
    buffer_add_u8(&arrivals, 0);
    assert_string_equal((const char *)arrivals.data, expected);
    assert_int_equal(asker->failed, 0);
    buffer_done(&arrivals);
}

static void a_large_put_is_not_overtaken_during_its_check(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_degraded);
    asker.fakes[0].greet = answer_degraded;
    pipeline_check(&asker, "Ls", "cLs"); // while the connection opens
    pipeline_check(&asker, "Ls", "cLs");
    asker_close(&asker);
}

static void held_calls_keep_their_order(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_degraded);
    asker.fakes[0].greet = answer_degraded;
    pipeline_check(&asker, "s", "s");
    for (int i = 0; i < 10; i++)
        pipeline_check(&asker, "Lg.s", "cLgs");
    pipeline_check(&asker, "LggsggsgLs", "cLggsggsgLs");
    asker_close(&asker);
}

// Declines whatever it may.
static void answer_declining(struct guest *guest, const struct wire_request *wire)
{
    if (wire->request.owners)
        guest_reply(guest, wire->id,
                    &(struct reply){.method = wire->request.method,
                                    .err = QUORATE_UNAVAILABLE,
                                    .owners = {.reachable = 1, .needed = 2}});
    else
        answer_degraded(guest, wire);
}

static void a_call_follows_a_declined_put(void **state)
{
    struct asker asker;
    struct operation *put;
    char endpoints[80];

    (void)state;
    asker_open(&asker, answer_declining);
    asker.fakes[0].greet = answer_degraded;
    fake_open(&asker.fakes[1], &asker.loop, answer_never);
    asker.fakes[1].greet = answer_never; // the survey waits for this node
    (void)snprintf(endpoints, sizeof endpoints, "%s,%s", asker.fakes[0].address,
                   asker.fakes[1].address);
    asker_reopen(&asker, endpoints, &(struct quorate_client_options){.no_routing = true});
    asker_put(&asker, "k", 3000);
    put = TAILQ_FIRST(&asker.client->operations);
    while (!asker.done && !put->surveys)
        (void)uv_run(&asker.loop, UV_RUN_NOWAIT);
    pipeline_check(&asker, "g", "sg");
    asker_close(&asker);
}

static void greet_healthy(struct guest *guest, const struct wire_request *wire)
{
    struct status status = {0};

    guest_reply(guest, wire->id,
                &(struct reply){.method = METHOD_PING, .owners_option = true, .status = &status});
}

static void sent_calls_follow_a_declined_put(void **state)
{
    static const char *const cases[][2] = {{"sg", "gsg"}, {"sL", "sL"}};
    struct asker asker;

    (void)state;
    for (int i = 0; i < 2; i++) {
        asker_open(&asker, answer_declining);
        asker.fakes[0].greet = greet_healthy;
        pipeline_check(&asker, cases[i][0], cases[i][1]);
        asker_close(&asker);
    }
}

static void an_idle_client_sends_no_check(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_degraded);
    asker.fakes[0].greet = greet_healthy;
    pipeline_check(&asker, "sLs", "sLs");
    uv_sleep(600);
    pipeline_check(&asker, "Ls", "Ls");
    asker_close(&asker);
}

static void answer_no_check(struct guest *guest, const struct wire_request *wire)
{
    if (wire->request.owners != OWNERS_CHECK)
        answer_degraded(guest, wire);
}

static void a_call_that_stops_waiting_sends_the_earlier_ones_first(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_no_check);
    asker.fakes[0].greet = answer_degraded;
    pipeline_check(&asker, "LgL!", "LgLs");
    asker_close(&asker);
}

// Its decline of a large put never arrives.
static void answer_one_decline(struct guest *guest, const struct wire_request *wire)
{
    if (!wire->request.owners || wire->request.write.value.size == 1)
        answer_declining(guest, wire);
}

static void a_short_call_does_not_overtake_a_late_decline(void **state)
{
    struct asker asker;

    (void)state;
    asker_open(&asker, answer_one_decline);
    asker.fakes[0].greet = greet_healthy;
    pipeline_check(&asker, "sL.!", "sLs");
    asker_close(&asker);
}

// Executes a large put only when another put follows it without the option.
static void answer_large_late(struct guest *guest, const struct wire_request *wire)
{
    static struct wire_request large;

    if (request_write(&wire->request)->value.size > 99) {
        large = *wire;
        buffer_add_u8(&arrivals, 'a');
        return;
    }
    if (wire->request.method == METHOD_PUT && !wire->request.owners)
        answer_degraded(guest, &large);
    answer_declining(guest, wire);
}

static void greet_avoided(struct guest *guest, const struct wire_request *wire)
{
    guest_reply(guest, wire->id,
                &(struct reply){.method = METHOD_PING,
                                .owners_option = true,
                                .status = &(struct status){.avoid = AVOID_CUT_OFF}});
}

static void a_declined_put_stays_behind_an_admitted_one(void **state)
{
    static const char value[100];
    struct asker asker;
    char endpoints[80];

    (void)state;
    asker_open(&asker, answer_large_late);
    asker.fakes[0].greet = greet_healthy;
    fake_open(&asker.fakes[1], &asker.loop, answer_degraded);
    asker.fakes[1].greet = greet_avoided;
    (void)snprintf(endpoints, sizeof endpoints, "%s,%s", asker.fakes[0].address,
                   asker.fakes[1].address);
    asker_reopen(&asker, endpoints, &(struct quorate_client_options){.no_routing = true});
    quorate_put_start(
        asker.client, quorate_key("b", "k"), (struct quorate_bytes){value, sizeof value},
        &(struct quorate_put_options){.timeout_ms = 10000}, quorate_done(asker_done, &asker));
    while (!arrivals.size)
        (void)uv_run(&asker.loop, UV_RUN_ONCE);
    client_site(asker.client, asker.fakes[1].address)->failures = 1; // worse than a silent node
    pipeline_check(&asker, "!", "acLs");
    asker_close(&asker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_far_owner_is_passed_over_and_measured_again),
        cmocka_unit_test(an_answer_does_not_end_the_memory_of_a_stall),
        cmocka_unit_test(the_own_zone_is_preferred_unless_it_is_slow),
        cmocka_unit_test(requests_that_start_together_share_a_write),
        cmocka_unit_test(a_shared_write_is_no_reason_to_use_a_worse_owner),
        cmocka_unit_test(a_starting_owner_is_left_alone),
        cmocka_unit_test(a_large_put_is_not_overtaken_during_its_check),
        cmocka_unit_test(held_calls_keep_their_order),
        cmocka_unit_test(a_call_follows_a_declined_put),
        cmocka_unit_test(sent_calls_follow_a_declined_put),
        cmocka_unit_test(a_short_call_does_not_overtake_a_late_decline),
        cmocka_unit_test(a_declined_put_stays_behind_an_admitted_one),
        cmocka_unit_test(an_idle_client_sends_no_check),
        cmocka_unit_test(a_call_that_stops_waiting_sends_the_earlier_ones_first),
        cmocka_unit_test(an_owner_is_avoided_while_it_asks_for_that),
        cmocka_unit_test(an_owner_that_waits_for_another_node_is_still_used),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    (void)alarm(60); // nothing here may hang
    return cmocka_run_group_tests(tests, NULL, NULL);
}
