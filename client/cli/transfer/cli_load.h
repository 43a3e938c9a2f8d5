// SPDX-License-Identifier: Apache-2.0
// `quorate load` for records that another command supplies.
#ifndef CLIENT_CLI_TRANSFER_CLI_LOAD_H
#define CLIENT_CLI_TRANSFER_CLI_LOAD_H

#include "client/cli/transfer/cli_source.h"

struct load_outcome {
    uint64_t changes; // values and properties that were written, or planned
    bool has_kept;    // some saved value or deadline differs from the cluster's, which was kept
};

struct load_supply {
    const char *name; // for messages
    // As source_take. Each key comes once, in the order of order_position. The function sets
    // source->done and source->total for the progress line.
    enum source_step (*take)(void *data, struct source *source);
    void *data;
    uint64_t renamed_table; // the id in the items of the only table, if its description has another
    bool is_new;            // none of the keys has a value
    bool keeps_properties;  // the saved bucket properties are not set
    // Only some shards are restored. A restored table then keeps the items that it still has. Index
    // entries may belong to other shards, so they are left to the cluster's index check.
    bool is_of_shards;
    uint64_t until_ms; // no saved value was written after this time
    struct load_outcome *outcome;
};

// Writes the records with the options in `cli`, prints the summary and returns the exit code.
int load_supplied(struct cli *cli, const struct load_supply *supply);

#endif
