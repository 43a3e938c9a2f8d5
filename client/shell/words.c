// SPDX-License-Identifier: Apache-2.0
#include "client/shell/words.h"

#include "base/check.h"
#include "base/err.h"

#include <stdlib.h>

enum { WORD_SIZE_MAX = 128 << 10 }; // the limit of Linux for an argument, with its NUL

// Copies one word without its quotes; moves both ends. Returns a quote that stays open, or 0.
static char word_copy(const char **from, char **to)
{
    const char *at = *from;
    char quote = 0;

    for (; *at && (quote || !strchr(" \t", *at)); at++) {
        if (*at == quote)
            quote = 0;
        else if (!quote && strchr("'\"", *at))
            quote = *at;
        else if (*at == '\\' && quote != '\'' && at[1])
            *(*to)++ = *++at;
        else
            *(*to)++ = *at;
    }
    *(*to)++ = 0;
    *from = at;
    return quote;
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
    const char *at;
    char *to;

    *out = (struct words){.bytes = memory_new(strlen(line) + 2)};
    to = out->bytes;
    at = marks_read(line, out);
    while (*(at += strspn(at, " \t")) && *at != '#') {
        if (out->count == WORDS_MAX)
            return buffer_add_format(why, "more than %d words", WORDS_MAX), ERR_INVALID;
        out->items[out->count++] = to;
        out->quote = word_copy(&at, &to);
        out->is_in_word = !*at;
        if (to - out->items[out->count - 1] > WORD_SIZE_MAX)
            return buffer_add_format(why, "a word has 128 KiB or more: use put KEY @FILE"),
                   ERR_INVALID;
        if (out->quote)
            return buffer_add_format(why, "unterminated quote"), ERR_INVALID;
    }
    return 0;
}

void words_done(struct words *words)
{
    free(words->bytes);
    *words = (struct words){0};
}
