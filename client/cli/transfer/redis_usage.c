// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/redis_usage.h"

#include "base/buffer.h"
#include "client/cli/cli_options.h"

#include <stdio.h>

// The command line does not link the Redis front end. load_redis_test.sh compares this list with
// the commands and subcommands that a node serves.
static const char served[] =
    " append asking auth client client|getname client|id client|info client|list client|no-evict"
    " client|no-touch client|setinfo client|setname cluster cluster|info cluster|keyslot"
    " cluster|myid cluster|nodes cluster|shards cluster|slots command command|count command|info"
    " config config|get config|resetstat copy dbsize decr decrby del discard echo eval eval_ro"
    " evalsha evalsha_ro exec exists expire expireat expiretime flushall flushdb get getdel"
    " getex getrange getset hdel hello hexists hget hgetall hincrby hincrbyfloat hkeys hlen"
    " hmget hmset host: hrandfield hscan hset hsetnx hstrlen hvals incr incrby incrbyfloat info"
    " keys mget mset multi persist pexpire pexpireat pexpiretime ping post psetex pttl quit"
    " quorate readonly readwrite rename renamenx reset sadd scan scard script script|exists"
    " script|flush script|kill script|load sdiff select set setex setnx setrange sinter"
    " sintercard sismember slowlog slowlog|get slowlog|len slowlog|reset smembers smismember"
    " spop srandmember srem sscan strlen substr sunion time touch ttl type unlink unwatch wait"
    " watch ";

// Replicas, redis-cli and the copy itself send these.
static const char incidental[] = " command|docs memory memory|usage psync replconf sync ";

static const struct {
    const char *names; // NULL: those that are not served
    const char *warning;
} findings[] = {{NULL, "commands in use that quorate lacks"},
                {" flushall flushdb ", "commands in use that need --redis-flush yes"},
                {" eval eval_ro evalsha evalsha_ro exec watch ",
                 "commands in use that quorate runs atomically only on one key"}};

enum { FINDINGS = sizeof findings / sizeof *findings };

// Reads a line such as "cmdstat_client|list:calls=3,usec=20".
static void line_classify(const char *line, struct buffer lists[FINDINGS])
{
    char name[64], calls[24], word[sizeof name + 2];
    bool is_lacking;

    if (sscanf(line, "cmdstat_%63[-A-Za-z0-9_.|]:calls=%23[0-9]", name, calls) != 2 ||
        calls[0] == '0')
        return;
    (void)snprintf(word, sizeof word, " %s ", name);
    is_lacking = !strstr(served, word) && !strstr(incidental, word) && !strstr(word, "|help ");
    for (size_t i = 0; i < FINDINGS; i++) {
        if (findings[i].names ? strstr(findings[i].names, word) != NULL : is_lacking)
            buffer_add_format(&lists[i], "%s%s (%s)", lists[i].size ? ", " : "", name, calls);
    }
}

void redis_usage_report(const char *address, struct slice commandstats)
{
    struct buffer lists[FINDINGS] = {0}, text = {0};
    char *rest;

    buffer_add_slice(&text, commandstats);
    buffer_add_u8(&text, 0);
    rest = (char *)text.data;
    if (!strstr(rest, "cmdstat_"))
        complain("%s: the server has no INFO commandstats, so its commands were not checked",
                 address);
    while (rest)
        line_classify(strsep(&rest, "\n"), lists);
    for (size_t i = 0; i < FINDINGS; i++) {
        if (lists[i].size)
            complain("%s: %s (calls): %.*s", address, findings[i].warning, (int)lists[i].size,
                     (const char *)lists[i].data);
        buffer_done(&lists[i]);
    }
    buffer_done(&text);
}
