// SPDX-License-Identifier: Apache-2.0
// Requests are started, for the calls that return at once and those that wait.
#include "client/lib/api.h"
#include "base/check.h"
#include "base/err.h"
#include "client/lib/loop.h"
#include "client/lib/machine/calls.h"
#include "client/quorate_plan.h"
#include "node/data/planner/step.h"

// ---- starting -----------------------------------------------------------------------------------

struct operation *ask_start(struct quorate_client *client, struct ask ask, struct quorate_done done)
{
    loop_stamp(client);
    return calls_start(client, &ask, done);
}

void quorate_get_start(struct quorate_client *client, struct quorate_key key,
                       const struct quorate_get_options *options, struct quorate_done done)
{
    (void)ask_start(client, ask_get(key, options), done);
}

void quorate_put_start(struct quorate_client *client, struct quorate_key key,
                       struct quorate_bytes value, const struct quorate_put_options *options,
                       struct quorate_done done)
{
    (void)ask_start(client, ask_put(key, value, options), done);
}

void quorate_delete_start(struct quorate_client *client, struct quorate_key key,
                          const struct quorate_put_options *options, struct quorate_done done)
{
    (void)ask_start(client, ask_delete(key, options), done);
}

void quorate_expire_start(struct quorate_client *client, struct quorate_key key, uint64_t ttl_ms,
                          const struct quorate_expire_options *options, struct quorate_done done)
{
    (void)ask_start(client, ask_expire(key, ttl_ms, options), done);
}

void quorate_put_if_absent_start(struct quorate_client *client, struct quorate_key key,
                                 struct quorate_bytes value,
                                 const struct quorate_put_options *options,
                                 struct quorate_done done)
{
    (void)ask_start(client, ask_if(CONDITION_ABSENT, ask_put(key, value, options)), done);
}

void quorate_put_if_present_start(struct quorate_client *client, struct quorate_key key,
                                  struct quorate_bytes value,
                                  const struct quorate_put_options *options,
                                  struct quorate_done done)
{
    (void)ask_start(client, ask_if(CONDITION_PRESENT, ask_put(key, value, options)), done);
}

void quorate_put_if_unchanged_start(struct quorate_client *client, struct quorate_key key,
                                    struct quorate_bytes value,
                                    const struct quorate_put_options *options,
                                    struct quorate_done done)
{
    (void)ask_start(client, ask_if(CONDITION_UNCHANGED, ask_put(key, value, options)), done);
}

void quorate_delete_if_unchanged_start(struct quorate_client *client, struct quorate_key key,
                                       const struct quorate_put_options *options,
                                       struct quorate_done done)
{
    (void)ask_start(client, ask_if(CONDITION_UNCHANGED, ask_delete(key, options)), done);
}

void quorate_get_latest_start(struct quorate_client *client, const char *address,
                              struct quorate_key key, const struct quorate_get_options *options,
                              struct quorate_done done)
{
    (void)ask_start(client, ask_get_latest(address, key, options), done);
}

void quorate_scan_start(struct quorate_client *client, const struct quorate_scan_options *options,
                        struct quorate_done done)
{
    (void)ask_start(client, ask_scan(options), done);
}

void quorate_topology_start(struct quorate_client *client, struct quorate_done done)
{
    (void)ask_start(client, ask_node(METHOD_TOPOLOGY, NULL, 0), done);
}

void quorate_status_start(struct quorate_client *client, const char *address, uint32_t timeout_ms,
                          struct quorate_done done)
{
    (void)ask_start(client, ask_node(METHOD_STATUS, address, timeout_ms), done);
}

// ---- calls that wait ----------------------------------------------------------------------------

// The same operations on a loop of the client's own, which runs only during a call. What happened
// to the connections since the last call is taken in first, so that a request is not written into
// one that the node has closed.
static void call_done(void *data, const struct quorate_result *result)
{
    (void)result;
    *(size_t *)data += 1;
}

// Counts *done up, at once when it cannot be.
static struct quorate_result *call_start(struct quorate_client *client, struct ask *ask,
                                         size_t *done)
{
    struct result_box *box = result_box_new();

    if (client->blocking) {
        loop_stamp(client);
        check(!client->closing);
        calls_start(client, ask, quorate_done(call_done, done))->box = box;
    } else {
        box->result.err = ERR_INVALID;
        box->result.message = NOT_BLOCKING;
        *done += 1;
    }
    return &box->result;
}

static void calls_look(struct quorate_client *client)
{
    if (client->blocking)
        (void)uv_run(&loop_of(client)->own_loop, UV_RUN_NOWAIT);
}

static void calls_wait(struct quorate_client *client, const size_t *done, size_t count)
{
    while (*done < count)
        (void)uv_run(&loop_of(client)->own_loop, UV_RUN_ONCE);
}

void client_pin(struct quorate_client *client, uint64_t *cluster)
{
    client->pinned = cluster;
}

void client_prefer_endpoints(struct quorate_client *client)
{
    client->prefers_endpoints = true;
}

const struct topology *client_topology(const struct quorate_client *client)
{
    return client->topology;
}

int ask_wait(struct quorate_client *client, struct ask ask, struct quorate_result **out)
{
    struct quorate_result *result;
    size_t done = 0;

    ask.lends_value = true;
    calls_look(client);
    result = call_start(client, &ask, &done);
    calls_wait(client, &done, 1);
    return result_hand_over(result, out);
}

int client_call(struct quorate_client *client, const struct request *request,
                struct quorate_result **out)
{
    return ask_wait(client, (struct ask){.request = *request}, out);
}

int quorate_get(struct quorate_client *client, struct quorate_key key,
                const struct quorate_get_options *options, struct quorate_result **out)
{
    return ask_wait(client, ask_get(key, options), out);
}

int ask_wait_all(struct quorate_client *client, struct ask_series series,
                 struct quorate_result **results)
{
    size_t window = client->options.in_flight_max;
    size_t done = 0;
    int err = 0;

    calls_look(client);
    for (size_t i = 0; i < series.count; i++) {
        struct ask ask = series.make(series.data, i);

        if (i >= window)
            calls_wait(client, &done, i + 1 - window);
        results[i] = call_start(client, &ask, &done);
    }
    calls_wait(client, &done, series.count);
    for (size_t i = 0; i < series.count && !err; i++)
        err = results[i]->err;
    return err;
}

struct gets {
    const struct quorate_key *keys;
    const struct quorate_get_options *options;
};

static struct ask gets_make(const void *data, size_t index)
{
    const struct gets *gets = data;

    return ask_get(gets->keys[index], gets->options);
}

int quorate_get_many(struct quorate_client *client, const struct quorate_key *keys, size_t count,
                     const struct quorate_get_options *options, struct quorate_result **results)
{
    const struct gets gets = {keys, options};

    return ask_wait_all(client, (struct ask_series){gets_make, &gets, count}, results);
}

int quorate_put(struct quorate_client *client, struct quorate_key key, struct quorate_bytes value,
                const struct quorate_put_options *options, struct quorate_result **out)
{
    return ask_wait(client, ask_put(key, value, options), out);
}

int quorate_delete(struct quorate_client *client, struct quorate_key key,
                   const struct quorate_put_options *options, struct quorate_result **out)
{
    return ask_wait(client, ask_delete(key, options), out);
}

struct batch {
    const struct quorate_write *writes;
    const struct quorate_put_options *options;
    bool deletes;
};

static struct ask batch_make(const void *data, size_t index)
{
    const struct batch *batch = data;
    const struct quorate_write *write = &batch->writes[index];
    struct quorate_put_options options =
        batch->options ? *batch->options : (struct quorate_put_options){0};
    struct ask ask;

    options.context = write->context;
    ask = batch->deletes ? ask_delete(write->key, &options)
                         : ask_put(write->key, write->value, &options);
    ask.lends_value = true;
    return ask;
}

int quorate_put_many(struct quorate_client *client, const struct quorate_write *writes,
                     size_t count, const struct quorate_put_options *options,
                     struct quorate_result **results)
{
    const struct batch batch = {writes, options, false};

    return ask_wait_all(client, (struct ask_series){batch_make, &batch, count}, results);
}

int quorate_delete_many(struct quorate_client *client, const struct quorate_write *writes,
                        size_t count, const struct quorate_put_options *options,
                        struct quorate_result **results)
{
    const struct batch batch = {writes, options, true};

    return ask_wait_all(client, (struct ask_series){batch_make, &batch, count}, results);
}

int quorate_expire(struct quorate_client *client, struct quorate_key key, uint64_t ttl_ms,
                   const struct quorate_expire_options *options, struct quorate_result **out)
{
    return ask_wait(client, ask_expire(key, ttl_ms, options), out);
}

int quorate_put_if_absent(struct quorate_client *client, struct quorate_key key,
                          struct quorate_bytes value, const struct quorate_put_options *options,
                          struct quorate_result **out)
{
    return ask_wait(client, ask_if(CONDITION_ABSENT, ask_put(key, value, options)), out);
}

int quorate_put_if_present(struct quorate_client *client, struct quorate_key key,
                           struct quorate_bytes value, const struct quorate_put_options *options,
                           struct quorate_result **out)
{
    return ask_wait(client, ask_if(CONDITION_PRESENT, ask_put(key, value, options)), out);
}

int quorate_put_if_unchanged(struct quorate_client *client, struct quorate_key key,
                             struct quorate_bytes value, const struct quorate_put_options *options,
                             struct quorate_result **out)
{
    return ask_wait(client, ask_if(CONDITION_UNCHANGED, ask_put(key, value, options)), out);
}

int quorate_delete_if_unchanged(struct quorate_client *client, struct quorate_key key,
                                const struct quorate_put_options *options,
                                struct quorate_result **out)
{
    return ask_wait(client, ask_if(CONDITION_UNCHANGED, ask_delete(key, options)), out);
}

int quorate_get_latest(struct quorate_client *client, const char *address, struct quorate_key key,
                       const struct quorate_get_options *options, struct quorate_result **out)
{
    return ask_wait(client, ask_get_latest(address, key, options), out);
}

int quorate_scan(struct quorate_client *client, const struct quorate_scan_options *options,
                 struct quorate_result **out)
{
    return ask_wait(client, ask_scan(options), out);
}

// Replicas are numbered by how many shards there are, as this client has seen it. 0: as many as at
// first.
static uint32_t shards_counted(const struct quorate_client *client)
{
    return client->topology && client->topology->doublings ? client->topology->shards : 0;
}

static int replicas_wait(struct quorate_client *client, struct ask ask, uint32_t first_shard,
                         struct quorate_result **out)
{
    ask.request.list.shard = first_shard;
    ask.request.list.shards = shards_counted(client);
    return ask_wait(client, ask, out);
}

int quorate_replicas(struct quorate_client *client, const char *address, uint32_t first_shard,
                     uint32_t timeout_ms, struct quorate_result **out)
{
    return replicas_wait(client, ask_node(METHOD_REPLICAS, address, timeout_ms), first_shard, out);
}

int member_replicas(struct quorate_client *client, uint64_t member, uint32_t first_shard,
                    struct quorate_result **out)
{
    return replicas_wait(client, ask_member(METHOD_REPLICAS, member, 0), first_shard, out);
}

static struct ask ask_held(const struct quorate_client *client,
                           const struct quorate_scan_options *options)
{
    struct ask ask = ask_scan(options);

    ask.request.method = METHOD_HELD;
    ask.request.list.shards = shards_counted(client);
    return ask;
}

int quorate_held(struct quorate_client *client, const char *address,
                 const struct quorate_scan_options *options, struct quorate_result **out)
{
    struct ask ask = ask_held(client, options);

    ask.address = address;
    return ask_wait(client, ask, out);
}

int member_held(struct quorate_client *client, uint64_t member,
                const struct quorate_scan_options *options, struct quorate_result **out)
{
    struct ask ask = ask_held(client, options);

    ask.request.about = member;
    return ask_wait(client, ask, out);
}

int quorate_bucket_show(struct quorate_client *client, struct quorate_bytes bucket,
                        struct quorate_result **out)
{
    return ask_wait(client, ask_bucket_show(bucket), out);
}

static struct ask ask_bucket_set(struct ask ask, unsigned set,
                                 const struct quorate_bucket *properties)
{
    struct slice name = ask.request.bucket;

    request_init(&ask.request, METHOD_BUCKET_SET);
    ask.request.bucket = name;
    ask.request.set = set & ~(unsigned)QUORATE_BUCKET_RESET;
    ask.request.bucket_set.reset = set & QUORATE_BUCKET_RESET;
    if (!properties)
        return ask;
    ask.request.bucket_set.properties =
        (struct bucket_properties){.conflict = properties->lww ? CONFLICT_LWW : CONFLICT_SIBLINGS,
                                   .r = level_of_public(properties->r),
                                   .w = level_of_public(properties->w),
                                   .pr = level_of_public(properties->pr),
                                   .pw = level_of_public(properties->pw),
                                   .ttl_ms = properties->ttl_ms,
                                   .strict = properties->strict};
    return ask;
}

int quorate_bucket_set(struct quorate_client *client, struct quorate_bytes bucket, unsigned set,
                       const struct quorate_bucket *properties, struct quorate_result **out)
{
    return ask_wait(client, ask_bucket_set(ask_bucket_show(bucket), set, properties), out);
}

// An empty name means the defaults to a node, and in this library the bucket "default".
int quorate_defaults_show(struct quorate_client *client, struct quorate_result **out)
{
    return ask_wait(client, ask_of(METHOD_BUCKET_SHOW, 0), out);
}

int quorate_defaults_set(struct quorate_client *client, unsigned set,
                         const struct quorate_bucket *properties, struct quorate_result **out)
{
    return ask_wait(client, ask_bucket_set(ask_of(METHOD_BUCKET_SHOW, 0), set, properties), out);
}

int bucket_rules_set(struct quorate_client *client, const struct quorate_bytes *bucket,
                     unsigned set, const struct bucket_rules *rules, struct quorate_result **out)
{
    struct ask ask = ask_bucket_set(
        bucket ? ask_bucket_show(*bucket) : ask_of(METHOD_BUCKET_SHOW, 0), set, &rules->properties);

    ask.request.bucket_set.properties.quota =
        (struct quota){rules->quota.max_rate, rules->quota.max_bytes};
    return ask_wait(client, ask, out);
}

int quorate_quota_set(struct quorate_client *client, struct quorate_bytes bucket,
                      struct quorate_quota quota, struct quorate_result **out)
{
    return bucket_rules_set(client, &bucket, BUCKET_SET_MAX_RATE | BUCKET_SET_MAX_BYTES,
                            &(struct bucket_rules){.quota = quota}, out);
}

int quorate_cluster_init(struct quorate_client *client,
                         const struct quorate_cluster_options *options, struct quorate_result **out)
{
    return quorate_cluster_init_regions(client, options, "", out);
}

struct ask ask_cluster_init(const struct quorate_cluster_options *options, const char *counts)
{
    uint32_t timeout_ms = options->timeout_ms ? options->timeout_ms : CLIENT_CLUSTER_MS;
    struct ask ask = ask_of(METHOD_CLUSTER_INIT, timeout_ms);

    ask.request.init.regions = slice_of_text(counts ? counts : "");
    ask.request.init.nodes = options->nodes;
    ask.request.init.shards = options->shards ? options->shards : 256;
    ask.request.init.replicas = options->replicas ? options->replicas : 3;
    return ask;
}

int quorate_cluster_init_regions(struct quorate_client *client,
                                 const struct quorate_cluster_options *options, const char *counts,
                                 struct quorate_result **out)
{
    return ask_wait(client, ask_cluster_init(options, counts), out);
}

static struct ask ask_plan(enum plan_action action, uint32_t timeout_ms)
{
    struct ask ask = ask_of(METHOD_PLAN, timeout_ms);

    ask.request.plan.action = action;
    return ask;
}

int quorate_plan_show(struct quorate_client *client, struct quorate_result **out)
{
    return ask_wait(client, ask_plan(PLAN_SHOW, 0), out);
}

int quorate_plan_add(struct quorate_client *client, const char *step, struct quorate_result **out)
{
    struct ask ask = ask_plan(PLAN_ADD, 0);

    ask.request.plan.steps = slice_of_text(step);
    ask_measure(&ask, "step", ask.request.plan.steps.size, STEP_SIZE_MAX);
    return ask_wait(client, ask, out);
}

int quorate_plan_commit(struct quorate_client *client, uint32_t timeout_ms,
                        struct quorate_result **out)
{
    return ask_wait(client, ask_plan(PLAN_COMMIT, timeout_ms ? timeout_ms : CLIENT_CLUSTER_MS),
                    out);
}

int quorate_plan_abort(struct quorate_client *client, struct quorate_result **out)
{
    return ask_wait(client, ask_plan(PLAN_ABORT, CLIENT_CLUSTER_MS), out);
}

int quorate_topology(struct quorate_client *client, struct quorate_result **out)
{
    return ask_wait(client, ask_node(METHOD_TOPOLOGY, NULL, 0), out);
}

int quorate_status(struct quorate_client *client, const char *address, uint32_t timeout_ms,
                   struct quorate_result **out)
{
    return ask_wait(client, ask_node(METHOD_STATUS, address, timeout_ms), out);
}

int quorate_compact(struct quorate_client *client, const char *address, bool start,
                    uint32_t timeout_ms, struct quorate_result **out)
{
    struct ask ask = ask_node(METHOD_COMPACT, address, timeout_ms);

    ask.request.compact.start = start;
    return ask_wait(client, ask, out);
}

int quorate_ping(struct quorate_client *client, const char *address, uint32_t timeout_ms,
                 struct quorate_result **out)
{
    return ask_wait(client, ask_node(METHOD_PING, address, timeout_ms), out);
}
