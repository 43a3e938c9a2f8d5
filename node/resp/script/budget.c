// SPDX-License-Identifier: Apache-2.0
#include "node/resp/script/budget.h"

void budget_begin(struct budget *budget)
{
    budget->began_us = budget->cpu_us ? budget->cpu_us() : 0;
    budget->stride = BUDGET_STRIDE_MAX;
}

uint64_t budget_elapsed_us(const struct budget *budget)
{
    return budget->cpu_us ? budget->cpu_us() - budget->began_us : 0;
}

bool budget_check(struct budget *budget)
{
    budget->checked = budget->steps;
    if (budget->steps > budget->steps_max || budget_elapsed_us(budget) > budget->us_max)
        budget->is_spent = true;
    else if (budget->has_memory && !budget->has_memory(budget))
        budget->is_spent = budget->lacks_memory = true;
    return !budget->is_spent;
}
