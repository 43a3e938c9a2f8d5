// SPDX-License-Identifier: Apache-2.0
#include "node/http/kv.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/text.h"
#include "node/data/absence.h"
#include "node/data/advice.h"
#include "node/data/feed/feed_text.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "node/data/typed_text.h"

#include <inttypes.h>

// ---- parameters ---------------------------------------------------------------------------------

enum { GETS = 1, PUTS = 2, DELETES = 4, ADDS = 8, LISTS = 16, SHOWS = 32, PAGES = 64 };
enum { MEMBERS = 128, FIELDS = 256 }; // further parameters of a set's or hash's path
enum { WRITES = PUTS | DELETES, KEYED = GETS | WRITES | ADDS | PAGES };

// What the parameters are read into.
struct reading {
    struct request request;
    bool collapse, has_tags, has_amount, has_part;
    uint32_t fields; // in the body of an increment
    int method;
    enum group_kind kind;
    struct slice part; // the member or field
    struct arena *arena;
    const char **why;
};

struct param {
    const char *name;
    int methods;
    int (*read)(const char *text, void *out); // NULL: any bytes, stored as a slice
    const char *wants;
    size_t place; // in struct reading
};

static int read_level(const char *text, void *out)
{
    return level_read(slice_of_text(text), out);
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

static int read_ttl(const char *text, void *out)
{
    return kv_read_time(text, TTL_MS_MAX, out);
}

static int read_expiry(const char *text, void *out)
{
    struct request *request = out;

    request->set |= PUT_SET_EXPIRES;
    return text_read_u64(text, 0, 2 * TTL_MS_MAX, &request->write.expires_ms);
}

static int read_timeout(const char *text, void *out)
{
    uint64_t ms;

    if (kv_read_time(text, TIMEOUT_MS_MAX, &ms))
        return ERR_INVALID;
    *(uint32_t *)out = (uint32_t)ms;
    return 0;
}

static int read_limit(const char *text, void *out)
{
    uint64_t limit;

    if (text_read_u64(text, 1, SCAN_ITEMS_MAX, &limit))
        return ERR_INVALID;
    *(uint32_t *)out = (uint32_t)limit;
    return 0;
}

static int read_flag(const char *text, void *out)
{
    bool *flag = out;

    *flag = strcmp(text, "true") == 0;
    return *flag || strcmp(text, "false") == 0 ? 0 : ERR_INVALID;
}

static int read_blind(const char *text, void *out)
{
    enum blind *blind = out;

    *blind = strcmp(text, "siblings") == 0 ? BLIND_SIBLINGS : BLIND_OVERWRITE;
    return *blind == BLIND_SIBLINGS || strcmp(text, "overwrite") == 0 ? 0 : ERR_INVALID;
}

static int read_owners(const char *text, void *out)
{
    enum owners_rule *rule = out;

    *rule = strcmp(text, "first") == 0 ? OWNERS_FIRST : OWNERS_CHECK;
    return *rule == OWNERS_FIRST || strcmp(text, "check") == 0 ? 0 : ERR_INVALID;
}

// The body may repeat an amount, but not contradict it.
static int amount_read(struct reading *reading, struct slice text, bool negates)
{
    int64_t amount;

    if (text.size && text.data[0] == '+')
        text = slice_of(text.data + 1, text.size - 1);
    if (!typed_integer(text, &amount) || (negates && __builtin_sub_overflow(0, amount, &amount)) ||
        (reading->has_amount && amount != reading->request.write.amount))
        return ERR_INVALID;
    reading->has_amount = true;
    reading->request.write.amount = amount;
    return 0;
}

static int read_add(const char *text, void *out)
{
    ((struct reading *)out)->has_amount = false; // the last value of a repeated parameter counts
    return amount_read(out, slice_of_text(text), false);
}

static int read_cursor(const char *text, void *out)
{
    struct reading *reading = out;
    struct buffer cursor = {0};
    int err = text_read_base64(slice_of_text(text), &cursor);

    reading->request.list.after = arena_copy(reading->arena, buffer_slice(&cursor));
    buffer_done(&cursor);
    return err;
}

// post_method has already chosen the method, so this only rejects a contradiction.
static int read_method(const char *text, void *out)
{
    const int *method = out;

    return *method & WRITES && strcmp(text, *method == PUTS ? "put" : "delete") == 0 ? 0
                                                                                     : ERR_INVALID;
}

static const char level_wants[] = "one, quorum, all, local, each or a number of replicas";
static const char key_wants[] = "at most 2048 bytes, percent-encoded";

#define AT(member) offsetof(struct reading, member)

static const struct param params[] = {
    {"r", GETS | LISTS | PAGES, read_level, level_wants, AT(request.r)},
    {"pr", GETS | PAGES, read_level, level_wants, AT(request.pr)},
    {"add", ADDS, read_add, "an integer, such as 5 or -5", 0},
    {"w", WRITES | ADDS, read_level, level_wants, AT(request.w)},
    {"pw", WRITES | ADDS, read_level, level_wants, AT(request.pw)},
    {"latest", GETS, read_flag, "true or false", AT(request.latest)},
    {"collapse", GETS, read_flag, "true or false", AT(collapse)},
    {"ttl", PUTS, read_ttl, "a duration with a unit, such as 30m, 12h or 7d",
     AT(request.write.ttl_ms)},
    {"expires_ms", PUTS, read_expiry, "milliseconds since 1970, or 0 for never", AT(request)},
    {"blind", WRITES, read_blind, "siblings or overwrite", AT(request.write.blind)},
    {"prefix", LISTS, NULL, key_wants, AT(request.list.prefix)},
    {"after", LISTS, NULL, key_wants, AT(request.list.behind)},
    {"member", MEMBERS, NULL, key_wants, AT(part)},
    {"field", FIELDS, NULL, key_wants, AT(part)},
    {"after", PAGES, read_cursor, "the after of the previous page", 0},
    {"from", PAGES, NULL, key_wants, AT(request.list.from)},
    {"to", PAGES, NULL, key_wants, AT(request.list.to)},
    {"reverse", PAGES, read_flag, "true or false", AT(request.list.reverse)},
    {"limit", LISTS | PAGES, read_limit, "a number from 1 to 1024", AT(request.list.items_max)},
    {"strict", KEYED, read_flag, "true or false", AT(request.strict)},
    {"timeout", KEYED | LISTS | SHOWS, read_timeout,
     "a duration with a unit, up to 60s, such as 500ms", AT(request.timeout_ms)},
    {"method", WRITES | ADDS, read_method, "either put or delete, with POST", AT(method)},
    {"owners", KEYED, read_owners, "first or check", AT(request.owners)},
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

int kv_decode(struct slice encoded, bool plus, struct arena *arena, struct slice *out)
{
    struct buffer plain = {0};
    int err = http_decode(encoded, plus, &plain);

    buffer_add_u8(&plain, 0);
    if (err == 0)
        *out = slice_of(arena_copy(arena, buffer_slice(&plain)).data, plain.size - 1);
    buffer_done(&plain);
    return err;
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

// ERR_CONFLICT: an earlier parameter has named another member or field.
static int value_read(struct reading *reading, const struct param *param, struct slice value)
{
    void *place = (char *)reading + param->place;

    if (kv_decode(value, true, reading->arena, &value))
        return ERR_INVALID;
    if (place == &reading->part) {
        if (reading->has_part && !slice_equal(reading->part, value))
            return ERR_CONFLICT;
        reading->has_part = true;
    }
    if (!param->read) {
        *(struct slice *)place = value;
        return value.size > KEY_SIZE_MAX ? ERR_INVALID : 0;
    }
    if (memchr(value.data, 0, value.size))
        return ERR_INVALID;
    return param->read((const char *)value.data, place);
}

static int param_read(struct reading *reading, struct slice name, struct slice value)
{
    int methods = reading->method | (!reading->kind               ? 0
                                     : reading->kind == GROUP_SET ? MEMBERS
                                                                  : FIELDS);
    const struct param *param = params;
    struct arena *arena = reading->arena;
    int err;

    while (param->name && !(slice_is(name, param->name) && (param->methods & methods)))
        param++;
    err = param->name ? value_read(reading, param, value) : 0;
    if (!param->name)
        *reading->why = arena_text(arena, "unknown parameter %s: the parameters are %s",
                                   shown(name, arena), params_known(methods, arena));
    else if (err == ERR_CONFLICT)
        *reading->why = arena_text(
            arena, "%s is given twice: nothing was done; send one request for each", param->name);
    else if (err)
        *reading->why =
            arena_text(arena, "%s=%s: give %s", param->name, shown(value, arena), param->wants);
    else
        return 0;
    return HTTP_STATUS_BAD_REQUEST;
}

static int query_read(struct reading *reading, struct slice query)
{
    struct slice one, name;
    int status = 0;

    while (status == 0 && http_part(&query, '&', &one)) {
        if (http_part(&one, '=', &name))
            status = param_read(reading, name, one);
    }
    if (status == 0 && reading->request.set & PUT_SET_EXPIRES && reading->request.write.ttl_ms) {
        *reading->why = "give only one of ttl and expires_ms";
        return HTTP_STATUS_BAD_REQUEST;
    }
    if (status == 0 && reading->request.set & PUT_SET_EXPIRES && reading->kind != GROUP_TEXT) {
        *reading->why = "a field or member cannot have its own expiry: expire the whole key with "
                        "quorate expire or the Redis command EXPIRE";
        return HTTP_STATUS_BAD_REQUEST;
    }
    return status;
}

// ---- the body of an increment -------------------------------------------------------------------

// `increment` and `decrement` are Riak's names.
static int field_read(struct reading *reading, struct slice name, struct slice value)
{
    bool negates = slice_is(name, "decrement");

    reading->fields += 1;
    if (negates || slice_is(name, "add") || slice_is(name, "amount") || slice_is(name, "increment"))
        return amount_read(reading, text_trim(value), negates);
    return 0;
}

// An empty field of a form states no amount.
static int form_field_read(struct reading *reading, struct slice name, struct slice value)
{
    return field_read(reading, value.size ? name : value, value);
}

// Like http_part(), with a separator of several bytes. Returns false if `rest` has no separator.
static bool cut_at(struct slice *rest, struct slice separator, struct slice *out_before)
{
    const uint8_t *at = memmem(rest->data, rest->size, separator.data, separator.size);

    if (!at)
        return false;
    *out_before = slice_of(rest->data, (size_t)(at - rest->data));
    *rest = slice_of(at + separator.size, rest->size - out_before->size - separator.size);
    return true;
}

// Reads a multipart form (RFC 7578), whose first line is the boundary between its fields.
static int multipart_read(struct reading *reading, struct slice body)
{
    struct slice boundary, part, headers, name;
    int err = 0;

    if (!cut_at(&body, slice_of_text("\r\n"), &boundary))
        return 0;
    while (cut_at(&body, boundary, &part)) {
        if (!cut_at(&part, slice_of_text("\r\n\r\n"), &headers) ||
            !cut_at(&headers, slice_of_text("; name="), &name) || !headers.size)
            continue;
        bool is_quoted = headers.data[0] == '"';

        headers = slice_of(headers.data + is_quoted, headers.size - is_quoted);
        if (http_part(&headers, is_quoted ? '"' : '\r', &name) &&
            form_field_read(reading, name, text_trim(part)))
            err = ERR_INVALID;
    }
    return err;
}

// Also true for numbers that are no integers. A sign comes first, or begins an exponent.
// Text with several points is an address, a version or a date.
static bool looks_numeric(struct slice text)
{
    bool has_digit = false;
    size_t points = 0;

    for (size_t i = 0; i < text.size; i++) {
        points += text.data[i] == '.';
        if (text.data[i] >= '0' && text.data[i] <= '9')
            has_digit = true;
        else if (!memchr(i && (text.data[i - 1] | 32) != 'e' ? ".,eE" : ".,+-", text.data[i], 4))
            return false;
    }
    return has_digit && points <= 1;
}

// A number, a form or a JSON object can state the amount. A counter ignores any other body, and a
// document with several fields if the query has an amount: it may be a webhook's own data. For a
// field, a body without an amount is probably a value that was meant for PUT.
static int body_read(struct reading *reading, struct slice body)
{
    enum { JSON_SIZE_MAX = 64 << 10 }; // a tree takes up to 30 times the memory of its text
    bool query_has_amount = reading->has_amount;
    struct slice name, value;
    struct json *json;
    int err = 0;

    if (!body.size)
        return 0;
    if (looks_numeric(body)) {
        err = amount_read(reading, body, false);
    } else if (body.size <= JSON_SIZE_MAX && json_read(reading->arena, body, &json) == 0) {
        if (json->type == JSON_NULL || (json->type == JSON_OBJECT && !json->first))
            return 0; // some clients send these instead of an empty body
        if (!json->first && looks_numeric(json->text)) // a number in quotes
            err = amount_read(reading, json->text, false);
        for (const struct json *field = json->first; field; field = field->next)
            err = field_read(reading, field->name, field->text) ? ERR_INVALID : err;
    } else if (body.size > 2 && memcmp(body.data, "--", 2) == 0) {
        err = multipart_read(reading, body);
    } else {
        while (http_part(&body, '&', &value)) {
            if (http_part(&value, '=', &name) && form_field_read(reading, name, value))
                err = ERR_INVALID;
        }
    }
    if (query_has_amount && reading->fields > 1)
        return 0;
    if (err)
        *reading->why = "the amount in the body must be a 64-bit integer, and equal to ?add if "
                        "both are given: nothing was added";
    else if (reading->kind == GROUP_HASH && !reading->has_amount)
        *reading->why = "POST adds to a field, but the body states no amount: nothing was written; "
                        "use PUT to store the body, or give ?add";
    else
        return 0;
    return HTTP_STATUS_BAD_REQUEST;
}

// ---- requests -----------------------------------------------------------------------------------

enum route {
    ROUTE_KV,
    ROUTE_COUNTERS,
    ROUTE_SETS,
    ROUTE_HASHES,
    ROUTE_KEYS,
    ROUTE_BUCKETS,
    ROUTE_NONE
};
static const char *const route_paths[] = {KV_PATH,    "/counters/", "/sets/",
                                          "/hashes/", "/keys/",     "/buckets/"};

static enum route route_of(struct slice path)
{
    enum route route = ROUTE_KV;

    while (route < ROUTE_NONE && !http_is_below(path, route_paths[route]))
        route++;
    return route;
}

bool kv_serves(struct slice path)
{
    return route_of(path) != ROUTE_NONE;
}

// A proxy may repeat a PUT or DELETE, but not a POST, so a POST can stand for either of them.
static int post_method(struct slice query)
{
    struct slice one;

    while (http_part(&query, '&', &one)) {
        if (slice_is(one, "method=put"))
            return HTTP_PUT;
        if (slice_is(one, "method=delete"))
            return HTTP_DELETE;
    }
    return HTTP_POST;
}

static bool has_param(struct slice query, const char *wanted)
{
    struct slice one, name;

    while (http_part(&query, '&', &one)) {
        if (http_part(&one, '=', &name) && slice_is(name, wanted))
            return true;
    }
    return false;
}

static int method_of(const struct http_request *http, enum route route, struct request *out)
{
    if ((route == ROUTE_SETS || route == ROUTE_HASHES) &&
        !has_param(http->query, route == ROUTE_SETS ? "member" : "field")) {
        request_init(out, METHOD_GROUP);
        out->list.ordered = has_param(http->query, "from");
        return http->method == HTTP_GET || http->method == HTTP_HEAD ? PAGES : 0;
    }
    if (route == ROUTE_KEYS) {
        request_init(out, METHOD_KEYS);
        return http->method == HTTP_GET || http->method == HTTP_HEAD ? LISTS : 0;
    }
    if (route == ROUTE_BUCKETS) {
        request_init(out, METHOD_BUCKET_SHOW);
        return http->method == HTTP_GET || http->method == HTTP_HEAD ? SHOWS : 0;
    }
    switch (http->method == HTTP_POST ? post_method(http->query) : (int)http->method) {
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

// The bucket ends at the first slash; a key may have some.
static int path_read(struct reading *reading, enum route route, struct slice path)
{
    size_t skip = strlen(route_paths[route]);
    struct slice rest = slice_of(path.data + skip, path.size - skip), bucket = {0};
    struct request *out = &reading->request;
    struct arena *arena = reading->arena;

    http_part(&rest, '/', &bucket);
    if ((route == ROUTE_COUNTERS || reading->kind) && bucket.size)
        bucket = slice_of_text(
            arena_text(arena, "$redis.%.*s", (int)bucket.size, (const char *)bucket.data));
    if (kv_decode(bucket, false, arena, &out->bucket) || kv_decode(rest, false, arena, &out->key))
        *reading->why =
            "a percent sign must be followed by two hex digits; write a literal one as %25";
    else if (route == ROUTE_BUCKETS && (out->bucket.size == 0 || out->key.size))
        *reading->why = "give /buckets/BUCKET";
    else if (route < ROUTE_KEYS && (out->bucket.size == 0 || out->key.size == 0))
        *reading->why = arena_text(arena, "give %sBUCKET/KEY", route_paths[route]);
    else if (route == ROUTE_KEYS && (out->bucket.size == 0 || out->key.size))
        *reading->why = "give /keys/BUCKET, and a key prefix as ?prefix=TEXT";
    else if (route == ROUTE_KEYS && out->bucket.size > BUCKET_SIZE_MAX)
        *reading->why = "the bucket name has more than 255 bytes";
    else if (route == ROUTE_KEYS && out->bucket.data[0] == BUCKET_SYSTEM_PREFIX)
        *reading->why =
            "only plain buckets can be listed here: use quorate keys for a typed bucket";
    else
        return 0;
    return HTTP_STATUS_BAD_REQUEST;
}

static struct slice with_kind(unsigned kind, struct slice name, struct arena *arena)
{
    uint8_t *bytes = arena_alloc(arena, name.size + 1);

    bytes[0] = (uint8_t)kind;
    if (name.size)
        memcpy(bytes + 1, name.data, name.size);
    return slice_of(bytes, name.size + 1);
}

// Turns the names of members or fields into the suffixes of their records.
static int part_read(struct reading *reading)
{
    struct request *out = &reading->request;

    if (reading->kind == GROUP_SET && (reading->method == ADDS || request_write(out)->value.size)) {
        *reading->why = "a member has no value: add it with PUT and no body";
        return HTTP_STATUS_BAD_REQUEST;
    }
    if (request_write(out)->condition) {
        *reading->why = "members and fields do not support conditions";
        return HTTP_STATUS_BAD_REQUEST;
    }
    reading->part = with_kind(reading->kind, reading->part, reading->arena);
    if (request_is_ordered(out)) {
        out->list.from = with_kind(reading->kind, out->list.from, reading->arena);
        out->list.to = with_kind(reading->kind + !out->list.to.size, out->list.to, reading->arena);
    }
    return 0;
}

// Its key and value are those of a record (node/data/group.h).
static int typed_read(struct arena *arena, struct slice part, struct request *out,
                      const char **out_why)
{
    struct buffer record = {0};
    size_t key_size;

    if (!method_has_key(out->method) ||
        (!bucket_is_redis(out->bucket) && out->method != METHOD_ADD))
        return 0;
    if (!bucket_is_redis(out->bucket)) {
        *out_why = "POST increments a counter at /counters/BUCKET/KEY; other keys support GET, "
                   "HEAD, PUT and DELETE";
        return HTTP_STATUS_METHOD_NOT_ALLOWED;
    }
    if (out->method == METHOD_ADD && out->write.condition) {
        *out_why = "an increment does not support conditions";
        return HTTP_STATUS_BAD_REQUEST;
    }
    group_encode(out->key, part, &record);
    key_size = record.size;
    typed_write_text(request_write(out)->value, &record);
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

static int condition_read(struct reading *reading, const struct http_request *http)
{
    struct slice match = http->headers[HEADER_IF_MATCH];
    struct slice none = http->headers[HEADER_IF_NONE_MATCH];
    struct slice rest = match.size ? match : none;
    struct write_params *write = &reading->request.write;
    struct http_tag tag;

    reading->has_tags = reading->method == GETS && rest.size;
    if (!rest.size || !(reading->method & (WRITES | ADDS)))
        return 0;
    while (http_next_tag(&rest, &tag))
        reading->has_tags = true;
    if (reading->has_tags)
        write->condition = match.size ? CONDITION_UNCHANGED : CONDITION_ANY;
    else
        write->condition = match.size ? CONDITION_PRESENT : CONDITION_ABSENT;
    if (write->has_token || (match.size && none.size))
        *reading->why = "give only one of If-Match, If-None-Match and Quorate-Context";
    else if (!slice_is(rest, reading->has_tags ? "" : "*"))
        *reading->why = "If-Match and If-None-Match take *, or ETags with their double quotes";
    else
        return 0;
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

    if (http->headers[HEADER_IF_UNMODIFIED_SINCE].size && !http->headers[HEADER_IF_MATCH].size) {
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
    if (!method_has_key(request->method) || request->method == METHOD_GROUP)
        return "GET, HEAD";
    return bucket_is_redis(request->bucket) ? "GET, HEAD, PUT, POST, DELETE"
                                            : "GET, HEAD, PUT, DELETE";
}

static int request_read(struct reading *reading, const struct http_request *http, enum route route)
{
    struct request *out = &reading->request;
    bool writes = reading->method & (WRITES | ADDS);
    int status = path_read(reading, route, http->path);

    if (!reading->method) {
        *reading->why =
            arena_text(reading->arena, "this path supports %s%s", kv_methods(out),
                       out->method == METHOD_GROUP ? "; a write needs ?member= or ?field=" : "");
        return HTTP_STATUS_METHOD_NOT_ALLOWED;
    }
    if (status == 0 && writes)
        status = restrictions_check(http, reading->why);
    // Older nodes ignore this header, but refuse the parameter.
    if (status == 0 && reading->method & KEYED && http->headers[HEADER_OWNERS].size)
        status = param_read(reading, slice_of_text("owners"), http->headers[HEADER_OWNERS]);
    if (status == 0)
        status = query_read(reading, http->query);
    if (status == 0 && writes)
        status = context_read(http->headers[HEADER_CONTEXT], reading->arena, out, reading->why);
    if (status == 0)
        status = condition_read(reading, http);
    if (status == 0 && reading->method == ADDS && bucket_is_redis(out->bucket))
        status = body_read(reading, text_trim(http->body));
    if (reading->method == PUTS)
        out->write.value = http->body;
    if (status == 0 && reading->kind)
        status = part_read(reading);
    return status ? status : typed_read(reading->arena, reading->part, out, reading->why);
}

int kv_request(const struct http_request *http, struct arena *arena, struct request *out,
               unsigned *out_form, const char **out_why)
{
    static const char json[] = "application/json";
    struct slice accept = http->headers[HEADER_ACCEPT];
    bool wants_json = accept.size && memmem(accept.data, accept.size, json, sizeof json - 1);
    struct reading reading = {.arena = arena, .why = out_why};
    enum route route = route_of(http->path);
    int status;

    check(route != ROUTE_NONE);
    reading.kind = route == ROUTE_SETS     ? GROUP_SET
                   : route == ROUTE_HASHES ? GROUP_HASH
                                           : GROUP_TEXT;
    reading.method = method_of(http, route, &reading.request);
    status = request_read(&reading, http, route);
    *out = reading.request;
    *out_form = (wants_json ? KV_JSON : 0) | (bucket_is_redis(out->bucket) ? KV_TYPED : 0) |
                (reading.collapse ? KV_COLLAPSE : 0) | (reading.has_tags ? KV_TAGS : 0) |
                (route == ROUTE_SETS ? KV_SET : 0) | (route == ROUTE_HASHES ? KV_HASH : 0) |
                (reading.method == PAGES && !out->list.after.size ? KV_FIRST_PAGE : 0) |
                (method_has_key(out->method) && out->pr == 0 ? KV_ANY_REPLICAS : 0);
    return status;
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
    json_bool(out, "unanimous", reply->kv.unanimous);
    if (reply->fallback_only)
        json_bool(out, "fallback_only", true);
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
    } else if (reply->fallback_only) {
        out->body =
            slice_of_text("NOT_FOUND no owner of the key answered, so it may still exist\n");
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

static void page_response(const struct reply *reply, bool has_values, struct buffer *body,
                          struct http_response *out)
{
    json_open(body, NULL, '{');
    json_open(body, "items", '[');
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        const struct scan_item *item = &reply->scan.items[i];

        json_open(body, NULL, '{');
        json_bytes(body, (struct json_bytes){"name", "name_encoding", false}, item->key);
        if (has_values)
            json_bytes(body, (struct json_bytes){"value", "encoding", false},
                       item->versions->value);
        json_close(body, '}');
    }
    json_close(body, ']');
    json_bool(body, "more", reply->more);
    if (reply->more) {
        buffer_add_format(body, ",\"after\":\"");
        text_add_base64url(body, reply->after);
        buffer_add_u8(body, '"');
    }
    buffer_add_format(body, "}\n");
    out->status = HTTP_STATUS_OK;
    out->type = "application/json";
    out->body = buffer_slice(body);
}

static void bucket_response(const struct reply *reply, struct http_response *out)
{
    out->status = HTTP_STATUS_OK;
    out->type = "application/json";
    out->body = slice_of_text(reply->rules.properties.conflict == CONFLICT_LWW
                                  ? "{\"conflict\":\"lww\"}\n"
                                  : "{\"conflict\":\"siblings\"}\n");
}

static void add_headers(const struct reply *reply, struct buffer *out)
{
    const struct kv_result *kv = reply_kv(reply);

    if (reply->fallback_only)
        buffer_add_format(out, "Quorate-Fallback-Only: true\r\n");
    if (kv->acks || kv->replies)
        buffer_add_format(out, "Quorate-Replicas: %" PRIu32 "\r\n",
                          kv->acks ? kv->acks : kv->replies);
    if (reply->fallbacks)
        buffer_add_format(out, "Quorate-Fallbacks: %" PRIu64 "\r\n", reply->fallbacks);
    if (reply->owners.needed)
        buffer_add_format(out, "Quorate-Owners: %" PRIu32 "/%" PRIu32 "\r\n",
                          reply->owners.reachable, reply->owners.needed);
    if (reply->region.size)
        buffer_add_format(out, "Quorate-Region: %.*s\r\n", (int)reply->region.size,
                          (const char *)reply->region.data);
    if (!kv->token.size)
        return;
    buffer_add_format(out, "Quorate-Context: ");
    text_add_base64url(out, kv->token);
    buffer_add_format(out, "\r\n");
    if (!reply->err && (reply->method == METHOD_PUT || kv->version_count)) {
        buffer_add_format(out, "ETag: \"");
        text_add_base64url(out, kv->token);
        buffer_add_format(out, "\"\r\n");
    }
}

static void reply_response(const struct reply *reply, unsigned form, struct buffer *headers,
                           struct buffer *body, struct http_response *out)
{
    add_headers(reply, headers);
    if (reply->err) {
        buffer_add_format(body, "%s %.*s\n", err_code(reply->err),
                          (int)advice_strip(reply->text).size,
                          reply->text.size ? (const char *)reply->text.data : "");
        out->status = reply->is_over_quota && reply->err == ERR_OVERLOADED
                          ? HTTP_STATUS_TOO_MANY_REQUESTS
                          : kv_status(reply->err);
        out->body = buffer_slice(body);
    } else if (reply->method == METHOD_GET) {
        get_response(reply, form & KV_JSON, body, out);
    } else if (reply->method == METHOD_GROUP) {
        page_response(reply, form & KV_HASH, body, out);
    } else if (reply->method == METHOD_ADD) {
        add_response(reply, body, out);
    } else if (reply->method == METHOD_BUCKET_SHOW) {
        bucket_response(reply, out);
    } else {
        out->status = HTTP_STATUS_NO_CONTENT;
        if (form & (KV_SET | KV_HASH))
            buffer_add_format(headers, "Quorate-Existed: %s\r\n",
                              reply->kv.replaced ? "true" : "false");
    }
    if (out->status == HTTP_STATUS_SERVICE_UNAVAILABLE || reply->err == ERR_OVERLOADED)
        buffer_add_format(headers, "Retry-After: 1\r\n");
    out->headers = buffer_slice(headers);
}

// If all siblings have the same bytes, leaves only the one that expires last.
static void siblings_collapse(struct kv_result *kv)
{
    struct version *kept = kv->versions;

    for (uint32_t i = 1; i < kv->version_count; i++) {
        struct version *other = &kv->versions[i];

        if (!slice_equal(kept->value, other->value))
            return;
        if (kept->expires_ms && (!other->expires_ms || other->expires_ms > kept->expires_ms))
            kept = other;
    }
    kv->versions = kept;
    kv->version_count = kv->version_count > 0;
}

void kv_response(const struct reply *reply, unsigned form, struct buffer *headers,
                 struct buffer *body, struct http_response *out)
{
    struct reply shown = *reply;
    struct arena arena = {0};

    if (form & KV_TYPED && reply->method != METHOD_BUCKET_SHOW)
        typed_text_reply(&shown, &arena);
    if (reply->method == METHOD_GROUP && !reply->err)
        typed_text_page(&shown, form & KV_SET ? GROUP_SET : GROUP_HASH, form & KV_FIRST_PAGE,
                        &arena);
    if (form & KV_COLLAPSE)
        siblings_collapse(&shown.kv);
    if (reply_is_inconclusive(&shown) && !(form & KV_ANY_REPLICAS)) {
        shown.err = ERR_UNAVAILABLE; // The headers stay, so that an update can add its sibling.
        shown.text = slice_of_text(ABSENCE_UNKNOWN);
    }
    reply_response(&shown, form, headers, body, out);
    if (form & KV_NO_MATCH && out->status == HTTP_STATUS_OK)
        *out = (struct http_response){
            .status = HTTP_STATUS_PRECONDITION_FAILED,
            .headers = out->headers,
            .body = slice_of_text("PRECONDITION If-Match: the key has none of these tags\n")};
    if (form & KV_NOT_MODIFIED && out->status == HTTP_STATUS_OK)
        *out = (struct http_response){.status = HTTP_STATUS_NOT_MODIFIED, .headers = out->headers};
    if (form & KV_TYPED && out->body.data != body->data) { // what is shown may end with the arena
        body->size = 0;
        buffer_add_slice(body, out->body);
        out->body = buffer_slice(body);
    }
    arena_done(&arena);
}
