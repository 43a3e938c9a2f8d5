// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/world.h"

#include "base/check.h"
#include "node/store/engine.h"
#include "node/wire/client.h"
#include "sim/cluster/world/net.h"

#include <stdio.h>
#include <stdlib.h>

enum { REPLIES_MAX = 1 << 16, PERCENT = 10000 };

struct kept_reply {
    struct buffer bytes;
    struct wire_decoder decoder;
    struct reply reply;
    char text[512];
};

struct world {
    struct world_settings settings;
    struct sim *sim;
    struct delay delay;
    struct rng rng;
    bool cut[WORLD_NODES_MAX][WORLD_NODES_MAX];
    bool mute[MESSAGE_KIND_COUNT];
    uint64_t announced[WORLD_NODES_MAX]; // the digest of each node's topology
    struct kept_reply *replies[REPLIES_MAX];
    enum method methods[REPLIES_MAX];
    uint8_t asked[REPLIES_MAX]; // the node
    uint64_t next_ticket;
    enum seal seal;
};

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    const struct world *world = data;

    if (world->settings.watch)
        world->settings.watch(world->settings.watch_data, from, to, message);
}

static bool drops(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    const struct world *world = data;

    return world->cut[from][to] || world->mute[message->kind];
}

// Through the codec and back, as a client would get it.
static void keep_reply(void *data, uint64_t local_ticket, const struct reply *reply)
{
    struct world *world = data;
    uint64_t ticket = local_ticket & ~SIM_TICKET_LOCAL;
    struct kept_reply *kept = memory_new(sizeof *kept);
    struct reply shown = *reply;

    check(ticket < REPLIES_MAX && !world->replies[ticket]); // exactly one reply
    check(!node_seals(host_node(world->sim, world->asked[ticket])) ||
          !reply_kv(reply)->token.size || reply->kv.key.size);
    if (reply->method == METHOD_PUT && !reply->err && reply->kv.version_count) // of an update
        shown.method = world->methods[ticket] = METHOD_GET;
    reply_encode(1, &shown, &kept->bytes);
    check(reply_decode(buffer_slice(&kept->bytes), world->methods[ticket], &kept->decoder,
                       &kept->reply) == 0);
    snprintf(kept->text, sizeof kept->text, "%.*s", (int)kept->reply.text.size,
             (const char *)kept->reply.text.data);
    world->replies[ticket] = kept;
}

static void configure_store(void *data, struct store_settings *store)
{
    const struct world_settings *settings = &((struct world *)data)->settings;
    const struct store_settings simulated = *store;

    *store = store_settings_default();
    store->actor = simulated.actor;
    store->segment_bytes = simulated.segment_bytes;
    store->feed_files = simulated.feed_files;
    store->feed_bytes = settings->feed_bytes;
    store->indexed = settings->indexed;
    if (settings->dot_log_bytes)
        store->dot_log_bytes = settings->dot_log_bytes;
}

static void configure_node(void *data, struct node_settings *node)
{
    const struct world_settings *settings = &((struct world *)data)->settings;
    const struct node_settings simulated = *node;

    node_settings_init(node);
    node->self = simulated.self;
    node->update = simulated.update;
    node->execute = simulated.execute;
    node->seed = rng_u64(&((struct world *)data)->rng);
    node->feeds = settings->feed_bytes > 0;
    node->fill_page_items_shared = settings->shared_items;
    if (settings->value_size_max)
        node->value_size_max = settings->value_size_max;
    if (settings->page_items)
        node->repair_page_items = settings->page_items;
    if (settings->calm_us)
        node->repair_cool_down_us = settings->calm_us;
}

void world_tell_members(struct world *world, uint32_t about)
{
    world->announced[about] = world_node(world, about)->topology_digest;
    for (uint32_t i = 0; i < world->settings.nodes; i++)
        net_announce(world->sim, i, about);
}

static void topologies_announce(struct world *world)
{
    for (uint32_t i = 0; i < world->settings.nodes; i++) {
        if (world->announced[i] != world_node(world, i)->topology_digest)
            world_tell_members(world, i);
    }
}

static void links_up(struct world *world, uint32_t index)
{
    for (uint32_t i = 0; i < world->settings.nodes; i++) {
        if (i == index || !host_node(world->sim, i))
            continue;
        world_tell_members(world, i);
        net_set_link(world->sim, index, i, true);
        net_set_link(world->sim, i, index, true);
    }
    world_tell_members(world, index);
}

struct world *world_new(const struct world_settings *settings)
{
    struct world *world = memory_new(sizeof *world);
    struct sim_settings cluster = {
        .nodes = settings->nodes,
        .host_labels = settings->host_labels,
        .seed = settings->seed,
        .data = world,
        .calls = {.local_reply = keep_reply,
                  .message = on_message,
                  .drops = drops,
                  .configure_store = configure_store,
                  .configure_node = configure_node},
        .segment_bytes = 1 << 18,
        .disk_us = settings->slow_disk ? (uint32_t)(settings->delay_us_max + 2) / 3 : 0,
        .unordered = true,
        .is_scripted = true};

    check(settings->nodes <= WORLD_NODES_MAX);
    world->settings = *settings;
    world->delay = (struct delay){.parts = {{.shape = DELAY_UNIFORM,
                                             .share = 1,
                                             .a = 0.001,
                                             .b = (double)settings->delay_us_max / 1000}},
                                  .count = 1};
    for (int kind = 0; kind < MESSAGE_KIND_COUNT; kind++)
        cluster.legs[kind] = &world->delay;
    rng_init(&world->rng, settings->seed);
    world->sim = sim_new(&cluster);
    world_heal(world);
    return world;
}

void world_free(struct world *world)
{
    sim_free(world->sim);
    for (uint64_t i = 0; i < world->next_ticket; i++) {
        if (!world->replies[i])
            continue;
        wire_decoder_done(&world->replies[i]->decoder);
        buffer_done(&world->replies[i]->bytes);
        free(world->replies[i]);
    }
    free(world);
}

struct host *world_node(struct world *world, uint32_t node)
{
    return &world->sim->hosts[node];
}

uint64_t world_now_us(const struct world *world)
{
    return sim_now_us(world->sim);
}

void world_set_wall_ahead(struct world *world, uint64_t ms)
{
    for (uint32_t i = 0; i < world->settings.nodes; i++)
        host_set_wall(world->sim, i, (int64_t)ms);
}

uint64_t world_request(struct world *world, uint32_t node, const struct request *request)
{
    return world_request_as(world, node, request, (struct identity){0});
}

static uint64_t ticket_new(struct world *world, uint32_t node, enum method method)
{
    uint64_t ticket = world->next_ticket++;

    check(ticket < REPLIES_MAX);
    world->methods[ticket] = method;
    world->asked[ticket] = (uint8_t)node;
    return ticket;
}

void world_gets(struct world *world, uint32_t node, struct event *event)
{
    for (uint32_t i = 0; i < event->get_count; i++)
        event->gets[i].ticket = ticket_new(world, node, METHOD_GET) | SIM_TICKET_LOCAL;
    host_step(world->sim, node, event);
    for (uint32_t i = 0; i < event->get_count; i++)
        event->gets[i].ticket &= ~SIM_TICKET_LOCAL;
}

static uint64_t ask(struct world *world, uint32_t node, const struct request *request,
                    struct identity who)
{
    uint64_t ticket = ticket_new(world, node, request->method);
    struct event event = {.kind = EVENT_REQUEST,
                          .ticket = ticket | SIM_TICKET_LOCAL,
                          .request = request,
                          .who = who,
                          .seal = world->seal};

    host_step(world->sim, node, &event);
    return ticket;
}

uint64_t world_request_as(struct world *world, uint32_t node, const struct request *request,
                          struct identity who)
{
    uint64_t ticket = ask(world, node, request, who);

    host_turn_end(world->sim, world_node(world, node));
    topologies_announce(world);
    return ticket;
}

uint64_t world_request_of_turn(struct world *world, uint32_t node, const struct request *request)
{
    return ask(world, node, request, (struct identity){0});
}

void world_set_seal(struct world *world, enum seal seal)
{
    world->seal = seal;
}

struct world_reply world_reply(struct world *world, uint64_t ticket)
{
    const struct kept_reply *kept = world->replies[ticket];

    if (!kept)
        return (struct world_reply){0};
    return (struct world_reply){true, kept->reply.err, kept->text, &kept->reply};
}

void world_run(struct world *world, uint64_t us)
{
    uint64_t until = world_now_us(world) + us;

    while (sim_step(world->sim, until))
        topologies_announce(world);
    sim_run(world->sim, until);
}

struct world_reply world_wait(struct world *world, uint64_t ticket)
{
    uint64_t until = world_now_us(world) + 90000000;

    while (!world->replies[ticket] && sim_step(world->sim, until))
        topologies_announce(world);
    return world_reply(world, ticket);
}

int world_init(struct world *world, uint32_t shards, uint32_t replicas)
{
    struct request request;
    struct world_reply reply;

    request_init(&request, METHOD_CLUSTER_INIT);
    request.init.nodes = world->settings.nodes;
    request.init.shards = shards;
    request.init.replicas = replicas;
    reply = world_wait(world, world_request(world, 0, &request));
    if (reply.err)
        fprintf(stderr, "cluster init: %s\n", reply.text);
    return reply.err;
}

void world_cut(struct world *world, uint32_t a, uint32_t b, bool notice)
{
    world->cut[a][b] = world->cut[b][a] = true;
    wire_of(world->sim, a, b)->connection += 1; // the messages in flight are lost too
    wire_of(world->sim, b, a)->connection += 1;
    if (!notice)
        return;
    net_set_link(world->sim, a, b, false);
    net_set_link(world->sim, b, a, false);
}

void world_heal(struct world *world)
{
    memset(world->cut, 0, sizeof world->cut);
    for (uint32_t i = 0; i < world->settings.nodes; i++) {
        if (host_node(world->sim, i))
            links_up(world, i);
    }
}

void world_crash(struct world *world, uint32_t node)
{
    world_node(world, node)->stalled_until_us = 0;
    host_stop(world->sim, node, HOST_POWER_OFF);
    for (uint32_t i = 0; i < world->settings.nodes; i++) {
        if (i != node)
            net_set_link(world->sim, i, node, false);
    }
}

void world_restart(struct world *world, uint32_t node)
{
    check(host_start(world->sim, node) == 0);
    links_up(world, node);
}

void world_empty_disk(struct world *world, uint32_t node)
{
    host_empty(world->sim, node);
}

int world_read(struct world *world, uint32_t node, const char *name, struct arena *arena,
               struct store_view *out)
{
    const struct topology *topology = node_topology(host_node(world->sim, node));
    struct key key;

    check(key_make(topology->seed, topology->shards, slice_of_text("b"), slice_of_text(name),
                   &key) == 0);
    return store_read(host_store(world->sim, node), &key, arena, out);
}

void world_set_trouble(struct world *world, uint32_t lost, uint32_t twice)
{
    world->sim->settings.loss = lost * PERCENT;
    world->sim->settings.duplicate = twice * PERCENT;
}

void world_set_mute(struct world *world, enum message_kind kind, bool mute)
{
    world->mute[kind] = mute;
}

uint64_t world_sent_bytes(const struct world *world, enum message_kind kind)
{
    const struct sim_traffic *sent = sim_counts(world->sim)->traffic;

    return sent[kind].bytes + (kind == MESSAGE_APPLY ? sent[SIM_TRAFFIC_REPAIR].bytes : 0);
}

uint64_t world_sent(const struct world *world, enum message_kind kind)
{
    const struct sim_traffic *sent = sim_counts(world->sim)->traffic;

    return sent[kind].count + (kind == MESSAGE_APPLY ? sent[SIM_TRAFFIC_REPAIR].count : 0);
}

uint64_t world_alarms(const struct world *world)
{
    return sim_counts(world->sim)->alarms;
}

uint64_t world_trace_hash(const struct world *world)
{
    return sim_hash(world->sim);
}
