// SPDX-License-Identifier: Apache-2.0
// Keys come sorted, so the way to one is mostly the way to the one before. The leaf's bounds, taken
// from the branches above it, tell.
//
// The order of keys is not looked at. A damaged key does LMDB no harm; it hides records, which is
// found by other means.
#include "node/store/tree/lmdb_guard.h"

#include "base/err.h"

// One that is known to be whole.
static const struct lmdb_page *page_of(const struct lmdb_view *view, uint64_t number)
{
    return (const struct lmdb_page *)(view->bytes + number * view->page_size);
}

// ---------------------------------------------------------------- the way to a key

// The last node whose key is not greater; the first one's key counts as less than all.
static uint32_t branch_find(const struct lmdb_page *page, struct slice key)
{
    uint32_t low = 0;
    uint32_t high = lmdb_page_nodes(page);

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (slice_compare(lmdb_node_key(lmdb_page_node(page, middle)), key) <= 0)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static bool route_has(const struct lmdb_route *route, struct slice key)
{
    return route->pages[0] && (!route->from.size || slice_compare(route->from, key) <= 0) &&
           (!route->below.size || slice_compare(key, route->below) < 0);
}

// The page on a level of the route; one that was there before is known to be whole.
static const struct lmdb_page *route_open(struct lmdb_guard *guard, struct lmdb_route *route,
                                          uint32_t level, uint64_t number,
                                          const struct lmdb_page *parent)
{
    enum lmdb_page_kind kind = level + 1 < route->table.depth ? LMDB_BRANCH : LMDB_LEAF;
    const struct lmdb_page *page;

    if (route->pages[level] == number)
        return page_of(&guard->commit.view, number);
    page = lmdb_page_open_child(&guard->commit.view, parent, number, kind, &guard->flaw);
    route->pages[level] = page ? number : 0;
    guard->opened += 1;
    return page;
}

static int route_go(struct lmdb_guard *guard, struct lmdb_route *route, struct slice key)
{
    uint64_t number = route->table.root;
    const struct lmdb_page *page = NULL;

    if (number == LMDB_NO_PAGE || route_has(route, key))
        return 0;
    route->from = route->below = (struct slice){0};
    route->beside = route->is_inline = false;
    for (uint32_t level = 0; level < route->table.depth; level++) {
        uint32_t index;

        page = route_open(guard, route, level, number, page);
        if (!page)
            return ERR_DAMAGED;
        if (level + 1 == route->table.depth)
            break;
        index = branch_find(page, key);
        if (index > 0)
            route->from = lmdb_node_key(lmdb_page_node(page, index));
        if (index + 1 < lmdb_page_nodes(page))
            route->below = lmdb_node_key(lmdb_page_node(page, index + 1));
        number = lmdb_node_page(lmdb_page_node(page, index));
    }
    return 0;
}

// ---------------------------------------------------------------- pages beside it

// Goes on from the page beside `page` to the one beside its child at `index`: another child, or one
// at the edge of the page beside. NULL: there is none.
static int beside_open(struct lmdb_guard *guard, const struct lmdb_page *page, int64_t index,
                       enum lmdb_page_kind kind, const struct lmdb_page **beside)
{
    const struct lmdb_page *parent = page;

    if (index < 0 || index >= (int64_t)lmdb_page_nodes(page)) {
        parent = *beside;
        if (!parent)
            return 0;
        index = index < 0 ? (int64_t)lmdb_page_nodes(parent) - 1 : 0;
    }
    *beside = lmdb_page_open_child(&guard->commit.view, parent,
                                   lmdb_node_page(lmdb_page_node(parent, (uint32_t)index)), kind,
                                   &guard->flaw);
    return *beside ? 0 : ERR_DAMAGED;
}

static int route_beside(struct lmdb_guard *guard, struct lmdb_route *route, struct slice key)
{
    const struct lmdb_page *left = NULL;
    const struct lmdb_page *right = NULL;
    int err = 0;

    for (uint32_t level = 0; level + 1 < route->table.depth && !err; level++) {
        const struct lmdb_page *page = page_of(&guard->commit.view, route->pages[level]);
        enum lmdb_page_kind kind = level + 2 < route->table.depth ? LMDB_BRANCH : LMDB_LEAF;
        int64_t index = branch_find(page, key);

        err = beside_open(guard, page, index - 1, kind, &left);
        if (!err)
            err = beside_open(guard, page, index + 1, kind, &right);
    }
    route->beside = !err;
    route->right = right ? right->number : 0;
    return err;
}

// ---------------------------------------------------------------- a transaction

int lmdb_guard_begin(struct lmdb_guard *guard, const uint8_t *bytes, uint64_t size,
                     const char *const names[TREE_TABLES])
{
    int err;

    memset(guard, 0, sizeof *guard);
    err = lmdb_commit_open(bytes, size, LMDB_FREE_LOOK_MAX, &guard->commit, &guard->flaw);
    for (int table = 0; table < TREE_TABLES && !err; table++)
        err = lmdb_commit_table(&guard->commit, names[table], &guard->routes[table].table,
                                &guard->flaw);
    return err;
}

// A value that is replaced or removed gives its pages away, however many its first one tells of.
static int value_check(struct lmdb_guard *guard, const struct lmdb_route *route, struct slice key)
{
    const struct lmdb_view *view = &guard->commit.view;
    const struct lmdb_node *node;
    const struct lmdb_page *leaf;
    struct slice value;

    if (route->table.root == LMDB_NO_PAGE || route->is_inline)
        return 0;
    leaf = page_of(view, route->pages[route->table.depth - 1]);
    node = lmdb_page_find(leaf, key);
    if (!node || !(node->flags & LMDB_NODE_LARGE))
        return 0;
    guard->released += (lmdb_node_value_size(node) + LMDB_PAGE_HEAD - 1) / view->page_size + 1;
    return lmdb_node_value(view, node, &value, &guard->flaw);
}

int lmdb_guard_put(struct lmdb_guard *guard, enum tree_table table, struct slice key)
{
    struct lmdb_route *route = &guard->routes[table];
    int err = route_go(guard, route, key);

    return err ? err : value_check(guard, route, key);
}

static bool leaf_is_inline(const struct lmdb_page *leaf)
{
    for (uint32_t i = 0; i < lmdb_page_nodes(leaf); i++) {
        if (lmdb_page_node(leaf, i)->flags & LMDB_NODE_LARGE)
            return false;
    }
    return true;
}

int lmdb_guard_remove(struct lmdb_guard *guard, enum tree_table table, struct slice key)
{
    struct lmdb_route *route = &guard->routes[table];
    int err = lmdb_guard_put(guard, table, key);

    if (err || route->beside || route->table.root == LMDB_NO_PAGE)
        return err;
    route->is_inline =
        leaf_is_inline(page_of(&guard->commit.view, route->pages[route->table.depth - 1]));
    return route_beside(guard, route, key);
}

// LMDB rebalances a leaf that is less than a quarter full.
static bool leaf_can_spare(const struct lmdb_view *view, uint64_t number, struct slice key)
{
    const struct lmdb_page *leaf = page_of(view, number);
    const struct lmdb_node *node = lmdb_page_find(leaf, key);
    uint64_t used = view->page_size - leaf->upper;

    return node && used > lmdb_node_size(node, LMDB_LEAF) + view->page_size / 4;
}

// The committed leaf shows its fill only if the transaction has neither changed it, nor rebalanced
// its left neighbour with it.
int lmdb_guard_remove_object(struct lmdb_guard *guard, struct slice key)
{
    struct lmdb_route *route = &guard->routes[TREE_OBJECTS];

    if (route->table.root != LMDB_NO_PAGE && !route_has(route, key)) {
        int err = route_go(guard, route, key);
        uint64_t leaf = route->pages[route->table.depth - 1];

        if (err)
            return err;
        if (leaf != route->right && leaf_can_spare(&guard->commit.view, leaf, key))
            return value_check(guard, route, key);
    }
    return lmdb_guard_remove(guard, TREE_OBJECTS, key);
}

static uint64_t table_pages(const struct lmdb_table *table)
{
    return table->branch_pages + table->leaf_pages + table->overflow_pages;
}

// Each page of the new commit was either written or kept from the previous commit.
uint64_t lmdb_guard_written(const struct lmdb_guard *guard, const struct lmdb_commit *commit,
                            const char *const names[TREE_TABLES])
{
    enum { OWN_PAGES = 3 }; // the meta page, the list of tables and the free list
    uint64_t after = guard->opened + guard->released + OWN_PAGES;
    uint64_t before = 0;

    for (int i = 0; i < TREE_TABLES; i++) {
        struct lmdb_table table;
        struct lmdb_flaw flaw;

        if (lmdb_commit_table(commit, names[i], &table, &flaw))
            return 0;
        before += table_pages(&guard->routes[i].table);
        after += table_pages(&table);
    }
    return after > before ? (after - before) * commit->view.page_size : 0;
}
