// SPDX-License-Identifier: Apache-2.0
// A break counts only if the same process answers again at once. Restarts, pauses and partitions
// therefore leave no history.
#include "node/io/peer/history.h"

#include "node/data/standing.h"

enum { PROMPT_MS = 1000, RECENT_MS = 60000, TIMEOUTS_MIN = 2, RESETS_MIN = 3 };

void link_history_down(struct link_history *history, enum link_break kind, uint64_t now_ms)
{
    history->is_up = false;
    history->last_break = kind;
    history->down_ms = now_ms;
}

static uint32_t breaks_within(const struct link_history *history, enum link_break kind,
                              uint64_t age_ms, uint64_t now_ms)
{
    return now_ms < history->breaks[kind].last_ms + age_ms ? history->breaks[kind].count : 0;
}

void link_history_up(struct link_history *history, bool has_restarted, uint64_t now_ms)
{
    enum link_break kind = history->last_break;

    history->is_up = true;
    history->breaks[kind].count = breaks_within(history, kind, RECENT_MS, now_ms) + 1;
    history->breaks[kind].last_ms = now_ms;
    if (has_restarted || now_ms >= history->down_ms + PROMPT_MS)
        *history = (struct link_history){.is_up = true};
}

unsigned link_history_symptoms(const struct link_history *history, struct swim_path path,
                               uint64_t timeout_ms, uint64_t now_ms)
{
    unsigned symptoms = path.is_lossy ? SYMPTOM_LOSS : 0;

    if (path.lossy_ms && now_ms < path.lossy_ms + RECENT_MS)
        symptoms |= SYMPTOM_RECENT_LOSS;
    if (!history->is_up && history->is_outdated)
        return symptoms | SYMPTOM_OLD_RELEASE;
    if (!history->is_up && now_ms >= history->down_ms + PROMPT_MS)
        return symptoms | (path.heard_ms >= history->down_ms + PROMPT_MS ? SYMPTOM_GOSSIP_ONLY : 0);
    if (history->is_up && path.is_one_way)
        symptoms |= SYMPTOM_NO_GOSSIP;
    if (symptoms & SYMPTOM_RECENT_LOSS && history->down_ms <= path.lossy_ms + 2 * timeout_ms)
        return symptoms; // the loss explains the breaks
    if (breaks_within(history, BREAK_TIMEOUT, 2 * timeout_ms, now_ms) >= TIMEOUTS_MIN)
        symptoms |= SYMPTOM_TIMEOUTS | SYMPTOM_RECENT_TIMEOUTS;
    if (breaks_within(history, BREAK_TIMEOUT, RECENT_MS, now_ms) >= TIMEOUTS_MIN)
        symptoms |= SYMPTOM_RECENT_TIMEOUTS;
    if (breaks_within(history, BREAK_RESET, RECENT_MS, now_ms) >= RESETS_MIN)
        symptoms |= SYMPTOM_RECENT_RESETS;
    return symptoms;
}
