// SPDX-License-Identifier: Apache-2.0
// A request that continues the client's last page of a feed sends the node's handle in place of the
// cursor, and receives a patch. The application sees only full cursors.
#ifndef CLIENT_LIB_HANDLE_H
#define CLIENT_LIB_HANDLE_H

#include "client/lib/machine/operation.h"

// Before each attempt of a `changes` request: chooses between the cursor and the handle.
void handle_choose(struct operation *operation, const struct site *site);

// Gives a successful reply its full cursor, in the arena, and keeps the new handle. ERR_PROTOCOL.
int handle_take(struct operation *operation, struct arena *arena, struct reply *reply);

#endif
