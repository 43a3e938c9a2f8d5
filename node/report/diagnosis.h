// SPDX-License-Identifier: Apache-2.0
// Names the faults of a cluster from what its members report about their links. quorate-members,
// cluster status and the status page can each ask different members, so the diagnosis claims only
// what follows from the answers that it was given.
#ifndef NODE_REPORT_DIAGNOSIS_H
#define NODE_REPORT_DIAGNOSIS_H

#include "base/arena.h"
#include "node/data/loss/shard_set.h"
#include "node/data/standing.h"

// The result of asking a member.
enum contact { CONTACT_UNASKED, CONTACT_ANSWERED, CONTACT_SILENT, CONTACT_REFUSED };

// In the order in which they are reported.
enum fault_kind {
    FAULT_LOST_SHARDS, // it owns or is to own shards of which no member has a complete replica
    FAULT_UNFOUND,     // it lacks writes that only a removed member can have
    FAULT_PARTITION,
    FAULT_DOWN,        // its machine refuses connections
    FAULT_SILENT,      // it answers neither its peers nor the caller
    FAULT_UNREACHABLE, // its peers cannot reach it, and the caller did not try
    FAULT_STOPPED,
    FAULT_OTHER_DIRECTORY, // see `has_namesake`
    FAULT_STARTING,        // it has just started, and some of its links are still down
    FAULT_NO_ANSWER,       // its peers have links to it, but see `needs_answers`
    FAULT_LOOPBACK,
    FAULT_OLD_RELEASE,
    FAULT_PACKET_LOSS,
    FAULT_LINK_TIMEOUTS,
    FAULT_GOSSIP_PORT,
    FAULT_PEER_PORT,
    FAULT_LOST_LINK,
    FAULT_ONE_WAY,
    FAULT_CERTIFICATE,
    FAULT_KINDS
};

// Each of these explains why a running member's links are down, or why it does not answer.
enum {
    FAULTS_FLAKY = 1 << FAULT_PACKET_LOSS | 1 << FAULT_LINK_TIMEOUTS | 1 << FAULT_GOSSIP_PORT,
    FAULTS_OF_CAUSES = FAULTS_FLAKY | 1 << FAULT_LOOPBACK | 1 << FAULT_OLD_RELEASE
};

// What an owner needs to count towards a quorum. Each need includes the earlier ones.
enum owner_need {
    OWNER_ANSWERS,
    OWNER_WRITES,   // its disk is neither full nor stalled
    OWNER_COMPLETE, // its replica is known to be complete
    OWNER_NEEDS
};

struct diagnosed_member {
    // The caller fills in these.
    const char *name; // NULL: ignore this member
    enum contact contact;
    uint8_t *reach;              // an enum reach for each member; all unknown unless it answered
    bool has_links;              // `reach` covers its peer links, and not only gossip
    uint64_t uptime_ms;          // 0: unknown
    uint64_t certificate_end_ms; // since 1970; 0: none
    uint32_t slow;               // enum slow_reason; it is a warning, and not a fault
    uint8_t *symptoms;           // a set of enum symptom for each member
    uint8_t *failures;           // of each member that it reports as flapping
    const char *host;            // its label, which the processes of a node share
    bool is_on_loopback;         // it advertises such an address to other machines
    bool has_namesake;           // a running node outside the topology has its name
    bool cannot_write;           // its disk is full or stalled
    struct slice lost_shards;    // as in its status, like the next two
    uint64_t unfound_writes;
    struct slice unfound_members;
    // diagnose fills in the rest.
    uint32_t node;   // the index of its node's first process
    unsigned recent; // the loss, timeouts and resets of enum symptom that its node causes
    unsigned faults; // 1 << FAULT_* for each fault that involves it
    uint32_t flaps;  // its recent failures if it is flapping, which is a warning
    bool is_running; // it answered, or a member that answered reaches it
    // These two identify a set of running members by the index of the one that sorts first.
    uint32_t part;         // connected by gossip or links; several parts are a partition
    uint32_t side;         // connected by links that work both ways
    uint32_t short_shards; // for the first of a side: the shards without a quorum on that side
    uint32_t quorums[OWNER_NEEDS]; // likewise, the shards with a quorum of such owners
};

struct diagnosis {
    struct arena *arena;
    struct diagnosed_member *members;
    uint32_t count;
    // The caller may fill in these.
    const uint16_t *owners; // `replicas` members for each shard
    const bool *incomplete; // for each of `owners`: its replica may be incomplete; NULL: unknown
    uint32_t shards;        // 0: the owners are unknown
    uint32_t replicas;
    uint64_t now_ms;    // since 1970
    bool needs_answers; // peers relayed the questions, so a silent member is not serving
    uint64_t client_certificate_end_ms; // of the client that asks; 0: none
    // diagnose fills in the rest.
    unsigned faults;  // of all members
    uint32_t *sorted; // the members that have a name, by name
    uint32_t sorted_count;
    uint32_t side_count;
    uint32_t *short_shards; // without a quorum on the side that has the fewest of them
    uint32_t short_count;
    uint32_t quorums[OWNER_NEEDS]; // the shards with a quorum of such owners on any side
    struct shard_set *lost;        // of all members; NULL: no shard is lost
    const struct diagnosed_member *lacks_most; // the member with the most unfound writes, or NULL
};

// Starts a diagnosis in which nothing is known about any member.
struct diagnosis diagnosis_begin(uint32_t count, struct arena *arena);

// Takes the number from a line of the member's link_symptoms.
static inline void diagnosed_report(struct diagnosed_member *member, size_t about, unsigned number)
{
    member->symptoms[about] |= (uint8_t)number;
    member->failures[about] |= (uint8_t)(number >> FAILURES_SHIFT);
}

// Call it once. It reads only its argument.
void diagnose(struct diagnosis *diagnosis);

// FAULT_LOST_LINK or FAULT_ONE_WAY if this link is down and no other fault explains that;
// otherwise FAULT_KINDS. A link counts as lost unless its reverse is known to work.
enum fault_kind diagnosis_link(const struct diagnosis *diagnosis, uint32_t from, uint32_t to);

static inline bool faults_include(unsigned faults, enum fault_kind kind)
{
    return faults >> kind & 1;
}

static inline bool diagnosed_is_serving(const struct diagnosed_member *member)
{
    return member->is_running && !faults_include(member->faults, FAULT_NO_ANSWER);
}

#endif
