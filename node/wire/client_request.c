// SPDX-License-Identifier: Apache-2.0
// A request is a method, some parameters in order, and a map of options at the end, which may be
// missing. Whatever is wrong within them refuses the request with a sentence; only a broken
// envelope costs the connection.
#include "base/err.h"
#include "base/pack.h"
#include "base/text.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/option.h"
#include "node/wire/quick_get.h"
#include "node/wire/quick_put.h"
#include "node/wire/value.h"

#define AT(member) offsetof(struct request, member)

// The parameters before the options. The shard is a number, and the others are slices.
static const struct signature {
    uint32_t count;
    const char *usage;
    const char *names[3];
    size_t places[3];
} signatures[] = {
    [ARGS_NONE] = {.usage = "{options}"},
    [ARGS_BUCKET] = {1, "bucket, {options}", {"bucket"}, {AT(bucket)}},
    [ARGS_KEY] = {2, "bucket, key, {options}", {"bucket", "key"}, {AT(bucket), AT(key)}},
    [ARGS_VALUE] = {3,
                    "bucket, key, value, {options}",
                    {"bucket", "key", "value"},
                    {AT(bucket), AT(key), AT(write.value)}},
    [ARGS_SHARD] = {1, "shard, {options}", {"shard"}, {AT(list.shard)}},
    [ARGS_LOGIN] = {2,
                    "user, password",
                    {"user", "password"},
                    {AT(login.user), AT(login.password)}},
};

// ---- writing ------------------------------------------------------------------------------------

static void others_encode(uint32_t id, const struct request *request, struct buffer *out)
{
    enum method_args args = method_rows[request->method].args;
    uint32_t count = signatures[args].count;
    size_t params;

    envelope_begin_request(id, method_name(request->method), out);
    params = out->size;
    pack_array(out, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const void *place = (const char *)request + signatures[args].places[i];

        if (args == ARGS_SHARD)
            pack_u64(out, request->list.shard);
        else
            write_bin(out, *(const struct slice *)place);
    }
    if (!options_write(request, out))
        out->data[params]--; // no map: one parameter less
}

static bool is_quick(const struct request *request)
{
    return request->method == METHOD_GET && request->r >= LEVEL_DEFAULT &&
           request->pr == LEVEL_DEFAULT && !request->strict && !request->latest &&
           !request->explain && !request->owners;
}

void request_encode(uint32_t id, const struct request *request, struct buffer *out)
{
    if (is_quick(request))
        quick_get_ask(&(struct quick_get){.id = id,
                                          .bucket = request->bucket,
                                          .key = request->key,
                                          .r = request->r,
                                          .timeout_ms = request->timeout_ms},
                      out);
    else if (!quick_put_ask(id, request, out))
        others_encode(id, request, out);
}

// ---- reading ------------------------------------------------------------------------------------

static int refuse(struct wire_request *request, int err, struct slice text)
{
    request->refused = err;
    request->text = text;
    return 0;
}

static int refuse_method(struct wire_request *request, const msgpack_object *method,
                         struct arena *arena)
{
    struct buffer text = {0};
    struct slice name;

    if (pack_take_raw(method, &name))
        return refuse(request, ERR_METHOD, slice_of_text("the method must be a string"));
    buffer_add_format(&text, "no method ");
    text_add_shown(&text, name);
    refuse(request, ERR_METHOD, arena_copy(arena, buffer_slice(&text)));
    buffer_done(&text);
    return 0;
}

static bool read_method(const msgpack_object *method, enum method *out)
{
    struct slice name;

    if (pack_take_raw(method, &name))
        return false;
    for (unsigned i = 0; i < METHOD_COUNT; i++) {
        if (slice_is(name, method_name((enum method)i))) {
            *out = (enum method)i;
            return true;
        }
    }
    return false;
}

// Returns the name of the first malformed parameter, or NULL.
static const char *read_params(const msgpack_object *params, struct request *request)
{
    enum method_args args = method_rows[request->method].args;
    uint64_t shard = 0;

    for (uint32_t i = 0; i < signatures[args].count; i++) {
        void *place = (char *)request + signatures[args].places[i];

        if (args == ARGS_SHARD ? pack_take_u64(&params[i], SHARDS_MAX - 1, &shard)
                               : pack_take_raw(&params[i], place))
            return signatures[args].names[i];
    }
    if (args == ARGS_SHARD)
        request->list.shard = (uint32_t)shard;
    return NULL;
}

static int read_request(const msgpack_object *params, struct wire_decoder *decoder,
                        struct wire_request *out)
{
    const struct method_row *method = &method_rows[out->request.method];
    uint32_t needed = signatures[method->args].count;
    uint32_t count = 0;
    const char *bad;
    struct slice text;
    int err;

    if (params->type == MSGPACK_OBJECT_ARRAY)
        count = params->via.array.size;
    else if (params->type != MSGPACK_OBJECT_NIL)
        return refuse(out, ERR_INVALID, slice_of_text("the parameters must be an array"));
    if (count < needed || count > needed + 1) {
        const char *usage = needed || method->params ? signatures[method->args].usage : "";

        return refuse(out, ERR_INVALID,
                      slice_of_text(arena_text(&decoder->arena, "%u parameters given, not %s(%s)",
                                               count, method->name, usage)));
    }
    bad = read_params(params->via.array.ptr, &out->request);
    if (bad)
        return refuse(out, ERR_INVALID,
                      slice_of_text(arena_text(
                          &decoder->arena, "%s: the %s must be %s", method->name, bad,
                          method->args == ARGS_SHARD ? "a shard number" : "a string or binary")));
    err = count == needed
              ? 0
              : options_read(&params->via.array.ptr[needed], decoder, &out->request, &text);
    return err ? refuse(out, err, text) : 0;
}

int request_decode_more(struct slice frame, struct wire_decoder *decoder, struct wire_request *out)
{
    struct envelope envelope;
    enum method method;

    if (envelope_decode(frame, decoder, &envelope) || envelope.type == RPC_RESPONSE)
        return ERR_PROTOCOL;
    out->id = envelope.id;
    out->notification = envelope.type == RPC_NOTIFICATION;
    out->refused = 0;
    out->text = (struct slice){0};
    if (!read_method(envelope.method, &method))
        return refuse_method(out, envelope.method, &decoder->arena);
    request_init(&out->request, method);
    return read_request(envelope.params, decoder, out);
}

int request_decode(struct slice frame, struct wire_decoder *decoder, struct wire_request *out)
{
    wire_decoder_reset(decoder);
    return request_decode_more(frame, decoder, out);
}

static bool pass(struct slice *rest, struct pack_head *out)
{
    if (pack_head_read(*rest, out) || out->size > rest->size)
        return false;
    *rest = slice_of(rest->data + out->size, rest->size - out->size);
    return true;
}

// Text or binary with a length of at most 16 bits, which is enough for names.
static bool pass_name(struct slice *rest, struct slice *out)
{
    uint8_t first = rest->size ? rest->data[0] : 0;
    size_t before = (first & 0xe0) == 0xa0           ? 1
                    : first == 0xc4 || first == 0xd9 ? 2
                    : first == 0xc5 || first == 0xda ? 3
                                                     : 0;
    const uint8_t *at = rest->data;
    struct pack_head head;

    if (!before || !pass(rest, &head))
        return false;
    *out = slice_of(at + before, head.size - before);
    return true;
}

bool request_key(struct slice frame, struct key *out)
{
    enum { BEFORE = 5 }; // the frame's array, type, id, method, the parameters' array
    struct slice rest = frame;
    struct pack_head head = {0};
    struct key key = {0};

    for (int i = 0; i < BEFORE; i++) {
        if (!pass(&rest, &head))
            return false;
    }
    if (head.inside < 2 || !pass_name(&rest, &key.bucket) || !pass_name(&rest, &key.key))
        return false;
    *out = key;
    return true;
}

uint32_t requests_keys(struct rpc_scan scan, struct slice bytes, struct key *keys, size_t *count)
{
    uint32_t requests = 0;
    size_t named = 0;

    for (; bytes.size && named < *count; requests++) {
        struct quick_put put;
        size_t size = quick_put_next(&scan, bytes, &put);

        if (size)
            keys[named++] = (struct key){.bucket = put.bucket, .key = put.key};
        else if (rpc_scan_more(&scan, bytes, &size) == 0)
            named += request_key(slice_of(bytes.data, size), &keys[named]);
        else
            break;
        bytes = slice_of(bytes.data + size, bytes.size - size);
    }
    *count = named;
    return requests;
}
