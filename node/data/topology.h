// SPDX-License-Identifier: Apache-2.0
// The topology record: who owns which shard. It changes only when a person changes it; gossip
// says who is alive and never who owns. Every node keeps the newest one and carries (epoch,
// digest) in gossip.
#ifndef NODE_DATA_TOPOLOGY_H
#define NODE_DATA_TOPOLOGY_H

#include "base/arena.h"
#include "base/buffer.h"

enum {
    MEMBERS_MAX = 1024,
    REPLICAS_MAX = 7,
    PLAN_REPLICAS_MAX = 15,     // that plan_table can place; studies ask for more than a record has
    NAME_SIZE_MAX = 63,         // bytes of a name, zone or host label
    REGIONS_MAX = REPLICAS_MAX, // that have replicas
    REGION_SIZE_MAX = 31,       // bytes of the name of a region
    ADDRESS_SIZE_MAX = 79,      // bytes of "host:port"
    NEEDS_MAX = 14,             // members whose word one owner waits for
    PARTNERS_MAX = 64,          // the highest limit on the partners of a node
    MEMBER_NONE = UINT16_MAX
};

enum member_role {
    ROLE_MEMBER,
    ROLE_LEAVING, // goes from the record when it owns nothing and holds nothing for others
    ROLE_DEAD     // gone for good, by a person's word: no vote, no reads, no acknowledgements
};

struct member {
    uint64_t id; // random, for the life of the data directory
    char name[NAME_SIZE_MAX + 1];
    char region[REGION_SIZE_MAX + 1];          // "" : no region
    char zone[NAME_SIZE_MAX + 1];              // "" : no zone
    char host[NAME_SIZE_MAX + 1];              // defaults to the id in hex
    char client_address[ADDRESS_SIZE_MAX + 1]; // as of the epoch; gossip has the current ones
    char peer_address[ADDRESS_SIZE_MAX + 1];
    uint32_t weight; // shares of load; 0: owns nothing; default 100
    enum member_role role;
    uint64_t disk;   // the id of its store; 0: the one with which it founded the cluster
    uint64_t folded; // its word at the last fold: a sum of the old dots that it had (shard/era.c)
};

// A place of the table that changes hands. The heir receives a full copy and counts for nothing;
// then a record makes it the owner, and it needs the word of the one before (shard/takeover.c).
struct handover {
    uint32_t place; // in `owners`
    uint16_t heir;  // member index; MEMBER_NONE: nobody
    uint16_t need_count;
    uint16_t needs[NEEDS_MAX]; // member indices, ascending
};

// A shard that is to have one copy more, or one less: who gets the place more, and receives a full
// copy before; or who gives up its own.
struct row_change {
    uint16_t member;
    bool ready; // by its own word
};

struct region {
    char name[REGION_SIZE_MAX + 1];
    uint32_t copies; // replicas of each shard that the region is to have; at least 1
};

// Replica counts by region (region.h). The first region is home: its owners come first in a shard's
// row, and so lead conditional writes. A member of any other region than these is to own nothing.
struct regions {
    uint32_t count; // 0: replicas are placed without regard to regions
    struct region at[REGIONS_MAX];
};

// An exception to placement by count: member `to` has a replica that counts towards the share of
// member `from`. A pin has no effect unless `to` owns the shard or is about to.
struct pin {
    uint32_t shard;
    bool is_manual;    // a balance does not move the replica
    uint64_t from, to; // member ids
};

enum { FINALIZED_0_4 = 4, FINALIZED_0_5 = 5, FINALIZED_0_6 = 6, FINALIZED_1_2 = 7 };
enum { FINALIZED_RELEASE = FINALIZED_1_2 };
enum { FIRST_PERCENT_MAX = 1000 };

struct topology {
    uint64_t epoch;         // from 1; 0: none
    uint64_t parent_digest; // of the record before; 0 in epoch 1
    uint64_t cluster;       // random id, not 0
    uint64_t seed;          // of the key hash; random, so nobody can aim at one shard
    uint32_t shards;        // S, a power of two
    uint32_t replicas;      // N
    struct member *members; // sorted by id
    uint32_t member_count;
    uint16_t *owners;   // S x N indices into members: owners[shard * replicas + rank]
    uint64_t split;     // epoch of the last doubling of the shards; 0: there was none
    uint32_t doublings; // how many there were
    uint64_t *since; // by place: the epoch that gave it to its owner; NULL: the first, all of them
    uint64_t plan;   // the id of the plan that was committed last; 0: none
    struct handover *handovers; // ascending by place
    uint32_t handover_count;
    uint32_t copies;         // that each shard is to have; 0: it has them
    struct row_change *rows; // by shard; NULL: with `copies`, they are still to be planned
    uint32_t era;            // of the dots that are made now (era.h)
    uint32_t fold;           // the eras before this one are folded: `era`, or the one before
    struct regions regions;
    // The storage format: FINALIZED_X_Y if release X.Y introduced it. Each change raises it.
    // Before FINALIZED_0_4 it is 0, as are all fields below.
    uint32_t finalized;
    struct pin *pins; // ascending by shard
    uint32_t pin_count;
    uint32_t *loads;        // by shard: requests to each replica in the last sample; NULL: none
    uint32_t first_percent; // how much more work a first owner did than the others
    // How many other nodes of its region a node may share shards with (planner/copysets.h); 0: any
    // number. A limit requires FINALIZED_0_6.
    uint32_t partners;
    // An input of plan_table that is never encoded: move every shard into its lane
    // (planner/lanes.c), however many replicas that takes.
    bool aligns_lanes;
};

// A copy on the heap.
struct topology *topology_clone(const struct topology *from);
void topology_free(struct topology *topology);

// The index of the member, -1 when it is none.
int topology_member(const struct topology *topology, uint64_t id);

// The owners of a shard in order: `replicas` member indices.
const uint16_t *topology_owners(const struct topology *topology, uint32_t shard);

// The rank (0..N-1) of a member index among the owners of a shard, -1 when it owns none of it.
int topology_rank(const struct topology *topology, uint32_t shard, int member);

// Since which epoch the owner of this rank has its place.
uint64_t topology_since(const struct topology *topology, uint32_t shard, uint32_t rank);

// The epoch in which the shard last got another owner, or was split: who asks for a key and who is
// asked must agree about it.
uint64_t topology_generation(const struct topology *topology, uint32_t shard);

// The index of the first handover at this place or behind it.
uint32_t topology_handover_at(const struct topology *topology, uint32_t place);

// NULL when the place neither has an heir nor needs a word.
const struct handover *topology_handover(const struct topology *topology, uint32_t shard,
                                         uint32_t rank);

// The rank that the member is to get, -1: it is no heir of the shard.
int topology_heir_rank(const struct topology *topology, uint32_t shard, int member);

// Whether the owner of the place was declared dead.
bool topology_is_orphan(const struct topology *topology, uint32_t place);

// Who is to get one place of the shard more; MEMBER_NONE: nobody.
uint16_t topology_newcomer(const struct topology *topology, uint32_t shard);

// How many shards there were in the first record. Clients count by these when they go through all
// keys, so that a doubling meanwhile changes nothing for them.
uint32_t topology_first_shards(const struct topology *topology);

// How many shards the member owns.
uint32_t topology_owned(const struct topology *topology, int member);

// The stand-in order (guests) for a shard: members that own none of it and are to stay, by
// rendezvous hash (Thaler and Ravishankar, 1998) of (cluster seed, shard, member id). Writes member
// indices, returns their count.
uint32_t topology_stand_ins(const struct topology *topology, uint32_t shard, uint16_t *out);

// What decoding demands of a record: epoch and cluster not 0, the first epoch without parent, S a
// power of two up to SHARDS_MAX, 1..REPLICAS_MAX copies of each shard on different members, members
// sorted by id with printable names.
bool topology_valid(const struct topology *topology);

// Canonical encoding; the digest is XXH3-64 of it. The record is valid. Epoch 1 has layout 1, later
// ones have layout 2, and from the first era on layout 3. Layout 4 wraps one of these in a topology
// that names regions, and layout 5 wraps any other in a finalized one.
//
//   u8 layout, varint epoch, u64 parent digest, u64 cluster, u64 seed, varint shards,
//   varint replicas, 2: varint split, u8 doublings, u64 plan,
//   varint members, per member, ascending by id:
//          u64 id, name, zone, host, client address, peer address (each: u8 size, bytes),
//          varint weight, 2: u8 role, u64 disk
//   owners, S x N: u16 (little-endian)
//   2: since, S x N: varint; varint handovers, per handover:
//          varint place, u16 heir, u8 needs, each: u16
//   2: u8 copies, with these: u8 0 or 1, then with 1, per shard: u16 member, u8 ready
//   3: all of 2, then varint era, varint fold, per member: u64 folded
//   4: u8 4, a topology of layout 1, 2 or 3, then its regions: u8 count, per region: name,
//          u8 copies; per member: region
//   5: u8 5, a topology of layout 1 to 4, then its extension: u8 finalized, varint pins, per pin:
//          varint shard, u8 manual, u64 from, u64 to; u8 0 or 1, then with 1: varint first
//          percent, per shard: varint load; varint partners, unless that is 0
void topology_encode(const struct topology *topology, struct buffer *out);

// The two parts of layout 4. Clients get them separately, because older ones know only the first.
// Decoding adds the regions to a decoded topology, which is to be discarded after ERR_PROTOCOL.
void topology_encode_without_regions(const struct topology *topology, struct buffer *out);
void topology_encode_regions(const struct topology *topology, struct buffer *out);
int topology_decode_regions(struct slice bytes, struct topology *topology);

// The same for the extension of layout 5.
// The extension for clients always says FINALIZED_0_4, which those of 1.2 expect.
// It omits `partners` for the same reason.
void topology_encode_extension(const struct topology *topology, struct buffer *out);
int topology_decode_extension(struct slice bytes, struct topology *topology);

// Into the heap. ERR_PROTOCOL for anything but the canonical encoding of a valid record.
int topology_decode(struct slice bytes, struct topology **out);

// Who owns what, and nothing else, for those who only send requests: layout 1 for every epoch, and
// the first number of shards, each with the owners of its first part.
void topology_encode_routes(const struct topology *topology, struct buffer *out);
int topology_decode_routes(struct slice bytes, struct topology **out);

uint64_t topology_digest(const struct topology *topology);

// Plans the table of owners: balanced to within one copy of each member's share by weight. In
// this order: copies on distinct hosts, on distinct zones while there are enough zones, balance,
// fewest moves from `old` (NULL: none; S x N with indices into the same members). Ranks are
// balanced as well, so that every member is first owner of its share. Deterministic: the same
// input gives the same bytes. Reads members, shards, replicas and seed of `topology`; fills
// topology->owners (in the caller's memory, S x N). ERR_INVALID when fewer members with weight
// than replicas. Hosts: fewer distinct hosts than replicas is allowed (copies then share hosts as
// evenly as possible) and reported in `out_shared_hosts` (may be NULL): how many shards have two
// copies on one host. With a limit on `partners`, balance and movement are only approximate.
int plan_table(struct topology *topology, const uint16_t *old, uint32_t *out_shared_hosts);

#endif
