// SPDX-License-Identifier: Apache-2.0
// Checks that a shard without a complete replica promises nothing: no read is answered by an owner,
// no owner acknowledges a write, and no delete without a context succeeds.
#ifndef SIM_FAULTS_CHECK_ABSENCE_H
#define SIM_FAULTS_CHECK_ABSENCE_H

#include "sim/faults/check/users.h"

// The pw of a write. An explicit 0 permits a delete that removes nothing, which the other checkers
// need in partitions, so only the seeds that lose shards use the default.
int lost_shard_pw(const struct users *users, const struct asked *asked);

// Call these when the request is sent, and when it ends. `reply` may be NULL.
void lost_shard_note(const struct users *users, struct asked *asked);
void lost_shard_check(struct users *users, const struct asked *asked, const struct reply *reply);

#endif
