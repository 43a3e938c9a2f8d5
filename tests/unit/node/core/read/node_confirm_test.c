// SPDX-License-Identifier: Apache-2.0
// Gets of two replicas: where both have the same no value is sent, and nobody is asked twice; where
// they have not, or the other owner says nothing, the reply is as if it had been asked for all.
#include "base/err.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { GETS = 40 };

static struct world *world_of(uint64_t seed)
{
    struct world_settings settings = {.nodes = 3, .seed = seed, .delay_us_max = 300};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

static void the_same_is_not_sent(void **state)
{
    struct world *world = world_of(51);
    uint64_t objects, asked;

    (void)state;
    query_put_ok(world, 0, "k", "value");
    for (uint32_t node = 0; node < 3; node++) // each reads the properties of the bucket once
        query_expect(world, node, "k", "value");
    world_run(world, 1000000);
    objects = world_sent(world, MESSAGE_OBJECT);
    asked = world_sent(world, MESSAGE_CONFIRM);
    for (uint32_t i = 0; i < GETS; i++) {
        struct world_reply reply = query_expect(world, i % 3, "k", "value");

        assert_int_equal(reply.reply->kv.replies, 2);
        assert_int_equal(reply.reply->kv.r, 2);
        assert_true(reply.reply->kv.unanimous);
    }
    query_expect(world, 0, "nothing", "");
    assert_int_equal(world_sent(world, MESSAGE_OBJECT), objects);
    assert_int_equal(world_sent(world, MESSAGE_CONFIRM), asked + GETS + 1);
    world_free(world);
}

// All that come in one turn are asked about together, whichever owner is the first of each.
static void gets_of_a_turn_share_a_question(void **state)
{
    struct world *world = world_of(52);
    struct request gets[GETS];
    uint64_t tickets[GETS], asked;
    char keys[GETS][8];

    (void)state;
    for (uint32_t i = 0; i < GETS; i++) {
        snprintf(keys[i], sizeof keys[i], "k%u", i);
        query_put_ok(world, 0, keys[i], "value");
        gets[i] = query_get(keys[i]);
    }
    query_expect(world, 0, keys[0], "value");
    world_run(world, 1000000);
    asked = world_sent(world, MESSAGE_CONFIRM);
    for (uint32_t i = 0; i < GETS - 1; i++)
        tickets[i] = world_request_of_turn(world, 0, &gets[i]);
    assert_int_equal(world_sent(world, MESSAGE_CONFIRM), asked);
    tickets[GETS - 1] = world_request(world, 0, &gets[GETS - 1]);
    assert_int_equal(world_sent(world, MESSAGE_CONFIRM), asked + 1);
    for (uint32_t i = 0; i < GETS; i++) {
        struct world_reply reply = world_wait(world, tickets[i]);

        assert_int_equal(reply.err, 0);
        assert_int_equal(reply.reply->kv.version_count, 1);
    }
    world_free(world);
}

// Whichever copy is behind: the newest value, with a token that covers all.
static void what_differs_is_merged(void **state)
{
    struct world *world = world_of(53);

    (void)state;
    query_put_ok(world, 0, "k", "old");
    query_expect(world, 0, "k", "old");
    for (uint32_t behind = 0; behind < 3; behind++) {
        struct request put = query_put("k", "new");

        world_cut(world, behind, (behind + 1) % 3, false);
        world_cut(world, behind, (behind + 2) % 3, false);
        put.write.blind = BLIND_OVERWRITE;
        put.strict = true;
        assert_int_equal(query(world, (behind + 1) % 3, &put).err, 0);
        world_heal(world);
        for (uint32_t node = 0; node < 3; node++)
            query_expect(world, node, "k", "new");
        put.write.value = slice_of_text("old");
        assert_int_equal(query(world, behind, &put).err, 0);
        query_expect(world, behind, "k", "old");
    }
    world_free(world);
}

static void silence_is_asked_past(void **state)
{
    struct world *world = world_of(54);
    struct world_reply reply;

    (void)state;
    query_put_ok(world, 0, "k", "value");
    query_expect(world, 0, "k", "value");
    for (uint32_t other = 1; other < 3; other++) {
        uint64_t began_us;

        world_cut(world, 0, other, false);
        world_run(world, 100000);
        began_us = world_now_us(world);
        reply = query_expect(world, 0, "k", "value");
        assert_int_equal(reply.reply->kv.replies, 2);
        assert_true(world_now_us(world) - began_us < 100000);
        world_heal(world);
    }
    // Answers that never come, while the rest does: the object is asked for.
    world_set_mute(world, MESSAGE_CONFIRMED, true);
    query_expect(world, 0, "k", "value");
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_is_not_sent), cmocka_unit_test(gets_of_a_turn_share_a_question),
        cmocka_unit_test(what_differs_is_merged), cmocka_unit_test(silence_is_asked_past)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
