// SPDX-License-Identifier: Apache-2.0
// The deadline of a member of a set or hash depends on its key's expiry register
// (node/data/expiry/lifetime.h). Replicas attach that register to their answers, so a read merges
// it from the same quorum as the members, without another round trip.
#ifndef NODE_CORE_QUORUM_DEADLINES_H
#define NODE_CORE_QUORUM_DEADLINES_H

#include "node/core/quorum/poll.h"
#include "node/data/expiry/lifetime.h"

// Reads the local register of a record's group. Errors are those of store_read.
int deadlines_read(struct node *node, const struct key *record, struct store_view *out);

// A record with the deadlines that a register gives it. Never store the result.
struct object deadlines_apply(struct node *node, const struct object *lifetime,
                              const struct object *record);

// The same for any record of a local scan. A register itself has no versions in the result. If the
// register cannot be read, its members keep their stored deadlines.
struct object deadlines_of_item(struct node *node, const struct store_item *item);

// Appends the local register of a record's group to an answer, if there is one, and raises
// *position to the log position that it depends on.
int deadlines_attach(struct node *node, const struct key *record, struct buffer *answer,
                     uint64_t *position);

// The register that deadlines_attach has written into an empty buffer.
struct lifetime deadlines_attached(struct node *node, const struct buffer *attached);

// Merges the attached register of a record's group into `lifetime`. Calls must follow tree order.
void deadlines_take(struct node *node, struct reader *attached, const struct key *record,
                    struct object *lifetime);

// The merged register from the answers to a read of one record or group.
struct object deadlines_merge(struct node *node, const struct poll *poll);

// Whether every replica of the poll has answered with the same versions of it.
bool deadlines_agree(struct node *node, const struct poll *poll);

// Whether the members that the replicas have omitted from their pages have also expired by the
// merged register and by this node's time.
bool deadlines_confirm_omissions(struct node *node, const struct poll *poll);

// Applies that register to the record that was read.
struct object deadlines_of_read(struct node *node, const struct poll *poll,
                                const struct object *merged);

#endif
