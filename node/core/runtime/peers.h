// SPDX-License-Identifier: Apache-2.0
// What is known of the other nodes, and who can be reached.
#ifndef NODE_CORE_RUNTIME_PEERS_H
#define NODE_CORE_RUNTIME_PEERS_H

#include "node/core/runtime/machine.h"

struct peer *peer_find(const struct node *node, uint64_t id);
void peers_done(struct node *node);
bool node_reachable(const struct node *node, uint64_t id);
const char *node_name_of(const struct node *node, uint64_t id); // for sentences; in the arena

// A peer from which nothing has come for that long, plus its distance: cut off or stopped, rather
// than busy.
bool peer_is_silent(const struct node *node, uint64_t id, uint64_t for_us);

// It owes an answer to a forwarded request, and nothing has come from it since: whoever is next is
// asked in its place.
bool peer_is_stuck(const struct node *node, uint64_t id);
void peer_forwarded(struct node *node, uint64_t id);
// It let a request that it was to lead time out, and has said nothing since.
bool peer_is_mute(const struct node *node, uint64_t id);
void peer_received(struct node *node, uint64_t id);

// A part of a long message has arrived from the peer; whether one has within this time.
void peer_receiving(struct node *node, uint64_t id);
bool peer_is_sending(const struct node *node, uint64_t id, uint64_t within_us);

// Also for this node itself.
enum peer_phase peer_phase_of(const struct node *node, uint64_t id);

// Whether this node has announced its shutdown to the peer, which then retries a refused request.
bool peer_knows_shutdown(const struct node *node, uint64_t id);

// The network round-trip time to a peer: its fastest answer of about the last minute. 0 for this
// node itself, and for a peer that has not answered yet.
uint64_t peer_round_trip_us(const struct node *node, uint64_t id);

// What a wait for a peer's answer grows by: its round-trip time, or 0 if the peer is near.
uint64_t peer_distance_us(const struct node *node, uint64_t id);

// A read was sent to the peer; it has answered one. The hedge delay of reads is measured net of
// the distance, so it fits near and far peers alike once their distance is added.
void peer_read_asked(struct node *node, uint64_t id);
void peer_read_answered(struct node *node, uint64_t id, uint64_t asked_us);

// A link to it stands, and both sides have the feature (FEATURE_*): it may be sent what needs it.
bool peer_has(const struct node *node, uint64_t node_id, uint32_t feature);

// The first member of the record that runs the first release, or is away and may; NULL: there is
// none, and none can join.
const struct member *member_of_first_release(const struct node *node,
                                             const struct topology *record);

enum member_state node_state_of(const struct node *node, uint64_t id);

// Makes it; NULL when there are too many.
struct peer *peer_take(struct node *node, uint64_t id);
bool state_is_gone(enum member_state state);

// Whether this node reaches fewer than half of the members. With `is_local`, it is also enough to
// reach a majority of the members in its own region, if that region has replicas.
bool members_are_cut_off(const struct node *node, bool is_local);

// How many owners of a shard can be reached, this node included.
uint32_t owners_reachable(const struct node *node, uint32_t shard);
uint32_t owners_reachable_among(const struct node *node, uint32_t shard, uint32_t ranks);

#endif
