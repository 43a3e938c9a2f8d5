// SPDX-License-Identifier: Apache-2.0
// Reads one named record of a store without opening the store. The log is read before the data
// file, because a running node drops a segment only after a checkpoint has saved its records.
#include "base/err.h"
#include "node/store/common/os.h"
#include "node/store/engine.h"
#include "node/store/tree/lmdb_commit.h"
#include "node/store/wal/record.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

// `position` is one more than that of the newest group so far that has the record; 0: none.
static void segment_search(struct slice bytes, uint64_t id, const char *name, uint64_t *position,
                           struct buffer *out)
{
    struct segment_header header;
    struct group_header group;
    struct log_record record;
    struct arena arena = {0};
    struct slice payload;

    if (segment_header_read(bytes, id, &header))
        return;
    for (size_t at = SEGMENT_HEADER_SIZE;
         !group_read(slice_of(bytes.data + at, bytes.size - at), &header, &group, &payload);
         at += group_size(payload.size)) {
        struct reader reader = reader_of(payload);

        while (reader_left(&reader) && !log_record_decode(&reader, &arena, &record)) {
            if (record.type != LOG_META || !slice_is(record.name, name) ||
                group.position + 1 < *position)
                continue;
            *position = group.position + 1;
            out->size = 0;
            buffer_add_slice(out, record.value);
        }
        arena_reset(&arena);
    }
    arena_done(&arena);
}

static int log_search(int directory, const char *name, struct buffer *out)
{
    int log = openat(directory, "log", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct buffer files = {0}, bytes = {0};
    int err = log < 0 ? os_err(errno) : os_list(log, &files);
    uint64_t position = 0;

    for (size_t at = 0; at < files.size; at += strlen((char *)files.data + at) + 1) {
        char *file = (char *)files.data + at, *suffix;
        uint64_t id = strtoull(file, &suffix, 16);

        bytes.size = 0;
        if (strcmp(suffix, ".seg") == 0 && !os_read_file(log, file, &bytes))
            segment_search(buffer_slice(&bytes), id, name, &position, out);
    }
    if (log >= 0)
        close(log);
    buffer_done(&files);
    buffer_done(&bytes);
    return err ? err : position ? 0 : ERR_NOT_FOUND;
}

static int tree_search(int directory, const char *name, struct buffer *out)
{
    int file = openat(directory, "tree/data.mdb", O_RDONLY | O_CLOEXEC);
    off_t size = file < 0 ? 0 : lseek(file, 0, SEEK_END);
    void *bytes = size > 0 ? mmap(NULL, (size_t)size, PROT_READ, MAP_SHARED, file, 0) : MAP_FAILED;
    struct slice record, value;
    char key[64];
    int err;

    if (file >= 0)
        close(file);
    if (bytes == MAP_FAILED)
        return size ? ERR_IO : ERR_NOT_FOUND;
    (void)snprintf(key, sizeof key, "m:%s", name);
    err = lmdb_commit_get(slice_of(bytes, (size_t)size), "meta", slice_of_text(key), &record);
    if (!err)
        err = record_open(TREE_META, slice_of_text(key), record, &value);
    if (!err)
        buffer_add_slice(out, value);
    munmap(bytes, (size_t)size);
    return err;
}

int engine_peek(const char *path, const char *name, struct buffer *out)
{
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct buffer unused = {0};
    int err;

    if (directory < 0)
        return os_err(errno);
    out = out ? out : &unused;
    out->size = 0;
    err = log_search(directory, name, out);
    if (err == ERR_NOT_FOUND)
        err = tree_search(directory, name, out);
    close(directory);
    buffer_done(&unused);
    return err;
}
