// SPDX-License-Identifier: Apache-2.0
// Turns the write of one record into a delta. A coordinator calls these functions in order, within
// one step of the node. None of them changes a record.
#ifndef NODE_CORE_PREPARE_WRITE_H
#define NODE_CORE_PREPARE_WRITE_H

#include "node/core/types/api.h"

struct write {
    // Set by the caller.
    const struct request *request;
    const struct write_params *params;
    const struct key *key;
    const struct bucket_properties *properties;
    bool deletes;
    struct slice read_context; // see behind_read_first
    const struct object *renewed;
    // Results.
    struct object stored;   // with the deadlines that its expiry register gives it
    struct object lifetime; // of a member: that register
    struct object undated;  // and the member as it is stored
    struct found found;     // typed buckets
    struct version version; // a delete has none
    struct delta delta;
};

// Reads the record and its expiry register. After an error, *out_failed is the unreadable one.
int write_read(struct node *node, struct write *write, struct key *out_failed);

// Makes the causal context, and checks the write against what its key holds. If the caller knows
// the result of found_look, it passes that as `found`; otherwise NULL.
int write_validate(struct node *node, struct write *write, const struct found *found,
                   const char **out_text);

// Returns why the write would leave too many siblings, or NULL.
const char *write_siblings_refusal(struct node *node, const struct write *write);

// Returns why this node cannot choose the write's deadline, or NULL.
const char *write_deadline_refusal(struct node *node, const struct write *write);

// Passes over the dots that a forged causal context has named in advance.
void write_skip_forged(struct node *node, const struct write *write);

// Makes all of the new version but its dot.
void write_make_version(struct node *node, struct write *write, const struct origin *origin);

// If the delta also needs a reset or a renewal, that gets the dot with the counter `spare`.
void write_make_delta(struct node *node, struct write *write, struct dot dot, uint64_t spare);

#endif
