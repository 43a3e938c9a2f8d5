// SPDX-License-Identifier: Apache-2.0
// store_apply_all keeps all records of a commit or none.
#include "base/err.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

// Single appends of these records would fill several groups of the log.
enum { SEGMENT = 64 << 10, RECORDS = 40, VALUE_SIZE = 400 };

struct commit {
    char names[RECORDS][16];
    struct version versions[RECORDS];
    struct run runs[RECORDS];
    struct store_write writes[RECORDS];
};

static void commit_make(struct kit *kit, struct commit *commit)
{
    static const uint8_t value[VALUE_SIZE];
    struct dot dot = store_mint(kit->store, 0);

    for (int i = 0, number = 0; i < RECORDS; number++) {
        struct key key = kit_key_number(number, commit->names[i]);
        struct clock own = {&commit->runs[i], 1, 1, NULL};

        if (key.shard != 0)
            continue;
        commit->versions[i] = (struct version){dot, .value = slice_of(value, sizeof value)};
        commit->runs[i] = (struct run){dot.actor, dot.counter, dot.counter};
        commit->writes[i] = (struct store_write){key, {&commit->versions[i], 1, own, .dots = own}};
        dot.counter += 1;
        i += 1;
    }
}

static int apply(struct kit *kit, const struct commit *commit, uint32_t count)
{
    return store_apply_all(kit->store, commit->writes, count, &kit->arena, &(uint64_t){0});
}

static uint64_t stored(const struct kit *kit)
{
    return clock_size(store_clock(kit->store, 0));
}

static void a_power_failure_tears_no_commit(void **state)
{
    enum { CRASHES = 24 };
    struct commit commit;
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    for (int crash = 0; crash < CRASHES; crash++) {
        commit_make(&kit, &commit);
        disk_memory_eager(kit.disk, false);
        assert_int_equal(apply(&kit, &commit, RECORDS), 0);
        kit_turn(&kit);
        disk_memory_complete(kit.disk, (uint32_t)crash % 4);
        kit_crash(&kit, DISK_CRASH_CUT);
        disk_memory_eager(kit.disk, true);
        assert_int_equal(kit_open(&kit), 0);
        assert_int_equal(stored(&kit) % RECORDS, 0);
    }
    assert_in_range(stored(&kit) / RECORDS, 1, CRASHES - 1);
    kit_done(&kit);
}

static void one_refused_record_refuses_all(void **state)
{
    struct commit commit;
    struct kit kit;
    uint64_t end;

    (void)state;
    kit_init(&kit, SEGMENT);
    end = store_end(kit.store);
    commit_make(&kit, &commit);
    commit.runs[RECORDS - 1].last += UINT32_MAX;
    assert_int_equal(apply(&kit, &commit, RECORDS), ERR_TOO_LARGE);
    assert_int_equal(stored(&kit), 0);
    assert_int_equal(store_end(kit.store), end);
    kit_done(&kit);
}

static void a_commit_adds_only_what_is_missing(void **state)
{
    struct commit commit;
    struct kit kit;
    uint64_t end;

    (void)state;
    kit_init(&kit, SEGMENT);
    commit_make(&kit, &commit);
    assert_int_equal(apply(&kit, &commit, RECORDS / 2), 0);
    assert_int_equal(apply(&kit, &commit, RECORDS), 0);
    end = store_end(kit.store);
    assert_int_equal(apply(&kit, &commit, RECORDS), 0);
    assert_int_equal(store_end(kit.store), end);
    assert_int_equal(stored(&kit), RECORDS);
    kit_done(&kit);
}

static void a_repeated_key_sees_its_earlier_record(void **state)
{
    struct store_view view;
    struct commit commit;
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    for (uint32_t siblings = 2; siblings <= 4; siblings += 2) {
        commit_make(&kit, &commit);
        commit.writes[2].key = commit.writes[0].key;
        assert_int_equal(apply(&kit, &commit, 3), 0);
        assert_int_equal(store_read(kit.store, &commit.writes[0].key, &kit.arena, &view), 0);
        assert_int_equal(view.object.count, siblings);
    }
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_power_failure_tears_no_commit),
        cmocka_unit_test(one_refused_record_refuses_all),
        cmocka_unit_test(a_commit_adds_only_what_is_missing),
        cmocka_unit_test(a_repeated_key_sees_its_earlier_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
