// SPDX-License-Identifier: Apache-2.0
// Pages that lead in a circle come to an end: their records are not in order.
#include "node/store/tree/lmdb_commit.h"

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/data/hash.h"
#include "node/store/common/os.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

// ---------------------------------------------------------------- all records of a table

struct walk {
    const struct lmdb_view *view;
    struct lmdb_flaw *flaw;
    int (*visit)(struct walk *walk, const struct lmdb_node *node, uint64_t at); // page's place
    bool prefetches;
};

static int leaf_walk(struct walk *walk, const struct lmdb_page *page)
{
    uint64_t at = (uint64_t)((const uint8_t *)page - walk->view->bytes);
    int err = 0;

    for (uint32_t i = 0; i < lmdb_page_nodes(page) && !err; i++)
        err = walk->visit(walk, lmdb_page_node(page, i), at);
    return err;
}

// Requests the children of a branch, or the large values of a leaf, from the disk in parallel.
static void children_prefetch(const struct lmdb_view *view, const struct lmdb_page *page)
{
    for (uint32_t i = 0; i < lmdb_page_nodes(page); i++) {
        const struct lmdb_node *node = lmdb_page_node(page, i);
        uint64_t size = view->page_size, number = lmdb_node_child(page, node, &size);

        if (number < view->size / view->page_size)
            (void)madvise((void *)(uintptr_t)(view->bytes + number * view->page_size), size,
                          MADV_WILLNEED);
    }
}

// Depth first, without recursion: `path` has the page and the next child to go to on each level.
static int pages_walk(struct walk *walk, const struct lmdb_table *table)
{
    const struct lmdb_page *path[LMDB_DEPTH_MAX];
    uint32_t next[LMDB_DEPTH_MAX] = {0};
    uint64_t number = table->root;
    int level = 0;

    while (level >= 0) {
        enum lmdb_page_kind kind = level + 1 < table->depth ? LMDB_BRANCH : LMDB_LEAF;

        if (next[level] == 0)
            path[level] = lmdb_page_open_child(walk->view, level ? path[level - 1] : NULL, number,
                                               kind, walk->flaw);
        if (path[level] && walk->prefetches && next[level] == 0)
            children_prefetch(walk->view, path[level]);
        if (!path[level] || (kind == LMDB_LEAF && leaf_walk(walk, path[level])))
            return ERR_DAMAGED;
        if (kind == LMDB_BRANCH && next[level] < lmdb_page_nodes(path[level])) {
            number = lmdb_node_page(lmdb_page_node(path[level], next[level]++));
            next[++level] = 0;
        } else {
            level -= 1;
        }
    }
    return 0;
}

static int table_walk(struct walk *walk, const struct lmdb_table *table)
{
    if (table->root == LMDB_NO_PAGE)
        return 0;
    if (table->depth == 0 || table->depth > LMDB_DEPTH_MAX)
        return lmdb_damaged(walk->flaw, LMDB_NO_PLACE, "a table has a wrong depth");
    return pages_walk(walk, table);
}

// ---------------------------------------------------------------- the free list

// To a program that sums in another way a seal tells of another commit.
enum { SUM_VERSION = 1 };

struct free_list {
    struct walk walk;
    uint64_t before;  // the transaction of the last record
    uint64_t missing; // free pages that the file does not reach to
    uint64_t sum;
};

static void sum_add(uint64_t *sum, uint64_t number)
{
    *sum = rng_mix(*sum ^ number);
}

static uint64_t free_number(const uint8_t *numbers, uint64_t index)
{
    uint64_t number;

    memcpy(&number, numbers + index * sizeof number, sizeof number);
    return number;
}

// The numbers of a record's pages, the greatest first. Each transaction reads all of them twice,
// and a large tree has tens of thousands.
static int free_numbers(struct free_list *list, const uint8_t *numbers, uint64_t count, uint64_t at)
{
    const struct lmdb_view *view = list->walk.view;
    uint64_t in_file = view->size / view->page_size;
    uint64_t above = view->meta.last + 1;
    uint64_t i = 0;

    for (; i < count && free_number(numbers, i) < above; i++)
        above = free_number(numbers, i);
    if (i < count || above < 2)
        return lmdb_damaged(list->walk.flaw, at,
                            "a page in the free list is invalid or listed twice");
    for (i = 0; i < count && free_number(numbers, i) >= in_file; i++)
        list->missing += 1;
    sum_add(&list->sum, hash_64(slice_of(numbers, count * sizeof above)));
    return 0;
}

// transaction -> how many pages, then which; there may be room for more.
static int free_visit(struct walk *walk, const struct lmdb_node *node, uint64_t at)
{
    struct free_list *list = (struct free_list *)walk;
    struct slice value;
    uint64_t transaction, count;
    int err = lmdb_node_value(walk->view, node, &value, walk->flaw);

    if (err)
        return err;
    if (node->key_size != sizeof transaction || value.size < sizeof count)
        return lmdb_damaged(walk->flaw, at, "a record of the free list has a wrong size");
    memcpy(&transaction, node->key, sizeof transaction);
    memcpy(&count, value.data, sizeof count);
    if (transaction <= list->before || transaction > walk->view->meta.transaction)
        return lmdb_damaged(walk->flaw, at, "the free list is out of order");
    if (count > value.size / sizeof count - 1)
        return lmdb_damaged(walk->flaw, at,
                            "a record of the free list counts more pages than it holds");
    list->before = transaction;
    sum_add(&list->sum, transaction);
    sum_add(&list->sum, count);
    return free_numbers(list, value.data + sizeof count, count, at);
}

// ---------------------------------------------------------------- the commit

// The list has one page: all tables were made at once, and none is ever added.
static int tables_open(struct lmdb_commit *commit, struct lmdb_flaw *flaw)
{
    const struct lmdb_table *main = &commit->view.meta.main;

    commit->tables = NULL;
    if (main->root == LMDB_NO_PAGE)
        return 0;
    if (main->depth != 1)
        return lmdb_damaged(flaw, LMDB_NO_PLACE, "the list of tables has a wrong depth");
    commit->tables = lmdb_page_open(&commit->view, main->root, LMDB_LEAF, flaw);
    return commit->tables ? 0 : ERR_DAMAGED;
}

static int free_check(struct lmdb_commit *commit, bool prefetches, struct lmdb_flaw *flaw)
{
    const struct lmdb_view *view = &commit->view;
    struct free_list list = {.walk = {view, flaw, free_visit, prefetches}};
    int err = table_walk(&list.walk, &view->meta.free);

    if (err)
        return err;
    if (view->size / view->page_size + list.missing <= view->meta.last)
        return lmdb_damaged(flaw, view->size, "the file is truncated");
    if (commit->tables)
        sum_add(&list.sum, hash_64(slice_of(commit->tables, view->page_size)));
    commit->seal.commit = hash_64(slice_of(&view->meta, sizeof view->meta)) + SUM_VERSION;
    commit->seal.sum = list.sum;
    return 0;
}

int lmdb_commit_open(const uint8_t *bytes, uint64_t size, uint64_t free_max,
                     struct lmdb_commit *out, struct lmdb_flaw *flaw)
{
    const struct lmdb_table *free = &out->view.meta.free;
    int err = lmdb_view_open(bytes, size, &out->view, flaw);

    out->seal = (struct lmdb_seal){0};
    if (!err)
        err = tables_open(out, flaw);
    if (!err && (free->leaf_pages + free->overflow_pages) * out->view.page_size <= free_max)
        err = free_check(out, free_max == UINT64_MAX, flaw); // only a start has no limit
    return err;
}

int lmdb_commit_table(const struct lmdb_commit *commit, const char *name, struct lmdb_table *out,
                      struct lmdb_flaw *flaw)
{
    const struct lmdb_node *node =
        commit->tables ? lmdb_page_find(commit->tables, slice_of_text(name)) : NULL;

    if (!node || !(node->flags & LMDB_NODE_TABLE) || lmdb_node_value_size(node) != sizeof *out)
        return lmdb_damaged(flaw, LMDB_NO_PLACE, "a table is missing");
    memcpy(out, node->key + node->key_size, sizeof *out);
    if (out->depth > LMDB_DEPTH_MAX || (out->depth == 0) != (out->root == LMDB_NO_PAGE))
        return lmdb_damaged(flaw, LMDB_NO_PLACE, "a table has a wrong depth");
    return 0;
}

// ---------------------------------------------------------------- small tables

struct counting {
    struct walk walk;
    struct slice before;
    uint64_t count;
};

static int count_visit(struct walk *walk, const struct lmdb_node *node, uint64_t at)
{
    struct counting *counting = (struct counting *)walk;
    struct slice key = lmdb_node_key(node);

    if (slice_compare(counting->before, key) >= 0)
        return lmdb_damaged(walk->flaw, at,
                            "a key is out of order, which makes other keys unreachable");
    counting->before = key;
    counting->count += 1;
    return 0;
}

int lmdb_commit_count(const struct lmdb_commit *commit, const char *name, struct lmdb_flaw *flaw)
{
    struct counting counting = {.walk = {&commit->view, flaw, count_visit, true}};
    struct lmdb_table table;
    int err = lmdb_commit_table(commit, name, &table, flaw);

    if (!err)
        err = table_walk(&counting.walk, &table);
    if (!err && counting.count != table.records)
        err = lmdb_damaged(flaw, LMDB_NO_PLACE, "a table lacks records");
    return err;
}

struct search {
    struct walk walk;
    struct slice key;
    const struct lmdb_node *found;
};

static int search_visit(struct walk *walk, const struct lmdb_node *node, uint64_t at)
{
    struct search *search = (struct search *)walk;

    (void)at;
    if (slice_equal(lmdb_node_key(node), search->key))
        search->found = node;
    return 0;
}

int lmdb_commit_get(struct slice file, const char *name, struct slice key, struct slice *out)
{
    struct lmdb_commit commit;
    struct lmdb_table table;
    struct lmdb_flaw flaw;
    struct search search = {{&commit.view, &flaw, search_visit, true}, key, NULL};

    if (lmdb_commit_open(file.data, file.size, 0, &commit, &flaw) ||
        (commit.tables &&
         (lmdb_commit_table(&commit, name, &table, &flaw) || table_walk(&search.walk, &table))))
        return ERR_DAMAGED;
    return search.found ? lmdb_node_value(&commit.view, search.found, out, &flaw) : ERR_NOT_FOUND;
}

// ---------------------------------------------------------------- the seal's file

//      0  u64  XXH3-64 of bytes 8..23
//      8  u64  commit
//     16  u64  sum
enum { SEAL_SIZE = 24 };

static int seal_open(const char *path, int flags)
{
    char name[PATH_MAX];

    snprintf(name, sizeof name, "%s/seal", path);
    return open(name, flags | O_CLOEXEC, 0600);
}

struct lmdb_seal lmdb_seal_read(const char *path)
{
    struct lmdb_seal seal = {0};
    uint8_t bytes[SEAL_SIZE];
    int fd = seal_open(path, O_RDONLY);

    if (fd < 0)
        return seal;
    if (pread(fd, bytes, sizeof bytes, 0) == SEAL_SIZE &&
        bytes_u64(bytes) == hash_64(slice_of(bytes + 8, SEAL_SIZE - 8)))
        seal = (struct lmdb_seal){bytes_u64(bytes + 8), bytes_u64(bytes + 16)};
    close(fd);
    return seal;
}

void lmdb_seal_write(const char *path, const struct lmdb_seal *seal)
{
    uint8_t bytes[SEAL_SIZE];
    int fd = seal_open(path, O_WRONLY | O_CREAT);

    if (fd < 0)
        return;
    bytes_put_u64(bytes + 8, seal->commit);
    bytes_put_u64(bytes + 16, seal->sum);
    bytes_put_u64(bytes, hash_64(slice_of(bytes + 8, SEAL_SIZE - 8)));
    (void)os_write(fd, slice_of(bytes, sizeof bytes), 0);
    close(fd);
}
