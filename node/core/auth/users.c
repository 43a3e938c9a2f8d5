// SPDX-License-Identifier: Apache-2.0
// A node that has a list sends it over each link that comes up, before anything else; all that
// follows on a link comes later. So who learns of the cluster's record by a node has its list of
// users too, and none begins to serve everybody while the others serve users only.
//
// Besides, nodes tell each other now and then by a digest what they have. Who has something else
// answers with his list. Both have all of it after at most two lists.
//
// Only members get the list, which contains password hashes and API secrets. Other nodes get the
// switch alone, so they serve no client while access is on. Node ids are taken on trust here: they
// are only as good as the authentication on the peer port.
#include "node/core/auth/users.h"

#include "node/core/auth/api.h"
#include "node/core/auth/state.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"
#include "node/data/security/exposure.h"

#include <stdlib.h>

enum { TELL_EVERY_US = 3000000, ALARM_EVERY_US = 60000000 };

const char users_not_member[] = "this node is not a member of the cluster and knows no users; use "
                                "a member, or add this node with quorate cluster plan join";

static const char users_meta[] = "users";

void users_load(struct node *node)
{
    struct buffer bytes = {0};

    if (store_meta_get(node->store, users_meta, &bytes) == 0 &&
        access_decode(buffer_slice(&bytes), &node->auth->access))
        node->auth->access.is_on = true; // and there are no users, until another node has sent them
    if (node->settings.bootstrap.admin.size && !node->auth->access.count)
        node->auth->access.is_on = true;
    node->seals = node->auth->access.seals != SEALS_NONE;
    buffer_done(&bytes);
}

static const struct access_entry *switch_of(const struct access *access)
{
    return access_find(access, &(struct access_entry){0});
}

// Whether this node requires logins although the cluster has not switched access on.
static bool is_held_closed(const struct node *node)
{
    const struct access *access = &node->auth->access;

    return access->is_on && access->count && !switch_of(access);
}

int users_take(struct node *node, const struct access *news)
{
    struct access merged = {0};
    uint64_t position = node->auth->access_position;
    int err = access_merge(&node->auth->access, news, &merged);

    if (!err && merged.digest != node->auth->access.digest)
        err = store_meta_put(node->store, users_meta, buffer_slice(&merged.bytes), &position);
    if (err) {
        access_done(&merged);
        return err;
    }
    if (node->auth->stays_closed && node->topology && node->self >= 0 && !switch_of(&merged))
        merged.is_on = node->auth->access.is_on;
    if (merged.is_on != node->auth->access.is_on)
        node_log(node, LOG_INFO,
                 merged.is_on
                     ? "access is on: clients must authenticate, and permissions are enforced"
                     : "access is off: clients need no authentication");
    if (merged.seals != node->auth->access.seals)
        node_log(node, LOG_INFO, "contexts are %s", access_seals_names[merged.seals]);
    if (merged.digest != node->auth->access.digest)
        node->auth->changed_us = node->now_us;
    access_done(&node->auth->access);
    node->auth->access = merged;
    node->seals = merged.seals != SEALS_NONE;
    node->auth->access_position = position;
    return 0;
}

bool users_changed_since(const struct node *node, uint64_t since_us)
{
    return node->auth->changed_us >= since_us;
}

// The entries have the lowest stamps, so every later change replaces them.
int users_bootstrap(struct node *node)
{
    const struct bootstrap *bootstrap = &node->settings.bootstrap;
    const struct access_entry entries[] = {
        {ACCESS_SWITCH, .stamp = 1, .rights = access_switch(SEALS_NONE)},
        {ACCESS_PERSON, bootstrap->admin, .stamp = 1, .since = 1,
         .secret = bootstrap->admin_secret},
        {ACCESS_GRANT, bootstrap->admin, .stamp = 2, .rights = ACCESS_ADMIN}};
    struct access list = {0};
    int err;

    if (!bootstrap->admin_secret.size || node->auth->access.count)
        return 0;
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        struct access before = list;

        check(access_with(&before, &entries[i], &list) == 0);
        access_done(&before);
    }
    err = users_take(node, &list);
    access_done(&list);
    return err;
}

void users_status(const struct node *node, struct status *status)
{
    struct access_key key;

    status->exposures = node->auth->exposures;
    if (node->auth->access.is_on && !is_held_closed(node))
        status->exposures &= ~(EXPOSED(CLIENT_OPEN) | EXPOSED(HTTP_OPEN) | EXPOSED(REDIS_OPEN));
    else if (node->auth->exposures)
        status->exposures |= EXPOSED(ACCESS_OFF);
    if (!access_key_after(&node->auth->access, (struct slice){0}, &key))
        status->exposures &= ~EXPOSED(SECRETS_PLAIN);
    status->access_bypassable =
        node->auth->access.is_on && node->auth->exposures & EXPOSED(PEER_OPEN);
}

// ---- telling ------------------------------------------------------------------------------------

static void switch_send(struct node *node, uint64_t to)
{
    static const struct access none;
    const struct access_entry *entry = switch_of(&node->auth->access);
    struct message message = {.kind = MESSAGE_ACCESS};
    struct access only;

    if (!entry || !peer_is_linked(node, to))
        return;
    check(access_with(&none, entry, &only) == 0);
    message.access_digest = only.digest;
    message.payload = arena_copy(&node->arena, buffer_slice(&only.bytes));
    access_done(&only);
    node_send(node, to, &message);
}

static void list_send(struct node *node, uint64_t to, uint64_t op, bool whole)
{
    struct message message = {
        .kind = MESSAGE_ACCESS, .op = op, .access_digest = node->auth->access.digest};

    if (!peer_is_linked(node, to))
        return;
    if (whole && node->auth->access.digest)
        message.payload = arena_copy(&node->arena, buffer_slice(&node->auth->access.bytes));
    node_send(node, to, &message);
}

// By id: the table's order must not show.
static void list_send_all(struct node *node, uint64_t op, bool whole)
{
    uint64_t *ids = arena_alloc(&node->arena, (node->peers.count + 1) * sizeof *ids);
    const struct peer *peer;
    size_t count = 0;
    size_t at = 0;

    while ((peer = table_next(&node->peers, &at)))
        ids[count++] = peer->id;
    ids_sort(ids, count, sizeof *ids);
    for (size_t i = 0; i < count; i++) {
        if (member_is(node, ids[i]))
            list_send(node, ids[i], op, whole);
        else
            switch_send(node, ids[i]);
    }
}

void users_send(struct node *node, uint64_t op)
{
    list_send_all(node, op, true);
}

void users_send_to(struct node *node, uint64_t member, uint64_t op)
{
    list_send(node, member, op, true);
}

// The list then reaches a new member before the topology that makes clients call it.
void users_admit(struct node *node, const struct topology *next)
{
    for (uint32_t i = 0; node->auth->access.digest && i < next->member_count; i++) {
        if (!member_is(node, next->members[i].id))
            list_send(node, next->members[i].id, 0, true);
    }
}

void users_linked(struct node *node, const struct peer *peer)
{
    if (!node->auth->access.digest)
        return;
    if (member_is(node, peer->id))
        list_send(node, peer->id, 0, true);
    else
        switch_send(node, peer->id);
    if (node->auth->access.seals && !(peer->features & FEATURE_SEALS))
        node_log(node, LOG_ALARM,
                 "causal contexts are signed, but %s or this node cannot sign them: it has no "
                 "cluster-key",
                 node_name_of(node, peer->id));
}

void users_upkeep(struct node *node)
{
    bool is_expected = node->settings.bootstrap.admin.size;

    if (node->auth->access.is_on && !node->auth->access.count &&
        ((node->topology && node->self >= 0) || !is_expected) &&
        node_once_in(node, &node->auth->access_alarm_us, ALARM_EVERY_US))
        node_log(node, LOG_ALARM, "%s: clients are refused until another node has sent it",
                 is_expected ? "this node has no user list (if the cluster has no users, unset "
                               "secrets and bootstrap-admin; beyond loopback, set insecure)"
                             : "the user list is corrupt on this disk");
    if (is_held_closed(node) && node_once_in(node, &node->auth->access_alarm_us, ALARM_EVERY_US))
        node_log(node, LOG_ALARM,
                 "access is off, but this node requires logins, because it lacks insecure = yes: "
                 "run quorate access on as an admin, or its next start is refused");
    if (!node->auth->access.digest || node->now_us < node->auth->access_due_us)
        return;
    node->auth->access_due_us = node->now_us + TELL_EVERY_US;
    list_send_all(node, 0, false);
}

// ---- being told ---------------------------------------------------------------------------------

// A topology is accepted from any node, because all members may have changed while this one was
// down.
static bool is_open_to_all(enum message_kind kind)
{
    return kind == MESSAGE_TOPOLOGY_GET || kind == MESSAGE_TOPOLOGY || kind == MESSAGE_CLOCK_GET ||
           kind == MESSAGE_CLOCK || kind == MESSAGE_FORWARDED || kind == MESSAGE_ACCESS;
}

bool users_accept(struct node *node, uint64_t from, const struct message *message)
{
    const struct origin origin = {.kind = ORIGIN_PEER, .id = message->op, .peer = from};

    if (!node->auth->access.is_on || !node->topology || member_is(node, from) ||
        from == node->settings.self.id || is_open_to_all(message->kind))
        return true;
    if (message->kind != MESSAGE_FORWARD)
        return false;
    if (node_once_in(node, &node->auth->access_alarm_us, ALARM_EVERY_US))
        node_log(node, LOG_WARNING,
                 "access is on: refusing requests from %s, which is not a member",
                 node_name_of(node, from));
    reply_error(node, &origin, message->request->method, ERR_NOT_SERVING, users_not_member);
    return false;
}

// A node outside the topology cannot change the list.
static bool may_tell(const struct node *node, uint64_t from)
{
    return !node->topology || member_is(node, from);
}

void users_told(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_ACCESSED, .op = message->op};
    uint64_t digest = node->auth->access.digest;
    struct access news;

    if (!may_tell(node, from))
        return;
    if (message->payload.size) // else it only says which list it has
        answer.err = access_decode(message->payload, &news);
    if (message->payload.size && !answer.err) {
        answer.err = users_take(node, &news);
        access_done(&news);
    }
    if (!answer.err && node->auth->access.digest != digest && member_is(node, from))
        node_log(node, LOG_INFO, "users: received a change from %s", node_name_of(node, from));
    if (!answer.err && node->auth->access.digest != message->access_digest &&
        member_is(node, from)) {
        list_send(node, from, 0, true);
        answer.err = ERR_STALE;
    }
    if (message->op)
        answer_when_durable(node, from, &answer, node->auth->access_position);
}

// ---- for drivers (node.h) -----------------------------------------------------------------------

bool node_has_user(const struct node *node, struct slice user)
{
    return access_person(&node->auth->access, user);
}

struct slice node_secret_of(const struct node *node, struct slice user)
{
    const struct access_entry *person = access_person(&node->auth->access, user);

    return person ? person->secret : (struct slice){0};
}

bool node_key_of(const struct node *node, struct slice id, struct access_key *out)
{
    return access_key_find(&node->auth->access, id, out);
}

bool node_key_after(const struct node *node, struct slice id, struct access_key *out)
{
    return access_key_after(&node->auth->access, id, out);
}

void users_stay_closed(struct node *node, bool stays_closed)
{
    node->auth->stays_closed = stays_closed;
}

bool node_asks_who(const struct node *node)
{
    return node->auth->access.is_on;
}

bool node_seals(const struct node *node)
{
    return node->auth->access.seals != SEALS_NONE;
}

bool node_knows(const struct node *node, const struct identity *who)
{
    return !node->auth->access.is_on || access_known(&node->auth->access, who);
}

void node_set_exposures(struct node *node, uint32_t exposures, uint64_t certificate_end_ms)
{
    node->auth->exposures = exposures;
    node->counts.certificate_end_ms = certificate_end_ms;
}

void auth_new(struct node *node)
{
    node->auth = memory_new(sizeof *node->auth);
}

void auth_done(struct node *node)
{
    access_done(&node->auth->access);
    free(node->auth);
}
