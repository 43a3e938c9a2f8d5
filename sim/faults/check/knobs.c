// SPDX-License-Identifier: Apache-2.0
// Each knob has a generator of its own, from the seed and its name, so that a new knob changes no
// other one. What must go together is put right afterwards.
#include "sim/faults/check/knobs.h"

#include "base/check.h"
#include "base/err.h"
#include "base/option.h"
#include "base/rng.h"
#include "sim/faults/check/regions.h"

#include <inttypes.h>

#define KNOB_FAULT(name, text, what)     {text, what, 0, 100, true},
#define X(name, text, least, most, what) {text, what, least, most, false},
static const struct knob_row {
    const char *name;
    const char *text;
    uint64_t least, most;
    bool fault;
} rows[] = {KNOB_MAP(X)};
#undef X
#undef KNOB_FAULT

// Native operations under faults, if those clients are alone and if they share the run.
enum { OPERATIONS_MOST = 10000, OPERATIONS_SHARED = 1000 };

const char *knob_name(enum knob knob)
{
    return rows[knob].name;
}

const char *knob_text(enum knob knob)
{
    return rows[knob].text;
}

bool knob_is_fault(enum knob knob)
{
    return rows[knob].fault || knob == KNOB_LOSS || knob == KNOB_DUPLICATE ||
           knob == KNOB_REORDER || knob == KNOB_CORRUPT || knob == KNOB_LINK_KIB;
}

// ---- drawing ------------------------------------------------------------------------------------

// Most are one of some values, each as likely.
static const struct {
    unsigned count;
    uint64_t values[8];
} choices[KNOBS] = {
    [KNOB_MIX] = {1, {1}},
    [KNOB_NATIVE] = {4, {0, 1, 1, 1}},
    [KNOB_REDIS] = {8, {0, 0, 0, 0, 0, 2, 3, 4}},
    [KNOB_REDIS_SORTED] = {2, {0, 1}},
    [KNOB_DYNAMO] = {8, {0, 0, 0, 0, 0, 2, 3, 4}},
    [KNOB_LIBRARY] = {8, {0, 0, 0, 0, 0, 0, 0, 2}},
    [KNOB_RETRIERS] = {8, {0, 0, 0, 0, 0, 0, 0, 4}},
    [KNOB_INSPECTORS] = {4, {0, 0, 0, 1}},
    [KNOB_REDIS_TAGS] = {6, {0, 0, 0, 1, 1, 2}},
    [KNOB_REDIS_WATCH] = {2, {0, 1}},
    [KNOB_EVERYWHERE] = {3, {0, 1, 1}},
    [KNOB_SPEED_UP] = {8, {0, 1, 1, 1, 1, 1, 1, 1}},
    [KNOB_ROLLING] = {4, {0, 0, 1, 2}},
    [KNOB_MAINTENANCE] = {8, {0, 0, 0, 0, 0, 0, 0, 3}},
    [KNOB_ASIDE] = {4, {0, 0, 1, 2}},
    [KNOB_SLOW_NODES] = {8, {0, 0, 0, 0, 0, 0, 0, 1}},
    [KNOB_OUTAGE] = {4, {0, 0, 0, 1}},
    [KNOB_DIFF_RECORDS] = {4, {0, 0, 16, 256}},
    [KNOB_LIMIT_SHIFT] = {8, {0, 0, 0, 0, 0, 0, 5, 10}},
    [KNOB_UPGRADED] = {8, {0, 0, 0, 0, 0, 0, 1, 1}},
    [KNOB_OPEN] = {5, {0, 0, 0, 1, 2}},
    [KNOB_WATCHERS] = {8, {0, 0, 0, 0, 0, 1, 2, 3}},
    [KNOB_FEED_KIB] = {6, {1, 4, 64, 16384, 16384, 16384}},
    [KNOB_FOUGHT] = {4, {1, 1, 2, 5}},
    [KNOB_THINK_US] = {4, {2000, 20000, 100000, 300000}},
    [KNOB_READS] = {4, {20, 50, 50, 80}},
    [KNOB_DELETES] = {4, {0, 10, 30, 50}},
    [KNOB_BLIND] = {4, {0, 10, 30, 100}},
    [KNOB_OVERWRITE] = {3, {0, 50, 100}},
    [KNOB_STALE] = {3, {0, 10, 50}},
    [KNOB_WEAK] = {3, {0, 0, 20}},
    [KNOB_SLOPPY] = {3, {0, 50, 100}},
    [KNOB_TTL] = {3, {0, 0, 10}},
    [KNOB_ROAM] = {3, {0, 30, 100}},
    [KNOB_RETRIES] = {3, {0, 1, 3}},
    [KNOB_TIMEOUT_MS] = {3, {300, 1000, 2000}},
    [KNOB_SEGMENT_KIB] = {3, {32, 64, 256}},
    [KNOB_MEMTABLE_KIB] = {3, {8, 32, 256}},
    [KNOB_MEMTABLE_KEYS] = {4, {2, 8, 100, 1000}},
    [KNOB_STEP_BYTES] = {4, {0, 0, 100, 1000}},
    [KNOB_DOT_LOG_KIB] = {3, {2, 16, 1024}},
    [KNOB_SIBLINGS] = {3, {4, 20, 100}},
    [KNOB_OPERATIONS] = {3, {8, 256, 4096}},
    [KNOB_REPAIR_KIB] = {3, {1000, 10000, 65536}},
    [KNOB_REPAIR_KEYS] = {3, {30, 1000, 50000}},
    [KNOB_PAGE_KEYS] = {4, {0, 0, 16, 64}},
    [KNOB_DISK_US] = {4, {50, 200, 1000, 5000}},
    [KNOB_DELAY_US] = {5, {50, 200, 1000, 5000, 20000}},
    [KNOB_TAIL_US] = {4, {0, 5000, 100000, 1000000}},
    [KNOB_BREAK_MS] = {4, {300, 1000, 3000, 10000}},
    [KNOB_DETECT_MS] = {3, {300, 1000, 5000}},
    [KNOB_GOSSIP_MS] = {3, {20, 200, 1000}},
    [KNOB_FAULT_MS] = {4, {200, 500, 1000, 4000}},
    [KNOB_FAULT_LENGTH_MS] = {4, {100, 1000, 3000, 10000}},
    [KNOB_REPLICAS] = {8, {1, 2, 3, 3, 3, 3, 4, 5}},
    [KNOB_HOSTS] = {4, {0, 0, 0, 3}},
    [KNOB_COPIES] = {1, {0}},
    [KNOB_GAIN] = {2, {0, 1}},
    [KNOB_WAN_US] = {4, {1000, 20000, 40000, 100000}},
    [KNOB_WAN_KIB] = {3, {64, 2048, 0}},
    [KNOB_LOCAL] = {4, {0, 50, 80, 100}},
    [KNOB_LOCAL_DEFAULT] = {3, {0, 0, 1}},
    [KNOB_EACH] = {3, {0, 30, 100}},
    [KNOB_SHARDS] = {5, {1, 1, 2, 4, 16}},
    [KNOB_VALUE_BYTES] = {4, {8, 24, 100, 400}},
    [KNOB_LARGE] = {8, {0, 0, 0, 0, 0, 0, 0, 1}},
    [KNOB_TREE_US] = {3, {1000, 10000, 200000}},
    [KNOB_UNCACHED] = {8, {0, 0, 0, 0, 0, 0, 5, 50}},
    [KNOB_BALANCE] = {4, {0, 1, 1, 2}},
    [KNOB_COPYSETS] = {2, {0, 1}},
    [KNOB_COMPRESS_MS] = {4, {0, 1000, 4000, 3600000}},
    [KNOB_BURY] = {3, {0, 0, 1}},
    [KNOB_LOST_SHARDS] = {6, {0, 0, 0, 0, 1, 2}},
    [KNOB_FOLD_MS] = {6, {0, 0, 0, 500, 2000, 10000}},
    [KNOB_FOLD_RUNS] = {4, {0, 1, 2, 6}},
    // These in half of the runs; else 0.
    [KNOB_LOSS] = {4, {100, 5000, 50000, 200000}},
    [KNOB_DUPLICATE] = {4, {100, 5000, 50000, 200000}},
    [KNOB_REORDER] = {3, {1000, 50000, 500000}},
    [KNOB_CORRUPT] = {3, {100, 2000, 20000}},
    [KNOB_LINK_KIB] = {8, {0, 0, 0, 0, 0, 0, 16, 128}},
};

static uint64_t draw_one(enum knob knob, uint64_t seed)
{
    struct rng rng;
    uint64_t name = 0;

    for (const char *at = rows[knob].name; *at; at++)
        name = rng_mix(name + (uint8_t)*at);
    rng_init(&rng, rng_mix(seed) ^ name);
    if (knob == KNOB_FAULT_HANG) // it leaves less room for other faults
        return rng_below(&rng, 4) == 0;
    if (knob == KNOB_FAULT_SUSPEND) // it turns off the checks that need right clocks
        return rng_below(&rng, 8) ? 0 : 1 + rng_below(&rng, 3);
    if (knob == KNOB_FAULT_PROPOSER) // only half of the runs have proposers
        return rng_below(&rng, 4);
    if (rows[knob].fault)
        return rng_below(&rng, 2) ? 1 + rng_below(&rng, 3) : 0;
    switch (knob) {
    case KNOB_NODES:
        return 3 + rng_below(&rng, 5);
    case KNOB_REGIONS: // a fifth of the runs
        return rng_below(&rng, 5) ? 0 : 2 + rng_below(&rng, 2);
    case KNOB_SECONDS:
        return 5 + rng_below(&rng, 56);
    case KNOB_KEYS: // half of the runs: one hot key
        if (rng_below(&rng, 2))
            return 1;
        return rng_below(&rng, 4) ? 2 + rng_below(&rng, 30) : 300 + rng_below(&rng, 1000);
    case KNOB_CLIENTS:
        return rng_below(&rng, 4) ? 2 + rng_below(&rng, 7) : 2;
    case KNOB_FIGHTERS: // half of the runs: nobody
        return rng_below(&rng, 2) ? 0 : 2 + rng_below(&rng, 5);
    case KNOB_COUNTING:
        return rng_below(&rng, 3) ? 0 : 1 + rng_below(&rng, 4);
    case KNOB_PROCESSES: // an eighth of the runs
        return rng_below(&rng, 8) ? 0 : 2 + (rng_below(&rng, 4) == 0);
    case KNOB_RECLAIM:
    case KNOB_TENANTS:
    case KNOB_QUOTAS:
    case KNOB_BOOTSTRAP: // only on request
    case KNOB_DYNAMO_BLIND:
        return 0;
    case KNOB_THIN_KIB: // it costs as much as two runs
        return rng_below(&rng, 100) ? 0 : 128 + rng_below(&rng, 512);
    case KNOB_REMOVALS:
        return rng_below(&rng, 4) == 0;
    case KNOB_TRANSFER: // a sixth of the runs
        return rng_below(&rng, 6) ? 0 : 1 + rng_below(&rng, rows[knob].most);
    case KNOB_BURST:
        return rng_below(&rng, 2);
    case KNOB_W: // 0: a majority
        return rng_below(&rng, 4) ? 0 : 1 + rng_below(&rng, 5);
    case KNOB_R:
        return 0;       // follows from w
    case KNOB_MOVES_MS: // half of the runs: the cluster stays as it is
        return rng_below(&rng, 2) ? 0 : UINT64_C(500) << rng_below(&rng, 4);
    default:
        if (knob >= KNOB_LOSS && rng_below(&rng, 2))
            return 0;
        return choices[knob].values[rng_below(&rng, choices[knob].count)];
    }
}

static bool calm(uint64_t seed)
{
    return rng_mix(rng_mix(seed) ^ 0xca13) % 10 == 0; // one run of ten has no faults
}

static void faults_off(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    for (int knob = 0; knob < KNOBS; knob++) {
        bool chosen = set->only_faults && set->faults[knob];

        if (knob_is_fault((enum knob)knob) && (set->only_faults ? !chosen : calm(seed)))
            knobs->at[knob] = 0;
        else if (chosen && knobs->at[knob] == 0)
            knobs->at[knob] = knob < KNOB_FAULT_KILL ? 2000 : 1;
    }
}

static uint64_t at_most(uint64_t value, uint64_t most)
{
    return value < most ? value : most;
}

// A destroyed disk must leave W-1 copies of what was acknowledged, and so must a dead member.
bool knobs_destroy(const struct knobs *knobs)
{
    return knobs->at[KNOB_FAULT_ROT] || knobs->at[KNOB_FAULT_ROLLBACK] ||
           knobs->at[KNOB_FAULT_EMPTY] || knobs->at[KNOB_FAULT_HIDE] || knobs->at[KNOB_BURY] ||
           knobs->at[KNOB_FAULT_REGION_LOST];
}

// Three nodes, or four if the knobs allow eight processes. Each has a host label.
static void suit_processes(uint64_t *at)
{
    at[KNOB_HOSTS] = at[KNOB_PROCESSES] == 2 && at[KNOB_NODES] > 6 ? 4 : 3;
    at[KNOB_NODES] = at[KNOB_HOSTS] * at[KNOB_PROCESSES];
    at[KNOB_REPLICAS] = at_most(at[KNOB_REPLICAS], 3);
}

// The limits shrink to the values: two siblings can exceed what a segment normally takes.
static void suit_large(struct knobs *knobs)
{
    uint64_t *at = knobs->at;

    at[KNOB_LARGE] &= at[KNOB_KEYS] <= 64 && !knobs_use_frontend(knobs);
    if (!at[KNOB_LARGE])
        return;
    at[KNOB_VALUE_BYTES] = 4096;
    at[KNOB_SEGMENT_KIB] = 16;
}

// Copysets need enough nodes and shards to exceed the lowest limit.
static void copysets_reconcile(uint64_t *at)
{
    if (!at[KNOB_BALANCE] || at[KNOB_REPLICAS] < 2 || at[KNOB_NODES] < 2 * at[KNOB_REPLICAS])
        at[KNOB_COPYSETS] = 0;
    if (at[KNOB_COPYSETS] && at[KNOB_SHARDS] < 8)
        at[KNOB_SHARDS] = 8;
}

static void reconcile(struct knobs *knobs)
{
    uint64_t *at = knobs->at;
    uint64_t majority;

    if (at[KNOB_PROCESSES] && !at[KNOB_REGIONS])
        suit_processes(at);
    at[KNOB_REPLICAS] = at_most(at[KNOB_REPLICAS], at[KNOB_NODES]);
    if (!at[KNOB_MOVES_MS])
        at[KNOB_BURY] = at[KNOB_BALANCE] = at[KNOB_FAULT_PROPOSER] = 0;
    if (!at[KNOB_BALANCE])
        at[KNOB_COMPRESS_MS] = 0;
    copysets_reconcile(at);
    if (!at[KNOB_WATCHERS])
        at[KNOB_FEED_KIB] = 0;
    else if (!at[KNOB_FEED_KIB])
        at[KNOB_FEED_KIB] = 1;
    if (!at[KNOB_PROCESSES] && (at[KNOB_HOSTS] < at[KNOB_REPLICAS] || at[KNOB_MOVES_MS]))
        at[KNOB_HOSTS] = 0; // owners would share hosts
    if (!at[KNOB_FOLD_MS])
        at[KNOB_FOLD_RUNS] = 0;
    majority = at[KNOB_REPLICAS] / 2 + 1;
    at[KNOB_OPEN] = at_most(at[KNOB_OPEN], at[KNOB_CLIENTS]);
    at[KNOB_W] = at_most(at[KNOB_W] ? at[KNOB_W] : majority, at[KNOB_REPLICAS]);
    if (knobs_destroy(knobs) && (at[KNOB_REPLICAS] == 1 || majority < 2)) {
        at[KNOB_FAULT_ROT] = at[KNOB_FAULT_ROLLBACK] = 0;
        at[KNOB_FAULT_EMPTY] = at[KNOB_FAULT_HIDE] = at[KNOB_BURY] = 0;
    } else if (knobs_destroy(knobs)) {
        at[KNOB_W] = at[KNOB_W] < majority ? majority : at[KNOB_W];
        at[KNOB_WEAK] = 0;
    }
    if (at[KNOB_BURY]) // else it might be the only owner that has a write
        at[KNOB_SLOPPY] = 0;
    if (at[KNOB_R] + at[KNOB_W] <= at[KNOB_REPLICAS] || at[KNOB_R] > at[KNOB_REPLICAS])
        at[KNOB_R] = at[KNOB_REPLICAS] + 1 - at[KNOB_W];
    if (at[KNOB_BURY] && at[KNOB_R] < 2) // one that is not dead, and unaware, would answer alone
        at[KNOB_R] = 2;
    if (at[KNOB_W] == at[KNOB_REPLICAS] || at[KNOB_R] == at[KNOB_REPLICAS] || at[KNOB_REPLICAS] < 3)
        at[KNOB_ROLLING] = 0; // no replica can be spared
    // In the end all must be served, also when they ask one node.
    while (at[KNOB_FIGHTERS] && at[KNOB_OPERATIONS] < 2 * (at[KNOB_CLIENTS] + at[KNOB_FIGHTERS]))
        at[KNOB_OPERATIONS] *= 2;
    if (at[KNOB_DYNAMO] && at[KNOB_OPERATIONS] < 16) // a scan of an index reads its items at once
        at[KNOB_OPERATIONS] = 16;
    // A record of the log holds all siblings of a key, a segment two of the largest records.
    while (at[KNOB_SEGMENT_KIB] << 10 < 4 * at[KNOB_SIBLINGS] * (at[KNOB_VALUE_BYTES] + 64))
        at[KNOB_SEGMENT_KIB] *= 2;
    // A page of a fill is written in one turn, which has the room of two segments.
    if (at[KNOB_KEYS] > 64 && at[KNOB_SEGMENT_KIB] < 1024)
        at[KNOB_SEGMENT_KIB] = 1024;
    while (at[KNOB_SHARDS] & (at[KNOB_SHARDS] - 1))
        at[KNOB_SHARDS] &= at[KNOB_SHARDS] - 1;
}

struct fixed {
    enum knob knob;
    uint64_t to;
};

static void fix(struct knobs *knobs, const struct fixed *list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        knobs->at[list[i].knob] = list[i].to;
}

// One run of ten: many keys, a dot log that soon overflows, partitions and a disk that is lost,
// so that owners fill from each other all the time. In half of these partitions are many and short:
// fills lose their sources, and go on from owners that know less, or whose tree hides records.
static void fill_up(struct knobs *knobs, uint64_t seed)
{
    static const struct fixed filling[] = {
        {KNOB_SHARDS, 1},      {KNOB_KEYS, 600},        {KNOB_THINK_US, 5000},
        {KNOB_DOT_LOG_KIB, 2}, {KNOB_REPAIR_KEYS, 300}, {KNOB_FAULT_MS, 300},
        {KNOB_FAULT_POWER, 1}, {KNOB_FAULT_HALVES, 1},  {KNOB_FAULT_ISOLATE, 1},
        {KNOB_FAULT_EMPTY, 1}, {KNOB_FAULT_ROLLBACK, 1}};
    static const struct fixed parted[] = {{KNOB_FAULT_LENGTH_MS, 1000},
                                          {KNOB_FAULT_HALVES, 3},
                                          {KNOB_FAULT_ISOLATE, 3},
                                          {KNOB_FAULT_HIDE, 3}};

    if (rng_mix(rng_mix(seed) ^ 0xf111) % 10)
        return;
    fix(knobs, filling, sizeof filling / sizeof *filling);
    if (rng_mix(rng_mix(seed) ^ 0xf112) % 2)
        fix(knobs, parted, sizeof parted / sizeof *parted);
}

// Many operations cost much and find little more: such runs are shorter.
static void shorten(struct knobs *knobs)
{
    uint64_t *at = knobs->at;

    while (at[KNOB_SECONDS] > 4 &&
           at[KNOB_SECONDS] * 1000000 * at[KNOB_CLIENTS] / at[KNOB_THINK_US] > OPERATIONS_MOST)
        at[KNOB_SECONDS] /= 2;
}

// Front ends get short runs with room for a few hundred records. In half of the runs the machines
// are fast enough that a healthy cluster must answer.
static void suit_frontend(struct knobs *knobs, uint64_t seed)
{
    static const struct fixed always[] = {{KNOB_KEYS, 600}, {KNOB_FIGHTERS, 0}, {KNOB_COUNTING, 0}};
    static const struct fixed fast[] = {
        {KNOB_MEMTABLE_KIB, 256}, {KNOB_MEMTABLE_KEYS, 1000}, {KNOB_OPERATIONS, 4096}};
    uint64_t *at = knobs->at;
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(seed) ^ 0xf40e));
    fix(knobs, always, sizeof always / sizeof *always);
    at[KNOB_SECONDS] = 3 + rng_below(&rng, 10);
    (void)rng_below(&rng, 4); // recorded seeds depend on the position of the next draw
    if (rng_below(&rng, 2)) {
        fix(knobs, fast, sizeof fast / sizeof *fast);
        at[KNOB_TAIL_US] = at_most(at[KNOB_TAIL_US], 100000);
    }
}

// Native clients that share a run with a front end pause for longer, so that it costs no more.
static void suit_shared(struct knobs *knobs, const struct knobs *drawn)
{
    uint64_t *at = knobs->at;

    at[KNOB_KEYS] = drawn->at[KNOB_KEYS];
    at[KNOB_FIGHTERS] = drawn->at[KNOB_FIGHTERS];
    at[KNOB_COUNTING] = drawn->at[KNOB_COUNTING];
    at[KNOB_SEGMENT_KIB] = 1024;
    while (at[KNOB_SECONDS] * 1000000 * (at[KNOB_CLIENTS] + at[KNOB_FIGHTERS]) >
           OPERATIONS_SHARED * at[KNOB_THINK_US])
        at[KNOB_THINK_US] *= 2;
}

// What a Redis reply must show is known best while no disk is lost, and most wrong replies need a
// partition. Faults are further apart than a request's timeout, so that clients make progress.
static void suit_redis(struct knobs *knobs, uint64_t seed)
{
    static const struct fixed intact[] = {{KNOB_FAULT_ROT, 0},         {KNOB_FAULT_ROLLBACK, 0},
                                          {KNOB_FAULT_EMPTY, 0},       {KNOB_FAULT_HIDE, 0},
                                          {KNOB_FAULT_REGION_LOST, 0}, {KNOB_BURY, 0}};
    static const struct fixed parted[] = {{KNOB_FAULT_HALVES, 20},
                                          {KNOB_FAULT_ISOLATE, 20},
                                          {KNOB_FAULT_MS, 3000},
                                          {KNOB_FAULT_LENGTH_MS, 3000}};
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(seed) ^ 0x4ed1));
    knobs->at[KNOB_SECONDS] *= 2;
    if (rng_below(&rng, 3))
        fix(knobs, intact, sizeof intact / sizeof *intact);
    if (rng_below(&rng, 3) == 0)
        fix(knobs, parted, sizeof parted / sizeof *parted);
}

// Timestamps order the writes of these clients.
static const struct fixed for_retriers[] = {
    {KNOB_FAULT_CLOCK, 0},       {KNOB_FAULT_SUSPEND, 0}, {KNOB_FAULT_ROT, 0},
    {KNOB_FAULT_ROLLBACK, 0},    {KNOB_FAULT_EMPTY, 0},   {KNOB_FAULT_HIDE, 0},
    {KNOB_FAULT_REGION_LOST, 0}, {KNOB_BURY, 0},          {KNOB_QUOTAS, 0}};

static void suit_retriers(struct knobs *knobs)
{
    fix(knobs, for_retriers, sizeof for_retriers / sizeof *for_retriers);
    if (knobs->at[KNOB_SECONDS] > 20)
        knobs->at[KNOB_SECONDS] = 20;
}

static void retriers_reconcile(uint64_t *at)
{
    for (size_t i = 0; i < sizeof for_retriers / sizeof *for_retriers; i++)
        at[KNOB_RETRIERS] *= at[for_retriers[i].knob] == for_retriers[i].to;
}

static void set_apply(struct knobs *knobs, const struct knobs_set *set)
{
    for (int knob = 0; knob < KNOBS; knob++) {
        if (set->is[knob])
            knobs->at[knob] = set->to[knob];
    }
}

// One node must keep the topology, and all must answer for ten seconds.
// A transfer can be interrupted only if it takes several pages.
static void suit_lost_shards(struct knobs *knobs, const struct knobs_set *set)
{
    static const struct fixed slow[] = {{KNOB_KEYS, 600},       {KNOB_SHARDS, 2},
                                        {KNOB_READS, 20},       {KNOB_THINK_US, 20000},
                                        {KNOB_REPAIR_KEYS, 60}, {KNOB_PAGE_KEYS, 16}};
    uint64_t *at = knobs->at;

    if (at[KNOB_REPLICAS] > 3 || at[KNOB_REPLICAS] >= at[KNOB_NODES] || !at[KNOB_NATIVE] ||
        at[KNOB_REGIONS] || at[KNOB_PROCESSES] || at[KNOB_HOSTS] || at[KNOB_WATCHERS] ||
        at[KNOB_LOSS] > 50000 || (set->only_faults && !set->is[KNOB_LOST_SHARDS]))
        at[KNOB_LOST_SHARDS] = 0;
    if (!at[KNOB_LOST_SHARDS])
        return;
    fix(knobs, slow, sizeof slow / sizeof *slow);
    shorten(knobs);
    set_apply(knobs, set);
}

// Decides which clients the run has, and adapts the other knobs to them.
static void clients_choose(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    static const enum knob mixed[] = {KNOB_NATIVE,
                                      KNOB_REDIS,
                                      KNOB_DYNAMO,
                                      KNOB_PROCESSES,
                                      KNOB_EVERYWHERE,
                                      KNOB_SPEED_UP,
                                      KNOB_ROLLING,
                                      KNOB_FAULT_RESTART,
                                      KNOB_FAULT_CUT_OFF,
                                      KNOB_LARGE,
                                      KNOB_LINK_KIB,
                                      KNOB_THIN_KIB,
                                      KNOB_BALANCE,
                                      KNOB_REDIS_WATCH,
                                      KNOB_COMPRESS_MS,
                                      KNOB_RETRIERS,
                                      KNOB_FAULT_LONG_PAUSE,
                                      KNOB_FAULT_LATE,
                                      KNOB_FAULT_HANG,
                                      KNOB_REDIS_SORTED,
                                      KNOB_REDIS_TAGS,
                                      KNOB_FAULT_SUSPEND,
                                      KNOB_FAULT_PROPOSER,
                                      KNOB_COPYSETS,
                                      KNOB_MAINTENANCE,
                                      KNOB_OUTAGE,
                                      KNOB_DIFF_RECORDS,
                                      KNOB_LIMIT_SHIFT,
                                      KNOB_ASIDE,
                                      KNOB_SLOW_NODES,
                                      KNOB_LIBRARY,
                                      KNOB_INSPECTORS,
                                      KNOB_LOST_SHARDS,
                                      KNOB_UPGRADED,
                                      KNOB_TRANSFER,
                                      KNOB_REMOVALS};
    bool mixes = (!set->is[KNOB_MIX] || set->to[KNOB_MIX]) && !set->to[KNOB_BOOTSTRAP];
    struct knobs chosen;

    for (size_t i = 0; !mixes && i < sizeof mixed / sizeof *mixed; i++)
        knobs->at[mixed[i]] = 0;
    chosen = *knobs;
    set_apply(&chosen, set);
    if (chosen.at[KNOB_RETRIERS])
        suit_retriers(knobs);
    if (!knobs_use_frontend(&chosen))
        return;
    suit_frontend(knobs, seed);
    if (chosen.at[KNOB_REDIS])
        suit_redis(knobs, seed);
    if (chosen.at[KNOB_NATIVE])
        suit_shared(knobs, &chosen);
}

// A bootstrap has no clients and draws its own faults, so only the knobs of machines apply to it.
static bool has_effect(const struct knobs *knobs, enum knob knob)
{
    bool is_native = (knob >= KNOB_CLIENTS && knob <= KNOB_FIGHTERS) ||
                     (knob >= KNOB_FOUGHT && knob <= KNOB_RETRIES) || knob == KNOB_LOCAL ||
                     knob == KNOB_EACH;

    if (knobs->at[KNOB_TENANTS])
        return knob == KNOB_TENANTS || knob == KNOB_NODES || knob == KNOB_MIX;
    if (!knobs->at[KNOB_BOOTSTRAP])
        return knobs->at[KNOB_NATIVE] || !is_native;
    return knob == KNOB_BOOTSTRAP || knob == KNOB_REPLICAS || knob == KNOB_SHARDS ||
           knob == KNOB_HOSTS || (knob >= KNOB_SEGMENT_KIB && knob <= KNOB_GOSSIP_MS) ||
           (knob >= KNOB_LOSS && knob <= KNOB_CORRUPT);
}

static bool is_honoured(const struct knobs *knobs, enum knob knob, uint64_t value)
{
    if ((knob == KNOB_REGIONS || knob == KNOB_PROCESSES) && value == 1)
        value = 0;
    if (!value) // the processes of a node always share its host label
        return !knobs->at[knob] || knob == KNOB_COPIES ||
               (knob == KNOB_HOSTS && knobs->at[KNOB_PROCESSES]);
    return knobs->at[knob] == value && has_effect(knobs, knob);
}

enum knob knobs_try(struct knobs *knobs, uint64_t origin, const struct knobs_set *set)
{
    uint64_t *at = knobs->at;
    enum knob lost = KNOBS;

    knobs->origin = origin;
    for (int knob = 0; knob < KNOBS; knob++)
        at[knob] = draw_one((enum knob)knob, origin);
    if (at[KNOB_FAULT_SUSPEND] && (!set->is[KNOB_MIX] || set->to[KNOB_MIX]))
        at[KNOB_TTL] = 30;
    fill_up(knobs, origin);
    shorten(knobs);
    clients_choose(knobs, origin, set);
    faults_off(knobs, origin, set);
    set_apply(knobs, set);
    at[KNOB_NATIVE] |= !knobs_use_frontend(knobs);
    if (at[KNOB_PROCESSES] < 2)
        at[KNOB_PROCESSES] = 0;
    regions_reconcile(knobs, origin, set);
    suit_lost_shards(knobs, set);
    reconcile(knobs);
    retriers_reconcile(at);
    suit_large(knobs);
    for (int knob = 0; knob < KNOBS; knob++) {
        check(at[knob] >= rows[knob].least && at[knob] <= rows[knob].most);
        if (set->is[knob] && !is_honoured(knobs, (enum knob)knob, set->to[knob]))
            lost = (enum knob)knob;
    }
    return lost;
}

void knobs_draw(struct knobs *knobs, uint64_t seed, const struct knobs_set *set)
{
    struct rng rng;

    rng_init(&rng, seed);
    while (knobs_try(knobs, seed, set) != KNOBS)
        seed = rng_u64(&rng);
}

static bool can_run(const struct knobs_set *set)
{
    enum { DRAWS = 20000 };
    struct knobs knobs;

    for (uint64_t origin = 0; origin < DRAWS; origin++) {
        if (knobs_try(&knobs, origin, set) == KNOBS)
            return true;
    }
    return false;
}

// The sentence names only the settings without which the rest could run.
int knobs_set_check(const struct knobs_set *set, struct buffer *why)
{
    struct knobs_set conflict = *set;
    const char *before = "no run can have";

    if (can_run(set))
        return 0;
    for (int knob = 0; knob < KNOBS; knob++) {
        struct knobs_set without = conflict;

        without.is[knob] = false;
        without.to[knob] = 0;
        if (!set->is[knob] || !can_run(&without)) {
            conflict = without;
            continue;
        }
        buffer_add_format(why, "%s %s=%" PRIu64, before, rows[knob].name, set->to[knob]);
        before = " with";
    }
    return ERR_INVALID;
}

// ---- reading ------------------------------------------------------------------------------------

static int knob_find(const char *name, size_t size)
{
    for (int knob = 0; knob < KNOBS; knob++) {
        if (strlen(rows[knob].name) == size && memcmp(rows[knob].name, name, size) == 0)
            return knob;
    }
    return -1;
}

static bool number_read(struct slice text, uint64_t *out)
{
    uint64_t value = 0;

    if (text.size == 0 || text.size > 12)
        return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        value = value * 10 + (uint64_t)(text.data[i] - '0');
    }
    *out = value;
    return true;
}

int knobs_set_read(struct knobs_set *set, struct slice text, struct buffer *why)
{
    const uint8_t *sign = text.size ? memchr(text.data, '=', text.size) : NULL;
    size_t size = sign ? (size_t)(sign - text.data) : text.size;
    int knob = knob_find((const char *)text.data, size);
    uint64_t value;

    if (knob < 0)
        return option_refuse(why, "there is no knob '%.*s'; --knobs lists them", (int)size,
                             (const char *)text.data);
    if (!sign || !number_read(slice_of(sign + 1, text.size - size - 1), &value) ||
        value < rows[knob].least || value > rows[knob].most)
        return option_refuse(why, "give %s=NUMBER, from %" PRIu64 " to %" PRIu64, rows[knob].name,
                             rows[knob].least, rows[knob].most);
    if (knob == KNOB_COPIES && !knobs_copies_valid(value))
        return option_refuse(
            why, "give copies as two or three digits from 1, with a sum of at most 7, such as 331");
    set->is[knob] = true;
    set->to[knob] = value;
    return 0;
}

int knobs_faults_read(struct knobs_set *set, const char *text, struct buffer *why)
{
    if (strcmp(text, "all") == 0)
        return 0;
    set->only_faults = true;
    if (strcmp(text, "none") == 0)
        return 0;
    while (*text) {
        size_t size = strcspn(text, ",");
        int knob = knob_find(text, size);

        if (knob < 0 || !knob_is_fault((enum knob)knob))
            return option_refuse(why, "there is no fault '%.*s'; --knobs lists them", (int)size,
                                 text);
        set->faults[knob] = true;
        text += size + (text[size] == ',');
    }
    return 0;
}
