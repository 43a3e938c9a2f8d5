// SPDX-License-Identifier: Apache-2.0
// Rule 1 for abandoned writes, as a table of situations.
#include "node/io/frontend/delayed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { STALL = 1, MOVES = 2, TLS = 4, SHARED = 8, NEW = 16, LOGIN = 32, HOLD = 64, STUCK = 128 };
enum { IN_HOLD = 256, BLOCKED = HOLD | MOVES | IN_HOLD };
enum { RUNS = DELAYED_RUNS, SUSPECT = DELAYED_IS_SUSPECT, REFUSED = DELAYED_IS_REFUSED };

static const struct situation {
    const char *name;
    int flags;
    uint64_t waited_ms, silent_ms, unanswered_ms;
    int redis, other; // the verdicts
} situations[] = {{"closes before a brief wait ends", 0, 249, 100, 100, RUNS, RUNS},
                  {"times out on a busy node", 0, 250, 100, 100, REFUSED, REFUSED},
                  {"a batch on a busy node", SHARED | TLS, 900, 0, 0, RUNS, RUNS},

                  {"times out in a stall", STALL, 60, 20, 20, REFUSED, REFUSED},
                  {"a batch in a stall", STALL, 900, 19, 19, RUNS, RUNS},
                  {"sends until it times out", STALL, 900, 0, 230, REFUSED, REFUSED},
                  {"a TLS close hides the wait", STALL | TLS | NEW, 900, 0, 0, REFUSED, REFUSED},
                  {"another process may overtake", STALL | SHARED, 900, 0, 0, REFUSED, REFUSED},
                  {"nc -N with several processes", STALL | SHARED | NEW, 900, 0, 0, RUNS, RUNS},
                  {"held after a stall", STALL | HOLD, 900, 0, 0, REFUSED, REFUSED},
                  {"no probes after a stall", STALL | LOGIN | NEW, 900, 50, 50, REFUSED, REFUSED},

                  {"times out behind an abandoned write", HOLD, 250, 50, 50, REFUSED, REFUSED},
                  {"the same, with TLS", HOLD | TLS, 250, 0, 20, REFUSED, REFUSED},
                  {"ends late in a brief hold", HOLD, 249, 50, 50, RUNS, RUNS},
                  {"a moving pipeline meets a hold", HOLD | MOVES, 900, 50, 50, RUNS, RUNS},
                  {"a stuck one does", HOLD | MOVES | STUCK, 900, 50, 50, REFUSED, RUNS},
                  {"reads, then times out in a hold", BLOCKED, 250, 230, 100, REFUSED, REFUSED},
                  {"a load streams into that hold", BLOCKED | TLS, 900, 0, 500, RUNS, RUNS},
                  {"a load ends soon in that hold", BLOCKED | TLS, 900, 229, 229, RUNS, RUNS},
                  {"a load ends before its hold", HOLD | MOVES, 900, 500, 500, RUNS, RUNS},
                  {"a batch behind an abandoned write", HOLD, 1900, 0, 229, RUNS, RUNS},

                  {"a batch behind a login", LOGIN, 1000, 0, 229, RUNS, RUNS},
                  {"ends late in a login", LOGIN, 1000, 500, 500, SUSPECT, RUNS},
                  {"sends until it ends in a login", LOGIN, 1000, 0, 230, SUSPECT, RUNS},
                  {"a TLS close in a login", LOGIN | TLS, 1000, 0, 50, SUSPECT, RUNS},

                  {"a bulk load", MOVES | STALL | SHARED | TLS, 9000, 0, 900, RUNS, RUNS},
                  {"ends late in a moving pipeline", MOVES, 900, 500, 229, RUNS, RUNS},
                  {"ends late behind a slow command", MOVES, 900, 500, 500, RUNS, RUNS},
                  {"the same, if it blocks the node", MOVES | STALL, 400, 300, 300, RUNS, RUNS},
                  {"a batch in a stuck pipeline", MOVES | STUCK, 900, 19, 19, RUNS, RUNS},
                  {"times out in a stuck pipeline", MOVES | STUCK, 900, 20, 20, REFUSED, RUNS}};

static int verdict_of(const struct situation *row, bool is_redis)
{
    enum delay held = row->flags & HOLD ? DELAY_HOLD : DELAY_INPUT;
    const struct delayed_write write = {.delay = row->flags & LOGIN ? DELAY_LOGIN : held,
                                        .waited_ms = row->waited_ms,
                                        .silent_ms = row->silent_ms,
                                        .unanswered_ms = row->unanswered_ms,
                                        .age_ms = row->flags & NEW ? 99 : 60000,
                                        .has_advanced = row->flags & MOVES,
                                        .has_stalled = row->flags & STALL,
                                        .is_stuck = row->flags & STUCK,
                                        .ended_in_hold = row->flags & IN_HOLD,
                                        .is_tls = row->flags & TLS,
                                        .is_shared = row->flags & SHARED,
                                        .is_redis = is_redis};

    return (int)delayed_judge(&write);
}

static void test_situations(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof situations / sizeof *situations; i++) {
        const struct situation *row = &situations[i];

        if (verdict_of(row, true) != row->redis || verdict_of(row, false) != row->other)
            fail_msg("%s: %d and %d", row->name, verdict_of(row, true), verdict_of(row, false));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_situations)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
