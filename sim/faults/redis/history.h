// SPDX-License-Identifier: Apache-2.0
// What the clients did to one key, and the two checkers of that history.
#ifndef SIM_FAULTS_REDIS_HISTORY_H
#define SIM_FAULTS_REDIS_HISTORY_H

#include "sim/faults/checker/verdict.h"
#include "sim/faults/redis/model.h"

// Which commands a key receives. Bits, so that a command can name several.
enum redis_role {
    ROLE_TEXT = 1,
    ROLE_COUNTER = 2,
    ROLE_HASH = 4, // fields 2 and 3 are counters
    ROLE_SET = 8,
    ROLE_MIXED = 16 // commands of all types
};

enum redis_outcome {
    OUTCOME_ANSWERED,
    OUTCOME_REFUSED, // the error promises that the command has no effect, ever
    OUTCOME_UNKNOWN
};

struct redis_op {
    struct redis_action action;
    struct redis_result result;
    enum redis_outcome outcome;
    uint32_t command;  // its number in the trace
    uint32_t pipeline; // commands that were sent together have the same number
    const char *text;  // the template of the command
    uint64_t began;
    uint64_t ended;      // UINT64_MAX if the outcome is unknown
    uint32_t region;     // the first node in the region of the node that was asked
    uint32_t ttl_ms;     // of a short time to live
    bool is_local;       // its level is `local`, and other clients use other regions
    bool is_conditional; // it rewrites the value by compare-and-set
    bool is_script;      // or a part of a block
    bool is_queued;      // by MULTI, so it may have run as a part of a block
    bool is_in_block;    // of a MULTI block on this key alone, which is atomic
    bool block_goes_on;  // order.c: another operation of the block follows
    bool is_of_lock;     // ROW_LOCK
    bool is_led;         // ROW_LED
    bool is_listing;     // it walks the whole database
    bool is_snapshot;    // a read of the whole key at one moment
    bool is_uneven;      // the fields of the bulk element had different values
    bool is_partial;     // the reply showed a part of the bulk element
    bool is_calm;        // the cluster was healthy for as long as the command ran
    bool is_faultless;   // the same, but for overload and topology changes
    bool is_final;       // a read after the replicas have converged
};

struct redis_key {
    uint32_t number;
    enum redis_role role;
    uint64_t hash;                           // for incidents
    uint64_t element_hashes[REDIS_ELEMENTS]; // of the element's record if it has one, else `hash`
    bool is_lock;      // it receives only ROW_LOCK commands, and neither disks nor clocks fail
    bool is_led;       // the same for ROW_LED; a flush or a declined program ends that
    struct buffer ops; // struct redis_op, in the order in which they ended
};

static inline const struct redis_op *redis_ops(const struct redis_key *key, uint32_t *out_count)
{
    *out_count = (uint32_t)(key->ops.size / sizeof(struct redis_op));
    return (const void *)key->ops.data;
}

static inline bool redis_op_writes(const struct redis_op *op)
{
    return op->action.verb != VERB_READ && op->outcome != OUTCOME_REFUSED;
}

// ---- order.c: on a healthy cluster

// The writes are linearizable, and each read sees a state that includes every write acknowledged
// before it began. Keys that a fault has reached are exempt, except for locks and led keys.
void redis_check_order(const struct redis_key *key, struct verdict *verdict);

bool redis_may_compare_and_set(const struct redis_key *key, const struct redis_op *op);

// ---- truth.c: under faults

// The levels that the clients have chosen.
struct redis_rules {
    bool spans_regions; // the clients use `local` in several regions
};

// Whether an event has been recorded by that time that lets the key's commands bypass its lock or
// miss a write.
bool redis_was_disturbed(const struct redis_key *key, const struct incidents *incidents,
                         uint64_t time);

// Every reply can be explained by the writes that were not refused.
void redis_check_truth(const struct redis_key *key, const struct redis_rules *rules,
                       struct verdict *verdict);

// Whether a read at the time of `read` may find the key, and whether it must. The exemptions that
// are disabled in the verdict do not apply.
struct redis_bounds {
    bool may, must;
};
struct redis_bounds redis_key_bounds(const struct redis_key *key, const struct redis_rules *rules,
                                     const struct redis_op *read, const struct verdict *verdict);

// ---- mutants.c

// Measures the sensitivity of both checkers on a key that has passed them.
void redis_mutants(const struct redis_key *key, const struct redis_rules *rules,
                   struct verdict *verdict);

#endif
