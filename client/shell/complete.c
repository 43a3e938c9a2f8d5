// SPDX-License-Identifier: Apache-2.0
#include "client/shell/complete.h"

#include "base/text.h"
#include "client/cli/cli_survey.h"
#include "client/shell/lookup.h"
#include "client/shell/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { LISTED_MAX = 100, NOTED_BYTES_MAX = 16 << 10 };

struct matches {
    struct shell *shell;
    const char *prefix;
    struct arena arena;
    struct buffer items; // pointers to strings
    bool is_partial;     // the cluster has more
};

static void offer(struct matches *matches, struct slice word)
{
    const char *text = arena_text(&matches->arena, "%.*s", (int)word.size, (const char *)word.data);

    if (text_is_printable(word) && strncmp(text, matches->prefix, strlen(matches->prefix)) == 0)
        buffer_add(&matches->items, &text, sizeof text);
}

static void offer_all(struct matches *matches, const char *const *words)
{
    while (words && *words)
        offer(matches, slice_of_text(*words++));
}

static void offer_result(void *data, const struct quorate_result *result)
{
    const struct reply *reply = result_reply_of(result);
    struct matches *matches = data;

    for (size_t i = 0; result->topology && i < result->topology->member_count; i++)
        offer(matches, slice_of_text(result->topology->members[i].name));
    for (size_t i = 0; reply && !result->topology && i < reply->sizes.count; i++) {
        matches->is_partial = reply->more;
        offer(matches, reply->sizes.items[i].bucket);
    }
}

// `name` is that of an option or a setting.
static void offer_values(struct matches *matches, const char *name)
{
    const struct buffer *noted = &matches->shell->buckets;
    struct quorate_done done = quorate_done(offer_result, matches);

    if (!strcmp(name, "bucket")) {
        for (size_t at = 0; at < noted->size; at += strlen((const char *)noted->data + at) + 1)
            offer(matches, slice_of_text((const char *)noted->data + at));
        lookup_run(matches->shell, METHOD_SIZES, matches->prefix, done);
    } else if (!strcmp(name, "node")) {
        lookup_run(matches->shell, METHOD_TOPOLOGY, NULL, done);
    } else if (!strcmp(name, "context") || !strcmp(name, "if")) {
        offer(matches, slice_of_text("last"));
    } else if (!strcmp(name, "strict")) {
        offer_all(matches, (const char *[]){"yes", "no", NULL});
    } else if (strstr(" r w pr pw consistency ", arena_text(&matches->arena, " %s ", name))) {
        offer_all(matches, (const char *[]){"one", "quorum", "all", "local",
                                            strchr(name, 'r') ? NULL : "each", NULL});
    }
}

static void offer_own(struct matches *matches, char *const *words, int count)
{
    const struct own_word *own;

    for (int i = 0; (own = matches->shell->words[i]); i++) {
        if (!count)
            offer(matches, slice_of_text(own->name));
        else if (strcmp(own->name, words[0]) != 0)
            continue;
        else if (own->run == settings_unset || (own->run == settings_set && count % 2))
            offer_all(matches, setting_names);
        else if (own->run == settings_set)
            offer_values(matches, words[count - 1]);
        else if (count == 1 && strstr(own->arguments, "NODE"))
            offer_values(matches, "node");
        else if (count == 1 && strstr(own->arguments, "|off"))
            offer_all(matches, (const char *[]){"on", "off", NULL});
    }
}

// Returns whether the word after `previous` is an option or an option's value.
static bool offer_options(struct matches *matches, const struct command *command,
                          const char *previous)
{
    const struct option_row *row;

    for (int i = 0; (row = command_option(command, i)); i++) {
        const char *name = arena_text(&matches->arena, "--%s", row->name ? row->name : "");

        if (row->name && *matches->prefix == '-')
            offer(matches, slice_of_text(name));
        if (row->argument && (!strcmp(previous, name) ||
                              (row->letter && !strcmp(previous, (char[]){'-', row->letter, 0})))) {
            offer_all(matches, row->words);
            offer_values(matches, name + 2);
            return true;
        }
    }
    return *matches->prefix == '-';
}

// Commands such as `user` and `cluster plan` list their subcommands in indented lines of help.
static void offer_subcommands(struct matches *matches, const char *help)
{
    while ((help = strpbrk(help, "\v\n"))) {
        for (bool more = strspn(++help, " ") == 2; more; more = *help == ',') {
            size_t size = strcspn(help += 2, ", ");

            offer(matches, slice_of(help, size));
            help += size;
        }
    }
}

static void offer_command(struct matches *matches, char *const *words, int count)
{
    const struct command *commands = matches->shell->cli->commands;
    int taken;
    const struct command *command = cli_command_find(commands, count, words, &taken);

    for (const struct command *one = commands; count < 2 && one->name; one++) {
        struct slice first = slice_of(one->name, strcspn(one->name, " "));

        if (!count)
            offer(matches, first);
        else if (one->name[first.size] && slice_is(first, words[0]))
            offer(matches, slice_of_text(one->name + first.size + 1));
    }
    if (!command || offer_options(matches, command, words[count - 1]) || count > taken)
        return;
    if (!strcmp(command->arguments, "BUCKET"))
        offer_values(matches, "bucket");
    offer_subcommands(matches, command->text);
}

// ---- the result ---------------------------------------------------------------------------------

static int text_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void items_print(const char **items, size_t count)
{
    struct winsize window = {0};
    struct buffer text = {0}, lines = {0};
    size_t listed = 0;

    for (size_t i = 0; i < count && listed <= LISTED_MAX; i++) {
        if (!i || strcmp(items[i - 1], items[i]) != 0)
            buffer_add_format(&text, "%s%s", i ? "  " : "",
                              listed++ < LISTED_MAX ? items[i] : "...");
    }
    buffer_add_u8(&text, 0);
    (void)ioctl(STDIN_FILENO, TIOCGWINSZ, &window);
    sheet_paragraph(&lines, (const char *)text.data, window.ws_col ? window.ws_col : 80, 0);
    (void)fprintf(stderr, "\n%.*s", (int)lines.size, (const char *)lines.data);
    buffer_done(&text);
    buffer_done(&lines);
}

// Appends what two sorted matches share, escaped for the quote that is open.
static void shared_add(const char *first, const char *last, char quote, struct buffer *out)
{
    size_t size = 0;

    while (first[size] && first[size] == last[size])
        size++;
    while (size && (first[size] & 0xc0) == 0x80) // inside a character
        size--;
    for (size_t i = 0; i < size; i++) {
        if (quote == '\'')
            buffer_add_format(out, first[i] == quote ? "'\\'%c" : "%c", first[i]);
        else
            buffer_add_format(
                out, strchr(quote ? "\"\\" : " #'\"\\<>|&;", first[i]) ? "\\%c" : "%c", first[i]);
    }
    if (!last[size])
        buffer_add_format(out, "%.1s ", &quote);
}

static bool matches_end(struct matches *matches, char quote, struct buffer *out)
{
    const char **items = (void *)matches->items.data;
    size_t count = matches->items.size / sizeof *items, typed = strlen(matches->prefix);

    if (!count)
        return false;
    qsort(items, count, sizeof *items, text_compare);
    if (!matches->is_partial)
        shared_add(items[0] + typed, items[count - 1] + typed, quote, out);
    if (!out->size)
        items_print(items, count);
    return !out->size;
}

bool complete_line(void *data, const char *typed, struct buffer *out)
{
    struct matches matches = {.shell = data};
    struct buffer why = {0};
    struct words words;
    bool is_valid = words_split(typed, &words, &why) == 0 || words.quote, has_printed;
    int count = words.count - words.is_in_word;
    int skipped = count && (!strcmp(words.items[0], "quorate") || !strcmp(words.items[0], "help"));

    matches.prefix = words.is_in_word ? words.items[count] : "";
    if (is_valid && words.own)
        offer_own(&matches, words.items, count);
    else if (is_valid)
        offer_command(&matches, words.items + skipped, count - skipped);
    has_printed = matches_end(&matches, words.quote, out);
    if (words.quote && !matches.items.size) // a tab in a value
        buffer_add_u8(out, '\t');
    arena_done(&matches.arena);
    buffer_done(&matches.items);
    buffer_done(&why);
    words_done(&words);
    return has_printed;
}

void complete_note(struct shell *shell, const struct words *words)
{
    struct buffer *noted = &shell->buckets;

    for (int i = 2; i < words->count; i++) {
        const char *before = words->items[i - 1], *word = words->items[i];

        if (*word && *word != '-' &&
            (!strcmp(before, "-b") || !strcmp(before, words->own ? "bucket" : "--bucket") ||
             (!strcmp(before, "set") && !strcmp(words->items[i - 2], "bucket"))))
            buffer_add(noted, word, strlen(word) + 1);
    }
    while (noted->size > NOTED_BYTES_MAX)
        buffer_drop(noted, strlen((const char *)noted->data) + 1);
}
