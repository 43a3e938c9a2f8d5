// SPDX-License-Identifier: Apache-2.0
// Maglev, multi-probe hashing and Cassandra's tokens against their papers' examples, closed forms,
// and sums made the plain way.
#include "base/check.h"
#include "base/rng.h"
#include "sim/study/scheme/kinds.h"
#include "tests/lib/placing.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct scheme *scheme_of(const char *name, struct placing *placing)
{
    return scheme_new(scheme_find(name), &placing->setup);
}

// What each node has of the first `copies` owners of all ranges, over its fair share.
static void shares_of(const struct scheme *scheme, uint32_t copies, double *out)
{
    for (uint32_t i = 0; i < scheme->setup.node_count; i++)
        out[i] = 0;
    for (uint32_t i = 0; i < scheme->ranges->count; i++) {
        for (uint32_t copy = 0; copy < copies; copy++)
            out[scheme->ranges->owners[(size_t)i * scheme->width + copy]] +=
                ranges_length(scheme->ranges, i) / copies;
    }
    for (uint32_t i = 0; i < scheme->setup.node_count; i++)
        out[i] /= scheme_fair(scheme, i);
}

static double peak_of(const struct scheme *scheme, uint32_t copies)
{
    double shares[SCHEME_NODES_MAX];
    double peak = 0;

    shares_of(scheme, copies, shares);
    for (uint32_t i = 0; i < scheme->setup.node_count; i++)
        peak = shares[i] > peak ? shares[i] : peak;
    return peak;
}

// ---- maglev -------------------------------------------------------------------------------------

// Table 1 of the paper: the orders are 3 0 4 1 5 2 6, 0 2 4 6 1 3 5 and 3 4 5 6 0 1 2.
static void maglev_fills_the_table_of_its_paper(void **state)
{
    struct maglev_turn all[] = {{3, 4, 1}, {0, 2, 1}, {3, 1, 1}};
    struct maglev_turn without[] = {{3, 4, 1}, {3, 1, 1}}; // the second has gone
    static const uint16_t before[] = {1, 0, 1, 0, 2, 2, 0};
    static const uint16_t after[] = {0, 0, 0, 0, 1, 1, 1};
    uint16_t table[7];

    (void)state;
    maglev_fill(all, 3, table, 7);
    assert_memory_equal(table, before, sizeof table);
    maglev_fill(without, 2, table, 7);
    assert_memory_equal(table, after, sizeof table);
}

// "M > 100 N, which will ensure at most a 1% difference" (section 3.4): one entry, exactly.
static void maglev_is_even_to_an_entry(void **state)
{
    static const uint32_t nodes[] = {1, 3, 10, 100, 650};
    struct placing placing;

    (void)state;
    for (uint32_t i = 0; i < sizeof nodes / sizeof *nodes; i++) {
        uint32_t entries = (65537 + nodes[i] - 1) / nodes[i];
        struct scheme *scheme;

        placing_init(&placing, nodes[i], 1, i);
        placing.setup.partitions = 0;
        scheme = scheme_of("maglev", &placing);
        assert_true(fabs(peak_of(scheme, 1) - entries * (double)nodes[i] / 65537) < 1e-9);
        assert_true(peak_of(scheme, 1) < 1.01);
        scheme_free(scheme);
    }
}

static void maglev_gives_turns_by_weight(void **state)
{
    struct placing placing;
    double shares[SCHEME_NODES_MAX];
    struct scheme *scheme;

    (void)state;
    placing_init(&placing, 10, 1, 3);
    placing.setup.partitions = 10000;
    for (uint32_t i = 0; i < 10; i++)
        placing.nodes[i].weight = 30 + 50 * i;
    scheme = scheme_of("maglev", &placing);
    assert_int_equal(scheme->setup.partitions, 9973); // the next lower prime number
    shares_of(scheme, 1, shares);
    for (uint32_t i = 0; i < 10; i++)
        assert_true(fabs(shares[i] - 1) < 0.02);
    scheme_free(scheme);
}

// ---- multi-probe --------------------------------------------------------------------------------

// A key lies with the nodes whose tokens are nearest to any of its positions: all pairs, sorted.
static void multi_probe_takes_the_nearest(void **state)
{
    enum { NODES = 9, KEYS = 300 };
    struct placing_keys keys = placing_keys(KEYS, 0, 4);
    struct placing placing;
    struct scheme *scheme;
    uint16_t *owners;

    (void)state;
    placing_init(&placing, NODES, 3, 4);
    scheme = scheme_of("multi-probe", &placing);
    owners = placing_owners(scheme, &keys, NULL);
    for (uint32_t key = 0; key < KEYS; key++) {
        uint64_t nearest[NODES];

        for (uint32_t node = 0; node < NODES; node++) {
            struct rng rng;
            uint64_t token;

            rng_init(&rng, placing.nodes[node].id);
            token = rng_u64(&rng);
            nearest[node] = token - keys.hash[key];
            for (uint32_t i = 1; i < 21; i++) {
                uint64_t distance = token - rng_mix(keys.hash[key] + i);

                nearest[node] = distance < nearest[node] ? distance : nearest[node];
            }
        }
        for (uint32_t copy = 0; copy < 3; copy++) {
            uint32_t nearer = 0;

            for (uint32_t node = 0; node < NODES; node++)
                nearer += nearest[node] < nearest[owners[key * 3 + copy]];
            assert_int_equal(nearer, copy);
        }
    }
    free(owners);
    scheme_free(scheme);
    placing_keys_done(&keys);
}

// ---- Cassandra's tokens -------------------------------------------------------------------------

// What Cassandra's own test prints for one token a node and one copy (CASSANDRA-12777, the log by
// Gu): 10 and 20 nodes: max 1.25 min 0.63; 30: max 1.88 min 0.94. Every gap is halved in turn.
static void allocated_tokens_halve_the_largest_gap(void **state)
{
    static const struct {
        uint32_t nodes;
        double max, min;
    } known[] = {{10, 1.25, 0.625}, {20, 1.25, 0.625}, {30, 1.875, 0.9375}};
    struct placing placing;

    (void)state;
    for (uint32_t i = 0; i < sizeof known / sizeof *known; i++) {
        double shares[SCHEME_NODES_MAX];
        struct scheme *scheme;

        placing_init(&placing, known[i].nodes, 1, i);
        placing.setup.vnodes = 1;
        scheme = scheme_of("ring-allocated", &placing);
        shares_of(scheme, 1, shares);
        assert_true(fabs(peak_of(scheme, 1) - known[i].max) < 1e-9);
        for (uint32_t node = 0; node < known[i].nodes; node++)
            assert_true(shares[node] > known[i].min - 1e-9);
        scheme_free(scheme);
    }
}

// The bound of Cassandra's tests: no node has more than 1 + 4 / (V N) times the average, from some
// size on. Random tokens are far above it.
static void allocated_tokens_stay_within_the_bound(void **state)
{
    static const uint32_t sizes[][2] = {{4, 2}, {4, 3}, {16, 3}, {4, 5}};
    struct placing placing;

    (void)state;
    for (uint32_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        double bound = 1 + 4.0 / (sizes[i][0] * sizes[i][1]);
        struct scheme *scheme;

        placing_init(&placing, 40, sizes[i][1], i);
        placing.setup.vnodes = sizes[i][0];
        scheme = scheme_of("ring-allocated", &placing);
        for (uint32_t more = 0; more < 10; more++) {
            assert_int_equal(scheme_add(scheme, placing_node(more, SCHEME_NO_ZONE), NULL), 0);
            assert_true(peak_of(scheme, sizes[i][1]) < bound);
        }
        scheme_free(scheme);
        scheme = scheme_of("ring", &placing);
        assert_true(peak_of(scheme, sizes[i][1]) > bound);
        scheme_free(scheme);
    }
}

// Whoever joins takes copies over; none moves between the others.
static void allocated_tokens_of_others_stay(void **state)
{
    struct placing_keys keys = placing_keys(5000, 0, 4);
    struct placing placing;
    struct scheme *scheme;
    uint16_t *before;
    uint16_t *after;

    (void)state;
    placing_init(&placing, 12, 3, 4);
    scheme = scheme_of("ring-allocated", &placing);
    before = placing_owners(scheme, &keys, NULL);
    assert_int_equal(scheme_add(scheme, placing_node(1, SCHEME_NO_ZONE), NULL), 0);
    after = placing_owners(scheme, &keys, NULL);
    for (uint32_t i = 0; i < keys.count * 3; i++) {
        const uint16_t *row = before + i / 3 * 3;

        assert_true(after[i] == 12 || after[i] == row[0] || after[i] == row[1] ||
                    after[i] == row[2]);
    }
    assert_true(fabs(placing_moved(&keys, before, after, 3) - 1.0 / 13) < 0.01);
    free(before);
    free(after);
    scheme_free(scheme);
    placing_keys_done(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(maglev_fills_the_table_of_its_paper),
        cmocka_unit_test(maglev_is_even_to_an_entry),
        cmocka_unit_test(maglev_gives_turns_by_weight),
        cmocka_unit_test(multi_probe_takes_the_nearest),
        cmocka_unit_test(allocated_tokens_halve_the_largest_gap),
        cmocka_unit_test(allocated_tokens_stay_within_the_bound),
        cmocka_unit_test(allocated_tokens_of_others_stay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
