// SPDX-License-Identifier: Apache-2.0
// Files that are no text in UTF-8: what to do with them.
#include "base/foreign.h"
#include "base/text.h"
#include "client/cli/transfer/cli_source.h"

#include <stdio.h>

// One line that goes on behind a carriage return with what looks like another record.
static bool has_returns_only(struct slice start)
{
    const uint8_t *at = start.size > 0 ? memchr(start.data, '\r', start.size) : NULL;

    if (!at || memchr(start.data, '\n', start.size))
        return false;
    for (at++; at < start.data + start.size; at++) {
        if (strchr("\t,;{", *at) && *at)
            return true;
    }
    return false;
}

// A key in our own TSV can begin like a byte order mark. In UTF-16, a line feed comes with a NUL.
static bool is_binary_key(struct slice start)
{
    const uint8_t *end = memchr(start.data, '\n', start.size);

    return foreign_mark(start)->size == 2 && end &&
           memchr(start.data, '\t', (size_t)(end - start.data)) &&
           !memmem(start.data, start.size, start.data[0] == 0xff ? "\n\0" : "\0\n", 2);
}

void foreign_refuse(struct source *source, const char *what, const char *program)
{
    const struct cli *cli = source->cli;
    const char *name = source->input.name;
    bool is_csv = cli->input_format == FORMAT_CSV || strstr(name, ".csv");
    struct buffer cure = {0};

    buffer_add_format(&cure, "%s", program);
    if (strcmp(name, LINES_STANDARD_INPUT) != 0) {
        buffer_add_format(&cure, cure.data[cure.size - 1] == '<' ? "" : " ");
        text_add_quoted(&cure, name);
    }
    (void)snprintf(source->why, sizeof source->why,
                   "%s; pipe this into the same load command, with %s- as its file: %.*s", what,
                   is_csv ? "--format csv and " : "", (int)cure.size, (const char *)cure.data);
    buffer_done(&cure);
}

enum source_step foreign_refuse_binary(struct source *source)
{
    (void)snprintf(source->why, sizeof source->why,
                   "this is a binary file, or UTF-16 without a byte order mark: save it as UTF-8 "
                   "(--format tsv loads a dump that has NUL bytes)");
    return SOURCE_WRONG;
}

bool foreign_is(struct source *source)
{
    static const struct foreign returns = {NULL, 0, "the lines end with a bare carriage return",
                                           "tr '\\r' '\\n' <"};
    static const struct foreign commands = {
        NULL, 0, "these are Redis commands: send them to a node's Redis port with redis-cli --pipe",
        NULL};
    struct slice start = lines_head(&source->input);
    const struct foreign *foreign = foreign_find(start);

    if (is_binary_key(start))
        return false;
    if (!foreign && start.size > 4 && start.data[0] == '*' &&
        memcmp(start.data + 2, "\r\n$", 3) == 0)
        foreign = &commands;
    if (!foreign && has_returns_only(start))
        foreign = &returns;
    if (!foreign)
        return false;
    if (foreign->program)
        foreign_refuse(source, foreign->what, foreign->program);
    else
        (void)snprintf(source->why, sizeof source->why, "%s", foreign->what);
    return true;
}
