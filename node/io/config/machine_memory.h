// SPDX-License-Identifier: Apache-2.0
// How much memory and how many processors this process can have: the machine's, or less where a
// container or a service has a limit.
#ifndef NODE_IO_CONFIG_MACHINE_MEMORY_H
#define NODE_IO_CONFIG_MACHINE_MEMORY_H

#include <stdint.h>

uint64_t machine_memory(void);
uint32_t machine_processors(void);

// The lowest limit of a control group (version 2) and of those above it; UINT64_MAX: there is none.
// `group` is as /proc/self/cgroup names it, and `root` is where they are mounted.
uint64_t group_memory(const char *root, const char *group);

// The same for the processor quota of version 1 or 2, in whole processors, rounded up.
uint64_t group_processors(const char *root, const char *group);

#endif
