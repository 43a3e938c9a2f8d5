// SPDX-License-Identifier: Apache-2.0
// Asks for a new count of the buckets' sizes, and polls until it is exact.
#ifndef CLIENT_CLI_CLI_SIZES_H
#define CLIENT_CLI_CLI_SIZES_H

#include "client/lib/api.h"

// The caller sets `ask`, a request of METHOD_SIZES, and may change its range between polls.
struct sizes_count {
    struct ask ask;
    uint64_t began_ms; // 0: no request has been sent
    char address[512]; // of the node that is counting
};

// Sends one request, and returns its error. The first one starts the count, and the later ones go
// to the same node while it answers. A count that began before the first is marked as an estimate.
int sizes_poll(struct quorate_client *client, struct sizes_count *count,
               struct quorate_result **out);

#endif
