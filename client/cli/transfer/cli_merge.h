// SPDX-License-Identifier: Apache-2.0
// A restore of lost shards merges the saved entries into the hashes, sets and sorted sets that
// clients have written since the loss. It names the totals and deadlines that it cannot restore.
#ifndef CLIENT_CLI_TRANSFER_CLI_MERGE_H
#define CLIENT_CLI_TRANSFER_CLI_MERGE_H

#include "client/cli/transfer/cli_load_report.h"

// Gives a saved entry the current deadline of its collection, which existed before the restore.
void merge_entry(struct load *load, struct record *record, struct collection_before *before);

// The writer's `occupied` callback. Names a saved number that the cluster does not have.
void merge_check_number(void *data, const struct writer_entry *saved,
                        const struct quorate_item *stored, const struct quorate_value *current);

#endif
