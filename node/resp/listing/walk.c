// SPDX-License-Identifier: Apache-2.0
#include "node/resp/listing/walk.h"

#include "base/check.h"
#include "base/err.h"
#include "node/resp/slots.h"

// ---- what a page has ----------------------------------------------------------------------------

static uint64_t place_of(const struct task *task, const struct scan_item *item, uint64_t *out_low)
{
    const struct sessions *all = task->session->all;
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key key;

    check(key_make(all->seed, all->shards, item->bucket, item->key, &key) == 0);
    key_tree(&key, tree_key);
    *out_low = key.low;
    return bytes_u64_big(tree_key);
}

// Whether the stretch continues among the records of one hash.
static bool is_within_place(const struct stretch *stretch)
{
    return bytes_u64_big(stretch->after + TREE_KEY_SIZE / 2) != UINT64_MAX;
}

uint64_t stretch_place(const struct stretch *stretch)
{
    return bytes_u64_big(stretch->after) + !is_within_place(stretch);
}

static void meet(struct task *task, uint32_t at, const struct scan_item *item)
{
    struct walk *walk = task->state;
    struct met *last = walk->last[at], *met;
    struct slice key, rest;
    uint64_t low, place;

    if ((item->version_count == 0 && !(task->command->flags & COMMAND_WRITES)) ||
        group_decode(item->key, &key, &rest) || (last && slice_equal(last->key, key)))
        return;
    place = place_of(task, item, &low);
    if (walk->mine && !walk->mine[low & (walk->mine_shards - 1)])
        return;
    // The records of keys with the same hash are interleaved.
    for (met = last && last->at == place ? walk->first[at] : NULL; met; met = met->next) {
        if (slice_equal(met->key, key))
            return;
    }
    for (met = walk->stretches[at].listed; met && met->at == place; met = met->next) {
        if (slice_equal(met->key, key))
            return;
    }
    met = arena_alloc(&task->pages, sizeof *met);
    *met = (struct met){.key = arena_copy(&task->pages, key),
                        .kind = rest.size ? rest.data[0] : GROUP_TEXT,
                        .at = place};
    if (last)
        last->next = met;
    else
        walk->first[at] = met;
    walk->last[at] = met;
}

// ---- pages --------------------------------------------------------------------------------------

// The end of the keys at this place in the tree.
static void place_end(uint64_t at, uint8_t out[TREE_KEY_SIZE])
{
    memset(out, 0xff, TREE_KEY_SIZE);
    bytes_put_u64_big(out, at);
}

static void page_make(struct task *task, uint32_t part, struct request *out)
{
    struct walk *walk = task->state;
    struct stretch *stretch = &walk->stretches[walk->asked[part]];

    task_database(task, METHOD_GROUP, out);
    out->list.items_max = stretch->is_inside ? WALK_PAGE : walk->page;
    if (task->command->flags & COMMAND_WRITES) // only the first owner has the writes in flight
        out->lock.mode = LOCK_SHARED;
    else
        out->list.distinct = true;
    if (stretch->has_after)
        out->list.after = slice_of(stretch->after, TREE_KEY_SIZE);
}

static void listed_keep(struct task *task, struct stretch *stretch, const struct met *met)
{
    for (; met; met = met->next) {
        if (met->at == stretch_place(stretch)) {
            struct met *kept = arena_alloc(&task->arena, sizeof *kept);

            *kept = (struct met){arena_copy(&task->arena, met->key), met->kind, met->at,
                                 stretch->listed};
            stretch->listed = kept;
        }
    }
}

// The rest of a page's last hash cannot be skipped, because another key may share that hash.
//
// A page may end among the expired records of a key that also has live ones. The next page then
// begins with that key again, or continues within it if this page held nothing else.
static void page_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct walk *walk = task->state;
    uint32_t at = walk->asked[part];
    struct stretch *stretch = &walk->stretches[at];
    uint64_t begin = stretch_place(stretch);
    uint8_t last[TREE_KEY_SIZE];
    uint64_t end, low;
    bool is_found;

    for (uint32_t i = 0; i < reply->scan.item_count; i++)
        meet(task, at, &reply->scan.items[i]);
    key_shard_last(stretch->shard, task->session->all->shards, last);
    stretch->is_inside = false;
    stretch->is_over = !reply->more || reply->after.size != TREE_KEY_SIZE;
    if (stretch->is_over)
        return;
    end = bytes_u64_big(reply->after.data);
    is_found = bytes_u64_big(reply->after.data + TREE_KEY_SIZE / 2) == UINT64_MAX ||
               (reply->scan.item_count &&
                place_of(task, &reply->scan.items[reply->scan.item_count - 1], &low) == end);
    stretch->has_after = true;
    stretch->is_inside = !is_found && end <= begin;
    if (is_found || stretch->is_inside)
        memcpy(stretch->after, reply->after.data, TREE_KEY_SIZE);
    else
        place_end(end - 1, stretch->after);
    if (is_found && is_within_place(stretch))
        listed_keep(task, stretch, walk->first[at]);
    stretch->is_over = memcmp(stretch->after, last, TREE_KEY_SIZE) >= 0;
}

static void page_end(struct task *task);

static const struct round page_round = {.make = page_make, .take = page_take, .end = page_end};

static void page_end(struct task *task)
{
    struct walk *walk = task->state;
    uint32_t parts = 0;

    for (uint32_t i = 0; i < walk->count; i++) {
        if (walk->stretches[i].is_inside)
            walk->asked[parts++] = i;
    }
    if (parts)
        task_ask(task, &page_round, parts);
    else
        walk->then(task);
}

static void stretch_begin(struct stretch *stretch, uint64_t at)
{
    stretch->has_after = at > 0;
    place_end(at - 1, stretch->after);
}

static void begin_stretches(struct task *task)
{
    struct walk *walk = task->state;
    uint32_t shards = task->session->all->shards;

    for (walk->count = 0; walk->count < walk->shards && walk->next != UINT32_MAX; walk->count++) {
        uint8_t first[TREE_KEY_SIZE];

        key_shard_first(walk->next, shards, first);
        walk->stretches[walk->count] = (struct stretch){.shard = walk->next};
        stretch_begin(&walk->stretches[walk->count], bytes_u64_big(first));
        walk->next = key_shard_behind(walk->next, shards);
    }
}

bool walk_on(struct task *task)
{
    struct walk *walk = task->state;
    uint32_t parts = 0;

    arena_reset(&task->pages);
    memset(walk->first, 0, sizeof walk->first);
    memset(walk->last, 0, sizeof walk->last);
    for (int again = 0; parts == 0 && again < 2; again++) {
        for (uint32_t i = 0; i < walk->count; i++) {
            if (!walk->stretches[i].is_over)
                walk->asked[parts++] = i;
        }
        if (parts == 0)
            begin_stretches(task);
    }
    if (parts)
        task_ask(task, &page_round, parts);
    return parts > 0;
}

// ---- the beginning ------------------------------------------------------------------------------

static void walk_begin(struct task *task, uint64_t at)
{
    struct walk *walk = task->state;
    uint32_t shards = task->session->all->shards;
    uint8_t first[TREE_KEY_SIZE] = {0};

    bytes_put_u64_big(first, at);
    walk->next = key_tree_shard(first, shards);
    begin_stretches(task);
    stretch_begin(&walk->stretches[0], at);
}

void walk_resume(struct task *task, uint64_t at)
{
    struct walk *walk = task->state;
    struct stretch open = {.is_over = true};

    for (uint32_t i = 0; i < walk->count && open.is_over; i++)
        open = walk->stretches[i];
    walk_begin(task, at);
    open.shard = walk->stretches[0].shard; // the shards may have doubled
    if (!open.is_over)
        walk->stretches[0] = open;
}

static void topology_make(struct task *task, uint32_t part, struct request *out)
{
    (void)task;
    (void)part;
    request_init(out, METHOD_TOPOLOGY);
}

static void topology_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct walk *walk = task->state;
    struct slot_map map;
    bool *mine;

    (void)part;
    if (!reply->cluster.topology || !reply->cluster.topology->owners)
        return;
    slot_map_make(task, reply, &map);
    mine = arena_new(&task->arena, map.shards * sizeof *mine);
    for (uint32_t shard = 0; shard < map.shards; shard++) {
        const struct slot_range *range = slot_map_find(&map, shard);

        mine[shard] = range->count && map.nodes[range->nodes[0]].id == task->session->all->self;
    }
    walk->mine = mine;
    walk->mine_shards = map.shards;
}

static void go(struct task *task)
{
    if (!walk_on(task))
        ((struct walk *)task->state)->then(task);
}

void walk_start(struct task *task, const struct walk *wish, uint64_t at)
{
    static const struct round round = {.make = topology_make, .take = topology_take, .end = go};
    static const char none[] = "this node belongs to no cluster yet";

    if (task->session->all->shards == 0) {
        say_failure(task, ERR_NO_CLUSTER, slice_of(none, sizeof none - 1));
        return;
    }
    task->state = arena_alloc(&task->arena, sizeof *wish);
    memcpy(task->state, wish, sizeof *wish);
    walk_begin(task, at);
    if (task->session->all->is_cluster)
        task_ask(task, &round, 1);
    else
        go(task);
}
