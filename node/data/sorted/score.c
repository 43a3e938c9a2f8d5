// SPDX-License-Identifier: Apache-2.0
#include "node/data/sorted/score.h"

#include "node/data/typed.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { INPUT_MAX = 1100 }; // enough for all the digits of any double

static bool parse(struct slice text, bool is_strict, double *out)
{
    char copy[INPUT_MAX + 1], *end;
    int64_t integer;
    double score;

    if (typed_integer(text, &integer)) {
        *out = (double)integer;
        return true;
    }
    if (text.size > INPUT_MAX || (is_strict && (!text.size || text.data[0] <= ' ')))
        return false;
    if (text.size)
        memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    errno = 0;
    score = strtod(copy, &end);
    if (end != copy + text.size || isnan(score) ||
        (is_strict && errno == ERANGE && (isinf(score) || score == 0)))
        return false;
    *out = score == 0 ? 0 : score;
    return true;
}

bool score_parse(struct slice text, double *out)
{
    return parse(text, true, out);
}

bool score_parse_bound(struct slice text, double *out)
{
    return parse(text, false, out);
}

struct slice score_format(double score, char memory[SCORE_TEXT_MAX])
{
    bool is_integer = score > -1e17 && score < 1e17 && score == (double)(int64_t)score;
    int size = is_integer ? snprintf(memory, SCORE_TEXT_MAX, "%" PRId64, (int64_t)score)
                          : snprintf(memory, SCORE_TEXT_MAX, "%.17g", score);

    return slice_of(memory, (size_t)size);
}

// Positive doubles sort like their bits, and negative ones in the opposite order.
struct slice score_position(struct arena *arena, double score, struct slice member)
{
    const uint64_t sign = UINT64_C(1) << 63;
    uint8_t *position = arena_alloc(arena, 1 + SCORE_SIZE + member.size);
    uint64_t bits;

    memcpy(&bits, &score, sizeof bits);
    position[0] = GROUP_ALIAS;
    bytes_put_u64_big(position + 1, bits & sign ? ~bits : bits | sign);
    if (member.size)
        memcpy(position + 1 + SCORE_SIZE, member.data, member.size);
    return slice_of(position, 1 + SCORE_SIZE + member.size);
}

struct slice member_position(struct arena *arena, struct slice key, struct slice score)
{
    struct slice group, rest;
    double number;

    if (group_decode(key, &group, &rest) || !rest.size || rest.data[0] != GROUP_SORTED ||
        group.size + rest.size + SCORE_SIZE > GROUP_SIZE_MAX || !score_parse(score, &number))
        return (struct slice){0};
    return score_position(arena, number, slice_of(rest.data + 1, rest.size - 1));
}

// Empty if the value is not a score.
static struct slice alias_of(struct arena *arena, struct slice key, struct slice value)
{
    size_t size = key.size + SCORE_SIZE;
    struct slice position = {0};
    uint8_t *alias;

    if (typed_is_text(value))
        position = member_position(arena, key, slice_of(value.data + 1, value.size - 1));
    if (!position.size)
        return position;
    alias = memcpy(arena_alloc(arena, size), key.data, size - position.size);
    memcpy(alias + size - position.size, position.data, position.size);
    return slice_of(alias, size);
}

struct aliases aliases_of(struct arena *arena, struct slice bucket, struct slice key,
                          const struct object *object)
{
    struct aliases aliases = {0};

    if (!object->count || !record_is_scored(bucket, key))
        return aliases;
    aliases.keys = arena_alloc(arena, object->count * sizeof *aliases.keys);
    for (uint32_t i = 0; i < object->count; i++) {
        struct slice alias = alias_of(arena, key, object->versions[i].value);

        if (alias.size && !aliases_have(aliases, alias))
            aliases.keys[aliases.count++] = alias;
    }
    return aliases;
}

bool aliases_have(struct aliases aliases, struct slice key)
{
    for (uint32_t i = 0; i < aliases.count; i++) {
        if (slice_equal(aliases.keys[i], key))
            return true;
    }
    return false;
}

struct slice alias_resolve(struct arena *arena, struct slice bucket, struct slice key)
{
    struct slice group, rest;
    uint8_t *member;
    size_t front;

    if (!record_is_alias(bucket, key) || group_decode(key, &group, &rest) ||
        rest.size <= SCORE_SIZE)
        return key;
    front = key.size - rest.size;
    member = memcpy(arena_alloc(arena, key.size), key.data, front);
    memcpy(member + front, rest.data + SCORE_SIZE, rest.size - SCORE_SIZE);
    member[front] = GROUP_SORTED;
    return slice_of(member, key.size - SCORE_SIZE);
}
