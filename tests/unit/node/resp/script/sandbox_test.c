// SPDX-License-Identifier: Apache-2.0
// The memory of Lua states. Under ASan, mallinfo2 reports nothing and the leak check replaces it.
#include "node/resp/script/api.h"
#include "node/resp/script/bridge.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void assert_returns_one(const char *text)
{
    struct budget budget = {.steps_max = UINT64_MAX, .us_max = UINT64_MAX};
    struct buffer reply = {0};

    budget_begin(&budget);
    assert_true(bridge_run(&(struct script){.text = slice_of_text(text)},
                           &(struct script_host){.budget = &budget},
                           (struct resp_out){.to = &reply}));
    assert_true(slice_equal(buffer_slice(&reply), slice_of_text(":1\r\n")));
    buffer_done(&reply);
}

// The runs fit into the prepared state's block, outgrow it, or have a buffer in cjson.
static void a_run_leaves_no_memory_behind(void **state)
{
    static const char *const scripts[] = {"string.n = (string.n or 0) + 1 return string.n",
                                          "return #('x'):rep(100000) - 99999",
                                          "return #cjson.encode(('x'):rep(5000)) - 5001"};
    size_t before = 0;

    (void)state;
    for (int i = 0; i < 180; i++) {
        before = i == 30 ? mallinfo2().uordblks : before;
        assert_returns_one(scripts[i % 3]);
    }
    assert_in_range(mallinfo2().uordblks, 0, before + (64 << 10));
    assert_in_range(scripts_state_bytes(), 3 * (128 << 10), SCRIPTS_STATE_BYTES_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_run_leaves_no_memory_behind)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
