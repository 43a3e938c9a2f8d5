// SPDX-License-Identifier: Apache-2.0
// The next value of an expiry register (node/data/expiry/lifetime.h). Appending a period is always
// right, and merging it with the previous one keeps the register small. They must stay apart if,
// between the two, the key was deleted and a key of the same name has come and expired.
#include "node/core/types/api.h"

#include "node/data/expiry/lifetime.h"

enum {
    PAGE_ITEMS = 8,
    PAGE_BYTES = 64 << 10,
    STALE_PERIODS_MAX = 4, // beyond which even a replica that lacks writes merges them
    PERIODS_MAX = 64       // beyond which they are merged without a check
};

enum evidence { UNDECIDED, SAME_KEY, REVIVES };

static enum evidence member_evidence(const struct object *member, const struct lifetime *apart,
                                     const struct lifetime *merged, uint64_t wall_ms)
{
    for (uint32_t i = 0; i < member->count; i++) {
        const struct version *version = &member->versions[i];
        uint64_t deadline_ms = lifetime_deadline(apart, version);

        if (deadline_ms != lifetime_deadline(merged, version))
            return REVIVES;
        if (deadline_outlasts(deadline_ms, wall_ms) &&
            period_has_seen(&apart->periods[apart->count - 2], version))
            return SAME_KEY;
    }
    return UNDECIDED;
}

// The scan ends at the first live member from before the previous period. It passes only expired
// members and those written since then, so its cost does not follow the size of the key.
static bool may_coalesce(struct node *node, const struct key *key, const struct lifetime *apart,
                         const struct lifetime *merged)
{
    struct store_scan scan = {key->shard, NULL, PAGE_ITEMS, PAGE_BYTES};
    uint8_t tree_key[TREE_KEY_SIZE], after[TREE_KEY_SIZE];
    struct store_page page = {.more = true};
    enum evidence evidence = UNDECIDED;
    struct arena arena = {0};

    key_tree(key, tree_key);
    while (!evidence && page.more &&
           !store_scan_group(node->store, &scan, tree_key, &arena, &page)) {
        for (uint32_t i = 0; !evidence && i < page.count; i++) {
            if (record_is_member(page.items[i].bucket, page.items[i].key))
                evidence = member_evidence(&page.items[i].object, apart, merged, node->expiry_ms);
        }
        scan.after = memcpy(after, page.reached, sizeof after);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return evidence ? evidence == SAME_KEY : !page.more;
}

void prolong_version(struct node *node, const struct key *key, const struct object *previous,
                     struct version *version)
{
    struct lifetime lifetime = lifetime_decode(&node->arena, previous), merged;
    // A node that does not know the cluster's time must not revive all that has ever expired.
    uint64_t since_ms = node->expiry_ms ? node->expiry_ms : node->wall_ms;
    bool is_stale = !clock_covers(store_clock(node->store, key->shard), &previous->rest);

    lifetime_append(&node->arena, &lifetime,
                    (struct period){version->stamp, since_ms, version->expires_ms, previous->rest});
    while ((!is_stale || lifetime.count > STALE_PERIODS_MAX) &&
           lifetime_coalesce(&node->arena, &lifetime, &merged) &&
           (lifetime.count > PERIODS_MAX || may_coalesce(node, key, &lifetime, &merged)))
        lifetime = merged;
    lifetime_prune(&lifetime);
    version->stamp = lifetime.periods[lifetime.count - 1].stamp;
    version->expires_ms |= EXPIRES_LIFETIME;
    version->value = lifetime_encode(&node->arena, &lifetime);
}
