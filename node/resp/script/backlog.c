// SPDX-License-Identifier: Apache-2.0
#include "node/resp/script/backlog.h"

#include "base/table.h"
#include "node/data/hash.h"
#include "node/resp/gather.h"

enum { WORD = sizeof(uint64_t), ENTRY_SIZE = 2 * WORD };

void backlog_done(struct backlog *backlog)
{
    buffer_done(&backlog->progress);
    buffer_done(&backlog->seen);
}

// Where `progress` counts the members of the present command, or NULL.
static uint8_t *progress_find(const struct backlog *backlog)
{
    for (size_t at = 0; at + ENTRY_SIZE <= backlog->progress.size; at += ENTRY_SIZE) {
        if (bytes_u64(backlog->progress.data + at) == backlog->id)
            return backlog->progress.data + at + WORD;
    }
    return NULL;
}

static void progress_add(struct backlog *backlog, uint64_t members)
{
    uint8_t *removed = progress_find(backlog);

    if (removed) {
        bytes_put_u64(removed, bytes_u64(removed) + members);
    } else {
        buffer_add_u64(&backlog->progress, backlog->id);
        buffer_add_u64(&backlog->progress, members);
    }
}

static uint64_t listing_hash(const struct request *request)
{
    struct slice group = {0}, rest;

    (void)group_decode(request->key, &group, &rest);
    return ~hash_64(group);
}

// If the script has named every member of the page, its run continues unchanged.
static enum serving page_remove(struct backlog *backlog, struct execution *execution,
                                const struct table *seen, const struct reply *page)
{
    struct request request = {.method = METHOD_DELETE, .bucket = execution->bucket};
    uint32_t removed = 0;
    struct reply reply;

    for (uint32_t i = 0; i < page->scan.item_count; i++) {
        request.key = page->scan.items[i].key;
        if (table_find(seen, hash_64(request.key)))
            continue;
        if (!removed++)
            execution->end_part(execution, false);
        if (execution->serve(execution, &request, &reply) != SERVING_DONE)
            return SERVING_STOPPED;
    }
    if (!removed)
        return SERVING_DONE;
    execution->end_part(execution, true);
    progress_add(backlog, removed);
    backlog->state = BACKLOG_REDUCED;
    return SERVING_STOPPED;
}

// Once it has begun, the removal continues until a single page is left.
static enum serving reduce(struct backlog *backlog, struct execution *execution,
                           struct request request, const struct reply *page)
{
    enum serving serving = SERVING_DONE;
    struct table seen = {0};
    struct reply reply;

    request.list.counts = true;
    if (!progress_find(backlog)) {
        serving = execution->serve(execution, &request, &reply);
        if (serving != SERVING_DONE || reply.scan.count < COMMIT_RECORDS_MAX)
            return serving;
    }
    for (size_t at = 0; at < backlog->seen.size; at += WORD)
        table_set(&seen, bytes_u64(backlog->seen.data + at), backlog);
    if (!table_find(&seen, listing_hash(&request)))
        serving = page_remove(backlog, execution, &seen, page);
    table_done(&seen);
    return serving;
}

// Commands read the first records in order to learn a key's type or expiry.
static bool is_probe(const struct request *request)
{
    return (request->list.items_max == 1 || request->list.items_max == GATHER_DEADLINE_ITEMS) &&
           !request->list.after.size && !request->list.counts && !request_is_ordered(request);
}

enum serving backlog_observe(struct backlog *backlog, struct execution *execution,
                             const struct request *request, const struct reply *reply)
{
    if (request->method != METHOD_GROUP) {
        buffer_add_u64(&backlog->seen, hash_64(request->key));
    } else if (backlog->state == BACKLOG_IDLE && !is_probe(request)) {
        buffer_add_u64(&backlog->seen, listing_hash(request));
    } else if (backlog->state == BACKLOG_EXPECTED && request_is_ordered(request)) {
        backlog->state = BACKLOG_FITS;
        if (reply->more)
            return reduce(backlog, execution, *request, reply);
    }
    return SERVING_DONE;
}

void backlog_command_begin(struct backlog *backlog, const struct slice *args, uint32_t count)
{
    if (backlog->state == BACKLOG_REDUCED)
        return;
    backlog->state = BACKLOG_IDLE;
    if (count > 1 && (word_is(args[0], "zremrangebyscore") || word_is(args[0], "zremrangebylex"))) {
        backlog->state = BACKLOG_EXPECTED;
        backlog->id = hash_64(args[1]) + backlog->removals++;
    }
}

void backlog_command_end(const struct backlog *backlog, struct buffer *reply)
{
    const uint8_t *removed = backlog->state == BACKLOG_FITS ? progress_find(backlog) : NULL;
    int64_t count;

    if (!removed || reply->data[0] != ':' ||
        !typed_integer(slice_of(reply->data + 1, reply->size - strlen(":\r\n")), &count))
        return;
    reply->size = 0;
    resp_number((struct resp_out){reply, false}, count + (int64_t)bytes_u64(removed));
}
