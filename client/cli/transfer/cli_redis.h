// SPDX-License-Identifier: Apache-2.0
// load --from-redis: the strings, hashes, sets and sorted sets of a Redis server or cluster.
#ifndef CLIENT_CLI_TRANSFER_CLI_REDIS_H
#define CLIENT_CLI_TRANSFER_CLI_REDIS_H

#include "client/cli/transfer/cli_source.h"

// Connects to "[USER@]HOST:PORT" and sets source->redis. Returns 0, or an error that it has
// reported. redis_source_close follows in either case.
int redis_source_open(struct source *source, const char *address);
void redis_source_close(struct source *source);

// As source_take. SOURCE_BAD: one key could not be read.
enum source_step redis_source_take(struct source *source);

// Reports the keys that were not copied or cannot be used.
void redis_source_report(struct source *source);

#endif
