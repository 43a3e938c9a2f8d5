// SPDX-License-Identifier: Apache-2.0
// The layout follows that of argp, whose own formatter cannot keep options in a given order under
// headings, and adds or drops a line break after a line that is exactly full.
#include "base/option_help.h"

#include "base/arena.h"
#include "base/option.h"

#include <stdio.h>

enum { WIDTH = 79, TEXT_COLUMN = 29 };

struct help {
    const struct option_line *line;
    const char *outline;
    const char *heading; // printed before the next option, so that an empty section has none
    struct arena arena;
};

const struct option_row *option_row_at(const struct option_line *line, int index,
                                       const struct option_table **out_table)
{
    for (const struct option_table *table = line->tables; table->rows; table++) {
        for (const struct option_row *row = table->rows; row->text; row++) {
            if (row->commands && !(row->commands & table->commands))
                continue;
            *out_table = table;
            if (index-- == 0)
                return row;
        }
    }
    return NULL;
}

// Prints indented, wrapped lines up to a "\v" or the end. The cursor starts at `column`.
static void print_wrapped(const char *text, int column, int indent)
{
    for (; *text && *text != '\v'; column = 0) {
        int size = (int)strcspn(text, "\n\v");
        const char *space =
            size > WIDTH - indent ? memrchr(text, ' ', (size_t)(WIDTH - indent) + 1) : NULL;

        if (space)
            size = (int)(space - text);
        (void)printf("%*s%.*s\n", indent - column, "", size, text);
        text += size + (space || text[size] == '\n');
    }
}

static void print_row(struct help *help, const struct option_row *row)
{
    const char *value = row->argument ? arena_text(&help->arena, "=%s", row->argument) : "";
    const char *text =
        row->fallback ? arena_text(&help->arena, "%s (%s)", row->text, row->fallback) : row->text;
    int column;

    if (help->heading)
        (void)printf("\n%s\n", help->heading);
    help->heading = NULL;
    column = row->letter ? printf("  -%c, ", row->letter) : printf("      ");
    column += printf("--%s%s", row->name, value);
    if (row->alias)
        column += printf(", --%s%s", row->alias, value);
    if (column >= TEXT_COLUMN)
        (void)putchar('\n');
    print_wrapped(text, column < TEXT_COLUMN ? column : 0, TEXT_COLUMN);
}

// Returns the first word of the outline that names the row, or else the *.
static const char *place_of(const struct option_row *row, const char *outline)
{
    for (const char *word = outline; row->name && *word; word += strspn(word, " ")) {
        size_t size = *word == '\n' ? strcspn(word, ":") + 1 : strcspn(word, " \n");

        if (slice_is(slice_of(word, size), row->name))
            return word;
        word += size;
    }
    return strchr(outline, '*');
}

static void print_rows_at(struct help *help, const char *word)
{
    const struct option_table *table;
    const struct option_row *row;

    for (int i = 0; (row = option_row_at(help->line, i, &table)) != NULL; i++) {
        if (place_of(row, help->outline) != word || (row->rare && !help->line->shows_rare))
            continue;
        if (row->name)
            print_row(help, row);
        else
            help->heading = row->text;
    }
}

void option_help_print(const struct option_line *line)
{
    struct help help = {line, line->outline ? line->outline : "*", .heading = "Options:"};
    const char *arguments = line->arguments ? line->arguments : "";
    const char *end = line->text + strcspn(line->text, "\v");
    int summary = (int)strcspn(line->text, "\n\v");

    (void)printf("Usage: %s [OPTION...]%s%s\n", line->program, *arguments ? " " : "", arguments);
    print_wrapped(arena_text(&help.arena, "%.*s", summary, line->text), 0, 0);
    if (line->examples) {
        (void)printf("\nExamples:\n");
        print_wrapped(line->examples, 0, 2);
    }
    print_wrapped(line->text + summary + (line->text[summary] == '\n'), 0, 0);
    for (const char *at = help.outline; *at; at++) {
        if (*at == '\n')
            help.heading = arena_text(&help.arena, "%.*s", (int)strcspn(at, ":"), at + 1);
        else if (at == help.outline || at[-1] == ' ')
            print_rows_at(&help, at);
    }
    (void)printf("\n  -?, --help, --usage        Show this help, or only the options' names\n%s%s",
                 line->version ? "  -V, --version              Show the version\n" : "",
                 *end ? "\n" : "");
    print_wrapped(*end ? end + 1 : "", 0, 0);
    arena_done(&help.arena);
}
