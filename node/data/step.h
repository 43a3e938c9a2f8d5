// SPDX-License-Identifier: Apache-2.0
// What people want of a cluster, one step a line, in the words of the command line:
//
//     join n4 · leave n2 · replace n3 n7 · remove n3 --dead · weight n1 200 ·
//     label n1 --zone b --host h2 · copies 3 · double · fold
//
// A name with blanks stands in double quotes: join "my node".
#ifndef NODE_DATA_STEP_H
#define NODE_DATA_STEP_H

#include "node/data/topology.h"

enum { STEP_SIZE_MAX = 256, STEPS_SIZE_MAX = 16 << 10 }; // bytes of a step, of all of them

struct steps {
    struct slice text;         // lines; empty ones are passed over
    const struct member *seen; // nodes that could join: by gossip, not in the record
    uint32_t seen_count;
};

// Makes all changes to the next record (data/next.h), heirs included. ERR_INVALID: *out_why says
// which step is wrong and what would be right, in the arena; `next` is then good for nothing.
int steps_apply(const struct steps *steps, struct topology *next, struct arena *arena,
                uint32_t *out_shared_hosts, const char **out_why);

#endif
