// SPDX-License-Identifier: Apache-2.0
// What a process does because its node has others: it reports to the supervisor, and accepts
// clients on the shared ports only while it can serve them. The only process of a node calls these
// functions too.
#ifndef NODE_IO_SUPERVISED_H
#define NODE_IO_SUPERVISED_H

#include "node/io/config/places.h"
#include "node/io/frontend/redis.h"
#include "node/io/frontend/web.h"

struct supervised {
    const struct settings *settings;
    struct web *web;
    struct redis *redis;
};

// Call it before the HTTP or Redis port is opened.
void supervised_share(const struct supervised *process, struct port *port);

// Adds advice to the error of a port that could not be opened. Returns ERR_CONNECT.
int supervised_explain_port(const struct settings *settings, struct buffer *why);

// ERR_INVALID, which is logged: the node has a process that is a member and would not be started.
int supervised_verify(const struct settings *settings, const struct loop *loop);

// Reports that this process is serving. An error: the log says why.
int supervised_ready(const struct supervised *process, const struct places *places,
                     const char *host);

void supervised_learn(const struct supervised *process, const struct topology *topology,
                      uint64_t self);
void supervised_sweep(const struct supervised *process);

// Reports that the event loop has ended, so that silence no longer means a hang.
void supervised_closing(const struct supervised *process);

// Whether a further stop signal means that the operator sent a second one. A terminal or a service
// manager signals the supervisor and its processes at once, so a process gets each signal twice.
bool supervised_must_hurry(const struct supervised *process);

#endif
