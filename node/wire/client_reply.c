// SPDX-License-Identifier: Apache-2.0
// A reply is an error or a result, and a result is a map of the method's. Readers pass over fields
// that they do not know, so that a newer node may add some.
#include "base/err.h"
#include "base/pack.h"
#include "base/text.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/quick_get.h"
#include "node/wire/quick_put.h"
#include "node/wire/result.h"
#include "node/wire/value.h"

static bool anything_known(const struct reply *reply)
{
    if (!method_is(reply->method, M_COUNTS))
        return false;
    return reply->kv.r || reply->kv.w || reply->kv.acks || reply->kv.replies ||
           reply->kv.has_explain || reply->kv.token.size || reply->kv.version_count ||
           reply->kv.dot.counter;
}

void reply_encode_error(uint32_t id, int err, struct slice text, struct buffer *out)
{
    envelope_begin_response(id, out);
    write_error(out, err, text);
    pack_nil(out);
}

void reply_encode(uint32_t id, const struct reply *reply, struct buffer *out)
{
    if (quick_got_write(id, reply, out) || quick_stored_write(id, reply, out))
        return;
    if (reply->err && !reply->owners.needed && !anything_known(reply)) {
        reply_encode_error(id, reply->err, reply->text, out);
        return;
    }
    envelope_begin_response(id, out);
    if (reply->err)
        write_error(out, reply->err, reply->text);
    else
        pack_nil(out);
    result_write(reply, out);
}

size_t reply_read_common(struct slice bytes, struct common_reply *out)
{
    struct quick_stored stored;
    struct quick_got got;
    size_t size = quick_stored_read(bytes, &stored);

    if (size) {
        out->id = stored.id;
        out->method = METHOD_PUT;
        out->kv = (struct kv_result){.token = stored.token, .acks = stored.acks, .w = stored.w};
        return dot_read(stored.dot, &out->kv.dot) ? 0 : size;
    }
    size = quick_got_read(bytes, &got);
    if (!size)
        return 0;
    out->id = got.id;
    out->method = METHOD_GET;
    out->kv = (struct kv_result){.found = got.found,
                                 .version_count = got.found,
                                 .token = got.token,
                                 .replies = got.replies,
                                 .r = got.r,
                                 .unanimous = got.unanimous};
    out->version = (struct version){.value = got.value, .expires_ms = got.expires_ms};
    if (got.found &&
        (dot_read(got.dot, &out->version.dot) || text_read_id(got.stamp, &out->version.stamp)))
        return 0;
    return size;
}

bool reply_of_common(const struct common_reply *common, enum method method, struct arena *arena,
                     struct reply *out)
{
    if (common->method != (method == METHOD_DELETE ? METHOD_PUT : method))
        return false;
    *out = (struct reply){.method = method, .kv = common->kv};
    if (common->kv.found) {
        out->kv.versions = arena_alloc(arena, sizeof common->version);
        *out->kv.versions = common->version;
    }
    return true;
}

int reply_decode_more(struct slice frame, enum method method, struct wire_decoder *decoder,
                      struct reply *out)
{
    struct common_reply common;
    size_t size = reply_read_common(frame, &common);
    struct envelope envelope;
    struct reply reply = {.method = method};
    struct slice error;
    struct pack_fields fields;

    if (size && size == frame.size && reply_of_common(&common, method, &decoder->arena, out))
        return 0;
    if (envelope_decode(frame, decoder, &envelope) || envelope.type != RPC_RESPONSE)
        return ERR_PROTOCOL;
    if (envelope.error->type != MSGPACK_OBJECT_NIL) {
        if (pack_take_raw(envelope.error, &error))
            return ERR_PROTOCOL;
        error_read(error, &reply.err, &reply.text);
    }
    if (!reply.err || (method_has_key(method) && envelope.result->type != MSGPACK_OBJECT_NIL)) {
        fields = pack_fields_of(envelope.result);
        result_read(&fields, decoder, &reply);
        if (fields.failed)
            return ERR_PROTOCOL;
    }
    *out = reply;
    return 0;
}

int reply_decode(struct slice frame, enum method method, struct wire_decoder *decoder,
                 struct reply *out)
{
    wire_decoder_reset(decoder);
    return reply_decode_more(frame, method, decoder, out);
}
