// SPDX-License-Identifier: Apache-2.0
// Loads parts of a file into the page cache, many at once, while the loop's thread continues.
#ifndef NODE_STORE_TREE_LMDB_FETCH_H
#define NODE_STORE_TREE_LMDB_FETCH_H

#include "node/core/store.h"
#include "node/store/common/settings.h"

enum { FETCH_BYTES_MAX = 128 << 10 }; // of one read; the kernel may read no more for one call

struct fetcher;

// Keeps a descriptor of its own for the file, and the counts of reads in `status` up to date.
// Returns NULL if there is no descriptor to be had.
struct fetcher *fetcher_new(int fd, const struct engine_place *place, struct store_cache *status);

// Waits for the reads in flight. Accepts NULL.
void fetcher_free(struct fetcher *fetcher);

// Later reads go to this file.
void fetcher_switch(struct fetcher *fetcher, int fd);

// Adds a read, and gives the ticket to wait for (cache.h). Returns false if too much is in flight:
// the read was not added then, and there is room when the ticket has been reached.
bool fetcher_add(struct fetcher *fetcher, uint64_t offset, uint32_t size, uint64_t *out_ticket);

// Starts the reads that were added.
void fetcher_flush(struct fetcher *fetcher);

// The newest ticket that has been reached.
uint64_t fetcher_poll(struct fetcher *fetcher);

// Starts the reads that were added, waits for all reads, and returns the newest ticket.
uint64_t fetcher_wait(struct fetcher *fetcher);

#endif
