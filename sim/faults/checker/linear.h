// SPDX-License-Identifier: Apache-2.0
// Linearizability of a history against any sequential model: the search of Wing and Gong (1993)
// with Lowe's cache of visited configurations ("Testing for linearizability", 2017).
#ifndef SIM_FAULTS_CHECKER_LINEAR_H
#define SIM_FAULTS_CHECKER_LINEAR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct linear_op {
    uint64_t began;
    uint64_t ended;   // UINT64_MAX: it may take effect at any later time
    bool is_optional; // its outcome is unknown, so it may have had no effect
    bool lapses;      // it is optional, and cannot take effect after its end
    // It changes nothing and need not follow other such reads, as with a regular register.
    bool is_regular_read;
    uint32_t after;  // 1 + the index of an operation that must precede it; 0: none
    uint32_t before; // likewise, an operation after which it cannot take effect
};

enum linear_step {
    LINEAR_NO,     // this choice contradicts the reply; the next choice is tried
    LINEAR_YES,    // the state has been updated; the next choice is tried on backtracking
    LINEAR_NO_MORE // there is no such choice
};

struct linear_history {
    const struct linear_op *ops; // ordered by `began`
    uint32_t count;
    const void *initial; // states are compared as bytes, so padding must be zero
    size_t state_size;
    // Applies an operation to a copy of a state. A deterministic model has only choice 0.
    enum linear_step (*step)(void *data, uint32_t op, uint32_t choice, void *state);
    void *data;
    uint64_t steps_max;
};

enum linear_result { LINEAR_FOUND, LINEAR_IMPOSSIBLE, LINEAR_GAVE_UP };

// Where the best order of an impossible history ends.
struct linear_stuck {
    uint32_t op;     // the operation that it could not include
    uint32_t placed; // the length of the order
    void *state;     // the caller's storage for the state that it reached, or NULL
};

enum linear_result linear_search(const struct linear_history *history, struct linear_stuck *out);

#endif
