// SPDX-License-Identifier: Apache-2.0
#include "sim/study/question/risk.h"

#include "base/check.h"
#include "node/data/topology.h"
#include "sim/common/number/number.h"
#include "sim/common/number/summary.h"

#include <stdlib.h>

enum { OUTAGE_DRAWS = 4000 };

struct copyset {
    uint16_t nodes[REPLICAS_MAX]; // ascending, then zeros
};

struct census {
    const struct risk_table *table;
    struct copyset *sets; // ascending, on the heap
    uint32_t count;
};

static double binomial(uint32_t n, uint32_t k)
{
    double result = 1;

    for (uint32_t i = 0; i < k; i++)
        result = result * (n - i) / (i + 1);
    return result;
}

static int node_order(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

static int set_order(const void *a, const void *b)
{
    const struct copyset *left = a, *right = b;
    int order = 0;

    for (uint32_t i = 0; i < REPLICAS_MAX && !order; i++)
        order = left->nodes[i] - right->nodes[i];
    return order;
}

static struct census census_take(const struct risk_table *table)
{
    struct copyset *sets = memory_new(table->rows * sizeof *sets);
    uint32_t count = 0;

    check(table->nodes <= MEMBERS_MAX && table->replicas <= REPLICAS_MAX);
    for (size_t row = 0; row < table->rows; row++) {
        memcpy(sets[row].nodes, &table->owners[row * table->replicas],
               table->replicas * sizeof *table->owners);
        qsort(sets[row].nodes, table->replicas, sizeof *table->owners, node_order);
    }
    qsort(sets, table->rows, sizeof *sets, set_order);
    for (uint32_t row = 0; row < table->rows; row++) {
        if (!count || set_order(&sets[row], &sets[count - 1]))
            sets[count++] = sets[row];
    }
    return (struct census){table, sets, count};
}

// Identifies the nodes that the mask selects. Up to five fit into a double exactly.
static double subset_key(const struct copyset *set, uint32_t mask)
{
    double key = 0;

    for (; mask; mask &= mask - 1)
        key = key * MEMBERS_MAX + set->nodes[__builtin_ctz(mask)];
    return key;
}

// How many distinct groups of `size` nodes lie within some copyset.
static uint32_t subsets_count(const struct census *census, uint32_t size)
{
    uint32_t replicas = census->table->replicas, count = 0, distinct = 0;
    double *keys = memory_new((size_t)binomial(replicas, size) * census->count * sizeof *keys);

    for (uint32_t mask = 0; mask < 1U << replicas; mask++) {
        if ((uint32_t)__builtin_popcount(mask) != size)
            continue;
        for (uint32_t i = 0; i < census->count; i++)
            keys[count++] = subset_key(&census->sets[i], mask);
    }
    numbers_sort(keys, count);
    for (uint32_t i = 0; i < count; i++)
        distinct += i == 0 || keys[i] != keys[i - 1];
    free(keys);
    return distinct;
}

static void partners_measure(const struct risk_table *table, struct risk *out)
{
    size_t nodes = table->nodes;
    double *shared = memory_new(nodes * nodes * sizeof *shared); // by pair of nodes

    for (uint32_t place = 0; place < table->rows * table->replicas; place++) {
        uint32_t row = place / table->replicas;

        for (uint32_t rank = 0; rank < table->replicas; rank++)
            shared[table->owners[place] * nodes + table->owners[row * table->replicas + rank]] +=
                table->sizes ? table->sizes[row] : 1;
    }
    for (size_t node = 0; node < nodes; node++) {
        const double *with = &shared[node * nodes];
        uint32_t partners = 0;

        for (size_t other = 0; other < nodes; other++) {
            double part;

            if (other == node || with[other] == 0)
                continue;
            part = with[other] / with[node] / (table->replicas - 1);
            out->takeover = part > out->takeover ? part : out->takeover;
            partners += 1;
        }
        out->partners = partners > out->partners ? partners : out->partners;
    }
    free(shared);
}

struct risk risk_of(const struct risk_table *table)
{
    struct census census = census_take(table);
    uint32_t failures = table->replicas - table->replicas / 2;
    struct risk risk = {.copysets = census.count,
                        .majority_failures = failures,
                        .majority_chance =
                            subsets_count(&census, failures) / binomial(table->nodes, failures),
                        .loss_chance = census.count / binomial(table->nodes, table->replicas)};

    partners_measure(table, &risk);
    free(census.sets);
    return risk;
}

// ---- outages ------------------------------------------------------------------------------------

struct outage {
    struct census census;
    uint32_t starts[MEMBERS_MAX + 1]; // by node: the first copyset that begins with it or later
    struct rng rng;
};

// Fails the nodes of `doomed`, if given, and random others. Returns how many copysets that
// destroys, or `enough` if they are more.
static uint32_t outage_draw(struct outage *outage, uint32_t failed, const struct copyset *doomed,
                            uint32_t enough)
{
    const struct risk_table *table = outage->census.table;
    bool is_down[MEMBERS_MAX] = {0};
    uint16_t down[MEMBERS_MAX];
    uint32_t destroyed = 0;

    for (uint32_t count = 0; count < failed;) {
        uint16_t node = doomed && count < table->replicas
                            ? doomed->nodes[count]
                            : (uint16_t)rng_below(&outage->rng, table->nodes);

        if (!is_down[node])
            down[count++] = node;
        is_down[node] = true;
    }
    for (uint32_t i = 0; i < failed; i++) {
        uint32_t end = outage->starts[down[i] + 1];

        for (uint32_t set = outage->starts[down[i]]; set < end && destroyed < enough; set++) {
            uint32_t rank = 1;

            while (rank < table->replicas && is_down[outage->census.sets[set].nodes[rank]])
                rank += 1;
            destroyed += rank == table->replicas;
        }
    }
    return destroyed;
}

// Plain sampling would rarely see a rare loss. Each draw then destroys one copyset on purpose, and
// is divided among all that it destroys (the estimator of Karp and Luby).
double risk_of_outage(const struct risk_table *table, uint32_t failed, uint64_t seed)
{
    struct outage outage = {.census = census_take(table)};
    struct copyset *sets = outage.census.sets;
    uint32_t count = outage.census.count;
    double expected =
        count * binomial(failed, table->replicas) / binomial(table->nodes, table->replicas);
    double sum = 0;

    check(failed >= table->replicas && failed <= table->nodes);
    rng_init(&outage.rng, seed);
    for (uint32_t set = 0; set < count; set++)
        outage.starts[sets[set].nodes[0] + 1] += 1;
    for (uint32_t node = 0; node < table->nodes; node++)
        outage.starts[node + 1] += outage.starts[node];
    for (uint32_t draw = 0; draw < OUTAGE_DRAWS; draw++) {
        if (expected < 1)
            sum += expected /
                   outage_draw(&outage, failed, &sets[rng_below(&outage.rng, count)], count);
        else
            sum += outage_draw(&outage, failed, NULL, 1);
    }
    free(sets);
    return sum / OUTAGE_DRAWS;
}

double risk_by_formula(double copysets, uint32_t nodes, uint32_t replicas, uint32_t failed)
{
    double fatal = copysets / binomial(nodes, replicas);

    return fatal < 1 ? -number_expm1(binomial(failed, replicas) * number_log1p(-fatal)) : 1;
}
