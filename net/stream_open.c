// SPDX-License-Identifier: Apache-2.0
// Accepts and dials connections, and sets their socket options.
#include "base/check.h"
#include "net/stream_private.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

enum { KEEP_ALIVE_PROBES = 3 };
enum { IDLE_SECONDS = 60, IDLE_PROBES = 6 };

static int begin(struct stream *stream, int err)
{
    if (err == 0 && stream->hub->count_max && stream->hub->count > stream->hub->count_max)
        err = UV_EMFILE;
    if (err) {
        stream_close(stream, err);
        return err;
    }
    uv_tcp_nodelay(&stream->handle, 1);
    stream->undecided = stream->takes_tls && stream->hub->tls;
    stream_notice_backlog(stream);
    stream_read_on(stream);
    return 0;
}

int stream_accept(struct stream *stream, uv_stream_t *listener)
{
    return begin(stream, uv_accept(listener, (uv_stream_t *)&stream->handle));
}

int stream_adopt(struct stream *stream, int descriptor)
{
    return begin(stream, uv_tcp_open(&stream->handle, descriptor));
}

static void on_connect(uv_connect_t *request, int status)
{
    struct stream *stream = request->handle->data;

    stream->connecting = false;
    stream->hub->dirty = true;
    if (stream->closing)
        return;
    if (status) {
        stream_close(stream, status);
        return;
    }
    stream->output_since_ms = 0;
    uv_tcp_nodelay(&stream->handle, 1);
    stream_touch(stream);
    stream_read_on(stream);
    if (stream->tls)
        stream->input_since_ms = stream->hub->now_ms; // it is to answer our hello
    else if (stream->calls->connected)
        stream->calls->connected(stream);
}

void stream_connect(struct stream *stream, const struct sockaddr *address)
{
    int err;

    check(!stream->connecting && !stream->reading);
    stream->connecting = stream->dials = true;
    stream->output_since_ms = stream->hub->now_ms;
    err = uv_tcp_connect(&stream->connect, &stream->handle, address, on_connect);
    if (err)
        stream_close(stream, err);
}

void stream_keep_alive(struct stream *stream, uint64_t timeout_ms)
{
    unsigned user = (unsigned)timeout_ms;
    unsigned seconds = (unsigned)(timeout_ms / 1000);
    int probes = KEEP_ALIVE_PROBES;
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&stream->handle, &fd))
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user, sizeof user);
    uv_tcp_keepalive(&stream->handle, 1, seconds ? seconds : 1);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

void stream_keep_alive_idle(struct stream *stream)
{
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&stream->handle, &fd))
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){IDLE_SECONDS}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){IDLE_SECONDS / IDLE_PROBES}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){IDLE_PROBES}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
}

enum stream_remote stream_remote(const struct stream *stream)
{
    struct pollfd state = {.events = POLLRDHUP};

    if (stream->closing || uv_fileno((const uv_handle_t *)&stream->handle, &state.fd))
        return REMOTE_GONE;
    if (poll(&state, 1, 0) <= 0)
        return REMOTE_OPEN;
    return state.revents & (POLLERR | POLLHUP) ? REMOTE_GONE : REMOTE_ENDED;
}

// Both cases send the same FIN, but only a closed socket answers data with a reset. One urgent byte
// serves as that data, because the receiver's kernel leaves it out of the stream. A second one
// would put the first back in.
void stream_probe(struct stream *stream)
{
    enum stream_remote remote = stream_remote(stream);
    uv_os_fd_t fd;

    if (remote == REMOTE_GONE || uv_fileno((uv_handle_t *)&stream->handle, &fd))
        stream_close(stream, UV_ECONNRESET);
    else if (remote == REMOTE_ENDED && !stream->is_probed && !stream_unsent(stream))
        stream->is_probed = send(fd, "\n", 1, MSG_OOB | MSG_NOSIGNAL) == 1;
}

struct sockaddr_storage stream_peer(const struct stream *stream)
{
    struct sockaddr_storage address = {0};
    int size = sizeof address;

    (void)uv_tcp_getpeername(&stream->handle, (struct sockaddr *)&address, &size);
    return address;
}
