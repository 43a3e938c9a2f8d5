// SPDX-License-Identifier: Apache-2.0
// A start raises the format of the data directory, after which the previous program may refuse it.
// That must not happen to a node whose peers are too old to work with this release.
#ifndef NODE_IO_UPGRADE_H
#define NODE_IO_UPGRADE_H

#include "gossip/guard.h"
#include "node/io/config/known.h"
#include "node/io/config/settings.h"

// Asks the members in `known` for their releases, if the directory has an earlier format. Writes
// nothing. ERR_PRECONDITION: one that is too old has answered, and `why` gets a sentence.
int upgrade_check_peers(const struct settings *settings, const struct known *known,
                        const struct guard *guard, struct buffer *why);

#endif
