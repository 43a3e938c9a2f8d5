// SPDX-License-Identifier: Apache-2.0
// A list counts when its node was an owner all the while, which its epoch tells. Else the shard is
// listed anew: nothing has been done with the names yet.
#include "client/cli/transfer/cli_listing.h"

#include "base/array.h"
#include "base/check.h"
#include "client/cli/cluster/cli_key_merge.h"
#include "client/lib/api.h"

#include <stdlib.h>

enum { TRIES = 20, PAUSE_MS = 250 };

static bool is_counted(const struct copy *copy)
{
    return copy->owner && copy->complete;
}

// The one value that all owners have, and nobody another; zero: it is not so.
static struct quorate_dot lists_agree(const struct shard_copies *copies,
                                      const struct key_list *lists)
{
    struct quorate_dot all = {0};

    for (uint32_t i = 0; i < copies->count; i++) {
        const struct quorate_held *item = lists[i].item;

        if (!item && !is_counted(&copies->copies[i]))
            continue;
        if (!item || item->dot_count != 1 ||
            (all.counter && (all.actor != item->dots->actor || all.counter != item->dots->counter)))
            return (struct quorate_dot){0};
        all = *item->dots;
    }
    return all;
}

static struct listing_name *name_add(struct listing *names, struct quorate_key key)
{
    struct listing_name *name;

    array_reserve(names->items, names->count, names->room, 1024);
    name = &names->items[names->count++];
    *name = (struct listing_name){.at = names->bytes.size,
                                  .bucket_size = (uint32_t)key.bucket.size,
                                  .key_size = (uint32_t)key.key.size};
    buffer_add(&names->bytes, key.bucket.data, key.bucket.size);
    buffer_add(&names->bytes, key.key.data, key.key.size);
    return name;
}

static void key_add(const struct shard_copies *copies, const struct key_merge *merge,
                    struct listing *names)
{
    bool is_alive = false;

    for (uint32_t i = 0; i < merge->count; i++)
        is_alive |= merge->lists[i].item && merge->lists[i].item->dot_count > 0;
    if (is_alive && merge->named) {
        struct listing_name *name = name_add(names, merge->named->key);

        name->dot = lists_agree(copies, merge->lists);
        (void)memcpy(name->hash, merge->named->hash.data, sizeof name->hash);
    }
    names->unnamed += is_alive && !merge->named;
}

struct node_state {
    bool is_unchanged; // it answers, and its view of the owners is still that of the look
    uint64_t corrupt, rebuilt;
};

static struct node_state state_read(struct verify *verify, const struct copy *copy)
{
    struct ask ask = ask_member(METHOD_STATUS, verify->holders[copy->holder].id, 0);
    struct node_state state = {0};
    struct quorate_result *result;

    if (ask_wait(verify->client, ask, &result) == 0)
        state = (struct node_state){result->status->epoch == verify->epoch, result->status->unknown,
                                    result->status->rebuilt};
    quorate_result_free(result);
    return state;
}

static bool replica_is_intact(struct verify *verify, uint64_t member, uint32_t shard)
{
    struct quorate_result *result;
    bool is_intact = member_replicas(verify->client, member, shard, &result) == 0 &&
                     result->copy_count && result->copies->shard == shard &&
                     !result->copies->unknown;

    quorate_result_free(result);
    return is_intact;
}

// One shard as they are numbered now. False when a list broke off or owners may have changed.
//
// A list omits corrupt keys, and may be the first to find them. Such a key is either still corrupt
// after the list, or the node has rebuilt it since the list began. A status walks all shards, so
// it is requested only if the pages leave a doubt.
static bool shard_list(struct verify *verify, uint32_t shard, struct listing *names)
{
    const struct shard_copies *copies = &verify->table[shard];
    struct key_merge merge;
    int whole = 0, wanted = level_resolve(names->r, verify->replicas);
    bool is_steady = true;

    for (uint32_t i = 0; i < copies->count; i++) {
        struct holder *holder = &verify->holders[copies->copies[i].holder];

        if (!holder->has_rebuilt)
            holder->rebuilt = state_read(verify, &copies->copies[i]).rebuilt;
        holder->has_rebuilt = true;
    }
    for (key_merge_init(&merge, verify, shard); key_merge_next(&merge);)
        key_add(copies, &merge, names);
    for (uint32_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->copies[i];
        struct node_state state;
        bool is_intact;

        if (!merge.lists[i].is_doubtful) {
            whole += is_counted(copy);
            continue;
        }
        state = merge.lists[i].err ? (struct node_state){0} : state_read(verify, copy);
        is_intact = !state.corrupt || replica_is_intact(verify, merge.lists[i].member, shard);
        if (state.corrupt && is_intact)
            state = state_read(verify, copy);
        is_intact &= state.rebuilt == verify->holders[copy->holder].rebuilt;
        verify->holders[copy->holder].rebuilt = state.rebuilt;
        is_steady &= state.is_unchanged;
        whole += state.is_unchanged && is_intact && is_counted(copy);
        names->has_corrupt |= state.is_unchanged && !is_intact;
    }
    free(merge.lists);
    names->whole &= whole >= wanted;
    return is_steady;
}

// Whether the look, which followed the start of the dump, found that no member has seen a write.
static bool is_unwritten(const struct verify *verify, uint32_t shard)
{
    const struct shard_copies *copies = &verify->table[shard];

    for (uint32_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->copies[i];

        if (!is_counted(copy) || copy->clock.count || copy->keys || copy->unknown)
            return false;
    }
    for (uint32_t i = 0; i < verify->holder_count; i++) {
        if (verify->holders[i].err)
            return false;
    }
    return copies->count == verify->replicas;
}

static bool shards_list(struct verify *verify, uint32_t first, struct listing *names)
{
    bool is_steady = true;

    names->bytes.size = names->count = 0;
    names->unnamed = 0;
    names->whole = level_resolve(names->r, verify->replicas) > 0;
    names->has_corrupt = false;
    for (uint32_t shard = first; shard < verify->shards; shard += verify->first_shards)
        is_steady &= is_unwritten(verify, shard) || shard_list(verify, shard, names);
    return is_steady;
}

// Whether another look at the members would tell nothing more. A list that broke off, or whose node
// has other owners in mind, is worth one: then that node is left out, or asked for what it has now.
static bool is_settled(const struct listing *names, bool is_steady, int tries)
{
    return (names->whole || names->resigned) && (is_steady || tries > 1);
}

int listing_read(struct verify *verify, uint32_t shard, struct listing *names)
{
    bool is_steady = shards_list(verify, shard, names);
    int code = 0;

    for (int tries = 1; tries < TRIES && (code || !is_settled(names, is_steady, tries)); tries++) {
        cli_pause(PAUSE_MS);
        verify_forget(verify);
        code = verify_look(verify);
        if (!code)
            is_steady = shards_list(verify, shard, names);
    }
    names->resigned |= !names->whole;
    return code;
}

void listing_done(struct listing *names)
{
    buffer_done(&names->bytes);
    free(names->items);
    *names = (struct listing){0};
}

struct quorate_key listing_key(const struct listing *names, size_t index)
{
    const struct listing_name *name = &names->items[index];
    const uint8_t *at = names->bytes.data + name->at;

    return (struct quorate_key){quorate_bytes(at, name->bucket_size),
                                quorate_bytes(at + name->bucket_size, name->key_size)};
}
