// SPDX-License-Identifier: Apache-2.0
#include "client/shell/events.h"

#include "base/check.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

enum { LOOK_MS = 20 };

static void on_signal(uv_signal_t *handle, int signal)
{
    struct events *events = handle->data;

    if (signal == SIGINT)
        events->interrupted = true;
    else if (signal != SIGCHLD) // that one only wakes
        events->ending = signal;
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
    static const int wanted[EVENTS_SIGNALS] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGCHLD};

    *events = (struct events){0};
    check(uv_loop_init(&events->loop) == 0);
    check(uv_timer_init(&events->loop, &events->timer) == 0);
    for (int i = 0; i < EVENTS_SIGNALS; i++) {
        check(uv_signal_init(&events->loop, &events->signals[i]) == 0);
        events->signals[i].data = events;
        check(uv_signal_start(&events->signals[i], on_signal, wanted[i]) == 0);
    }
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
    while (!events->readable && !events->interrupted && !events->ending)
        (void)uv_run(&events->loop, UV_RUN_ONCE);
    if (!events->input_always)
        (void)uv_poll_stop(&events->input);
    return events->readable;
}
