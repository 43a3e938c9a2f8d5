// SPDX-License-Identifier: Apache-2.0
// The command `quorate-sim placement`, and what every command does that asks a grid of experiments:
// options in, tables and files out.
#ifndef SIM_STUDY_PLACEMENT_PLACEMENT_H
#define SIM_STUDY_PLACEMENT_PLACEMENT_H

#include "sim/study/placement/grid.h"

// argv[0] is the command's word. Returns the exit code.
int placement_main(int argc, char **argv);

// Makes a grid, runs it and delivers what was found. Returns the exit code, after a complaint in
// the name of `program` when it is not 0. The options may be the first field of what `make` needs.
int grid_command(const char *program, const struct options *options, grid_maker *make);

// For commands whose results are no grid's. Looks before the work at whether the files that the
// options name can be written, so that it is not done in vain. 0, or the exit code after a
// complaint in the name of `program`.
int deliver_check(const struct options *options, const char *program);

// These refuse an output that is the same file as `input`, under any name. A path may be NULL.
int deliver_spares(const char *program, const char *output, const char *input);
int deliver_check_input(const struct options *options, const char *program, const char *input);

// The same for the files that the notation of a delay names.
int deliver_check_delay(const struct options *options, const char *program, const char *delay);

// Writes a file whole or not at all; nothing without a path. `what` begins the complaint: "cannot
// write the report". The same codes.
int deliver_file(const char *program, const char *what, const char *path, struct slice bytes);

// The width of tables on standard output: TABLE_COLUMNS, or that of a narrower terminal.
unsigned deliver_columns(void);

// To standard output.
int deliver_text(const char *program, struct slice text);

// Saves a file whole or not at all: 0, or the errno of what failed; the file is then as it was.
int file_save(const char *path, struct slice bytes);

// 0 when a file can probably be saved there (its folder can be written to), or an errno.
int file_savable(const char *path);

#endif
