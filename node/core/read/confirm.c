// SPDX-License-Identifier: Apache-2.0
// Most reads want two of three replicas, and nearly always both have the same. So our own copy is
// read, and another owner is asked whether it shows the same versions: no value is sent or merged.
// All gets of a turn go in one question to each owner, which is one operation.
//
//     get ──▶ our copy ──▶ ... ──▶ end of the turn: CONFIRM {names, sums} ──▶ the other owner
//     the same: our copy answers                    ◀── CONFIRMED {the same, or what it has}
//     anything else: get.c, which begins with what the other owner said
//
// The same message compares shard clocks for the writes that read first (behind.c), and for
// leaders (conditional/clock_check.h). It also carries the read of a Redis EXPIRE (confirm_read).
#include "node/core/read/confirm.h"

#include "node/core/conditional/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/read/ask.h"
#include "node/core/read/at_hand.h"
#include "node/core/read/get_hedge.h"
#include "node/core/read/get_reply.h"
#include "node/core/read/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/share.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/takeover.h"
#include "node/core/types/api.h"
#include "node/data/confirm.h"

enum {
    ANSWER_BYTES = 64 << 10, // of objects in one answer: larger ones are asked for one by one
    TIME_PART = 2,           // of its time a get waits for the answer, be it never so late
    RESERVE_MAX = 128 << 10, // bytes that a buffer gets in advance
    // Memory is charged by these sizes and not by sizeof, so that every build decides the same.
    GET_COST = 176,
    VERSION_COST = 56
};

// A get that waits for the other owner. Its key is in the question. op.bytes holds this struct and
// then the local answer: the versions, their values and the token.
struct asked {
    struct origin origin;
    struct bucket_properties properties;
    uint64_t low, high;  // the hash of its key
    uint64_t generation; // of its shard
    int r, pr;           // levels, as the request has them
    uint32_t timeout_ms;
    bool strict;
    bool is_done;
    bool is_clock_only; // it has no properties, and origin.id is that of a clock_check or 0
    bool is_read;       // it has two questions, and origin.id is op_asking of a merged read
    uint32_t version_count, token_size;
    size_t size; // of the answer, padded for the next struct
};

struct confirming {
    struct op op;
    uint64_t owner; // that is asked
    uint64_t asked_us;
    uint32_t count; // of gets
    bool is_late;
    bool has_reads;                   // they hedge by themselves, and still use a late answer
    confirm_failed *failed;           // for all gets
    clock_confirmed *clock_confirmed; // for all comparisons of clocks
    struct buffer question;           // data/confirm.h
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
           (lifetime->count ? versions_sum(lifetime->versions, lifetime->count) : 0);
}

// ---- taking a get -------------------------------------------------------------------------------

static bool can_be_asked(const struct node *node, uint32_t shard, uint64_t owner)
{
    const struct peer *peer = peer_find(node, owner);

    return peer && peer->linked && !state_is_gone(peer->view.state) &&
           !member_is_dead(node, owner) && owner_serves(node, shard, owner);
}

static size_t reserve_of(size_t last_size)
{
    return last_size < RESERVE_MAX ? last_size + GET_COST : RESERVE_MAX;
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
    buffer_reserve(&confirming->question, reserve_of(node->reads->question_size));
    buffer_reserve(&op->bytes, reserve_of(node->reads->held_size));
    peer->gathers = op->id;
    buffer_add(&node->reads->gathered, &op->id, sizeof op->id);
    node->reads->question_size = node->reads->held_size = 0;
    return confirming;
}

// The operation for another owner of the shard, or NULL if none can be asked. The same candidates
// give the same choice throughout a turn, so the last one is remembered.
static inline struct confirming *confirming_for(struct node *node, const struct confirm_run *run,
                                                uint32_t shard)
{
    uint32_t ranks = run->ranks;
    struct read_state *state = node->reads;
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);
    bool has_chosen = false;
    uint64_t among = 0;
    uint32_t able = 0;

    for (uint32_t rank = 0; rank < count; rank++) {
        among += ranks >> rank & 1 ? owners[rank] : 0;
        has_chosen |= ranks >> rank & 1 && owners[rank] == state->chosen;
    }
    has_chosen &= state->gathered.size && among == state->chosen_among;
    if (has_chosen && run->last && run->last->count < CONFIRMS_MAX &&
        owner_serves(node, shard, state->chosen))
        return run->last;
    if (has_chosen && can_be_asked(node, shard, state->chosen))
        return gathering(node, peer_find(node, state->chosen));
    for (uint32_t rank = 0; rank < count; rank++) {
        if (owners[rank] != node->settings.self.id && ranks >> rank & 1 &&
            can_be_asked(node, shard, owners[rank]))
            able |= 1u << rank;
    }
    if (!able)
        return NULL;
    state->chosen = owners[ask_choose(node, owners, able)];
    state->chosen_among = among;
    return gathering(node, peer_find(node, state->chosen));
}

_Static_assert(sizeof(struct asked) <= GET_COST, "a waiting get is charged in full");
_Static_assert(sizeof(struct version) <= VERSION_COST, "and so are its versions");

// Appends a get with a copy of the local answer. The caller sets the fields that describe the get.
static inline struct asked *answer_hold(struct buffer *held, const struct object *object,
                                        struct slice token)
{
    size_t heads = (size_t)object->count * VERSION_COST;
    size_t size =
        arena_rounded(heads + versions_size(object->versions, object->count) + token.size);
    uint8_t *at = buffer_reserve(held, GET_COST + size);
    struct asked *get = (void *)at;
    struct version *versions = (void *)(at + GET_COST);

    at += GET_COST + heads;
    for (uint32_t i = 0; i < object->count; i++) {
        versions[i] = object->versions[i];
        if (versions[i].value.size)
            memcpy(at, versions[i].value.data, versions[i].value.size);
        at += versions[i].value.size;
    }
    if (token.size)
        memcpy(at, token.data, token.size);
    get->is_done = get->is_clock_only = get->is_read = false;
    get->version_count = object->count;
    get->token_size = (uint32_t)token.size;
    get->size = size;
    held->size += GET_COST + size;
    return get;
}

// Copies a held answer to the arena, because the reply outlives the operation. Returns the token.
static struct slice answer_release(struct node *node, const struct asked *get, struct object *out)
{
    uint8_t *at = arena_alloc(&node->arena, get->size);

    memcpy(at, (const uint8_t *)get + GET_COST, get->size);
    *out = (struct object){(void *)at, get->version_count, clock_in(&node->arena)};
    at += (size_t)get->version_count * VERSION_COST;
    for (uint32_t i = 0; i < out->count; i++) {
        out->versions[i].value.data = at;
        at += out->versions[i].value.size;
    }
    return slice_of(at, get->token_size);
}

// Completes a held entry and adds its question.
static inline void question_add(struct node *node, struct confirming *confirming, struct asked *get,
                                const struct key *key, const struct confirm *confirm)
{
    uint64_t due_us = node->now_us + (uint64_t)get->timeout_ms * 1000 / TIME_PART;
    size_t before = confirming->question.size;

    check(confirming->owner == node->reads->chosen && !confirming->asked_us);
    get->low = key->low;
    get->high = key->high;
    get->generation = confirm->generation;
    confirm_encode(confirm, &confirming->question);
    confirming->count += 1;
    op_account(node, &confirming->op, GET_COST + get->size + confirming->question.size - before);
    if (confirming->op.deadline.item.key > due_us)
        op_expire_at(node, &confirming->op, due_us);
    if (!get->is_read)
        hedge_earn(&node->get_hedge);
}

static void get_add(struct node *node, const struct confirm_run *run, const struct origin *origin,
                    const struct key *key, const struct at_hand *found)
{
    // kind_tell needs a context that goes beyond the shard clock, and the token preserves it.
    bool omits_token = run->omits_token && found->context == store_clock(node->store, key->shard);
    struct slice token = omits_token ? (struct slice){0} : at_hand_token(node, key, found->context);
    struct asked *get = answer_hold(&run->last->op.bytes, &found->object, token);
    const struct confirm confirm = {.generation = owners_generation(node, key->shard),
                                    .versions = record_sum(&found->object, &found->lifetime),
                                    .context = at_hand_sum(node, key->shard, found->context),
                                    .bucket = key->bucket,
                                    .key = key->key};

    get->origin = *origin;
    get->properties = *run->properties;
    get->r = run->request->r;
    get->pr = run->request->pr;
    get->strict = run->request->strict;
    // The timeout counts from the arrival, and the request may have waited since then.
    get->timeout_ms =
        run->request->timeout_ms + (uint32_t)((node->now_us - origin->since_us) / 1000);
    question_add(node, run->last, get, key, &confirm);
}

bool confirm_start(struct node *node, struct confirm_run *run, const struct origin *origin,
                   const struct key *key, confirm_failed *failed)
{
    struct at_hand found;

    if (!at_hand_read(node, key, &found))
        return false;
    run->last = confirming_for(node, run, key->shard);
    if (!run->last) {
        node->counts.replica_reads -= 1; // the general path reads the replica again
        return false;
    }
    run->last->failed = failed;
    get_add(node, run, origin, key, &found);
    origin_count(node, origin, 1);
    return true;
}

// A clock shows no value, so it counts even before the shard's writes are durable.
static bool clock_counts(const struct node *node, uint32_t shard)
{
    return !takeover_refusal(node, shard) && wait_durable(node, node->shards_position) &&
           !replica_is_ahead(node, shard);
}

// Returns NULL if none of the owners in `ranks` can be asked.
static struct asked *comparison_add(struct node *node, struct confirm_run *run,
                                    const struct key *key, uint32_t timeout_ms)
{
    enum { TIME_SHARE = 2 }; // with TIME_PART a quarter, because a read and the write may follow
    struct asked *get;

    run->last = clock_counts(node, key->shard) ? confirming_for(node, run, key->shard) : NULL;
    if (!run->last)
        return NULL;
    get = answer_hold(&run->last->op.bytes, &(struct object){0}, (struct slice){0});
    get->is_clock_only = true;
    get->origin.id = 0;
    get->r = run->ranks == RANKS_ALL ? LEVEL_QUORUM : LEVEL_LOCAL;
    get->timeout_ms = timeout_ms / TIME_SHARE + 1;
    question_add(node, run->last, get, key,
                 &(struct confirm){.generation = owners_generation(node, key->shard),
                                   .versions = CONFIRM_CLOCK_ONLY,
                                   .context = clock_sum(store_clock(node->store, key->shard)),
                                   .bucket = key->bucket,
                                   .key = key->key});
    return get;
}

bool confirm_clock(struct node *node, const struct request *request, const struct key *key,
                   uint32_t ranks, clock_confirmed *confirmed)
{
    int majority = __builtin_popcount(ranks & ((1U << replicas_count(node)) - 1)) / 2 + 1;
    struct confirm_run run = {.ranks = ranks};

    if (majority != 2 || leftover_may_write(node, key, 0) ||
        !comparison_add(node, &run, key, request->timeout_ms))
        return false;
    check(!run.last->clock_confirmed || run.last->clock_confirmed == confirmed);
    run.last->clock_confirmed = confirmed;
    return true;
}

// Equal clocks do not prove equal records: a read repair, the sweep or corruption can change a
// record without a dot. The first question therefore compares the versions. The second compares the
// clocks, because an owner refuses only that one if it has an open proposal.
bool confirm_read(struct node *node, struct poll *poll, uint32_t rank)
{
    const struct key *key = &poll->key;
    struct confirm confirm = {poll->generation, .bucket = key->bucket, .key = key->key};
    int own = poll_rank(poll, node->settings.self.id);
    struct confirming *confirming;
    struct object local;
    struct asked *get;

    // A refusal costs another round trip, and is likely while the key's last write is not durable.
    if (own < 0 || poll->answers[own].state != ANSWER_OK ||
        member_is_remote(node, poll->answers[rank].node) || record_is_member(key->bucket, key->key))
        return false;
    confirming = confirming_for(node, &(struct confirm_run){.ranks = 1U << rank}, key->shard);
    if (!confirming)
        return false;
    get = answer_hold(&confirming->op.bytes, &(struct object){0}, (struct slice){0});
    get->is_read = confirming->has_reads = true;
    get->origin.id = op_asking(&poll->op);
    get->timeout_ms = 1 + (uint32_t)(op_left_us(node, &poll->op) / 1000) * TIME_PART;
    answer_decode(node, &poll->answers[own], &local);
    confirm.versions = versions_sum(local.versions, local.count);
    confirm.context = clock_sum(&local.rest);
    confirm_encode(&confirm, &confirming->question);
    confirm.versions = CONFIRM_CLOCK_ONLY;
    question_add(node, confirming, get, key, &confirm);
    return true;
}

// These clocks are read last, so that they include every write that precedes the question.
static void leaders_add(struct node *node)
{
    for (struct clock_check wanted; clock_check_take(node, &wanted);) {
        struct asked *get = comparison_add(node, &(struct confirm_run){.ranks = wanted.ranks},
                                           wanted.key, TIMEOUT_MS_DEFAULT);

        if (get)
            get->origin.id = wanted.id;
        else
            clock_check_end(node, wanted.id, 0);
    }
}

void confirms_ask(struct node *node)
{
    leaders_add(node);
    for (size_t at = 0; at < node->reads->gathered.size; at += sizeof(uint64_t)) {
        struct message message = {.kind = MESSAGE_CONFIRM};
        struct confirming *confirming;
        struct peer *peer;
        uint64_t id;

        memcpy(&id, node->reads->gathered.data + at, sizeof id);
        confirming = (struct confirming *)op_find(node, id);
        if (!confirming) // the other owner went away in this very turn
            continue;
        confirming->asked_us = node->now_us;
        node->reads->question_size = confirming->question.size;
        node->reads->held_size = confirming->op.bytes.size;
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
    node->reads->gathered.size = 0;
}

// ---- the other owner ----------------------------------------------------------------------------

static struct confirmed compare(struct node *node, const struct confirm *confirm,
                                const struct key *key, struct buffer *objects)
{
    struct confirmed confirmed = {.state = CONFIRMED_NOT};
    size_t before = objects->size;
    struct store_view view;
    struct object lifetime;
    const struct clock *context;
    bool same;

    if (node->tracks_flows)
        share_note_remote(node, key->bucket);
    if (owners_generation(node, key->shard) != confirm->generation ||
        !at_hand_view(node, key, &view, &lifetime))
        return confirmed;
    context = at_hand_context(node, key->shard, &view.object);
    same = record_sum(&view.object, &lifetime) == confirm->versions;
    if (same && at_hand_sum(node, key->shard, context) == confirm->context) {
        confirmed.state = CONFIRMED_SAME;
        return confirmed;
    }
    if (before >= ANSWER_BYTES || (!same && lifetime.count))
        return confirmed;
    confirmed.state = same ? CONFIRMED_SEEN : CONFIRMED_DIFFERS;
    if (same)
        clock_encode(context, objects);
    else
        object_encode(&(struct object){view.object.versions, view.object.count, *context}, objects);
    confirmed.bytes = slice_of(objects->data + before, objects->size - before);
    return confirmed;
}

// Only the full read that follows CONFIRMED_NOT can report an open proposal (recovery.c).
static struct confirmed clocks_compare(struct node *node, uint64_t from,
                                       const struct confirm *confirm, const struct key *key,
                                       struct buffer *objects)
{
    uint32_t shard = key->shard;
    const struct clock *clock = store_clock(node->store, shard);
    size_t before = objects->size;

    if (owners_generation(node, shard) != confirm->generation || !clock_counts(node, shard) ||
        before >= ANSWER_BYTES || leftover_may_write(node, key, from))
        return (struct confirmed){.state = CONFIRMED_NOT};
    // Any other answer makes a leader ask for a diff, which reports a full disk and waits for the
    // log. A leader does not repeat a delete that a majority has, so no crash may undo that delete.
    if (clock_sum(clock) == confirm->context && store_refusal(node->store) != ERR_DISK_FULL &&
        wait_durable(node, store_deletes_end(node->store, shard)))
        return (struct confirmed){.state = CONFIRMED_SAME};
    clock_encode(clock, objects);
    return (struct confirmed){CONFIRMED_SEEN,
                              slice_of(objects->data + before, objects->size - before)};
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
        if (named.confirms[0].versions != CONFIRM_CLOCK_ONLY)
            store_expect(node->store, named.keys, named.count);
        for (uint32_t i = 0; i < named.count; i++) {
            struct confirmed confirmed = {.state = CONFIRMED_NOT};

            if (named.confirms[i].versions == CONFIRM_CLOCK_ONLY)
                confirmed =
                    clocks_compare(node, from, &named.confirms[i], &named.keys[i], &objects);
            else if (is_cached(node, &named.keys[i]))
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

// The token of what both owners have seen, which is also *out_seen. An omitted token stays empty.
static struct slice token_joined(struct node *node, const struct key *key, struct slice ours,
                                 struct slice theirs, struct clock *out_seen)
{
    struct clock seen = clock_in(&node->arena);
    struct clock more = clock_in(&node->arena);
    struct reader reader = reader_of(theirs);

    check(!ours.size || token_decode(ours, key->bucket, key->key, &seen) == 0);
    if (clock_decode(&reader, &more))
        return ours; // the sum of the message was right: no such thing
    clock_join(&seen, &more);
    *out_seen = seen;
    return ours.size ? context_token(node, key->bucket, key->key, &seen) : ours;
}

// Returns false if the get must take the merged path after all.
static bool reply_same(struct node *node, const struct asked *get, const struct key *key,
                       const struct confirmed *confirmed)
{
    uint64_t age_us = node->now_us - get->origin.since_us;
    struct reply *reply = reply_new(node, METHOD_GET);
    struct object object;

    reply->kv.unanimous = true;
    reply->kv.replies = reply->kv.r = 2;
    reply->kv.token = answer_release(node, get, &object);
    if (confirmed->state == CONFIRMED_SEEN)
        reply->kv.token = token_joined(node, key, reply->kv.token, confirmed->bytes, &object.rest);
    reply_versions(node, reply, key, &object, get->properties.conflict);
    if (confirmed->state == CONFIRMED_SEEN && !reply->kv.found &&
        get_doubts_type(node, &get->origin, key, &object.rest, get->properties.strict))
        return false;
    at_hand_measure(node, age_us);
    reply_of_key(node, reply, key);
    reply_send(node, &get->origin, reply);
    return true;
}

// The replicas are asked for what they have.
static void get_anew(struct node *node, const struct asked *get, const struct key *key,
                     const struct get_known *known, confirm_failed *failed)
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
    failed(node, &get->origin, &request, key, known);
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
        if (reply_same(node, get, key, confirmed))
            return;
    }
    if (counts && confirmed->state == CONFIRMED_DIFFERS)
        known.object = confirmed->bytes;
    get_anew(node, get, key, &known, confirming->failed);
}

static void clock_finish(struct node *node, const struct confirming *confirming, struct asked *get,
                         const struct key *key, const struct confirmed *confirmed)
{
    struct clock more = clock_in(&node->arena);
    struct reader reader = reader_of(confirmed->bytes);
    bool counts = owners_generation(node, key->shard) == get->generation &&
                  (confirmed->state == CONFIRMED_SAME ||
                   (confirmed->state == CONFIRMED_SEEN && !clock_decode(&reader, &more)));

    get->is_done = true;
    if (get->origin.id)
        clock_check_end(node, get->origin.id,
                        counts && confirmed->state == CONFIRMED_SAME ? confirming->owner : 0);
    else
        confirming->clock_confirmed(node, key, get->r == LEVEL_LOCAL, counts ? &more : NULL);
}

// Returns the answer that the owner would give to a MESSAGE_READ, or nothing if that is unknown.
static struct slice record_restore(struct node *node, const struct poll *poll,
                                   const struct confirmed *confirmed)
{
    const struct answer *own = &poll->answers[poll_rank(poll, node->settings.self.id)];
    struct reader reader = reader_of(confirmed->bytes);
    struct object record;

    if (confirmed->state == CONFIRMED_SAME)
        return buffer_slice(&own->object);
    if (confirmed->state == CONFIRMED_DIFFERS && confirmed->bytes.size <= ANSWER_BYTES &&
        !object_decode(&reader, &node->arena, &record))
        return confirmed->bytes;
    answer_decode(node, own, &record);
    record.rest = clock_in(&node->arena);
    if (confirmed->state != CONFIRMED_SEEN || clock_decode(&reader, &record.rest))
        return (struct slice){0};
    node->scratch.size = 0;
    object_encode(&record, &node->scratch);
    return arena_copy(&node->arena, buffer_slice(&node->scratch));
}

static void read_finish(struct node *node, uint64_t owner, const struct asked *get,
                        const struct confirmed *record, struct confirmed clock)
{
    struct poll *poll = (struct poll *)op_asked(node, get->origin.id);
    int rank = poll ? poll_rank(poll, owner) : -1;
    struct message answer = {.kind = MESSAGE_OBJECT};

    if (rank < 0 || poll->answers[rank].state != ANSWER_WAITING)
        return;
    if (clock.state != CONFIRMED_NOT)
        answer.payload = record_restore(node, poll, record);
    if (answer.payload.size)
        poll->op.form->answered(node, &poll->op, owner, &answer);
    else if (node_reachable(node, owner)) // otherwise the read's peer_gone fails this answer
        ask(node, (struct get *)poll, (uint32_t)rank);
}

// All that are left; where the owner is late as many as hedges are paid for. False: some are left.
static bool gets_finish(struct node *node, struct confirming *confirming, struct slice answers)
{
    uint8_t *at = confirming->op.bytes.data;
    struct reader question = reader_of(buffer_slice(&confirming->question));
    struct reader answer = reader_of(answers);
    struct confirm confirm;

    while (confirm_next(&question, &confirm)) {
        struct asked *get = (void *)at;
        struct confirmed confirmed = confirmed_next(&answer);
        struct key key = {confirm.bucket, confirm.key, get->low, get->high,
                          (uint32_t)(get->low & (node->topology->shards - 1))};

        at += GET_COST + get->size;
        if (get->is_read) {
            check(confirm_next(&question, &confirm));
            if (!confirming->is_late)
                read_finish(node, confirming->owner, get, &confirmed, confirmed_next(&answer));
            continue;
        }
        if (get->is_done)
            continue;
        if (confirming->is_late && !get_pay_hedge(node, &confirming->op, confirming->owner))
            return false;
        if (get->is_clock_only)
            clock_finish(node, confirming, get, &key, &confirmed);
        else
            get_finish(node, confirming, get, &key, &confirmed);
    }
    check(at == confirming->op.bytes.data + confirming->op.bytes.size);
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

// Others are asked as well. The owner's answer is then dropped, so its delay is noted here.
static void confirm_look(struct node *node, struct op *op)
{
    struct confirming *confirming = (struct confirming *)op;

    if (op_age_us(node, op) >= SLOW_DELAY_US && !peer_is_slow(node, confirming->owner))
        node->late_peer = confirming->owner;
    confirming->is_late = true;
    if (!gets_finish(node, confirming, (struct slice){0}))
        op_look_at(node, op, node->now_us + node->get_hedge.delay_us);
    else if (!confirming->has_reads)
        op_end(node, op);
}

static const struct op_form confirm_form = {
    .kind = OP_CONFIRM,
    .size = sizeof(struct confirming),
    .buffers = {offsetof(struct confirming, question)},
    .answers = {MESSAGE_CONFIRMED},
    .answered = confirm_answered,
    .peer_gone = confirm_peer_gone,
    .look = confirm_look,
    .timed_out = confirm_timed_out,
};

bool node_has_gathered(const struct node *node)
{
    return node->reads->gathered.size || clock_check_is_due(node);
}
