// SPDX-License-Identifier: Apache-2.0
// A line is always read to its end, even after a flaw. Its last quote tells a terminal whether the
// following lines belong to it, and those must not run as commands.
#include "client/shell/words.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"

#include <limits.h>
#include <locale.h>
#include <stdlib.h>
#include <wchar.h>
#include <wctype.h>

enum { WORD_SIZE_MAX = 128 << 10 }; // the limit of Linux for an argument, with its NUL
enum { EXAMPLE_MAX = 200 };

// Why a word would not mean what it shows.
enum flaw { FLAW_NONE, FLAW_RETURN, FLAW_CELL, FLAW_JSON, FLAW_ESCAPE, FLAW_CONTINUED };

static const char *const flaw_texts[] = {
    [FLAW_RETURN] = "a line ends with a bare carriage return: save the script with LF or CR LF",
    [FLAW_CELL] = "these quotes are a spreadsheet's: save the script as plain text",
    [FLAW_JSON] = "this JSON would lose its double quotes: use single quotes",
    [FLAW_ESCAPE] = "a backslash before a letter or digit would be lost: use single quotes",
    [FLAW_CONTINUED] = "a backslash does not continue a line: join the lines, or keep it in single "
                       "quotes"};

struct word {
    const char *start, *end; // in the line
    char *text;              // without its quotes
    bool is_cell;            // a spreadsheet may have quoted it
    bool is_own;             // of a backslash command, where NAME= is like --option=
    bool has_separator;      // an unquoted ; or &&, or a lone &
    bool is_spliced;         // a quote opens or closes where it may have been meant as text
    char quote;              // that is open
    int brackets;            // that are open
    enum flaw flaw;          // the first
};

static void flaw_note(struct word *word, enum flaw flaw)
{
    word->flaw = word->flaw ? word->flaw : flaw;
}

// Or a digit. The user's locale must not matter. Bytes that are not UTF-8 may be Latin-1 letters.
static bool is_letter(const char *at)
{
    static locale_t utf8;
    locale_t before = uselocale(utf8 = utf8 ? utf8 : newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL));
    wchar_t character;
    bool is_so = mbrtowc(&character, at, strnlen(at, MB_LEN_MAX), &(mbstate_t){0}) > MB_LEN_MAX ||
                 iswalnum((wint_t)character);

    (void)uselocale(before);
    return is_so;
}

// Returns the byte that a backslash outside single quotes stands for.
static const char *escape_read(struct word *word, const char *at)
{
    if (!at[1] || at[1] == '\n')
        flaw_note(word, FLAW_CONTINUED);
    else if (!is_letter(at + 1))
        return at + 1;
    else if (!word->quote)
        flaw_note(word, FLAW_ESCAPE);
    return at;
}

// A quote is expected at either end of a word, beside \', in the '"'"' that Python's shlex.quote
// writes for an apostrophe, and after --option= or a hash tag.
static bool quote_is_expected(const struct word *word, const char *at)
{
    const char *start = word->start;
    size_t before = (size_t)(at - start), back = before < 4 ? before : 4;

    if (memmem(at - back, back + strnlen(at, 5), "'\"'\"'", 5))
        return true;
    if (word->quote)
        return strchr(" \t", at[1]) || !strncmp(at + 1, "\\'", 2);
    return !before || (before >= 2 && !strncmp(at - 2, "\\'", 2)) ||
           ((word->is_own || !strncmp(start, "--", 2)) && memchr(start, '=', before) == at - 1) ||
           (!word->brackets && memchr(start, '}', before));
}

static void quote_turn(struct word *word, const char *at)
{
    const char *start = word->start;
    bool encloses = *start == '"' && (at == start || (word->quote && strchr(" \t", at[1])));

    if (*at == '"' && !encloses && word->brackets > 0 && strspn(start + (*start == '"'), "{["))
        flaw_note(word, FLAW_JSON);
    word->is_spliced = word->is_spliced || !quote_is_expected(word, at);
    word->quote = word->quote ? 0 : *at;
}

// A single & counts only as a whole word, because keys such as URLs contain it.
static bool is_separator(const struct word *word, const char *at)
{
    return *at == ';' ||
           (*at == '&' && (at[1] == '&' || (at == word->start && strchr(" \t", at[1]))));
}

// Returns the end of the copy, after its NUL.
static char *word_copy(struct word *word)
{
    const char *at = word->start;
    char *to = word->text;

    for (; *at && (word->quote || !strchr(" \t", *at)); at++) {
        if (*at == '\\' && word->quote != '\'') {
            at = escape_read(word, at);
        } else if (word->is_cell && word->quote == '"' && at[0] == '"' && at[1] == '"') {
            flaw_note(word, FLAW_CELL);
            at++;
        } else if (word->quote ? *at == word->quote : *at == '"' || *at == '\'') {
            quote_turn(word, at);
            continue;
        } else if (*at == '\r' && !word->quote) {
            flaw_note(word, FLAW_RETURN);
        } else if (!word->quote && is_separator(word, at)) {
            word->has_separator = true;
        }
        word->brackets += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        *to++ = *at;
    }
    *to++ = 0;
    word->end = at;
    return to;
}

// JSON may contain spaces, so it extends to the last bracket of the line.
static struct slice json_meant(const struct word *word)
{
    const char *start = word->start + (*word->start == '"');
    const char *end = strrchr(start, *start == '{' ? '}' : ']');

    return slice_of(start, (size_t)((end && end + 2 >= word->end ? end + 1 : word->end) - start));
}

static void flaw_explain(const struct word *word, struct buffer *why)
{
    struct slice meant = word->flaw == FLAW_JSON ? json_meant(word) : slice_of_text(word->text);
    char example[EXAMPLE_MAX];

    buffer_add_format(why, "%s", flaw_texts[word->flaw]);
    if (word->flaw <= FLAW_CELL || meant.size >= sizeof example || !text_is_printable(meant))
        return;
    *(char *)mempcpy(example, meant.data, meant.size) = 0;
    buffer_add_format(why, ", as in ");
    text_add_quoted(why, example);
}

// Explains what is wrong with the next word, if anything is.
static void word_check(struct word *word, int count, struct buffer *why)
{
    if (!count && *word->start == '"' && strpbrk(word->text, " \t"))
        word->flaw = FLAW_CELL; // the whole line is one cell
    if (word->flaw)
        flaw_explain(word, why);
    else if (count == WORDS_MAX)
        buffer_add_format(why, "more than %d words", WORDS_MAX);
    else if (strlen(word->text) >= WORD_SIZE_MAX)
        buffer_add_format(why, "a word has 128 KiB or more: use put KEY @FILE");
    else if (word->quote)
        buffer_add_format(why, "unterminated quote: close it; for a value of several lines, use "
                               "put KEY @FILE");
}

// What stands before the first word.
static const char *marks_read(const char *at, struct words *out)
{
    at += strspn(at, " \t");
    if (*at == '!') {
        out->refused = true;
        at += 1 + strspn(at + 1, " \t");
    }
    out->own = *at == '\\';
    return at + out->own;
}

int words_split(const char *line, struct words *out, struct buffer *why)
{
    size_t before = why->size;
    const char *at;
    char *to;

    *out = (struct words){.bytes = memory_new(strlen(line) + 2)};
    to = out->bytes;
    at = marks_read(line, out);
    while (*(at += strspn(at, " \t")) && *at != '#') {
        struct word word = {at, .text = to, .is_own = out->own,
                            .is_cell = *at == '"' && (at == line || at[-1] == '\t')};

        to = word_copy(&word);
        if (why->size == before)
            word_check(&word, out->count, why);
        if (out->count < WORDS_MAX)
            out->items[out->count++] = word.text;
        if (!out->own && !out->redirection && (strchr("<>|", *at) || word.has_separator))
            out->redirection = word.text;
        if (!out->spliced && word.is_spliced)
            out->spliced = word.text;
        at = word.end;
        out->quote = word.quote;
        out->is_in_word = !*at;
    }
    if (out->count && *at && !strchr(" \t", at[1]))
        out->tag = at;
    if (why->size == before && strchr(at, '\r'))
        buffer_add_format(why, "%s", flaw_texts[FLAW_RETURN]);
    return why->size == before ? 0 : ERR_INVALID;
}

void words_done(struct words *words)
{
    free(words->bytes);
    *words = (struct words){0};
}
