// SPDX-License-Identifier: Apache-2.0
// How many random seeds a test runs. Add each test that uses this to SIZED in the Makefile.
#ifndef TESTS_LIB_SEEDS_H
#define TESTS_LIB_SEEDS_H

#include <stdint.h>
#include <stdlib.h>

// A third of `all` with FEWER_SEEDS, which a whole `make test` sets.
static inline uint64_t seeds_to_run(uint64_t all)
{
    return getenv("FEWER_SEEDS") ? all / 3 : all;
}

#endif
