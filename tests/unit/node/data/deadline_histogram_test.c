// SPDX-License-Identifier: Apache-2.0
#include "node/data/expiry/deadline_histogram.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void bytes_count_from_shortly_before_their_deadline(void **state)
{
    static struct deadline_histogram histogram;

    (void)state;
    deadline_histogram_add(&histogram, 0, 100);
    deadline_histogram_add(&histogram, UINT64_MAX, 1000);
    for (uint64_t ms = 300; ms < UINT64_C(365) * 86400000; ms += ms / 299) {
        deadline_histogram_add(&histogram, ms, 7);
        assert_int_equal(deadline_histogram_sum(&histogram, ms - ms / 256 - 256), 100);
        assert_int_equal(deadline_histogram_sum(&histogram, ms), 107);
        assert_int_equal(deadline_histogram_sum(&histogram, UINT64_MAX), 107);
        deadline_histogram_add(&histogram, ms, -7);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_count_from_shortly_before_their_deadline),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
