// SPDX-License-Identifier: Apache-2.0
// Compares each global index with its table while no client writes. It uses only Scan, which does
// not prompt a node to backfill or repair an index.
#ifndef SIM_FAULTS_DYNAMO_AUDIT_H
#define SIM_FAULTS_DYNAMO_AUDIT_H

#include "sim/faults/dynamo/caller.h"

struct audit {
    struct caller *caller;
    uint32_t node;
    uint32_t step; // table * CALL_INDEXES + index
    bool is_running;
    uint32_t indexed[MODEL_KEYS]; // the writers of the table's items that belong in an index
    char problem[100];            // the first one; empty if there is none
};

// Sends the scans through this node, one after the other, until `is_running` is false.
void audit_begin(struct audit *audit, struct caller *caller, uint32_t node);

#endif
