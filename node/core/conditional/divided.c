// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/divided.h"

#include "node/core/conditional/api.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/topology/api.h"
#include "node/data/group.h"

static bool term_is_ready(struct node *node, uint32_t shard)
{
    struct leading *leading = term_find(node, shard);
    const char *text;
    int err;

    if (!leading)
        leading = term_begin(node, shard, &err, &text);
    if (!leading)
        return false;
    leading->used_us = node->now_us;
    leading->wanted = true;
    return leading->phase == TERM_LEADS;
}

bool divided_slot_bars(struct node *node, struct batch *batch)
{
    uint32_t own = batch->poll.key.shard, shards = node->topology->shards;
    bool bars = false;

    if (!slots_are_divided(node) || !bucket_class_of(batch->poll.key.bucket)->has_kinds)
        return false;
    // Such shards have one leader, so neither takes the other's term from another node.
    for (uint32_t shard = own % SLOTS; shard < shards; shard += SLOTS) {
        if (shard != own && shards_share_owners(node, own, shard) && node_serves(node, shard))
            bars |= !term_is_ready(node, shard) || batch_is_barred(term_find(node, shard), batch);
    }
    return bars;
}

// The fence of a term follows its recovered proposals. The sender repeats an unanswered message.
void divided_recover(struct node *node, uint64_t from, uint64_t own)
{
    bool is_done = true;

    if (!node->topology || !slots_are_divided(node) || own >= node->topology->shards)
        return;
    for (uint32_t shard = own % SLOTS; shard < node->topology->shards; shard += SLOTS) {
        if (shards_share_owners(node, (uint32_t)own, shard))
            is_done &= node_serves(node, shard) && term_is_ready(node, shard) &&
                       term_find(node, shard)->settled >= term_find(node, shard)->fenced_number;
    }
    if (is_done)
        node_send(node, from, &(struct message){.kind = MESSAGE_RECOVERED, .ballot = own});
}

bool divided_proposal(struct node *node, const struct batch *batch)
{
    struct reader commit = reader_of(buffer_slice(&batch->proposal));
    struct written written;
    struct key key;

    if (!batch_has_proposal(batch) || node->topology->shards <= SLOTS)
        return false;
    while (written_next(&commit, &node->arena, &written)) {
        check(key_locate(node, written.bucket, written.key, &key) == 0);
        if (key.shard != batch->poll.key.shard)
            return true;
    }
    return false;
}

struct slice name_in_shard(struct node *node, const struct key *key)
{
    uint8_t trial[1 + sizeof(uint64_t)] = {sizeof(uint64_t)}; // see group_encode
    struct key found = {.shard = UINT32_MAX};

    for (uint64_t number = 0; found.shard != key->shard; number++) {
        bytes_put_u64(trial + 1, number);
        check(key_locate(node, key->bucket, slice_of(trial, sizeof trial), &found) == 0);
    }
    return arena_copy(&node->arena, found.key);
}

// The commit may have no record in the batch's shard.
bool divided_readdress(struct node *node, const struct batch *batch, struct slice *name)
{
    const struct key *own = &batch->poll.key;
    struct key key;

    if (node->topology->shards <= SLOTS || key_locate(node, own->bucket, *name, &key) ||
        (owners_generation(node, key.shard) == owners_generation(node, own->shard) &&
         shards_share_owners(node, key.shard, own->shard)))
        return false;
    *name = name_in_shard(node, own);
    return true;
}
