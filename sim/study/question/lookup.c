// SPDX-License-Identifier: Apache-2.0
#include "sim/study/question/lookup.h"

#include "base/check.h"

#include <stdlib.h>

static void place_all(struct lookup *lookup)
{
    struct key_walk *walk = key_walk_new(lookup->trial, lookup->scheme, lookup->seed);
    size_t row = lookup->scheme->width * sizeof *lookup->remember;

    check(walk->total * lookup->scheme->width <= LOOKUP_COPIES_MAX);
    lookup->placed = walk->total;
    lookup->remember = memory_grow(NULL, walk->total * row);
    while (key_walk_next(walk))
        memcpy(lookup->remember + walk->keys.from * lookup->scheme->width, walk->owners,
               walk->keys.count * row);
    key_walk_free(walk);
}

void lookup_init(struct lookup *lookup, const struct trial *trial, struct scheme *scheme,
                 uint64_t seed)
{
    *lookup = (struct lookup){.trial = trial, .scheme = scheme, .seed = seed};
    if (scheme->kind->uses & SCHEME_ORDERED)
        place_all(lookup);
}

void lookup_done(struct lookup *lookup)
{
    free(lookup->remember);
    lookup->remember = NULL;
}

// Keys that are not remembered are new ones, without a known load.
static void lookup_keys(struct lookup *lookup, const uint64_t *keys, uint32_t count,
                        uint16_t *owners)
{
    size_t row = lookup->scheme->width;
    static const double nothing[SCHEME_BATCH_MAX];
    uint64_t hash[SCHEME_BATCH_MAX];
    struct scheme_batch batch = {count, hash, nothing, false};
    struct scheme_places places = {.owners = owners};

    check(count <= SCHEME_BATCH_MAX);
    for (uint32_t i = 0; i < count; i++)
        hash[i] = trial_position(lookup->trial, lookup->seed, keys[i]);
    if (!lookup->remember) {
        scheme_locate(lookup->scheme, &batch, &places);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct scheme_batch one = {1, &hash[i], nothing, false};
        struct scheme_places there = {.owners = owners + i * row};

        if (keys[i] < lookup->placed)
            memcpy(owners + i * row, lookup->remember + keys[i] * row, row * sizeof *owners);
        else
            scheme_locate(lookup->scheme, &one, &there);
    }
}

// ---- requests -----------------------------------------------------------------------------------

void requests_init(struct requests *requests, struct lookup *lookup, uint64_t seed, uint64_t total)
{
    requests->lookup = lookup;
    requests->left = total;
    requests->count = 0;
    requests->rows =
        memory_new((size_t)SCHEME_BATCH_MAX * lookup->scheme->width * sizeof *requests->rows);
    workload_draw_init(&requests->draw, seed);
}

void requests_done(struct requests *requests)
{
    free(requests->rows);
    requests->rows = NULL;
}

bool requests_next(struct requests *requests)
{
    const struct workload *workload = requests->lookup->trial->workload;
    uint64_t keys[SCHEME_BATCH_MAX];

    requests->count =
        requests->left < SCHEME_BATCH_MAX ? (uint32_t)requests->left : SCHEME_BATCH_MAX;
    if (requests->count == 0)
        return false;
    requests->left -= requests->count;
    for (uint32_t i = 0; i < requests->count; i++) {
        requests->operations[i] = workload_draw(workload, &requests->draw);
        keys[i] = requests->operations[i].key;
    }
    lookup_keys(requests->lookup, keys, requests->count, requests->rows);
    return true;
}

const uint16_t *requests_owners(const struct requests *requests, uint32_t i)
{
    return requests->rows + (size_t)i * requests->lookup->scheme->width;
}
