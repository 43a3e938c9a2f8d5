// SPDX-License-Identifier: Apache-2.0
// The supervisor of a node with several processes: it starts them, restarts one that ends, and
// passes signals on. It holds no data and serves no requests.
#ifndef NODE_IO_SUPERVISOR_H
#define NODE_IO_SUPERVISOR_H

#include "node/io/config/places.h"

enum { SUPERVISOR_CHILD = -1 };

// Call it before any thread is started. Like fork, it returns more than once. In each new process
// it returns SUPERVISOR_CHILD, and `settings` are that process's. In the supervisor it returns the
// node's exit code when all processes have ended.
int supervisor_run(struct settings *settings);

// Reports that the node is serving: writes the port file and notifies the service manager. ERR_IO:
// the log says why.
int supervisor_announce(const struct settings *settings, const struct places *places);

#endif
