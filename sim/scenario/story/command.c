// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/story/command.h"

#include "base/diagnostic.h"
#include "base/err.h"
#include "base/lines.h"
#include "base/option.h"
#include "sim/scenario/story/scenario.h"

#include <stdio.h>
#include <unistd.h>

#define PROGRAM "quorate-sim story"

enum { FILE_SIZE_MAX = 16 << 20 };

struct story_options {
    bool trace;
};

static const struct option_row rows[] = {
    {"trace", NULL, "Trace messages, disk operations and decisions, in ms since each command began",
     option_on, OPTION_AT(struct story_options, trace), .letter = 't'},
    {0},
};

static int complain(struct slice why)
{
    diagnostic_print(PROGRAM ": %.*s\n", (int)why.size, (const char *)why.data);
    return err_exit(ERR_INVALID);
}

// Scenario files store their output, so a pipe or file gets the released words. A terminal gets the
// standard terms. Each phrase has a space, which keys and values lack.
static bool output_write(struct slice text)
{
    static const char *const terms[][2] = {{" (guest)", " (fallback)"},
                                           {" (heir)", " (pending)"},
                                           {" is a guest", " is a fallback node"},
                                           {" as a guest", " as a fallback node"},
                                           {" is an heir", " is a pending replica"},
                                           {"no guests\n", "no fallback nodes\n"},
                                           {"log, guest of", "log, fallback for"},
                                           {"repair: level", "repair: in sync"},
                                           {"(filling, ", "(in transfer, "},
                                           {" filling, ", " in transfer, "},
                                           {" damaged, ", " corrupt, "},
                                           {"has damaged keys", "has corrupt keys"}};
    size_t count = isatty(STDOUT_FILENO) ? sizeof terms / sizeof *terms : 0;

    for (size_t at = 0, i; at < text.size; at += i < count ? strlen(terms[i][0]) : 1) {
        for (i = 0; i < count; i++) {
            size_t size = strlen(terms[i][0]);

            if (size <= text.size - at && memcmp(text.data + at, terms[i][0], size) == 0)
                break;
        }
        if ((i < count ? fputs(terms[i][1], stdout) : putchar(text.data[at])) == EOF)
            return false;
    }
    return fflush(stdout) == 0;
}

static int play(const char *path, bool trace)
{
    struct buffer text = {0}, out = {0}, why = {0};
    int code = 0;

    if (lines_read_all(path, FILE_SIZE_MAX, &text, &why)) {
        code = complain(buffer_slice(&why));
    } else if (!(trace ? scenario_trace : scenario_run)(buffer_slice(&text), &out)) {
        buffer_add_format(&why, "%s: ", path);
        buffer_add_slice(&why, buffer_slice(&out));
        code = complain(buffer_slice(&why));
    } else if (!output_write(buffer_slice(&out))) {
        perror(PROGRAM ": standard output");
        code = err_exit(ERR_IO);
    }
    buffer_done(&text);
    buffer_done(&out);
    buffer_done(&why);
    return code;
}

int story_main(int argc, char **argv)
{
    struct story_options options = {0};
    struct buffer why = {0};
    const struct option_line line = {
        .program = PROGRAM,
        .arguments = "FILE...",
        .text = "Runs scenarios: files of commands to a small cluster of the node's code in "
                "virtual time. Each command is printed with its output. "
                "docs/internals/scenarios.md describes the commands, and examples are installed in "
                "PREFIX/share/quorate/lessons.\vA FILE of - is standard input. Exit status: 0 "
                "success; 2 invalid scenario or usage error; 8 standard output could not be "
                "written.",
        .examples =
            "printf 'cluster\\nput via=n1 key=k value=red\\n' | quorate-sim story --trace -",
        .tables = {{.rows = rows, .into = &options}}};
    int count = option_read_line(&line, argc, argv);
    int code = 0;

    if (!count) {
        buffer_add_format(&why,
                          "name a scenario file, such as sim/scenario/lessons/3-siblings.txt");
        option_fail(PROGRAM, &why);
    }
    for (int i = 1; i <= count && !code; i++)
        code = play(argv[i], options.trace);
    return code;
}
