// SPDX-License-Identifier: Apache-2.0
#include "node/store/tree/lmdb_scan.h"

#include "base/err.h"
#include "node/store/tree/lmdb_commit.h"

struct scanning {
    struct lmdb_scan *scan;
    struct lmdb_commit commit;
    struct lmdb_flaw flaw;
    struct slice least; // lookups reach the current leaf only for keys from this one on
};

// The number of nodes at the front of a page whose keys have been visited.
static uint32_t nodes_passed(const struct lmdb_scan *scan, const struct lmdb_page *page)
{
    uint32_t at = page->kind == LMDB_BRANCH; // its first key counts as less than all

    while (at < lmdb_page_nodes(page) &&
           slice_compare(lmdb_node_key(lmdb_page_node(page, at)), scan->after) <= 0)
        at += 1;
    return at;
}

// Requests the children of a branch or the large values of a leaf, as far as the budget reaches.
static void nodes_prefetch(const struct scanning *scanning, const struct lmdb_page *page,
                           uint32_t first)
{
    uint64_t page_bytes = scanning->commit.view.page_size;
    int64_t budget = 2 * scanning->scan->budget; // pages are not full

    for (uint32_t at = first; at < lmdb_page_nodes(page) && budget > 0; at++) {
        const struct lmdb_node *node = lmdb_page_node(page, at);
        uint64_t number = lmdb_node_page(node);
        uint64_t size = page_bytes;

        if (page->kind == LMDB_LEAF) {
            if (!(node->flags & LMDB_NODE_LARGE))
                continue;
            memcpy(&number, node->key + node->key_size, sizeof number);
            size = (uint64_t)LMDB_PAGE_HEAD + lmdb_node_value_size(node);
        }
        lmdb_env_prefetch(scanning->scan->env, number * page_bytes, size);
        budget -= (int64_t)size;
    }
}

static int record_visit(struct scanning *scanning, const struct lmdb_node *node)
{
    struct lmdb_scan *scan = scanning->scan;
    struct slice key = lmdb_node_key(node);
    struct slice value;

    if (scan->budget <= 0)
        return ERR_AGAIN;
    if (slice_compare(key, scan->after) <= 0 || slice_compare(key, scanning->least) < 0 ||
        lmdb_node_value(&scanning->commit.view, node, &value, &scanning->flaw))
        return ERR_DAMAGED;
    scan->after = key;
    scan->budget -= (int64_t)(key.size + value.size);
    return scan->visit(scan->data, key, value);
}

// A leaf has the height 1. A record on the wrong side of a branch key is hidden from lookups, so it
// may have been deleted, and a copy would resurrect it.
static int subtree_visit(struct scanning *scanning, uint64_t number, uint32_t height)
{
    const struct lmdb_page *page = lmdb_page_open(
        &scanning->commit.view, number, height > 1 ? LMDB_BRANCH : LMDB_LEAF, &scanning->flaw);
    uint32_t first;
    int err = 0;

    if (!page)
        return ERR_DAMAGED;
    first = nodes_passed(scanning->scan, page) - (height > 1);
    if (height <= 2)
        nodes_prefetch(scanning, page, first);
    for (uint32_t at = first; at < lmdb_page_nodes(page) && !err; at++) {
        const struct lmdb_node *node = lmdb_page_node(page, at);

        if (height > 1 && at > first) {
            scanning->least = lmdb_node_key(node);
            if (slice_compare(scanning->least, scanning->scan->after) <= 0)
                return ERR_DAMAGED;
        }
        err = height > 1 ? subtree_visit(scanning, lmdb_node_page(node), height - 1)
                         : record_visit(scanning, node);
    }
    return err;
}

int lmdb_scan_run(struct lmdb_scan *scan)
{
    uint64_t size = (uint64_t)lmdb_env_status(scan->env).st_size;
    struct scanning scanning = {.scan = scan};
    struct lmdb_table table;

    if (lmdb_commit_open(scan->env->seen, size, 0, &scanning.commit, &scanning.flaw) ||
        lmdb_commit_table(&scanning.commit, lmdb_env_names[scan->table], &table, &scanning.flaw))
        return ERR_DAMAGED;
    return table.depth ? subtree_visit(&scanning, table.root, table.depth) : 0;
}
