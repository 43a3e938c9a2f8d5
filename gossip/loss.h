// SPDX-License-Identifier: Apache-2.0
// What a member has measured about the network path to another one. It serves only the diagnosis.
#ifndef GOSSIP_LOSS_H
#define GOSSIP_LOSS_H

#include <stdbool.h>
#include <stdint.h>

struct swim;

struct swim_path {
    bool is_lossy;     // it loses packets now
    bool is_one_way;   // the member's pings arrive, but it answers none
    uint64_t lossy_ms; // when it last lost packets; 0: never
    uint64_t heard_ms; // the last datagram from the member; 0 unless it has been alive for a while
};

struct swim_path swim_path_to(const struct swim *swim, uint64_t node_id);

// Whether no datagram has arrived for two probe intervals.
bool swim_is_isolated(const struct swim *swim);

// The same for datagrams from other IP addresses, if the pool has any. This is only a hint, because
// a few probes in a row can all stay on one host.
bool swim_hears_only_its_host(const struct swim *swim);

#endif
