// SPDX-License-Identifier: Apache-2.0
// The coordinator of a write. An owner mints the dot, applies the delta to its own replica and
// sends the same delta to the other owners at once: only behind.c reads before a write. It replies
// when w replicas, itself counted, have the write on stable storage.
//
// A sloppy write wants N copies whoever is away: an owner that cannot be reached, fails or stays
// silent for longer than a hedge delay gets a stand-in (guest.c), and so does a stand-in. Whoever
// was sent the write counts when it acknowledges, also an owner that somebody stands in for by now:
// w counts distinct nodes, pw distinct owners.
//
// A cluster that is written to faster than its disks follow slows its writers down. An owner that
// refuses for want of room is offered the write again for as long as the write has time, and gets a
// stand-in after half of that; where the coordinator itself has no room the request waits
// (request.c). An owner whose record of the key is damaged is offered the write again as well, and
// gets its stand-in at once.
//
// UNAVAILABLE and the other refusals mean: certainly nothing was written anywhere. Once the delta
// is on its way every failure is TIMEOUT: the write may still take effect.
#include "node/core/kv/api.h"

#include "node/core/conditional/api.h"
#include "node/core/kv/abandoned.h"
#include "node/core/kv/bucket.h"
#include "node/core/kv/lease.h"
#include "node/core/kv/lock.h"
#include "node/core/kv/put_send.h"
#include "node/core/kv/relay.h"
#include "node/core/kv/retract.h"
#include "node/core/observe/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/pool.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"
#include "node/data/expiry/renewal.h"

#include <inttypes.h>

static const struct op_form put_form; // at the end of this file
static void put_stored(struct node *node, struct op *op);

struct write {
    const struct request *request;
    const struct write_params *params;
    bool deletes;
    struct slice read_context; // see behind_read_first
    const struct object *renewed;
    const struct object *prolonged;
    struct object lifetime; // of a member: the expiry register
    struct object undated;  // and the member as it is stored
    struct slice trace;
    const struct key *key;
    const struct bucket_properties *properties;
    uint32_t wanted[2];     // w, pw
    struct version version; // a delete has none
    struct delta delta;
    struct found found; // typed buckets
    put_completed *completed;
};

static bool write_is_typed(const struct write *write)
{
    return bucket_is_typed(write->key->bucket);
}

// A blind delete covers what the coordinating replica has seen: one that covers nothing would
// delete nothing.
static bool write_overwrites(const struct write *write)
{
    enum blind blind = write->params->blind;

    if (write->params->has_token || blind == BLIND_SIBLINGS)
        return false;
    return blind == BLIND_OVERWRITE || write->request->method == METHOD_DELETE ||
           write_is_typed(write) || write->properties->conflict == CONFLICT_LWW;
}

// A token that somebody can have been given names no dot of ours that was never issued, none that
// is further ahead of what we know than anybody could be, no fold of an era that goes on, and is no
// flood. Without seals (event.h) nobody can tell a token that was made up from one of another node,
// so see dot_skip.
static bool token_plausible(const struct node *node, const struct write *write)
{
    const struct clock *context = &write->delta.context;
    const struct clock *known = store_clock(node->store, write->key->shard);
    struct dot next = store_mint(node->store, write->key->shard);

    if (context->count > TOKEN_RUNS_MAX || clock_last(context, next.actor) >= next.counter ||
        era_of(clock_folded(context)) > node->topology->era)
        return false;
    for (uint32_t i = 0; i < context->count; i++) {
        const struct run *run = &context->runs[i];

        if (run->last > TOKEN_AHEAD_MAX && !era_is_first(run->actor) &&
            run->last - TOKEN_AHEAD_MAX > clock_size(known))
            return false;
    }
    return true;
}

// A context that names dots of ours before they are issued would cover our writes before they are
// made: those dots are passed over. (While it has not reached us it still can.)
static void dot_skip(struct node *node, const struct write *write, const struct clock *context)
{
    struct dot next = store_mint(node->store, write->key->shard);
    uint64_t last = clock_last(context, next.actor);

    if (last < next.counter)
        return;
    store_skip(node->store, write->key->shard, last);
    node_log(node, LOG_ALARM,
             "%s refers to writes that this node never made: a client sent a forged causal context",
             key_title(node, write->key));
}

// The context of the write, without its own dot. 0, or ERR_TOKEN.
static int context_make(struct node *node, struct write *write, const struct object *stored)
{
    struct clock *context = &write->delta.context;
    int err;

    *context = clock_in(&node->arena);
    if (write->params->has_token) {
        err = token_decode(write->params->token, write->key->bucket, write->key->key, context);
        if (err || !token_plausible(node, write))
            return err ? err : ERR_TOKEN;
    } else if (write->read_context.size && write_overwrites(write)) {
        err = token_decode(write->read_context, write->key->bucket, write->key->key, context);
        if (err)
            return err;
    }
    // A sum cannot be split, so a delete that has seen a part of one removes all that is here.
    if (write_overwrites(write) ||
        (write->deletes && write_is_typed(write) && counter_seen_partly(stored, context))) {
        clock_join(context, store_clock(node->store, write->key->shard));
        clock_join(context, &stored->rest);
    }
    return 0;
}

struct siblings {
    uint32_t count; // versions held that would stay beside the new one
    uint64_t bytes; // of their values
};

static struct siblings siblings_left(const struct node *node, const struct write *write,
                                     const struct object *stored)
{
    struct siblings left = {0};

    for (uint32_t i = 0; i < stored->count; i++) {
        const struct version *version = &stored->versions[i];
        bool expired = version->expires_ms && version->expires_ms <= node->expiry_ms;

        if (expired || clock_contains(&write->delta.context, version->dot))
            continue;
        left.count += 1;
        left.bytes += version->value.size;
    }
    return left;
}

// Each coordinator checks the limits alone, so a backup can hold a key that exceeds them. A restore
// copies such siblings with their exact expiry, and gets the room of several coordinators.
static struct siblings siblings_limit(const struct node *node, const struct write *write)
{
    enum { COORDINATORS = 8, BACKUP_SIBLINGS = 128 };
    struct siblings limit = {node->settings.siblings_max,
                             SIBLINGS_VALUES * (uint64_t)node->settings.value_size_max};

    if (write->request->set & PUT_SET_EXPIRES && write->params->blind == BLIND_SIBLINGS) {
        limit.count = limit.count > BACKUP_SIBLINGS ? limit.count : BACKUP_SIBLINGS;
        limit.bytes *= COORDINATORS;
    }
    if (limit.bytes > node->settings.key_bytes_max)
        limit.bytes = node->settings.key_bytes_max;
    return limit;
}

// NULL, or why the write may not be added to the siblings that there are. Repair sends a key's
// siblings together, so their sum has a limit too. A delete adds none and is never refused for it.
static const char *siblings_refusal(struct node *node, const struct write *write,
                                    const struct object *stored)
{
    struct siblings limit = siblings_limit(node, write);
    struct siblings left = siblings_left(node, write, stored);

    if (left.count == 0 || write->deletes)
        return NULL;
    if (left.count == SIBLINGS_WARN)
        node_log(
            node, LOG_WARNING,
            "%s now has more than %d siblings: a client is writing it without a causal context",
            key_title(node, write->key), SIBLINGS_WARN);
    if (left.count >= limit.count)
        return arena_text(&node->arena,
                          "the key has %" PRIu32 " siblings, the limit is %" PRIu32
                          ": get the key and write with the causal context that it returns",
                          left.count, limit.count);
    if (left.bytes + write->params->value.size > limit.bytes)
        return arena_text(&node->arena,
                          "this value and the %" PRIu32 " siblings of the key would have %" PRIu64
                          " bytes together, the limit is %" PRIu64
                          ": get the key and write with the causal context that it returns",
                          left.count, left.bytes + write->params->value.size, limit.bytes);
    if (!write_is_typed(write))
        observe_siblings(node, left.count + 1);
    return NULL;
}

// The versions that an increment of a field keeps must be written with their stored deadlines.
static void field_delta_finish(struct write *write)
{
    const struct object *undated = &write->undated;

    for (uint32_t i = 0; i < write->delta.count; i++) {
        struct version *version = &write->delta.versions[i];

        for (uint32_t k = 0; k < undated->count; k++) {
            if (dot_compare(version->dot, undated->versions[k].dot) == 0)
                *version = undated->versions[k];
        }
    }
}

// An expired renewal of a field must not be kept: it would join a later one and revive its sums.
static bool field_has_renewal(const struct write *write)
{
    for (uint32_t i = 0; i < write->undated.count; i++) {
        if (version_is_renewal(&write->undated.versions[i]) &&
            !version_is_reset(&write->undated.versions[i]))
            return true;
    }
    return false;
}

// A forwarded put reserves two adjacent timestamps and leaves the lower one to its copies. They
// therefore keep its place in the order of writes, but abandoned.c cannot mistake them for it.
static uint64_t stamp_make(struct node *node, const struct write *write, bool is_forwarded)
{
    uint64_t stamp = write->params->stamp;

    if (stamp)
        return stamp & ~(uint64_t)STAMP_ORIGINAL;
    stamp = stamp_next(&node->stamp, node->stamp_us);
    node->stamp = stamp + (stamp & STAMP_ORIGINAL);
    if (is_forwarded && write->request->method == METHOD_PUT)
        node->stamp |= STAMP_ORIGINAL;
    return node->stamp;
}

// All of the new version but its dot.
static void version_make(struct node *node, struct write *write, const struct origin *origin)
{
    uint64_t ttl_ms = write->params->ttl_ms;
    bool is_forwarded = origin->peer != 0;

    if (!ttl_ms && write->request->method == METHOD_PUT)
        ttl_ms = write->properties->ttl_ms;
    write->version = (struct version){.stamp = stamp_make(node, write, is_forwarded),
                                      .expires_ms = ttl_ms ? node->begin_ms + ttl_ms : 0,
                                      .value = write->params->value};
    if (is_forwarded && write->request->method == METHOD_EXPIRE && !write_is_typed(write) &&
        cluster_finalized(node, RELEASE_0_5))
        write->version.copied_by = op_id_of(origin->id);
    if (!write->params->ttl_ms && write->request->method != METHOD_EXPIRE &&
        write->found.expires_ms)
        write->version.expires_ms = write->found.expires_ms;
    if (write->request->set & PUT_SET_EXPIRES)
        write->version.expires_ms = write->params->expires_ms;
    if (write->found.keeps_expiry)
        write->version.expires_ms = write->found.expires_ms;
}

static void removal_finish(struct node *node, struct write *write, const struct object *stored)
{
    struct typed_adder adder = lives_adder(node, write->key->shard);
    struct counter_removal removal = {.stored = stored,
                                      .adder = &adder,
                                      .dot = write->version.dot,
                                      .stamp = write->version.stamp};

    removal.dot.counter += !write->deletes; // the text has the first dot
    (void)resets_add(node, write->key, removal, &write->delta);
}

static void delta_make(struct node *node, struct write *write, const struct object *stored)
{
    struct dot dot = store_mint(node->store, write->key->shard);

    write->version.dot = dot;
    // The context says what the write replaces, and its dot is beside that: so no sibling is taken
    // for an older version (dotted version vectors: Preguica et al., PODC 2012).
    clock_add(&write->delta.context, dot);
    write->delta.dots = clock_in(&node->arena);
    clock_add(&write->delta.dots, dot);
    if (write->request->method == METHOD_ADD) {
        addition_join(node, &write->found, &write->version, &write->delta);
    } else if (write->renewed) {
        write->delta.versions = write->renewed->versions;
        write->delta.count = write->renewed->count;
    } else if (!write->deletes) {
        write->delta.versions = &write->version;
        write->delta.count = 1;
    }
    if (write_is_typed(write) && write->request->method != METHOD_ADD && !write->renewed)
        removal_finish(node, write, stored);
    if (write->renewed || write->found.renews) {
        struct version renewal = write->version;

        renewal.dot.counter += write->found.renews; // the sum has the first dot
        delta_renew(&node->arena, &write->delta, renewal, node->expiry_ms);
    }
    if ((write->renewed || write->found.has_expired) && !field_has_renewal(write))
        lapsed_keep(node, write->key, stored, &write->delta);
    field_delta_finish(write);
}

// We are no owner: we stand in for one of those that are away.
static void stand_in_self(struct node *node, struct poll *poll)
{
    uint32_t guest = guest_join(poll, node->settings.self.id);

    for (uint32_t rank = 0; rank < guest; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_FAILED || member_is_remote(node, answer->node))
            continue;
        answer->replaced = true;
        break;
    }
    trace(poll, "no owner is available: %s acts as fallback node", node->settings.self.name);
}

// Marks the owners that cannot be reached; the verdict then says whether a quorum is possible.
static struct put *put_begin(struct node *node, const struct origin *origin,
                             const struct write *write)
{
    const struct request *request = write->request;
    struct op *op = &poll_new(node, &put_form, origin, request->method, request->timeout_ms)->op;
    struct put *put = (struct put *)op;
    struct poll *poll = &put->poll;

    put->deletes = write->deletes;
    put->completed = write->completed;
    poll->explain = request->explain;
    poll->levels[0] = request->w;
    poll->levels[1] = request->pw;
    poll->properties = *write->properties;
    poll->sloppy = guests_allowed(node, request->strict || write->properties->strict);
    poll->key = op_copy_key(node, op, write->key);
    poll_begin(node, poll, write->wanted[0], write->wanted[1]);
    if (poll_rank(poll, node->settings.self.id) < 0)
        stand_in_self(node, poll);
    if (poll->explain)
        buffer_add_slice(&poll->trace, write->trace);
    trace(poll, "%s in shard %" PRIu32 ": w %u, pw %u of %" PRIu32 " replicas%s",
          method_title(op->method), poll->key.shard, poll->quorum.needed,
          poll->quorum.needed_owners, poll->owner_count, poll->sloppy ? "" : ", owners only");
    if (op->started_us < node->now_us && !write->params->stamp)
        trace(poll, "waited for %s: starts after %" PRIu64 " us",
              origin->has_read ? "a read of the key" : "memtable space or bucket properties",
              op_age_us(node, op));
    return put;
}

static void put_fail(struct node *node, struct put *put, int err, const char *text)
{
    struct reply *reply = reply_failure(node, &put->poll, err, text);

    if (method_rows[reply->method].result == RESULT_KV) {
        reply->kv.dot = put->dot;
        reply->kv.token = arena_copy(&node->arena, buffer_slice(&put->token));
    }
    retract_note_doubtful(node, put);
    if (put->dot.counter)
        abandoned_add(node, &put->poll, node->settings.self.id, put->dot, (struct slice){0});
    reply_of_key(node, reply, &put->poll.key);
    reply_send(node, &put->poll.op.origin, reply);
    poll_end(node, &put->poll);
}

static void wait_for_log(struct node *node, struct put *put, uint64_t position)
{
    int rank = poll_rank(&put->poll, node->settings.self.id);

    check(rank >= 0);
    put->poll.answers[rank].state = ANSWER_WAITING;
    put->poll.answers[rank].asked_us = node->now_us;
    trace(&put->poll, "applied here at log position %" PRIu64, position);
    if (wait_durable(node, position))
        put_stored(node, &put->poll.op);
    else
        wait_new(node, WAIT_OP, position)->op = op_asking(&put->poll.op);
}

// The log, the other owners and those that stand in later get the same bytes.
static void delta_encode_once(struct node *node, struct put *put, struct delta *delta)
{
    enum { COPY_MAX = 64 << 10 }; // a large value is copied as often as need be, but not kept

    put->delta.size = 0;
    delta_encode(delta, &put->delta);
    if (put->delta.size <= COPY_MAX) // sent after this step, and the operation may end in it
        delta->encoded = arena_copy(&node->arena, buffer_slice(&put->delta));
}

// Our disk does not take it. Another owner may coordinate, where the write can do without our copy:
// else a part of it would be written before that shows.
static bool refused_elsewhere(struct node *node, struct put *put, const struct write *write,
                              int err)
{
    uint32_t rank = (uint32_t)poll_rank(&put->poll, node->settings.self.id);

    if (answer_is_guest(&put->poll, rank))
        return false;
    answer_fail(&put->poll, rank, err);
    return poll_verdict(node, &put->poll) != QUORUM_IMPOSSIBLE &&
           forward_refused(node, &put->poll.op.origin, write->request, write->key, err);
}

// Applies here and sends; the dot counts as issued only if the store takes it.
static void write_dispatch(struct node *node, struct put *put, struct write *write,
                           const struct object *stored)
{
    uint64_t position;
    bool has_turn =
        !room_is_owed(node, &put->poll.op) || store_favors(node->store, write->key->bucket);
    int err = has_turn ? 0 : ERR_OVERLOADED;

    version_make(node, write, &put->poll.op.origin);
    if (write->prolonged && !prolong_version(node, write->key, write->prolonged, &write->version)) {
        put_fail(node, put, ERR_UNAVAILABLE,
                 "the key's expired members must be removed first, which requires all of its "
                 "replicas: the expiry was not changed; retry");
        return;
    }
    if (!err && write->lifetime.count && !write->deletes)
        err = prolong_admit(node, write->key, write->version);
    delta_make(node, write, stored);
    put->expires_ms = write->version.expires_ms & ~EXPIRES_LIFETIME;
    delta_encode_once(node, put, &write->delta);
    if (!err)
        err = store_apply(node->store, write->key, &write->delta, &node->arena, &position);
    node->counts.replica_writes += !err;
    if (err == ERR_OVERLOADED) {
        park_for_room(node, &put->poll.op.origin, write->request);
        poll_end(node, &put->poll);
        return;
    }
    if (err && refused_elsewhere(node, put, write, err)) {
        poll_end(node, &put->poll);
        return;
    }
    if (err) {
        put_fail(node, put, err,
                 arena_text(&node->arena, "%s: %s on %s: nothing was written",
                            method_title(put->poll.op.method), err_text(err),
                            node->settings.self.name));
        return;
    }
    // The dot is issued: our clock has it, and it will not be given again.
    check(clock_contains(store_clock(node->store, write->key->shard), write->version.dot));
    check_slow(store_mint(node->store, write->key->shard).counter > write->version.dot.counter);
    if (put->poll.op.origin.claim)
        lock_applied(node, &put->poll.op.origin);
    put->dot = write->version.dot;
    if (write_stores_value(write->request->method, write->key->bucket))
        retract_note_made(node, &put->poll.op, put->dot);
    token_encode(write->key->bucket, write->key->key, &write->delta.context, &put->token);
    put_send(node, put, write->key, &write->delta);
    wait_for_log(node, put, position);
}

// Why nothing was even begun.
static const char *refusal_text(struct node *node, int err)
{
    if (err == ERR_TOKEN)
        return "the causal context is malformed or belongs to another key: get the key again and "
               "use the context that it returns";
    if (err == ERR_OVERLOADED)
        return arena_text(
            &node->arena,
            "no owner is reachable from %s, and its space for hinted handoff is full: nothing was "
            "written; try another node, or retry when the owners are back",
            node->settings.self.name);
    return err_text(err);
}

// 0, or why this write may not follow what the key holds here.
static int write_refusal(struct node *node, struct write *write, const struct object *stored,
                         const char **out_text)
{
    int err = context_make(node, write, stored);

    if (err) {
        *out_text = refusal_text(node, err);
    } else if (write_is_typed(write)) {
        err = found_look(node, write->request, write->key, stored, &write->found);
        *out_text = write->found.refusal;
    }
    return err;
}

// Reads the record, with the deadlines that its expiry register gives it. After an error,
// *out_failed is the one of the two that could not be read.
static int stored_read(struct node *node, struct write *write, struct store_view *out,
                       struct key *out_failed)
{
    const struct key *key = write->key;
    struct store_view lifetime = {0};
    int err = record_is_member(key->bucket, key->key) ? deadlines_read(node, key, &lifetime) : 0;

    *out_failed = err ? lifetime_key(&node->arena, key) : *key;
    if (!err)
        err = store_read(node->store, key, &node->arena, out);
    if (err || !lifetime.object.count)
        return err;
    write->lifetime = lifetime.object;
    write->undated = out->object;
    out->object = deadlines_apply(node, &write->lifetime, &write->undated);
    return 0;
}

// A write whose own read has timed out has already waited, so one missed probe is enough for it.
static bool member_is_silent(const struct node *node, const struct poll *poll, uint64_t id)
{
    return poll->op.origin.read_timed_out ? peer_is_overdue(node, id, COORDINATOR_LATE_US)
                                          : peer_is_stuck(node, id);
}

// Whether the quorum depends on nodes that have stopped answering. The write would time out, and
// spread after the partition although its client may have deleted the key elsewhere by then.
static bool quorum_is_silent(const struct node *node, const struct poll *poll)
{
    struct quorum quorum = poll->quorum;
    uint32_t fallbacks = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (member_is_silent(node, poll, poll->answers[rank].node))
            quorum_fail(&quorum, rank);
    }
    if (!quorum.failed)
        return false;
    for (uint32_t i = 0; poll->sloppy && i < members_count(node) && fallbacks < quorum.needed;
         i++) {
        uint64_t id = node->topology->members[i].id;

        fallbacks += poll_rank(poll, id) < 0 && node_reachable(node, id) &&
                     !member_is_remote(node, id) && !member_is_silent(node, poll, id);
    }
    quorum_set_spare(&quorum, fallbacks);
    return quorum_verdict(&quorum) == QUORUM_IMPOSSIBLE;
}

static void write_start(struct node *node, const struct origin *origin, struct write *write)
{
    struct store_view stored;
    const char *crowded, *text;
    struct put *put;
    struct key failed;
    int err = stored_read(node, write, &stored, &failed);
    bool owner = owner_is_self(node, write->key->shard);

    if (!err && !owner)
        err = guest_refusal(node);
    if (err == ERR_DAMAGED) {
        const struct request *request = write->request;
        bool discards = request->method == METHOD_DELETE && !request->write.has_token &&
                        !request_is_led(request) && failed.high == write->key->high;

        park_request(node, origin, request,
                     discards ? rebuild_for_delete(node, &failed) : rebuild_start(node, &failed));
        return;
    }
    put = put_begin(node, origin, write);
    text = err ? refusal_text(node, err) : NULL;
    if (!err)
        err = write_refusal(node, write, &stored.object, &text);
    put->replaced = write->found.replaced;
    put->total = write->found.total;
    if (err) {
        put_fail(node, put, err, text);
    } else if (poll_verdict(node, &put->poll) == QUORUM_IMPOSSIBLE) {
        put_fail(node, put, ERR_UNAVAILABLE, reply_shortfall(node, &put->poll, ERR_UNAVAILABLE));
    } else if (quorum_is_silent(node, &put->poll)) {
        put_fail(node, put, ERR_UNAVAILABLE,
                 arena_text(&node->arena,
                            "%s: too few replicas are answering %s for a write quorum: nothing was "
                            "written; retry, or use another node",
                            method_title(put->poll.op.method), node->settings.self.name));
    } else if ((crowded = siblings_refusal(node, write, &stored.object))) {
        put_fail(node, put, ERR_SIBLINGS, crowded);
    } else if (clocks_wait(node)) {
        clocks_park(node, origin, write->request);
        poll_end(node, &put->poll);
    } else {
        dot_skip(node, write, &stored.object.rest);
        if (write->read_context.size)
            dot_skip(node, write, &write->delta.context);
        write_dispatch(node, put, write, &stored.object);
    }
}

static void write_admit(struct node *node, const struct origin *origin, struct write *write)
{
    const struct request *request = write->request;
    const struct bucket_properties *properties = write->properties;
    const char *wrong = levels_resolve(node, 'w', (int[]){request->w, request->pw},
                                       (int[]){properties->w, properties->pw}, write->wanted);
    uint64_t waits_for;

    if (wrong)
        reply_error(node, origin, request->method, ERR_INVALID, wrong);
    else if (lease_has_ended(node, origin))
        reply_lease_ended(node, origin, request->method);
    else if (request->method == METHOD_ADD && (waits_for = line_last(node, write->key)))
        park_request(node, origin, request, waits_for);
    else
        write_start(node, origin, write);
}

void put_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct bucket_properties *properties)
{
    struct write write = {.request = request,
                          .params = &request->write,
                          .deletes = request->method == METHOD_DELETE,
                          .read_context =
                              origin->has_read ? request->write.token : (struct slice){0},
                          .key = key,
                          .properties = properties};

    write_admit(node, origin, &write);
}

void put_start_derived(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct derived_write *derived)
{
    struct write write = {.request = request,
                          .params = &derived->params,
                          .deletes = derived->deletes,
                          .renewed = derived->renewed,
                          .prolonged = derived->prolonged,
                          .trace = derived->trace,
                          .key = key,
                          .properties = derived->properties,
                          .completed = derived->completed};

    write_admit(node, origin, &write);
}

static void put_reply(struct node *node, struct put *put)
{
    struct reply *reply = reply_new(node, put->poll.op.method);

    check(put->dot.actor && put->dot.counter);
    if (method_rows[reply->method].result == RESULT_KV) {
        reply->kv.acks = quorum_count(&put->poll.quorum);
        reply->kv.w = put->poll.quorum.needed;
        reply->kv.dot = put->dot;
        reply->kv.found = true; // expire: there was a value
        reply->kv.replaced = put->replaced;
        reply->kv.number = put->total;
        reply->kv.expires_ms = put->expires_ms;
        reply->kv.token = arena_copy(&node->arena, buffer_slice(&put->token));
    }
    trace(&put->poll, "quorum met: %" PRIu32 " of %u acknowledged", quorum_count(&put->poll.quorum),
          put->poll.quorum.needed);
    reply_explain(node, &put->poll, reply);
    histogram_add(&node->put_us, op_age_us(node, &put->poll.op));
    if (put->poll.op.method == METHOD_BUCKET_SET)
        bucket_changed(node, &put->poll, !put->deletes, reply);
    if (put->completed)
        put->completed(node, reply);
    reply_outcome(node, &put->poll.op, reply);
    poll_end(node, &put->poll);
}

// Whether a partition may hide a successful write from most owners, and stop its reply too. A put
// can be recognized without its dot, so it counts only if fallback nodes have replaced late owners.
static bool may_be_hidden(const struct node *node, const struct poll *poll)
{
    return quorum_owner_count(&poll->quorum) <= poll->owner_count / 2 &&
           poll->answer_count > poll->owner_count &&
           op_age_us(node, &poll->op) >= node->put_hedge.delay_us;
}

static void put_settle(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    switch (poll_verdict(node, &put->poll)) {
    case QUORUM_MET:
        if (deadline_is_suspect(node, &op->origin, put->expires_ms)) {
            put_fail(node, put, ERR_TIMEOUT, clocks_suspect_text);
            break;
        }
        if (may_be_hidden(node, &put->poll))
            retract_note_doubtful(node, put);
        put_reply(node, put);
        break;
    case QUORUM_IMPOSSIBLE:
        put_fail(node, put, ERR_TIMEOUT, reply_shortfall(node, &put->poll, ERR_TIMEOUT));
        break;
    case QUORUM_WAIT:
        if (put->poll.sloppy)
            put_replace_failed(node, put);
        break;
    }
}

// Nobody can stand in where the write itself is what is refused.
static bool write_is_refused(int err)
{
    return err == ERR_COLLISION || err == ERR_TOO_LARGE;
}

// An owner without room may have some soon, and one whose record is damaged has it rebuilt
// meanwhile. Whoever stands in for it may refuse too, so its own refusal must not be the last word.
static bool is_for_later(int err)
{
    return err == ERR_OVERLOADED || err == ERR_DAMAGED;
}

// One replica has it on stable storage, or err.
static void put_acked(struct node *node, struct op *op, uint64_t from, int err)
{
    struct poll *poll = (struct poll *)op;
    int rank = poll_rank(poll, from);
    struct answer *answer = &poll->answers[rank < 0 ? 0 : rank];

    if (rank < 0 || answer->state == ANSWER_OK || !quorum_counts(&poll->quorum, (uint32_t)rank))
        return;
    answer->answered_us = node->now_us;
    if (err)
        trace(poll, "%s: %s", node_name_of(node, from), err_code(err));
    if (answer->state == ANSWER_WAITING &&
        (answer_is_soon(node, from, err) ||
         (is_for_later(err) && !answer_is_guest(poll, (uint32_t)rank)))) {
        put_offer_later(node, (struct put *)op, (uint32_t)rank, err);
        return;
    }
    if (err) {
        answer_fail(poll, (uint32_t)rank, err);
        poll->sloppy = poll->sloppy && !write_is_refused(err);
    } else {
        if (from != node->settings.self.id)
            hedge_measure(&node->put_hedge, node->now_us - answer->asked_us);
        answer_ok(node, poll, (uint32_t)rank);
        trace(poll, "%s: durable after %" PRIu64 " us", node_name_of(node, from),
              op_age_us(node, op));
    }
    put_settle(node, op);
}

// It counts unless who had our place before may still count.
static void put_stored(struct node *node, struct op *op)
{
    bool counts = takeover_acknowledges(node, ((struct poll *)op)->key.shard);

    put_acked(node, op, node->settings.self.id, counts ? 0 : ERR_AGAIN);
}

static void put_answered(struct node *node, struct op *op, uint64_t from,
                         const struct message *message)
{
    put_acked(node, op, from, message->err);
}

// The same write, with its dot, goes to those who own the shard now, and counts from zero.
static void put_renewed(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;

    poll_renew(node, &put->poll);
    if (put->poll.sloppy && poll_rank(&put->poll, node->settings.self.id) < 0)
        stand_in_self(node, &put->poll);
    put_send_again(node, put);
    put_settle(node, op);
}

static void put_timed_out(struct node *node, struct op *op)
{
    put_fail(node, (struct put *)op, ERR_TIMEOUT,
             reply_shortfall(node, (struct poll *)op, ERR_TIMEOUT));
}

static const struct op_form put_form = {
    .kind = OP_PUT,
    .size = sizeof(struct put),
    .buffers = {offsetof(struct put, token), offsetof(struct put, delta)},
    .answers = {MESSAGE_APPLIED},
    .answered = put_answered,
    .peer_gone = poll_peer_gone,
    .settle = put_settle,
    .durable = put_stored,
    .look = put_look,
    .timed_out = put_timed_out,
    .renewed = put_renewed,
};
