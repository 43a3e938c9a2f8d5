// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/fence.h"

#include "base/check.h"
#include "node/data/group.h"
#include "node/data/topology.h"
#include "node/dynamo/operations/engine.h"

#include <inttypes.h>

enum {
    WINDOW = 256,       // requests in flight
    PATIENCE_MS = 7000, // leaves time to report a failure before the deadline
    PASSES_MIN = 2,     // a shard with writes in flight refuses the first
    PASSES_MAX = 20     // over the remaining shards, one per tick
};

struct probe {
    struct fence *fence;
    uint8_t group[4]; // of an absent record in the shard
    uint64_t ticket;
    bool has_passed;
};

struct fence {
    struct operation *op;
    fence_then *then;
    void *what;
    struct probe *probes; // by shard
    uint32_t shards, left, next, open, passes;
    struct fence *next_waiting;
};

static struct place place_of(const struct probe *probe)
{
    return (struct place){.bucket = slice_of_text(DYNAMO_TABLES_BUCKET),
                          .group = slice_of(probe->group, sizeof probe->group)};
}

// Requests are routed by key, so this tries names until each shard has one.
static void probes_make(struct fence *fence, const struct topology *topology)
{
    struct buffer name = {0};

    fence->shards = topology->shards;
    fence->probes = arena_new(&fence->op->arena, fence->shards * sizeof *fence->probes);
    fence->left = 0;
    for (uint32_t number = 0; fence->left < fence->shards; number++) {
        struct probe probe = {.fence = fence};
        struct place place = place_of(&probe);
        struct key key;

        bytes_put_u32(probe.group, number);
        name.size = 0;
        group_encode(place.group, place.rest, &name);
        check(key_make(topology->seed, fence->shards, place.bucket, buffer_slice(&name), &key) ==
              0);
        fence->left += !fence->probes[key.shard].fence;
        fence->probes[key.shard] = probe;
    }
    buffer_done(&name);
}

static operation_then answered;

static void probes_send(struct operation *op, struct fence *fence)
{
    while (fence->next < fence->shards && fence->open < WINDOW) {
        struct probe *probe = &fence->probes[fence->next++];
        struct place place = place_of(probe);
        struct dynamo_question question = operation_question(DYNAMO_GET, &place);

        if (probe->has_passed)
            continue;
        question.level = DYNAMO_LATEST;
        question.priority = DYNAMO_FINISHING;
        question.premise = (struct premise){fence->shards, probe->ticket};
        fence->open++;
        operation_ask(op, &question, answered, probe);
    }
}

static void answered(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct probe *probe = what;
    struct fence *fence = probe->fence;

    probe->has_passed = !answer->err;
    if (answer->err == ERR_UNVERIFIED)
        probe->ticket = answer->ticket;
    fence->left -= probe->has_passed;
    fence->open--;
    probes_send(op, fence);
    if (!fence->left) {
        op->why = NULL;
        fence->then(op, fence->what, 0);
    } else if (!fence->open) {
        fence->next_waiting = op->dynamo->fences;
        op->dynamo->fences = fence;
        op->open++;
    }
}

static void pass_begin(struct operation *op, struct fence *fence)
{
    const struct topology *topology = op->dynamo->is_ending ? NULL : dynamo_topology(op->store);

    if (!topology || fence->passes++ >= (op->age_ms < PATIENCE_MS ? PASSES_MAX : PASSES_MIN)) {
        op->why = arena_text(&op->arena,
                             "UNAVAILABLE The table was not changed, because %" PRIu32
                             " shards did not confirm the change. Every shard needs a majority of "
                             "its replicas. Last error: %s",
                             fence->left, op->why ? op->why : "none");
        fence->then(op, fence->what, ERR_UNAVAILABLE);
        return;
    }
    if (topology->shards != fence->shards)
        probes_make(fence, topology);
    fence->next = 0;
    probes_send(op, fence);
}

void fence_begin(struct operation *op, fence_then *then, void *what)
{
    struct fence *fence = arena_alloc(&op->arena, sizeof *fence);

    *fence = (struct fence){.op = op, .then = then, .what = what};
    pass_begin(op, fence);
}

void fences_resume(struct dynamo *dynamo)
{
    struct fence *fence;

    while ((fence = dynamo->fences)) {
        dynamo->fences = fence->next_waiting;
        pass_begin(fence->op, fence);
        operation_leave(fence->op);
    }
}
