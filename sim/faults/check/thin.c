// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/thin.h"

#include "base/check.h"
#include "node/data/status.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"

#include <inttypes.h>

enum { NODES = 4, SECOND_US = 1000000, WAN_US = 40000, MISSED_BYTES = 3 << 20, SLACK_SECONDS = 15 };

struct thin {
    struct sim *sim;
    struct rng rng;
    uint32_t apart_us[NODES * NODES];
    uint32_t far; // the nodes from this one on miss the writes, and are behind the slow links
    uint64_t tickets;
    uint64_t sent;    // bytes of pages on those links
    uint64_t backlog; // that the nodes have reported
    uint64_t stalled;
};

static bool crosses(const struct thin *thin, uint32_t from, uint32_t to)
{
    return (from < thin->far) != (to < thin->far);
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct thin *thin = data;

    if (crosses(thin, from, to) && message_has(message, BODY_PAGE))
        thin->sent += message->payload.size;
}

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct thin *thin = data;

    (void)ticket;
    if (reply->err || reply->method != METHOD_STATUS)
        return;
    thin->backlog += reply->status->repair_owed + reply->status->guest_keys;
    thin->stalled += reply->status->shards_stalled;
}

static void pass(struct thin *thin, uint64_t us)
{
    sim_run(thin->sim, sim_now_us(thin->sim) + us);
}

// Either two regions of two owners, or one region in which a fallback node takes hints.
static void cluster_make(struct thin *thin, uint64_t seed)
{
    static const char *const regions[] = {"eu", "eu", "us", "us"};
    bool has_regions = rng_below(&thin->rng, 2);
    struct sim_settings settings;

    thin->far = has_regions ? 2 : 3;
    for (uint32_t i = 0; i < NODES * NODES; i++)
        thin->apart_us[i] = crosses(thin, i / NODES, i % NODES) ? WAN_US : 0;
    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = NODES;
    settings.regions = has_regions ? regions : NULL;
    settings.copies = has_regions ? "eu=2,us=2" : NULL;
    settings.apart_us = thin->apart_us;
    settings.segment_bytes = 1 << 20;
    settings.memtable_bytes = 8 << 20;
    settings.dot_log_bytes = rng_below(&thin->rng, 2) ? 1 << 20 : 2048; // too short for a sync
    settings.data = thin;
    settings.calls = (struct sim_calls){.reply = on_reply, .message = on_message};
    thin->sim = sim_new(&settings);
    check(sim_init(thin->sim, rng_below(&thin->rng, 2) ? 2 : 16, has_regions ? NODES : 3) == 0);
    pass(thin, 2 * (uint64_t)SECOND_US);
}

static void writes_miss(struct thin *thin)
{
    static const size_t sizes[] = {10000, 10000, 300000, MISSED_BYTES / 2};
    size_t size = sizes[rng_below(&thin->rng, sizeof sizes / sizeof *sizes)];
    struct buffer value = {0};
    struct request request;

    for (uint32_t i = 0; i < NODES * NODES; i++)
        net_cut(thin->sim, i / NODES, i % NODES, crosses(thin, i / NODES, i % NODES));
    pass(thin, 5 * (uint64_t)SECOND_US);
    request_init(&request, METHOD_PUT);
    request.bucket = slice_of_text("b");
    request.w = 2;
    for (size_t i = 0; i < MISSED_BYTES / size; i++) {
        for (value.size = 0; value.size < size;)
            buffer_add_u64(&value, rng_u64(&thin->rng));
        request.key = slice_of(value.data, sizeof(uint64_t));
        request.write.value = buffer_slice(&value);
        sim_ask(thin->sim, 0, sim_ticket(++thin->tickets, METHOD_PUT), &request);
        pass(thin, size / 10);
    }
    pass(thin, SECOND_US);
    buffer_done(&value);
}

// Takes a second.
static bool has_backlog(struct thin *thin)
{
    struct request request;

    thin->backlog = 0;
    request_init(&request, METHOD_STATUS);
    for (uint32_t node = 0; node < NODES; node++)
        sim_ask(thin->sim, node, sim_ticket(++thin->tickets, METHOD_STATUS), &request);
    pass(thin, SECOND_US);
    return thin->backlog > 0;
}

void thin_check(uint64_t seed, uint64_t bytes_per_s, struct verdict *verdict)
{
    uint64_t seconds = 0, seconds_max = MISSED_BYTES / bytes_per_s * 3 / 2 + SLACK_SECONDS;
    struct store_totals fetched;
    struct thin thin = {0};

    rng_init(&thin.rng, seed);
    cluster_make(&thin, seed);
    writes_miss(&thin);
    net_heal(thin.sim);
    for (uint32_t i = 0; i < NODES * NODES; i++) {
        if (crosses(&thin, i / NODES, i % NODES))
            net_limit(thin.sim, i / NODES, i % NODES, (struct net_limit){bytes_per_s, UINT32_MAX});
    }
    while (has_backlog(&thin) && seconds < seconds_max)
        seconds += 1;
    store_totals(host_store(thin.sim, NODES - 1), &fetched);
    if (thin.backlog || thin.stalled || thin.sent > fetched.bytes * 3 / 2)
        verdict_add(verdict, VERDICT_CATCH_UP,
                    "after %" PRIu64 " s on slow links, repair has sent %" PRIu64
                    " bytes for %" PRIu64 "; backlog %" PRIu64 ", stalls reported %" PRIu64,
                    seconds, thin.sent, fetched.bytes, thin.backlog, thin.stalled);
    sim_free(thin.sim);
}
