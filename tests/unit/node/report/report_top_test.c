// SPDX-License-Identifier: Apache-2.0
// Workloads go through the sketches of several members. The merged result is compared with exact
// counts, and the advice with the cause that the workload was built to have.
#include "base/check.h"
#include "base/err.h"
#include "node/observe/traffic.h"
#include "node/report/advice.h"
#include "node/report/names.h"
#include "node/report/top_json.h"
#include "sim/common/workload/zipf.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MEMBERS = 6, REPLICAS = 2, SHARDS = 256 };

struct cluster {
    struct member members[MEMBERS];
    uint16_t owners[SHARDS * REPLICAS];
    struct topology topology;
    struct traffic loads[MEMBERS];
    struct member_report reports[MEMBERS];
    struct top top;
    struct rng rng;
    struct arena arena;
    struct buffer text;
};

static struct cluster *cluster_new(uint64_t seed)
{
    struct cluster *cluster = memory_new(sizeof *cluster);

    rng_init(&cluster->rng, seed);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        cluster->members[i] = (struct member){.id = i + 1, .weight = 100};
        sprintf(cluster->members[i].name, "n%u", i + 1);
        sprintf(cluster->members[i].host, "h%u", i + 1);
        traffic_init(&cluster->loads[i], seed * MEMBERS + i, 0);
        traffic_reshard(&cluster->loads[i], SHARDS, 0);
    }
    cluster->topology = (struct topology){.epoch = 1,
                                          .cluster = 1,
                                          .seed = seed,
                                          .shards = SHARDS,
                                          .replicas = REPLICAS,
                                          .members = cluster->members,
                                          .member_count = MEMBERS,
                                          .owners = cluster->owners};
    assert_int_equal(plan_table(&cluster->topology, NULL, NULL), 0);
    return cluster;
}

static void cluster_free(struct cluster *cluster)
{
    for (uint32_t i = 0; i < MEMBERS; i++)
        traffic_done(&cluster->loads[i]);
    arena_done(&cluster->arena);
    buffer_done(&cluster->text);
    free(cluster);
}

static struct key key_of(const struct cluster *cluster, const uint64_t *number)
{
    struct key key;

    assert_int_equal(key_make(cluster->topology.seed, SHARDS, slice_of_text("b"),
                              slice_of(number, sizeof *number), &key),
                     0);
    return key;
}

// Through any member, as behind a load balancer: each sketch sees only a part of each key.
static void request(struct cluster *cluster, uint64_t number)
{
    struct key key = key_of(cluster, &number);

    traffic_count_key(&cluster->loads[rng_below(&cluster->rng, MEMBERS)], &key, false);
}

static enum advice merge(struct cluster *cluster)
{
    enum advice advice;

    for (uint32_t i = 0; i < MEMBERS; i++)
        traffic_report(&cluster->loads[i], cluster->loads[i].current_us + TRAFFIC_PERIOD_US,
                       &cluster->arena, &cluster->reports[i].load);
    top_merge(&cluster->topology, cluster->reports, &cluster->arena, &cluster->top);
    cluster->text.size = 0;
    advice = advice_add(&cluster->top, &cluster->text);
    buffer_add_u8(&cluster->text, 0);
    return advice;
}

static void assert_has(const struct cluster *cluster, const char *words)
{
    if (!strstr((const char *)cluster->text.data, words))
        fail_msg("no '%s' in: %s", words, cluster->text.data);
}

// ---- accuracy -----------------------------------------------------------------------------------

enum { RANKS = 100, TOP = 10 };

// The counts that the report covers; ranks beyond RANKS are far from the top.
static void zipf_run(struct cluster *cluster, double theta, uint64_t first, uint32_t exact[RANKS])
{
    enum { KEYS = 1000000, REQUESTS = 60000 };
    struct zipf zipf;

    zipf_init(&zipf, KEYS, theta);
    for (uint32_t i = 0; i < REQUESTS; i++) {
        uint64_t rank = zipf_draw(&zipf, &cluster->rng);

        request(cluster, first + rank);
        if (rank < RANKS)
            exact[rank] += 1;
    }
}

static void period_end(struct cluster *cluster, uint64_t period)
{
    for (uint32_t i = 0; i < MEMBERS; i++)
        traffic_tick(&cluster->loads[i], period * TRAFFIC_PERIOD_US);
}

static void assert_true_top(struct cluster *cluster, uint64_t first, const uint32_t exact[RANKS])
{
    const struct top_list *keys = &cluster->top.lists[HOT_KEYS];

    merge(cluster);
    for (uint32_t place = 0; place < TOP; place++) {
        uint64_t rank = bytes_u64(keys->items[place].names[1].data) - first;
        uint32_t above = 0;

        assert_true(rank < RANKS);
        for (uint32_t other = 0; other < RANKS; other++)
            above += exact[other] > exact[rank];
        if (above >= TOP)
            fail_msg("place %u has a key that %u others exceed", place, above);
    }
}

static void the_true_top_ten_of_a_million_keys(void **state)
{
    static const double thetas[] = {0.99, 1.2};

    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct cluster *cluster = cluster_new(seed);
        uint32_t exact[RANKS] = {0};

        zipf_run(cluster, thetas[seed % 2], 0, exact);
        assert_true_top(cluster, 0, exact);
        assert_int_equal(cluster->top.requests, 60000);
        cluster_free(cluster);
    }
}

// The sketches are full of other keys when the new ones become hot.
static void the_top_ten_follow_a_shift(void **state)
{
    enum { OTHERS = 5000000 };

    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct cluster *cluster = cluster_new(seed);
        uint32_t earlier[RANKS] = {0}, exact[RANKS] = {0};

        zipf_run(cluster, 0.99, 0, earlier);
        period_end(cluster, 1);
        zipf_run(cluster, 0.99, OTHERS, earlier);
        period_end(cluster, 2);
        zipf_run(cluster, 0.99, OTHERS, exact);
        period_end(cluster, 3);
        zipf_run(cluster, 0.99, OTHERS, exact);
        assert_true_top(cluster, OTHERS, exact);
        cluster_free(cluster);
    }
}

// ---- advice -------------------------------------------------------------------------------------

enum { EVEN = 6000 };

static struct cluster *cluster_with_even_load(void)
{
    struct cluster *cluster = cluster_new(1);

    for (uint64_t i = 0; i < EVEN; i++)
        request(cluster, i);
    return cluster;
}

static void even_or_little_load_needs_nothing(void **state)
{
    struct cluster *cluster = cluster_new(1);

    (void)state;
    assert_int_equal(merge(cluster), ADVICE_IDLE);
    for (uint64_t i = 0; i < 120; i++) // so few are uneven by chance
        request(cluster, i);
    assert_int_equal(merge(cluster), ADVICE_BALANCED);
    cluster_free(cluster);
    cluster = cluster_with_even_load();
    assert_int_equal(merge(cluster), ADVICE_BALANCED);
    cluster_free(cluster);
}

// Follows the advice to balance.
static void balance_apply(struct cluster *cluster)
{
    struct draft draft = draft_of(&cluster->topology, cluster->owners, REPLICAS, &cluster->arena);
    struct load_sample sample;

    assert_int_equal(merge(cluster), ADVICE_BALANCE);
    sample = top_sample(&cluster->top, &cluster->arena);
    assert_has(cluster, arena_text(&cluster->arena, "lower the peak to %.2f",
                                   balance_draft(&draft, &sample).after));
}

static void one_key_dominates(void **state)
{
    struct cluster *cluster = cluster_with_even_load();

    (void)state;
    for (uint32_t i = 0; i < EVEN; i++)
        request(cluster, 0x6867666564636261);
    balance_apply(cluster);
    assert_int_equal(merge(cluster), ADVICE_KEY);
    assert_has(cluster, "abcdefgh in b gets ");
    cluster_free(cluster);
}

static void hot_shard_add(struct cluster *cluster, uint64_t requests)
{
    for (uint64_t number = EVEN, count = 0; count < requests; number++) {
        if (key_of(cluster, &number).shard != 5)
            continue;
        for (int i = 0; i < 20; i++, count++)
            request(cluster, number);
    }
}

// A balance alone would help too, but less, and it would move far more data.
static void a_shard_with_many_hot_keys_is_split(void **state)
{
    struct cluster *cluster = cluster_with_even_load();

    (void)state;
    hot_shard_add(cluster, EVEN * 2 / 3);
    assert_int_equal(merge(cluster), ADVICE_DOUBLE);
    assert_has(cluster, "Shard 5 gets 40% of all requests, which limits a balance. Moving ");
    assert_has(cluster, "A doubling is permanent.");
    assert_has(cluster, " the plan step double, and after its commit the step balance.");
    cluster_free(cluster);
}

static void a_warm_shard_is_not_worth_a_doubling(void **state)
{
    struct cluster *cluster = cluster_with_even_load();

    (void)state;
    hot_shard_add(cluster, EVEN / 6);
    assert_int_equal(merge(cluster), ADVICE_BALANCE);
    cluster_free(cluster);
}

// A cold shard gets about six requests, so its count is mostly noise.
static void the_predicted_peak_holds_for_the_true_load(void **state)
{
    enum { RUNS = 8, COLD = 6 * SHARDS, HOT = 1000 };
    double excess = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= RUNS; seed++) {
        struct cluster *cluster = cluster_new(seed);
        struct draft draft = draft_of_goals(&cluster->topology, &cluster->arena);
        struct load_sample sample;
        double loads[MEMBERS];

        for (uint64_t i = 0; i < COLD; i++)
            request(cluster, i);
        hot_shard_add(cluster, HOT);
        merge(cluster);
        sample = top_sample(&cluster->top, &cluster->arena);
        excess -= balance_draft(&draft, &sample).after;
        for (uint32_t shard = 0; shard < SHARDS; shard++)
            sample.loads[shard] = COLD / SHARDS + (shard == 5 ? HOT : 0);
        excess += balance_loads(&draft, &sample, loads);
        cluster_free(cluster);
    }
    assert_true(excess / RUNS < 0.02 && excess / RUNS > -0.02);
}

static void a_short_sample_is_no_verdict(void **state)
{
    struct cluster *cluster = cluster_with_even_load();

    (void)state;
    assert_int_equal(merge(cluster), ADVICE_BALANCED);
    assert_int_equal(top_missing_ms(&cluster->top), 0);
    cluster->reports[3].load.window_ms = 7500;
    assert_int_equal(top_missing_ms(&cluster->top), 2500);
    cluster->text.size = 0;
    assert_int_equal(advice_add(&cluster->top, &cluster->text), ADVICE_IDLE);
    buffer_add_u8(&cluster->text, 0);
    assert_has(cluster, "Try again in 3 s.");
    cluster->reports[1].load.shards.size /= 2; // it has not counted a request since a doubling
    assert_int_equal(top_missing_ms(&cluster->top), TOP_SAMPLE_MS);
    cluster_free(cluster);
}

static void a_busy_member_is_relieved(void **state)
{
    struct cluster *cluster = cluster_with_even_load();

    (void)state;
    for (uint64_t number = EVEN; number < 2 * EVEN; number++) {
        if (topology_rank(&cluster->topology, key_of(cluster, &number).shard, 2) >= 0)
            request(cluster, number);
    }
    assert_int_equal(merge(cluster), ADVICE_BALANCE);
    assert_has(cluster, "Stage the plan step balance.");
    cluster->reports[2].err = ERR_CONNECT;
    assert_int_equal(merge(cluster), ADVICE_IDLE);
    cluster->reports[2].err = 0;
    balance_apply(cluster);
    assert_int_equal(merge(cluster), ADVICE_BALANCED);
    cluster_free(cluster);
}

static void a_small_zone_gets_no_useless_step(void **state)
{
    struct cluster *cluster = cluster_with_even_load();

    (void)state;
    cluster->members[4].zone[0] = 'b';
    assert_int_equal(plan_table(&cluster->topology, NULL, NULL), 0);
    assert_int_equal(merge(cluster), ADVICE_UNEVEN);
    assert_has(cluster, "n5 has 3.00 times");
    cluster_free(cluster);
}

// ---- JSON ---------------------------------------------------------------------------------------

static void json_has_rates_and_missing_members(void **state)
{
    static const uint64_t binary = UINT64_MAX;
    struct cluster *cluster = cluster_new(1);
    struct key key = key_of(cluster, &binary);

    (void)state;
    for (uint32_t i = 0; i < 3 * 20; i++)
        traffic_count_key(&cluster->loads[i % 3], &key, true);
    cluster->reports[2].err = ERR_TIMEOUT;
    cluster->reports[0].load.history = (struct history_point[]){{1, 9, 2, 3}, {5, 5, 5, 5}};
    cluster->reports[0].load.history_count = 2;
    cluster->reports[1].load.history = (struct history_point[]){{10, 8, 7, 30}};
    cluster->reports[1].load.history_count = 1;
    merge(cluster);
    cluster->text.size = 0;
    top_json(&cluster->top, 1, true, &cluster->text);
    history_json(&cluster->top, &cluster->text);
    buffer_add_u8(&cluster->text, 0);
    assert_has(cluster, "{\"window_ms\":10000,\"requests\":40,\"reads_per_s\":0.00,"
                        "\"writes_per_s\":4.00,\"keys\":[{\"bucket\":\"b\","
                        "\"key\":\"//////////8=\",\"key_encoding\":\"base64\",");
    assert_has(cluster, "{\"name\":\"n3\",\"error\":\"TIMEOUT\",\"received_per_s\":0.00,");
    assert_has(cluster, "[0.00,4.00]");
    assert_has(cluster, "[{\"requests_per_s\":11,\"get_p99_us\":9,\"put_p99_us\":7,"
                        "\"repair_owed\":33},{\"requests_per_s\":5,");
    cluster_free(cluster);
}

static void partition_keys_are_shown_as_their_values(void **state)
{
    struct buffer text = {0};

    (void)state;
    names_add_key(&text, slice_of_text("$table.t"), slice_of_text("12345678Sann\n"));
    names_add_key(&text, slice_of_text("$index.t.i"), slice_of_text("12345678N\x02\x83\x05\x03"));
    names_add_key(&text, slice_of_text("b"), slice_of_text("12345678Sann"));
    buffer_add_u8(&text, 0);
    assert_string_equal(text.data, "ann\\x0a4212345678Sann");
    buffer_done(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_true_top_ten_of_a_million_keys),
        cmocka_unit_test(the_top_ten_follow_a_shift),
        cmocka_unit_test(even_or_little_load_needs_nothing),
        cmocka_unit_test(one_key_dominates),
        cmocka_unit_test(a_small_zone_gets_no_useless_step),
        cmocka_unit_test(a_shard_with_many_hot_keys_is_split),
        cmocka_unit_test(a_warm_shard_is_not_worth_a_doubling),
        cmocka_unit_test(the_predicted_peak_holds_for_the_true_load),
        cmocka_unit_test(a_short_sample_is_no_verdict),
        cmocka_unit_test(a_busy_member_is_relieved),
        cmocka_unit_test(json_has_rates_and_missing_members),
        cmocka_unit_test(partition_keys_are_shown_as_their_values),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
