// SPDX-License-Identifier: Apache-2.0
// The private state of authentication.
#ifndef NODE_CORE_AUTH_STATE_H
#define NODE_CORE_AUTH_STATE_H

#include "node/core/runtime/machine.h"

struct auth_state {
    struct access access;     // users and rights (users.c)
    uint64_t access_position; // of the log, where they become durable
    uint64_t changed_us;      // when they last changed
    uint64_t access_due_us;   // when the others are told its digest
    uint64_t access_alarm_us; // when a corrupt list or a refused non-member was last logged
    bool stays_closed;        // see users_stay_closed
    uint32_t exposures;       // see node_set_exposures
    uint64_t seal_alarm_us;   // when a seal by another key was last reported
};

#endif
