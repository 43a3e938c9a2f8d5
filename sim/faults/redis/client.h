// SPDX-License-Identifier: Apache-2.0
// A Redis client library in miniature: it connects when needed, selects its database, sends a
// pipeline of commands, and reports exactly one reply for each, in order.
#ifndef SIM_FAULTS_REDIS_CLIENT_H
#define SIM_FAULTS_REDIS_CLIENT_H

#include "sim/faults/redis/port.h"
#include "sim/faults/redis/reply.h"

enum { REDIS_PIPELINE_MAX = 33 };

struct redis_client {
    // Set by the owner.
    struct redis_ports *ports;
    uint32_t database;
    uint32_t node; // of the next connection
    struct rng rng;
    // `at` counts from 0 in the pipeline. It must not send; the reply is valid during the call.
    void (*reply)(void *data, uint32_t at, const struct redis_reply *reply);
    void *data;
    struct buffer payload; // see redis_command_encode
    // private
    struct redis_link *link; // NULL: not connected
    size_t parsed;           // bytes of its output
    uint32_t greetings;      // replies to the commands that open a connection, still to come
    uint32_t count, answered;
    uint32_t numbers[REDIS_PIPELINE_MAX]; // of the commands, for the trace
    struct buffer lines;                  // the commands as text
    struct buffer bytes;
    uint64_t pipelines;
    struct arena arena;
};

// Adds a command to the next pipeline and returns its number in the trace.
uint32_t redis_client_add(struct redis_client *client, struct slice words);

// Sends the pipeline. If it is not answered within `patience_us`, the client disconnects.
void redis_client_send(struct redis_client *client, uint64_t patience_us);

// Writes a reply to the trace, beside that command of the last pipeline.
void redis_client_trace(const struct redis_client *client, uint32_t at,
                        const struct redis_reply *reply);

// Resets the connection; outstanding commands get TYPE_LOST.
void redis_client_disconnect(struct redis_client *client);

// Disconnects, and chooses one of the nodes that may be up for the next connection.
void redis_client_roam(struct redis_client *client);

void redis_client_done(struct redis_client *client);

#endif
