// SPDX-License-Identifier: Apache-2.0
// Static sharding, as quorate itself does it: the shard of a key is the low bits of its hash, and a
// table says which nodes own a shard. The table is made and changed by the node's own planner
// (node/data/topology.h), so that what is measured is what a cluster would do; or by the rule that
// the literature compares with, shard s on nodes s, s+1, ... modulo n.
//
// Members stand in the planner's list in the order of their numbers, those that left with weight 0:
// so an owner in the table is a node's number, and the old table remains true when the list grows.
#include "base/check.h"
#include "base/rng.h"
#include "node/data/key.h"
#include "node/data/planner/copysets.h"
#include "node/data/planner/next.h"
#include "sim/common/number/number.h"
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

static_assert((int)MEMBERS_MAX >= (int)SCHEME_NODES_MAX, "the planner takes every cluster");
static_assert((int)PLAN_REPLICAS_MAX >= (int)SCHEME_REPLICAS_MAX, "and every number of copies");

// The state of all kinds begins with this.
struct shards {
    uint16_t *owners; // setup.shards x setup.replicas node numbers; NULL: not planned yet
    bool doubled;     // the rows are those of half as many shards, twice: nobody is to move now
};

static const char *partners_refuse(const struct scheme_setup *setup)
{
    if (setup->partners && setup->partners < COPYSETS_PER_NODE_MIN * (setup->replicas - 1))
        return "--partners must be 0, or at least 2 x (replicas - 1)";
    return NULL;
}

static const char *shards_refuse(const struct scheme_setup *setup)
{
    if (!setup->successive)
        return partners_refuse(setup);
    if (setup->partners)
        return "--table successive does not support --partners";
    if (!scheme_weights_alike(setup))
        return "--table successive does not support weights: give all nodes the same weight";
    if (!scheme_zones_none(setup))
        return "--table successive does not support zones";
    return NULL;
}

static void successive_plan(const struct scheme *scheme, uint16_t *owners)
{
    uint16_t list[SCHEME_NODES_MAX];
    uint32_t nodes = scheme_list_present(scheme, list);

    for (uint32_t shard = 0; shard < scheme->setup.shards; shard++) {
        for (uint32_t i = 0; i < scheme->setup.replicas; i++)
            *owners++ = list[(shard + i) % nodes];
    }
}

static void members_fill(const struct scheme *scheme, struct member *members)
{
    bool zones = !scheme_zones_none(&scheme->setup);

    for (uint32_t i = 0; i < scheme->setup.node_count; i++) {
        const struct scheme_node *node = &scheme->nodes[i];

        members[i].id = i + 1;
        members[i].weight = node->weight;
        if (node->zone != SCHEME_NO_ZONE)
            snprintf(members[i].zone, sizeof members[i].zone, "zone-%u", node->zone);
        else if (zones) // one of its own: to the planner, having none is a zone as well
            snprintf(members[i].zone, sizeof members[i].zone, "node-%u", i);
    }
}

// In a cluster who stays keeps its place in the row, and who comes gets that of one who goes.
static void places_keep(uint32_t replicas, const uint16_t *old, uint16_t *row)
{
    uint16_t wanted[SCHEME_REPLICAS_MAX];
    uint32_t next = 0;

    memcpy(wanted, row, replicas * sizeof *row);
    for (uint32_t i = 0; i < replicas; i++) {
        bool stays = row_has(wanted, replicas, old[i]);

        while (!stays && row_has(old, replicas, wanted[next]))
            next += 1;
        row[i] = stays ? old[i] : wanted[next++];
    }
}

static void balanced_plan(const struct scheme *scheme, const uint16_t *old, uint16_t *owners)
{
    uint32_t count = scheme->setup.node_count;
    uint32_t replicas = scheme->setup.replicas;
    struct topology topology = {.seed = scheme->setup.seed,
                                .shards = scheme->setup.shards,
                                .replicas = replicas,
                                .partners = scheme->setup.partners,
                                .members = memory_new(count * sizeof *topology.members),
                                .member_count = count,
                                .owners = owners};
    int err;

    members_fill(scheme, topology.members);
    err = plan_table(&topology, old, NULL);
    check(err == 0);
    for (size_t at = 0; old && at < (size_t)topology.shards * replicas; at += replicas)
        places_keep(replicas, old + at, owners + at);
    free(topology.members);
}

// Plans for the nodes as they now are, from the table that there was.
static void shards_plan(struct scheme *scheme)
{
    struct shards *shards = scheme->state;
    size_t places = (size_t)scheme->setup.shards * scheme->setup.replicas;
    uint16_t *owners;

    if (shards->doubled) {
        shards->doubled = false;
        return;
    }
    owners = memory_new(places * sizeof *owners);
    if (scheme->setup.successive)
        successive_plan(scheme, owners);
    else
        balanced_plan(scheme, shards->owners, owners);
    free(shards->owners);
    shards->owners = owners;
}

// Shard i becomes shards i and i + S with the same owners. The next plan leaves them so.
static void shards_double(struct scheme *scheme)
{
    struct shards *shards = scheme->state;
    size_t size = (size_t)scheme->setup.shards * scheme->setup.replicas * sizeof *shards->owners;
    uint16_t *owners = memory_new(2 * size);

    memcpy(owners, shards->owners, size);
    memcpy((uint8_t *)owners + size, shards->owners, size);
    free(shards->owners);
    shards->owners = owners;
    shards->doubled = true;
}

static void shards_close(struct scheme *scheme)
{
    struct shards *shards = scheme->state;

    free(shards->owners);
}

// The ranges of the shards in rows of scheme->width with the owners in front and nobody behind,
// without index; the shard of a range is ranges_number.
static struct ranges *shards_ranges(const struct scheme *scheme)
{
    const struct shards *shards = scheme->state;
    uint32_t replicas = scheme->setup.replicas;
    struct ranges *ranges = ranges_new(scheme->setup.shards, scheme->width);

    ranges->reversed = true;
    memset(ranges->owners, 0xff, (size_t)ranges->count * scheme->width * sizeof *ranges->owners);
    ranges_even(ranges);
    for (uint32_t range = 0; range < ranges->count; range++)
        memcpy(ranges->owners + (size_t)range * scheme->width,
               shards->owners + (size_t)ranges_number(ranges, range) * replicas,
               replicas * sizeof *ranges->owners);
    return ranges;
}

// Bytes of the table and the list of nodes.
static uint64_t shards_metadata(const struct scheme *scheme)
{
    uint64_t places = (uint64_t)scheme->setup.shards * scheme->setup.replicas;

    return scheme_list_bytes(scheme) + places * SCHEME_OWNER_BYTES;
}

static void static_build(struct scheme *scheme)
{
    shards_plan(scheme);
    scheme_map(scheme, shards_ranges(scheme));
}

const struct scheme_kind scheme_static = {
    .name = "static",
    .text = "hash modulo a power-of-two shard count, with a balanced owner table",
    .paper = "quorate's own; fixed slots as in Redis Cluster, Couchbase's vBuckets",
    .uses = SCHEME_USES_SHARDS | SCHEME_USES_TABLE | SCHEME_DOUBLES,
    .refuse = shards_refuse,
    .state = sizeof(struct shards),
    .build = static_build,
    .twice = shards_double,
    .metadata = shards_metadata,
    .close = shards_close,
};

// ---------------------------------------------------------------- more copies of hot shards
//
// Static sharding where the hottest shards get more copies: the hope that a hot shard is cured by
// giving it more servers.
//
// Load is learned by the finest shards that there can be, so that halves of a doubled shard are
// known too. The hottest shards then get their copies in turn, the hottest first, each copy on the
// node that has least for its weight and does not own the shard yet. What a shard's load is, its
// copies share; a node's load is counted along, so the next copy knows of those before. When nodes
// change, copies stay where they were if they can: only those that are missing are given anew.

struct hot_shard {
    uint32_t shard;
    double load;
};

struct boost {
    struct shards shards;
    double learned[SHARDS_MAX]; // load by the low bits of the hash
};

// What is needed while copies are given out.
struct giving {
    struct scheme *scheme;
    struct ranges *ranges;
    double load[SCHEME_NODES_MAX]; // of each node
};

static void boost_open(struct scheme *scheme)
{
    scheme->width = scheme->setup.replicas + scheme->setup.boost_copies;
}

static void boost_observe(struct scheme *scheme, const struct scheme_batch *batch)
{
    struct boost *boost = scheme->state;

    for (uint32_t i = 0; i < batch->count; i++)
        boost->learned[batch->hash[i] & (SHARDS_MAX - 1)] += batch->load[i];
}

static void boost_forget(struct scheme *scheme)
{
    struct boost *boost = scheme->state;

    memset(boost->learned, 0, sizeof boost->learned);
}

static int hotter(const void *left, const void *right)
{
    const struct hot_shard *a = left;
    const struct hot_shard *b = right;

    if (a->load != b->load)
        return a->load > b->load ? -1 : 1;
    return a->shard < b->shard ? -1 : 1;
}

// All shards, the hottest first. The caller frees them.
static struct hot_shard *shards_by_load(const struct scheme *scheme)
{
    const struct boost *boost = scheme->state;
    uint32_t count = scheme->setup.shards;
    struct hot_shard *shards = memory_new(count * sizeof *shards);

    for (uint32_t shard = 0; shard < count; shard++)
        shards[shard].shard = shard;
    for (uint32_t i = 0; i < SHARDS_MAX; i++)
        shards[i & (count - 1)].load += boost->learned[i];
    qsort(shards, count, sizeof *shards, hotter);
    return shards;
}

static uint32_t boosted_count(const struct scheme *scheme)
{
    uint32_t hundredth = scheme->setup.shards / 100;

    if (scheme->setup.boost_shards)
        return scheme->setup.boost_shards;
    return hundredth ? hundredth : 1;
}

static uint16_t *shard_row(const struct ranges *ranges, uint32_t shard)
{
    return ranges->owners + (size_t)ranges_find(ranges, shard) * ranges->width;
}

// Takes over the copies that a shard had beside its owners in the map before.
static void copies_keep(struct giving *giving, uint32_t shard)
{
    const struct scheme *scheme = giving->scheme;
    const struct ranges *old = scheme->ranges;
    uint16_t *row = shard_row(giving->ranges, shard);
    uint32_t count = scheme->setup.replicas;
    const uint16_t *before;

    if (!old)
        return;
    before = shard_row(old, shard);
    for (uint32_t i = scheme->setup.replicas; i < scheme->width; i++) {
        uint16_t node = before[i];

        if (node != SCHEME_NOBODY && scheme->nodes[node].weight && !row_has(row, count, node))
            row[count++] = node;
    }
}

// Adds a shard's load, or takes it off, in equal parts to its copies.
static void load_share(struct giving *giving, const struct hot_shard *shard, double sign)
{
    const uint16_t *row = shard_row(giving->ranges, shard->shard);
    uint32_t count = owners_count(row, giving->ranges->width);

    for (uint32_t i = 0; i < count; i++)
        giving->load[row[i]] += sign * shard->load / count;
}

// The node for one more copy: of those whose zone has fewest, the one with least load.
static uint16_t copy_place(const struct giving *giving, const uint16_t *row, uint32_t count)
{
    const struct scheme *scheme = giving->scheme;
    uint16_t best = SCHEME_NOBODY;
    uint32_t best_copies = 0;
    double best_load = 0;

    for (uint32_t i = 0; i < scheme->setup.node_count; i++) {
        uint16_t node = (uint16_t)i;
        uint32_t copies;
        double load;

        if (scheme->nodes[i].weight == 0 || row_has(row, count, node))
            continue;
        copies = row_in_zone(scheme, row, count, node);
        load = giving->load[i] / scheme->nodes[i].weight;
        if (best != SCHEME_NOBODY &&
            (copies > best_copies || (copies == best_copies && load >= best_load)))
            continue;
        best = node;
        best_copies = copies;
        best_load = load;
    }
    return best;
}

static void copies_give(struct giving *giving, const struct hot_shard *shard)
{
    uint32_t width = giving->scheme->width;
    uint16_t *row = shard_row(giving->ranges, shard->shard);

    for (uint32_t count = owners_count(row, width); count < width; count++) {
        uint16_t node = copy_place(giving, row, count);

        if (node == SCHEME_NOBODY)
            break;
        load_share(giving, shard, -1);
        row[count] = node;
        load_share(giving, shard, 1);
    }
}

static void shards_boost(struct scheme *scheme, struct ranges *ranges)
{
    struct giving giving = {.scheme = scheme, .ranges = ranges};
    struct hot_shard *shards = shards_by_load(scheme);
    uint32_t boosted = boosted_count(scheme);

    for (uint32_t i = 0; i < boosted; i++)
        copies_keep(&giving, shards[i].shard);
    for (uint32_t i = 0; i < scheme->setup.shards; i++)
        load_share(&giving, &shards[i], 1);
    for (uint32_t i = 0; i < boosted; i++)
        copies_give(&giving, &shards[i]);
    free(shards);
}

static void boost_build(struct scheme *scheme)
{
    struct ranges *ranges;

    shards_plan(scheme);
    ranges = shards_ranges(scheme);
    ranges_index(ranges);
    if (scheme->settled && scheme->setup.boost_copies)
        shards_boost(scheme, ranges);
    ranges_free(scheme->ranges);
    scheme->ranges = ranges;
}

static uint64_t boost_metadata(const struct scheme *scheme)
{
    uint64_t row = sizeof(uint32_t) + (uint64_t)scheme->setup.boost_copies * SCHEME_OWNER_BYTES;

    return shards_metadata(scheme) + boosted_count(scheme) * row;
}

const struct scheme_kind scheme_static_boost = {
    .name = "static-boost",
    .text = "static, with extra replicas of the hottest shards",
    .paper = "selective replication; compare Fan et al., \"Small Cache, Big Effect\", SoCC 2011",
    .uses =
        SCHEME_USES_SHARDS | SCHEME_USES_TABLE | SCHEME_USES_BOOST | SCHEME_LEARNS | SCHEME_DOUBLES,
    .refuse = shards_refuse,
    .state = sizeof(struct boost),
    .open = boost_open,
    .build = boost_build,
    .observe = boost_observe,
    .forget = boost_forget,
    .twice = shards_double,
    .metadata = boost_metadata,
    .close = shards_close,
};

// ---------------------------------------------------------------- placement by load
//
// What a cluster does if its operator runs `cluster plan balance` after every change. The node's
// planner sees only a sample of the requests, whereas the result is judged by the true loads.

enum { SAMPLE_REQUESTS = 300000 }; // 15 seconds at 20,000 a second
enum { PIN_BYTES = 19, LOAD_BYTES = 2 };

struct balanced {
    struct boost boost; // for the table and the learned loads
    struct topology *topology;
    struct rng rng;
};

static void balanced_open(struct scheme *scheme)
{
    struct balanced *balanced = scheme->state;
    struct topology *topology = balanced->topology = memory_new(sizeof *topology);
    size_t places = (size_t)scheme->setup.shards * scheme->setup.replicas;

    *topology = (struct topology){.seed = scheme->setup.seed,
                                  .shards = scheme->setup.shards,
                                  .replicas = scheme->setup.replicas,
                                  .partners = scheme->setup.partners,
                                  .owners = memory_new(places * sizeof *topology->owners),
                                  .since = memory_new(places * sizeof *topology->since)};
    balanced_plan(scheme, NULL, topology->owners);
    rng_init(&balanced->rng, rng_mix(scheme->setup.seed));
}

// A count with the mean and variance of a Poisson variable. Twelve uniform draws are nearly normal.
static uint32_t count_draw(struct rng *rng, double mean)
{
    double normal = -6, count;

    for (int i = 0; i < 12; i++)
        normal += (double)(rng_u64(rng) >> 11) * 0x1p-53;
    count = mean + normal * number_sqrt(mean) + 0.5;
    return count > 0 ? (uint32_t)count : 0;
}

// The planner judges the noise by the counts, so a short window must not look like a long one.
static uint32_t count_sample(struct scheme *scheme, double load, double total)
{
    struct balanced *balanced = scheme->state;

    if (scheme->observed_requests && scheme->observed_requests <= SAMPLE_REQUESTS)
        return (uint32_t)((double)scheme->observed_requests * load / total + 0.5);
    return count_draw(&balanced->rng, SAMPLE_REQUESTS * load / total);
}

static void balanced_sample(struct scheme *scheme)
{
    struct balanced *balanced = scheme->state;
    struct hot_shard *shards = shards_by_load(scheme);
    uint32_t *loads = memory_new(scheme->setup.shards * sizeof *loads);
    double total = 0;

    for (uint32_t i = 0; i < scheme->setup.shards; i++)
        total += shards[i].load;
    for (uint32_t i = 0; total > 0 && i < scheme->setup.shards; i++)
        loads[shards[i].shard] = count_sample(scheme, shards[i].load, total);
    next_set_loads(balanced->topology, loads, 0);
    free(loads);
    free(shards);
}

static void balanced_build(struct scheme *scheme)
{
    struct balanced *balanced = scheme->state;
    struct topology *topology = balanced->topology;

    free(topology->members);
    topology->member_count = scheme->setup.node_count;
    topology->members = memory_new(topology->member_count * sizeof *topology->members);
    members_fill(scheme, topology->members);
    if (topology->shards < scheme->setup.shards) {
        check(next_double(topology));
    } else if (scheme->ranges) {
        if (scheme->settled)
            balanced_sample(scheme);
        check(next_plan(topology, NULL) == 0);
    }
    for (uint32_t i = 0; i < topology->handover_count; i++)
        topology->owners[topology->handovers[i].place] = topology->handovers[i].heir;
    topology->handover_count = 0;
    balanced->boost.shards.owners = topology->owners;
    scheme_map(scheme, shards_ranges(scheme));
}

static uint64_t balanced_metadata(const struct scheme *scheme)
{
    const struct topology *topology = ((const struct balanced *)scheme->state)->topology;

    return shards_metadata(scheme) + (uint64_t)topology->pin_count * PIN_BYTES +
           (uint64_t)topology->shards * LOAD_BYTES;
}

static void balanced_close(struct scheme *scheme)
{
    topology_free(((struct balanced *)scheme->state)->topology);
}

const struct scheme_kind scheme_static_balanced = {
    .name = "static-balanced",
    .text = "static, with shards placed by their sampled load",
    .paper = "quorate's own: cluster plan balance",
    .uses = SCHEME_USES_SHARDS | SCHEME_LEARNS | SCHEME_DOUBLES,
    .refuse = partners_refuse,
    .state = sizeof(struct balanced),
    .open = balanced_open,
    .build = balanced_build,
    .observe = boost_observe,
    .forget = boost_forget,
    .metadata = balanced_metadata,
    .close = balanced_close,
};
