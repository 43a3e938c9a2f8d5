// SPDX-License-Identifier: Apache-2.0
#include "node/io/frontend/overtaken.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { KEYS = 40000 };

static struct loop loop = {.hub.running_ms = 1000};

static bool is_busy(const struct port_conn *conn)
{
    return conn->tickets.count;
}

static const struct protocol protocol = {.is_busy = is_busy};
static struct port port = {.loop = &loop, .protocol = &protocol};

// It is already cooling down, so that a wait needs no timer.
static struct port_conn suspect(uint32_t number)
{
    return (struct port_conn){.stream = {.hub = &loop.hub, .wait.arrived_ms = 500},
                              .port = &port,
                              .number = number,
                              .left_ms = 400,
                              .cool_until_ms = 1,
                              .is_suspect = true};
}

static enum write_verdict write_keys(struct port_conn *conn, size_t count)
{
    static struct logged_key keys[KEYS];
    static uint64_t name;

    for (size_t i = 0; i < count; i++)
        keys[i] = (struct logged_key){1, ++name, conn->number, false, 0};
    return port_conn_order(conn, (struct port_write){keys, count});
}

static void a_batch_can_be_larger_than_the_rings(void **state)
{
    struct port_conn conn = suspect(1);

    (void)state;
    write_order_init(&loop.order, key_logs_new(1, 0), 0);
    for (int i = 0; i < 3; i++) {
        conn.is_logged = false;
        assert_int_equal(write_keys(&conn, KEYS), WRITE_RUNS);
        port_conn_unclaim(&conn);
    }
    key_logs_free(loop.order.logs);
}

static void a_write_waits_for_room_in_the_ring_of_claims(void **state)
{
    struct port_conn slow = suspect(1), next = suspect(2);

    (void)state;
    write_order_init(&loop.order, key_logs_new(1, 0), 0);
    assert_int_equal(write_keys(&slow, 1), WRITE_RUNS);
    loop.order.own->claims.count = loop.order.own->claims.reach - 1; // the later claims have ended
    assert_int_equal(write_keys(&next, 1), WRITE_WAITS);
    assert_true(next.is_following && next.followed_ms);
    port_conn_unclaim(&slow);
    assert_int_equal(write_keys(&next, 1), WRITE_RUNS);
    key_logs_free(loop.order.logs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_can_be_larger_than_the_rings),
        cmocka_unit_test(a_write_waits_for_room_in_the_ring_of_claims)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
