// SPDX-License-Identifier: Apache-2.0
// A sum of an earlier life may have been folded into a later one that this disk has lost and others
// have. Who folded it again would count it twice. So it is left alone until a quiet moment: all
// members are there, nobody is a guest, and all owners have known the same of ended lives for
// longer than any request of those can be under way. Once so, always so: an ended life writes no
// more.

#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/era.h"
#include "node/core/shard/orphans.h"
#include "node/core/types/api.h"

// `settled` is the first dot that counted then: when the copy is erased all begins anew.
static bool lives_settled(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);

    return own && own->settled == store_minted_from(node->store, shard);
}

struct typed_adder lives_adder(const struct node *node, uint32_t shard)
{
    return (struct typed_adder){.node = node->settings.self.id,
                                .actor = store_life(node->store),
                                .from = store_minted_from(node->store, shard),
                                .settled = lives_settled(node, shard)};
}

void lives_settle(struct node *node, uint32_t shard)
{
    struct own_copy *own = own_copy_find(node, shard);

    if (own && own->owned)
        own->settles = true;
}

static struct clock of_ended(struct node *node, const struct clock *clock)
{
    struct clock ended = clock_in(&node->arena);

    for (uint32_t i = 0; i < clock->count; i++) {
        if (!era_life_goes_on(node, clock->runs[i].actor))
            clock_add_run(&ended, clock->runs[i]);
    }
    return ended;
}

static bool owners_agree(struct node *node, const struct own_copy *own)
{
    struct clock ours = of_ended(node, store_clock(node->store, own->shard));
    struct clock durable = of_ended(node, &own->ours.clock);
    bool agree = clock_equal(&ours, &durable) && (own->ours.flags & OFFER_SERVES) &&
                 !owners_have_orphans(own);

    for (uint32_t i = 0; agree && i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];
        struct clock theirs = of_ended(node, &other->offer.clock);

        agree = other->actor && other->owner && (other->offer.flags & OFFER_SERVES) &&
                clock_equal(&ours, &theirs);
    }
    return agree;
}

bool lives_calm(struct node *node, struct own_copy *own)
{
    uint64_t calm_us = node->settings.repair_cool_down_us;

    if (!own->settles || !own->owned)
        return false;
    if (!owners_agree(node, own)) {
        own->agree_us = 0;
        return false;
    }
    if (!own->agree_us)
        own->agree_us = node->now_us;
    return node->now_us >= own->agree_us + calm_us;
}

void lives_end(const struct node *node, struct own_copy *own)
{
    own->settled = store_minted_from(node->store, own->shard);
    own->settles = false;
}
