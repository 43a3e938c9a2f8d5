// SPDX-License-Identifier: Apache-2.0
// One pass over the change log serves all shards of a question. Clocks decide what is missing, and
// the log only supplies names. The rule numbers are those of docs/internals/feed.md.
#include "node/core/feed/follow.h"

#include "node/core/runtime/owners.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"

enum {
    LOG_BYTES = 1 << 20,               // read for one question
    AHEAD_BYTES = 128 << 10,           // searched for more entries of the keys in a full answer
    AHEAD_RUNS = 4096,                 // which that search may add to a whole cursor
    MEMBERS_PAGE = 128,                // scanned at a time
    DONE_RUNS_MAX = CLOCK_RUNS_MAX / 4 // a cursor must stay decodable
};

struct following {
    struct giving *giving;
    uint32_t keys_max;
    struct feed_shard **lagging; // by shard; NULL: nothing is missing, or it was not asked for
    struct table given;          // the high halves of the hashes of the keys in this answer
    struct table quiet;          // the same for those that cause no delete event
    struct clock missing;
    bool is_full; // a key did not fit into the answer
};

enum delivery { DELIVERED, WITHHELD, NO_ROOM };

// Rule 1: a dot is delivered only with the current state of its key. A read that fails, also for
// lack of a proof of absence, is never a delete. Neither is an ambiguous entry, which is left to an
// owner that received the writes one by one.
static enum delivery key_deliver(struct following *following, struct cursor_place *place,
                                 const struct store_change *change)
{
    struct giving *giving = following->giving;
    bool is_unsure = change->kind == STORE_CHANGE_AMBIGUOUS && giving->ask.bucket.size;
    struct node *node = giving->node;
    struct key key;
    int err;

    if (!giving_wants(giving, change->bucket, change->key))
        return DELIVERED;
    if (key_locate(node, change->bucket, change->key, &key))
        return WITHHELD;
    giving->is_quiet = change->kind == STORE_CHANGE_PLACEHOLDER || is_unsure;
    if (table_find(&following->given, key.high))
        return DELIVERED;
    if (giving->is_quiet && table_find(&following->quiet, key.high))
        return is_unsure ? WITHHELD : DELIVERED;
    if (!giving_has_room(giving, following->keys_max))
        return NO_ROOM;
    err = giving_read(giving, &key);
    place->is_damaged |= err == ERR_DAMAGED || err == ERR_IO; // a later read may succeed
    if (err)
        return err == ERR_AGAIN ? NO_ROOM : WITHHELD;
    table_set(giving->is_quiet ? &following->quiet : &following->given, key.high, following);
    return is_unsure && giving->is_quiet ? WITHHELD : DELIVERED;
}

// Delivers the members of a key that follow *after, and advances it.
static enum delivery members_deliver(struct following *following, struct cursor_place *place,
                                     const struct key *key, uint64_t *after)
{
    struct giving *giving = following->giving;
    struct store_page page = {.more = true};
    uint8_t from[TREE_KEY_SIZE];

    while (page.more) {
        struct store_scan scan = {key->shard, *after ? from : NULL, MEMBERS_PAGE,
                                  giving->ask.bytes_max};
        uint64_t ticket;

        key_tree(&(struct key){.low = key->low, .high = *after}, from);
        ticket = giving->only_fetches ? store_fetch_scan(giving->node->store, &scan, key) : 0;
        giving->ticket = ticket_join(giving->ticket, ticket);
        if (ticket)
            return NO_ROOM;
        if (range_scan(giving->node, key, &scan, &page)) {
            place->is_damaged = true;
            return WITHHELD;
        }
        for (const struct store_item *at = page.items; at < page.items + page.count; at++) {
            const struct store_change change = {.bucket = at->bucket, .key = at->key};
            enum delivery delivery = at->object.count && record_is_member(at->bucket, at->key)
                                         ? key_deliver(following, place, &change)
                                         : DELIVERED;

            if (delivery != DELIVERED)
                return delivery;
            *after = bytes_u64_big(at->tree_key + TREE_KEY_SIZE / 2);
        }
    }
    return DELIVERED;
}

// A key that does not fit into this answer takes the place of any other unfinished one.
static void resent_begin(struct cursor_place *place, bool is_covered, uint64_t key, uint64_t after)
{
    struct cursor_resent *resent = &place->resent;

    if (!is_covered) {
        clock_copy(&resent->shown, &place->shown);
        resent->count = 0;
    } else if (resent->after || resent->count == RESENT_KEYS_MAX) {
        resent->count -= 1;
    }
    resent->keys[resent->count++] = key;
    resent->after = after;
}

// Consumers expire each member by the time in its last event, so a change of an expiry register is
// delivered as all members of its key. One such pass serves all the changes that precede it.
static enum delivery lifetime_deliver(struct following *following, struct cursor_place *place,
                                      const struct store_change *change)
{
    struct cursor_resent *resent = &place->resent;
    bool is_covered = resent->count && clock_covers(&resent->shown, &following->missing);
    enum delivery delivery;
    uint64_t after = 0;
    struct key key;

    if (!giving_wants(following->giving, change->bucket, change->key))
        return DELIVERED;
    if (key_locate(following->giving->node, change->bucket, change->key, &key))
        return WITHHELD;
    if (table_find(&following->given, key.high))
        return DELIVERED;
    for (uint32_t i = 0; is_covered && i < resent->count; i++) {
        if (resent->keys[i] != key.high)
            continue;
        if (i + 1 < resent->count || !resent->after)
            return DELIVERED;
        delivery = members_deliver(following, place, &key, &resent->after);
        resent->after = delivery == DELIVERED ? 0 : resent->after;
        return delivery;
    }
    delivery = members_deliver(following, place, &key, &after);
    if (delivery == DELIVERED)
        table_set(&following->given, key.high, following);
    else if (delivery == NO_ROOM && after)
        resent_begin(place, is_covered, key.high, after);
    return delivery;
}

// Dots of unknown keys are logged under the shard's last hash (prune/adopt.c). After a doubling,
// those keys can be in either half.
static bool is_anywhere(const struct store_change *change)
{
    return change->kind == STORE_CHANGE_NAMELESS &&
           (change->low | (change->shards - 1)) == UINT16_MAX;
}

// Rules 5 and 7: `done` is compacted when its older dots are exactly those that the fold replaced.
static void fold_take(struct following *following, struct feed_shard *shard,
                      const struct store_change *change)
{
    struct cursor_place *place = &shard->place;
    struct clock older = clock_below(&place->done, change->fold.actor);

    if (clock_folded(&place->shown) < change->fold.actor ||
        clock_folded(&place->done) >= change->fold.actor)
        return;
    if (!clock_covers(&change->dots, &older)) {
        shard->outcome = FED_LOST;
        following->lagging[shard->shard] = NULL;
    } else if (clock_covers(&place->done, &change->dots)) {
        clock_add_run(&place->done, change->fold);
    }
}

// Returns false if the answer is full.
static bool shard_take(struct following *following, struct feed_shard *shard,
                       const struct store_change *change)
{
    struct cursor_place *place = &shard->place;
    enum delivery delivery = DELIVERED;

    if (change->kind == STORE_CHANGE_FOLD) {
        fold_take(following, shard, change);
        return true;
    }
    if (clock_covers(&place->done, &change->dots) || place->done.count >= DONE_RUNS_MAX)
        return true;
    clock_copy(&following->missing, &change->dots);
    if (!clock_covers(&place->shown, &following->missing)) // the replica was erased since
        clock_intersect(&following->missing, &place->shown);
    if ((change->low & (following->giving->ask.shards - 1)) == shard->shard ||
        is_anywhere(change)) {
        if (record_is_lifetime(change->bucket, change->key))
            delivery = lifetime_deliver(following, place, change);
        else if (change->key.size)
            delivery = key_deliver(following, place, change);
        else if (change->kind == STORE_CHANGE_NAMELESS)
            delivery = WITHHELD;
    }
    if (delivery == DELIVERED)
        clock_join(&place->done, &following->missing);
    following->is_full |= delivery == NO_ROOM;
    return delivery != NO_ROOM;
}

// Rule 4: an entry counts for all shards that descend from the one that it was written for.
static bool change_take(void *data, const struct store_change *change)
{
    struct following *following = data;

    for (uint32_t shard = change->low & (change->shards - 1); shard < following->giving->ask.shards;
         shard += change->shards) {
        if (following->lagging[shard] && !shard_take(following, following->lagging[shard], change))
            return false;
    }
    return true;
}

// The state in the answer also reflects the key's later entries. Without their dots, a consumer
// that is behind would receive that state again for each write. They leave holes in `done`.
static bool repeat_take(void *data, const struct store_change *change)
{
    struct following *following = data;
    uint32_t shards = following->giving->ask.shards;
    struct feed_shard *shard = following->lagging[change->low & (shards - 1)];
    struct key key;

    if (shard && change->key.size &&
        shard->place.done.count < shard->place.shown.count + AHEAD_RUNS / shards &&
        !key_locate(following->giving->node, change->bucket, change->key, &key) &&
        table_find(&following->given, key.high))
        (void)shard_take(following, shard, change);
    return true;
}

static void due_clear(struct cursor_place *place)
{
    place->due.count = 0;
    place->due_end = 0;
    place->tried = 0;
    if (clock_covers(&place->done, &place->resent.shown))
        place->resent.count = 0;
    if (clock_covers(&place->done, &place->shown)) // else a corrupt record may withhold a later dot
        place->is_damaged = false;
}

// A consumer that never reaches the end of the log must still find out what it has missed, so the
// test is against `due`, which was the clock when the log ended at `due_end`.
static void shard_settle(struct feed_shard *shard, uint64_t reached, uint64_t end)
{
    struct cursor_place *place = &shard->place;

    place->hint = reached > place->hint ? reached : place->hint;
    if (clock_covers(&place->done, &place->due)) {
        due_clear(place);
        if (!clock_covers(&place->done, &place->shown)) {
            clock_copy(&place->due, &place->shown);
            place->due_end = end;
        }
    }
    if (!place->due.count) {
        place->hint = end;
    } else if (place->hint < place->due_end) {
        shard->outcome = FED_MORE;
    } else {
        shard->outcome = FED_UNNAMED;
        place->hint = place->due_end = 0;
    }
}

void follow_log(struct giving *giving, uint32_t keys_max)
{
    struct node *node = giving->node;
    struct following following = {giving, keys_max, .missing = clock_in(&node->arena)};
    struct store_changes changes = {UINT64_MAX, LOG_BYTES, change_take, &following};
    uint64_t end = store_end(node->store) + 1, reached = end;

    following.lagging = arena_new(&node->arena, giving->ask.shards * sizeof(struct feed_shard *));
    for (uint32_t i = 0; i < giving->ask.count; i++) {
        struct feed_shard *shard = &giving->ask.list[i];
        struct cursor_place *place = &shard->place;

        if (place->state != CURSOR_LOG || shard->outcome != FED_CURRENT)
            continue;
        if (clock_covers(&place->done, &place->shown)) {
            due_clear(place);
            place->hint = end;
            continue;
        }
        if (!place->due_end || place->due_end > end)
            place->due_end = end;
        following.lagging[shard->shard] = shard;
        changes.from = place->hint < changes.from ? place->hint : changes.from;
    }
    if (changes.from < end)
        reached = store_changes(node->store, &changes);
    if (following.is_full && following.given.count && !giving->only_fetches)
        (void)store_changes(node->store,
                            &(struct store_changes){reached, AHEAD_BYTES, repeat_take, &following});
    for (uint32_t i = 0; i < giving->ask.count; i++) {
        if (following.lagging[giving->ask.list[i].shard])
            shard_settle(&giving->ask.list[i], reached, end);
    }
    table_done(&following.quiet);
    table_done(&following.given);
}
