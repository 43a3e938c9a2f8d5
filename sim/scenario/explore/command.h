// SPDX-License-Identifier: Apache-2.0
#ifndef SIM_SCENARIO_EXPLORE_COMMAND_H
#define SIM_SCENARIO_EXPLORE_COMMAND_H

// `quorate-sim explore`; argv[0] is the command's name. Returns the exit code if it cannot serve.
int explore_main(int argc, char **argv);

#endif
