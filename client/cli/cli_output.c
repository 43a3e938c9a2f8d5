// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_output.h"

#include "base/err.h"
#include "base/text.h"
#include "node/data/advice.h"
#include "node/data/method.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { WRITE_SIZE = 64 << 10 };

void output_init(struct output *output)
{
    const char *no_colour = getenv("NO_COLOR");

    *output = (struct output){.terminal = isatty(STDOUT_FILENO),
                              .error_terminal = isatty(STDERR_FILENO),
                              .no_colour = no_colour && *no_colour};
}

void output_write(struct output *output)
{
    size_t at = 0;

    while (at < output->buffer.size && !output->err) {
        ssize_t size = write(STDOUT_FILENO, output->buffer.data + at, output->buffer.size - at);

        if (size < 0 && errno == EINTR)
            continue;
        if (size < 0)
            output->err = errno;
        else
            at += (size_t)size;
    }
    buffer_reset(&output->buffer, WRITE_SIZE * 2);
}

// A full disk may show only when the file is closed. Nothing to tell when there is no output at
// all.
static void output_close(struct output *output)
{
    if (!output->err && close(STDOUT_FILENO) && errno != EBADF)
        output->err = errno;
}

int output_done(struct output *output)
{
    bool was_used = output->buffer.size > 0 || output->err;

    output_write(output);
    if (was_used && !output->stays_open)
        output_close(output);
    buffer_done(&output->buffer);
    if (!output->err || output->err == EPIPE)
        return 0; // a reader that has seen enough is no failure
    complain("cannot write to standard output: %s", strerror(output->err));
    return err_exit(ERR_IO);
}

void output_slice(struct output *output, struct slice bytes)
{
    if (output->err)
        return;
    buffer_add_slice(&output->buffer, bytes);
    if (output->buffer.size >= WRITE_SIZE)
        output_write(output);
}

void output_format(struct output *output, const char *format, ...)
{
    va_list arguments;
    char *text;
    int size;

    va_start(arguments, format);
    size = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (size < 0)
        abort();
    output_slice(output, slice_of(text, (size_t)size));
    free(text);
}

void output_object(struct output *output, struct buffer *json)
{
    buffer_add_format(json, "}\n");
    output_slice(output, buffer_slice(json));
    buffer_done(json);
}

void output_shown(struct output *output, struct slice bytes)
{
    if (text_is_printable(bytes))
        output_slice(output, bytes);
    else if (text_is_utf8(bytes))
        text_add_json(&output->buffer, bytes);
    else
        output_format(output, "(%zu bytes, not text: use --format raw)", bytes.size);
}

void output_labelled(struct output *output, const char *label, const char *lines)
{
    while (*lines) {
        int size = (int)strcspn(lines, "\n");

        output_painted(output, COLOUR_DIM, "%-8s", label);
        output_format(output, "%.*s\n", size, lines);
        lines += size + (lines[size] == '\n');
    }
}

bool output_good(const struct output *output)
{
    return !output->err;
}

static const char *const colour_codes[] = {"\33[0m",  "\33[2m",  "\33[1m",
                                           "\33[31m", "\33[32m", "\33[33m"};

void output_colour(struct output *output, enum colour colour)
{
    if (output->terminal && !output->no_colour)
        output_slice(output, slice_of_text(colour_codes[colour]));
}

void complain(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)fprintf(stderr, "quorate: ");
    (void)vfprintf(stderr, format, arguments);
    (void)fprintf(stderr, "\n");
    va_end(arguments);
}

static struct speaker {
    const char *command;
    bool on_keys;
    char quorum_options[64];
} speaker;

void complain_as(const char *command, bool on_keys, const char *quorum_options)
{
    speaker = (struct speaker){command, on_keys, ""};
    (void)snprintf(speaker.quorum_options, sizeof speaker.quorum_options, "--latest %s",
                   quorum_options);
}

// The size of the method's name that begins the message, or 0.
static size_t title_size(const char *message)
{
    for (enum method method = 0; speaker.command && method < METHOD_COUNT; method++) {
        size_t size = strlen(method_title(method));

        if (strncmp(message, method_title(method), size) == 0 &&
            (message[size] == ':' ||
             (message[size] == ' ' && method_has_key(method) && speaker.on_keys)))
            return size;
    }
    return 0;
}

// Whether the option that a piece of advice names has that meaning for the running command.
static bool advice_applies(const char *advice)
{
    const char *option = strstr(advice, "--");
    char word[16];

    (void)snprintf(word, sizeof word, "%.*s ", (int)strcspn(option, " )"), option);
    return strstr(speaker.quorum_options, word);
}

const char *failure_text(const struct quorate_result *result)
{
    static struct buffer text;
    const char *message = result->message[0] ? result->message : err_text(result->err);
    size_t title = title_size(message), size;

    text.size = 0;
    buffer_add_format(&text, "%s", title ? speaker.command : "");
    message += title;
    size = advice_strip(slice_of_text(message)).size;
    buffer_add(&text, message, size);
    for (const char *advice = message + size; *advice; advice += size) {
        size = 1 + strcspn(advice + 1, ",;");
        if (strncmp(advice, ADVICE_TOKEN, size) == 0) // no command has such an option
            buffer_add_format(&text, "; retry");
        else if (strstr(advice, "--") && advice_applies(advice))
            buffer_add(&text, advice, size);
    }
    buffer_add_u8(&text, 0);
    return (const char *)text.data;
}

// What to do, where the sentence of the library or the node cannot know it.
static const char *next_step(int err)
{
    switch (err) {
    case ERR_CONNECT:
        return ": is the node running? Choose other endpoints with -e HOST:PORT";
    case ERR_NO_CLUSTER:
        return ": see quorate cluster status";
    default:
        return "";
    }
}

int complain_result(const struct quorate_result *result)
{
    const char *message = failure_text(result);
    const char *todo = next_step(result->err);

    // Some sentences say it already.
    if (strstr(message, "cluster init") || strstr(message, "use another node") ||
        strstr(message, "see its log"))
        todo = "";
    complain("%s%s", message, todo);
    // Whoever sees another code may take it that nothing was written.
    return err_exit(result->unknown ? ERR_TIMEOUT : result->err);
}

// ---- tables -------------------------------------------------------------------------------------

void cell_heading(struct cell_table *table, const char *text)
{
    table->sheet.arena = &table->arena;
    sheet_column(&table->sheet, &(struct sheet_column){"", text, SHEET_GUESSED, 0, 0});
}

void cell_add(struct cell_table *table, enum colour colour, const char *format, ...)
{
    struct sheet *sheet = &table->sheet;
    struct sheet_cell *cell;
    va_list arguments;
    char *text;

    if (table->next % sheet->column_count == 0)
        sheet_line(sheet);
    cell = &sheet->lines[sheet->line_count - 1].cells[table->next++ % sheet->column_count];
    va_start(arguments, format);
    if (vasprintf(&text, format, arguments) < 0)
        abort();
    va_end(arguments);
    cell->text = arena_text(&table->arena, "%s", text);
    cell->colour = colour ? colour_codes[colour] : NULL;
    free(text);
}

void output_table(struct output *output, struct cell_table *table)
{
    struct sheet_look look = {.columns = UINT32_MAX,
                              .colour = output->terminal && !output->no_colour,
                              .title = colour_codes[COLOUR_DIM]};
    struct buffer text = {0};
    struct winsize window;

    // A narrow terminal loses the columns that have a rank.
    if (output->terminal && ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col)
        look.columns = window.ws_col;
    sheet_write(&table->sheet, &look, &text);
    output_slice(output, buffer_slice(&text));
    buffer_done(&text);
    arena_done(&table->arena);
}
