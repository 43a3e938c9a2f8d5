// SPDX-License-Identifier: Apache-2.0
// load --table: the items of an Amazon DynamoDB export, in the format "DynamoDB JSON". The value of
// each record is the body of a PutItem request.
#ifndef CLIENT_CLI_TRANSFER_CLI_EXPORT_H
#define CLIENT_CLI_TRANSFER_CLI_EXPORT_H

#include "client/cli/transfer/cli_source.h"

// `path` is the directory of an export, or one data file. Sets source->export. Returns 0, or an
// error that it has reported. export_close follows in either case.
int export_open(struct source *source, const char *path);
void export_close(struct source *source);

// As source_take. It begins the next file only if it may wait, so that the failures of records in
// flight are reported with the name of their own file.
enum source_step export_take(struct source *source, bool may_wait);

// Reports a loss unless the manifest, if there is one, counts this many items.
void export_check_count(struct source *source, uint64_t distinct_keys);

#endif
