// SPDX-License-Identifier: Apache-2.0
// --processes: how many a node runs, and the settings of each.
#ifndef NODE_IO_CONFIG_PROCESSES_H
#define NODE_IO_CONFIG_PROCESSES_H

#include "node/io/config/settings.h"

// Turns `auto`, or no setting at all, into a number: the one in DIR/processes if there is one.
// ERR_INVALID: `why` says what does not fit that number.
int processes_resolve(struct settings *settings, uint32_t processors, struct buffer *why);

// Records the number in DIR/processes, unless the node has only ever had one. A failure is logged.
void processes_save(const struct settings *settings);

// The highest number among the further processes of the node `self` that are members, or 0.
uint32_t processes_needed(const struct settings *settings, const struct topology *topology,
                          uint64_t self);

// ERR_INVALID: the node would start without process `needed`, whose data is in DIR.
int processes_verify(const struct settings *settings, uint32_t needed, struct buffer *why);

// Whether all processes accept Redis clients on the configured port. Cluster clients need a port
// for each process instead.
bool processes_share_redis(const struct settings *settings);

// The length of the node's name or directory, which `text` of this process begins with: n1 in n1.2,
// and DIR in DIR/2.
int processes_node_size(const struct settings *settings, const char *text);

// Turns the node's settings into those of one process: its name, directory and ports.
void processes_derive(struct settings *settings, uint32_t number);

#endif
