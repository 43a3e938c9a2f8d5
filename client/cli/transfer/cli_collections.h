// SPDX-License-Identifier: Apache-2.0
// A set or hash is saved as one record for each member, but users keep or replace it as a whole.
// Before its first record is written, a load therefore looks at the collection in the cluster.
#ifndef CLIENT_CLI_TRANSFER_CLI_COLLECTIONS_H
#define CLIENT_CLI_TRANSFER_CLI_COLLECTIONS_H

#include "base/table.h"
#include "client/cli/cli_record.h"

// A collection as the load first found it.
struct collection_before {
    bool exists;
    bool is_named_deadline, is_named_expired; // see cli_merge.h
    uint64_t expires_ms;                      // the latest among the members read; 0: never
};

// Zeroed at first. The functions block, and return 0 or an error whose message is in `why`.
struct collections {
    struct table existed, visited; // by collections_hash
    struct arena befores;          // the values of `existed`
    bool reads_deadlines;          // collections_before reads a page of members, not just one
    // the collection that is being replaced
    struct arena arena;
    struct quorate_key key;
    enum group_kind kind;
    struct table surplus; // its members that no record has named yet, by their hashes
    uint64_t expires_ms;  // the latest among the members read; 0: never
    char why[400];
};

uint64_t collections_hash(struct quorate_key key);

// Reads the collection on the first call for its key. *out is valid until collections_done.
int collections_before(struct collections *all, struct quorate_client *client,
                       struct quorate_key key, enum group_kind kind,
                       struct collection_before **out);

bool collections_is_current(const struct collections *all, const struct record *record);

// Makes the record's collection the current one, and takes its member off the surplus.
int collections_keep(struct collections *all, struct quorate_client *client,
                     const struct record *record);

// Removes the surplus of the current collection from the cluster.
int collections_trim(struct collections *all, struct quorate_client *client);

void collections_done(struct collections *all);

#endif
