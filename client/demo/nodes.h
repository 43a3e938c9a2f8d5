// SPDX-License-Identifier: Apache-2.0
// The nodes of a demo: real processes, which can be killed, stopped and started.
#ifndef CLIENT_DEMO_NODES_H
#define CLIENT_DEMO_NODES_H

#include "client/demo/relay.h"
#include "client/shell/events.h"

struct nodes {
    struct events *events;
    struct relay *relay; // has their ids
    const char *folder;  // has a folder, a log and addresses of each
    pid_t group;
    bool has_page; // they know the setting for it
    char program[4096];
};

// Finds the program: beside this one, else by PATH. ERR_IO: `why` gets a sentence.
int nodes_init(struct nodes *nodes, struct buffer *why);

// Starts one that does not run, and returns; nodes_await waits until it serves, or all of them do.
// ERR_IO: `why` gets a sentence.
int nodes_start(struct nodes *nodes, uint32_t node, struct buffer *why);
int nodes_await(struct nodes *nodes, uint32_t node, struct buffer *why);

bool nodes_run(const struct nodes *nodes, uint32_t node);

// Appends where clients find it, behind a comma where something is there.
void nodes_add_endpoint(const struct nodes *nodes, uint32_t node, struct buffer *out);

// Ends one that runs, and waits for that.
void nodes_end(struct nodes *nodes, uint32_t node, int signal);

// Finds one that has ended by itself since the last call; appends a sentence about it.
bool nodes_lost(struct nodes *nodes, struct buffer *why);

// What a node's file of addresses has for a name, like "page"; false: nothing.
bool nodes_address(const struct nodes *nodes, uint32_t node, const char *name, struct buffer *out);

#endif
