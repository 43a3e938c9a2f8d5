// SPDX-License-Identifier: Apache-2.0
// The coordinator of a new expiry: a read, then a put of what was read.
//
//     read (owners only, at least a quorum) ──▶ one value ──▶ put: its bytes, its stamp, the new
//                                          │                  expiry, the context of the read
//                                          └──▶ none, or siblings: the reply; nothing is written
//
// A put or a delete that has come in here meanwhile is not passed over: the key is read again. What
// this node has not heard of yet meets the copy as it would meet any other write. In a typed bucket
// this node coordinates all writes of the key, so it merges its own replica into the result and
// writes in the same step. That makes the expire atomic, however often the key is written.
//
// The put replaces exactly what was read, by its context and not by its stamp. So the copy keeps
// the stamp of the value: a put that has seen the value is stamped later, if only by the least
// step, and wins over the copy where the last write wins. With any step added to the stamp the two
// could be equal. The copy only loses the bit STAMP_ORIGINAL (prepare/write.c).
//
// Too weak a read would bring back what was replaced or deleted long ago. That is why no stand-in
// counts in it, and why a bucket can ask for more answers than a quorum but not for fewer.
//
// A Redis key is not copied. A string or a single member gets a renewal,
// and a whole set or hash a new period in its expiry register (node/data/expiry).
#include "node/core/expiry/expire.h"

#include "node/core/prepare/prepare.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/levels.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/read/internal.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"

#include <inttypes.h>

enum { READS_MAX = 3 }; // beyond the first: a key that is written all the time must not hold it up

// Two of these at once, or one that is repeated after a TIMEOUT, may leave siblings with the same
// bytes: they are one value.
static bool is_one_value(const struct object *shown)
{
    for (uint32_t i = 1; i < shown->count; i++) {
        if (!slice_equal(shown->versions[i].value, shown->versions[0].value))
            return false;
    }
    return shown->count > 0;
}

// There is no value, or more than one.
static void refuse(struct node *node, struct poll *poll, const struct object *merged,
                   uint32_t values)
{
    struct reply *reply = reply_new(node, METHOD_EXPIRE);

    if (bucket_is_typed(poll->key.bucket)) {
        kind_tell(node, &poll->key, merged, reply);
    } else if (values) {
        reply->err = ERR_CONFLICT;
        reply->text = slice_of_text(
            arena_text(&node->arena,
                       "the key has %" PRIu32
                       " siblings, but this requires a single value: nothing was written; get the "
                       "key and write one value with the causal context that it returns",
                       values));
    }
    reply_explain(node, poll, reply);
    reply_outcome(node, &poll->op, reply);
}

// Our own replica was the first to be read, and others may have taken long.
static struct object with_own(struct node *node, const struct key *key, const struct object *merged)
{
    struct object both = *merged;
    struct store_view view;
    struct object own;

    if (store_read(node->store, key, &node->arena, &view))
        return both; // the put deals with that
    own = object_seen(node, key->shard, &view.object);
    both.rest = clock_in(&node->arena);
    clock_copy(&both.rest, &merged->rest);
    answer_merge_into(node, &both, &own);
    return both;
}

// The one value that is written again; false: there is none, or there are several.
static bool value_choose(const struct object *shown, struct write_params *write)
{
    const struct version *version;

    if (!is_one_value(shown))
        return false;
    version = &shown->versions[object_latest(shown)];
    write->value = version->value;
    write->stamp = version->stamp;
    return true;
}

// In a typed bucket it is all that the versions amount to: a counter becomes a text. That has the
// stamp of the text before, so that it wins over none that would have won over that one.
static bool text_choose(struct node *node, const struct object *merged, struct write_params *write)
{
    struct object left = object_unexpired(node, merged);
    struct buffer value = {0};
    struct typed_view view;

    typed_view(left.versions, left.count, &view);
    if (view.kind == TYPED_NOTHING)
        return false;
    if (view.kind == TYPED_NUMBER)
        view.text = slice_of_text(arena_text(&node->arena, "%" PRIi64, view.number));
    typed_write_text(view.text, &value);
    write->value = arena_copy(&node->arena, buffer_slice(&value));
    write->stamp = view.stamp;
    buffer_done(&value);
    return true;
}

static void write_again(struct node *node, struct poll *poll, const struct request *request,
                        const struct object *merged)
{
    const struct get_first first = {&poll->properties, write_again};
    struct object shown = object_shown(node, merged, poll->properties.conflict);
    struct derived_write write = {.params = request->write, .properties = &poll->properties};
    struct key key = poll->key;
    struct object latest = with_own(node, &key, merged);

    latest = deadlines_of_read(node, poll, &latest);
    key.bucket = request->bucket; // these outlast the read
    key.key = request->key;
    if (bucket_is_typed(key.bucket)) {
        merged = &latest;
    } else if (poll->op.origin.rereads < READS_MAX && !object_same_versions(&latest, merged)) {
        poll->op.origin.rereads += 1;
        get_start_first(node, &poll->op.origin, request, &key, &first);
        return;
    }
    if (!(bucket_is_typed(key.bucket) ? text_choose(node, merged, &write.params)
                                      : value_choose(&shown, &write.params))) {
        refuse(node, poll, merged, shown.count);
        return;
    }
    write.params.has_token = true;
    write.params.token = context_token(node, key.bucket, key.key, &merged->rest);
    trace(poll, "rewrites the value with its original timestamp and the new expiry");
    write.trace = buffer_slice(&poll->trace);
    put_start_derived(node, &poll->op.origin, request, &key, &write);
}

// ---- renewals -----------------------------------------------------------------------------------

// A command sends one record without its value, which stands for the whole key.
// Any other request for a member concerns only that member.
static bool expires_whole_key(const struct request *request)
{
    return request->write.follows_read && !request->write.value.size;
}

// Whether the key has expired since a command read it. Other clients may have seen it gone.
static bool has_lapsed_since_read(const struct node *node, const struct request *request)
{
    return !deadline_outlasts(request->write.read_expires_ms, node->expiry_ms);
}

static struct write_params renewal_params(struct node *node, const struct request *request,
                                          const struct key *key, const struct clock *context)
{
    return (struct write_params){.ttl_ms = request->write.ttl_ms,
                                 .expires_ms = request->write.expires_ms,
                                 .has_token = true,
                                 .token = context_token(node, key->bucket, key->key, context)};
}

// Renews the set or hash of a member. The context of that member has the shard clocks of a quorum,
// and so every acknowledged member. It is no context for the register, whose versions it may name
// without any replica having sent them.
static bool lifetime_write(struct node *node, const struct origin *origin,
                           const struct request *request, const struct key *member,
                           struct derived_write write)
{
    struct key key = lifetime_key(&node->arena, member);
    struct object previous = with_own(node, &key, write.prolonged);

    if (has_lapsed_since_read(node, request))
        return false;
    if (!node->expiry_ms && !clocks_wait(node) &&
        !deadline_outlasts(request->write.read_expires_ms, node->wall_ms)) {
        reply_error(node, origin, METHOD_EXPIRE, ERR_UNAVAILABLE,
                    "the key may have expired, and its coordinator does not know the cluster's "
                    "time yet: nothing was written; retry");
        return true;
    }
    write.params = renewal_params(node, request, &key, &previous.rest);
    clock_join(&previous.rest, &write.renewed->rest);
    write.prolonged = &previous;
    write.renewed = NULL;
    put_start_derived(node, origin, request, &key, &write);
    return true;
}

// Returns false if the key has no value.
static bool renewal_write(struct node *node, const struct origin *origin,
                          const struct request *request, const struct key *key,
                          struct derived_write write)
{
    struct lifetime lifetime;
    struct typed_view view;
    struct object left;

    if (record_is_member(key->bucket, key->key) && expires_whole_key(request))
        return lifetime_write(node, origin, request, key, write);
    lifetime = lifetime_decode(&node->arena, write.prolonged);
    left = lifetime_surviving(&node->arena, &lifetime, write.renewed, node->expiry_ms);
    typed_view(left.versions, left.count, &view);
    if (view.kind == TYPED_NOTHING)
        return false;
    write.prolonged = NULL;
    write.renewed = &left;
    write.params = renewal_params(node, request, key, &left.rest);
    put_start_derived(node, origin, request, key, &write);
    return true;
}

static void renew_merged(struct node *node, struct poll *poll, const struct request *request,
                         const struct object *merged)
{
    struct key key = poll->key;
    struct object latest = with_own(node, &key, merged), copy;
    struct object lifetime = deadlines_merge(node, poll);
    struct derived_write write = {.renewed = &copy,
                                  .prolonged = &lifetime,
                                  .properties = &poll->properties,
                                  .trace = buffer_slice(&poll->trace)};
    int err = 0;

    key.bucket = request->bucket; // these outlast the read
    key.key = request->key;
    object_copy(&node->arena, &latest, &copy);
    // The renewal of one member must close the periods that only other replicas have.
    if (lifetime.count && !expires_whole_key(request) && node_holds(node, key.shard))
        err = own_repair(node, poll, &copy);
    if (err) {
        reply_error(
            node, &poll->op.origin, METHOD_EXPIRE, ERR_UNAVAILABLE,
            "the coordinator cannot store the key's present expiry: nothing was written; retry");
        return;
    }
    if (renewal_write(node, &poll->op.origin, request, &key, write))
        return;
    if (request->write.follows_read)
        reply_outcome(node, &poll->op, reply_new(node, METHOD_EXPIRE));
    else
        refuse(node, poll, &copy, 0);
}

// Returns false, and does nothing, if this replica may lack a write that the command has read.
static bool renew_own(struct node *node, const struct origin *origin, const struct request *request,
                      const struct key *key, const struct bucket_properties *properties)
{
    struct clock read = clock_in(&node->arena);
    struct store_view stored;
    struct object own, copy, none = {.rest = clock_in(&node->arena)};

    if (token_decode(request->write.token, key->bucket, key->key, &read) ||
        store_read(node->store, key, &node->arena, &stored))
        return false;
    own = object_seen(node, key->shard, &stored.object);
    if (!clock_covers(record_is_member(key->bucket, key->key) ? store_clock(node->store, key->shard)
                                                              : &own.rest,
                      &read))
        return false;
    object_copy(&node->arena, &own, &copy);
    if (!renewal_write(
            node, origin, request, key,
            (struct derived_write){.renewed = &copy, .prolonged = &none, .properties = properties}))
        reply_send(node, origin, reply_new(node, METHOD_EXPIRE));
    return true;
}

// ---- starting -----------------------------------------------------------------------------------

static int read_level(const struct node *node, const struct request *request,
                      const struct bucket_properties *properties)
{
    uint32_t replicas = replicas_count(node);
    int quorum = level_resolve(LEVEL_QUORUM, replicas);

    if (request->write.follows_read && request->pw != LEVEL_DEFAULT) // as a script has read
        return LEVEL_QUORUM;
    if (request->r != LEVEL_DEFAULT)
        return request->r;
    if (level_pick(request->w, properties->w, 0) == LEVEL_LOCAL && properties->r != LEVEL_ALL)
        return LEVEL_LOCAL;
    return level_resolve(properties->r, replicas) > quorum ? properties->r : LEVEL_QUORUM;
}

void expire_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties)
{
    const struct write_params *params = &request->write;
    bool is_copy = params->follows_read && record_is_member(key->bucket, key->key);
    bool renews =
        bucket_class_of(key->bucket)->has_kinds && (expires_whole_key(request) || !is_copy);
    struct get_first first = {properties, renews ? renew_merged : write_again};
    struct request wish = *request;
    struct origin reader = *origin;

    if (has_lapsed_since_read(node, request)) {
        reply_send(node, origin, reply_new(node, METHOD_EXPIRE));
        return;
    }
    if (params->follows_read && !renews) {
        put_start(node, origin, request, key, properties);
        return;
    }
    if (params->follows_read && renew_own(node, origin, request, key, properties))
        return;
    if (params->follows_read && params->ttl_ms && !clocks_wait(node)) { // as of the lock's time
        wish.write.expires_ms = node->begin_ms + params->ttl_ms;
        wish.write.ttl_ms = 0;
        wish.set = PUT_SET_EXPIRES;
    }
    wish.write.value = wish.write.token = (struct slice){0};
    wish.r = read_level(node, request, properties);
    // Where it had to wait with its write it begins anew, and so does its read.
    reader.rereads = 0;
    get_start_first(node, &reader, &wish, key, &first);
}
