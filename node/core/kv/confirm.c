// SPDX-License-Identifier: Apache-2.0
// Most reads want two of three replicas, and nearly always both have the same. So our own copy is
// read, and another owner is asked whether it shows the same versions: no value is sent or merged.
// All gets of a turn go in one question to each owner, which is one operation.
//
//     get ──▶ our copy ──▶ ... ──▶ end of the turn: CONFIRM {names, sums} ──▶ the other owner
//     the same: our copy answers                    ◀── CONFIRMED {the same, or what it has}
//     anything else: get.c, which begins with what the other owner said
#include "node/core/kv/confirm.h"

#include "node/core/kv/ask.h"
#include "node/core/kv/at_hand.h"
#include "node/core/kv/get.h"
#include "node/core/kv/locality.h"
#include "node/core/kv/state.h"
#include "node/core/quorum/answer.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/share.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/copies.h"
#include "node/core/types/api.h"
#include "node/data/confirm.h"

enum {
    ANSWER_BYTES = 64 << 10, // of objects in one answer: larger ones are asked for one by one
    TIME_PART = 2,           // of its time a get waits for the answer, be it never so late
    GET_COST = 176 // bytes beside its own: not sizeof, so that every build decides the same
};

// A get that waits for the other owner. Its name stands in the question, what our copy has of it in
// op.bytes: the object without a context, and the token.
struct asked {
    struct origin origin;
    struct bucket_properties properties;
    uint64_t low, high;  // the hash of its key
    uint64_t generation; // of its shard
    int r, pr;           // levels, as the request has them
    uint32_t timeout_ms;
    bool strict;
    bool is_done;
    size_t at;   // where that begins
    size_t size; // of both
    size_t token_size;
};

struct confirming {
    struct op op;
    uint64_t owner; // that is asked
    uint64_t asked_us;
    uint32_t count; // of gets
    bool is_late;
    struct buffer question; // data/confirm.h
    struct buffer gets;     // struct asked
};

static const struct op_form confirm_form; // at the end of this file

// Some gets of a question, one behind the other.
struct named {
    uint32_t count;
    struct confirm confirms[STORE_EXPECT_MAX];
    struct key keys[STORE_EXPECT_MAX];
};

// The next ones. False: there are none.
static bool names_next(const struct node *node, struct reader *question, struct named *out)
{
    out->count = 0;
    while (out->count < STORE_EXPECT_MAX && confirm_next(question, &out->confirms[out->count])) {
        const struct confirm *confirm = &out->confirms[out->count];

        if (key_locate(node, confirm->bucket, confirm->key, &out->keys[out->count]))
            return false;
        out->count += 1;
    }
    return out->count;
}

// Two replicas show the same member only if they also have the same expiry register.
static uint64_t record_sum(const struct object *record, const struct object *lifetime)
{
    return versions_sum(record->versions, record->count) +
           versions_sum(lifetime->versions, lifetime->count);
}

// ---- taking a get -------------------------------------------------------------------------------

static bool can_be_asked(const struct node *node, uint32_t shard, uint64_t owner)
{
    const struct peer *peer = peer_find(node, owner);

    return peer && peer->features & FEATURE_CONFIRM && !state_is_gone(peer->view.state) &&
           !member_is_dead(node, owner) && owner_serves(node, shard, owner);
}

// Of those in `ranks`; NULL: none can be asked. The same candidates give the same choice throughout
// a turn, so the last one is remembered.
static struct peer *other_owner(struct node *node, uint32_t shard, uint32_t ranks)
{
    struct kv_state *kv = node->kv;
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);
    bool has_chosen = false;
    uint64_t among = 0;
    uint32_t able = 0;

    for (uint32_t rank = 0; rank < count; rank++) {
        among += ranks >> rank & 1 ? owners[rank] : 0;
        has_chosen |= ranks >> rank & 1 && owners[rank] == kv->chosen;
    }
    if (kv->gathered.size && has_chosen && among == kv->chosen_among &&
        can_be_asked(node, shard, kv->chosen))
        return peer_find(node, kv->chosen);
    for (uint32_t rank = 0; rank < count; rank++) {
        if (owners[rank] != node->settings.self.id && ranks >> rank & 1 &&
            can_be_asked(node, shard, owners[rank]))
            able |= 1u << rank;
    }
    if (!able)
        return NULL;
    kv->chosen = owners[ask_choose(node, owners, able)];
    kv->chosen_among = among;
    return peer_find(node, kv->chosen);
}

// Those of this turn for this owner.
static struct confirming *gathering(struct node *node, struct peer *peer)
{
    struct op *op = peer->gathers ? op_find(node, peer->gathers) : NULL;
    struct confirming *confirming = (struct confirming *)op;

    if (confirming && confirming->count < CONFIRMS_MAX)
        return confirming;
    op = op_new(node, &confirm_form, NULL, METHOD_GET, TIMEOUT_MS_MAX);
    confirming = (struct confirming *)op;
    confirming->owner = peer->id;
    peer->gathers = op->id;
    buffer_add(&node->kv->gathered, &op->id, sizeof op->id);
    return confirming;
}

_Static_assert(sizeof(struct asked) <= GET_COST, "a waiting get is charged in full");

static size_t bytes_of(const struct confirming *confirming)
{
    return confirming->question.size + confirming->op.bytes.size + confirming->count * GET_COST;
}

static void get_add(struct node *node, struct confirming *confirming, struct asked *get,
                    const struct confirm *confirm, const struct at_hand *found)
{
    struct object object = {found->object.versions, found->object.count, clock_in(&node->arena)};
    uint64_t due_us = node->now_us + (uint64_t)get->timeout_ms * 1000 / TIME_PART;
    struct buffer *kept = &confirming->op.bytes;
    size_t before = bytes_of(confirming);

    get->at = kept->size;
    object_encode(&object, kept);
    get->token_size = found->token.size;
    buffer_add_slice(kept, found->token);
    get->size = kept->size - get->at;
    confirm_encode(confirm, &confirming->question);
    buffer_add(&confirming->gets, get, sizeof *get);
    confirming->count += 1;
    origin_count(node, &get->origin, 1);
    op_account(node, &confirming->op, bytes_of(confirming) - before);
    if (confirming->op.deadline.item.key > due_us)
        op_expire_at(node, &confirming->op, due_us);
}

bool confirm_start(struct node *node, const struct origin *origin, const struct request *request,
                   const struct key *key, const struct bucket_properties *properties)
{
    struct asked get = {.origin = *origin,
                        .properties = *properties,
                        .low = key->low,
                        .high = key->high,
                        .generation = owners_generation(node, key->shard),
                        .r = request->r,
                        .pr = request->pr,
                        // It counts from the arrival, and a request may have waited since then.
                        .timeout_ms = request->timeout_ms +
                                      (uint32_t)((node->now_us - origin->since_us) / 1000),
                        .strict = request->strict};
    struct confirm confirm = {.generation = get.generation, .bucket = key->bucket, .key = key->key};
    struct at_hand found;
    struct peer *peer =
        other_owner(node, key->shard, locality_of(node, request, key->shard).allowed);

    if (!peer || !at_hand_read(node, key, &found))
        return false;
    confirm.versions = record_sum(&found.object, &found.lifetime);
    confirm.context = clock_sum(found.context);
    get_add(node, gathering(node, peer), &get, &confirm, &found);
    hedge_earn(&node->get_hedge);
    return true;
}

void confirms_ask(struct node *node)
{
    for (size_t at = 0; at < node->kv->gathered.size; at += sizeof(uint64_t)) {
        struct message message = {.kind = MESSAGE_CONFIRM};
        struct confirming *confirming;
        struct peer *peer;
        uint64_t id;

        memcpy(&id, node->kv->gathered.data + at, sizeof id);
        confirming = (struct confirming *)op_find(node, id);
        if (!confirming) // the other owner went away in this very turn
            continue;
        confirming->asked_us = node->now_us;
        message.op = op_asking(&confirming->op);
        message.payload = buffer_slice(&confirming->question);
        node_send(node, confirming->owner, &message);
        peer_read_asked(node, confirming->owner);
        op_look_at(node, &confirming->op,
                   node->now_us + node->get_hedge.delay_us +
                       peer_distance_us(node, confirming->owner));
        peer = peer_find(node, confirming->owner);
        if (peer)
            peer->gathers = 0;
    }
    node->kv->gathered.size = 0;
}

// ---- the other owner ----------------------------------------------------------------------------

static struct confirmed compare(struct node *node, const struct confirm *confirm,
                                const struct key *key, struct buffer *objects)
{
    struct confirmed confirmed = {.state = CONFIRMED_NOT};
    size_t before = objects->size;
    struct store_view view;
    struct object seen, lifetime;
    bool same;

    if (node->tracks_flows)
        share_note_remote(node, key->bucket);
    if (owners_generation(node, key->shard) != confirm->generation ||
        !owner_is_self(node, key->shard) || !at_hand_view(node, key, &view, &lifetime))
        return confirmed;
    seen = object_seen(node, key->shard, &view.object);
    same = record_sum(&view.object, &lifetime) == confirm->versions;
    if (same && clock_sum(&seen.rest) == confirm->context) {
        confirmed.state = CONFIRMED_SAME;
        return confirmed;
    }
    if (before >= ANSWER_BYTES || (!same && lifetime.count))
        return confirmed;
    confirmed.state = same ? CONFIRMED_SEEN : CONFIRMED_DIFFERS;
    if (same)
        clock_encode(&seen.rest, objects);
    else
        object_encode(&seen, objects);
    confirmed.bytes = slice_of(objects->data + before, objects->size - before);
    return confirmed;
}

// A key whose pages are missing is left unconfirmed, so that the other keys need not wait for the
// disk. Its pages are loaded while the coordinator asks for it in full.
static bool is_cached(struct node *node, const struct key *key)
{
    size_t bytes;

    return !store_cache(node->store)->is_partial || store_fetch_key(node->store, key, &bytes) == 0;
}

// What is not answered is asked for in full, and hears why there is no answer.
void confirm_asked(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_CONFIRMED, .op = message->op};
    struct reader question = reader_of(message->payload);
    struct buffer objects = {0};
    struct buffer answers = {0};
    struct named named;

    while (node->topology && names_next(node, &question, &named)) {
        store_expect(node->store, named.keys, named.count);
        for (uint32_t i = 0; i < named.count; i++) {
            struct confirmed confirmed = {.state = CONFIRMED_NOT};

            if (bucket_is_typed(named.confirms[i].bucket))
                typed_met(node, from);
            if (is_cached(node, &named.keys[i]))
                confirmed = compare(node, &named.confirms[i], &named.keys[i], &objects);
            confirmed_encode(&confirmed, &answers);
        }
    }
    answer.payload = arena_copy(&node->arena, buffer_slice(&answers));
    buffer_done(&answers);
    buffer_done(&objects);
    node_send(node, from, &answer);
}

// ---- the answer ---------------------------------------------------------------------------------

// The token of what both owners have seen, which is also *out_seen.
static struct slice token_joined(struct node *node, const struct key *key, struct slice ours,
                                 struct slice theirs, struct clock *out_seen)
{
    struct clock seen = clock_in(&node->arena);
    struct clock more = clock_in(&node->arena);
    struct reader reader = reader_of(theirs);

    check(token_decode(ours, key->bucket, key->key, &seen) == 0);
    if (clock_decode(&reader, &more))
        return ours; // the sum of the message was right: no such thing
    clock_join(&seen, &more);
    *out_seen = seen;
    return context_token(node, key->bucket, key->key, &seen);
}

// `ours` is what our copy had: the reply outlives the operation, and so has it in the arena.
static void reply_same(struct node *node, const struct asked *get, const struct key *key,
                       struct slice ours, const struct confirmed *confirmed)
{
    struct reader reader = reader_of(arena_copy(&node->arena, ours));
    uint64_t age_us = node->now_us - get->origin.since_us;
    struct reply *reply = reply_new(node, METHOD_GET);
    struct object object;

    check(object_decode(&reader, &node->arena, &object) == 0);
    reply->kv.unanimous = true;
    reply->kv.replies = reply->kv.r = 2;
    reply->kv.token = reader_slice(&reader, get->token_size);
    if (confirmed->state == CONFIRMED_SEEN)
        reply->kv.token = token_joined(node, key, reply->kv.token, confirmed->bytes, &object.rest);
    reply_versions(node, reply, key, &object, get->properties.conflict);
    at_hand_measure(node, age_us);
    if (get->origin.kind == ORIGIN_CLIENT && age_us)
        pace_answered(&node->pace, age_us);
    reply_of_key(node, reply, key);
    reply_send(node, &get->origin, reply);
}

// The replicas are asked for what they have.
static void get_anew(struct node *node, const struct asked *get, const struct key *key,
                     const struct get_known *known)
{
    uint64_t due_us = get->origin.since_us + (uint64_t)get->timeout_ms * 1000;
    struct request request;

    request_init(&request, METHOD_GET);
    request.bucket = key->bucket;
    request.key = key->key;
    request.r = get->r;
    request.pr = get->pr;
    request.strict = get->strict;
    request.timeout_ms =
        due_us > node->now_us + 1000 ? (uint32_t)((due_us - node->now_us) / 1000) : 1;
    get_start_known(node, &get->origin, &request, key, known);
}

static void get_finish(struct node *node, const struct confirming *confirming, struct asked *get,
                       const struct key *key, const struct confirmed *confirmed)
{
    // Answers from owners of two generations are never added up.
    bool counts = owners_generation(node, key->shard) == get->generation;
    struct get_known known = {.properties = &get->properties,
                              .owner = confirming->owner,
                              .asked_us =
                                  confirming->asked_us ? confirming->asked_us : node->now_us,
                              .is_late = confirming->is_late};

    get->is_done = true;
    origin_count(node, &get->origin, -1);
    if (counts && (confirmed->state == CONFIRMED_SAME || confirmed->state == CONFIRMED_SEEN)) {
        if (origin_is_slow(node, &get->origin))
            node->detached = (struct detached){get->origin, key->bucket, key->key,
                                               confirming->owner, confirming->asked_us};
        reply_same(node, get, key, slice_of(confirming->op.bytes.data + get->at, get->size),
                   confirmed);
        return;
    }
    if (counts && confirmed->state == CONFIRMED_DIFFERS)
        known.object = confirmed->bytes;
    get_anew(node, get, key, &known);
}

// All that are left; where the owner is late as many as hedges are paid for. False: some are left.
static bool gets_finish(struct node *node, struct confirming *confirming, struct slice answers)
{
    struct asked *get = (struct asked *)(void *)confirming->gets.data;
    struct reader question = reader_of(buffer_slice(&confirming->question));
    struct reader answer = reader_of(answers);
    struct confirm confirm;

    for (; confirm_next(&question, &confirm); get++) {
        struct confirmed confirmed = confirmed_next(&answer);
        struct key key = {confirm.bucket, confirm.key, get->low, get->high,
                          (uint32_t)(get->low & (node->topology->shards - 1))};

        if (get->is_done)
            continue;
        if (confirming->is_late && !get_pay_hedge(node, confirming->owner))
            return false;
        get_finish(node, confirming, get, &key, &confirmed);
    }
    check(get == (struct asked *)(void *)confirming->gets.data + confirming->count);
    return true;
}

static void confirm_answered(struct node *node, struct op *op, uint64_t from,
                             const struct message *message)
{
    struct confirming *confirming = (struct confirming *)op;

    if (from != confirming->owner)
        return;
    peer_read_answered(node, from, confirming->asked_us);
    confirming->is_late = false;
    (void)gets_finish(node, confirming, message->payload);
    op_end(node, op);
}

static void confirm_timed_out(struct node *node, struct op *op)
{
    ((struct confirming *)op)->is_late = false;
    (void)gets_finish(node, (struct confirming *)op, (struct slice){0});
    op_end(node, op);
}

static void confirm_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    if (peer == ((struct confirming *)op)->owner)
        confirm_timed_out(node, op);
}

// Others are asked as well.
static void confirm_look(struct node *node, struct op *op)
{
    ((struct confirming *)op)->is_late = true;
    if (gets_finish(node, (struct confirming *)op, (struct slice){0}))
        op_end(node, op);
    else
        op_look_at(node, op, node->now_us + node->get_hedge.delay_us);
}

static const struct op_form confirm_form = {
    .kind = OP_CONFIRM,
    .size = sizeof(struct confirming),
    .buffers = {offsetof(struct confirming, question), offsetof(struct confirming, gets)},
    .answers = {MESSAGE_CONFIRMED},
    .answered = confirm_answered,
    .peer_gone = confirm_peer_gone,
    .look = confirm_look,
    .timed_out = confirm_timed_out,
};

bool node_has_gathered(const struct node *node)
{
    return node->kv->gathered.size;
}
