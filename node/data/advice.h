// SPDX-License-Identifier: Apache-2.0
// The core ends some errors with advice about options that only some commands of quorate have.
// Other commands and front ends remove it, because the coordinator does not know its client.
#ifndef NODE_DATA_ADVICE_H
#define NODE_DATA_ADVICE_H

#include "base/slice.h"

#define ADVICE_FALLBACK ", or allow fallback nodes (omit --strict)"
#define ADVICE_LISTING  ", or use --r one to list what is reachable"
#define ADVICE_TOKEN    "; retry with the same token"
#define ADVICE_LATEST   "; read the key with --latest to find out"

// Only the end of the text is examined, because the rest may quote a key.
static inline struct slice advice_strip(struct slice text)
{
    static const char *const endings[] = {", or use --r ",  ", or use --w ", ", or use --pr ",
                                          ", or use --pw ", ADVICE_FALLBACK, ADVICE_TOKEN,
                                          ADVICE_LATEST,    ADVICE_LISTING};

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        size_t size = strlen(endings[i]), end = text.size;

        while (end && text.data[end - 1] >= '0' && text.data[end - 1] <= '9')
            end--;
        if (end >= size && memcmp(text.data + end - size, endings[i], size) == 0)
            text.size = end - size;
    }
    return text;
}

#endif
