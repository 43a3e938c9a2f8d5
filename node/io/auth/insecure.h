// SPDX-License-Identifier: Apache-2.0
// A node serves no port beyond loopback without authentication, unless `insecure` or --dev is set.
#ifndef NODE_IO_AUTH_INSECURE_H
#define NODE_IO_AUTH_INSECURE_H

#include "node/io/config/settings.h"

// Before the data directory is opened: judges the settings by the user list that is stored there,
// and sets `needs_access` and `awaits_users`. ERR_INVALID: `why` gets the reason and the remedies.
int insecure_check(struct settings *settings, struct buffer *why);

// The same refusal, once the node itself knows whether access is on.
int insecure_refusal(const struct settings *settings, bool is_access_on, struct buffer *why);

// Logs a warning if any port is open.
void insecure_warn(const struct settings *settings, bool is_access_on);

#endif
