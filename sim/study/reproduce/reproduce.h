// SPDX-License-Identifier: Apache-2.0
// The command `quorate-sim reproduce`: the published tables, made again and compared.
#ifndef SIM_STUDY_REPRODUCE_REPRODUCE_H
#define SIM_STUDY_REPRODUCE_REPRODUCE_H

// argv[0] is the command's word. Returns the exit code: 0 when every number is met, or known to
// differ.
int reproduce_main(int argc, char **argv);

#endif
