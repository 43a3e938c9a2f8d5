// SPDX-License-Identifier: Apache-2.0
// How verify judges one shard of three replicas over several looks.
#include "client/cli/cluster/cli_verify.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { OWNERS = 3 };

struct look {
    uint64_t writes[OWNERS]; // that each owner has seen; 0: it does not answer
    const char *trouble;     // a part of the expected text; NULL: there is none
    uint64_t last_digest;    // that of the others is 0
    bool is_last_corrupt, is_last_incomplete, is_unseen, has_new_epoch;
};

// The looks are a second apart.
static void looks_check(const struct look *looks, size_t count)
{
    struct histories histories = {0};
    uint64_t epoch = 1;

    for (const struct look *look = looks; look < looks + count; look++) {
        struct run runs[OWNERS];
        struct copy copies[OWNERS];
        struct shard_copies shard = {.copies = copies};
        struct verify verify = {.shards = 1, .replicas = OWNERS, .table = &shard};

        for (uint32_t i = 0; i < OWNERS && look->writes[i]; i++) {
            runs[i] = (struct run){7, 1, look->writes[i]};
            copies[shard.count++] =
                (struct copy){.owner = true, .complete = true, .clock = {&runs[i], 1, 1, NULL}};
        }
        copies[shard.count - 1].digest = look->last_digest;
        copies[shard.count - 1].unknown = look->is_last_corrupt;
        copies[shard.count - 1].complete = !look->is_last_incomplete;
        epoch += look->has_new_epoch;
        verify.epoch = epoch;
        verify_judge(&verify, &histories, -1, 1000 * (uint64_t)(look - looks + 1));
        if (look->trouble ? !shard.trouble || !strstr(shard.trouble, look->trouble)
                          : shard.trouble != NULL)
            fail_msg("look %d: %s", (int)(look - looks), shard.trouble ? shard.trouble : "passed");
        assert_int_equal(verify.differing, look->trouble != NULL);
        assert_int_equal(verify.busy, look->trouble && strstr(look->trouble, "busy"));
        assert_int_equal(verify.unseen, look->is_unseen);
    }
    histories_done(&histories);
}

#define LOOKS(...)                                                                                 \
    looks_check((struct look[]){__VA_ARGS__},                                                      \
                sizeof((struct look[]){__VA_ARGS__}) / sizeof(struct look))

static void one_equal_look_passes_for_its_topology(void **state)
{
    (void)state;
    LOOKS({{2, 1, 1}, .trouble = "behind"}, {{3, 3, 3}, .trouble = NULL},
          {{5, 4, 4}, .trouble = NULL}, {{7, 6, 6}, .trouble = "behind", .has_new_epoch = true});
}

static void a_look_without_an_owner_does_not_pass(void **state)
{
    (void)state;
    LOOKS({{1, 1, 0}, .is_unseen = true}, {{3, 2, 2}, .trouble = "busy"});
}

static void a_replica_that_lags_for_seconds_is_behind(void **state)
{
    (void)state;
    LOOKS({{11, 10, 10}, .trouble = "behind"}, {{21, 20, 20}, .trouble = "busy"},
          {{31, 30, 20}, .trouble = "busy"}, {{41, 40, 20}, .trouble = "busy"},
          {{51, 50, 20}, .trouble = "busy"}, {{61, 60, 20}, .trouble = "behind"},
          {{71, 70, 30}, .trouble = "behind"}, {{81, 80, 80}, .trouble = "busy"});
}

static void different_digests_stay_until_they_are_equal(void **state)
{
    (void)state;
    LOOKS({{1, 1, 1}, .trouble = NULL}, {{3, 2, 2}, "different values", .last_digest = 1},
          {{6, 5, 4}, .trouble = "different values"}, {{7, 7, 7}, .trouble = NULL});
}

static void an_earlier_pass_hides_no_damage(void **state)
{
    (void)state;
    LOOKS({{1, 1, 1}, .trouble = NULL}, {{3, 2, 2}, "corrupt", .is_last_corrupt = true});
    LOOKS({{1, 1, 1}, .trouble = NULL}, {{3, 2, 2}, "incomplete", .is_last_incomplete = true},
          {{5, 4, 4}, .trouble = "busy"});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_equal_look_passes_for_its_topology),
        cmocka_unit_test(a_look_without_an_owner_does_not_pass),
        cmocka_unit_test(a_replica_that_lags_for_seconds_is_behind),
        cmocka_unit_test(different_digests_stay_until_they_are_equal),
        cmocka_unit_test(an_earlier_pass_hides_no_damage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
