// SPDX-License-Identifier: Apache-2.0
// libuv knows control groups of version 2 from 1.45 on; Debian 12 has 1.44.
#include "node/io/config/machine_memory.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

// What follows `start` in the first line that begins so; false: there is no such line, or file.
static bool line_read(const char *path, const char *start, char out[PATH_MAX])
{
    FILE *file = fopen(path, "re");
    size_t size = strlen(start);
    bool found = false;

    while (file && !found && fgets(out, PATH_MAX, file))
        found = strncmp(out, start, size) == 0;
    if (file)
        (void)fclose(file);
    if (found) {
        out[strcspn(out, "\n")] = 0;
        memmove(out, out + size, strlen(out) - size + 1);
    }
    return found;
}

// Both 0 and "max" are no limit.
static uint64_t lower(uint64_t bytes, uint64_t limit)
{
    return limit && limit < bytes ? limit : bytes;
}

// The file holds a limit, or a quota and its period.
static uint64_t group_limit(const char *root, const char *group, const char *file)
{
    char path[2 * PATH_MAX], line[PATH_MAX], *rest;
    uint64_t least = UINT64_MAX, limit, period;

    for (int size = (int)strlen(group); size >= 0; size--) {
        if (group[size] && group[size] != '/')
            continue;
        (void)snprintf(path, sizeof path, "%s%.*s/%s", root, size, group, file);
        if (!line_read(path, "", line))
            continue;
        limit = strtoull(line, &rest, 10);
        period = strtoull(rest, NULL, 10);
        least = lower(least, period ? (limit + period - 1) / period : limit);
    }
    return least;
}

uint64_t group_memory(const char *root, const char *group)
{
    return group_limit(root, group, "memory.max");
}

uint64_t group_processors(const char *root, const char *group)
{
    return group_limit(root, group, "cpu.max");
}

uint32_t machine_processors(void)
{
    uint64_t count = uv_available_parallelism();
    char group[PATH_MAX];

    if (line_read("/proc/self/cgroup", "0::", group))
        count = lower(count, group_processors("/sys/fs/cgroup", group));
    return (uint32_t)count;
}

uint64_t machine_memory(void)
{
    uint64_t bytes = lower(uv_get_total_memory(), uv_get_constrained_memory());
    char group[PATH_MAX];

    if (line_read("/proc/self/cgroup", "0::", group))
        bytes = lower(bytes, group_memory("/sys/fs/cgroup", group));
    return bytes;
}
