// SPDX-License-Identifier: Apache-2.0
// What a survey comes to: a row for each member, counts, and whether all is well.
#ifndef GOSSIP_CLI_REPORT_H
#define GOSSIP_CLI_REPORT_H

#include "gossip/cli/tags.h"
#include "gossip/query/survey.h"
#include "node/report/diagnosis_text.h"

struct row {
    const struct observed *seen;
    bool observer;                // it has no meta of ours
    struct node_meta meta;        // unless observer
    struct tags tags;             // of an observer
    const struct teller *teller;  // it was asked itself; else NULL
    const struct node_load *load; // by itself; NULL: not told
    bool has_age;
    uint64_t age_ms;     // since its state changed, by the first who told
    uint64_t ack_age_ms; // since the last direct acknowledgement that any of the asked had; 0: none
    uint64_t rtt_ms;     // how long that took, rounded up
    uint64_t accusers;   // by who knows most
    // While all processes of a node are alive, the row of the first stands for all of them.
    bool is_merged;       // into another row
    struct node_load sum; // of all processes; `load` points here if all of them told theirs
};

// Which rows are shown. Patterns as of the shell (*, ?, [a-z]); NULL: all.
struct filter {
    unsigned states; // a bit for each, 1 << MEMBER_ALIVE and so on; 0: all
    const char *zone;
    const char *name;
    const char *region;
};

struct report {
    const struct survey *survey;
    struct row *rows; // of all members
    size_t count;
    const struct row **of_teller; // the row of each one asked; NULL: not known
    const struct row **shown;     // that the filter lets through
    size_t shown_count;
    size_t counts[MEMBER_LEFT + 1]; // by state
    size_t observers;
    size_t disputed;
    size_t stalled_disks;
    size_t full_disks;
    size_t incomplete; // members that own a replica that is not complete
    size_t wanted;     // shown, alive, undisputed, and known to all who answered
    bool epochs_differ;
    bool digests_differ; // two topologies with one epoch
    uint64_t epoch_min;  // of the alive
    uint64_t epoch_max;
    uint64_t absent;        // members that own shards and are down
    uint64_t short_shards;  // without a quorum; in a partition, on the side that has the fewest
    bool may_have_lost;     // so many members are incomplete that a shard may have no replica left
    bool may_refuse_writes; // so many disks are full that a shard may have no write quorum
    bool healthy;
    struct arena arena;
    struct diagnosis diagnosis; // by row
    struct diagnosis_text text;
};

// Of a finished survey, which must outlive the report.
void report_make(struct report *report, const struct survey *survey, const struct filter *filter);
void report_done(struct report *report);

// Fills in the diagnosis, as a step of report_make.
void report_diagnose(struct report *report);

// NULL if no answer names this node.
struct row *report_row_of(const struct report *report, uint64_t node_id);

// What a person calls it; what stands for its zone and build, "" for none. Tags of Serf agents
// named zone or dc, and build, count as such.
const char *row_name(const struct row *row);
const char *row_zone(const struct row *row);
const char *row_build(const struct row *row);

// Whether the member is alive and reports that its disk is hung or very slow.
bool row_is_stalled(const struct row *row);

// Whether the member owns shards, and refuses puts for lack of space.
bool row_is_full(const struct row *row);

// A teller by its name if the member is known, else by its address.
const char *report_teller_name(const struct report *report, const struct teller *teller);

// The report as one JSON object on one line, for scripts. Keys are only ever added.

void json_write(const struct report *report, struct buffer *out);

#endif
