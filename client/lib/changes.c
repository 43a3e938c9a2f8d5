// SPDX-License-Identifier: Apache-2.0
// The calls of quorate_changes.h.
#include "base/err.h"
#include "client/lib/api.h"
#include "client/quorate_changes.h"

struct ask ask_changes(const struct quorate_changes_options *options)
{
    static const struct quorate_changes_options defaults;
    const struct quorate_changes_options *from = options ? options : &defaults;
    struct ask ask = ask_of(METHOD_CHANGES, from->timeout_ms);
    struct request *request = &ask.request;

    request->bucket = slice_of_bytes(from->bucket);
    if (from->all_buckets && request->bucket.size)
        ask_refuse(&ask, ERR_INVALID, "give either a bucket or all_buckets, not both");
    if (!from->all_buckets && !request->bucket.size)
        request->bucket = slice_of_text("default");
    if (from->wait_ms > FEED_WAIT_MS_MAX)
        ask_refuse(&ask, ERR_INVALID, "wait_ms must be at most 60000");
    request->feed =
        (struct feed_options){.cursor = slice_of_bytes(from->cursor),
                              .prefix = slice_of_bytes(from->prefix),
                              .limit = from->limit,
                              .wait_ms = from->wait_ms,
                              .mark_ms = from->mark_ms,
                              .part = from->part,
                              .parts = from->parts,
                              .start = from->snapshot ? FEED_FROM_SNAPSHOT : FEED_FROM_NOW,
                              .resync = from->resync,
                              .raw = from->raw};
    ask_measure_most(&ask, "bucket name", request->bucket.size, BUCKET_SIZE_MAX);
    ask_measure_most(&ask, "prefix", request->feed.prefix.size, KEY_SIZE_MAX);
    return ask;
}

int quorate_changes(struct quorate_client *client, const struct quorate_changes_options *options,
                    struct quorate_result **out)
{
    return ask_wait(client, ask_changes(options), out);
}

void quorate_changes_start(struct quorate_client *client,
                           const struct quorate_changes_options *options, struct quorate_done done)
{
    (void)ask_start(client, ask_changes(options), done);
}
