// SPDX-License-Identifier: Apache-2.0
// What replicas answered to a read: stored encoded in the operation, with the full context where an
// object has its rest; merged when enough are there.
#include "node/core/quorum/answer.h"

#include "node/core/quorum/levels.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"

#include <inttypes.h>

const char *levels_resolve(struct node *node, char letter, const int request[2],
                           const int bucket[2], uint32_t out[2])
{
    uint32_t replicas = replicas_count(node);
    int level = level_pick(request[0], bucket[0], LEVEL_QUORUM);
    int owners_level = level_pick(request[1], bucket[1], 0);
    int all = level_resolve(level, replicas), owners = level_resolve(owners_level, replicas);

    if ((level <= LEVEL_LOCAL || owners_level <= LEVEL_LOCAL) &&
        levels_misuse(letter, level, owners_level))
        return levels_misuse(letter, level, owners_level);
    if (all < 1 || owners < 0)
        return arena_text(&node->arena,
                          "%c must be 1..%" PRIu32 " and p%c 0..%" PRIu32
                          " (the replication factor is %" PRIu32 ")",
                          letter, replicas, letter, replicas, replicas);
    out[0] = (uint32_t)all;
    out[1] = (uint32_t)owners;
    return NULL;
}

struct slice context_token(struct node *node, struct slice bucket, struct slice key,
                           const struct clock *context)
{
    node->scratch.size = 0;
    token_encode(bucket, key, context, &node->scratch);
    return arena_copy(&node->arena, buffer_slice(&node->scratch));
}

void answer_keep(struct node *node, struct poll *poll, uint32_t rank, struct slice object)
{
    struct answer *answer = &poll->answers[rank];

    answer->object.size = 0;
    buffer_add_slice(&answer->object, object);
    op_account(node, &poll->op, answer->object.size);
}

void answer_decode(struct node *node, const struct answer *answer, struct object *out)
{
    struct reader reader = reader_of(buffer_slice(&answer->object));

    check(object_decode(&reader, &node->arena, out) == 0);
}

void answer_merge_into(struct node *node, struct object *merged, const struct object *other)
{
    struct merge_side ours = {merged->versions, merged->count, NULL, &merged->rest};
    struct merge_side theirs = {other->versions, other->count, NULL, &other->rest};
    struct object both = {0};

    object_merge(&node->arena, &ours, &theirs, &both);
    both.rest = merged->rest;
    clock_join(&both.rest, &other->rest);
    *merged = both;
}

// True when all answers held the same versions. One that has the first one's very bytes, as most
// have while nothing is written, adds nothing to it.
bool answers_merge(struct node *node, const struct poll *poll, struct object *merged)
{
    const struct answer *first = NULL;
    bool unanimous = true;

    *merged = (struct object){.rest = clock_in(&node->arena)};
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];
        struct object object;

        if (answer->state != ANSWER_OK)
            continue;
        if (!first) {
            answer_decode(node, answer, merged);
            first = answer;
            continue;
        }
        if (slice_equal(buffer_slice(&answer->object), buffer_slice(&first->object)))
            continue;
        answer_decode(node, answer, &object);
        unanimous &= object_same_versions(merged, &object);
        answer_merge_into(node, merged, &object);
    }
    return unanimous;
}

// The clock of the shard is put back into the context of the key: "fill" of Goncalves et al., DAIS
// 2015. (object_apply takes it off again: "strip".)
struct object object_seen(struct node *node, uint32_t shard, const struct object *stored)
{
    struct object seen = *stored;

    seen.rest = clock_in(&node->arena);
    clock_copy(&seen.rest, &stored->rest); // first, because it can close the clock's gaps
    clock_join(&seen.rest, store_clock(node->store, shard));
    return seen;
}
