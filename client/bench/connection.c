// SPDX-License-Identifier: Apache-2.0
//
//      down ──▶ connecting ──▶ up            connecting: also until a login is answered
//        ▲          │ failed    │ lost
//        └──────── closing ◀────┘            ended: no way back
#include "client/bench/connection.h"

#include "base/backoff.h"
#include "base/check.h"
#include "base/err.h"

#include <stdlib.h>

#define NS_PER_MS UINT64_C(1000000)

enum { PAUSE_MS = 50, PAUSE_MS_MAX = 1600, CONNECT_MS = 3000, KEEP = 1 << 20 };

static struct connection *connection_of(struct stream *stream)
{
    return (struct connection *)stream;
}

void connection_init(struct connection *connection, const struct connection_setup *setup,
                     const struct address *address)
{
    uint32_t depth = setup->depth;

    check(depth >= 1 && depth <= DEPTH_MAX);
    *connection = (struct connection){.setup = setup, .address = address};
    connection->fresh = memory_new(depth * sizeof *connection->fresh);
    connection->free = memory_new(depth * sizeof *connection->free);
    connection->order = memory_new(depth * sizeof *connection->order);
    connection->sent_ns = memory_new(depth * sizeof *connection->sent_ns);
    connection->writes = memory_new(depth * sizeof *connection->writes);
    connection->speech = (struct speech){.phrases = setup->phrases, .decoder = setup->decoder};
    for (uint32_t slot = 0; slot < depth; slot++)
        connection->free[connection->free_count++] = depth - 1 - slot;
}

void connection_done(struct connection *connection)
{
    free(connection->fresh);
    free(connection->free);
    free(connection->order);
    free(connection->sent_ns);
    free(connection->writes);
}

// ---- going down ---------------------------------------------------------------------------------

// All questions are lost, those sent before then with ERR_TIMEOUT.
static void slots_lose(struct connection *connection, int err, uint64_t sent_before_ns)
{
    for (uint32_t slot = 0; slot < connection->setup->depth; slot++) {
        uint64_t sent_ns = connection->sent_ns[slot];

        if (sent_ns == 0)
            continue;
        connection_give(connection, slot);
        connection->setup->owner->lost(connection, slot,
                                       sent_ns < sent_before_ns ? ERR_TIMEOUT : err);
    }
}

static void fail(struct connection *connection, int err, uint64_t sent_before_ns)
{
    if (connection->state != CONNECTION_UP && connection->state != CONNECTION_CONNECTING)
        return;
    connection->state = CONNECTION_CLOSING;
    slots_lose(connection, err, sent_before_ns);
    connection->fresh_count = connection->order_count = 0;
    stream_close(&connection->stream, 0);
    connection->setup->owner->changed(connection);
}

static void closed(struct stream *stream)
{
    struct connection *connection = connection_of(stream);
    bool connecting = connection->state == CONNECTION_CONNECTING;

    if (connecting)
        connection->connect_err = stream->why;
    fail(connection, connecting ? ERR_CONNECT : ERR_CLOSED, 0);
    if (connection->state == CONNECTION_ENDED)
        return;
    connection->state = CONNECTION_DOWN;
    connection->retry_ns =
        uv_hrtime() + backoff_delay(connection->failures++, PAUSE_MS, PAUSE_MS_MAX) * NS_PER_MS;
}

void connection_end(struct connection *connection)
{
    fail(connection, ERR_CLOSED, 0);
    connection->state = CONNECTION_ENDED;
}

void connection_tick(struct connection *connection, uint64_t now_ns, uint64_t sent_before_ns)
{
    if (connection->state == CONNECTION_DOWN && now_ns >= connection->retry_ns)
        connection_open(connection);
    if (connection->state == CONNECTION_CONNECTING &&
        now_ns > connection->opened_ns + CONNECT_MS * NS_PER_MS) {
        connection->connect_err = UV_ETIMEDOUT;
        fail(connection, ERR_CONNECT, 0);
    }
    for (uint32_t slot = 0; slot < connection->setup->depth; slot++) {
        if (connection->state == CONNECTION_UP && connection->sent_ns[slot] &&
            connection->sent_ns[slot] < sent_before_ns)
            fail(connection, ERR_CLOSED, sent_before_ns);
    }
}

// ---- asking -------------------------------------------------------------------------------------

uint32_t connection_take(struct connection *connection)
{
    check(connection->state == CONNECTION_UP && connection->free_count > 0);
    return connection->free[--connection->free_count];
}

void connection_give(struct connection *connection, uint32_t slot)
{
    check(connection->free_count < connection->setup->depth);
    connection->sent_ns[slot] = 0;
    connection->free[connection->free_count++] = slot;
}

void connection_ask(struct connection *connection, uint32_t slot, struct ask *ask)
{
    uint32_t depth = connection->setup->depth;

    ask->id = slot;
    connection->setup->speaker->ask(&connection->speech, ask, stream_output(&connection->stream));
    connection->sent_ns[slot] = UINT64_MAX;
    connection->writes[slot] = ask->write;
    connection->fresh[connection->fresh_count++] = slot;
    if (connection->setup->speaker->in_order) {
        check(connection->order_count < depth);
        connection->order[(connection->order_head + connection->order_count++) % depth] = slot;
    }
}

// The slots asked since the last time leave.
static void sending(struct stream *stream)
{
    struct connection *connection = connection_of(stream);
    uint64_t now_ns = uv_hrtime();

    if (connection->fresh_count && connection->setup->speaker->end_batch)
        connection->setup->speaker->end_batch(&connection->speech, connection->fresh_count,
                                              &stream->output);
    for (uint32_t i = 0; i < connection->fresh_count; i++)
        connection->sent_ns[connection->fresh[i]] = now_ns;
    connection->fresh_count = 0;
}

// ---- answers ------------------------------------------------------------------------------------

// Of protocols that answer in order.
static uint32_t order_take(struct connection *connection)
{
    uint32_t slot = connection->order[connection->order_head];

    connection->order_head = (connection->order_head + 1) % connection->setup->depth;
    connection->order_count--;
    return slot;
}

// Takes one answer off the bytes. ERR_AGAIN: there is none yet.
static int answer_take(struct connection *connection, struct slice *bytes, uint64_t now_ns)
{
    const struct speaker *speaker = connection->setup->speaker;
    struct answer answer;
    bool write = speaker->in_order && connection->order_count > 0 &&
                 connection->writes[connection->order[connection->order_head]];
    int err = speaker->next(&connection->speech, *bytes, write, &answer);

    if (err)
        return err;
    if (speaker->in_order) {
        if (connection->order_count == 0)
            return ERR_PROTOCOL;
        answer.id = order_take(connection);
    }
    if (answer.id >= connection->setup->depth || connection->sent_ns[answer.id] == 0 ||
        connection->sent_ns[answer.id] == UINT64_MAX)
        return ERR_PROTOCOL;
    *bytes = slice_of(bytes->data + answer.size, bytes->size - answer.size);
    connection->failures = 0;
    connection->setup->owner->answered(connection, answer.id, &answer, now_ns);
    return 0;
}

static void come_up(struct connection *connection)
{
    connection->connect_err = 0;
    connection->state = CONNECTION_UP;
    connection->setup->owner->changed(connection);
}

static void log_in(struct connection *connection)
{
    const struct login *login = &connection->setup->phrases->login;

    if (login->user.size)
        connection->setup->speaker->login(login, stream_output(&connection->stream));
    else
        come_up(connection);
}

// Like the client library, the load generator leaves a returning node alone until it has started.
static void ping_take(struct connection *connection, const struct answer *answer)
{
    connection->pings = false;
    if (connection->setup->speaker->is_starting(&connection->speech, answer)) {
        connection->failures = 1;
        fail(connection, ERR_CONNECT, 0);
    } else {
        log_in(connection);
    }
}

// The ping or the login is all that was asked so far.
static size_t login_take(struct connection *connection, struct slice bytes)
{
    struct answer answer;
    int err = connection->setup->speaker->next(&connection->speech, bytes, false, &answer);

    if (err == ERR_AGAIN)
        return 0;
    if (!err && connection->pings) {
        ping_take(connection, &answer);
        return answer.size;
    }
    if (err || login_refused(&answer)) {
        connection->connect_err = err ? UV_EPROTO : UV_EACCES;
        fail(connection, ERR_CONNECT, 0);
        return bytes.size;
    }
    come_up(connection);
    return answer.size;
}

static size_t take(struct stream *stream, struct slice bytes)
{
    struct connection *connection = connection_of(stream);
    uint64_t now_ns = uv_hrtime();
    struct slice rest = bytes;
    int err = 0;

    if (connection->state == CONNECTION_CONNECTING)
        return login_take(connection, bytes);
    while (!err && rest.size > 0)
        err = answer_take(connection, &rest, now_ns);
    if (err && err != ERR_AGAIN)
        fail(connection, ERR_PROTOCOL, 0);
    return bytes.size - rest.size;
}

// ---- coming up ----------------------------------------------------------------------------------

static void connected(struct stream *stream)
{
    struct connection *connection = connection_of(stream);
    const struct speaker *speaker = connection->setup->speaker;

    rpc_scan_init(&connection->speech.scan, REPLY_FRAME_MAX, REPLY_VALUES_MAX);
    connection->speech.pipelines = (struct pipelines){0};
    connection->pings = connection->failures > 0 && speaker->ping;
    if (connection->pings)
        speaker->ping(stream_output(stream));
    else
        log_in(connection);
}

static const struct stream_calls calls = {
    .take = take, .connected = connected, .sending = sending, .closed = closed};

void connection_open(struct connection *connection)
{
    check(connection->state == CONNECTION_DOWN);
    connection->state = CONNECTION_CONNECTING;
    connection->opened_ns = uv_hrtime();
    connection->stream = (struct stream){.keep = KEEP};
    stream_init(&connection->stream, connection->setup->hub, &calls);
    if (connection->setup->hub->tls)
        stream_connect_tls(&connection->stream,
                           (const struct sockaddr *)&connection->address->socket,
                           connection->address->host);
    else
        stream_connect(&connection->stream, (const struct sockaddr *)&connection->address->socket);
}
