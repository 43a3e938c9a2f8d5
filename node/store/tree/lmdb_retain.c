// SPDX-License-Identifier: Apache-2.0
#include "node/store/tree/lmdb_retain.h"

#include "node/store/tree/lmdb_guard.h"

#include <unistd.h>

void lmdb_retain_note(struct buffer *names, struct slice name)
{
    buffer_add_varint(names, name.size);
    buffer_add_slice(names, name);
}

// Linux activates a page at its second read, unless the two reads are consecutive.
static void page_retain(const struct lmdb_env *env, uint64_t offset)
{
    for (int i = 0; i < 3; i++)
        (void)!pread(lmdb_env_fd(env), &(char){0}, 1, i == 1 ? 0 : (off_t)offset);
}

void lmdb_retain(const struct lmdb_env *env, const struct lmdb_commit *commit, struct slice names)
{
    struct lmdb_guard guard = {.commit = *commit};
    struct lmdb_route *route = &guard.routes[TREE_META];
    uint64_t page_size = commit->view.page_size, leaf = 0;

    if (lmdb_commit_table(commit, lmdb_env_names[TREE_META], &route->table, &guard.flaw))
        return;
    for (struct reader reader = reader_of(names); reader_left(&reader) && route->table.depth;) {
        struct slice name = reader_slice(&reader, reader_varint(&reader));
        const struct lmdb_page *page;
        const struct lmdb_node *node;

        if (lmdb_guard_put(&guard, TREE_META, name))
            return;
        if (leaf != route->path.pages[route->table.depth - 1]) {
            leaf = route->path.pages[route->table.depth - 1];
            page_retain(env, leaf * page_size);
        }
        page = (const void *)(commit->view.bytes + leaf * page_size);
        node = lmdb_page_find(page, name);
        if (node && node->flags & LMDB_NODE_LARGE) // only its first page is read to free it
            page_retain(env, lmdb_node_child(page, node, &(uint64_t){0}) * page_size);
    }
}
