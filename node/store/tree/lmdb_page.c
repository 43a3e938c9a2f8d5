// SPDX-License-Identifier: Apache-2.0
#include "node/store/tree/lmdb_page.h"

#include "base/err.h"

#include <assert.h>

enum {
    MAGIC = (int)0xbeefc0de,
    VERSION = 1,
    PAGE_SIZE_MIN = 512,
    PAGE_SIZE_MAX = 32768,
    METAS = 2,
};

static_assert(sizeof(void *) == 8, "LMDB's pages are laid out otherwise on other machines");
static_assert(sizeof(struct lmdb_page) == LMDB_PAGE_HEAD, "as in mdb.c");
static_assert(sizeof(struct lmdb_node) == LMDB_NODE_HEAD, "as in mdb.c");
static_assert(sizeof(struct lmdb_table) == 48, "as in mdb.c");
static_assert(sizeof(struct lmdb_meta) == 136, "as in mdb.c");

int lmdb_damaged(struct lmdb_flaw *flaw, uint64_t at, const char *what)
{
    *flaw = (struct lmdb_flaw){at, what};
    return ERR_DAMAGED;
}

// ---------------------------------------------------------------- meta pages

static bool is_root(const struct lmdb_table *table, uint64_t last)
{
    return table->root == LMDB_NO_PAGE || (table->root >= METAS && table->root <= last);
}

static int meta_read(const uint8_t *bytes, uint64_t size, uint64_t at, struct lmdb_meta *out,
                     struct lmdb_flaw *flaw)
{
    struct lmdb_page page;
    uint32_t page_size;

    if (size < at + sizeof page + sizeof *out)
        return lmdb_damaged(flaw, size, "the file ends before its second page");
    memcpy(&page, bytes + at, sizeof page);
    memcpy(out, bytes + at + sizeof page, sizeof *out);
    page_size = out->free.page_size;
    if (page.kind != LMDB_META || out->magic != (uint32_t)MAGIC || out->version != VERSION)
        return lmdb_damaged(flaw, at, "this is not an LMDB meta page");
    if (page_size < PAGE_SIZE_MIN || page_size > PAGE_SIZE_MAX || (page_size & (page_size - 1)))
        return lmdb_damaged(flaw, at, "the page size is invalid");
    if (out->last < METAS - 1 || out->last >= UINT64_MAX / PAGE_SIZE_MAX ||
        !is_root(&out->free, out->last) || !is_root(&out->main, out->last))
        return lmdb_damaged(flaw, at, "a root page is outside the pages in use");
    return 0;
}

int lmdb_view_open(const uint8_t *bytes, uint64_t size, struct lmdb_view *out,
                   struct lmdb_flaw *flaw)
{
    struct lmdb_meta metas[METAS];
    int err = meta_read(bytes, size, 0, &metas[0], flaw);

    if (!err)
        err = meta_read(bytes, size, metas[0].free.page_size, &metas[1], flaw);
    if (err)
        return err;
    if (metas[0].free.page_size != metas[1].free.page_size)
        return lmdb_damaged(flaw, 0, "the two meta pages have different page sizes");
    *out = (struct lmdb_view){bytes, size, metas[0].free.page_size,
                              metas[metas[0].transaction < metas[1].transaction]};
    return 0;
}

// ---------------------------------------------------------------- pages

uint32_t lmdb_page_nodes(const struct lmdb_page *page)
{
    return (page->lower - (uint32_t)LMDB_PAGE_HEAD) / 2;
}

const struct lmdb_node *lmdb_page_node(const struct lmdb_page *page, uint32_t index)
{
    return (const struct lmdb_node *)((const uint8_t *)page + page->offsets[index]);
}

struct slice lmdb_node_key(const struct lmdb_node *node)
{
    return slice_of(node->key, node->key_size);
}

uint64_t lmdb_node_page(const struct lmdb_node *node)
{
    return node->low | (uint64_t)node->high << 16 | (uint64_t)node->flags << 32;
}

uint32_t lmdb_node_value_size(const struct lmdb_node *node)
{
    return node->low | (uint32_t)node->high << 16;
}

uint64_t lmdb_node_size(const struct lmdb_node *node, enum lmdb_page_kind kind)
{
    uint64_t size = (uint64_t)LMDB_NODE_HEAD + node->key_size;

    if (kind == LMDB_LEAF)
        size += node->flags & LMDB_NODE_LARGE ? sizeof(uint64_t) : lmdb_node_value_size(node);
    return size + (size & 1);
}

// Nodes lie side by side when the places where they begin, and the page's end, are the places where
// they end, and `upper`. Sums of squares tell that without sorting: one node that is elsewhere, or
// has another size, changes them for certain.
static const char *nodes_flaw(const struct lmdb_page *page, uint32_t page_size)
{
    uint64_t begins = (uint64_t)page_size * page_size;
    uint64_t ends = (uint64_t)page->upper * page->upper;
    uint32_t count = lmdb_page_nodes(page);

    for (uint32_t i = 0; i < count; i++) {
        uint64_t begin = page->offsets[i];
        uint64_t end;

        if (begin < page->upper || begin + LMDB_NODE_HEAD > page_size || (begin & 1))
            return "an offset points outside its page";
        if (page->kind == LMDB_LEAF && lmdb_page_node(page, i)->flags & LMDB_NODE_MANY)
            return "a record has invalid flags";
        end = begin + lmdb_node_size(lmdb_page_node(page, i), page->kind);
        if (end > page_size)
            return "a record extends beyond its page";
        begins += begin * begin;
        ends += end * end;
    }
    return begins == ends ? NULL : "records overlap in a page";
}

static const char *head_flaw(const struct lmdb_page *page, uint64_t number, uint32_t page_size,
                             enum lmdb_page_kind kind)
{
    if (page->number != number)
        return "the page has the wrong page number";
    if (page->kind != kind)
        return "the page has the wrong type";
    if (page->lower < LMDB_PAGE_HEAD + 2 || (page->lower & 1) || page->lower > page->upper ||
        page->upper > page_size)
        return "a page header is inconsistent";
    return NULL;
}

const struct lmdb_page *lmdb_page_open(const struct lmdb_view *view, uint64_t number,
                                       enum lmdb_page_kind kind, struct lmdb_flaw *flaw)
{
    uint64_t at = number * view->page_size;
    const struct lmdb_page *page = (const struct lmdb_page *)(view->bytes + at);
    const char *what = NULL;

    if (number < METAS || number > view->meta.last) {
        at = LMDB_NO_PLACE;
        what = "a page number points outside the pages in use";
    } else if (at + view->page_size > view->size) {
        at = view->size;
        what = "the file ends before a page in use";
    } else {
        what = head_flaw(page, number, view->page_size, kind);
        if (!what)
            what = nodes_flaw(page, view->page_size);
    }
    if (!what)
        return page;
    *flaw = (struct lmdb_flaw){at, what};
    return NULL;
}

const struct lmdb_page *lmdb_page_open_child(const struct lmdb_view *view,
                                             const struct lmdb_page *parent, uint64_t number,
                                             enum lmdb_page_kind kind, struct lmdb_flaw *flaw)
{
    const struct lmdb_page *page = lmdb_page_open(view, number, kind, flaw);

    if (!page && flaw->at == LMDB_NO_PLACE && parent)
        flaw->at = (uint64_t)((const uint8_t *)parent - view->bytes);
    return page;
}

const struct lmdb_node *lmdb_page_find(const struct lmdb_page *page, struct slice key)
{
    int low = 0;
    int high = (int)lmdb_page_nodes(page) - 1;

    while (low <= high) {
        int middle = (low + high) / 2;
        const struct lmdb_node *node = lmdb_page_node(page, (uint32_t)middle);
        int order = slice_compare(key, lmdb_node_key(node));

        if (order == 0)
            return node;
        if (order > 0)
            low = middle + 1;
        else
            high = middle - 1;
    }
    return NULL;
}

// LMDB uses an overflow page again for a value that needs fewer pages.
static int large_value(const struct lmdb_view *view, uint64_t number, uint32_t size,
                       struct slice *out, struct lmdb_flaw *flaw)
{
    uint64_t at = number * view->page_size;
    uint64_t pages = ((uint64_t)LMDB_PAGE_HEAD + size + view->page_size - 1) / view->page_size;
    const struct lmdb_page *page;

    if (number < METAS || number > view->meta.last || view->meta.last - number + 1 < pages)
        return lmdb_damaged(flaw, LMDB_NO_PLACE, "a large value extends beyond the pages in use");
    if (at + pages * view->page_size > view->size)
        return lmdb_damaged(flaw, view->size, "the file ends before a large value does");
    page = (const struct lmdb_page *)(view->bytes + at);
    if (page->number != number || page->kind != LMDB_OVERFLOW || page->pages < pages ||
        page->pages > view->meta.last - number + 1)
        return lmdb_damaged(flaw, at, "a large value does not begin at an overflow page");
    *out = slice_of(view->bytes + at + LMDB_PAGE_HEAD, size);
    return 0;
}

int lmdb_node_value(const struct lmdb_view *view, const struct lmdb_node *node, struct slice *out,
                    struct lmdb_flaw *flaw)
{
    const uint8_t *value = node->key + node->key_size;
    uint32_t size = lmdb_node_value_size(node);
    uint64_t number;

    if (node->flags & LMDB_NODE_LARGE) {
        memcpy(&number, value, sizeof number);
        return large_value(view, number, size, out, flaw);
    }
    *out = slice_of(value, size);
    return 0;
}
