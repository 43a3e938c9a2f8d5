// SPDX-License-Identifier: Apache-2.0
// The history of one sorted set, and its checker.
//
//   - Unless a fault has reached the key, all commands fit one sequential order.
//   - Under any fault, a range is sorted and within its bounds. Each member shows a score that
//     no acknowledged command has replaced, and is missing only if such a state explains that.
//   - Under any fault, increments of a member are totally ordered and none is lost.
//
// Each write has a score of its own, and each increment a bit, so a reply names what it has seen.
#ifndef SIM_FAULTS_REDIS_BOARD_H
#define SIM_FAULTS_REDIS_BOARD_H

#include "sim/faults/redis/history.h"

enum { BOARD_MEMBERS = 5, BOARD_OPS = 30 }; // the members are "a", "b" and so on

enum board_verb {
    BOARD_ADD,
    BOARD_INCREMENT,
    BOARD_REMOVE,
    BOARD_POP,
    BOARD_DELETE,
    BOARD_LIST, // this and the following only read
    BOARD_COUNT,
    BOARD_RANK,
    BOARD_PEEK // a read without the lock, which may or may not see a write in flight
};

enum board_condition { BOARD_ALWAYS, BOARD_NX, BOARD_XX, BOARD_GT, BOARD_LT };

struct board_state {
    int64_t scores[BOARD_MEMBERS]; // 0: absent
};

struct board_op {
    enum board_verb verb;
    enum board_condition condition; // a conditional ZADD also has CH
    int64_t score;
    // It selects ranks `first` to `last` of those `members` whose scores are within bounds.
    unsigned members;
    int64_t low, high;
    int first, last;
    bool reverse;
    bool by_name; // the reply then has no scores, and `shown` has 1 for each member
    // What the client has seen.
    uint32_t command;
    uint64_t began, ended;
    enum redis_outcome outcome;
    int64_t number; // -1: nil
    struct board_state shown;
    bool is_disordered;
};

struct board {
    struct board_op ops[BOARD_OPS + 1]; // with the final read
    uint32_t count;
    unsigned verbs; // that it may receive, a bit for each
};

void board_check(const struct board *board, const char *name, struct verdict *verdict);

#endif
