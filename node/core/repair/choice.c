// SPDX-License-Identifier: Apache-2.0
#include "node/core/repair/choice.h"

#include <stddef.h>

// A source in this region is worth waiting for, unless it keeps failing.
static bool has_local_source(const struct pull_facts *facts, uint32_t uses)
{
    for (uint32_t i = 0; i < facts->count; i++) {
        const struct pull_candidate *at = &facts->candidates[i];

        if ((at->uses & uses) == uses && !at->is_remote && !at->keeps_failing)
            return true;
    }
    return false;
}

// Prefers a source whose window has room, and then the one that was asked least recently.
const struct pull_candidate *pull_choose_source(const struct pull_facts *facts, uint32_t uses)
{
    const struct pull_candidate *best = NULL;

    for (uint32_t i = 0; i < facts->count; i++) {
        const struct pull_candidate *at = &facts->candidates[i];

        if ((at->uses & uses) != uses || at->must_wait ||
            (at->is_remote && !facts->is_urgent && has_local_source(facts, uses)))
            continue;
        if (!best ||
            (at->has_room != best->has_room ? at->has_room : at->asked_us < best->asked_us))
            best = at;
    }
    return best;
}

// A transfer that is needed or has begun comes first. Otherwise the cheapest method does.
struct pull_choice pull_choose(const struct pull_facts *facts)
{
    const struct pull_candidate *source;

    if (!facts->is_complete || facts->is_transferring) {
        source = pull_choose_source(facts, SOURCE_TRANSFERS);
        if (source || !facts->is_complete)
            return (struct pull_choice){PULL_TRANSFER, source};
    }
    if ((source = pull_choose_source(facts, SOURCE_SYNCS)))
        return (struct pull_choice){PULL_SYNC, source};
    if ((source = pull_choose_source(facts, SOURCE_TRANSFERS | SOURCE_NEEDS_TRANSFER)))
        return (struct pull_choice){PULL_TRANSFER, source};
    source = facts->may_compare ? pull_choose_source(facts, SOURCE_DIFFERS) : NULL;
    return (struct pull_choice){PULL_COMPARE, source};
}
