// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_plan_goals.h"

#include "base/err.h"
#include "node/data/planner/step.h"

#include <string.h>

enum { WEIGHT_DEFAULT = 100 };

enum goal_kind { GOAL_LEAVE, GOAL_JOIN, GOAL_MORE, GOAL_FEWER, GOAL_WEIGHT, GOAL_MOVE };

struct goal {
    struct goal *next;
    enum goal_kind kind;
    const char *name; // of the member, or of the region; "": the whole cluster
    uint64_t member;
    uint32_t weight, first_target; // when the wait began
    uint32_t target, now; // replicas of the member, or of each shard; for a move, target is a shard
};

static void goal_add(struct goals *goals, struct goal goal)
{
    goal.name = arena_text(&goals->arena, "%s", goal.name);
    goal.next = goals->open;
    goals->open = memcpy(arena_new(&goals->arena, sizeof goal), &goal, sizeof goal);
}

static void copies_add(struct goals *goals, const char *region, uint32_t now, uint32_t target)
{
    enum goal_kind kind = target > now ? GOAL_MORE : GOAL_FEWER;

    if (target != now)
        goal_add(goals, (struct goal){.kind = kind, .name = region, .target = target});
}

// A topology does not say when its moves began. Between two rebalancings, however, at least two
// epochs give no replica a new owner: one ends the last handoff, and one commits the next plan.
// Returns the first epoch of the present run of changes.
static uint64_t moves_began(const struct topology *topology)
{
    uint64_t began = topology->epoch + 1, earlier;

    for (;; began = earlier) {
        earlier = 0;
        for (uint32_t i = 0; topology->since && i < topology->shards * topology->replicas; i++) {
            if (topology->since[i] < began && topology->since[i] > earlier)
                earlier = topology->since[i];
        }
        if (earlier <= 1 || began - earlier > 2)
            return began;
    }
}

// A member counts as joining if it owned nothing before the present moves.
static bool is_joining(const struct topology *topology, uint32_t member, uint64_t began)
{
    for (uint32_t place = 0; place < topology->shards * topology->replicas; place++) {
        if (topology->owners[place] == member &&
            (!topology->since || topology->since[place] < began))
            return false;
    }
    return true;
}

// NULL if the member is new, or the previous topology is unknown.
static const struct member *member_before(const struct goals *goals, uint64_t id)
{
    int index = goals->before ? topology_member(goals->before, id) : -1;

    return index < 0 ? NULL : &goals->before->members[index];
}

static void member_add(struct goals *goals, enum goal_kind kind, const struct quorate_share *share)
{
    goal_add(goals, (struct goal){.kind = kind,
                                  .name = share->name,
                                  .member = share->id,
                                  .weight = share->weight,
                                  .first_target = share->copies_after,
                                  .target = share->copies_after});
}

// Adds a goal for each staying member whose weight may be the cause of the moves. With the previous
// topology, those are the members whose weight the commit has changed. Without it, weights count as
// goals only if nothing else explains the moves. The candidates are then the members with a weight
// other than the default, and those that gain replicas, whose weight may have been reset.
static void weights_add(struct goals *goals, const struct quorate_record *record,
                        const struct topology *topology)
{
    if (!goals->before && goals->open)
        return;
    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *share = &record->members[i];
        const struct member *was = member_before(goals, share->id);

        if (topology->members[i].role == ROLE_MEMBER &&
            (was ? share->weight != was->weight
                 : !goals->before &&
                       (share->weight != WEIGHT_DEFAULT || share->copies < share->copies_after)))
            member_add(goals, GOAL_WEIGHT, share);
    }
}

// A topology records moves, but not the steps that caused them, so this infers the goals:
// - Leave: the member has the role ROLE_LEAVING.
// - Join: the member gains replicas. If the previous topology has the member, it was also leaving
//   there, or it owns nothing and the commit had a join or a replacement, because otherwise only
//   its weight has risen. If not, it owned nothing before the present moves.
// - Replication factor: the target of a region, or of the cluster, differs from its present value.
// - Move: a pinned member is still a pending replica of its shard.
// Weights come last, because weights_add checks whether another goal was found.
static void goals_begin(struct goals *goals, const struct quorate_record *record,
                        const struct topology *topology)
{
    uint64_t began = moves_began(topology);

    for (uint32_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *share = &record->members[i];
        const struct member *was = member_before(goals, share->id);

        if (topology->members[i].role == ROLE_LEAVING)
            member_add(goals, GOAL_LEAVE, share);
        else if (share->copies < share->copies_after &&
                 (was ? was->role == ROLE_LEAVING || (goals->has_join && !share->copies)
                      : is_joining(topology, i, began)))
            member_add(goals, GOAL_JOIN, share);
    }
    for (size_t i = 0; i < record->region_count; i++)
        copies_add(goals, record->regions[i].name, record->regions[i].copies,
                   record->regions[i].copies_after);
    if (!record->region_count)
        copies_add(goals, "", record->replicas, record->copies);
    for (uint32_t i = 0; i < topology->pin_count; i++) {
        const struct pin *pin = &topology->pins[i];
        int to = topology_member(topology, pin->to);

        if (to >= 0 && topology_heir_rank(topology, pin->shard, to) >= 0)
            goal_add(goals, (struct goal){.kind = GOAL_MOVE,
                                          .name = topology->members[to].name,
                                          .member = pin->to,
                                          .target = pin->shard});
    }
    weights_add(goals, record, topology);
}

static bool copies_are_reached(struct goal *goal, const struct quorate_record *record)
{
    goal->now = *goal->name ? 0 : record->replicas;
    for (size_t i = 0; i < record->region_count; i++) {
        if (strcmp(record->regions[i].name, goal->name) == 0)
            goal->now = record->regions[i].copies;
    }
    return goal->kind == GOAL_MORE ? goal->now >= goal->target : goal->now <= goal->target;
}

// A later plan can change a member's share, and the goal follows it. An abort leaves the goal.
static bool goal_is_reached(struct goal *goal, const struct quorate_record *record,
                            const struct topology *topology, bool is_replanned)
{
    int index = topology_member(topology, goal->member);
    const struct quorate_share *share = index < 0 ? NULL : &record->members[index];

    if (goal->kind == GOAL_MORE || goal->kind == GOAL_FEWER)
        return copies_are_reached(goal, record);
    if (goal->kind == GOAL_MOVE)
        return share && topology_rank(topology, goal->target, index) >= 0;
    goal->now = share ? share->copies : 0;
    if (goal->kind == GOAL_LEAVE)
        return !share || topology->members[index].role == ROLE_DEAD;
    if (!share || topology->members[index].role != ROLE_MEMBER)
        return false;
    if (is_replanned || share->copies != share->copies_after)
        goal->target = share->copies_after;
    if (goal->kind == GOAL_JOIN)
        return goal->target && goal->now >= goal->target;
    return goal->now == (share->weight == goal->weight ? goal->target : goal->first_target);
}

// An inline plan keeps the plan's id, so a change of the members also counts as a later plan,
// unless it can be an abort that made leaving members stay.
void goals_update(struct goals *goals, const struct quorate_record *record,
                  const struct topology *topology)
{
    uint64_t members = steps_inline_id((struct slice){0}, topology);
    bool is_replanned =
        topology->plan != goals->plan || (members != goals->members && !goals->had_leavers);

    if (!goals->has_begun)
        goals_begin(goals, record, topology);
    for (struct goal **link = &goals->open; *link;) {
        if (goal_is_reached(*link, record, topology, is_replanned))
            *link = (*link)->next;
        else
            link = &(*link)->next;
    }
    goals->has_begun = true;
    goals->plan = topology->plan;
    goals->members = members;
    goals->had_leavers = false;
    for (uint32_t i = 0; i < topology->member_count; i++)
        goals->had_leavers |= topology->members[i].role == ROLE_LEAVING;
}

static void goal_complain(const struct goal *goal)
{
    const char *name = goal->name;

    if (goal->kind == GOAL_LEAVE)
        complain("cluster plan: %s did not leave: it is still a member, and owns %u replicas", name,
                 goal->now);
    else if (goal->kind == GOAL_JOIN)
        complain("cluster plan: %s did not finish joining: it owns %u replicas", name, goal->now);
    else if (goal->kind == GOAL_WEIGHT)
        complain("cluster plan: warning: %s did not reach its share of the replicas (weight %u)",
                 name, goal->weight);
    else if (goal->kind == GOAL_MOVE)
        complain("cluster plan: warning: shard %u did not move to %s", goal->target, name);
    else
        complain("cluster plan: the replication factor%s%s is %u instead of %u",
                 *name ? " in " : "", name, goal->now, goal->target);
}

int goals_complain(const struct goals *goals)
{
    bool has_failed = false;

    for (const struct goal *goal = goals->open; goal; goal = goal->next) {
        goal_complain(goal);
        has_failed |= goal->kind != GOAL_WEIGHT && goal->kind != GOAL_MOVE;
    }
    if (!has_failed)
        return 0;
    complain("cluster plan: an abort or a later plan undid the change before it had finished");
    return err_exit(ERR_PRECONDITION);
}

void goals_done(struct goals *goals)
{
    arena_done(&goals->arena);
}
