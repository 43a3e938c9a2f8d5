// SPDX-License-Identifier: Apache-2.0
#include "base/arena.h"

#include "base/check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { ARENA_CHUNK_SMALL = 1008, ARENA_CHUNK_MIN = 16 << 10, ARENA_KEEP_MAX = 256 << 10 };

struct arena_chunk {
    struct arena_chunk *older;
    size_t size; // bytes in data
    _Alignas(ARENA_ALIGN) uint8_t data[];
};

static void chunk_begin(struct arena *arena, struct arena_chunk *chunk)
{
    arena->chunk = chunk;
    arena->next = chunk ? chunk->data : NULL;
    arena->left = chunk ? chunk->size : 0;
}

void arena_grow(struct arena *arena, size_t size)
{
    size_t rounded = arena_rounded(size);
    size_t first = arena->starts_small ? ARENA_CHUNK_SMALL : ARENA_CHUNK_MIN;
    size_t want = arena->chunk ? arena->chunk->size * 2 : first;
    struct arena_chunk *chunk;

    check(rounded >= size);
    if (arena->chunk && rounded <= arena->left)
        return;
    if (want > ARENA_KEEP_MAX)
        want = ARENA_KEEP_MAX;
    if (want < rounded)
        want = rounded;
    chunk = memory_grow(NULL, sizeof *chunk + want);
    chunk->older = arena->chunk;
    chunk->size = want;
    chunk_begin(arena, chunk);
}

void *arena_new(struct arena *arena, size_t size)
{
    return memset(arena_alloc(arena, size), 0, size);
}

struct slice arena_copy(struct arena *arena, struct slice from)
{
    void *copy = arena_alloc(arena, from.size);

    if (from.size)
        memcpy(copy, from.data, from.size);
    return slice_of(copy, from.size);
}

const char *arena_text(struct arena *arena, const char *format, ...)
{
    va_list args;
    va_list again;
    char *text;
    int size;

    va_start(args, format);
    va_copy(again, args);
    size = vsnprintf(NULL, 0, format, args);
    va_end(args);
    check(size >= 0);
    text = arena_alloc(arena, (size_t)size + 1);
    vsnprintf(text, (size_t)size + 1, format, again);
    va_end(again);
    return text;
}

static void chunks_free(struct arena_chunk *chunk)
{
    while (chunk) {
        struct arena_chunk *older = chunk->older;

        free(chunk);
        chunk = older;
    }
}

void arena_reset(struct arena *arena)
{
    struct arena_chunk *newest = arena->chunk;

    arena->total = 0;
    if (!newest)
        return;
    chunks_free(newest->older);
    newest->older = NULL;
    if (newest->size > ARENA_KEEP_MAX) {
        free(newest);
        newest = NULL;
    }
    chunk_begin(arena, newest);
}

void arena_done(struct arena *arena)
{
    chunks_free(arena->chunk);
    *arena = (struct arena){0};
}
