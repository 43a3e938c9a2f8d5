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

// Whether the peer has sent nothing since a forwarded request or a probe, for this long (above 0)
// plus its allowance. A peer that is only busy answers probes.
bool peer_is_overdue(const struct node *node, uint64_t id, uint64_t by_us);

// It is overdue by half a second, so it is taken to be paused or cut off.
bool peer_is_stuck(const struct node *node, uint64_t id);

// Whether other owners lead and coordinate in its place: it is stuck, has just been repeatedly, or
// may have no link by which to reply.
bool peer_is_avoided(const struct node *node, uint64_t id);

// Whether the peer has reported that it is much slower than the others.
bool peer_is_slow(const struct node *node, uint64_t id);

// Lowers peer->shortest_trip_us, unless `us` is 0.
void peer_note_trip(struct peer *peer, uint64_t us);

// The peer's distance, or the time of its slowest recent reply if that is longer.
uint64_t peer_allowance_us(const struct node *node, uint64_t id);
void peer_was_slow(struct node *node, uint64_t id, uint64_t took_us);

// This node itself has stalled for so long, and may not have read the peers' answers yet.
void peers_excuse(struct node *node, uint64_t stalled_us);

void peer_forwarded(struct node *node, uint64_t id); // it was sent a request or a probe
bool peer_received(struct node *node, uint64_t id);  // true: the first message after a lost link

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

// Whether the link to another node is up, even if gossip has declared that node dead.
bool peer_is_linked(const struct node *node, uint64_t id);

// A link to it stands, and both sides have the feature (FEATURE_*): it may be sent what needs it.
bool peer_has(const struct node *node, uint64_t node_id, uint32_t feature);

enum member_state node_state_of(const struct node *node, uint64_t id);

// Makes it; NULL when there are too many.
struct peer *peer_take(struct node *node, uint64_t id);
bool state_is_gone(enum member_state state);

// Whether this node reaches fewer than half of the members. With `is_local`, it is also enough to
// reach a majority of the members in its own region, if that region has replicas.
bool members_are_cut_off(const struct node *node, bool is_local);

// While this node is cut off: the ranks of the owners that it reaches, but does not hear from.
uint32_t owners_unheard(const struct node *node, uint32_t shard);

// How many owners of a shard can be reached, this node included.
uint32_t owners_reachable(const struct node *node, uint32_t shard);
uint32_t owners_reachable_among(const struct node *node, uint32_t shard, uint32_t ranks);

bool members_any_unreachable(const struct node *node);

#endif
