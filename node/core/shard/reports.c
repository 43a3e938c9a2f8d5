// SPDX-License-Identifier: Apache-2.0
#include "node/core/shard/reports.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/table.h"

// How fresh a member's word about its guests must be; how often all are asked.
enum { HEARD_US = 15000000, ASK_ALL_US = 2000000 };

// What a member said under another record says nothing of now: owners become guests by a new one.
static bool follows_ours(const struct node *node, const struct member_report *report)
{
    return (report->epoch ? report->epoch : 1) == node->topology->epoch;
}

bool member_is_lost(const struct node *node, uint64_t id)
{
    return id != node->settings.self.id && member_is_dead(node, id) && !node_reachable(node, id);
}

bool removed_member_is_listed(const struct node *node)
{
    bool any = false;

    for (uint32_t i = 0; i < members_count(node); i++)
        any |= node->topology->members[i].role == ROLE_DEAD;
    return any;
}

bool repair_all_follow(const struct node *node, bool includes_lost)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        if ((int)i != node->self && !follows_ours(node, &node->replicas->reports[i]) &&
            (includes_lost || !member_is_lost(node, member_at(node, i))))
            return false;
    }
    return true;
}

// All the others are here, in one life for a while, and (unless that is allowed) none of them is
// anybody's guest.
static bool others_there(const struct node *node, bool guests_too)
{
    uint64_t cool_down_us = node->settings.repair_cool_down_us;

    if (!node->replicas->reports || node->replicas->digest != node->topology_digest)
        return false; // nothing has been received yet: the first turn is still to come
    for (uint32_t i = 0; i < members_count(node); i++) {
        const struct member_report *report = &node->replicas->reports[i];

        if ((int)i == node->self || member_is_dead(node, member_at(node, i)))
            continue;
        if (!node_reachable(node, member_at(node, i)) || !report->actor ||
            (report->guests && !guests_too) || !follows_ours(node, report) ||
            node->now_us > report->received_us + HEARD_US ||
            node->now_us < report->actor_us + cool_down_us)
            return false;
    }
    return true;
}

bool repair_all_there(const struct node *node)
{
    return others_there(node, true);
}

bool repair_no_other_guest(const struct node *node)
{
    return others_there(node, false);
}

bool repair_all_well(const struct node *node)
{
    return others_there(node, false) && node->replicas->guests == 0;
}

bool repair_reports_lost_fill(const struct node *node)
{
    return node->now_us < node->replicas->lost_fill_us;
}

bool repair_owner_has_lost_fill(const struct node *node, uint32_t shard)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (node->replicas->reports[i].lost_fill &&
            topology_rank(node->topology, shard, (int)i) >= 0)
            return true;
    }
    return false;
}

void repair_ask_all(struct node *node)
{
    struct offers *offers = arena_new(&node->arena, sizeof *offers);
    struct message message = {.kind = MESSAGE_OFFER, .offers = offers};

    if (!node_once_in(node, &node->replicas->asked_us, ASK_ALL_US))
        return;
    offers->actor = store_life(node->store);
    offers->guests = node->replicas->guests;
    offers->lost_fill = repair_reports_lost_fill(node);
    offers->ask = true;
    members_send(node, &message);
}

const struct member_report *report_at(const struct node *node, uint32_t member)
{
    return &node->replicas->reports[member];
}

uint64_t life_since_us(const struct node *node, uint64_t owner)
{
    const struct replica_table *table = node->replicas;

    for (uint32_t i = 0; i < table->report_count; i++) {
        if (table->reports[i].node == owner)
            return table->reports[i].actor_us;
    }
    return 0;
}
