// SPDX-License-Identifier: Apache-2.0
// A coordinator that may have missed writes reads a key before it writes it.
#ifndef NODE_CORE_KV_BEHIND_H
#define NODE_CORE_KV_BEHIND_H

#include "node/core/runtime/machine.h"

// True when the write has been parked: it begins anew when our copy has what a quorum of owners
// knows of its key, or when they have not told in a quarter of its time. Where our copy cannot take
// that it goes to another owner, or is refused. Writes of one key without a token keep their order.
// A typed delete fails instead if no majority has answered, as does a strict delete or a strict put
// with a TTL. False: it may go on.
bool behind_read_first(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct bucket_properties *properties);

// In a plain bucket, parks a get, an expire or a write with a token behind the writes of its key
// that wait for their read. Returns whether it has done so.
bool behind_keep_order(struct node *node, const struct origin *origin,
                       const struct request *request, const struct key *key,
                       const struct bucket_properties *properties);

// Whether behind_keep_order may park a request for this key.
bool behind_has_line(const struct node *node, const struct key *key);

void behind_done(struct node *node);

#endif
