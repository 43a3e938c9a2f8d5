// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/fronts.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json_tree.h"
#include "base/pack.h"
#include "node/dynamo/dynamo.h"
#include "node/dynamo/records.h"
#include "node/http/kv.h"
#include "node/resp/session.h"
#include "node/wire/client.h"
#include "tests/lib/world.h"

#include <stdlib.h>

enum {
    SHARDS = 4,
    PAUSE_US = 50000, // until a paused Redis session resumes
    VALUE_MAX = 128 << 10,
    PIECE_SIZE = 256, // bytes arrive in pieces, so that a parser that starts over is noticed
};

// A request of a front end that the node has not answered yet.
struct pending {
    uint64_t ticket;
    struct record_question *question; // of DynamoDB
    uint32_t id;                      // of Redis
};

struct fronts {
    struct world *world;
    struct records records;
    struct dynamo *dynamo;
    struct sessions sessions;
    struct session session;
    struct identity redis_user;
    uint64_t redis_delay_us;
    struct buffer pending;
    struct buffer input;
    struct buffer response;
    struct arena arena;
    uint64_t random;
};

static const struct reply *reply_await(struct fronts *fronts, uint64_t ticket)
{
    struct world_reply reply = world_wait(fronts->world, ticket);

    check(reply.came);
    return reply.reply;
}

// The input that has arrived with the next piece.
static struct slice arrived(const struct fronts *fronts, size_t *size)
{
    check(*size < fronts->input.size);
    *size = *size + PIECE_SIZE < fronts->input.size ? *size + PIECE_SIZE : fronts->input.size;
    return slice_of(fronts->input.data, *size);
}

// ---- the native protocol ------------------------------------------------------------------------

static void json_pack(const struct json *json, struct buffer *out)
{
    int64_t number;

    if (json->type == JSON_STRING)
        pack_raw(out, json->text);
    else if (json->type == JSON_ARRAY)
        pack_array(out, json->count);
    else if (json->type == JSON_OBJECT)
        pack_map(out, json->count);
    else if (json_to_integer(json, &number))
        pack_i64(out, number);
    else
        pack_bool(out, json->type == JSON_TRUE);
    for (const struct json *part = json->first; part; part = part->next) {
        if (json->type == JSON_OBJECT)
            pack_raw(out, part->name);
        json_pack(part, out);
    }
}

static void native_run(struct fronts *fronts, struct slice text)
{
    struct wire_decoder decoder = {0};
    struct wire_request wire;
    struct rpc_scan scan;
    struct slice method;
    struct json *parameters;
    size_t size = 0, frame;

    check(http_part(&text, ' ', &method) && json_read(&fronts->arena, text, &parameters) == 0);
    pack_array(&fronts->input, 4);
    pack_u64(&fronts->input, RPC_REQUEST);
    pack_u64(&fronts->input, 1);
    pack_raw(&fronts->input, method);
    json_pack(parameters, &fronts->input);
    rpc_scan_init(&scan, VALUE_MAX + REQUEST_FRAME_EXTRA, REQUEST_VALUES_MAX);
    while (rpc_scan_more(&scan, arrived(fronts, &size), &frame) != 0)
        ;
    check(request_decode(buffer_slice(&fronts->input), &decoder, &wire) == 0);
    if (wire.refused) {
        buffer_add_format(&fronts->response, "%s ", err_code(wire.refused));
        buffer_add_slice(&fronts->response, wire.text);
    } else {
        const struct reply *reply =
            reply_await(fronts, world_request(fronts->world, 0, &wire.request));

        buffer_add_format(&fronts->response, "%s ", reply->err ? err_code(reply->err) : "OK");
        reply_encode(wire.id, reply, &fronts->response);
    }
    wire_decoder_done(&decoder);
}

// ---- HTTP ---------------------------------------------------------------------------------------

static void http_run(struct fronts *fronts, struct slice text)
{
    struct buffer headers = {0}, body = {0};
    struct http_response response = {0};
    struct http_request http;
    struct http_scan scan;
    struct request request;
    unsigned form;
    const char *why = "";
    size_t size = 0, taken;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '|')
            buffer_add(&fronts->input, "\r\n", 2);
        else
            buffer_add_u8(&fronts->input, text.data[i]);
    }
    http_scan_init(&scan, VALUE_MAX);
    while (http_scan_more(&scan, arrived(fronts, &size), &http, &taken) != 0)
        ;
    response.status = kv_request(&http, &fronts->arena, &request, &form, &why);
    response.body = slice_of_text(why);
    if (response.status == 0)
        kv_response(reply_await(fronts, world_request(fronts->world, 0, &request)), form, &headers,
                    &body, &response);
    http_respond(&response, &fronts->response);
    http_scan_done(&scan);
    buffer_done(&headers);
    buffer_done(&body);
}

// ---- DynamoDB -----------------------------------------------------------------------------------

static bool records_ask(struct records *records, struct record_question *question,
                        const struct request *request)
{
    struct fronts *fronts = records->data;
    struct pending pending = {.question = question};

    pending.ticket =
        world_request_as(fronts->world, 0, request, (struct identity){.is_node = true});
    buffer_add(&fronts->pending, &pending, sizeof pending);
    return true;
}

static uint64_t records_wall_ms(struct records *records)
{
    return sim_wall_ms(world_node(((struct fronts *)records->data)->world, 0)->sim);
}

static const struct topology *records_topology(struct records *records)
{
    return node_topology(world_node(((struct fronts *)records->data)->world, 0)->turn.node);
}

static void dynamo_responded(void *who, const struct dynamo_response *response)
{
    struct fronts *fronts = who;

    buffer_add_format(&fronts->response, "%d ", response->status);
    buffer_add_slice(&fronts->response, response->body);
}

static void dynamo_run(struct fronts *fronts, struct slice text)
{
    struct dynamo_request request = {.now_ms = records_wall_ms(&fronts->records),
                                     .random = ++fronts->random};
    struct slice operation;

    check(http_part(&text, ' ', &operation));
    buffer_add_format(&fronts->input, "DynamoDB_20120810.");
    buffer_add_slice(&fronts->input, operation);
    request.target = buffer_slice(&fronts->input);
    request.body = text;
    dynamo_begin(fronts->dynamo, &request, dynamo_responded, fronts);
    while (records_work(&fronts->records)) {
        const struct pending *pending = (const void *)fronts->pending.data;

        for (size_t i = 0; i < fronts->pending.size / sizeof *pending; i++)
            records_reply(pending[i].question, reply_await(fronts, pending[i].ticket));
        fronts->pending.size = 0;
    }
}

// ---- Redis --------------------------------------------------------------------------------------

static void redis_ask(void *client, uint32_t id, const struct request *request)
{
    struct fronts *fronts = client;
    struct pending pending = {.id = id};

    if (request->method == METHOD_LOGIN) { // the driver's job, where nobody has to log in
        session_reply(&fronts->session, id, &(struct reply){.method = METHOD_LOGIN});
        return;
    }
    pending.ticket = world_request_as(fronts->world, 0, request, fronts->redis_user);
    buffer_add(&fronts->pending, &pending, sizeof pending);
}

// The only node needs no confirmation, so the gets need no tickets.
static void redis_get(void *client, struct quick_get *gets, uint32_t count)
{
    struct event event = {.kind = EVENT_GETS, .gets = gets, .get_count = count, .get_room = 64};

    event.who = ((struct fronts *)client)->redis_user;
    turn_step(&world_node(((struct fronts *)client)->world, 0)->turn, &event);
}

static int redis_refusal(void *client, const struct request *request, const char **out_why)
{
    struct fronts *fronts = client;

    return node_refusal(world_node(fronts->world, 0)->turn.node, &fronts->redis_user, request,
                        out_why);
}

static void redis_expect(void *client, const struct key *named, size_t count)
{
    node_expect(world_node(((struct fronts *)client)->world, 0)->turn.node, named, count);
}

static struct buffer *redis_output(void *client)
{
    return &((struct fronts *)client)->response;
}

static bool redis_has_room(void *client, size_t size)
{
    return size <= ((struct fronts *)client)->sessions.held_max;
}

static const char *redis_address(void *client, uint64_t member)
{
    (void)client;
    (void)member;
    return "127.0.0.1:6379";
}

static bool redis_knows(void *client)
{
    struct fronts *fronts = client;

    return node_knows(world_node(fronts->world, 0)->turn.node, &fronts->redis_user);
}

static void redis_log_out(void *client)
{
    (void)client;
}

static void redis_encode(struct slice text, struct buffer *out)
{
    struct slice command, word;

    while (http_part(&text, '|', &command)) {
        size_t count = 0;

        for (struct slice rest = command; http_part(&rest, ' ', &word);)
            count += word.size > 0;
        buffer_add_format(out, "*%zu\r\n", count);
        while (http_part(&command, ' ', &word)) {
            if (word.size)
                buffer_add_format(out, "$%zu\r\n%.*s\r\n", word.size, (int)word.size,
                                  (const char *)word.data);
        }
    }
}

static void redis_clock_set(struct fronts *fronts)
{
    fronts->sessions.now_ms = fronts->sessions.expiry_ms = records_wall_ms(&fronts->records);
}

static void redis_settle(struct fronts *fronts)
{
    while (!session_is_idle(&fronts->session)) {
        for (size_t at = 0; at < fronts->pending.size; at += sizeof(struct pending)) {
            const struct pending *pending = (const void *)(fronts->pending.data + at);

            if (fronts->redis_delay_us)
                world_run(fronts->world, fronts->redis_delay_us);
            session_reply(&fronts->session, pending->id, reply_await(fronts, pending->ticket));
        }
        fronts->pending.size = 0;
        if (fronts->session.is_paused) {
            world_run(fronts->world, PAUSE_US);
            redis_clock_set(fronts);
        }
        session_resume(&fronts->session);
        session_work(&fronts->session);
    }
    fronts->pending.size = 0; // replies to the release of locks
}

static void redis_run(struct fronts *fronts, struct slice text, bool is_encoded)
{
    size_t size = 0, taken = 0, step = 0;

    if (is_encoded)
        buffer_add_slice(&fronts->input, text);
    else
        redis_encode(text, &fronts->input);
    redis_clock_set(fronts);
    while (taken < fronts->input.size) {
        if (step == 0 && size < fronts->input.size)
            arrived(fronts, &size);
        step = session_take(&fronts->session, slice_of(fronts->input.data + taken, size - taken));
        taken += step;
        redis_settle(fronts);
    }
    if (fronts->session.is_over) {
        session_done(&fronts->session);
        session_init(&fronts->session, &fronts->sessions, fronts);
    }
}

static struct slice redis_user(void *client)
{
    return ((struct fronts *)client)->redis_user.user;
}

static bool redis_has_lock_sets(void *client)
{
    (void)client;
    return true;
}

static void redis_init(struct fronts *fronts)
{
    static const struct session_calls calls = {.ask = redis_ask,
                                               .refusal = redis_refusal,
                                               .expect = redis_expect,
                                               .output = redis_output,
                                               .has_room = redis_has_room,
                                               .address = redis_address,
                                               .knows = redis_knows,
                                               .log_out = redis_log_out,
                                               .get = redis_get,
                                               .user = redis_user,
                                               .has_lock_sets = redis_has_lock_sets};

    fronts->sessions = (struct sessions){.calls = &calls,
                                         .value_max = VALUE_MAX,
                                         .commands_max = 128,
                                         .held_max = 64 << 20,
                                         .may_flush = true,
                                         .may_submit = true,
                                         .self = world_node(fronts->world, 0)->member.id,
                                         .shards = SHARDS,
                                         .seed = records_topology(&fronts->records)->seed};
    session_init(&fronts->session, &fronts->sessions, fronts);
}

// ---- all of them --------------------------------------------------------------------------------

struct fronts *fronts_new(void)
{
    static const struct records_driver driver = {
        .ask = records_ask, .wall_ms = records_wall_ms, .topology = records_topology};
    struct fronts *fronts = memory_new(sizeof *fronts);

    fronts->world = world_new(&(struct world_settings){
        .nodes = 1, .seed = 1, .delay_us_max = 1, .value_size_max = VALUE_MAX, .indexed = true});
    check(world_init(fronts->world, SHARDS, 1) == 0);
    world_run(fronts->world, 10000000);
    records_init(&fronts->records, &driver, fronts);
    fronts->dynamo = dynamo_new(&fronts->records.store);
    redis_init(fronts);
    return fronts;
}

void fronts_use_programs(struct fronts *fronts, bool is_on)
{
    fronts->sessions.may_submit = is_on;
}

void fronts_delay_redis(struct fronts *fronts, uint64_t us)
{
    fronts->redis_delay_us = us;
}

void fronts_log_in(struct fronts *fronts, struct identity who)
{
    fronts->redis_user = who;
}

struct world *fronts_world(struct fronts *fronts)
{
    return fronts->world;
}

struct session *fronts_session(struct fronts *fronts)
{
    return &fronts->session;
}

void fronts_free(struct fronts *fronts)
{
    session_done(&fronts->session);
    sessions_done(&fronts->sessions);
    records_end(&fronts->records);
    dynamo_free(fronts->dynamo);
    world_free(fronts->world);
    buffer_done(&fronts->pending);
    buffer_done(&fronts->input);
    buffer_done(&fronts->response);
    arena_done(&fronts->arena);
    free(fronts);
}

struct slice fronts_run(struct fronts *fronts, struct slice request)
{
    struct slice front;

    fronts->input.size = fronts->response.size = 0;
    arena_reset(&fronts->arena);
    check(http_part(&request, ' ', &front));
    if (slice_is(front, "native"))
        native_run(fronts, request);
    else if (slice_is(front, "http"))
        http_run(fronts, request);
    else if (slice_is(front, "dynamo"))
        dynamo_run(fronts, request);
    else if (slice_is(front, "redis") || slice_is(front, "resp"))
        redis_run(fronts, request, slice_is(front, "resp"));
    return buffer_slice(&fronts->response);
}
