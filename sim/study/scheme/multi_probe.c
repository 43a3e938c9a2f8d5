// SPDX-License-Identifier: Apache-2.0
// Appleton and O'Reilly, "Multi-probe consistent hashing", 2015 (arXiv:1505.00062): a node has one
// token, a key k positions, and belongs to the token that is next clockwise to any of them. A node
// behind a long gap is near to few positions, so it gets little more than others: the peak over the
// average comes to k / (k - 1) as nodes become many. The paper takes k = 21 for 1.05.
//
// Further copies, which the paper has not, lie on the nodes that are next nearest: each position is
// followed from token to token, always the one whose next token is nearest.
#include "base/check.h"
#include "base/rng.h"
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"
#include "sim/study/scheme/tokens.h"

enum { PROBES = 21 };

struct multi_probe {
    struct tokens tokens; // one a node
    struct ranges *arcs;  // range i ends at token i; one more goes on to the first token
    uint32_t zone_cap;
};

static void multi_probe_clear(struct scheme *scheme)
{
    struct multi_probe *state = scheme->state;

    tokens_done(&state->tokens);
    ranges_free(state->arcs);
    state->arcs = NULL;
}

static void multi_probe_build(struct scheme *scheme)
{
    struct multi_probe *state = scheme->state;
    uint32_t vnodes = scheme->setup.vnodes;

    multi_probe_clear(scheme);
    scheme->setup.vnodes = 0; // which makes it one token, whatever the weight
    state->tokens = tokens_make(scheme);
    scheme->setup.vnodes = vnodes;
    state->arcs = ranges_new(state->tokens.count + 1, 1);
    for (uint32_t i = 0; i < state->tokens.count; i++)
        state->arcs->ends[i] = state->tokens.list[i].position;
    state->arcs->ends[state->tokens.count] = UINT64_MAX;
    ranges_index(state->arcs);
    state->zone_cap = pick_zone_cap(scheme, scheme->setup.replicas);
}

struct probe {
    uint64_t position;
    uint64_t distance; // to its next token
    uint32_t next;     // that token
};

static void probe_set(const struct multi_probe *state, struct probe *probe, uint32_t token)
{
    probe->next = token < state->tokens.count ? token : 0;
    probe->distance = state->tokens.list[probe->next].position - probe->position;
}

static struct probe *nearest(struct probe *probes)
{
    struct probe *best = &probes[0];

    for (uint32_t i = 1; i < PROBES; i++)
        best = probes[i].distance < best->distance ? &probes[i] : best;
    return best;
}

// A position that has been followed all round has met every node, and the list is full before.
static void key_locate(const struct scheme *scheme, uint64_t hash, uint16_t *owners)
{
    const struct multi_probe *state = scheme->state;
    struct probe probes[PROBES];
    struct probe *probe;
    struct pick pick;

    for (uint32_t i = 0; i < PROBES; i++) {
        probes[i].position = i ? rng_mix(hash + i) : hash;
        probe_set(state, &probes[i], ranges_find(state->arcs, probes[i].position));
    }
    pick_init(&pick, scheme, owners, scheme->setup.replicas, state->zone_cap);
    probe = nearest(probes);
    while (!pick_offer(&pick, state->tokens.list[probe->next].node)) {
        probe_set(state, probe, probe->next + 1);
        probe = nearest(probes);
    }
}

static void multi_probe_locate(struct scheme *scheme, const struct scheme_batch *batch,
                               struct scheme_places *out)
{
    for (uint32_t i = 0; i < batch->count; i++)
        key_locate(scheme, batch->hash[i], out->owners + (size_t)i * scheme->width);
}

static uint64_t multi_probe_metadata(const struct scheme *scheme)
{
    return scheme_list_bytes(scheme) + (uint64_t)scheme->present * SCHEME_POSITION_BYTES;
}

const struct scheme_kind scheme_multi_probe = {
    .name = "multi-probe",
    .text = "a ring with one token per node and 21 probes per key",
    .paper = "Appleton and O'Reilly, \"Multi-probe consistent hashing\", 2015",
    .state = sizeof(struct multi_probe),
    .alike = "multi-probe does not support weights: give all nodes the same weight",
    .build = multi_probe_build,
    .locate = multi_probe_locate,
    .metadata = multi_probe_metadata,
    .close = multi_probe_clear,
};
