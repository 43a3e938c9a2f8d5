// SPDX-License-Identifier: Apache-2.0
#include "base/json.h"

#include "base/text.h"

#include <inttypes.h>

void json_comma(struct buffer *out)
{
    uint8_t last = out->size > 0 ? out->data[out->size - 1] : '{';

    if (last != '{' && last != '[' && last != '\n')
        buffer_add_u8(out, ',');
}

void json_name(struct buffer *out, const char *name)
{
    json_comma(out);
    buffer_add_u8(out, '"');
    buffer_add_slice(out, slice_of_text(name));
    buffer_add(out, "\":", 2);
}

void json_name_given(struct buffer *out, struct slice name)
{
    json_comma(out);
    text_add_json(out, name);
    buffer_add_u8(out, ':');
}

static void value_begin(struct buffer *out, const char *name)
{
    if (name)
        json_name(out, name);
    else
        json_comma(out);
}

void json_open(struct buffer *out, const char *name, char bracket)
{
    value_begin(out, name);
    buffer_add_u8(out, (uint8_t)bracket);
}

void json_open_line(struct buffer *out)
{
    json_comma(out);
    buffer_add(out, "\n{", 2);
}

void json_close(struct buffer *out, char bracket)
{
    buffer_add_u8(out, (uint8_t)bracket);
}

void json_string(struct buffer *out, const char *name, struct slice text)
{
    value_begin(out, name);
    text_add_json(out, text);
}

void json_text(struct buffer *out, const char *name, const char *text)
{
    struct slice slice = slice_of_text(text);

    value_begin(out, name);
    if (text_is_utf8(slice))
        text_add_json(out, slice);
    else
        buffer_add_format(out, "null");
}

void json_number(struct buffer *out, const char *name, uint64_t value)
{
    json_name(out, name);
    buffer_add_format(out, "%" PRIu64, value);
}

void json_or_null(struct buffer *out, const char *name, uint64_t value)
{
    json_name(out, name);
    if (value)
        buffer_add_format(out, "%" PRIu64, value);
    else
        buffer_add_format(out, "null");
}

void json_bool(struct buffer *out, const char *name, bool value)
{
    json_name(out, name);
    buffer_add_format(out, value ? "true" : "false");
}

void json_id(struct buffer *out, const char *name, uint64_t id)
{
    json_name(out, name);
    buffer_add_format(out, "\"%016" PRIx64 "\"", id);
}

void json_bytes(struct buffer *out, struct json_bytes how, struct slice bytes)
{
    bool is_text = text_is_utf8(bytes);

    json_name(out, how.name);
    if (is_text) {
        text_add_json(out, bytes);
    } else {
        buffer_add_u8(out, '"');
        text_add_base64(out, bytes);
        buffer_add_u8(out, '"');
    }
    if (how.always || !is_text)
        json_text(out, how.encoding_name, is_text ? "utf8" : "base64");
}
