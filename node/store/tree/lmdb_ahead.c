// SPDX-License-Identifier: Apache-2.0
// As LMDB seeks, so that both come to the same record even where keys are out of order. Nothing is
// read outside of the file, whatever its pages say: what looks wrong ends the search.
#include "node/store/tree/lmdb_ahead.h"

#include "base/bytes.h"
#include "base/check.h"
#include "node/core/store.h"
#include "node/store/tree/lmdb_commit.h"
#include "node/store/tree/lmdb_resident.h"

enum {
    LINE = 64,      // of the processor's cache
    HEAD_LINES = 4, // of a page: most of its offsets
    VALUE_LINES = 4 // of a value, with its key
};

struct search {
    uint64_t key[2];
    const struct lmdb_page *page; // NULL: it has ended
    int low, high;                // nodes that it may be
    int at;                       // the node of the key, -1: not found
};

static void expect_lines(const void *at, size_t count)
{
    for (size_t i = 0; i < count; i++)
        __builtin_prefetch((const char *)at + i * LINE);
}

static void page_go(const struct lmdb_view *view, struct search *search, uint64_t number)
{
    search->page = NULL;
    if (number > view->meta.last || (number + 1) * view->page_size > view->size)
        return;
    search->page = (const struct lmdb_page *)(view->bytes + number * view->page_size);
    expect_lines(search->page, HEAD_LINES);
}

static void page_begin(const struct lmdb_view *view, struct search *search,
                       enum lmdb_page_kind kind)
{
    const struct lmdb_page *page = search->page;

    if (!page)
        return;
    if (page->kind != kind || page->lower < LMDB_PAGE_HEAD + 2 || page->lower > view->page_size)
        search->page = NULL;
    search->low = kind == LMDB_BRANCH; // the key of a branch's first node is less than all
    search->high = (int)lmdb_page_nodes(page) - 1;
    search->at = -1;
}

// NULL, and the search ends: no node with a key of this size is there.
static const struct lmdb_node *node_at(const struct lmdb_view *view, struct search *search,
                                       int index, uint32_t key_size)
{
    uint32_t offset = search->page->offsets[index];

    if (offset + LMDB_NODE_HEAD + key_size <= view->page_size && !(offset & 1))
        return lmdb_page_node(search->page, (uint32_t)index);
    search->page = NULL;
    return NULL;
}

static int key_compare(const uint64_t key[2], const uint8_t *other)
{
    uint64_t front = bytes_u64_big(other);
    uint64_t back = bytes_u64_big(other + 8);

    if (key[0] != front)
        return key[0] < front ? -1 : 1;
    return key[1] == back ? 0 : key[1] < back ? -1 : 1;
}

// Halves what is left. False: the page is done with.
static bool page_step(const struct lmdb_view *view, struct search *search)
{
    int middle = (search->low + search->high) / 2;
    const struct lmdb_node *node;
    int order;

    if (!search->page || search->at >= 0 || search->low > search->high)
        return false;
    node = node_at(view, search, middle, TREE_KEY_SIZE);
    if (!node || node->key_size != TREE_KEY_SIZE) {
        search->page = NULL;
        return false;
    }
    order = key_compare(search->key, node->key);
    if (order == 0)
        search->at = middle;
    else if (order > 0)
        search->low = middle + 1;
    else
        search->high = middle - 1;
    if (order && search->low <= search->high)
        expect_lines((const char *)search->page +
                         search->page->offsets[(search->low + search->high) / 2],
                     1);
    return true;
}

static void page_leave(const struct lmdb_view *view, struct search *search)
{
    const struct lmdb_node *node = NULL;

    if (search->page)
        node = node_at(view, search, search->at >= 0 ? search->at : search->high, 0);
    if (node)
        page_go(view, search, lmdb_node_page(node));
}

static void level_search(const struct lmdb_view *view, struct search *searches, size_t count,
                         enum lmdb_page_kind kind)
{
    bool more = true;

    for (size_t i = 0; i < count; i++)
        page_begin(view, &searches[i], kind);
    while (more) {
        more = false;
        for (size_t i = 0; i < count; i++)
            more |= page_step(view, &searches[i]);
    }
}

int lmdb_ahead_seek(const struct lmdb_view *view, const struct lmdb_page *page,
                    enum lmdb_page_kind kind, const uint8_t *key)
{
    struct search search = {.key = {bytes_u64_big(key), bytes_u64_big(key + 8)}, .page = page};

    level_search(view, &search, 1, kind);
    if (!search.page)
        return -1;
    return search.at >= 0 ? search.at : search.high > 0 ? search.high : 0;
}

const struct lmdb_node *lmdb_ahead_node(const struct lmdb_view *view, const struct lmdb_page *page,
                                        int index)
{
    struct search search = {.page = page};
    bool has_key = page->kind == LMDB_LEAF || index > 0;

    return index < 0 ? NULL : node_at(view, &search, index, has_key ? TREE_KEY_SIZE : 0);
}

uint64_t lmdb_ahead_leaf(const struct lmdb_view *view, const struct lmdb_table *table,
                         const uint8_t *key, uint8_t out_below[TREE_KEY_SIZE])
{
    struct search search = {.key = {bytes_u64_big(key), bytes_u64_big(key + 8)}};

    memset(out_below, 0xff, TREE_KEY_SIZE);
    page_go(view, &search, table->root);
    for (int level = 1; level < table->depth; level++) {
        const struct lmdb_node *next = NULL;
        int index;

        level_search(view, &search, 1, LMDB_BRANCH);
        index = 1 + (search.at >= 0 ? search.at : search.high);
        if (search.page && index < (int)lmdb_page_nodes(search.page))
            next = node_at(view, &search, index, TREE_KEY_SIZE);
        if (next)
            memcpy(out_below, next->key, TREE_KEY_SIZE);
        page_leave(view, &search);
    }
    return search.page ? (uint64_t)((const uint8_t *)search.page - view->bytes) / view->page_size
                       : LMDB_NO_PAGE;
}

static void place_add(const struct lmdb_ahead *ahead, const struct search *search,
                      const uint8_t *key)
{
    const struct lmdb_node *node;

    if (!search->page || search->at < 0)
        return;
    node = lmdb_page_node(search->page, (uint32_t)search->at);
    if (node->flags) // its value is elsewhere
        return;
    expect_lines(node, VALUE_LINES);
    lmdb_places_add(ahead->places, ahead->snapshot, key, node->key + TREE_KEY_SIZE);
}

// The newest commit must be that of the snapshot: LMDB may be about to write the other one's page.
bool lmdb_ahead_begin(struct lmdb_ahead *ahead, const struct lmdb_env *env, uint64_t snapshot)
{
    struct lmdb_commit commit;
    struct lmdb_flaw flaw;
    uint64_t size;

    if (ahead->snapshot == snapshot)
        return ahead->objects.depth > 0;
    ahead->snapshot = 0;
    size = (uint64_t)lmdb_env_status(env).st_size;
    if (size > env->map_bytes)
        size = env->map_bytes;
    if (!env->seen || lmdb_commit_open(env->seen, size, 0, &commit, &flaw) ||
        commit.view.meta.transaction != snapshot ||
        lmdb_commit_table(&commit, lmdb_env_names[TREE_OBJECTS], &ahead->objects, &flaw))
        return false;
    ahead->view = commit.view;
    ahead->snapshot = snapshot;
    return ahead->objects.depth > 0;
}

static bool is_partial(const struct lmdb_ahead *ahead)
{
    return ahead->resident && ahead->resident->status->is_partial;
}

// Ends the searches whose next page may not be cached.
static void searches_gate(const struct lmdb_ahead *ahead, struct search *searches, size_t count)
{
    for (size_t i = 0; is_partial(ahead) && i < count; i++) {
        const uint8_t *page = (const uint8_t *)searches[i].page;

        if (page && !resident_was_seen(ahead->resident, (uint64_t)(page - ahead->view.bytes)))
            searches[i].page = NULL;
    }
}

static void search_all(const struct lmdb_ahead *ahead, uint8_t (*keys)[TREE_KEY_SIZE], size_t count)
{
    struct search searches[STORE_EXPECT_MAX];

    for (size_t i = 0; i < count; i++) {
        searches[i].key[0] = bytes_u64_big(keys[i]);
        searches[i].key[1] = bytes_u64_big(keys[i] + 8);
        page_go(&ahead->view, &searches[i], ahead->objects.root);
    }
    for (int level = 1; level < ahead->objects.depth; level++) {
        searches_gate(ahead, searches, count);
        level_search(&ahead->view, searches, count, LMDB_BRANCH);
        for (size_t i = 0; i < count; i++)
            page_leave(&ahead->view, &searches[i]);
    }
    searches_gate(ahead, searches, count);
    level_search(&ahead->view, searches, count, LMDB_LEAF);
    for (size_t i = 0; i < count; i++)
        place_add(ahead, &searches[i], keys[i]);
}

void lmdb_ahead_clear(struct lmdb_ahead *ahead)
{
    lmdb_places_clear(ahead->places);
    ahead->snapshot = 0;
}

void lmdb_ahead_expect(struct lmdb_ahead *ahead, const struct lmdb_env *env, uint64_t snapshot,
                       uint8_t (*keys)[TREE_KEY_SIZE], size_t count)
{
    uint8_t unknown[STORE_EXPECT_MAX][TREE_KEY_SIZE];
    size_t unknown_count = 0;
    bool may_block = is_partial(ahead);
    struct slice value;

    check(count <= STORE_EXPECT_MAX);
    if (may_block && (!ahead->resident->valid_periods || !lmdb_ahead_begin(ahead, env, snapshot)))
        return;
    lmdb_places_expect(ahead->places, snapshot, keys, count);
    for (size_t i = 0; i < count; i++) {
        if (may_block ? !lmdb_ahead_guess(ahead, keys[i])
                      : !lmdb_places_find(ahead->places, snapshot, keys[i], &value))
            memcpy(unknown[unknown_count++], keys[i], TREE_KEY_SIZE);
    }
    if (unknown_count && lmdb_ahead_begin(ahead, env, snapshot))
        search_all(ahead, unknown, unknown_count);
}
