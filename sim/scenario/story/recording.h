// SPDX-License-Identifier: Apache-2.0
// The recording of a scenario, as JSON for the page of `quorate-sim explore`.
//
// A frame is one step of the simulation in which something visible happened:
// {"us": time, "events": [...]}. Each event has a member "event" that names its type:
//
//   prose, command, result   "text": a line of the scenario, or a command's output
//   sent, arrived            a message; an arrival pairs with the oldest departure of its "id"
//   request, reply           a client's request, and how it ended; both have its "ticket"
//   node                     the state of one node, whenever it has changed
//
// Nodes are numbered from 1, and 0 is a client. A reply also has the members of history.h.
#ifndef SIM_SCENARIO_STORY_RECORDING_H
#define SIM_SCENARIO_STORY_RECORDING_H

#include "base/arena.h"
#include "sim/cluster/world/phrase.h"
#include "sim/scenario/story/history.h"

enum {
    RECORDING_NODES_MAX = 9,
    RECORDING_KEYS_MAX = 8,
    RECORDING_SHARDS_MAX = 32,
    RECORDING_MINUTES_MAX = 10,
    RECORDING_MIB_MAX = 8
};

// A zeroed recording is empty and ready.
struct recording {
    struct buffer frames;
    struct buffer events;                     // of the current frame
    struct buffer node;                       // the state that is being written
    struct buffer nodes[RECORDING_NODES_MAX]; // as last recorded
    struct buffer keys[RECORDING_KEYS_MAX];   // whose replicas are recorded
    uint32_t key_count;
    struct history history;
    uint64_t now_us;    // since the cluster was created
    uint64_t start_us;  // the simulator's time when it was
    uint64_t replies;   // that nodes have sent so far
    const char *excess; // the limit that was exceeded, as a sentence
    struct arena arena; // of the current frame
};

void recording_done(struct recording *recording);

// If the command is a request for a key of the default bucket, its replicas will be recorded.
void recording_add_key(struct recording *recording, struct phrase *words);

// The index of the command's key among the recorded ones, or -1.
int recording_key(const struct recording *recording, struct phrase *words);

// Adds a command. Returns NULL, or the reason why it cannot be recorded.
const char *recording_command(struct recording *recording, struct slice line, struct phrase *words);

// NULL, or the limit that the run has exceeded. Nothing more is recorded then.
const char *recording_excess(const struct recording *recording);

// Opens an event of the current frame. The caller adds members and closes the object.
struct buffer *recording_event(struct recording *recording, const char *type);

void recording_text(struct recording *recording, const char *type, struct slice text);

struct recorded_message {
    bool has_arrived;
    const char *kind;
    uint32_t from, to;   // node numbers
    uint64_t id;         // with `from` and `to`, pairs an arrival with its departure
    bool is_blocked;     // sent into a partition
    struct slice detail; // what it carries, for display
    struct slice fields; // more JSON members, for the inspector
};

void recording_message(struct recording *recording, const struct recorded_message *message);

// Write the members of a node's state to the buffer that the first returns. The second records
// them if they have changed. `index` counts from 0.
struct buffer *recording_node_begin(struct recording *recording, uint32_t index);
void recording_node_end(struct recording *recording, uint32_t index);

// Ends the frame at this time of the simulator, unless it is empty.
void recording_frame(struct recording *recording, uint64_t now_us);

void recording_finish(struct recording *recording, struct slice scenario, struct buffer *out);

// A JSON string, or an element if `name` is NULL. Bytes that are not UTF-8 are escaped.
void recording_string(struct buffer *out, const char *name, struct slice text);

#endif
