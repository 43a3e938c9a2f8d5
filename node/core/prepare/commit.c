// SPDX-License-Identifier: Apache-2.0
// Each record becomes an ordinary delta, so anti-entropy, the change feed and the data file need
// not know about commits. Two rules tie the deltas together:
//
// - They have one timestamp. Of two concurrent commits, the same one then wins in every record.
// - Record i has the i-th dot, and any further dots follow those. The client's node can then find
//   each record of an abandoned commit from the first dot (abandoned.c).
#include "node/core/prepare/commit.h"

#include "node/core/quorum/answer.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/types/api.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/plain_commit.h"

// Each delta has a copy of the shard clock, which faults can fragment.
enum { CONTEXT_RUNS_MAX = 1 << 20 };

static struct slice token_move(struct node *node, struct slice token, const struct key *to)
{
    uint8_t *moved = memcpy(arena_alloc(&node->arena, token.size), token.data, token.size);

    check(token.size > TOKEN_HEAD_SIZE);
    token_head(to->bucket, to->key, moved);
    return slice_of(moved, token.size);
}

struct write *commit_split(struct node *node, const struct write *whole, uint32_t *out_count)
{
    struct request_records records = request_records(whole->request);
    uint32_t count = request_record_count(whole->request);
    struct request *requests = arena_alloc(&node->arena, count * sizeof *requests);
    struct write *writes = arena_alloc(&node->arena, count * sizeof *writes);
    struct key *keys = arena_alloc(&node->arena, count * sizeof *keys);

    check(count > 1 && count <= PLAIN_COMMIT_RECORDS_MAX);
    for (uint32_t i = 0; request_records_next(&records); i++) {
        requests[i] = records.record;
        check(key_locate(node, requests[i].bucket, requests[i].key, &keys[i]) == 0);
        writes[i] = (struct write){.request = &requests[i],
                                   .params = &requests[i].write,
                                   .key = &keys[i],
                                   .properties = whole->properties,
                                   .deletes = requests[i].method == METHOD_DELETE};
        if (whole->read_context.size && !whole->params->has_token)
            writes[i].read_context = token_move(node, whole->read_context, &keys[i]);
    }
    *out_count = count;
    return writes;
}

// ---- checks -------------------------------------------------------------------------------------

static bool are_alike(const struct write *a, const struct write *b)
{
    return a->key->low == b->key->low && a->params->has_token == b->params->has_token &&
           group_kind_of(a->key->key) == group_kind_of(b->key->key);
}

// The absent members of a key share one search for its type and expiry, which may have to pass many
// expired records. A commit that begins with deletes changes types, so its strings need no search.
int commit_validate(struct node *node, struct write *writes, uint32_t count, const char **out_text)
{
    static const struct found nothing;
    const struct write *absent = NULL;
    uint64_t runs = 0;

    for (struct write *write = writes; write < writes + count; write++) {
        const struct found *found = NULL;
        int err;

        if (writes->deletes && !write->deletes && group_kind_of(write->key->key) == GROUP_TEXT)
            found = &nothing;
        else if (absent && are_alike(absent, write) &&
                 !object_there(node, write->key, &write->stored).count)
            found = &absent->found;
        err = write_validate(node, write, found, out_text);
        if (err)
            return err;
        absent = write->found.replaced ? absent : write;
        runs += write->delta.context.count;
        if (runs > CONTEXT_RUNS_MAX || write->key->shard != writes->key->shard) {
            *out_text = "the records do not fit into one commit: nothing was written";
            return ERR_TOO_LARGE;
        }
    }
    return 0;
}

// ---- deltas -------------------------------------------------------------------------------------

struct commit {
    struct store_write *records;
    uint32_t count;
    uint64_t first;           // the counter of the first dot
    struct dot spare;         // the next dot after those of the request's records
    const struct key *closed; // a member whose expiry register the commit has closed, or NULL
    uint64_t cleared;         // the followers leave no record of the key up to this high half
};

// As prolong_admit, but the register's new version becomes a record of the commit.
static void lifetime_add(struct node *node, struct commit *commit, const struct write *member)
{
    struct version *version = arena_new(&node->arena, sizeof *version);
    struct delta delta = {.versions = version, .count = 1, .dots = clock_in(&node->arena)};

    if ((commit->closed && commit->closed->low == member->key->low) ||
        !prolong_must_close(node, member->key, &member->lifetime, member->version, version))
        return;
    version->dot = commit->spare;
    commit->spare.counter += 1;
    delta.context = object_seen(node, member->key->shard, &member->lifetime).rest;
    clock_add(&delta.context, version->dot);
    clock_add(&delta.dots, version->dot);
    commit->records[commit->count++] =
        (struct store_write){lifetime_key(&node->arena, member->key), delta};
    commit->closed = member->key;
}

static void record_add(struct node *node, struct commit *commit, struct write *write,
                       struct dot dot)
{
    if (write->lifetime.count && !write->deletes)
        lifetime_add(node, commit, write);
    write_make_delta(node, write, dot, commit->spare.counter);
    commit->spare.counter += clock_contains(&write->delta.dots, commit->spare);
    commit->records[commit->count++] = (struct store_write){*write->key, write->delta};
}

static void result_add(struct put *put, const struct write *write)
{
    uint64_t expires_ms = write->version.expires_ms;

    buffer_add_u8(&put->token, write->found.replaced ? PLAIN_COMMIT_REPLACED : 0);
    put->replaced |= write->found.replaced;
    if (expires_ms && deadline_outlasts(put->expires_ms, expires_ms))
        put->expires_ms = expires_ms;
}

// The delete of a field may have to reset its sums, which takes a write of its own.
static bool may_follow(struct slice name)
{
    return group_kind_of(name) == GROUP_SET || group_kind_of(name) == GROUP_SORTED;
}

// Reads the records that follow those of an open-ended commit. A replica that is behind the
// sender's read finds none, because it would leave gaps.
static struct store_page followers_read(struct node *node, const struct write *writes,
                                        uint32_t count)
{
    const struct write *last = &writes[count - 1];
    const struct key *end = last->key;
    uint8_t after[TREE_KEY_SIZE];
    const struct store_scan scan = {end->shard, after, PLAIN_COMMIT_FOLLOWERS_MAX,
                                    PLAIN_COMMIT_BYTES};
    struct store_page page;

    if (!last->deletes || !may_follow(end->key) || !node_serves(node, end->shard) ||
        !clock_covers(store_clock(node->store, end->shard), &last->delta.context))
        return (struct store_page){0};
    for (uint32_t i = 0; i < count; i++)
        end = writes[i].key->high > end->high ? writes[i].key : end;
    key_tree(end, after);
    return group_scan(node, last->key, &scan, &page) ? (struct store_page){0} : page;
}

// Deletes those versions of the page's members that `last` has seen. Returns the number of members.
// Each context has the commit's earlier dots too, because a clock without gaps is shorter.
static uint32_t followers_add(struct node *node, struct commit *commit, const struct write *last,
                              const struct store_page *page)
{
    uint32_t before = commit->count;
    size_t bytes = 0;
    bool has_left = false;

    for (uint32_t i = 0; i < page->count && bytes < PLAIN_COMMIT_BYTES; i++) {
        const struct store_item *item = &page->items[i];
        struct delta delta = {.context = clock_in(&node->arena), .dots = clock_in(&node->arena)};
        struct key key = key_locate_tree(node, item->tree_key);

        if (!range_includes(last->key, item->bucket, item->key) || !may_follow(item->key)) {
            has_left |= !record_is_lifetime(item->bucket, item->key);
            continue;
        }
        commit->cleared = has_left ? commit->cleared : key.high;
        key.bucket = last->key->bucket;
        key.key = arena_copy(&node->arena, item->key);
        clock_copy(&delta.context, &last->delta.context);
        clock_join(&delta.context, &item->object.rest);
        clock_add_run(&delta.context,
                      (struct run){commit->spare.actor, commit->first, commit->spare.counter});
        clock_add(&delta.dots, commit->spare);
        commit->spare.counter += 1;
        commit->records[commit->count++] = (struct store_write){key, delta};
        bytes += key.key.size + delta.context.count * sizeof(struct run);
    }
    return commit->count - before;
}

struct put_records commit_make(struct node *node, struct put *put, struct write *writes,
                               uint32_t count)
{
    const struct dot first = store_mint(node->store, writes->key->shard);
    const struct store_page followers =
        put->is_open_ended ? followers_read(node, writes, count) : (struct store_page){0};
    struct commit commit = {.records = arena_alloc(&node->arena, sizeof *commit.records *
                                                                     (2 * count + followers.count)),
                            .first = first.counter,
                            .spare = {first.actor, first.counter + count}};

    check(count > 1 && !put->token.size);
    for (uint32_t i = 0; i < count; i++) {
        writes[i].version.stamp = writes[count - 1].version.stamp;
        record_add(node, &commit, &writes[i], (struct dot){first.actor, first.counter + i});
        result_add(put, &writes[i]);
    }
    put->total = followers_add(node, &commit, &writes[count - 1], &followers);
    if (put->total)
        buffer_add_varint(&put->token, (uint64_t)put->total);
    if (commit.cleared && range_is_agreed(node, &put->poll))
        buffer_add_u64(&put->token, commit.cleared);
    return (struct put_records){commit.records, commit.count, first};
}
