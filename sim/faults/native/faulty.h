// SPDX-License-Identifier: Apache-2.0
// Carries the C library's connections in a fault campaign. It resets and stalls them, splits and
// pads replies, and shows the checker what the nodes did with each put.
#ifndef SIM_FAULTS_NATIVE_FAULTY_H
#define SIM_FAULTS_NATIVE_FAULTY_H

#include "sim/cluster/world/sockets.h"
#include "sim/faults/frontend/frontend.h"

struct faulty {
    struct sockets sockets; // its old nodes lack the option `owners`
    struct frontend *frontend;
    bool is_on; // connections are reset at random
    // Sees each reply of a node to a put, even a lost one. `tag` is the number in its value.
    void (*put_answered)(struct faulty *faulty, uint64_t tag, const struct reply *reply);
    void (*put_arrived)(struct faulty *faulty, uint64_t tag);
    uint64_t stall_tag; // the connection of this put stalls after it
};

extern const struct carrier faulty_carrier;

// Sometimes makes a value large for the client. The nodes store only its first four bytes.
struct slice faulty_pad(struct faulty *faulty, struct buffer *value);

#endif
