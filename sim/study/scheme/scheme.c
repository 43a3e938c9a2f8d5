// SPDX-License-Identifier: Apache-2.0
// What all schemes share: limits, the list of nodes and its changes, and looking up where a scheme
// is a table of ranges.
#include "sim/study/scheme/scheme.h"

#include "base/check.h"
#include "base/option.h"
#include "node/data/key.h"
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/tokens.h"

#include <stdlib.h>

const struct scheme_kind *const scheme_kinds[] = {
    &scheme_static,           // shards
    &scheme_static_boost,     //
    &scheme_static_balanced,  //
    &scheme_modulo,           // nodes in a row
    &scheme_ring,             // tokens
    &scheme_ring_allocated,   //
    &scheme_ring_equal,       // partitions
    &scheme_ring_token_equal, // both
    &scheme_bounded,          // tokens
    &scheme_multi_probe,      //
    &scheme_maglev,           // a table
    &scheme_jump,             // buckets
    &scheme_rendezvous,       // scores
    &scheme_split,            // ranges
    NULL,
};

const struct scheme_kind *const scheme_key_kinds[] = {&scheme_key_ranges, &scheme_key_split, NULL};

const struct scheme_kind *scheme_find(const char *name)
{
    for (uint32_t i = 0; scheme_kinds[i]; i++) {
        if (strcmp(scheme_kinds[i]->name, name) == 0)
            return scheme_kinds[i];
    }
    for (uint32_t i = 0; scheme_key_kinds[i]; i++) {
        if (strcmp(scheme_key_kinds[i]->name, name) == 0)
            return scheme_key_kinds[i];
    }
    return NULL;
}

// ---------------------------------------------------------------- what kinds ask of a setup

static uint32_t nodes_with_weight(const struct scheme_setup *setup)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < setup->node_count; i++)
        count += setup->nodes[i].weight > 0;
    return count;
}

bool scheme_weights_alike(const struct scheme_setup *setup)
{
    uint32_t weight = 0;

    for (uint32_t i = 0; i < setup->node_count; i++) {
        uint32_t other = setup->nodes[i].weight;

        if (weight && other && weight != other)
            return false;
        weight = other ? other : weight;
    }
    return true;
}

bool scheme_zones_none(const struct scheme_setup *setup)
{
    for (uint32_t i = 0; i < setup->node_count; i++) {
        if (setup->nodes[i].weight && setup->nodes[i].zone != SCHEME_NO_ZONE)
            return false;
    }
    return true;
}

uint32_t scheme_list_present(const struct scheme *scheme, uint16_t *out)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < scheme->setup.node_count; i++) {
        if (scheme->nodes[i].weight)
            out[count++] = (uint16_t)i;
    }
    return count;
}

void scheme_map(struct scheme *scheme, struct ranges *ranges)
{
    ranges_index(ranges);
    ranges_free(scheme->ranges);
    scheme->ranges = ranges;
}

uint64_t scheme_list_bytes(const struct scheme *scheme)
{
    return (uint64_t)scheme->present * SCHEME_NODE_BYTES;
}

// ---------------------------------------------------------------- limits

static bool nodes_refuse(const struct scheme_setup *setup, struct buffer *why)
{
    uint32_t present;

    if (setup->node_count < 1 || setup->node_count > SCHEME_NODES_MAX)
        return option_refuse(why, "the number of nodes must be from 1 to %d, not %u",
                             SCHEME_NODES_MAX, setup->node_count);
    if (setup->replicas < 1 || setup->replicas > SCHEME_REPLICAS_MAX)
        return option_refuse(why, "the replication factor must be from 1 to %d, not %u",
                             SCHEME_REPLICAS_MAX, setup->replicas);
    present = nodes_with_weight(setup);
    if (setup->replicas > present)
        return option_refuse(why,
                             "each replica needs its own node with a weight above 0: the "
                             "replication factor can be at "
                             "most %u, not %u",
                             present, setup->replicas);
    return false;
}

static bool tokens_refuse(const struct scheme_setup *setup, struct buffer *why)
{
    if (setup->vnodes < 1 || setup->vnodes > SCHEME_VNODES_MAX)
        return option_refuse(why, "the number of virtual nodes must be from 1 to %d, not %u",
                             SCHEME_VNODES_MAX, setup->vnodes);
    if (tokens_total(setup) >= RANGES_MAX)
        return option_refuse(why, "the weighted total of virtual nodes must be below %d",
                             RANGES_MAX);
    return false;
}

static bool boost_refuse(const struct scheme_setup *setup, struct buffer *why)
{
    if (setup->boost_shards > setup->shards)
        return option_refuse(
            why, "the number of boosted shards must be at most the shard count, %u, not %u",
            setup->shards, setup->boost_shards);
    if (setup->boost_copies > SCHEME_WIDTH_MAX - setup->replicas)
        return option_refuse(why, "replicas and extra replicas must total at most %d, not %u + %u",
                             SCHEME_WIDTH_MAX, setup->replicas, setup->boost_copies);
    return false;
}

static bool limits_refuse(unsigned uses, const struct scheme_setup *setup, struct buffer *why)
{
    if (nodes_refuse(setup, why))
        return true;
    if (uses & SCHEME_USES_SHARDS &&
        (setup->shards < 1 || setup->shards > SHARDS_MAX || (setup->shards & (setup->shards - 1))))
        return option_refuse(why,
                             "the number of shards must be a power of two from 1 to %d, not %u",
                             SHARDS_MAX, setup->shards);
    if (uses & SCHEME_USES_VNODES && tokens_refuse(setup, why))
        return true;
    if (uses & SCHEME_USES_PARTITIONS && setup->partitions > SCHEME_PARTITIONS_MAX)
        return option_refuse(why,
                             "the number of partitions must be from 1 to %d (0: automatic), not %u",
                             SCHEME_PARTITIONS_MAX, setup->partitions);
    if (uses & SCHEME_USES_BOUND && !(setup->bound > 1 && setup->bound <= SCHEME_NODES_MAX))
        return option_refuse(
            why, "the bound must be above 1 and at most %d times the fair share, not %g",
            SCHEME_NODES_MAX, setup->bound);
    return uses & SCHEME_USES_BOOST && boost_refuse(setup, why);
}

static const char *kind_refuses(const struct scheme_kind *kind, const struct scheme_setup *setup)
{
    if (kind->alike && !scheme_weights_alike(setup))
        return kind->alike;
    return kind->refuse ? kind->refuse(setup) : NULL;
}

bool scheme_refuses(const struct scheme_kind *kind, const struct scheme_setup *setup,
                    struct buffer *why)
{
    const char *text;

    if (limits_refuse(kind->uses, setup, why))
        return true;
    text = kind_refuses(kind, setup);
    if (text)
        buffer_add_format(why, "%s", text);
    return text != NULL;
}

static bool is_prime(uint32_t number)
{
    for (uint32_t i = 2; i * i <= number; i++) {
        if (number % i == 0)
            return false;
    }
    return number > 1;
}

uint32_t scheme_partitions(const struct scheme_kind *kind, const struct scheme_setup *setup)
{
    uint32_t partitions = setup->partitions ? setup->partitions : kind->partitions;

    while (kind->prime && partitions > 2 && !is_prime(partitions))
        partitions -= 1;
    if (kind->prime && partitions < 2)
        return 2;
    return partitions ? partitions : setup->vnodes * setup->node_count;
}

// 0 when the setup is possible; ERR_METHOD when it asks for what the kind does not have.
static int setup_err(const struct scheme_kind *kind, const struct scheme_setup *setup)
{
    struct buffer why = {0};
    bool refused = limits_refuse(kind->uses, setup, &why);

    buffer_done(&why);
    if (refused)
        return ERR_INVALID;
    return kind_refuses(kind, setup) ? ERR_METHOD : 0;
}

// ---------------------------------------------------------------- life

static void nodes_total(struct scheme *scheme)
{
    scheme->present = nodes_with_weight(&scheme->setup);
    scheme->weight = 0;
    for (uint32_t i = 0; i < scheme->setup.node_count; i++)
        scheme->weight += scheme->nodes[i].weight;
}

struct scheme *scheme_new(const struct scheme_kind *kind, const struct scheme_setup *setup)
{
    struct scheme *scheme = memory_new(sizeof *scheme);

    check(setup_err(kind, setup) == 0);
    scheme->kind = kind;
    scheme->setup = *setup;
    scheme->nodes = memory_new(SCHEME_NODES_MAX * sizeof *scheme->nodes);
    memcpy(scheme->nodes, setup->nodes, setup->node_count * sizeof *scheme->nodes);
    scheme->setup.nodes = scheme->nodes;
    if (kind->uses & SCHEME_USES_PARTITIONS)
        scheme->setup.partitions = scheme_partitions(kind, setup);
    scheme->width = setup->replicas;
    nodes_total(scheme);
    scheme->state = memory_new(kind->state);
    if (kind->open)
        kind->open(scheme);
    kind->build(scheme);
    return scheme;
}

void scheme_free(struct scheme *scheme)
{
    if (!scheme)
        return;
    if (scheme->kind->close)
        scheme->kind->close(scheme);
    free(scheme->state);
    ranges_free(scheme->ranges);
    free(scheme->nodes);
    free(scheme);
}

void scheme_observe(struct scheme *scheme, const struct scheme_batch *batch)
{
    if (scheme->kind->observe)
        scheme->kind->observe(scheme, batch);
}

void scheme_settle(struct scheme *scheme)
{
    if (!(scheme->kind->uses & SCHEME_LEARNS))
        return;
    scheme->settled = true;
    scheme->kind->build(scheme);
}

void scheme_forget(struct scheme *scheme)
{
    scheme->observed_requests = 0;
    if (scheme->kind->forget)
        scheme->kind->forget(scheme);
}

// ---------------------------------------------------------------- looking up

void scheme_begin(struct scheme *scheme, uint64_t keys)
{
    if (scheme->kind->begin)
        scheme->kind->begin(scheme, keys);
}

// One loop for each usual width: a row is then copied by a move or two.
static inline void rows_copy(const struct ranges *ranges, const uint32_t *slots, uint32_t count,
                             uint32_t width, uint16_t *out)
{
    for (uint32_t i = 0; i < count; i++)
        memcpy(out + (size_t)i * width, ranges->owners + (size_t)slots[i] * width,
               width * sizeof *out);
}

static void ranges_locate(const struct ranges *ranges, const struct scheme_batch *batch,
                          struct scheme_places *out)
{
    uint32_t own[SCHEME_BATCH_MAX];
    uint32_t *slots = out->slots ? out->slots : own;

    ranges_find_all(ranges, batch->hash, batch->count, slots);
    switch (ranges->width) {
    case 1:
        rows_copy(ranges, slots, batch->count, 1, out->owners);
        break;
    case 3:
        rows_copy(ranges, slots, batch->count, 3, out->owners);
        break;
    default:
        rows_copy(ranges, slots, batch->count, ranges->width, out->owners);
    }
}

void scheme_locate(struct scheme *scheme, const struct scheme_batch *batch,
                   struct scheme_places *out)
{
    check(batch->count <= SCHEME_BATCH_MAX);
    if (!scheme->kind->locate) {
        ranges_locate(scheme->ranges, batch, out);
        return;
    }
    if (out->slots)
        memset(out->slots, 0, batch->count * sizeof *out->slots);
    scheme->kind->locate(scheme, batch, out);
}

uint32_t owners_count(const uint16_t *owners, uint32_t width)
{
    uint32_t count = 0;

    while (count < width && owners[count] != SCHEME_NOBODY)
        count += 1;
    return count;
}

double scheme_fair(const struct scheme *scheme, uint32_t node)
{
    check(node < scheme->setup.node_count);
    return (double)scheme->nodes[node].weight / (double)scheme->weight;
}

// ---------------------------------------------------------------- changes

// Tries the node in its place of the list; all is as before when the scheme cannot be so.
static int node_set(struct scheme *scheme, uint32_t number, struct scheme_node node)
{
    struct scheme_node before = scheme->nodes[number];
    uint32_t count_before = scheme->setup.node_count;
    int err;

    scheme->nodes[number] = node;
    if (number == count_before)
        scheme->setup.node_count += 1;
    err = setup_err(scheme->kind, &scheme->setup);
    if (err) {
        scheme->nodes[number] = before;
        scheme->setup.node_count = count_before;
        return err;
    }
    nodes_total(scheme);
    scheme->kind->build(scheme);
    return 0;
}

int scheme_add(struct scheme *scheme, struct scheme_node node, uint32_t *out_number)
{
    uint32_t number = scheme->setup.node_count;
    int err;

    if (number == SCHEME_NODES_MAX || node.weight == 0)
        return ERR_INVALID;
    err = node_set(scheme, number, node);
    if (err)
        return err;
    if (out_number)
        *out_number = number;
    return 0;
}

static int weight_set(struct scheme *scheme, uint32_t number, uint32_t weight)
{
    struct scheme_node node;

    if (number >= scheme->setup.node_count || scheme->nodes[number].weight == 0)
        return ERR_INVALID;
    node = scheme->nodes[number];
    node.weight = weight;
    return node_set(scheme, number, node);
}

int scheme_remove(struct scheme *scheme, uint32_t number)
{
    return weight_set(scheme, number, 0);
}

int scheme_reweigh(struct scheme *scheme, uint32_t number, uint32_t weight)
{
    return weight ? weight_set(scheme, number, weight) : ERR_INVALID;
}

// Writes the change into the list; false when it cannot be.
static bool nodes_change(struct scheme *scheme, const struct scheme_change *change)
{
    for (uint32_t i = 0; i < change->leave_count; i++) {
        uint32_t number = change->leave[i];

        if (number >= scheme->setup.node_count || scheme->nodes[number].weight == 0)
            return false;
        scheme->nodes[number].weight = 0;
    }
    for (uint32_t i = 0; i < change->join_count; i++) {
        if (scheme->setup.node_count == SCHEME_NODES_MAX || change->join[i].weight == 0)
            return false;
        scheme->nodes[scheme->setup.node_count++] = change->join[i];
    }
    return true;
}

int scheme_change(struct scheme *scheme, const struct scheme_change *change)
{
    uint32_t count = scheme->setup.node_count;
    struct scheme_node before[SCHEME_NODES_MAX];
    int err;

    memcpy(before, scheme->nodes, sizeof before);
    err = nodes_change(scheme, change) ? setup_err(scheme->kind, &scheme->setup) : ERR_INVALID;
    if (err) {
        memcpy(scheme->nodes, before, sizeof before);
        scheme->setup.node_count = count;
        return err;
    }
    nodes_total(scheme);
    scheme->kind->build(scheme);
    return 0;
}

// What a scheme cuts the space into: shards, or partitions, or else tokens.
static void setup_double(unsigned uses, struct scheme_setup *setup)
{
    if (uses & SCHEME_USES_SHARDS)
        setup->shards *= 2;
    else if (uses & SCHEME_USES_PARTITIONS)
        setup->partitions *= 2;
    else
        setup->vnodes *= 2;
}

int scheme_double(struct scheme *scheme)
{
    struct scheme_setup doubled = scheme->setup;
    int err;

    if (!(scheme->kind->uses & SCHEME_DOUBLES))
        return ERR_METHOD;
    setup_double(scheme->kind->uses, &doubled);
    err = setup_err(scheme->kind, &doubled);
    if (err)
        return err;
    if (scheme->kind->twice)
        scheme->kind->twice(scheme);
    scheme->setup = doubled;
    scheme->kind->build(scheme);
    return 0;
}
