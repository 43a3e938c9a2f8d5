// SPDX-License-Identifier: Apache-2.0
// A read that this node coordinates.
#ifndef NODE_CORE_KV_GET_H
#define NODE_CORE_KV_GET_H

#include "node/core/quorum/poll.h"

struct get_levels {
    const struct bucket_properties *properties;
    uint32_t wanted[2]; // r and pr, resolved
};

void get_start(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct get_levels *levels);

// The same where another owner has been asked already, for as many answers as are wanted in all.
struct get_known {
    const struct bucket_properties *properties;
    uint64_t owner;
    uint64_t asked_us;   // when it was asked
    struct slice object; // what it has said: encoded, with the full context; empty: nothing
    bool is_late;        // a hedge has been paid for: one more is asked at once
};
void get_start_known(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key, const struct get_known *known);

// Pays for one more question because this one is late; false when that must wait.
bool get_pay_hedge(struct node *node, const struct op *op, uint64_t late);

// A read on which a write of the same request rests: of owners only, whatever the request says. Of
// the request's bytes it keeps bucket and key; there are no others.
// `follow` gets what was read and the request, with the time that it has left and good for this
// step; it replies or has somebody reply to poll->op.origin. Where the read fails the client hears
// UNAVAILABLE: nothing was written.
typedef void get_followed(struct node *node, struct poll *poll, const struct request *request,
                          const struct object *merged);
struct get_first {
    const struct bucket_properties *properties;
    get_followed *follow;
};
void get_start_first(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key, const struct get_first *first);

#endif
