// SPDX-License-Identifier: Apache-2.0
#include "node/wire/hello.h"

#include "base/err.h"
#include "base/pack.h"
#include "node/data/message.h"
#include "node/wire/client.h"
#include "node/wire/envelope.h"
#include "node/wire/rpc.h"
#include "node/wire/shape.h"
#include "node/wire/value.h"

static const struct field hello_fields[] = {
    FIELD(ID, hello, cluster), FIELD(ID, hello, node),      FIELD(ID, hello, actor),
    FIELD(U64, hello, epoch),  FIELD(U32, hello, protocol), FIELD(TEXT, hello, name),
};
static const struct shape hellos = SHAPE(hello_fields, hello);

static void write_bytes(struct buffer *out, const char *name, struct slice bytes)
{
    if (!bytes.size)
        return;
    write_name(out, name);
    write_bin(out, bytes);
}

static void hello_write(const struct hello *hello, struct buffer *out)
{
    pack_map(out, hellos.count + (hello->features != 0) + (hello->challenge.size != 0) +
                      (hello->proof.size != 0) + (hello->redis.size != 0) + hello->era_unknown);
    shape_write_fields(&hellos, hello, out);
    if (hello->features)
        write_number(out, "features", hello->features);
    write_bytes(out, "challenge", hello->challenge);
    write_bytes(out, "proof", hello->proof);
    if (hello->redis.size)
        pack_key_raw(out, "redis", hello->redis);
    if (hello->era_unknown)
        write_number(out, "era_unknown", 1);
}

static struct slice read_bytes(struct pack_fields *fields, const char *name)
{
    struct slice bytes = pack_field_raw(fields, name, HELLO_PROOF);

    fields->failed |= bytes.size != 0 && bytes.size != HELLO_PROOF;
    return bytes;
}

static int hello_read(const msgpack_object *map, struct hello *out)
{
    struct pack_fields fields = pack_fields_of(map);
    struct hello hello = {0};

    shape_read(&hellos, &fields, NULL, &hello);
    hello.features = (uint32_t)(pack_field_u64(&fields, "features", UINT64_MAX) & FEATURES_ALL);
    hello.challenge = read_bytes(&fields, "challenge");
    hello.proof = read_bytes(&fields, "proof");
    hello.redis = pack_field_raw(&fields, "redis", ADDRESS_SIZE_MAX);
    hello.era_unknown = pack_field_u64(&fields, "era_unknown", 1);
    if (fields.failed || !hello.node || !hello.actor || !hello.protocol ||
        hello.name.size > NAME_SIZE_MAX)
        return ERR_PROTOCOL;
    *out = hello;
    return 0;
}

void hello_encode(uint32_t id, const struct hello *hello, struct buffer *out)
{
    envelope_begin_request(id, "hello", out);
    pack_array(out, 1);
    hello_write(hello, out);
}

int hello_decode(struct slice frame, struct wire_decoder *decoder, uint32_t *out_id,
                 struct hello *out)
{
    struct envelope envelope;
    struct slice method;
    int err;

    wire_decoder_reset(decoder);
    if (envelope_decode(frame, decoder, &envelope) || envelope.type != RPC_REQUEST)
        return ERR_PROTOCOL;
    if (pack_take_raw(envelope.method, &method) || !slice_is(method, "hello") ||
        envelope.params->type != MSGPACK_OBJECT_ARRAY || envelope.params->via.array.size != 1)
        return ERR_PROTOCOL;
    err = hello_read(&envelope.params->via.array.ptr[0], out);
    if (!err)
        *out_id = envelope.id;
    return err;
}

void hello_answer_encode(const struct hello_answer *answer, struct buffer *out)
{
    if (answer->err) {
        reply_encode_error(answer->id, answer->err, answer->text, out);
        return;
    }
    envelope_begin_response(answer->id, out);
    pack_nil(out);
    hello_write(&answer->hello, out);
}

int hello_answer_decode(struct slice frame, struct wire_decoder *decoder, struct hello_answer *out)
{
    struct envelope envelope;
    struct hello_answer answer = {0};
    struct slice error;

    wire_decoder_reset(decoder);
    if (envelope_decode(frame, decoder, &envelope) || envelope.type != RPC_RESPONSE)
        return ERR_PROTOCOL;
    answer.id = envelope.id;
    if (envelope.error->type != MSGPACK_OBJECT_NIL) {
        if (pack_take_raw(envelope.error, &error))
            return ERR_PROTOCOL;
        error_read(error, &answer.err, &answer.text);
    } else if (hello_read(envelope.result, &answer.hello)) {
        return ERR_PROTOCOL;
    }
    *out = answer;
    return 0;
}
