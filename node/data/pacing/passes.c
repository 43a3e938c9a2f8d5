// SPDX-License-Identifier: Apache-2.0
#include "node/data/pacing/passes.h"

enum {
    HURRIED_MS = 2,
    UNCACHED_MS = 100,   // after the pause for a step that has read the disk
    RECORD_BYTES = 1024, // that the steps in pass_rows allow for
    ATTEMPTS_MAX = 16,   // a small cache can evict the pages of a step again and again
    WAITS_PER_HALVING = 16,
    WAITS_MAX = 8 * WAITS_PER_HALVING
};

// With cached pages, a busy step takes about a tenth of HURRIED_MS, and an idle one about half.
const struct pass_row pass_rows[PASS_KINDS] = {
    [PASS_SCRUB] = {"scrub", "the scrub", 8, 10, 32, 192, false},
    [PASS_INDEX] = {"index", "the rebuild of the key index", 50, 5, 128, 1024, true},
    [PASS_INDEX_CHECK] = {"index-check", "the check of the key index", 64, 10, 256, 2048, false},
    [PASS_COUNT] = {"count", "the count of keys", 200, 2, 400, 2048, true},
    [PASS_SIZES] = {"sizes", "the count of bucket sizes", 1024, 10, 400, 2048, false},
};

void passes_begin(struct passes *passes, enum pass_kind kind, struct pass_size size,
                  uint64_t now_ms)
{
    uint64_t total = size.work ? size.work : 1;

    passes->each[kind] = (struct pass_progress){.is_running = true,
                                                .began_ms = now_ms,
                                                .total = total,
                                                .weight = 1 + size.bytes / total / RECORD_BYTES};
}

// When a pass that takes the whole period would have come this far.
static uint64_t earned_ms(const struct passes *passes, const struct pass_progress *pass)
{
    return pass->done < pass->total ? pass->done * passes->period_ms / pass->total
                                    : passes->period_ms;
}

static uint64_t age_ms(const struct pass_progress *pass, uint64_t now_ms)
{
    uint64_t from_ms = pass->began_ms + pass->reads.granted_ms;

    return now_ms > from_ms ? now_ms - from_ms : 0;
}

// The schedule keeps a quarter of the period in reserve for busy times. Steps shrink while the disk
// or the page cache cannot keep up with them.
struct pass_step passes_next(const struct passes *passes, enum pass_kind kind, uint64_t now_ms)
{
    const struct pass_progress *pass = &passes->each[kind];
    const struct pass_row *row = &pass_rows[kind];
    uint64_t work = passes->is_idle && !passes->is_partial ? row->idle : row->busy;
    bool is_hurried = pass->is_running &&
                      ((passes->is_idle && row->is_awaited) ||
                       age_ms(pass, now_ms) > earned_ms(passes, pass) * 3 / 4 + row->gentle_ms);

    work = is_hurried ? (work / pass->weight) >> (pass->waits / WAITS_PER_HALVING) : 0;
    if (work * row->gentle_ms <= (uint64_t)row->gentle * HURRIED_MS)
        return (struct pass_step){row->gentle, row->gentle_ms, is_hurried};
    // A large uncached step would spend the budget of many seconds at once, ahead of any client.
    if (work > row->gentle && pass->reads.is_routine &&
        (pass->reads.count || (pass->reads.due_ms && now_ms < pass->reads.due_ms + UNCACHED_MS)))
        work = row->gentle;
    return (struct pass_step){(uint32_t)work, HURRIED_MS, true};
}

void passes_advance(struct passes *passes, enum pass_kind kind, uint32_t work)
{
    struct pass_progress *pass = &passes->each[kind];

    pass->done += work;
    pass->waits = work ? pass->waits / 2 : pass->waits + (pass->waits < WAITS_MAX);
}

void passes_end(struct passes *passes, enum pass_kind kind)
{
    passes->each[kind].is_running = false;
}

// The pause follows the step, because pages that were read before a pause could be evicted in it.
bool passes_admit(struct passes *passes, struct pass_reads *reads, struct pass_fetch fetch,
                  uint64_t now_ms)
{
    enum { YIELD_MS_MAX = 1000 };
    uint64_t waited_ms;

    if (!reads->count)
        reads->since_ms = now_ms;
    reads->count += fetch.reads;
    reads->attempts += fetch.reads > 0;
    if (!fetch.is_cached && reads->attempts < ATTEMPTS_MAX)
        return false;
    waited_ms = now_ms - reads->since_ms;
    if (reads->count && reads->is_routine) {
        if (passes->spent_us < reads->since_ms * 1000)
            passes->spent_us = reads->since_ms * 1000;
        passes->spent_us += reads->count * 1000000 / passes->reads_per_s;
        reads->due_ms = passes->spent_us / 1000;
        reads->granted_ms += reads->due_ms - reads->since_ms;
    } else if (reads->count && !passes->is_idle) {
        reads->due_ms = now_ms + (waited_ms < YIELD_MS_MAX ? waited_ms : YIELD_MS_MAX);
    }
    reads->count = reads->attempts = 0;
    return true;
}

uint64_t passes_period_ms(const struct passes *passes, enum pass_kind kind, uint64_t now_ms)
{
    const struct pass_progress *pass = &passes->each[kind];
    uint64_t took_ms = 0;

    if (pass->is_running && pass->reads.granted_ms && pass->done && now_ms > pass->began_ms)
        took_ms = (now_ms - pass->began_ms) * (pass->resumed + pass->total) / pass->done;
    return took_ms > passes->period_ms ? took_ms : passes->period_ms;
}

uint64_t passes_lag_ms(const struct passes *passes, enum pass_kind kind, uint64_t now_ms)
{
    const struct pass_progress *pass = &passes->each[kind];

    if (!pass->is_running || age_ms(pass, now_ms) < earned_ms(passes, pass))
        return 0;
    return age_ms(pass, now_ms) - earned_ms(passes, pass);
}
