// SPDX-License-Identifier: Apache-2.0
// Stores the sizes and filters of the blocks (sums.h), so that misses are cheap after a restart.
//
// A filter proves absence, so a stale one would hide a key. Three rules prevent that:
//
// - The transaction that writes a chunk also replaces or removes the chunk's filters.
// - Filters belong to a *generation*, which each commit confirms. A release that ignores filters
//   does not confirm it, so the next start begins a new one.
// - A record has a digest of its generation and of the blocks' bounds and checksums.
//
// Filters that are missing or fail a check are learned again when their blocks are verified.
#ifndef NODE_STORE_READ_FILTERS_H
#define NODE_STORE_READ_FILTERS_H

#include "node/store/read/piece.h"

// Must accompany each chained piece_write. With generation 0, it only removes records.
int filters_write(const struct sum_piece *piece, struct tree *tree, uint64_t generation);

// For a piece that has just been read.
void filters_read(struct sum_piece *piece, struct tree *tree, uint64_t generation);

// Whether enough filters have been learned to justify a write of the chunk.
static inline bool filters_are_unsaved(const struct sum_chunk *chunk)
{
    enum { SHARE = 32 };

    return chunk->learned > chunk->count / SHARE;
}

#endif
