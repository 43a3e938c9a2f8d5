// SPDX-License-Identifier: Apache-2.0
// The allocator and a hook charge the budget. The hook also runs on each call, because a library
// function such as table.sort can loop over calls without executing any instruction.
//
// Preparing a state costs far more than running a short script. A state is therefore prepared in
// one block of memory, and a copy of that block is kept. A later run restores the block from the
// copy, so it has the same state and budget as if it had prepared the state itself. It allocates
// from the rest of the block. If that suffices, there is nothing to free, and the state is not
// closed.
#include "node/resp/script/sandbox.h"

#include "base/buffer.h"
#include "base/check.h"
#include "node/resp/script/api.h"
#include "node/resp/script/cache.h"

#include <assert.h>
#include <stdlib.h>

enum {
    // One instruction can visit a whole string or table. The clock is read before instructions can
    // have visited this many bytes.
    UNCHECKED_BYTES = 2 << 20,
    // Lua rehashes a table within one instruction, in quadratic time if the keys collide.
    HASH_NODES_MAX = 16384,
    COMPILE_STEPS = 8, // for each byte; the compiler cannot be interrupted
    IMAGES_MAX = 16,
    IMAGE_BYTES = 128 << 10
};

// A prepared state.
struct image {
    struct buffer name;
    struct buffer copy; // of the used part of `heap`; empty: the image cannot be restored
    lua_State *lua;
    size_t used, memory, node_size;
    uint64_t steps;
    uint32_t stride;
    bool is_open; // it takes new allocations, and has had room for all so far
    _Alignas(max_align_t) uint8_t heap[IMAGE_BYTES];
};

static_assert(IMAGES_MAX * (sizeof(struct image) + IMAGE_BYTES + SCRIPT_SIZE_MAX) <=
                  SCRIPTS_STATE_BYTES_MAX,
              "the node's memory budget covers the images");

static _Thread_local struct image *images[IMAGES_MAX]; // the most recently used first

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

static void *block_new(struct image *image, size_t size)
{
    size_t at = image->used;

    image->is_open &= size <= IMAGE_BYTES - at;
    if (!image->is_open)
        return memory_grow(NULL, size);
    image->used += size + -size % _Alignof(max_align_t);
    return image->heap + at;
}

// Blocks in the image's heap are never freed.
static void *allocate(void *data, void *old, size_t old_size, size_t size)
{
    struct sandbox *sandbox = data;
    struct image *image = sandbox->image;

    if (size > old_size && !may_grow(sandbox, old_size, size))
        return NULL;
    sandbox->memory += size - old_size;
    if (!old)
        return size ? block_new(image, size) : NULL;
    if ((uintptr_t)old - (uintptr_t)image->heap < IMAGE_BYTES) {
        if (size > old_size)
            return memcpy(block_new(image, size), old, old_size);
        return size ? old : NULL;
    }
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

// Returns the image of this name, or else the least recently used one, emptied and renamed.
static struct image *image_take(struct slice name)
{
    struct image *image;
    size_t at = 0;

    while (at < IMAGES_MAX - 1 && images[at] && !slice_equal(buffer_slice(&images[at]->name), name))
        at += 1;
    image = images[at] ? images[at] : memory_new(sizeof *image);
    for (; at > 0; at--)
        images[at] = images[at - 1];
    if (!slice_equal(buffer_slice(&image->name), name)) {
        image->name.size = image->copy.size = 0;
        buffer_add_slice(&image->name, name);
    }
    return images[0] = image;
}

// The full collection postpones the next one, which a short script then never reaches.
static bool state_prepare(struct sandbox *sandbox, lua_CFunction prepare)
{
    struct image *image = sandbox->image;
    struct budget *budget = sandbox->budget;
    uint64_t steps = budget->steps;
    uint32_t stride = budget->stride;
    bool is_prepared;

    image->used = 0;
    image->is_open = sandbox->is_trusted = true;
    budget->stride = BUDGET_STRIDE_MAX;
    image->lua = sandbox->lua = lua_newstate(allocate, sandbox);
    image->node_size = sandbox->node_size = table_size(sandbox, 1) - table_size(sandbox, 0);
    sandbox->is_trusted = false;
    hook_set(sandbox);
    is_prepared = lua_cpcall(sandbox->lua, prepare, NULL) == 0;
    sandbox->is_trusted = true;
    (void)lua_gc(sandbox->lua, LUA_GCCOLLECT, 0);
    image->memory = sandbox->memory;
    image->steps = budget->steps - steps;
    image->stride = budget->stride;
    if (is_prepared && image->is_open && !sandbox->is_stopped)
        buffer_add(&image->copy, image->heap, image->used);
    sandbox->is_trusted = false;
    budget->stride = stride;
    return is_prepared;
}

static void state_restore(struct sandbox *sandbox)
{
    struct image *image = sandbox->image;

    memcpy(image->heap, image->copy.data, image->copy.size);
    image->used = image->copy.size;
    image->is_open = true;
    sandbox->lua = image->lua;
    sandbox->memory = image->memory;
    sandbox->node_size = image->node_size;
    sandbox->budget->steps += image->steps;
    lua_setallocf(sandbox->lua, allocate, sandbox);
}

bool sandbox_run(struct sandbox *sandbox, struct slice name, lua_CFunction prepare,
                 lua_CFunction body)
{
    struct budget *budget = sandbox->budget;
    bool is_ok = true;
    lua_State *lua;

    sandbox->image = image_take(name);
    if (sandbox->image->copy.size)
        state_restore(sandbox);
    else
        is_ok = state_prepare(sandbox, prepare);
    lua = sandbox->lua;
    if (budget->stride > sandbox->image->stride)
        budget->stride = sandbox->image->stride;
    budget->lua_bytes = sandbox->memory;
    sandbox->is_stopped |= !budget_check(budget);
    hook_set(sandbox);
    is_ok = is_ok && lua_cpcall(lua, body, NULL) == 0 && !sandbox->is_stopped;
    (void)lua_sethook(lua, NULL, 0, 0);
    sandbox->lua = NULL;
    sandbox->is_trusted = true; // finalizers must run
    if (!sandbox->image->is_open || sandbox->has_finalizers)
        lua_close(lua);
    return is_ok;
}

size_t scripts_state_bytes(void)
{
    size_t bytes = 0;

    for (size_t i = 0; i < IMAGES_MAX && images[i]; i++)
        bytes += sizeof *images[i] + images[i]->name.capacity + images[i]->copy.capacity;
    return bytes;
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
