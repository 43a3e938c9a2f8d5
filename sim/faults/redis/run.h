// SPDX-License-Identifier: Apache-2.0
// The state of the Redis workload in one run, for the files of this folder.
#ifndef SIM_FAULTS_REDIS_RUN_H
#define SIM_FAULTS_REDIS_RUN_H

#include "sim/faults/redis/client.h"
#include "sim/faults/redis/command.h"

enum { REDIS_KEYS_MAX = 1024, REDIS_PAIRS_ACTIVE = 3 };

struct redis_run {
    struct frontend *frontend;
    struct redis_ports ports;
    struct rng rng;
    enum frontend_phase phase;
    uint64_t phase_began_us;
    uint64_t epoch_ms; // the wall clock at the start
    // What the seed chooses.
    struct redis_rules rules;
    bool has_strict_bucket; // which must not matter to Redis clients
    bool has_locks;         // some keys are used as locks, which need intact disks and clocks
    bool flushes;
    bool flushes_all;  // then nothing is renamed, because FLUSHALL would remove those keys
    bool checks_users; // authentication is on from FRONTEND_HEALTHY onwards
    uint32_t bulks;    // how many more keys may become large
    // keys.c
    struct redis_target targets[REDIS_KEYS_MAX];
    uint32_t target_count;
    struct redis_target *active[REDIS_PAIRS_ACTIVE]; // NULL: to be replaced
    struct buffer sizes;                             // struct redis_op, of DBSIZE
    // The clients.
    struct redis_player *players;
    struct redis_renames *renames;
    struct redis_liveness *liveness;
    struct redis_rankers *rankers;
    struct redis_optimists *optimists;
    struct redis_renewers *renewers;
    struct redis_committers *committers;
    struct redis_pipeliner *pipeliner;
    struct redis_tagged *tagged;
    struct redis_cross_tag *cross_tag;
    uint64_t beat;
    uint32_t turns; // taken in that beat
    uint32_t busy;  // clients that have not finished the phase
    // workload.c
    const struct request *setup; // the requests that remain before the phase can begin
    uint32_t setup_count;
    uint64_t unverified; // a bit for each member that has not yet shown strict defaults
};

// Whether no fault has occurred since that time. Maintenance is not a fault.
static inline bool redis_is_faultless(const struct redis_run *run, uint64_t since_us)
{
    const struct frontend_setup *setup = &run->frontend->setup;
    bool is_rolling = run->phase == FRONTEND_ROLLING || run->phase == FRONTEND_ROLLED;

    return setup->keeps_up && since_us >= run->phase_began_us &&
           (run->phase == FRONTEND_HEALTHY || (is_rolling && setup->has_succession) ||
            (run->phase == FRONTEND_FAULTS && !setup->has_faults));
}

// Whether each key has kept its lock since that time. A command can lose the lock when a node is
// overloaded or the key's leader changes without a succession.
static inline bool redis_is_steady(const struct redis_run *run, uint64_t since_us)
{
    return redis_is_faultless(run, since_us) && run->ports.overloaded_us < since_us &&
           (run->phase == FRONTEND_HEALTHY || !run->frontend->setup.has_moves ||
            run->frontend->setup.has_succession);
}

// Whether commands have been atomic since that time. At `local`, each region has its own locks.
static inline bool redis_is_calm(const struct redis_run *run, uint64_t since_us)
{
    return redis_is_steady(run, since_us) && !run->frontend->setup.is_everywhere;
}

static inline uint64_t redis_now_us(const struct redis_run *run)
{
    return sim_now_us(run->frontend->setup.sim);
}

// How long a client waits for a reply.
static inline uint64_t redis_patience_us(const struct redis_run *run)
{
    return run->phase == FRONTEND_FAULTS && run->frontend->setup.has_faults ? 3000000 : 120000000;
}

#endif
