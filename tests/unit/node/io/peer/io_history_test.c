// SPDX-License-Identifier: Apache-2.0
// Which failures of a peer link become symptoms, and for how long.
#include "node/io/peer/history.h"

#include "node/data/standing.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TIMEOUT_MS = 5000 };

struct row {
    enum link_break kind;
    unsigned count, down_ms;
    bool restarts;
    unsigned later_ms, symptoms;
};

static void only_repeated_breaks_of_a_reachable_peer_count(void **state)
{
    static const struct row rows[] = {
        {BREAK_TIMEOUT, 1, 50, false, 0, 0},
        {BREAK_TIMEOUT, 2, 50, false, 6000, SYMPTOM_TIMEOUTS | SYMPTOM_RECENT_TIMEOUTS},
        {BREAK_TIMEOUT, 2, 50, false, 20000, SYMPTOM_RECENT_TIMEOUTS},
        {BREAK_TIMEOUT, 2, 50, false, 60000, 0},
        {BREAK_TIMEOUT, 9, 2000, false, 0, 0},
        {BREAK_RESET, 3, 50, false, 0, SYMPTOM_RECENT_RESETS},
        {BREAK_RESET, 9, 50, true, 0, 0}};

    (void)state;
    for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
        struct link_history history = {0};
        uint64_t now_ms = 0;

        for (unsigned i = 0; i < row->count; i++) {
            link_history_down(&history, row->kind, now_ms += TIMEOUT_MS);
            link_history_up(&history, row->restarts, now_ms += row->down_ms);
        }
        assert_int_equal(link_history_symptoms(&history, (struct swim_path){0}, TIMEOUT_MS,
                                               now_ms + row->later_ms),
                         row->symptoms);
    }
}

static void only_later_gossip_rules_out_a_crash(void **state)
{
    struct link_history history = {0};
    struct swim_path path = {.heard_ms = 5000, .is_one_way = true};

    (void)state;
    link_history_down(&history, BREAK_RESET, 5000);
    assert_int_equal(link_history_symptoms(&history, path, TIMEOUT_MS, 8000), 0);
    path.heard_ms = 7000;
    assert_int_equal(link_history_symptoms(&history, path, TIMEOUT_MS, 8000), SYMPTOM_GOSSIP_ONLY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_repeated_breaks_of_a_reachable_peer_count),
        cmocka_unit_test(only_later_gossip_rules_out_a_crash),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
