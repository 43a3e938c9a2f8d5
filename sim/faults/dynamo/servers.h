// SPDX-License-Identifier: Apache-2.0
// The DynamoDB front end of each simulated process: node/dynamo over its own store, records.c. This
// file takes the place of node/io/frontend/web_tables.c.
#ifndef SIM_FAULTS_DYNAMO_SERVERS_H
#define SIM_FAULTS_DYNAMO_SERVERS_H

#include "node/dynamo/dynamo.h"
#include "node/dynamo/records.h"
#include "sim/faults/frontend/frontend.h"

struct server {
    struct frontend *frontend;
    uint32_t node;
    struct records records;
    struct dynamo *dynamo; // NULL until the process is first used
    struct rng rng;
    struct arena arena; // of delayed requests
    bool delays;        // some requests reach the machine late, as if the process had been paused
    bool is_transactional; // linearizable reads are delayed as well
    bool is_idle;          // it starts no more background work
    bool is_ending;        // the process has crashed, so responses reach nobody
};

// The front end of a running process. It gets ticks from its first use on.
struct dynamo *server_open(struct server *server);

// The process has ended. Every call in flight gets its response while `is_ending` is set.
void server_close(struct server *server);

// See frontend_workload.resume.
bool server_resume(struct server *server);

#endif
