// SPDX-License-Identifier: Apache-2.0
// A change is described when its request arrives and logged when its outcome is known. A request
// that is refused within its first step has changed nothing and needs no permission to send, so its
// line is rate-limited. No other line about a change is ever left out.
#include "node/io/loop/audit.h"

#include "base/check.h"
#include "base/err.h"
#include "node/io/loop/listener.h"

#include <inttypes.h>
#include <stdlib.h>

enum { TEXT_MAX = 700 }; // bytes of one quoted text, so that a line keeps its last field

struct audit_change {
    struct buffer who, what;
};

// ---- fields -------------------------------------------------------------------------------------

static void add_text(struct buffer *out, const char *name, struct slice text)
{
    size_t end, at = 0;

    buffer_add_format(out, " %s=\"", name);
    for (end = out->size + TEXT_MAX; at < text.size && out->size < end; at++) {
        uint8_t byte = text.data[at];

        if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\')
            buffer_add_format(out, "\\x%02x", byte);
        else
            buffer_add_u8(out, byte);
    }
    buffer_add_format(out, at < text.size ? "...\"" : "\"");
}

void audit_add_source(struct buffer *who, const struct audit_source *source)
{
    size_t size = source->user.size < ACCESS_USER_MAX ? source->user.size : ACCESS_USER_MAX;
    char from[ADDRESS_TEXT];

    add_text(who, "user", slice_of(source->user.data, size));
    buffer_add_format(who, " port=%s from=%s", source->port,
                      source->stream ? peer_text(source->stream, from) : "local");
}

static void line_write(struct slice who, const char *result, const struct buffer *what)
{
    log_always("audit:%.*s result=%s%.*s", (int)who.size, (const char *)who.data, result,
               (int)what->size, (const char *)what->data);
}

// ---- what a request changes ---------------------------------------------------------------------

static void add_grant(struct buffer *out, const struct request *request)
{
    buffer_add_format(out, " rights=");
    access_add_rights(out, request->access.rights);
    if (request->bucket.size)
        add_text(out, "bucket", request->bucket);
    else
        buffer_add_format(out, " buckets=all");
    if (request->access.prefix.size)
        add_text(out, "prefix", request->access.prefix);
}

static void add_access(struct buffer *out, const struct request *request)
{
    enum access_action action = request->access.action;
    bool is_switch = action < ACCESS_ADD || action > ACCESS_REMOVE_KEY;

    buffer_add_format(out, " action=\"%s %s\"", is_switch ? "access" : "user",
                      access_action_names[action]);
    if (!is_switch)
        add_text(out, "name", request->access.user);
    if (action == ACCESS_GIVE || action == ACCESS_TAKE)
        add_grant(out, request);
    // A malformed id may be a whole token that was pasted by mistake.
    if ((action == ACCESS_KEY || action == ACCESS_REMOVE_KEY) &&
        access_key_id_is_good(request->access.key_id))
        add_text(out, "id", request->access.key_id);
}

static void add_level(struct buffer *out, const char *name, int level)
{
    if (level <= LEVEL_DEFAULT && level >= LEVEL_LAST)
        buffer_add_format(out, " %s=%s", name, level_name(level));
    else
        buffer_add_format(out, " %s=%d", name, level);
}

static void add_properties(struct buffer *out, const struct request *request)
{
    const struct bucket_properties *properties = &request->bucket_set.properties;

    buffer_add_format(out, " action=\"bucket %s\"", request->bucket_set.reset ? "reset" : "set");
    if (request->bucket.size)
        add_text(out, "bucket", request->bucket);
    else
        buffer_add_format(out, " buckets=defaults");
    if (request->set & BUCKET_SET_CONFLICT)
        buffer_add_format(out, " conflict=%s", conflict_names[properties->conflict]);
    if (request->set & BUCKET_SET_R)
        add_level(out, "r", properties->r);
    if (request->set & BUCKET_SET_W)
        add_level(out, "w", properties->w);
    if (request->set & BUCKET_SET_PR)
        add_level(out, "pr", properties->pr);
    if (request->set & BUCKET_SET_PW)
        add_level(out, "pw", properties->pw);
    if (request->set & BUCKET_SET_TTL)
        buffer_add_format(out, " ttl_ms=%" PRIu64, properties->ttl_ms);
    if (request->set & BUCKET_SET_STRICT)
        buffer_add_format(out, " strict=%s", properties->strict ? "yes" : "no");
    if (request->set & BUCKET_SET_MAX_RATE)
        buffer_add_format(out, " max_rate=%" PRIu64, properties->quota.max_rate);
    if (request->set & BUCKET_SET_MAX_BYTES)
        buffer_add_format(out, " max_bytes=%" PRIu64, properties->quota.max_bytes);
}

static bool is_change(const struct request *request)
{
    return request->method == METHOD_BUCKET_SET || request->method == METHOD_CLUSTER_INIT ||
           (request->method == METHOD_ACCESS && request->access.action != ACCESS_SHOW) ||
           (request->method == METHOD_PLAN && request->plan.action != PLAN_SHOW);
}

static void add_change(struct buffer *out, const struct request *request)
{
    if (request->method == METHOD_ACCESS)
        add_access(out, request);
    else if (request->method == METHOD_BUCKET_SET)
        add_properties(out, request);
    else if (request->method == METHOD_PLAN)
        buffer_add_format(out, " action=\"cluster plan %s\"",
                          plan_action_names[request->plan.action]);
    else
        buffer_add_format(
            out, " action=\"cluster init\" nodes=%" PRIu32 " shards=%" PRIu32 " replicas=%" PRIu32,
            request->init.nodes, request->init.shards, request->init.replicas);
    if (request->method == METHOD_PLAN && request->plan.steps.size)
        add_text(out, "steps", request->plan.steps);
    if (request->method == METHOD_CLUSTER_INIT && request->init.regions.size)
        add_text(out, "regions", request->init.regions);
    if (request->method == METHOD_CLUSTER_INIT && request->init.partners)
        buffer_add_format(out, " partners=%" PRIu32, request->init.partners);
}

// ---- changes ------------------------------------------------------------------------------------

static struct audit_change *change_new(const struct audit_source *source)
{
    struct audit_change *change = memory_new(sizeof *change);

    audit_add_source(&change->who, source);
    return change;
}

static void change_free(struct audit_change *change)
{
    buffer_done(&change->who);
    buffer_done(&change->what);
    free(change);
}

struct audit_change *audit_change_new(const struct audit_source *source, struct slice action,
                                      struct slice bucket)
{
    struct audit_change *change = change_new(source);

    add_text(&change->what, "action", action);
    add_text(&change->what, "bucket", bucket);
    return change;
}

void audit_change_end(struct audit_change *change, const char *result)
{
    if (result)
        line_write(buffer_slice(&change->who), result, &change->what);
    change_free(change);
}

void audit_step_begin(struct audit *audit, const struct audit_source *source,
                      const struct event *event)
{
    struct audit_change *change;

    audit->asking = source;
    audit->ticket = event->ticket;
    if (!is_change(event->request))
        return;
    change = change_new(source);
    add_change(&change->what, event->request);
    table_set(&audit->changes, event->ticket, change);
}

void audit_step_end(struct audit *audit)
{
    audit->asking = NULL;
}

static bool may_log(struct log_limit *limit)
{
    return log_limit_pass(limit, uv_hrtime() / 1000);
}

static void refusal_write(struct slice who, const char *result, struct slice why)
{
    struct buffer what = {0};

    add_text(&what, "reason", why);
    line_write(who, result, &what);
    buffer_done(&what);
}

static void source_refused(struct log_limit *limit, const struct audit_source *source,
                           const char *result, struct slice why)
{
    struct buffer who = {0};

    if (!may_log(limit))
        return;
    audit_add_source(&who, source);
    refusal_write(buffer_slice(&who), result, why);
    buffer_done(&who);
}

void audit_reply(struct audit *audit, uint64_t ticket, const struct reply *reply)
{
    struct audit_change *change = audit->changes.count ? table_find(&audit->changes, ticket) : NULL;
    bool is_refused = reply && reply->err && audit->asking && audit->ticket == ticket;

    if (!change) {
        if (is_refused && reply->err == ERR_DENIED)
            source_refused(&audit->refusals, audit->asking, err_code(ERR_DENIED), reply->text);
        return;
    }
    table_remove(&audit->changes, ticket);
    if (is_refused && !may_log(&audit->refusals))
        change_free(change);
    else
        audit_change_end(change, !reply ? "UNKNOWN" : reply->err ? err_code(reply->err) : "OK");
}

void audit_done(struct audit *audit)
{
    struct audit_change *change;
    size_t at = 0;

    while ((change = table_next(&audit->changes, &at)))
        audit_change_end(change, "UNKNOWN");
    table_done(&audit->changes);
}

// ---- refusals by the front ends -----------------------------------------------------------------

static const char login_failed[] = "LOGIN_FAILED";

void audit_denied(struct audit *audit, const struct audit_source *source, const char *why)
{
    source_refused(&audit->refusals, source, err_code(ERR_DENIED), slice_of_text(why));
}

void audit_login_failed(struct audit *audit, const struct audit_source *source, const char *why)
{
    source_refused(&audit->logins, source, login_failed, slice_of_text(why));
}

void audit_login_failed_by(struct audit *audit, struct slice who, const char *why)
{
    if (may_log(&audit->logins))
        refusal_write(who, login_failed, slice_of_text(why));
}
