// SPDX-License-Identifier: Apache-2.0
// Carries calls to the simulated processes and records their responses in the model. A call lasts
// from its arrival at a process to its response there, so that a lost response costs no precision.
#ifndef SIM_FAULTS_DYNAMO_CALLER_H
#define SIM_FAULTS_DYNAMO_CALLER_H

#include "sim/faults/dynamo/call.h"
#include "sim/faults/dynamo/servers.h"

enum { CALLER_NODES_MAX = 16 };

struct caller {
    struct frontend *frontend;
    struct server servers[CALLER_NODES_MAX];
    struct model model;
    struct arena arena; // of all calls
    uint32_t calls;     // sent so far
    uint32_t serving;   // calls that a process has begun and not answered
    // The writer of each item that a response showed last.
    uint32_t writers[MODEL_TABLES][MODEL_KEYS];
};

typedef void caller_then(void *data, const struct call *call);

void caller_init(struct caller *caller, struct frontend *frontend);
void caller_done(struct caller *caller);

// Numbers a copy of the call and sends it to its node. `then` runs at most once: a call is lost
// while clients are cut off. The status is 0 if the process was down or has crashed.
void caller_send(struct caller *caller, const struct call *call, caller_then *then, void *data);

#endif
