// SPDX-License-Identifier: Apache-2.0
#include "node/data/planner/sample.h"

#include "base/check.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdlib.h>

enum { LISTED_MAX = 768 }; // shards; they fit into STEPS_SIZE_MAX

uint32_t sample_load(double reads, double writes, uint32_t replicas)
{
    uint32_t quorum = replicas / 2 + 1;
    double load = writes + reads * quorum / replicas + 0.5;

    return load < UINT32_MAX ? (uint32_t)load : UINT32_MAX;
}

static int descending(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left < right) - (left > right);
}

void sample_write_step(const struct load_sample *sample, const struct topology *topology,
                       struct buffer *out)
{
    uint32_t shards = topology->shards;
    uint64_t *ranked = memory_new(shards * sizeof *ranked);
    uint64_t rest = 0;

    for (uint32_t shard = 0; shard < shards; shard++)
        ranked[shard] = (uint64_t)sample->loads[shard] << 32 | shard;
    qsort(ranked, shards, sizeof *ranked, descending);
    for (uint32_t i = LISTED_MAX; i < shards; i++)
        rest += ranked[i] >> 32;
    if (shards > LISTED_MAX)
        rest = (rest + (shards - LISTED_MAX) / 2) / (shards - LISTED_MAX);
    buffer_add_format(out, STEP_BALANCE " shards=%" PRIu32 ",first=%" PRIu32 ",rest=%" PRIu64,
                      shards, sample->first_percent, rest);
    for (uint32_t i = 0; i < shards && i < LISTED_MAX; i++)
        buffer_add_format(out, ",%" PRIu32 "=%" PRIu64, (uint32_t)ranked[i], ranked[i] >> 32);
    for (uint32_t i = 0; sample->is_full && i < topology->member_count; i++) {
        if (sample->is_full[i])
            buffer_add_format(out, ",full=%016" PRIx64, topology->members[i].id);
    }
    free(ranked);
}

// Takes the text up to the next `end`, and skips that.
static const char *part_take(const char **text, const char *end, struct arena *arena)
{
    size_t size = strcspn(*text, end);
    const char *part = arena_text(arena, "%.*s", (int)size, *text);

    *text += size + ((*text)[size] != 0);
    return part;
}

static bool named_take(const char **text, const char *name, uint64_t max, struct arena *arena,
                       uint64_t *out)
{
    return strcmp(part_take(text, "=", arena), name) == 0 &&
           text_read_u64(part_take(text, ",", arena), 0, max, out) == 0;
}

const char *sample_read(const char *text, const struct topology *topology, struct arena *arena,
                        struct load_sample *out)
{
    static const char malformed[] =
        "the sample is malformed: quorate cluster plan balance takes one";
    uint32_t *loads = arena_alloc(arena, topology->shards * sizeof *loads);
    bool *is_full = arena_new(arena, topology->member_count * sizeof *is_full);
    uint64_t shards, first, rest;

    if (!named_take(&text, "shards", UINT32_MAX, arena, &shards) ||
        !named_take(&text, "first", FIRST_PERCENT_MAX, arena, &first) ||
        !named_take(&text, "rest", UINT32_MAX, arena, &rest))
        return malformed;
    if (shards != topology->shards)
        return "the load was measured for another number of shards: balance after the doubling";
    for (uint32_t shard = 0; shard < shards; shard++)
        loads[shard] = (uint32_t)rest;
    while (*text) {
        const char *name = part_take(&text, "=", arena), *value = part_take(&text, ",", arena);
        uint64_t shard, number;

        if (!text_read_u64(name, 0, shards - 1, &shard) &&
            !text_read_u64(value, 0, UINT32_MAX, &number))
            loads[shard] = (uint32_t)number;
        else if (strcmp(name, "full") != 0 || text_read_id(slice_of_text(value), &number))
            return malformed;
        else if (topology_member(topology, number) >= 0)
            is_full[topology_member(topology, number)] = true;
    }
    *out = (struct load_sample){loads, (uint32_t)first, is_full};
    return NULL;
}

const char *samples_omit(const char *steps, struct arena *arena)
{
    char *shown = arena_new(arena, strlen(steps) + 1), *end = shown;

    while (*steps) {
        size_t size = strcspn(steps, "\n"), name = strlen(STEP_BALANCE);
        size_t kept = strncmp(steps, STEP_BALANCE " ", name + 1) == 0 ? name : size;

        memcpy(end, steps, kept);
        end += kept;
        steps += size;
        if (*steps)
            *end++ = *steps++;
    }
    return shown;
}
