// SPDX-License-Identifier: Apache-2.0
#include "client/shell/console.h"

#include "base/check.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

enum { READ_SIZE = 4096, LINE_SIZE_MAX = 2 << 20 };

// ---- plain --------------------------------------------------------------------------------------

// False when nothing came, and nothing will: the end, Ctrl-C or a signal.
static bool bytes_read(struct console *console)
{
    ssize_t size;

    if (!events_input(console->events))
        return false;
    do {
        size = read(STDIN_FILENO, buffer_reserve(&console->bytes, READ_SIZE), READ_SIZE);
    } while (size < 0 && errno == EINTR);
    if (size > 0)
        console->bytes.size += (size_t)size;
    else if (size < 0)
        console->failure = "cannot read standard input";
    else
        console->over = true;
    return size > 0;
}

// The last line of a file may lack its end.
static const char *line_read(struct console *console)
{
    char *line, *end;

    buffer_drop(&console->bytes, console->taken);
    console->taken = 0;
    do {
        (void)buffer_reserve(&console->bytes, 1);
        line = (char *)console->bytes.data;
        end = memchr(line, '\n', console->bytes.size);
    } while (!end && console->bytes.size <= LINE_SIZE_MAX && bytes_read(console));
    line = (char *)console->bytes.data; // the last read may have moved it
    if (memchr(line, 0, end ? (size_t)(end - line) : console->bytes.size))
        console->failure = "a line contains a NUL byte";
    else if (!end && console->bytes.size > LINE_SIZE_MAX)
        console->failure = "a line is longer than 2 MiB";
    if (console->failure)
        return NULL;
    if (!end && (!console->over || !console->bytes.size))
        return NULL;
    if (!end) {
        buffer_add_u8(&console->bytes, 0);
        line = (char *)console->bytes.data;
        end = line + console->bytes.size - 1;
    }
    *end = 0;
    console->taken = (size_t)(end + 1 - line);
    return line;
}

// ---- libedit ------------------------------------------------------------------------------------

#ifdef QUORATE_LIBEDIT

#include <histedit.h>
#include <locale.h>
#include <stdlib.h>
#include <wchar.h>

static struct console *edited; // a process has one terminal
static EditLine *editor;
static History *lines;

// libedit waits for a key here, and so the loop goes on. Reads a whole character.
static int key_read(EditLine *line, wchar_t *key)
{
    mbstate_t state = {0};
    size_t size;
    char byte;

    (void)line;
    do {
        if (!events_input(edited->events) || read(STDIN_FILENO, &byte, 1) != 1)
            return -1;
        size = mbrtowc(key, &byte, 1, &state);
    } while (size == (size_t)-2);
    if (size == (size_t)-1)
        *key = '?';
    return 1;
}

static const char *prompt_of(EditLine *line)
{
    (void)line;
    return edited->prompt ? edited->prompt : "";
}

static unsigned char tab_press(EditLine *line, int key)
{
    const LineInfo *info = el_line(line);
    struct buffer typed = {0}, added = {0};
    bool has_listed;

    (void)key;
    buffer_add(&typed, info->buffer, (size_t)(info->cursor - info->buffer));
    buffer_add_u8(&typed, 0);
    has_listed = edited->complete(edited->data, (const char *)typed.data, &added);
    buffer_add_u8(&added, 0);
    (void)el_insertstr(line, (const char *)added.data);
    if (has_listed)
        (void)el_set(line, EL_REFRESH);
    buffer_done(&typed);
    buffer_done(&added);
    return CC_REFRESH;
}

static void editor_open(struct console *console)
{
    static const char *const keys[][2] = {{"^I", "complete"},
                                          {"^R", "em-inc-search-prev"},
                                          {"^W", "ed-delete-prev-word"},
                                          {"\\e[1~", "ed-move-to-beg"},
                                          {"\\e[4~", "ed-move-to-end"},
                                          {"\\e[3~", "ed-delete-next-char"},
                                          {"\\e[1;5C", "em-next-word"},
                                          {"\\e[1;5D", "ed-prev-word"}};
    HistEvent event;

    edited = console;
    if (!setlocale(LC_CTYPE, "") || MB_CUR_MAX == 1)
        (void)setlocale(LC_CTYPE, "C.UTF-8");
    editor = el_init("quorate", stdin, isatty(STDOUT_FILENO) ? stdout : stderr, stderr);
    lines = history_init();
    check(editor && lines);
    (void)history(lines, &event, H_SETSIZE, CONSOLE_HISTORY);
    (void)history(lines, &event, H_SETUNIQUE, 1);
    (void)el_set(editor, EL_HIST, history, lines);
    (void)el_set(editor, EL_EDITOR, "emacs");
    (void)el_set(editor, EL_PROMPT, prompt_of);
    (void)el_set(editor, EL_GETCFN, key_read);
    (void)el_wset(editor, EL_ADDFN, L"complete", L"Complete a word", tab_press);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        (void)el_set(editor, EL_BIND, keys[i][0], keys[i][1], NULL);
    (void)el_source(editor, NULL);
}

void console_remember(const char *line)
{
    HistEvent event;

    (void)history(lines, &event, H_ENTER, line);
}

static const char *line_edit(struct console *console)
{
    const char *line;
    int size;

    el_resize(editor);
    (void)el_set(editor, EL_PREP_TERM, 1); // before the prompt invites input
    line = el_gets(editor, &size);
    if (!line || size < 1 || console->events->interrupted || console->events->ending)
        return NULL;
    buffer_reset(&console->bytes, SIZE_MAX);
    buffer_add(&console->bytes, line, (size_t)size - (line[size - 1] == '\n'));
    buffer_add_u8(&console->bytes, 0);
    return (const char *)console->bytes.data;
}

static void line_show_again(struct console *console)
{
    (void)console;
    (void)el_set(editor, EL_REFRESH);
}

#else

void console_remember(const char *line)
{
    (void)line;
}

static void editor_open(struct console *console)
{
    (void)console;
}

static const char *line_edit(struct console *console)
{
    (void)fputs(console->prompt, stdout);
    (void)fflush(stdout);
    return line_read(console);
}

// What was typed of it stays in the terminal.
static void line_show_again(struct console *console)
{
    (void)fputs(console->prompt, stdout);
}

#endif

// ---- both ---------------------------------------------------------------------------------------

void console_init(struct console *console, struct events *events)
{
    *console = (struct console){.events = events, .terminal = isatty(STDIN_FILENO)};
    if (console->terminal)
        editor_open(console);
}

void console_done(struct console *console)
{
    buffer_done(&console->bytes);
}

const char *console_next(struct console *console, const char *prompt)
{
    const char *line;

    console->events->interrupted = false;
    if (!console->terminal)
        return line_read(console);
    console->prompt = prompt;
    line = line_edit(console);
    console->prompt = NULL;
    if (line)
        return line;
    (void)fputs("\n", stdout);
    (void)fflush(stdout);
    return console->events->interrupted && !console->events->ending ? "" : NULL;
}

void console_show(struct console *console, const char *text)
{
    (void)printf("%s%s\n", console->prompt ? "\r\33[K" : "", text);
    if (console->prompt)
        line_show_again(console);
    (void)fflush(stdout);
}
