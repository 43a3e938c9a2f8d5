// SPDX-License-Identifier: Apache-2.0
// Operations on `struct filter`, the approximate set of a command's keys.
#ifndef NODE_RESP_FILTER_H
#define NODE_RESP_FILTER_H

#include "node/resp/command.h"
#include "node/resp/session.h"

static inline struct filter filter_of(const struct command *command, const struct resp_args *args)
{
    struct key_positions keys = command_key_positions(command, args);
    struct filter filter = {0};

    if (command->flags & COMMAND_ALL)
        memset(filter.words, 0xff, sizeof filter.words);
    for (uint32_t i = keys.first; i < keys.end; i += keys.step)
        filter.only = filter_add(&filter, args->items[i]);
    if (keys.first + keys.step < keys.end)
        filter.only = 0;
    return filter;
}

static inline void filter_join(struct filter *into, const struct filter *from)
{
    for (int i = 0; i < SESSION_FILTER_WORDS; i++)
        into->words[i] |= from->words[i];
}

static inline bool filters_meet(const struct filter *a, const struct filter *b)
{
    uint64_t both = 0;

    for (int i = 0; i < SESSION_FILTER_WORDS; i++)
        both |= a->words[i] & b->words[i];
    return both != 0;
}

#endif
