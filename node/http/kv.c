// SPDX-License-Identifier: Apache-2.0
#include "node/http/kv.h"

#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "node/data/feed/feed_text.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "node/data/typed_text.h"

#include <inttypes.h>

// ---- parameters ---------------------------------------------------------------------------------

enum { GETS = 1, PUTS = 2, DELETES = 4, ADDS = 8, WRITES = PUTS | DELETES, ALL = 15 };

struct param {
    const char *name;
    int methods;
    int (*read)(const struct param *param, const char *text, struct request *out);
    const char *wants;
    size_t place; // of a level
};

static int read_level(const struct param *param, const char *text, struct request *out)
{
    return level_read(slice_of_text(text), (int *)(void *)((char *)out + param->place));
}

int kv_read_time(const char *text, uint64_t max_ms, uint64_t *out_ms)
{
    size_t size = strlen(text);
    uint64_t ms;

    if (size == 0 || (text[size - 1] >= '0' && text[size - 1] <= '9') || text_read_ms(text, &ms) ||
        ms == 0 || ms > max_ms)
        return ERR_INVALID;
    *out_ms = ms;
    return 0;
}

static int read_ttl(const struct param *param, const char *text, struct request *out)
{
    (void)param;
    return kv_read_time(text, TTL_MS_MAX, &out->write.ttl_ms);
}

static int read_timeout(const struct param *param, const char *text, struct request *out)
{
    uint64_t ms;

    (void)param;
    if (kv_read_time(text, TIMEOUT_MS_MAX, &ms))
        return ERR_INVALID;
    out->timeout_ms = (uint32_t)ms;
    return 0;
}

static int read_strict(const struct param *param, const char *text, struct request *out)
{
    (void)param;
    out->strict = strcmp(text, "true") == 0;
    return out->strict || strcmp(text, "false") == 0 ? 0 : ERR_INVALID;
}

static int read_latest(const struct param *param, const char *text, struct request *out)
{
    (void)param;
    out->latest = strcmp(text, "true") == 0;
    return out->latest || strcmp(text, "false") == 0 ? 0 : ERR_INVALID;
}

static int read_blind(const struct param *param, const char *text, struct request *out)
{
    (void)param;
    out->write.blind = strcmp(text, "siblings") == 0 ? BLIND_SIBLINGS : BLIND_OVERWRITE;
    return out->write.blind == BLIND_SIBLINGS || strcmp(text, "overwrite") == 0 ? 0 : ERR_INVALID;
}

static int read_add(const struct param *param, const char *text, struct request *out)
{
    (void)param;
    return typed_integer(slice_of_text(text), &out->write.amount) ? 0 : ERR_INVALID;
}

static const char level_wants[] = "one, quorum, all, local, each or a number of replicas";

static const struct param params[] = {
    {"r", GETS, read_level, level_wants, offsetof(struct request, r)},
    {"pr", GETS, read_level, level_wants, offsetof(struct request, pr)},
    {"add", ADDS, read_add, "an integer, such as 5 or -5", 0},
    {"w", WRITES | ADDS, read_level, level_wants, offsetof(struct request, w)},
    {"pw", WRITES | ADDS, read_level, level_wants, offsetof(struct request, pw)},
    {"latest", GETS, read_latest, "true or false", 0},
    {"ttl", PUTS, read_ttl, "a duration with a unit, such as 30m, 12h or 7d", 0},
    {"blind", WRITES, read_blind, "siblings or overwrite", 0},
    {"strict", ALL, read_strict, "true or false", 0},
    {"timeout", ALL, read_timeout, "a duration with a unit, up to 60s, such as 500ms", 0},
    {0},
};

static const char *params_known(int methods, struct arena *arena)
{
    const char *list = "";

    for (const struct param *param = params; param->name; param++) {
        if (param->methods & methods)
            list = arena_text(arena, "%s%s%s", list, list[0] ? ", " : "", param->name);
    }
    return list;
}

static const char *decoded(struct slice encoded, struct arena *arena)
{
    struct buffer plain = {0};
    const char *text = NULL;

    buffer_reserve(&plain, encoded.size + 1);
    if (http_decode(encoded, true, &plain) == 0 && !memchr(plain.data, 0, plain.size))
        text = arena_text(arena, "%.*s", (int)plain.size, (char *)plain.data);
    buffer_done(&plain);
    return text;
}

// Text that somebody sent, as a part of a sentence.
static const char *shown(struct slice bytes, struct arena *arena)
{
    struct buffer text = {0};
    const char *copy;

    text_add_shown(&text, bytes);
    copy = arena_text(arena, "%.*s", (int)text.size, text.size ? (char *)text.data : "");
    buffer_done(&text);
    return copy;
}

// What a request is made from, and where it goes.
struct reading {
    int method;
    struct arena *arena;
    struct request *out;
    const char **why;
};

static int param_read(const struct reading *reading, struct slice name, struct slice value)
{
    const struct param *param = params;
    struct arena *arena = reading->arena;
    const char *text = decoded(value, arena);

    while (param->name && !(slice_is(name, param->name) && (param->methods & reading->method)))
        param++;
    if (!param->name)
        *reading->why = arena_text(arena, "unknown parameter %s: the parameters are %s",
                                   shown(name, arena), params_known(reading->method, arena));
    else if (!text || param->read(param, text, reading->out))
        *reading->why =
            arena_text(arena, "%s=%s: give %s", param->name, shown(value, arena), param->wants);
    else
        return 0;
    return HTTP_STATUS_BAD_REQUEST;
}

static int query_read(const struct reading *reading, struct slice query)
{
    struct slice one, name;
    int status = 0;

    while (status == 0 && http_part(&query, '&', &one)) {
        if (http_part(&one, '=', &name))
            status = param_read(reading, name, one);
    }
    return status;
}

// ---- requests -----------------------------------------------------------------------------------

static int method_of(const struct http_request *http, struct request *out)
{
    switch (http->method) {
    case HTTP_GET:
    case HTTP_HEAD:
        request_init(out, METHOD_GET);
        return GETS;
    case HTTP_PUT:
        request_init(out, METHOD_PUT);
        return PUTS;
    case HTTP_DELETE:
        request_init(out, METHOD_DELETE);
        return DELETES;
    case HTTP_POST:
        request_init(out, METHOD_ADD);
        out->write.amount = 1;
        return ADDS;
    default:
        request_init(out, METHOD_GET);
        return 0;
    }
}

static int name_read(struct slice encoded, struct arena *arena, struct slice *out)
{
    struct buffer plain = {0};
    int err = http_decode(encoded, false, &plain);

    if (err == 0)
        *out = arena_copy(arena, buffer_slice(&plain));
    buffer_done(&plain);
    return err;
}

// The bucket ends at the first slash; a key may have some.
static int key_read(struct slice path, struct arena *arena, struct request *out,
                    const char **out_why)
{
    struct slice rest = slice_of(path.data + sizeof KV_PATH - 1, path.size - (sizeof KV_PATH - 1));
    struct slice bucket = {0};

    http_part(&rest, '/', &bucket);
    if (name_read(bucket, arena, &out->bucket) || name_read(rest, arena, &out->key))
        *out_why = "a percent sign must be followed by two hex digits; write a literal one as %25";
    else if (out->bucket.size == 0 || out->key.size == 0)
        *out_why = "give " KV_PATH "BUCKET/KEY";
    else
        return 0;
    return HTTP_STATUS_BAD_REQUEST;
}

// Its key and value are those of a record (node/data/group.h): a text, or a counter.
static int typed_read(struct arena *arena, struct request *out, const char **out_why)
{
    struct buffer record = {0};
    size_t key_size;

    if (!bucket_is_redis(out->bucket) && out->method != METHOD_ADD)
        return 0;
    if (!bucket_is_redis(out->bucket)) {
        *out_why = "POST increments a counter, which requires a bucket named $redis.NAME; other "
                   "keys support GET, "
                   "HEAD, PUT and DELETE";
        return HTTP_STATUS_METHOD_NOT_ALLOWED;
    }
    if (out->method == METHOD_ADD && out->write.condition) {
        *out_why = "POST does not support conditions";
        return HTTP_STATUS_BAD_REQUEST;
    }
    group_encode(out->key, (struct slice){0}, &record);
    key_size = record.size;
    typed_write_text(out->write.value, &record);
    out->key = arena_copy(arena, slice_of(record.data, key_size));
    if (out->method == METHOD_PUT)
        out->write.value =
            arena_copy(arena, slice_of(record.data + key_size, record.size - key_size));
    buffer_done(&record);
    return 0;
}

static int context_read(struct slice text, struct arena *arena, struct request *out,
                        const char **out_why)
{
    struct buffer token = {0};
    int err;

    if (text.size == 0)
        return 0;
    err = text_read_base64(text, &token);
    if (err == 0)
        out->write.token = arena_copy(arena, buffer_slice(&token));
    out->write.has_token = true;
    buffer_done(&token);
    if (err == 0)
        return 0;
    *out_why =
        "Quorate-Context: expected the value of this header from an earlier response for this key";
    return HTTP_STATUS_BAD_REQUEST;
}

// Of what we know as much as RFC 9110 has words for. An entity tag is a context between quotes.
static int condition_read(const struct http_request *http, struct arena *arena, struct request *out,
                          const char **out_why)
{
    struct slice match = http->headers[HEADER_IF_MATCH];
    struct slice none = http->headers[HEADER_IF_NONE_MATCH];
    bool quoted = match.size > 2 && match.data[0] == '"' && match.data[match.size - 1] == '"';

    if (!match.size && !none.size)
        return 0;
    out->write.condition = none.size              ? CONDITION_ABSENT
                           : slice_is(match, "*") ? CONDITION_PRESENT
                                                  : CONDITION_UNCHANGED;
    if (out->write.has_token || (match.size && none.size) || (none.size && !slice_is(none, "*")))
        *out_why = "give only one of If-None-Match: *, If-Match: *, If-Match: \"CONTEXT\" and "
                   "Quorate-Context";
    else if (out->write.condition != CONDITION_UNCHANGED)
        return 0;
    else if (!quoted)
        *out_why = "If-Match: expected *, or the Quorate-Context of a response in double quotes";
    else
        return context_read(slice_of(match.data + 1, match.size - 2), arena, out, out_why);
    return HTTP_STATUS_BAD_REQUEST;
}

static bool is_empty(const struct http_request *http, enum http_header header)
{
    return http->sent >> header & 1 && http->headers[header].size == 0;
}

// A write must not ignore a header that restricts it.
static int restrictions_check(const struct http_request *http, const char **out_why)
{
    const uint32_t conditions = 1u << HEADER_IF_MATCH | 1u << HEADER_IF_NONE_MATCH;

    if (http->headers[HEADER_IF_UNMODIFIED_SINCE].size) {
        *out_why = "If-Unmodified-Since is not supported: use If-Match";
        return HTTP_STATUS_NOT_IMPLEMENTED;
    }
    if (http->sent >> HEADER_CONTENT_RANGE & 1)
        *out_why = "Content-Range is not supported: send the whole value";
    else if (http->repeated & (conditions | 1u << HEADER_CONTEXT))
        *out_why = "If-Match, If-None-Match and Quorate-Context must not be repeated";
    else if (is_empty(http, HEADER_IF_MATCH) || is_empty(http, HEADER_IF_NONE_MATCH))
        *out_why = "If-Match and If-None-Match must not be empty";
    else
        return 0;
    return HTTP_STATUS_BAD_REQUEST;
}

const char *kv_methods(const struct request *request)
{
    return bucket_is_redis(request->bucket) ? "GET, HEAD, PUT, POST, DELETE"
                                            : "GET, HEAD, PUT, DELETE";
}

int kv_request(const struct http_request *http, struct arena *arena, struct request *out,
               const char **out_why)
{
    struct reading reading = {method_of(http, out), arena, out, out_why};
    int status = key_read(http->path, arena, out, out_why);

    if (!reading.method) {
        *out_why = arena_text(arena, "this key supports %s", kv_methods(out));
        return HTTP_STATUS_METHOD_NOT_ALLOWED;
    }
    if (status == 0 && reading.method != GETS)
        status = restrictions_check(http, out_why);
    if (status == 0)
        status = query_read(&reading, http->query);
    if (status == 0 && reading.method != GETS)
        status = context_read(http->headers[HEADER_CONTEXT], arena, out, out_why);
    if (status == 0 && reading.method != GETS)
        status = condition_read(http, arena, out, out_why);
    out->write.value = http->method == HTTP_PUT ? http->body : (struct slice){0};
    return status ? status : typed_read(arena, out, out_why);
}

unsigned kv_form(const struct http_request *http, const struct request *request)
{
    static const char json[] = "application/json";
    struct slice accept = http->headers[HEADER_ACCEPT];
    bool wants_json = accept.size && memmem(accept.data, accept.size, json, sizeof json - 1);

    return (wants_json ? KV_JSON : 0) | (bucket_is_redis(request->bucket) ? KV_TYPED : 0);
}

// ---- responses ----------------------------------------------------------------------------------

int kv_status(int err)
{
    switch (err) {
    case 0:
        return HTTP_STATUS_OK;
    case ERR_INVALID:
    case ERR_TOKEN:
    case ERR_METHOD:
        return HTTP_STATUS_BAD_REQUEST;
    case ERR_NOT_FOUND:
        return HTTP_STATUS_NOT_FOUND;
    case ERR_PRECONDITION:
        return HTTP_STATUS_PRECONDITION_FAILED;
    case ERR_GAP:
        return HTTP_STATUS_GONE;
    case ERR_TOO_LARGE:
        return HTTP_STATUS_PAYLOAD_TOO_LARGE;
    case ERR_SIBLINGS:
    case ERR_KIND:
        return HTTP_STATUS_CONFLICT;
    case ERR_TIMEOUT:
    case ERR_CLOSED:
        return HTTP_STATUS_GATEWAY_TIMEOUT;
    case ERR_DISK_FULL:
        return HTTP_STATUS_INSUFFICIENT_STORAGE;
    case ERR_UNAVAILABLE:
    case ERR_OVERLOADED:
    case ERR_NO_CLUSTER:
    case ERR_NOT_SERVING:
    case ERR_SHUTDOWN:
        return HTTP_STATUS_SERVICE_UNAVAILABLE;
    default:
        return HTTP_STATUS_INTERNAL_SERVER_ERROR;
    }
}

// The members that `quorate get --format json` has, too.
static void add_json(const struct reply *reply, struct buffer *out)
{
    json_open(out, NULL, '{');
    json_bool(out, "found", reply->kv.version_count > 0);
    versions_json(reply->kv.versions, reply->kv.version_count, reply->kv.token, out);
    json_number(out, "replies", reply->kv.replies);
    json_number(out, "r", reply->kv.r);
    json_close(out, '}');
    buffer_add_u8(out, '\n');
}

static void get_response(const struct reply *reply, bool json, struct buffer *body,
                         struct http_response *out)
{
    out->status = reply->kv.version_count == 0  ? HTTP_STATUS_NOT_FOUND
                  : reply->kv.version_count > 1 ? HTTP_STATUS_MULTIPLE_CHOICES
                                                : HTTP_STATUS_OK;
    if (json || reply->kv.version_count > 1) {
        add_json(reply, body);
        out->type = "application/json";
        out->body = buffer_slice(body);
    } else if (reply->kv.version_count) {
        out->type = "application/octet-stream";
        out->body = reply->kv.versions[0].value;
    } else {
        out->body = slice_of_text("NOT_FOUND there is no value\n");
    }
}

static void add_response(const struct reply *reply, struct buffer *body, struct http_response *out)
{
    buffer_add_format(body, "%" PRId64 "\n", reply->kv.number);
    out->status = HTTP_STATUS_OK;
    out->type = "text/plain";
    out->body = buffer_slice(body);
}

static void reply_response(const struct reply *reply, bool json, struct buffer *headers,
                           struct buffer *body, struct http_response *out)
{
    if (reply_kv(reply)->token.size) {
        buffer_add_format(headers, "Quorate-Context: ");
        text_add_base64url(headers, reply->kv.token);
        buffer_add_format(headers, "\r\n");
    }
    if (reply->err) {
        buffer_add_format(body, "%s %.*s\n", err_code(reply->err), (int)reply->text.size,
                          reply->text.size ? (const char *)reply->text.data : "");
        out->status = reply->is_over_quota && reply->err == ERR_OVERLOADED
                          ? HTTP_STATUS_TOO_MANY_REQUESTS
                          : kv_status(reply->err);
        out->body = buffer_slice(body);
    } else if (reply->method == METHOD_GET) {
        get_response(reply, json, body, out);
    } else if (reply->method == METHOD_ADD) {
        add_response(reply, body, out);
    } else {
        out->status = HTTP_STATUS_NO_CONTENT;
    }
    if (out->status == HTTP_STATUS_SERVICE_UNAVAILABLE || reply->err == ERR_OVERLOADED)
        buffer_add_format(headers, "Retry-After: 1\r\n");
    out->headers = buffer_slice(headers);
}

void kv_response(const struct reply *reply, unsigned form, struct buffer *headers,
                 struct buffer *body, struct http_response *out)
{
    struct reply shown = *reply;
    struct arena arena = {0};

    if (form & KV_TYPED)
        typed_text_reply(&shown, &arena);
    reply_response(&shown, form & KV_JSON, headers, body, out);
    if (form & KV_TYPED && out->body.data != body->data) { // what is shown may end with the arena
        buffer_add_slice(body, out->body);
        out->body = buffer_slice(body);
    }
    arena_done(&arena);
}
