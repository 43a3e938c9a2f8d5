// SPDX-License-Identifier: Apache-2.0
// `quorate-sim conflicts`: compares four ways to resolve concurrent updates.
#ifndef SIM_CLUSTER_CONFLICTS_COMMAND_H
#define SIM_CLUSTER_CONFLICTS_COMMAND_H

#include "base/buffer.h"

int conflicts_main(int argc, char **argv);

// Runs a small version of the default experiment. Writes a JSON object with its command, its
// sentence, and each chart as SVG under its file name.
void conflicts_summary(struct buffer *out);

#endif
