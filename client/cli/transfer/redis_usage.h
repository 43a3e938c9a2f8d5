// SPDX-License-Identifier: Apache-2.0
// Which commands the clients of a Redis server use that quorate would refuse.
#ifndef CLIENT_CLI_TRANSFER_REDIS_USAGE_H
#define CLIENT_CLI_TRANSFER_REDIS_USAGE_H

#include "client/cli/transfer/redis_link.h"

// Prints warnings about the statistics of the linked server, whose address is `address`.
void redis_usage_report(struct redis_link *link, const char *address);

#endif
