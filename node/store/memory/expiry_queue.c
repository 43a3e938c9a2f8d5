// SPDX-License-Identifier: Apache-2.0
// base/heap.h would need an allocation for each entry, and about four times the memory.
#include "node/store/memory/expiry_queue.h"

#include "base/check.h"

#include <stdlib.h>

static void resize(struct expiry_queue *queue, uint32_t capacity)
{
    queue->entries = memory_grow(queue->entries, capacity * sizeof *queue->entries);
    queue->capacity = capacity;
}

// Puts the entry into the gap at this index, or as far above it as the order requires.
static void sift_up(struct expiry_entry *entries, uint32_t at, struct expiry_entry entry)
{
    for (; at && entries[(at - 1) / 2].deadline_ms > entry.deadline_ms; at = (at - 1) / 2)
        entries[at] = entries[(at - 1) / 2];
    entries[at] = entry;
}

bool expiry_queue_push(struct expiry_queue *queue, struct expiry_entry entry,
                       struct expiry_budget *budget)
{
    if (queue->count == queue->capacity) {
        uint32_t more = queue->capacity / 4 + 2;

        if (budget->free_bytes < more * sizeof entry) {
            budget->overflows += 1;
            return false;
        }
        budget->free_bytes -= more * sizeof entry;
        resize(queue, queue->capacity + more);
    }
    sift_up(queue->entries, queue->count++, entry);
    return true;
}

struct expiry_entry expiry_queue_pop(struct expiry_queue *queue)
{
    struct expiry_entry *entries = queue->entries, first = entries[0];
    uint32_t count = --queue->count, at = 0;

    for (uint32_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child += child + 1 < count && entries[child + 1].deadline_ms < entries[child].deadline_ms;
        entries[at] = entries[child];
    }
    sift_up(entries, at, entries[count]);
    if (!count)
        expiry_queue_done(queue);
    else if (count < queue->capacity / 2)
        resize(queue, count + count / 4);
    return first;
}

void expiry_queue_done(struct expiry_queue *queue)
{
    free(queue->entries);
    *queue = (struct expiry_queue){0};
}
