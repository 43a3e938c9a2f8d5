// SPDX-License-Identifier: Apache-2.0
// worker TREE ADDRESSES: a worker of compare.py. One caller and batches use the blocking calls of
// libquorate and hiredis. Several callers use their asynchronous calls, on one libuv loop.
#include "client/quorate.h"

#if __has_include(<hiredis/hiredis.h>) // clients.sh installs it, and the linters run without it
#include <hiredis/adapters/libuv.h>
#include <hiredis/hiredis.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { KEYS = 1000, BATCH = 100, VALUE_SIZE = 100 };

static char keys[KEYS][20], value[VALUE_SIZE + 1];
static struct quorate_client *blocking, *attached;
static redisContext *redis;
static redisAsyncContext *redis_attached;
static bool is_get;
static long count, in_flight;
static double end;

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "worker: %s failed\n", what);
        exit(1);
    }
}

static double seconds_of(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static const char *next_key(void)
{
    return keys[count++ % KEYS];
}

static void check_result(const struct quorate_result *result)
{
    require(result->err == 0 && (!is_get || result->found), "a request");
}

static void check_reply(const redisReply *reply)
{
    require(reply && reply->type == (is_get ? REDIS_REPLY_STRING : REDIS_REPLY_STATUS),
            "a command");
}

static void call_quorate(size_t size)
{
    struct quorate_key names[BATCH];
    struct quorate_write writes[BATCH];
    struct quorate_result *results[BATCH];

    for (size_t i = 0; i < size; i++) {
        names[i] = quorate_key("b", next_key());
        writes[i] = (struct quorate_write){.key = names[i], .value = quorate_text(value)};
    }
    if (size == 1 && is_get)
        quorate_get(blocking, names[0], NULL, results);
    else if (size == 1)
        quorate_put(blocking, names[0], writes[0].value, NULL, results);
    else if (is_get)
        quorate_get_many(blocking, names, size, NULL, results);
    else
        quorate_put_many(blocking, writes, size, NULL, results);
    for (size_t i = 0; i < size; i++) {
        check_result(results[i]);
        quorate_result_free(results[i]);
    }
}

static void call_redis(size_t size)
{
    for (size_t i = 0; i < size; i++)
        redisAppendCommand(redis, is_get ? "GET %s" : "SET %s %s", next_key(), value);
    for (size_t i = 0; i < size; i++) {
        void *reply = NULL;

        redisGetReply(redis, &reply);
        check_reply(reply);
        freeReplyObject(reply);
    }
}

static void start_call(void);

static void on_result(void *data, const struct quorate_result *result)
{
    (void)data;
    check_result(result);
    in_flight -= 1;
    start_call();
}

static void on_reply(redisAsyncContext *context, void *reply, void *data)
{
    (void)context;
    (void)data;
    check_reply(reply);
    in_flight -= 1;
    start_call();
}

static void start_call(void)
{
    if (seconds_of(CLOCK_MONOTONIC) >= end)
        return;
    in_flight += 1;
    if (redis)
        redisAsyncCommand(redis_attached, on_reply, NULL, is_get ? "GET %s" : "SET %s %s",
                          next_key(), value);
    else if (is_get)
        quorate_get_start(attached, quorate_key("b", next_key()), NULL,
                          quorate_done(on_result, NULL));
    else
        quorate_put_start(attached, quorate_key("b", next_key()), quorate_text(value), NULL,
                          quorate_done(on_result, NULL));
}

static void run(long callers)
{
    for (long i = 0; callers > 1 && i < callers; i++)
        start_call();
    while (in_flight > 0)
        uv_run(uv_default_loop(), UV_RUN_ONCE);
    while (callers <= 1 && seconds_of(CLOCK_MONOTONIC) < end)
        (redis ? call_redis : call_quorate)(callers ? 1 : BATCH);
}

static void connect_to(const char *tree, const char *addresses)
{
    struct quorate_client_options options = {.timeout_ms = 20000};
    int port = (int)strtol(strrchr(addresses, ':') + 1, NULL, 10);

    if (strcmp(tree, "redis") == 0) {
        redis = redisConnect("127.0.0.1", port);
        redis_attached = redisAsyncConnect("127.0.0.1", port);
        require(redis && redis_attached && redisLibuvAttach(redis_attached, uv_default_loop()) == 0,
                "connecting");
    } else {
        require(quorate_open(addresses, &options, &blocking) == 0 &&
                    quorate_attach(uv_default_loop(), addresses, &options, &attached) == 0,
                "connecting");
    }
}

int main(int argc, char **argv)
{
    char line[100];

    require(argc == 3, "reading the arguments");
    memset(value, 'v', VALUE_SIZE);
    for (int i = 0; i < KEYS; i++)
        snprintf(keys[i], sizeof keys[i], "user:%011d", i);
    connect_to(argv[1], argv[2]);
    printf("hiredis %d.%d.%d\n", HIREDIS_MAJOR, HIREDIS_MINOR, HIREDIS_PATCH);
    while (fflush(stdout) == 0 && fgets(line, sizeof line, stdin)) {
        double before = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
        char *rest;
        long callers = strtol(line + strlen("get"), &rest, 10);

        is_get = line[0] == 'g';
        count = 0;
        end = seconds_of(CLOCK_MONOTONIC) + strtod(rest, NULL);
        run(callers);
        printf("%ld %.0f\n", count, (seconds_of(CLOCK_PROCESS_CPUTIME_ID) - before) * 1e6);
    }
    return 0;
}
#endif
