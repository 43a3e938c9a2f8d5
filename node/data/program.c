// SPDX-License-Identifier: Apache-2.0
#include "node/data/program.h"

#include "base/check.h"
#include "base/err.h"

enum { RETRY_UNIT = 8 }; // `need` and `retry` share the first byte
enum { REPLACES = 1, REMOVES_OTHERS = 2 };
enum {
    LINK_WRITES = 1,
    LINK_IS_COUNTED = 2,
    LINK_MARK = 128
}; // no other code begins with the mark

static void sized_add(struct slice bytes, struct buffer *out)
{
    buffer_add_varint(out, bytes.size);
    buffer_add_slice(out, bytes);
}

void program_encode(const struct program *program, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)(program->need + program->retry * RETRY_UNIT));
    buffer_add_u32(out, (uint32_t)program->r);
    buffer_add_u32(out, (uint32_t)program->pr);
    buffer_add_u8(out, program->is_over_quota);
    sized_add(program->groups, out);
    sized_add(program->user, out);
    buffer_add_slice(out, program->code);
}

int program_decode(struct slice bytes, struct program *out)
{
    struct reader reader = reader_of(bytes);
    uint8_t first = reader_u8(&reader);
    struct program program = {.need = (enum program_need)(first % RETRY_UNIT),
                              .retry = first / RETRY_UNIT};

    program.r = (int)reader_u32(&reader);
    program.pr = (int)reader_u32(&reader);
    program.is_over_quota = reader_u8(&reader);
    program.groups = reader_slice(&reader, reader_varint(&reader));
    program.user = reader_slice(&reader, reader_varint(&reader));
    program.code = reader_slice(&reader, reader_left(&reader));
    if (reader.failed || program.need > NEED_MAX || !program.groups.size ||
        program.groups.size % sizeof(uint64_t) ||
        program.groups.size > LOCK_SET_KEYS_MAX * sizeof(uint64_t))
        return ERR_PROTOCOL;
    *out = program;
    return 0;
}

void program_set_retry(uint8_t *encoded, unsigned retry)
{
    *encoded = (uint8_t)(*encoded % RETRY_UNIT + retry * RETRY_UNIT);
}

struct program program_of(const struct request *request)
{
    struct program program;

    check(request_is_program(request) && program_decode(request->write.value, &program) == 0);
    return program;
}

void chain_add(const struct chain_link *link, struct buffer *code)
{
    buffer_add_u8(code, (uint8_t)(LINK_MARK | link->writes * LINK_WRITES |
                                  link->is_counted * LINK_IS_COUNTED));
    sized_add(link->key, code);
    sized_add(link->program, code);
}

struct reader chain_of(const struct request *request)
{
    struct slice code = request_is_program(request) ? program_of(request).code : (struct slice){0};

    return reader_of(slice_of(code.data, code.size && *code.data & LINK_MARK ? code.size : 0));
}

bool chain_next(struct reader *chain, struct chain_link *out)
{
    uint8_t flags = reader_u8(chain);

    out->writes = flags & LINK_WRITES;
    out->is_counted = flags & LINK_IS_COUNTED;
    out->key = reader_slice(chain, reader_varint(chain));
    out->program = reader_slice(chain, reader_varint(chain));
    return !chain->failed;
}

void program_effect_encode(const struct program_effect *effect, struct buffer *out)
{
    buffer_add_u8(out,
                  (uint8_t)(effect->replaces * REPLACES | effect->removes_others * REMOVES_OTHERS));
    buffer_add_u64(out, effect->low);
    buffer_add_u64(out, effect->high);
    buffer_add_varint(out, effect->deadline_ms);
}

bool program_effect_next(struct reader *effects, struct program_effect *out)
{
    uint8_t flags = reader_u8(effects);

    out->replaces = flags & REPLACES;
    out->removes_others = flags & REMOVES_OTHERS;
    out->low = reader_u64(effects);
    out->high = reader_u64(effects);
    out->deadline_ms = reader_varint(effects);
    return !effects->failed;
}

void program_result_encode(const struct program_result *result, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)result->outcome);
    buffer_add_u8(out, result->acks);
    sized_add(result->effects, out);
    buffer_add_slice(out, result->output);
}

bool program_result_of(const struct reply *reply, struct program_result *out)
{
    struct reader reader;

    *out = (struct program_result){.outcome = PROGRAM_OTHER_LEVEL};
    if (!reply->kv.version_count)
        return false;
    reader = reader_of(reply->kv.versions->value);
    out->outcome = (enum program_outcome)reader_u8(&reader);
    out->acks = reader_u8(&reader);
    out->effects = reader_slice(&reader, reader_varint(&reader));
    out->output = reader_slice(&reader, reader_left(&reader));
    return out->outcome == PROGRAM_RAN;
}
