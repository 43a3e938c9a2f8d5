// SPDX-License-Identifier: Apache-2.0
// For LD_PRELOAD: delays the syncs of a process while the file that SLOW_DISK names exists. That
// file holds the milliseconds for each sync, and may continue with a space and a part of the paths
// to which the delay applies. A sync ends early when the file is removed.
// While the file that SYNC_COUNT names exists, each sync appends a byte to it.
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

enum { STEP_MS = 20, TEXT_SIZE = 4096 };

// 0 if this file is not delayed.
static long delay_ms(int file)
{
    const char *name = getenv("SLOW_DISK");
    int control = name ? open(name, O_RDONLY | O_CLOEXEC) : -1;
    char text[TEXT_SIZE] = "", path[TEXT_SIZE] = "", link[32];
    char *part;
    long ms;

    if (control < 0)
        return 0;
    if (read(control, text, sizeof text - 1) < 0)
        text[0] = 0;
    close(control);
    text[strcspn(text, "\n")] = 0;
    ms = strtol(text, &part, 10);
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (*part && (readlink(link, path, sizeof path - 1) < 0 || !strstr(path, part + 1)))
        return 0;
    return ms;
}

static void count_sync(void)
{
    const char *name = getenv("SYNC_COUNT");
    int counter = name ? open(name, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;

    if (counter >= 0 && (write(counter, ".", 1) != 1 || close(counter)))
        abort();
}

static void delay(int file)
{
    count_sync();
    for (long waited_ms = 0, left_ms; (left_ms = delay_ms(file) - waited_ms) > 0;
         waited_ms += STEP_MS)
        usleep((useconds_t)(left_ms < STEP_MS ? left_ms : STEP_MS) * 1000);
}

static int sync_late(const char *name, int file)
{
    int (*next)(int);

    *(void **)&next = dlsym(RTLD_NEXT, name);
    delay(file);
    return next(file);
}

int fsync(int file)
{
    return sync_late("fsync", file);
}

int fdatasync(int file)
{
    return sync_late("fdatasync", file);
}

ssize_t pwritev2(int file, const struct iovec *parts, int count, off_t offset, int flags)
{
    ssize_t (*next)(int, const struct iovec *, int, off_t, int);

    *(void **)&next = dlsym(RTLD_NEXT, "pwritev2");
    if (flags & RWF_DSYNC)
        delay(file);
    return next(file, parts, count, offset, flags);
}
