// SPDX-License-Identifier: Apache-2.0
// A Lua state for one run of one script. No change outlives its run, so scripts share nothing.
#ifndef NODE_RESP_SCRIPT_SANDBOX_H
#define NODE_RESP_SCRIPT_SANDBOX_H

#include "base/rng.h"
#include "node/resp/script/budget.h"

#include <lauxlib.h>

enum { SANDBOX_MEMORY_MAX = 32 << 20 };

struct sandbox {
    struct budget *budget;
    struct rng rng;
    const char *refusal; // the error reply, if a limit on memory has stopped it
    // Private.
    lua_State *lua;
    struct image *image;
    size_t memory;
    size_t reserved;     // the part of `memory` that is outside the state
    size_t node_size;    // of one key and value in the hash part of a table
    bool is_stopped;     // no pcall can catch the error
    bool is_trusted;     // allocations do not fail
    bool has_finalizers; // which free memory outside the state
};

// Calls `prepare` and `body` in protected mode, in a new state without libraries, and discards that
// state. Returns false if one has raised an error or the sandbox was stopped. Runs cannot nest.
//
// A later run with the same name may get a copy of the prepared state instead. `prepare` must
// therefore depend only on the name, change only the state, and create no userdata.
bool sandbox_run(struct sandbox *sandbox, struct slice name, lua_CFunction prepare,
                 lua_CFunction body);

struct sandbox *sandbox_of(lua_State *lua);

// Raises an error that the script cannot catch.
int sandbox_stop(lua_State *lua);

// Stops the script if its budget is spent.
void sandbox_spend(lua_State *lua, uint64_t steps);

// Counts a buffer outside the state as `size` bytes of its memory, until the run ends. There is one
// such buffer, and it only grows. Stops the script if there is no room.
void sandbox_reserve(lua_State *lua, size_t size);

// Compiles source text and pushes the function. False: it pushes the error message instead.
bool sandbox_compile(lua_State *lua, struct slice text);

#endif
