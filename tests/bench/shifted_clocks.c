// SPDX-License-Identifier: Apache-2.0
// A library for LD_PRELOAD that shifts the clocks of one process, to imitate a suspend. The file
// that SHIFTED_CLOCKS names holds three int64_t: the seconds to add to the monotonic, boot and wall
// clocks.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { MONOTONIC, BOOT, WALL, CLOCKS };

static const volatile int64_t *shifts;

__attribute__((constructor)) static void shifts_map(void)
{
    const char *path = getenv("SHIFTED_CLOCKS");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    shifts = mmap(NULL, CLOCKS * sizeof *shifts, PROT_READ, MAP_SHARED, fd, 0);
    if (shifts == MAP_FAILED)
        abort();
    close(fd);
}

static int64_t shift_of(clockid_t id)
{
    if (!shifts)
        return 0;
    if (id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE)
        return shifts[MONOTONIC];
    return id == CLOCK_BOOTTIME ? shifts[BOOT] : id == CLOCK_REALTIME ? shifts[WALL] : 0;
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    int64_t shift;

    do { // the process may be stopped between the two readings
        shift = shift_of(id);
        if (syscall(SYS_clock_gettime, id, out))
            return -1;
    } while (shift != shift_of(id));
    out->tv_sec += shift;
    return 0;
}
