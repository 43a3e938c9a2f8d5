// SPDX-License-Identifier: Apache-2.0
// The boundary between the client's state machine and its driver. The machine reads no clock and
// does no I/O. libuv drives it in applications (loop.c, dial.c), and the simulator in virtual time.
#ifndef CLIENT_LIB_DRIVER_H
#define CLIENT_LIB_DRIVER_H

#include "base/buffer.h"
#include "base/heap.h"
#include "client/quorate.h"

struct link;

// Actions. Only `finish` may cause an event before it returns.
struct client_driver {
    void (*connect)(struct link *link, const char *address);
    struct buffer *(*output)(struct link *link); // what is appended to it will be sent
    uint64_t (*handed)(const struct link *link); // bytes of output that may have left the machine
    void (*close)(struct link *link);            // no event follows but link_free
    // Asks for client_tick at this time instead of the previous one. UINT64_MAX: never.
    void (*wake)(struct quorate_client *client, uint64_t due_ms);
    // Calls the application, which may start requests or close the client.
    void (*finish)(struct quorate_client *client, struct quorate_done done,
                   const struct quorate_result *result);
};

// Events. The driver sets client->now_us before each, and before the calls of calls.h.
void client_tick(struct quorate_client *client);
void link_resolved(struct link *link); // its addresses are known; allowed within `connect`
void link_connected(struct link *link);
size_t link_received(struct link *link, struct slice bytes); // returns how many it has consumed
void link_fail(struct link *link, int err, const char *why); // ERR_CONNECT or ERR_CLOSED
void link_free(struct link *link);

// A timer of the machine. It rings once, from client_tick.
struct client_timer {
    struct heap_item item;
    void (*ring)(struct client_timer *timer);
};

void client_timer_set(struct quorate_client *client, struct client_timer *timer, uint64_t due_ms);
void client_timer_clear(struct quorate_client *client, struct client_timer *timer);

#endif
