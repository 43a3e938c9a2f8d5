// SPDX-License-Identifier: Apache-2.0
// Pages of a group. Each replica ends its page where it has enough; the merged page ends at the
// least of these ends, since behind it somebody has said nothing yet.
//
// A distinct page of a walk leaves each group at a member that has a value on its replica. If that
// member survives the merge, the key exists. Otherwise the replicas disagree, and
// the coordinator asks again for all records.
//
// A page of one key can omit expired members. If another replica has sent one of the records that
// such a page lacks, the two cannot be merged, and the coordinator likewise asks for all records.
//
// The same holds for deleted counters, which have only resets. A removal omits nothing else. If the
// replicas differ, it reads the resets too, because it must repeat a delete that lacks a quorum.
#include "node/core/types/range.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/minted.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/owners.h"
#include "node/core/types/api.h"
#include "node/core/types/kind.h"
#include "node/data/counter.h"
#include "node/data/hash.h"

enum { RANGE_BYTES = 256 << 10, HALF = TREE_KEY_SIZE / 2 };

// ---- as a replica -------------------------------------------------------------------------------

static bool is_walk(const struct key *key)
{
    return key->key.size == 0;
}

// A walk is located among the largest possible number of shards. If the shards double while it is
// in flight, its hash then selects the half in which the walk continues.
int range_locate(const struct node *node, struct slice bucket, struct slice name,
                 struct slice after, struct key *out)
{
    uint8_t place[TREE_KEY_SIZE] = {0};
    uint32_t shard = 0;

    if (name.size)
        return key_locate(node, bucket, name, out);
    if (bucket.size == 0 || bucket.size > BUCKET_SIZE_MAX ||
        (after.size && after.size != TREE_KEY_SIZE))
        return ERR_INVALID;
    if (after.size) {
        shard = key_tree_shard(after.data, SHARDS_MAX);
        key_shard_last(shard, SHARDS_MAX, place);
        if (memcmp(after.data, place, TREE_KEY_SIZE) == 0)
            shard = key_shard_behind(shard, SHARDS_MAX);
    }
    if (shard == UINT32_MAX)
        return ERR_INVALID;
    key_shard_first(shard, SHARDS_MAX, place);
    *out = key_of_tree(place, node->topology->shards);
    out->bucket = bucket;
    return 0;
}

bool range_includes(const struct key *key, struct slice bucket, struct slice name)
{
    struct slice group, other, rest;

    if (!slice_equal(bucket, key->bucket) || is_walk(key))
        return slice_equal(bucket, key->bucket);
    return group_decode(key->key, &group, &rest) == 0 && group_decode(name, &other, &rest) == 0 &&
           slice_equal(group, other);
}

bool group_hides_some(const struct node *node, const struct key *key)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    uint8_t before[TREE_KEY_SIZE];
    uint8_t unknown[TREE_KEY_SIZE];
    uint64_t half;

    key_tree(key, tree_key);
    half = bytes_u64_big(tree_key);
    bytes_put_u64_big(before, half - 1);
    memset(before + HALF, 0xff, HALF);
    return store_unknown_next(node->store, key->shard, half ? before : NULL, unknown) &&
           memcmp(unknown, tree_key, HALF) == 0;
}

int group_scan(struct node *node, const struct key *key, const struct store_scan *scan,
               struct store_page *out)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    int err;

    key_tree(key, tree_key);
    err = store_scan_group(node->store, scan, tree_key, &node->arena, out);
    if (err)
        return err;
    return out->broken || out->has_corrupt || group_hides_some(node, key) ? ERR_DAMAGED : 0;
}

int group_scan_live(struct node *node, struct store_omit *omit, const struct store_scan *scan,
                    struct store_page *out)
{
    int err = store_scan_live(node->store, scan, omit, &node->arena, out);

    if (err)
        return err;
    return out->broken || out->has_corrupt || group_hides_some(node, omit->key) ? ERR_DAMAGED : 0;
}

int range_scan(struct node *node, const struct key *key, struct store_scan *scan,
               struct store_page *out)
{
    int err;

    if (!is_walk(key))
        return group_scan(node, key, scan, out);
    if (scan->after && key_tree_shard(scan->after, node->topology->shards) != key->shard)
        scan->after = NULL; // the end of the shard before
    err = store_scan(node->store, scan, &node->arena, out);
    if (err)
        return err;
    return out->broken || out->has_corrupt ? ERR_DAMAGED : 0;
}

static void page_of_group(struct node *node, const struct key *key, const struct store_page *from,
                          uint32_t items_max, struct page *page)
{
    page->more = page->has_upto = from->more;
    memcpy(page->upto, from->reached, TREE_KEY_SIZE);
    page->items = arena_new(&node->arena, (from->count + 1) * sizeof *page->items);
    for (uint32_t i = 0; i < from->count; i++) {
        const struct store_item *item = &from->items[i];

        if (!range_includes(key, item->bucket, item->key) ||
            record_is_lifetime(item->bucket, item->key))
            continue; // of another group, too, whose hash begins the same
        if (page->count == items_max) {
            page->more = page->has_upto = true;
            memcpy(page->upto, item[-1].tree_key, TREE_KEY_SIZE);
            break;
        }
        page->items[page->count++] =
            (struct page_item){.bucket = item->bucket, .key = item->key, .object = item->object};
    }
}

static int distinct_scan(struct node *node, const struct key *key, const struct store_scan *scan,
                         struct store_page *out)
{
    const struct store_distinct ask = {*scan, node->topology->seed, key->bucket, node->expiry_ms};
    int err = store_scan_distinct(node->store, &ask, &node->arena, out);

    return !err && (out->broken || out->has_corrupt) ? ERR_DAMAGED : err;
}

// A string that is too long to be a number merges like an empty one.
static struct object object_shorten(struct node *node, struct object object)
{
    enum { NUMBER_SIZE_MAX = 32 };

    if (object.count == 1 && typed_is_text(object.versions->value) &&
        object.versions->value.size > NUMBER_SIZE_MAX) {
        struct version *empty = arena_alloc(&node->arena, sizeof *empty);

        *empty = *object.versions;
        empty->value.size = 1;
        object.versions = empty;
    }
    return object;
}

static void page_of_distinct(struct node *node, const struct store_page *from, struct page *page)
{
    page->more = page->has_upto = from->more;
    memcpy(page->upto, from->reached, TREE_KEY_SIZE);
    page->items = arena_alloc(&node->arena, from->count * sizeof *page->items);
    for (const struct store_item *item = from->items; page->count < from->count; item++)
        page->items[page->count++] = (struct page_item){
            .bucket = item->bucket, .key = item->key, .object = object_shorten(node, item->object)};
}

// Attaches the expiry register of each set or hash in a page of a walk.
static int walk_attach(struct node *node, const struct key *key, const struct store_page *found,
                       struct buffer *out)
{
    struct key group = {0};
    uint64_t position = 0;
    int err = 0;

    for (uint32_t i = 0; !err && i < found->count; i++) {
        const struct store_item *item = &found->items[i];

        if (!slice_equal(item->bucket, key->bucket) || group_kind_of(item->key) == GROUP_TEXT ||
            range_includes(&group, item->bucket, item->key))
            continue;
        group = key_locate_tree(node, item->tree_key);
        group.bucket = item->bucket;
        group.key = item->key;
        err = deadlines_attach(node, &group, out, &position);
    }
    return err;
}

int range_read(struct node *node, const struct key *key, const struct range *range,
               struct slice *out, uint64_t *out_position)
{
    struct store_scan scan = {.shard = key->shard,
                              .after = range->has_after ? range->after : NULL,
                              .items_max = range->items_max,
                              .bytes_max = RANGE_BYTES};
    struct page page = {.shard = key->shard, .context = *store_clock(node->store, key->shard)};
    bool has_kinds = bucket_class_of(key->bucket)->has_kinds;
    bool is_distinct = range->distinct && has_kinds && is_walk(key);
    struct buffer bytes = {0}, attached = {0};
    // What is not there any more depends on the log as much as what is.
    uint64_t position = store_data_end(node->store);
    struct store_page found;
    int err = has_kinds && !is_walk(key) ? deadlines_attach(node, key, &attached, &position) : 0;
    const struct lifetime lifetime = deadlines_attached(node, &attached);
    struct store_omit omit = {.key = key,
                              .lifetime = &lifetime,
                              .wall_ms = range->omits ? node->expiry_ms : STORE_RESETS_MS};

    scan.items_max += attached.size > 0; // the register takes no room in the page
    if (!err && (range->omits || range->distinct) && has_kinds && !is_walk(key))
        err = group_scan_live(node, &omit, &scan, &found);
    else if (!err)
        err = is_distinct ? distinct_scan(node, key, &scan, &found)
                          : range_scan(node, key, &scan, &found);
    if (!err && has_kinds && is_walk(key))
        err = walk_attach(node, key, &found, &attached);
    if (!err) {
        if (is_distinct)
            page_of_distinct(node, &found, &page);
        else
            page_of_group(node, key, &found, range->items_max, &page);
        page.omitted_ms = omit.ended_ms;
        page_encode(&page, &bytes);
        buffer_add_slice(&bytes, buffer_slice(&attached));
        *out = arena_copy(&node->arena, buffer_slice(&bytes));
        *out_position = position;
    }
    buffer_done(&bytes);
    buffer_done(&attached);
    return err;
}

uint64_t range_fetch(struct node *node, const struct key *key, const struct range *range)
{
    const struct store_scan scan = {.shard = key->shard,
                                    .after = range->has_after ? range->after : NULL,
                                    .items_max = range->items_max,
                                    .bytes_max = RANGE_BYTES};

    return store_fetch_scan(node->store, &scan, is_walk(key) ? NULL : key);
}

// ---- as the coordinator -------------------------------------------------------------------------

struct side {
    struct page page;
    uint32_t at;                     // the next item
    uint8_t tree_key[TREE_KEY_SIZE]; // its own
    struct reader attached;          // expiry registers
};

struct merge {
    const struct poll *poll;
    struct side sides[ANSWERS_MAX];
    const struct side *own; // NULL: the local replica has not answered
    uint32_t count;
    bool more;
    uint8_t upto[TREE_KEY_SIZE]; // with more
    uint64_t wall_ms;
    struct key group;         // of the last member
    struct lifetime lifetime; // of that group
    bool is_cut;              // a side has left out the rest of the group of the last record
    bool may_lack;            // a side may have omitted the last record
    bool has_versions;        // a side has sent versions of it other than resets
};

// Moves on to the next item of the group that lies in front of the end, from the present one on.
static void side_settle(struct node *node, const struct merge *merge, struct side *side)
{
    for (; side->at < side->page.count; side->at++) {
        const struct page_item *item = &side->page.items[side->at];
        struct key key;

        if (!range_includes(&merge->poll->key, item->bucket, item->key) ||
            key_locate(node, item->bucket, item->key, &key))
            continue;
        key_tree(&key, side->tree_key);
        if (merge->more && memcmp(side->tree_key, merge->upto, TREE_KEY_SIZE) > 0)
            side->at = side->page.count;
        return;
    }
}

// Replicas that are in sync send the same bytes, which add nothing to the first answer.
static void sides_begin(struct node *node, struct merge *merge)
{
    struct slice first = {0};

    for (uint32_t rank = 0; rank < merge->poll->answer_count; rank++) {
        const struct answer *answer = &merge->poll->answers[rank];
        struct slice bytes = buffer_slice(&answer->object);
        struct page *page = &merge->sides[merge->count].page;
        struct reader reader;

        if (answer->state == ANSWER_OK && answer->node == node->settings.self.id)
            merge->own = &merge->sides[slice_equal(bytes, first) ? 0 : merge->count];
        if (answer->state != ANSWER_OK || slice_equal(bytes, first))
            continue;
        if (merge->count == 0)
            first = bytes;
        reader = reader_of(arena_copy(&node->arena, bytes));
        check(page_decode(&reader, &node->arena, page) == 0);
        merge->sides[merge->count++].attached = reader;
        if (page->has_upto && (!merge->more || memcmp(page->upto, merge->upto, TREE_KEY_SIZE) < 0))
            memcpy(merge->upto, page->upto, TREE_KEY_SIZE);
        merge->more |= page->has_upto;
    }
    for (uint32_t i = 0; i < merge->count; i++)
        side_settle(node, merge, &merge->sides[i]);
}

// The side whose next item is the first of all; NULL at the end.
static const struct side *side_first(const struct merge *merge)
{
    const struct side *first = NULL;

    for (uint32_t i = 0; i < merge->count; i++) {
        const struct side *side = &merge->sides[i];

        if (side->at < side->page.count &&
            (!first || memcmp(side->tree_key, first->tree_key, TREE_KEY_SIZE) < 0))
            first = side;
    }
    return first;
}

// What one side says of a record, with its full context: nothing, when it does not have it.
static struct object side_take(struct node *node, struct merge *merge, struct side *side,
                               const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct object object = {.rest = clock_in(&node->arena)};
    const struct page_item *item = &side->page.items[side->at];
    bool has = side->at < side->page.count && memcmp(side->tree_key, tree_key, TREE_KEY_SIZE) == 0;

    clock_copy(&object.rest, &side->page.context);
    merge->may_lack |= !has && side->page.omitted_ms;
    if (!has)
        return object;
    merge->has_versions |= object_has_value(&item->object);
    clock_join(&object.rest, &item->object.rest);
    object.versions = item->object.versions;
    object.count = item->object.count;
    side->at += 1;
    merge->is_cut |=
        merge->poll->range.distinct && side->at < side->page.count && !item[1].bucket.size;
    side_settle(node, merge, side);
    return object;
}

static const struct lifetime *lifetime_of(struct node *node, struct merge *merge,
                                          const struct page_item *member)
{
    struct object merged = {.rest = clock_in(&node->arena)};

    if (range_includes(&merge->group, member->bucket, member->key))
        return &merge->lifetime;
    check(key_locate(node, member->bucket, member->key, &merge->group) == 0);
    for (uint32_t i = 0; i < merge->count; i++)
        deadlines_take(node, &merge->sides[i].attached, &merge->group, &merged);
    merge->lifetime = lifetime_decode(&node->arena, &merged);
    return &merge->lifetime;
}

// Merges the next record, and moves all sides past it.
static struct object record_merge(struct node *node, struct merge *merge, const struct side *first)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct object merged;

    memcpy(tree_key, first->tree_key, TREE_KEY_SIZE);
    merge->may_lack = merge->has_versions = false;
    merged = side_take(node, merge, &merge->sides[0], tree_key);
    for (uint32_t i = 1; i < merge->count; i++) {
        struct object other = side_take(node, merge, &merge->sides[i], tree_key);

        answer_merge_into(node, &merged, &other);
    }
    return merged;
}

static void item_merge(struct node *node, struct merge *merge, const struct side *first,
                       struct scan_item *out)
{
    const struct page_item *item = &first->page.items[first->at];
    struct object merged = record_merge(node, merge, first);

    if (record_is_member(item->bucket, item->key))
        merged = lifetime_apply(&node->arena, lifetime_of(node, merge, item), &merged);
    object_expire(&merged, merge->wall_ms);
    counter_flatten(&node->arena, &merged);
    *out = (struct scan_item){.bucket = item->bucket,
                              .key = item->key,
                              .versions = merged.versions,
                              .version_count = merged.count,
                              .token = context_token(node, item->bucket, item->key, &merged.rest)};
}

// Behind the shard that has been read.
static bool walk_goes_on(const struct node *node, const struct key *key,
                         uint8_t out_upto[TREE_KEY_SIZE])
{
    uint32_t shards = node->topology->shards;

    if (!is_walk(key) || key_shard_behind(key->shard, shards) == UINT32_MAX)
        return false;
    key_shard_last(key->shard, shards, out_upto);
    return true;
}

// Whether the replicas differ by more than the writes that this node has applied since it answered.
static bool sides_differ(struct node *node, const struct merge *merge)
{
    const struct clock *now = store_clock(node->store, merge->poll->key.shard);

    for (uint32_t i = 0; merge->count > 1 && i < merge->count; i++) {
        const struct clock *seen = &merge->sides[i].page.context;

        if (!clock_covers(now, seen) || !merge->own ||
            !clock_covers(seen, &merge->own->page.context))
            return true;
    }
    return false;
}

// One replica may have erased a string for a delete that no other has received, while another has
// missed its put. Neither lists it, but a third still has it, so a removal must delete it again.
static void erased_string_list(struct node *node, const struct merge *merge, struct reply *reply)
{
    const struct key *key = &merge->poll->key;
    struct clock seen = clock_in(&node->arena);

    for (uint32_t i = 0; i < merge->count; i++)
        clock_join(&seen, &merge->sides[i].page.context);
    reply->scan.items[reply->scan.item_count++] =
        (struct scan_item){.bucket = arena_copy(&node->arena, key->bucket),
                           .key = arena_copy(&node->arena, key->key),
                           .token = context_token(node, key->bucket, key->key, &seen)};
}

// Passes the records of a group that follow a cut, because they cannot be merged. Returns false
// if a side has another group with the same hash.
static bool group_pass(struct node *node, struct merge *merge, const uint8_t *tree_key)
{
    for (struct side *side = merge->sides; side < merge->sides + merge->count; side++) {
        while (side->at < side->page.count && memcmp(side->tree_key, tree_key, HALF) == 0) {
            const struct page_item *item = &side->page.items[side->at++];

            if (!range_includes(&merge->group, item->bucket, item->key))
                return false;
            side_settle(node, merge, side);
        }
    }
    merge->is_cut = false;
    return true;
}

static uint64_t agreement_digest(const struct poll *poll, const struct clock *clock)
{
    struct slice runs = slice_of(clock->runs, clock->count * sizeof *clock->runs);

    return hash_128(runs, poll->op.origin.claim).low ^ poll->key.low;
}

bool range_is_agreed(const struct node *node, const struct poll *poll)
{
    return poll->op.origin.claim &&
           node->agreed_read == agreement_digest(poll, store_clock(node->store, poll->key.shard));
}

bool range_merge(struct node *node, const struct poll *poll, uint64_t wall_ms, struct reply *reply)
{
    struct merge merge = {.poll = poll, .wall_ms = wall_ms};
    uint8_t last[TREE_KEY_SIZE] = {0}; // of those merged
    const struct side *first;

    sides_begin(node, &merge);
    for (uint32_t i = 0; poll->range.lists_gone && i < merge.count; i++) {
        if (merge.sides[i].page.omitted_ms && sides_differ(node, &merge))
            return false;
    }
    if (poll->range.lists_gone && poll->op.origin.claim)
        node->agreed_read =
            merge.count == 1 && merge.own ? agreement_digest(poll, &merge.own->page.context) : 0;
    reply->scan.items =
        arena_alloc(&node->arena, poll->range.items_max * sizeof *reply->scan.items);
    reply->more = merge.more;
    while ((first = side_first(&merge))) {
        struct scan_item *item = &reply->scan.items[reply->scan.item_count];
        struct typed_view view;

        if (reply->scan.item_count == poll->range.items_max) {
            reply->more = true;
            memcpy(merge.upto, last, TREE_KEY_SIZE);
            break;
        }
        memcpy(last, first->tree_key, TREE_KEY_SIZE);
        item_merge(node, &merge, first, item);
        if (merge.may_lack && merge.has_versions)
            return false;
        typed_view(item->versions, item->version_count, &view);
        reply->scan.item_count += view.kind != TYPED_NOTHING || poll->range.lists_gone;
        if (merge.is_cut && (view.kind == TYPED_NOTHING || !group_pass(node, &merge, last)))
            return false;
    }
    if (poll->range.lists_gone && poll->op.origin.claim && !is_walk(&poll->key) &&
        !poll->range.has_after && !reply->scan.item_count && sides_differ(node, &merge))
        erased_string_list(node, &merge, reply);
    if (!reply->more)
        reply->more = walk_goes_on(node, &poll->key, merge.upto);
    if (reply->more)
        reply->after = arena_copy(&node->arena, slice_of(merge.upto, TREE_KEY_SIZE));
    return true;
}

// ---- repairing a key's type ---------------------------------------------------------------------

static struct object record_live(struct node *node, struct merge *merge,
                                 const struct page_item *item, struct object object)
{
    if (record_is_member(item->bucket, item->key))
        object = lifetime_apply(&node->arena, lifetime_of(node, merge, item), &object);
    return object_unexpired(node, &object);
}

// Repairs the next record locally.
static int record_repair(struct node *node, struct merge *merge, const struct side *first,
                         bool *out_is_live)
{
    const struct page_item *item = &first->page.items[first->at];
    struct object merged = record_merge(node, merge, first), live, own;
    struct store_view stored;
    struct typed_view view;
    struct key key;
    int err;

    if (merge->may_lack && merge->has_versions)
        return ERR_STALE;
    check(key_locate(node, item->bucket, item->key, &key) == 0);
    err = store_read(node->store, &key, &node->arena, &stored);
    if (err)
        return err;
    live = record_live(node, merge, item, merged);
    own = record_live(node, merge, item, stored.object);
    typed_view(live.versions, live.count, &view);
    *out_is_live = view.kind != TYPED_NOTHING;
    if (object_same_versions(&own, &live))
        return 0;
    return minted_repair(node, &key,
                         &(struct delta){merged.versions, merged.count, merged.rest,
                                         .dots = clock_in(&node->arena)});
}

// neighbour_look takes a key's type and deadline from its first live records, so only the records
// up to those need to be current, however large the key is. A second page is long enough for them.
int range_repair_type(struct node *node, struct poll *poll)
{
    struct merge merge = {.poll = poll};
    uint32_t live = 0;
    bool shows_type = false;
    const struct side *first;
    int err = deadlines_confirm_omissions(node, poll) ? own_lifetime_repair(node, poll) : ERR_STALE;

    sides_begin(node, &merge);
    kin_forget(node, &poll->key);
    while (!err && live < STORE_GLANCE_ITEMS && (first = side_first(&merge))) {
        bool is_own = slice_equal(first->page.items[first->at].key, poll->key.key);
        bool is_live = false;

        err = record_repair(node, &merge, first, &is_live);
        shows_type |= is_live && !is_own;
        live += is_live;
    }
    if (err == ERR_STALE && poll->range.omits) {
        poll->range.omits = false;
        return ERR_AGAIN;
    }
    if (err || !merge.more || live == STORE_GLANCE_ITEMS || (shows_type && poll->range.has_after))
        return err;
    poll->range.has_after = true;
    memcpy(poll->range.after, merge.upto, TREE_KEY_SIZE);
    return ERR_AGAIN;
}
