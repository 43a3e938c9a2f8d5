// SPDX-License-Identifier: Apache-2.0
// What a read shows is what the owners should hold: those that it saw behind are sent it.
#include "node/core/quorum/read_repair.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/minted.h"
#include "node/core/quorum/poll.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/data/placeholder.h"

struct object object_unexpired(struct node *node, const struct object *object)
{
    struct object left = *object;

    left.versions = arena_alloc(&node->arena, object->count * sizeof *left.versions);
    if (object->count)
        memcpy(left.versions, object->versions, object->count * sizeof *left.versions);
    object_expire(&left, node->expiry_ms);
    return left;
}

// Compared without what has expired: replicas drop that at slightly different times.
static bool answer_behind(struct node *node, const struct poll *poll, const struct object *answer,
                          const struct object *merged)
{
    struct object left = deadlines_of_read(node, poll, answer);
    struct object right = deadlines_of_read(node, poll, merged);

    left = object_unexpired(node, &left);
    right = object_unexpired(node, &right);
    return !object_same_versions(&left, &right);
}

// The repair is an apply of the merged object and context that stands for no dots but those of the
// versions it carries.
static struct delta repair_delta(struct node *node, const struct object *merged)
{
    return (struct delta){.versions = merged->versions,
                          .count = merged->count,
                          .context = merged->rest,
                          .dots = clock_in(&node->arena)};
}

// The message may outlive the operation, and the operation this step.
static void repair_send(struct node *node, struct poll *poll, struct answer *answer,
                        const struct object *merged)
{
    struct message message = {.kind = MESSAGE_APPLY,
                              .replica.generation = poll->generation,
                              .replica.bucket = arena_copy(&node->arena, poll->key.bucket),
                              .replica.key = arena_copy(&node->arena, poll->key.key),
                              .replica.delta = repair_delta(node, merged)};

    answer->repaired = true;
    node->counts.repairs += 1;
    trace(poll, "%s is stale: read repair sent", node_name_of(node, answer->node));
    if (answer->node == node->settings.self.id)
        (void)minted_repair_optional(node, &poll->key, &message.replica.delta);
    else
        node_send(node, answer->node, &message);
}

// Read repair (Dynamo, section 5). Those that stand in for owners are left as they are: what they
// lack is no fault of theirs.
void answers_repair(struct node *node, struct poll *poll, const struct object *merged)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];
        struct object stored;

        if (answer->state != ANSWER_OK || answer->repaired || answer_is_guest(poll, rank))
            continue;
        answer_decode(node, answer, &stored);
        // Anti-entropy repairs placeholders, since the feed would take a new dot for a delete.
        if (object_is_absent(poll->key.bucket, &stored) &&
            object_is_absent(poll->key.bucket, merged))
            continue;
        if (answer_behind(node, poll, &stored, merged))
            repair_send(node, poll, answer, merged);
    }
}

int own_lifetime_repair(struct node *node, const struct poll *poll)
{
    struct object lifetime = deadlines_merge(node, poll);
    struct delta delta = repair_delta(node, &lifetime);
    struct key key;

    if (!lifetime.count)
        return 0;
    key = lifetime_key(&node->arena, &poll->key);
    return minted_repair(node, &key, &delta);
}

int own_repair(struct node *node, const struct poll *poll, const struct object *merged)
{
    struct delta delta = repair_delta(node, merged);
    struct store_view own;
    int err = own_lifetime_repair(node, poll);

    if (!err || err == ERR_DAMAGED) // the write has the register rebuilt
        err = store_read(node->store, &poll->key, &node->arena, &own);
    if (err || !answer_behind(node, poll, &own.object, merged))
        return err;
    return minted_repair(node, &poll->key, &delta);
}
