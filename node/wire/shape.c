// SPDX-License-Identifier: Apache-2.0
#include "node/wire/shape.h"

#include "base/err.h"
#include "node/data/key.h"
#include "node/data/message.h"
#include "node/wire/value.h"

// ---- writing ------------------------------------------------------------------------------------

static void clock_write(const struct clock *clock, struct buffer *out)
{
    struct buffer bytes = {0};

    clock_encode(clock, &bytes);
    write_bin(out, buffer_slice(&bytes));
    buffer_done(&bytes);
}

static void list_write(const struct field *field, const char *from, struct buffer *out)
{
    const struct shape *shape = field->more;
    const char *items;
    uint32_t count;

    memcpy(&items, from + field->place, sizeof items);
    memcpy(&count, from + field->count, sizeof count);
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++)
        shape_write(shape, items + i * shape->size, out);
}

static void number_write(enum field_type type, const void *at, struct buffer *out)
{
    const uint64_t number = type == FIELD_U32 ? *(const uint32_t *)at : *(const uint64_t *)at;

    if (type == FIELD_ID)
        write_id(out, number);
    else if ((type == FIELD_TIME && !number) || (type == FIELD_ANSWERED && (int64_t)number < 0))
        pack_nil(out);
    else
        pack_u64(out, type == FIELD_STAMP_MS ? number >> STAMP_LOGICAL_BITS : number);
}

static void err_write(int err, struct buffer *out)
{
    if (err)
        pack_text(out, err_code(err));
    else
        pack_nil(out);
}

static void bytes_write(enum field_type type, struct slice bytes, struct buffer *out)
{
    if (type == FIELD_TEXT || type == FIELD_NAME)
        write_text(out, bytes);
    else if (type == FIELD_TOKEN && !bytes.size)
        pack_nil(out);
    else
        write_bin(out, bytes);
}

void field_write(const struct field *field, const void *from, struct buffer *out)
{
    const void *at = (const char *)from + field->place;

    switch (field->type) {
    case FIELD_BOOL:
    case FIELD_TRUE:
        pack_bool(out, *(const bool *)at);
        break;
    case FIELD_I64:
        pack_i64(out, *(const int64_t *)at);
        break;
    case FIELD_U32:
    case FIELD_U64:
    case FIELD_SOME:
    case FIELD_TIME:
    case FIELD_ANSWERED:
    case FIELD_STAMP_MS:
    case FIELD_ID:
        number_write(field->type, at, out);
        break;
    case FIELD_DOT:
        write_dot(out, *(const struct dot *)at);
        break;
    case FIELD_LEVEL:
        write_level(out, *(const int *)at);
        break;
    case FIELD_ENUM:
    case FIELD_STATE:
        pack_text(out, ((const char *const *)field->more)[*(const unsigned *)at]);
        break;
    case FIELD_ERR:
        err_write(*(const int *)at, out);
        break;
    case FIELD_BIN:
    case FIELD_TOKEN:
    case FIELD_HASH:
    case FIELD_TEXT:
    case FIELD_NAME:
        bytes_write(field->type, *(const struct slice *)at, out);
        break;
    case FIELD_CHARS:
        write_text(out, slice_of_text(at));
        break;
    case FIELD_CLOCK:
        clock_write(at, out);
        break;
    case FIELD_LIST:
        list_write(field, from, out);
        break;
    case FIELD_MAYBE:
        shape_write(field->more, at, out);
        break;
    }
}

static bool is_there(const struct field *field, const void *from)
{
    if (field->type == FIELD_TRUE)
        return *((const bool *)from + field->place);
    if (field->type == FIELD_SOME)
        return *(const uint64_t *)((const char *)from + field->place);
    if (field->type == FIELD_NAME)
        return ((const struct slice *)((const char *)from + field->place))->size;
    return field->type != FIELD_MAYBE || *((const bool *)from + field->count);
}

// The whole array is copied: that costs less than a copy of just the name.
static void name_write(const struct field *field, struct buffer *out)
{
    uint8_t *at = buffer_reserve(out, 1 + sizeof field->name);

    at[0] = (uint8_t)(0xa0 | field->name_size);
    memcpy(at + 1, field->name, sizeof field->name);
    out->size += 1 + field->name_size;
}

void shape_write_fields(const struct shape *shape, const void *from, struct buffer *out)
{
    for (uint32_t i = 0; i < shape->count; i++) {
        const struct field *field = &shape->fields[i];

        if (!is_there(field, from))
            continue;
        name_write(field, out);
        field_write(field, from, out);
    }
}

uint32_t shape_count(const struct shape *shape, const void *from)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < shape->count; i++)
        count += is_there(&shape->fields[i], from);
    return count;
}

void shape_write(const struct shape *shape, const void *from, struct buffer *out)
{
    if (!shape->fields->name_size) {
        field_write(shape->fields, from, out);
        return;
    }
    pack_map(out, shape_count(shape, from));
    shape_write_fields(shape, from, out);
}

// ---- reading ------------------------------------------------------------------------------------

static int number_read(const struct field *field, const msgpack_object *value, void *at)
{
    uint64_t max = field->type == FIELD_ANSWERED ? INT64_MAX : field->max;
    uint64_t number = 0;
    int err = pack_take_u64(value, max, &number);

    if (field->type == FIELD_U32)
        *(uint32_t *)at = (uint32_t)number;
    else
        *(uint64_t *)at = number;
    return err;
}

static int word_read(const struct field *field, const msgpack_object *value, unsigned *out)
{
    const char *const *words = field->more;
    struct slice word;

    if (pack_take_raw(value, &word))
        return ERR_INVALID;
    for (unsigned i = 0; words[i]; i++) {
        if (slice_is(word, words[i])) {
            *out = i;
            return 0;
        }
    }
    return field->type == FIELD_STATE ? 0 : ERR_INVALID;
}

static int err_read(const msgpack_object *value, int *out)
{
    struct slice code;

    if (pack_take_raw(value, &code))
        return ERR_INVALID;
    *out = code.size ? err_of_code((const char *)code.data, code.size) : 0;
    return 0;
}

static int chars_read(const msgpack_object *value, char *out, size_t size)
{
    struct slice text;

    if (pack_take_raw(value, &text) || text.size >= size ||
        (text.size && memchr(text.data, 0, text.size)))
        return ERR_INVALID;
    if (text.size)
        memcpy(out, text.data, text.size);
    out[text.size] = 0;
    return 0;
}

static int clock_read(const msgpack_object *value, struct arena *arena, struct clock *out)
{
    struct reader reader;
    struct slice bytes;

    if (pack_take_raw(value, &bytes))
        return ERR_INVALID;
    reader = reader_of(bytes);
    *out = clock_in(arena);
    return clock_decode(&reader, out) || !reader_finished(&reader) ? ERR_INVALID : 0;
}

static int map_read(const struct shape *shape, const msgpack_object *value, struct arena *arena,
                    void *into)
{
    struct pack_fields fields = pack_fields_of(value);

    shape_read(shape, &fields, arena, into);
    return fields.failed ? ERR_INVALID : 0;
}

static int item_read(const struct shape *shape, const msgpack_object *value, struct arena *arena,
                     void *into)
{
    return shape->fields->name_size ? map_read(shape, value, arena, into)
                                    : field_read(shape->fields, value, arena, into);
}

static int list_read(const struct field *field, const msgpack_object *value, struct arena *arena,
                     char *into)
{
    const struct shape *shape = field->more;
    uint32_t count = value->via.array.size;
    char *items;
    int err = 0;

    if (value->type != MSGPACK_OBJECT_ARRAY || count > field->max)
        return ERR_INVALID;
    items = count ? arena_new(arena, count * shape->size) : NULL;
    for (uint32_t i = 0; i < count && !err; i++)
        err = item_read(shape, &value->via.array.ptr[i], arena, items + i * shape->size);
    memcpy(into + field->place, &items, sizeof items);
    memcpy(into + field->count, &count, sizeof count);
    return err;
}

int field_read(const struct field *field, const msgpack_object *value, struct arena *arena,
               void *into)
{
    void *at = (char *)into + field->place;

    switch (field->type) {
    case FIELD_BOOL:
    case FIELD_TRUE:
        return pack_take_bool(value, at);
    case FIELD_I64:
        return pack_take_i64(value, at);
    case FIELD_U32:
    case FIELD_U64:
    case FIELD_SOME:
    case FIELD_TIME:
    case FIELD_ANSWERED:
        return number_read(field, value, at);
    case FIELD_STAMP_MS:
        return 0;
    case FIELD_ID:
        return value_id(value, at);
    case FIELD_DOT:
        return value_dot(value, at);
    case FIELD_LEVEL:
        return value_level(value, at);
    case FIELD_ENUM:
    case FIELD_STATE:
        return word_read(field, value, at);
    case FIELD_ERR:
        return err_read(value, at);
    case FIELD_BIN:
    case FIELD_TOKEN:
    case FIELD_TEXT:
    case FIELD_NAME:
        return pack_take_raw(value, at);
    case FIELD_HASH:
        return pack_take_raw(value, at) || ((struct slice *)at)->size != TREE_KEY_SIZE ? ERR_INVALID
                                                                                       : 0;
    case FIELD_CHARS:
        return chars_read(value, at, field->max);
    case FIELD_CLOCK:
        return clock_read(value, arena, at);
    case FIELD_LIST:
        return list_read(field, value, arena, into);
    case FIELD_MAYBE:
        *((bool *)into + field->count) = true;
        return item_read(field->more, value, arena, at);
    }
    return ERR_INVALID;
}

// What a field is that is missing; false when it may not be.
static bool default_take(const struct field *field, void *into)
{
    void *at = (char *)into + field->place;

    if (field->type == FIELD_LEVEL)
        *(int *)at = LEVEL_DEFAULT;
    else if (field->type == FIELD_ANSWERED)
        *(int64_t *)at = -1;
    return field->type != FIELD_ENUM && field->type != FIELD_HASH && field->type != FIELD_CLOCK;
}

void shape_read(const struct shape *shape, struct pack_fields *fields, struct arena *arena,
                void *into)
{
    for (uint32_t i = 0; i < shape->count; i++) {
        const struct field *field = &shape->fields[i];
        const msgpack_object *value = pack_field(fields, field->name);

        if (value ? field_read(field, value, arena, into) != 0 : !default_take(field, into))
            fields->failed = true;
    }
}
