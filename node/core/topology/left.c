// SPDX-License-Identifier: Apache-2.0
// A topology does not say how a former member went. A member that removed itself had handed over
// all its writes, so a feed that it served can continue elsewhere; one that was declared dead had
// not. Each node therefore remembers the last few departures of the first kind that it witnessed.
#include "node/core/topology/left.h"

#include "node/core/topology/api.h"

enum { LEFT_MAX = 64, LEFT_SIZE = 16 }; // u64 member, u64 disk

static const char left_meta[] = "left";

void left_note(struct node *node, const struct topology *next)
{
    const struct topology *last = node->topology;
    struct buffer list = {0};
    uint64_t position;

    // Only a plan declares a member dead.
    if (!node->settings.feeds || !last || next->epoch != last->epoch + 1 ||
        next->plan != last->plan)
        return;
    for (uint32_t i = 0; i < last->member_count; i++) {
        const struct member *member = &last->members[i];

        if (member->role != ROLE_LEAVING || topology_member(next, member->id) >= 0)
            continue;
        list.size = 0;
        (void)store_meta_get(node->store, left_meta, &list);
        if (list.size >= (size_t)LEFT_MAX * LEFT_SIZE)
            buffer_drop(&list, LEFT_SIZE);
        buffer_add_u64(&list, member->id);
        buffer_add_u64(&list, member->disk);
        (void)store_meta_put(node->store, left_meta, buffer_slice(&list), &position);
    }
    buffer_done(&list);
}

bool member_has_left(const struct node *node, uint64_t id, uint64_t disk)
{
    struct buffer list = {0};
    bool found = false;

    (void)store_meta_get(node->store, left_meta, &list);
    for (size_t at = 0; at + LEFT_SIZE <= list.size; at += LEFT_SIZE)
        found |= bytes_u64(list.data + at) == id && bytes_u64(list.data + at + 8) == disk;
    buffer_done(&list);
    return found;
}
