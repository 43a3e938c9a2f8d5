// SPDX-License-Identifier: Apache-2.0
#include "node/store/common/os.h"

#include "base/check.h"
#include "base/err.h"
#include "base/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

enum { ZEROS_SIZE = 1 << 20 };

int os_err(int number)
{
    switch (number) {
    case ENOSPC:
    case EDQUOT:
        return ERR_DISK_FULL;
    case EROFS:
    case EACCES:
    case EPERM:
        return ERR_READ_ONLY;
    case ENOENT:
        return ERR_NOT_FOUND;
    default:
        return ERR_IO;
    }
}

int os_list(int directory, struct buffer *out)
{
    int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);
    struct dirent *entry;
    int err;

    if (!stream) {
        err = os_err(errno);
        if (fd >= 0)
            close(fd);
        return err;
    }
    errno = 0;
    while ((entry = readdir(stream)))
        buffer_add(out, entry->d_name, strlen(entry->d_name) + 1);
    err = errno ? os_err(errno) : 0;
    closedir(stream);
    return err;
}

int os_read_file(int directory, const char *name, struct buffer *out)
{
    int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
    ssize_t got = 1;
    int err = 0;

    if (fd < 0)
        return os_err(errno);
    while (got > 0 && !err) {
        uint8_t *at = buffer_reserve(out, ZEROS_SIZE);

        got = read(fd, at, ZEROS_SIZE);
        if (got > 0)
            out->size += (size_t)got;
        else if (got < 0 && errno != EINTR)
            err = os_err(errno);
        else if (got < 0)
            got = 1;
    }
    close(fd);
    return err;
}

uint64_t os_free_bytes(int fd)
{
    struct statvfs disk;

    if (fstatvfs(fd, &disk) != 0 || disk.f_blocks == 0)
        return UINT64_MAX;
    return (uint64_t)disk.f_bavail * disk.f_frsize;
}

int os_write(int fd, struct slice bytes, uint64_t offset)
{
    while (bytes.size > 0) {
        ssize_t put = pwrite(fd, bytes.data, bytes.size, (off_t)offset);

        if (put < 0 && errno == EINTR)
            continue;
        if (put <= 0)
            return put < 0 ? os_err(errno) : ERR_IO;
        bytes = slice_of(bytes.data + put, bytes.size - (size_t)put);
        offset += (uint64_t)put;
    }
    return 0;
}

int os_write_zeros(int fd, uint64_t size)
{
    uint8_t *zeros = memory_new(ZEROS_SIZE);
    uint64_t at = 0;
    int err = 0;

    while (at < size && !err) {
        uint64_t piece = size - at < ZEROS_SIZE ? size - at : ZEROS_SIZE;

        err = os_write(fd, slice_of(zeros, (size_t)piece), at);
        at += piece;
    }
    free(zeros);
    return err;
}

int os_replace_file(int directory, const char *name, struct slice bytes, bool no_sync)
{
    const struct file_target target = {directory, name, ".new", 0600, no_sync};
    int error = file_replace_at(&target, bytes);

    return error ? os_err(error) : 0;
}

void os_write_in_place(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int flags = 0;

    if (fd < 0)
        return;
    if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 && !(flags & FS_NOCOW_FL)) {
        flags |= FS_NOCOW_FL;
        (void)ioctl(fd, FS_IOC_SETFLAGS, &flags); // most file systems refuse, and have no need
    }
    close(fd);
}

bool os_is_copied(int directory, const char *path)
{
    int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
    struct statfs system;
    int flags = 0;
    bool copied;

    if (fd < 0)
        return false;
    copied = fstatfs(fd, &system) == 0 && system.f_type == BTRFS_SUPER_MAGIC &&
             ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 && !(flags & FS_NOCOW_FL);
    close(fd);
    return copied;
}

void os_read_ahead(struct slice mapped)
{
    enum { MANY = 32 << 10, PIECE = 128 << 10 }; // the kernel may read no more for one call
    uintptr_t end = (uintptr_t)mapped.data + mapped.size;
    uintptr_t at;

    if (mapped.size < MANY)
        return;
    at = (uintptr_t)mapped.data & ~(uintptr_t)(sysconf(_SC_PAGESIZE) - 1);
    for (; at < end; at += PIECE)
        (void)madvise((void *)at, end - at < PIECE ? end - at : PIECE, MADV_WILLNEED);
}

uint64_t os_clock_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t os_pause(uint64_t since_us, uint32_t times)
{
    enum { PAUSE_US_MAX = 100000 };
    uint64_t pause_us = (os_clock_us() - since_us) * times;

    if (pause_us)
        (void)usleep(pause_us < PAUSE_US_MAX ? (useconds_t)pause_us : PAUSE_US_MAX);
    return os_clock_us();
}
