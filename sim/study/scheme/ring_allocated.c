// SPDX-License-Identifier: Apache-2.0
// A ring whose tokens are chosen: Cassandra's allocation for a replication factor (CASSANDRA-7032,
// by Lambov; in Cassandra since 3.0 as allocate_tokens_for_keyspace). A node that joins may put a
// token into the middle of any gap. It takes one after the other, each time the one that evens out
// best what tokens and nodes hold, all copies counted:
//
//     sum over tokens ((held - fair) / V)^2  +  sum over nodes (held / V - fair)^2
//
// Tokens of others never move, so only what the new ones take moves. A token holds what lies
// between it and the first token backwards that ends its reach: the next of its own node, or that
// of the N-th other node:
//
//     a    b    c    b    a    d          N = 2: d holds from b on, a from b on (not from c:
//          |___________   |               b and c stand between)
//
// The first N nodes, and a node with more tokens than there are, throw theirs at random, as there.
// With N zones or more, zones take the part of nodes in that rule, like Cassandra's racks.
#include "base/check.h"
#include "base/heap.h"
#include "base/rng.h"
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"
#include "sim/study/scheme/tokens.h"

#include <stdlib.h>

struct allocated {
    struct tokens tokens; // as they are
};

// A place of the ring in the making.
struct place {
    uint64_t position;
    uint16_t node;
    uint16_t group;
    uint32_t before, after; // places
    double held;            // share of the space that the token has a copy of
};

struct candidate {
    struct heap_item item;
    uint64_t position;
    uint32_t after; // the place that ends the gap
};

// The groups that a walk has met: those with its number.
struct meeting {
    uint32_t walk;
    uint32_t last[SCHEME_NODES_MAX]; // walk that met the group
};

struct ring {
    const struct scheme *scheme;
    uint32_t replicas;
    uint16_t groups[SCHEME_NODES_MAX]; // of each node: itself, or the first node of its zone
    uint32_t tokens[SCHEME_NODES_MAX]; // that a node has, or is to have
    double held[SCHEME_NODES_MAX];     // by a node
    struct meeting back;               // of walks backwards, and of those that begin them
    struct meeting on;
    struct place *places;
    uint32_t count;
    uint16_t node; // that joins
    double fair;   // of a token
};

// ---- what a token holds -------------------------------------------------------------------------

// False when the walk has met the group before.
static bool group_meet(struct meeting *meeting, uint16_t group)
{
    bool first = meeting->last[group] != meeting->walk;

    meeting->last[group] = meeting->walk;
    return first;
}

static double held_at(struct ring *ring, uint32_t place)
{
    const struct place *places = ring->places;
    uint16_t group = places[place].group;
    uint32_t at = places[place].before;
    uint32_t others = 0;

    ring->back.walk += 1;
    for (; at != place && places[at].group != group; at = places[at].before) {
        others += group_meet(&ring->back, places[at].group);
        if (others == ring->replicas)
            break;
    }
    if (at == place)
        return 1;
    return (double)(places[place].position - places[at].position) * 0x1p-64;
}

// ---- what a token more changes ------------------------------------------------------------------

struct effect {
    uint32_t places[SCHEME_REPLICAS_MAX + 1]; // those whose share changes, the new one first
    double held[SCHEME_REPLICAS_MAX + 1];     // what they hold then
    uint32_t count;
};

static void place_link(struct ring *ring, uint32_t place, uint32_t after)
{
    ring->places[place].after = after;
    ring->places[place].before = ring->places[after].before;
    ring->places[ring->places[place].before].after = place;
    ring->places[after].before = place;
}

static void place_unlink(struct ring *ring, uint32_t place)
{
    const struct place *gone = &ring->places[place];

    ring->places[gone->before].after = gone->after;
    ring->places[gone->after].before = gone->before;
}

// Of the tokens behind the new one, the first of each of N groups may reach back to it.
static struct effect effect_of(struct ring *ring, uint32_t place)
{
    struct effect effect = {.places = {place}, .held = {held_at(ring, place)}, .count = 1};

    ring->on.walk += 1;
    for (uint32_t at = ring->places[place].after; at != place && effect.count <= ring->replicas;
         at = ring->places[at].after) {
        if (!group_meet(&ring->on, ring->places[at].group))
            continue;
        effect.places[effect.count] = at;
        effect.held[effect.count++] = held_at(ring, at);
    }
    return effect;
}

static double square(double value)
{
    return value * value;
}

// The change of a node's term. The more tokens the new node has, the more its own counts: the first
// ones are free to help others.
static double node_change(const struct ring *ring, uint16_t node, double more, double weight)
{
    double tokens = ring->tokens[node];
    double change = square((ring->held[node] + more) / tokens - ring->fair) -
                    square(ring->held[node] / tokens - ring->fair);

    return node == ring->node ? change * weight : change;
}

// By how much the sum grows; a good place makes it fall.
static double effect_cost(const struct ring *ring, const struct effect *effect, double weight)
{
    double cost = 0;
    double own = 0; // the new node may be among the others once more

    for (uint32_t i = 0; i < effect->count; i++) {
        const struct place *place = &ring->places[effect->places[i]];
        double more = effect->held[i] - place->held;

        cost += (square(effect->held[i] - ring->fair) - square(place->held - ring->fair)) /
                square(ring->tokens[place->node]);
        if (place->node == ring->node)
            own += more;
        else
            cost += node_change(ring, place->node, more, weight);
    }
    return cost + node_change(ring, ring->node, own, weight);
}

// ---- choosing -----------------------------------------------------------------------------------

// Puts the candidate into the ring as the last place.
static void candidate_try(struct ring *ring, const struct candidate *candidate)
{
    struct place *place = &ring->places[ring->count];

    place->position = candidate->position;
    place->node = ring->node;
    place->group = ring->groups[ring->node];
    place->held = ring->fair; // which the node is taken to hold before it has any
    place_link(ring, ring->count, candidate->after);
}

// Doubles in the order of these numbers.
static uint64_t key_of(double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    return bits >> 63 ? ~bits : bits | (uint64_t)1 << 63;
}

static uint64_t candidate_key(struct ring *ring, const struct candidate *candidate, double weight)
{
    struct effect effect;

    candidate_try(ring, candidate);
    effect = effect_of(ring, ring->count);
    place_unlink(ring, ring->count);
    return key_of(effect_cost(ring, &effect, weight));
}

static void candidate_take(struct ring *ring, const struct candidate *candidate)
{
    struct effect effect;

    candidate_try(ring, candidate);
    effect = effect_of(ring, ring->count);
    for (uint32_t i = 0; i < effect.count; i++) {
        struct place *place = &ring->places[effect.places[i]];

        ring->held[place->node] += effect.held[i] - place->held;
        place->held = effect.held[i];
    }
    ring->count += 1;
}

// The best that is left. The costs in the heap are those of some tokens ago; one that still is no
// worse than the next is good enough, as in Cassandra.
static struct candidate *candidate_next(struct ring *ring, struct heap *heap, double weight)
{
    for (;;) {
        struct heap_item *item = heap_first(heap);
        struct candidate *candidate = (struct candidate *)item; // its first field
        uint64_t key = candidate_key(ring, candidate, weight);
        const struct heap_item *next;

        heap_remove(heap, item);
        next = heap_first(heap);
        if (!next || key <= next->key)
            return candidate;
        heap_add(heap, item, key);
    }
}

static void tokens_choose(struct ring *ring)
{
    uint32_t gaps = ring->count;
    uint32_t wanted = ring->tokens[ring->node];
    struct candidate *candidates = memory_new(gaps * sizeof *candidates);
    struct heap heap = {0};

    for (uint32_t i = 0; i < gaps; i++) {
        uint64_t before = ring->places[ring->places[i].before].position;
        uint64_t gap = ring->places[i].position - before;

        candidates[i].after = i;
        candidates[i].position = before + (gaps == 1 ? (uint64_t)1 << 63 : gap / 2);
        heap_add(&heap, &candidates[i].item, candidate_key(ring, &candidates[i], 1.0 / wanted));
    }
    for (uint32_t i = 0; i < wanted; i++)
        candidate_take(ring, candidate_next(ring, &heap, (i + 1.0) / wanted));
    heap_done(&heap);
    free(candidates);
}

// ---- a node that joins --------------------------------------------------------------------------

static void places_fill(struct ring *ring, const struct tokens *tokens)
{
    for (uint32_t i = 0; i < tokens->count; i++) {
        uint32_t before = i ? i - 1 : tokens->count - 1;
        uint32_t after = i + 1 < tokens->count ? i + 1 : 0;

        ring->places[i] = (struct place){.position = tokens->list[i].position,
                                         .node = tokens->list[i].node,
                                         .group = ring->groups[tokens->list[i].node],
                                         .before = before,
                                         .after = after};
    }
    ring->count = tokens->count;
    for (uint32_t i = 0; i < ring->count; i++) {
        ring->places[i].held = held_at(ring, i);
        ring->held[ring->places[i].node] += ring->places[i].held;
    }
}

static void groups_fill(struct ring *ring)
{
    const struct scheme_node *nodes = ring->scheme->nodes;
    bool zones = pick_zone_cap(ring->scheme, ring->replicas) == 1;

    for (uint32_t i = 0; i < ring->scheme->setup.node_count; i++) {
        uint32_t first = i;

        for (uint32_t j = 0; zones && nodes[i].zone != SCHEME_NO_ZONE && first == i && j < i; j++)
            first = nodes[j].zone == nodes[i].zone ? j : i;
        ring->groups[i] = (uint16_t)first;
    }
}

// How many groups have tokens.
static uint32_t groups_count(struct ring *ring, const struct tokens *tokens)
{
    uint32_t count = 0;

    ring->on.walk += 1;
    for (uint32_t i = 0; i < tokens->count; i++)
        count += group_meet(&ring->on, ring->groups[tokens->list[i].node]);
    return count;
}

static void tokens_throw(struct ring *ring)
{
    struct rng rng;

    rng_init(&rng, ring->scheme->nodes[ring->node].id);
    for (uint32_t i = 0; i < ring->tokens[ring->node]; i++)
        ring->places[ring->count++] = (struct place){.position = rng_u64(&rng), .node = ring->node};
}

static int by_position(const void *a, const void *b)
{
    const struct token *x = a;
    const struct token *y = b;

    if (x->position != y->position)
        return x->position < y->position ? -1 : 1;
    return x->node < y->node ? -1 : x->node > y->node;
}

static struct tokens tokens_of(const struct ring *ring)
{
    struct tokens tokens = {ring->count, memory_new(ring->count * sizeof *tokens.list)};

    for (uint32_t i = 0; i < ring->count; i++)
        tokens.list[i] = (struct token){ring->places[i].position, ring->places[i].node};
    qsort(tokens.list, tokens.count, sizeof *tokens.list, by_position);
    return tokens;
}

static void node_join(const struct scheme *scheme, struct tokens *tokens, uint16_t node)
{
    uint32_t wanted = (uint32_t)tokens_of_node(scheme->setup.vnodes, scheme->nodes[node].weight);
    struct ring *ring = memory_new(sizeof *ring);

    ring->scheme = scheme;
    ring->replicas = scheme->setup.replicas;
    ring->node = node;
    ring->places = memory_new((tokens->count + wanted + 1) * sizeof *ring->places);
    ring->fair = (double)ring->replicas / (tokens->count + wanted);
    for (uint32_t i = 0; i < tokens->count; i++)
        ring->tokens[tokens->list[i].node] += 1;
    ring->tokens[node] = wanted;
    ring->held[node] = ring->fair * wanted;
    groups_fill(ring);
    places_fill(ring, tokens);
    if (groups_count(ring, tokens) < ring->replicas || wanted > tokens->count)
        tokens_throw(ring);
    else
        tokens_choose(ring);
    tokens_done(tokens);
    *tokens = tokens_of(ring);
    free(ring->places);
    free(ring);
}

// ---- the kind -----------------------------------------------------------------------------------

// Takes away the tokens of nodes that are to have another number of them; counts those that stay.
static void tokens_sift(const struct scheme *scheme, struct tokens *tokens, uint32_t *counts)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < tokens->count; i++)
        counts[tokens->list[i].node] += 1;
    for (uint32_t i = 0; i < scheme->setup.node_count; i++) {
        if (counts[i] != tokens_of_node(scheme->setup.vnodes, scheme->nodes[i].weight))
            counts[i] = 0;
    }
    for (uint32_t i = 0; i < tokens->count; i++) {
        if (counts[tokens->list[i].node])
            tokens->list[kept++] = tokens->list[i];
    }
    tokens->count = kept;
}

static void allocated_build(struct scheme *scheme)
{
    struct allocated *state = scheme->state;
    uint32_t counts[SCHEME_NODES_MAX] = {0};

    tokens_sift(scheme, &state->tokens, counts);
    for (uint32_t i = 0; i < scheme->setup.node_count; i++) {
        if (scheme->nodes[i].weight && !counts[i])
            node_join(scheme, &state->tokens, (uint16_t)i);
    }
    ring_map(scheme, &state->tokens);
}

static void allocated_close(struct scheme *scheme)
{
    struct allocated *state = scheme->state;

    tokens_done(&state->tokens);
}

static uint64_t allocated_metadata(const struct scheme *scheme)
{
    const struct allocated *state = scheme->state;

    return state->tokens.count * (uint64_t)(SCHEME_POSITION_BYTES + SCHEME_OWNER_BYTES) +
           scheme_list_bytes(scheme);
}

const struct scheme_kind scheme_ring_allocated = {
    .name = "ring-allocated",
    .text = "a ring with Cassandra's token allocation, which minimises imbalance",
    .paper = "CASSANDRA-7032; Lambov, New token allocation algorithm in Cassandra 3.0, 2016",
    .uses = SCHEME_USES_VNODES,
    .state = sizeof(struct allocated),
    .build = allocated_build,
    .metadata = allocated_metadata,
    .close = allocated_close,
};
