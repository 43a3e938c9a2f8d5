// SPDX-License-Identifier: Apache-2.0
// What `cluster status`, a plan and the status page say about regions.
#ifndef NODE_DATA_REGION_REPORT_H
#define NODE_DATA_REGION_REPORT_H

#include "node/data/region.h"

// A member that has not been declared dead.
struct region_member {
    uint64_t id;
    const char *region;
    bool is_up;
    struct slice round_trips; // of its status; empty if it did not answer
    struct slice lags;
};

// From one region to another.
struct region_link {
    uint64_t round_trip_us; // the shortest between two of their members; 0: none is connected
    uint64_t lag;           // about so many writes of the one have reached no replica in the other
};

struct region_row {
    const char *name;
    uint32_t copies;
    uint32_t members;
    uint32_t members_up;
    bool has_half_of_copies; // or more
    bool has_half_of_members;
    struct region_link *links; // by row
};

struct region_report {
    struct region_row *rows; // those with replicas first, in their order
    uint32_t count;
};

// Adds one line of status.region_lags.
void region_lag_add(struct buffer *lines, const char *region, uint64_t writes);

// In the arena. It borrows the names, and sorts the members. Without counts there are no rows.
struct region_report region_report_make(const struct regions *counts, struct region_member *members,
                                        uint32_t member_count, struct arena *arena);

// One sentence each, without a newline: a region's members and links, and what its loss would stop.
void region_add_state(const struct region_report *report, uint32_t row, struct buffer *out);
void region_add_loss(const struct region_report *report, uint32_t row, struct buffer *out);

// Adds the member "regions" to an open JSON object. `has_state`: with the members up and the links.
void region_report_json(const struct region_report *report, bool has_state, struct buffer *out);

#endif
