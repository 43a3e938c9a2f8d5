// SPDX-License-Identifier: Apache-2.0
// The TCP connection of a link. The addresses of a name race (RFC 8305, section 5): each starts
// 250 ms after the previous one, or when one has failed. The first to complete TLS wins.
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/lib/loop.h"

#include <stdio.h>
#include <stdlib.h>

enum { BUFFER_KEEP = 1 << 20, NEXT_ADDRESS_MS = 250 };

struct racer {
    struct stream stream;
    struct dial *dial;
    LIST_ENTRY(racer) entry;
};

struct dial {
    struct alarm alarm; // starts the next address
    struct link *link;
    struct turn *turn;
    uv_getaddrinfo_t lookup;
    const struct addrinfo *next;
    LIST_HEAD(, racer) racers;
    struct stream *winner;
    bool is_looking_up, is_closing;
    char host[256];
    char why[TLS_WHY_SIZE]; // of the last failure
};

// The memory is freed when libuv no longer points to it.
static void dial_try_free(struct dial *dial)
{
    struct turn *turn = dial->turn;

    if (dial->is_looking_up || !LIST_EMPTY(&dial->racers))
        return;
    uv_freeaddrinfo(dial->lookup.addrinfo);
    link_free(dial->link);
    free(dial);
    turn_release(turn);
}

static void race_end(struct dial *dial, struct stream *winner)
{
    struct racer *racer;

    dial->winner = winner;
    alarm_clear(dial->turn, &dial->alarm);
    LIST_FOREACH(racer, &dial->racers, entry)
    {
        if (&racer->stream != winner)
            stream_close(&racer->stream, 0);
    }
}

void dial_close(struct link *link)
{
    struct dial *dial = link->io;

    dial->is_closing = true;
    race_end(dial, NULL);
    if (dial->is_looking_up)
        (void)uv_cancel((uv_req_t *)&dial->lookup); // its callback comes in any case
    dial_try_free(dial);
}

static struct dial *event_begin(struct stream *stream)
{
    struct dial *dial = ((struct racer *)stream)->dial;

    loop_stamp(dial->link->client);
    return dial;
}

static size_t take(struct stream *stream, struct slice bytes)
{
    return link_received(event_begin(stream)->link, bytes);
}

static void connected(struct stream *stream)
{
    struct dial *dial = event_begin(stream);

    race_end(dial, stream);
    link_connected(dial->link);
}

static void closed(struct stream *stream)
{
    struct racer *racer = (struct racer *)stream;
    struct dial *dial = event_begin(stream);

    if (stream == dial->winner) {
        link_fail(dial->link, ERR_CLOSED,
                  stream->why == UV_EOF ? "closed by the node" : stream_why(stream));
    } else if (!dial->winner && !dial->is_closing) {
        (void)snprintf(dial->why, sizeof dial->why, "%s", stream_why(stream));
        alarm_set(dial->turn, &dial->alarm, 0);
    }
    LIST_REMOVE(racer, entry);
    free(racer);
    if (dial->is_closing)
        dial_try_free(dial);
}

static void race_next(struct alarm *alarm)
{
    static const struct stream_calls calls = {
        .take = take, .connected = connected, .closed = closed};
    struct dial *dial = (struct dial *)alarm;
    const struct addrinfo *at = dial->next;
    struct racer *racer;

    if (!at) {
        loop_stamp(dial->link->client);
        if (LIST_EMPTY(&dial->racers))
            link_fail(dial->link, ERR_CONNECT, dial->why);
        return;
    }
    dial->next = at->ai_next;
    if (dial->next)
        alarm_set(dial->turn, alarm, turn_now_ms() + NEXT_ADDRESS_MS);
    racer = memory_new(sizeof *racer);
    racer->dial = dial;
    racer->stream.keep = BUFFER_KEEP;
    LIST_INSERT_HEAD(&dial->racers, racer, entry);
    stream_init(&racer->stream, &dial->turn->hub, &calls);
    if (dial->turn->hub.tls)
        stream_connect_tls(&racer->stream, at->ai_addr, dial->host);
    else
        stream_connect(&racer->stream, at->ai_addr);
}

static void looked_up(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct dial *dial = request->data;

    dial->is_looking_up = false;
    dial->next = found;
    if (dial->is_closing) {
        dial_try_free(dial);
    } else if (found) {
        loop_stamp(dial->link->client);
        link_resolved(dial->link);
        race_next(&dial->alarm);
    } else { // the alarm reports it, because dial_connect must not
        (void)snprintf(dial->why, sizeof dial->why, "%s", uv_strerror(status));
        alarm_set(dial->turn, &dial->alarm, 0);
    }
}

// A numeric address is parsed at once. A thread of libuv looks up a name.
void dial_connect(struct link *link, const char *address)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct dial *dial = memory_new(sizeof *dial);
    struct turn *turn = &loop_of(link->client)->turn;
    uint16_t number = 0;
    char port[8];
    int err = text_read_address(address, 0, dial->host, &number) ? UV_EINVAL : 0;

    link->io = dial->lookup.data = dial;
    dial->link = link;
    dial->turn = turn;
    dial->alarm.ring = race_next;
    turn_hold(turn);
    loop_reload_tls(loop_of(link->client));
    (void)snprintf(port, sizeof port, "%u", (unsigned)number);
    if (!err && uv_getaddrinfo(turn->loop, &dial->lookup, NULL, dial->host, port, &hints)) {
        hints.ai_flags = 0;
        err = uv_getaddrinfo(turn->loop, &dial->lookup, looked_up, dial->host, port, &hints);
        dial->is_looking_up = !err;
    }
    if (!dial->is_looking_up)
        looked_up(&dial->lookup, err, dial->lookup.addrinfo);
}

struct buffer *dial_output(struct link *link)
{
    return stream_output(((struct dial *)link->io)->winner);
}

uint64_t dial_handed(const struct link *link)
{
    return ((const struct dial *)link->io)->winner->handed;
}
