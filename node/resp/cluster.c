// SPDX-License-Identifier: Apache-2.0
#include "node/resp/cluster.h"

#include "base/err.h"
#include "node/resp/slots.h"

#include <inttypes.h>
#include <stdio.h>

enum { ID_DIGITS = 40 }; // of a node's name, as Redis has it

static const char *name_of(const struct slot_node *node, char out[ID_DIGITS + 1])
{
    snprintf(out, ID_DIGITS + 1, "%016" PRIx64 "%024d", node->id, 0);
    return out;
}

// ---- SLOTS --------------------------------------------------------------------------------------

static void add_node(struct resp_out out, const struct slot_node *node)
{
    struct slot_endpoint place = slot_endpoint_of(node->address);
    char name[ID_DIGITS + 1];

    resp_array(out, 4);
    resp_text(out, place.host);
    resp_number(out, place.port);
    resp_word(out, name_of(node, name));
    resp_array(out, 0);
}

// In Redis a node has one role, so redis-py finds only one master if replicas are named. That is
// right if each node lists all keys, and wrong if it lists only those of its own slots.
static void answer_slots(struct task *task, const struct slot_map *map)
{
    struct resp_out out = task_out(task);
    uint32_t count = 0;

    for (uint32_t i = 0; i < map->range_count; i++)
        count += map->ranges[i].count > 0;
    resp_array(out, count);
    for (uint32_t i = 0; i < map->range_count; i++) {
        const struct slot_range *range = &map->ranges[i];
        uint32_t named = task->session->all->is_cluster ? 1 : range->count;

        if (range->count == 0)
            continue;
        resp_array(out, 2 + named);
        resp_number(out, range->first);
        resp_number(out, range->last);
        for (uint32_t rank = 0; rank < named; rank++)
            add_node(out, &map->nodes[range->nodes[rank]]);
    }
    task_done(task);
}

// ---- by master ----------------------------------------------------------------------------------

// The next run of slots of one master, from range *at on, which goes on behind it.
static bool next_run(const struct slot_map *map, uint32_t master, uint32_t *at,
                     struct slot_range *out)
{
    uint32_t i = *at;

    while (i < map->range_count && !(map->ranges[i].count && map->ranges[i].nodes[0] == master))
        i++;
    if (i == map->range_count)
        return false;
    *out = map->ranges[i];
    while (++i < map->range_count && map->ranges[i].count && map->ranges[i].nodes[0] == master)
        out->last = map->ranges[i].last;
    *at = i;
    return true;
}

static uint32_t count_runs(const struct slot_map *map, uint32_t master)
{
    struct slot_range run;
    uint32_t at = 0, count = 0;

    while (next_run(map, master, &at, &run))
        count++;
    return count;
}

static void add_shard(struct resp_out out, const struct slot_map *map, uint32_t master)
{
    struct slot_endpoint place = slot_endpoint_of(map->nodes[master].address);
    char name[ID_DIGITS + 1];
    struct slot_range run;
    uint32_t at = 0;

    resp_map(out, 2);
    resp_word(out, "slots");
    resp_array(out, (size_t)count_runs(map, master) * 2);
    while (next_run(map, master, &at, &run)) {
        resp_number(out, run.first);
        resp_number(out, run.last);
    }
    resp_word(out, "nodes");
    resp_array(out, 1);
    resp_map(out, 7);
    resp_word(out, "id");
    resp_word(out, name_of(&map->nodes[master], name));
    resp_word(out, "port");
    resp_number(out, place.port);
    resp_word(out, "ip");
    resp_text(out, place.host);
    resp_word(out, "endpoint");
    resp_text(out, place.host);
    resp_word(out, "role");
    resp_word(out, "master");
    resp_word(out, "replication-offset");
    resp_number(out, 0);
    resp_word(out, "health");
    resp_word(out, "online");
}

static void answer_shards(struct task *task, const struct slot_map *map)
{
    struct resp_out out = task_out(task);
    uint32_t count = 0;

    for (uint32_t i = 0; i < map->node_count; i++)
        count += count_runs(map, i) > 0;
    resp_array(out, count);
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (count_runs(map, i))
            add_shard(out, map, i);
    }
    task_done(task);
}

static void add_line(const struct task *task, const struct slot_map *map, uint32_t at,
                     struct buffer *text)
{
    const struct slot_node *node = &map->nodes[at];
    const char *self = node->id == task->session->all->self ? "myself," : "";
    struct slot_endpoint place;
    char name[ID_DIGITS + 1];
    struct slot_range run;
    uint32_t range = 0;

    if (!node->address)
        return;
    place = slot_endpoint_of(node->address);
    buffer_add_format(text, "%s %.*s:%d@0 %smaster - 0 0 1 connected", name_of(node, name),
                      (int)place.host.size, (const char *)place.host.data, place.port, self);
    while (next_run(map, at, &range, &run)) {
        if (run.first == run.last)
            buffer_add_format(text, " %d", run.first);
        else
            buffer_add_format(text, " %d-%d", run.first, run.last);
    }
    buffer_add_format(text, "\n");
}

static void answer_nodes(struct task *task, const struct slot_map *map)
{
    struct buffer text = {0};

    for (uint32_t i = 0; i < map->node_count; i++)
        add_line(task, map, i, &text);
    say_text(task, buffer_slice(&text));
    buffer_done(&text);
}

static void answer_info(struct task *task, const struct slot_map *map)
{
    struct buffer text = {0};
    uint32_t slots = 0, masters = 0, here = 0;

    for (uint32_t i = 0; i < map->range_count; i++)
        slots += map->ranges[i].count ? map->ranges[i].last - map->ranges[i].first + 1u : 0;
    for (uint32_t i = 0; i < map->node_count; i++) {
        masters += count_runs(map, i) > 0;
        here += map->nodes[i].address != NULL;
    }
    buffer_add_format(&text,
                      "cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%" PRIu32
                      "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:%" PRIu32
                      "\r\ncluster_known_nodes:%" PRIu32 "\r\ncluster_size:%" PRIu32
                      "\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n",
                      slots == SLOTS ? "ok" : "fail", SLOTS, slots, SLOTS - slots, here, masters);
    say_text(task, buffer_slice(&text));
    buffer_done(&text);
}

// ---- the command --------------------------------------------------------------------------------

static void answer_keyslot(struct task *task)
{
    say_number(task, group_slot(task->args[2]));
}

static void answer_myid(struct task *task)
{
    struct slot_node self = {.id = task->session->all->self};
    char name[ID_DIGITS + 1];

    say_text(task, slice_of_text(name_of(&self, name)));
}

static void topology_make(struct task *task, uint32_t part, struct request *out)
{
    (void)task;
    (void)part;
    request_init(out, METHOD_TOPOLOGY);
}

enum map_answer { ANSWER_SLOTS, ANSWER_SHARDS, ANSWER_NODES, ANSWER_INFO };

static void topology_take(struct task *task, uint32_t part, const struct reply *reply)
{
    static const char none[] = "this node belongs to no cluster yet";
    static void (*const answers[])(struct task * task,
                                   const struct slot_map *map) = {[ANSWER_SLOTS] = answer_slots,
                                                                  [ANSWER_SHARDS] = answer_shards,
                                                                  [ANSWER_NODES] = answer_nodes,
                                                                  [ANSWER_INFO] = answer_info};
    struct slot_map map;

    (void)part;
    if (!reply->cluster.topology || !reply->cluster.topology->owners) {
        say_failure(task, ERR_NO_CLUSTER, slice_of(none, sizeof none - 1));
        return;
    }
    slot_map_make(task, reply, &map);
    answers[task->number](task, &map);
}

static void ask_map(struct task *task, enum map_answer answer)
{
    static const struct round round = {.make = topology_make, .take = topology_take};

    task->number = answer;
    task_ask(task, &round, 1);
}

static void cluster_slots(struct task *task)
{
    ask_map(task, ANSWER_SLOTS);
}

static void cluster_shards(struct task *task)
{
    ask_map(task, ANSWER_SHARDS);
}

static void cluster_nodes(struct task *task)
{
    ask_map(task, ANSWER_NODES);
}

static void cluster_info(struct task *task)
{
    ask_map(task, ANSWER_INFO);
}

void cluster_command(struct task *task)
{
    static const struct subcommand list[] = {{"slots", 2, 2, cluster_slots},
                                             {"shards", 2, 2, cluster_shards},
                                             {"nodes", 2, 2, cluster_nodes},
                                             {"info", 2, 2, cluster_info},
                                             {"myid", 2, 2, answer_myid},
                                             {"keyslot", 3, 3, answer_keyslot},
                                             {NULL, 0, 0, NULL}};

    if (task->session->all->refuses_cluster)
        say_error(task, "ERR This instance has cluster support disabled");
    else
        task_subcommand(task, list);
}
