// SPDX-License-Identifier: Apache-2.0
// `quorate-sim story`: plays stories and prints them with what their commands give.
#ifndef SIM_SCENARIO_STORY_COMMAND_H
#define SIM_SCENARIO_STORY_COMMAND_H

int story_main(int argc, char **argv);

#endif
