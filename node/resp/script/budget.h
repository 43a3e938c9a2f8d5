// SPDX-License-Identifier: Apache-2.0
// The work that one run of a script or block may do. A run blocks the node's event loop.
//
// Steps are deterministic: a Lua instruction, a character that a pattern tests, or 16 bytes that
// are allocated or copied. Processor time bounds what steps cannot measure, such as comparisons of
// long strings and hash collisions.
#ifndef NODE_RESP_SCRIPT_BUDGET_H
#define NODE_RESP_SCRIPT_BUDGET_H

#include "base/slice.h"

enum { BUDGET_STEP_BYTES = 16, BUDGET_STRIDE_MAX = 1000 };

struct budget {
    uint64_t (*cpu_us)(void); // NULL: only steps count
    uint64_t steps_max;
    uint64_t us_max;
    uint64_t steps;
    uint64_t began_us;
    uint64_t checked; // steps at the last look at the clock
    uint32_t stride;  // steps between such looks
    bool is_spent;
    // Whether the node has memory for the run as it is now. NULL: it always has.
    bool (*has_memory)(const struct budget *budget);
    size_t lua_bytes;  // including the allocation that is being charged
    bool lacks_memory; // the reason for is_spent
};

void budget_begin(struct budget *budget);

// Compares steps, time and memory with their limits. Returns false if the budget is spent.
bool budget_check(struct budget *budget);

static inline bool budget_spend(struct budget *budget, uint64_t steps)
{
    budget->steps += steps;
    return budget->steps - budget->checked < budget->stride ? !budget->is_spent
                                                            : budget_check(budget);
}

// Processor time since budget_begin.
uint64_t budget_elapsed_us(const struct budget *budget);

#endif
