// SPDX-License-Identifier: Apache-2.0
// The next record of the cluster: a copy of the present one in which places change hands, members
// come and go, shards are doubled. What must hold so that no write is lost is done here: whose word
// a new owner needs. (When a copy may be asked for: core/shard/takeover.c.)
#ifndef NODE_DATA_PLANNER_NEXT_H
#define NODE_DATA_PLANNER_NEXT_H

#include "node/data/topology.h"

// The same with the next epoch and this one as its parent. On the heap; to be changed, then
// decided.
struct topology *topology_next(const struct topology *present);

// Who is to follow at the place; MEMBER_NONE: nobody. Owns none of the shard yet.
void next_set_heir(struct topology *next, uint32_t place, uint16_t heir);

// Whether no owner of the shard is taking over. A dead owner does not count, because it never will.
bool next_is_quiet(const struct topology *next, uint32_t shard);

// The heir becomes the owner. It needs the word of the one before and of all whose word that one
// still needed; in the place of a dead one those of all other owners of the shard. False, and
// nothing changed: these are too many, or there is no heir.
bool next_switch(struct topology *next, uint32_t place);

// The owner of the place needs the word of this member, too.
void next_need(struct topology *next, uint32_t place, uint16_t member);

// The owner of the place has taken over: it needs nobody's word.
void next_settle(struct topology *next, uint32_t place);

// Gone for good. Whoever needed its word needs those of all other owners of the shard instead.
// False: some owner would need too many.
bool next_bury(struct topology *next, uint16_t member);

// Members come by id, so the indices of others change; a member of the same id is left as it is.
// The new index; -1: there are MEMBERS_MAX already.
int next_add(struct topology *next, const struct member *member);

// Owns nothing, follows nowhere, and nobody needs its word; false when it does.
// A node's first process also waits for the others to leave. Without it, they would count as
// separate nodes after an abort, and could share a shard.
bool next_remove(struct topology *next, uint16_t member);

// The member's places are to be another one's, who owns none of these shards yet.
void next_replace(struct topology *next, uint16_t member, uint16_t by);

// Plans anew who owns what, by the members' weights, labels and roles (plan_table), and sets heirs
// accordingly. Counts from where the present heirs lead, so that what they have received is not
// moved once more. ERR_INVALID: fewer members could own something than each shard has copies.
// Pinned replicas stay where they can, and recorded loads are balanced again.
int next_plan(struct topology *next, uint32_t *out_shared_hosts);

// Records a copy of the loads, which are by shard. NULL: none.
void next_set_loads(struct topology *next, const uint32_t *loads, uint32_t first_percent);

// Whether the replication factor is not changing. The next two functions require that.
bool next_has_copies(const struct topology *next);

// Moves a replica, and pins it. Returns NULL, or what is wrong with `to` (draft_obstacle). `place`
// may have a pending replica, which is then the one that moves.
const char *next_move(struct topology *next, uint32_t place, uint16_t to);

// Moves replicas to even out the loads that `next` records (balance.h). `is_full` may be NULL.
void next_balance(struct topology *next, const bool *is_full);

// Places that have changed hands stay as they are; those that were to follow do not, and nobody
// leaves. But what puts an end to the places of a dead member goes on. False: there is nothing
// else; or one copy less does that, which is planned together with all else.
bool next_abort(struct topology *next);

// How many copies each shard is to have. Who gets the places, or gives them up, is planned by
// next_plan.
void next_set_copies(struct topology *next, uint32_t copies);

// What it takes for one copy more, or one less, of this shard is there.
void next_ready(struct topology *next, uint32_t shard);

// Each shard has one copy more, or one less. False, and nothing changed: some are not ready, other
// places are changing hands, or the owner of one is dead and no dead one goes.
bool next_resize(struct topology *next);
bool next_may_resize(const struct topology *next);

// Shards i and i + S have the owners, heirs, needs and pins of shard i, and half its load.
// False: there are SHARDS_MAX.
bool next_double(struct topology *next);

// A new era begins, unless the one before the present is still to be folded. False: the last has.
bool next_era(struct topology *next);

#endif
