// SPDX-License-Identifier: Apache-2.0
#include "node/store/read/dictionaries.h"

#include "base/check.h"
#include "base/err.h"

#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

void dictionaries_add(struct dictionaries *set, int slot, struct dictionary *dictionary)
{
    check(dictionary->id && !set->slots[slot].id);
    dictionary->digested = ZSTD_createDDict(dictionary->bytes.data, dictionary->bytes.size);
    check(dictionary->digested);
    set->slots[slot] = *dictionary;
    set->used |= 1U << slot;
    *dictionary = (struct dictionary){0};
}

void dictionaries_drop(struct dictionaries *set, uint32_t slots)
{
    for (int slot = 0; slot < DICTIONARY_SLOTS; slot++) {
        if (!(slots >> slot & 1))
            continue;
        (void)ZSTD_freeDDict(set->slots[slot].digested);
        buffer_done(&set->slots[slot].bytes);
        set->slots[slot] = (struct dictionary){0};
    }
    set->used &= ~slots;
    set->lost &= ~slots;
}

void dictionaries_free(struct dictionaries *set)
{
    dictionaries_drop(set, set->used);
    (void)ZSTD_freeDCtx(set->context);
    free(set);
}

int dictionaries_find(const struct dictionaries *set, uint32_t id)
{
    for (int slot = 0; id && slot < DICTIONARY_SLOTS; slot++) {
        if (set->slots[slot].id == id)
            return slot;
    }
    return -1;
}

// ---------------------------------------------------------------- the copies on disk

struct slice dictionary_name(int slot, int copy, char out[DICTIONARY_NAME_SIZE])
{
    snprintf(out, DICTIONARY_NAME_SIZE, "dictionary:%c%x", 'a' + copy, (unsigned)slot);
    return slice_of_text(out);
}

int dictionary_write(const struct dictionary *dictionary, int slot, struct tree *tree)
{
    char name[DICTIONARY_NAME_SIZE];
    struct buffer record = {0};
    int err = tree->calls->begin(tree);

    if (err)
        return err;
    record_begin(&record);
    buffer_add_u64(&record, dictionary->created_ms);
    buffer_add_slice(&record, buffer_slice(&dictionary->bytes));
    for (int copy = 0; copy < DICTIONARY_COPIES && !err; copy++)
        err = record_put(tree, TREE_META, dictionary_name(slot, copy, name), record.data,
                         record.size);
    buffer_done(&record);
    return tree_end(tree, err);
}

static int dictionary_parse(struct slice body, struct dictionary *out)
{
    uint32_t id = body.size < 8 ? 0 : ZSTD_getDictID_fromDict(body.data + 8, body.size - 8);

    if (!id)
        return ERR_DAMAGED;
    *out = (struct dictionary){.id = id, .created_ms = bytes_u64(body.data)};
    buffer_add(&out->bytes, body.data + 8, body.size - 8);
    return 0;
}

static int dictionary_read(struct tree *tree, int slot, int copy, struct dictionary *out)
{
    char name[DICTIONARY_NAME_SIZE];
    struct slice body;
    int err = record_get(tree, TREE_META, dictionary_name(slot, copy, name), &body);

    return err ? err : dictionary_parse(body, out);
}

// Replaces an ever longer end of a copy with that of the other copy, until the checksum matches.
static int dictionary_splice(struct tree *tree, int slot, int copy, struct dictionary *out)
{
    char names[DICTIONARY_COPIES][DICTIONARY_NAME_SIZE];
    struct slice name = dictionary_name(slot, copy, names[0]), own, other, body;
    struct buffer record = {0};
    int err = ERR_DAMAGED;

    if (tree->calls->get(tree, TREE_META, name, &own) ||
        tree->calls->get(tree, TREE_META, dictionary_name(slot, !copy, names[1]), &other) ||
        own.size != other.size)
        return err;
    buffer_add_slice(&record, own);
    for (size_t at = own.size; err && at-- > 0;) {
        record.data[at] = other.data[at];
        if (own.data[at] != other.data[at] &&
            record_open(TREE_META, name, buffer_slice(&record), &body) == 0)
            err = dictionary_parse(body, out);
    }
    buffer_done(&record);
    return err;
}

int dictionaries_load(struct dictionaries *set, struct tree *tree)
{
    for (int slot = 0; slot < DICTIONARY_SLOTS; slot++) {
        for (int copy = 0; copy < DICTIONARY_COPIES && !set->slots[slot].id; copy++) {
            struct dictionary found;
            int err = dictionary_read(tree, slot, copy, &found);

            if (err == ERR_DAMAGED)
                err = dictionary_splice(tree, slot, copy, &found);
            if (err == ERR_IO)
                return err;
            if (!err)
                dictionaries_add(set, slot, &found);
            else if (err != ERR_NOT_FOUND)
                set->used |= 1U << slot;
        }
        if (!set->slots[slot].id)
            set->lost |= set->used & 1U << slot;
    }
    return 0;
}

uint32_t dictionaries_verify(const struct dictionaries *set, struct tree *tree)
{
    uint32_t corrupt = 0;

    for (int slot = 0; slot < DICTIONARY_SLOTS; slot++) {
        for (int copy = 0; copy < DICTIONARY_COPIES && set->slots[slot].id; copy++) {
            struct dictionary found = {0};

            if (dictionary_read(tree, slot, copy, &found) || found.id != set->slots[slot].id)
                corrupt |= 1U << slot;
            buffer_done(&found.bytes);
        }
    }
    return corrupt;
}

// ---------------------------------------------------------------- records

uint32_t dictionary_needed(struct slice body)
{
    struct key key;
    struct slice frame = object_record_names(body, &key);

    return object_record_is_compressed(body) ? ZSTD_getDictID_fromFrame(frame.data, frame.size) : 0;
}

int dictionaries_decode(struct dictionaries *set, struct slice body, struct arena *arena,
                        struct key *key, struct object *out)
{
    struct slice frame = object_record_names(body, key);
    unsigned long long size = ZSTD_getFrameContentSize(frame.data, frame.size);
    int slot = dictionaries_find(set, ZSTD_getDictID_fromFrame(frame.data, frame.size));
    struct reader reader;
    uint8_t *plain;

    if (size > COMPRESSED_OBJECT_MAX || !key_is_named(key))
        return ERR_DAMAGED;
    if (!set->context)
        set->context = ZSTD_createDCtx();
    check(set->context);
    plain = arena_alloc(arena, (size_t)size);
    if (ZSTD_decompress_usingDDict(set->context, plain, (size_t)size, frame.data, frame.size,
                                   slot < 0 ? NULL : set->slots[slot].digested) != size)
        return ERR_DAMAGED;
    reader = reader_of(slice_of(plain, (size_t)size));
    return object_decode(&reader, arena, out) == 0 && reader_finished(&reader) ? 0 : ERR_DAMAGED;
}
