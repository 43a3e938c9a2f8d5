// SPDX-License-Identifier: Apache-2.0
// Where the application's calls enter the client's state machine.
#ifndef CLIENT_LIB_CALLS_H
#define CLIENT_LIB_CALLS_H

#include "client/lib/machine/ask.h"
#include "client/lib/machine/operation.h"

// Starts a call, and a refresh of the topology if one is due. NULL if the client is closing.
struct operation *calls_start(struct quorate_client *client, struct ask *ask,
                              struct quorate_done done);

// Ends every call with ERR_CLOSED, and closes every link.
void calls_close(struct quorate_client *client);

#endif
