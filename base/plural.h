// SPDX-License-Identifier: Apache-2.0
// A number with its noun, for messages: printf("%s", count_of(n, "key").text).
#ifndef BASE_PLURAL_H
#define BASE_PLURAL_H

#include <inttypes.h>
#include <stdio.h>

struct counted_noun {
    char text[64];
};

// "1 key", "2 keys". The noun's plural ends in s.
static inline struct counted_noun count_of(uint64_t count, const char *noun)
{
    struct counted_noun counted;

    (void)snprintf(counted.text, sizeof counted.text, "%" PRIu64 " %s%s", count, noun,
                   count == 1 ? "" : "s");
    return counted;
}

#endif
