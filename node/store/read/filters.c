// SPDX-License-Identifier: Apache-2.0
#include "node/store/read/filters.h"

#include "base/rng.h"
#include "node/store/wal/record.h"

#define PREFIX "filters:"

enum {
    PREFIX_SIZE = sizeof PREFIX - 1,
    NAME_SIZE = PREFIX_SIZE + TREE_KEY_SIZE,
    BLOCK_SIZE = 1 + 2 * KEY_FILTER_WORDS
};

static struct slice name_of(const uint8_t *first, uint8_t out[NAME_SIZE])
{
    memcpy(out, PREFIX, PREFIX_SIZE);
    memcpy(out + PREFIX_SIZE, first, TREE_KEY_SIZE);
    return slice_of(out, NAME_SIZE);
}

static uint64_t digest_of(const struct sum_chunk *chunk, uint64_t generation)
{
    uint64_t digest = rng_mix(generation);

    for (const struct sum_block *at = chunk->blocks; at < chunk->blocks + chunk->count; at++) {
        digest = rng_mix(digest ^ bytes_u64(at->first));
        digest = rng_mix(digest ^ bytes_u64(at->first + 8));
        digest = rng_mix(digest ^ at->sums[chunk->next ? SUM_NEXT : SUM_NOW]);
    }
    return digest;
}

static int chunk_write(const struct sum_chunk *chunk, struct tree *tree, uint64_t generation)
{
    struct buffer record = {0};
    uint8_t name[NAME_SIZE];
    int err;

    if (!generation)
        return tree->calls->remove(tree, TREE_META, name_of(chunk->first, name));
    record_begin(&record);
    buffer_add_u64(&record, digest_of(chunk, generation));
    for (const struct sum_block *at = chunk->blocks; at < chunk->blocks + chunk->count; at++) {
        uint8_t bytes[BLOCK_SIZE] = {at->sizes[chunk->next ? SUM_NEXT : SUM_NOW]};

        for (size_t i = 0; i < KEY_FILTER_WORDS; i++)
            bytes_put_u16(bytes + 1 + 2 * i, at->filter.words[i]);
        buffer_add(&record, bytes, sizeof bytes);
    }
    err = record_put(tree, TREE_META, name_of(chunk->first, name), record.data, record.size);
    buffer_done(&record);
    return err;
}

int filters_write(const struct sum_piece *piece, struct tree *tree, uint64_t generation)
{
    uint8_t name[NAME_SIZE];
    int err = 0;

    for (size_t at = 0; at < piece->obsolete.size && !err; at += TREE_KEY_SIZE)
        err = tree->calls->remove(tree, TREE_META, name_of(piece->obsolete.data + at, name));
    for (const struct sum_chunk *chunk = piece->chunks; chunk < piece_end(piece) && !err; chunk++) {
        if (chunk->changed || chunk->next)
            err = chunk_write(chunk, tree, generation);
    }
    return err;
}

static void chunk_read(struct sum_chunk *chunk, struct slice body, uint64_t generation)
{
    struct reader reader = reader_of(body);

    if (reader_u64(&reader) != digest_of(chunk, generation) ||
        reader_left(&reader) != (size_t)chunk->count * BLOCK_SIZE)
        return;
    for (struct sum_block *at = chunk->blocks; at < chunk->blocks + chunk->count; at++) {
        at->sizes[SUM_NOW] = reader_u8(&reader);
        for (size_t i = 0; i < KEY_FILTER_WORDS; i++)
            at->filter.words[i] = reader_u16(&reader);
    }
}

void filters_read(struct sum_piece *piece, struct tree *tree, uint64_t generation)
{
    uint8_t name[NAME_SIZE];
    struct slice body;

    for (struct sum_chunk *chunk = piece->chunks; chunk < piece_end(piece); chunk++) {
        if (record_get(tree, TREE_META, name_of(chunk->first, name), &body) == 0)
            chunk_read(chunk, body, generation);
    }
}
