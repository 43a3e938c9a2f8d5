// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/ask.h"

#include "base/err.h"
#include "client/lib/machine/result.h"
#include "node/wire/rpc.h"

#include <stdio.h>

void ask_refuse(struct ask *ask, int err, const char *why)
{
    if (ask->refused)
        return;
    ask->refused = err;
    (void)snprintf(ask->why, sizeof ask->why, "%s", why);
}

void ask_measure_most(struct ask *ask, const char *what, size_t size, size_t size_max)
{
    char why[sizeof ask->why];

    if (size <= size_max)
        return;
    (void)snprintf(why, sizeof why, "the %s has %zu bytes: at most %zu are allowed", what, size,
                   size_max);
    ask_refuse(ask, ERR_TOO_LARGE, why);
}

void ask_measure(struct ask *ask, const char *what, size_t size, size_t size_max)
{
    char why[sizeof ask->why];

    if (size > 0) {
        ask_measure_most(ask, what, size, size_max);
        return;
    }
    (void)snprintf(why, sizeof why, "the %s is empty", what);
    ask_refuse(ask, ERR_INVALID, why);
}

static struct slice bucket_or_default(struct quorate_bytes bucket)
{
    return bucket.size > 0 ? slice_of_bytes(bucket) : slice_of_text("default");
}

struct ask ask_of(enum method method, uint32_t timeout_ms)
{
    struct ask ask = {0};

    request_init(&ask.request, method);
    ask.request.timeout_ms = timeout_ms > TIMEOUT_MS_MAX ? TIMEOUT_MS_MAX : timeout_ms;
    return ask;
}

static struct ask ask_of_key(enum method method, uint32_t timeout_ms, struct quorate_key key)
{
    struct ask ask = ask_of(method, timeout_ms);

    ask.request.bucket = bucket_or_default(key.bucket);
    ask.request.key = slice_of_bytes(key.key);
    ask_measure(&ask, "bucket name", ask.request.bucket.size, BUCKET_SIZE_MAX);
    if (!bucket_is_redis(ask.request.bucket))
        ask_measure(&ask, "key", key.key.size, KEY_SIZE_MAX);
    return ask;
}

struct ask ask_get(struct quorate_key key, const struct quorate_get_options *options)
{
    static const struct quorate_get_options defaults;
    const struct quorate_get_options *from = options ? options : &defaults;
    struct ask ask = ask_of_key(METHOD_GET, from->timeout_ms, key);

    ask.request.r = level_of_public(from->r);
    ask.request.pr = level_of_public(from->pr);
    ask.request.strict = from->strict;
    ask.request.explain = from->explain;
    return ask;
}

static struct ask ask_write(enum method method, struct quorate_key key,
                            const struct quorate_put_options *options)
{
    static const struct quorate_put_options defaults;
    const struct quorate_put_options *from = options ? options : &defaults;
    struct ask ask = ask_of_key(method, from->timeout_ms, key);

    ask.request.w = level_of_public(from->w);
    ask.request.pw = level_of_public(from->pw);
    ask.request.strict = from->strict;
    ask.request.explain = from->explain;
    ask.request.write.ttl_ms = from->ttl_ms;
    ask.request.write.has_token = from->context.size > 0;
    ask.request.write.token = slice_of_bytes(from->context);
    ask.request.write.blind = (enum blind)from->blind;
    return ask;
}

struct ask ask_put(struct quorate_key key, struct quorate_bytes value,
                   const struct quorate_put_options *options)
{
    struct ask ask = ask_write(METHOD_PUT, key, options);

    ask.request.write.value = slice_of_bytes(value);
    ask_measure_most(&ask, "value", value.size, REPLY_FRAME_MAX / 2);
    return ask;
}

struct ask ask_delete(struct quorate_key key, const struct quorate_put_options *options)
{
    struct ask ask = ask_write(METHOD_DELETE, key, options);

    ask.request.write.ttl_ms = 0;
    return ask;
}

struct ask ask_expire(struct quorate_key key, uint64_t ttl_ms,
                      const struct quorate_expire_options *options)
{
    static const struct quorate_expire_options defaults;
    const struct quorate_expire_options *from = options ? options : &defaults;
    struct quorate_put_options write = {.w = from->w,
                                        .pw = from->pw,
                                        .strict = from->strict,
                                        .explain = from->explain,
                                        .ttl_ms = ttl_ms,
                                        .timeout_ms = from->timeout_ms};
    struct ask ask = ask_write(METHOD_EXPIRE, key, &write);

    ask.request.r = level_of_public(from->r);
    ask.request.set = EXPIRE_SET_TTL;
    return ask;
}

struct ask ask_scan(const struct quorate_scan_options *options)
{
    static const struct quorate_scan_options defaults;
    const struct quorate_scan_options *from = options ? options : &defaults;
    struct ask ask = ask_of(METHOD_SCAN, from->timeout_ms);

    ask.request.list.shard = from->shard;
    ask.request.list.after = slice_of_bytes(from->after);
    ask.request.list.items_max = from->items_max;
    return ask;
}

struct ask ask_bucket_show(struct quorate_bytes bucket)
{
    struct ask ask = ask_of(METHOD_BUCKET_SHOW, 0);

    ask.request.bucket = bucket_or_default(bucket);
    ask_measure(&ask, "bucket name", ask.request.bucket.size, BUCKET_SIZE_MAX);
    return ask;
}

struct ask ask_node(enum method method, const char *address, uint32_t timeout_ms)
{
    struct ask ask = ask_of(method, timeout_ms);

    ask.address = address;
    return ask;
}

struct ask ask_member(enum method method, uint64_t member, uint32_t timeout_ms)
{
    struct ask ask = ask_of(method, timeout_ms);

    ask.request.about = member;
    return ask;
}

struct ask ask_if(enum condition condition, struct ask write)
{
    struct request *request = &write.request;

    request->write.condition = condition;
    request->write.blind = BLIND_DEFAULT;
    if (condition != CONDITION_UNCHANGED) {
        request->write.has_token = false;
        request->write.token = (struct slice){0};
    } else if (!request->write.has_token) {
        ask_refuse(&write, ERR_INVALID,
                   "the condition requires a causal context to compare the key with");
    }
    return write;
}

struct ask ask_get_latest(const char *address, struct quorate_key key,
                          const struct quorate_get_options *options)
{
    struct ask ask = ask_get(key, options);

    ask.address = address;
    ask.request.latest = true;
    return ask;
}

// ---- buckets of types ---------------------------------------------------------------------------

bool ask_has_type(const struct ask *ask)
{
    enum method method = ask->request.method;

    return method_has_key(method) && !ask->is_record &&
           (ask->kind != GROUP_TEXT || method == METHOD_ADD ||
            bucket_is_redis(ask->request.bucket));
}

struct ask ask_field(enum group_kind kind, struct quorate_bytes field, struct ask ask)
{
    ask.kind = kind;
    ask.field = slice_of_bytes(field);
    return ask;
}

struct ask ask_add(struct quorate_key key, int64_t amount,
                   const struct quorate_put_options *options)
{
    struct ask ask = ask_write(METHOD_ADD, key, options);

    ask.request.write.ttl_ms = 0;
    ask.request.write.has_token = false;
    ask.request.write.token = (struct slice){0};
    ask.request.write.blind = BLIND_DEFAULT;
    ask.request.write.amount = amount;
    return ask;
}

struct ask ask_fields(enum group_kind kind, struct quorate_key key,
                      const struct quorate_fields_options *options)
{
    static const struct quorate_fields_options defaults;
    const struct quorate_fields_options *from = options ? options : &defaults;
    struct ask ask = ask_of_key(METHOD_GROUP, from->timeout_ms, key);

    ask.kind = kind;
    ask.request.r = level_of_public(from->r);
    ask.request.list.after = slice_of_bytes(from->after);
    ask.request.list.items_max = from->items_max;
    return ask;
}

struct ask ask_range(enum group_kind kind, struct quorate_key key,
                     const struct quorate_range_options *options)
{
    static const struct quorate_range_options defaults;
    const struct quorate_range_options *range = options ? options : &defaults;
    struct quorate_fields_options page = {range->r, range->after, range->items_max,
                                          range->timeout_ms};
    struct ask ask = ask_fields(kind, key, &page);

    ask.request.list.ordered = true;
    ask.request.list.reverse = range->reverse;
    ask.request.list.from = slice_of_bytes(range->from);
    ask.request.list.to = slice_of_bytes(range->to);
    return ask;
}
