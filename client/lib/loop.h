// SPDX-License-Identifier: Apache-2.0
// The libuv driver of a client: its clock, its timer and its TLS files. dial.c has its connections.
#ifndef CLIENT_LIB_LOOP_H
#define CLIENT_LIB_LOOP_H

#include "client/lib/machine/client.h"
#include "client/lib/turn.h"

struct client_loop {
    struct quorate_client client;
    struct turn turn;
    struct alarm alarm;
    uv_loop_t own_loop; // of a blocking client
    struct arena tls_paths;
    struct tls_files tls_files;
    uint64_t tls_version;    // of the files that are loaded
    struct buffer complaint; // of the last quorate_use_tls
};

static inline struct client_loop *loop_of(struct quorate_client *client)
{
    return (struct client_loop *)client;
}

// Sets the client's time, as before each event.
static inline void loop_stamp(struct quorate_client *client)
{
    client->now_us = turn_now_us();
}

// Loads the TLS files again if they have changed. If that fails, the loaded ones stay in use.
void loop_reload_tls(struct client_loop *loop);

// See struct client_driver.
void dial_connect(struct link *link, const char *address);
struct buffer *dial_output(struct link *link);
uint64_t dial_handed(const struct link *link);
void dial_close(struct link *link);

#endif
