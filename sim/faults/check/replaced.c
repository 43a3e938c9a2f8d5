// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/replaced.h"

#include "node/data/counter.h"

struct replacement {
    struct dot write;
    struct clock versions;
    struct clock kept; // these dots remain in `versions` if it is compacted
    const struct replacement *earlier;
};

struct replaced_key {
    struct clock writes;
    struct clock versions;
    const struct replacement *newest;
};

void replaced_done(struct replaced *replaced)
{
    table_done(&replaced->by_key);
    arena_done(&replaced->arena);
}

static bool is_put_with_reset(const struct delta *delta)
{
    const struct run *dots = delta->dots.runs;

    if (delta->dots.count != 1 || clock_size(&delta->dots) != 2)
        return false;
    for (uint32_t i = 0; i < delta->count; i++) {
        if (dot_compare(delta->versions[i].dot, (struct dot){dots->actor, dots->last}) == 0)
            return version_is_reset(&delta->versions[i]);
    }
    return false;
}

// Only the first apply of a dot shows what that write replaced. Anti-entropy sends the dot again
// with the sender's whole context.
void replaced_note(struct replaced *replaced, const struct key *key, const struct delta *delta)
{
    struct replaced_key *entry = table_find(&replaced->by_key, key->high);
    struct arena arena = {0};
    struct clock own = clock_in(&arena), context = clock_in(&arena);
    struct dot write;

    if (clock_size(&delta->dots) != 1 && !is_put_with_reset(delta))
        return;
    write = (struct dot){delta->dots.runs[0].actor, delta->dots.runs[0].first};
    if (!entry) {
        entry = arena_new(&replaced->arena, sizeof *entry);
        entry->writes = entry->versions = clock_in(&replaced->arena);
        table_set(&replaced->by_key, key->high, entry);
    }
    for (uint32_t i = 0; i < delta->count; i++)
        (void)clock_add(&own, delta->versions[i].dot);
    clock_copy(&context, &delta->context);
    clock_subtract(&context, &own);
    clock_join(&entry->versions, &context);
    if (!clock_contains(&entry->writes, write)) {
        struct replacement *next = arena_alloc(&replaced->arena, sizeof *next);

        *next = (struct replacement){write, clock_in(&replaced->arena), clock_in(&replaced->arena),
                                     entry->newest};
        clock_copy(&next->versions, &context);
        clock_copy(&next->kept, &own);
        entry->newest = next;
        (void)clock_add(&entry->writes, write);
    }
    arena_done(&arena);
}

bool replaced_anywhere(const struct replaced *replaced, const struct key *key, struct dot version)
{
    const struct replaced_key *entry = table_find(&replaced->by_key, key->high);

    return entry && clock_contains(&entry->versions, version);
}

bool replaced_within(const struct replaced *replaced, const struct key *key, struct dot version,
                     const struct clock *writes)
{
    const struct replaced_key *entry = table_find(&replaced->by_key, key->high);

    for (const struct replacement *at = entry ? entry->newest : NULL; at; at = at->earlier) {
        if (clock_contains(&at->versions, version) && !clock_contains(&at->kept, version) &&
            clock_contains(writes, at->write))
            return true;
    }
    return false;
}
