// SPDX-License-Identifier: Apache-2.0
#include "client/shell/events.h"

#include "base/check.h"
#include "base/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { LOOK_MS = 20 };

static struct events *signalled; // a process has one

static void on_signal(int signal)
{
    struct events *events = signalled;
    const char *last_words = events->last_words;
    bool only_wakes = signal == SIGCHLD || signal == SIGCONT;
    int saved = errno;

    if (last_words && !only_wakes) {
        (void)!write(STDERR_FILENO, last_words, signal == SIGINT ? strlen(last_words) : 0);
        signal_exit(signal);
    }
    if (signal == SIGINT)
        events->interrupted = true;
    else if (signal == SIGCONT)
        events->continued = true;
    else if (!only_wakes)
        events->ending = signal;
    (void)uv_async_send(&events->wakeup);
    errno = saved;
}

static void on_timer(uv_timer_t *timer)
{
    (void)timer;
}

// libuv makes what it watches non-blocking, for all who have it open: the shell and the words, too.
static void input_watch(struct events *events)
{
    int flags = fcntl(STDIN_FILENO, F_GETFL);

    events->input_always = uv_poll_init(&events->loop, &events->input, STDIN_FILENO) != 0;
    events->input.data = events;
    (void)fcntl(STDIN_FILENO, F_SETFL, flags);
}

void events_init(struct events *events)
{
    static const int wanted[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGCHLD, SIGCONT};
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

    *events = (struct events){0};
    check(uv_loop_init(&events->loop) == 0);
    check(uv_timer_init(&events->loop, &events->timer) == 0);
    check(uv_async_init(&events->loop, &events->wakeup, NULL) == 0);
    signalled = events;
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        check(sigaction(wanted[i], &action, NULL) == 0);
    input_watch(events);
}

bool events_until(struct events *events, bool (*is_so)(void *data), void *data, uint64_t ms)
{
    uint64_t end_ms = uv_hrtime() / 1000000 + ms;
    bool so;

    while (!(so = is_so(data)) && !events->ending && uv_hrtime() / 1000000 < end_ms) {
        // The timer repeats because libuv runs an overdue timer before it polls, and would then
        // block with no timer left.
        check(uv_timer_start(&events->timer, on_timer, LOOK_MS, LOOK_MS) == 0);
        (void)uv_run(&events->loop, UV_RUN_ONCE);
    }
    (void)uv_timer_stop(&events->timer);
    return so;
}

static void on_input(uv_poll_t *input, int status, int what)
{
    (void)status; // reading tells
    (void)what;
    ((struct events *)input->data)->readable = true;
}

bool events_input(struct events *events)
{
    events->readable = events->input_always;
    if (!events->input_always)
        check(uv_poll_start(&events->input, UV_READABLE, on_input) == 0);
    while (!events->readable && !events->interrupted && !events->ending && !events->continued)
        (void)uv_run(&events->loop, UV_RUN_ONCE);
    if (!events->input_always)
        (void)uv_poll_stop(&events->input);
    return events->readable;
}
