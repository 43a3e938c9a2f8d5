// SPDX-License-Identifier: Apache-2.0
// Nodes that run several processes. Each process is a member of its own: the first has the node's
// name, n1, and the others are n1.2, n1.3 and so on, with the host label of the first. The topology
// records nothing else about them.
#ifndef NODE_DATA_PROCESS_H
#define NODE_DATA_PROCESS_H

#include "node/data/topology.h"

enum { PROCESSES_MAX = 64 };

// The name of process `number` of the node, counting from 1. False: it is too long.
bool process_name_make(const char *node, uint32_t number, char out[NAME_SIZE_MAX + 1]);

// The number that `name` has among the processes of the node; 0: it names none of them.
uint32_t process_number(const char *node, const char *name);

// The same for two members, which must also share a host label.
uint32_t process_number_of(const struct member *first, const struct member *member);

// The index of the first process of the node that members[index] belongs to.
uint32_t process_first(const struct member *members, uint32_t count, uint32_t index);

// How many other processes of the node have this role; 0 unless `first` is a node's first process.
uint32_t process_count_others(const struct topology *topology, uint32_t first, uint32_t role);

#endif
