// SPDX-License-Identifier: Apache-2.0
#include "node/core/read/at_hand.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/read/state.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"
#include "node/core/time/api.h"
#include "node/data/confirm.h"

enum { MEMOS = 512, MEMO_RUNS = 24, MEMO_ENCODED = 360 };

// What has been computed from a clock. A memo is compared with the clock at each use, so no writer
// has to invalidate it.
struct clock_memo {
    uint64_t sum;          // 0: not computed
    uint32_t encoded_size; // 0: not computed
    uint32_t count;
    struct run runs[MEMO_RUNS];
    uint8_t encoded[MEMO_ENCODED];
};

bool at_hand_view(struct node *node, const struct key *key, struct store_view *out,
                  struct object *out_lifetime)
{
    struct store_view lifetime = {0};
    bool found = !takeover_refusal(node, key->shard) && wait_durable(node, node->shards_position) &&
                 !store_read_trimmed(node->store, key, &node->arena, out) &&
                 wait_durable(node, out->position);

    if (found && record_is_member(key->bucket, key->key))
        found = !deadlines_read(node, key, &lifetime) && wait_durable(node, lifetime.position);
    *out_lifetime = lifetime.object;
    node->counts.replica_reads += found;
    return found;
}

bool at_hand_read(struct node *node, const struct key *key, struct at_hand *out)
{
    struct store_view view;

    if (!at_hand_view(node, key, &view, &out->lifetime))
        return false;
    out->object =
        out->lifetime.count ? deadlines_apply(node, &out->lifetime, &view.object) : view.object;
    if (clocks_doubt(node, out->object.versions, out->object.count))
        return false;
    out->context = at_hand_context(node, key->shard, &view.object);
    return true;
}

const struct clock *at_hand_context(struct node *node, uint32_t shard, const struct object *stored)
{
    struct object *seen;

    if (!stored->rest.count)
        return store_clock(node->store, shard);
    seen = arena_alloc(&node->arena, sizeof *seen);
    *seen = object_seen(node, shard, stored);
    return &seen->rest;
}

// Returns NULL if the clock is not worth a memo or too large for one.
static inline struct clock_memo *memo_of(struct node *node, uint32_t shard,
                                         const struct clock *clock)
{
    size_t size = clock->count * sizeof *clock->runs;
    struct clock_memo *memo;

    if (!clock->count || clock->count > MEMO_RUNS)
        return NULL;
    if (!node->reads->memos)
        node->reads->memos = memory_new(MEMOS * sizeof *memo);
    memo = &node->reads->memos[shard % MEMOS];
    if (memo->count != clock->count || memcmp(memo->runs, clock->runs, size) != 0) {
        memcpy(memo->runs, clock->runs, size);
        memo->count = clock->count;
        memo->sum = memo->encoded_size = 0;
    }
    return memo;
}

struct slice at_hand_token(struct node *node, const struct key *key, const struct clock *context)
{
    struct clock_memo *memo = memo_of(node, key->shard, context);
    struct slice token;

    if (memo && memo->encoded_size) {
        uint8_t *bytes = arena_alloc(&node->arena, TOKEN_HEAD_SIZE + memo->encoded_size);

        token_head(key->bucket, key->key, bytes);
        memcpy(bytes + TOKEN_HEAD_SIZE, memo->encoded, memo->encoded_size);
        return slice_of(bytes, TOKEN_HEAD_SIZE + memo->encoded_size);
    }
    token = context_token(node, key->bucket, key->key, context);
    if (memo && token.size <= TOKEN_HEAD_SIZE + MEMO_ENCODED) {
        memo->encoded_size = (uint32_t)token.size - TOKEN_HEAD_SIZE;
        memcpy(memo->encoded, token.data + TOKEN_HEAD_SIZE, memo->encoded_size);
    }
    return token;
}

uint64_t at_hand_sum(struct node *node, uint32_t shard, const struct clock *context)
{
    struct clock_memo *memo = memo_of(node, shard, context);

    if (!memo)
        return clock_sum(context);
    if (!memo->sum)
        memo->sum = clock_sum(context);
    check_slow(memo->sum == clock_sum(context));
    return memo->sum;
}
