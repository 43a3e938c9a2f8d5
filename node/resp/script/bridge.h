// SPDX-License-Identifier: Apache-2.0
// Runs a Lua script: KEYS, ARGV, the `redis` table, and the conversions between replies
// and Lua values.
#ifndef NODE_RESP_SCRIPT_BRIDGE_H
#define NODE_RESP_SCRIPT_BRIDGE_H

#include "node/resp/script/budget.h"
#include "node/resp/task.h"

#define SCRIPT_KEYS_RULE                                                                           \
    "a script can use only one key, or up to 1024 with one hash tag and at most 16384 shards, "    \
    "and KEYS must list them"

#define SCRIPT_TIME_RULE                                                                           \
    "a script can run for at most 5000000 steps and 100 ms, or 400 ms on large keys"

#define SCRIPT_UNKNOWN "NOSCRIPT No matching script. Please use EVAL."

enum { SCRIPT_KEYS_MAX = 1024 };

enum { FIRST_KEY = 3 }; // among the arguments of EVAL

// What a script runs on.
struct script_host {
    // Runs a command, whose reply is valid until the next call. Returns false to stop the script.
    bool (*call)(void *data, const struct slice *args, uint32_t count, struct slice *out_reply);
    void *data;
    struct budget *budget;
    struct arena *arena;
    struct slice *refused; // gets the name of the last unsupported command, in the arena
    uint64_t seed;
};

struct script {
    struct slice text;
    const struct slice *args; // the keys come first
    uint32_t key_count;
    uint32_t arg_count; // with the keys
    bool is_read_only;
};

// Reads the arguments of EVAL or one of its forms. Returns false if they are invalid.
bool bridge_script(const struct command *command, const struct resp_args *args, struct script *out);

// Writes the script's result, or the error that it has raised. Returns false after an error. If the
// budget is spent or the host has stopped it, the output is meaningless.
bool bridge_run(const struct script *script, const struct script_host *host, struct resp_out out);

// Only compiles the script. Returns false after it has written an error.
bool bridge_compile(struct slice text, struct budget *budget, struct resp_out out);

#endif
