// SPDX-License-Identifier: Apache-2.0
// Checks the bounds in docs/guide/monitor.md, from the replies that clients get.
#include "sim/faults/check/tenants.h"

#include "base/check.h"
#include "base/err.h"
#include "base/histogram.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/checker/verdict.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    SECOND_US = 1000000,
    SETTLE_US = 5 * SECOND_US,
    LAG_US = SECOND_US / 2, // until all nodes know a bucket's size
    SLOWDOWN_MAX = 5,
    KEY_BYTES = 8,
    RECORD_BYTES = 200,
    FILL_US = 5000, // between the requests that fill a bucket
    TENANT_BITS = 2
};

enum { LIGHT, HEAVY, RATED, SIZED, TENANTS };
static const char *const buckets[TENANTS] = {"light", "heavy", "rated", "sized"};

// Since the last call of `observe`.
struct outcomes {
    uint64_t done, found, overloaded, full, failed;
    struct histogram took_us; // only meaningful with one request in flight
};

struct tenant {
    enum method method;
    enum condition condition;
    size_t extra_bytes;         // makes its records larger than RECORD_BYTES
    uint32_t first_node, nodes; // that it asks
    uint64_t next_key, keys;
    uint64_t asked_us;
    bool repeats; // each reply causes another request
    struct outcomes seen;
};

struct tenancy {
    const struct trial *trial;
    struct sim *sim;
    struct rng rng;
    struct verdict verdict;
    struct tenant tenants[TENANTS];
    uint64_t asked, done;
};

// ---- clients ------------------------------------------------------------------------------------

static void request_send(struct tenancy *run, uint64_t who, struct request *request)
{
    struct tenant *tenant = &run->tenants[who];
    uint32_t node = tenant->first_node + (uint32_t)rng_below(&run->rng, tenant->nodes);

    if (!host_node(run->sim, node % sim_nodes(run->sim)))
        node += 1;
    request->bucket = slice_of_text(buckets[who]);
    tenant->asked_us = sim_now_us(run->sim);
    sim_ask(run->sim, node % sim_nodes(run->sim),
            sim_ticket(++run->asked << TENANT_BITS | who, request->method), request);
}

static void ask(void *data, uint64_t who)
{
    static const uint8_t value[RECORD_BYTES];
    struct tenancy *run = data;
    struct tenant *tenant = &run->tenants[who];
    uint8_t key[KEY_BYTES];
    struct request request;

    bytes_put_u64_big(key, tenant->next_key++ % tenant->keys);
    request_init(&request, tenant->method);
    request.key = slice_of(key, sizeof key);
    if (tenant->method == METHOD_PUT) {
        request.write.value = slice_of(value, RECORD_BYTES - KEY_BYTES + tenant->extra_bytes);
        request.write.condition = tenant->condition;
        request.write.blind = tenant->condition ? BLIND_DEFAULT : BLIND_OVERWRITE;
    }
    request_send(run, who, &request);
}

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct tenancy *run = data;
    uint64_t who = (ticket >> SIM_TICKET_METHOD_BITS) % (1 << TENANT_BITS);
    struct tenant *tenant = &run->tenants[who];
    uint64_t now_us = sim_now_us(run->sim);

    run->done += !reply->err;
    tenant->seen.done += !reply->err;
    tenant->seen.found += reply_kv(reply)->version_count > 0;
    tenant->seen.overloaded += reply->err == ERR_OVERLOADED;
    tenant->seen.full += reply->err == ERR_DISK_FULL;
    tenant->seen.failed += reply->err != 0;
    histogram_add(&tenant->seen.took_us, now_us - tenant->asked_us);
    // A simulated refusal costs as much as any message, and the ports that pause such a client are
    // not simulated. So the client backs off.
    if (tenant->repeats)
        sim_call(run->sim, now_us + (reply->err ? rng_below(&run->rng, 2 * SECOND_US) : 0), ask,
                 run, who);
}

static void on_line(void *data, uint64_t now_us, int node, const char *text)
{
    const struct trial *trial = ((struct tenancy *)data)->trial;

    trial->line(trial->data, now_us, node, text);
}

static void observe(struct tenancy *run, uint64_t us)
{
    for (int who = 0; who < TENANTS; who++)
        run->tenants[who].seen = (struct outcomes){0};
    sim_run(run->sim, sim_now_us(run->sim) + us);
}

// Sends requests at a fixed interval, and waits for their replies.
static struct outcomes series(struct tenancy *run, uint64_t who, enum method method, uint64_t count,
                              uint64_t interval_us)
{
    run->tenants[who].method = method;
    for (uint64_t i = 0; i < count; i++)
        sim_call(run->sim, sim_now_us(run->sim) + i * interval_us, ask, run, who);
    observe(run, count * interval_us + SECOND_US / 20);
    return run->tenants[who].seen;
}

static void expect(struct tenancy *run, const char *what, uint64_t value, uint64_t least,
                   uint64_t most)
{
    sim_tell(run->sim, -1, "---- %s: %" PRIu64 " (%" PRIu64 " to %" PRIu64 ")", what, value, least,
             most);
    if (value < least || value > most)
        verdict_add(&run->verdict, VERDICT_SHARES,
                    "%s: %" PRIu64 ", but expected %" PRIu64 " to %" PRIu64, what, value, least,
                    most);
}

static void quota_set(struct tenancy *run, uint64_t who, struct quota quota)
{
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.set = BUCKET_SET_MAX_RATE | BUCKET_SET_MAX_BYTES;
    request.bucket_set.properties.quota = quota;
    request_send(run, who, &request);
    observe(run, LAG_US);
    expect(run, "quotas set", run->tenants[who].seen.done, 1, 1);
}

// ---- checks -------------------------------------------------------------------------------------

static void shares_check(struct tenancy *run)
{
    struct tenant *light = &run->tenants[LIGHT], *heavy = &run->tenants[HEAVY];
    uint64_t quiet_us, alone;

    light->repeats = heavy->repeats = true;
    ask(run, LIGHT);
    observe(run, SECOND_US / 10);
    observe(run, SECOND_US);
    quiet_us = histogram_quantile(&light->seen.took_us, 9900);
    light->repeats = false;
    observe(run, SECOND_US / 10);
    for (uint64_t depth = 500 + rng_below(&run->rng, 1500); depth > 0; depth--)
        ask(run, HEAVY);
    observe(run, SECOND_US);
    alone = heavy->seen.done;
    light->repeats = true;
    ask(run, LIGHT);
    observe(run, 2 * SECOND_US);
    expect(run, "failures of a new light client", light->seen.failed, 0, 0);
    observe(run, SECOND_US);
    expect(run, "failures of the light client", light->seen.failed, 0, 0);
    expect(run, "its p99 in microseconds", histogram_quantile(&light->seen.took_us, 9900), 1,
           SLOWDOWN_MAX * quiet_us);
    expect(run, "requests of the heavy client", heavy->seen.done, alone / 2, UINT32_MAX);
    expect(run, "its failures other than overload", heavy->seen.failed - heavy->seen.overloaded, 0,
           0);
    light->repeats = heavy->repeats = false;
    observe(run, SETTLE_US);
}

static void rate_check(struct tenancy *run)
{
    uint64_t rate = 20 + rng_below(&run->rng, 100), offered = rate * (2 + rng_below(&run->rng, 4));
    enum method method = rng_below(&run->rng, 2) ? METHOD_PUT : METHOD_GET;
    struct outcomes seen;

    quota_set(run, RATED, (struct quota){.max_rate = rate});
    seen = series(run, RATED, method, 2 * rate, 2 * SECOND_US / rate);
    expect(run, "refusals at half of the rate quota", seen.failed, 0, 0);
    seen = series(run, RATED, method, 3 * offered, SECOND_US / offered);
    expect(run, "requests in the first 3 s above it", seen.done, 2 * rate,
           (3 + run->tenants[RATED].nodes) * rate + rate / 2);
    seen = series(run, RATED, method, 10 * offered, SECOND_US / offered);
    expect(run, "requests in the next 10 s", seen.done, 9 * rate, 11 * rate);
    expect(run, "refusals of the others", seen.overloaded + seen.done, 10 * offered, 10 * offered);
    quota_set(run, RATED, (struct quota){0});
    seen = series(run, RATED, method, offered, SECOND_US / offered);
    expect(run, "refusals without a quota", seen.failed, 0, 0);
}

// Each call goes through the same keys.
static struct outcomes each_key(struct tenancy *run, enum method method)
{
    return series(run, SIZED, method, run->tenants[SIZED].keys, FILL_US);
}

// A node misses the writes that fill the bucket. Repair must copy them although the bucket is full.
static void size_check(struct tenancy *run)
{
    uint64_t fit = 200 + rng_below(&run->rng, 200), most = fit + LAG_US / FILL_US, keys = 2 * fit;
    uint32_t victim = (uint32_t)rng_below(&run->rng, sim_nodes(run->sim));
    struct outcomes seen;
    uint64_t stored;

    run->tenants[SIZED].keys = keys;
    quota_set(run, SIZED, (struct quota){.max_bytes = fit * RECORD_BYTES});
    host_stop(run->sim, victim, HOST_KILLED);
    observe(run, SETTLE_US);
    stored = each_key(run, METHOD_PUT).done;
    expect(run, "keys stored while a node is down", stored, fit - fit / 10, most + fit / 10);
    quota_set(run, SIZED, (struct quota){.max_bytes = stored * RECORD_BYTES});
    check(host_start(run->sim, victim) == 0);
    observe(run, 4 * SETTLE_US);
    expect(run, "blind puts refused after repair", each_key(run, METHOD_PUT).full, keys, keys);
    run->tenants[SIZED].condition = CONDITION_PRESENT;
    seen = each_key(run, METHOD_PUT);
    expect(run, "puts of new keys refused", seen.full, keys - stored, keys - stored);
    expect(run, "conditional overwrites in the full bucket", seen.done, stored, stored);
    run->tenants[SIZED].extra_bytes = 1;
    expect(run, "larger values refused", each_key(run, METHOD_PUT).full, keys, keys);
    run->tenants[SIZED].extra_bytes = 0;
    run->tenants[SIZED].condition = CONDITION_NONE;
    expect(run, "keys read from the full bucket", each_key(run, METHOD_GET).found, stored, stored);
    expect(run, "deletes in the full bucket", each_key(run, METHOD_DELETE).done, keys, keys);
    quota_set(run, SIZED, (struct quota){.max_bytes = fit * RECORD_BYTES});
    expect(run, "keys stored after the deletes", each_key(run, METHOD_PUT).done, fit, most);
}

static void world_make(struct tenancy *run, uint32_t nodes)
{
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.nodes = nodes;
    settings.seed = run->trial->seed;
    settings.data = run;
    settings.calls =
        (struct sim_calls){.reply = on_reply, .line = run->trial->line ? on_line : NULL};
    settings.service_us = 100;
    settings.disk_us = 2000 + (uint32_t)rng_below(&run->rng, 2000);
    settings.memtable_bytes = settings.dot_log_bytes = 16 << 20;
    settings.memtable_keys = 1 << 16;
    settings.operations_max = rng_below(&run->rng, 2) ? 256 : 4096;
    run->sim = sim_new(&settings);
    for (int who = 0; who < TENANTS; who++) {
        run->tenants[who] = (struct tenant){.method = METHOD_PUT, .keys = 2000};
        run->tenants[who].first_node = (uint32_t)rng_below(&run->rng, nodes);
        run->tenants[who].nodes = 1 + (uint32_t)rng_below(&run->rng, nodes);
    }
    check(sim_init(run->sim, 32, 3) == 0);
    observe(run, SETTLE_US);
}

void tenants_run(const struct trial *trial, const struct knobs *knobs, struct trial_result *out)
{
    struct tenancy run = {.trial = trial};
    const struct buffer *text = &run.verdict.text;

    rng_init(&run.rng, rng_mix(trial->seed) ^ 0xfa12);
    world_make(&run, knobs->at[KNOB_NODES] < 3 ? 3 : (uint32_t)knobs->at[KNOB_NODES]);
    shares_check(&run);
    rate_check(&run);
    size_check(&run);
    *out = (struct trial_result){.seed = trial->seed,
                                 .hash = sim_hash(run.sim),
                                 .virtual_us = sim_now_us(run.sim),
                                 .operations = run.asked,
                                 .done = run.done,
                                 .events = sim_counts(run.sim)->events,
                                 .messages = sim_counts(run.sim)->messages,
                                 .findings = verdict_count(&run.verdict)};
    snprintf(out->text, sizeof out->text, "%.*s", (int)text->size,
             text->size ? (const char *)text->data : "");
    sim_free(run.sim);
    verdict_done(&run.verdict);
}
