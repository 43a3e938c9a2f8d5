// SPDX-License-Identifier: Apache-2.0
// Who stands in for owners that are away: members of the topology that own nothing of the shard, in
// rendezvous order, those that can be reached, each at most once an operation (the sloppy quorum of
// DeCandia et al., "Dynamo", SOSP 2007, section 4.6). All nodes compute the same order, so those
// that read during a partition ask the stand-ins that were written to.
//
// Processes with the same host label fail together. A member therefore does not stand in while
// another one on its host may still answer, and its acknowledgement does not count beside that
// one's. This needs as many hosts as replicas: where owners share a host, labels are ignored.
//
// With regions, fallback nodes come from the coordinator's region and replace only owners there.
// Otherwise a WAN partition would store each write once more for every remote owner, in dot log
// entries that cannot be evicted.
//
// A stand-in's answer counts for r or w, never for pr or pw. Where N is the number of members there
// is nobody to stand in, and nothing here ever happens.
#include "node/core/quorum/guest.h"

#include "node/core/quorum/poll.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"

bool guests_exist(const struct node *node)
{
    return node->self >= 0 && members_count(node) > replicas_count(node);
}

// A region has the same number of replicas of every shard.
bool guests_allowed(const struct node *node, bool strict)
{
    return !strict && guests_exist(node) && (!cluster_has_regions(node) || owners_local(node, 0));
}

bool answer_is_replaceable(const struct node *node, const struct poll *poll, uint32_t rank)
{
    return !member_is_remote(node, poll->answers[rank].node);
}

uint32_t guests_wanted(const struct node *node, const struct poll *poll)
{
    uint32_t owners = 0;
    uint32_t expected = 0;

    if (!cluster_has_regions(node))
        return ANSWERS_MAX;
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (!answer_is_replaceable(node, poll, rank))
            continue;
        owners += !answer_is_guest(poll, rank);
        expected += answer->state != ANSWER_FAILED && !answer->busy;
    }
    return owners > expected ? owners - expected : 0;
}

bool answer_is_guest(const struct poll *poll, uint32_t rank)
{
    return rank >= poll->owner_count;
}

uint32_t guest_join(struct poll *poll, uint64_t id)
{
    uint32_t rank = quorum_join(&poll->quorum);

    check(rank == poll->answer_count && rank < ANSWERS_MAX && poll_rank(poll, id) < 0);
    poll->answers[rank].node = id;
    poll->answers[rank].state = ANSWER_UNASKED;
    poll->answer_count += 1;
    return rank;
}

// ---- hosts --------------------------------------------------------------------------------------

struct hosts {
    const char *labels[ANSWERS_MAX];
    uint32_t count;
};

// False when the member's host is among them already. An empty label matches no host.
static bool hosts_add(const struct node *node, struct hosts *hosts, uint64_t id)
{
    int member = topology_member(node->topology, id);
    const char *label = member < 0 ? "" : node->topology->members[member].host;

    for (uint32_t i = 0; *label && i < hosts->count; i++) {
        if (strcmp(hosts->labels[i], label) == 0)
            return false;
    }
    check(hosts->count < ANSWERS_MAX);
    hosts->labels[hosts->count++] = label;
    return true;
}

// A rebuild looks for data and not for a quorum, so it asks every stand-in.
static bool hosts_matter(const struct node *node, const struct poll *poll)
{
    struct hosts hosts = {0};
    bool apart = poll->op.form->kind != OP_REBUILD;

    for (uint32_t rank = 0; apart && rank < poll->owner_count; rank++)
        apart = hosts_add(node, &hosts, poll->answers[rank].node);
    return apart;
}

// A replica that was given up may acknowledge after all, and a coordinator stands in wherever it
// runs. Of the replicas on one host, only the first counts.
static void guests_discount(const struct node *node, struct poll *poll)
{
    struct hosts hosts = {0};

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_FAILED || hosts_add(node, &hosts, answer->node))
            continue;
        trace(poll, "%s shares its host with another replica and does not count",
              node->topology->members[topology_member(node->topology, answer->node)].name);
        quorum_forget(&poll->quorum, rank);
        answer_fail(poll, rank, ERR_NOT_SERVING);
    }
}

static bool share_region(const struct node *node, const struct member *a, const struct member *b)
{
    return !cluster_has_regions(node) || strcmp(a->region, b->region) == 0;
}

bool members_can_form_quorum(const struct node *node, uint32_t shard,
                             bool (*selects)(const struct node *node, uint64_t id))
{
    const struct member *members = node->topology->members;
    const uint16_t *owners = topology_owners(node->topology, shard);
    struct hosts hosts = {0};
    bool by_host = true;

    for (uint32_t rank = 0; rank < replicas_count(node); rank++)
        by_host &= hosts_add(node, &hosts, members[owners[rank]].id);
    for (uint32_t rank = 0; rank < replicas_count(node); rank++) {
        const struct member *owner = &members[owners[rank]];
        uint32_t replicas = 0, found = 0;

        if (!selects(node, owner->id))
            continue;
        for (uint32_t i = 0; i < replicas_count(node); i++)
            replicas += share_region(node, owner, &members[owners[i]]);
        hosts.count = 0;
        for (uint32_t i = 0; i < members_count(node); i++) {
            found += selects(node, members[i].id) && share_region(node, owner, &members[i]) &&
                     (!by_host || hosts_add(node, &hosts, members[i].id));
            if (2 * found > replicas)
                return true;
        }
    }
    return false;
}

// ---- choosing and counting ----------------------------------------------------------------------

// The first unused fallback node, or 0. Counts the unused ones, up to `wanted`.
static uint64_t stand_in_first(struct node *node, const struct poll *poll, uint32_t wanted,
                               uint32_t *out_count)
{
    const uint16_t *order = stand_ins_list(node, poll->key.shard);
    uint32_t room = ANSWERS_MAX - poll->answer_count;
    bool by_host = hosts_matter(node, poll);
    bool anywhere = poll->op.form->kind == OP_REBUILD;
    struct hosts hosts = {0};
    uint64_t first = 0;
    uint32_t found = 0;

    for (uint32_t rank = 0; by_host && rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state != ANSWER_FAILED)
            (void)hosts_add(node, &hosts, poll->answers[rank].node);
    }
    for (; *order != MEMBER_NONE && found < room && found < wanted; order++) {
        uint64_t id = member_at(node, *order);

        if (!node_reachable(node, id) || poll_rank(poll, id) >= 0 ||
            (!anywhere && member_is_remote(node, id)) || (by_host && !hosts_add(node, &hosts, id)))
            continue;
        first = found ? first : id;
        found += 1;
    }
    *out_count = found;
    return first;
}

uint32_t guests_available(struct node *node, const struct poll *poll)
{
    uint32_t count;

    (void)stand_in_first(node, poll, poll->owner_count, &count);
    return count;
}

int guest_take(struct node *node, struct poll *poll)
{
    uint32_t left;
    uint64_t id = poll->sloppy ? stand_in_first(node, poll, 1, &left) : 0;

    return id ? (int)guest_join(poll, id) : -1;
}

// Who could stand in is only counted where it decides: while all are well nobody looks.
enum quorum_verdict poll_verdict(struct node *node, struct poll *poll)
{
    enum quorum_verdict verdict;
    uint32_t left;

    if (poll->answer_count > poll->owner_count &&
        (!poll_reads(poll) || poll->op.form->kind == OP_BATCH) && hosts_matter(node, poll))
        guests_discount(node, poll);
    quorum_set_spare(&poll->quorum, 0);
    verdict = quorum_verdict(&poll->quorum);
    if (verdict != QUORUM_IMPOSSIBLE || !poll->sloppy)
        return verdict;
    stand_in_first(node, poll, guests_wanted(node, poll), &left);
    quorum_set_spare(&poll->quorum, left);
    return quorum_verdict(&poll->quorum);
}

// A guest keeps each dot in its dot log until all owners have it: without room for more it takes no
// more.
// One that leaves takes none at all: when it holds nothing it goes, and nobody would ask it again.
int guest_refusal(const struct node *node)
{
    if (node->self < 0 || node->topology->members[node->self].role != ROLE_MEMBER)
        return ERR_OVERLOADED;
    return store_dots_room(node->store) > 0 ? 0 : ERR_OVERLOADED;
}
