// SPDX-License-Identifier: Apache-2.0
// The change feed as server-sent events: GET or POST of /watch/BUCKET.
//
// A cursor has tens of kilobytes, too many for a URL or a header. A client therefore resumes on any
// node by posting the cursor as the body. EventSource cannot post, so each cursor also has a short
// event ID, and a node remembers the cursors that it sent last.
#ifndef NODE_HTTP_WATCH_H
#define NODE_HTTP_WATCH_H

#include "base/arena.h"
#include "node/data/message.h"
#include "node/http/http.h"

#define WATCH_PATH "/watch/"
#define WATCH_TYPE "text/event-stream"

enum { WATCH_IDS_BYTES = 16 << 20, WATCH_IDS_MAX = 1 << 15 };

// The recent cursors by event ID, in two rings. A zeroed one is empty. The processes of a node
// share it without a lock: an ID is its cursor's hash, so a reader detects an overwritten entry.
struct watch_ids {
    _Atomic uint64_t added, added_bytes;
    struct watch_id {
        _Atomic uint64_t id;
        _Atomic uint32_t offset, size;
    } entries[WATCH_IDS_MAX];
    uint8_t bytes[WATCH_IDS_BYTES];
};

// The first request of a stream; everything that it points to is in the arena. Otherwise returns
// the status to refuse with, and *out_why is a sentence. HTTP_STATUS_GONE stands for ERR_GAP.
int watch_request(const struct http_request *http, const struct watch_ids *ids, struct arena *arena,
                  struct request *out, const char **out_why);

// These append to the stream.
void watch_add_events(const struct feed_page *page, struct buffer *out);
void watch_add_cursor(struct watch_ids *ids, struct slice cursor, struct buffer *out);
void watch_add_error(int err, struct slice text, struct buffer *out);

#endif
