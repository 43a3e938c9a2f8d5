// SPDX-License-Identifier: Apache-2.0
// The network between the nodes of a world. Each node dials every other; what it says goes over its
// own connection, in order. While a direction is cut its messages wait, as in TCP: they arrive when
// it heals, or are lost when the connection is given up.
#ifndef SIM_CLUSTER_WORLD_NET_H
#define SIM_CLUSTER_WORLD_NET_H

#include "sim/cluster/world/sim.h"

// Cuts one direction, or lets it pass again.
void net_cut(struct sim *sim, uint32_t from, uint32_t to, bool cut);

// Messages take so many times as long (1: as ever).
void net_slow(struct sim *sim, uint32_t from, uint32_t to, uint32_t factor);

// This share of the packets to and from the node is lost and sent again (tcp.h), until net_heal.
void net_lose_packets(struct sim *sim, uint32_t node, double share);

// What is sent from now on arrives no sooner than at this time, and in order.
void net_hold(struct sim *sim, uint32_t from, uint32_t to, uint64_t until_us);

struct net_limit {
    uint64_t bytes_per_s; // 0: no limit
    uint64_t queue_us;    // a message that would wait longer is dropped
};

// Limits the bandwidth of one direction, until net_heal.
void net_limit(struct sim *sim, uint32_t from, uint32_t to, struct net_limit limit);

// The connection from -> to passes nothing any more, and `from` is told late.
void net_half_open(struct sim *sim, uint32_t from, uint32_t to);

// The connection breaks, and `from` is told soon.
void net_reset(struct sim *sim, uint32_t from, uint32_t to);

// Nothing is cut, slow, lost, repeated, out of order or damaged any more, and nobody is called dead
// who is not.
void net_heal(struct sim *sim);

// The time by which all messages, dials and resets now in flight have arrived. Healing a slow link
// does not speed these up, and later messages queue behind them.
uint64_t net_due_us(const struct sim *sim);

// `who` is told that `about` is dead, and nothing else before then.
void net_call_dead(struct sim *sim, uint32_t who, uint32_t about, uint64_t until_us);

// For a scripted cluster: `who`, if it runs, learns at once that its link to `about` is up or down,
// or whether `about` runs and which topology it has.
void net_set_link(struct sim *sim, uint32_t who, uint32_t about, bool up);
void net_announce(struct sim *sim, uint32_t who, uint32_t about);

bool net_is_linked(const struct sim *sim); // every node has a link to every other

// Whether a request forwarded to this node has been in flight out of order since that time.
bool net_has_reordered(const struct sim *sim, uint32_t to, uint64_t since_us);

#endif
