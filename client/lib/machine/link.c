// SPDX-License-Identifier: Apache-2.0
// A link goes up, serves and goes down, once:
//
//      RESOLVING ─▶ CONNECTING ─▶ GREETING ─▶ UP ─▶ CLOSING, which any state can enter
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
// The driver counts the bytes that it has handed to the system, queued ones included. So a question
// that never left may count as sent, but never the other way round. A question that was only partly
// handed over has had no effect: its node sees a frame without an end.
#include "client/lib/machine/link.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/machine/client.h"
#include "node/data/status.h"
#include "node/wire/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    GREETING_ID = 0,
    LOGIN_MS = 1500,
    IDLE_MS = 500,
    GROUP_BYTES = 32 << 10,
    LARGE_REPLY = 32 << 10,
    LARGE_VALUE = 64 << 10
};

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

void link_free(struct link *link)
{
    table_done(&link->by_id);
    free(link);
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

void link_fail(struct link *link, int err, const char *why)
{
    if (link->state == LINK_CLOSING)
        return;
    if ((err == ERR_CONNECT || err == ERR_DENIED) && link->site && !site_is_connected(link->site)) {
        site_failed(link->site); // its questions may have gone elsewhere already
        link->site->denied = err == ERR_DENIED;
    }
    link->state = LINK_CLOSING;
    client_timer_clear(link->client, &link->timer);
    site_leave(link);
    questions_fail(link, err, why);
    link->client->driver->close(link);
}

void link_close(struct link *link)
{
    link_fail(link, ERR_CLOSED, "the client was closed");
}

// ---- greeting -----------------------------------------------------------------------------------

// Whether the node may yet decline an earlier request for the same key.
static bool follows_offer(const struct link *link, const struct question *question)
{
    const struct question *other = TAILQ_FIRST(&link->questions);

    for (; other != question; other = TAILQ_NEXT(other, entry)) {
        if (other->owners == OWNERS_FIRST &&
            slice_equal(other->request->key, question->request->key))
            return true;
    }
    return false;
}

// A declined write is sent again, and must still meet its deadline. So a large value is not offered
// but preceded by a check, and only when the cluster shows signs of a fault. Frequent reads also
// wait for those signs, because the option keeps them off the node's fastest path.
static enum owners_rule owners_rule_of(const struct link *link, const struct question *question,
                                       uint32_t left_ms)
{
    const struct quorate_client *client = link->client;
    const struct speed *speed = &question->site->speed;
    bool was_idle = client_now_ms(client) > link->alive_ms + IDLE_MS;

    if (left_ms < question->request->timeout_ms / 2 ||
        (speed_is_known(speed) && speed_round_trip_us(speed) / 1000 > left_ms / 3))
        return OWNERS_ANY;
    if (request_write(question->request)->value.size > LARGE_VALUE)
        return client->is_degraded ? OWNERS_CHECK : OWNERS_ANY;
    return client->is_degraded || was_idle || method_writes(question->request->method)
               ? OWNERS_FIRST
               : OWNERS_ANY;
}

bool link_gathers(const struct link *link)
{
    return link->client->now_us < link->group_until_us && link->group_size < GROUP_BYTES &&
           link->client->driver->handed(link) < link->queued;
}

static void question_send(struct link *link, struct question *question)
{
    struct buffer *out = link->client->driver->output(link);
    struct request request = *question->request;
    uint64_t waited_ms = client_now_ms(link->client) - question->asked_ms;
    size_t before = out->size;

    request.timeout_ms =
        waited_ms < request.timeout_ms ? request.timeout_ms - (uint32_t)waited_ms : 1;
    if (request.about == link->node)
        request.about = 0;
    if (request.owners == OWNERS_FIRST)
        request.owners = owners_rule_of(link, question, request.timeout_ms);
    if (!request.owners && link->has_offered && question->is_ordered &&
        follows_offer(link, question))
        request.owners = OWNERS_FIRST;
    question->owners = request.owners;
    if (request.owners == OWNERS_FIRST && link->has_offered)
        request.owners = OWNERS_NEXT;
    link->has_offered |= request.owners == OWNERS_FIRST;
    if (request.owners == OWNERS_CHECK && request.method == METHOD_PUT)
        request.write.value.size = 0;
    if (!link_gathers(link)) {
        link->group_until_us = link->client->now_us + SITE_GROUP_US;
        link->group_size = 0;
    }
    request_encode(question->id, &request, out);
    link->group_size += out->size - before + link->client->reply_size;
    link->queued += out->size - before;
    if (request.owners == OWNERS_CHECK)
        link->client->ordering_us = link->client->now_us + 1;
    question->end = link->queued;
    question->asked_ms += waited_ms;
    question->heard = link->heard;
}

static void greeting_send(struct link *link, enum method method)
{
    struct buffer *out = link->client->driver->output(link);
    size_t before = out->size;
    struct request request;

    request_init(&request, method);
    request.login.user = buffer_slice(&link->client->user);
    request.login.password = buffer_slice(&link->client->password);
    request_encode(GREETING_ID, &request, out);
    link->queued += out->size - before;
}

static void greeted(struct link *link)
{
    struct question *question = TAILQ_FIRST(&link->questions);

    link->state = LINK_UP;
    client_timer_clear(link->client, &link->timer);
    link->client->compare_clusters = true;
    if (link->site)
        site_answered(link->site);
    while (question) {
        struct question *next = TAILQ_NEXT(question, entry);

        if (question->greeted)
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
    char why[128];

    (void)snprintf(why, sizeof why,
                   "a different node answers at this address (node %016" PRIx64
                   " of cluster %016" PRIx64 ")",
                   link->node, link->cluster);
    link_fail(link, ERR_CONNECT, why);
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
        if (link->site) {
            link->site->greeter = link->node;
            site_pinged(link->site, &reply);
        }
    }
    if (!err && reply.err && !is_of_old(link, &reply)) {
        refused(link, &reply);
    } else if (!err && is_stranger(link)) {
        stranger_refuse(link);
    } else if (!err && method == METHOD_PING && link->client->user.size) {
        link->is_known = true;
        greeting_send(link, METHOD_LOGIN);
    } else if (!err) {
        greeted(link);
    }
    wire_decoder_done(&decoder);
    return err;
}

// ---- reading ------------------------------------------------------------------------------------

static int ping_answered(struct link *link, struct slice frame)
{
    struct wire_decoder decoder = {0};
    struct reply reply;
    int err = reply_decode(frame, METHOD_PING, &decoder, &reply);

    link->ping_ms = 0;
    client_timer_clear(link->client, &link->timer);
    if (!err && link->site && reply.err)
        site_failed(link->site);
    else if (!err && link->site)
        site_pinged(link->site, &reply);
    wire_decoder_done(&decoder);
    return err;
}

static void heard(struct link *link)
{
    link->heard++;
    link->heard_ms = link->alive_ms;
}

// An answer to a question that was given up is dropped.
static int frame_arrived(struct link *link, struct slice frame, const struct common_reply *common)
{
    struct outcome outcome = {.frame = frame, .left = link->left, .link = link, .common = common};
    uint32_t id = common ? common->id : 0;
    struct question *question;
    enum rpc_type type;

    if (!common && (rpc_peek(frame, &type, &id) || type != RPC_RESPONSE))
        return ERR_PROTOCOL;
    link->large.size = 0;
    if (id == GREETING_ID && link->ping_ms)
        return ping_answered(link, frame);
    heard(link);
    if (link->state == LINK_GREETING)
        return id == GREETING_ID ? greeting_answered(link, frame) : ERR_PROTOCOL;
    question = table_find(&link->by_id, id);
    if (!question)
        return 0;
    link->client->reply_size = frame.size;
    link_forget(question);
    question->answered(question, &outcome);
    return 0;
}

// Only closing the connection stops a large reply that is no longer wanted.
static void part_arrived(struct link *link, struct slice part)
{
    bool is_new = !link->large.size;
    struct question *question;
    enum rpc_type type;

    heard(link);
    if (link->scan.at < LARGE_REPLY || rpc_peek(part, &type, &link->large.id))
        return;
    link->large.size = part.size;
    if (is_new)
        link->large.since_ms = link->heard_ms;
    question = table_find(&link->by_id, link->large.id);
    if (!question && !link->count)
        link_leave(link);
    else if (question && is_new && question->arriving)
        question->arriving(question);
}

// Takes the frames that are complete. A callback may close the link, whose memory stays for now.
size_t link_received(struct link *link, struct slice bytes)
{
    struct slice rest = bytes;
    int err = 0;

    link->alive_ms = client_now_ms(link->client);
    while (!err && link->state != LINK_CLOSING && rest.size > 0) {
        struct common_reply common;
        size_t size = rpc_scan_is_inside(&link->scan) ? 0 : reply_read_common(rest, &common);
        bool is_common = size > 0;

        err = is_common ? 0 : rpc_scan_more(&link->scan, rest, &size);
        if (!err)
            err = frame_arrived(link, slice_of(rest.data, size), is_common ? &common : NULL);
        rest = slice_of(rest.data + size, rest.size - size);
    }
    if (err == ERR_AGAIN)
        part_arrived(link, rest);
    else if (err)
        link_fail(link, ERR_PROTOCOL, "the server does not speak the quorate protocol");
    return bytes.size - rest.size;
}

// ---- going up -----------------------------------------------------------------------------------

static void timer_restart(struct link *link)
{
    uint32_t ms = link->state == LINK_UP ? 0 : link->client->options.connect_ms;

    client_timer_set(link->client, &link->timer,
                     client_now_ms(link->client) + (ms ? ms : CLIENT_CONNECT_MS));
}

void link_resolved(struct link *link)
{
    link->state = LINK_CONNECTING;
    link->resolved_ms = client_now_ms(link->client);
    timer_restart(link);
}

void link_connected(struct link *link)
{
    link->state = LINK_GREETING;
    greeting_send(link, METHOD_PING);
    timer_restart(link);
}

void link_ping(struct link *link)
{
    if (link->state != LINK_UP || link->ping_ms)
        return;
    link->ping_ms = client_now_ms(link->client);
    greeting_send(link, METHOD_PING);
    timer_restart(link);
}

static const char *why_slow(const struct link *link)
{
    if (link->state == LINK_RESOLVING)
        return "the lookup of its name has not finished: check the name servers";
    if (link->resolved_ms >= link->opened_ms + CLIENT_CONNECT_MS)
        return "no answer in time, after a slow lookup of its name";
    return "no answer in time";
}

const char *link_why_unconnected(const struct link *link)
{
    return link->state < LINK_GREETING && link_silent_ms(link) >= CLIENT_CONNECT_MS ? why_slow(link)
                                                                                    : NULL;
}

// By default, the waiting calls decide how long connecting may take. A lookup continues even
// without them, so that later calls can use it. An address from the topology and a request for one
// member give up sooner, because an endpoint can relay their requests.
static bool may_keep_trying(const struct link *link)
{
    const struct site *site = link->site;

    if (link->state >= LINK_GREETING) // a ping is unanswered
        return link->count > 0;
    if (link->client->options.connect_ms)
        return false;
    return link->state == LINK_RESOLVING ||
           (link->count > 0 && site && (site->endpoint || !site->advertised) &&
            !TAILQ_FIRST(&link->questions)->request->about);
}

static void timer_rings(struct client_timer *timer)
{
    struct link *link = (struct link *)timer;

    if (may_keep_trying(link)) {
        timer_restart(link);
        return;
    }
    if (link->state == LINK_UP && link->site)
        site_failed(link->site);
    link_fail(link, ERR_CONNECT, why_slow(link));
}

struct link *link_open(struct site *site)
{
    struct link *link = memory_new(sizeof *link);

    link->client = site->client;
    link->site = site;
    link->opened_ms = client_now_ms(link->client);
    link->timer.ring = timer_rings;
    TAILQ_INIT(&link->questions);
    rpc_scan_init(&link->scan, REPLY_FRAME_MAX, REPLY_VALUES_MAX);
    timer_restart(link);
    link->client->driver->connect(link, site->address);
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
    question->site = link->site;
    question->site->questions++;
    question->started_us = link->client->now_us;
    question->id = link->last_id;
    question->request = request;
    question->asked_ms = client_now_ms(link->client);
    question->heard = link->heard;
    question->end = 0;
    question->owners = OWNERS_ANY;
    table_set(&link->by_id, question->id, question);
    TAILQ_INSERT_TAIL(&link->questions, question, entry);
    link->count++;
    if (link->state == LINK_UP)
        question_send(link, question);
}

void link_declined(struct link *link, const struct question *question)
{
    struct question *other;

    link->has_offered = false;
    TAILQ_FOREACH(other, &link->questions, entry) {
        if (other->owners == OWNERS_FIRST)
            other->owners = other->end > question->end ? OWNERS_CHECK : OWNERS_ANY;
    }
}

void link_forget(struct question *question)
{
    struct link *link = question->link;

    if (!link)
        return;
    (void)table_remove(&link->by_id, question->id);
    TAILQ_REMOVE(&link->questions, question, entry);
    link->count--;
    question->site->questions--;
    question->link = NULL;
    if (link->left && link->count == 0)
        link_fail(link, ERR_CLOSED, "the node stopped responding");
}

// A handshake outlives a short timeout, because the next call would only have to repeat it.
void link_doubt(const struct question *question)
{
    struct link *link = question->link;
    bool is_young = link->state != LINK_UP &&
                    client_now_ms(link->client) < link->resolved_ms + CLIENT_CONNECT_MS;

    if (link_deaf(question) && link->state != LINK_RESOLVING && !is_young) {
        link->left = true;
        site_leave(link);
    }
}

// TCP starts slowly and pauses after a loss, so the rate counts only after a part of the time.
bool link_delivers(const struct question *question, uint64_t deadline_ms)
{
    const struct link *link = question->link;
    uint64_t grace_ms = (deadline_ms - question->started_us / 1000) / 4;
    uint64_t took_ms = client_now_ms(link->client) - link->large.since_ms;

    if (!link->large.size ||
        link_silent_ms(link) > (grace_ms < CLIENT_DOUBT_MS ? grace_ms : CLIENT_DOUBT_MS))
        return false;
    if (link->large.id != question->id && client_now_ms(link->client) + 2 * grace_ms >= deadline_ms)
        return false; // it has waited behind other replies for half of its time
    return took_ms < grace_ms ||
           link->large.since_ms + took_ms * link->scan.at / link->large.size <=
               deadline_ms + CLIENT_GRACE_MS;
}

bool link_deaf(const struct question *question)
{
    return question->link && question->link->heard == question->heard;
}

uint64_t link_silent_ms(const struct link *link)
{
    const struct question *oldest = TAILQ_FIRST(&link->questions);
    uint64_t since_ms = link->ping_ms ? link->ping_ms : client_now_ms(link->client);

    if (link->state != LINK_UP)
        return client_now_ms(link->client) - link->opened_ms;
    if (oldest && oldest->asked_ms < since_ms)
        since_ms = oldest->asked_ms;
    return client_now_ms(link->client) - (since_ms > link->alive_ms ? since_ms : link->alive_ms);
}

bool link_quiet(const struct question *question)
{
    const struct link *link = question->link;
    uint64_t asked_ms = TAILQ_FIRST(&link->questions)->asked_ms;

    return client_now_ms(link->client) >
           (asked_ms > link->heard_ms ? asked_ms : link->heard_ms) + SITE_SILENCE_MS;
}

bool link_sent(const struct question *question)
{
    const struct link *link = question->link;

    return link && question->end > 0 && question->owners != OWNERS_CHECK &&
           link->client->driver->handed(link) >= question->end;
}

bool link_holds(const struct question *question)
{
    return question->link && question->end == 0;
}

bool link_logs_in(const struct question *question)
{
    const struct link *link = question->link;

    return link && link->state == LINK_GREETING && link->is_known &&
           client_now_ms(link->client) < link->heard_ms + LOGIN_MS;
}
