// SPDX-License-Identifier: Apache-2.0
// Packet loss as TCP shows it: a lost message arrives late, and later messages wait behind it.
// Each message is one packet, and there is no congestion control.
#ifndef SIM_CLUSTER_WORLD_TCP_H
#define SIM_CLUSTER_WORLD_TCP_H

#include "base/rng.h"

// The retransmission timeouts of Linux.
enum {
    TCP_TIMEOUT_US_MIN = 200000,
    TCP_CONNECT_TIMEOUT_US = 1000000,
    TCP_TIMEOUT_US_MAX = 120000000
};

// One direction of a connection. It starts zeroed.
struct tcp_stream {
    uint64_t sent_us; // when the previous message was sent
    uint64_t held_us; // no message arrives before this
};

struct tcp_packet {
    uint64_t sent_us;
    uint64_t arrival_us; // if nothing is lost
    double loss;         // the chance for each transmission; below 1
};

// When the receiver can read the message. Draws no random number if the loss is 0.
uint64_t tcp_arrival_us(struct tcp_stream *stream, struct tcp_packet packet, struct rng *rng);

#endif
