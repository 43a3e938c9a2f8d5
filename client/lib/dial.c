// SPDX-License-Identifier: Apache-2.0
// The TCP connection of a link. The addresses of a name race (RFC 8305, section 5): each starts
// 250 ms after the previous one, or when one has failed. The first to complete TLS wins.
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/lib/loop.h"
#include "net/name_lookup.h"

#include <stdio.h>
#include <stdlib.h>

enum { BUFFER_KEEP = 1 << 20, BUFFER_KEEP_SHARED = 12 << 20, NEXT_ADDRESS_MS = 250 };

struct racer {
    struct stream stream;
    struct dial *dial;
    LIST_ENTRY(racer) entry;
};

struct dial {
    struct alarm alarm; // starts the next address
    struct link *link;
    struct turn *turn;
    struct name_lookup *lookup;
    uv_async_t wakeup; // for the end of the lookup; its `data` is NULL once it has closed
    const struct addrinfo *next;
    LIST_HEAD(, racer) racers;
    struct stream *winner;
    bool is_closing;
    char host[256];
    char why[TLS_WHY_SIZE]; // of the last failure
};

// The memory is freed when libuv no longer points to it.
static void dial_try_free(struct dial *dial)
{
    struct turn *turn = dial->turn;

    if (!dial->is_closing || dial->wakeup.data || !LIST_EMPTY(&dial->racers))
        return;
    link_free(dial->link);
    free(dial);
    turn_release(turn);
}

static void wakeup_closed(uv_handle_t *wakeup)
{
    struct dial *dial = wakeup->data;

    wakeup->data = NULL;
    dial_try_free(dial);
}

static void wakeup_close(struct dial *dial)
{
    if (dial->wakeup.data && !uv_is_closing((uv_handle_t *)&dial->wakeup))
        uv_close((uv_handle_t *)&dial->wakeup, wakeup_closed);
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
    name_lookup_free(dial->lookup);
    wakeup_close(dial);
    dial_try_free(dial);
}

static struct dial *event_begin(struct stream *stream)
{
    struct dial *dial = ((struct racer *)stream)->dial;

    loop_stamp(dial->link->client);
    return dial;
}

// The page faults of a large output buffer cost more than its write, so the nodes share a further
// allowance. A large input buffer is freed, because reads into one that was kept measured slower.
static size_t take(struct stream *stream, struct slice bytes)
{
    struct link *link = event_begin(stream)->link;

    stream->keep = BUFFER_KEEP;
    if (stream->input.capacity <= BUFFER_KEEP)
        stream->keep += BUFFER_KEEP_SHARED / link->client->site_count;
    return link_received(link, bytes);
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

static void looked_up(struct dial *dial)
{
    dial->next = dial->lookup ? name_lookup_addresses(dial->lookup) : NULL;
    wakeup_close(dial);
    if (dial->next) {
        loop_stamp(dial->link->client);
        link_resolved(dial->link);
        race_next(&dial->alarm);
    } else { // the alarm reports it, because dial_connect must not
        (void)snprintf(dial->why, sizeof dial->why, "%s",
                       dial->lookup ? name_lookup_error(dial->lookup) : uv_strerror(UV_EINVAL));
        alarm_set(dial->turn, &dial->alarm, 0);
    }
}

static void wake(void *wakeup)
{
    (void)uv_async_send(wakeup);
}

static void woken(uv_async_t *wakeup)
{
    looked_up(wakeup->data);
}

void dial_connect(struct link *link, const char *address)
{
    struct dial *dial = memory_new(sizeof *dial);
    struct turn *turn = &loop_of(link->client)->turn;
    uint16_t port = 0;

    link->io = dial->wakeup.data = dial;
    dial->link = link;
    dial->turn = turn;
    dial->alarm.ring = race_next;
    turn_hold(turn);
    loop_reload_tls(loop_of(link->client));
    check(uv_async_init(turn->loop, &dial->wakeup, woken) == 0);
    if (text_read_address(address, 0, dial->host, &port) == 0)
        dial->lookup = name_lookup_new(dial->host, port, AF_UNSPEC, wake, &dial->wakeup);
    if (!dial->lookup || name_lookup_has_ended(dial->lookup))
        looked_up(dial);
}

struct buffer *dial_output(struct link *link)
{
    return stream_output(((struct dial *)link->io)->winner);
}

uint64_t dial_handed(const struct link *link)
{
    return ((const struct dial *)link->io)->winner->handed;
}
