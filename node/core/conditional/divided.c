// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/divided.h"

#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/data/group.h"

// Such shards have one leader, so neither takes the other's term from another node.
static bool have_same_owners(const struct node *node, uint32_t a, uint32_t b)
{
    uint64_t of_a[REPLICAS_MAX], of_b[REPLICAS_MAX];
    uint32_t count = owners_list(node, a, of_a);

    return count == owners_list(node, b, of_b) && memcmp(of_a, of_b, count * sizeof *of_a) == 0;
}

static bool shard_bars(struct node *node, uint32_t shard, const struct batch *batch)
{
    struct leading *leading = term_find(node, shard);
    const char *text;
    int err;

    if (!leading)
        leading = term_begin(node, shard, &err, &text);
    if (!leading)
        return true;
    leading->used_us = node->now_us;
    leading->wanted = true;
    return leading->phase != TERM_LEADS || batch_is_barred(leading, batch);
}

bool divided_slot_bars(struct node *node, const struct batch *batch)
{
    uint32_t own = batch->poll.key.shard, shards = node->topology->shards;
    bool bars = false;

    if (shards <= SLOTS || topology_first_shards(node->topology) > SLOTS ||
        !bucket_class_of(batch->poll.key.bucket)->has_kinds)
        return false;
    for (uint32_t shard = own % SLOTS; shard < shards; shard += SLOTS) {
        if (shard != own && have_same_owners(node, own, shard) && node_serves(node, shard))
            bars |= shard_bars(node, shard, batch);
    }
    return bars;
}

bool divided_proposal(struct node *node, const struct batch *batch)
{
    struct reader commit = reader_of(buffer_slice(&batch->proposal));
    struct written written;
    struct key key;

    if (!batch->dot.counter || node->topology->shards <= SLOTS)
        return false;
    while (written_next(&commit, &node->arena, &written)) {
        check(key_locate(node, written.bucket, written.key, &key) == 0);
        if (key.shard != batch->poll.key.shard)
            return true;
    }
    return false;
}

// The commit may have no record in the batch's shard, so the name is found by trial.
bool divided_readdress(struct node *node, const struct batch *batch, struct slice *name)
{
    const struct key *own = &batch->poll.key;
    uint8_t trial[1 + sizeof(uint64_t)] = {sizeof(uint64_t)}; // see group_encode
    struct key key;

    if (node->topology->shards <= SLOTS || key_locate(node, own->bucket, *name, &key) ||
        (owners_generation(node, key.shard) == owners_generation(node, own->shard) &&
         have_same_owners(node, key.shard, own->shard)))
        return false;
    for (uint64_t number = 0; key.shard != own->shard; number++) {
        bytes_put_u64(trial + 1, number);
        check(key_locate(node, own->bucket, slice_of(trial, sizeof trial), &key) == 0);
    }
    *name = arena_copy(&node->arena, key.key);
    return true;
}
