// SPDX-License-Identifier: Apache-2.0
#include "node/store/feed/feed_files.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/store/common/os.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ID_SIZE = 16, PATH_SIZE = 48, ROOM_SPARE = 64 << 20 };

struct folder {
    struct feed_files files;
    int directory; // the data directory, which the caller keeps open
    bool no_sync;
    int reading; // the file that the loop read last; -1: none
    uint64_t reading_number;
};

static const char *path_of(const struct feed_file *file, char out[PATH_SIZE])
{
    snprintf(out, PATH_SIZE, "feed/%016" PRIx64 "-%016" PRIx64, file->number, file->upto);
    return out;
}

static bool name_read(const char *name, struct feed_file *out)
{
    return strlen(name) == 2 * ID_SIZE + 1 && name[ID_SIZE] == '-' &&
           !text_read_id(slice_of(name, ID_SIZE), &out->number) &&
           !text_read_id(slice_of(name + ID_SIZE + 1, ID_SIZE), &out->upto);
}

static void folder_list(struct feed_files *files, struct buffer *out)
{
    int fd =
        openat(((struct folder *)files)->directory, "feed", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct buffer names = {0};

    if (fd < 0)
        return;
    (void)os_list(fd, &names);
    for (size_t at = 0; at < names.size; at += strlen((char *)names.data + at) + 1) {
        const char *name = (char *)names.data + at;
        struct feed_file file;
        struct stat status;

        if (!name_read(name, &file) || fstatat(fd, name, &status, 0) != 0)
            continue;
        file.size = (uint64_t)status.st_size;
        buffer_add(out, &file, sizeof file);
    }
    buffer_done(&names);
    close(fd);
}

static int folder_read(struct feed_files *files, const struct feed_file *file, uint64_t offset,
                       size_t size, uint8_t *out)
{
    struct folder *folder = (struct folder *)files;
    char path[PATH_SIZE];

    if (folder->reading < 0 || folder->reading_number != file->number) {
        if (folder->reading >= 0)
            close(folder->reading);
        folder->reading = openat(folder->directory, path_of(file, path), O_RDONLY | O_CLOEXEC);
        folder->reading_number = file->number;
    }
    if (folder->reading < 0)
        return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? ERR_AGAIN : ERR_IO;
    return pread(folder->reading, out, size, (off_t)offset) == (ssize_t)size ? 0 : ERR_IO;
}

static int entries_sync(const struct folder *folder, const char *name)
{
    int fd = openat(folder->directory, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int err = fd < 0 || (!folder->no_sync && fsync(fd) != 0) ? os_err(errno) : 0;

    if (fd >= 0)
        close(fd);
    return err;
}

static int folder_write(struct feed_files *files, const struct feed_file *file,
                        const uint8_t *bytes)
{
    const struct folder *folder = (struct folder *)files;
    char path[PATH_SIZE];
    int fd, err = 0;

    if (os_free_bytes(folder->directory) < ROOM_SPARE + file->size)
        return ERR_DISK_FULL;
    if (mkdirat(folder->directory, "feed", 0700) == 0)
        err = entries_sync(folder, ".");
    if (err)
        return err;
    fd = openat(folder->directory, path_of(file, path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
                0600);
    if (fd < 0)
        return os_err(errno);
    err = os_write(fd, slice_of(bytes, file->size), 0);
    if (!err && !folder->no_sync && fdatasync(fd) != 0)
        err = os_err(errno);
    close(fd);
    return err ? err : entries_sync(folder, "feed");
}

static void folder_remove(struct feed_files *files, const struct feed_file *file)
{
    char path[PATH_SIZE];

    (void)unlinkat(((struct folder *)files)->directory, path_of(file, path), 0);
}

static void folder_close(struct feed_files *files)
{
    struct folder *folder = (struct folder *)files;

    if (folder->reading >= 0)
        close(folder->reading);
    free(folder);
}

struct feed_files *feed_files_open(int directory, bool no_sync)
{
    static const struct feed_files_calls calls = {folder_list, folder_read, folder_write,
                                                  folder_remove, folder_close};
    struct folder *folder = memory_new(sizeof *folder);

    *folder = (struct folder){{&calls}, directory, no_sync, -1, 0};
    return &folder->files;
}
