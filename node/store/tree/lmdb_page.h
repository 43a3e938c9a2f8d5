// SPDX-License-Identifier: Apache-2.0
// The pages of LMDB's file (data version 1: all of 0.9 on 64-bit machines), as far as one must know
// them to tell whether LMDB may be let near. It believes what its pages say of sizes and places:
// reading a damaged one ends in a fault at worst, but copying or changing it writes over memory, or
// gives away pages that are in use. So a page is looked at before it is changed (lmdb_guard.h).
//
//     page 0, 1   meta: roots and sizes as of the last commit and the one before
//     branch      node: key -> page; the first one's key is empty, and less than all
//     leaf        node: key -> value, or where that is when it is large
//     overflow    a large value, over so many pages in a row; only the first has a head
//
// Nodes lie side by side from `upper` to the end of the page, in any order; `offsets` has where, in
// the order of their keys.
#ifndef NODE_STORE_TREE_LMDB_PAGE_H
#define NODE_STORE_TREE_LMDB_PAGE_H

#include "base/slice.h"

enum lmdb_page_kind {
    LMDB_BRANCH = 1,
    LMDB_LEAF = 2,
    LMDB_OVERFLOW = 4,
    LMDB_META = 8,
};

enum {
    LMDB_PAGE_HEAD = 16,
    LMDB_NODE_HEAD = 8,
    LMDB_NODE_LARGE = 1,
    LMDB_NODE_TABLE = 2,
    LMDB_NODE_MANY = 4
};

#define LMDB_NO_PAGE UINT64_MAX // root of an empty table

struct lmdb_page {
    uint64_t number;
    uint16_t pad;
    uint16_t kind;
    union {
        struct {
            uint16_t lower; // where the offsets end
            uint16_t upper; // where the nodes begin
        };
        uint32_t pages; // of an overflow page: how many in a row
    };
    uint16_t offsets[];
};

struct lmdb_node {
    uint16_t low, high; // a leaf's: size of the value; a branch's: page, with flags as its top
    uint16_t flags;
    uint16_t key_size;
    uint8_t key[]; // then the value, or the number of its first overflow page
};

struct lmdb_table {
    uint32_t page_size; // of the free list's table only
    uint16_t flags;
    uint16_t depth; // pages from the root to a leaf
    uint64_t branch_pages;
    uint64_t leaf_pages;
    uint64_t overflow_pages;
    uint64_t records;
    uint64_t root;
};

struct lmdb_meta {
    uint32_t magic;
    uint32_t version;
    uint64_t address;
    uint64_t map_size;
    struct lmdb_table free; // transaction -> the pages that it freed
    struct lmdb_table main; // name -> struct lmdb_table
    uint64_t last;          // page in use
    uint64_t transaction;
};

// One commit's state of a file.
struct lmdb_view {
    const uint8_t *bytes; // of the file, mapped
    uint64_t size;        // of the file
    uint32_t page_size;
    struct lmdb_meta meta; // the newer one
};

#define LMDB_NO_PLACE UINT64_MAX

// What is wrong, and where.
struct lmdb_flaw {
    uint64_t at; // byte in the file, or LMDB_NO_PLACE
    const char *what;
};

// Fills it, and returns ERR_DAMAGED.
int lmdb_damaged(struct lmdb_flaw *flaw, uint64_t at, const char *what);

// Reads the meta pages; the file is longer than nothing. 0, or ERR_DAMAGED with the flaw.
int lmdb_view_open(const uint8_t *bytes, uint64_t size, struct lmdb_view *out,
                   struct lmdb_flaw *flaw);

// A page of one kind that is whole: LMDB may copy and change it. NULL: it is not, with the flaw.
const struct lmdb_page *lmdb_page_open(const struct lmdb_view *view, uint64_t number,
                                       enum lmdb_page_kind kind, struct lmdb_flaw *flaw);

// The same for one whose number was read in `parent` (may be NULL): a wrong number is wrong there.
const struct lmdb_page *lmdb_page_open_child(const struct lmdb_view *view,
                                             const struct lmdb_page *parent, uint64_t number,
                                             enum lmdb_page_kind kind, struct lmdb_flaw *flaw);

uint32_t lmdb_page_nodes(const struct lmdb_page *page);
const struct lmdb_node *lmdb_page_node(const struct lmdb_page *page, uint32_t index);
// A leaf's node with this key; NULL: none. Seeks as LMDB does, so that both come to the same one
// even where keys are out of order.
const struct lmdb_node *lmdb_page_find(const struct lmdb_page *page, struct slice key);
struct slice lmdb_node_key(const struct lmdb_node *node);
uint64_t lmdb_node_page(const struct lmdb_node *node);       // of a branch
uint32_t lmdb_node_value_size(const struct lmdb_node *node); // of a leaf
// Its bytes in the page, without its entry in `offsets`.
uint64_t lmdb_node_size(const struct lmdb_node *node, enum lmdb_page_kind kind);

// Whether a value in the mapped file has pages of its own, which begin at multiples of their size.
static inline bool lmdb_value_is_large(const void *value, size_t page_bytes)
{
    return ((uintptr_t)value & (page_bytes - 1)) == LMDB_PAGE_HEAD;
}

// The value of a leaf's node, wherever it is. 0, or ERR_DAMAGED with the flaw.
int lmdb_node_value(const struct lmdb_view *view, const struct lmdb_node *node, struct slice *out,
                    struct lmdb_flaw *flaw);

// The page that a node of a validated page points to, or LMDB_NO_PAGE. For a large value, also sets
// *size to its bytes from the start of that page.
static inline uint64_t lmdb_node_child(const struct lmdb_page *page, const struct lmdb_node *node,
                                       uint64_t *size)
{
    uint64_t number = LMDB_NO_PAGE;

    if (page->kind == LMDB_BRANCH)
        return lmdb_node_page(node);
    if (node->flags & LMDB_NODE_LARGE) {
        memcpy(&number, node->key + node->key_size, sizeof number);
        *size = (uint64_t)LMDB_PAGE_HEAD + lmdb_node_value_size(node);
    }
    return number;
}

#endif
