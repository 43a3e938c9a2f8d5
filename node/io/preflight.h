// SPDX-License-Identifier: Apache-2.0
// --check: takes the steps of a start for each process, as far as they change nothing. It writes no
// file and listens on no port, so it can run beside the node that is to be restarted.
#ifndef NODE_IO_PREFLIGHT_H
#define NODE_IO_PREFLIGHT_H

#include "gossip/guard.h"
#include "node/io/auth/admin.h"
#include "node/io/config/settings.h"

// Where the keys, certificates and passwords of the settings go.
struct credentials {
    struct guard *gossip;
    struct keyring *cluster;
    struct hub *hub;
    struct admin *admin;
};

// The first step of a start. ERR_INVALID: `why` gets a sentence.
int credentials_load(const struct credentials *into, const struct settings *settings,
                     struct buffer *why);

// Prints the settings that differ from the defaults. On failure, `why` gets a sentence instead.
int preflight_run(const struct settings *settings, struct buffer *why);

#endif
