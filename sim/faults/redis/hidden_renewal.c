// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/hidden_renewal.h"

#include "base/check.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"

#include <inttypes.h>
#include <stdio.h>

enum { KEYS = 32, SHARDS = 4, NOTICE_US = 15000000, TTL_US = 40000000 };

// `@` stands for the key.
static const char *const creations[][2] = {{"SET @ 7 EX 40"},
                                           {"SET @ 6 EX 40", "INCR @"},
                                           {"SET @ 7", "EXPIRE @ 40"},
                                           {"INCRBY @ 7", "EXPIRE @ 40"}};
static const char *const renewals[] = {"EXPIRE @ 9000", "GETEX @ EX 9000", "PERSIST @"};

// What the majority does before or after the old deadline, and the value that must result.
static const struct rival {
    const char *before, *after, *value;
} rivals[] = {{NULL, NULL, "7"},
              {NULL, "GET @", "7"},
              {NULL, "EXPIRE @ 1", "7"},
              {"INCR @", NULL, "8"},
              {"DEL @", NULL, ""},
              {"GETDEL @", NULL, ""},
              {"EXPIRE @ -1", NULL, ""},
              {"EXPIRE @ 1", NULL, ""},
              {"RENAME @ other", NULL, ""},
              {"SET @ new EX 1", NULL, ""},
              {"EVAL return(redis.call('del',KEYS[1])) 1 @", NULL, ""},
              {NULL, "DEL @", ""},
              {NULL, "GETDEL @", ""},
              {NULL, "EXPIRE @ -1", ""},
              {NULL, "SET @ new EX 1", ""},
              {NULL, "SET @ new NX EX 1", ""},
              {NULL, "SET @ new", "new"}};

#define DRAW(run, array) (array)[rng_below(&(run)->client.rng, sizeof(array) / sizeof *(array))]

struct hidden {
    struct redis_cluster cluster; // first, because it is the data of the world's calls
    struct redis_client client;
    const struct rival *rivals[KEYS]; // NULL: the outcome is unknown
    bool is_renewed[KEYS];
    bool has_partner; // the last node is cut off with the first, which gives them a sloppy quorum
    bool has_failed, has_found; // the last reply
    char text[64];
};

static void reply_keep(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct hidden *run = data;

    (void)at;
    run->has_failed = reply->type <= TYPE_ERROR;
    run->has_found = reply->type != TYPE_NULL && !slice_is(reply->raw, ":0\r\n");
    snprintf(run->text, sizeof run->text, "%.*s", run->has_found ? (int)reply->text.size : 0,
             reply->text.size ? (const char *)reply->text.data : "");
}

static void pass(struct hidden *run, uint64_t us)
{
    sim_run(run->cluster.sim, sim_now_us(run->cluster.sim) + us);
}

static void command_run(struct hidden *run, uint32_t key, const char *form)
{
    const char *name = form ? strchr(form, '@') : NULL;
    char command[80];

    if (!form)
        return;
    if (name)
        snprintf(command, sizeof command, "%.*sk%" PRIu32 "%s", (int)(name - form), form, key,
                 name + 1);
    (void)redis_client_add(&run->client, slice_of_text(name ? command : form));
    redis_client_send(&run->client, TTL_US);
    while (run->client.count)
        (void)sim_step(run->cluster.sim, UINT64_MAX);
    if (run->has_failed)
        run->rivals[key] = NULL;
}

static void client_move(struct hidden *run, uint32_t node, const char *level)
{
    redis_client_disconnect(&run->client);
    run->client.node = node;
    command_run(run, 0, level);
}

static bool is_in_minority(const struct hidden *run, uint32_t node)
{
    return node == 0 || (run->has_partner && node == sim_nodes(run->cluster.sim) - 1);
}

// Cuts or mends the links between the two sides, with a random pause after each.
static void links_set(struct hidden *run, bool is_cut, uint64_t pause_us)
{
    uint32_t nodes = sim_nodes(run->cluster.sim);

    for (uint32_t pair = 0; pair < nodes * nodes; pair++) {
        uint32_t node = pair / nodes, other = pair % nodes;

        if (!is_in_minority(run, node) || is_in_minority(run, other))
            continue;
        net_cut(run->cluster.sim, node, other, is_cut);
        net_cut(run->cluster.sim, other, node, is_cut);
        pass(run, rng_below(&run->client.rng, pause_us + 1));
    }
}

static void keys_create(struct hidden *run)
{
    client_move(run, 1, NULL);
    for (uint32_t key = 0; key < KEYS; key++) {
        const char *const *steps = DRAW(run, creations);

        run->rivals[key] = key % 4 ? &DRAW(run, rivals) : rivals;
        command_run(run, key, steps[0]);
        command_run(run, key, steps[1]);
    }
    pass(run, NOTICE_US / 100);
}

static void rivals_run(struct hidden *run, bool is_after)
{
    client_move(run, 1, NULL);
    for (uint32_t key = 0; key < KEYS; key++) {
        if (run->rivals[key])
            command_run(run, key, is_after ? run->rivals[key]->after : run->rivals[key]->before);
    }
}

static void partition_run(struct hidden *run)
{
    struct sim *sim = run->cluster.sim;

    links_set(run, true, 0);
    pass(run, NOTICE_US);
    client_move(run, 0, run->has_partner ? "QUORATE LEVEL one quorum" : "QUORATE LEVEL one one");
    for (uint32_t key = 0; key < KEYS; key++) {
        command_run(run, key, DRAW(run, renewals));
        run->is_renewed[key] = run->has_found;
    }
    pass(run, NOTICE_US / 2);
    rivals_run(run, false);
    for (uint32_t node = 0; run->has_partner && node < sim_nodes(sim); node++)
        host_fill_disk(sim, node, 0);
    pass(run, TTL_US);
    for (uint32_t node = 0; run->has_partner && node < sim_nodes(sim); node++)
        host_room_disk(sim, node);
    rivals_run(run, true);
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        if (rng_below(&run->client.rng, 3))
            continue;
        host_stop(sim, node, HOST_KILLED);
        check(host_start(sim, node) == 0);
    }
    pass(run, rng_below(&run->client.rng, NOTICE_US));
    links_set(run, false, rng_below(&run->client.rng, NOTICE_US));
}

static void keys_check(struct hidden *run, struct verdict *verdict)
{
    client_move(run, 1, "QUORATE LEVEL all");
    for (uint32_t key = 0; key < KEYS; key++) {
        const struct rival *rival = run->rivals[key];

        if (!rival || !run->is_renewed[key])
            continue;
        command_run(run, key, "GET @");
        if (run->has_failed || strcmp(run->text, rival->value) != 0)
            verdict_add(verdict, VERDICT_REDIS,
                        "k%" PRIu32 " is '%s' instead of '%s' after a hidden renewal (%s; %s)", key,
                        run->text, rival->value, rival->before ? rival->before : "-",
                        rival->after ? rival->after : "-");
    }
}

void hidden_renewal_check(uint64_t seed, struct verdict *verdict)
{
    struct hidden run = {
        .client = {.ports = &run.cluster.ports, .reply = reply_keep, .data = &run}};
    struct rng *rng = &run.client.rng;
    struct sim_settings settings;

    rng_init(rng, rng_mix(seed ^ 0x41dd));
    sim_settings_init(&settings);
    settings.seed = seed;
    settings.nodes = 3 + (uint32_t)rng_below(rng, 3);
    run.has_partner = settings.nodes == 5 && rng_below(rng, 3);
    settings.dot_log_bytes = rng_below(rng, 4) ? 1 << 20 : 2 << 10;
    redis_cluster_init(&run.cluster, &settings, verdict);
    check(sim_init(run.cluster.sim, SHARDS, 3) == 0);
    pass(&run, NOTICE_US);
    keys_create(&run);
    partition_run(&run);
    pass(&run, TTL_US);
    keys_check(&run, verdict);
    redis_cluster_done(&run.cluster);
    redis_client_done(&run.client);
}
