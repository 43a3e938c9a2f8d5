// SPDX-License-Identifier: Apache-2.0
// Keys come sorted, so the way to one is mostly the way to the one before. The leaf's bounds, taken
// from the branches above it, tell.
//
// The order of keys is not looked at. A damaged key does LMDB no harm; it hides records, which is
// found by other means.
//
// A removal can rebalance its leaf with an adjacent one. After a merge, that need not be the leaf
// which was adjacent in the last commit, so the guard validates outwards until it reaches a leaf
// that the transaction has not changed. It also validates the neighbours of the branches above each
// leaf that it passes. That suffices, because LMDB rebalances a branch only when one child is left,
// so it cannot reach past a branch whose leaves have not merged. It may then read one key of a
// further leaf as a separator, but does not change that leaf.
#include "node/store/tree/lmdb_guard.h"

#include "base/err.h"

// One that is known to be whole.
static const struct lmdb_page *page_of(const struct lmdb_view *view, uint64_t number)
{
    return (const struct lmdb_page *)(view->bytes + number * view->page_size);
}

static const struct lmdb_page *page_open(struct lmdb_guard *guard, const struct lmdb_page *parent,
                                         uint64_t number, enum lmdb_page_kind kind)
{
    const struct lmdb_view *view = &guard->commit.view;
    uint64_t *recent = &guard->recent[number % LMDB_GUARD_RECENT];
    const struct lmdb_page *page;

    if (number && *recent == number && page_of(view, number)->kind == kind)
        return page_of(view, number);
    page = lmdb_page_open_child(view, parent, number, kind, &guard->flaw);
    if (page)
        *recent = number;
    return page;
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
    return route->path.pages[0] && (!route->from.size || slice_compare(route->from, key) <= 0) &&
           (!route->below.size || slice_compare(key, route->below) < 0);
}

// The page on a level of the route; one that was there before is known to be whole.
static const struct lmdb_page *route_open(struct lmdb_guard *guard, struct lmdb_route *route,
                                          uint32_t level, uint64_t number,
                                          const struct lmdb_page *parent)
{
    enum lmdb_page_kind kind = level + 1 < route->table.depth ? LMDB_BRANCH : LMDB_LEAF;
    const struct lmdb_page *page;

    if (route->path.pages[level] == number)
        return page_of(&guard->commit.view, number);
    page = page_open(guard, parent, number, kind);
    route->path.pages[level] = page ? number : 0;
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
    route->beside = route->is_put_safe = route->is_inline = false;
    for (uint32_t level = 0; level < route->table.depth; level++) {
        uint32_t index;

        page = route_open(guard, route, level, number, page);
        if (!page)
            return ERR_DAMAGED;
        if (level + 1 == route->table.depth)
            break;
        index = branch_find(page, key);
        route->path.at[level] = (uint16_t)index;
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
    *beside =
        page_open(guard, parent, lmdb_node_page(lmdb_page_node(parent, (uint32_t)index)), kind);
    return *beside ? 0 : ERR_DAMAGED;
}

// Validates the left (-1) or right (1) neighbour of each page of the path, and moves the path to
// the neighbouring leaf. Returns ERR_NOT_FOUND at the end of the table.
static int path_step(struct lmdb_guard *guard, uint32_t depth, int step, struct lmdb_path *path)
{
    const struct lmdb_view *view = &guard->commit.view;
    const struct lmdb_page *beside[LMDB_DEPTH_MAX];
    uint32_t level;

    beside[0] = NULL;
    for (level = 0; level + 1 < depth; level++) {
        beside[level + 1] = beside[level];
        if (beside_open(guard, page_of(view, path->pages[level]), path->at[level] + step,
                        level + 2 < depth ? LMDB_BRANCH : LMDB_LEAF, &beside[level + 1]))
            return ERR_DAMAGED;
    }
    for (; beside[level]; level--) {
        int index = path->at[level - 1] + step;

        path->pages[level] = beside[level]->number;
        path->at[level] = (uint16_t)(step < 0 ? lmdb_page_nodes(beside[level]) - 1 : 0);
        if (index >= 0 && index < (int)lmdb_page_nodes(page_of(view, path->pages[level - 1]))) {
            path->at[level - 1] = (uint16_t)index;
            return 0;
        }
    }
    return ERR_NOT_FOUND;
}

static bool path_is_before(const struct lmdb_path *left, const struct lmdb_path *right,
                           uint32_t depth)
{
    for (uint32_t level = 0; level + 1 < depth; level++) {
        if (left->at[level] != right->at[level])
            return left->at[level] < right->at[level];
    }
    return false;
}

// Whether a key that LMDB has returned lies in this page of the last commit, and not in a copy.
static bool page_has(const struct lmdb_guard *guard, uint64_t number, const void *key)
{
    return ((uintptr_t)key - guard->map) / guard->commit.view.page_size == number;
}

static struct slice first_key(const struct lmdb_guard *guard, uint64_t leaf)
{
    return lmdb_node_key(lmdb_page_node(page_of(&guard->commit.view, leaf), 0));
}

// Whether LMDB's search for a key, which need not exist, ends at a record of this unchanged leaf.
// An error gives false, which only makes the guard validate more.
static bool search_reaches(const struct lmdb_guard *guard, enum tree_table table, struct slice key,
                           uint64_t leaf)
{
    MDB_val found = val_of(key);
    MDB_cursor *cursor;
    int code;

    if (mdb_cursor_open(guard->write, guard->tables[table], &cursor))
        return false;
    code = mdb_cursor_get(cursor, &found, NULL, MDB_SET_KEY);
    if (code == MDB_NOTFOUND)
        code = mdb_cursor_get(cursor, &found, NULL, MDB_GET_CURRENT);
    mdb_cursor_close(cursor);
    return !code && page_has(guard, leaf, found.mv_data);
}

static bool leaf_is_changed(const struct lmdb_guard *guard, enum tree_table table, uint64_t leaf)
{
    return !search_reaches(guard, table, first_key(guard, leaf), leaf);
}

// Skips the leaves between the previous ends, so that a long series of removals takes linear time.
static int side_validate(struct lmdb_guard *guard, enum tree_table table, int step,
                         struct lmdb_path *end)
{
    const struct lmdb_route *route = &guard->routes[table];
    uint32_t depth = route->table.depth;
    int err = 0;

    do {
        if (path_is_before(&route->ends[0], end, depth) &&
            path_is_before(end, &route->ends[1], depth))
            *end = route->ends[step > 0];
        else
            err = path_step(guard, depth, step, end);
    } while (!err && route->has_merged && leaf_is_changed(guard, table, end->pages[depth - 1]));
    return err == ERR_NOT_FOUND ? 0 : err;
}

static int route_beside(struct lmdb_guard *guard, enum tree_table table)
{
    struct lmdb_route *route = &guard->routes[table];
    struct lmdb_path ends[2] = {route->path, route->path};

    if (side_validate(guard, table, -1, &ends[0]) || side_validate(guard, table, 1, &ends[1]))
        return ERR_DAMAGED;
    memcpy(route->ends, ends, sizeof ends);
    route->beside = route->is_put_safe = true;
    return 0;
}

static uint64_t leaves_count(const struct lmdb_guard *guard, enum tree_table table)
{
    MDB_stat stat = {0};

    (void)mdb_stat(guard->write, guard->tables[table], &stat); // else the change fails too
    return stat.ms_leaf_pages;
}

// Runs before every change, because a later split would hide a merge from the count.
static void merge_detect(struct lmdb_guard *guard, enum tree_table table)
{
    struct lmdb_route *route = &guard->routes[table];

    if (route->leaves && leaves_count(guard, table) < route->leaves) {
        route->has_merged = true;
        route->beside = route->is_put_safe = false;
    }
    route->leaves = 0;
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

void lmdb_guard_attach(struct lmdb_guard *guard, const struct lmdb_env *env, MDB_txn *write)
{
    guard->write = write;
    guard->tables = env->tables;
    guard->map = (uintptr_t)env->seen;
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
    leaf = page_of(view, route->path.pages[route->table.depth - 1]);
    node = lmdb_page_find(leaf, key);
    if (!node || !(node->flags & LMDB_NODE_LARGE))
        return 0;
    guard->released += (lmdb_node_value_size(node) + LMDB_PAGE_HEAD - 1) / view->page_size + 1;
    return lmdb_node_value(view, node, &value, &guard->flaw);
}

static int change_check(struct lmdb_guard *guard, enum tree_table table, struct slice key)
{
    struct lmdb_route *route = &guard->routes[table];
    int err = route_go(guard, route, key);

    merge_detect(guard, table);
    return err ? err : value_check(guard, route, key);
}

// When a merge makes LMDB rebalance a branch, it raises a separator to the lowest key below it.
// A new key before the first remaining one of its leaf can then land in a leaf further left.
static bool put_may_go_left(const struct lmdb_guard *guard, enum tree_table table, struct slice key)
{
    const struct lmdb_route *route = &guard->routes[table];
    uint64_t leaf = route->path.pages[route->table.depth - 1];

    if (slice_compare(route->from, route->removed_from) <= 0)
        return true;
    return slice_compare(key, first_key(guard, leaf)) < 0 &&
           (route->is_put_safe || !search_reaches(guard, table, key, leaf));
}

int lmdb_guard_put(struct lmdb_guard *guard, enum tree_table table, struct slice key)
{
    struct lmdb_route *route = &guard->routes[table];
    int err = change_check(guard, table, key);

    if (err || !route->has_merged || !put_may_go_left(guard, table, key))
        return err;
    if (!route->is_put_safe)
        err = route_beside(guard, table);
    route->beside = false; // a removal of this key could rebalance that other leaf
    return err;
}

static int removal_check(struct lmdb_guard *guard, enum tree_table table, struct slice key)
{
    struct lmdb_route *route = &guard->routes[table];
    int err = change_check(guard, table, key);

    if (!route->beside && slice_compare(route->from, route->removed_from) > 0)
        route->removed_from = route->from;
    return err;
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
    int err = removal_check(guard, table, key);

    if (err || route->table.root == LMDB_NO_PAGE)
        return err;
    route->leaves = leaves_count(guard, table);
    if (route->beside)
        return 0;
    route->is_inline =
        leaf_is_inline(page_of(&guard->commit.view, route->path.pages[route->table.depth - 1]));
    return route_beside(guard, table);
}

// LMDB rebalances a leaf that is less than a quarter full.
static bool leaf_can_spare(const struct lmdb_view *view, uint64_t number, struct slice key)
{
    const struct lmdb_page *leaf = page_of(view, number);
    const struct lmdb_node *node = lmdb_page_find(leaf, key);
    uint64_t used = view->page_size - leaf->upper;

    return node && used > lmdb_node_size(node, LMDB_LEAF) + view->page_size / 4;
}

// The committed leaf shows its fill only if the transaction has not changed it.
int lmdb_guard_remove_object(struct lmdb_guard *guard, struct slice key)
{
    struct lmdb_route *route = &guard->routes[TREE_OBJECTS];

    if (route->table.root != LMDB_NO_PAGE && !route_has(route, key)) {
        int err = route_go(guard, route, key);
        uint64_t leaf = route->path.pages[route->table.depth - 1];

        if (err)
            return err;
        if (page_has(guard, leaf, key.data) && leaf_can_spare(&guard->commit.view, leaf, key))
            return removal_check(guard, TREE_OBJECTS, key);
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
