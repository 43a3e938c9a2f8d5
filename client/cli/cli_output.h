// SPDX-License-Identifier: Apache-2.0
// What the program shows: data on standard output, all else on standard error; colour and progress
// only on a terminal.
#ifndef CLIENT_CLI_CLI_OUTPUT_H
#define CLIENT_CLI_CLI_OUTPUT_H

#include "base/sheet.h"
#include "client/quorate.h"

enum colour { COLOUR_PLAIN, COLOUR_DIM, COLOUR_BOLD, COLOUR_RED, COLOUR_GREEN, COLOUR_YELLOW };

struct output {
    bool terminal;       // standard output is one
    bool error_terminal; // standard error is one
    bool no_colour;
    bool stays_open;      // later commands of this process write to it too
    struct buffer buffer; // of standard output, not yet written
    int err;              // 0, or why nothing more can be written
};

void output_init(struct output *output);

// Writes what is left. 0, or the exit code for a failure, which it has told.
int output_done(struct output *output);

// Writes what has been appended so far.
void output_write(struct output *output);

// Appends to standard output; written now and then.
void output_slice(struct output *output, struct slice bytes);
void output_format(struct output *output, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// Ends an object of JSON, appends it as a line and frees it.
void output_object(struct output *output, struct buffer *json);

// Appends bytes as a person can see them: printable text as it is, other bytes in a word about
// them.
void output_shown(struct output *output, struct slice bytes);

// Switches the colour; does nothing when there is none.
void output_colour(struct output *output, enum colour colour);

// Appends a text in a colour.
#define output_painted(output, colour, ...)                                                        \
    (output_colour(output, colour), output_format(output, __VA_ARGS__),                            \
     output_colour(output, COLOUR_PLAIN))

// Appends each line of a text after the label.
void output_labelled(struct output *output, const char *label, const char *lines);

// False once writing has failed: work that only makes more output may stop.
bool output_good(const struct output *output);

// "quorate: ..." on standard error, with a line end.
void complain(const char *format, ...) __attribute__((format(printf, 1, 2)));

// Names the running command. In messages, it replaces the protocol method of a request without a
// key, and of any request if the command is `on_keys`. Advice on quorums is kept only for
// `quorum_options`, such as "--r --strict ", in which a blank follows each option.
void complain_as(const char *command, bool on_keys, const char *quorum_options);

// The message of a failed request, in terms of that command. It is valid until the next call.
const char *failure_text(const struct quorate_result *result);

// Complains about a failed request and what to do; returns the exit code.
int complain_result(const struct quorate_result *result);

// A table with all its columns. A zeroed one is empty and ready; it stays where it is.
struct cell_table {
    struct arena arena;
    struct sheet sheet;
    uint32_t next; // cell of the last line
};

void cell_heading(struct cell_table *table, const char *text);

// Adds the next cell, row by row, after all headings.
void cell_add(struct cell_table *table, enum colour colour, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Shows the table and ends it.
void output_table(struct output *output, struct cell_table *table);

#endif
