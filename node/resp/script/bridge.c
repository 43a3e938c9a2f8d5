// SPDX-License-Identifier: Apache-2.0
#include "node/resp/script/bridge.h"

#include "base/check.h"
#include "node/data/resp_reader.h"
#include "node/resp/info.h"
#include "node/resp/script/cache.h"
#include "node/resp/script/library.h"

#include <stdio.h>

enum { RESULT_DEPTH_MAX = 100, REFUSAL_STEPS = 200, REPL_ALL = 3 };

struct bridge {
    struct sandbox sandbox; // first: sandbox_of finds the bridge
    const struct script *script;
    const struct script_host *host; // NULL: the script is only compiled
    struct resp_out out;
    struct buffer args; // of a call, as slices
    int line;           // at which the last error was raised
    bool has_failed;
};

static struct bridge *bridge_of(lua_State *lua)
{
    return (struct bridge *)sandbox_of(lua);
}

static void push_slice(lua_State *lua, struct slice text)
{
    lua_pushlstring(lua, text.size ? (const char *)text.data : "", text.size);
}

static struct slice slice_at(lua_State *lua, int at)
{
    size_t size;
    const char *text = luaL_checklstring(lua, at, &size);

    return slice_of(text, size);
}

// Replaces the value on top by a table that has it under this name.
static int wrap(lua_State *lua, const char *name)
{
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
    return 1;
}

// If the table on top has a string under this name, pushes it.
static bool unwrap(lua_State *lua, const char *name)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == LUA_TSTRING)
        return true;
    lua_pop(lua, 1);
    return false;
}

// ---- from replies to Lua ------------------------------------------------------------------------

// The reply is RESP2, and was written by this node.
static void push_reply(lua_State *lua, struct resp_reader *reply)
{
    struct resp_token token = resp_take(reply);

    if (token.type == '+' || token.type == '-') {
        push_slice(lua, token.text);
        (void)wrap(lua, token.type == '+' ? "ok" : "err");
    } else if (token.type == ':') {
        lua_pushnumber(lua, (lua_Number)token.number);
    } else if (token.is_null) {
        lua_pushboolean(lua, false);
    } else if (token.type == '$') {
        push_slice(lua, token.text);
    } else {
        check(token.type == '*');
        lua_createtable(lua, (int)token.number, 0);
        for (int i = 1; i <= token.number; i++) {
            push_reply(lua, reply);
            lua_rawseti(lua, -2, i);
        }
    }
}

// ---- from Lua to replies ------------------------------------------------------------------------

static void write_value(lua_State *lua, struct resp_out out, int depth);

// An array ends at its first nil.
static void write_array(lua_State *lua, struct resp_out out, int depth)
{
    int count = 0;

    for (lua_rawgeti(lua, -1, 1); !lua_isnil(lua, -1); lua_rawgeti(lua, -1, ++count + 1))
        lua_pop(lua, 1);
    lua_pop(lua, 1);
    resp_array(out, (size_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        write_value(lua, out, depth + 1);
    }
}

static void refuse_resp3(lua_State *lua)
{
    static const struct {
        const char *name;
        int type;
    } forms[] = {{"double", LUA_TNUMBER},
                 {"big_number", LUA_TSTRING},
                 {"map", LUA_TTABLE},
                 {"set", LUA_TTABLE},
                 {"verbatim_string", LUA_TTABLE}};

    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        lua_pushstring(lua, forms[i].name);
        lua_rawget(lua, -2);
        if (lua_type(lua, -1) == forms[i].type)
            (void)luaL_error(lua, "scripts cannot return the RESP3 type '%s'", forms[i].name);
        lua_pop(lua, 1);
    }
}

static void write_table(lua_State *lua, struct resp_out out, int depth)
{
    bool is_error = unwrap(lua, "err");
    size_t begin = out.to->size;

    if (!is_error && !unwrap(lua, "ok")) {
        refuse_resp3(lua);
        write_array(lua, out, depth);
        return;
    }
    sandbox_spend(lua, lua_objlen(lua, -1));
    resp_error(out, slice_at(lua, -1)); // which removes line breaks
    out.to->data[begin] = is_error ? '-' : '+';
    lua_pop(lua, 1);
}

// Writes the value on top and pops it.
static void write_value(lua_State *lua, struct resp_out out, int depth)
{
    int type = lua_type(lua, -1);
    lua_Number number = type == LUA_TNUMBER ? lua_tonumber(lua, -1) : 1;

    sandbox_spend(lua, 2 + (type == LUA_TSTRING ? lua_objlen(lua, -1) / BUDGET_STEP_BYTES : 0));
    if (depth > RESULT_DEPTH_MAX || !lua_checkstack(lua, 3))
        (void)luaL_error(lua, "the result of a script can have at most 100 levels");
    if (type == LUA_TSTRING)
        resp_text(out, slice_at(lua, -1));
    else if (type == LUA_TTABLE)
        write_table(lua, out, depth);
    else if (type == LUA_TNUMBER || (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)))
        resp_number(out, number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN);
    else
        resp_null(out);
    lua_pop(lua, 1);
}

// ---- the redis table ----------------------------------------------------------------------------

// Returns why the arguments of redis.call cannot be used, or NULL.
static const char *args_read(lua_State *lua, struct bridge *bridge)
{
    bridge->args.size = 0;
    if (lua_gettop(lua) == 0)
        return "ERR Please specify at least one argument for this redis lib call";
    for (int at = 1; at <= lua_gettop(lua); at++) {
        struct slice arg;
        char digits[32];

        if (!lua_isstring(lua, at))
            return "ERR Lua redis lib command arguments must be strings or integers";
        if (lua_type(lua, at) == LUA_TNUMBER) { // Lua's own conversion keeps only 14 digits
            snprintf(digits, sizeof digits, "%.17g", lua_tonumber(lua, at));
            lua_pushstring(lua, digits);
            lua_replace(lua, at);
        }
        arg = slice_at(lua, at);
        sandbox_spend(lua, 1 + arg.size / BUDGET_STEP_BYTES);
        buffer_add(&bridge->args, &arg, sizeof arg);
    }
    return NULL;
}

static const char *call_unsupported(const struct script_host *host, struct slice name,
                                    const char *why)
{
    struct arena *arena = host->arena;

    name.size = name.size < REFUSAL_NAME_SIZE ? name.size : REFUSAL_NAME_SIZE;
    *host->refused = arena_copy(arena, name);
    host->budget->steps += REFUSAL_STEPS;
    return arena_text(arena, "%s: '%.*s'", why, (int)name.size, (const char *)name.data);
}

static const char *call_refusal(const struct bridge *bridge, const struct resp_args *args)
{
    const struct command *command = command_for(args);

    if (!command_find(args->items[0]))
        return call_unsupported(bridge->host, args->items[0],
                                "ERR Unknown Redis command called from script");
    if (!command->name)
        return "ERR Wrong number of args calling Redis command from script";
    if (command->flags & COMMAND_ALL)
        return call_unsupported(
            bridge->host, args->items[0],
            "ERR This Redis command is not allowed from script, which can use only its KEYS");
    if (!command_is_scriptable(command))
        return call_unsupported(bridge->host, args->items[0],
                                "ERR This Redis command is not allowed from script");
    if (command->flags & COMMAND_WRITES && bridge->script->is_read_only)
        return "ERR Write commands are not allowed from read-only scripts.";
    return NULL;
}

// Pushes the reply. Returns false if it is an error.
static bool call(lua_State *lua)
{
    struct bridge *bridge = bridge_of(lua);
    const struct script_host *host = bridge->host;
    const char *why = args_read(lua, bridge);
    struct resp_args args = {.items = (void *)bridge->args.data,
                             .count = (uint32_t)lua_gettop(lua)};
    struct slice reply;

    why = why ? why : call_refusal(bridge, &args);
    if (why) {
        lua_pushstring(lua, why);
        (void)wrap(lua, "err");
        return false;
    }
    if (!host->call(host->data, args.items, args.count, &reply) || host->budget->is_spent)
        (void)sandbox_stop(lua);
    push_reply(lua, &(struct resp_reader){.rest = reply});
    return reply.data[0] != '-';
}

static int redis_call(lua_State *lua)
{
    return call(lua) ? 1 : lua_error(lua);
}

static int redis_pcall(lua_State *lua)
{
    (void)call(lua);
    return 1;
}

// A message of one word gets the error code ERR.
static int redis_error_reply(lua_State *lua)
{
    const char *text = luaL_checkstring(lua, 1);

    text += *text == '-';
    (void)lua_pushfstring(lua, strchr(text, ' ') ? "%s" : "ERR %s", text);
    return wrap(lua, "err");
}

static int redis_status_reply(lua_State *lua)
{
    push_slice(lua, slice_at(lua, 1));
    return wrap(lua, "ok");
}

static int redis_sha1hex(lua_State *lua)
{
    struct slice text = slice_at(lua, 1);

    sandbox_spend(lua, 20 + text.size / 4);
    lua_pushstring(lua, digest_of(text).hex);
    return 1;
}

// A script's messages are discarded, so that no client can fill the node's log.
static int redis_log(lua_State *lua)
{
    (void)lua;
    return 0;
}

// Only the effects of a script are ever replicated.
static int redis_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

static int redis_set_repl(lua_State *lua)
{
    luaL_argcheck(lua, luaL_checknumber(lua, 1) == REPL_ALL, 1,
                  "all writes are replicated, so only redis.REPL_ALL is supported");
    return 0;
}

static int redis_setresp(lua_State *lua)
{
    luaL_argcheck(lua, luaL_checknumber(lua, 1) == 2, 1, "scripts support only RESP2");
    return 0;
}

static void open_redis(lua_State *lua)
{
    static const luaL_Reg rows[] = {{"call", redis_call},
                                    {"pcall", redis_pcall},
                                    {"error_reply", redis_error_reply},
                                    {"status_reply", redis_status_reply},
                                    {"sha1hex", redis_sha1hex},
                                    {"log", redis_log},
                                    {"replicate_commands", redis_replicate_commands},
                                    {"set_repl", redis_set_repl},
                                    {"setresp", redis_setresp},
                                    {0}};
    static const struct {
        const char *name;
        int value;
    } numbers[] = {{"LOG_DEBUG", 0},       {"LOG_VERBOSE", 1},
                   {"LOG_NOTICE", 2},      {"LOG_WARNING", 3},
                   {"REPL_NONE", 0},       {"REPL_AOF", 1},
                   {"REPL_SLAVE", 2},      {"REPL_REPLICA", 2},
                   {"REPL_ALL", REPL_ALL}, {"REDIS_VERSION_NUM", REDIS_VERSION_NUMBER}};

    luaL_register(lua, "redis", rows);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        lua_pushinteger(lua, numbers[i].value);
        lua_setfield(lua, -2, numbers[i].name);
    }
    lua_pushliteral(lua, REDIS_VERSION);
    lua_setfield(lua, -2, "REDIS_VERSION");
    lua_pop(lua, 1);
}

// ---- running ------------------------------------------------------------------------------------

static void set_list(lua_State *lua, const char *name, const struct slice *items, uint32_t count)
{
    lua_pushstring(lua, name);
    lua_createtable(lua, (int)count, 0);
    for (uint32_t i = 0; i < count; i++) {
        push_slice(lua, items[i]);
        lua_rawseti(lua, -2, (int)i + 1);
    }
    lua_rawset(lua, LUA_GLOBALSINDEX);
}

// The error handler: it notes the line of the innermost Lua function.
static int note_line(lua_State *lua)
{
    lua_Debug frame = {.currentline = -1};

    for (int level = 1; frame.currentline < 0 && lua_getstack(lua, level, &frame); level++)
        (void)lua_getinfo(lua, "l", &frame);
    bridge_of(lua)->line = frame.currentline;
    return 1;
}

// Replaces the output by the message on top.
static int fail(lua_State *lua)
{
    struct bridge *bridge = bridge_of(lua);

    sandbox_spend(lua, lua_objlen(lua, -1));
    bridge->out.to->size = 0;
    bridge->has_failed = true;
    resp_error(bridge->out, slice_at(lua, -1));
    return 0;
}

// The error value is on top.
static int fail_at_line(lua_State *lua)
{
    const struct bridge *bridge = bridge_of(lua);

    if (!lua_istable(lua, -1) || !unwrap(lua, "err"))
        (void)lua_pushfstring(lua, "ERR %s",
                              lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "unknown error");
    (void)lua_pushfstring(lua, "%s script: %s, on @user_script:%d.", lua_tostring(lua, -1),
                          digest_of(bridge->script->text).hex, bridge->line);
    return fail(lua);
}

static int execute(lua_State *lua)
{
    lua_call(lua, 0, 1);
    write_value(lua, bridge_of(lua)->out, 0);
    return 0;
}

// Leaves the compiled script, or the compiler's message, in the registry.
static int prepare(lua_State *lua)
{
    (void)sandbox_compile(lua, bridge_of(lua)->script->text);
    lua_setfield(lua, LUA_REGISTRYINDEX, "script");
    library_open(lua);
    open_redis(lua);
    library_seal(lua);
    return 0;
}

static int body(lua_State *lua)
{
    const struct bridge *bridge = bridge_of(lua);
    const struct script *script = bridge->script;

    lua_settop(lua, 0);
    lua_pushcfunction(lua, note_line);
    lua_pushcfunction(lua, execute);
    lua_getfield(lua, LUA_REGISTRYINDEX, "script");
    if (!lua_isfunction(lua, -1)) {
        (void)lua_pushfstring(lua, "ERR Error compiling script (new function): %s",
                              lua_tostring(lua, -1));
        return fail(lua);
    }
    if (!bridge->host)
        return 0;
    set_list(lua, "KEYS", script->args, script->key_count);
    set_list(lua, "ARGV", script->args + script->key_count, script->arg_count - script->key_count);
    return lua_pcall(lua, 1, 0, 1) ? fail_at_line(lua) : 0;
}

static bool bridge_enter(struct bridge *bridge)
{
    bool has_ended = sandbox_run(&bridge->sandbox, bridge->script->text, prepare, body);

    buffer_done(&bridge->args);
    if (has_ended)
        return !bridge->has_failed;
    bridge->out.to->size = 0;
    resp_error(bridge->out, slice_of_text(bridge->sandbox.refusal
                                              ? bridge->sandbox.refusal
                                              : "ERR the script failed: nothing was written"));
    return false;
}

bool bridge_script(const struct command *command, const struct resp_args *args, struct script *out)
{
    int64_t keys;

    if (!(command->flags & COMMAND_COUNTS_KEYS) || !typed_integer(args->items[2], &keys) ||
        keys < 0 || keys > args->count - FIRST_KEY)
        return false;
    *out = (struct script){.text = args->items[1],
                           .args = args->items + FIRST_KEY,
                           .key_count = (uint32_t)keys,
                           .arg_count = args->count - FIRST_KEY,
                           .is_read_only = !(command->flags & COMMAND_WRITES)};
    return true;
}

bool bridge_run(const struct script *script, const struct script_host *host, struct resp_out out)
{
    struct bridge bridge = {
        .sandbox.budget = host->budget, .script = script, .host = host, .out = out};

    rng_init(&bridge.sandbox.rng, host->seed);
    return bridge_enter(&bridge);
}

bool bridge_compile(struct slice text, struct budget *budget, struct resp_out out)
{
    struct bridge bridge = {
        .sandbox.budget = budget, .script = &(struct script){.text = text}, .out = out};

    return bridge_enter(&bridge);
}
