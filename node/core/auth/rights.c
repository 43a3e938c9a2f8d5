// SPDX-License-Identifier: Apache-2.0
// Rights are looked at once, where a request enters the cluster: what nodes forward to each other
// has been looked at.
#include "node/core/auth/rights.h"

#include "base/text.h"
#include "node/core/auth/state.h"
#include "node/core/auth/users.h"
#include "node/core/runtime/action.h"
#include "node/data/group.h"

#include <assert.h>

enum place {
    PLACE_UNSET,
    PLACE_OPEN,   // anybody: a client finds out by it whom it speaks to
    PLACE_USER,   // any user
    PLACE_KEY,    // who has the right for the key
    PLACE_LIST,   // for all keys that are listed
    PLACE_BUCKET, // for the whole bucket; without one, for all
    PLACE_INSIDE, // who has any right in the bucket
    PLACE_ALL     // for all buckets
};

struct rule {
    enum place place;
    unsigned rights;
};

// A new method stands here before anything else is built.
static const struct rule rules[] = {
    [METHOD_PING] = {PLACE_OPEN, 0},
    [METHOD_GET] = {PLACE_KEY, ACCESS_READ},
    [METHOD_PUT] = {PLACE_KEY, ACCESS_WRITE},
    [METHOD_DELETE] = {PLACE_KEY, ACCESS_WRITE},
    [METHOD_SCAN] = {PLACE_ALL, ACCESS_READ},
    [METHOD_BUCKET_SET] = {PLACE_BUCKET, ACCESS_ADMIN},
    [METHOD_BUCKET_SHOW] = {PLACE_INSIDE, 0},
    [METHOD_CLUSTER_INIT] = {PLACE_ALL, ACCESS_ADMIN},
    [METHOD_TOPOLOGY] = {PLACE_USER, 0},
    [METHOD_STATUS] = {PLACE_USER, 0},
    [METHOD_REPLICAS] = {PLACE_ALL, ACCESS_READ},
    [METHOD_HELD] = {PLACE_ALL, ACCESS_READ},
    [METHOD_COMPACT] = {PLACE_ALL, ACCESS_ADMIN},
    [METHOD_PLAN] = {PLACE_ALL, ACCESS_ADMIN},
    [METHOD_EXPIRE] = {PLACE_KEY, ACCESS_WRITE},
    [METHOD_KEYS] = {PLACE_LIST, ACCESS_READ},
    [METHOD_ADD] = {PLACE_KEY, ACCESS_WRITE}, // and read: see rights_refusal
    [METHOD_GROUP] = {PLACE_KEY, ACCESS_READ},
    [METHOD_LOGIN] = {PLACE_OPEN, 0},
    [METHOD_ACCESS] = {PLACE_ALL, ACCESS_ADMIN},
    [METHOD_SIZES] = {PLACE_ALL, ACCESS_READ},
    [METHOD_TOP] = {PLACE_ALL, ACCESS_READ},
    [METHOD_SLOW] = {PLACE_ALL, ACCESS_READ},
    [METHOD_CHANGES] = {PLACE_LIST, ACCESS_READ},
};
static_assert(sizeof rules / sizeof *rules == METHOD_COUNT, "each method says what it needs");

// What only shows is for all users; and everybody may change his own password.
static struct rule rule_of(const struct identity *who, const struct request *request)
{
    static const struct rule user = {PLACE_USER, 0};
    static const struct rule listed = {PLACE_BUCKET, ACCESS_READ};
    bool shows = (request->method == METHOD_PLAN && request->plan == PLAN_SHOW) ||
                 (request->method == METHOD_COMPACT && !request->start);
    bool own = request->method == METHOD_ACCESS && request->access == ACCESS_PASSWORD &&
               who->user.size && slice_equal(request->user, who->user);

    if (request->method == METHOD_PING && request->about) // relayed: it costs peer traffic
        return user;
    if (request->method == METHOD_SCAN && request->bucket.size)
        return listed;
    if (request->method == METHOD_CHANGES && !request->bucket.size)
        return rules[METHOD_SCAN];
    if (request->method == METHOD_SLOW && request->reset)
        return (struct rule){PLACE_ALL, ACCESS_ADMIN};
    check(request->method < METHOD_COUNT && rules[request->method].place != PLACE_UNSET);
    return shows || own ? user : rules[request->method];
}

// Of what begins so: a prefix that does not name a whole group stands for all.
static struct slice listed_name(const struct request *request)
{
    struct slice group = {0}, rest;

    if (!bucket_is_redis(request->bucket) || request->method == METHOD_CHANGES)
        return request->prefix;
    (void)group_decode(request->prefix, &group, &rest);
    return group;
}

static bool is_allowed(const struct access *access, struct slice user, const struct rule *rule,
                       const struct request *request)
{
    const struct slice all = {0};

    switch (rule->place) {
    case PLACE_OPEN:
    case PLACE_USER:
        return true;
    case PLACE_KEY:
        return access_allows(access, user, rule->rights, request->bucket,
                             group_name(request->bucket, request->key));
    case PLACE_LIST:
        return access_allows(access, user, rule->rights, request->bucket, listed_name(request));
    case PLACE_BUCKET:
        return access_allows(access, user, rule->rights, request->bucket, all);
    case PLACE_INSIDE:
        return !request->bucket.size || access_enters(access, user, request->bucket);
    case PLACE_ALL:
        return access_allows(access, user, rule->rights, all, all);
    case PLACE_UNSET:
        break;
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
                               const struct rule *rule, const struct request *request)
{
    const char *title = request->method == METHOD_COUNT ? "" : method_title(request->method);
    bool whole = rule->place == PLACE_ALL || !request->bucket.size;
    const char *user = shown(node, who->user);
    const char *where = whole ? "all buckets" : shown(node, request->bucket);

    if (rule->place == PLACE_INSIDE)
        return arena_text(&node->arena, "%s has no permission in %s: an admin can grant one", user,
                          where);
    return arena_text(&node->arena, "%s%s%s lacks %s permission %s %s: an admin can grant it",
                      title, *title ? ": " : "", user, right_name(rule->rights),
                      rule->place == PLACE_KEY ? "for this key in" : "for", where);
}

static int refusal(struct node *node, const struct identity *who, const struct rule *rule,
                   const struct request *request, const char **out_text)
{
    if (rule->place == PLACE_OPEN)
        return 0;
    if (node->topology && node->self < 0) {
        *out_text = users_not_member;
        return ERR_NOT_SERVING;
    }
    if (!access_known(&node->auth->access, who))
        *out_text = nobody_text(node, who);
    else if (!is_allowed(&node->auth->access, who->user, rule, request))
        *out_text = denied_text(node, who, rule, request);
    else
        return 0;
    return ERR_DENIED;
}

int rights_refusal(struct node *node, const struct identity *who, const struct request *request,
                   const char **out_text)
{
    struct rule rule;
    int err;

    if (!node->auth->access.is_on || who->is_node)
        return 0;
    rule = rule_of(who, request);
    err = refusal(node, who, &rule, request, out_text);
    // The reply to an add is the value, and so is the amount at which it overflows.
    if (!err && request->method == METHOD_ADD)
        err = refusal(node, who, &rules[METHOD_GET], request, out_text);
    return err;
}

bool rights_hide_key(const struct node *node, const struct identity *who,
                     const struct request *request)
{
    return request->condition != CONDITION_NONE && node->auth->access.is_on && !who->is_node &&
           !is_allowed(&node->auth->access, who->user, &rules[METHOD_GET], request);
}

int rights_refusal_in(struct node *node, const struct identity *who, unsigned rights,
                      struct slice bucket, const char **out_text)
{
    const struct request request = {.method = METHOD_COUNT, .bucket = bucket};
    const struct rule rule = {rights ? PLACE_BUCKET : PLACE_INSIDE, rights};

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
    if (!event->request->has_token || event->seal == SEAL_HOLDS ||
        node->auth->access.seals != SEALS_ONLY)
        return 0;
    *out_text = event->seal == SEAL_BROKEN
                    ? "this cluster did not issue this causal context for this key: get the key "
                      "again and use the context that it returns"
                    : "the causal context is unsigned, and this cluster accepts only signed ones: "
                      "get the key again and use the context that it returns";
    return ERR_TOKEN;
}
