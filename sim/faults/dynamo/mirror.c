// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/dynamo/mirror.h"

#include "base/check.h"
#include "base/err.h"
#include "node/core/shard/keeper.h"
#include "node/data/hash.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>

enum { PATIENCE_US = 3000000 };

static void put_take(struct mirror *mirror, const struct feed_event *event)
{
    struct slice value = event->versions->value;
    struct arena arena = {0};
    struct json *item;
    uint32_t key;

    check(json_read(&arena, slice_of(value.data + 1, value.size - 1), &item) == 0);
    key = call_attribute(item, "c") % MODEL_KEYS;
    mirror->items[key].name = hash_64(event->key);
    mirror->items[key].writer = call_attribute(item, "v");
    arena_done(&arena);
}

static void delete_take(struct mirror *mirror, const struct feed_event *event)
{
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        if (mirror->items[key].name == hash_64(event->key))
            mirror->items[key].writer = SAW_EMPTY;
    }
}

static void mark_take(struct mirror *mirror)
{
    struct sim *sim = mirror->caller->frontend->setup.sim;
    struct model_access access = {.call = ++mirror->caller->calls,
                                  .effect = EFFECT_READ,
                                  .began = mirror->began_us,
                                  .ended = sim_now_us(sim)};

    sim_tell(sim, (int)mirror->node, "call %" PRIu32 " is a mark of the feed", access.call);
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        access.target = MODEL_STABLE * MODEL_KEYS + key;
        access.saw = mirror->items[key].writer;
        model_add_access(&mirror->caller->model, &access);
    }
    mirror->began_us = 0;
}

static void answered(void *data, uint64_t poll, const struct reply *reply)
{
    struct mirror *mirror = data;

    if (poll != mirror->polls)
        return;
    mirror->due_us = 0;
    if (reply->err == ERR_GAP) {
        mirror->cursor.size = 0;
        memset(mirror->items, 0, sizeof mirror->items);
    }
    if (reply->err)
        return;
    mirror->cursor.size = 0;
    buffer_add_slice(&mirror->cursor, reply->after);
    for (uint32_t i = 0; i < reply->feed.count; i++) {
        const struct feed_event *event = &reply->feed.events[i];

        if (event->kind == FEED_PUT)
            put_take(mirror, event);
        else if (event->kind == FEED_DELETE)
            delete_take(mirror, event);
        else if (event->kind == FEED_MARK)
            mark_take(mirror);
    }
}

static void arrived(void *data, uint64_t poll)
{
    struct mirror *mirror = data;
    struct frontend *frontend = mirror->caller->frontend;
    struct request request;

    if (poll != mirror->polls || !host_node(frontend->setup.sim, mirror->node))
        return;
    request_init(&request, METHOD_CHANGES);
    request.bucket = slice_of_text("$table.tab0");
    request.feed = (struct feed_options){
        .cursor = buffer_slice(&mirror->cursor), .mark_ms = 1, .start = FEED_FROM_SNAPSHOT};
    frontend_ask(frontend, mirror->node,
                 &(struct frontend_question){&request, {.is_node = true}, answered, mirror, poll});
}

void mirror_step(struct mirror *mirror)
{
    struct frontend *frontend = mirror->caller->frontend;
    struct sim *sim = frontend->setup.sim;

    if (sim_now_us(sim) < mirror->due_us)
        return;
    mirror->node = (uint32_t)(++mirror->polls % sim_nodes(sim));
    if (!host_node(sim, mirror->node))
        return;
    mirror->due_us = sim_now_us(sim) + PATIENCE_US;
    if (!mirror->began_us)
        mirror->began_us = sim_now_us(sim);
    frontend_send(frontend, mirror->node, (struct frontend_call){arrived, mirror, mirror->polls});
}
