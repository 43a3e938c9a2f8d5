// SPDX-License-Identifier: Apache-2.0
// No tree of values and no table of fields: what stands where is known, so a request is compared
// with it byte by byte, and a reply is its constant parts with the others between them.
#include "node/wire/quick_get.h"

#include "node/data/key.h"
#include "node/wire/flat.h"
#include "node/wire/rpc.h"

// ---- reading ------------------------------------------------------------------------------------

static void options_read(struct reader *reader, struct quick_get *out)
{
    uint8_t first = reader_u8(reader);

    reader->failed |= (first & 0xf0) != 0x80;
    for (uint8_t left = first & 0x0f; left > 0 && !reader->failed; left--) {
        if (flat_pass_text(reader, "r")) {
            out->r = (int)flat_read_number(reader);
            reader->failed |= out->r < 0 || out->r > REPLICAS_MAX;
        } else if (flat_pass_text(reader, "timeout_ms")) {
            out->timeout_ms = flat_read_number(reader);
            reader->failed |= out->timeout_ms > TIMEOUT_MS_MAX;
        } else {
            reader->failed = true;
        }
    }
}

size_t quick_get_read(struct slice bytes, struct quick_get *out)
{
    struct reader reader = reader_of(bytes);
    uint8_t params;

    *out = (struct quick_get){.r = LEVEL_DEFAULT};
    if (!flat_pass(&reader, 0x94) || !flat_pass(&reader, RPC_REQUEST))
        return 0;
    out->id = flat_read_number(&reader);
    if (!flat_pass_text(&reader, "get"))
        return 0;
    params = reader_u8(&reader);
    out->bucket = flat_read_name(&reader, BUCKET_SIZE_MAX);
    out->key = flat_read_name(&reader, KEY_SIZE_MAX);
    if (params == 0x93)
        options_read(&reader, out);
    if (reader.failed || (params != 0x92 && params != 0x93) ||
        out->bucket.data[0] == BUCKET_SYSTEM_PREFIX)
        return 0;
    return (size_t)(reader.at - bytes.data);
}

void quick_get_request(const struct quick_get *get, struct request *out)
{
    request_init(out, METHOD_GET);
    out->bucket = get->bucket;
    out->key = get->key;
    out->r = get->r;
    out->timeout_ms = get->timeout_ms;
}

static void version_read(struct reader *reader, struct quick_got *out)
{
    flat_expect(reader, 0x85);
    flat_expect_text(reader, "value");
    out->value = flat_read_bin(reader);
    flat_expect_text(reader, "dot");
    out->dot = flat_read_name(reader, UINT8_MAX);
    flat_expect_text(reader, "stamp");
    out->stamp = flat_read_name(reader, UINT8_MAX);
    flat_expect_text(reader, "stamp_ms");
    (void)flat_read_long(reader);
    flat_expect_text(reader, "expires_ms");
    if (!flat_pass(reader, FLAT_NIL))
        out->expires_ms = flat_read_long(reader);
}

size_t quick_got_read(struct slice bytes, struct quick_got *out)
{
    struct reader reader = reader_of(bytes);

    *out = (struct quick_got){.found = false};
    if (!flat_pass(&reader, 0x94) || !flat_pass(&reader, RPC_RESPONSE))
        return 0;
    out->id = flat_read_number(&reader);
    if (!flat_pass(&reader, FLAT_NIL) || !flat_pass(&reader, 0x86))
        return 0;
    flat_expect_text(&reader, "found");
    out->found = flat_read_bool(&reader);
    flat_expect_text(&reader, "values");
    flat_expect(&reader, out->found ? 0x91 : 0x90);
    if (out->found && !reader.failed)
        version_read(&reader, out);
    flat_expect_text(&reader, "context");
    if (!flat_pass(&reader, FLAT_NIL))
        out->token = flat_read_bin(&reader);
    flat_expect_text(&reader, "replies");
    out->replies = flat_read_number(&reader);
    flat_expect_text(&reader, "r");
    out->r = flat_read_number(&reader);
    flat_expect_text(&reader, "unanimous");
    out->unanimous = flat_read_bool(&reader);
    if (reader.failed)
        return 0;
    return (size_t)(reader.at - bytes.data);
}

// ---- writing ------------------------------------------------------------------------------------

enum {
    ASK_SIZE = 64,      // at most, of a request without its names
    HEAD_SIZE = 64,     // at most, of a reply without its values
    TAIL_SIZE = 64,     // .. and without its token
    VERSION_SIZE = 160, // of a version without its value
};

static void version_write(const struct version *version, struct buffer *out)
{
    uint8_t *at = buffer_reserve(out, VERSION_SIZE + version->value.size);

    *at++ = 0x85;
    at = flat_bin(flat_text(at, "value"), version->value);
    at = flat_dot(flat_text(at, "dot"), version->dot);
    at = flat_id(flat_text(at, "stamp"), version->stamp);
    at = flat_number(flat_text(at, "stamp_ms"), version->stamp >> STAMP_LOGICAL_BITS);
    at = flat_text(at, "expires_ms");
    if (version->expires_ms)
        at = flat_number(at, version->expires_ms);
    else
        *at++ = FLAT_NIL;
    buffer_end_at(out, at);
}

void quick_get_ask(const struct quick_get *get, struct buffer *out)
{
    uint8_t *at = buffer_reserve(out, ASK_SIZE + get->bucket.size + get->key.size);
    int options = (get->r != LEVEL_DEFAULT) + (get->timeout_ms != 0);

    *at++ = 0x94;
    *at++ = RPC_REQUEST;
    at = flat_text(flat_number(at, get->id), "get");
    *at++ = options ? 0x93 : 0x92;
    at = flat_bin(flat_bin(at, get->bucket), get->key);
    if (options)
        *at++ = (uint8_t)(0x80 | options);
    if (get->r != LEVEL_DEFAULT)
        at = flat_number(flat_text(at, "r"), (uint64_t)get->r);
    if (get->timeout_ms)
        at = flat_number(flat_text(at, "timeout_ms"), get->timeout_ms);
    buffer_end_at(out, at);
}

static void values_write(uint32_t id, bool found, const struct version *versions, uint32_t count,
                         struct buffer *out)
{
    uint8_t *at = buffer_reserve(out, HEAD_SIZE);

    *at++ = 0x94;
    *at++ = RPC_RESPONSE;
    at = flat_number(at, id);
    *at++ = FLAT_NIL;
    *at++ = 0x86;
    at = flat_text(at, "found");
    *at++ = found ? FLAT_TRUE : FLAT_FALSE;
    at = flat_array(flat_text(at, "values"), count);
    buffer_end_at(out, at);
    for (uint32_t i = 0; i < count; i++)
        version_write(&versions[i], out);
}

static void rest_write(struct slice token, uint32_t replies, uint32_t r, bool unanimous,
                       struct buffer *out)
{
    uint8_t *at = flat_text(buffer_reserve(out, TAIL_SIZE + token.size), "context");

    if (token.size)
        at = flat_bin(at, token);
    else
        *at++ = FLAT_NIL;
    at = flat_number(flat_text(at, "replies"), replies);
    at = flat_number(flat_text(at, "r"), r);
    at = flat_text(at, "unanimous");
    *at++ = unanimous ? FLAT_TRUE : FLAT_FALSE;
    buffer_end_at(out, at);
}

void quick_get_answer(const struct quick_get *get, struct buffer *out)
{
    values_write(get->id, get->version_count > 0, get->versions, get->version_count, out);
    rest_write(get->token, 1, 1, true, out);
}

bool quick_got_write(uint32_t id, const struct reply *reply, struct buffer *out)
{
    if (reply->method != METHOD_GET || reply->err || reply->epoch || reply->kv.has_explain ||
        reply->fallback_only || reply->fallbacks)
        return false;
    values_write(id, reply->kv.found, reply->kv.versions, reply->kv.version_count, out);
    rest_write(reply->kv.token, reply->kv.replies, reply->kv.r, reply->kv.unanimous, out);
    return true;
}
