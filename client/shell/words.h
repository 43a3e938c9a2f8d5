// SPDX-License-Identifier: Apache-2.0
// What was typed, as words.
#ifndef CLIENT_SHELL_WORDS_H
#define CLIENT_SHELL_WORDS_H

#include "base/buffer.h"

enum { WORDS_MAX = 64 };

struct words {
    char *items[WORDS_MAX + 1]; // NULL behind the last, as exec wants it
    int count;
    bool own;        // began with a backslash: a word of the shell, not of the command line
    bool refused;    // "! " stood before it: it is to fail
    char quote;      // that the last word leaves open, or 0
    bool is_in_word; // the line ends inside its last word
    // Accepted, but probably not meant:
    const char *redirection; // the first word with a bare ; && or lone &, or a leading < > |
    const char *spliced;     // the first word with a quote that opens or closes inside it, or NULL
    const char *tag;         // in the line: a comment after words, with no space after its #
    char *bytes;
};

// Splits a line by the quoting rules in quorate(1). No words at all are no error. ERR_INVALID: a
// word would not mean what it shows, and `why` gets a sentence. words_done in any case.
int words_split(const char *line, struct words *out, struct buffer *why);
void words_done(struct words *words);

#endif
