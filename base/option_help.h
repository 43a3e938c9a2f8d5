// SPDX-License-Identifier: Apache-2.0
// The rows of a command, and its --help. Programs use these functions through option.h.
#ifndef BASE_OPTION_HELP_H
#define BASE_OPTION_HELP_H

struct option_line;
struct option_table;

// Returns the row at `index` among those that the command has, and its table. NULL after the last.
const struct option_row *option_row_at(const struct option_line *line, int index,
                                       const struct option_table **out_table);

// Prints the usage line, the summary, the examples and the options on standard output.
void option_help_print(const struct option_line *line);

#endif
