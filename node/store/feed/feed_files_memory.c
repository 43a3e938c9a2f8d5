// SPDX-License-Identifier: Apache-2.0
#include "node/store/feed/feed_files.h"

#include "base/check.h"
#include "base/err.h"

#include <stdlib.h>

struct held {
    struct feed_file file;
    uint8_t *bytes;
};

struct shelf {
    struct feed_files files;
    struct held *held;
    size_t count;
};

static struct held *held_find(struct feed_files *files, const struct feed_file *file)
{
    struct shelf *shelf = (struct shelf *)files;

    for (size_t i = 0; i < shelf->count; i++) {
        if (shelf->held[i].file.number == file->number)
            return &shelf->held[i];
    }
    return NULL;
}

static void shelf_list(struct feed_files *files, struct buffer *out)
{
    const struct shelf *shelf = (struct shelf *)files;

    for (size_t i = 0; i < shelf->count; i++)
        buffer_add(out, &shelf->held[i].file, sizeof shelf->held[i].file);
}

static int shelf_read(struct feed_files *files, const struct feed_file *file, uint64_t offset,
                      size_t size, uint8_t *out)
{
    const struct held *held = held_find(files, file);

    if (!held || offset + size > held->file.size)
        return ERR_IO;
    memcpy(out, held->bytes + offset, size);
    return 0;
}

static void shelf_remove(struct feed_files *files, const struct feed_file *file)
{
    struct shelf *shelf = (struct shelf *)files;
    struct held *held = held_find(files, file);

    if (!held)
        return;
    free(held->bytes);
    *held = shelf->held[--shelf->count];
}

static int shelf_write(struct feed_files *files, const struct feed_file *file, const uint8_t *bytes)
{
    struct shelf *shelf = (struct shelf *)files;
    struct held held = {*file, memory_new(file->size)};

    shelf_remove(files, file);
    memcpy(held.bytes, bytes, file->size);
    shelf->held = memory_grow(shelf->held, (shelf->count + 1) * sizeof held);
    shelf->held[shelf->count++] = held;
    return 0;
}

static void shelf_close(struct feed_files *files)
{
    struct shelf *shelf = (struct shelf *)files;

    for (size_t i = 0; i < shelf->count; i++)
        free(shelf->held[i].bytes);
    free(shelf->held);
    free(shelf);
}

struct feed_files *feed_files_memory(const struct feed_files *from)
{
    static const struct feed_files_calls calls = {shelf_list, shelf_read, shelf_write, shelf_remove,
                                                  shelf_close};
    const struct shelf *original = (const struct shelf *)from;
    struct shelf *shelf = memory_new(sizeof *shelf);

    shelf->files.calls = &calls;
    for (size_t i = 0; original && i < original->count; i++)
        (void)shelf_write(&shelf->files, &original->held[i].file, original->held[i].bytes);
    return &shelf->files;
}

bool feed_files_memory_flip(struct feed_files *files, uint64_t draw)
{
    const struct shelf *shelf = (struct shelf *)files;
    const struct held *held = shelf->count ? &shelf->held[draw % shelf->count] : NULL;

    if (held)
        held->bytes[(draw >> 32) % held->file.size] ^= 0x21;
    return held;
}
