// SPDX-License-Identifier: Apache-2.0
// A priority queue of keys by deadline. An entry is never updated, so it can be stale.
#ifndef NODE_STORE_MEMORY_EXPIRY_QUEUE_H
#define NODE_STORE_MEMORY_EXPIRY_QUEUE_H

#include "node/data/key.h"

struct expiry_entry {
    uint64_t deadline_ms;
    uint8_t tree_key[TREE_KEY_SIZE];
};

// A zeroed queue is empty and ready.
struct expiry_queue {
    struct expiry_entry *entries; // a binary min-heap
    uint32_t count, capacity;
};

// What all queues of a store share.
struct expiry_budget {
    uint64_t free_bytes; // a growing queue lowers it, and the sweep adds what has been freed
    uint64_t overflows;  // entries that did not fit, since the start
};

// Returns false if the budget has no room for the entry.
bool expiry_queue_push(struct expiry_queue *queue, struct expiry_entry entry,
                       struct expiry_budget *budget);

// Removes the earliest entry, which must exist.
struct expiry_entry expiry_queue_pop(struct expiry_queue *queue);

// Frees the queue and leaves it zeroed.
void expiry_queue_done(struct expiry_queue *queue);

// The earliest deadline; 0 if the queue is empty.
static inline uint64_t expiry_queue_first_ms(const struct expiry_queue *queue)
{
    return queue->count ? queue->entries->deadline_ms : 0;
}

#endif
