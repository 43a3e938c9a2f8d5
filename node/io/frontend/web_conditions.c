// SPDX-License-Identifier: Apache-2.0
// Evaluates If-Match and If-None-Match (RFC 9110, section 13.1) where the state machine cannot.
//
// An entity tag is a causal context, and matches if it covers all versions of the key. The state
// machine compares one such tag. For a list, a linearizable read chooses that tag. A tag
// that has stopped matching never matches again, so that read also decides If-None-Match.
#include "node/io/frontend/web.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/http/kv.h"

#include <stdlib.h>

struct web_conditions {
    struct loop_due due;
    struct web_conn *conn;
    struct arena arena;
    struct request request;
    struct slice match, none; // the headers
    uint64_t began_ms;
    size_t charged; // to the connection's account
};

// ---- tags ---------------------------------------------------------------------------------------

// Counts the tags that are contexts of the key and cover the versions of `state`, which may be
// NULL. *out_token is the last of them. Only If-None-Match accepts weak tags.
static uint32_t tags_count(struct web_conditions *self, const struct kv_result *state,
                           struct slice *out_token)
{
    struct slice list = self->match.size ? self->match : self->none;
    struct buffer token = {0};
    struct http_tag tag;
    uint32_t count = 0;

    while ((!state || state->version_count) && http_next_tag(&list, &tag)) {
        struct clock seen = clock_in(&self->arena);
        bool covers = !tag.is_weak || !self->match.size;

        token.size = 0;
        if (text_read_base64(tag.text, &token) ||
            token_decode(seals_strip(buffer_slice(&token), &self->arena), self->request.bucket,
                         self->request.key, &seen))
            continue;
        for (uint32_t i = 0; state && i < state->version_count; i++)
            covers &= clock_contains(&seen, state->versions[i].dot);
        if (covers)
            *out_token = arena_copy(&self->arena, buffer_slice(&token));
        count += covers;
    }
    buffer_done(&token);
    return count;
}

// Status 304 needs the same tag: a context also covers what is left after a sibling's deletion.
static bool tags_contain(struct slice list, struct slice token)
{
    struct buffer text = {0};
    bool is_found = slice_is(list, "*");
    struct http_tag tag;

    text_add_base64url(&text, token);
    while (!is_found && http_next_tag(&list, &tag))
        is_found = slice_equal(tag.text, buffer_slice(&text));
    buffer_done(&text);
    return is_found;
}

// ---- requests -----------------------------------------------------------------------------------

void web_conditions_forget(struct web_conn *conn)
{
    struct web_conditions *self = conn->conditions;

    if (!self)
        return;
    loop_forget(conn->base.port->loop, &self->due);
    account_update(conn->base.stream.account, &self->charged, 0);
    arena_done(&self->arena);
    free(self);
    conn->conditions = NULL;
}

static void write_start(struct web_conditions *self)
{
    self->request.write.has_token = self->match.size;
    web_ask(self->conn, &self->request, web_kv_finish);
    web_conditions_forget(self->conn);
}

static void write_continue(struct loop_due *due)
{
    struct web_conditions *self = (struct web_conditions *)due;
    uint64_t spent_ms = loop_now_us() / 1000 - self->began_ms;

    if (self->conn->base.stream.closing)
        return;
    if (spent_ms < self->request.timeout_ms) {
        self->request.timeout_ms -= (uint32_t)spent_ms;
        write_start(self);
        return;
    }
    web_refuse(self->conn, HTTP_STATUS_SERVICE_UNAVAILABLE, err_code(ERR_UNAVAILABLE),
               STALE_REQUEST_TEXT);
    web_conditions_forget(self->conn);
}

static void fail(struct web_conn *conn, struct reply reply, int err, const char *why)
{
    reply.err = err;
    reply.text = slice_of_text(why);
    web_kv_finish(conn, &reply);
}

static void state_read(struct web_conn *conn, const struct reply *reply)
{
    struct web_conditions *self = conn->conditions;
    struct slice token = {0};
    bool matches = !reply->err && tags_count(self, &reply->kv, &token);

    if (!reply->err && matches == (self->match.size > 0)) {
        self->request.write.token = token;
        loop_soon(conn->base.port->loop, &self->due); // after this step of the state machine
        return;
    }
    if (!reply->err)
        fail(conn, *reply, ERR_PRECONDITION,
             matches ? "If-None-Match: the key still has this tag: nothing was written"
                     : "If-Match: the key has none of these tags: nothing was written");
    else if (err_outcome_unknown(reply->err))
        fail(conn, *reply, ERR_UNAVAILABLE,
             "the key could not be read: nothing was written; retry");
    else
        web_kv_finish(conn, reply);
    web_conditions_forget(conn);
}

// Section 13.2.1: conditions apply only to a response that would be a success.
static void get_finish(struct web_conn *conn, const struct reply *reply)
{
    struct web_conditions *self = conn->conditions;
    struct slice token;

    if (!reply->err && self->match.size && !slice_is(self->match, "*") &&
        !tags_count(self, &reply->kv, &token))
        conn->kv_form |= KV_NO_MATCH;
    else if (!reply->err && tags_contain(self->none, reply->kv.token))
        conn->kv_form |= KV_NOT_MODIFIED;
    web_kv_finish(conn, reply);
    web_conditions_forget(conn);
}

// The request that is passed on borrows nothing from `self`, which its reply may free at once.
static void read_start(struct web_conditions *self, const struct request *request)
{
    struct request read;

    self->request = request_copy(request, arena_alloc(&self->arena, request_bytes(request)));
    self->match = arena_copy(&self->arena, self->match);
    self->none = arena_copy(&self->arena, self->none);
    account_update(self->conn->base.stream.account, &self->charged, self->arena.total);
    if (request->method == METHOD_GET) {
        web_ask(self->conn, request, get_finish);
        return;
    }
    request_init(&read, METHOD_GET);
    read.bucket = request->bucket;
    read.key = request->key;
    read.timeout_ms = request->timeout_ms;
    read.latest = true;
    self->began_ms = loop_now_us() / 1000;
    web_ask(self->conn, &read, state_read);
}

void web_conditions_serve(struct web_conn *conn, const struct http_request *http,
                          const struct request *request)
{
    struct web_conditions *self = memory_new(sizeof *self);
    uint32_t count;

    web_conditions_forget(conn); // those of a request that web_ask has refused
    conn->conditions = self;
    *self = (struct web_conditions){.due.run = write_continue,
                                    .conn = conn,
                                    .request = *request,
                                    .match = http->headers[HEADER_IF_MATCH],
                                    .none = http->headers[HEADER_IF_NONE_MATCH]};
    count = tags_count(self, NULL, &self->request.write.token);
    if (request->method == METHOD_GET || self->none.size || count > 1) {
        read_start(self, request);
    } else if (count) {
        write_start(self);
    } else if (slice_is(self->match, "\"\"")) { // the client has no context, so no retry can help
        web_refuse(conn, HTTP_STATUS_BAD_REQUEST, err_code(ERR_INVALID),
                   "If-Match: the tag is empty: nothing was written; send the ETag of a read");
        web_conditions_forget(conn);
    } else {
        web_refuse(conn, HTTP_STATUS_PRECONDITION_FAILED, err_code(ERR_TOKEN),
                   self->match.data[0] == 'W'
                       ? "If-Match: a weak tag, as a compressing proxy makes it, never matches: "
                         "nothing was written; send the Quorate-Context in double quotes"
                       : "If-Match: this is not an ETag of this key: nothing was written");
        web_conditions_forget(conn);
    }
}
