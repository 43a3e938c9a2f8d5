// SPDX-License-Identifier: Apache-2.0
// S20: the deadline of an acknowledged put is a whole TTL after its client sent it, by the true
// time. A read would notice a short TTL only by chance, so this checks the version that is stored.
#ifndef SIM_FAULTS_CHECK_DEADLINES_H
#define SIM_FAULTS_CHECK_DEADLINES_H

#include "sim/faults/check/users.h"
#include "sim/faults/checker/verdict.h"

enum { EXPIRY_EARLY_US = 2000000 }; // the tolerance, because a clock's report may be a second old

// The coordinator has stored the put's version. The other checkers then expect its actual deadline.
void deadlines_stored(struct users *users, uint32_t node, const struct value_at *value,
                      uint64_t expires_ms);

void deadlines_message(struct users *users, uint32_t to, const struct message *message);
void deadlines_reply(const struct users *users, uint64_t ticket, const struct reply *reply,
                     struct verdict *verdict);

#endif
