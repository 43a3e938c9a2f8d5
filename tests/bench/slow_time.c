// SPDX-License-Identifier: Apache-2.0
// For LD_PRELOAD: slows the clocks and event loop timers of a process by the factor SLOWDOWN.
// SLOW_TIME names a file of eight zero bytes, which several processes can share. Their time slows
// down together once its first byte is set to 1.
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_S = 1000000000, REQUESTED = 1 };

static _Atomic int64_t *since_ns; // 0, REQUESTED, or the monotonic time of the change
static int factor;
static int (*real_gettime)(clockid_t, struct timespec *);

static void setup(void)
{
    const char *path = getenv("SLOW_TIME"), *slowdown = getenv("SLOWDOWN");
    int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;

    factor = slowdown ? (int)strtol(slowdown, NULL, 10) : 0;
    since_ns = mmap(NULL, sizeof *since_ns, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (since_ns == MAP_FAILED || factor < 1 || close(file))
        abort();
    *(void **)&real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

static int64_t real_ns(clockid_t clock)
{
    struct timespec now = {0};

    real_gettime(clock, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
    static _Atomic int64_t wall_offset_ns;
    int64_t now_ns;

    if (!real_gettime)
        setup();
    if (!*since_ns)
        return real_gettime(clock, out);
    now_ns = real_ns(CLOCK_MONOTONIC);
    if (!wall_offset_ns)
        wall_offset_ns = real_ns(CLOCK_REALTIME) - now_ns;
    atomic_compare_exchange_strong(since_ns, &(int64_t){REQUESTED}, now_ns);
    if (clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID)
        now_ns = real_ns(clock) / factor;
    else
        now_ns = *since_ns + (now_ns - *since_ns) / factor;
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
        now_ns += wall_offset_ns;
    *out = (struct timespec){now_ns / NS_PER_S, now_ns % NS_PER_S};
    return 0;
}

int epoll_wait(int poll, struct epoll_event *events, int count, int timeout_ms)
{
    if (since_ns && *since_ns && timeout_ms > 0)
        timeout_ms *= factor;
    return epoll_pwait(poll, events, count, timeout_ms, NULL);
}
