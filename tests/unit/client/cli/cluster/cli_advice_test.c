// SPDX-License-Identifier: Apache-2.0
// What `quorate cluster` shows and advises about a lost member, and about an expiry backlog.
#include "base/err.h"
#include "client/cli/cluster/cli_balance.h"
#include "client/cli/cluster/cli_moves.h"
#include "client/cli/cluster/cli_status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

// A letter for each member: u is up, d down, n has a new disk, l is leaving, r was removed.
static bool advises_removal_in(const char *members, struct topology topology)
{
    struct cluster_member rows[8] = {0};
    struct arena arena = {0};
    struct cluster_report report = {&arena, &topology, rows, .count = (uint32_t)strlen(members)};
    const char *advice;
    bool removal;

    for (size_t i = 0; members[i]; i++) {
        rows[i].view.member.weight = 100;
        rows[i].err = members[i] == 'd' ? ERR_CONNECT : 0;
        rows[i].status.vote_lost = members[i] == 'n';
        rows[i].view.member.role = members[i] == 'l' ? ROLE_LEAVING : ROLE_MEMBER;
        rows[i].is_expected = members[i] != 'r';
    }
    advice = lost_advice(&report, "n3");
    removal = strstr(advice, "remove n3 --dead");
    assert_non_null(strstr(advice, "--replace n3"));
    arena_done(&arena);
    return removal;
}

static bool advises_removal(const char *members, uint64_t epoch)
{
    return advises_removal_in(members, (struct topology){.epoch = epoch, .replicas = 3});
}

static void removal_needs_a_majority_of_votes(void **state)
{
    (void)state;
    assert_true(advises_removal("uudu", 2));
    assert_false(advises_removal("undu", 2));
    assert_true(advises_removal("unduu", 2));
    assert_false(advises_removal("undur", 2));
    assert_false(advises_removal("uuuddd", 2));
}

static void removal_needs_members_for_all_replicas(void **state)
{
    struct topology rising = {.epoch = 2, .replicas = 3, .copies = 4};

    (void)state;
    assert_false(advises_removal_in("uudu", rising));
    assert_true(advises_removal_in("uuduu", rising));
    assert_false(advises_removal("uud", 2));
    assert_false(advises_removal("uudl", 2));
}

static void an_unchanged_cluster_replaces(void **state)
{
    (void)state;
    assert_false(advises_removal("uuduud", 1));
}

static void a_process_is_replaced_with_its_node(void **state)
{
    struct cluster_member rows[2] = {
        {.view.member.name = "n3", .is_expected = true, .first = rows},
        {.view.member.name = "n3.2", .is_expected = true, .first = rows}};
    struct arena arena = {0};
    struct cluster_report report = {&arena, &(struct topology){.epoch = 1}, rows, .count = 2};

    (void)state;
    assert_string_equal(lost_advice(&report, "n3.2"),
                        "start a new node with quorate-node --replace n3");
    arena_done(&arena);
}

static void an_odd_name_is_quoted(void **state)
{
    struct cluster_member row = {.view.member = {.name = "n1", .role = ROLE_MEMBER, .weight = 100},
                                 .is_expected = true,
                                 .first = &row};
    struct arena arena = {0};
    struct cluster_report report = {&arena, &(struct topology){.epoch = 2}, &row, .count = 1};

    (void)state;
    assert_string_equal(lost_advice(&report, "-a b"),
                        "start a new node with quorate-node --replace '-a b', or run: quorate "
                        "cluster plan remove --dead -- '-a b'");
    arena_done(&arena);
}

static void a_preview_lists_a_replaced_node_once(void **state)
{
    struct topology topology = {.epoch = 2,
                                .shards = 1,
                                .replicas = 1,
                                .member_count = 1,
                                .members = &(struct member){.id = 2, .name = "n1", .weight = 100},
                                .owners = (uint16_t[]){0},
                                .loads = (uint32_t[]){100}};
    struct member_view replaced = {.member = {.id = 1, .name = "n1"}};
    struct survey survey = {0};
    struct output output = {0};
    const char *row;

    (void)state;
    survey.report = cluster_report_begin(&topology, &replaced, 1, &survey.arena);
    balance_show(&output, &survey, &topology, NULL);
    buffer_add_u8(&output.buffer, 0);
    row = strstr((const char *)output.buffer.data, "n1");
    assert_true(row && !strstr(row + 1, "n1"));
    buffer_done(&output.buffer);
    arena_done(&survey.arena);
}

static void an_expiry_backlog_shows_its_cause_and_largest_lag(void **state)
{
    static const char *const causes[] = {"disk", "none", "disk", "command"};
    static const uint64_t lags_ms[] = {95000, 9000, 31000, 40000};
    struct cluster_member rows[4] = {0}, *sorted[4];
    struct arena arena = {0};
    struct cluster_report report = {&arena, &(struct topology){.epoch = 1}, rows, .sorted = sorted,
                                    .count = 4};
    struct output output = {0};

    (void)state;
    for (uint32_t i = 0; i < report.count; i++) {
        rows[i].view.member.name[0] = (char)('a' + i);
        rows[i].status.expiry_lag_cause = slice_of_text(causes[i]);
        rows[i].status.expiry_lag_ms = lags_ms[i];
        rows[i].trouble = rows[i].not_in_effect = "";
        rows[i].first = sorted[i] = &rows[i];
    }
    status_show_notes(&report, &output);
    buffer_add_u8(&output.buffer, 0);
    assert_string_equal(
        (const char *)output.buffer.data,
        "expiry  a, c: expired keys remain on disk: the disk is slow or full (95 s behind)\n"
        "expiry  d: expired keys remain on disk: a long Redis command may still read them "
        "(40 s behind)\n");
    buffer_done(&output.buffer);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(removal_needs_a_majority_of_votes),
        cmocka_unit_test(removal_needs_members_for_all_replicas),
        cmocka_unit_test(an_unchanged_cluster_replaces),
        cmocka_unit_test(a_process_is_replaced_with_its_node),
        cmocka_unit_test(an_odd_name_is_quoted),
        cmocka_unit_test(a_preview_lists_a_replaced_node_once),
        cmocka_unit_test(an_expiry_backlog_shows_its_cause_and_largest_lag),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
