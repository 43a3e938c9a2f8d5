// SPDX-License-Identifier: Apache-2.0
// A refused delete is exempt only while one owner is down and another needs a shard transfer.
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/exposure.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SECOND_US = 1000000, LAGGING = 1, ABSENT = 2 };

static bool drops(void *is_lagging, uint32_t from, uint32_t to, const struct message *message)
{
    (void)from;
    return *(bool *)is_lagging && to == LAGGING &&
           (message->kind == MESSAGE_APPLY || message->kind == MESSAGE_OFFER);
}

static void ignore(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)data;
    (void)ticket;
    (void)reply;
}

static bool is_exempt_after(uint32_t missed_writes, bool stops_owner, bool catches_up)
{
    struct incidents incidents = {0};
    struct verdict verdict = {.incidents = &incidents};
    struct frontend frontend = {.setup.verdict = &verdict};
    struct sim_settings settings;
    struct request request;
    struct sim *sim;
    bool is_lagging = false, is_exempt;
    uint64_t hash;

    sim_settings_init(&settings);
    settings.dot_log_bytes = 2048;
    settings.calls = (struct sim_calls){.reply = ignore, .drops = drops};
    settings.data = &is_lagging;
    sim = frontend.setup.sim = sim_new(&settings);
    assert_int_equal(sim_init(sim, 1, 3), 0);
    sim_run(sim, sim_now_us(sim) + SECOND_US);
    request_init(&request, METHOD_PUT);
    request.bucket = request.write.value = slice_of_text("a");
    is_lagging = true;
    for (uint32_t i = 1; i <= missed_writes; i++) {
        request.key = slice_of(&i, sizeof i);
        sim_ask(sim, 0, sim_ticket(i, METHOD_PUT), &request);
        sim_run(sim, sim_now_us(sim) + SECOND_US / 100);
    }
    if (stops_owner)
        host_stop(sim, ABSENT, HOST_KILLED);
    is_lagging = !catches_up;
    sim_run(sim, sim_now_us(sim) + UINT64_C(20) * SECOND_US);
    request.key = slice_of_text("k");
    hash = redis_exposure_begin(&frontend, 0, &request).hash;
    is_exempt = incidents_on_key(&incidents, INCIDENT_WRITES_UNNAMED, hash, 0, UINT64_MAX);
    incidents_done(&incidents);
    sim_free(sim);
    return is_exempt;
}

static void doubt_needs_an_absent_owner_and_a_transfer(void **state)
{
    (void)state;
    assert_true(is_exempt_after(300, true, false));
    assert_false(is_exempt_after(300, false, false));
    assert_false(is_exempt_after(300, true, true));
    assert_false(is_exempt_after(2, true, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(doubt_needs_an_absent_owner_and_a_transfer)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
