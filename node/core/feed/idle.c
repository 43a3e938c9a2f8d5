// SPDX-License-Identifier: Apache-2.0
// The question is a MESSAGE_FEED without shards, but with a `position`.
#include "node/core/feed/idle.h"

#include "base/backoff.h"
#include "node/core/conditional/api.h"
#include "node/core/feed/giving.h"
#include "node/core/feed/steer.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"

enum {
    LOOK_US_MIN = 5000,
    LOOK_US_MAX = 50000,
    // Other writes wake the feed after this time, or after this much of the log. Its cursor must
    // pass them before the log is trimmed, and a full shard transfer has no log entries at all.
    OTHERS_US = 1000000,
    OTHERS_BYTES = 64 << 10
};

bool idle_is_possible(const struct node *node, const struct cursor *cursor)
{
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        const struct cursor_place *place = &cursor->places[shard];

        if (place->state &&
            (place->state != CURSOR_LOG || place->stalled_ms || !place->hint ||
             !node_reachable(node, place->member) || !clock_covers(&place->done, &place->shown)))
            return false;
    }
    return !cursor->goal_ms && cursor->epoch == node->topology->epoch &&
           cursor->shards == node->topology->shards;
}

void idle_ask(struct node *node, uint64_t asking, const struct request *request,
              const struct cursor *cursor)
{
    struct feed_ask ask = {
        .shards = cursor->shards, .bucket = request->bucket, .prefix = request->feed.prefix};
    struct message message = {.kind = MESSAGE_FEED, .op = asking};
    struct table oldest = {0}; // member -> its place with the lowest position
    struct cursor_place *place;

    for (place = cursor->places; place < cursor->places + cursor->shards; place++) {
        const struct cursor_place *other = table_find(&oldest, place->member);

        if (place->state && (!other || place->hint < other->hint))
            table_set(&oldest, place->member, place);
    }
    node->scratch.size = 0;
    feed_ask_encode(&ask, &node->scratch);
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    for (size_t at = 0; (place = table_next(&oldest, &at));) {
        message.position = place->hint;
        node_send(node, place->member, &message);
    }
    table_done(&oldest);
}

// ---- the owner ----------------------------------------------------------------------------------

struct idle {
    struct op op;
    struct key filter; // the bucket and the prefix
    uint64_t to, asking;
    uint64_t position; // of the cursor
    uint64_t searched; // no entry between `position` and this one concerns the feed
    uint64_t look_us;
};

static bool is_unwanted(void *data, const struct store_change *change)
{
    return change->key.size && !giving_wants(data, change->bucket, change->key);
}

static bool has_changes(struct node *node, struct idle *idle)
{
    struct giving giving = {.ask = {.bucket = idle->filter.bucket, .prefix = idle->filter.key}};
    struct store_changes search = {idle->searched, OTHERS_BYTES, is_unwanted, &giving};
    uint64_t end = store_end(node->store) + 1;

    if (idle->searched < end)
        idle->searched = store_changes(node->store, &search);
    return idle->searched != end ||
           (idle->position != end && op_age_us(node, &idle->op) >= OTHERS_US);
}

// A node with many operations lets the feed poll instead of holding one more.
static void idle_look(struct node *node, struct op *op)
{
    struct idle *idle = (struct idle *)op;

    if (ops_load(node) > node->settings.operations_max || has_changes(node, idle)) {
        node_send(node, idle->to, &(struct message){.kind = MESSAGE_FED, .op = idle->asking});
        op_end(node, op);
        return;
    }
    idle->look_us = backoff_double(idle->look_us, LOOK_US_MIN, LOOK_US_MAX);
    op_look_at(node, op, node->now_us + idle->look_us);
}

static const struct op_form idle_form = {
    .kind = OP_FED,
    .size = sizeof(struct idle),
    .look = idle_look,
    .timed_out = op_end,
};

void idle_asked(struct node *node, uint64_t from, const struct message *message,
                const struct feed_ask *ask)
{
    struct op *op = op_new(node, &idle_form, NULL, METHOD_CHANGES, IDLE_HOLD_MS);
    struct idle *idle = (struct idle *)op;

    idle->filter = op_copy_key(node, op, &(struct key){.bucket = ask->bucket, .key = ask->prefix});
    idle->to = from;
    idle->asking = message->op;
    idle->position = idle->searched = message->position;
    idle_look(node, op);
}
