// SPDX-License-Identifier: Apache-2.0
#include "node/core/page/removal.h"

#include "node/core/quorum/pool.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/reply.h"
#include "node/core/types/api.h"

// The pauses grow with the read's age, which bounds its rounds. Returns false after two thirds of
// its time, while a refusal can still reach the client.
static bool read_pause(struct node *node, struct get *get)
{
    enum { PAUSE_US_MIN = 1000, AGE_SHARE = 8 };
    struct op *op = &get->poll.op;

    if (op_age_us(node, op) >= 2 * op_left_us(node, op))
        return false;
    get->state = GET_AWAITING_TIME;
    op_look_at(node, op, node->now_us + PAUSE_US_MIN + op_age_us(node, op) / AGE_SHARE);
    return true;
}

// Returns the number of the owners' shard clocks, or 0 if all their answers are the same.
static uint32_t clocks_decode(struct node *node, const struct poll *poll, struct clock *out)
{
    struct slice pages[REPLICAS_MAX];
    uint32_t count = 0;
    bool differ = false;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        if (poll->answers[rank].state == ANSWER_OK) {
            pages[count++] = buffer_slice(&poll->answers[rank].object);
            differ |= count > 1 && !slice_equal(pages[0], pages[count - 1]);
        }
    }
    for (uint32_t i = 0; differ && i < count; i++) {
        struct reader reader = reader_of(pages[i]);
        struct page page;

        check(page_decode(&reader, &node->arena, &page) == 0);
        out[i] = page.context;
    }
    return differ ? count : 0;
}

static enum lingering reply_lingering(struct node *node, const struct poll *poll,
                                      const struct reply *reply, const struct clock *dots)
{
    struct table found = {0};
    struct key key;
    enum lingering lingering;

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        struct scan_item *item = &reply->scan.items[i];

        check(key_locate(node, item->bucket, item->key, &key) == 0);
        table_set(&found, key.low ^ key.high, item);
    }
    lingering = erased_lingering(node, &poll->key, dots, &found);
    table_done(&found);
    return lingering;
}

// `saved` has the dots of the first round. Later ones are of concurrent writes, and waiting for
// them might never end.
bool removal_awaits_majority(struct node *node, struct get *get, const struct reply *reply)
{
    struct poll *poll = &get->poll;
    struct reader saved = reader_of(buffer_slice(&get->saved));
    struct clock answers[REPLICAS_MAX], first = clock_in(&node->arena), dots;
    uint32_t count = clocks_decode(node, poll, answers);
    enum lingering lingering;

    if (count <= replicas_count(node) / 2 || poll->quorum.remote)
        return false;
    dots = minority_dots(node, poll->key.shard, answers, count);
    if (get->saved.size && clock_decode(&saved, &first) == 0)
        clock_intersect(&dots, &first);
    lingering = dots.count ? reply_lingering(node, poll, reply, &dots) : LINGERS_NOT;
    if (lingering == LINGERS_NOT)
        return false;
    if (!get->saved.size) {
        clock_encode(&dots, &get->saved);
        op_account(node, &poll->op, get->saved.size);
    }
    if (read_pause(node, get))
        return true;
    if (!poll->properties.strict || lingering == LINGERS_PERHAPS)
        return false;
    reply_error(node, &poll->op.origin, METHOD_GROUP, ERR_UNAVAILABLE,
                "an earlier delete in this key has not reached a majority of its replicas: "
                "nothing was done; try again when the replicas have caught up");
    poll_end(node, poll);
    return true;
}

// The other replicas rebuild their records from this one.
bool removal_awaits_rebuild(struct node *node, struct get *get)
{
    const struct poll *poll = &get->poll;
    struct store_view string;
    bool is_corrupt = false;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        is_corrupt |= poll->answers[rank].err == ERR_DAMAGED;
    if (!is_corrupt || !get->is_removal || !poll->key.key.size || !read_pause(node, get))
        return false;
    if (store_read(node->store, &poll->key, &node->arena, &string) == ERR_DAMAGED)
        (void)rebuild_for_delete(node, &poll->key); // the record may have lost its name
    damaged_rebuild_group(node, poll->key.low, true);
    return true;
}
