// SPDX-License-Identifier: Apache-2.0
#include "node/core/repair/choice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void chooses(const struct pull_facts *facts, enum pull_method method, int index)
{
    assert_int_equal(pull_choose(facts).method, method);
    assert_ptr_equal(pull_choose(facts).source, &facts->candidates[index]);
}

static void test_method(void **state)
{
    struct pull_candidate all[] = {{.uses = SOURCE_DIFFERS | SOURCE_TRANSFERS},
                                   {.uses = SOURCE_TRANSFERS | SOURCE_NEEDS_TRANSFER},
                                   {.uses = SOURCE_SYNCS}};
    struct pull_facts facts = {.is_complete = true, .count = 1, .candidates = all};

    (void)state;
    assert_null(pull_choose(&facts).source);
    facts.may_compare = true;
    chooses(&facts, PULL_COMPARE, 0);
    facts.count = 2;
    chooses(&facts, PULL_TRANSFER, 1);
    facts.count = 3;
    chooses(&facts, PULL_SYNC, 2);
    facts.is_transferring = true;
    chooses(&facts, PULL_TRANSFER, 0);
    all[0].must_wait = all[1].must_wait = true;
    chooses(&facts, PULL_SYNC, 2);
    facts.is_complete = facts.is_transferring = false; // a sync cannot complete a replica
    assert_null(pull_choose(&facts).source);
}

static void test_source(void **state)
{
    struct pull_candidate all[] = {{.uses = SOURCE_SYNCS, .asked_us = 2},
                                   {.uses = SOURCE_SYNCS, .asked_us = 1},
                                   {.uses = SOURCE_SYNCS, .is_remote = true, .has_room = true}};
    struct pull_facts facts = {.is_complete = true, .count = 3, .candidates = all};

    (void)state;
    chooses(&facts, PULL_SYNC, 1);
    all[0].has_room = true;
    chooses(&facts, PULL_SYNC, 0);
    all[0].must_wait = all[1].must_wait = all[0].keeps_failing = true;
    assert_null(pull_choose(&facts).source); // one local source is still worth waiting for
    facts.is_urgent = true;
    chooses(&facts, PULL_SYNC, 2);
    facts.is_urgent = false;
    all[1].keeps_failing = true;
    chooses(&facts, PULL_SYNC, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_method),
                                       cmocka_unit_test(test_source)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
