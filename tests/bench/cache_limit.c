// SPDX-License-Identifier: Apache-2.0
// A library for LD_PRELOAD that keeps at most CACHE_LIMIT_MIB of a node's data file in the page
// cache. It stands in for a memory cgroup and needs no privileges. A thread evicts one part of the
// file after the other, so hot pages are evicted too, which the kernel's LRU would avoid.
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PART = 2 << 20, MAPS_MAX = 8, PAUSE_US = 100000 };

// Held while the mappings are used, so that their addresses cannot become other memory.
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

struct file {
    char path[4096];
    char *maps[MAPS_MAX];
    size_t map_count;
    size_t size; // that every mapping covers
};

int munmap(void *addr, size_t len)
{
    long result;

    pthread_mutex_lock(&mutex);
    result = syscall(SYS_munmap, addr, len);
    pthread_mutex_unlock(&mutex);
    return (int)result;
}

static void file_find(struct file *file)
{
    static const char name[] = "/tree/data.mdb\n";
    FILE *maps = fopen("/proc/self/maps", "re");
    char line[sizeof file->path];

    file->map_count = 0;
    file->size = (size_t)-1;
    while (maps && file->map_count < MAPS_MAX && fgets(line, sizeof line, maps)) {
        void *begin, *end;

        if (!strstr(line, name) || sscanf(line, "%p-%p", &begin, &end) != 2)
            continue;
        line[strlen(line) - 1] = 0;
        snprintf(file->path, sizeof file->path, "%s", strchr(line, '/'));
        file->maps[file->map_count++] = begin;
        if ((size_t)((char *)end - (char *)begin) < file->size)
            file->size = (size_t)((char *)end - (char *)begin);
    }
    if (maps)
        fclose(maps);
}

static size_t part_size(const struct file *file, size_t at)
{
    return file->size - at < PART ? file->size - at : PART;
}

static size_t part_resident(const struct file *file, size_t at)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), bytes = 0;
    unsigned char pages[PART / 4096] = {0};

    (void)mincore(file->maps[0] + at, part_size(file, at), pages);
    for (size_t i = 0; i < PART / page; i++)
        bytes += (pages[i] & 1) * page;
    return bytes;
}

// The kernel evicts no page that is mapped, so each part is unmapped first.
static void file_trim(struct file *file, int fd, size_t limit)
{
    static size_t hand;
    size_t resident = 0;

    for (size_t at = 0; at < file->size; at += PART)
        resident += part_resident(file, at);
    for (size_t parts = 0; parts <= file->size / PART && resident > limit; parts++) {
        size_t bytes;

        hand = hand + PART < file->size ? hand + PART : 0;
        bytes = part_resident(file, hand);
        resident -= bytes < resident ? bytes : resident;
        for (size_t i = 0; i < file->map_count; i++)
            (void)madvise(file->maps[i] + hand, part_size(file, hand), MADV_DONTNEED);
        (void)posix_fadvise(fd, (off_t)hand, PART, POSIX_FADV_DONTNEED);
    }
}

// Pages that arrive between two passes would exceed the limit, so each pass leaves a quarter free.
static void *limit_keep(void *setting)
{
    size_t limit = (strtoul(setting, NULL, 10) << 20) / 4 * 3;
    static struct file file;

    for (;; usleep(PAUSE_US)) {
        struct stat status;
        int fd;

        pthread_mutex_lock(&mutex);
        file_find(&file);
        fd = file.map_count ? open(file.path, O_RDONLY | O_CLOEXEC) : -1;
        if (fd >= 0 && fstat(fd, &status) == 0) {
            file.size = (size_t)status.st_size < file.size ? (size_t)status.st_size : file.size;
            file_trim(&file, fd, limit);
        }
        if (fd >= 0)
            close(fd);
        pthread_mutex_unlock(&mutex);
    }
    return NULL;
}

__attribute__((constructor)) static void limit_start(void)
{
    char *setting = getenv("CACHE_LIMIT_MIB");
    sigset_t all, before;
    pthread_t thread;

    sigfillset(&all); // signals are for the node's own threads
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (setting && pthread_create(&thread, NULL, limit_keep, setting) != 0)
        abort();
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
