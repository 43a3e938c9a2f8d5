// SPDX-License-Identifier: Apache-2.0
// Finds the pages that LMDB will read, by walking the tree ahead of it. The walk touches a page
// only after it was found resident. It stops at anything that looks corrupt, and leaves the
// verdict to the read that follows.
#include "node/store/tree/lmdb_cache.h"

#include "base/check.h"
#include "node/store/tree/cache.h"
#include "node/store/tree/lmdb_read.h"
#include "node/store/tree/lmdb_resident.h"

#include <stdlib.h>

enum { DEPTH_MAX = 32 };

struct lmdb_cache {
    struct cache cache;
    struct tree_lmdb *lmdb;
    struct resident resident;
};

struct walk {
    struct resident *resident;
    const struct lmdb_view *view;
    const struct lmdb_table *table;
    enum cache_check how;
    uint64_t ticket;
    // of a span
    struct cache_span *span;
    uint8_t before[TREE_KEY_SIZE]; // a scan seeks the key before its first one
    uint64_t items;                // left; 0 ends the walk
    uint64_t bytes;                // of values so far
    uint64_t pages_left;           // bounds the walk in a corrupt tree, whose leaves count nothing
};

static struct lmdb_cache *cache_of(struct cache *cache)
{
    return (struct lmdb_cache *)cache;
}

// Returns false if there is no tree to walk.
static bool walk_begin(struct cache *cache, struct walk *walk)
{
    const struct lmdb_ahead *ahead = lmdb_read_ahead(cache_of(cache)->lmdb);

    if (!ahead || ahead->objects.depth > DEPTH_MAX || ahead->objects.leaf_pages == 0)
        return false;
    *walk = (struct walk){
        .resident = &cache_of(cache)->resident, .view = &ahead->view, .table = &ahead->objects};
    return true;
}

// A value of several pages is always checked exactly, because each of them could block the loop.
static uint64_t walk_want(struct walk *walk, uint64_t offset, uint64_t size)
{
    return walk->how == CACHE_RECENT && size <= walk->view->page_size
               ? resident_want_recent(walk->resident, offset)
               : resident_want(walk->resident, offset, size);
}

// Returns whether the bytes are in the file and resident.
static bool walk_has(struct walk *walk, uint64_t page, uint64_t size)
{
    uint64_t offset = page * walk->view->page_size;
    uint64_t ticket;

    if (page > walk->view->meta.last || offset + size > walk->view->size)
        return false;
    ticket = walk_want(walk, offset, size);
    walk->ticket = ticket_join(walk->ticket, ticket);
    return ticket == 0;
}

static const struct lmdb_page *walk_page(struct walk *walk, uint64_t number)
{
    return walk_has(walk, number, walk->view->page_size)
               ? (const struct lmdb_page *)(walk->view->bytes + number * walk->view->page_size)
               : NULL;
}

static void value_want(struct walk *walk, const struct lmdb_page *leaf,
                       const struct lmdb_node *node)
{
    const uint8_t *link = node->key + TREE_KEY_SIZE;
    uint64_t page;

    if (!(node->flags & LMDB_NODE_LARGE) ||
        link + sizeof page > (const uint8_t *)leaf + walk->view->page_size)
        return;
    memcpy(&page, link, sizeof page);
    (void)walk_has(walk, page, (uint64_t)LMDB_PAGE_HEAD + lmdb_node_value_size(node));
}

// A scan's limit counts only the values in a record. Guessing too little fetches a few more pages,
// which the next scan needs anyway.
static size_t value_guess(const struct lmdb_node *node)
{
    enum { RECORD_BYTES = 64 };
    size_t size = lmdb_node_value_size(node);

    return size > RECORD_BYTES ? 1 + (size - RECORD_BYTES) / 8 * 7 : 1;
}

static enum lmdb_page_kind kind_at(const struct walk *walk, int level)
{
    return level < walk->table->depth ? LMDB_BRANCH : LMDB_LEAF;
}

// ---------------------------------------------------------------- one key

static bool knows_key(struct cache *cache, const uint8_t tree_key[TREE_KEY_SIZE])
{
    return lmdb_ahead_guess(&cache_of(cache)->lmdb->ahead, tree_key) != NULL;
}

// A key that was found before is read without the branches. Returns its node if its leaf is
// resident.
static const struct lmdb_node *place_find(struct walk *walk, const struct lmdb_ahead *ahead,
                                          const uint8_t *tree_key)
{
    const struct lmdb_view *view = walk->view;
    const uint8_t *value = lmdb_ahead_guess(ahead, tree_key);

    if (!value)
        return NULL;
    walk->ticket = walk_want(walk, (uint64_t)(value - 1 - view->bytes), 1);
    if (walk->ticket || memcmp(value - TREE_KEY_SIZE, tree_key, TREE_KEY_SIZE) != 0)
        return NULL;
    return (const void *)(value - TREE_KEY_SIZE - LMDB_NODE_HEAD);
}

static uint64_t fetch_key(struct cache *cache, const uint8_t tree_key[TREE_KEY_SIZE],
                          enum cache_check how, size_t *out_bytes)
{
    const struct lmdb_ahead *ahead = &cache_of(cache)->lmdb->ahead;
    const struct lmdb_page *page = NULL;
    const struct lmdb_node *node = NULL;
    struct walk walk;

    *out_bytes = 0;
    if (!walk_begin(cache, &walk))
        return 0;
    walk.how = how;
    node = place_find(&walk, ahead, tree_key);
    if (node || walk.ticket) {
        *out_bytes = node ? value_guess(node) : 0;
        return walk.ticket;
    }
    for (int level = 1; level <= walk.table->depth; level++) {
        enum lmdb_page_kind kind = kind_at(&walk, level);

        page = walk_page(&walk, node ? lmdb_node_page(node) : walk.table->root);
        node = page ? lmdb_ahead_node(walk.view, page,
                                      lmdb_ahead_seek(walk.view, page, kind, tree_key))
                    : NULL;
        if (!node)
            return walk.ticket;
    }
    if (!node || !slice_equal(lmdb_node_key(node), slice_of(tree_key, TREE_KEY_SIZE)))
        return 0;
    *out_bytes = value_guess(node);
    value_want(&walk, page, node);
    if (!node->flags) // the read need not search again
        lmdb_places_add(ahead->places, ahead->snapshot, tree_key, node->key + TREE_KEY_SIZE);
    return walk.ticket;
}

// ---------------------------------------------------------------- a span

static bool is_beyond(const struct walk *walk, const struct lmdb_node *node)
{
    return memcmp(node->key, walk->span->keys.last, TREE_KEY_SIZE) > 0;
}

// A scan reads one record more than it returns.
static void walk_count(struct walk *walk, uint64_t items, uint64_t bytes)
{
    bool was_full = walk->span->bytes_max && walk->bytes > walk->span->bytes_max;

    walk->items = was_full || items > walk->items ? 0 : walk->items - items;
    walk->bytes += bytes;
}

// A leaf that is not resident counts as a little less than an average one, so that the leaves
// after it are fetched together with it.
static void leaf_guess(struct walk *walk)
{
    const struct lmdb_table *table = walk->table;
    uint64_t items = table->records / table->leaf_pages * 7 / 8;
    uint64_t pages = 1 + table->overflow_pages / table->leaf_pages;

    walk_count(walk, items ? items : 1, pages * walk->view->page_size / 2);
}

static void leaf_take(struct walk *walk, const struct lmdb_page *leaf, const struct lmdb_node *node)
{
    if (walk->span->bytes_max)
        value_want(walk, leaf, node);
    walk_count(walk, 1, value_guess(node));
    if (walk->items == 0)
        memcpy(walk->span->keys.last, node->key, TREE_KEY_SIZE);
}

// A cursor stops at the first key beyond its range, which may be in the next leaf. That leaf is
// looked for only when all before it are resident, because they mostly have such a key.
static void span_visit(struct walk *walk, uint64_t number, int level)
{
    enum lmdb_page_kind kind = kind_at(walk, level);
    const struct lmdb_page *page = walk_page(walk, number);
    int first = page ? lmdb_ahead_seek(walk->view, page, kind, walk->before) : -1;

    if (!page && walk->ticket && kind == LMDB_LEAF)
        leaf_guess(walk);
    else if (first < 0)
        walk->items = 0;
    for (int at = first; first >= 0 && walk->items && at < (int)lmdb_page_nodes(page); at++) {
        const struct lmdb_node *node = lmdb_ahead_node(walk->view, page, at);
        bool may_end = kind == LMDB_LEAF || (at > first && walk->ticket);

        if (!node || (may_end && is_beyond(walk, node)))
            walk->items = 0;
        else if (kind == LMDB_BRANCH)
            span_visit(walk, lmdb_node_page(node), level + 1);
        else if (memcmp(node->key, walk->span->keys.first, TREE_KEY_SIZE) >= 0)
            leaf_take(walk, page, node);
    }
    if (first >= 0 && kind == LMDB_LEAF && walk->pages_left-- == 0)
        walk->items = 0;
}

static uint64_t fetch_span(struct cache *cache, struct cache_span *span)
{
    struct walk walk;

    if (!walk_begin(cache, &walk))
        return 0;
    walk.span = span;
    walk.how = span->how;
    walk.items = (uint64_t)span->items_max + 1;
    walk.pages_left = walk.items + 1;
    memcpy(walk.before, span->keys.first, TREE_KEY_SIZE);
    if (!key_down(walk.before))
        memset(walk.before, 0, TREE_KEY_SIZE);
    span_visit(&walk, walk.table->root, 1);
    return walk.ticket;
}

// ---------------------------------------------------------------- life

static uint64_t fetched(struct cache *cache)
{
    struct resident *resident = &cache_of(cache)->resident;

    return resident->fetched = fetcher_poll(resident->fetcher);
}

static void turn_end(struct cache *cache, uint64_t now_ms)
{
    struct resident *resident = &cache_of(cache)->resident;

    fetcher_flush(resident->fetcher);
    (void)fetched(cache); // background work must advance even if no caller asks
    resident_turn(resident, now_ms);
}

static void wait_all(struct cache *cache)
{
    struct resident *resident = &cache_of(cache)->resident;

    resident->fetched = fetcher_wait(resident->fetcher);
    resident_forget(resident); // these reads may have evicted other pages
}

void lmdb_cache_open(struct tree_lmdb *lmdb, const struct engine_place *place)
{
    static const struct cache_calls calls = {fetch_key, knows_key, fetch_span,
                                             fetched,   turn_end,  wait_all};
    struct lmdb_cache *cache;

    if (!lmdb->ahead.places)
        return;
    cache = memory_new(sizeof *cache);
    cache->cache.calls = &calls;
    cache->lmdb = lmdb;
    cache->resident.env = &lmdb->env;
    cache->resident.status = &cache->cache.status;
    cache->resident.fetcher = fetcher_new(lmdb_env_fd(&lmdb->env), place, &cache->cache.status);
    if (!cache->resident.fetcher) {
        free(cache);
        return;
    }
    resident_begin(&cache->resident);
    lmdb->tree.cache = &cache->cache;
    lmdb->ahead.resident = &cache->resident;
}

void lmdb_cache_switch(struct tree_lmdb *lmdb)
{
    if (!lmdb->tree.cache)
        return;
    fetcher_switch(lmdb->ahead.resident->fetcher, lmdb_env_fd(&lmdb->env));
    resident_forget(lmdb->ahead.resident);
}

void lmdb_cache_close(struct tree_lmdb *lmdb)
{
    if (!lmdb->tree.cache)
        return;
    fetcher_free(lmdb->ahead.resident->fetcher);
    resident_done(lmdb->ahead.resident);
    free(lmdb->tree.cache);
}
