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
    " config config|get config|resetstat copy dbsize decr decrby del discard dump echo eval"
    " eval_ro evalsha evalsha_ro exec exists expire expireat expiretime flushall flushdb get"
    " getdel getex getrange getset hdel hello hexists hget hgetall hincrby hincrbyfloat hkeys hlen"
    " hmget hmset host: hrandfield hscan hset hsetnx hstrlen hvals incr incrby incrbyfloat info"
    " keys memory memory|usage mget mset multi persist pexpire pexpireat pexpiretime ping post"
    " psetex pttl quit quorate readonly readwrite rename renamenx reset restore role sadd scan"
    " scard script script|exists"
    " script|flush script|kill script|load sdiff select set setex setnx setrange sinter"
    " sintercard sismember slowlog slowlog|get slowlog|len slowlog|reset smembers smismember"
    " spop srandmember srem sscan strlen substr sunion time touch ttl type unlink unwatch wait"
    " watch zadd zcard zcount zincrby zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange "
    "zrangebylex zrangebyscore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore "
    "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore ";

// Replicas, redis-cli and the copy itself send these.
static const char incidental[] = " command|docs psync replconf sync ";

static const struct {
    const char *names; // NULL: those that are not served
    const char *warning;
} findings[] = {{NULL, "commands in use that quorate lacks"},
                {" flushall flushdb ", "commands in use that need --redis-flush yes"},
                {" eval eval_ro evalsha evalsha_ro watch ",
                 "commands in use that need one key, or keys with one hash tag"},
                {" multi ", "MULTI is in use, and a fault can stop a block between two hash tags; "
                            "give related keys one tag"}};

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

static char *info_fetch(struct redis_link *link, const char *command, struct buffer *out)
{
    redis_link_add(link, (struct slice){0}, "%s", command);
    out->size = 0;
    buffer_add_slice(out, redis_link_reply(link).text);
    buffer_add_u8(out, 0);
    return (char *)out->data;
}

// A replica counts only the effects of its master's writes, and the reads of its own clients.
static void replica_report(const char *address, const char *info)
{
    const char *fields = strstr(info, "\nmaster_host:");
    char host[256], port[8];

    if (fields && sscanf(fields, " master_host:%255[!-~] master_port:%7[0-9]", host, port) == 2)
        complain("%s: this is a replica, so its statistics lack the commands that the application "
                 "sends to the master; repeat --dry-run with --from-redis %s%s%s:%s",
                 address, strchr(host, ':') ? "[" : "", host, strchr(host, ':') ? "]" : "", port);
}

void redis_usage_report(struct redis_link *link, const char *address)
{
    struct buffer lists[FINDINGS] = {0}, text = {0};
    char *rest;

    replica_report(address, info_fetch(link, "INFO replication", &text));
    rest = info_fetch(link, "INFO commandstats", &text);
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
