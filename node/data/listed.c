// SPDX-License-Identifier: Apache-2.0
#include "node/data/listed.h"

#include "base/check.h"
#include "node/data/hash.h"
#include "node/data/key.h"

#include <stdlib.h>

// ---- what one node tells ------------------------------------------------------------------------

static int name_order(const void *a, const void *b, void *data)
{
    const struct listed_name *left = a, *right = b;
    const uint8_t *bytes = data;

    return slice_compare(slice_of(bytes + left->at, left->size),
                         slice_of(bytes + right->at, right->size));
}

// Sorts, and leaves the first ones. Their bytes move together.
static void listed_cut(struct listed *names)
{
    struct buffer bytes = {0};

    if (names->count > 1)
        qsort_r(names->items, names->count, sizeof *names->items, name_order, names->bytes.data);
    if (names->count <= names->most)
        return;
    names->cut = true;
    names->count = names->most;
    for (size_t i = 0; i < names->count; i++) {
        struct slice key = listed_key(names, i);

        names->items[i].at = bytes.size;
        buffer_add_slice(&bytes, key);
    }
    buffer_done(&names->bytes);
    names->bytes = bytes;
}

void listed_add(struct listed *names, struct slice key, uint64_t held)
{
    if (names->count == names->room) {
        if (names->count >= 2 * names->most)
            listed_cut(names);
        else
            names->room = names->room ? 2 * names->room : 64;
        names->items = memory_grow(names->items, names->room * sizeof *names->items);
    }
    names->items[names->count++] =
        (struct listed_name){names->bytes.size, (uint32_t)key.size, held};
    buffer_add_slice(&names->bytes, key);
}

void listed_end(struct listed *names)
{
    listed_cut(names);
}

void listed_done(struct listed *names)
{
    buffer_done(&names->bytes);
    free(names->items);
    *names = (struct listed){.most = names->most};
}

uint32_t teller_share(const struct topology *topology, uint32_t items_max)
{
    uint64_t share = (uint64_t)items_max * topology->replicas * 5 / 4 / topology->member_count + 16;

    return share < SCAN_ITEMS_MAX ? (uint32_t)share : SCAN_ITEMS_MAX;
}

static uint64_t held_sum(const struct held_key *held)
{
    return held->dot_count ? hash_64(slice_of(held->dots, held->dot_count * sizeof *held->dots))
                           : 0;
}

bool teller_take(struct teller *teller, const struct topology *topology, const struct reply *reply)
{
    struct listed *names = &teller->names;

    if (reply->keys.lacking_count > 0 && !teller->lacks)
        teller->lacks = memory_new(topology->shards * sizeof *teller->lacks);
    for (uint32_t i = 0; i < reply->keys.lacking_count; i++) {
        if (reply->keys.lacking[i] < topology->shards)
            teller->lacks[reply->keys.lacking[i]] = true;
    }
    for (uint32_t i = 0; i < reply->keys.count; i++)
        listed_add(names, reply->keys.items[i].key, held_sum(&reply->keys.items[i]));
    if (reply->more && !(reply->keys.ordered && names->count > 0))
        return false;
    listed_end(names);
    names->cut |= reply->more;
    teller->told = true;
    return true;
}

void teller_done(struct teller *teller)
{
    listed_done(&teller->names);
    free(teller->lacks);
    *teller = (struct teller){.names = teller->names};
}

// ---- all of them --------------------------------------------------------------------------------

static bool teller_counts(const struct teller *teller, uint32_t shard)
{
    return teller->told && !(teller->lacks && teller->lacks[shard]);
}

uint32_t tellers_short(const struct topology *topology, const struct teller *tellers,
                       uint32_t wanted)
{
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        const uint16_t *owners = topology_owners(topology, shard);
        uint32_t told = 0;

        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            told += teller_counts(&tellers[owners[rank]], shard);
        count += told < wanted;
    }
    return count;
}

// The name at which a teller stands; NULL at its end.
static const struct listed_name *roll_name(const struct roll *roll, uint32_t teller)
{
    const struct listed *names = &roll->tellers[teller].names;

    return roll->at[teller] < names->count ? &names->items[roll->at[teller]] : NULL;
}

static struct slice roll_key(const struct roll *roll, uint32_t teller)
{
    return listed_key(&roll->tellers[teller].names, roll->at[teller]);
}

// The first of the names at which the tellers stand; false where one of them was cut, or at the end
// of all.
static bool roll_first(const struct roll *roll, struct slice *out)
{
    bool found = false;

    for (uint32_t i = 0; i < roll->topology->member_count; i++) {
        if (roll_name(roll, i)) {
            if (!found || slice_compare(roll_key(roll, i), *out) < 0)
                *out = roll_key(roll, i);
            found = true;
        } else if (roll->tellers[i].names.cut) {
            return false;
        }
    }
    return found;
}

// Whether all owners that count hold the key that comes first, and the same of it.
static bool owners_agree(const struct roll *roll, struct slice name)
{
    const struct topology *topology = roll->topology;
    const uint16_t *owners;
    uint64_t held = 0;
    struct key key;

    if (key_make(topology->seed, topology->shards, roll->bucket, name, &key))
        return false;
    owners = topology_owners(topology, key.shard);
    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        const struct listed_name *at = roll_name(roll, owners[rank]);

        if (!teller_counts(&roll->tellers[owners[rank]], key.shard))
            continue;
        if (!at || at->held == 0 || (held && held != at->held) ||
            !slice_equal(roll_key(roll, owners[rank]), name))
            return false;
        held = at->held;
    }
    return held != 0;
}

bool roll_next(struct roll *roll, struct roll_name *out)
{
    struct slice first;

    if (!roll_first(roll, &first))
        return false;
    *out = (struct roll_name){first, owners_agree(roll, first)};
    for (uint32_t i = 0; i < roll->topology->member_count; i++) {
        if (roll_name(roll, i) && slice_equal(roll_key(roll, i), first))
            roll->at[i] += 1;
    }
    return true;
}

bool roll_more(const struct roll *roll)
{
    for (uint32_t i = 0; i < roll->topology->member_count; i++) {
        if (roll_name(roll, i) || roll->tellers[i].names.cut)
            return true;
    }
    return false;
}
