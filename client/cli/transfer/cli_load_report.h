// SPDX-License-Identifier: Apache-2.0
// The state of a load, and what it reports: progress, failures and the summary.
#ifndef CLIENT_CLI_TRANSFER_CLI_LOAD_REPORT_H
#define CLIENT_CLI_TRANSFER_CLI_LOAD_REPORT_H

#include "client/cli/cli_rules.h"
#include "client/cli/transfer/cli_collections.h"
#include "client/cli/transfer/cli_load.h"
#include "client/cli/transfer/cli_order.h"
#include "client/cli/transfer/cli_restore.h"
#include "client/cli/transfer/cli_writer.h"

enum { LOAD_NAMED_MAX = 10 };

struct load {
    struct cli *cli;
    uv_loop_t loop;
    struct source source;
    struct rules_list rules; // of buckets, for the end
    struct writer writer;
    struct restore restore;
    struct order order;
    struct table lacking; // kept sets and hashes that lack a record, by collections_hash
    struct collections collections;
    struct quorate_client *reader; // blocking, for the reads that decide how records are written
    struct sorter keys;       // the hash of each key with that of its value, to find repeated keys
    uint64_t line;            // of the record that is being sent
    uint64_t removed;         // members and fields that the restore point lacks
    uint64_t named;           // totals and deadlines that were not restored (cli_merge.h)
    struct buffer named_json; // the same, as the elements of an array
    struct buffer earlier_json;       // those that now expire earlier, which have their own array
    const struct load_supply *supply; // NULL: the records come from `source`
    bool is_second_pass;              // see cli_restore.h
    bool stop;
    int code;           // of the first failure
    uint64_t bad_lines; // that are no records
    uint64_t records;   // read from the file
    bool ended;         // the file was read to its end
    uint64_t complaints;
    uint64_t failed[LOAD_NAMED_MAX]; // lines, as far as they are named at the end
    uint64_t started_us;
    uint64_t shown_us;
};

// Starts the clock, and makes the writer report here.
void load_report_begin(struct load *load);

void load_report_progress(struct load *load);

// Erases the progress line before a message.
void load_report_clear(const struct load *load);

// The source has failed with source.why.
void load_report_line(struct load *load);

// Reports a failure; `line` may be 0.
void load_report_failure(struct load *load, uint64_t line, int err, const char *why);

// Lists what a dry run would do with the key.
void load_report_intent(struct load *load, const char *verb, struct quorate_key key);

// Notes the source's record, so that load_report_end finds keys that occur with several values.
void load_report_key(struct load *load);

// After the last write. Sets load->code if the input was incomplete.
void load_report_end(struct load *load);

void load_report_summary(struct load *load);

#endif
