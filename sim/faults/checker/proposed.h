// SPDX-License-Identifier: Apache-2.0
// The single writes from which leaders have formed proposals. A store sees only a proposal's last
// value, but the checkers need the dot and the causal context of each client's write.
#ifndef SIM_FAULTS_CHECKER_PROPOSED_H
#define SIM_FAULTS_CHECKER_PROPOSED_H

#include "base/table.h"
#include "node/data/key.h"
#include "node/data/object.h"

struct proposed { // zeroed: empty
    struct table writes;
    struct arena arena;
};

void proposed_done(struct proposed *proposed);
void proposed_add(struct proposed *proposed, const struct key *key, const struct delta *write);

// If `applied` is a proposal of several writes, returns the one with this index. Otherwise NULL.
const struct delta *proposed_part(const struct proposed *proposed, const struct key *key,
                                  const struct delta *applied, uint64_t index);

#endif
