// SPDX-License-Identifier: Apache-2.0
// MOVED, with `redis-cluster = redirect`. Any node serves any key, but lists only its own slots.
// Most cluster clients reload the slot map only after MOVED or a connection error, so without a
// redirect their listings would never include a node that has returned or joined.
#ifndef NODE_RESP_REDIRECT_H
#define NODE_RESP_REDIRECT_H

#include "node/resp/task.h"

// For the command that has just been parsed, which is alone in its connection's input. Returns
// that command, or one that answers MOVED in its place.
const struct command *redirect_command(struct session *session, const struct command *command);

#endif
