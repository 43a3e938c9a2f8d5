// SPDX-License-Identifier: Apache-2.0
// A listening TCP socket. When connections cannot be accepted (no descriptors left) it closes,
// waits a little and opens again on the same address, rather than hearing so for ever.
#ifndef NODE_IO_LOOP_LISTENER_H
#define NODE_IO_LOOP_LISTENER_H

#include "base/backoff.h"
#include "net/stream.h"
#include "node/io/config/address.h"
#include "node/io/config/log_text.h"

#include <uv.h>

struct listener {
    uv_tcp_t tcp;
    uv_timer_t retry;
    uv_loop_t *uv;
    const char *what;                // "clients"
    struct sockaddr_storage address; // as bound
    char text[ADDRESS_TEXT];         // the same
    // A connection waits: it must be accepted from `tcp` before this returns.
    void (*accept)(struct listener *listener);
    void *data;
    struct rng rng;
    struct backoff backoff;
    struct log_limit limit;
    bool is_shared; // with other processes, by SO_REUSEPORT; set before listener_open
    bool is_held;   // bound, but not listening; may be set before listener_open
    bool is_open;   // the handle is in use
    bool stopped;
};

// Binds and listens; `what`, `accept` and `data` are set by the caller before. ERR_CONNECT: `why`
// gets a sentence.
int listener_open(struct listener *listener, uv_loop_t *uv, const struct sockaddr *address,
                  struct buffer *why);

// While a shared listener is held, new connections go to the other processes. ERR_CONNECT: it
// cannot listen now, which it has logged.
int listener_hold(struct listener *listener, bool is_held);

// Who is at the other end, for the log.
const char *peer_text(const struct stream *stream, char out[ADDRESS_TEXT]);

// Takes no further connections. The memory must stay until the loop has run out.
void listener_stop(struct listener *listener);

#endif
