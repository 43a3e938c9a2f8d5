// SPDX-License-Identifier: Apache-2.0
// --check: finds what would stop a node before it opens its data. It binds no port and writes no
// file, so it can run beside the node that is to be restarted.
#ifndef NODE_IO_PREFLIGHT_H
#define NODE_IO_PREFLIGHT_H

#include "node/io/config/settings.h"

// Prints the settings that differ from the defaults. On failure, `why` gets a sentence instead.
int preflight_run(const struct settings *settings, struct buffer *why);

#endif
