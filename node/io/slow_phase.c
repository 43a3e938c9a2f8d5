// SPDX-License-Identifier: Apache-2.0
// Progress is measured as the disk traffic of the process, which covers every part of the work. A
// hung disk has none, so it does not extend the service manager's timeout.
//
// The kernel counts a page as written when it becomes dirty, so a long sync shows no traffic. Each
// extension therefore also allows one second for each MiB that the phase has written.
#include "node/io/slow_phase.h"

#include "base/check.h"
#include "node/io/config/log_text.h"
#include "node/io/notify.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

enum { REPORT_S = 5, EXTENSION_S = 60, BLOCKS_PER_MIB = 2048, STACK_BYTES = 256 << 10 };

struct slow_phase {
    const char *what;
    pthread_t thread;
    bool has_thread;
    sem_t ended;
    struct rusage first;
};

static bool end_await(struct slow_phase *phase)
{
    struct timespec until;
    int failed;

    clock_gettime(CLOCK_REALTIME, &until); // sem_clockwait would need glibc 2.30
    until.tv_sec += REPORT_S;
    do
        failed = sem_timedwait(&phase->ended, &until);
    while (failed && errno == EINTR);
    return !failed || errno != ETIMEDOUT;
}

static void *phase_report(void *data)
{
    struct slow_phase *phase = data;
    struct rusage last = phase->first, now;
    char text[128], state[192];
    int seconds = 0;

    while (!end_await(phase) && getrusage(RUSAGE_SELF, &now) == 0) {
        bool has_moved = now.ru_inblock != last.ru_inblock || now.ru_oublock != last.ru_oublock;
        long written_mib = (now.ru_oublock - phase->first.ru_oublock) / BLOCKS_PER_MIB;

        seconds += REPORT_S;
        (void)snprintf(text, sizeof text, "still %s after %d s: %ld MiB read, %ld MiB written",
                       phase->what, seconds,
                       (now.ru_inblock - phase->first.ru_inblock) / BLOCKS_PER_MIB, written_mib);
        (void)snprintf(state, sizeof state, "STATUS=%s\nEXTEND_TIMEOUT_USEC=%ld000000", text,
                       EXTENSION_S + written_mib);
        log_info("%s", text);
        if (has_moved)
            notify_send(state);
        (void)getrusage(RUSAGE_SELF, &last); // writing the log is no progress
    }
    if (seconds)
        notify_send("STATUS=");
    return NULL;
}

struct slow_phase *slow_phase_begin(const char *what)
{
    struct slow_phase *phase = memory_new(sizeof *phase);
    pthread_attr_t attributes;

    phase->what = what;
    (void)getrusage(RUSAGE_SELF, &phase->first);
    sem_init(&phase->ended, 0, 0);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    phase->has_thread = pthread_create(&phase->thread, &attributes, phase_report, phase) == 0;
    pthread_attr_destroy(&attributes);
    return phase;
}

void slow_phase_end(struct slow_phase *phase)
{
    sem_post(&phase->ended);
    if (phase->has_thread)
        pthread_join(phase->thread, NULL);
    sem_destroy(&phase->ended);
    free(phase);
}
