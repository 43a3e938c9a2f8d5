// SPDX-License-Identifier: Apache-2.0
// Options, written once. A program has a struct for what it is asked to do, and a table over it: a
// row says what an option is called, what it takes, where the value goes, its limits, its default
// and its help. The command line, --help, the defaults and the refusals all follow from the rows:
//
//     #define AT(field) OPTION_AT(struct wanted, field)
//     static const struct option_row rows[] = {
//         {.text = "What is done:"},
//         {"keys", "COUNT", "How many keys there are", option_number, AT(keys), "100", 1, 1000,
//          .repeat = OPTION_LAST},
//         {"table", "NAME", "Read only this table", option_text, AT(table), .repeat = OPTION_ONCE},
//         {"check", NULL, "Look at every value", option_on, AT(check), .letter = 'c'},
//         {"size", "MIN-MAX", "Of values", .read = read_size, .fallback = "5-9",
//          .repeat = OPTION_LAST},
//         {0},
//     };
//
// What no row can tell, like options that exclude each other, the program looks at afterwards; it
// ends with option_fail when it finds a mistake.
#ifndef BASE_OPTION_H
#define BASE_OPTION_H

#include "base/buffer.h"
#include "base/err.h"

#include <stdbool.h>

struct option_row;

// Reads a value (NULL when the option takes none) into `at`: the row's field, or the program's
// whole struct when the row names no field. Returns 0, or option_refuse(why, "give a number from 1
// to 9"): what follows "--name VALUE: ".
typedef int option_reader(const struct option_row *row, void *at, const char *text,
                          struct buffer *why);

#define option_refuse(why, ...) (buffer_add_format(why, __VA_ARGS__), ERR_INVALID)

// What it means to give an option several times. Every option that takes a value must declare it.
enum option_repeat {
    OPTION_UNDECLARED,
    OPTION_LAST, // a setting, such as a timeout: the last value wins
    OPTION_ONCE, // selects what to work on: a different second value is refused
    OPTION_EACH, // the reader adds each value to the earlier ones
};

struct option_row {
    const char *name;     // without dashes; NULL: `text` is a heading
    const char *argument; // what --help calls the value; NULL: the option takes none
    const char *text;     // for --help, which adds the default; NULL ends the table
    option_reader *read;
    size_t at, size;          // of the field, by OPTION_AT
    const char *fallback;     // the default, as one would type it; NULL: the struct's zero
    double min, max;          // both allowed; 0x1p64: no more than the field holds
    const char *const *words; // for option_word, ending with NULL; a unit in the simulator
    enum option_repeat repeat;
    const char *alias; // a second name
    char letter;       // the short option; 0: none
    bool rare;         // --help leaves it out, as a rule
    unsigned mark;     // bits that the table's marks get when the option is given
    unsigned commands; // bits of the commands that have it, as the program counts; 0: all
    bool reloads;      // a number or word that the running program can take from its file again
};

// The beginning of a name stands for an option when no other begins so; that is said on stderr.

#define OPTION_AT(type, field) .at = offsetof(type, field), .size = sizeof(((type *)0)->field)

// For most fields. Whole numbers, words and times go into unsigned integers and enums of any size.
option_reader option_on;      // bool: true
option_reader option_off;     // bool: false
option_reader option_text;    // const char *: the text stays where it is
option_reader option_number;  // whole
option_reader option_decimal; // double
option_reader option_size;    // bytes: "64M", powers of 1024
option_reader option_ms;      // milliseconds: "500ms", "10s"; a number alone is milliseconds
option_reader option_seconds; // the same, but a number alone is seconds, if so many are allowed
option_reader option_time;    // the same, but a number alone is refused, except 0
option_reader option_bytes;   // as option_size, but a number below 65536 needs a unit
option_reader option_word;    // which of `words`, from the min-th on; may be a bool

// Puts a whole number into the row's field, whatever its size. Returns 0.
int option_put(const struct option_row *row, void *at, uint64_t value);

// A value of the row as one would type it: "64M", "5m", "100".
void option_add_value(const struct option_row *row, uint64_t value, struct buffer *out);

// The number or word that the row has read into a struct.
uint64_t option_get(const struct option_row *row, const void *from);

// Sets one option from its text. ERR_INVALID: `why` gets "name VALUE: " and what would be accepted.
int option_set(const struct option_row *row, void *into, const char *text, struct buffer *why);

// Sets all options that have a default to it.
void option_defaults(const struct option_row *rows, void *into);

// Rows, and what belongs to one reading of them.
struct option_table {
    const struct option_row *rows; // NULL ends the tables
    void *into;
    unsigned commands;    // which command reads; 0: there are none
    unsigned *marks;      // NULL: not wanted
    struct buffer *noted; // NULL, or gets what is given as one could type it again: " --keys 5"
};

struct option_line {
    const char *program;   // as messages call it: "quorate get"
    const char *version;   // the name that --version prints; NULL: there is no such option
    const char *arguments; // what it takes besides, for the usage line; NULL: nothing
    const char *text;      // what the program does, "\v", what --help says below the options
    bool shows_rare;       // in --help
    bool is_reread;        // an earlier reading has printed the warnings
    struct option_table tables[4]; // the last stays empty
    // For --help: one or two lines of shell, of at most 77 columns. help_test.sh runs them.
    const char *examples;
    // The order of --help, such as "keys check\nMore options: *\nSecurity: tls user". The first
    // line names the options that most people need, and further lines start with a heading. The *
    // stands for all other rows. Names that the command lacks are skipped. NULL means "*".
    const char *outline;
};

// Reads a command line. Answers --help, --usage and --version itself; on a mistake it says on
// stderr which one and exits with 2. Moves what is no option to argv[1] and on; returns how many
// those are. Aborts if a row of the tables does not declare how it repeats.
int option_read_line(const struct option_line *line, int argc, char **argv);

// Ends the program as a mistake in its options does: "PROGRAM: WHY", exit code 2.
_Noreturn void option_fail(const char *program, const struct buffer *why);

#endif
