// SPDX-License-Identifier: Apache-2.0
// Lists of shards, and the choice of the replica from which a lost shard recovers.
#include "base/err.h"
#include "base/rng.h"
#include "node/data/loss/loss.h"
#include "node/data/loss/shard_set.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_list_reads_back_as_the_same_set(void **state)
{
    static struct shard_set written, read;
    struct arena arena = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (uint32_t round = 0; round < 200; round++) {
        uint32_t first = round % 2 ? 0 : SHARDS_MAX - 64;

        memset(&written, 0, sizeof written);
        memset(&read, 0, sizeof read);
        for (uint32_t i = 0; i <= round; i++)
            shard_set_add(&written, first + (uint32_t)rng_below(&rng, 64));
        assert_int_equal(
            shard_set_read(&read, slice_of_text(shard_set_text(&written, SHARDS_MAX, &arena))), 0);
        assert_memory_equal(&read, &written, sizeof read);
    }
    arena_done(&arena);
}

static void long_lists_are_cut_and_bad_ones_refused(void **state)
{
    static const char *const bad[] = {"",    ",",   "1,",    "-1",           "2-1",  "1-",
                                      "1 2", "0x1", "65536", "1-4294967297", "1-2-3"};
    static struct shard_set set;
    struct arena arena = {0};

    (void)state;
    assert_int_equal(shard_set_read(&set, slice_of_text("3")), 0);
    assert_string_equal(shard_set_phrase(&set, &arena), "shard 3");
    assert_int_equal(shard_set_read(&set, slice_of_text("8-11,9,3")), 0);
    assert_string_equal(shard_set_phrase(&set, &arena), "5 shards (3,8-11)");
    assert_string_equal(shard_set_text(&set, 3, &arena), "3,8-9");
    assert_int_equal(shard_set_read(&set, slice_of_text("20-99")), 0);
    assert_string_equal(shard_set_phrase(&set, &arena), "85 shards (3,8-11,20-30,...)");
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(shard_set_read(&set, slice_of_text(bad[i])), ERR_INVALID);
    arena_done(&arena);
}

static struct shard_loss reported(const struct loss_line *lines, uint32_t count)
{
    struct shard_loss loss = {0};

    for (uint32_t member = 0; member < count; member++) {
        struct buffer text = {0};

        loss_line_add(&text, &lines[member]);
        assert_int_equal(loss_report_add(&loss, 1, member, buffer_slice(&text)), 0);
        buffer_done(&text);
    }
    return loss;
}

static void the_furthest_transfer_is_chosen(void **state)
{
    const struct loss_line lines[] = {{0, LOSS_LOST, 5, 900},
                                      {0, LOSS_LEFTOVER, 9, 7},
                                      {0, LOSS_LOST, UINT64_MAX, 40},
                                      {0, LOSS_LOST, UINT64_MAX, 41},
                                      {0, LOSS_LEFTOVER, 3, 2}};
    struct shard_loss loss = reported(lines, 5);

    (void)state;
    assert_true(shard_awaits_acceptance(&loss));
    assert_int_equal(loss.member, 2);
    assert_int_equal(loss.at_risk, 990);
}

static void any_other_replica_prevents_an_acceptance(void **state)
{
    (void)state;
    for (enum loss_state other = 0; other < LOSS_STATES; other++) {
        struct shard_loss loss =
            reported((struct loss_line[]){{.state = LOSS_LOST}, {.state = other}}, 2);

        assert_int_equal(shard_awaits_acceptance(&loss),
                         other == LOSS_LOST || other == LOSS_LEFTOVER);
    }
}

static void malformed_reports_are_refused(void **state)
{
    static const char *const bad[] = {"1 1 0 0\n", "0 6 0 0\n", "0 1 0 0", "0 1 0\n", "0 1 x 0\n"};
    struct shard_loss loss = {0};

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(loss_report_add(&loss, 1, 0, slice_of_text(bad[i])), ERR_PROTOCOL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_reads_back_as_the_same_set),
        cmocka_unit_test(long_lists_are_cut_and_bad_ones_refused),
        cmocka_unit_test(the_furthest_transfer_is_chosen),
        cmocka_unit_test(any_other_replica_prevents_an_acceptance),
        cmocka_unit_test(malformed_reports_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
