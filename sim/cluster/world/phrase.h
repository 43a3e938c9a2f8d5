// SPDX-License-Identifier: Apache-2.0
// One line of a script, split at its blanks: a command, then bare words and name=value. Whoever
// reads a word marks it, so that a word that nobody knows can be named.
#ifndef SIM_CLUSTER_WORLD_PHRASE_H
#define SIM_CLUSTER_WORLD_PHRASE_H

#include "base/slice.h"

enum { PHRASE_WORDS_MAX = 24, PHRASE_SIZE_MAX = 400 };

struct phrase {
    uint32_t count;
    char *items[PHRASE_WORDS_MAX];
    bool used[PHRASE_WORDS_MAX];
    char text[PHRASE_SIZE_MAX];
};

// The first word is the command, and counts as read. False when the line is too long, or has too
// many words.
bool phrase_split(struct phrase *words, struct slice line);

// The value of name=value; `otherwise` when there is none.
const char *phrase_value(struct phrase *words, const char *name, const char *otherwise);

// True when the bare word stands there.
bool phrase_flag(struct phrase *words, const char *name);

// The next bare word that nobody has used yet; NULL: there is none.
const char *phrase_next(struct phrase *words);

// The word after `word`, which phrase_next has returned, even if it contains '='; NULL: none.
const char *phrase_after(struct phrase *words, const char *word);

// The first word that nobody has used; NULL: there is none.
const char *phrase_unused(const struct phrase *words);

#endif
