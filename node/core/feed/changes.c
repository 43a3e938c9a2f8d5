// SPDX-License-Identifier: Apache-2.0
// A request is a series of polls. A poll asks one owner for each shard, and takes further rounds
// for the shards whose owner could not continue:
//
//     poll ─▶ clocks of a quorum, if a mark is due ─▶ round ─▶ round ... ─▶ reply
//       ▲                                                                │
//       └──────────────── pause, if there is no event and time is left ◀─┘
//
// A gap or a resync inserts a round that asks a majority of the shard's owners for their clocks.
// After a pause, a feed that has caught up waits for an owner to report changes (idle.c).
//
// Only an owner's answer changes the cursor, and it adds the answer's events at the same time, so
// the request may end at any moment with what it has.
#include "node/core/feed/api.h"

#include "node/core/auth/api.h"
#include "node/core/bucket/bucket.h"
#include "node/core/feed/bases.h"
#include "node/core/feed/exchange.h"
#include "node/core/feed/gap.h"
#include "node/core/feed/goal.h"
#include "node/core/feed/idle.h"
#include "node/core/feed/provisional.h"
#include "node/core/feed/questions.h"
#include "node/core/feed/start.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"

enum {
    PAUSE_US_MIN = 5000,
    PAUSE_US_MAX = 100000,
    YIELD_US = 100,   // between polls that have more to read: other requests run meanwhile
    ROUNDS_MAX = 200, // the number of a round has 8 bits, and must not fit a late answer
    PAGE_BYTES_MAX = 4 * SCAN_BYTES_MAX, // each owner may exceed its share by one large key
    PLACE_COST = 512,                    // bytes: not sizeof, so that every build decides the same
    WAITING_SHARE = 2                    // waiting requests may take this part of those in flight
};

enum { HANDLE_TAG = 0xff, HANDLE_SIZE = 9 }; // the tag is no version of a cursor

// ---- the reply ----------------------------------------------------------------------------------

static bool has_more(const struct changes *changes)
{
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        if (changes->steers[shard].has_more)
            return true;
    }
    return false;
}

static void changes_fail(struct node *node, struct changes *changes, int err, const char *text)
{
    reply_error(node, &changes->op.origin, METHOD_CHANGES, err, text);
    op_end(node, &changes->op);
}

static void cursor_give(struct node *node, const struct changes *changes, struct reply *reply)
{
    struct sections next = {0};
    uint8_t handle[HANDLE_SIZE];

    node->scratch.size = 0;
    cursor_encode_relative(&changes->cursor, &next);
    if (changes->base.bytes.size)
        patch_make(&changes->base, &next, &node->scratch);
    reply->after =
        arena_copy(&node->arena, buffer_slice(node->scratch.size ? &node->scratch : &next.bytes));
    handle[0] = HANDLE_TAG;
    bytes_put_u64(handle + 1, bases_add(node, (struct base_name){.kind = BASE_CURSOR}, &next));
    if (bytes_u64(handle + 1))
        reply->feed.handle = arena_copy(&node->arena, slice_of(handle, sizeof handle));
}

static void changes_reply(struct node *node, struct op *op)
{
    struct changes *changes = (struct changes *)op;
    const struct request *request = &changes->request;
    struct cursor *cursor = &changes->cursor;
    struct reply *reply = reply_new(node, METHOD_CHANGES);

    if (!places_all_have(cursor, CURSOR_NEW)) {
        changes_fail(node, changes, ERR_UNAVAILABLE,
                     "changes: starting a feed needs an owner of every shard, and some did not "
                     "answer: retry");
        return;
    }
    reply->feed = events_show(node, &changes->events, request, changes->rule);
    if (request->feed.mark_ms && goal_is_met(node, changes)) {
        reply->feed.events[reply->feed.count++] =
            (struct feed_event){.kind = FEED_MARK, .time_ms = cursor->goal_ms};
        cursor->marked_ms = cursor->goal_ms;
        cursor->goal_ms = 0;
    }
    if (!cursor->goal_ms)
        goal_drop(cursor);
    cursor_give(node, changes, reply);
    reply->more = has_more(changes);
    node->counts.feed_events += reply->feed.count;
    reply_send(node, &op->origin, reply);
    op_end(node, op);
}

static void poll_pause(struct node *node, struct changes *changes, uint64_t pause_us)
{
    changes->phase = PHASE_PAUSE;
    changes->has_caught_up = false;
    op_look_at(node, &changes->op, node->now_us + pause_us);
}

// Whether a wait without events may only mean that changes or marks cannot reach this node.
static bool waits_in_vain(const struct node *node, const struct changes *changes)
{
    const struct cursor *cursor = &changes->cursor;

    for (uint32_t shard = 0; changes->request.feed.mark_ms && shard < cursor->shards; shard++) {
        if (cursor->places[shard].state &&
            2 * owners_reachable(node, shard) <= replicas_count(node))
            return true;
    }
    return changes_is_cut_off(node, changes);
}

static void poll_finish(struct node *node, struct changes *changes)
{
    uint64_t left_us =
        changes->wait_end_us > node->now_us ? changes->wait_end_us - node->now_us : 0;
    bool has_news =
        changes->events.count > 0 || (changes->request.feed.mark_ms && goal_is_met(node, changes));
    uint64_t pause_us = has_more(changes) ? YIELD_US : changes->pause_us;

    if (!has_news && !has_more(changes) &&
        (changes->is_blocked ||
         (changes->request.feed.wait_ms && !left_us && waits_in_vain(node, changes)))) {
        changes_fail(node, changes, ERR_UNAVAILABLE,
                     "changes: this node cannot reach a majority of the replicas: use another "
                     "node, or retry with the same cursor");
    } else if (!places_all_have(&changes->cursor, CURSOR_NEW)) { // ends at the deadline
        poll_pause(node, changes, PAUSE_US_MAX);
    } else if (has_news || !left_us || node->draining || changes->op.round >= ROUNDS_MAX) {
        changes_reply(node, &changes->op);
    } else {
        poll_pause(node, changes, pause_us < left_us ? pause_us : left_us);
        changes->has_caught_up = !has_more(changes) && idle_is_possible(node, &changes->cursor);
        changes->pause_us = 2 * pause_us < PAUSE_US_MAX ? 2 * changes->pause_us : PAUSE_US_MAX;
    }
}

// ---- rounds -------------------------------------------------------------------------------------

static void trouble_reply(struct node *node, struct changes *changes,
                          const struct feed_trouble *trouble)
{
    const char *text;
    int err = trouble_error(node, trouble, &text);

    changes_fail(node, changes, err, text);
}

static void round_begin(struct node *node, struct changes *changes)
{
    struct feed_trouble trouble = {0};

    table_done(&changes->awaited);
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        struct steer *steer = &changes->steers[shard];

        // A whole shard pauses until the mark, because busy shards are rarely all whole at once.
        if (goal_needs_whole(changes) && steer->place->is_whole && !steer->has_gap)
            continue;
        shard_assign_owner(node, changes, steer, &trouble);
        if (steer->asked)
            table_set(&changes->awaited, steer->asked, changes);
    }
    if (trouble.count && trouble.verdict == STEER_UNAVAILABLE && changes->has_new_stall)
        changes_reply(node, &changes->op); // an error has no cursor, so the stall would begin again
    else if (trouble.count)
        trouble_reply(node, changes, &trouble);
    else if (changes->awaited.count)
        questions_send(node, changes, PHASE_CHANGES);
    else if (!majority_is_wanted(changes) || !questions_send_clocks(node, changes, PHASE_MAJORITY))
        poll_finish(node, changes);
}

static void steers_reset(struct node *node, struct changes *changes)
{
    struct cursor *cursor = &changes->cursor;

    if (!changes->steers || cursor->shards < node->topology->shards) {
        cursor_double(cursor, node->topology->shards, &changes->arena);
        changes->steers = arena_alloc(&changes->arena, cursor->shards * sizeof *changes->steers);
        op_account(node, &changes->op, (size_t)cursor->shards * PLACE_COST);
    }
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        changes->steers[shard] = steer_begin(shard, &cursor->places[shard]);
        if (cursor->places[shard].state == CURSOR_NEW)
            majority_want(&changes->steers[shard]);
    }
    changes->is_blocked = false;
}

static void epoch_settle(struct node *node, struct changes *changes)
{
    struct cursor *cursor = &changes->cursor;

    if (changes->unconfirmed) {
        poll_pause(node, changes, YIELD_US);
        return;
    }
    cursor->epoch = changes->epoch;
    cursor->shards = node->topology->shards;
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        struct steer *steer = &changes->steers[shard];

        if (steer->place->state < CURSOR_SCAN)
            continue;
        steer->has_gap = true;
        steer->reason = FEED_LOST;
        steer->majority = MAJORITY_MET;
    }
    round_begin(node, changes);
}

static void poll_start(struct node *node, struct changes *changes)
{
    changes->epoch = node->topology->epoch;
    steers_reset(node, changes);
    if (questions_send_epoch(node, changes))
        return;
    if (changes->cursor.shards > node->topology->shards) {
        changes_fail(node, changes, ERR_UNAVAILABLE,
                     "changes: the cursor has a newer topology than this node: retry, or use "
                     "another node; if the cluster was rolled back, start all its members");
        return;
    }
    goal_review(node, changes);
    table_done(&changes->awaited);
    if (!mark_is_due(node, changes)) {
        if (!majority_is_wanted(changes) || !questions_send_clocks(node, changes, PHASE_MAJORITY))
            round_begin(node, changes);
        return;
    }
    goal_drop(&changes->cursor);
    changes->asked_ms = node->wall_ms;
    if (!questions_send_clocks(node, changes, PHASE_CLOCKS))
        round_begin(node, changes);
}

// ---- waiting ------------------------------------------------------------------------------------

static void poll_resume(struct node *node, struct changes *changes)
{
    changes->op.origin.since_us = node->now_us; // waiting for events does not make a request slow
    poll_start(node, changes);
}

static void idle_continue(struct node *node, struct changes *changes)
{
    uint64_t due_us = node->now_us + PAUSE_US_MAX;

    changes->op.origin.since_us = node->now_us;
    if (node->now_us >= changes->wait_end_us || node->draining) {
        poll_finish(node, changes);
        return;
    }
    if (changes->phase != PHASE_IDLE || node->now_us >= changes->idle_end_us) {
        if (changes->phase != PHASE_IDLE)
            changes->op.round += 1;
        changes->phase = PHASE_IDLE;
        changes->idle_end_us = node->now_us + (uint64_t)IDLE_HOLD_MS * 1000;
        idle_ask(node, op_asking(&changes->op), &changes->request, &changes->cursor);
    }
    op_look_at(node, &changes->op, due_us < changes->wait_end_us ? due_us : changes->wait_end_us);
}

// Ends a pause or an idle wait. If permissions have changed, the client must ask again.
static void wait_review(struct node *node, struct changes *changes)
{
    if (changes->request.feed.wait_ms && users_changed_since(node, changes->op.origin.since_us))
        changes_reply(node, &changes->op);
    else if (changes->has_caught_up && changes->epoch == node->topology->epoch &&
             !mark_is_due(node, changes))
        idle_continue(node, changes);
    else
        poll_resume(node, changes);
}

// A long wait whose cursor has caught up does without the first poll.
static void idle_start(struct node *node, struct changes *changes)
{
    changes->epoch = node->topology->epoch;
    changes->has_caught_up = true;
    steers_reset(node, changes);
    wait_review(node, changes);
}

// ---- answers ------------------------------------------------------------------------------------

static void round_end(struct node *node, struct changes *changes)
{
    if (changes->phase == PHASE_EPOCH) {
        epoch_settle(node, changes);
        return;
    }
    if (changes->phase == PHASE_CLOCKS && goal_has_quorum(node, changes))
        changes->cursor.goal_ms = changes->asked_ms;
    else if (changes->phase == PHASE_CLOCKS)
        changes->has_failed_clocks = changes->awaited.count > 0;
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        struct steer *steer = &changes->steers[shard];

        if (steer->asked)
            steer_take(node, steer, NULL);
        if (changes->phase == PHASE_MAJORITY && steer->majority == MAJORITY_WANTED)
            steer->majority = MAJORITY_MISSED;
    }
    round_begin(node, changes);
}

static void changes_take(struct node *node, struct changes *changes, uint64_t from,
                         const struct feed_ask *answer)
{
    for (const struct feed_shard *at = answer->list; at < answer->list + answer->count; at++) {
        if (changes->steers[at->shard].asked != from ||
            (at->outcome <= FED_UNNAMED && at->place.state < CURSOR_NEW))
            return;
    }
    if ((answer->events.size && changes->events.bytes.size >= PAGE_BYTES_MAX) ||
        !memory_admits_answer(node, &changes->op, answer->events.size)) {
        for (uint32_t i = 0; i < answer->count; i++)
            steer_postpone(&changes->steers[answer->list[i].shard]);
        return;
    }
    if (events_append(node, &changes->events, answer->events, changes_keys_left(changes)))
        return;
    provisional_note(node, &changes->request, answer->events, &changes->cursor, &changes->arena);
    op_account(node, &changes->op, answer->events.size);
    if (answer->events.size)
        steer_page_arrived(node, from, node->now_us - changes->round_us,
                           (uint64_t)changes->request.timeout_ms * 500);
    if (answer->epoch > changes->cursor.epoch)
        changes->cursor.epoch = answer->epoch;
    for (uint32_t i = 0; i < answer->count; i++)
        steer_take(node, &changes->steers[answer->list[i].shard], &answer->list[i]);
}

// The owner has not examined its shards, so the next round asks for them again.
static void base_missed(struct changes *changes, uint64_t from)
{
    changes->has_missed_base = true;
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        struct steer *steer = &changes->steers[shard];

        if (steer->asked == from) {
            steer->asked = 0;
            steer->has_begun = false;
        }
    }
}

static void fed_take(struct node *node, struct changes *changes, uint64_t from,
                     const struct message *message)
{
    struct feed_ask answer;
    int err =
        message->err ? message->err : exchange_answer_decode(node, from, message->payload, &answer);

    if (err == ERR_NOT_FOUND)
        base_missed(changes, from);
    if (err || answer.shards != changes->cursor.shards ||
        answer.wants_clocks != asks_for_clocks(changes->phase))
        return;
    if (changes->phase == PHASE_MAJORITY)
        majority_take(node, changes, from, &answer);
    else if (answer.wants_clocks)
        goal_take(node, changes, from, &answer);
    else
        changes_take(node, changes, from, &answer);
}

// Ranks and shards are those of one topology, so a new one begins a new poll.
static bool poll_is_outdated(struct node *node, struct changes *changes)
{
    if (changes->epoch == node->topology->epoch)
        return false;
    poll_pause(node, changes, YIELD_US);
    return true;
}

static void changes_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    struct changes *changes = (struct changes *)op;

    changes->has_caught_up = false;
    if (changes->phase == PHASE_PAUSE || poll_is_outdated(node, changes) ||
        !table_remove(&changes->awaited, peer))
        return;
    if (!changes->awaited.count ||
        (changes->phase == PHASE_MAJORITY && !majority_is_wanted(changes)) ||
        (changes->phase == PHASE_CLOCKS && goal_has_quorum(node, changes)))
        round_end(node, changes);
}

static void changes_answered(struct node *node, struct op *op, uint64_t from,
                             const struct message *message)
{
    struct changes *changes = (struct changes *)op;

    if (changes->phase == PHASE_IDLE) {
        changes->has_caught_up = false;
        wait_review(node, changes);
        return;
    }
    if (changes->phase == PHASE_PAUSE || poll_is_outdated(node, changes) ||
        !table_find(&changes->awaited, from))
        return;
    if (changes->phase == PHASE_EPOCH)
        changes->unconfirmed -= !message->err;
    else
        fed_take(node, changes, from, message);
    changes_peer_gone(node, op, from);
}

static void round_review(struct node *node, struct changes *changes)
{
    bool has_time = op_left_us(node, &changes->op) > PAUSE_US_MAX, waits = false;

    for (uint32_t i = 0; changes->phase == PHASE_CHANGES && i < members_count(node); i++) {
        if (table_find(&changes->awaited, member_at(node, i)))
            waits |= steer_page_awaited(node, member_at(node, i), has_time);
    }
    if (waits)
        op_look_at(node, &changes->op, node->now_us + PAUSE_US_MAX / 2);
    else
        round_end(node, changes);
}

static void changes_look(struct node *node, struct op *op)
{
    struct changes *changes = (struct changes *)op;

    if (op->origin.kind == ORIGIN_NONE)
        op_end(node, op);
    else if (changes->phase == PHASE_PAUSE || changes->phase == PHASE_IDLE)
        wait_review(node, changes);
    else if (!poll_is_outdated(node, changes))
        round_review(node, changes);
}

static void changes_done(struct node *node, struct op *op)
{
    struct changes *changes = (struct changes *)op;

    node->counts.feed_waiting -= changes->request.feed.wait_ms > 0;
    arena_done(&changes->arena);
    sections_done(&changes->base);
    buffer_done(&changes->events.bytes);
    table_done(&changes->awaited);
}

static const struct op_form changes_form = {
    .kind = OP_CHANGES,
    .size = sizeof(struct changes),
    .done = changes_done,
    .answers = {MESSAGE_FED},
    .answered = changes_answered,
    .peer_gone = changes_peer_gone,
    .look = changes_look,
    .timed_out = changes_reply,
};

// ---- the request --------------------------------------------------------------------------------

// Whether the bucket's conflict rule decides what an event shows.
static bool has_rule(const struct request *request)
{
    return !request->feed.raw && !bucket_is_typed(request->bucket);
}

static int cursor_take(struct node *node, struct changes *changes, struct slice given,
                       const char **out_text)
{
    struct request request = changes->request;

    if (given.size == HANDLE_SIZE && given.data[0] == HANDLE_TAG) {
        changes->base =
            bases_take(node, (struct base_name){BASE_CURSOR, 0, bytes_u64(given.data + 1)});
        given = buffer_slice(&changes->base.bytes);
        *out_text =
            "changes: this node does not have the handle: repeat the request with the cursor";
        if (!given.size)
            return ERR_NOT_FOUND;
    }
    request.feed.cursor = given;
    return start_cursor(node, &request, &changes->arena, &changes->cursor, out_text);
}

static void changes_begin(struct node *node, const struct origin *origin,
                          const struct request *request, const struct bucket_properties *properties)
{
    struct request kept = *request;
    struct changes *changes;
    const char *text;
    int err;

    kept.feed.cursor = (struct slice){0};
    kept.feed.whole &=
        kept.feed.mark_ms && (!kept.bucket.size || bucket_class_of(kept.bucket)->has_kinds);
    if (!kept.feed.limit || kept.feed.limit > SCAN_ITEMS_MAX)
        kept.feed.limit = kept.feed.whole ? FEED_WHOLE_LIMIT : SCAN_ITEMS_MAX;
    if (!request->feed.cursor.size) // the client must get its first cursor at once
        kept.feed.wait_ms = 0;
    changes = (struct changes *)op_new(node, &changes_form, origin, METHOD_CHANGES,
                                       kept.feed.wait_ms + kept.timeout_ms);
    changes->request = op_copy_request(node, &changes->op, &kept);
    changes->rule = (has_rule(request) ? properties : &bucket_properties_default)->conflict;
    changes->is_local = level_pick(request->r, properties->r, LEVEL_QUORUM) == LEVEL_LOCAL;
    changes->wait_end_us = node->now_us + (uint64_t)kept.feed.wait_ms * 1000;
    changes->pause_us = PAUSE_US_MIN;
    node->counts.feed_waiting += kept.feed.wait_ms > 0;
    err = cursor_take(node, changes, request->feed.cursor, &text);
    op_account(node, &changes->op, changes->arena.total + changes->base.bytes.size);
    if (err)
        changes_fail(node, changes, err, text);
    else if (kept.feed.wait_ms >= IDLE_HOLD_MS && idle_is_possible(node, &changes->cursor))
        idle_start(node, changes);
    else
        poll_start(node, changes);
}

void changes_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct bucket_properties properties = bucket_properties_default;
    const char *text;
    uint64_t waits_for;
    int err = start_refusal(node, request, &text);

    if (!err && request->feed.wait_ms &&
        node->counts.feed_waiting * WAITING_SHARE >= node->settings.operations_max) {
        err = ERR_OVERLOADED;
        text = "changes: too many consumers are waiting on this node: use another node";
    }
    if (!err && request->bucket.size && (has_rule(request) || cluster_has_regions(node))) {
        err = bucket_lookup(node, request->bucket, &properties, &waits_for);
        text = "changes: the bucket's properties cannot be read: retry";
        if (err == ERR_AGAIN) {
            park_request(node, origin, request, waits_for);
            return;
        }
    }
    if (err)
        reply_error(node, origin, METHOD_CHANGES, err, text);
    else
        changes_begin(node, origin, request, &properties);
}
