// SPDX-License-Identifier: Apache-2.0
// Patterns as KEYS and MATCH take them: * ? [a-z] [^a-z] and \ in front of what is meant as it is.
#ifndef NODE_RESP_LISTING_GLOB_H
#define NODE_RESP_LISTING_GLOB_H

#include "base/arena.h"

enum { GLOB_TEXT_MAX = 2048 }; // bytes; no key, field or member is longer

struct glob;

// Takes time linear in the pattern and at most 70 KB of the arena. The pattern is not kept.
const struct glob *glob_compile(struct arena *arena, struct slice pattern);

// Takes time linear in the text, whatever the pattern.
bool glob_matches(const struct glob *glob, struct slice text);

#endif
