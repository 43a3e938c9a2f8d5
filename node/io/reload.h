// SPDX-License-Identifier: Apache-2.0
// SIGHUP: keys, certificates and a few settings are read again. Those in use stay when a file is
// no good.
#ifndef NODE_IO_RELOAD_H
#define NODE_IO_RELOAD_H

#include "node/io/auth/admission.h"
#include "node/io/config/places.h"
#include "node/io/loop/loop.h"
#include "node/io/membership/ring.h"
#include "node/resp/session.h"

struct reload {
    const struct settings *settings;
    const struct places *places;
    struct loop *loop;
    struct ring *ring;
    struct admission *admission;
    struct sessions *sessions;
};

// Copies the settings that the state machine can change while it runs.
void reload_tunables(const struct settings *settings, struct node_settings *to);

// Reads whatever the settings name, and tells the log what came of it.
void reload_files(const struct reload *reload);

#endif
