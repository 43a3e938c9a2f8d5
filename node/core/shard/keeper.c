// SPDX-License-Identifier: Apache-2.0
#include "node/core/shard/keeper.h"

#include "node/core/runtime/owners.h"
#include "node/core/shard/first.h"
#include "node/data/group.h"

static bool stores_group(struct node *node, const struct key *key)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct arena arena = {0};
    struct store_page page;
    bool stores;

    key_tree(key, tree_key);
    stores = store_glance(node->store, tree_key, &arena, &page) == 0 && (page.count || page.more);
    arena_done(&arena);
    return stores;
}

bool node_keeps_group(struct node *node, struct slice bucket, struct slice group)
{
    struct buffer name = {0};
    struct key key;
    bool keeps;

    if (!node->topology || node->draining)
        return false;
    group_encode(group, (struct slice){0}, &name);
    keeps = key_locate(node, bucket, buffer_slice(&name), &key) == 0 &&
            leader_is_self(node, key.shard) && stores_group(node, &key);
    buffer_done(&name);
    return keeps;
}
