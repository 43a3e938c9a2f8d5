// SPDX-License-Identifier: Apache-2.0
// Sequences of Redis commands against a simulated cluster of three nodes. Each byte of the input
// seeds one step: a client sends a pipeline of any commands with plausible or absurd arguments, and
// then time passes, the client disconnects, or a node restarts. Every command must get one
// well-formed reply, and afterwards the nodes must hold nothing for it.
#include "base/check.h"
#include "node/resp/command.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/client.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { NODES = 3, CLIENTS = 4, STEPS_MAX = 64, MANY = 270, PATIENCE_US = 100000000 };

struct bench {
    struct frontend *frontend;
    struct redis_ports ports;
    struct redis_client clients[CLIENTS];
    struct rng rng;
};

static struct bench bench;

// ---- commands -----------------------------------------------------------------------------------

#define ANY_OF(list) (list)[rng_below(&bench.rng, sizeof(list) / sizeof *(list))]

static const char *draw_argument(bool is_key)
{
    static const char *const keys[] = {"a", "a", "b", "c", "{a}b", ""};
    static const char *const numbers[] = {"0", "1", "2", "-1", "3", "100", "5000", "1700000002000"};
    static const char *const extremes[] = {"9223372036854775807",
                                           "-9223372036854775808",
                                           "9223372036854775",
                                           "1e4000",
                                           "nan",
                                           "0.5",
                                           "007",
                                           "*",
                                           "[a-"};
    static const char *const options[] = {
        "nx",      "xx",         "gt",    "lt",    "get",    "ex",    "px",      "exat", "pxat",
        "keepttl", "persist",    "match", "count", "type",   "limit", "put",     "del",  "level",
        "context", "all",        "info",  "slots", "shards", "nodes", "setname", "rev",  "byscore",
        "bylex",   "withscores", "incr",  "ch",    "-",      "+",     "(1"};
    uint64_t draw = rng_below(&bench.rng, 10);

    if (is_key || draw == 0)
        return ANY_OF(keys);
    return draw < 6 ? ANY_OF(numbers) : draw < 7 ? ANY_OF(extremes) : ANY_OF(options);
}

static void add_command(struct redis_client *client)
{
    const struct command *command = &commands[rng_below(&bench.rng, command_count)];
    int count = command->arity > 0 ? command->arity : -command->arity;
    struct buffer words = {0};

    if (command->arity < 0 || rng_below(&bench.rng, 32) == 0)
        count += (int)(rng_below(&bench.rng, 4) & rng_below(&bench.rng, 4));
    buffer_add_slice(&words, slice_of_text(command->name));
    for (int i = 1; i < count; i++) {
        bool is_key = command->first && i >= command->first &&
                      (command->last < 0 || i <= command->last) &&
                      (i - command->first) % command->step == 0;

        buffer_add_format(&words, " %s", draw_argument(is_key));
    }
    if (command->arity < 0 && rng_below(&bench.rng, 200) == 0) {
        for (int i = 0; i < MANY; i++)
            buffer_add_format(&words, " %d", i);
    }
    (void)redis_client_add(client, buffer_slice(&words));
    buffer_done(&words);
}

static void step(struct sim *sim)
{
    enum { PIPELINE_MAX = 12 };
    struct redis_client *client = &bench.clients[rng_below(&bench.rng, CLIENTS)];
    uint32_t node = (uint32_t)rng_below(&bench.rng, NODES);
    uint64_t draw = rng_below(&bench.rng, 40);

    while (client->count)
        check(sim_step(sim, sim_now_us(sim) + PATIENCE_US));
    for (uint64_t i = rng_below(&bench.rng, PIPELINE_MAX); i < PIPELINE_MAX; i++)
        add_command(client);
    redis_client_send(client, PATIENCE_US);
    sim_run(sim, sim_now_us(sim) + rng_below(&bench.rng, 3000));
    if (draw == 0) {
        host_stop(sim, node, HOST_KILLED);
        check(host_start(sim, node) == 0);
    } else if (draw < 4) {
        redis_client_roam(client);
    }
}

// ---- the cluster --------------------------------------------------------------------------------

static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    (void)data;
    (void)at;
    (void)reply;
    check(sim_now_us(bench.frontend->setup.sim) < PATIENCE_US); // no client has had to give up
}

static void *create(struct frontend *frontend)
{
    bench.ports.frontend = frontend;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        bench.clients[i] =
            (struct redis_client){.ports = &bench.ports, .node = i % NODES, .reply = on_reply};
        rng_init(&bench.clients[i].rng, i);
    }
    return &bench.ports;
}

static void destroy(void *ports)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        redis_client_done(&bench.clients[i]);
    redis_ports_done(ports);
}

static bool resume(void *ports, uint32_t node)
{
    return redis_ports_resume(ports, node);
}

static void crashed(void *ports, uint32_t node)
{
    redis_ports_crashed(ports, node);
}

static void on_local_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)data;
    frontend_reply(bench.frontend, ticket, reply);
}

static bool on_resume(void *data, uint32_t node)
{
    (void)data;
    return bench.frontend && frontend_resume(bench.frontend, node);
}

static void on_closed(void *data, uint32_t node)
{
    (void)data;
    frontend_closed(bench.frontend, node);
}

static void check_idle(struct sim *sim)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        while (bench.clients[i].count)
            check(sim_step(sim, sim_now_us(sim) + PATIENCE_US));
        redis_client_disconnect(&bench.clients[i]);
    }
    sim_run(sim, sim_now_us(sim) + 10000000);
    for (uint32_t node = 0; node < NODES; node++) {
        check(bench.ports.sessions[node].clients == 0 && bench.ports.sessions[node].held == 0);
        check(node_in_flight(host_node(sim, node)) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct frontend_workload workload = {
        .create = create, .destroy = destroy, .resume = resume, .crashed = crashed};
    struct verdict verdict = {0};
    struct sim_settings settings;
    struct sim *sim;

    bench = (struct bench){0};
    sim_settings_init(&settings);
    settings.segment_bytes = 1 << 20;
    settings.indexed = size % 2;
    settings.calls =
        (struct sim_calls){.local_reply = on_local_reply, .resume = on_resume, .closed = on_closed};
    sim = sim_new(&settings);
    bench.frontend =
        frontend_new(&(struct frontend_setup){.sim = sim, .verdict = &verdict}, &workload, NULL);
    check(sim_init(sim, 2, NODES) == 0);
    // The size is part of each seed, so that every prefix of a corpus file is another sequence.
    for (size_t i = 0; i < size && i < STEPS_MAX; i++) {
        rng_init(&bench.rng, size << 16 | i << 8 | data[i]);
        step(sim);
    }
    check_idle(sim);
    check(verdict_is_clean(&verdict));
    sim_free(sim);
    frontend_free(bench.frontend);
    return 0;
}
