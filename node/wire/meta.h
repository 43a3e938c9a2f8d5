// SPDX-License-Identifier: Apache-2.0
// What a node tells about itself by gossip: the opaque payload of the membership machine. It has
// two parts: the meta (small, changes rarely, travels with each announcement) and the user state
// (travels with each full exchange).
//
// Meta is a MessagePack map with short keys; unknown keys are ignored, missing ones are zero or
// empty, so that versions mix. Absent values are not written.
//
//      v   format, 1           id  node id             ac  actor id
//      cl  cluster id          nm  name                zo  zone
//      ho  host label          ca  client address      pa  peer address
//      we  weight              ep  topology epoch      di  topology digest
//      sh  shards owned        bu  build               st  id of the disk's store
//      tl  takes TLS           re  region
//      np  processes of its node                       bs  summary of the bootstrap settings
//      ds  its disk is stalled                         sl  why it is slow
//      tr  troubles of its replicas
//
// A member whose meta is something else (a Go program, a Serf agent) is an observer: it takes part
// in gossip and never holds data.
#ifndef NODE_WIRE_META_H
#define NODE_WIRE_META_H

#include "base/buffer.h"

enum {
    META_SIZE_MAX = 512, // bytes of the encoded map; kept by the limits below
    META_NAME_MAX = 63,  // name, zone, host
    META_REGION_MAX = 31,
    META_ADDRESS_MAX = 64,
    META_BUILD_MAX = 32,
    META_LINK_SIZE = 9,   // of an entry of node_load.links
    META_VIEWS_MAX = 3072 // members in one user state
};

enum {
    META_INCOMPLETE = 1, // it owns a replica that is not complete
    META_DISK_FULL = 2   // it refuses puts for lack of space
};

// Texts are terminated and hold no control characters.
struct node_meta {
    uint64_t node_id; // not 0
    uint64_t actor;
    uint64_t cluster; // 0: belongs to none yet
    char name[META_NAME_MAX + 1];
    char region[META_REGION_MAX + 1];
    char zone[META_NAME_MAX + 1];
    char host[META_NAME_MAX + 1];
    char client_address[META_ADDRESS_MAX + 1]; // "host:port"; empty: none
    char peer_address[META_ADDRESS_MAX + 1];
    uint32_t weight;
    uint64_t epoch;        // of the topology the node follows; 0: none
    uint64_t digest;       // of that topology record
    uint32_t shards;       // shard copies it owns
    uint32_t tls;          // 1: other nodes may connect to it with TLS
    uint32_t processes;    // that its node runs; 0: one
    uint32_t bootstrap;    // summary of its bootstrap settings; 0: it has none
    uint32_t disk_stalled; // 1: hung or very slow
    uint64_t disk;         // the id of its store: the disk's, whatever runs on it
    char build[META_BUILD_MAX + 1];
    uint32_t slow;     // enum slow_reason
    uint32_t troubles; // a set of META_INCOMPLETE and META_DISK_FULL
};

// Appends the encoded map, at most META_SIZE_MAX bytes whatever the values. The build is cut short
// if all other values are at their limits.
void meta_encode(const struct node_meta *meta, struct buffer *out);

// ERR_PROTOCOL when the bytes are no such map (the member is an observer), or a value is out of its
// limits. *out is untouched then.
int meta_decode(struct slice bytes, struct node_meta *out);

// The same for the meta that came under this node id: what tells of another node is not its own.
int meta_decode_of(uint64_t node_id, struct slice bytes, struct node_meta *out);

// What a member tells along with each full exchange, for people who look at the ring: how it fares
// itself, and how it sees the others. Nothing is decided by it.
struct node_load {
    uint64_t node_id;      // who speaks; 0: not said
    uint64_t keys;         // it holds
    uint64_t bytes;        // of buckets, keys and values
    uint64_t unknown;      // damaged keys that are still to be rebuilt
    uint64_t in_flight;    // requests of clients
    uint64_t absent;       // members that own shards and are away, as it sees them
    uint64_t short_shards; // of which half of the owners or more are away
    uint64_t lag;          // writes that it has and some other region lacks
    // The members of its topology that gossip has forgotten, as the records of an exchange
    // (gossip/exchange.h). Borrowed; it may be empty.
    struct slice forgotten;
    // The slices are borrowed, with little-endian numbers.
    // For each member of its topology, `links` has the id and a byte with an enum reach, which is
    // REACH_UNKNOWN if the member was declared dead. For each shard, `owners` has `replicas` 16-bit
    // indexes into `links`. It is sent only while a link is faulty, and only if it fits.
    struct slice links;
    struct slice owners;
    uint64_t replicas;
    uint64_t certificate_end_ms; // since 1970; 0: no TLS
    struct slice symptoms;       // like status.link_symptoms
    uint64_t disk_full;          // 1: it refuses puts for lack of space
    struct slice lost_shards;    // as in the status, like the next two
    uint64_t unfound_writes;
    struct slice unfound_members;
};

struct node_view {
    uint64_t node_id;
    uint64_t age_ms;     // since it changed its state
    uint64_t ack_age_ms; // since its last direct acknowledgement, at least 1; 0: there was none
    uint64_t rtt_ms;     // how long that took, rounded up
    uint64_t accusers;   // who suspect it now
};

// Appends {"v":1,"id":,"keys":,"bytes":,"debt":,"in_flight":,"absent":,"short":,"lag":,
// "replicas":,"cert_end":,"full":,"forgotten":,"links":,"owners":,"symptoms":,"lost":,
// "members":[{"id":,"age_ms":,"ack_ms":,"rtt_ms":,"accusers":},...]}; zeros are not
// written. count is at most META_VIEWS_MAX.
void meta_encode_report(const struct node_load *load, const struct node_view *views, size_t count,
                        struct buffer *out);

// Fills views[0..*count-1], at most `room` of them (the rest is left out). ERR_PROTOCOL when the
// bytes are no such map.
int meta_decode_report(struct slice bytes, struct node_load *load, struct node_view *views,
                       size_t room, size_t *count);

#endif
