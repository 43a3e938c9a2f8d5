// SPDX-License-Identifier: Apache-2.0
// --dev: a single node for development and tests. It is an ordinary node with other defaults, which
// bootstraps a cluster of itself.
#ifndef NODE_IO_CONFIG_DEV_H
#define NODE_IO_CONFIG_DEV_H

#include "node/io/config/places.h"

// Changes the defaults. Call it before the user's settings are read.
void dev_defaults(struct settings *settings);

// Fills in what depends on the user's settings, and creates the temporary directory if there is no
// `data`. Call it before any thread is started. On failure, `why` gets a sentence.
int dev_prepare(struct settings *settings, struct buffer *why);

// Prints on standard output how to connect.
void dev_announce(const struct settings *settings, const struct places *places);

// Removes the temporary directory, if there is one. It is also removed if the node is killed.
void dev_clean_up(void);

#endif
