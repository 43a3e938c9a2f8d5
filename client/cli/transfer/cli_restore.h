// SPDX-License-Identifier: Apache-2.0
// The order in which load restores the DynamoDB tables of a dump.
//
// After DeleteTable, a node removes the table's records page by page. It reads a page, checks that
// the table's description is still gone, and deletes each record unless it has been written since.
// A restored table has the same id, so load protects its records in two ways. It writes them only
// after the description, in a second pass over the input. And it writes them even if they are still
// there, because their deletion may be in flight.
//
// An earlier load may have written the description and then stopped. A stored record that is older
// than the description may therefore still be deleted, so load refreshes it instead of skipping it.
//
// A table that still exists keeps its definition, which may have other indexes or another TTL
// attribute than the saved one. Its items are therefore converted (cli_definition.h). So are those
// of a table that was saved during a background job, whose expiry times and index entries lag.
#ifndef CLIENT_CLI_TRANSFER_CLI_RESTORE_H
#define CLIENT_CLI_TRANSFER_CLI_RESTORE_H

#include "base/table.h"
#include "client/cli/transfer/cli_source.h"

#include <stdio.h>

// Zeroed at first.
struct restore {
    struct table restored;    // the ids of the tables whose descriptions were written
    FILE *spool;              // the deferred lines of input that cannot be read twice
    uint64_t last_line;       // of the last deferred record; 0: there is none
    struct table definitions; // to which items are converted, by the saved id of their table
    struct table described;   // when the descriptions of existing tables were written, by id
    struct arena arena;       // of those times
};

bool restore_is_description(const struct record *record);
bool restore_is_of_table(const struct record *record); // an item or an index entry

// The id of a table, from the value of its description or from one of its records; 0: malformed.
uint64_t restore_id_of(struct quorate_bytes description);
uint64_t restore_table_of(const struct record *record);

// The name of the table in a description.
struct slice restore_name_of(const struct record *description);

bool restore_has_job(struct quorate_bytes description);

// The items that were saved with this id are to be converted to this description.
void restore_convert(struct restore *restore, uint64_t id, struct quorate_bytes description);

// Leaves the source's last record for the second pass. Returns false after an error, which is in
// source->why.
bool restore_defer(struct restore *restore, struct source *source);

// Makes the source read the deferred records, among others and with their line numbers. Errors are
// as above.
bool restore_rewind(struct restore *restore, struct source *source);

// Whether the record must be written regardless of what is stored.
bool restore_overwrites(const struct restore *restore, const struct record *record);

// The table exists, and its description was written at this time.
void restore_note_live(struct restore *restore, uint64_t id, uint64_t stamp_ms);

// That time for the record's table. If the input has no description, it is the present.
uint64_t restore_described_ms(const struct restore *restore, const struct record *record);

void restore_done(struct restore *restore);

#endif
