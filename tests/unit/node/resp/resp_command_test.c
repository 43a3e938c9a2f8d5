// SPDX-License-Identifier: Apache-2.0
// The lookup of commands by name.
#include "node/resp/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_command_names(void **state)
{
    (void)state;
    for (size_t i = 0; i < command_count; i++) {
        const char *name = commands[i].name;

        assert_ptr_equal(command_find(slice_of_text(name)), &commands[i]);
        assert_null(command_find(slice_of(name, strlen(name) + 1))); // with a null byte
    }
    assert_null(command_find((struct slice){0}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_command_names),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
