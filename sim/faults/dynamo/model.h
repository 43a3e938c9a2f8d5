// SPDX-License-Identifier: Apache-2.0
// The sequential model of DynamoDB that a run is checked against: a set of registers. Each item is
// one, and so are the existence of a table, its tag, its TTL setting and its optional index. A
// register is empty or holds the number of the call that wrote it. A call is recorded as one access
// to each register that it touches, and DeleteTable erases the items of its table. The accesses of
// a transaction must all happen, at one moment, or not at all.
#ifndef SIM_FAULTS_DYNAMO_MODEL_H
#define SIM_FAULTS_DYNAMO_MODEL_H

#include "sim/faults/checker/verdict.h"

enum {
    MODEL_TABLES = 2,
    MODEL_STABLE = 0, // this table is never deleted
    MODEL_KEYS = 8,
    MODEL_KEY_KEPT = 0,                  // DeleteItem leaves this item alone
    MODEL_KEY_EXPIRING = MODEL_KEYS - 1, // may expire at any time, so only indexes are compared
    MODEL_GROUPS = 2                     // values of the indexed attributes, from 1
};

enum model_register {
    REGISTER_ITEM = 0, // + table * MODEL_KEYS + key
    REGISTER_EXPIRING = MODEL_STABLE * MODEL_KEYS + MODEL_KEY_EXPIRING,
    REGISTER_TABLE = MODEL_TABLES * MODEL_KEYS,
    REGISTER_TAG = REGISTER_TABLE + MODEL_TABLES,
    REGISTER_TTL,
    REGISTER_INDEX,
    REGISTERS
};

// What a call found in a register, unless that was the number of a call.
#define SAW_EMPTY   UINT32_C(0)
#define SAW_SOME    (UINT32_MAX - 1)
#define SAW_UNKNOWN UINT32_MAX

enum model_effect {
    EFFECT_WRITE,
    EFFECT_ERASE,
    EFFECT_CHECK,  // linearizable, and changes nothing: a condition that failed
    EFFECT_READ,   // must not be older than any write acknowledged before it began
    EFFECT_GLANCE, // a read that may use an outdated table description
    EFFECT_MISS    // an index did not return the item
};

enum model_outcome { OUTCOME_DONE, OUTCOME_REFUSED, OUTCOME_UNKNOWN };

// The attributes of an item besides its key.
struct model_item {
    uint32_t writer;
    uint32_t previous; // the writer of the item that UpdateItem changed; SAW_UNKNOWN after PutItem
    uint32_t count;    // of updates since the item was last put or created
    uint32_t group;    // 0: the item is in no index
};

struct model_access {
    uint32_t call;
    uint32_t target; // the register
    enum model_effect effect;
    enum model_outcome outcome;
    uint32_t saw;
    uint64_t began;
    uint64_t ended;
    uint32_t group;       // that a write sets, or that an index was asked for; 0: none
    bool is_update;       // a write that builds on the item
    bool is_in_new_index; // a miss in the index of REGISTER_INDEX
    bool is_local;        // a read at the level `local`
    bool is_atomic;       // part of a transaction; the same `call` again is a retry with its token
    // the model's own
    uint64_t shown; // when the first call ended that saw this write; 0: never
    bool has_item;
    struct model_item item;
};

struct model {
    struct buffer accesses[REGISTERS]; // struct model_access
    struct buffer items[REGISTERS];    // struct model_item: all that were returned
    struct verdict *verdict;
};

void model_add_access(struct model *model, const struct model_access *access);
void model_add_item(struct model *model, uint32_t target, const struct model_item *item);

// Adds a finding for each result that the model does not allow.
void model_judge(struct model *model);

// Measures the sensitivity of model_judge, which has run. Does nothing if there are findings.
void model_mutants(const struct model *model);

void model_clear(struct model *model);

#endif
