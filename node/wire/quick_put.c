// SPDX-License-Identifier: Apache-2.0
// Options stand in the order of their table (option.c); a request with another order takes the long
// way.
#include "node/wire/quick_put.h"

#include "base/err.h"
#include "base/pack.h"
#include "node/data/key.h"
#include "node/wire/flat.h"
#include "node/wire/value.h"

enum { FRAME_SIZE = 128 }; // at most, without names, value and token

// ---- requests -----------------------------------------------------------------------------------

static bool is_quick(const struct request *request)
{
    return request->method == METHOD_PUT && request->w >= LEVEL_DEFAULT &&
           request->pw == LEVEL_DEFAULT && !request->strict &&
           request->write.ttl_ms <= UINT32_MAX && !request->set && !request->explain &&
           (!request->owners || request->owners == OWNERS_NEXT);
}

static uint8_t *options_write(uint8_t *at, const struct request *request)
{
    if (request->w != LEVEL_DEFAULT)
        at = flat_number(flat_text(at, "w"), (uint64_t)request->w);
    if (request->write.has_token)
        at = flat_bin(flat_text(at, "context"), request->write.token);
    if (request->write.blind == BLIND_OVERWRITE)
        at = flat_text(flat_text(at, "blind"), "overwrite");
    if (request->write.blind == BLIND_SIBLINGS)
        at = flat_text(flat_text(at, "blind"), "siblings");
    if (request->write.condition)
        at = flat_text(flat_text(at, "if"), condition_names[request->write.condition]);
    if (request->write.ttl_ms)
        at = flat_number(flat_text(at, "ttl_ms"), request->write.ttl_ms);
    if (request->timeout_ms)
        at = flat_number(flat_text(at, "timeout_ms"), request->timeout_ms);
    if (request->owners)
        at = flat_text(flat_text(at, "owners"), "next");
    return at;
}

bool quick_put_ask(uint32_t id, const struct request *request, struct buffer *out)
{
    int options;
    uint8_t *at;

    if (!is_quick(request))
        return false;
    options = (request->w != LEVEL_DEFAULT) + request->write.has_token +
              (request->write.blind != BLIND_DEFAULT) + (request->write.ttl_ms != 0) +
              (request->timeout_ms != 0) + (request->owners != OWNERS_ANY) +
              (request->write.condition != CONDITION_NONE);
    at = buffer_reserve(out, FRAME_SIZE + request->bucket.size + request->key.size +
                                 request->write.value.size + request->write.token.size);
    *at++ = 0x94;
    *at++ = RPC_REQUEST;
    at = flat_text(flat_number(at, id), "put");
    *at++ = options ? 0x94 : 0x93;
    at = flat_bin(flat_bin(flat_bin(at, request->bucket), request->key), request->write.value);
    if (options)
        *at++ = (uint8_t)(0x80 | options);
    out->size = (size_t)(options_write(at, request) - out->data);
    return true;
}

static enum blind blind_read(struct reader *reader)
{
    if (flat_pass_text(reader, "overwrite"))
        return BLIND_OVERWRITE;
    flat_expect_text(reader, "siblings");
    return BLIND_SIBLINGS;
}

static enum condition condition_read(struct reader *reader)
{
    for (int i = CONDITION_ABSENT; condition_names[i]; i++) {
        if (flat_pass_text(reader, condition_names[i]))
            return (enum condition)i;
    }
    reader->failed = true;
    return CONDITION_NONE;
}

static void options_read(struct reader *reader, struct quick_put *out)
{
    int left = reader_u8(reader) - 0x80;

    if (left > 0 && flat_pass_text(reader, "w")) {
        out->w = (int)flat_read_number(reader);
        reader->failed |= out->w < 0 || out->w > REPLICAS_MAX;
        left -= 1;
    }
    if (left > 0 && flat_pass_text(reader, "context")) {
        out->token = flat_read_bin(reader);
        out->has_token = true;
        left -= 1;
    }
    if (left > 0 && flat_pass_text(reader, "blind")) {
        out->blind = blind_read(reader);
        left -= 1;
    }
    if (left > 0 && flat_pass_text(reader, "if")) {
        out->condition = condition_read(reader);
        left -= 1;
    }
    if (left > 0 && flat_pass_text(reader, "ttl_ms")) {
        out->ttl_ms = flat_read_number(reader);
        left -= 1;
    }
    if (left > 0 && flat_pass_text(reader, "timeout_ms")) {
        out->timeout_ms = flat_read_number(reader);
        reader->failed |= out->timeout_ms > TIMEOUT_MS_MAX;
        left -= 1;
    }
    if (left > 0 && flat_pass_text(reader, "owners")) {
        flat_expect_text(reader, "next");
        out->owners = OWNERS_NEXT;
        left -= 1;
    }
    reader->failed |= left != 0;
}

size_t quick_put_read(struct slice bytes, struct quick_put *out)
{
    struct reader reader = reader_of(bytes);
    uint8_t params;

    *out = (struct quick_put){.w = LEVEL_DEFAULT};
    if (!flat_pass(&reader, 0x94) || !flat_pass(&reader, RPC_REQUEST))
        return 0;
    out->id = flat_read_number(&reader);
    if (!flat_pass_text(&reader, "put"))
        return 0;
    params = reader_u8(&reader);
    out->bucket = flat_read_name(&reader, BUCKET_SIZE_MAX);
    out->key = flat_read_name(&reader, KEY_SIZE_MAX);
    out->value = flat_read_bin(&reader);
    if (params == 0x94)
        options_read(&reader, out);
    if (reader.failed || (params != 0x93 && params != 0x94))
        return 0;
    return (size_t)(reader.at - bytes.data);
}

size_t quick_put_next(const struct rpc_scan *scan, struct slice bytes, struct quick_put *out)
{
    size_t size = rpc_scan_is_inside(scan) ? 0 : quick_put_read(bytes, out);

    return size <= scan->size_max ? size : 0;
}

void quick_put_request(const struct quick_put *put, struct request *out)
{
    request_init(out, METHOD_PUT);
    out->bucket = put->bucket;
    out->key = put->key;
    out->write.value = put->value;
    out->w = put->w;
    out->write.has_token = put->has_token;
    out->write.token = put->token;
    out->write.blind = put->blind;
    out->write.condition = put->condition;
    out->write.ttl_ms = put->ttl_ms;
    out->timeout_ms = put->timeout_ms;
    out->owners = put->owners;
}

// ---- replies ------------------------------------------------------------------------------------

bool quick_stored_write(uint32_t id, const struct reply *reply, struct buffer *out)
{
    uint8_t *at;

    if (reply->method != METHOD_PUT || reply->err || reply->epoch || reply->kv.has_explain ||
        reply->fallbacks || reply->kv.replaced || !reply->kv.dot.counter || !reply->kv.token.size)
        return false;
    at = buffer_reserve(out, FRAME_SIZE + reply->kv.token.size);
    *at++ = 0x94;
    *at++ = RPC_RESPONSE;
    at = flat_number(at, id);
    *at++ = FLAT_NIL;
    *at++ = 0x84;
    at = flat_dot(flat_text(at, "dot"), reply->kv.dot);
    at = flat_bin(flat_text(at, "context"), reply->kv.token);
    at = flat_number(flat_text(at, "acks"), reply->kv.acks);
    at = flat_number(flat_text(at, "w"), reply->kv.w);
    buffer_end_at(out, at);
    return true;
}

size_t quick_stored_read(struct slice bytes, struct quick_stored *out)
{
    struct reader reader = reader_of(bytes);
    struct quick_stored stored;

    if (!flat_pass(&reader, 0x94) || !flat_pass(&reader, RPC_RESPONSE))
        return 0;
    stored.id = flat_read_number(&reader);
    if (!flat_pass(&reader, FLAT_NIL) || !flat_pass(&reader, 0x84))
        return 0;
    flat_expect_text(&reader, "dot");
    stored.dot = flat_read_name(&reader, UINT8_MAX);
    flat_expect_text(&reader, "context");
    stored.token = flat_read_bin(&reader);
    flat_expect_text(&reader, "acks");
    stored.acks = flat_read_number(&reader);
    flat_expect_text(&reader, "w");
    stored.w = flat_read_number(&reader);
    if (reader.failed)
        return 0;
    *out = stored;
    return (size_t)(reader.at - bytes.data);
}

uint32_t quick_puts_refuse(const struct rpc_scan *scan, struct slice *rest,
                           const struct quick_put *like, const char *text, struct buffer *out)
{
    enum { REFUSALS_MAX = 256 }; // the caller then checks whether the client reads its replies
    struct buffer error = {0};
    struct quick_put put;
    uint32_t count = 0;
    size_t size;

    while (count < REFUSALS_MAX && (size = quick_put_next(scan, *rest, &put)) &&
           slice_equal(put.bucket, like->bucket) && put.timeout_ms == like->timeout_ms &&
           put.value.size >= like->value.size) {
        uint8_t *at = buffer_reserve(out, FRAME_SIZE);

        if (count++ == 0) {
            write_error(&error, ERR_OVERLOADED, slice_of_text(text));
            pack_nil(&error);
        }
        *at++ = 0x94;
        *at++ = RPC_RESPONSE;
        out->size = (size_t)(flat_number(at, put.id) - out->data);
        buffer_add_slice(out, buffer_slice(&error));
        *rest = slice_of(rest->data + size, rest->size - size);
    }
    buffer_done(&error);
    return count;
}
