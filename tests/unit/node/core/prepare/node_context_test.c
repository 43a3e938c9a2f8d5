// SPDX-License-Identifier: Apache-2.0
// A writer that passes each put the context of its previous put, while other keys share the shard.
#include "base/err.h"
#include "node/data/status.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SECOND = 1000000, RUNS_MAX = 4096, SHORT_BYTES = 300 };

struct chain {
    struct world *world;
    uint32_t coordinators; // the first nodes, which take turns
    struct slice context;
    size_t longest;
};

static struct chain chain_new(uint32_t coordinators)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = 3, .seed = 172, .delay_us_max = 300});

    assert_int_equal(world_init(world, 1, 3), 0);
    return (struct chain){.world = world, .coordinators = coordinators};
}

static struct world_reply chain_send(struct chain *chain, uint32_t node, struct request request)
{
    request.write.has_token = chain->context.size;
    request.write.token = chain->context;
    return query(chain->world, node, &request);
}

// Another key takes the dot after each put.
static void chain_extend(struct chain *chain, uint32_t puts)
{
    struct request other = query_put("other", "x");

    other.write.blind = BLIND_OVERWRITE;
    for (uint32_t i = 0; i < puts; i++) {
        uint32_t node = i % chain->coordinators;
        struct world_reply put = chain_send(chain, node, query_put("k", "mine"));

        assert_int_equal(put.err, 0);
        chain->context = put.reply->kv.token;
        if (chain->context.size > chain->longest)
            chain->longest = chain->context.size;
        assert_int_equal(query(chain->world, node, &other).err, 0);
    }
}

static uint64_t replica_reads(struct world *world)
{
    struct request request;

    request_init(&request, METHOD_STATUS);
    return query(world, 0, &request).reply->status->replica_reads;
}

static void a_reused_context_stays_short(void **state)
{
    (void)state;
    for (uint32_t coordinators = 1; coordinators <= 3; coordinators += 2) {
        struct chain chain = chain_new(coordinators);

        chain_extend(&chain, 4500);
        assert_in_range(chain.longest, 1, SHORT_BYTES);
        query_expect(chain.world, 2, "k", "mine");
        world_free(chain.world);
    }
}

static void the_coordinators_read_counts_as_no_get(void **state)
{
    struct chain chain = chain_new(1);
    uint64_t before;

    (void)state;
    chain_extend(&chain, 1); // reads the bucket's properties
    before = replica_reads(chain.world);
    chain_extend(&chain, 200);
    assert_int_equal(replica_reads(chain.world), before);
    world_free(chain.world);
}

// Without anti-entropy, only the delete's context can remove the version that the owner still has.
static void a_delete_reaches_the_version_of_a_lagging_owner(void **state)
{
    struct chain chain = chain_new(1);
    struct request del = query_delete("k");
    struct arena arena = {0};
    struct store_view view;

    (void)state;
    chain_extend(&chain, 300);
    world_run(chain.world, SECOND);
    world_set_mute(chain.world, MESSAGE_SYNC, true);
    world_crash(chain.world, 2);
    world_tell_members(chain.world, 2);
    chain_extend(&chain, 2000);
    world_restart(chain.world, 2);
    world_run(chain.world, SECOND);
    assert_int_equal(world_read(chain.world, 2, "k", &arena, &view), 0);
    assert_int_equal(view.object.count, 1);
    assert_in_range(view.object.versions[0].dot.counter, 1, 2 * 300);

    del.w = LEVEL_ALL;
    assert_int_equal(chain_send(&chain, 0, del).err, 0);
    assert_int_equal(world_read(chain.world, 2, "k", &arena, &view), 0);
    assert_int_equal(view.object.count, 0);
    assert_in_range(chain.longest, 1, SHORT_BYTES);
    arena_done(&arena);
    world_free(chain.world);
}

static void an_unread_sibling_survives_until_the_context_is_too_long(void **state)
{
    struct chain chain = chain_new(1);
    struct world_reply refused;

    (void)state;
    query_put_ok(chain.world, 0, "k", "unseen");
    chain_extend(&chain, RUNS_MAX + 1);
    refused = chain_send(&chain, 0, query_put("k", "refused"));
    assert_int_equal(refused.err, ERR_TOKEN);
    assert_non_null(strstr(refused.text, "too long"));

    chain.context = query_expect(chain.world, 0, "k", "mine,unseen").reply->kv.token;
    chain_extend(&chain, 1);
    query_expect(chain.world, 0, "k", "mine");
    world_free(chain.world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reused_context_stays_short),
        cmocka_unit_test(the_coordinators_read_counts_as_no_get),
        cmocka_unit_test(a_delete_reaches_the_version_of_a_lagging_owner),
        cmocka_unit_test(an_unread_sibling_survives_until_the_context_is_too_long),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
