// SPDX-License-Identifier: Apache-2.0
#include "node/core/admin/background.h"

#include "node/core/admin/state.h"
#include "node/core/runtime/action.h"
#include "node/data/pacing/passes.h"

#include <inttypes.h>

enum {
    IDLE_REQUESTS = 8, // between upkeeps, as from monitoring
    LAG_REPORTED_MS = 300000,
    WARN_US = 1800000000
};

static uint32_t percent_of(const struct pass_progress *pass)
{
    if (!pass->is_running || pass->done >= pass->total)
        return pass->is_running ? 99 : 100;
    return (uint32_t)(100 * (pass->resumed + pass->done) / (pass->resumed + pass->total));
}

void background_upkeep(struct node *node)
{
    struct passes *passes = store_passes(node->store);
    struct status *counts = &node->counts;
    uint64_t requests = counts->requests + counts->replica_reads + counts->replica_writes;
    const struct pass_row *lagging = NULL;

    passes->is_idle = requests - node->admin->requests <= IDLE_REQUESTS;
    node->admin->requests = requests;
    counts->scrub_percent = percent_of(&passes->each[PASS_SCRUB]);
    counts->scrub_period_ms = passes_period_ms(passes, PASS_SCRUB, node->now_us / 1000);
    counts->pass_lag_ms = 0;
    for (enum pass_kind kind = 0; kind < PASS_KINDS; kind++) {
        uint64_t lag_ms = passes_lag_ms(passes, kind, node->now_us / 1000);

        if (lag_ms > counts->pass_lag_ms) {
            counts->pass_lag_ms = lag_ms;
            lagging = lag_ms >= LAG_REPORTED_MS ? &pass_rows[kind] : NULL;
        }
    }
    counts->lagging_pass = slice_of_text(lagging ? lagging->word : "none");
    if (lagging && node_once_in(node, &node->admin->lag_warned_us, WARN_US))
        node_log(node, LOG_WARNING, "%s is %" PRIu64 " minutes behind schedule: " PASS_LAG_ADVICE,
                 lagging->text, counts->pass_lag_ms / 60000);
}
