// SPDX-License-Identifier: Apache-2.0
// Which versions the checker of the change feed regards as replaced.
#include "node/data/era.h"
#include "sim/faults/check/replaced.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

// Records a write whose compacted context covers all of era 0. `kept` may be NULL.
static void write_note(struct replaced *replaced, const struct key *key, struct version *kept,
                       struct clock *writes)
{
    struct dot dot = {era_actor(7, 1), 3 + clock_size(writes)};
    struct delta delta = {.versions = kept, .count = kept != NULL};

    delta.dots = delta.context = clock_in(&replaced->arena);
    clock_add_run(&delta.context, (struct run){era_first(1), 1, 2});
    clock_add(&delta.context, dot);
    clock_add(&delta.dots, dot);
    clock_add(writes, dot);
    replaced_note(replaced, key, &delta);
}

static void a_write_keeps_a_version_after_clock_compaction(void **state)
{
    const struct key key = {.high = 1};
    struct version kept = {.dot = {7, 2}};
    struct replaced replaced = {0};
    struct clock writes = clock_in(&replaced.arena);

    (void)state;
    write_note(&replaced, &key, &kept, &writes);
    assert_true(replaced_within(&replaced, &key, (struct dot){7, 1}, &writes));
    assert_false(replaced_within(&replaced, &key, kept.dot, &writes));
    write_note(&replaced, &key, NULL, &writes);
    assert_true(replaced_within(&replaced, &key, kept.dot, &writes));
    replaced_done(&replaced);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_keeps_a_version_after_clock_compaction)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
