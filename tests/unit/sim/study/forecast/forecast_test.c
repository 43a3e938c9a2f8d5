// SPDX-License-Identifier: Apache-2.0
// Forecasts of small clusters whose answers can be worked out on paper.
#include "base/check.h"
#include "base/rng.h"
#include "base/text.h"
#include "node/data/planner/regional.h"
#include "node/data/region.h"
#include "sim/study/forecast/prediction.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SHARDS = 16, NODES = 6 };

struct fixture {
    struct arena arena;
    struct buffer text;
    struct export export;
    struct prediction prediction;
};

// Two nodes in each of the zones a, b and c; or, with regions, three nodes in eu and in us.
static void topology_add(const char *regions, struct buffer *out)
{
    struct member members[NODES] = {0};
    uint16_t owners[SHARDS * REPLICAS_MAX];
    struct topology topology = {.epoch = 1,
                                .cluster = 1,
                                .shards = SHARDS,
                                .replicas = 3,
                                .members = members,
                                .member_count = NODES,
                                .owners = owners};
    struct buffer bytes = {0};

    for (int i = 0; i < NODES; i++) {
        members[i] = (struct member){.id = (uint64_t)i + 1, .weight = 100};
        (void)snprintf(members[i].name, sizeof members[i].name, "<n%d>", i + 1);
        (void)snprintf(members[i].host, sizeof members[i].host, "h%d", i + 1);
        if (regions)
            memcpy(members[i].region, i < 3 ? "eu" : "us", 2);
        else
            members[i].zone[0] = (char)('a' + i / 2);
    }
    if (regions) {
        assert_null(regions_read(slice_of_text(regions), &topology.regions));
        topology.replicas = regions_copies(&topology.regions);
    }
    assert_int_equal(plan_regions(&topology, NULL, NULL), 0);
    topology_encode(&topology, &bytes);
    text_add_base64(out, buffer_slice(&bytes));
    buffer_done(&bytes);
}

// Each shard has 30 reads and 10 writes a second, and shard 0 also a key with 600 reads. With
// regions, they are 40 ms apart and only eu has clients.
static void text_make(const char *regions, struct buffer *out)
{
    buffer_add_format(out, "{\"format\":\"quorate-cluster-export\",\"version\":1,\"requests\":9000,"
                           "\"hot_keys\":[{\"hash\":\"0000000000000010\",\"rates\":[600,0]}],"
                           "\"candidates\":[{\"id\":\"0000000000000009\",\"name\":\"spare\","
                           "\"zone\":\"a\",\"host\":\"h9\",\"weight\":100},"
                           "{\"id\":\"000000000000000a\",\"name\":\"spare.2\","
                           "\"zone\":\"a\",\"host\":\"h9\",\"weight\":100}],\"members\":[");
    for (int i = 0; i < NODES; i++) {
        buffer_add_format(out, "%s{\"received_per_s\":%d,\"round_trip_us\":[", i ? "," : "",
                          !regions || i < 3);
        for (int j = 0; j < NODES; j++)
            buffer_add_format(out, "%s%d", j ? "," : "",
                              i == j                      ? 0
                              : regions && i / 3 != j / 3 ? 40000
                                                          : 200);
        buffer_add_format(out, "]}");
    }
    buffer_add_format(out, "],\"shard_rates\":[[630,10]");
    for (int shard = 1; shard < SHARDS; shard++)
        buffer_add_format(out, ",[30,10]");
    buffer_add_format(out, "],\"topology\":\"");
    topology_add(regions, out);
    buffer_add_format(out, "\"}");
}

static struct fixture *fixture_new(const char *regions, struct scenario_options question)
{
    struct fixture *fixture = memory_new(sizeof *fixture);
    struct prediction *prediction = &fixture->prediction;

    text_make(regions, &fixture->text);
    assert_null(export_read(buffer_slice(&fixture->text), &fixture->arena, &fixture->export));
    assert_null(
        scenarios_make(&fixture->export, &question, &fixture->arena, &prediction->scenarios));
    staleness_make(&prediction->scenarios.list[0]->load, 0.5, 1, &prediction->staleness);
    return fixture;
}

static void fixture_free(struct fixture *fixture)
{
    scenarios_done(&fixture->prediction.scenarios);
    topology_free(fixture->export.topology);
    buffer_done(&fixture->text);
    arena_done(&fixture->arena);
    free(fixture);
}

static const struct scenario *scenario_named(const struct fixture *fixture, const char *name)
{
    for (uint32_t i = 0; i < fixture->prediction.scenarios.count; i++) {
        if (strcmp(fixture->prediction.scenarios.list[i]->name, name) == 0)
            return fixture->prediction.scenarios.list[i];
    }
    fail_msg("there is no scenario %s", name);
    return NULL;
}

static const struct stale_pair *pair_of(const struct fixture *fixture, enum level write,
                                        enum level read)
{
    const struct staleness *staleness = &fixture->prediction.staleness;

    for (uint32_t i = 0; i < staleness->count; i++) {
        if (staleness->pairs[i].write == write && staleness->pairs[i].read == read)
            return &staleness->pairs[i];
    }
    return NULL;
}

static void zones_share_the_load(void **state)
{
    struct scenario_options question = {
        .reads = LEVEL_OF_QUORUM, .plan = "join spare;copies 5", .add = 3};
    struct fixture *fixture = fixture_new(NULL, question);
    const double writes = 160, reads = 1080;
    const struct scenario *one = scenario_named(fixture, "now");

    (void)state;
    assert_float_equal(load_total(&one->load), (3 * writes + 2 * reads), 0.01);
    assert_float_equal(scenario_peak(one), 8 * (10 + 20) + 400, 0.01);
    one = scenario_named(fixture, "double the shards");
    assert_true(one->moved == 0 && one->topology->shards == 2 * SHARDS);
    assert_float_equal(scenario_peak(one), 640, 0.01);
    one = scenario_named(fixture, "balance the load"); // two shards leave each hot member
    assert_int_equal(one->moved, 6);
    assert_float_equal(scenario_peak(one), 580, 0.01);
    one = scenario_named(fixture, "lose zone b");
    assert_true(scenario_peak(one) >= 8 * (10 + 30) + 600);
    assert_float_equal(load_total(&one->load), (3 * writes + 2 * reads), 0.01);
    assert_float_equal(one->load.without_majority, 0, 0);
    one = scenario_named(fixture, "join spare;copies 5");
    assert_true(one->topology->replicas == 5 && one->topology->member_count == NODES + 2);
    assert_float_equal(load_total(&one->load), (5 * writes + 3 * reads), 0.01);
    one = scenario_named(fixture, "add 3 nodes");
    assert_true(one->moved > 0 && scenario_peak(one) < 640 && scenario_peak(one) > 400);
    one = scenario_named(fixture, "consistent hashing");
    assert_float_equal(load_total(&one->load), (3 * writes + 2 * reads), 0.01);
    assert_true(one->peak_low <= scenario_peak(one) && scenario_peak(one) < one->peak_high);
    assert_null(pair_of(fixture, LEVEL_OF_LOCAL, LEVEL_OF_LOCAL));
    assert_float_equal(pair_of(fixture, LEVEL_OF_QUORUM, LEVEL_OF_QUORUM)->stale, 0, 0);
    fixture_free(fixture);
}

static void reads_stay_near_their_clients(void **state)
{
    struct fixture *fixture =
        fixture_new("us=3,eu=2", (struct scenario_options){.reads = LEVEL_OF_LOCAL});
    const struct load *now = &scenario_named(fixture, "now")->load;
    const struct stale_pair *local = pair_of(fixture, LEVEL_OF_LOCAL, LEVEL_OF_LOCAL);

    (void)state;
    for (int us = 3; us < NODES; us++)
        assert_float_equal(now->operations[us], 160, 0.01);
    assert_float_equal(load_total(now), (5 * 160 + 2 * 1080), 0.01);
    assert_float_equal(scenario_named(fixture, "lose region eu")->load.without_majority, 0, 0);
    assert_float_equal(scenario_named(fixture, "lose region us")->load.without_majority, 1240,
                       0.01);
    assert_true(local->stale == 0 && local->write_ms < 5 && local->read_ms < 5);
    assert_in_range((uint64_t)pair_of(fixture, LEVEL_OF_EACH, LEVEL_OF_LOCAL)->write_ms, 40, 45);

    fixture->export.sites[0].clients = fixture->export.sites[1].clients = 0.5;
    staleness_make(now, 0.5, 1, &fixture->prediction.staleness);
    assert_float_equal(local->stale, 0.5, 0.02);
    assert_in_range((uint64_t)local->fresh_ms, 17, 21);
    assert_float_equal(pair_of(fixture, LEVEL_OF_EACH, LEVEL_OF_LOCAL)->stale, 0, 0);
    assert_float_equal(pair_of(fixture, LEVEL_OF_QUORUM, LEVEL_OF_QUORUM)->stale, 0, 0);
    fixture_free(fixture);
}

static void names_stay_text_in_the_page(void **state)
{
    struct fixture *fixture =
        fixture_new(NULL, (struct scenario_options){.plan = "leave <n1>", .add = 1});
    struct buffer page = {0};

    (void)state;
    prediction_page(&fixture->prediction, "quorate-sim forecast", 1, &page);
    buffer_add_u8(&page, 0);
    assert_non_null(strstr((char *)page.data, "leave &#60;n1&#62;"));
    assert_null(strstr((char *)page.data, "<n1>"));
    buffer_done(&page);
    fixture_free(fixture);
}

static void an_impossible_plan_is_explained(void **state)
{
    struct fixture *fixture = fixture_new(NULL, (struct scenario_options){0});
    struct scenarios scenarios;
    const char *why =
        scenarios_make(&fixture->export, &(struct scenario_options){.plan = "leave n9"},
                       &fixture->arena, &scenarios);

    (void)state;
    assert_non_null(strstr(why, "n9 is not a member"));
    scenarios_done(&scenarios);
    fixture_free(fixture);
}

// A changed byte either gives an error or an export that can be forecast.
static void damaged_files_do_no_harm(void **state)
{
    static struct export export;
    struct buffer text = {0};
    uint32_t refused = 0;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int round = 0; round < 1500; round++) {
        struct arena arena = {0};
        struct load *load = arena_new(&arena, sizeof *load);

        text.size = 0;
        text_make(round % 2 ? "eu=2,us=1" : NULL, &text);
        text.data[rng_below(&rng, text.size)] = (uint8_t) "0159e-.\"[]A"[rng_below(&rng, 11)];
        export = (struct export){0};
        if (export_read(buffer_slice(&text), &arena, &export)) {
            refused++;
        } else {
            load_begin(load, &export, export.topology, LEVEL_OF_LOCAL);
            load_add_all(load);
            assert_true(load_total(load) > 0);
        }
        topology_free(export.topology);
        arena_done(&arena);
    }
    assert_in_range(refused, 1000, 1499);
    buffer_done(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(zones_share_the_load),
        cmocka_unit_test(reads_stay_near_their_clients),
        cmocka_unit_test(names_stay_text_in_the_page),
        cmocka_unit_test(an_impossible_plan_is_explained),
        cmocka_unit_test(damaged_files_do_no_harm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
