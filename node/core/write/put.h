// SPDX-License-Identifier: Apache-2.0
// The coordinator of a quorum write. A caller uses these functions in order, within one step of the
// node. Until put_apply succeeds, it may instead drop the put with poll_end, which sends no reply.
#ifndef NODE_CORE_WRITE_PUT_H
#define NODE_CORE_WRITE_PUT_H

#include "node/core/write/put_op.h"

struct put_options {
    const struct bucket_properties *properties;
    uint32_t wanted[2]; // W and PW, resolved
    struct slice trace; // the explanation of a read that has preceded the write
};

// Lists the key's owners. Nothing is written or sent yet.
struct put *put_begin(struct node *node, const struct origin *origin, const struct request *request,
                      const struct key *key, const struct put_options *options);

// Returns why the put cannot reach its quorum, or NULL if it can.
const char *put_unavailable(struct node *node, struct put *put);

// The finished deltas of one write.
struct put_records {
    struct store_write *records; // their bytes must be valid for the whole step
    uint32_t count;
    struct dot dot; // the first that they use
};

// Applies all records to the local replica, or none. Errors are those of store_apply. The records
// are durable when the log has reached *out_position.
int put_apply(struct node *node, struct put *put, const struct put_records *write,
              uint64_t *out_position);

// Sends the write to the other replicas. The put replies and ends by itself, perhaps in this call.
void put_replicate(struct node *node, struct put *put, const struct put_records *write,
                   uint64_t position);

// Replies with an error and ends the put.
void put_fail(struct node *node, struct put *put, int err, const char *text);

#endif
