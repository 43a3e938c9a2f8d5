// SPDX-License-Identifier: Apache-2.0
#include "node/core/page/page.h"

#include "node/core/corruption/api.h"
#include "node/core/lock/lock.h"
#include "node/core/page/removal.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/read/get_reply.h"
#include "node/core/read/recovery.h"
#include "node/core/relay/relay.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"

// ---- asking -------------------------------------------------------------------------------------

static void page_query(struct node *node, struct poll *poll, struct answer *answer,
                       struct message *message)
{
    if (poll->range.question.size)
        message->payload = ordered_ask(node, poll, answer);
    if (poll->counts) {
        message->kind = MESSAGE_TALLY;
    } else {
        message->kind = MESSAGE_RANGE;
        message->replica.distinct = poll->range.distinct;
        message->replica.omits = poll->range.omits;
        message->replica.items_max = poll->range.items_max;
        message->replica.after = arena_copy(
            &node->arena, slice_of(poll->range.after, poll->range.has_after * TREE_KEY_SIZE));
    }
}

// While a replica reads its group in parts, the other owners are asked too: they may have an index.
static bool answer_is_partial(struct node *node, struct poll *poll, struct answer *answer,
                              struct slice page)
{
    enum { PART_PAUSE_US = 100 };

    if (!poll->range.question.size || !page_has_upto(page))
        return false;
    if (answer->state != ANSWER_WAITING)
        return true;
    op_account(node, &poll->op,
               page.size > answer->object.size ? page.size - answer->object.size : 0);
    answer->object.size = 0;
    buffer_add_slice(&answer->object, page);
    answer->busy = true;
    op_look_at(node, &poll->op, node->now_us + PART_PAUSE_US);
    return true;
}

// ERR_AGAIN after a partial page.
static int own_ordered(struct node *node, struct poll *poll, struct answer *answer,
                       uint64_t *out_position)
{
    struct range range = poll->range;
    struct slice page;
    int err;

    range.question = ordered_ask(node, poll, answer);
    err = ordered_read(node, &poll->key, &range, &page, out_position);
    if (err)
        return err;
    answer->state = ANSWER_WAITING;
    if (answer_is_partial(node, poll, answer, page))
        return ERR_AGAIN;
    answer->object.size = 0;
    buffer_add_slice(&answer->object, page);
    return 0;
}

static int page_read_local(struct node *node, struct poll *poll, struct answer *answer,
                           uint64_t *out_position)
{
    struct slice page;
    int err;

    if (poll->range.question.size)
        return own_ordered(node, poll, answer, out_position);
    answer->object.size = 0;
    err = poll->counts ? tally_read(node, &poll->key, &page, out_position)
                       : range_read(node, &poll->key, &poll->range, &page, out_position);
    if (err)
        return err;
    buffer_add_slice(&answer->object, page);
    if (poll->range.lists_gone && !poll->key.key.size)
        locks_list_deleted(node, poll, &answer->object);
    return 0;
}

// ---- for a client -------------------------------------------------------------------------------

static bool items_may_have_expired(const struct node *node, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        if (clocks_doubt(node, reply->scan.items[i].versions, reply->scan.items[i].version_count))
            return true;
    }
    return false;
}

static void group_reply(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    struct reply *reply = reply_new(node, METHOD_GROUP);

    if (poll->range.omits && !deadlines_confirm_omissions(node, poll)) {
        poll->range.omits = false;
        get_restart(node, &poll->op);
        return;
    }
    if (poll->range.question.size ? !ordered_merge(node, poll, &get->saved, reply)
                                  : lock_read_has_gap(node, poll)) {
        get_restart(node, &poll->op);
        return;
    }
    if (poll->counts) {
        tally_merge(node, poll, reply);
    } else if (!poll->range.question.size && !range_merge(node, poll, node->expiry_ms, reply)) {
        poll->range.distinct = poll->range.omits = false;
        get_restart(node, &poll->op);
        return;
    }
    if ((poll->counts || items_may_have_expired(node, reply)) && get_await_time(node, get))
        return;
    if (get->is_removal && removal_awaits_majority(node, get, reply))
        return;
    get_mark_fallback_only(node, poll, reply);
    if (!get_refuses_absence(node, poll, reply))
        reply_outcome(node, &poll->op, reply);
    poll_end(node, poll);
}

static struct range range_of(const struct request *request)
{
    struct range range = {.items_max = request->list.items_max,
                          .has_after = request->list.after.size && !request_is_ordered(request)};

    // A Redis command that removes: one key under its lock, or all keys in a walk.
    range.lists_gone =
        request->lock.mode == LOCK_EXCLUSIVE || (request->lock.mode && !request->key.size);
    range.distinct = range.lists_gone ? request->key.size > 0 : request->list.distinct;
    range.omits = !range.lists_gone;
    if (range.items_max == 0 || range.items_max > SCAN_ITEMS_MAX)
        range.items_max = SCAN_ITEMS_MAX;
    if (range.has_after)
        memcpy(range.after, request->list.after.data, TREE_KEY_SIZE);
    return range;
}

void page_read(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct get_options *options)
{
    static const struct get_kind kind = {.complete = group_reply,
                                         .fail = get_reply_error,
                                         .retries = removal_awaits_rebuild,
                                         .diffed = removal_diffed,
                                         .query = page_query,
                                         .read_local = page_read_local,
                                         .keep_partial = answer_is_partial};
    struct get *get = get_new(node, &kind, origin, key, request->timeout_ms);

    get_set_request(node, get, request, options->properties);
    get->poll.counts = request->list.counts;
    get->is_removal = !get->poll.counts &&
                      (request->key.size ? request->lock.discards : request->lock.mode != 0) &&
                      bucket_class_of(key->bucket)->has_kinds && !request_is_ordered(request);
    if (!get->poll.counts)
        get->poll.range = range_of(request);
    if (get->poll.range.lists_gone)
        get->recovery = recovery_for(request, options->properties);
    if (request_is_ordered(request))
        ordered_begin(node, &get->poll, request, &get->saved);
    get_gather(node, get, options->wanted[0], options->wanted[1]);
}

// ---- for the node itself ------------------------------------------------------------------------

static void all_report(struct node *node, struct get *get, int err)
{
    get->internal.fetched(node, &get->poll, err, NULL);
}

static void all_complete(struct node *node, struct get *get)
{
    all_report(node, get, 0);
    poll_end(node, &get->poll);
}

void page_read_all(struct node *node, const struct key *key, const struct range *range,
                   get_fetched *fetched)
{
    static const struct get_kind kind = {.complete = all_complete,
                                         .fail = all_report,
                                         .query = page_query,
                                         .read_local = page_read_local};
    struct get *get = get_new(node, &kind, NULL, key, TIMEOUT_MS_DEFAULT);

    check(range->items_max && !range->question.size);
    get->internal.fetched = fetched;
    get->poll.range = *range;
    get->poll.levels[0] = LEVEL_ALL;
    get_gather(node, get, replicas_count(node), 0);
}

// ---- a key's type -------------------------------------------------------------------------------

enum { TYPE_ITEMS_FIRST = STORE_GLANCE_ITEMS, TYPE_ITEMS_NEXT = 256, TYPE_PAUSE_US = 10000 };

// The local page need not be durable or count towards the quorum. It only names the stale records.
static void type_complete(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    int own = poll_rank(poll, node->settings.self.id);
    int err = node_holds(node, poll->key.shard) && own >= 0 ? 0 : ERR_UNAVAILABLE;
    uint64_t position;

    if (!err)
        err = page_read_local(node, poll, &poll->answers[own], &position);
    if (!err) {
        answer_ok(node, poll, (uint32_t)own);
        err = range_repair_type(node, poll);
    }
    if (err == ERR_DAMAGED)
        damaged_rebuild_group(node, poll->key.low, false);
    // If round numbers were reused, a late page could be merged with those of another range.
    if (err && poll->op.round == UINT8_MAX)
        err = ERR_TIMEOUT;
    if (err == ERR_AGAIN) {
        poll->range.items_max = TYPE_ITEMS_NEXT;
        get_restart(node, &poll->op);
    } else if (err == ERR_DAMAGED || err == ERR_OVERLOADED) {
        get->state = GET_AWAITING_TIME; // it restarts until the rebuild or the checkpoint has ended
        op_look_at(node, &poll->op, node->now_us + TYPE_PAUSE_US);
    } else {
        all_report(node, get, err);
        poll_end(node, poll);
    }
}

static const struct get_kind type_kind = {.complete = type_complete,
                                          .fail = all_report,
                                          .query = page_query,
                                          .read_local = page_read_local};

// Asks a majority, but no more than `r_max` replicas.
static void type_gather(struct node *node, struct get *get, uint32_t r_max, get_fetched *fetched)
{
    uint32_t majority = replicas_count(node) / 2 + 1;

    get->internal.fetched = fetched;
    get->poll.range = (struct range){.items_max = TYPE_ITEMS_FIRST, .omits = true};
    get_gather(node, get, majority < r_max ? majority : r_max, 0);
}

void page_repair_type(struct node *node, const struct key *key, const struct internal_read *read)
{
    struct get *get = get_new(node, &type_kind, NULL, key, read->timeout_ms);

    get->poll.levels[0] = read->is_local ? LEVEL_LOCAL : LEVEL_QUORUM;
    type_gather(node, get, REPLICAS_MAX, read->fetched);
}

// Outside a strict database, the get answers as well as it can even if the repair has failed. In a
// strict one, an owner whose disk cannot take the repair leaves the get to another owner.
static void get_repeat(struct node *node, const struct poll *poll, int err,
                       const struct object *merged)
{
    struct get_options options = {.properties = &poll->properties};
    struct origin origin = poll->op.origin;
    struct key key = poll->key;
    struct request request;

    (void)merged;
    request_init(&request, METHOD_GET);
    request.r = poll->levels[0];
    request.pr = poll->levels[1];
    request.strict = !((const struct get *)poll)->was_sloppy;
    request.timeout_ms =
        (uint32_t)((op_left_us(node, &poll->op) + poll->op.deadline.item.key - poll->begun_us) /
                   1000);
    request.bucket = key.bucket = arena_copy(&node->arena, key.bucket);
    request.key = key.key = arena_copy(&node->arena, key.key);
    if (err && poll->properties.strict) {
        if (!forward_refused(node, &origin, &request, &key, err))
            reply_error(node, &origin, METHOD_GET, refusal_is_of_node(err) ? err : ERR_UNAVAILABLE,
                        "get: could not repair the key's type from its other replicas; retry");
        return;
    }
    origin.has_read = true;
    poll_levels(node, poll, options.wanted);
    get_start(node, &origin, &request, &key, &options);
}

// The repair gets half of the time that is left, and the repeated get the rest. Fallback nodes may
// have counted towards R, so the repair needs no more owners than have answered.
void page_recheck(struct node *node, const struct poll *doubted)
{
    uint32_t timeout_ms = 1 + (uint32_t)(op_left_us(node, &doubted->op) / 2000);
    uint32_t owners = quorum_owner_count(&doubted->quorum), needed = doubted->quorum.needed;
    struct get *get = get_new(node, &type_kind, &doubted->op.origin, &doubted->key, timeout_ms);

    memcpy(get->poll.levels, doubted->levels, sizeof doubted->levels);
    get->poll.properties = doubted->properties;
    get->was_sloppy = doubted->sloppy;
    type_gather(node, get, owners < needed ? owners : needed, get_repeat);
}
