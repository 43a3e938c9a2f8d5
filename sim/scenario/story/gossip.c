// SPDX-License-Identifier: Apache-2.0
// The commands of a scenario that starts with `gossip`, and so has a pool in place of a cluster.
#include "sim/scenario/story/stage.h"

void scene_gossip(struct stage *stage, struct phrase *words)
{
    struct gossip_pool_setup setup = {.recording = stage->recording};

    setup.nodes = (uint32_t)stage_number(stage, phrase_value(words, "nodes", "5"), STAGE_NODES_MAX);
    setup.founders =
        (uint32_t)stage_number(stage, phrase_value(words, "founders", "0"), setup.nodes);
    setup.founders = setup.founders ? setup.founders : setup.nodes;
    setup.seed = stage_number(stage, phrase_value(words, "seed", "1"), UINT32_MAX);
    if (stage->sim)
        stage_wrong(stage, "a scenario has either a cluster or a gossip pool");
    if (!setup.nodes)
        stage_wrong(stage, "a gossip pool needs at least one node");
    if (!stage->wrong[0])
        stage->pool = gossip_pool_new(&setup);
}

static void change_process(struct stage *stage, struct phrase *words)
{
    const char *verb = words->items[0], *word = phrase_next(words);

    do {
        uint32_t node = stage_node(stage, word);

        if (strcmp(verb, "start") == 0)
            gossip_pool_start(stage->pool, node);
        else if (strcmp(verb, "stop") == 0)
            gossip_pool_stop(stage->pool, node);
        else
            gossip_pool_pause(stage->pool, node, strcmp(verb, "pause") == 0);
    } while ((word = phrase_next(words)));
}

static void isolate(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));

    for (uint32_t other = 0; other < gossip_pool_nodes(stage->pool); other++) {
        gossip_pool_cut(stage->pool, node, other, true);
        gossip_pool_cut(stage->pool, other, node, true);
    }
}

static void heal(struct stage *stage, struct phrase *words)
{
    uint32_t nodes = gossip_pool_nodes(stage->pool);

    (void)words;
    for (uint32_t i = 0; i < nodes * nodes; i++)
        gossip_pool_cut(stage->pool, i / nodes, i % nodes, false);
}

static void pass(struct stage *stage, struct phrase *words)
{
    gossip_pool_pass(stage->pool, stage_time(stage, phrase_next(words)) / 1000, stage->out);
}

static void until(struct stage *stage, struct phrase *words)
{
    static const char *const goals[] = {
        [POOL_SUSPECT] = "suspect", [POOL_ALIVE] = "alive", [POOL_DEAD] = "dead"};
    uint64_t ms = stage_time(stage, phrase_value(words, "within", "120s")) / 1000;

    for (enum gossip_pool_goal goal = POOL_SUSPECT; goal <= POOL_DEAD; goal++) {
        uint32_t node;
        bool reached;

        if (!phrase_flag(words, goals[goal]))
            continue;
        node = stage_node(stage, phrase_next(words));
        reached = gossip_pool_until(stage->pool, node, goal, ms, stage->out);
        buffer_add_format(stage->out, "n%u is %s%s\n", node + 1, reached ? "" : "not ",
                          goals[goal]);
        return;
    }
    stage_wrong(stage, "until takes suspect, alive or dead, and a node");
}

static void show(struct stage *stage, struct phrase *words)
{
    (void)phrase_flag(words, "members");
    gossip_pool_show(stage->pool, stage->out);
}

command *gossip_command(const char *name)
{
    static const struct {
        const char *name;
        command *run;
    } commands[] = {
        {"start", change_process},  {"stop", change_process}, {"pause", change_process},
        {"resume", change_process}, {"cut", scene_cut},       {"mend", scene_mend},
        {"isolate", isolate},       {"heal", heal},           {"pass", pass},
        {"until", until},           {"show", show},
    };

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        if (strcmp(commands[i].name, name) == 0)
            return commands[i].run;
    }
    return NULL;
}
