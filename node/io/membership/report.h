// SPDX-License-Identifier: Apache-2.0
// What a node sends with each full exchange, for quorate-members (node/wire/meta.h).
#ifndef NODE_IO_MEMBERSHIP_REPORT_H
#define NODE_IO_MEMBERSHIP_REPORT_H

#include "node/io/membership/ring.h"

// Appends the node's load and its view of each member. Gossip forgets a member soon after it has
// gone, so the topology supplies those that are still expected.
void report_write(const struct ring *ring, uint64_t now_ms, struct buffer *out);

#endif
