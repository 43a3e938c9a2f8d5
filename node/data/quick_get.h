// SPDX-License-Identifier: Apache-2.0
// A get in a batch (EVENT_GETS). It has no options but a level and a timeout, and names a valid key
// of a plain bucket or the string record of a Redis key. The latter gets no token.
#ifndef NODE_DATA_QUICK_GET_H
#define NODE_DATA_QUICK_GET_H

#include "node/data/object.h"

enum { QUICK_GETS_MAX = 16 }; // at a time

struct quick_get {
    uint32_t id;         // the client's
    int r;               // level
    uint32_t timeout_ms; // 0: the default
    struct slice bucket;
    struct slice key;
    uint64_t ticket; // for a later reply; 0: the get must not be held
    // At most one outcome is set. If none is, the driver submits the get as a request.
    bool is_answered;
    bool is_held; // the reply follows under `ticket`, never in the same step
    bool is_left; // earlier answers have filled the output, so the driver offers it again later
    // The answer, which is valid until the next step.
    uint32_t version_count;
    struct version *versions;
    struct slice token;
};

#endif
