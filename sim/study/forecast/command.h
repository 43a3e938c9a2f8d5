// SPDX-License-Identifier: Apache-2.0
// The command `quorate-sim forecast`.
#ifndef SIM_STUDY_FORECAST_COMMAND_H
#define SIM_STUDY_FORECAST_COMMAND_H

// argv[0] is the command's word. Returns the exit code.
int forecast_main(int argc, char **argv);

#endif
