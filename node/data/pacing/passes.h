// SPDX-License-Identifier: Apache-2.0
// Paces the passes that read all stored records. Each should end within one period. A pass takes
// gentle steps while it is on schedule, and otherwise the largest that the node can spare.
//
// Reads of uncached pages have a second limit. Routine checks share a budget of reads, and their
// period grows to fit it. Other passes use the disk for half of the time while clients are active.
#ifndef NODE_DATA_PACING_PASSES_H
#define NODE_DATA_PACING_PASSES_H

#include <stdbool.h>
#include <stdint.h>

enum pass_kind { PASS_SCRUB, PASS_INDEX, PASS_INDEX_CHECK, PASS_COUNT, PASS_SIZES, PASS_KINDS };

// Work is measured in blocks for the scrub, and otherwise in records.
struct pass_row {
    const char *word;           // in the status and the metrics
    const char *text;           // for operators
    uint32_t gentle, gentle_ms; // a step on schedule, and the interval between such steps
    uint32_t busy, idle;        // a hurried step, while the node does or does not serve requests
    bool is_awaited;            // requests need its result, so it always hurries on an idle node
};

extern const struct pass_row pass_rows[PASS_KINDS];

#define PASS_LAG_ADVICE "too little CPU or disk time is spare; add processes or nodes"

#define PASS_READS_DEFAULT 100

// The disk reads of one background job.
struct pass_reads {
    bool is_routine;     // the budget applies
    uint32_t attempts;   // at the current step that have started reads
    uint64_t count;      // of those reads
    uint64_t since_ms;   // when the first one started
    uint64_t due_ms;     // the next step starts no earlier
    uint64_t granted_ms; // by which the budget has lengthened the period
    uint64_t ticket;     // of the last attempt
};

struct pass_progress {
    bool is_running;
    uint64_t began_ms;
    uint64_t total, done; // `done` can exceed `total` if the data grows
    uint64_t weight;      // large records divide the hurried steps by this
    uint32_t waits;       // recent steps that had to wait for the disk
    uint64_t resumed;     // work before a restart, in addition to `total` and `done`
    struct pass_reads reads;
};

struct passes {
    uint64_t period_ms;
    bool is_idle; // the node serves next to no requests
    struct pass_progress each[PASS_KINDS];
    uint64_t reads_per_s; // the budget; not 0
    uint64_t spent_us;    // routine checks have used the budget up to this time
    bool is_partial;      // the file is not fully cached, so even an idle node takes small steps
};

struct pass_size {
    uint64_t work;
    uint64_t bytes; // of the values that the pass reads
};

struct pass_step {
    uint32_t work;
    uint32_t interval_ms; // until the next step
    bool is_hurried;
};

void passes_begin(struct passes *passes, enum pass_kind kind, struct pass_size size,
                  uint64_t now_ms);
struct pass_step passes_next(const struct passes *passes, enum pass_kind kind, uint64_t now_ms);

// Records a step. A `work` of 0 means that its pages were not cached yet.
void passes_advance(struct passes *passes, enum pass_kind kind, uint32_t work);
void passes_end(struct passes *passes, enum pass_kind kind);

// The result of asking for the pages of a step, which a job may do from `due_ms` on.
struct pass_fetch {
    uint64_t reads; // that it has started
    bool is_cached;
};

// Returns whether to take the step now, and if so, delays the next one to pay for the reads.
bool passes_admit(struct passes *passes, struct pass_reads *reads, struct pass_fetch fetch,
                  uint64_t now_ms);

// The time between the starts of two passes. If the budget slows one, this is an extrapolation.
uint64_t passes_period_ms(const struct passes *passes, enum pass_kind kind, uint64_t now_ms);

// How far the pass is behind one that takes exactly the period; 0 if it does not run.
uint64_t passes_lag_ms(const struct passes *passes, enum pass_kind kind, uint64_t now_ms);

#endif
