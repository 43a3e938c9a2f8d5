// SPDX-License-Identifier: Apache-2.0
// Which commands the clients of a Redis server use that quorate would refuse.
#ifndef CLIENT_CLI_TRANSFER_REDIS_USAGE_H
#define CLIENT_CLI_TRANSFER_REDIS_USAGE_H

#include "base/slice.h"

// Prints warnings for the reply of the server at `address` to INFO commandstats.
void redis_usage_report(const char *address, struct slice commandstats);

#endif
