// SPDX-License-Identifier: Apache-2.0
// Which writes have replaced which versions, for the checker of the change feed.
#ifndef SIM_FAULTS_CHECK_REPLACED_H
#define SIM_FAULTS_CHECK_REPLACED_H

#include "base/table.h"
#include "node/data/key.h"
#include "node/data/object.h"

// Zero it before use.
struct replaced {
    struct table by_key;
    struct arena arena;
};

void replaced_done(struct replaced *replaced);

// A store is about to apply a delta.
void replaced_note(struct replaced *replaced, const struct key *key, const struct delta *delta);

// Whether any write on any node has replaced the version. The result is also true for a version
// that a write has kept, if the compacted part of that write's context covers it.
bool replaced_anywhere(const struct replaced *replaced, const struct key *key, struct dot version);

// Whether a write whose dot is in `writes` has replaced the version.
bool replaced_within(const struct replaced *replaced, const struct key *key, struct dot version,
                     const struct clock *writes);

#endif
