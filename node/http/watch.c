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
#include <stdatomic.h>

// ---- event IDs ----------------------------------------------------------------------------------

static uint64_t ids_add(struct watch_ids *ids, struct slice cursor)
{
    struct watch_id *entry = &ids->entries[ids->added++ % WATCH_IDS_MAX];
    uint64_t id = hash_64(cursor), offset;

    if (cursor.size > WATCH_IDS_BYTES / 2)
        return id;
    do
        offset = atomic_fetch_add(&ids->added_bytes, cursor.size) % WATCH_IDS_BYTES;
    while (offset + cursor.size > WATCH_IDS_BYTES);
    memcpy(ids->bytes + offset, cursor.data, cursor.size);
    entry->offset = (uint32_t)offset;
    entry->size = (uint32_t)cursor.size;
    entry->id = id;
    return id;
}

// Leaves *out_cursor as it is if the ID is unknown. Only the newest entry with the ID is examined.
static void ids_find(const struct watch_ids *ids, uint64_t id, struct arena *arena,
                     struct slice *out_cursor)
{
    uint64_t added = ids->added;

    for (uint64_t age = 1; age <= added && age <= WATCH_IDS_MAX; age++) {
        const struct watch_id *entry = &ids->entries[(added - age) % WATCH_IDS_MAX];
        size_t offset = entry->offset, size = entry->size;
        struct slice cursor;

        if (entry->id != id || offset + size > WATCH_IDS_BYTES)
            continue;
        cursor = arena_copy(arena, slice_of(ids->bytes + offset, size));
        if (hash_64(cursor) == id)
            *out_cursor = cursor;
        return;
    }
}

// ---- requests -----------------------------------------------------------------------------------

// Returns NULL, or what is wrong.
static const char *param_read(struct slice name, struct slice value, struct request *out)
{
    const char *text = memchr(value.data, 0, value.size) ? "" : (const char *)value.data;
    struct feed_options *feed = &out->feed;
    uint64_t ms;

    if (slice_is(name, "prefix")) {
        out->feed.prefix = value;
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
    if (kv_decode(bucket, false, arena, &out->bucket))
        return bad_escape;
    if (out->bucket.size > BUCKET_SIZE_MAX)
        return "the bucket name has more than 255 bytes";
    while (!why && http_part(&query, '&', &param)) {
        if (http_part(&param, '=', &name))
            why = kv_decode(param, true, arena, &param) ? bad_escape : param_read(name, param, out);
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
    out->feed.cursor = arena_copy(arena, buffer_slice(&cursor));
    buffer_done(&cursor);
    return err || !out->feed.cursor.size
               ? "the body must be the text of a cursor; use GET for a new feed"
               : NULL;
}

int watch_request(const struct http_request *http, const struct watch_ids *ids, struct arena *arena,
                  struct request *out, const char **out_why)
{
    struct slice last_id = http->headers[HEADER_LAST_EVENT_ID];
    uint64_t id;

    request_init(out, METHOD_CHANGES);
    *out_why = target_read(http, arena, out);
    if (!*out_why && (http->method == HTTP_POST || http->body.size))
        *out_why = body_read(http->body, arena, out);
    if (*out_why)
        return HTTP_STATUS_BAD_REQUEST;
    if (text_read_id(last_id, &id) == 0)
        ids_find(ids, id, arena, &out->feed.cursor);
    if (!last_id.size || out->feed.cursor.size)
        return 0;
    out->feed.start = FEED_FROM_SNAPSHOT;
    out->r = LEVEL_QUORUM; // this snapshot is a resync, so a region's majority is not enough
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

// An empty ID makes EventSource start a new feed, instead of meeting the same gap again.
void watch_add_error(int err, struct slice text, struct buffer *out)
{
    buffer_add_format(out, "%sdata: {", err == ERR_GAP ? "id:\n" : "");
    json_text(out, "event", "error");
    json_text(out, "code", err_code(err));
    json_bytes(out, (struct json_bytes){"message", "message_encoding", false}, text);
    buffer_add_format(out, "}\n\n");
}
