// SPDX-License-Identifier: Apache-2.0
// Applies a later delete or change of expiry to the version that an abandoned put has made.
#ifndef NODE_CORE_ABANDONED_RETRACT_H
#define NODE_CORE_ABANDONED_RETRACT_H

#include "node/core/write/put_op.h"

enum { FATE_DELETED = 1 }; // as a deadline

// This bit is set in the timestamp of a forwarded put, and clear in every copy that expire makes.
enum { STAMP_ORIGINAL = 1 };

// What the later write has done to the key.
struct fate {
    uint64_t stamp;       // when it began; 0: there has been none
    uint64_t deadline_ms; // 0: never
};

// Whether an unconditional write of this kind stores a value. A plain expire stores a copy.
static inline bool write_stores_value(enum method method, struct slice bucket)
{
    return method == METHOD_PUT || (method == METHOD_EXPIRE && !bucket_is_typed(bucket));
}

// This node, as the coordinator, has made the put of this operation.
void retract_note_made(struct node *node, const struct op *op, struct dot dot);

// The other owners may lack this write. The next upkeep saves its dot.
void retract_note_doubtful(struct node *node, struct put *put);
void retract_upkeep(struct node *node);

// Asks a coordinator for the dot of a put that was sent to its process `life` at `since_ms`.
void retract_ask_dot(struct node *node, uint64_t to, uint64_t op, uint64_t life, uint64_t since_ms);

// Whether the fate has yet to be applied to this version of the object.
bool fate_is_due(const struct key *key, const struct object *object, const struct version *put,
                 struct fate fate);

// Asks a replica to apply the fate if it has the version. There is no answer.
void retract_send(struct node *node, uint64_t to, const struct key *key, struct dot dot,
                  struct fate fate);

// Handles MESSAGE_RETRACT, which carries both requests.
void retract_asked(struct node *node, uint64_t from, const struct message *message);

#endif
