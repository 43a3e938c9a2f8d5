// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/typed.h"

#include "node/data/group.h"
#include "node/data/typed.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct arena arena;

static struct slice kept(struct buffer *bytes)
{
    struct slice copy = arena_copy(&arena, buffer_slice(bytes));

    buffer_done(bytes);
    return copy;
}

struct slice typed_key(const char *group, const char *rest)
{
    struct buffer key = {0};

    group_encode(slice_of_text(group), slice_of_text(rest), &key);
    return kept(&key);
}

struct request typed_request(enum method method, const char *group, const char *rest)
{
    struct request request;

    request_init(&request, method);
    request.bucket = slice_of_text("$redis.0");
    request.key = typed_key(group, rest);
    return request;
}

struct request typed_put(const char *group, const char *rest, const char *text)
{
    struct request request = typed_request(METHOD_PUT, group, rest);
    struct buffer value = {0};

    typed_write_text(slice_of_text(text), &value);
    request.write.value = kept(&value);
    return request;
}

const char *typed_shown(struct world *world, uint32_t node, const char *group, const char *rest)
{
    struct request request = typed_request(METHOD_GET, group, rest);
    struct world_reply reply = query(world, node, &request);
    struct typed_view view;

    assert_int_equal(reply.err, 0);
    typed_view(reply.reply->kv.versions, reply.reply->kv.version_count, &view);
    assert_int_equal(reply.reply->kv.found, view.kind != TYPED_NOTHING);
    if (view.kind == TYPED_NUMBER)
        return arena_text(&arena, "%" PRIi64, view.number);
    return arena_text(&arena, "%.*s", (int)view.text.size, (const char *)view.text.data);
}

void typed_add_ok(struct world *world, uint32_t node, const char *group, int64_t amount,
                  int64_t total)
{
    struct request request = typed_request(METHOD_ADD, group, "");
    struct world_reply reply;

    request.write.amount = amount;
    reply = query(world, node, &request);
    assert_int_equal(reply.err, 0);
    assert_int_equal(reply.reply->kv.number, total);
}
