// SPDX-License-Identifier: Apache-2.0
// A simulated cluster with Redis ports, for checks that control all of its faults themselves.
#ifndef SIM_FAULTS_REDIS_CLUSTER_H
#define SIM_FAULTS_REDIS_CLUSTER_H

#include "sim/faults/redis/port.h"

struct redis_cluster {
    struct sim *sim;
    struct redis_ports ports;
    uint64_t requests; // of redis_cluster_ask
    bool is_asking;    // the last one has no reply yet
    uint32_t failures; // among their replies
    void (*answered)(struct redis_cluster *cluster, const struct reply *reply); // may be NULL
};

// Creates the world, but starts no node. The cluster becomes the data of settings->calls.
void redis_cluster_init(struct redis_cluster *cluster, struct sim_settings *settings,
                        struct verdict *verdict);
void redis_cluster_done(struct redis_cluster *cluster);

// Sends an operator's request to a node.
void redis_cluster_ask(struct redis_cluster *cluster, uint32_t node, const struct request *request);

#endif
