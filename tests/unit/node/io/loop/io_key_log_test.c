// SPDX-License-Identifier: Apache-2.0
#include "node/io/loop/key_log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PLAIN = KEY_LOG_DATABASES + 2 };

static bool has(const struct key_log *log, uint32_t bucket, uint64_t name, uint64_t ms)
{
    return key_log_has(log, (struct logged_key){bucket, name, 1, false}, ms);
}

static void only_later_writes_of_the_key_by_others_count(void **state)
{
    struct key_logs *logs = key_logs_new(1);
    struct key_log *log = &logs->processes[0].writes;

    (void)state;
    assert_false(has(log, 1, 0, 0));
    key_log_add(log, (struct logged_key){1, 7, 2, true}, 10, 20);
    key_log_add(log, (struct logged_key){1, 7, 3, false}, 5, 20); // it has waited
    key_log_add(log, (struct logged_key){1, 7, 1, false}, 30, 30);
    key_log_add(log, (struct logged_key){1, 7 + KEY_LOG_CHAINS, 4, false}, 30, 30);
    assert_true(has(log, 1, 7, 9));
    assert_false(has(log, 1, 7, 10));
    assert_false(has(log, 2, 7, 0));
    assert_false(has(log, 1, 7 + (UINT64_C(1) << 32), 0));
    assert_false(has(log, PLAIN, 7, 0));
    assert_false(key_log_has(log, (struct logged_key){1, 7, 1, true}, 9));
    assert_true(key_log_has(log, (struct logged_key){1, 7, 1, true}, 4));
    key_log_expire(log, 2, 0, 0);
    assert_false(has(log, 1, 7, 9));
    assert_true(has(log, 1, 7, 4));
    key_logs_free(logs);
}

static void a_whole_bucket_conflicts_with_its_keys(void **state)
{
    struct key_logs *logs = key_logs_new(1);
    struct key_log *log = &logs->processes[0].writes;

    (void)state;
    key_log_add(log, (struct logged_key){1, 7, 2, false}, 10, 10);
    key_log_add(log, (struct logged_key){2, 0, 2, false}, 10, 10);
    assert_true(has(log, 1, 0, 9));
    assert_true(has(log, 2, 8, 9));
    assert_true(has(log, KEY_LOG_DATABASES, 8, 9));
    assert_false(has(log, 4, 0, 9));
    key_logs_free(logs);
}

static void entries_stay_while_needed_and_are_never_missed(void **state)
{
    enum { LAST = KEY_LOG_ENTRIES + 1000, NEEDED = LAST - 5 * KEY_LOG_CHUNK };
    struct key_logs *logs = key_logs_new(2);
    struct key_log *log = &logs->processes[0].writes;
    struct write_order busy, waiting;

    (void)state;
    write_order_init(&busy, logs, 0);
    write_order_init(&waiting, logs, 1);
    log->count = log->oldest = 0U - KEY_LOG_CHUNK;
    for (uint32_t i = 1; i <= LAST; i++) {
        key_log_add(log, (struct logged_key){PLAIN, i, 2, false}, i, i);
        if (i % 4099 && i != LAST)
            continue;
        write_order_sweep(&waiting, 0, i);
        write_order_sweep(&busy, i, i);
        assert_true(has(log, PLAIN, 1, 0));
        assert_false(has(log, PLAIN, i + 1, i > 4000000 ? i - 4000000 : 0));
    }
    write_order_sweep(&waiting, NEEDED, LAST);
    write_order_sweep(&busy, LAST, LAST);
    assert_int_equal(log->entries[1000000].name, 0); // its page has been freed
    assert_false(has(log, PLAIN, NEEDED, NEEDED));
    for (uint32_t i = LAST; i > 997; i -= 997)
        assert_true(has(log, PLAIN, i, i - 1));
    write_order_sweep(&busy, LAST, LAST + 10000); // the other process has stopped
    assert_true(has(log, PLAIN, NEEDED, NEEDED));
    key_logs_free(logs);
}

static void a_long_claim_holds_only_its_own_key(void **state)
{
    struct key_logs *logs = key_logs_new(1);
    struct write_order order = {.logs = logs, .own = logs->processes};
    struct key_log *log = &order.own->claims;
    struct logged_key slow = {PLAIN, 7, 2, false}, bulk = {PLAIN, 8, 3, false};

    (void)state;
    assert_true(write_order_claim(&order, &slow, 1, 10));
    for (; log->count < 4 * KEY_LOG_CHUNK; bulk.name += 2)
        assert_true(write_order_claim(&order, &bulk, 1, 10));
    write_order_sweep(&order, 10, 10);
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
    write_order_sweep(&order, 20, 20);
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
        cmocka_unit_test(entries_stay_while_needed_and_are_never_missed)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
