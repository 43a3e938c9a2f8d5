// SPDX-License-Identifier: Apache-2.0
// Functions that reach outside the state are left out. Those that could loop or allocate without
// the sandbox noticing are replaced, or charge the budget before they call the original.
#include "node/resp/script/library.h"

#include "node/resp/script/pattern.h"

#include <lualib.h>

int luaopen_cjson(lua_State *lua); // lua-cjson's releases have no header

enum { JSON_SIZE_MAX = 256 << 10, JSON_DEPTH_MAX = 1000, JSON_ITEM_BYTES = 64, UNPACK_MAX = 7999 };
enum { JSON_ESCAPE_BYTES = 6 }; // the encoder makes room for \u00XX in place of every byte

// The original function is the wrapper's upvalue.
static int call_original(lua_State *lua)
{
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
    return lua_gettop(lua);
}

// Lua truncates a number that does not fit, so a check would see another value than the original.
static int64_t check_int32(lua_State *lua, int at, int64_t otherwise)
{
    lua_Number number = luaL_optnumber(lua, at, (lua_Number)otherwise);

    luaL_argcheck(lua, number >= INT32_MIN && number <= INT32_MAX, at, "number out of range");
    return (int64_t)number;
}

// For Lua's own functions, whose arithmetic on indexes overflows at the bounds.
static int64_t check_int(lua_State *lua, int at, int64_t otherwise)
{
    int64_t number = check_int32(lua, at, otherwise);

    luaL_argcheck(lua, number > INT32_MIN && number < INT32_MAX, at, "number out of range");
    return number;
}

// ---- base ---------------------------------------------------------------------------------------

// As in Redis, an error of redis.call is caught as its text.
static int base_pcall(lua_State *lua)
{
    int status;

    luaL_checkany(lua, 1);
    status = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
    sandbox_spend(lua, 0);
    if (status && lua_istable(lua, 1)) {
        lua_getfield(lua, 1, "err");
        lua_remove(lua, lua_isstring(lua, 2) ? 1 : 2);
    }
    lua_pushboolean(lua, status == 0);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

// The handler runs after the stack has unwound. Lua would call it from within the hook that raises
// an error, where no hook could stop it.
static int base_xpcall(lua_State *lua)
{
    int status;

    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    lua_insert(lua, 1);
    status = lua_pcall(lua, 0, LUA_MULTRET, 0);
    sandbox_spend(lua, 0);
    if (status)
        (void)lua_pcall(lua, 1, 1, 0);
    else
        lua_remove(lua, 1);
    sandbox_spend(lua, 0);
    lua_pushboolean(lua, status == 0);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

// The original overflows when it subtracts its bounds.
static int base_unpack(lua_State *lua)
{
    int64_t count;

    luaL_checktype(lua, 1, LUA_TTABLE);
    count = check_int(lua, 3, (int64_t)lua_objlen(lua, 1)) - check_int(lua, 2, 1);
    if (count > UNPACK_MAX)
        return luaL_error(lua, "too many results to unpack");
    sandbox_spend(lua, count > 0 ? (uint64_t)count : 0);
    return call_original(lua);
}

// ---- string, table, math ------------------------------------------------------------------------

static int string_rep(lua_State *lua)
{
    int64_t count = check_int(lua, 2, 0);

    sandbox_spend(lua, count > 0 ? (uint64_t)count / 4 : 0);
    return call_original(lua);
}

// Insert and remove move every index between the position and the table's length, even in a
// sparse table.
static void spend_on_shift(lua_State *lua, int arguments)
{
    int64_t size, position;

    luaL_checktype(lua, 1, LUA_TTABLE);
    size = (int64_t)lua_objlen(lua, 1);
    position = lua_gettop(lua) >= arguments ? check_int(lua, 2, size) : size;
    sandbox_spend(lua, position < size ? (uint64_t)(size - position) : 0);
}

static int table_insert(lua_State *lua)
{
    spend_on_shift(lua, 3);
    return call_original(lua);
}

static int table_remove(lua_State *lua)
{
    spend_on_shift(lua, 2);
    return call_original(lua);
}

static int is_less(lua_State *lua)
{
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
}

// With a function to call, the hook sees every comparison.
static int table_sort(lua_State *lua)
{
    if (lua_isnoneornil(lua, 2)) {
        lua_settop(lua, 1);
        lua_pushcfunction(lua, is_less);
    }
    return call_original(lua);
}

// The originals share the process's generator.
static int math_random(lua_State *lua)
{
    struct rng *rng = &sandbox_of(lua)->rng;
    int count = lua_gettop(lua);
    int64_t least, most;

    if (count == 0) {
        lua_pushnumber(lua, (lua_Number)(rng_u64(rng) >> 11) * 0x1p-53);
        return 1;
    }
    least = count > 1 ? check_int32(lua, 1, 1) : 1;
    most = check_int32(lua, count > 1 ? 2 : 1, 0);
    luaL_argcheck(lua, least <= most, count, "interval is empty");
    lua_pushnumber(lua,
                   (lua_Number)(least + (int64_t)rng_below(rng, (uint64_t)(most - least + 1))));
    return 1;
}

static int math_randomseed(lua_State *lua)
{
    rng_init(&sandbox_of(lua)->rng, (uint64_t)luaL_checkinteger(lua, 1));
    return 0;
}

// ---- cjson --------------------------------------------------------------------------------------

// Adds an upper bound of the encoded size of the value on top, and pops it.
static void json_measure(lua_State *lua, int depth, size_t *size)
{
    size_t length = lua_type(lua, -1) == LUA_TSTRING ? lua_objlen(lua, -1) : 0;

    sandbox_spend(lua, (JSON_ITEM_BYTES + length) / BUDGET_STEP_BYTES);
    *size += JSON_ITEM_BYTES + JSON_ESCAPE_BYTES * length;
    if (*size > SANDBOX_MEMORY_MAX / 2 || depth > JSON_DEPTH_MAX || !lua_checkstack(lua, 3))
        (void)luaL_error(lua, "cjson.encode: the value is too large or nested too deeply");
    if (lua_istable(lua, -1)) {
        for (lua_pushnil(lua); lua_next(lua, -2);) {
            json_measure(lua, depth + 1, size);
            lua_pushvalue(lua, -1);
            json_measure(lua, depth + 1, size);
        }
    }
    lua_pop(lua, 1);
}

// Pushes a function of the module. That has memory outside the state, so each run opens it on first
// use. Scripts do not get its other functions, which would change the limits of the encoder.
static void json_push(lua_State *lua, const char *name)
{
    struct sandbox *sandbox = sandbox_of(lua);
    int status;

    lua_getfield(lua, LUA_REGISTRYINDEX, "cjson");
    if (lua_isnil(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushcfunction(lua, luaopen_cjson);
        sandbox->has_finalizers = sandbox->is_trusted = true;
        status = lua_pcall(lua, 0, 1, 0);
        sandbox->is_trusted = false;
        if (status)
            (void)lua_error(lua);
        lua_pushvalue(lua, -1);
        lua_setfield(lua, LUA_REGISTRYINDEX, "cjson");
    }
    lua_getfield(lua, -1, name);
    lua_remove(lua, -2);
}

// The encoder keeps one buffer outside the state, and grows it by doubling.
static int json_encode(lua_State *lua)
{
    size_t size = 0;

    luaL_checkany(lua, 1);
    lua_pushvalue(lua, 1);
    json_measure(lua, 0, &size);
    sandbox_reserve(lua, 2 * size);
    json_push(lua, "encode");
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, 1);
    return 1;
}

// The decoder would leak its buffer if an allocation failed, so its input is limited instead.
static int json_decode(lua_State *lua)
{
    struct sandbox *sandbox = sandbox_of(lua);
    size_t size;
    int status;

    (void)luaL_checklstring(lua, 1, &size);
    luaL_argcheck(lua, size <= JSON_SIZE_MAX, 1, "a JSON text can have at most 256 KiB");
    sandbox_spend(lua, size);
    json_push(lua, "decode");
    lua_pushvalue(lua, 1);
    sandbox->is_trusted = true;
    status = lua_pcall(lua, 1, 1, 0);
    sandbox->is_trusted = false;
    sandbox_spend(lua, 0);
    return status ? lua_error(lua) : 1;
}

// ---- the globals --------------------------------------------------------------------------------

// Replaces functions of the table on top. A row without a function removes it.
static void replace(lua_State *lua, const luaL_Reg *rows)
{
    for (; rows->name; rows++) {
        if (rows->func) {
            lua_getfield(lua, -1, rows->name);
            lua_pushcclosure(lua, rows->func, 1);
        } else {
            lua_pushnil(lua);
        }
        lua_setfield(lua, -2, rows->name);
    }
}

static void open_with(lua_State *lua, lua_CFunction open, const luaL_Reg *rows)
{
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 1);
    replace(lua, rows);
}

static void open_json(lua_State *lua)
{
    static const luaL_Reg rows[] = {{"encode", json_encode}, {"decode", json_decode}, {0}};

    luaL_register(lua, "cjson", rows);
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, -2, "null");
}

void library_open(lua_State *lua)
{
    static const luaL_Reg base[] = {
        {"pcall", base_pcall},    {"xpcall", base_xpcall}, {"unpack", base_unpack},
        {"collectgarbage", NULL}, {"coroutine", NULL},     {"dofile", NULL},
        {"gcinfo", NULL},         {"getfenv", NULL},       {"load", NULL},
        {"loadfile", NULL},       {"loadstring", NULL},    {"newproxy", NULL},
        {"print", NULL},          {"setfenv", NULL},       {0}};
    static const luaL_Reg string[] = {{"find", pattern_find},
                                      {"match", pattern_match},
                                      {"gmatch", pattern_gmatch},
                                      {"gsub", pattern_gsub},
                                      {"rep", string_rep},
                                      {"gfind", NULL},
                                      {"dump", NULL},
                                      {0}};
    static const luaL_Reg table[] = {
        {"insert", table_insert}, {"remove", table_remove}, {"sort", table_sort}, {0}};
    static const luaL_Reg math[] = {{"random", math_random}, {"randomseed", math_randomseed}, {0}};
    int top = lua_gettop(lua);

    open_with(lua, luaopen_base, base);
    open_with(lua, luaopen_string, string);
    open_with(lua, luaopen_table, table);
    open_with(lua, luaopen_math, math);
    open_json(lua);
    lua_settop(lua, top);
}

static int refuse_read(lua_State *lua)
{
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      luaL_checkstring(lua, 2));
}

static int refuse_write(lua_State *lua)
{
    return luaL_error(lua, "Attempt to modify a readonly table");
}

void library_seal(lua_State *lua)
{
    static const luaL_Reg rows[] = {{"__index", refuse_read}, {"__newindex", refuse_write}, {0}};

    lua_createtable(lua, 0, 2);
    luaL_register(lua, NULL, rows);
    (void)lua_setmetatable(lua, LUA_GLOBALSINDEX);
}
