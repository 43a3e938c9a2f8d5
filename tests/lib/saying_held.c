// SPDX-License-Identifier: Apache-2.0
// Random replies about what a node holds, and their comparison.
#include "tests/lib/saying.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SAME(member)       assert_true(a->member == b->member)
#define SAME_BYTES(member) assert_true(slice_equal(a->member, b->member))

static uint64_t number_up_to(struct saying *saying, uint64_t max)
{
    return rng_below(&saying->rng, max + 1);
}

void saying_replicas(struct saying *saying, struct reply *out)
{
    out->replicas.count = (uint32_t)number_up_to(saying, 5);
    out->replicas.items =
        arena_new(&saying->arena, out->replicas.count * sizeof *out->replicas.items);
    out->more = number_up_to(saying, 1);
    for (uint32_t i = 0; i < out->replicas.count; i++) {
        struct replica_view *view = &out->replicas.items[i];

        *view = (struct replica_view){.shard = (uint32_t)number_up_to(saying, SHARDS_MAX - 1),
                                      .owner = number_up_to(saying, 1),
                                      .complete = number_up_to(saying, 1),
                                      .keys = number_up_to(saying, UINT64_MAX - 1),
                                      .bytes = number_up_to(saying, 1 << 20),
                                      .digest = number_up_to(saying, UINT64_MAX - 1),
                                      .dots = number_up_to(saying, 1000),
                                      .unknown = number_up_to(saying, 3),
                                      .clock = clock_in(&saying->arena)};
        for (uint64_t dots = number_up_to(saying, 9); dots > 0; dots--)
            clock_add(&view->clock,
                      (struct dot){1 + number_up_to(saying, 2), 1 + number_up_to(saying, 20)});
    }
}

void saying_held(struct saying *saying, struct reply *out)
{
    out->keys.count = (uint32_t)number_up_to(saying, 5);
    out->keys.items = arena_new(&saying->arena, out->keys.count * sizeof *out->keys.items);
    out->more = number_up_to(saying, 1);
    out->after = saying_bytes(saying, TREE_KEY_SIZE);
    for (uint32_t i = 0; i < out->keys.count; i++) {
        struct held_key *held = &out->keys.items[i];

        *held = (struct held_key){.tree_key = slice_of("0123456789abcdef", TREE_KEY_SIZE),
                                  .bucket = saying_bytes(saying, BUCKET_SIZE_MAX),
                                  .key = saying_bytes(saying, 40),
                                  .dot_count = (uint32_t)number_up_to(saying, 3)};
        held->dots = arena_new(&saying->arena, held->dot_count * sizeof *held->dots);
        for (uint32_t k = 0; k < held->dot_count; k++)
            held->dots[k] = (struct dot){1 + number_up_to(saying, 9), 1 + number_up_to(saying, 9)};
    }
}

// Of a key only its name and dots.
void saying_keys(struct saying *saying, struct reply *out)
{
    saying_held(saying, out);
    for (uint32_t i = 0; i < out->keys.count; i++)
        out->keys.items[i].tree_key = out->keys.items[i].bucket = (struct slice){0};
    out->keys.ordered = number_up_to(saying, 1);
    out->keys.epoch = number_up_to(saying, UINT64_MAX - 1);
    out->keys.lacking_count = (uint32_t)number_up_to(saying, 3);
    out->keys.lacking =
        arena_new(&saying->arena, out->keys.lacking_count * sizeof *out->keys.lacking);
    for (uint32_t i = 0; i < out->keys.lacking_count; i++)
        out->keys.lacking[i] = (uint32_t)number_up_to(saying, SHARDS_MAX - 1);
}

static void same_replica(const struct replica_view *a, const struct replica_view *b)
{
    SAME(shard);
    SAME(owner);
    SAME(complete);
    SAME(keys);
    SAME(bytes);
    SAME(digest);
    SAME(dots);
    SAME(unknown);
    assert_true(clock_equal(&a->clock, &b->clock));
}

static void same_held_key(const struct held_key *a, const struct held_key *b)
{
    SAME_BYTES(tree_key);
    SAME_BYTES(bucket);
    SAME_BYTES(key);
    SAME(dot_count);
    for (uint32_t i = 0; i < a->dot_count; i++)
        assert_int_equal(dot_compare(a->dots[i], b->dots[i]), 0);
}

void saying_same_held(const struct reply *a, const struct reply *b)
{
    if (a->method == METHOD_REPLICAS) {
        SAME(replicas.count);
        for (uint32_t i = 0; i < a->replicas.count; i++)
            same_replica(&a->replicas.items[i], &b->replicas.items[i]);
        return;
    }
    SAME(keys.epoch);
    SAME(keys.count);
    for (uint32_t i = 0; i < a->keys.count; i++)
        same_held_key(&a->keys.items[i], &b->keys.items[i]);
    SAME(keys.ordered);
    SAME(keys.lacking_count);
    for (uint32_t i = 0; i < a->keys.lacking_count; i++)
        SAME(keys.lacking[i]);
}
