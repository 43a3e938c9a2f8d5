// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/watchers.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/feed/feed_text.h"
#include "node/data/feed/patch.h"
#include "node/data/group.h"

#include <inttypes.h>
#include <stdlib.h>

#define NUMBERS (UINT64_C(1) << 40) // of tickets

enum {
    WATCHERS_MAX = 8,
    TIMEOUT_MS = 2000,
    GIVE_UP_MS = 3000, // beyond wait_ms
    RETRY_US = 100000,
    REDIRECT_US = 1000,
    RELAXED_US = 2000000,
    STALL_US = 15000000,
    FINISH_US = 600000000
};

struct watcher {
    struct consumer consumer;
    struct rng rng;
    uint32_t home;
    uint64_t think_us;
    uint64_t number; // of the request in flight; 0: none
    bool is_due;     // its next request is in the queue
    bool roams, stalls, sleeps;
    bool always_resyncs; // otherwise only after a GAP
    bool is_finished;
    struct buffer handle; // from the last page, until it is used
    bool awaits_patch;
};

struct watchers {
    struct watched watched;
    struct sim *sim;
    struct watcher list[WATCHERS_MAX];
    uint32_t count;
    uint64_t next_number;
    enum { UNDER_FAULTS, RELAXED, FINISHING } phase;
};

static bool one_in(struct watcher *watcher, uint64_t count)
{
    return rng_below(&watcher->rng, count) == 0;
}

// ---- requests -----------------------------------------------------------------------------------

static void ask(void *data, uint64_t index);

static void ask_after(struct watchers *watchers, struct watcher *watcher, uint64_t us)
{
    watcher->number = 0;
    watcher->is_due = true;
    sim_call(watchers->sim, sim_now_us(watchers->sim) + 1 + us, ask, watchers,
             watcher->consumer.index);
}

static void retry(struct watchers *watchers, struct watcher *watcher)
{
    watcher->home = (uint32_t)rng_below(&watcher->rng, sim_nodes(watchers->sim));
    ask_after(watchers, watcher, watchers->phase == RELAXED ? RELAXED_US : RETRY_US);
}

static void give_up(void *data, uint64_t number)
{
    struct watchers *watchers = data;
    struct watcher *watcher = &watchers->list[number % WATCHERS_MAX];

    if (watcher->number == number)
        retry(watchers, watcher);
}

static void ask(void *data, uint64_t index)
{
    struct watchers *watchers = data;
    struct watcher *watcher = &watchers->list[index];
    struct request request = watcher->consumer.request;

    watcher->is_due = false;
    if (watcher->is_finished || (watchers->phase == RELAXED && watcher->sleeps))
        return;
    if (watcher->roams)
        watcher->home = (uint32_t)rng_below(&watcher->rng, sim_nodes(watchers->sim));
    if (watchers->phase == FINISHING)
        request.feed.wait_ms = 0;
    watcher->awaits_patch = watcher->handle.size && !watcher->roams;
    request.feed.cursor =
        buffer_slice(watcher->awaits_patch ? &watcher->handle : &watcher->consumer.cursor);
    watcher->handle.size = 0;
    watcher->number = NUMBERS + ++watchers->next_number * WATCHERS_MAX + index;
    sim_tell(watchers->sim, -1, "watcher %" PRIu64 " asks n%" PRIu32, index, watcher->home + 1);
    watched_asked(&watcher->consumer);
    sim_ask(watchers->sim, watcher->home, sim_ticket(watcher->number, METHOD_CHANGES), &request);
    sim_call(watchers->sim,
             sim_now_us(watchers->sim) + UINT64_C(1000) * (request.feed.wait_ms + GIVE_UP_MS),
             give_up, watchers, watcher->number);
}

// ---- replies ------------------------------------------------------------------------------------

static uint64_t pause_us(struct watchers *watchers, struct watcher *watcher, bool more)
{
    if (watchers->phase == FINISHING)
        return more ? 0 : RETRY_US;
    if (watchers->phase == RELAXED)
        return more ? watcher->think_us : RELAXED_US;
    if (watcher->stalls && one_in(watcher, 20))
        return rng_below(&watcher->rng, STALL_US);
    return rng_below(&watcher->rng, more ? watcher->think_us / 4 : 2 * watcher->think_us);
}

static void failure_take(struct watchers *watchers, struct watcher *watcher,
                         const struct reply *reply)
{
    struct consumer *consumer = &watcher->consumer;

    sim_tell(watchers->sim, -1, "watcher %" PRIu32 ": %s %.*s", consumer->index,
             err_code(reply->err), (int)reply->text.size, (const char *)reply->text.data);
    if (reply->err == ERR_GAP) {
        watched_gap(&watchers->watched, consumer, reply->text);
        consumer->request.feed.resync = true;
    } else if (reply->err == ERR_NOT_SERVING && watchers->phase == FINISHING) {
        // Most nodes may have left the cluster, and a backoff at each would use up the deadline.
        watcher->home = (uint32_t)rng_below(&watcher->rng, sim_nodes(watchers->sim));
        ask_after(watchers, watcher, REDIRECT_US);
        return;
    } else if (!feed_error_is_transient(reply->err)) {
        verdict_add(watchers->watched.setup.verdict, VERDICT_FEED,
                    "watcher %" PRIu32 " is ended by %s %.*s", consumer->index,
                    err_code(reply->err), (int)reply->text.size, (const char *)reply->text.data);
        watcher->is_finished = true;
    }
    retry(watchers, watcher);
}

static void page_take(struct watchers *watchers, struct watcher *watcher, const struct reply *reply)
{
    struct buffer cursor = {0};
    struct reply full = *reply;

    if (watcher->awaits_patch) {
        check(patch_apply(buffer_slice(&watcher->consumer.cursor), reply->after, &cursor) == 0);
        full.after = buffer_slice(&cursor);
    }
    watched_page(&watchers->watched, &watcher->consumer, &full);
    buffer_add_slice(&watcher->handle, reply->feed.handle);
    buffer_done(&cursor);
}

bool watchers_reply(struct watchers *watchers, uint64_t ticket, const struct reply *reply)
{
    uint64_t number = ticket >> SIM_TICKET_METHOD_BITS;
    struct watcher *watcher;

    if (ticket != sim_ticket(number, METHOD_CHANGES))
        return false;
    if (!watchers || watchers->list[number % WATCHERS_MAX].number != number)
        return true;
    watcher = &watchers->list[number % WATCHERS_MAX];
    if (!reply || (watchers->phase == UNDER_FAULTS && one_in(watcher, 16))) { // the reply is lost
        retry(watchers, watcher);
    } else if (reply->err == ERR_NOT_FOUND && watcher->awaits_patch) {
        ask_after(watchers, watcher, 0);
    } else if (reply->err) {
        failure_take(watchers, watcher, reply);
    } else {
        page_take(watchers, watcher, reply);
        watcher->consumer.request.feed.resync = watcher->always_resyncs;
        if (watchers->phase == FINISHING && !reply->more)
            watcher->is_finished = watched_is_final(&watchers->watched, &watcher->consumer);
        ask_after(watchers, watcher, pause_us(watchers, watcher, reply->more));
    }
    return true;
}

// ---- the run ------------------------------------------------------------------------------------

// Half of the watchers follow all buckets, as a backup does.
static void filter_choose(struct watcher *watcher, const struct knobs *knobs, struct request *out)
{
    const uint64_t *at = knobs->at;
    bool is_redis = at[KNOB_REDIS] && (!at[KNOB_NATIVE] || one_in(watcher, 2));
    bool is_typed = is_redis || (at[KNOB_COUNTING] && one_in(watcher, 2));

    // Without this, the events would lack the stored quotas. The retriers' pipelines set one too.
    out->feed.raw = at[KNOB_QUOTAS] || at[KNOB_RETRIERS];
    if ((!at[KNOB_NATIVE] && !is_redis) || one_in(watcher, 2))
        return;
    out->bucket = slice_of_text(!is_typed ? "b" : is_redis ? "$redis.0" : "$redis.1");
    out->feed.raw = one_in(watcher, 2);
    if (at[KNOB_KEYS] > 1 && (is_redis || !is_typed) && one_in(watcher, 2))
        out->feed.prefix = slice_of_text("k1");
}

static void watcher_init(struct watcher *watcher, const struct watched_setup *setup)
{
    static const uint32_t limits[] = {1, 2, 16, 0}, waits_ms[] = {0, 300, 3000};
    static const uint32_t marks_ms[] = {0, 1, 1000};
    const uint64_t *at = setup->knobs->at;
    struct request *request = &watcher->consumer.request;

    request_init(request, METHOD_CHANGES);
    filter_choose(watcher, setup->knobs, request);
    request->timeout_ms = TIMEOUT_MS;
    request->feed.limit = limits[rng_below(&watcher->rng, 4)] * (at[KNOB_KEYS] > 64 ? 8 : 1);
    request->feed.wait_ms = waits_ms[rng_below(&watcher->rng, 3)];
    request->feed.mark_ms = marks_ms[rng_below(&watcher->rng, 3)];
    request->feed.start = one_in(watcher, 3) ? FEED_FROM_NOW : FEED_FROM_SNAPSHOT;
    request->feed.resync = watcher->always_resyncs = one_in(watcher, 2);
    if (at[KNOB_SHARDS] > 1 && one_in(watcher, 3)) {
        request->feed.parts = at[KNOB_SHARDS] > 2 ? 3 : 2;
        request->feed.part = (uint32_t)rng_below(&watcher->rng, request->feed.parts);
    }
    watcher->think_us = UINT64_C(20000) << 2 * rng_below(&watcher->rng, 3);
    watcher->roams = one_in(watcher, 2);
    watcher->stalls = one_in(watcher, 3);
    watcher->sleeps = one_in(watcher, 2);
    request->feed.whole = at[KNOB_REDIS] && request->feed.mark_ms &&
                          (!request->bucket.size || bucket_is_redis(request->bucket)) &&
                          !one_in(watcher, 4);
}

struct watchers *watchers_new(const struct watched_setup *setup, uint64_t seed)
{
    const uint64_t *at = setup->knobs->at;
    struct watchers *watchers;

    if (!at[KNOB_WATCHERS])
        return NULL;
    watchers = memory_new(sizeof *watchers);
    watchers->watched.setup = *setup;
    watchers->sim = setup->sim;
    watchers->count = (uint32_t)at[KNOB_WATCHERS];
    check(watchers->count <= WATCHERS_MAX);
    for (uint32_t i = 0; i < watchers->count; i++) {
        struct watcher *watcher = &watchers->list[i];

        rng_init(&watcher->rng, rng_mix(rng_mix(seed) ^ 0xfeed) + i);
        watcher_init(watcher, setup);
        consumer_init(&watcher->consumer, &watchers->watched, i);
        ask_after(watchers, watcher,
                  one_in(watcher, 2) ? 0 : rng_below(&watcher->rng, at[KNOB_SECONDS] * 500000));
    }
    return watchers;
}

void watchers_free(struct watchers *watchers)
{
    if (!watchers)
        return;
    for (uint32_t i = 0; i < watchers->count; i++) {
        consumer_done(&watchers->list[i].consumer);
        buffer_done(&watchers->list[i].handle);
    }
    watched_done(&watchers->watched);
    free(watchers);
}

struct watched *watchers_checker(struct watchers *watchers)
{
    return watchers ? &watchers->watched : NULL;
}

void watchers_relax(struct watchers *watchers)
{
    if (watchers)
        watchers->phase = RELAXED;
}

void watchers_finish(struct watchers *watchers)
{
    uint64_t until_us;

    if (!watchers)
        return;
    sim_tell(watchers->sim, -1, "---- the watchers catch up");
    until_us = sim_now_us(watchers->sim) + FINISH_US;
    watchers->phase = FINISHING;
    watched_healed(&watchers->watched);
    for (uint32_t i = 0; i < watchers->count; i++) {
        if (!watchers->list[i].is_due && !watchers->list[i].number)
            ask_after(watchers, &watchers->list[i], 0);
    }
    for (uint32_t i = 0; i < watchers->count; i++) {
        struct watcher *watcher = &watchers->list[i];

        while (!watcher->is_finished && sim_step(watchers->sim, until_us))
            continue;
        if (!watcher->is_finished)
            verdict_add(watchers->watched.setup.verdict, VERDICT_FEED,
                        "watcher %" PRIu32 " does not catch up with a healthy cluster", i);
        watcher->is_finished = true;
    }
}
