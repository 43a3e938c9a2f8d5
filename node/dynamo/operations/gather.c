// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/gather.h"

#include "base/array.h"

#include <stdlib.h>

void gather_done(struct gather *gather)
{
    arena_done(&gather->arenas[0]);
    arena_done(&gather->arenas[1]);
    free(gather->records);
    gather->records = NULL;
    gather->count = gather->room = 0;
}

void gather_clear(struct gather *gather)
{
    arena_reset(&gather->arenas[gather->current]);
    gather->count = 0;
    gather->size = 0;
}

static int compare(const struct gathered *a, const struct gathered *b)
{
    int order = slice_compare(a->sorted, b->sorted);

    return order ? order : slice_compare(a->rest, b->rest);
}

int gather_compare(const struct gather *gather, const struct gathered *a, const struct gathered *b)
{
    return gather->backwards ? compare(b, a) : compare(a, b);
}

static int forwards(const void *a, const void *b)
{
    return compare(a, b);
}

static int backwards(const void *a, const void *b)
{
    return compare(b, a);
}

static struct gathered copy(struct arena *arena, const struct gathered *from)
{
    return (struct gathered){arena_copy(arena, from->sorted), arena_copy(arena, from->rest),
                             arena_copy(arena, from->value)};
}

static size_t size_of(const struct gathered *record)
{
    return record->sorted.size + record->rest.size + record->value.size + sizeof *record;
}

void gather_sort(struct gather *gather)
{
    struct arena *to = &gather->arenas[!gather->current];
    uint32_t kept = 0;

    if (gather->count)
        qsort(gather->records, gather->count, sizeof *gather->records,
              gather->backwards ? backwards : forwards);
    gather->size = 0;
    while (kept < gather->count && kept < gather->limit && gather->size < gather->size_max)
        gather->size += size_of(&gather->records[kept++]);
    gather->cut |= kept < gather->count;
    if (kept < gather->count) {
        for (uint32_t i = 0; i < kept; i++)
            gather->records[i] = copy(to, &gather->records[i]);
        arena_reset(&gather->arenas[gather->current]);
        gather->current = !gather->current;
    }
    gather->count = kept;
}

// What is held may grow to twice what is wanted before it is sorted again.
void gather_add(struct gather *gather, const struct gathered *record)
{
    array_reserve(gather->records, gather->count, gather->room, 64);
    gather->records[gather->count++] = copy(&gather->arenas[gather->current], record);
    gather->size += size_of(record);
    if (gather->size > 2 * gather->size_max || gather->count > 2 * (uint64_t)gather->limit + 64)
        gather_sort(gather);
}
