// SPDX-License-Identifier: Apache-2.0
// The writes of an expiry register (node/data/expiry/lifetime.h). A renewal merges with an open
// period, so most registers have one. After a closed period, members with other deadlines may have
// come and expired, so the two stay apart until the register has grown.
//
// The merged period then begins with the later one, which can revive no member on any replica. If a
// member still depends on the earlier one, the merge waits until all owners have this replica's
// writes, because only then does a member that is absent here exist nowhere.
#include "node/core/types/api.h"

#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/minted.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"

enum {
    SCAN_ITEMS = 64,
    SCAN_BYTES = 64 << 10,
    PERIODS_MANY = 8, // beyond which closed periods are merged, unless that changes a member
    PERIODS_MAX = 256 // beyond which a renewal that adds a period is refused
};

static bool member_differs(const struct store_item *item, const struct lifetime *a,
                           const struct lifetime *b)
{
    for (uint32_t i = 0; i < item->object.count; i++) {
        const struct version *version = &item->object.versions[i];

        if (lifetime_deadline(a, &item->object, version) !=
            lifetime_deadline(b, &item->object, version))
            return record_is_member(item->bucket, item->key);
    }
    return false;
}

// A replica that lacks some of the writes cannot tell whether one of them would be revived.
static bool may_coalesce(struct node *node, const struct key *key, const struct lifetime *apart,
                         const struct lifetime *merged)
{
    struct store_scan scan = {key->shard, NULL, SCAN_ITEMS, SCAN_BYTES};
    uint8_t tree_key[TREE_KEY_SIZE], after[TREE_KEY_SIZE];
    struct store_page page = {.more = true};
    bool differs = false;
    struct arena arena = {0};

    if (!clock_covers(store_clock(node->store, key->shard), &apart->periods[apart->count - 1].seen))
        return false;
    key_tree(key, tree_key);
    while (!differs && page.more &&
           !store_scan_group(node->store, &scan, tree_key, &arena, &page)) {
        differs = page.broken || page.has_corrupt;
        for (uint32_t i = 0; i < page.count; i++)
            differs |= member_differs(&page.items[i], apart, merged);
        scan.after = memcpy(after, page.reached, sizeof after);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return !differs && !page.more;
}

static void lifetime_store(struct node *node, const struct lifetime *lifetime, struct version *out)
{
    const struct period *last = &lifetime->periods[lifetime->count - 1];

    out->stamp = last->stamp;
    out->expires_ms = EXPIRES_LIFETIME | last->deadline_ms;
    out->value = lifetime_encode(&node->arena, lifetime);
}

// A node that does not know the cluster's time must not revive all that has ever expired.
static uint64_t present_ms(const struct node *node)
{
    return node->expiry_ms ? node->expiry_ms : node->wall_ms;
}

static bool owners_have_all(const struct node *node, uint32_t shard)
{
    const struct own_copy *own = own_copy_find(node, shard);

    for (uint32_t i = 0; own && i < own->other_count; i++) {
        if (!own->others[i]->actor ||
            !clock_covers(&own->others[i]->offer.clock, store_clock(node->store, shard)))
            return false;
    }
    return own && !replica_is_ahead(node, shard);
}

// `merged` is the result of lifetime_coalesce for a closed period, and may be changed.
static bool closed_coalesce(struct node *node, const struct key *key, const struct lifetime *apart,
                            struct lifetime *merged)
{
    struct period *last = &merged->periods[merged->count - 1];
    uint64_t earlier_ms = last->since_ms;

    last->since_ms = apart->periods[apart->count - 1].since_ms;
    if (may_coalesce(node, key, apart, merged))
        return true;
    last->since_ms = earlier_ms;
    return owners_have_all(node, key->shard) && may_coalesce(node, key, apart, merged);
}

bool prolong_version(struct node *node, const struct key *key, const struct object *previous,
                     struct version *version)
{
    struct lifetime lifetime = lifetime_decode(&node->arena, previous), merged;
    uint32_t stored_count = lifetime.count;

    lifetime_append(&node->arena, &lifetime,
                    (struct period){.stamp = version->stamp,
                                    .since_ms = present_ms(node),
                                    .deadline_ms = version->expires_ms,
                                    .seen = previous->rest});
    while (lifetime_coalesce(&node->arena, &lifetime, &merged) &&
           (!lifetime.periods[lifetime.count - 2].closed ||
            (stored_count > PERIODS_MANY && closed_coalesce(node, key, &lifetime, &merged))))
        lifetime = merged;
    lifetime_prune(&lifetime);
    if (lifetime.count > PERIODS_MAX && lifetime.count > stored_count)
        return false;
    lifetime_store(node, &lifetime, version);
    return true;
}

bool prolong_close_version(struct node *node, struct lifetime *lifetime, uint64_t stamp,
                           const struct clock *known, struct version *out)
{
    if (!lifetime->count || !lifetime_close(lifetime, stamp, known, present_ms(node)))
        return false;
    lifetime_store(node, lifetime, out);
    return true;
}

int prolong_close(struct node *node, const struct key *record, uint64_t stamp)
{
    struct key key = lifetime_key(&node->arena, record);
    struct store_view stored;
    int err = deadlines_read(node, record, &stored);
    struct lifetime lifetime = lifetime_decode(&node->arena, &stored.object);
    struct version version = {0};

    if (!prolong_close_version(node, &lifetime, stamp, store_clock(node->store, key.shard),
                               &version))
        return err;
    err = minted_put(node, &key, &stored.object, version);
    return err ? err : 1;
}

// A fallback node closes nothing, because it cannot tell a deleted key from one whose members it
// never had.
bool prolong_must_close(struct node *node, const struct key *member, const struct object *stored,
                        struct version version, struct version *out)
{
    struct lifetime lifetime = lifetime_decode(&node->arena, stored);
    const struct object alone = {.versions = &version, .count = 1};

    version.dot = store_mint(node->store, member->shard);
    return lifetime_deadline(&lifetime, &alone, &version) != version.expires_ms &&
           owner_is_self(node, member->shard) &&
           prolong_close_version(node, &lifetime, version.stamp,
                                 store_clock(node->store, member->shard), out);
}

// The closing write precedes the member in the log and on each link.
int prolong_admit(struct node *node, const struct key *member, struct version version)
{
    struct key key = lifetime_key(&node->arena, member);
    struct version closed = {0};
    struct store_view stored;
    int err = deadlines_read(node, member, &stored);

    if (err || !prolong_must_close(node, member, &stored.object, version, &closed))
        return err;
    return minted_put(node, &key, &stored.object, closed);
}
