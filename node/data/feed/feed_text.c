// SPDX-License-Identifier: Apache-2.0
#include "node/data/feed/feed_text.h"

#include "base/err.h"
#include "base/json.h"
#include "base/text.h"

#include <inttypes.h>

static void base64_json(const char *name, struct slice bytes, struct buffer *out)
{
    json_name(out, name);
    if (!bytes.size) {
        buffer_add_format(out, "null");
        return;
    }
    buffer_add_u8(out, '"');
    text_add_base64url(out, bytes);
    buffer_add_u8(out, '"');
}

static void version_json(const struct version *version, struct buffer *out)
{
    json_open(out, NULL, '{');
    json_bytes(out, (struct json_bytes){"value", "encoding", true}, version->value);
    json_number(out, "stamp_ms", version->stamp >> STAMP_LOGICAL_BITS);
    json_name(out, "dot");
    buffer_add_format(out, "\"%016" PRIx64 ":%" PRIu64 "\"", version->dot.actor,
                      version->dot.counter);
    json_or_null(out, "expires_ms", version->expires_ms);
    json_close(out, '}');
}

static void list_json(const char *name, const struct version *versions, uint32_t count,
                      struct buffer *out)
{
    json_open(out, name, '[');
    for (uint32_t i = 0; i < count; i++)
        version_json(&versions[i], out);
    json_close(out, ']');
}

void versions_json(const struct version *versions, uint32_t count, struct slice token,
                   struct buffer *out)
{
    list_json("values", versions, count, out);
    base64_json("context", token, out);
}

static void key_json(const struct feed_event *event, struct buffer *out)
{
    json_bytes(out, (struct json_bytes){"bucket", "bucket_encoding", false}, event->bucket);
    json_bytes(out, (struct json_bytes){"key", "key_encoding", false}, event->key);
    if (event->type != FEED_PLAIN)
        json_text(out, "type", feed_type_names[event->type]);
    if (event->type >= FEED_HASH)
        json_bytes(out, (struct json_bytes){"field", "field_encoding", false}, event->field);
    if (event->kind == FEED_PUT)
        versions_json(event->versions, event->version_count, event->token, out);
    if (event->later_count)
        list_json("later", event->later, event->later_count, out);
    json_number(out, "hash", event->hash);
}

void feed_event_json(const struct feed_event *event, struct buffer *out)
{
    buffer_add_u8(out, '{');
    json_text(out, "event", feed_event_names[event->kind]);
    if (event->kind == FEED_PUT || event->kind == FEED_DELETE) {
        key_json(event, out);
    } else if (event->kind == FEED_MARK) {
        json_number(out, "time_ms", event->time_ms);
    } else {
        json_number(out, "first", event->first);
        json_number(out, "last", event->last);
    }
    if (event->kind == FEED_RESET)
        json_text(out, "reason", feed_reason_names[event->reason]);
    json_close(out, '}');
}

void feed_cursor_json(struct slice cursor, struct buffer *out)
{
    buffer_add_u8(out, '{');
    json_text(out, "event", "cursor");
    base64_json("cursor", cursor, out);
    json_close(out, '}');
}

int feed_part_read(const char *text, uint32_t *out_part, uint32_t *out_parts)
{
    const char *slash = strchr(text, '/');
    char first[8] = "";
    uint64_t part, parts;

    if (!slash || (size_t)(slash - text) >= sizeof first)
        return ERR_INVALID;
    memcpy(first, text, (size_t)(slash - text));
    if (text_read_u64(slash + 1, 1, SHARDS_MAX, &parts) ||
        text_read_u64(first, 0, parts - 1, &part))
        return ERR_INVALID;
    *out_part = (uint32_t)part;
    *out_parts = (uint32_t)parts;
    return 0;
}

bool feed_error_is_transient(int err)
{
    return err == ERR_UNAVAILABLE || err == ERR_TIMEOUT || err == ERR_OVERLOADED ||
           err == ERR_NO_CLUSTER || err == ERR_NOT_SERVING || err == ERR_SHUTDOWN ||
           err == ERR_CONNECT || err == ERR_CLOSED || err == ERR_DAMAGED || err == ERR_PRECONDITION;
}
