// SPDX-License-Identifier: Apache-2.0
// Which of a key's owners the library prefers: fast ones, those in its zone, and those that have
// finished starting. Puts are not timed, so nothing here depends on the speed of the machine.
#include "client/lib/client.h"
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

static void answer_starting(struct guest *guest, const struct wire_request *request)
{
    struct reply reply = {.method = METHOD_PING,
                          .status =
                              &(struct status){.id = guest->fake->id, .starting = is_starting}};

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_far_owner_is_passed_over_and_measured_again),
        cmocka_unit_test(the_own_zone_is_preferred_unless_it_is_slow),
        cmocka_unit_test(a_starting_owner_is_left_alone),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    (void)alarm(60); // nothing here may hang
    return cmocka_run_group_tests(tests, NULL, NULL);
}
