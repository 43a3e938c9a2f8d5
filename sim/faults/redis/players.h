// SPDX-License-Identifier: Apache-2.0
// The clients that send the commands of the table, singly, in pipelines and in transactions, and
// record the replies in the histories of the keys. At the end they read every key through two
// nodes.
#ifndef SIM_FAULTS_REDIS_PLAYERS_H
#define SIM_FAULTS_REDIS_PLAYERS_H

#include "sim/faults/redis/run.h"

struct redis_player *redis_players_new(struct redis_run *run);
void redis_players_free(struct redis_player *players);

// Starts them for the current phase.
void redis_players_start(struct redis_run *run);

#endif
