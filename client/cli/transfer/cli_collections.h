// SPDX-License-Identifier: Apache-2.0
// A set or hash is saved as one record for each member, but users keep or replace it as a whole.
// Before its first record is written, a load therefore looks at the collection in the cluster.
#ifndef CLIENT_CLI_TRANSFER_CLI_COLLECTIONS_H
#define CLIENT_CLI_TRANSFER_CLI_COLLECTIONS_H

#include "base/table.h"
#include "client/cli/cli_record.h"

// Zeroed at first. The functions block, and return 0 or an error whose message is in `why`.
struct collections {
    struct table existed, visited; // by collections_hash
    // the collection that is being replaced
    struct arena arena;
    struct quorate_key key;
    enum group_kind kind;
    struct table surplus; // its members that no record has named yet, by their hashes
    char why[400];
};

uint64_t collections_hash(struct quorate_key key);

// Whether the collection existed when the load first asked about it.
int collections_existed(struct collections *all, struct quorate_client *client,
                        struct quorate_key key, enum group_kind kind, bool *out);

bool collections_is_current(const struct collections *all, const struct record *record);

// Makes the record's collection the current one, and takes its member off the surplus.
int collections_keep(struct collections *all, struct quorate_client *client,
                     const struct record *record);

// Removes the surplus of the current collection from the cluster.
int collections_trim(struct collections *all, struct quorate_client *client);

void collections_done(struct collections *all);

#endif
