// SPDX-License-Identifier: Apache-2.0
// A dictionary is a plain sample of the values, with entropy tables. zstd's search for the best
// fragments takes ten times as long, and saves only 3% more on JSON documents.
#include "node/store/checkpoint/compressor.h"

#include "base/check.h"
#include "base/err.h"

#include <zdict.h>
#include <zstd.h>

enum {
    LEVEL = 1,
    OBJECT_BYTES_MIN = 256, // a smaller one takes longer to decompress than to serve
    GAIN_SHARE = 8,         // compression, and a new dictionary, must save an eighth
    SAMPLES_MAX = 1024,
    SAMPLE_BYTES_MAX = 2048,
};

void compressor_done(struct compressor *compressor)
{
    (void)ZSTD_freeCCtx(compressor->context);
    (void)ZSTD_freeCDict(compressor->digested);
    buffer_done(&compressor->fresh.bytes);
    buffer_done(&compressor->frame);
    arena_done(&compressor->entries);
}

// Among 64 random bytes, about 57 are distinct; in base64 about 41, and in text about 30. The first
// quarter is skipped, because even random values tend to have a regular header.
static bool looks_random(struct slice bytes)
{
    enum { PROBES = 64, DISTINCT_MIN = 49 };
    size_t stride = bytes.size * 3 / 4 / PROBES;
    bool seen[256] = {0};
    int distinct = 0;

    for (size_t i = 0; i < PROBES; i++) {
        uint8_t byte = bytes.data[bytes.size - 1 - i * stride];

        distinct += !seen[byte];
        seen[byte] = true;
    }
    return distinct >= DISTINCT_MIN;
}

bool compressor_may_pay(const struct store_settings *settings, struct slice body)
{
    size_t bytes_min = settings->compresses_all ? 0 : OBJECT_BYTES_MIN;
    struct slice object;
    struct key key;

    if (body.size <= bytes_min || object_record_is_compressed(body))
        return false;
    object = object_record_names(body, &key);
    return key_is_named(&key) && object.size > bytes_min && object.size <= COMPRESSED_OBJECT_MAX &&
           !looks_random(object);
}

// The encoded object at the end of an entry's record. Empty if it is not worth compressing.
static struct slice compressible_part(const struct compressor *compressor,
                                      const struct memtable_entry *entry)
{
    struct slice body;
    struct key key;

    if (!entry->record)
        return (struct slice){0};
    body = slice_of(entry->record + TREE_RECORD_HEADER_SIZE, entry->size - TREE_RECORD_HEADER_SIZE);
    return compressor_may_pay(compressor->settings, body) ? object_record_names(body, &key)
                                                          : (struct slice){0};
}

static void dictionary_select(struct compressor *compressor, const struct dictionary *dictionary)
{
    (void)ZSTD_freeCDict(compressor->digested);
    compressor->digested = NULL;
    compressor->dictionary = dictionary;
}

// The frame is valid until the next call.
static struct slice frame_compress(struct compressor *compressor, struct slice plain)
{
    const struct dictionary *dictionary = compressor->dictionary;
    size_t size = ZSTD_compressBound(plain.size);
    uint8_t *frame = buffer_reserve(&compressor->frame, size);

    if (!compressor->context)
        compressor->context = ZSTD_createCCtx();
    if (dictionary && !compressor->digested)
        compressor->digested =
            ZSTD_createCDict(dictionary->bytes.data, dictionary->bytes.size, LEVEL);
    check(compressor->context);
    if (dictionary)
        size = ZSTD_compress_usingCDict(compressor->context, frame, size, plain.data, plain.size,
                                        compressor->digested);
    else
        size = ZSTD_compressCCtx(compressor->context, frame, size, plain.data, plain.size, LEVEL);
    check(!ZSTD_isError(size));
    return slice_of(frame, size);
}

static bool saves_enough(const struct compressor *compressor, size_t before, size_t after)
{
    return after < before - before / GAIN_SHARE || compressor->settings->compresses_all;
}

static struct memtable_entry *entry_compress(struct compressor *compressor,
                                             struct memtable_entry *entry)
{
    struct slice object = compressible_part(compressor, entry);
    struct slice frame = object.size ? frame_compress(compressor, object) : object;
    struct memtable_entry *copy;
    size_t size = entry->size - object.size + COMPRESSED_MARK_SIZE + frame.size;

    if (!object.size || !saves_enough(compressor, object.size, COMPRESSED_MARK_SIZE + frame.size))
        return entry;
    copy = arena_alloc(&compressor->entries, sizeof *copy + size);
    *copy = *entry;
    copy->record = (uint8_t *)(copy + 1);
    copy->size = (uint32_t)size;
    object_record_put_compressed(slice_of(entry->record, entry->size - object.size), frame,
                                 copy->record);
    return copy;
}

void compressor_apply(struct compressor *compressor, struct memtable_order *object)
{
    if (!compressor->settings || (compressor->last && object <= compressor->last))
        return;
    compressor->last = object;
    compressor->bytes_in += object->entry->size;
    object->entry = entry_compress(compressor, object->entry);
    compressor->bytes_out += object->entry->size;
}

// ---------------------------------------------------------------- new dictionaries

struct training {
    struct buffer content; // of the dictionary
    struct buffer samples; // of other records: for the entropy tables, and to judge the result
    size_t sizes[SAMPLES_MAX];
    unsigned count;
};

// Neighbouring records can be of one set or partition, so a large prime scatters the samples.
static void training_gather(const struct compressor *compressor,
                            const struct memtable_order *objects, size_t count,
                            struct training *out)
{
    for (uint64_t i = 0; i < count && i < SAMPLES_MAX; i++) {
        struct slice sample = compressible_part(compressor, objects[i * 2654435761U % count].entry);

        if (!sample.size)
            continue;
        if (sample.size > SAMPLE_BYTES_MAX)
            sample.size = SAMPLE_BYTES_MAX;
        if (out->content.size < compressor->settings->dictionary_bytes) {
            buffer_add_slice(&out->content, sample);
        } else {
            buffer_add_slice(&out->samples, sample);
            out->sizes[out->count++] = sample.size;
        }
    }
}

static size_t training_cost(struct compressor *compressor, const struct training *training)
{
    struct reader reader = reader_of(buffer_slice(&training->samples));
    size_t total = 0;

    for (unsigned i = 0; i < training->count; i++)
        total += frame_compress(compressor, reader_slice(&reader, training->sizes[i])).size;
    return total;
}

// Builds and selects the fresh dictionary. False if it is not clearly better than the present one.
static bool training_pays(struct compressor *compressor, const struct training *training)
{
    ZDICT_params_t params = {.compressionLevel = LEVEL, .dictID = compressor->fresh.id};
    size_t size = compressor->settings->dictionary_bytes;
    size_t before;

    if (training->samples.size < 2 * size)
        return false;
    compressor->has_trained = true;
    size = ZDICT_finalizeDictionary(buffer_reserve(&compressor->fresh.bytes, size), size,
                                    training->content.data, size, training->samples.data,
                                    training->sizes, training->count, params);
    if (ZDICT_isError(size))
        return false;
    compressor->fresh.bytes.size = size;
    before = training_cost(compressor, training);
    dictionary_select(compressor, &compressor->fresh);
    return saves_enough(compressor, before, training_cost(compressor, training));
}

static int dictionary_train(struct compressor *compressor, struct tree *tree,
                            const struct memtable_order *objects, size_t count)
{
    const struct dictionary *present = compressor->dictionary;
    struct training training = {0};
    bool pays;
    int err;

    training_gather(compressor, objects, count, &training);
    pays = training_pays(compressor, &training);
    err = pays ? dictionary_write(&compressor->fresh, compressor->new_slot, tree) : 0;
    if (!pays || err) {
        dictionary_select(compressor, present);
        compressor->fresh.bytes.size = 0;
    }
    buffer_done(&training.content);
    buffer_done(&training.samples);
    return err;
}

int compressor_prepare(struct compressor *compressor, struct tree *tree,
                       const struct memtable_order *objects, size_t count)
{
    int err = 0;

    for (int slot = 0; slot < DICTIONARY_SLOTS && !err; slot++) {
        if (compressor->repairs >> slot & 1)
            err = dictionary_write(&compressor->dictionaries->slots[slot], slot, tree);
    }
    if (!err && compressor->new_slot >= 0 && !compressor->fresh.bytes.size && !compressor->last)
        err = dictionary_train(compressor, tree, objects, count);
    return err == ERR_DISK_FULL ? 0 : err;
}
