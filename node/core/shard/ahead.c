// SPDX-License-Identifier: Apache-2.0
// Inherited dots are rare, so one record of the store lists them for all shards. An entry has the
// number of shards at its time and the shard, as varints, and then a clock. It counts for all
// shards that descend from that one, until their clocks cover it.
#include "node/core/shard/ahead.h"

#include "node/core/shard/copies.h"

static const char ahead_meta[] = "ahead";

struct entry {
    uint32_t shards, shard;
    struct clock dots;
};

static void entry_encode(const struct entry *entry, struct buffer *out)
{
    buffer_add_varint(out, entry->shards);
    buffer_add_varint(out, entry->shard);
    clock_encode(&entry->dots, out);
}

static bool entry_next(struct reader *reader, struct entry *entry)
{
    if (!reader_left(reader))
        return false;
    entry->shards = (uint32_t)reader_varint(reader);
    entry->shard = (uint32_t)reader_varint(reader);
    entry->dots.count = 0;
    return clock_decode(reader, &entry->dots) == 0 && entry->shards;
}

static bool entry_counts(const struct node *node, const struct entry *entry, uint32_t shard)
{
    return shard % entry->shards == entry->shard &&
           (replica_born(node, shard) || copy_is_owned(node, shard)) &&
           !clock_covers(store_clock(node->store, shard), &entry->dots);
}

static bool entry_is_live(const struct node *node, const struct entry *entry)
{
    for (uint32_t shard = entry->shard; shard < store_shards(node->store); shard += entry->shards) {
        if (entry_counts(node, entry, shard))
            return true;
    }
    return false;
}

static void inherited_join(const struct node *node, uint32_t shard, struct clock *into)
{
    struct buffer list = {0};
    struct entry entry = {0};

    (void)store_meta_get(node->store, ahead_meta, &list);
    for (struct reader reader = reader_of(buffer_slice(&list)); entry_next(&reader, &entry);) {
        if (entry_counts(node, &entry, shard))
            clock_join(into, &entry.dots);
    }
    clock_done(&entry.dots);
    buffer_done(&list);
}

void ahead_join(const struct node *node, uint32_t shard, struct clock *into)
{
    fill_clocks_join(node, shard, into);
    inherited_join(node, shard, into);
}

bool replica_is_ahead(const struct node *node, uint32_t shard)
{
    struct clock inherited = {0};
    bool is_ahead;

    inherited_join(node, shard, &inherited);
    is_ahead = inherited.count || replica_is_part(node, shard);
    clock_done(&inherited);
    return is_ahead;
}

// Writes the list again without its obsolete entries, and with a new one.
static int list_add(struct node *node, const struct entry *added)
{
    struct buffer list = {0}, next = {0};
    struct entry entry = {0};
    uint64_t position;
    int err;

    (void)store_meta_get(node->store, ahead_meta, &list);
    for (struct reader reader = reader_of(buffer_slice(&list)); entry_next(&reader, &entry);) {
        if (entry_is_live(node, &entry))
            entry_encode(&entry, &next);
    }
    entry_encode(added, &next);
    err = store_meta_put(node->store, ahead_meta, buffer_slice(&next), &position);
    clock_done(&entry.dots);
    buffer_done(&list);
    buffer_done(&next);
    return err;
}

int ahead_inherit(struct node *node, uint32_t shard, const struct clock *dots)
{
    struct clock known = clock_in(&node->arena);

    if (!dots->count)
        return 0;
    clock_copy(&known, store_clock(node->store, shard));
    inherited_join(node, shard, &known);
    return clock_covers(&known, dots)
               ? 0
               : list_add(node, &(struct entry){store_shards(node->store), shard, *dots});
}
