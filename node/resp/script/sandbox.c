// SPDX-License-Identifier: Apache-2.0
// The allocator and a hook charge the budget. The hook also runs on each call, because a library
// function such as table.sort can loop over calls without executing any instruction.
#include "node/resp/script/sandbox.h"

#include "base/check.h"

#include <stdlib.h>

enum {
    // One instruction can visit a whole string or table. The clock is read before instructions can
    // have visited this many bytes.
    UNCHECKED_BYTES = 2 << 20,
    // Lua rehashes a table within one instruction, in quadratic time if the keys collide.
    HASH_NODES_MAX = 16384,
    COMPILE_STEPS = 8 // for each byte; the compiler cannot be interrupted
};

#define TOO_LARGE "ERR a script can use at most 32 MiB: nothing was written"
#define TOO_MANY_KEYS                                                                              \
    "ERR a table can have at most 16384 keys besides its array part: nothing was written"

struct sandbox *sandbox_of(lua_State *lua)
{
    void *sandbox;

    (void)lua_getallocf(lua, &sandbox);
    return sandbox;
}

int sandbox_stop(lua_State *lua)
{
    sandbox_of(lua)->is_stopped = true;
    lua_pushnil(lua);
    return lua_error(lua);
}

void sandbox_spend(lua_State *lua, uint64_t steps)
{
    struct sandbox *sandbox = sandbox_of(lua);

    if (!budget_spend(sandbox->budget, steps) || sandbox->is_stopped)
        (void)sandbox_stop(lua);
}

static void hook(lua_State *lua, lua_Debug *event)
{
    sandbox_spend(lua, event->event == LUA_HOOKCOUNT ? (uint64_t)lua_gethookcount(lua) : 1);
}

static void hook_set(const struct sandbox *sandbox)
{
    (void)lua_sethook(sandbox->lua, hook, LUA_MASKCOUNT | LUA_MASKCALL,
                      (int)sandbox->budget->stride);
}

// The hash part of a table is a new block of 2^k nodes. The allocator is not told what a block is
// for, so a string of exactly such a size is refused too.
static bool is_large_hash(const struct sandbox *sandbox, size_t old_size, size_t size)
{
    size_t nodes = sandbox->node_size ? size / sandbox->node_size : 0;

    return !old_size && nodes > HASH_NODES_MAX && nodes * sandbox->node_size == size &&
           !(nodes & (nodes - 1));
}

static bool may_grow(struct sandbox *sandbox, size_t old_size, size_t size)
{
    struct budget *budget = sandbox->budget;
    size_t stride = UNCHECKED_BYTES / size + 1;

    if (stride < budget->stride && sandbox->lua) {
        budget->stride = (uint32_t)stride;
        hook_set(sandbox);
    }
    budget->lua_bytes = sandbox->memory + size - old_size;
    if (size > SANDBOX_MEMORY_MAX || budget->lua_bytes > SANDBOX_MEMORY_MAX)
        sandbox->refusal = TOO_LARGE;
    else if (is_large_hash(sandbox, old_size, size))
        sandbox->refusal = TOO_MANY_KEYS;
    else if (!budget_spend(budget, 1 + (size - old_size) / BUDGET_STEP_BYTES))
        sandbox->is_stopped = true;
    sandbox->is_stopped |= sandbox->refusal != NULL;
    return !sandbox->is_stopped || sandbox->is_trusted;
}

static void *allocate(void *data, void *old, size_t old_size, size_t size)
{
    struct sandbox *sandbox = data;

    if (size > old_size && !may_grow(sandbox, old_size, size))
        return NULL;
    sandbox->memory += size - old_size;
    if (size)
        return memory_grow(old, size);
    free(old);
    return NULL;
}

void sandbox_reserve(lua_State *lua, size_t size)
{
    struct sandbox *sandbox = sandbox_of(lua);

    if (size <= sandbox->reserved)
        return;
    sandbox->memory += size - sandbox->reserved;
    sandbox->reserved = size;
    if (sandbox->memory > SANDBOX_MEMORY_MAX) {
        sandbox->refusal = TOO_LARGE;
        (void)sandbox_stop(lua);
    }
}

// A new state is far from its first garbage collection.
static size_t table_size(const struct sandbox *sandbox, int nodes)
{
    size_t before = sandbox->memory;

    lua_createtable(sandbox->lua, 0, nodes);
    lua_pop(sandbox->lua, 1);
    return sandbox->memory - before;
}

bool sandbox_run(struct sandbox *sandbox, lua_CFunction body)
{
    lua_State *lua;
    int status;

    sandbox->is_trusted = true;
    sandbox->lua = lua = lua_newstate(allocate, sandbox);
    sandbox->node_size = table_size(sandbox, 1) - table_size(sandbox, 0);
    sandbox->is_trusted = false;
    hook_set(sandbox);
    status = lua_cpcall(lua, body, NULL);
    (void)lua_sethook(lua, NULL, 0, 0);
    sandbox->lua = NULL;
    sandbox->is_trusted = true; // finalizers must run
    status |= sandbox->is_stopped;
    lua_close(lua);
    return status == 0;
}

// The parser of Lua 5.1 does not protect the chunk's name from the garbage collector.
bool sandbox_compile(lua_State *lua, struct slice text)
{
    int status;

    if (text.size && text.data[0] == LUA_SIGNATURE[0]) {
        lua_pushliteral(lua, "bytecode is not accepted");
        return false;
    }
    sandbox_spend(lua, COMPILE_STEPS * text.size);
    (void)lua_gc(lua, LUA_GCSTOP, 0);
    status = luaL_loadbuffer(lua, (const char *)text.data, text.size, "@user_script");
    (void)lua_gc(lua, LUA_GCRESTART, 0);
    sandbox_spend(lua, 0);
    return status == 0;
}
