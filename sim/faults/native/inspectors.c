// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/native/inspectors.h"

#include "base/check.h"
#include "node/core/node.h"
#include "sim/cluster/world/host.h"

#include <stdlib.h>

enum { PAUSE_US = 20000, TIMEOUT_MS = 200 };

struct inspector {
    struct frontend *frontend;
    struct rng rng;
    struct buffer bucket, key; // of a record that a scan has shown
    uint64_t busy_until_us;    // one request is in flight, so that other clients keep their room
    bool is_active;
};

static void expect(struct inspector *inspector, const struct reply *reply, bool holds,
                   const char *what)
{
    if (!holds)
        verdict_add(inspector->frontend->setup.verdict, VERDICT_INVENTED, "a reply to %s lists %s",
                    method_name(reply->method), what);
}

static void scan_check(struct inspector *inspector, const struct reply *reply)
{
    const struct scan_item *items = reply->scan.items, *kept;

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        expect(inspector, reply, items[i].bucket.size && items[i].key.size, "a key without a name");
        expect(inspector, reply, items[i].version_count, "a key without a value");
    }
    if (!reply->scan.item_count)
        return;
    kept = &items[rng_below(&inspector->rng, reply->scan.item_count)];
    inspector->bucket.size = inspector->key.size = 0;
    buffer_add_slice(&inspector->bucket, kept->bucket);
    buffer_add_slice(&inspector->key, kept->key);
}

// A replica's own listing (`held`) may show a deleted key by its hash alone.
static void keys_check(struct inspector *inspector, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->keys.count; i++) {
        const struct held_key *item = &reply->keys.items[i];

        expect(inspector, reply,
               item->key.size || (reply->method == METHOD_HELD && !item->dot_count),
               "a key without a name");
    }
}

static void answered(void *data, uint64_t method, const struct reply *reply)
{
    struct inspector *inspector = data;
    enum method_result result = method_rows[method].result;

    inspector->busy_until_us = 0;
    if (reply->err)
        return;
    if (result == RESULT_SCAN)
        scan_check(inspector, reply);
    else if (result == RESULT_KEYS)
        keys_check(inspector, reply);
    for (uint32_t i = 0; result == RESULT_SIZES && i < reply->sizes.count; i++)
        expect(inspector, reply, reply->sizes.items[i].bucket.size, "a bucket without a name");
}

// Half of the requests are scans, because the states of a catch-up are brief. A port handles logins
// itself.
static enum method method_draw(struct rng *rng)
{
    enum method method = METHOD_SCAN;

    if (rng_below(rng, 2))
        return method;
    do
        method = (enum method)rng_below(rng, METHOD_COUNT);
    while (method_writes(method) || method == METHOD_LOGIN);
    return method;
}

static void inspect(void *data, uint64_t node)
{
    struct inspector *inspector = data;
    const struct node *machine = host_node(inspector->frontend->setup.sim, (uint32_t)node);
    const struct topology *topology = machine ? node_topology(machine) : NULL;
    enum method method = method_draw(&inspector->rng);
    enum method_args args = method_rows[method].args;
    bool is_named = rng_below(&inspector->rng, 4) == 0;
    struct request request;

    if (!machine) {
        inspector->busy_until_us = 0;
        return;
    }
    request_init(&request, method);
    request.timeout_ms = TIMEOUT_MS;
    if (args == ARGS_SHARD && topology)
        request.list.shard = (uint32_t)rng_below(&inspector->rng, topology_first_shards(topology));
    if (args == ARGS_BUCKET || args == ARGS_KEY || (method == METHOD_SCAN && is_named))
        request.bucket = buffer_slice(&inspector->bucket);
    if (method == METHOD_GET || (method == METHOD_GROUP && is_named))
        request.key = buffer_slice(&inspector->key);
    if (method == METHOD_SIZES)
        request.list.recount = true;
    (void)frontend_ask(
        inspector->frontend, (uint32_t)node,
        &(struct frontend_question){&request, {.is_node = true}, answered, inspector, method});
}

static void tick(void *data, uint64_t number)
{
    struct inspector *inspector = data;
    struct sim *sim = inspector->frontend->setup.sim;
    uint32_t node = (uint32_t)rng_below(&inspector->rng, sim_nodes(sim));

    if (!inspector->is_active)
        return;
    if (sim_now_us(sim) >= inspector->busy_until_us) {
        inspector->busy_until_us = sim_now_us(sim) + TIMEOUT_MS * UINT64_C(1000);
        frontend_send(inspector->frontend, node, (struct frontend_call){inspect, inspector, node});
    }
    sim_call(sim, sim_now_us(sim) + 1 + rng_below(&inspector->rng, PAUSE_US), tick, data, number);
}

// The later phases count messages and requests in flight.
static void phase_begin(void *data, enum frontend_phase phase)
{
    struct inspector *inspector = data;

    inspector->is_active = phase == FRONTEND_FAULTS;
    tick(inspector, 0);
}

static void *create(struct frontend *frontend)
{
    struct inspector *inspector = memory_new(sizeof *inspector);

    inspector->frontend = frontend;
    rng_init(&inspector->rng, rng_mix(frontend->setup.seed) ^ 0x1259);
    return inspector;
}

static void destroy(void *data)
{
    struct inspector *inspector = data;

    buffer_done(&inspector->bucket);
    buffer_done(&inspector->key);
    free(inspector);
}

const struct frontend_workload inspectors_workload = {
    .create = create, .destroy = destroy, .phase = phase_begin};
