// SPDX-License-Identifier: Apache-2.0
#include "node/report/causes.h"

// Returns a symmetric matrix with the symptoms of all the links between each two nodes.
static uint8_t *pairs_merge(const struct diagnosis *diagnosis)
{
    const struct diagnosed_member *members = diagnosis->members;
    size_t count = diagnosis->count;
    uint8_t *pairs = arena_new(diagnosis->arena, count * count);

    for (size_t from = 0; from < count; from++) {
        for (size_t to = 0; to < count && members[from].name; to++) {
            uint8_t symptoms = members[to].name ? members[from].symptoms[to] : 0;

            pairs[members[from].node * count + members[to].node] |= symptoms;
            pairs[members[to].node * count + members[from].node] |= symptoms;
        }
    }
    return pairs;
}

// Attributes each link with these symptoms to the node that has more such links: current ones count
// first, then recent ones. A tie goes to a node whose other links are unknown, or else to both.
// It then clears the links of nodes with current trouble, whose other symptoms are consequences.
static void pairs_attribute(struct diagnosis *diagnosis, uint8_t *pairs, unsigned symptoms)
{
    struct diagnosed_member *members = diagnosis->members;
    size_t count = diagnosis->count;
    size_t *scores = arena_new(diagnosis->arena, count * sizeof *scores);

    for (size_t i = 0; i < count; i++)
        scores[i] = members[i].contact != CONTACT_ANSWERED;
    for (size_t i = 0; i < count * count; i++) {
        if (pairs[i] & symptoms)
            scores[i / count] += pairs[i] & symptoms & SYMPTOMS_CURRENT ? 2 * count : 2;
    }
    for (size_t i = 0; i < count * count; i++) {
        if (scores[i / count] >= scores[i % count])
            members[i / count].recent |= pairs[i] & symptoms;
    }
    for (size_t i = 0; i < count * count; i++) {
        if ((members[i / count].recent | members[i % count].recent) & SYMPTOMS_CURRENT)
            pairs[i] = 0;
    }
}

// Whether unanswered pings are the fault of their sender, whose outgoing gossip is blocked.
static bool is_senders_fault(const struct diagnosis *diagnosis, uint32_t from, uint32_t to)
{
    uint32_t targets = 0, senders = 0;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        targets += (diagnosis->members[from].symptoms[i] & SYMPTOM_NO_GOSSIP) != 0;
        senders += (diagnosis->members[i].symptoms[to] & SYMPTOM_NO_GOSSIP) != 0;
    }
    return targets > senders && diagnosis->members[to].contact == CONTACT_ANSWERED;
}

// A firewall may reject connections, so a refused query is no evidence against this.
static bool gossip_is_blocked(const struct diagnosis *diagnosis, uint32_t index)
{
    const struct diagnosed_member *members = diagnosis->members;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        if (members[i].symptoms[index] & SYMPTOM_NO_GOSSIP && members[i].name &&
            !(members[i].recent & SYMPTOM_LOSS) && !is_senders_fault(diagnosis, i, index))
            return true;
        if (members[index].symptoms[i] & SYMPTOM_NO_GOSSIP && is_senders_fault(diagnosis, index, i))
            return true;
    }
    return false;
}

// FAULT_KINDS if there is none.
static enum fault_kind cause_of(const struct diagnosis *diagnosis, uint32_t index)
{
    const struct diagnosed_member *member = &diagnosis->members[index];
    unsigned reported = 0;
    bool has_ended = member->contact == CONTACT_REFUSED;

    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        const struct diagnosed_member *other = &diagnosis->members[diagnosis->sorted[i]];

        reported |= other->symptoms[index];
        has_ended |= other->reach[index] == REACH_STOPPED;
    }
    if (member->is_on_loopback)
        return FAULT_LOOPBACK;
    if (!has_ended && reported & SYMPTOM_OLD_RELEASE)
        return FAULT_OLD_RELEASE;
    if (!has_ended && member->recent & SYMPTOM_LOSS)
        return FAULT_PACKET_LOSS;
    if (!has_ended && member->recent & SYMPTOM_TIMEOUTS)
        return FAULT_LINK_TIMEOUTS;
    return gossip_is_blocked(diagnosis, index) ? FAULT_GOSSIP_PORT : FAULT_KINDS;
}

// Both ends of a bad connection may report each other. A report is therefore ignored if more
// members report its sender than its subject.
static void flaps_attribute(struct diagnosis *diagnosis)
{
    struct diagnosed_member *members = diagnosis->members;
    size_t count = diagnosis->count;
    uint32_t *reporters = arena_new(diagnosis->arena, count * sizeof *reporters);

    for (size_t i = 0; i < count * count; i++)
        reporters[i % count] += members[i / count].failures[i % count] > 0;
    for (size_t i = 0; i < count * count; i++) {
        size_t from = i / count, to = i % count;
        bool blames_itself = from != to && members[from].failures[from];

        if (members[to].name && reporters[from] + blames_itself <= reporters[to] &&
            members[from].failures[to] > members[to].flaps)
            members[to].flaps = members[from].failures[to];
    }
}

void causes_find(struct diagnosis *diagnosis)
{
    struct diagnosed_member *members = diagnosis->members;
    uint8_t *pairs = pairs_merge(diagnosis);

    pairs_attribute(diagnosis, pairs, SYMPTOM_LOSS | SYMPTOM_RECENT_LOSS);
    pairs_attribute(diagnosis, pairs, SYMPTOM_TIMEOUTS | SYMPTOM_RECENT_TIMEOUTS);
    pairs_attribute(diagnosis, pairs, SYMPTOM_RECENT_RESETS);
    flaps_attribute(diagnosis);
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        struct diagnosed_member *member = &members[diagnosis->sorted[i]];

        member->recent = members[member->node].recent;
        member->faults |= 1U << cause_of(diagnosis, diagnosis->sorted[i]) & FAULTS_OF_CAUSES;
    }
}
