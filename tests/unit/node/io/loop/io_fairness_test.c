// SPDX-License-Identifier: Apache-2.0
// When a node counts as contended, and how its ports then order the connections. The node's time is
// virtual, and the sockets are real.
#include "node/core/runtime/share.h"
#include "node/io/config/memory_shares.h"
#include "node/io/frontend/port.h"
#include "tests/lib/wait.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cmocka.h>

enum { HEAVY_REQUESTS = 1000, PIPELINE_BYTES = 20000, WRITE_TIMEOUT_MS = 100 };

static struct node *node_of(struct world *world)
{
    return world_node(world, 0)->turn.node;
}

// Returns whether the node is contended afterwards.
static bool requests_arrive(struct world *world, const char *bucket, int count)
{
    struct request request;

    request_init(&request, METHOD_GET);
    request.bucket = slice_of_text(bucket);
    for (int i = 0; i < count; i++)
        share_assign(node_of(world), &(struct event){0}, &request, &(struct origin){0});
    return node_is_contended(node_of(world));
}

// The node is busy with one heavy client.
static int setup(void **state)
{
    struct world *world = world_new(&(struct world_settings){.nodes = 1, .delay_us_max = 1});

    *state = world;
    assert_int_equal(world_init(world, 1, 1), 0);
    node_of(world)->counts.requests += 100000;
    shares_upkeep(node_of(world));
    return requests_arrive(world, "heavy", HEAVY_REQUESTS);
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

// ---- contention ---------------------------------------------------------------------------------

static void one_light_request_counts_for_a_second(void **state)
{
    assert_true(requests_arrive(*state, "light", 1));
    for (int tenths = 1; tenths <= 15; tenths++) {
        bool is_contended;

        world_run(*state, 100000);
        is_contended = requests_arrive(*state, "heavy", HEAVY_REQUESTS);
        assert_true(is_contended ? tenths < 13 : tenths > 9);
    }
}

static void a_heavy_client_does_not_yield_to_itself(void **state)
{
    assert_true(requests_arrive(*state, "next", 1));
    assert_false(requests_arrive(*state, "next", 2 * HEAVY_REQUESTS));
}

static void a_client_that_has_stopped_is_not_heavy(void **state)
{
    shares_upkeep(node_of(*state));
    shares_upkeep(node_of(*state));
    assert_false(requests_arrive(*state, "next", 1));
}

// ---- windows ------------------------------------------------------------------------------------

// The heavy client fills its window again and again, beside a light one. Each batch takes a
// millisecond, and request_us for each request. It also has `queued` requests that wait. Returns
// the mean size of a batch.
static uint64_t batches_run(struct world *world, uint64_t request_us, int queued)
{
    enum { BATCHES = 100 };
    struct node *node = node_of(world);
    struct request request;
    uint64_t total = 0;

    request_init(&request, METHOD_PUT);
    request.bucket = slice_of_text("heavy");
    for (int batch = 0; batch < BATCHES; batch++) {
        struct origin origin = {.kind = ORIGIN_CLIENT, .since_us = node->now_us};
        uint64_t size = 0;

        assert_true(requests_arrive(world, "light", 1));
        share_assign(node, &(struct event){0}, &request, &origin);
        share_count(node, &(struct origin){.flow = origin.flow}, queued);
        for (; !share_queue(node, &origin, &request); size++)
            share_count(node, &origin, 1);
        node->now_us += 1000 + size * request_us;
        for (total += size; size > 0; size--) {
            share_measure(node, &origin, METHOD_PUT);
            share_count(node, &origin, -1);
        }
        share_count(node, &(struct origin){.flow = origin.flow}, -queued);
    }
    return total / BATCHES;
}

static void a_heavy_client_keeps_its_batches_while_they_are_fast(void **state)
{
    assert_in_range(batches_run(*state, 40, HEAVY_REQUESTS), 120, 128);
    assert_in_range(batches_run(*state, 1000, HEAVY_REQUESTS), 10, 15);
}

static void a_client_with_few_batches_in_flight_keeps_them_all(void **state)
{
    assert_in_range(batches_run(*state, 20, 0), 360, 384);
    assert_in_range(batches_run(*state, 20, HEAVY_REQUESTS), 120, 136);
    assert_in_range(batches_run(*state, 1000, 0), 10, 15);
}

// ---- taking turns -------------------------------------------------------------------------------

struct client {
    struct port_conn conn;
    int socket; // the client's end
    size_t taken;
    bool was_late; // for a write in the last input
};

static size_t take(struct stream *stream, struct slice bytes)
{
    struct client *client = (struct client *)stream;
    struct request put;

    request_init(&put, METHOD_PUT);
    put.timeout_ms = WRITE_TIMEOUT_MS;
    client->was_late = !port_conn_deduct_wait(&client->conn, &put);
    client->taken += bytes.size;
    return bytes.size;
}

static void client_init(struct port_conn *conn)
{
    conn->stream.account = &conn->port->loop->memory.native;
}

static void client_done(struct port_conn *conn)
{
    close(((struct client *)conn)->socket);
}

static bool may_read(const struct port_conn *conn)
{
    return !conn->stream.closing;
}

static struct client *client_connect(struct port *port)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    uint32_t before = port->connections;
    struct client *client;

    assert_int_equal(
        connect(fd, (struct sockaddr *)&port->listener.address, sizeof(struct sockaddr_in)), 0);
    while (port->connections == before)
        uv_run(&port->loop->uv, UV_RUN_ONCE);
    client = (struct client *)TAILQ_LAST(&port->all, port_conns);
    client->socket = fd;
    return client;
}

// Returns when the node could read all of it.
static void client_send(struct client *client, int size)
{
    static const char bytes[PIPELINE_BYTES];
    uint64_t end_ms = wait_now_ms() + wait_patience(10000);
    uv_os_fd_t fd;
    int unread = 0;

    client->taken = 0;
    assert_int_equal(write(client->socket, bytes, (size_t)size), size);
    assert_int_equal(uv_fileno((uv_handle_t *)&client->conn.stream.handle, &fd), 0);
    while (ioctl(fd, FIONREAD, &unread) == 0 && unread < size)
        assert_true(wait_now_ms() < end_ms);
}

static void order_check(struct client *heavy, struct client *light, bool is_contended)
{
    uv_loop_t *uv = &heavy->conn.port->loop->uv;

    client_send(heavy, PIPELINE_BYTES);
    client_send(light, 1000);
    uv_run(uv, UV_RUN_NOWAIT);
    assert_int_equal(light->taken, 1000);
    assert_int_equal(heavy->taken, is_contended ? 0 : PIPELINE_BYTES);
    uv_run(uv, UV_RUN_NOWAIT);
    assert_int_equal(heavy->taken, PIPELINE_BYTES);
}

static void late_turn_check(struct client *heavy)
{
    uv_loop_t *uv = &heavy->conn.port->loop->uv;

    client_send(heavy, PIPELINE_BYTES);
    uv_run(uv, UV_RUN_NOWAIT);
    assert_true(heavy->conn.turn.is_waiting);
    uv_sleep(WRITE_TIMEOUT_MS);
    uv_run(uv, UV_RUN_NOWAIT);
    assert_int_equal(heavy->taken, PIPELINE_BYTES);
    assert_true(heavy->was_late);
}

static void a_pipeline_waits_only_on_a_contended_node(void **state)
{
    static const struct protocol protocol = {.api = "test",
                                             .size = sizeof(struct client),
                                             .take = take,
                                             .init = client_init,
                                             .done = client_done,
                                             .may_read = may_read};
    const struct turn *turn = &world_node(*state, 0)->turn;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct settings settings;
    struct tickets tickets = {0};
    struct loop loop;
    struct port port = {.loop = &loop, .tickets = &tickets, .connections_max = 2};
    struct client *heavy, *light;

    settings_init(&settings);
    settings_share_memory(&settings, 1 << 30);
    loop_init(&loop, &settings);
    loop.turn = (struct turn){
        .node = turn->node, .store = turn->store, .calls = turn->calls, .data = turn->data};
    assert_int_equal(port_open(&port, &protocol, (struct sockaddr *)&address, &(struct buffer){0}),
                     0);
    heavy = client_connect(&port);
    light = client_connect(&port);
    order_check(heavy, light, false);
    assert_true(requests_arrive(*state, "light", 1));
    order_check(heavy, light, true);
    order_check(heavy, light, true);
    late_turn_check(heavy);
    port_close(&port);
    assert_int_equal(loop_done(&loop), 0);
    settings_done(&settings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_light_request_counts_for_a_second, setup, teardown),
        cmocka_unit_test_setup_teardown(a_heavy_client_does_not_yield_to_itself, setup, teardown),
        cmocka_unit_test_setup_teardown(a_client_that_has_stopped_is_not_heavy, setup, teardown),
        cmocka_unit_test_setup_teardown(a_heavy_client_keeps_its_batches_while_they_are_fast, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_client_with_few_batches_in_flight_keeps_them_all, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_pipeline_waits_only_on_a_contended_node, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
