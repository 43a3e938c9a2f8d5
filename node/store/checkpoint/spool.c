// SPDX-License-Identifier: Apache-2.0
// The bytes are cut into pieces that fit a page, wherever objects begin and end: LMDB would want
// pages in a row for a larger one, and those that are free lie anywhere.
#include "node/store/checkpoint/spool.h"

#include "base/err.h"
#include "node/data/sorted/score.h"
#include "node/store/checkpoint/checkpointer.h"
#include "node/store/index/index.h"
#include "node/store/read/lookup.h"

#define PREFIX "spooled"

enum { PREFIX_SIZE = sizeof PREFIX - 1, PIECE_BYTES = 4000, REMOVE_STEP = 2000 };

// As long as a tree key, so that pieces are a range of those.
static struct slice piece_name(uint8_t side, uint64_t number, uint8_t out[TREE_KEY_SIZE])
{
    memcpy(out, PREFIX, PREFIX_SIZE);
    out[PREFIX_SIZE] = side;
    bytes_put_u64_big(out + PREFIX_SIZE + 1, number);
    return slice_of(out, TREE_KEY_SIZE);
}

bool spool_has_name(struct slice name)
{
    return name.size == TREE_KEY_SIZE && memcmp(name.data, PREFIX, PREFIX_SIZE) == 0;
}

// ---------------------------------------------------------------- writing

struct writing {
    struct compressor *compressor;
    struct memtable_order *objects; // that are left
    size_t count;
    struct buffer bytes; // of those before, as far as no piece has them
    struct spool *spool;
};

static void object_add(const struct memtable_entry *entry, struct buffer *out)
{
    size_t size = entry->record ? entry->size - TREE_RECORD_HEADER_SIZE : 0;

    buffer_add(out, entry->tree_key, TREE_KEY_SIZE);
    buffer_add_varint(out, size);
    if (size)
        buffer_add(out, entry->record + TREE_RECORD_HEADER_SIZE, size);
}

static int piece_write(struct tree *tree, struct slice bytes, struct spool *spool)
{
    uint8_t record[TREE_RECORD_HEADER_SIZE + PIECE_BYTES];
    uint8_t name[TREE_KEY_SIZE];

    record[TREE_RECORD_HEADER_SIZE - 1] = STORE_FORMAT;
    memcpy(record + TREE_RECORD_HEADER_SIZE, bytes.data, bytes.size);
    piece_name(spool->side, spool->bytes / PIECE_BYTES, name);
    spool->bytes += bytes.size;
    return record_put(tree, TREE_META, slice_of(name, sizeof name), record,
                      TREE_RECORD_HEADER_SIZE + bytes.size);
}

// Only the last piece of all may be short.
static int pieces_write(struct tree *tree, struct writing *writing)
{
    struct buffer *bytes = &writing->bytes;
    size_t at = 0;
    int err = 0;

    while (!err && bytes->size - at >= (writing->count ? PIECE_BYTES : 1)) {
        size_t size = bytes->size - at < PIECE_BYTES ? bytes->size - at : PIECE_BYTES;

        err = piece_write(tree, slice_of(bytes->data + at, size), writing->spool);
        at += size;
    }
    buffer_drop(bytes, at);
    return err;
}

static int step_write(struct tree *tree, struct writing *writing, uint64_t step_bytes)
{
    uint64_t until = writing->spool->bytes + step_bytes;
    int err = tree->calls->begin(tree);

    if (err)
        return err;
    while (!err && writing->count && writing->spool->bytes < until) {
        memtable_expect_next(writing->objects, writing->count);
        compressor_apply(writing->compressor, writing->objects);
        object_add(writing->objects->entry, &writing->bytes);
        writing->objects += 1;
        writing->count -= 1;
        if (writing->bytes.size >= PIECE_BYTES || !writing->count)
            err = pieces_write(tree, writing);
    }
    return tree_end(tree, err);
}

int spool_write(struct tree *tree, struct checkpoint_load *load, struct spread *spread)
{
    size_t count = load->object_count;
    struct writing writing = {.compressor = &load->compressor,
                              .objects = load->objects,
                              .count = count,
                              .spool = &load->spool};
    int err = 0;

    load->spool.bytes = 0;
    while (!err && writing.count) {
        uint32_t done = spread_spooled(count - writing.count, count);

        err = step_write(tree, &writing, spread_step(spread, tree, done));
    }
    buffer_done(&writing.bytes);
    return err;
}

int spools_remove(struct tree *tree)
{
    uint32_t removed = REMOVE_STEP;
    struct key_range all;
    int err = 0;

    piece_name(0, 0, all.first);
    piece_name(UINT8_MAX, UINT64_MAX, all.last);
    while (!err && removed == REMOVE_STEP) {
        err = tree->calls->begin(tree);
        if (!err)
            err = tree_end(tree,
                           tree->calls->remove_some(tree, TREE_META, &all, REMOVE_STEP, &removed));
    }
    return err;
}

// ---------------------------------------------------------------- loading

// Its name is noted once more: an index that is made anew finds only the others in the tree.
static int object_load(struct store *store, const uint8_t *tree_key, struct slice body)
{
    struct object object = {0};
    struct memtable_entry *entry;
    struct key key;

    arena_reset(&store->arena);
    store->scratch.size = 0;
    if (object_record_is_compressed(body)) {
        if (dictionaries_decode(store->dictionaries, body, &store->arena, &key, &object))
            damage_note(store, tree_key); // its dictionary is lost
    } else if (body.size && object_record_read(body, &store->arena, &key, &object)) {
        return ERR_DAMAGED;
    }
    if (body.size) {
        record_begin(&store->scratch);
        buffer_add_slice(&store->scratch, body);
    }
    entry = memtable_set(store->active, tree_key, replica_of(store, tree_key)->erasures,
                         buffer_slice(&store->scratch), 0);
    entry->beneath = entry->is_spooled = true;
    entry->has_rest = object.rest.count > 0;
    if (entry->has_rest)
        memtable_rest_push(store->active, entry);
    if (object.count)
        index_note(store, &key, entry);
    if (object.count && record_is_scored(key.bucket, key.key))
        index_note_scores(store, &key, &(struct object){0}, &object, &store->arena);
    return 0;
}

// Takes the objects that are whole from the front of the bytes.
static int objects_load(struct store *store, struct buffer *bytes)
{
    struct reader reader = reader_of(buffer_slice(bytes));
    size_t taken = 0;
    int err = 0;

    while (!err) {
        struct slice tree_key = reader_slice(&reader, TREE_KEY_SIZE);
        struct slice body = reader_slice(&reader, reader_varint(&reader));

        if (reader.failed)
            break;
        err = object_load(store, tree_key.data, body);
        taken = bytes->size - reader_left(&reader);
    }
    buffer_drop(bytes, taken);
    return err;
}

int spool_load_piece(struct store *store, uint64_t *at, struct buffer *rest)
{
    const struct spool *spool = &store->spool;
    uint64_t size = spool->bytes - *at < PIECE_BYTES ? spool->bytes - *at : PIECE_BYTES;
    uint8_t name[TREE_KEY_SIZE];
    struct slice piece;
    int err = record_get(store->tree, TREE_META, piece_name(spool->side, *at / PIECE_BYTES, name),
                         &piece);

    if (!store->shards || err == ERR_NOT_FOUND || (!err && piece.size != size))
        return ERR_DAMAGED;
    if (err)
        return err;
    *at += size;
    buffer_add_slice(rest, piece);
    err = objects_load(store, rest);
    return !err && *at == spool->bytes && rest->size ? ERR_DAMAGED : err;
}
