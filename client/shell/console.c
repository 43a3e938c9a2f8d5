// SPDX-License-Identifier: Apache-2.0
#include "client/shell/console.h"

#include "base/check.h"
#include "base/err.h"

#include <stdio.h>
#include <unistd.h>

enum { LINE_SIZE_MAX = 2 << 20 };

static void terminal_restore(struct console *console);

// False when Ctrl-C or another signal has ended the wait.
static bool input_await(struct console *console)
{
    struct events *events = console->events;

    while (!events_input(events)) {
        if (events->interrupted || events->ending)
            return false;
        events->continued = false;
        if (console->prompt)
            terminal_restore(console);
    }
    return true;
}

// ---- plain --------------------------------------------------------------------------------------

static const char *line_read(struct console *console)
{
    struct slice line;
    int got;

    if (console->failure.size)
        return NULL;
    do
        got = lines_next_ready(&console->input, &line, &console->failure);
    while (got == ERR_AGAIN && input_await(console));
    if (got <= 0)
        return NULL;
    if (memchr(line.data, 0, line.size)) {
        buffer_add_format(&console->failure,
                          "line %llu contains a NUL byte: save the script as UTF-8",
                          (unsigned long long)console->input.number);
        return NULL;
    }
    console->bytes.size = 0;
    buffer_add_slice(&console->bytes, line);
    buffer_add_u8(&console->bytes, 0);
    return (const char *)console->bytes.data;
}

// ---- libedit ------------------------------------------------------------------------------------

#ifdef QUORATE_LIBEDIT

#include <histedit.h>
#include <limits.h>
#include <locale.h>
#include <poll.h>
#include <stdlib.h>
#include <wchar.h>

// libedit edits characters. It keeps any other byte as RAW_BYTE plus its value, which is a
// surrogate and so no character.
enum { RAW_BYTE = 0xdc00 };
enum { PASTE_MS = 10 }; // faster than a person can type

static struct console *edited; // a process has one terminal
static EditLine *editor;
static History *lines;
static char held[MB_LEN_MAX]; // read, but not yet given to libedit
static size_t held_size;

// libedit waits for a key here, and so the loop goes on. Reads a whole character.
static int key_read(EditLine *line, wchar_t *key)
{
    size_t size;

    (void)line;
    while ((size = mbrtowc(key, held, held_size, &(mbstate_t){0})) == (size_t)-2) {
        if (!input_await(edited) || read(STDIN_FILENO, held + held_size++, 1) != 1) {
            held_size = 0;
            return -1;
        }
    }
    if (size == (size_t)-1 || (*key >= 0x80 && *key < 0xa0)) { // libedit drops these controls
        *key = RAW_BYTE + (uint8_t)held[0];
        size = 1;
    }
    size += !size; // a NUL
    memmove(held, held + size, held_size -= size);
    return 1;
}

// Appends the bytes that were typed, and a NUL.
static const char *keys_add(const wchar_t *key, const wchar_t *end, struct buffer *out)
{
    for (; key < end; key++) {
        size_t size = wcrtomb((char *)buffer_reserve(out, MB_LEN_MAX), *key, &(mbstate_t){0});

        if (size == (size_t)-1)
            buffer_add_u8(out, (uint8_t)(*key - RAW_BYTE));
        else
            out->size += size;
    }
    buffer_add_u8(out, 0);
    return (const char *)out->data;
}

static const char *prompt_of(EditLine *line)
{
    (void)line;
    return edited->prompt ? edited->prompt : "";
}

static unsigned char tab_press(EditLine *line, int key)
{
    const LineInfoW *info = el_wline(line);
    struct buffer typed = {0}, added = {0};
    bool has_listed;

    (void)key;
    if (!edited->complete || poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, PASTE_MS) > 0) {
        (void)el_insertstr(line, "\t");
        return CC_REFRESH;
    }
    has_listed =
        edited->complete(edited->data, keys_add(info->buffer, info->cursor, &typed), &added);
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
    static const char *const keys[][2] = {
        {"^R", "em-inc-search-prev"},      {"^W", "ed-delete-prev-word"},
        {"\\e[1~", "ed-move-to-beg"},      {"\\e[4~", "ed-move-to-end"},
        {"\\e[3~", "ed-delete-next-char"}, {"\\e[1;5C", "em-next-word"},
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
    (void)el_set(editor, EL_BIND, "^I", "complete", NULL); // ~/.editrc may have reset every key
}

void console_remember(const char *line)
{
    HistEvent event;

    if (mbstowcs(NULL, line, 0) != (size_t)-1) // libedit cannot recall other bytes
        (void)history(lines, &event, H_ENTER, line);
}

static const char *line_edit(struct console *console)
{
    const wchar_t *line;
    int size;

    el_resize(editor);
    (void)el_set(editor, EL_PREP_TERM, 1); // before the prompt invites input
    line = el_wgets(editor, &size);
    if (!line || size < 1 || console->events->interrupted || console->events->ending)
        return NULL;
    buffer_reset(&console->bytes, SIZE_MAX);
    return keys_add(line, line + size - (line[size - 1] == '\n'), &console->bytes);
}

static void line_show_again(struct console *console)
{
    (void)console;
    (void)el_set(editor, EL_REFRESH);
}

// Another program has had the terminal, and has left it in its own mode.
static void terminal_restore(struct console *console)
{
    (void)el_set(editor, EL_PREP_TERM, 0);
    (void)el_set(editor, EL_PREP_TERM, 1);
    (void)fputs("\r\33[K", isatty(STDOUT_FILENO) ? stdout : stderr);
    line_show_again(console);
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

static void terminal_restore(struct console *console)
{
    line_show_again(console);
    (void)fflush(stdout);
}

#endif

// ---- both ---------------------------------------------------------------------------------------

void console_init(struct console *console, struct events *events)
{
    *console = (struct console){.events = events, .terminal = isatty(STDIN_FILENO)};
    (void)lines_open("-", LINE_SIZE_MAX, &console->input, &console->failure);
    console->input.is_plain = true;
    if (console->terminal)
        editor_open(console);
}

void console_done(struct console *console)
{
    lines_close(&console->input);
    buffer_done(&console->bytes);
    buffer_done(&console->failure);
}

const char *console_next(struct console *console, const char *prompt)
{
    const char *line;

    if (!console->terminal)
        return line_read(console);
    console->events->interrupted = console->events->continued = false;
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
