// SPDX-License-Identifier: Apache-2.0
// The table of commands.
#ifndef NODE_RESP_COMMAND_H
#define NODE_RESP_COMMAND_H

#include "base/slice.h"

struct task;

enum {
    COMMAND_WRITES = 1,
    COMMAND_KEEPS = 2,          // looks at its arguments after its first requests
    COMMAND_ALL = 4,            // may touch any key
    COMMAND_AT_ONCE = 8,        // within MULTI, too
    COMMAND_ALONE = 16,         // neither beside an earlier one nor beside a later one
    COMMAND_OPEN = 32,          // also for who has not logged in
    COMMAND_COUNTS_KEYS = 64,   // the second argument says how many keys follow it
    COMMAND_ADDS = 128,         // an increment, which runs at the leader at majority levels
    COMMAND_DERIVES = 256,      // what it writes depends on what it reads, so it runs at the leader
    COMMAND_COMPARES = 512,     // it does so at any level, because it is a compare-and-set
    COMMAND_IF_OPTIONS = 1024,  // it does so only with an option such as NX
    COMMAND_LINEARIZABLE = 2048 // even as a read, it keeps its place in a pipeline
};

struct command {
    const char *name; // lower case
    int arity;        // with the name; negative: at least so many
    int first;        // argument that is a key; 0: none
    int last;         // negative: from the end
    int step;
    int flags;
    void (*start)(struct task *task);
};

// Sorted by name; the last has none.
extern const struct command commands[];
extern const size_t command_count;

// In any case of letters. NULL: there is none.
const struct command *command_find(struct slice name);

// What is to be run for these arguments, one at least: a command without a name, which answers why,
// where there is none or their number is wrong.
struct resp_args;
const struct command *command_for(const struct resp_args *args);

// Whether scripts can call it. Such a command needs nothing of its client's connection.
bool command_is_scriptable(const struct command *command);

// Whether it works on sorted sets.
static inline bool command_is_sorted(const struct command *command)
{
    return command->first && command->name[0] == 'z';
}

// Which of its arguments are keys.
struct key_positions {
    uint32_t first, end, step;
};
struct key_positions command_key_positions(const struct command *command,
                                           const struct resp_args *args);

// Run instead of what is queued behind MULTI, finds no room there, or is for users only.
extern const struct command command_queued;
extern const struct command command_scarce;
extern const struct command command_closed;
extern const struct command command_stale; // instead of a write that waited through a pause

#endif
