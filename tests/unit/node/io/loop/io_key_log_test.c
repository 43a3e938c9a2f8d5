// SPDX-License-Identifier: Apache-2.0
#include "node/io/loop/key_log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PLAIN = KEY_LOG_DATABASES + 2 };

static bool has(const struct key_log *log, uint32_t bucket, uint64_t name, uint64_t ms)
{
    return key_log_has(log, (struct logged_key){bucket, name, 1, false, 0}, ms);
}

static void only_later_writes_of_the_key_by_others_count(void **state)
{
    struct key_logs *logs = key_logs_new(1, 0);
    struct key_log *log = &logs->processes[0].writes;

    (void)state;
    assert_false(has(log, 1, 0, 0));
    key_log_add(log, (struct logged_key){1, 7, 2, true, 0}, 10, 20);
    key_log_add(log, (struct logged_key){1, 7, 3, false, 0}, 5, 20); // it has waited
    key_log_add(log, (struct logged_key){1, 7, 1, false, 0}, 30, 30);
    key_log_add(log, (struct logged_key){1, 7 + KEY_LOG_CHAINS, 4, false, 0}, 30, 30);
    assert_true(has(log, 1, 7, 9));
    assert_false(has(log, 1, 7, 10));
    assert_false(has(log, 2, 7, 0));
    assert_false(has(log, 1, 7 + (UINT64_C(1) << 32), 0));
    assert_false(has(log, PLAIN, 7, 0));
    assert_false(key_log_has(log, (struct logged_key){1, 7, 1, true, 0}, 9));
    assert_true(key_log_has(log, (struct logged_key){1, 7, 1, true, 0}, 4));
    key_log_expire(log, 2, 0, 0);
    assert_false(has(log, 1, 7, 9));
    assert_true(has(log, 1, 7, 4));
    key_logs_free(logs);
}

static void a_whole_bucket_conflicts_with_its_keys(void **state)
{
    struct key_logs *logs = key_logs_new(1, 0);
    struct key_log *log = &logs->processes[0].writes;

    (void)state;
    key_log_add(log, (struct logged_key){1, 7, 2, false, 0}, 10, 10);
    key_log_add(log, (struct logged_key){2, 0, 2, false, 0}, 10, 10);
    assert_true(has(log, 1, 0, 9));
    assert_true(has(log, 2, 8, 9));
    assert_true(has(log, KEY_LOG_DATABASES, 8, 9));
    assert_false(has(log, 4, 0, 9));
    key_logs_free(logs);
}

static void an_overwritten_entry_is_never_missed(void **state)
{
    struct key_logs *logs = key_logs_new(1, 128 << 20);
    struct key_log *log = &logs->processes[0].writes;

    (void)state;
    log->count = UINT32_MAX - 1000;
    for (uint32_t i = 1; i < 300000; i++) {
        key_log_add(log, (struct logged_key){PLAIN, i, 2, false, 0}, i, i);
        assert_true(has(log, PLAIN, 1, 0));
        assert_false(has(log, PLAIN, i + 1, i > 130000 ? i - 130000 : 0));
    }
    key_logs_free(logs);
}

static void the_size_follows_the_memory(void **state)
{
    (void)state;
    for (uint64_t mib = 1; mib <= 4096; mib *= 4) {
        struct key_logs *logs = key_logs_new(2, mib << 20);
        const struct key_log *last = &logs->processes[1].claims;

        assert_in_range(logs->size / 2 >> 20, 8, mib < 128 ? 8 : mib / 16);
        assert_ptr_equal(last->entries + last->mask + 1, (char *)logs + logs->size);
        key_logs_free(logs);
    }
}

static void a_long_claim_holds_only_its_own_key(void **state)
{
    struct key_logs *logs = key_logs_new(1, 0);
    struct write_order order = {.logs = logs, .own = logs->processes};
    struct key_log *log = &order.own->claims;
    struct logged_key slow = {PLAIN, 7, 2, false, 0}, bulk = {PLAIN, 8, 3, false, 0};

    (void)state;
    assert_true(write_order_claim(&order, &slow, 1, 10));
    while (write_order_claim(&order, &bulk, 1, 10))
        bulk.name += 2;
    assert_false(has(log, PLAIN, 9, 10));
    key_log_expire(log, bulk.writer, 0, 20); // its connection has closed
    assert_true(has(log, PLAIN, 8, 19));
    assert_false(has(log, PLAIN, 8, 20));
    assert_true(has(log, PLAIN, 7, 20));
    key_log_expire(log, slow.writer, 0, 0);
    write_order_publish(&order, 19);
    assert_true(write_order_claim(&order, &slow, 1, 19));
    assert_false(has(log, PLAIN, 9, 19));
    key_log_expire(log, slow.writer, 0, 0);
    write_order_publish(&order, 20);
    assert_false(logs->claimers);
    assert_true(write_order_claim(&order, &slow, 1, 20));
    write_order_init(&order, logs, 0); // a restart
    assert_false(has(log, PLAIN, 7, 20));
    key_logs_free(logs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_later_writes_of_the_key_by_others_count),
        cmocka_unit_test(a_whole_bucket_conflicts_with_its_keys),
        cmocka_unit_test(a_long_claim_holds_only_its_own_key),
        cmocka_unit_test(an_overwritten_entry_is_never_missed),
        cmocka_unit_test(the_size_follows_the_memory)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
