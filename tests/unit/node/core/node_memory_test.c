// SPDX-License-Identifier: Apache-2.0
// Many reads of one large value, all admitted before any of them knows its size.
#include "base/err.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { READS = 64, VALUE_SIZE = 128 << 10, MEMORY_MAX = 1 << 20 };

static const struct turn_calls *host_calls;
static size_t peak;

// Runs before every step.
static void now_measured(void *data, struct event *event)
{
    size_t bytes = turn_memory(&((struct host *)data)->turn);

    peak = bytes > peak ? bytes : peak;
    host_calls->now(data, event);
}

static uint64_t request_send(struct world *world, enum method method, char key)
{
    static const uint8_t value[VALUE_SIZE];
    struct request request;

    request_init(&request, method);
    request.bucket = slice_of_text("b");
    request.key = slice_of(&key, 1);
    request.timeout_ms = 10000;
    request.latest = method == METHOD_GET;
    if (method == METHOD_PUT)
        request.write.value = slice_of(value, sizeof value);
    return key == READS ? world_request(world, 0, &request)
                        : world_request_of_turn(world, 0, &request);
}

static void reads_wait_for_memory(uint32_t nodes)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = nodes, .seed = 1, .delay_us_max = 500});
    struct turn_calls calls = *world_node(world, 0)->turn.calls;
    uint64_t tickets[READS];

    assert_int_equal(world_init(world, 1, nodes), 0);
    for (char key = 1; key <= (char)READS; key++)
        assert_int_equal(world_wait(world, request_send(world, METHOD_PUT, key)).err, 0);
    world_run(world, 1000000);
    host_calls = world_node(world, 0)->turn.calls;
    peak = 0;
    calls.now = now_measured;
    for (uint32_t i = 0; i < nodes; i++) {
        struct turn *turn = &world_node(world, i)->turn;
        struct node_settings settings = *node_settings_of(turn->node);

        settings.memory_max = MEMORY_MAX;
        node_retune(turn->node, &settings);
        turn->calls = &calls;
    }
    for (char key = 1; key <= (char)READS; key++)
        tickets[key - 1] = request_send(world, METHOD_GET, key);
    for (int i = 0; i < READS; i++) {
        struct world_reply got = world_wait(world, tickets[i]);

        if (got.err == ERR_OVERLOADED && nodes > 1 && i > 0) // it was forwarded to a full node
            continue;
        assert_int_equal(got.err, 0);
        assert_int_equal(reply_values_size(got.reply), VALUE_SIZE);
    }
    assert_in_range(peak, 1, 2 * MEMORY_MAX);
    world_free(world);
}

static void answers_to_itself_are_bounded(void **state)
{
    (void)state;
    reads_wait_for_memory(1);
}

static void answers_of_peers_are_bounded(void **state)
{
    (void)state;
    reads_wait_for_memory(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_to_itself_are_bounded),
        cmocka_unit_test(answers_of_peers_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
