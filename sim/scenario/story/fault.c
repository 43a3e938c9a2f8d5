// SPDX-License-Identifier: Apache-2.0
// What breaks, and what mends it.
#include "sim/scenario/story/stage.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/tree/tree_memory.h"
#include "sim/cluster/world/inside.h"

#include <inttypes.h>

enum { GOSSIP_US = 500000, CHECKPOINT_US = 200000, DAMAGED_BYTE = 20, NAME_BYTE = 10 };

// ---- links --------------------------------------------------------------------------------------

// Nodes in front of a bar, and behind it.
struct sides {
    uint32_t left[STAGE_NODES_MAX];
    uint32_t right[STAGE_NODES_MAX];
    uint32_t left_count;
    uint32_t right_count;
};

static void sides_read(struct stage *stage, struct phrase *words, struct sides *out)
{
    const char *word;
    bool behind = false;

    *out = (struct sides){0};
    while ((word = phrase_next(words)) && !stage->wrong[0]) {
        if (strcmp(word, "|") == 0)
            behind = true;
        else if (behind)
            out->right[out->right_count++ % STAGE_NODES_MAX] = stage_node(stage, word);
        else
            out->left[out->left_count++ % STAGE_NODES_MAX] = stage_node(stage, word);
    }
    if (!out->left_count || !out->right_count)
        stage_wrong(stage, "nodes | nodes");
}

static void link_cut(struct stage *stage, uint32_t from, uint32_t to, bool cut)
{
    if (stage->pool)
        gossip_pool_cut(stage->pool, from, to, cut);
    else
        net_cut(stage->sim, from, to, cut);
}

static void sides_cut(struct stage *stage, struct phrase *words, bool cut)
{
    struct sides sides;

    sides_read(stage, words, &sides);
    for (uint32_t i = 0; i < sides.left_count && !stage->wrong[0]; i++) {
        for (uint32_t j = 0; j < sides.right_count; j++) {
            link_cut(stage, sides.left[i], sides.right[j], cut);
            link_cut(stage, sides.right[j], sides.left[i], cut);
        }
    }
}

void scene_cut(struct stage *stage, struct phrase *words)
{
    sides_cut(stage, words, true);
}

void scene_mend(struct stage *stage, struct phrase *words)
{
    sides_cut(stage, words, false);
}

void scene_isolate(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));

    for (uint32_t other = 0; other < sim_nodes(stage->sim); other++) {
        if (other == node)
            continue;
        net_cut(stage->sim, node, other, true);
        net_cut(stage->sim, other, node, true);
    }
}

void scene_oneway(struct stage *stage, struct phrase *words)
{
    uint32_t from = stage_node(stage, phrase_next(words));
    uint32_t to = stage_node(stage, phrase_next(words));

    net_cut(stage->sim, from, to, true);
}

void scene_reset(struct stage *stage, struct phrase *words)
{
    uint32_t from = stage_node(stage, phrase_next(words));
    uint32_t to = stage_node(stage, phrase_next(words));

    net_reset(stage->sim, from, to);
}

void scene_heal(struct stage *stage, struct phrase *words)
{
    (void)words;
    net_heal(stage->sim);
}

void scene_slow(struct stage *stage, struct phrase *words)
{
    uint32_t from = stage_node(stage, phrase_next(words));
    uint32_t factor = (uint32_t)stage_number(stage, phrase_value(words, "factor", "10"), 100000);

    if (phrase_flag(words, "disk"))
        host_slow_disk(stage->sim, from, factor);
    else
        net_slow(stage->sim, from, stage_node(stage, phrase_next(words)), factor);
}

// slander n1 n2 for=10s: n1 is told that n2 is dead, which it is not.
void scene_slander(struct stage *stage, struct phrase *words)
{
    uint32_t who = stage_node(stage, phrase_next(words));
    uint32_t about = stage_node(stage, phrase_next(words));
    uint64_t us = stage_time(stage, phrase_value(words, "for", "10s"));

    net_call_dead(stage->sim, who, about, sim_now_us(stage->sim) + us);
    stage_pass(stage, GOSSIP_US);
}

// ---- processes and machines ---------------------------------------------------------------------

void scene_stop(struct stage *stage, struct phrase *words)
{
    const char *word = phrase_next(words);

    for (; word; word = phrase_next(words))
        host_stop(stage->sim, stage_node(stage, word), HOST_KILLED);
}

void scene_power(struct stage *stage, struct phrase *words)
{
    const char *word = phrase_next(words);

    for (; word; word = phrase_next(words))
        host_stop(stage->sim, stage_node(stage, word), HOST_POWER_OFF);
}

void scene_start(struct stage *stage, struct phrase *words)
{
    const char *word = phrase_next(words);

    for (; word; word = phrase_next(words)) {
        uint32_t node = stage_node(stage, word);
        int err = host_start(stage->sim, node);

        if (err) {
            buffer_add_format(stage->out, "n%" PRIu32 " does not start: %s: ", node + 1,
                              err_code(err));
            say_sentence(slice_of_text(host_why(stage->sim, node)), stage->out);
            buffer_add_format(stage->out, "\n");
            continue;
        }
        stage_note_life(stage, node);
        buffer_add_format(stage->out, "n%" PRIu32 " starts: life n%" PRIu32 "%c\n", node + 1,
                          node + 1, stage->lives[stage->life_count - 1].letter);
    }
    stage_tell_events(stage, false);
}

// pause n2 clocks=both
void scene_pause(struct stage *stage, struct phrase *words)
{
    static const char *const names[] = {
        [CLOCKS_NONE] = "none", [CLOCKS_MONOTONIC] = "monotonic", [CLOCKS_BOTH] = "both"};
    uint32_t node = stage_node(stage, phrase_next(words));
    const char *name = phrase_value(words, "clocks", "none");

    for (enum host_clocks stopped = CLOCKS_NONE; stopped <= CLOCKS_BOTH; stopped++) {
        if (strcmp(name, names[stopped]) == 0) {
            host_suspend(stage->sim, node, stopped);
            return;
        }
    }
    stage_wrong(stage, "clocks= takes none, monotonic or both");
}

void scene_resume(struct stage *stage, struct phrase *words)
{
    host_resume(stage->sim, stage_node(stage, phrase_next(words)));
}

// wall n3 ahead=60s
void scene_wall(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));
    uint64_t ahead_us = stage_time(stage, phrase_value(words, "ahead", "0"));
    uint64_t behind_us = stage_time(stage, phrase_value(words, "behind", "0"));

    host_set_wall(stage->sim, node, ((int64_t)ahead_us - (int64_t)behind_us) / 1000);
}

// ---- disks --------------------------------------------------------------------------------------

static bool down(struct stage *stage, uint32_t node)
{
    if (host_node(stage->sim, node))
        stage_wrong(stage, "n%" PRIu32 " must be down for that", node + 1);
    return !stage->wrong[0];
}

void scene_empty(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));

    if (down(stage, node))
        host_empty(stage->sim, node);
}

void scene_save(struct stage *stage, struct phrase *words)
{
    host_save(stage->sim, stage_node(stage, phrase_next(words)));
}

void scene_readmit(struct stage *stage, struct phrase *words)
{
    host_readmit(stage->sim, stage_node(stage, phrase_next(words)));
}

void scene_restore(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));

    if (down(stage, node) && !host_restore(stage->sim, node))
        stage_wrong(stage, "no image of n%" PRIu32 " was saved", node + 1);
}

// stall n1 1s: the disk writes nothing before then.
void scene_stall(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));
    uint64_t us = stage_time(stage, phrase_next(words));

    host_stall_disk(stage->sim, node, sim_now_us(stage->sim) + us);
}

// hang n1, hang n1 checkpoints, hang n1 over
void scene_hang(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));
    enum hang hang = phrase_flag(words, "checkpoints") ? HANG_CHECKPOINTS : HANG_ALL;

    host_hang_disk(stage->sim, node, phrase_flag(words, "over") ? HANG_NONE : hang);
}

// rot n1 draw=7: flips a bit somewhere in the log, where the number says.
void scene_rot(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));
    uint64_t draw = stage_number(stage, phrase_value(words, "draw", "1"), UINT32_MAX);

    if (!host_rot_log(stage->sim, node, rng_mix(draw)))
        stage_wrong(stage, "there is no log");
}

// full n1: the disk has no room for another segment of the log; room n1: it has again.
void scene_full(struct stage *stage, struct phrase *words)
{
    host_fill_disk(stage->sim, stage_node(stage, phrase_next(words)), 0);
}

void scene_room(struct stage *stage, struct phrase *words)
{
    host_room_disk(stage->sim, stage_node(stage, phrase_next(words)));
}

// All that the node has taken is in its tree afterwards.
static void checkpoint_take(struct stage *stage, uint32_t node)
{
    store_checkpoint(host_store(stage->sim, node));
    stage_pass(stage, 1000);
    // The turn in which it is begun, and the transaction.
    for (int i = 0; i < 2; i++)
        stage_pass(stage, CHECKPOINT_US);
}

// The tree key that the command names, and the node, which is up; false: the script is wrong.
static bool record_named(struct stage *stage, struct phrase *words, uint32_t *node,
                         uint8_t tree_key[TREE_KEY_SIZE])
{
    struct slice bucket, name;
    struct key key;

    stage_name(stage, words, &bucket, &name);
    *node = stage_node(stage, phrase_next(words));
    if (stage->wrong[0] || !host_node(stage->sim, *node) ||
        key_make(stage->topology->seed, stage->topology->shards, bucket, name, &key)) {
        stage_wrong(stage, "which record of which node that is up?");
        return false;
    }
    key_tree(&key, tree_key);
    return true;
}

static bool records_flip(struct tree *tree, size_t offset)
{
    struct slice record[2] = {0};
    bool any = false;

    while (tree->calls->next(tree, TREE_OBJECTS, record[0], record) == 0)
        any |= tree_memory_flip(tree, TREE_OBJECTS, record[0], offset);
    return any;
}

// damage n2 key=k: flips a bit of its record, which is in the tree then.
void scene_damage(struct stage *stage, struct phrase *words)
{
    size_t offset = phrase_flag(words, "name") ? NAME_BYTE : DAMAGED_BYTE;
    bool all = phrase_flag(words, "all");
    uint8_t tree_key[TREE_KEY_SIZE];
    struct tree *tree;
    uint32_t node;

    if (!record_named(stage, words, &node, tree_key))
        return;
    checkpoint_take(stage, node);
    tree = stage->sim->hosts[node].tree;
    if (!(all ? records_flip(tree, offset)
              : tree_memory_flip(tree, TREE_OBJECTS, slice_of(tree_key, sizeof tree_key), offset)))
        stage_wrong(stage, "there is no record of the key in the tree");
    stage_tell_events(stage, false);
}

// hide n1 key=k: its tree says that there is no such record; hide n1 all: none at all.
void scene_hide(struct stage *stage, struct phrase *words)
{
    static const uint8_t least[TREE_KEY_SIZE];
    uint8_t most[TREE_KEY_SIZE];
    uint8_t tree_key[TREE_KEY_SIZE];
    uint32_t node;
    bool all = phrase_flag(words, "all");

    if (!record_named(stage, words, &node, tree_key))
        return;
    checkpoint_take(stage, node);
    memset(most, 0xff, sizeof most);
    if (!tree_memory_hide(stage->sim->hosts[node].tree,
                          slice_of(all ? least : tree_key, TREE_KEY_SIZE),
                          slice_of(all ? most : tree_key, TREE_KEY_SIZE)))
        stage_wrong(stage, "there is no record in the tree that could be hidden");
    stage_tell_events(stage, false);
}

// unhide n1: its tree shows all that it has; with what was deleted meanwhile, and not found.
void scene_unhide(struct stage *stage, struct phrase *words)
{
    uint32_t node = stage_node(stage, phrase_next(words));

    if (host_node(stage->sim, node))
        checkpoint_take(stage, node);
    host_show_tree(stage->sim, node);
    stage_tell_events(stage, false);
}
