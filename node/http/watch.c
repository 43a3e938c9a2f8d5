// SPDX-License-Identifier: Apache-2.0
#include "node/http/watch.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "base/text.h"
#include "node/data/feed/feed_text.h"
#include "node/data/hash.h"
#include "node/http/kv.h"

#include <inttypes.h>
#include <stdlib.h>

// ---- event IDs ----------------------------------------------------------------------------------

struct watch_id {
    struct watch_id *newer;
    uint64_t id;
    size_t size;
    uint8_t cursor[];
};

static void ids_drop_oldest(struct watch_ids *ids)
{
    struct watch_id *oldest = ids->oldest;

    ids->oldest = oldest->newer;
    ids->bytes -= sizeof *oldest + oldest->size;
    if (table_find(&ids->by_id, oldest->id) == oldest)
        table_remove(&ids->by_id, oldest->id);
    free(oldest);
}

// The ID is a hash, so another node or process never takes it for a different cursor.
static uint64_t ids_add(struct watch_ids *ids, struct slice cursor)
{
    struct watch_id *entry = memory_new(sizeof *entry + cursor.size);

    entry->id = hash_64(cursor);
    entry->size = cursor.size;
    memcpy(entry->cursor, cursor.data, cursor.size);
    ids->bytes += sizeof *entry + cursor.size;
    while (ids->oldest && ids->bytes > WATCH_IDS_BYTES)
        ids_drop_oldest(ids);
    *(ids->oldest ? &ids->newest->newer : &ids->oldest) = entry;
    ids->newest = entry;
    table_set(&ids->by_id, entry->id, entry);
    return entry->id;
}

void watch_ids_done(struct watch_ids *ids)
{
    while (ids->oldest)
        ids_drop_oldest(ids);
    table_done(&ids->by_id);
}

// ---- requests -----------------------------------------------------------------------------------

// The copy is followed by a NUL.
static int decode(struct slice encoded, bool plus, struct arena *arena, struct slice *out)
{
    struct buffer plain = {0};
    int err = http_decode(encoded, plus, &plain);

    buffer_add_u8(&plain, 0);
    *out = slice_of(arena_copy(arena, buffer_slice(&plain)).data, plain.size - 1);
    buffer_done(&plain);
    return err;
}

// Returns NULL, or what is wrong.
static const char *param_read(struct slice name, struct slice value, struct request *out)
{
    const char *text = memchr(value.data, 0, value.size) ? "" : (const char *)value.data;
    struct feed_options *feed = &out->feed;
    uint64_t ms;

    if (slice_is(name, "prefix")) {
        out->prefix = value;
        return value.size > KEY_SIZE_MAX ? "prefix: at most 2048 bytes are allowed" : NULL;
    }
    if (slice_is(name, "from")) {
        feed->start = slice_is(value, "snapshot") ? FEED_FROM_SNAPSHOT : FEED_FROM_NOW;
        return slice_is(value, feed_start_names[feed->start]) ? NULL : "from: give now or snapshot";
    }
    if (slice_is(name, "resync")) {
        feed->resync = slice_is(value, "true");
        return feed->resync || slice_is(value, "false") ? NULL : "resync: give true or false";
    }
    if (slice_is(name, "part"))
        return feed_part_read(text, &feed->part, &feed->parts)
                   ? "part: give I/N with I from 0 to N-1, such as 0/4"
                   : NULL;
    if (!slice_is(name, "marks"))
        return "unknown parameter: the parameters are prefix, from, resync, part and marks";
    if (kv_read_time(text, FEED_MARK_MS_MAX, &ms))
        return "marks: give a duration with a unit, up to 24h, such as 1s";
    feed->mark_ms = (uint32_t)ms;
    return NULL;
}

static const char *target_read(const struct http_request *http, struct arena *arena,
                               struct request *out)
{
    static const char bad_escape[] =
        "a percent sign must be followed by two hex digits; write a literal one as %25";
    const size_t skip = sizeof WATCH_PATH - 1;
    struct slice bucket = slice_of(http->path.data + skip, http->path.size - skip);
    struct slice query = http->query, param, name;
    const char *why = NULL;

    if (!bucket.size || memchr(bucket.data, '/', bucket.size))
        return "give " WATCH_PATH "BUCKET, and a key prefix as ?prefix=TEXT";
    if (decode(bucket, false, arena, &out->bucket))
        return bad_escape;
    if (out->bucket.size > BUCKET_SIZE_MAX)
        return "the bucket name has more than 255 bytes";
    while (!why && http_part(&query, '&', &param)) {
        if (http_part(&param, '=', &name))
            why = decode(param, true, arena, &param) ? bad_escape : param_read(name, param, out);
    }
    return why;
}

static const char *body_read(struct slice body, struct arena *arena, struct request *out)
{
    struct buffer cursor = {0};
    int err;

    if (body.size && body.data[body.size - 1] == '\n')
        body.size--;
    err = text_read_base64(body, &cursor);
    out->after = arena_copy(arena, buffer_slice(&cursor));
    buffer_done(&cursor);
    return err || !out->after.size ? "the body must be the text of a cursor; use GET for a new feed"
                                   : NULL;
}

int watch_request(const struct http_request *http, const struct watch_ids *ids, struct arena *arena,
                  struct request *out, const char **out_why)
{
    struct slice last_id = http->headers[HEADER_LAST_EVENT_ID];
    const struct watch_id *known = NULL;
    uint64_t id;

    request_init(out, METHOD_CHANGES);
    *out_why = target_read(http, arena, out);
    if (!*out_why && (http->method == HTTP_POST || http->body.size))
        *out_why = body_read(http->body, arena, out);
    if (*out_why)
        return HTTP_STATUS_BAD_REQUEST;
    if (text_read_id(last_id, &id) == 0)
        known = table_find(&ids->by_id, id);
    if (known)
        out->after = arena_copy(arena, slice_of(known->cursor, known->size));
    if (!last_id.size || out->after.size)
        return 0;
    out->feed.start = FEED_FROM_SNAPSHOT;
    *out_why = "trimmed: this node does not know the Last-Event-ID; POST the last cursor, or add "
               "resync=true";
    return out->feed.resync ? 0 : HTTP_STATUS_GONE;
}

// ---- the stream ---------------------------------------------------------------------------------

// JSON escapes line breaks, so an object is one data line.
void watch_add_events(const struct feed_page *page, struct buffer *out)
{
    for (uint32_t i = 0; i < page->count; i++) {
        buffer_add_format(out, "data: ");
        feed_event_json(&page->events[i], out);
        buffer_add_format(out, "\n\n");
    }
}

void watch_add_cursor(struct watch_ids *ids, struct slice cursor, struct buffer *out)
{
    buffer_add_format(out, "id: %016" PRIx64 "\ndata: ", ids_add(ids, cursor));
    feed_cursor_json(cursor, out);
    buffer_add_format(out, "\n\n");
}

void watch_add_error(int err, struct slice text, struct buffer *out)
{
    buffer_add_format(out, "data: {");
    json_text(out, "event", "error");
    json_text(out, "code", err_code(err));
    json_bytes(out, (struct json_bytes){"message", "message_encoding", false}, text);
    buffer_add_format(out, "}\n\n");
}
