// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/play.h"

#include "base/check.h"
#include "node/store/engine.h"
#include "sim/cluster/experiment/acts.h"
#include "sim/cluster/experiment/cluster.h"

#include <stdlib.h>

enum {
    REJOIN_US = 10000, // a restarted process has links to the members after 10 to 20 ms
    ROW_BYTES = 2,
    MEMBER_BYTES = 256,
    DRAIN_TIMES = 2 // of the timeout
};

// As in node/io/config.
enum { OPERATIONS_MAX = 16384, REPAIR_KEYS_IDLE = 500000, FILL_PAGE_ITEMS_SHARED = 64 };

enum {
    SALT_DRAW = 0x64726177,
    SALT_ROUTE = 0x726f7574,
    SALT_ARRIVAL = 0x61727276,
    SALT_RETRY = 0x72657472
};

// A segment holds the record of the topology at least twice.
static uint64_t segment_bytes(const struct play *play)
{
    uint64_t record = (uint64_t)play->owners.shards * play->owners.replicas * ROW_BYTES +
                      (uint64_t)play->trial->nodes * MEMBER_BYTES +
                      workload_setup(play->trial->workload)->bytes_max + 4096;
    uint64_t size = store_settings_default().segment_bytes;

    while (size < 3 * record)
        size *= 2;
    return size;
}

static void configure_node(void *data, struct node_settings *settings)
{
    const struct play *play = data;

    settings->steps_aside = settings->holds_writes = play->setup->steps_aside;
    settings->repair_keys_idle_per_s = REPAIR_KEYS_IDLE;
    settings->fill_page_items_shared = FILL_PAGE_ITEMS_SHARED;
}

static void client_replied(void *data, uint64_t ticket, const struct reply *reply)
{
    const struct play *play = data;

    clients_replied(play->clients, ticket, reply);
}

// Nodes get a real node's limits, because the figures depend on them. docs/internals/simulation.md
// lists the settings that still differ.
static void settings_make(struct play *play, struct sim_settings *out)
{
    const struct store_settings store = store_settings_default();
    const struct cluster_setup *setup = play->setup;

    sim_settings_init(out);
    out->nodes = play->trial->nodes;
    out->seed = play->seed;
    out->data = play;
    out->calls = (struct sim_calls){.reply = ask_replied,
                                    .refused = ask_refused,
                                    .local_reply = client_replied,
                                    .closed = asks_closed,
                                    .message = gain_message,
                                    .configure_node = configure_node};
    out->segment_bytes = segment_bytes(play);
    out->memtable_bytes = store.memtable_bytes;
    out->memtable_keys = store.memtable_keys;
    out->dot_log_bytes = store.dot_log_bytes;
    out->operations_max = OPERATIONS_MAX;
    out->rejoin_us = REJOIN_US;
    out->service_us = setup->service_us;
    out->disk_us = setup->disk_us;
    out->unordered = !setup->ordered;
    out->client_leg = setup->client_leg;
    for (unsigned kind = 0; kind < MESSAGE_KIND_COUNT; kind++)
        out->legs[kind] = &setup->legs[LEG_R];
    out->legs[MESSAGE_APPLY] = &setup->legs[LEG_W];
    out->legs[MESSAGE_APPLIED] = &setup->legs[LEG_A];
    out->legs[MESSAGE_OBJECT] = out->legs[MESSAGE_FORWARDED] = &setup->legs[LEG_S];
    acts_settings(play, out);
    out->hedge_us_min = setup->hedged ? (uint64_t)(setup->hedge_ms * 1000) : UINT64_MAX / 4;
}

// With the table of owners that the scheme gives.
static void found(struct play *play)
{
    const struct sim_plan plan = {.seed = play->seed,
                                  .shards = play->owners.shards,
                                  .replicas = play->owners.replicas,
                                  .owners = play->owners.rows};

    check(sim_found(play->sim, &plan) == 0);
}

struct play *play_new(const struct trial *trial, uint64_t seed)
{
    struct play *play = memory_new(sizeof *play);
    struct sim_settings settings;

    *play = (struct play){.trial = trial, .setup = trial->cluster, .seed = seed, .key_seed = seed};
    play->founders = play->setup->script ? play->setup->founders : trial->nodes;
    owners_init(&play->owners, trial, seed);
    workload_draw_init(&play->draw, rng_mix(seed ^ SALT_DRAW));
    rng_init(&play->route_rng, rng_mix(seed ^ SALT_ROUTE));
    rng_init(&play->retry_rng, rng_mix(seed ^ SALT_RETRY));
    rng_init(&play->arrival_rng, rng_mix(seed ^ SALT_ARRIVAL));
    play->value = memory_new(workload_setup(trial->workload)->bytes_max + 1);
    settings_make(play, &settings);
    play->sim = sim_new(&settings);
    if (play->setup->script || play->setup->regions.count)
        acts_found(play);
    else
        found(play);
    if (play->setup->route == ROUTE_CLIENT)
        play->clients = clients_new(play->sim, play->founders, rng_u64(&play->route_rng));
    return play;
}

void play_free(struct play *play)
{
    // The world tells of what it stops; nobody is there to ask again.
    play->asking = false;
    play->measuring = false;
    clients_free(play->clients);
    play->clients = NULL;
    sim_free(play->sim);
    asks_done(play);
    fresh_done(&play->fresh);
    owners_done(&play->owners);
    acts_done(play);
    buffer_done(&play->reads.times);
    buffer_done(&play->writes.times);
    free(play->value);
    free(play);
}

void play_pass(struct play *play, double seconds)
{
    sim_run(play->sim, sim_now_us(play->sim) + (uint64_t)(seconds * SECOND_US + 0.5));
}

static void measure(struct play *play)
{
    gains_begin(play);
    play->from_us = sim_now_us(play->sim);
    harm_begin(play);
    acts_begin(play);
    probes_begin(play);
    play_pass(play, play->setup->seconds);
    play->asking = false;
    gains_end(play);
}

// Until the last one is answered, or must have been.
static void drain(struct play *play)
{
    uint64_t until_us =
        sim_now_us(play->sim) + (uint64_t)DRAIN_TIMES * play->setup->timeout_ms * 1000;

    while (play->busy_count > 0 && sim_step(play->sim, until_us))
        continue;
}

static void ask_cluster(const struct trial *trial, uint64_t seed, struct findings *out)
{
    struct play *play = play_new(trial, seed);
    struct cluster_setup setup = *play->setup;
    struct series series = {0};

    if (setup.every_us) {
        series_init(&series, trial->nodes,
                    (uint32_t)series_intervals(setup.seconds, setup.every_us), setup.every_us);
        setup.series = &series;
        play->setup = &setup;
    }
    if (!play->setup->empty)
        users_fill(play);
    users_begin(play);
    play_pass(play, play->setup->warm);
    asks_status(play);
    measure(play);
    drain(play);
    asks_status(play);
    if (play->setup->series)
        series_close(play->setup->series);
    gains_find(play, out);
    play_free(play);
    series_done(&series);
}

const struct question question_cluster = {.name = "cluster",
                                          .text = "what a cluster does under load",
                                          .uses = QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD |
                                                  QUESTION_USES_R | QUESTION_USES_W |
                                                  QUESTION_USES_LEGS,
                                          .ask = ask_cluster};
