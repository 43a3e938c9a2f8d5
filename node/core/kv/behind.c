// SPDX-License-Identifier: Apache-2.0
// In a typed bucket a write rests on what its coordinator has seen: an addition returns the total
// that is there, a delete covers what is there. That is all there is while one owner coordinates
// (first.c). An owner that comes back is the first one at once, and has yet to fetch what was
// written meanwhile: its counters would go back, and its deletes would spare what it has missed.
//
// So while there is any doubt the key is read first, and our copy repaired by that. After a read
// that fails the write goes on all the same: a counter counts on both sides of a partition.
//
// A delete is different: one that misses a write is acknowledged and removes nothing. A node cannot
// know that it has just been cut off or paused, so a delete always reads first, from a majority of
// the owners, and fails if that read fails.
//
// An overwriting put with a TTL is a deferred delete: a value that it has missed would return when
// it expires. It therefore reads first too, in plain buckets as well, and so does a blind delete
// there. These writes fail with their read only if they are strict.
//
// For a write at `local`, all of this concerns only the owners in the region.
#include "node/core/kv/behind.h"

#include "node/core/conditional/api.h"
#include "node/core/kv/api.h"
#include "node/core/kv/relay.h"
#include "node/core/kv/state.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/levels.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"

#include <stdlib.h>

enum {
    // An offer tells what was durable a turn or two ago: those that come sooner after an owner has
    // come or gone may not name what was written just before.
    UNSETTLED_US = 4 * OFFER_US,
    READ_SHARE = 4,       // the read has one part in so many of the write's time
    READ_SHARE_DELETE = 2 // a delete fails without it
};

// The writes that wait for one read.
struct line {
    uint64_t started_us;
    struct wait_queue parked;
};

// Local writes have a line of their own, so that they never wait for another region.
static uint64_t line_name(const struct key *key, bool is_local)
{
    return is_local ? ~line_of(key) | 1 : line_of(key);
}

static bool may_have_more(const struct node *node, uint32_t shard, const struct peer_copy *other)
{
    const struct peer *peer = peer_find(node, other->node);

    if (peer && peer->changed_us && node->now_us < peer->changed_us + UNSETTLED_US)
        return true;
    if (!node_reachable(node, other->node))
        return false;
    return !other->actor || (other->we_lack_us &&
                             !clock_covers(store_clock(node->store, shard), &other->offer.clock));
}

static bool may_be_behind(const struct node *node, uint32_t shard, struct locality locality)
{
    const struct own_copy *own = own_copy_find(node, shard);

    if (!own)
        return false;
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (other->owner && !other->heir &&
            (locality.allowed == RANKS_ALL || !member_is_remote(node, other->node)) &&
            may_have_more(node, shard, other))
            return true;
    }
    // Who asked us has given up on that one.
    return first_owner_is_another(node, shard, locality.first);
}

static void removal_refuse(struct node *node, struct op *op)
{
    reply_error(node, &op->origin, op->method, ERR_UNAVAILABLE,
                arena_text(&node->arena,
                           "%s: %s could not read the key from a majority of its replicas: "
                           "nothing was %s; retry, or use another node",
                           method_title(op->method), node->settings.self.name,
                           op->method == METHOD_DELETE ? "deleted" : "written"));
    op_end(node, op);
}

// In a plain bucket, all intact replicas are as good as a majority. Otherwise a strict delete could
// not remove a key that is corrupt on every replica.
static bool read_suffices(const struct poll *poll, int err)
{
    uint32_t owners = poll->owner_count - (uint32_t)__builtin_popcount(poll->quorum.remote);
    uint32_t read = err ? 0 : quorum_count(&poll->quorum), corrupt = 0;

    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        corrupt +=
            poll->answers[rank].state == ANSWER_FAILED && poll->answers[rank].err == ERR_DAMAGED;
    return read > owners / 2 || (!bucket_is_typed(poll->key.bucket) && read + corrupt == owners);
}

// Our own copy need not be among those that have answered: it may not count yet.
static void line_resume(struct node *node, const struct poll *poll, int err,
                        const struct object *merged)
{
    struct line *line =
        table_remove(&node->kv->behind, line_name(&poll->key, poll->levels[0] == LEVEL_LOCAL));
    bool has_majority = read_suffices(poll, err);
    int refusal = !err && node_holds(node, poll->key.shard) ? own_repair(node, poll, merged) : 0;

    if (refusal == ERR_DAMAGED) // the write has it rebuilt by the others
        refusal = 0;
    while (line->parked.first) {
        struct parked *parked = (struct parked *)queue_first(&line->parked);

        queue_remove(&parked->turn);
        if (parked->op.origin.removal_read && !has_majority) {
            removal_refuse(node, &parked->op);
            continue;
        }
        parked->op.origin.repair_err = (int8_t)refusal;
        op_wake(node, &parked->op, 0, NULL);
    }
    free(line);
}

// Else a part of it would be written before it shows that our copy is needed.
static bool others_suffice(struct node *node, const struct request *request, const struct key *key,
                           const struct bucket_properties *properties)
{
    uint32_t ranks = locality_of(node, request, key->shard).allowed;
    uint32_t others =
        owners_reachable_among(node, key->shard, ranks) - owner_is_self(node, key->shard);
    uint32_t wanted[2];

    if (levels_resolve(node, 'w', (int[]){request->w, request->pw},
                       (int[]){properties->w, properties->pw}, wanted))
        return false;
    if (ranks != RANKS_ALL)
        levels_local(node, key->shard, level_pick(request->pw, properties->pw, 0), wanted);
    return wanted[0] <= others && wanted[1] <= others;
}

// Our copy stays behind. On a full disk the write goes to another owner; should it come back, it is
// read for anew. It does not wait for room: later writes of its key would pass it.
static void write_divert(struct node *node, const struct origin *origin,
                         const struct request *request, const struct key *key,
                         const struct bucket_properties *properties)
{
    struct origin again = *origin;
    int err = origin->repair_err;

    again.has_read = false;
    again.repair_err = 0;
    if (!others_suffice(node, request, key, properties) ||
        !forward_refused(node, &again, request, key, err))
        reply_error(node, origin, request->method, err,
                    arena_text(&node->arena,
                               "%s has missed writes to this key and cannot apply them now (%s): "
                               "nothing was written; retry",
                               node->settings.self.name, err_text(err)));
}

// Who reads one copy has chosen to do without the others. A new owner that still waits for the
// handoff watermark may lack acknowledged writes, even as the only replica; its read waits for
// them.
static bool wants_read(const struct node *node, const struct key *key,
                       const struct bucket_properties *properties, struct locality locality)
{
    bool reads_one = level_resolve(properties->r, replicas_count(node)) == 1;

    if (!bucket_is_typed(key->bucket) || !node_holds(node, key->shard))
        return false;
    if (takeover_waits(node, key->shard))
        return !reads_one || replicas_count(node) == 1;
    return !reads_one && may_be_behind(node, key->shard, locality) &&
           owners_reachable_among(node, key->shard, locality.allowed) > 1;
}

// Whether the write is meant to leave the key without a value, at once or when it expires.
static bool is_removal(const struct request *request, const struct bucket_properties *properties)
{
    const struct bucket_class *class = bucket_class_of(request->bucket);

    if (class->is_typed && request->method == METHOD_DELETE)
        return true;
    if (class->is_reserved || (class->is_typed && !class->has_kinds) ||
        request->write.blind == BLIND_SIBLINGS)
        return false;
    if (request->method != METHOD_PUT)
        return request->method == METHOD_DELETE;
    if (!class->is_typed && request->write.blind != BLIND_OVERWRITE &&
        properties->conflict != CONFLICT_LWW)
        return false;
    if (request->set & PUT_SET_EXPIRES)
        return request->write.expires_ms != 0;
    return request->write.ttl_ms || properties->ttl_ms;
}

// A client that asks for one replica, by the bucket's r or by the request's w, accepts the risk. A
// sole replica is a majority, but may lack acknowledged writes until its handoff ends.
static bool wants_majority(const struct node *node, const struct request *request,
                           const struct key *key, const struct bucket_properties *properties)
{
    // At N=1, `quorum` also resolves to one, but the client has not asked for that.
    uint32_t replicas = replicas_count(node) > 1 ? replicas_count(node) : 2;

    if (!is_removal(request, properties))
        return false;
    if (replicas_count(node) == 1 && node_holds(node, key->shard))
        return takeover_waits(node, key->shard);
    return level_resolve(properties->r, replicas) != 1 &&
           (request->w == LEVEL_DEFAULT || level_resolve(request->w, replicas) > 1);
}

enum removal_read { REMOVAL_READ_NONE, REMOVAL_READ_OPTIONAL, REMOVAL_READ_REQUIRED };

// The read is optional for a write that must stay available without a majority of the owners.
static enum removal_read removal_read_of(const struct node *node, const struct request *request,
                                         const struct key *key,
                                         const struct bucket_properties *properties)
{
    bool is_strict = request->strict || properties->strict;
    uint32_t replicas = replicas_count(node);
    int w;

    if (request->write.has_token || !wants_majority(node, request, key, properties))
        return REMOVAL_READ_NONE;
    if (bucket_is_typed(key->bucket) && (is_strict || request->method == METHOD_DELETE))
        return REMOVAL_READ_REQUIRED;
    // A member that waited would be overtaken by later members, which inherit its expiry.
    if (bucket_is_typed(key->bucket) && group_kind_of(key->key) != GROUP_TEXT)
        return REMOVAL_READ_NONE;
    w = level_resolve(level_pick(request->w, properties->w, LEVEL_QUORUM), replicas);
    if (is_strict && w > (int)replicas / 2)
        return REMOVAL_READ_REQUIRED;
    return (w > 1 || replicas == 1) && node_holds(node, key->shard) ? REMOVAL_READ_OPTIONAL
                                                                    : REMOVAL_READ_NONE;
}

// A delete can reset only the sums that its coordinator has (node/data/counter.h).
static bool lacks_deleted(struct node *node, const struct request *request, const struct key *key)
{
    struct clock seen = clock_in(&node->arena);

    return request->method == METHOD_DELETE && cluster_finalized(node, RELEASE_0_5) &&
           bucket_class_of(key->bucket)->has_kinds && group_kind_of(key->key) != GROUP_SET &&
           group_kind_of(key->key) != GROUP_SORTED && node_holds(node, key->shard) &&
           !token_decode(request->write.token, key->bucket, key->key, &seen) &&
           !clock_covers(store_clock(node->store, key->shard), &seen);
}

bool behind_read_first(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct bucket_properties *properties)
{
    struct origin parked;
    struct locality locality;
    struct line *line;
    uint64_t read;
    enum removal_read removal;
    bool must_read, is_required, is_first, is_local;

    if (origin->repair_err) {
        write_divert(node, origin, request, key, properties);
        return true;
    }
    // A token says itself what was seen.
    if (request->write.has_token && (origin->has_read || !lacks_deleted(node, request, key)))
        return false;
    removal = removal_read_of(node, request, key, properties);
    if (!bucket_is_typed(key->bucket) && removal == REMOVAL_READ_NONE && !node->kv->behind.count)
        return false;
    // A fallback node does not store what it has read, so its delete would cover none of that.
    if (origin->has_read && !node_holds(node, key->shard) && removal == REMOVAL_READ_REQUIRED) {
        forward_refuse(node, origin, request, key->shard);
        return true;
    }
    locality = locality_of(node, request, key->shard);
    is_local = locality.allowed != RANKS_ALL;
    line = table_find(&node->kv->behind, line_name(key, is_local));
    must_read = !origin->has_read && removal != REMOVAL_READ_NONE;
    is_required = must_read && removal == REMOVAL_READ_REQUIRED;
    if (!line && !must_read && !request->write.has_token &&
        (origin->has_read || !wants_read(node, key, properties, locality)))
        return false;
    is_first = !line;
    if (is_first) {
        line = memory_new(sizeof *line);
        line->started_us = node->now_us;
        table_set(&node->kv->behind, line_name(key, is_local), line);
    }
    // A read that began before a delete arrived may miss what that delete must remove.
    parked = *origin;
    parked.has_read = !must_read || origin->since_us <= line->started_us;
    parked.removal_read = is_required && parked.has_read;
    park_in(node, &parked, request, &line->parked);
    if (is_first)
        get_start_internal(
            node, key,
            (struct internal_read){
                .fetched = line_resume,
                .timeout_ms =
                    request->timeout_ms / (is_required ? READ_SHARE_DELETE : READ_SHARE) + 1,
                .is_local = is_local},
            &read);
    return true;
}

bool behind_has_line(const struct node *node, const struct key *key)
{
    return node->kv->behind.count && !bucket_is_typed(key->bucket) &&
           (table_find(&node->kv->behind, line_name(key, false)) ||
            table_find(&node->kv->behind, line_name(key, true)));
}

// A delete would remove a pipelined put that overtook it. A get loses nothing by overtaking, so it
// waits only for a part of its time, and not at all if it needs no other replica.
bool behind_keep_order(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct bucket_properties *properties)
{
    bool is_get = request->method == METHOD_GET;
    uint64_t due_us = origin->since_us + UINT64_C(1000) * request->timeout_ms / READ_SHARE;
    struct line *line;
    int r;

    if (!behind_has_line(node, key) ||
        !(is_get || request->method == METHOD_EXPIRE || request_write(request)->has_token))
        return false;
    r = level_resolve(level_pick(request->r, properties->r, LEVEL_QUORUM), replicas_count(node));
    if (is_get && (r == 1 || node->now_us >= due_us))
        return false;
    line = table_find(&node->kv->behind, line_name(key, true));
    if (!line && locality_of(node, request, key->shard).allowed == RANKS_ALL)
        line = table_find(&node->kv->behind, line_name(key, false));
    if (!line)
        return false;
    park_in(node, origin, request, &line->parked);
    if (is_get)
        op_look_at(node, queue_last(&line->parked), due_us);
    return true;
}

void behind_done(struct node *node)
{
    struct line *line;
    size_t at = 0;

    while ((line = table_next(&node->kv->behind, &at)))
        free(line);
    table_done(&node->kv->behind);
}
