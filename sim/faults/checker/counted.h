// SPDX-License-Identifier: Apache-2.0
// Whether counters count each increment once, and sets keep what nobody removed. The amounts tell
// which increments a total has in it: the n-th write of a counter adds 4^n, so that its digit of
// two bits says how often it was counted.
#ifndef SIM_FAULTS_CHECKER_COUNTED_H
#define SIM_FAULTS_CHECKER_COUNTED_H

#include "sim/faults/checker/history.h"
#include "sim/faults/checker/verdict.h"

enum counted_method { COUNTED_ADD, COUNTED_SET, COUNTED_DELETE };

struct counted_op {
    enum counted_method method;
    enum history_outcome outcome; // unknown while it is under way
    uint64_t began;
    uint64_t ended;
    bool firm;     // a majority of owners has it; read: has answered
    bool is_final; // a read after the replicas have converged
    int64_t total; // that an acknowledged increment returned
};

enum { COUNTER_OPS_MAX = 31 };

// A key that is added to, and perhaps set to an amount of its own and deleted.
struct counter {
    uint32_t key;
    struct counted_op ops[COUNTER_OPS_MAX];
    uint32_t count;
    bool plain;    // it is only added to
    uint64_t hash; // of its key
};

int64_t counter_amount(uint32_t op); // what the write with this number adds, or sets the key to

// A total that somebody was shown. `read` says when he asked, and whether he must see all that was
// acknowledged before.
void counter_judge(const struct counter *counter, int64_t total, const struct counted_op *read,
                   struct verdict *verdict);

// One member of a set: its writes are COUNTED_ADD and COUNTED_DELETE.
struct member_ops {
    uint32_t key;
    uint32_t member;
    const struct counted_op *ops;
    uint32_t count;
    uint64_t hash; // of its key
};

void member_judge(const struct member_ops *member, bool found, const struct counted_op *read,
                  struct verdict *verdict);

// These measure the sensitivity of the two checks on a final read that has passed them. They plant
// errors in writes that a majority has acknowledged.
void counter_mutants(const struct counter *counter, int64_t total, const struct counted_op *read,
                     struct verdict *verdict);
void member_mutants(const struct member_ops *member, const struct counted_op *read,
                    struct verdict *verdict);

#endif
