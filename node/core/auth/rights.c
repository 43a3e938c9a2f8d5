// SPDX-License-Identifier: Apache-2.0
// Rights are looked at once, where a request enters the cluster: what nodes forward to each other
// has been looked at.
#include "node/core/auth/rights.h"

#include "base/text.h"
#include "node/core/auth/state.h"
#include "node/core/auth/users.h"
#include "node/core/runtime/action.h"
#include "node/data/group.h"
#include "node/data/loss/loss.h"
#include "node/data/security/access_key.h"

// What only shows is for all users; and everybody may change his own password.
static struct permission rule_of(const struct identity *who, const struct request *request)
{
    static const struct permission user = {SCOPE_USER, 0};
    static const struct permission listed = {SCOPE_BUCKET, ACCESS_READ};
    bool shows = (request->method == METHOD_PLAN && request->plan.action == PLAN_SHOW &&
                  !loss_step_is(request->plan.steps)) ||
                 (request->method == METHOD_COMPACT && !request->compact.start);
    bool own = request->method == METHOD_ACCESS && request->access.action == ACCESS_PASSWORD &&
               who->user.size && slice_equal(request->access.user, who->user);

    if (request->method == METHOD_PING && request->about) // relayed: it costs peer traffic
        return user;
    if (request->method == METHOD_SCAN && request->bucket.size)
        return listed;
    if (request->method == METHOD_CHANGES && !request->bucket.size)
        return method_rows[METHOD_SCAN].permission;
    if (request->method == METHOD_SLOW && request->slow.reset)
        return (struct permission){SCOPE_ALL, ACCESS_ADMIN};
    return shows || own ? user : method_rows[request->method].permission;
}

// Of what begins so: a prefix that does not name a whole group stands for all.
static struct slice listed_name(const struct request *request)
{
    struct slice group = {0}, rest;

    if (request->method == METHOD_CHANGES)
        return request->feed.prefix;
    if (!bucket_class_of(request->bucket)->has_kinds)
        return request->list.prefix;
    (void)group_decode(request->list.prefix, &group, &rest);
    return group;
}

static bool is_allowed(const struct access *access, struct slice user,
                       const struct permission *rule, const struct request *request)
{
    const struct slice all = {0};

    switch (rule->scope) {
    case SCOPE_OPEN:
    case SCOPE_USER:
        return true;
    case SCOPE_KEY:
        return access_allows(access, user, rule->rights, request->bucket,
                             group_name(request->bucket, request->key));
    case SCOPE_LIST:
        return access_allows(access, user, rule->rights, request->bucket, listed_name(request));
    case SCOPE_BUCKET:
        return access_allows(access, user, rule->rights, request->bucket, all);
    case SCOPE_INSIDE:
        return !request->bucket.size || access_enters(access, user, request->bucket);
    case SCOPE_ALL:
        return access_allows(access, user, rule->rights, all, all);
    }
    return false;
}

static const char *right_name(unsigned rights)
{
    return rights == ACCESS_READ ? "read" : rights == ACCESS_WRITE ? "write" : "admin";
}

static const char *shown(struct node *node, struct slice text)
{
    node->scratch.size = 0;
    text_add_shown(&node->scratch, text);
    return arena_text(&node->arena, "%.*s", (int)node->scratch.size, (char *)node->scratch.data);
}

static const char *nobody_text(struct node *node, const struct identity *who)
{
    if (!who->user.size)
        return "authentication required: log in (--user NAME)";
    return arena_text(&node->arena,
                      "user %s does not exist, or the password has changed: log in again",
                      shown(node, who->user));
}

// With what the client asked before it, if it was asked in our words.
static const char *denied_text(struct node *node, const struct identity *who,
                               const struct permission *rule, const struct request *request)
{
    const char *title = request->method == METHOD_COUNT ? "" : method_title(request->method);
    bool whole = rule->scope == SCOPE_ALL || !request->bucket.size;
    const char *user = shown(node, who->user);
    const char *where = whole ? "all buckets" : shown(node, request->bucket);

    if (rule->scope == SCOPE_INSIDE)
        return arena_text(&node->arena, "%s has no permission in %s: an admin can grant one", user,
                          where);
    return arena_text(&node->arena, "%s%s%s lacks %s permission %s %s: an admin can grant it",
                      title, *title ? ": " : "", user, right_name(rule->rights),
                      rule->scope == SCOPE_KEY ? "for this key in" : "for", where);
}

// A node that is not yet a member receives only one entry, the switch (users.c).
static bool awaits_users(const struct node *node)
{
    uint32_t entries = node->auth->access.count;

    return entries == 1 || (entries == 0 && node->settings.bootstrap.admin.size);
}

static int refusal(struct node *node, const struct identity *who, const struct permission *rule,
                   const struct request *request, const char **out_text)
{
    if (rule->scope == SCOPE_OPEN)
        return 0;
    if (node->topology && node->self < 0) {
        *out_text = users_not_member;
        return ERR_NOT_SERVING;
    }
    if (who->user.size && awaits_users(node)) {
        *out_text = node->topology ? "this node has not received the list of users yet: retry"
                                   : "no cluster yet: this node is waiting for the nodes that its "
                                     "settings bootstrap and join name; see its log";
        return node->topology ? ERR_NOT_SERVING : ERR_NO_CLUSTER;
    }
    if (!access_known(&node->auth->access, who))
        *out_text = nobody_text(node, who);
    else if (!is_allowed(&node->auth->access, who->user, rule, request))
        *out_text = denied_text(node, who, rule, request);
    else
        return 0;
    return ERR_DENIED;
}

static bool is_backup_of_users(const struct access *access, const struct identity *who,
                               const struct request *request)
{
    return request->method == METHOD_ACCESS &&
           (request->access.action == ACCESS_SHOW || request->access.action == ACCESS_EXPORT) &&
           access_known(access, who) && access_backs_up(access, who->user);
}

// With an unencrypted API secret (node/io/auth/access_keys.h), a backup user could write.
static int export_refusal(const struct access *access, const char **out_text)
{
    struct access_key key;

    *out_text = "the backup permission cannot export unencrypted API secrets: run the nodes with "
                "cluster-key and peer-proof, or back up as an admin";
    for (uint32_t i = 0; i < access->count; i++) {
        if (access_key_read(&access->entries[i], &key) && key.secret.data[0] == 0)
            return ERR_DENIED;
    }
    return 0;
}

int rights_refusal(struct node *node, const struct identity *who, const struct request *request,
                   const char **out_text)
{
    struct permission rule;
    int err;

    if (!node->auth->access.is_on || who->is_node)
        return 0;
    rule = rule_of(who, request);
    err = refusal(node, who, &rule, request, out_text);
    if (err == ERR_DENIED && is_backup_of_users(&node->auth->access, who, request))
        return request->access.action == ACCESS_EXPORT
                   ? export_refusal(&node->auth->access, out_text)
                   : 0;
    // The reply to an add is the value, and so is the amount at which it overflows.
    if (!err && request->method == METHOD_ADD)
        err = refusal(node, who, &method_rows[METHOD_GET].permission, request, out_text);
    return err;
}

bool rights_hide_key(const struct node *node, const struct identity *who,
                     const struct request *request)
{
    return node->auth->access.is_on && request_write(request)->condition && !who->is_node &&
           !is_allowed(&node->auth->access, who->user, &method_rows[METHOD_GET].permission,
                       request);
}

int rights_refusal_in(struct node *node, const struct identity *who, unsigned rights,
                      struct slice bucket, const char **out_text)
{
    const struct request request = {.method = METHOD_COUNT, .bucket = bucket};
    const struct permission rule = {rights ? SCOPE_BUCKET : SCOPE_INSIDE, rights};

    if (!node->auth->access.is_on || who->is_node)
        return 0;
    return refusal(node, who, &rule, &request, out_text);
}

// ---- causal contexts ----------------------------------------------------------------------------

enum { SEAL_ALARM_US = 60000000 };

// Nodes with different keys notice it before anybody is refused for that.
static void seal_complain(struct node *node, const struct request *request)
{
    if (node->auth->access.seals && node_once_in(node, &node->auth->seal_alarm_us, SEAL_ALARM_US))
        node_log(node, LOG_ALARM,
                 "a client sent a causal context that no cluster-key of this node has signed, for "
                 "%s: either it is forged, or the nodes have different keys",
                 key_title(node, &(struct key){.bucket = request->bucket, .key = request->key}));
}

int context_refusal(struct node *node, const struct event *event, const char **out_text)
{
    if (event->seal == SEAL_BROKEN)
        seal_complain(node, event->request);
    if (node->auth->access.seals != SEALS_ONLY || event->seal == SEAL_HOLDS ||
        !request_write(event->request)->has_token)
        return 0;
    *out_text = event->seal == SEAL_BROKEN
                    ? "this cluster did not issue this causal context for this key: get the key "
                      "again and use the context that it returns"
                    : "the causal context is unsigned, and this cluster accepts only signed ones: "
                      "get the key again and use the context that it returns";
    return ERR_TOKEN;
}
