// SPDX-License-Identifier: Apache-2.0
// The default consistency levels that a client has for its buckets.
#ifndef CLIENT_LIB_LEVELS_H
#define CLIENT_LIB_LEVELS_H

#include "client/lib/machine/client.h"

// Fills in the levels that a request for a key has left at their defaults.
void levels_apply(const struct quorate_client *client, struct request *request);

#endif
