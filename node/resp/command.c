// SPDX-License-Identifier: Apache-2.0
#include "node/resp/command.h"

#include "node/resp/cluster.h"
#include "node/resp/conditional.h"
#include "node/resp/connection.h"
#include "node/resp/dump.h"
#include "node/resp/expiry.h"
#include "node/resp/fields.h"
#include "node/resp/info.h"
#include "node/resp/key.h"
#include "node/resp/listing/scan.h"
#include "node/resp/own.h"
#include "node/resp/rename.h"
#include "node/resp/script/api.h"
#include "node/resp/sorted/api.h"
#include "node/resp/text.h"

enum {
    ALL = COMMAND_ALL,
    KEEPS = COMMAND_KEEPS,
    LOGIN = COMMAND_ALONE | COMMAND_OPEN,
    NOW = COMMAND_AT_ONCE,
    OPEN = COMMAND_OPEN,
    WRITES = COMMAND_WRITES,
    CHANGES = WRITES | KEEPS,
    DERIVES = CHANGES | COMMAND_DERIVES,
    COMPARES = DERIVES | COMMAND_COMPARES,
    IF_OPTIONS = COMMAND_IF_OPTIONS,
    ADDS = WRITES | COMMAND_ADDS,
    EVALS = COMMAND_COUNTS_KEYS | COMMAND_LINEARIZABLE,
    ERASES = WRITES | ALL
};

// Arity, first and last key and the step between keys are those of Redis.
const struct command commands[] = {
    {"append", 3, 1, 1, 1, COMPARES, conditional_append},
    {"asking", 1, 0, 0, 0, 0, connection_ok},
    {"auth", -2, 0, 0, 0, LOGIN, connection_auth},
    {"client", -2, 0, 0, 0, 0, connection_client},
    {"cluster", -2, 0, 0, 0, 0, cluster_command},
    {"command", -1, 0, 0, 0, 0, connection_command},
    {"config", -2, 0, 0, 0, 0, connection_config},
    {"copy", -3, 1, 2, 1, DERIVES, rename_copy},
    {"dbsize", 1, 0, 0, 0, ALL, scan_dbsize},
    {"decr", 2, 1, 1, 1, ADDS, text_decr},
    {"decrby", 3, 1, 1, 1, ADDS, text_decrby},
    {"del", -2, 1, -1, 1, CHANGES, key_del},
    {"discard", 1, 0, 0, 0, NOW, connection_discard},
    {"dump", 2, 1, 1, 1, KEEPS, dump_start},
    {"echo", 2, 0, 0, 0, 0, connection_echo},
    {"eval", -3, 0, 0, 0, EVALS | WRITES, script_eval},
    {"eval_ro", -3, 0, 0, 0, EVALS, script_eval},
    {"evalsha", -3, 0, 0, 0, EVALS | WRITES, script_evalsha},
    {"evalsha_ro", -3, 0, 0, 0, EVALS, script_evalsha},
    {"exec", 1, 0, 0, 0, NOW, connection_exec},
    {"exists", -2, 1, -1, 1, KEEPS, key_exists},
    {"expire", -3, 1, 1, 1, DERIVES | IF_OPTIONS, expiry_expire},
    {"expireat", -3, 1, 1, 1, DERIVES | IF_OPTIONS, expiry_expireat},
    {"expiretime", 2, 1, 1, 1, KEEPS, expiry_expiretime},
    {"flushall", -1, 0, 0, 0, ERASES, scan_flushall},
    {"flushdb", -1, 0, 0, 0, ERASES, scan_flushdb},
    {"get", 2, 1, 1, 1, 0, text_get},
    {"getdel", 2, 1, 1, 1, COMPARES, conditional_getdel},
    {"getex", -2, 1, 1, 1, CHANGES, expiry_getex},
    {"getrange", 4, 1, 1, 1, 0, text_getrange},
    {"getset", 3, 1, 1, 1, COMPARES, conditional_getset},
    {"hdel", -3, 1, 1, 1, WRITES, hash_hdel},
    {"hello", -1, 0, 0, 0, LOGIN, connection_hello},
    {"hexists", 3, 1, 1, 1, 0, hash_hexists},
    {"hget", 3, 1, 1, 1, 0, hash_hget},
    {"hgetall", 2, 1, 1, 1, KEEPS, hash_hgetall},
    {"hincrby", 4, 1, 1, 1, ADDS, hash_hincrby},
    {"hincrbyfloat", 4, 1, 1, 1, COMPARES, conditional_hincrbyfloat},
    {"hkeys", 2, 1, 1, 1, KEEPS, hash_hkeys},
    {"hlen", 2, 1, 1, 1, KEEPS, hash_hlen},
    {"hmget", -3, 1, 1, 1, 0, hash_hmget},
    {"hmset", -4, 1, 1, 1, WRITES, hash_hmset},
    {"host:", -1, 0, 0, 0, NOW | OPEN, connection_stranger},
    {"hrandfield", -2, 1, 1, 1, KEEPS, pick_hrandfield},
    {"hscan", -3, 1, 1, 1, KEEPS, scan_hscan},
    {"hset", -4, 1, 1, 1, WRITES, hash_hset},
    {"hsetnx", 4, 1, 1, 1, COMPARES, conditional_hsetnx},
    {"hstrlen", 3, 1, 1, 1, 0, hash_hstrlen},
    {"hvals", 2, 1, 1, 1, KEEPS, hash_hvals},
    {"incr", 2, 1, 1, 1, ADDS, text_incr},
    {"incrby", 3, 1, 1, 1, ADDS, text_incrby},
    {"incrbyfloat", 3, 1, 1, 1, COMPARES, conditional_incrbyfloat},
    {"info", -1, 0, 0, 0, 0, info_info},
    {"keys", 2, 0, 0, 0, ALL, scan_keys},
    {"memory", -2, 2, 2, 1, KEEPS, key_memory},
    {"mget", -2, 1, -1, 1, 0, text_mget},
    {"mset", -3, 1, -1, 2, CHANGES, text_mset},
    {"multi", 1, 0, 0, 0, NOW, connection_multi},
    {"persist", 2, 1, 1, 1, CHANGES, expiry_persist},
    {"pexpire", -3, 1, 1, 1, DERIVES | IF_OPTIONS, expiry_pexpire},
    {"pexpireat", -3, 1, 1, 1, DERIVES | IF_OPTIONS, expiry_pexpireat},
    {"pexpiretime", 2, 1, 1, 1, KEEPS, expiry_pexpiretime},
    {"ping", -1, 0, 0, 0, 0, connection_ping},
    {"post", -1, 0, 0, 0, NOW | OPEN, connection_stranger},
    {"psetex", 4, 1, 1, 1, CHANGES, text_psetex},
    {"pttl", 2, 1, 1, 1, KEEPS, expiry_pttl},
    {"quit", -1, 0, 0, 0, NOW | OPEN, connection_quit},
    {"quorate", -2, 2, 2, 1, WRITES, own_command},
    {"readonly", 1, 0, 0, 0, 0, connection_ok},
    {"readwrite", 1, 0, 0, 0, 0, connection_ok},
    {"rename", 3, 1, 2, 1, DERIVES, rename_start},
    {"renamenx", 3, 1, 2, 1, DERIVES, rename_start},
    {"reset", 1, 0, 0, 0, NOW | LOGIN, connection_reset},
    {"restore", -4, 1, 1, 1, DERIVES, dump_restore},
    {"role", 1, 0, 0, 0, 0, info_role},
    {"sadd", -3, 1, 1, 1, WRITES, set_sadd},
    {"scan", -2, 0, 0, 0, ALL, scan_scan},
    {"scard", 2, 1, 1, 1, KEEPS, set_scard},
    {"script", -2, 0, 0, 0, COMMAND_ALONE | WRITES, script_command},
    {"sdiff", -2, 1, -1, 1, KEEPS, set_sdiff},
    {"select", 2, 0, 0, 0, 0, connection_select},
    {"set", -3, 1, 1, 1, COMPARES | IF_OPTIONS, text_set},
    {"setex", 4, 1, 1, 1, CHANGES, text_setex},
    {"setnx", 3, 1, 1, 1, COMPARES, conditional_setnx},
    {"setrange", 4, 1, 1, 1, COMPARES, conditional_setrange},
    {"sinter", -2, 1, -1, 1, KEEPS, set_sinter},
    {"sintercard", -3, 2, -1, 1, KEEPS, set_sintercard},
    {"sismember", 3, 1, 1, 1, 0, set_sismember},
    {"slowlog", -2, 0, 0, 0, 0, info_slowlog},
    {"smembers", 2, 1, 1, 1, KEEPS, set_smembers},
    {"smismember", -3, 1, 1, 1, 0, set_smismember},
    {"spop", -2, 1, 1, 1, DERIVES, pick_spop},
    {"srandmember", -2, 1, 1, 1, KEEPS, pick_srandmember},
    {"srem", -3, 1, 1, 1, WRITES, set_srem},
    {"sscan", -3, 1, 1, 1, KEEPS, scan_sscan},
    {"strlen", 2, 1, 1, 1, 0, text_strlen},
    {"substr", 4, 1, 1, 1, 0, text_getrange},
    {"sunion", -2, 1, -1, 1, KEEPS, set_sunion},
    {"time", 1, 0, 0, 0, 0, connection_time},
    {"touch", -2, 1, -1, 1, KEEPS, key_exists},
    {"ttl", 2, 1, 1, 1, KEEPS, expiry_ttl},
    {"type", 2, 1, 1, 1, KEEPS, key_type},
    {"unlink", -2, 1, -1, 1, CHANGES, key_del},
    {"unwatch", 1, 0, 0, 0, 0, watched_unwatch},
    {"wait", 3, 0, 0, 0, ALL, info_wait},
    {"watch", -2, 1, -1, 1, NOW | COMMAND_ALONE, watched_watch},
    {"zadd", -4, 1, 1, 1, DERIVES, sorted_zadd},
    {"zcard", 2, 1, 1, 1, KEEPS, sorted_zcard},
    {"zcount", 4, 1, 1, 1, KEEPS, sorted_range},
    {"zincrby", 4, 1, 1, 1, COMPARES, sorted_zincrby},
    {"zlexcount", 4, 1, 1, 1, KEEPS, sorted_range},
    {"zmpop", -4, 2, -1, 1, DERIVES, sorted_zmpop},
    {"zmscore", -3, 1, 1, 1, 0, sorted_zmscore},
    {"zpopmax", -2, 1, 1, 1, DERIVES, sorted_pop},
    {"zpopmin", -2, 1, 1, 1, DERIVES, sorted_pop},
    {"zrandmember", -2, 1, 1, 1, KEEPS, pick_zrandmember},
    {"zrange", -4, 1, 1, 1, KEEPS, sorted_range},
    {"zrangebylex", -4, 1, 1, 1, KEEPS, sorted_range},
    {"zrangebyscore", -4, 1, 1, 1, KEEPS, sorted_range},
    {"zrank", -3, 1, 1, 1, KEEPS, sorted_rank},
    {"zrem", -3, 1, 1, 1, WRITES, sorted_zrem},
    {"zremrangebylex", 4, 1, 1, 1, DERIVES, sorted_range},
    {"zremrangebyrank", 4, 1, 1, 1, DERIVES, sorted_range},
    {"zremrangebyscore", 4, 1, 1, 1, DERIVES, sorted_range},
    {"zrevrange", -4, 1, 1, 1, KEEPS, sorted_range},
    {"zrevrangebylex", -4, 1, 1, 1, KEEPS, sorted_range},
    {"zrevrangebyscore", -4, 1, 1, 1, KEEPS, sorted_range},
    {"zrevrank", -3, 1, 1, 1, KEEPS, sorted_rank},
    {"zscan", -3, 1, 1, 1, KEEPS, scan_zscan},
    {"zscore", 3, 1, 1, 1, 0, sorted_zscore},
    {0},
};

const size_t command_count = sizeof commands / sizeof commands[0] - 1;

// ---- what is run instead ------------------------------------------------------------------------

static void start_unknown(struct task *task)
{
    struct slice name = task->args[0];
    struct buffer text = {0};
    size_t begin;

    refusals_add(task->session, name, "it is not supported");
    buffer_add_format(&text, "ERR unknown command '%.*s', with args beginning with: ",
                      name.size < 128 ? (int)name.size : 128, (const char *)name.data);
    begin = text.size;
    for (uint32_t i = 1; i < task->count && text.size - begin < 128; i++) {
        size_t room = 128 - (text.size - begin);
        struct slice arg = task->args[i];

        buffer_add_format(&text, "'%.*s' ", (int)(arg.size < room ? arg.size : room),
                          (const char *)arg.data);
    }
    resp_error(task_out(task), buffer_slice(&text));
    buffer_done(&text);
    task_done(task);
}

static void start_misused(struct task *task)
{
    say_error(task, "ERR wrong number of arguments for '%s' command",
              command_find(task->args[0])->name);
}

static void start_queued(struct task *task)
{
    resp_simple(task_out(task), "QUEUED");
    task_done(task);
}

static void start_scarce(struct task *task)
{
    say_error(task, "TRYAGAIN no memory to queue more commands after MULTI");
}

static void start_stale(struct task *task)
{
    say_error(task, "TRYAGAIN the command waited too long while this node was paused, busy or "
                    "checking a password: nothing was written");
}

const struct command command_stale = {.name = "", .start = start_stale};
const struct command command_queued = {.name = "", .start = start_queued};
const struct command command_scarce = {.name = "", .start = start_scarce};
const struct command command_closed = {.start = say_log_in};

// ---- finding ------------------------------------------------------------------------------------

static int compare(struct slice name, const char *command)
{
    for (size_t i = 0; i < name.size; i++) {
        int byte = name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] | 0x20 : name.data[i];

        if (byte != command[i] || !command[i])
            return byte < (uint8_t)command[i] ? -1 : 1;
    }
    return -(uint8_t)command[name.size];
}

const struct command *command_find(struct slice name)
{
    size_t first = 0, end = command_count;
    int initial = name.size ? name.data[0] | 0x20 : 0; // every command begins with a letter

    while (first < end) {
        size_t middle = (first + end) / 2;
        int order = initial - commands[middle].name[0];

        if (order == 0)
            order = compare(name, commands[middle].name);
        if (order == 0)
            return &commands[middle];
        if (order < 0)
            end = middle;
        else
            first = middle + 1;
    }
    return NULL;
}

const struct command *command_for(const struct resp_args *args)
{
    static const struct command unknown = {.start = start_unknown};
    static const struct command misused = {.start = start_misused};
    const struct command *command = command_find(args->items[0]);
    int count = (int)args->count;

    if (!command)
        return &unknown;
    if (command->arity >= 0 ? count != command->arity : count < -command->arity)
        return &misused;
    return command;
}

struct key_positions command_key_positions(const struct command *command,
                                           const struct resp_args *args)
{
    int64_t first = command->first, end = command->last + 1, count;

    if (command->last < 0)
        end += args->count;
    if (command->flags & COMMAND_COUNTS_KEYS && typed_integer(args->items[2], &count) &&
        count > 0 && count < args->count) {
        first = 3;
        end = first + count;
    }
    if ((command->start == set_sintercard || command->start == sorted_zmpop) &&
        typed_integer(args->items[1], &count) && count > 0 && count < args->count)
        end = first + count;
    if (first == 0)
        return (struct key_positions){0, 0, 1};
    return (struct key_positions){(uint32_t)first, end < args->count ? (uint32_t)end : args->count,
                                  command->step ? (uint32_t)command->step : 1};
}

bool command_is_scriptable(const struct command *command)
{
    static const char *const keyless[] = {"echo", "ping", "time"};

    for (size_t i = 0; i < sizeof keyless / sizeof *keyless; i++) {
        if (strcmp(command->name, keyless[i]) == 0)
            return true;
    }
    return command->first && !(command->flags & COMMAND_AT_ONCE) &&
           strcmp(command->name, "quorate") != 0;
}
