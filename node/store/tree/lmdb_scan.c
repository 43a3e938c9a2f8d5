// SPDX-License-Identifier: Apache-2.0
#include "node/store/tree/lmdb_scan.h"

#include "base/err.h"
#include "base/rng.h"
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
        uint64_t size = page_bytes, number = lmdb_node_child(page, node, &size);

        if (number == LMDB_NO_PAGE)
            continue;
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

static int table_open(struct scanning *scanning, const struct lmdb_env *env, enum tree_table which,
                      struct lmdb_table *out)
{
    uint64_t size = (uint64_t)lmdb_env_status(env).st_size;
    int err = lmdb_commit_open(env->seen, size, 0, &scanning->commit, &scanning->flaw);

    return err ? err
               : lmdb_commit_table(&scanning->commit, lmdb_env_names[which], out, &scanning->flaw);
}

int lmdb_scan_run(struct lmdb_scan *scan)
{
    struct scanning scanning = {.scan = scan};
    struct lmdb_table table;

    if (table_open(&scanning, scan->env, scan->table, &table))
        return lmdb_env_status(scan->env).st_mode ? ERR_DAMAGED : ERR_IO;
    return table.depth ? subtree_visit(&scanning, table.root, table.depth) : 0;
}

// ---------------------------------------------------------------- sampling

// Returns a random leaf, or NULL at a corrupt page. A leaf is chosen with the probability
// 1 / *out_weight.
static const struct lmdb_page *leaf_choose(struct scanning *scanning,
                                           const struct lmdb_table *table, struct rng *rng,
                                           double *out_weight)
{
    const struct lmdb_view *view = &scanning->commit.view;
    uint64_t number = table->root;

    *out_weight = 1;
    for (uint32_t height = table->depth; height > 1; height--) {
        const struct lmdb_page *page = lmdb_page_open(view, number, LMDB_BRANCH, &scanning->flaw);

        if (!page)
            return NULL;
        *out_weight *= lmdb_page_nodes(page);
        number =
            lmdb_node_page(lmdb_page_node(page, (uint32_t)rng_below(rng, lmdb_page_nodes(page))));
    }
    return lmdb_page_open(view, number, LMDB_LEAF, &scanning->flaw);
}

// Appends a leaf's records to imaginary pages, the last of which has `*left` bytes free. Returns
// the bytes that this takes, including the gaps at the ends of pages, which no copy can fill.
static uint64_t leaf_pack(const struct lmdb_page *leaf, uint64_t page_bytes, uint64_t *left)
{
    uint64_t taken = 0;

    for (uint32_t i = 0; i < lmdb_page_nodes(leaf); i++) {
        uint64_t size = lmdb_node_size(lmdb_page_node(leaf, i), LMDB_LEAF) + sizeof *leaf->offsets;

        if (size > *left) {
            taken += *left + LMDB_PAGE_HEAD;
            *left = page_bytes - LMDB_PAGE_HEAD;
        }
        *left -= size;
        taken += size;
    }
    return taken;
}

uint64_t lmdb_scan_slack(const struct lmdb_env *env, enum tree_table which)
{
    enum { SAMPLES = 256 }; // for a standard error of about 1% of the table
    struct scanning scanning = {0};
    double slack = 0, weights = 0;
    struct lmdb_table table;
    uint64_t left = 0;
    struct rng rng;

    if (table_open(&scanning, env, which, &table) || table.depth < 2)
        return 0;
    rng_init(&rng, table.records);
    for (int i = 0; i < SAMPLES; i++) {
        uint32_t page_bytes = scanning.commit.view.page_size;
        double weight;
        const struct lmdb_page *leaf = leaf_choose(&scanning, &table, &rng, &weight);

        if (!leaf)
            return 0;
        slack += weight * (page_bytes - (double)leaf_pack(leaf, page_bytes, &left));
        weights += weight;
    }
    return slack > 0 ? (uint64_t)(slack / weights) * table.leaf_pages : 0;
}
