// SPDX-License-Identifier: Apache-2.0
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

int file_write_all(int file, struct slice bytes)
{
    while (bytes.size) {
        ssize_t size = write(file, bytes.data, bytes.size);

        if (size < 0 && errno == EINTR)
            continue;
        if (size <= 0)
            return size < 0 ? errno : EIO;
        bytes = slice_of(bytes.data + size, bytes.size - (size_t)size);
    }
    return 0;
}

static int parent_sync(int directory, const char *path)
{
    char copy[PATH_MAX];
    int parent, error;

    if (snprintf(copy, sizeof copy, "%s", path) >= (int)sizeof copy)
        return ENAMETOOLONG;
    parent = openat(directory, dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (parent < 0)
        return errno;
    error =
        fsync(parent) && errno != EINVAL ? errno : 0; // EINVAL: the file system has no such sync
    (void)close(parent);
    return error;
}

int file_sync_parent(const char *path)
{
    return parent_sync(AT_FDCWD, path);
}

static int commit(int file, const char *temporary, const struct file_target *target)
{
    if ((!target->no_sync && fsync(file)) ||
        renameat(target->directory, temporary, target->directory, target->path))
        return errno;
    return target->no_sync ? 0 : parent_sync(target->directory, target->path);
}

int file_commit(int file, const char *temporary, const char *path)
{
    return commit(file, temporary, &(struct file_target){.directory = AT_FDCWD, .path = path});
}

int file_replace_at(const struct file_target *target, struct slice bytes)
{
    char temporary[PATH_MAX];
    int file, error;

    if (snprintf(temporary, sizeof temporary, "%s%s", target->path, target->suffix) >= PATH_MAX)
        return ENAMETOOLONG;
    // A leftover file is not reused, because it could be a link or have wider permissions.
    (void)unlinkat(target->directory, temporary, 0);
    file =
        openat(target->directory, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, target->mode);
    if (file < 0)
        return errno;
    error = file_write_all(file, bytes);
    if (!error)
        error = commit(file, temporary, target);
    (void)close(file);
    if (error)
        (void)unlinkat(target->directory, temporary, 0);
    return error;
}

int file_replace(const char *path, struct slice bytes, mode_t mode)
{
    return file_replace_at(&(struct file_target){AT_FDCWD, path, ".tmp", mode, false}, bytes);
}
