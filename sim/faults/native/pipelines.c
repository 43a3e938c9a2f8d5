// SPDX-License-Identifier: Apache-2.0
// A pipeline consists of a few plain writes and a last request that observes the key. That request
// must see the result of the last write, and so must a get afterwards. The client is connected to a
// node that coordinates the writes itself. They may have to wait because their bucket is at its
// quota, a script has locked their key, or the client has exhausted its share.
#include "sim/faults/native/pipelines.h"

#include "node/core/runtime/owners.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { PIPELINES = 16, WRITES_MAX = 3, PAUSE_US = 250000, TTL_MS = 86400000 };
enum { FLOOD_GETS = 320, SLOW_GETS = 64, SCRIPT_DATABASE = 9, SCRIPT_US = 10000000 };

static const char full_bucket[] = "pipelined-full", redis_bucket[] = "$redis.9";

enum step {
    STEP_PUT,
    STEP_PUT_TTL,
    STEP_DELETE,
    STEP_REPLACE, // the only put that a full bucket takes
    STEP_GET,     // this and the following steps observe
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
             [STEP_REPLACE] = {"put with a context", METHOD_PUT},
             [STEP_GET] = {"get", METHOD_GET},
             [STEP_GET_ONE] = {"get at R=1", METHOD_GET},
             [STEP_GET_LATEST] = {"get of the latest", METHOD_GET},
             [STEP_PUT_ABSENT] = {"put if absent", METHOD_PUT},
             [STEP_EXPIRE] = {"expire", METHOD_EXPIRE}};

struct pipeliner {
    struct frontend *frontend;
    struct sim *sim;
    struct rng rng;
    uint32_t number, node;
    struct slice bucket;
    struct buffer key, value; // the value is that of the last plain put
    enum step last_write, observer;
    uint32_t pending;
    bool has_failed, is_stale;
    struct buffer context; // of the first put
    struct redis_ports ports;
    struct redis_client scripter;
    bool awaits_script;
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
    else if (!client->context.size)
        buffer_add_slice(&client->context, reply->kv.token);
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
    request.may_overfill = w == LEVEL_ALL; // the first put
    request.write.has_token = step == STEP_REPLACE;
    if (request.write.has_token)
        request.write.token = buffer_slice(&client->context);
    if (step < STEP_GET) {
        client->last_write = step;
        request.w = w;
        request.write.blind = BLIND_OVERWRITE;
        snprintf(text, sizeof text, "v%08" PRIu64, client->frontend->operations);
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

static void last_get_send(void *data, uint64_t unused)
{
    struct pipeliner *client = data;

    (void)unused;
    client->observer = STEP_GET;
    step_send(client, STEP_GET, LEVEL_DEFAULT);
}

static void other_answered(void *data, uint64_t unused, const struct reply *reply)
{
    (void)unused;
    (void)reply;
    ((struct pipeliner *)data)->pending -= 1;
}

static void other_send(struct pipeliner *client, const struct request *request)
{
    client->pending += 1;
    (void)frontend_ask(
        client->frontend, client->node,
        &(struct frontend_question){request, {.is_node = true}, other_answered, client, 0});
}

static void quota_send(void *data, uint64_t unused)
{
    struct request request;

    (void)unused;
    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text(full_bucket);
    request.set = BUCKET_SET_MAX_BYTES;
    request.bucket_set.properties.quota.max_bytes = 1;
    other_send(data, &request);
}

// Many gets make the client's flow heavy, and one in another bucket makes it yield.
static void share_exhaust(struct pipeliner *client)
{
    struct request get;

    request_init(&get, METHOD_GET);
    get.key = buffer_slice(&client->key);
    for (uint32_t i = 0; i <= FLOOD_GETS; i++) {
        get.bucket = i < FLOOD_GETS ? client->bucket : slice_of_text("pipelined-light");
        get.r = i < SLOW_GETS ? LEVEL_ALL : 1; // too many in flight would overload the node
        other_send(client, &get);
    }
}

static void pipeline_send(void *data, uint64_t unused)
{
    struct pipeliner *client = data;
    uint64_t count = 1 + rng_below(&client->rng, WRITES_MAX),
             replacing = rng_below(&client->rng, count);

    (void)unused;
    if (!rng_below(&client->rng, 4))
        share_exhaust(client);
    for (uint64_t i = 0; i < count; i++) {
        enum step step = (enum step)rng_below(&client->rng, STEP_REPLACE);

        if (slice_is(client->bucket, full_bucket))
            step = i == replacing ? STEP_REPLACE : STEP_DELETE;
        step_send(client, step, LEVEL_QUORUM);
    }
    client->observer = (enum step)(STEP_GET + rng_below(&client->rng, STEPS - STEP_GET));
    // In a plain bucket, an expire reuses the value's timestamp, which S4 allows no write there.
    if (client->observer == STEP_EXPIRE && !bucket_is_typed(client->bucket))
        client->observer = STEP_GET_ONE;
    // A leader can read other owners while the write waits for their disks.
    if (client->frontend->setup.evicts_pages &&
        (client->observer == STEP_GET_LATEST || client->observer == STEP_PUT_ABSENT))
        client->observer = STEP_GET;
    step_send(client, client->observer, LEVEL_DEFAULT);
}

// The script locks the pipeline's key, and writes another one.
static void script_send(void *data, uint64_t number)
{
    struct pipeliner *client = data;
    char words[96];

    snprintf(words, sizeof words,
             "eval redis.call('set',KEYS[2],1) 2 {k%" PRIu64 "} {k%" PRIu64 "}2", number, number);
    redis_client_disconnect(&client->scripter);
    client->scripter.node = client->node;
    (void)redis_client_add(&client->scripter, slice_of_text(words));
    redis_client_send(&client->scripter, SCRIPT_US);
    client->awaits_script = true;
}

static void script_answered(void *data, uint32_t at, const struct redis_reply *reply)
{
    (void)at;
    (void)reply;
    ((struct pipeliner *)data)->awaits_script = false;
}

// Sends the pipeline as soon as the script has its locks.
static bool resume(void *data, uint32_t node)
{
    struct pipeliner *client = data;

    if (!client->awaits_script || node != client->node ||
        !host_node(client->sim, node)->op_counts[OP_LOCK])
        return redis_ports_resume(&client->ports, node);
    client->awaits_script = false;
    pipeline_send(client, 0);
    return true;
}

// The pause lets every replica apply the writes and finish its checkpoint.
static void send_and_wait(struct pipeliner *client, void (*send)(void *data, uint64_t number))
{
    frontend_after(client->frontend, client->node, 1,
                   (struct frontend_call){send, client, client->number});
    do
        sim_run(client->sim, sim_now_us(client->sim) + PAUSE_US);
    while (client->pending || client->scripter.count);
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
    const char *const buckets[] = {"pipelined", full_bucket, redis_bucket};
    const char *bucket = buckets[rng_below(&client->rng, 3)];
    uint32_t nodes = sim_nodes(client->sim);
    char name[16];

    snprintf(name, sizeof name, "{k%" PRIu32 "}", number);
    client->number = number;
    client->bucket = slice_of_text(bucket);
    client->key.size = client->context.size = 0;
    group_encode(slice_of_text(name), (struct slice){0}, &client->key);
    client->node = (uint32_t)rng_below(&client->rng, nodes);
    for (uint32_t tried = 1; !node_coordinates(client); tried++) {
        if (tried == nodes)
            return;
        client->node = (client->node + 1) % nodes;
    }
    client->has_failed = client->is_stale = false;
    send_and_wait(client, first_put_send);
    send_and_wait(client, bucket == redis_bucket && rng_below(&client->rng, 2) ? script_send
                                                                               : pipeline_send);
    if (!client->is_stale && !method_writes(steps[client->observer].method))
        send_and_wait(client, last_get_send);
    if (client->is_stale && !client->has_failed)
        verdict_add(client->frontend->setup.verdict, VERDICT_READ_YOUR_WRITES,
                    "a %s has missed the pipelined %s of %s in %s at n%" PRIu32,
                    steps[client->observer].title, steps[client->last_write].title, name, bucket,
                    client->node + 1);
}

static void phase_begin(void *data, enum frontend_phase phase)
{
    struct pipeliner *client = data;

    if (phase != FRONTEND_HEALTHY)
        return;
    if (host_node(client->sim, client->node))
        send_and_wait(client, quota_send);
    for (uint32_t i = 0; i < PIPELINES; i++)
        pipeline_check(client, i);
}

static void crashed(void *data, uint32_t node)
{
    struct pipeliner *client = data;

    redis_ports_crashed(&client->ports, node);
    client->has_failed = true;
    if (node == client->node)
        client->pending = 0;
}

static void *create(struct frontend *frontend)
{
    struct pipeliner *client = memory_new(sizeof *client);

    client->frontend = client->ports.frontend = frontend;
    client->ports.user = slice_of_text("root"); // if the Redis workload has created users
    client->scripter = (struct redis_client){.ports = &client->ports,
                                             .database = SCRIPT_DATABASE,
                                             .reply = script_answered,
                                             .data = client};
    rng_init(&client->scripter.rng, frontend->setup.seed);
    client->sim = frontend->setup.sim;
    rng_init(&client->rng, rng_mix(frontend->setup.seed) ^ 0x919e);
    return client;
}

static void destroy(void *data)
{
    struct pipeliner *client = data;

    buffer_done(&client->key);
    buffer_done(&client->value);
    buffer_done(&client->context);
    redis_client_done(&client->scripter);
    redis_ports_done(&client->ports);
    free(client);
}

const struct frontend_workload pipelines_workload = {.create = create,
                                                     .destroy = destroy,
                                                     .phase = phase_begin,
                                                     .resume = resume,
                                                     .crashed = crashed};
