// SPDX-License-Identifier: Apache-2.0
// A delete that timed out may have erased a field on one replica, while a second replica has missed
// both the field and the delete. A later DEL that reads those two cannot name the field, and so
// cannot delete it again, yet a third replica still shows it. The DEL must therefore wait until
// anti-entropy has brought the first delete to a majority.
#include "node/core/types/api.h"

#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"

enum { LOOKUPS_MAX = 4096, PROOF_LOOKUPS_MAX = 32768 };

// Removes the dots that a majority of the owners has, according to one clock from each.
static void majority_subtract(struct node *node, struct clock *dots, const struct clock *clocks,
                              uint32_t count)
{
    uint32_t majority = replicas_count(node) / 2 + 1;
    struct clock held[REPLICAS_MAX + 1] = {*dots}; // by at least that many owners
    struct clock both = clock_in(&node->arena);

    for (uint32_t owners = 1; owners <= majority; owners++)
        held[owners] = clock_in(&node->arena);
    for (uint32_t i = 0; i < count && dots->count; i++) {
        for (uint32_t owners = majority; owners > 0; owners--) {
            clock_copy(&both, &held[owners - 1]);
            clock_intersect(&both, &clocks[i]);
            clock_join(&held[owners], &both);
        }
    }
    clock_subtract(dots, &held[majority]);
}

// A clock compaction requires all owners to have the compacted dots.
static void folded_subtract(struct node *node, struct clock *dots)
{
    struct clock fold = clock_in(&node->arena);

    if (clock_folded(dots))
        clock_add_run(&fold, dots->runs[0]);
    clock_subtract(dots, &fold);
}

bool minority_is_slow(struct node *node, uint32_t shard, const struct clock *answers,
                      uint32_t count, const struct clock *dots)
{
    struct store_shard replica;
    bool is_slow;

    store_shard(node->store, shard, &replica);
    is_slow = replica.filling || clock_size(dots) > LOOKUPS_MAX;
    for (uint32_t i = 0; i < count; i++)
        is_slow |= !clock_covers(&answers[i], store_floor(node->store, shard));
    return is_slow;
}

struct clock minority_dots(struct node *node, uint32_t shard, const struct clock *answers,
                           uint32_t count)
{
    const struct own_copy *own = own_copy_find(node, shard);
    struct clock dots = clock_in(&node->arena), offers[REPLICAS_MAX];
    uint32_t offered = 0;

    for (uint32_t i = 0; i < count; i++)
        clock_join(&dots, &answers[i]);
    folded_subtract(node, &dots);
    majority_subtract(node, &dots, answers, count);
    if (own && owner_is_self(node, shard))
        offers[offered++] = own->ours.clock;
    for (uint32_t i = 0; own && i < own->other_count; i++) {
        if (owner_rank(node, shard, own->others[i]->node) >= 0)
            offers[offered++] = own->others[i]->offer.clock;
    }
    majority_subtract(node, &dots, offers, offered);
    return dots;
}

static bool is_erased(struct node *node, const struct key *key)
{
    struct store_view stored;

    return !store_read(node->store, key, &node->arena, &stored) && !stored.object.count;
}

enum lingering erased_lingering(struct node *node, const struct key *key, const struct clock *dots,
                                const struct table *found)
{
    enum lingering result = LINGERS_NOT;

    if (clock_size(dots) > LOOKUPS_MAX)
        return LINGERS_PERHAPS;
    for (uint32_t i = 0; i < dots->count; i++) {
        const struct run *run = &dots->runs[i];

        for (struct dot dot = {run->actor, run->first}; dot.counter <= run->last; dot.counter++) {
            const uint8_t *tree_key = store_dot_key(node->store, key->shard, dot);
            struct key written = tree_key ? key_locate_tree(node, tree_key) : (struct key){0};

            if (tree_key && table_find(found, written.low ^ written.high))
                continue;
            if (!tree_key || !key->key.size)
                result = LINGERS_PERHAPS;
            else if (written.low == key->low && is_erased(node, &written))
                return LINGERS;
        }
    }
    return result;
}

// The step's arena would keep a copy for each dot.
static bool is_stored(struct node *node, const struct key *key)
{
    struct arena arena = {0};
    struct store_view stored;
    bool is_found = !store_read(node->store, key, &arena, &stored) && stored.object.count;

    arena_done(&arena);
    return is_found;
}

static bool span_contains(struct tree_span span, const uint8_t *tree_key)
{
    return (!span.after.size || memcmp(tree_key, span.after.data, TREE_KEY_SIZE) > 0) &&
           (!span.upto.size || memcmp(tree_key, span.upto.data, TREE_KEY_SIZE) <= 0);
}

bool erased_ruled_out(struct node *node, const struct key *key, const struct clock *dots,
                      const struct table *found, struct tree_span span)
{
    if (clock_size(dots) > PROOF_LOOKUPS_MAX)
        return false;
    for (uint32_t i = 0; i < dots->count; i++) {
        const struct run *run = &dots->runs[i];

        for (struct dot dot = {run->actor, run->first}; dot.counter <= run->last; dot.counter++) {
            const uint8_t *tree_key = store_dot_key(node->store, key->shard, dot);
            struct key written;

            if (!tree_key)
                return false;
            written = key_locate_tree(node, tree_key);
            if ((!key->key.size || written.low == key->low) && span_contains(span, tree_key) &&
                !table_find(found, written.low ^ written.high) && !is_stored(node, &written))
                return false;
        }
    }
    return true;
}
