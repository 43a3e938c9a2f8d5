// SPDX-License-Identifier: Apache-2.0
// libuv knows control groups of version 2 from 1.45 on; Debian 12 has 1.44.
#include "node/io/config/machine_memory.h"

#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

// What follows `marker` in the first line that contains it; false: there is no such line, or file.
static bool line_read(const char *path, const char *marker, char out[PATH_MAX])
{
    FILE *file = fopen(path, "re");
    const char *found = NULL;

    while (file && !found && fgets(out, PATH_MAX, file))
        found = strstr(out, marker);
    if (file)
        (void)fclose(file);
    if (found) {
        found += strlen(marker);
        memmove(out, found, strlen(found) + 1);
        out[strcspn(out, "\n")] = 0;
    }
    return found;
}

// Both 0 and "max" are no limit.
static uint64_t lower(uint64_t bytes, uint64_t limit)
{
    return limit && limit < bytes ? limit : bytes;
}

// The file holds a limit, or a quota and its period. Version 1 has the period in another file, and
// writes -1 for no quota.
static uint64_t group_limit(const char *root, const char *group, const char *file,
                            const char *period_file)
{
    char path[2 * PATH_MAX], line[PATH_MAX], *rest;
    uint64_t least = UINT64_MAX, limit, period;

    for (int size = (int)strlen(group); size >= 0; size--) {
        if (group[size] && group[size] != '/')
            continue;
        (void)snprintf(path, sizeof path, "%s%.*s/%s", root, size, group, file);
        if (!line_read(path, "", line) || line[0] == '-')
            continue;
        limit = strtoull(line, &rest, 10);
        period = strtoull(rest, NULL, 10);
        (void)snprintf(path, sizeof path, "%s%.*s/%s", root, size, group, period_file);
        if (*period_file && line_read(path, "", line))
            period = strtoull(line, NULL, 10);
        least = lower(least, period ? (limit + period - 1) / period : limit);
    }
    return least;
}

uint64_t group_memory(const char *root, const char *group)
{
    return lower(group_limit(root, group, "memory.max", ""),
                 group_limit(root, group, "memory.high", ""));
}

uint64_t group_processors(const char *root, const char *group)
{
    return lower(group_limit(root, group, "cpu.max", ""),
                 group_limit(root, group, "cpu.cfs_quota_us", "cpu.cfs_period_us"));
}

uint32_t machine_processors(void)
{
    static const char *const version_1[] = {":cpu:", ":cpu,cpuacct:", ":cpuacct,cpu:"};
    cpu_set_t set;
    uint64_t count =
        (uint64_t)(sched_getaffinity(0, sizeof set, &set) ? sysconf(_SC_NPROCESSORS_ONLN)
                                                          : CPU_COUNT(&set));
    char group[PATH_MAX];

    if (line_read("/proc/self/cgroup", "0::", group))
        count = lower(count, group_processors("/sys/fs/cgroup", group));
    for (size_t i = 0; i < sizeof version_1 / sizeof *version_1; i++) {
        if (line_read("/proc/self/cgroup", version_1[i], group))
            count = lower(count, group_processors("/sys/fs/cgroup/cpu", group));
    }
    return (uint32_t)count;
}

uint64_t machine_memory(void)
{
    uint64_t bytes = lower(uv_get_total_memory(), uv_get_constrained_memory());
    char group[PATH_MAX];
    struct rlimit data;

    if (getrlimit(RLIMIT_DATA, &data) == 0 && data.rlim_cur != RLIM_INFINITY)
        bytes = lower(bytes, data.rlim_cur);
    if (line_read("/proc/self/cgroup", ":memory:", group))
        bytes =
            lower(bytes, group_limit("/sys/fs/cgroup/memory", group, "memory.limit_in_bytes", ""));
    if (line_read("/proc/self/cgroup", "0::", group))
        bytes = lower(bytes, group_memory("/sys/fs/cgroup", group));
    return bytes;
}
