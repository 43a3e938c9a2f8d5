// SPDX-License-Identifier: Apache-2.0
#include "node/core/topology/given_up.h"

#include "node/core/runtime/owners.h"
#include "node/core/topology/api.h"
#include "node/core/topology/proposer.h"
#include "node/core/topology/state.h"
#include "node/data/planner/next.h"

static const char given_up_meta[] = "given-up"; // see struct cluster

void given_up_load(struct node *node)
{
    (void)store_meta_get(node->store, given_up_meta, &node->cluster->given_up);
}

int given_up_record(struct node *node)
{
    struct buffer *ids = &node->cluster->given_up;
    size_t earlier = ids->size;
    uint64_t position;
    int err;

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (node->topology->members[i].role == ROLE_DEAD)
            buffer_add_u64(ids, member_at(node, i));
    }
    buffer_add_u64(ids, 0);
    node->cluster->given_up_era = 0;
    if ((err = store_meta_put(node->store, given_up_meta, buffer_slice(ids), &position)))
        ids->size = earlier;
    return err;
}

// Returns false once the member is off the list.
static bool drop_add(const struct node *node, uint64_t id, struct buffer *steps)
{
    int member = topology_member(node->topology, id);
    struct topology *next;

    if (member < 0 || node->topology->members[member].role != ROLE_DEAD)
        return false;
    next = topology_next(node->topology);
    if (next_remove(next, (uint16_t)member))
        ready_add(steps, READY_DROP, (uint64_t)member);
    topology_free(next);
    return true;
}

// The era must begin after the recovery, whose first write it has to compact. A new disk is named
// only after that. Returns false once the era has begun.
static bool era_add(struct node *node, struct buffer *steps)
{
    uint32_t *era = &node->cluster->given_up_era;
    struct topology *next;
    bool is_due;

    if (!*era && (disk_is_new(node) || node->topology->fold != node->topology->era))
        return true;
    if (!*era)
        *era = node->topology->era + 1;
    next = topology_next(node->topology);
    is_due = node->topology->era < *era && next_era(next);
    if (is_due)
        ready_add(steps, READY_ERA, 0);
    topology_free(next);
    return is_due;
}

void given_up_steps_add(struct node *node, struct buffer *steps)
{
    struct buffer *ids = &node->cluster->given_up;
    bool is_listed = false;
    uint64_t position;

    if (!ids->size || node->topology->handover_count)
        return;
    for (struct reader reader = reader_of(buffer_slice(ids)); reader_left(&reader);)
        is_listed |= drop_add(node, reader_u64(&reader), steps);
    if (!is_listed && !era_add(node, steps) &&
        !store_meta_put(node->store, given_up_meta, (struct slice){0}, &position))
        ids->size = 0;
}
