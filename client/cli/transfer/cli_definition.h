// SPDX-License-Identifier: Apache-2.0
// Stores saved DynamoDB items under a table definition other than the one they were saved with. The
// definition decides an item's bucket, key, expiry time and index entries.
#ifndef CLIENT_CLI_TRANSFER_CLI_DEFINITION_H
#define CLIENT_CLI_TRANSFER_CLI_DEFINITION_H

#include "client/cli/cli_record.h"

struct definition;

// Parses the value of a record in $tables. NULL: it is malformed.
struct definition *definition_new(struct quorate_bytes value);
void definition_free(struct definition *definition);

// Reads the value of a table's record in $tables, as quorate_get_latest does.
int definition_fetch(struct quorate_client *client, struct slice name, struct quorate_result **out);

// Gives the table in a record of $tables another name, and an id that follows from its old id, the
// name and `salt`.
void definition_rename(struct record *description, const char *name, uint64_t salt);

// Passes the converted item to `emit`, and then its index entries. False: the item is malformed.
bool definition_convert(struct definition *definition, const struct record *item,
                        void (*emit)(void *data, const struct record *record), void *data);

// Appends the key of an item in DynamoDB JSON. False: the item lacks the table's key attributes.
bool definition_add_key(struct definition *definition, const struct json *item, struct buffer *out);

// Appends a key as users know it: a table's name, or an item's partition key and sort key. The key
// of any other bucket is appended as it is.
void definition_show_key(struct quorate_key key, struct buffer *out);

#endif
