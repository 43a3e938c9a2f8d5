// SPDX-License-Identifier: Apache-2.0
// A pipeline consists of a few plain writes and a last request that observes the key. That request
// must see the result of the last write. The client is connected to a node that coordinates the
// writes itself, and no other client is active.
#include "sim/faults/native/pipelines.h"

#include "node/core/runtime/owners.h"
#include "sim/cluster/world/host.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { PIPELINES = 16, WRITES_MAX = 3, PAUSE_US = 250000, TTL_MS = 86400000 };

enum step {
    STEP_PUT,
    STEP_PUT_TTL,
    STEP_DELETE,
    STEP_GET, // this and the following steps observe
    STEP_GET_ONE,
    STEP_GET_LATEST,
    STEP_PUT_ABSENT,
    STEP_EXPIRE,
    STEPS
};

static const struct {
    const char *title;
    enum method method;
} steps[] = {[STEP_PUT] = {"put", METHOD_PUT},
             [STEP_PUT_TTL] = {"put with a TTL", METHOD_PUT},
             [STEP_DELETE] = {"delete", METHOD_DELETE},
             [STEP_GET] = {"get", METHOD_GET},
             [STEP_GET_ONE] = {"get at R=1", METHOD_GET},
             [STEP_GET_LATEST] = {"get of the latest", METHOD_GET},
             [STEP_PUT_ABSENT] = {"put if absent", METHOD_PUT},
             [STEP_EXPIRE] = {"expire", METHOD_EXPIRE}};

struct pipeliner {
    struct frontend *frontend;
    struct sim *sim;
    struct rng rng;
    uint32_t node;
    struct slice bucket;
    struct buffer key, value; // the value is that of the last plain put
    enum step last_write, observer;
    uint32_t pending;
    bool has_failed, is_stale;
};

static bool shows_last_write(const struct pipeliner *client, const struct reply *reply)
{
    bool exists = client->last_write != STEP_DELETE;

    if (client->observer == STEP_PUT_ABSENT)
        return reply_tells_present(reply) == exists;
    if (client->observer == STEP_EXPIRE)
        return reply->kv.found == exists;
    return reply->kv.version_count == exists &&
           (!exists || slice_equal(reply->kv.versions[0].value, buffer_slice(&client->value)));
}

static void answered(void *data, uint64_t step, const struct reply *reply)
{
    struct pipeliner *client = data;

    sim_tell(client->sim, (int)client->node, "pipelined %s: %s", steps[step].title,
             err_code(reply->err));
    client->pending -= 1;
    client->frontend->done += !reply->err;
    if (reply->err && !reply_tells_present(reply))
        client->has_failed = true;
    else if (step >= STEP_GET)
        client->is_stale = !shows_last_write(client, reply);
}

static void step_send(struct pipeliner *client, enum step step, int w)
{
    struct request request;
    char text[24];

    request_init(&request, steps[step].method);
    request.bucket = client->bucket;
    request.key = buffer_slice(&client->key);
    request.latest = step == STEP_GET_LATEST;
    request.r = step == STEP_GET_ONE ? 1 : LEVEL_DEFAULT;
    request.set = step == STEP_EXPIRE ? EXPIRE_SET_TTL : 0;
    request.write.ttl_ms = step == STEP_PUT_TTL || step == STEP_EXPIRE ? TTL_MS : 0;
    if (step == STEP_PUT_ABSENT)
        request.write.condition = CONDITION_ABSENT;
    if (step < STEP_GET) {
        client->last_write = step;
        request.w = w;
        request.write.blind = BLIND_OVERWRITE;
        snprintf(text, sizeof text, "v%" PRIu64, client->frontend->operations);
        client->value.size = 0;
        typed_write_text(slice_of_text(text), &client->value);
    }
    if (request.method == METHOD_PUT)
        request.write.value = buffer_slice(&client->value);
    client->pending += 1;
    client->frontend->operations += 1;
    (void)frontend_ask(
        client->frontend, client->node,
        &(struct frontend_question){&request, {.is_node = true}, answered, client, step});
}

static void first_put_send(void *data, uint64_t unused)
{
    (void)unused;
    step_send(data, STEP_PUT, LEVEL_ALL);
}

static void pipeline_send(void *data, uint64_t unused)
{
    struct pipeliner *client = data;

    (void)unused;
    for (uint64_t left = 1 + rng_below(&client->rng, WRITES_MAX); left; left--)
        step_send(client, (enum step)rng_below(&client->rng, STEP_GET), LEVEL_QUORUM);
    client->observer = (enum step)(STEP_GET + rng_below(&client->rng, STEPS - STEP_GET));
    // In a plain bucket, an expire reuses the value's timestamp, which S4 allows no write there.
    if (client->observer == STEP_EXPIRE && !bucket_is_typed(client->bucket))
        client->observer = STEP_GET_ONE;
    step_send(client, client->observer, LEVEL_DEFAULT);
}

// The pause lets every replica apply the writes and finish its checkpoint.
static void send_and_wait(struct pipeliner *client, void (*send)(void *data, uint64_t number))
{
    frontend_after(client->frontend, client->node, 1, (struct frontend_call){send, client, 0});
    do
        sim_run(client->sim, sim_now_us(client->sim) + PAUSE_US);
    while (client->pending);
}

// Any owner coordinates the writes of a plain bucket, but only the first those of a typed one.
static bool node_coordinates(const struct pipeliner *client)
{
    const struct node *node = host_node(client->sim, client->node);
    struct key key;
    int rank;

    if (!node || !node_topology(node) ||
        key_locate(node, client->bucket, buffer_slice(&client->key), &key))
        return false;
    rank = owner_rank(node, key.shard, node->settings.self.id);
    return bucket_is_typed(client->bucket) ? rank == 0 : rank >= 0;
}

static void pipeline_check(struct pipeliner *client, uint32_t number)
{
    const char *bucket = rng_below(&client->rng, 3) ? "pipelined" : "$redis.pipelined";
    uint32_t nodes = sim_nodes(client->sim);
    char name[16];

    snprintf(name, sizeof name, "k%" PRIu32, number);
    client->bucket = slice_of_text(bucket);
    client->key.size = 0;
    group_encode(slice_of_text(name), (struct slice){0}, &client->key);
    client->node = (uint32_t)rng_below(&client->rng, nodes);
    for (uint32_t tried = 1; !node_coordinates(client); tried++) {
        if (tried == nodes)
            return;
        client->node = (client->node + 1) % nodes;
    }
    client->has_failed = client->is_stale = false;
    send_and_wait(client, first_put_send);
    send_and_wait(client, pipeline_send);
    if (client->is_stale && !client->has_failed)
        verdict_add(client->frontend->setup.verdict, VERDICT_READ_YOUR_WRITES,
                    "a pipelined %s has overtaken the %s of %s in %s at n%" PRIu32,
                    steps[client->observer].title, steps[client->last_write].title, name, bucket,
                    client->node + 1);
}

static void phase_begin(void *data, enum frontend_phase phase)
{
    for (uint32_t i = 0; phase == FRONTEND_HEALTHY && i < PIPELINES; i++)
        pipeline_check(data, i);
}

static void crashed(void *data, uint32_t node)
{
    struct pipeliner *client = data;

    client->has_failed = true;
    if (node == client->node)
        client->pending = 0;
}

static void *create(struct frontend *frontend)
{
    struct pipeliner *client = memory_new(sizeof *client);

    client->frontend = frontend;
    client->sim = frontend->setup.sim;
    rng_init(&client->rng, rng_mix(frontend->setup.seed) ^ 0x919e);
    return client;
}

static void destroy(void *data)
{
    struct pipeliner *client = data;

    buffer_done(&client->key);
    buffer_done(&client->value);
    free(client);
}

const struct frontend_workload pipelines_workload = {
    .create = create, .destroy = destroy, .phase = phase_begin, .crashed = crashed};
