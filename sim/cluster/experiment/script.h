// SPDX-License-Identifier: Apache-2.0
// A script: how a cluster is made, what it is asked, and what befalls it when. A text of lines:
//
//     # nine nodes in three zones
//     nodes 9                          an option of `quorate-sim cluster`, without its dashes
//     zone eu n1..n3                   nodes, and a name for them
//     region west eu n4                the same for a region
//     delay eu us 40ms                 what a message takes besides, each way
//     at 2s restart eu for=1s apart=3s
//     at 12s rate 20k
//     compare sloppy, strict, r=1 w=1  the same again with other options, side by side
#ifndef SIM_CLUSTER_EXPERIMENT_SCRIPT_H
#define SIM_CLUSTER_EXPERIMENT_SCRIPT_H

#include "base/arena.h"
#include "base/buffer.h"
#include "sim/cluster/world/sim.h"

enum {
    SCRIPT_ACTS_MAX = 256,
    SCRIPT_SETTINGS_MAX = 64,
    SCRIPT_ZONES_MAX = 16,
    SCRIPT_VARIANTS_MAX = 8
};

struct node_set {
    bool all;
    uint64_t bits[SIM_NODES_MAX / 64];
};

static inline bool node_set_has(const struct node_set *set, uint32_t node)
{
    return set->all || set->bits[node / 64] >> node % 64 & 1;
}

enum act_kind {
    ACT_KILL,
    ACT_POWER,   // the machine has no power: what its disk had not synced is lost
    ACT_REPLACE, // the node loses its disk, and starts on an empty one
    ACT_LOSS,    // of packets
    ACT_START,
    ACT_PAUSE,
    ACT_RESUME,
    ACT_SLOW,
    ACT_STALL,  // of the disk
    ACT_CUT,    // this and those behind it happen once, not node by node
    ACT_ONEWAY, // what `nodes` say does not reach `others`
    ACT_HEAL,   // all links
    ACT_RATE,
    ACT_PLAN // a change of the cluster, by the steps of `quorate cluster plan`
};

struct act {
    enum act_kind kind;
    uint32_t line;
    uint64_t at_us;    // after the measuring began
    uint64_t for_us;   // 0: until another act ends it
    uint64_t apart_us; // the second node's turn comes so much later than the first one's
    uint64_t every_us; // the period of a pause or stall that repeats until the run ends; 0: none
    uint32_t factor;   // slow
    double share;      // loss
    double rate;
    struct node_set nodes;
    struct node_set others; // cut, oneway; empty: all that are not in `nodes`
    const char *word;       // "restart"
    const char *text;       // as written, without the time
    const char *steps;      // plan
};

struct setting {
    uint32_t line;
    const char *name;
    const char *value; // NULL: none
};

// Or a region. A node may be in one of each.
struct zone {
    bool is_region;
    const char *name;
    struct node_set nodes;
};

struct script {
    const char *path;
    struct buffer source; // the text itself, terminated
    struct arena texts;
    struct setting settings[SCRIPT_SETTINGS_MAX];
    unsigned setting_count;
    struct zone zones[SCRIPT_ZONES_MAX];
    unsigned zone_count;
    uint32_t delay_us[SCRIPT_ZONES_MAX][SCRIPT_ZONES_MAX];
    struct act acts[SCRIPT_ACTS_MAX];
    unsigned act_count;
    const char *variants[SCRIPT_VARIANTS_MAX]; // settings with blanks between them
    unsigned variant_count;                    // 0: nothing is compared
    uint32_t variant_line;
    struct node_set joining;
};

// Reads all of it. ERR_INVALID or ERR_IO; `why` then says where and what is allowed (a sentence
// without a full stop). The path must outlive the script; "-" is standard input.
int script_read(const char *path, struct script *out, struct buffer *why);

// The same for a script that has only its path and its source, which ends with a line feed.
int script_parse(struct script *out, struct buffer *why);
void script_done(struct script *script);

// Whether it has such an event. The script may be NULL.
bool script_has(const struct script *script, enum act_kind kind);

// "rolling.txt:7: ": before what is wrong there.
void script_name_line(const struct script *script, uint32_t line, struct buffer *out);

// How many nodes there will be when it begins with so many; 0 when it names one that never is there
// or what happens after the end: `why` says.
uint32_t script_nodes(const struct script *script, uint32_t founders, double seconds,
                      struct buffer *why);

// The zone of a node, an index; -1: none.
int script_zone(const struct script *script, uint32_t node);
int script_region(const struct script *script, uint32_t node); // an index of `zones` too

// script_acts.c: what follows "at TIME".
struct phrase;
int script_read_act(struct script *script, struct phrase *words, struct act *out,
                    struct buffer *why);

// "n3", "n1..n5", "all" or a zone's name; adds to the set. ERR_INVALID: `why` says.
int script_read_nodes(const struct script *script, const char *word, struct node_set *out,
                      struct buffer *why);

// "40ms", "1.5s". ERR_INVALID: `why` says.
int script_read_time(const char *word, uint64_t *out_us, struct buffer *why);

#endif
