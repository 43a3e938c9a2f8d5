// SPDX-License-Identifier: Apache-2.0
// Each step explains some of the links that are down, and leaves the others to the next: known
// causes, members that are not running or have just started, a partition, blocked peer ports, and
// single links.
#include "node/report/diagnosis.h"

#include "node/data/process.h"
#include "node/report/causes.h"

#include <stdlib.h>

struct diagnosis diagnosis_begin(uint32_t count, struct arena *arena)
{
    struct diagnosis diagnosis = {.arena = arena, .count = count};

    diagnosis.members = arena_new(arena, count * sizeof *diagnosis.members);
    diagnosis.sorted = arena_new(arena, count * sizeof *diagnosis.sorted);
    for (uint32_t i = 0; i < count; i++)
        diagnosis.members[i] = (struct diagnosed_member){.reach = arena_new(arena, count),
                                                         .symptoms = arena_new(arena, count),
                                                         .failures = arena_new(arena, count),
                                                         .host = "",
                                                         .node = i};
    return diagnosis;
}

static int by_name(const void *a, const void *b, void *data)
{
    const struct diagnosed_member *members = data;

    return strverscmp(members[*(const uint32_t *)a].name, members[*(const uint32_t *)b].name);
}

// A node's first process sorts before its others.
static void processes_group(struct diagnosis *diagnosis)
{
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        struct diagnosed_member *member = &diagnosis->members[diagnosis->sorted[i]];

        for (uint32_t k = 0; k < i; k++) {
            const struct diagnosed_member *first = &diagnosis->members[diagnosis->sorted[k]];

            if (process_number(first->name, member->name) > 1 &&
                strcmp(first->host, member->host) == 0)
                member->node = first->node;
        }
    }
}

// ---- parts and sides ----------------------------------------------------------------------------

// The worse of the two directions.
static enum reach reach_between(const struct diagnosis *diagnosis, uint32_t a, uint32_t b)
{
    enum reach there = diagnosis->members[a].reach[b], back = diagnosis->members[b].reach[a];

    return there > back ? there : back;
}

// Returns the connected component of each running member, over links no worse than `worst`.
static uint32_t *components_find(const struct diagnosis *diagnosis, enum reach worst)
{
    uint32_t *first = arena_new(diagnosis->arena, diagnosis->count * sizeof *first);
    uint32_t *stack = arena_new(diagnosis->arena, diagnosis->count * sizeof *stack);

    memset(first, 0xff, diagnosis->count * sizeof *first);
    for (uint32_t next = 0, depth = 0; depth || next < diagnosis->sorted_count;) {
        bool is_root = depth == 0;
        uint32_t from = is_root ? diagnosis->sorted[next++] : stack[--depth];

        if (is_root && (!diagnosis->members[from].is_running || first[from] != UINT32_MAX))
            continue;
        first[from] = is_root ? from : first[from];
        for (uint32_t to = 0; to < diagnosis->count; to++) {
            enum reach reach = reach_between(diagnosis, from, to);

            if (!diagnosis->members[to].is_running || first[to] != UINT32_MAX ||
                reach == REACH_UNKNOWN || reach > worst)
                continue;
            first[to] = first[from];
            stack[depth++] = to;
        }
    }
    return first;
}

// ---- members that did not answer ----------------------------------------------------------------

// `reports` has a bit for each enum reach that the members of one part report about the member.
// Links and gossip notice a failure at different times, so bad news outweighs good news.
static bool is_reached(unsigned reports, enum contact contact)
{
    if (reports & (1 << REACH_LOST | 1 << REACH_STOPPED))
        return false;
    if (reports & 1 << REACH_BLOCKED)
        return reports & 1 << REACH_LINKED && contact != CONTACT_REFUSED;
    return reports & (1 << REACH_LINKED | 1 << REACH_ALIVE);
}

// `parts` are those of the members that answered, and `reports` has room for one byte each.
static void absent_diagnose(struct diagnosis *diagnosis, uint32_t index, const uint32_t *parts,
                            uint8_t *reports)
{
    static const enum fault_kind kinds[] = {[CONTACT_UNASKED] = FAULT_UNREACHABLE,
                                            [CONTACT_SILENT] = FAULT_SILENT,
                                            [CONTACT_REFUSED] = FAULT_DOWN};
    struct diagnosed_member *member = &diagnosis->members[index];
    bool has_stopped = false;

    memset(reports, 0, diagnosis->count);
    for (uint32_t i = 0; i < diagnosis->count; i++) {
        if (parts[i] == UINT32_MAX)
            continue;
        reports[parts[i]] |= (uint8_t)(1 << diagnosis->members[i].reach[index]);
        // Gossip that is newer than the link's failure rules out a crash, as a working link does.
        if (diagnosis->members[i].symptoms[index] & SYMPTOM_GOSSIP_ONLY)
            reports[parts[i]] |= 1 << REACH_LINKED;
    }
    for (uint32_t i = 0; i < diagnosis->count; i++) {
        member->is_running |= is_reached(reports[i], member->contact);
        has_stopped |= reports[i] >> REACH_STOPPED & 1;
    }
    if (!member->is_running && member->has_namesake)
        member->faults |= 1U << FAULT_OTHER_DIRECTORY;
    else if (!member->is_running)
        member->faults |= 1U << (has_stopped ? FAULT_STOPPED : kinds[member->contact]);
    else if (diagnosis->needs_answers && member->contact != CONTACT_UNASKED)
        member->faults |= 1U << FAULT_NO_ANSWER;
}

// ---- links --------------------------------------------------------------------------------------

// A recent start does not explain a partition that also cuts off an older member.
static bool is_starting(const struct diagnosis *diagnosis, uint32_t index, const uint32_t *parts)
{
    enum { STARTING_MS = 5000 };
    const struct diagnosed_member *member = &diagnosis->members[index];
    bool is_split = false, has_joined = false;

    if (!member->is_running || !member->uptime_ms || member->uptime_ms >= STARTING_MS ||
        member->faults & FAULTS_OF_CAUSES)
        return false;
    for (uint32_t i = 0; i < diagnosis->count; i++) {
        const struct diagnosed_member *other = &diagnosis->members[i];

        if (!other->is_running || other->faults & FAULTS_OF_CAUSES)
            continue;
        if (!reach_is_down(reach_between(diagnosis, index, i)))
            has_joined |= parts[i] == parts[index] && other->uptime_ms >= STARTING_MS;
        else if (parts[i] == parts[index])
            return true;
        else
            is_split = true;
    }
    return is_split && !has_joined;
}

// It takes the reports of two other nodes to tell a blocked port from a single link. If some
// members did not answer, a witness must also receive the member's gossip directly. The processes
// of one node usually reach each other despite a firewall.
static bool port_is_blocked(const struct diagnosis *diagnosis, uint32_t index)
{
    const struct diagnosed_member *member = &diagnosis->members[index], *witness = NULL;
    bool is_confirmed = false, is_complete = true, is_heard = false;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        const struct diagnosed_member *other = &diagnosis->members[i];

        if (i == index || other->part != member->part)
            continue;
        if (other->reach[index] == REACH_BLOCKED) {
            witness = witness ? witness : other;
            is_confirmed |= witness->node != other->node;
            is_heard |= (other->symptoms[index] & SYMPTOM_GOSSIP_ONLY) != 0;
        } else if (member->node != other->node) {
            if (other->contact == CONTACT_ANSWERED)
                return false;
            is_complete = false;
        }
    }
    return is_confirmed && (is_complete || is_heard);
}

enum fault_kind diagnosis_link(const struct diagnosis *diagnosis, uint32_t from, uint32_t to)
{
    const struct diagnosed_member *a = &diagnosis->members[from], *b = &diagnosis->members[to];

    if (!reach_is_down(a->reach[to]) || !a->has_links || !a->is_running || a->part != b->part ||
        (a->faults | b->faults) & (1U << FAULT_PEER_PORT | 1U << FAULT_STARTING | FAULTS_OF_CAUSES))
        return FAULT_KINDS;
    return b->reach[from] == REACH_LINKED ? FAULT_ONE_WAY : FAULT_LOST_LINK;
}

static void network_diagnose(struct diagnosis *diagnosis)
{
    struct diagnosed_member *members = diagnosis->members;
    const uint32_t *parts = components_find(diagnosis, REACH_BLOCKED);
    const uint32_t *sides = components_find(diagnosis, REACH_ALIVE);
    uint32_t last_part = UINT32_MAX;
    bool is_split = false;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        members[i].part = parts[i];
        members[i].side = sides[i];
        diagnosis->side_count += sides[i] == i;
        if (is_starting(diagnosis, i, parts)) {
            members[i].faults |= 1U << FAULT_STARTING;
        } else if (members[i].is_running && !(members[i].faults & FAULTS_OF_CAUSES)) {
            is_split |= last_part != UINT32_MAX && last_part != parts[i];
            last_part = parts[i];
        }
    }
    for (uint32_t i = 0; i < diagnosis->count; i++) {
        if (!members[i].is_running)
            continue;
        if (is_split)
            members[i].faults |= 1U << FAULT_PARTITION;
        if (!(members[i].faults & (1U << FAULT_STARTING | FAULTS_OF_CAUSES)) &&
            port_is_blocked(diagnosis, i))
            members[i].faults =
                (members[i].faults & ~(1U << FAULT_NO_ANSWER)) | 1U << FAULT_PEER_PORT;
    }
    for (uint32_t from = 0; from < diagnosis->count; from++) {
        for (uint32_t to = 0; to < diagnosis->count; to++) {
            enum fault_kind kind = diagnosis_link(diagnosis, from, to);

            if (kind == FAULT_KINDS)
                continue;
            members[from].faults |= 1U << kind;
            members[to].faults |= 1U << kind;
        }
    }
}

// ---- quorums ------------------------------------------------------------------------------------

static bool owner_counts(const struct diagnosis *diagnosis, uint32_t place, enum owner_need need)
{
    const struct diagnosed_member *owner = &diagnosis->members[diagnosis->owners[place]];

    return diagnosed_is_serving(owner) && !(need >= OWNER_WRITES && owner->cannot_write) &&
           !(need >= OWNER_COMPLETE && diagnosis->incomplete && diagnosis->incomplete[place]);
}

// The side on which an owner has working links to a quorum of the owners; UINT32_MAX: none.
static uint32_t quorum_side(const struct diagnosis *diagnosis, uint32_t shard, enum owner_need need)
{
    const uint16_t *owners = diagnosis->owners + (size_t)shard * diagnosis->replicas;

    for (uint32_t i = 0; i < diagnosis->replicas; i++) {
        const struct diagnosed_member *coordinator = &diagnosis->members[owners[i]];
        uint32_t reached = 0;

        for (uint32_t k = 0; k < diagnosis->replicas && diagnosed_is_serving(coordinator); k++) {
            const struct diagnosed_member *owner = &diagnosis->members[owners[k]];

            reached += owner_counts(diagnosis, shard * diagnosis->replicas + k, need) &&
                       owner->side == coordinator->side &&
                       !reach_is_down(reach_between(diagnosis, owners[i], owners[k]));
        }
        if (!owners_are_short(reached, diagnosis->replicas))
            return coordinator->side;
    }
    return UINT32_MAX;
}

static void quorums_count(struct diagnosis *diagnosis)
{
    struct diagnosed_member *members = diagnosis->members;
    uint32_t best = 0;

    for (uint32_t i = 0; i < diagnosis->count; i++)
        members[i].short_shards = diagnosis->shards;
    for (uint32_t shard = 0; shard < diagnosis->shards; shard++) {
        uint32_t side = quorum_side(diagnosis, shard, OWNER_ANSWERS);

        if (side != UINT32_MAX && --members[side].short_shards < members[best].short_shards)
            best = side;
        for (enum owner_need need = 0; side != UINT32_MAX && need < OWNER_NEEDS; need++) {
            if (quorum_side(diagnosis, shard, need) == UINT32_MAX)
                break;
            members[side].quorums[need] += 1;
            diagnosis->quorums[need] += 1;
        }
    }
    diagnosis->short_shards = arena_new(diagnosis->arena, diagnosis->shards * sizeof(uint32_t));
    for (uint32_t shard = 0; shard < diagnosis->shards; shard++) {
        if (quorum_side(diagnosis, shard, OWNER_ANSWERS) != best)
            diagnosis->short_shards[diagnosis->short_count++] = shard;
    }
}

static void lost_collect(struct diagnosis *diagnosis)
{
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        struct diagnosed_member *member = &diagnosis->members[diagnosis->sorted[i]];

        if (member->unfound_writes)
            member->faults |= 1U << FAULT_UNFOUND;
        if (member->unfound_writes >
            (diagnosis->lacks_most ? diagnosis->lacks_most->unfound_writes : 0))
            diagnosis->lacks_most = member;
        if (!member->lost_shards.size)
            continue;
        if (!diagnosis->lost)
            diagnosis->lost = arena_new(diagnosis->arena, sizeof *diagnosis->lost);
        (void)shard_set_read(diagnosis->lost, member->lost_shards);
        member->faults |= 1U << FAULT_LOST_SHARDS;
    }
}

void diagnose(struct diagnosis *diagnosis)
{
    struct diagnosed_member *members = diagnosis->members;
    uint8_t *reports = arena_new(diagnosis->arena, diagnosis->count);
    const uint32_t *parts;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        if (!members[i].name)
            continue;
        diagnosis->sorted[diagnosis->sorted_count++] = i;
        members[i].is_running = members[i].contact == CONTACT_ANSWERED;
        if (members[i].certificate_end_ms && members[i].certificate_end_ms <= diagnosis->now_ms)
            members[i].faults |= 1U << FAULT_CERTIFICATE;
    }
    qsort_r(diagnosis->sorted, diagnosis->sorted_count, sizeof(uint32_t), by_name, members);
    processes_group(diagnosis);
    causes_find(diagnosis);
    parts = components_find(diagnosis, REACH_BLOCKED);
    for (uint32_t i = 0; i < diagnosis->count; i++) {
        members[i].is_running |= (members[i].faults & FAULTS_OF_CAUSES) != 0;
        if (members[i].name && !members[i].is_running)
            absent_diagnose(diagnosis, i, parts, reports);
    }
    network_diagnose(diagnosis);
    quorums_count(diagnosis);
    lost_collect(diagnosis);
    for (uint32_t i = 0; i < diagnosis->count; i++)
        diagnosis->faults |= members[i].faults;
}
