// SPDX-License-Identifier: Apache-2.0
// Finds the keys on which the owners of a shard differ.
#include "client/cli/cluster/cli_verify.h"

#include "base/check.h"
#include "client/cli/cli_json.h"
#include "client/cli/cluster/cli_key_merge.h"

#include <stdlib.h>

static struct slice dots_of(const struct quorate_held *item)
{
    return item ? slice_of(item->dots, item->dot_count * sizeof *item->dots) : (struct slice){0};
}

static bool owners_differ(const struct shard_copies *copies, const struct key_list *lists)
{
    const struct key_list *first = NULL;

    for (uint32_t i = 0; i < copies->count; i++) {
        if (!copies->copies[i].owner)
            continue;
        first = first ? first : &lists[i];
        if (!slice_equal(dots_of(first->item), dots_of(lists[i].item)))
            return true;
    }
    return false;
}

static void difference_add(struct shard_keys *out, const struct key_merge *merge)
{
    struct key_differs *item;

    out->items = memory_grow(out->items, (out->count + 1) * sizeof *out->items);
    item = &out->items[out->count++];
    *item = (struct key_differs){.dots = memory_new(merge->count * sizeof *item->dots)};
    if (merge->named) {
        buffer_add(&item->bucket, merge->named->key.bucket.data, merge->named->key.bucket.size);
        buffer_add(&item->key, merge->named->key.key.data, merge->named->key.key.size);
    }
    for (uint32_t i = 0; i < merge->count; i++) {
        const struct quorate_held *held = merge->lists[i].item;

        for (size_t k = 0; held && k < held->dot_count; k++) {
            buffer_add(&item->dots[i], " ", k > 0);
            dot_text(&item->dots[i], held->dots[k]);
        }
    }
}

int verify_keys(struct verify *verify, uint32_t shard, uint32_t listed_max, struct shard_keys *out)
{
    struct key_merge merge;
    int err = 0;

    *out = (struct shard_keys){0};
    for (key_merge_init(&merge, verify, shard); key_merge_next(&merge);) {
        if (!owners_differ(&verify->table[shard], merge.lists))
            continue;
        if (out->count < listed_max)
            difference_add(out, &merge);
        else
            out->more += 1;
    }
    for (uint32_t i = 0; i < merge.count && !err; i++)
        err = merge.lists[i].err;
    free(merge.lists);
    if (err) {
        shard_keys_done(out, merge.count);
        *out = (struct shard_keys){0};
    }
    return err;
}

void shard_keys_done(struct shard_keys *keys, uint32_t copies)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        struct key_differs *item = &keys->items[i];

        buffer_done(&item->bucket);
        buffer_done(&item->key);
        for (uint32_t k = 0; k < copies; k++)
            buffer_done(&item->dots[k]);
        free(item->dots);
    }
    free(keys->items);
}
