// SPDX-License-Identifier: Apache-2.0
// The keys of one bucket that this node holds itself, without their values: in their order where
// the store has an index. Else objects lie in the order of their hashes: a request looks at a
// stretch of them and tells how far it came, whatever it found there. Nothing is forwarded; whoever
// lists a bucket asks all members, and compares.
//
// Of each key the dots of its values are told, so that the asker sees where copies differ. What the
// disk could still lose has none: only a read, which waits for the log, tells whether it is there.
#include "node/core/admin/keys.h"

#include "node/core/quorum/deadlines.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/time/api.h"

// Objects looked at in one request.
enum { LOOKS_MAX = SCAN_ITEMS_MAX };

// One request on its way through the shards.
struct search {
    struct node *node;
    const struct request *request;
    struct reply *reply;
    uint32_t items_max;
    uint32_t looks;
    uint32_t shard;
    bool is_in_doubt;          // see clocks_doubt
    bool begun;                // there is an `at`
    uint8_t at[TREE_KEY_SIZE]; // all up to here was looked at
};

// ---- one key ------------------------------------------------------------------------------------

static bool is_wanted(const struct request *request, const struct store_item *item)
{
    return slice_equal(item->bucket, request->bucket) &&
           key_is_listed(item->key, request->list.prefix, request->list.behind);
}

static void key_add(struct search *search, const struct store_item *item)
{
    struct node *node = search->node;
    struct reply *reply = search->reply;
    struct held_key *held = &reply->keys.items[reply->keys.count];
    struct object object = deadlines_of_item(node, item);

    object_expire(&object, node->expiry_ms);
    if (object.count == 0)
        return;
    search->is_in_doubt |= clocks_doubt(node, object.versions, object.count);
    reply->keys.count += 1;
    *held = (struct held_key){.key = item->key};
    if (item->position > store_durable(node->store))
        return;
    held->dots = arena_alloc(&node->arena, object.count * sizeof *held->dots);
    held->dot_count = object.count;
    for (uint32_t i = 0; i < object.count; i++)
        held->dots[i] = object.versions[i].dot;
}

// ---- in the order of names ----------------------------------------------------------------------

// ERR_NOT_SERVING: the store cannot tell them in their order.
static int search_ordered(struct search *search)
{
    const struct request *request = search->request;
    struct store_list list = {.seed = search->node->topology->seed,
                              .bucket = request->bucket,
                              .prefix = request->list.prefix,
                              .behind = request->list.behind,
                              .after = request->list.after,
                              .items_max = search->items_max};
    struct node *node = search->node;
    struct store_listed page;
    int err = store_list(node->store, &list, &node->arena, &page);

    if (err)
        return err;
    for (uint32_t i = 0; i < page.count; i++)
        key_add(search, &page.items[i]);
    search->reply->keys.ordered = true;
    search->reply->more = page.more;
    search->reply->after = page.after;
    return 0;
}

// ---- in the order of hashes ---------------------------------------------------------------------

// Looks at the next objects of the shard. 0 or an error of the store; *out_more: it has others.
static int stretch_look(struct search *search, bool *out_more)
{
    struct store_scan scan = {.shard = search->shard,
                              .after = search->begun ? search->at : NULL,
                              .items_max = LOOKS_MAX - search->looks,
                              .bytes_max = SCAN_BYTES_MAX};
    struct node *node = search->node;
    struct store_page page;
    int err = store_scan(node->store, &scan, &node->arena, &page);

    if (err)
        return err;
    *out_more = page.more;
    for (uint32_t i = 0; i < page.count; i++) {
        if (search->reply->keys.count == search->items_max) {
            *out_more = true;
            return 0;
        }
        if (is_wanted(search->request, &page.items[i]))
            key_add(search, &page.items[i]);
        memcpy(search->at, page.items[i].tree_key, TREE_KEY_SIZE);
        search->begun = true;
        search->looks += 1;
    }
    if (page.more)
        memcpy(search->at, page.reached, TREE_KEY_SIZE);
    return 0;
}

// Passes the shard, and those of which there is nothing here. False behind the last of all.
static bool shard_pass(struct search *search)
{
    uint32_t shards = search->node->topology->shards;
    struct store_shard replica;

    do {
        key_shard_last(search->shard, shards, search->at);
        search->begun = true;
        search->shard = key_shard_behind(search->shard, shards);
        if (search->shard == UINT32_MAX)
            return false;
        store_shard(search->node->store, search->shard, &replica);
    } while (replica.keys == 0 && !replica.rests); // with these its number may be a guess
    return true;
}

static int search_all(struct search *search)
{
    struct reply *reply = search->reply;
    bool more = false;
    int err = 0;

    reply->more = true;
    while (!err && reply->more && search->looks < LOOKS_MAX &&
           reply->keys.count < search->items_max) {
        err = stretch_look(search, &more);
        if (!err && more)
            break; // as many bytes as one request may read
        reply->more = !err && shard_pass(search);
    }
    reply->after = arena_copy(&search->node->arena, slice_of(search->at, TREE_KEY_SIZE));
    return err;
}

// A place of the index where there is none is one of another life: all is gone through.
static int search_run(struct search *search)
{
    const struct slice after = search->request->list.after;
    int err = ERR_NOT_SERVING;

    if (after.size != TREE_KEY_SIZE)
        err = search_ordered(search);
    if (err != ERR_NOT_SERVING)
        return err;
    if (after.size == TREE_KEY_SIZE) {
        memcpy(search->at, after.data, TREE_KEY_SIZE);
        search->shard = key_tree_shard(search->at, search->node->topology->shards);
        search->begun = true;
    }
    return search_all(search);
}

// ---- requests -----------------------------------------------------------------------------------

// The shards of which others must tell the rest: the copy is not complete, or damaged.
static void lacking_list(struct node *node, struct reply *reply)
{
    uint32_t shards = node->topology->shards;
    struct store_shard replica;

    reply->keys.lacking = arena_alloc(&node->arena, shards * sizeof *reply->keys.lacking);
    for (uint32_t shard = 0; shard < shards; shard++) {
        if (!owner_is_self(node, shard))
            continue;
        store_shard(node->store, shard, &replica);
        if (!node_serves(node, shard) || replica.unknown > 0)
            reply->keys.lacking[reply->keys.lacking_count++] = shard;
    }
}

static const char *keys_refusal(struct node *node, const struct request *request)
{
    if (request->bucket.size == 0 || request->bucket.size > BUCKET_SIZE_MAX)
        return arena_text(&node->arena, "a bucket name has 1..%d bytes, but this one has %zu",
                          BUCKET_SIZE_MAX, request->bucket.size);
    if (bucket_class_of(request->bucket)->is_reserved &&
        !slice_is(request->bucket, BUCKET_PROPERTIES))
        return "bucket names that begin with '$' are reserved";
    if (request->list.prefix.size > KEY_SIZE_MAX || request->list.behind.size > KEY_SIZE_MAX)
        return arena_text(&node->arena,
                          "prefix and behind must not exceed the key size limit of %d bytes",
                          KEY_SIZE_MAX);
    if ((request->list.after.size && request->list.after.size < TREE_KEY_SIZE) ||
        request->list.after.size > STORE_PLACE_MAX)
        return "after must be the cursor from the previous reply";
    return NULL;
}

void keys_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct search search = {.node = node,
                            .request = request,
                            .reply = reply_new(node, METHOD_KEYS),
                            .items_max =
                                request->list.items_max ? request->list.items_max : SCAN_ITEMS_MAX};
    const char *text = keys_refusal(node, request);
    int err;

    if (!node->topology || text) {
        reply_error(node, origin, METHOD_KEYS, text ? ERR_INVALID : ERR_NO_CLUSTER,
                    text ? text : reply_no_cluster(node));
        return;
    }
    search.reply->keys.items =
        arena_alloc(&node->arena, search.items_max * sizeof *search.reply->keys.items);
    err = search_run(&search);
    if (err) {
        reply_error(node, origin, METHOD_KEYS, err, err_text(err));
        return;
    }
    if (search.is_in_doubt && clocks_defer(node, origin, request))
        return;
    search.reply->keys.epoch = node->topology->epoch;
    lacking_list(node, search.reply);
    reply_send(node, origin, search.reply);
}
