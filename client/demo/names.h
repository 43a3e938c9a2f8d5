// SPDX-License-Identifier: Apache-2.0
// Reads the names of the demo's nodes.
#ifndef CLIENT_DEMO_NAMES_H
#define CLIENT_DEMO_NAMES_H

#include "client/shell/words.h"

enum { NODES_MAX = 9 };

// "n3" is 2. ERR_INVALID: `why` gets a sentence with the names that there are.
int words_read_node(const char *text, uint32_t count, uint32_t *out, struct buffer *why);

// "n1,n2 | n3,n4,n5", from the second word on: which nodes are together. Those that are not named
// are a side of their own. ERR_INVALID: `why` gets a sentence.
int words_read_sides(const struct words *words, uint32_t count, uint32_t out[NODES_MAX],
                     struct buffer *why);

#endif
