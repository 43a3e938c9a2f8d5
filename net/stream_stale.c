// SPDX-License-Identifier: Apache-2.0
// Marks the input that waited while the whole process was paused. Its senders may have given up.
// Input that waits because its connection is throttled is not marked, however long it waits.
#include "net/stream_private.h"

#include "net/uptime.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>

enum { TICK_MS = 10 }; // the resolution of the kernel's times, at worst

static size_t socket_unread(const struct stream *stream)
{
    uv_os_fd_t fd;
    int size;

    if (uv_fileno((const uv_handle_t *)&stream->handle, &fd) || ioctl(fd, FIONREAD, &size))
        return 0;
    return (size_t)size;
}

bool hub_notice_pause(struct hub *hub)
{
    uint64_t before_ms = hub->running_ms;
    struct stream *stream;

    if (!hub->pause_ms)
        return false;
    hub->running_ms = uptime_us() / 1000;
    if (!before_ms || hub->running_ms - before_ms < hub->pause_ms)
        return false;
    hub->woke_ms = hub->running_ms;
    hub->paused_ms = hub->running_ms - before_ms;
    TAILQ_FOREACH(stream, &hub->all, entry) {
        stream->stale_input = stream->input.size;
        stream->stale_unread = socket_unread(stream);
    }
    return true;
}

// The connection may have waited in the listener's backlog.
void stream_notice_backlog(struct stream *stream)
{
    struct hub *hub = stream->hub;
    struct tcp_info info;
    socklen_t size = sizeof info;
    uv_os_fd_t fd;

    (void)hub_notice_pause(hub);
    if (!hub->woke_ms || hub->running_ms - hub->woke_ms >= hub->pause_ms ||
        uv_fileno((uv_handle_t *)&stream->handle, &fd) ||
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size))
        return;
    if (info.tcpi_last_data_recv > hub->running_ms - hub->woke_ms + TICK_MS)
        stream->stale_unread = socket_unread(stream);
}
