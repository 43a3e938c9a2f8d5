// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/world/phrase.h"

#include <stdio.h>

bool phrase_split(struct phrase *words, struct slice line)
{
    char *rest = words->text;
    char *word;

    *words = (struct phrase){0};
    snprintf(words->text, sizeof words->text, "%.*s", (int)line.size, (const char *)line.data);
    while (words->count < PHRASE_WORDS_MAX && (word = strsep(&rest, " "))) {
        if (*word)
            words->items[words->count++] = word;
    }
    words->used[0] = true;
    return !rest && line.size < sizeof words->text;
}

const char *phrase_value(struct phrase *words, const char *name, const char *otherwise)
{
    size_t size = strlen(name);

    for (uint32_t i = 1; i < words->count; i++) {
        if (strncmp(words->items[i], name, size) == 0 && words->items[i][size] == '=') {
            words->used[i] = true;
            return words->items[i] + size + 1;
        }
    }
    return otherwise;
}

bool phrase_flag(struct phrase *words, const char *name)
{
    for (uint32_t i = 1; i < words->count; i++) {
        if (strcmp(words->items[i], name) == 0) {
            words->used[i] = true;
            return true;
        }
    }
    return false;
}

const char *phrase_next(struct phrase *words)
{
    for (uint32_t i = 1; i < words->count; i++) {
        if (!words->used[i] && !strchr(words->items[i], '=')) {
            words->used[i] = true;
            return words->items[i];
        }
    }
    return NULL;
}

const char *phrase_unused(const struct phrase *words)
{
    for (uint32_t i = 0; i < words->count; i++) {
        if (!words->used[i])
            return words->items[i];
    }
    return NULL;
}

const char *phrase_after(struct phrase *words, const char *word)
{
    for (uint32_t i = 1; i < words->count; i++) {
        if (words->items[i - 1] != word)
            continue;
        words->used[i] = true;
        return words->items[i];
    }
    return NULL;
}
