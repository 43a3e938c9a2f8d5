// SPDX-License-Identifier: Apache-2.0
// A test with short timeouts includes this to give the library the clock of asker.h. The definition
// takes the place of libuv's. It is not in the tests' archive, where it would affect every program.
#ifndef TESTS_LIB_ASKER_CLOCK_H
#define TESTS_LIB_ASKER_CLOCK_H

#include "tests/lib/asker.h"

uint64_t uv_hrtime(void)
{
    return asker_now_ns();
}

#endif
