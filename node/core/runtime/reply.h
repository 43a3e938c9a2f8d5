// SPDX-License-Identifier: Apache-2.0
// Replies, and the sentences in them.
#ifndef NODE_CORE_RUNTIME_REPLY_H
#define NODE_CORE_RUNTIME_REPLY_H

#include "node/core/runtime/machine.h"

void reply_send(struct node *node, const struct origin *origin, const struct reply *reply);
void reply_error(struct node *node, const struct origin *origin, enum method method, int err,
                 const char *text);

// Refuses a write that is too late. A peer whose lease has ended gets ERR_STALE, and may resend.
void reply_lease_ended(struct node *node, const struct origin *origin, enum method method);

const char *reply_no_cluster(const struct node *node); // the text of ERR_NO_CLUSTER

// True after a refusal: the shard that the request names is none, or the place in it.
bool shard_refused(struct node *node, const struct origin *origin, const struct request *request);

// Which key the token in a reply is of: whoever gives it to a client may have to seal it.
// A reply with large values names its key too.
void reply_of_key(struct node *node, struct reply *reply, const struct key *key);

static inline bool origin_is_slow(const struct node *node, const struct origin *origin)
{
    return node->now_us - origin->since_us >= node->settings.slow_us && origin->kind != ORIGIN_NONE;
}

struct reply *reply_new(struct node *node, enum method method);

// A shallow copy of a peer's reply, or ERR_PROTOCOL if its result does not suit the method.
struct reply *reply_relayed(struct node *node, enum method method, const struct reply *received);

// What to do when a request was not answered in time: as the end of a sentence.
const char *reply_advice(enum method method);

// "put: no answer in 2000 ms: what to do"
void reply_timeout(struct node *node, const struct op *op, int err, const char *advice);

// The `timed_out` handler of an operation that has only waited: reports that nothing was done.
void waiting_timed_out(struct node *node, struct op *op);

#endif
