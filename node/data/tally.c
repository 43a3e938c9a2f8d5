// SPDX-License-Identifier: Apache-2.0
// A replica's versions follow from the set of deltas that it knows, and its clock names that set.
// So one whose clock covers another's holds what both hold merged, unless either knows some objects
// beyond its clock. And whatever the clocks say, equal versions are their own merge.
#include "node/data/tally.h"

#include "base/err.h"
#include "node/data/typed.h"

enum { HAS_RESTS = 1, HAS_SCORED = 2 };

static uint64_t *place_of(struct tally *tally, enum group_kind kind)
{
    return kind == GROUP_HASH     ? &tally->fields
           : kind == GROUP_SET    ? &tally->members
           : kind == GROUP_SORTED ? &tally->scored
                                  : &tally->texts;
}

void tally_note(struct tally *tally, const struct key *key, const struct version *versions,
                uint32_t count, int one)
{
    struct typed_view view;

    typed_view(versions, count, &view);
    if (view.kind != TYPED_NOTHING)
        *place_of(tally, group_kind_of(key->key)) += (uint64_t)one;
    for (uint32_t i = 0; i < count; i++) {
        struct version version = {.dot = versions[i].dot}; // replicas drop what expires alike here

        tally->digest ^= version_digest(key->low, key->high, &version);
    }
}

uint64_t tally_of(const struct tally *tally, enum group_kind kind)
{
    struct tally copy = *tally;

    return *place_of(&copy, kind);
}

// ---- what replicas say --------------------------------------------------------------------------

void tallied_encode(const struct tallied *tallied, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)tallied->state);
    buffer_add_u8(out, (tallied->rests ? HAS_RESTS : 0) | (tallied->tally.scored ? HAS_SCORED : 0));
    buffer_add_varint(out, tallied->tally.texts);
    buffer_add_varint(out, tallied->tally.fields);
    buffer_add_varint(out, tallied->tally.members);
    if (tallied->tally.scored)
        buffer_add_varint(out, tallied->tally.scored);
    buffer_add_u64(out, tallied->tally.digest);
    clock_encode(&tallied->clock, out);
}

int tallied_decode(struct reader *reader, struct arena *arena, struct tallied *out)
{
    struct tallied tallied = {.clock = clock_in(arena)};
    uint8_t state = reader_u8(reader);
    uint8_t flags = reader_u8(reader);

    tallied.tally.texts = reader_varint(reader);
    tallied.tally.fields = reader_varint(reader);
    tallied.tally.members = reader_varint(reader);
    tallied.tally.scored = flags & HAS_SCORED ? reader_varint(reader) : 0;
    tallied.tally.digest = reader_u64(reader);
    if (state > TALLIED_NOT || (flags & ~HAS_RESTS) != (tallied.tally.scored ? HAS_SCORED : 0) ||
        reader->failed || clock_decode(reader, &tallied.clock))
        return ERR_PROTOCOL;
    tallied.state = (enum tallied_state)state;
    tallied.rests = flags & HAS_RESTS;
    *out = tallied;
    return 0;
}

static bool says_for(const struct tallied *one, const struct tallied *other)
{
    if (one->tally.digest == other->tally.digest)
        return true;
    // Of equal clocks and unequal versions one has lost something: then all must be looked at.
    return !one->rests && !other->rests && clock_covers(&one->clock, &other->clock) &&
           !clock_covers(&other->clock, &one->clock);
}

int tallied_decide(const struct tallied *answers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t agree = 0;

        for (uint32_t k = 0; k < count; k++)
            agree += says_for(&answers[i], &answers[k]);
        if (agree == count)
            return (int)i;
    }
    return -1;
}
