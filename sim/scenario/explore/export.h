// SPDX-License-Identifier: Apache-2.0
// Writes the explorer as static files, which open from a disk or any web host.
#ifndef SIM_SCENARIO_EXPLORE_EXPORT_H
#define SIM_SCENARIO_EXPLORE_EXPORT_H

// Creates the folder if necessary, and replaces the files of an earlier export. Returns the exit
// code, after a complaint in the name of `program` if it is not 0.
int explore_export(const char *program, const char *folder);

#endif
