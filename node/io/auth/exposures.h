// SPDX-License-Identifier: Apache-2.0
// Works out which exposures (node/data/security/exposure.h) follow from this node's settings and
// certificate, hands them to the state machine, and logs those that undermine `access on`.
#ifndef NODE_IO_AUTH_EXPOSURES_H
#define NODE_IO_AUTH_EXPOSURES_H

#include "node/io/auth/password_files.h"
#include "node/io/loop/loop.h"

// A zeroed struct is ready for use.
struct exposures {
    bool has_warned;      // since access was last switched on
    uint64_t end_told_ms; // see certificates_watch
};

// At start, and a few times a second.
void exposures_sweep(struct exposures *exposures, struct loop *loop, struct password_files *files);

#endif
