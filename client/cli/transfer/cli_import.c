// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_import.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json_tree.h"
#include "client/cli/cli_options.h"
#include "client/lib/api.h"
#include "node/dynamo/dynamo.h"
#include "node/dynamo/records.h"

#include <stdlib.h>

struct import {
    struct records records;
    struct dynamo *dynamo;
    struct quorate_client *client;
    uv_timer_t tick;
    int store_err; // of the last request that failed
    bool has_sent_writes;
};

struct item {
    struct import *import;
    struct quorate_done done;
    uint64_t started_ns;
};

// ---- requests to the cluster --------------------------------------------------------------------

static void work(struct import *import)
{
    while (records_work(&import->records))
        ;
}

static void on_answer(void *data, const struct quorate_result *result)
{
    struct import *import = records_of(data)->data;
    const struct reply failure = {.err = result->err, .text = slice_of_text(result->message)};
    bool has_reply = !result->err || result->err == ERR_PRECONDITION;

    if (!has_reply)
        import->store_err = result->err;
    records_reply(data, has_reply ? &((const struct result_box *)result)->keys : &failure);
    work(import);
}

static bool ask(struct records *records, struct record_question *question,
                const struct request *request)
{
    struct import *import = records->data;

    import->has_sent_writes |= method_writes(request->method);
    return ask_start(import->client, (struct ask){.request = *request, .is_record = true},
                     quorate_done(on_answer, question));
}

static uint64_t wall_ms(struct records *records)
{
    (void)records;
    return cli_wall_ms();
}

static const struct topology *topology(struct records *records)
{
    return client_topology(((struct import *)records->data)->client);
}

static void on_tick(uv_timer_t *timer)
{
    struct import *import = timer->data;

    records_tick(&import->records);
    dynamo_tick(import->dynamo, &(struct dynamo_duty){.now_ms = cli_wall_ms(),
                                                      .monotonic_ms = uv_now(timer->loop)});
    work(import);
}

// ---- responses ----------------------------------------------------------------------------------

static bool is_exception(const struct json *body, const char *name)
{
    struct slice type = json_member_text(body, "__type");

    return type.size && memmem(type.data, type.size, name, strlen(name));
}

static int exception_err(const struct import *import, const struct json *body)
{
    if (is_exception(body, "InternalServerError"))
        return import->store_err ? import->store_err : ERR_TIMEOUT;
    if (is_exception(body, "ProvisionedThroughputExceeded"))
        return ERR_OVERLOADED;
    if (is_exception(body, "TransactionConflict"))
        return ERR_AGAIN;
    if (is_exception(body, "LimitExceeded"))
        return ERR_DISK_FULL;
    return is_exception(body, "AccessDenied") ? ERR_DENIED : ERR_INVALID;
}

// The message can quote the item, so its control characters are replaced.
static const char *exception_text(struct arena *arena, const struct json *body)
{
    struct slice message =
        json_member_text(body, json_member(body, "Message") ? "Message" : "message");
    char *text = arena_new(arena, message.size + 1);

    if (is_exception(body, "ResourceNotFound"))
        return "the table does not exist: create it first, with the keys of the exported table";
    for (size_t i = 0; i < message.size; i++)
        text[i] = (char)(message.data[i] < ' ' ? '?' : message.data[i]);
    return text;
}

static void on_response(void *who, const struct dynamo_response *response)
{
    struct item *item = who;
    struct quorate_result result = {.message = "",
                                    .elapsed_us = (uv_hrtime() - item->started_ns) / 1000};
    struct arena arena = {0};
    struct json *body = NULL;

    if (response->status != 200) {
        (void)json_read(&arena, response->body, &body);
        result.err = exception_err(item->import, body);
        result.message = exception_text(&arena, body);
        result.unknown = is_exception(body, "InternalServerError") && item->import->has_sent_writes;
    }
    item->done.call(item->done.data, &result);
    arena_done(&arena);
    free(item);
}

void import_put(struct import *import, struct quorate_bytes body, struct quorate_done done)
{
    const struct dynamo_request request = {.target = slice_of_text("DynamoDB_20120810.PutItem"),
                                           .body = slice_of_bytes(body),
                                           .now_ms = cli_wall_ms()};
    struct item *item = memory_new(sizeof *item);

    *item = (struct item){import, done, uv_hrtime()};
    dynamo_begin(import->dynamo, &request, on_response, item);
    work(import);
}

// ---- beginning and end --------------------------------------------------------------------------

struct import *import_new(struct quorate_client *client, uv_loop_t *loop)
{
    static const struct records_driver driver = {
        .ask = ask, .wall_ms = wall_ms, .topology = topology};
    struct import *import = memory_new(sizeof *import);

    import->client = client;
    records_init(&import->records, &driver, import);
    import->dynamo = dynamo_new(&import->records.store);
    check(uv_timer_init(loop, &import->tick) == 0);
    import->tick.data = import;
    uv_timer_start(&import->tick, on_tick, RECORDS_TICK_MS, RECORDS_TICK_MS);
    return import;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void import_free(struct import *import)
{
    if (!import)
        return;
    while (!TAILQ_EMPTY(&import->records.underway) || !TAILQ_EMPTY(&import->records.deferred))
        (void)uv_run(import->tick.loop, UV_RUN_ONCE);
    records_end(&import->records);
    dynamo_free(import->dynamo);
    uv_close((uv_handle_t *)&import->tick, on_closed);
}
