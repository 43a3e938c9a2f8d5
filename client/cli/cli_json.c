// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_json.h"

#include "base/json_tree.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

void json_dot(struct buffer *out, const char *name, struct quorate_dot dot)
{
    if (name)
        json_name(out, name);
    else
        json_comma(out);
    buffer_add_u8(out, '"');
    dot_text(out, dot);
    buffer_add_u8(out, '"');
}

void json_token(struct buffer *out, const char *name, struct quorate_bytes token)
{
    json_name(out, name);
    if (token.size == 0) {
        buffer_add_format(out, "null");
        return;
    }
    buffer_add_u8(out, '"');
    text_add_base64url(out, slice_of(token.data, token.size));
    buffer_add_u8(out, '"');
}

void json_key(struct buffer *out, struct quorate_key key)
{
    json_bytes(out, (struct json_bytes){"bucket", "bucket_encoding", false},
               slice_of(key.bucket.data, key.bucket.size));
    json_bytes(out, (struct json_bytes){"key", "key_encoding", false},
               slice_of(key.key.data, key.key.size));
}

double json_to_double(const struct json *number)
{
    struct buffer text = {0};
    double value;

    if (!json_is(number, JSON_NUMBER))
        return 0;
    buffer_add_slice(&text, number->text);
    buffer_add_u8(&text, 0);
    value = strtod((const char *)text.data, NULL);
    buffer_done(&text);
    return value;
}

void dot_text(struct buffer *out, struct quorate_dot dot)
{
    buffer_add_format(out, "%016" PRIx64 ":%" PRIu64, dot.actor, dot.counter);
}

void time_text(struct buffer *out, uint64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm parts;
    char text[32];

    if (!gmtime_r(&seconds, &parts) || !strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts)) {
        buffer_add_format(out, "%" PRIu64 " ms", ms); // beyond the calendar
        return;
    }
    buffer_add_format(out, "%s.%03uZ", text, (unsigned)(ms % 1000));
}

void json_lines(struct buffer *out, const char *name, const char *lines)
{
    json_open(out, name, '[');
    while (*lines) {
        size_t size = strcspn(lines, "\n");

        json_string(out, NULL, slice_of(lines, size));
        lines += size + (lines[size] == '\n');
    }
    json_close(out, ']');
}
