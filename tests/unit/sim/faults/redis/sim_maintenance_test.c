// SPDX-License-Identifier: Apache-2.0
// Runs the simulator's check of planned changes alone. Arguments: the first and the last seed.
#include "sim/faults/redis/maintenance.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static uint64_t first = 1, last = 3;

static void seeds_run(void (*run)(uint64_t seed, uint32_t changes, struct verdict *verdict))
{
    uint32_t failures = 0;

    for (uint64_t seed = first; seed <= last; seed++) {
        struct verdict verdict = {0};

        run(seed, 3, &verdict);
        if (verdict_count(&verdict))
            print_error("seed %" PRIu64 ": %.*s\n", seed, (int)verdict.text.size,
                        verdict.text.data);
        failures += verdict_discard(&verdict);
    }
    assert_int_equal(failures, 0);
}

static void maintenance_changes_no_result(void **state)
{
    (void)state;
    seeds_run(maintenance_check);
}

static void a_slow_node_is_bypassed_and_changes_no_result(void **state)
{
    (void)state;
    seeds_run(slow_nodes_check);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(maintenance_changes_no_result),
        cmocka_unit_test(a_slow_node_is_bypassed_and_changes_no_result)};

    if (argc == 3) {
        first = strtoull(argv[1], NULL, 10);
        last = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
