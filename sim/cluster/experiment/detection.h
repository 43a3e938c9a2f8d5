// SPDX-License-Identifier: Apache-2.0
// `quorate-sim gossip`: how fast the real gossip code detects a crash, and how often it accuses a
// running member, by the size of the pool and the loss of datagrams.
#ifndef SIM_CLUSTER_EXPERIMENT_DETECTION_H
#define SIM_CLUSTER_EXPERIMENT_DETECTION_H

// argv[0] is the command's word. Returns the exit code.
int detection_main(int argc, char **argv);

#endif
