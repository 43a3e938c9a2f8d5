// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/consumer.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

struct consumer *consumer_new(uint32_t nodes, uint32_t replicas, uint64_t feed_bytes)
{
    struct world_settings settings = {
        .nodes = nodes, .seed = 1, .delay_us_max = 500, .feed_bytes = feed_bytes};

    return consumer_new_in(&settings, replicas);
}

struct consumer *consumer_new_in(const struct world_settings *settings, uint32_t replicas)
{
    struct consumer *consumer = calloc(1, sizeof *consumer);

    consumer->world = world_new(settings);
    assert_int_equal(world_init(consumer->world, 4, replicas), 0);
    world_run(consumer->world, 3 * SECOND_US);
    request_init(&consumer->request, METHOD_CHANGES);
    consumer->request.bucket = slice_of_text("b");
    return consumer;
}

void consumer_free(struct consumer *consumer)
{
    world_free(consumer->world);
    free(consumer);
}

void consumer_write(struct consumer *consumer, uint32_t node, int from, int to, const char *value)
{
    for (int i = from; i < to; i++) {
        char key[16];
        struct request request;

        snprintf(key, sizeof key, "%d", i);
        request = *value ? query_put(key, value) : query_delete(key);
        request.write.blind = BLIND_OVERWRITE;
        request.pw = 0; // A fallback node may delete what it has.
        assert_int_equal(query(consumer->world, node, &request).err, 0);
        snprintf(consumer->truth[i], VALUE_SIZE, "%s", value);
    }
    world_run(consumer->world, 10000);
}

static void key_take(struct consumer *consumer, const struct feed_event *event)
{
    struct reply reply = {.kv.versions = event->versions, .kv.version_count = event->version_count};
    int i = 0;

    for (size_t at = 0; at < event->key.size; at++)
        i = 10 * i + event->key.data[at] - '0';
    assert_in_range(i, 0, KEYS - 1);
    assert_int_equal(event->kind == FEED_PUT, event->version_count > 0);
    query_values(&reply, consumer->mirror[i], VALUE_SIZE);
    consumer->hashes[i] = event->hash;
    consumer->unconfirmed[i] = false;
}

static void event_take(struct consumer *consumer, const struct feed_event *event)
{
    consumer->counts[event->kind] += 1;
    if (event->kind == FEED_PUT || event->kind == FEED_DELETE)
        key_take(consumer, event);
    if (event->kind == FEED_RESET)
        consumer->reason = event->reason;
    for (int i = 0; i < KEYS; i++) {
        if (consumer->hashes[i] < event->first || consumer->hashes[i] > event->last)
            continue;
        consumer->unconfirmed[i] |= event->kind == FEED_RESET;
        if (event->kind == FEED_SWEEP && consumer->unconfirmed[i])
            consumer->mirror[i][0] = 0;
    }
}

const struct feed_page *consumer_get(struct consumer *consumer, uint32_t node)
{
    consumer->last = query(consumer->world, node, &consumer->request);
    if (consumer->last.err)
        return NULL;
    consumer->request.feed.cursor = consumer->last.reply->after;
    return &consumer->last.reply->feed;
}

int consumer_take(struct consumer *consumer, uint32_t node)
{
    const struct feed_page *page = consumer_get(consumer, node);

    for (uint32_t i = 0; page && i < page->count; i++)
        event_take(consumer, &page->events[i]);
    return consumer->last.err;
}

int consumer_drain(struct consumer *consumer, uint32_t node)
{
    for (int pages = 0; !consumer_take(consumer, node) && consumer->last.reply->more; pages++)
        assert_true(pages < 1000);
    return consumer->last.err;
}

void consumer_expect_mirror(struct consumer *consumer, uint32_t node)
{
    if (consumer_drain(consumer, node))
        fail_msg("%s %s", err_code(consumer->last.err), consumer->last.text);
    for (int i = 0; i < KEYS; i++) {
        if (strcmp(consumer->mirror[i], consumer->truth[i]) != 0)
            fail_msg("key %d is '%s', not '%s'", i, consumer->mirror[i], consumer->truth[i]);
    }
}

void consumer_expect_error(struct consumer *consumer, uint32_t node, int err, const char *part)
{
    assert_int_equal(consumer_drain(consumer, node), err);
    if (!strstr(consumer->last.text, part))
        fail_msg("'%s' lacks '%s'", consumer->last.text, part);
}

void consumer_plan(struct consumer *consumer, const char *steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = slice_of_text(steps);
    assert_int_equal(query(consumer->world, 1, &request).err, 0);
    world_run(consumer->world, 40 * SECOND_US);
}

void cursor_encode(const struct cursor *cursor, struct buffer *out)
{
    struct sections sections = {0};

    cursor_encode_relative(cursor, &sections);
    buffer_add_slice(out, buffer_slice(&sections.bytes));
    sections_done(&sections);
}
