// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/people.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct identity people_user(const char *name)
{
    return (struct identity){.user = slice_of_text(name),
                             .proof = access_proof(slice_of_text("hash"))};
}

struct world *people_world(uint64_t seed)
{
    struct world_settings settings = {.nodes = 3, .seed = seed, .delay_us_max = 500};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

struct world_reply people_ask(struct world *world, uint32_t node, const struct request *request,
                              struct identity who)
{
    struct world_reply reply = world_wait(world, world_request_as(world, node, request, who));

    assert_true(reply.came);
    return reply;
}

struct request people_wish(enum access_action action, const char *user)
{
    struct request request;

    request_init(&request, METHOD_ACCESS);
    request.access.action = action;
    request.access.user = slice_of_text(user);
    if (action == ACCESS_ADD || action == ACCESS_PASSWORD)
        request.access.secret = slice_of_text("hash");
    return request;
}

int people_change(struct world *world, uint32_t node, enum access_action action, const char *user)
{
    struct request request = people_wish(action, user);

    return people_ask(world, node, &request, people_user("root")).err;
}

int people_give(struct world *world, const char *user, unsigned rights, const char *bucket)
{
    struct request request = people_wish(ACCESS_GIVE, user);

    request.access.rights = rights;
    request.bucket = slice_of_text(bucket);
    return people_ask(world, 0, &request, people_user("root")).err;
}

void people_add(struct world *world)
{
    static const struct {
        const char *name;
        unsigned rights;
        const char *bucket;
    } all[] = {{"root", ACCESS_ADMIN, ""},
               {"eve", 0, ""},
               {"reader", ACCESS_READ, "b"},
               {"writer", ACCESS_WRITE, "b"},
               {"keeper", ACCESS_ADMIN, "b"}};

    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        assert_int_equal(people_change(world, 0, ACCESS_ADD, all[i].name), 0);
        if (all[i].rights)
            assert_int_equal(people_give(world, all[i].name, all[i].rights, all[i].bucket), 0);
    }
    assert_int_equal(people_change(world, 0, ACCESS_ON, ""), 0);
}

int people_refusal(struct world *world, uint32_t node, const char *name,
                   const struct request *request)
{
    struct identity who = *name ? people_user(name) : (struct identity){0};
    const char *text;

    return node_refusal(world_node(world, node)->turn.node, &who, request, &text);
}
