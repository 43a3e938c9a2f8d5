// SPDX-License-Identifier: Apache-2.0
// An arena: memory that is handed out piece by piece and taken back all at once. The results of one
// step of the node live in the step's arena, so that the steady path allocates nothing.
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include "base/slice.h"

enum { ARENA_ALIGN = 16 };

struct arena_chunk;

struct arena {
    struct arena_chunk *chunk; // the one being filled; older ones are linked behind it
    uint8_t *next;             // what has not been handed out of `chunk`
    size_t left;               // bytes of that
    size_t total;              // bytes handed out since the last reset
    bool starts_small;         // its first chunk has about 1 KiB instead of 16 KiB
};

// A zeroed arena is ready to use; no _init is needed.
void arena_done(struct arena *arena);

// Makes room for `size` bytes where there may be too little; arena_alloc calls it.
void arena_grow(struct arena *arena, size_t size);

static inline size_t arena_rounded(size_t size)
{
    return (size + ARENA_ALIGN - 1) & ~(size_t)(ARENA_ALIGN - 1);
}

// Aligned to 16 bytes, not zeroed, valid until the next reset. Never NULL.
static inline void *arena_alloc(struct arena *arena, size_t size)
{
    if (size >= arena->left)
        arena_grow(arena, size);
    size = arena_rounded(size);
    arena->next += size;
    arena->left -= size;
    arena->total += size;
    return arena->next - size;
}

// The same, zeroed.
void *arena_new(struct arena *arena, size_t size);

// A copy of the slice.
struct slice arena_copy(struct arena *arena, struct slice from);

// A printf-formatted, terminated text.
const char *arena_text(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// Takes everything back; keeps one chunk (of at most 256 KiB) for the next use.
void arena_reset(struct arena *arena);

#endif
