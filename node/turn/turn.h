// SPDX-License-Identifier: Apache-2.0
// The turn of a node: the machine and its store, and the order in which one follows the other.
//
//     event ─▶ turn_step ─▶ actions ──▶ whoever drives the node
//                              └─ a message to the node itself ─▶ an event of this turn
//     turn_end: pages that have arrived, messages to itself, the topology, what was gathered for
//               others, what has become durable, the end of the store's turn; again
//               until nothing is left
//
// What drives a node (libuv, virtual time, a test) hands it events and carries out actions. This
// order is not its business, so the simulator checks the one that ships.
#ifndef NODE_TURN_TURN_H
#define NODE_TURN_TURN_H

#include "node/core/node.h"
#include "node/store/engine.h"
#include "node/wire/decoder.h"

// None of these may call turn_step, but for the last two.
struct turn_calls {
    void (*now)(void *data, struct event *event); // sets its times
    void (*act)(void *data,
                const struct action *action); // but for topology, and messages to itself
    void (*topology)(void *data, const struct topology *topology); // it is another one
    bool (*resume)(
        void *data); // lets go on what waited; true when something did. NULL: nothing does
};

struct turn {
    struct node *node; // NULL: the end, nothing happens any more
    struct store *store;
    uint64_t self; // node id
    const struct turn_calls *calls;
    void *data;
    struct wire_decoder decoder; // for whatever is decoded right before a step
    // inside
    struct buffer to_self;  // queued messages
    struct buffer spare;    // becomes the queue while its messages are handled
    struct buffer deferred; // reads among them that wait until earlier answers have been taken
    uint64_t durable;       // the log position that the machine knows of
    uint64_t fetched;       // the same for fetches of pages
    bool topology_changed;
    bool stepping;
};

// Store and node are there.
void turn_begin(struct turn *turn);

// Frees what the turn itself has, neither node nor store.
void turn_done(struct turn *turn);

// Hands one event to the machine and carries out its actions.
void turn_step(struct turn *turn, struct event *event);

// After the events of a turn, before anything is flushed. ERR_AGAIN when something is left for the
// next turn. ERR_IO: writing the log or the tree failed, nobody knows what the disk holds, and
// nothing more may leave this node.
int turn_end(struct turn *turn, uint64_t now_ms);

// The bytes that requests hold, including the node's messages to itself.
size_t turn_memory(const struct turn *turn);

// When the machine or the store wants a turn, in microseconds; UINT64_MAX: neither does.
uint64_t turn_deadline(const struct turn *turn);

#endif
