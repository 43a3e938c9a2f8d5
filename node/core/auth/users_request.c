// SPDX-License-Identifier: Apache-2.0
// A change is made to the list that this node has, and goes to all members in reach. It is answered
// when each of them has it on stable storage, so that it then holds wherever a client may ask next.
// Members that are away learn of it as they come back.
//
// A revocation needs no other member. A change that grants access takes two rounds: this node first
// catches up with a majority, so that it does not build on an outdated list, and the change
// succeeds only if a majority then stores it. The node's own changes are exempt, because --admin
// must also work in a cluster that has lost its majority.
#include "node/core/auth/users_request.h"

#include "base/text.h"
#include "node/core/auth/api.h"
#include "node/core/auth/state.h"
#include "node/core/auth/users.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"

#include <inttypes.h>
#include <stdlib.h>

enum { GRANTS_LISTED = 20, HASH_COST_SIZE = 4 }; // see net/secret.h

struct spread {
    struct op op;
    uint64_t *nodes; // heap; 0 where the answer came
    uint32_t count;
    uint32_t acks;
    bool is_durable; // here
    // Of a change that grants access.
    uint32_t votes_missing; // for a majority in this round
    bool is_catching_up;    // the first round, in which nothing has changed yet
    struct request request;
    struct identity who;
    uint8_t user[ACCESS_USER_MAX]; // holds who.user
};

static const struct op_form spread_form; // at the end of this file
static void users_durable(struct node *node, struct op *op);

// ---- showing ------------------------------------------------------------------------------------

static struct reply *access_reply(struct node *node)
{
    struct reply *reply = reply_new(node, METHOD_ACCESS);

    reply->access.is_on = node->auth->access.is_on;
    reply->access.seals = node->auth->access.seals;
    reply->access.members = members_count(node);
    return reply;
}

static void row_add(struct reply *reply, const struct access_entry *person,
                    const struct access_entry *grant)
{
    struct access_row *row = &reply->access.rows[reply->access.row_count++];

    *row = (struct access_row){.user = person->user, .has_password = person->secret.size};
    if (person->secret.size >= HASH_COST_SIZE)
        row->hash_cost = slice_of(person->secret.data, HASH_COST_SIZE);
    if (!grant)
        return;
    row->bucket = grant->bucket;
    row->prefix = grant->prefix;
    row->rights = grant->rights;
}

// Without their secrets.
static void keys_add(struct node *node, struct reply *reply)
{
    const struct access *access = &node->auth->access;
    struct access_key key;

    reply->access.keys =
        arena_alloc(&node->arena, (access->count + 1) * sizeof *reply->access.keys);
    for (uint32_t i = 0; i < access->count; i++) {
        if (access_key_read(&access->entries[i], &key))
            reply->access.keys[reply->access.key_count++] =
                (struct access_key){.id = key.id, .user = key.user};
    }
}

// A row for each grant, and one for who has none.
static void access_show(struct node *node, const struct origin *origin)
{
    const struct access *access = &node->auth->access;
    struct reply *reply = access_reply(node);

    reply->access.digest = access->digest;
    keys_add(node, reply);
    reply->access.rows =
        arena_alloc(&node->arena, (access->count + 1) * sizeof *reply->access.rows);
    for (uint32_t i = 0; i < access->count; i++) {
        const struct access_entry *person = &access->entries[i];
        uint32_t before = reply->access.row_count;

        if (person->kind != ACCESS_PERSON || person->is_gone || access_is_key(person))
            continue;
        for (; i + 1 < access->count && access->entries[i + 1].kind == ACCESS_GRANT; i++) {
            if (access->entries[i + 1].rights)
                row_add(reply, person, &access->entries[i + 1]);
        }
        if (reply->access.row_count == before)
            row_add(reply, person, NULL);
    }
    reply_send(node, origin, reply);
}

static void access_export(struct node *node, const struct origin *origin)
{
    struct reply *reply = access_reply(node);

    reply->access.has_export = true;
    reply->access.export.list = arena_copy(&node->arena, buffer_slice(&node->auth->access.bytes));
    reply_send(node, origin, reply);
}

// ---- what is to be changed ----------------------------------------------------------------------

// The later of all that the change rests on, and now: clocks of other nodes may be ahead.
static uint64_t change_stamp(struct node *node, const struct access_entry *entry,
                             const struct access_entry *person)
{
    const struct access_entry *old = access_find(&node->auth->access, entry);
    uint64_t stamp = stamp_next(&node->stamp, node->stamp_us);

    if (old && old->stamp >= stamp)
        stamp = old->stamp + 1;
    if (person && person->stamp >= stamp)
        stamp = person->stamp + 1;
    return stamp;
}

static unsigned rights_after(const struct access *access, const struct access_entry *place,
                             const struct request *request)
{
    const struct access_entry *old = access_find(access, place);
    unsigned rights = old ? old->rights : 0;

    return request->access.action == ACCESS_GIVE ? rights | request->access.rights
                                                 : rights & ~request->access.rights;
}

static bool is_switch(enum access_action action)
{
    return action == ACCESS_ON || action == ACCESS_OFF || action == ACCESS_SEAL ||
           action == ACCESS_SEAL_ONLY || action == ACCESS_UNSEAL;
}

static unsigned switch_after(const struct access *access, enum access_action action)
{
    if (action == ACCESS_OFF || (action != ACCESS_ON && !access->is_on))
        return 0;
    return access_switch(action == ACCESS_ON          ? access->seals
                         : action == ACCESS_SEAL      ? SEALS_GIVEN
                         : action == ACCESS_SEAL_ONLY ? SEALS_ONLY
                                                      : SEALS_NONE);
}

static bool is_about_key(const struct request *request)
{
    return request->access.action == ACCESS_KEY || request->access.action == ACCESS_REMOVE_KEY;
}

// Later than its user: else it would be one of somebody who had the name before.
static struct access_entry key_entry_of(struct node *node, const struct request *request,
                                        const struct access_entry *person)
{
    struct access_key key = {.id = request->access.key_id, .user = request->access.user};
    const struct access_entry *old;
    struct access_entry entry;

    if (request->access.action == ACCESS_KEY)
        key.secret = request->access.secret;
    entry = access_key_entry(&node->arena, &key);
    old = access_find(&node->auth->access, &entry);
    entry.stamp = change_stamp(node, &entry, person);
    entry.since = old ? old->since : entry.stamp;
    return entry;
}

// If the name is added again, only the grants and keys from before `since` are dropped. A removal
// must therefore be later than all of them, even if they were stamped by a clock that is ahead.
static uint64_t removal_stamp(const struct access *access, const struct access_entry *removal)
{
    uint64_t stamp = removal->stamp;

    for (uint32_t i = 0; i < access->count; i++) {
        const struct access_entry *entry = &access->entries[i];
        struct access_key key;

        if (entry->stamp >= stamp &&
            slice_equal(access_key_read(entry, &key) ? key.user : entry->user, removal->user))
            stamp = entry->stamp + 1;
    }
    return stamp;
}

static struct access_entry entry_of(struct node *node, const struct request *request,
                                    const struct access_entry *person)
{
    enum access_action action = request->access.action;
    struct access_entry entry = {.user = request->access.user};

    if (is_about_key(request))
        return key_entry_of(node, request, person);
    if (is_switch(action)) {
        entry.user = (struct slice){0}; // whatever was sent
        entry.rights = switch_after(&node->auth->access, action);
    } else if (action == ACCESS_GIVE || action == ACCESS_TAKE) {
        entry.kind = ACCESS_GRANT;
        entry.bucket = request->bucket;
        entry.prefix = request->access.prefix;
        entry.rights = rights_after(&node->auth->access, &entry, request);
    } else {
        entry.kind = ACCESS_PERSON;
        entry.secret = request->access.secret;
        entry.is_gone = action == ACCESS_REMOVE;
    }
    entry.stamp = change_stamp(node, &entry, person);
    if (entry.is_gone)
        entry.stamp = removal_stamp(&node->auth->access, &entry);
    if (entry.kind == ACCESS_PERSON)
        entry.since = person && !entry.is_gone ? person->since : entry.stamp;
    return entry;
}

// ---- refusals -----------------------------------------------------------------------------------

static bool name_is_bad(struct slice name)
{
    return !name.size || name.size > ACCESS_USER_MAX || !text_is_printable(name) ||
           memchr(name.data, ':', name.size);
}

// The name of one that is away or has not the feature; NULL: all have it.
static const char *member_without(struct node *node, uint32_t feature)
{
    if (!(node->settings.features & feature))
        return node->settings.self.name;
    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t id = member_at(node, i);

        if (id != node->settings.self.id && !member_is_dead(node, id) &&
            !peer_has(node, id, feature))
            return node_name_of(node, id);
    }
    return NULL;
}

// Who serves everybody would be a way around all rights.
static const char *member_refusal(struct node *node)
{
    const char *name = member_without(node, FEATURES_REQUIRED);

    if (!name)
        return NULL;
    return arena_text(&node->arena,
                      "access on: %s is down: start it, or if it is permanently lost, replace it "
                      "with quorate-node --replace or remove it with the plan step remove --dead",
                      name);
}

// Who seals nothing would give out contexts that the others do not take one day.
static const char *sealer_refusal(struct node *node)
{
    const char *name = member_without(node, FEATURE_SEALS);

    if (!name)
        return NULL;
    return arena_text(
        &node->arena,
        "access seal: %s is down or has no cluster-key: all members need the same key", name);
}

// NULL, or why it cannot be switched so.
static const char *switch_refusal(struct node *node, enum access_action action)
{
    if (action == ACCESS_ON)
        return member_refusal(node);
    if (action == ACCESS_UNSEAL && node->auth->access.seals == SEALS_ONLY)
        return "some nodes would still require signed causal contexts while others issue unsigned "
               "ones: use access seal first";
    if (action == ACCESS_OFF || action == ACCESS_UNSEAL)
        return NULL;
    if (!node->auth->access.is_on)
        return "access is off, so any client could undo this: use access on first";
    if (action == ACCESS_SEAL_ONLY && !node->auth->access.seals)
        return "clients have no signed causal contexts yet: use access seal first, and "
               "repeat this command once they hold no unsigned ones";
    return sealer_refusal(node);
}

// The user is there. What he has already may be sealed anew.
static int key_refusal(struct node *node, const struct request *request, const char **out_text)
{
    struct access_key key = {.id = request->access.key_id, .user = request->access.user};
    struct access_entry entry;
    bool is_his;

    *out_text = "an API key must have an id of 16..32 capital letters and digits, and a secret of "
                "1..63 bytes";
    if (!access_key_id_is_good(key.id) || request->access.secret.size > ACCESS_KEY_SECRET_MAX ||
        (request->access.action == ACCESS_KEY) != (request->access.secret.size > 0))
        return ERR_INVALID;
    entry = access_key_entry(&node->arena, &key);
    is_his = access_key_find(&node->auth->access, request->access.key_id, &key) &&
             slice_equal(key.user, request->access.user);
    *out_text = "an API key with this id exists or once existed: nothing was changed";
    if (request->access.action == ACCESS_KEY)
        return is_his || !access_find(&node->auth->access, &entry) ? 0 : ERR_PRECONDITION;
    *out_text = "this user has no API key with this id";
    return is_his ? 0 : ERR_NOT_FOUND;
}

static void grant_text(const struct access_entry *grant, struct buffer *out)
{
    access_add_rights(out, grant->rights);
    buffer_add_format(out, grant->bucket.size ? " on " : " on all buckets");
    text_add_shown(out, grant->bucket);
    if (grant->prefix.size)
        buffer_add_format(out, " with prefix ");
    text_add_shown(out, grant->prefix);
}

// NULL if the revoke takes something away. A user's grants follow the user in the list.
static const char *revoke_refusal(struct node *node, const struct request *request,
                                  const struct access_entry *person)
{
    const struct access_entry *end = node->auth->access.entries + node->auth->access.count;
    struct buffer *text = &node->scratch;
    uint32_t count = 0;

    text->size = 0;
    for (const struct access_entry *at = person + 1; at < end && at->kind == ACCESS_GRANT; at++) {
        if (at->rights & request->access.rights && slice_equal(at->bucket, request->bucket) &&
            slice_equal(at->prefix, request->access.prefix))
            return NULL;
        if (!at->rights || ++count > GRANTS_LISTED)
            continue;
        buffer_add_format(text, "%s", count > 1 ? "; " : "");
        grant_text(at, text);
    }
    if (!count || count > GRANTS_LISTED)
        buffer_add_format(text, count ? "; and more (see quorate user list)" : "no grants");
    return arena_text(&node->arena,
                      "no grant matches this permission, bucket and prefix, so nothing was "
                      "revoked; %.*s has %.*s",
                      (int)person->user.size, (const char *)person->user.data, (int)text->size,
                      (const char *)text->data);
}

// 0, or an error and why.
static int wish_refusal(struct node *node, const struct request *request,
                        const struct access_entry *person, const char **out_text)
{
    enum access_action action = request->access.action;

    if (is_switch(action)) {
        *out_text = switch_refusal(node, action);
        return *out_text ? ERR_PRECONDITION : 0;
    }
    *out_text = "a user name must have 1..64 bytes, no ':' and no control characters";
    if (name_is_bad(request->access.user))
        return ERR_INVALID;
    *out_text = "this is not a valid password hash: use the quorate user command";
    if (request->access.secret.size > ACCESS_SECRET_MAX)
        return ERR_INVALID;
    *out_text =
        "a grant must be read, write or admin, on a bucket name of 1..255 bytes or on all buckets";
    if ((action == ACCESS_GIVE || action == ACCESS_TAKE) &&
        (!request->access.rights || request->bucket.size > BUCKET_SIZE_MAX ||
         request->access.prefix.size > KEY_SIZE_MAX))
        return ERR_INVALID;
    *out_text = "a user with this name already exists: nothing was changed";
    if (action == ACCESS_ADD && person)
        return ERR_PRECONDITION;
    *out_text = "no such user";
    if (action != ACCESS_ADD && !person)
        return ERR_NOT_FOUND;
    if (action == ACCESS_TAKE) {
        *out_text = revoke_refusal(node, request, person);
        return *out_text ? ERR_NOT_FOUND : 0;
    }
    return is_about_key(request) ? key_refusal(node, request, out_text) : 0;
}

// ---- changing -----------------------------------------------------------------------------------

static void spread_done(struct node *node, struct op *op)
{
    (void)node;
    free(((struct spread *)op)->nodes);
}

static void spread_look(struct node *node, struct spread *spread)
{
    struct reply *reply;

    if (spread->count || !(spread->is_durable || spread->is_catching_up))
        return;
    if (spread->is_catching_up) {
        reply_error(node, &spread->op.origin, METHOD_ACCESS, ERR_UNAVAILABLE,
                    "granting access or changing a password needs a majority of the members, which "
                    "this node does not reach: nothing was changed; revoking works without one");
    } else if (spread->votes_missing) {
        reply_error(node, &spread->op.origin, METHOD_ACCESS, ERR_TIMEOUT,
                    "no majority of the members has confirmed the change, but it may still take "
                    "effect: check with quorate user list");
    } else {
        reply = access_reply(node);
        reply->access.acks = spread->acks;
        reply_send(node, &spread->op.origin, reply);
    }
    op_end(node, &spread->op);
}

static void spread_vote(const struct node *node, struct spread *spread, uint64_t member)
{
    spread->votes_missing -= spread->votes_missing && !member_is_dead(node, member);
}

static void spread_round(struct node *node, struct spread *spread, bool needs_majority)
{
    uint32_t voters = 0;

    spread->op.round += 1;
    spread->nodes = memory_grow(spread->nodes, members_count(node) * sizeof *spread->nodes);
    spread->count = 0;
    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t id = member_at(node, i);

        voters += !member_is_dead(node, id);
        if (id != node->settings.self.id && node_reachable(node, id))
            spread->nodes[spread->count++] = id;
    }
    spread->votes_missing = needs_majority ? voters / 2 + 1 : 0;
    spread_vote(node, spread, node->settings.self.id);
    users_send(node, op_asking(&spread->op));
}

static int change(struct node *node, const struct access_entry *entry, unsigned rights,
                  const char **out_text)
{
    struct access after = {0};
    int err = access_change(&node->auth->access, entry, rights, &after);

    *out_text = err ? "the size limit for users and permissions is reached" : NULL;
    if (!err && after.is_on && !access_has_admin(&after)) {
        err = ERR_PRECONDITION;
        *out_text = "this would remove the last admin: create another admin first (quorate user "
                    "grant NAME admin --all)";
    }
    if (!err) {
        err = users_take(node, &after);
        *out_text = err_text(err);
    }
    access_done(&after);
    return err;
}

// While this node caught up, the client may have lost its own permission.
static void change_start(struct node *node, struct spread *spread, const struct request *request)
{
    const struct access_entry *person = access_person(&node->auth->access, request->access.user);
    bool needs_majority = spread->is_catching_up;
    struct access_entry entry;
    const char *text;
    int err = needs_majority ? rights_refusal(node, &spread->who, request, &text) : 0;

    if (!err)
        err = wish_refusal(node, request, person, &text);
    if (!err) {
        entry = entry_of(node, request, person);
        err = change(node, &entry, request->access.rights, &text);
    }
    if (err) {
        reply_error(node, &spread->op.origin, METHOD_ACCESS, err, text);
        op_end(node, &spread->op);
        return;
    }
    spread->is_catching_up = false;
    spread_round(node, spread, needs_majority);
    if (wait_durable(node, node->auth->access_position))
        users_durable(node, &spread->op);
    else
        wait_new(node, WAIT_OP, node->auth->access_position)->op = op_asking(&spread->op);
}

static void spread_go_on(struct node *node, struct spread *spread)
{
    if (spread->is_catching_up && !spread->votes_missing)
        change_start(node, spread, &spread->request);
    else
        spread_look(node, spread);
}

// The switches that are not listed need all members.
static bool grants_access(enum access_action action)
{
    return action == ACCESS_ADD || action == ACCESS_PASSWORD || action == ACCESS_GIVE ||
           action == ACCESS_KEY || action == ACCESS_OFF || action == ACCESS_UNSEAL;
}

static void spread_start(struct node *node, const struct origin *origin,
                         const struct request *request)
{
    const struct identity *who = node->new_request ? &node->new_request->who : NULL;
    struct spread *spread =
        (struct spread *)op_new(node, &spread_form, origin, METHOD_ACCESS, request->timeout_ms);

    if (!who || who->is_node || !grants_access(request->access.action)) {
        change_start(node, spread, request);
        return;
    }
    if (who->user.size && who->user.size <= sizeof spread->user) {
        memcpy(spread->user, who->user.data, who->user.size);
        spread->who = (struct identity){false, slice_of(spread->user, who->user.size), who->proof};
    }
    spread->request = op_copy_request(node, &spread->op, request);
    spread->is_catching_up = true;
    spread_round(node, spread, true);
    spread_go_on(node, spread);
}

void users_request(struct node *node, const struct origin *origin, const struct request *request)
{
    if (!node->topology)
        reply_error(node, origin, METHOD_ACCESS, ERR_NO_CLUSTER, reply_no_cluster(node));
    else if (node->self < 0)
        reply_error(node, origin, METHOD_ACCESS, ERR_NOT_SERVING, users_not_member);
    else if (request->access.action == ACCESS_SHOW)
        access_show(node, origin);
    else if (request->access.action == ACCESS_EXPORT)
        access_export(node, origin);
    else
        spread_start(node, origin, request);
}

// ---- what becomes of it -------------------------------------------------------------------------

static bool spread_forget(struct spread *spread, uint64_t from)
{
    for (uint32_t i = 0; i < spread->count; i++) {
        if (spread->nodes[i] != from)
            continue;
        spread->nodes[i] = spread->nodes[--spread->count];
        return true;
    }
    return false;
}

static void users_answered(struct node *node, struct op *op, uint64_t from,
                           const struct message *message)
{
    struct spread *spread = (struct spread *)op;

    if (spread->is_catching_up && message->err == ERR_STALE) {
        users_send_to(node, from, op_asking(op));
        return;
    }
    if (spread_forget(spread, from) && (!message->err || message->err == ERR_STALE)) {
        spread->acks += !spread->is_catching_up;
        spread_vote(node, spread, from);
    }
    spread_go_on(node, spread);
}

static void users_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    (void)spread_forget((struct spread *)op, peer);
    spread_look(node, (struct spread *)op);
}

static void users_durable(struct node *node, struct op *op)
{
    struct spread *spread = (struct spread *)op;

    spread->is_durable = true;
    spread->acks += 1;
    spread_look(node, spread);
}

// A change that is stored here still spreads to the others.
static void users_timed_out(struct node *node, struct op *op)
{
    struct spread *spread = (struct spread *)op;

    if (spread->is_durable || spread->is_catching_up) {
        spread->count = 0;
        spread_look(node, spread);
        return;
    }
    reply_timeout(node, op, ERR_TIMEOUT,
                  "the change may still take effect: check with quorate user list");
    op_end(node, op);
}

static const struct op_form spread_form = {
    .kind = OP_ACCESS,
    .size = sizeof(struct spread),
    .done = spread_done,
    .answers = {MESSAGE_ACCESSED},
    .answered = users_answered,
    .peer_gone = users_peer_gone,
    .durable = users_durable,
    .timed_out = users_timed_out,
};
