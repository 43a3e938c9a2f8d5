// SPDX-License-Identifier: Apache-2.0
// A link goes up, serves and goes down, once:
//
//      look up the name ─▶ connect to its first address ─▶ greeting ─▶ up ─▶ closing ─▶ freed
//                            ▲  failed: the next address                        ▲
//                            └──────────────────┘  none left, or too late ──────┘
//
// The greeting is a ping with id 0, and a login with the same id where the client has a user. Under
// this id a node also says that it takes no more connections, whatever it was asked.
//
// At an address that was learned from the cluster, the ping must be answered by the member that
// advertised it. Any other node is left before it sees a password or a request. An endpoint may
// lead to any node: a request for one particular member then names that member and is relayed.
//
// A link that says nothing to a question until it is too late is left: it is asked nothing more and
// closes with its last question. Its site opens another for what comes next.
//
// A stream counts what it has handed to the system, what libuv keeps for it included: so "sent" may
// be said of a question that never left, but never the other way round. A question that was only
// partly handed over has had no effect: its node sees a frame without an end.
#include "client/lib/link.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/data/status.h"
#include "node/wire/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { BUFFER_KEEP = 1 << 20, GREETING_ID = 0, LOGIN_MS = 1500 };

static struct link *link_of(struct stream *stream)
{
    return (struct link *)((char *)stream - offsetof(struct link, stream));
}

// ---- going down ---------------------------------------------------------------------------------

// Its site asks it nothing more.
static void site_leave(struct link *link)
{
    struct site *site = link->site;

    link->site = NULL;
    for (uint32_t i = 0; site && i < site->link_count; i++) {
        if (site->links[i] == link)
            site->links[i] = site->links[--site->link_count];
    }
}

// The memory goes when nothing of libuv points to it any more.
static void link_try_free(struct link *link)
{
    struct turn *turn = link->turn;

    if (link->is_open || link->looking_up)
        return;
    if (link->found)
        uv_freeaddrinfo(link->found);
    table_done(&link->by_id);
    free(link);
    turn_release(turn);
}

static void questions_fail(struct link *link, int err, const char *why)
{
    struct question *question;

    while ((question = TAILQ_FIRST(&link->questions))) {
        struct outcome outcome = {
            .err = err, .refused = link->refused, .sent = link_sent(question), .why = why};

        link_forget(question);
        question->answered(question, &outcome);
    }
}

static void link_fail(struct link *link, int err, const char *why)
{
    if (link->state == LINK_CLOSING)
        return;
    if ((err == ERR_CONNECT || err == ERR_DENIED) && link->site && !site_is_connected(link->site)) {
        site_failed(link->site); // its questions may have gone elsewhere already
        link->site->denied = err == ERR_DENIED;
    }
    link->state = LINK_CLOSING;
    alarm_clear(link->turn, &link->patience);
    site_leave(link);
    questions_fail(link, err, why);
    if (link->looking_up)
        (void)uv_cancel((uv_req_t *)&link->lookup); // its callback comes in any case
    if (link->is_open)
        stream_close(&link->stream, 0);
    link_try_free(link);
}

void link_close(struct link *link)
{
    link_fail(link, ERR_CLOSED, "the client was closed");
}

// ---- greeting -----------------------------------------------------------------------------------

static void question_send(struct link *link, struct question *question)
{
    struct buffer *out = stream_output(&link->stream);
    struct request request = *question->request;
    uint64_t waited_ms = turn_now_ms() - question->asked_ms;
    size_t before = out->size;

    request.timeout_ms =
        waited_ms < request.timeout_ms ? request.timeout_ms - (uint32_t)waited_ms : 1;
    if (request.about == link->node)
        request.about = 0;
    request_encode(question->id, &request, out);
    link->queued += out->size - before;
    question->end = link->queued;
    question->asked_ms += waited_ms;
    question->heard = link->heard;
}

static void greeting_send(struct link *link, enum method method)
{
    struct buffer *out = stream_output(&link->stream);
    size_t before = out->size;
    struct request request;

    request_init(&request, method);
    request.login.user = buffer_slice(&link->turn->user);
    request.login.password = buffer_slice(&link->turn->password);
    request_encode(GREETING_ID, &request, out);
    link->queued += out->size - before;
}

static void greeted(struct link *link)
{
    struct question *question = TAILQ_FIRST(&link->questions);

    link->state = LINK_UP;
    alarm_clear(link->turn, &link->patience);
    link->turn->compare_clusters = true;
    if (link->site)
        site_answered(link->site);
    while (question) {
        struct question *next = TAILQ_NEXT(question, entry);

        question->greeted(question);
        if (question->link == link)
            question_send(link, question);
        question = next;
    }
}

// The connections that there are have to do.
static void refused(struct link *link, const struct reply *reply)
{
    struct site *site = link->site;
    struct buffer why = {0};

    buffer_add_slice(&why, reply->text);
    buffer_add_u8(&why, 0);
    link->refused = true;
    if (site && site->link_count > 1 && reply->err != ERR_DENIED)
        site->links_max = site->link_count - 1;
    link_fail(link, reply->err, (const char *)why.data);
    buffer_done(&why);
}

// A node that knows no users asks nobody who he is.
static bool is_of_old(const struct link *link, const struct reply *reply)
{
    return link->is_known && reply->err == ERR_METHOD;
}

static bool is_stranger(const struct link *link)
{
    const struct site *site = link->site;

    if (!site || site->endpoint || !site->node)
        return false;
    return link->node != site->node ||
           (link->cluster && site->cluster && link->cluster != site->cluster);
}

void link_leave(struct link *link)
{
    if (link->state != LINK_UP)
        return;
    link->left = true;
    site_leave(link);
    if (link->count == 0)
        link_close(link);
}

void link_leave_stranger(struct link *link)
{
    if (is_stranger(link))
        link_leave(link);
}

static void stranger_refuse(struct link *link)
{
    (void)snprintf(link->why, sizeof link->why,
                   "a different node answers at this address (node %016" PRIx64
                   " of cluster %016" PRIx64 ")",
                   link->node, link->cluster);
    link_fail(link, ERR_CONNECT, link->why);
}

static int greeting_answered(struct link *link, struct slice frame)
{
    enum method method = link->is_known ? METHOD_LOGIN : METHOD_PING;
    struct wire_decoder decoder = {0};
    struct reply reply;
    int err = reply_decode(frame, method, &decoder, &reply);

    if (!err && method == METHOD_PING && !reply.err) {
        link->cluster = reply.status->cluster;
        link->node = reply.status->id;
        if (link->site)
            site_pinged(link->site, reply.status);
    }
    if (!err && reply.err && !is_of_old(link, &reply)) {
        refused(link, &reply);
    } else if (!err && is_stranger(link)) {
        stranger_refuse(link);
    } else if (!err && method == METHOD_PING && link->turn->user.size) {
        link->is_known = true;
        greeting_send(link, METHOD_LOGIN);
    } else if (!err) {
        greeted(link);
    }
    wire_decoder_done(&decoder);
    return err;
}

// ---- reading ------------------------------------------------------------------------------------

// An answer to a question that was given up is dropped.
static int frame_arrived(struct link *link, struct slice frame)
{
    struct outcome outcome = {.frame = frame, .left = link->left};
    struct question *question;
    enum rpc_type type;
    uint32_t id;
    int err = rpc_peek(frame, &type, &id);

    if (err)
        return err;
    if (type != RPC_RESPONSE)
        return ERR_PROTOCOL;
    if (link->state == LINK_GREETING)
        return id == GREETING_ID ? greeting_answered(link, frame) : ERR_PROTOCOL;
    question = table_find(&link->by_id, id);
    if (!question)
        return 0;
    link_forget(question);
    question->answered(question, &outcome);
    return 0;
}

// Takes the frames that are complete. A callback may close the link, whose memory stays for now.
static size_t take(struct stream *stream, struct slice bytes)
{
    struct link *link = link_of(stream);
    struct slice rest = bytes;
    int err = 0;

    link->heard++;
    link->heard_ms = turn_now_ms();
    while (!err && link->state != LINK_CLOSING && rest.size > 0) {
        size_t size = 0;

        err = rpc_scan_more(&link->scan, rest, &size);
        if (!err)
            err = frame_arrived(link, slice_of(rest.data, size));
        rest = slice_of(rest.data + size, rest.size - size);
    }
    if (err && err != ERR_AGAIN)
        link_fail(link, ERR_PROTOCOL, "the server does not speak the quorate protocol");
    return bytes.size - rest.size;
}

// ---- going up -----------------------------------------------------------------------------------

static void connected(struct stream *stream)
{
    struct link *link = link_of(stream);

    link->state = LINK_GREETING;
    greeting_send(link, METHOD_PING);
    alarm_set(link->turn, &link->patience, turn_now_ms() + link->connect_ms);
}

static void connect_next(struct link *link);

// One that was not up goes on to the next address.
static void closed(struct stream *stream)
{
    struct link *link = link_of(stream);

    link->is_open = false;
    if (link->state == LINK_CONNECTING) {
        link->last_err = stream->why;
        if (stream->tls)
            (void)snprintf(link->why, sizeof link->why, "%s", stream_why(stream));
        connect_next(link);
    } else if (link->state != LINK_CLOSING) {
        link_fail(link, ERR_CLOSED,
                  stream->why == UV_EOF ? "closed by the node" : stream_why(stream));
    } else {
        link_try_free(link);
    }
}

static const struct stream_calls link_calls = {
    .take = take, .connected = connected, .closed = closed};

static void connect_next(struct link *link)
{
    const struct addrinfo *at = link->next;

    if (!at) {
        link_fail(link, ERR_CONNECT, link->why[0] ? link->why : uv_strerror(link->last_err));
        return;
    }
    link->next = at->ai_next;
    link->is_open = true;
    link->stream = (struct stream){.keep = BUFFER_KEEP};
    stream_init(&link->stream, &link->turn->hub, &link_calls);
    if (link->turn->hub.tls)
        stream_connect_tls(&link->stream, at->ai_addr, link->host);
    else
        stream_connect(&link->stream, at->ai_addr);
}

static void looked_up(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct link *link = request->data;

    link->looking_up = false;
    link->found = found;
    link->next = found;
    link->last_err = status < 0 ? status : UV_EAI_NODATA;
    if (link->state == LINK_CLOSING)
        link_try_free(link);
    else
        connect_next(link);
}

// Who waits for a node's first word decides how long; a link that nobody waits for is given up.
static void patience_ends(struct alarm *alarm)
{
    struct link *link = (struct link *)((char *)alarm - offsetof(struct link, patience));

    if (link->state == LINK_GREETING && link->count > 0) {
        alarm_set(link->turn, alarm, turn_now_ms() + link->connect_ms);
        return;
    }
    link_fail(link, ERR_CONNECT,
              link->last_err ? uv_strerror(link->last_err) : "no answer in time");
}

// An address in numbers is read at once, for a name a thread of libuv asks.
static int look_up(struct link *link, const char *address)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    char port[8];
    uint16_t number;

    if (text_read_address(address, 0, link->host, &number))
        return UV_EINVAL;
    (void)snprintf(port, sizeof port, "%u", (unsigned)number);
    if (uv_getaddrinfo(link->turn->loop, &link->lookup, NULL, link->host, port, &hints) == 0) {
        link->found = link->lookup.addrinfo;
        link->next = link->found;
        connect_next(link);
        return 0;
    }
    hints.ai_flags = 0;
    link->lookup.data = link;
    link->looking_up = true;
    return uv_getaddrinfo(link->turn->loop, &link->lookup, looked_up, link->host, port, &hints);
}

struct link *link_open(struct site *site)
{
    struct link *link = memory_new(sizeof *link);
    struct turn *turn = site->turn;

    link->turn = turn;
    link->site = site;
    link->connect_ms = site->connect_ms;
    link->opened_ms = turn_now_ms();
    link->patience.ring = patience_ends;
    TAILQ_INIT(&link->questions);
    rpc_scan_init(&link->scan, REPLY_FRAME_MAX, REPLY_VALUES_MAX);
    turn_hold(turn);
    alarm_set(turn, &link->patience, link->opened_ms + link->connect_ms);
    link->last_err = look_up(link, site->address);
    if (link->last_err) {
        // Told by the alarm, so that nobody is called back before this returns.
        link->looking_up = false;
        alarm_set(turn, &link->patience, 0);
    }
    return link;
}

// ---- questions ----------------------------------------------------------------------------------

void link_ask(struct link *link, struct question *question, const struct request *request)
{
    check(link->state != LINK_CLOSING && !link->left && !question->link);
    do {
        link->last_id++;
    } while (link->last_id == GREETING_ID || table_find(&link->by_id, link->last_id));
    question->link = link;
    question->id = link->last_id;
    question->request = request;
    question->asked_ms = turn_now_ms();
    question->heard = link->heard;
    question->end = 0;
    table_set(&link->by_id, question->id, question);
    TAILQ_INSERT_TAIL(&link->questions, question, entry);
    link->count++;
    if (link->state == LINK_UP)
        question_send(link, question);
}

void link_forget(struct question *question)
{
    struct link *link = question->link;

    if (!link)
        return;
    (void)table_remove(&link->by_id, question->id);
    TAILQ_REMOVE(&link->questions, question, entry);
    link->count--;
    question->link = NULL;
    if (link->left && link->count == 0)
        link_fail(link, ERR_CLOSED, "the node stopped responding");
}

void link_doubt(struct question *question)
{
    struct link *link = question->link;

    if (link && !link->left && link_deaf(question)) {
        link->left = true;
        site_leave(link);
    }
    link_forget(question);
}

bool link_deaf(const struct question *question)
{
    return question->link && question->link->heard == question->heard;
}

uint64_t link_silent_ms(const struct link *link)
{
    const struct question *oldest = TAILQ_FIRST(&link->questions);
    uint64_t since_ms;

    if (link->state != LINK_UP)
        return turn_now_ms() - link->opened_ms;
    if (!oldest)
        return 0;
    since_ms = oldest->asked_ms > link->heard_ms ? oldest->asked_ms : link->heard_ms;
    return turn_now_ms() - since_ms;
}

bool link_quiet(const struct question *question)
{
    return question->link && link_silent_ms(question->link) > SITE_SILENCE_MS;
}

bool link_sent(const struct question *question)
{
    return question->link && question->end > 0 && question->link->stream.handed >= question->end;
}

bool link_holds(const struct question *question)
{
    return question->link && question->end == 0;
}

bool link_logs_in(const struct question *question)
{
    const struct link *link = question->link;

    return link && link->state == LINK_GREETING && link->is_known &&
           turn_now_ms() < link->heard_ms + LOGIN_MS;
}
