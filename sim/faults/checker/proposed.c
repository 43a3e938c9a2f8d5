// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/checker/proposed.h"

#include "base/check.h"
#include "base/rng.h"

static uint64_t id_of(const struct key *key, const struct run *dots, uint64_t index)
{
    return rng_mix(rng_mix(key->high + dots->actor) + dots->first + index);
}

void proposed_done(struct proposed *proposed)
{
    table_done(&proposed->writes);
    arena_done(&proposed->arena);
}

void proposed_add(struct proposed *proposed, const struct key *key, const struct delta *write)
{
    struct delta *copy = arena_alloc(&proposed->arena, sizeof *copy);
    struct buffer bytes = {0};
    struct reader reader;

    delta_encode(write, &bytes);
    reader = reader_of(arena_copy(&proposed->arena, buffer_slice(&bytes)));
    check(delta_decode(&reader, &proposed->arena, copy) == 0);
    table_set(&proposed->writes, id_of(key, write->dots.runs, 0), copy);
    buffer_done(&bytes);
}

// A proposal has consecutive dots. Unlike a delta of anti-entropy, it reaches the store encoded.
const struct delta *proposed_part(const struct proposed *proposed, const struct key *key,
                                  const struct delta *applied, uint64_t index)
{
    uint64_t count = clock_size(&applied->dots);

    if (!applied->encoded.size || applied->dots.count != 1 || count < 2 || index >= count)
        return NULL;
    return table_find(&proposed->writes, id_of(key, applied->dots.runs, index));
}
