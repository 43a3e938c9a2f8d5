// SPDX-License-Identifier: Apache-2.0
// A place is a u8 state. CURSOR_NEW adds a u8 reason and a varint stalled_ms. CURSOR_SCAN and
// CURSOR_LOG add u8 flags, u64 member, varint disk, varint hint, the clock `done`, and then the
// parts that the flags announce, in the order of the flags.
//
// CURSOR_LOG has no `after`, and stores `actor` and `position` in its bytes. In a stored
// cursor, those can be another member's, so the actor's spare bits identify the member.
//
// `is_whole` is stored as HAS_DUE with an empty clock.
#include "node/data/feed/cursor.h"

#include "base/err.h"
#include "node/data/hash.h"

#include <assert.h>

enum { VERSION_ABSOLUTE = 1, VERSION_RELATIVE = 2, SUM_SIZE = 8 };
enum {
    HAS_AFTER = 1,
    HAS_SHOWN = 2,
    HAS_DUE = 4,
    HAS_STALL = 8,
    HAS_GOAL = 16,
    DAMAGED = 32,
    HAS_UNSURE = 64,
    HAS_RESENT = 128
};
static_assert(TREE_KEY_SIZE == 2 * sizeof(uint64_t), "an actor and a position replace `after`");

struct cursor_place cursor_place_in(struct arena *arena, enum cursor_state state)
{
    struct clock empty = clock_in(arena);

    return (struct cursor_place){.state = state,
                                 .done = empty,
                                 .shown = empty,
                                 .due = empty,
                                 .goal = empty,
                                 .resent.shown = empty};
}

void cursor_place_copy(struct cursor_place *into, const struct cursor_place *from)
{
    struct cursor_place copy = *from;

    copy.done = into->done;
    copy.shown = into->shown;
    copy.due = into->due;
    copy.goal = into->goal;
    copy.resent.shown = into->resent.shown;
    clock_copy(&copy.resent.shown, &from->resent.shown);
    clock_copy(&copy.done, &from->done);
    clock_copy(&copy.shown, &from->shown);
    clock_copy(&copy.due, &from->due);
    clock_copy(&copy.goal, &from->goal);
    *into = copy;
}

static unsigned flags_of(const struct cursor_place *place)
{
    bool has_after = place->state == CURSOR_LOG ? place->position > 0 : place->has_after;

    return (has_after ? HAS_AFTER : 0U) |
           (clock_equal(&place->shown, &place->done) ? 0U : HAS_SHOWN) |
           (place->due.count || place->is_whole ? HAS_DUE : 0U) |
           (place->stalled_ms ? HAS_STALL : 0U) | (place->goal.count ? HAS_GOAL : 0U) |
           (place->is_damaged ? DAMAGED : 0U) | (place->unsure ? HAS_UNSURE : 0U) |
           (place->resent.count ? HAS_RESENT : 0U);
}

static void resent_write(const struct cursor_resent *resent, struct buffer *out)
{
    clock_encode(&resent->shown, out);
    buffer_add_u64(out, resent->after);
    buffer_add_u8(out, resent->count);
    for (uint32_t i = 0; i < resent->count; i++)
        buffer_add_u64(out, resent->keys[i]);
}

// Returns the place that this one is relative to, and makes this one its successor.
static const struct cursor_place *previous_swap(struct table *previous,
                                                const struct cursor_place *place)
{
    static const struct cursor_place none;
    const struct cursor_place *found;

    if (!previous || place->state != CURSOR_LOG)
        return &none;
    found = table_find(previous, place->member);
    table_set(previous, place->member, (void *)place);
    return found ? found : &none;
}

void cursor_place_encode(const struct cursor_place *place, struct table *previous,
                         struct buffer *out)
{
    const struct cursor_place *base = previous_swap(previous, place);
    unsigned flags = flags_of(place);

    buffer_add_u8(out, (uint8_t)place->state);
    if (place->state == CURSOR_NEW) {
        buffer_add_u8(out, (uint8_t)place->reason);
        buffer_add_varint(out, place->stalled_ms);
    }
    if (place->state < CURSOR_SCAN)
        return;
    buffer_add_u8(out, (uint8_t)flags);
    buffer_add_u64(out, place->member);
    buffer_add_varint(out, place->disk);
    buffer_add_varint(out, place->hint ^ base->hint);
    clock_encode(&place->done, out);
    if (flags & HAS_AFTER && place->state == CURSOR_LOG) {
        buffer_add_u64(out, (place->member & ~ERA_LIFE_BITS) | place->actor);
        buffer_add_u64(out, place->position ^ base->position);
    } else if (flags & HAS_AFTER) {
        buffer_add(out, place->after, TREE_KEY_SIZE);
    }
    if (flags & HAS_SHOWN)
        clock_encode(&place->shown, out);
    if (flags & HAS_DUE) {
        clock_encode(&place->due, out);
        buffer_add_varint(out, place->due_end);
        buffer_add_u8(out, place->tried);
        buffer_add_varint(out, place->generation);
    }
    if (flags & HAS_STALL)
        buffer_add_varint(out, place->stalled_ms);
    if (flags & HAS_GOAL)
        clock_encode(&place->goal, out);
    if (flags & HAS_RESENT)
        resent_write(&place->resent, out);
    if (flags & HAS_UNSURE)
        buffer_add_u8(out, place->unsure);
}

static void clock_read(struct reader *reader, struct clock *out)
{
    if (clock_decode(reader, out))
        reader->failed = true;
}

static void resent_read(struct reader *reader, struct cursor_resent *out)
{
    clock_read(reader, &out->shown);
    out->after = reader_u64(reader);
    out->count = reader_u8(reader);
    reader->failed |= !out->count || out->count > RESENT_KEYS_MAX;
    for (uint32_t i = 0; !reader->failed && i < out->count; i++)
        out->keys[i] = reader_u64(reader);
}

static void progress_read(struct reader *reader, struct table *previous, struct cursor_place *out)
{
    unsigned flags = reader_u8(reader);
    const struct cursor_place *base;
    struct slice after;

    out->member = reader_u64(reader);
    base = previous_swap(previous, out);
    out->disk = reader_varint(reader);
    out->hint = reader_varint(reader) ^ base->hint;
    clock_read(reader, &out->done);
    after = reader_slice(reader, flags & HAS_AFTER ? TREE_KEY_SIZE : 0);
    out->has_after = after.size > 0 && out->state == CURSOR_SCAN;
    if (out->has_after) {
        memcpy(out->after, after.data, TREE_KEY_SIZE);
    } else if (after.size && (bytes_u64(after.data) ^ out->member) <= ERA_LIFE_BITS) {
        out->actor = bytes_u64(after.data) & ERA_LIFE_BITS;
        out->position = bytes_u64(after.data + sizeof out->actor) ^ base->position;
    }
    if (flags & HAS_SHOWN)
        clock_read(reader, &out->shown);
    else
        clock_copy(&out->shown, &out->done);
    if (flags & HAS_DUE) {
        clock_read(reader, &out->due);
        out->is_whole = !out->due.count;
        out->due_end = reader_varint(reader);
        out->tried = reader_u8(reader);
        out->generation = reader_varint(reader);
    }
    out->stalled_ms = flags & HAS_STALL ? reader_varint(reader) : 0;
    if (flags & HAS_GOAL)
        clock_read(reader, &out->goal);
    if (flags & HAS_RESENT)
        resent_read(reader, &out->resent);
    out->is_damaged = flags & DAMAGED;
    out->unsure = flags & HAS_UNSURE ? reader_u8(reader) : 0;
}

int cursor_place_decode(struct reader *reader, struct table *previous, struct arena *arena,
                        struct cursor_place *out)
{
    uint8_t state = reader_u8(reader);
    uint8_t reason = state == CURSOR_NEW ? reader_u8(reader) : 0;

    if (state > CURSOR_LOG || reason > FEED_UNREACHABLE)
        return ERR_PROTOCOL;
    *out = cursor_place_in(arena, (enum cursor_state)state);
    out->reason = (enum feed_reason)reason;
    if (state == CURSOR_NEW)
        out->stalled_ms = reader_varint(reader);
    if (state >= CURSOR_SCAN)
        progress_read(reader, previous, out);
    return reader->failed ? ERR_PROTOCOL : 0;
}

void cursor_double(struct cursor *cursor, uint32_t shards, struct arena *arena)
{
    struct cursor_place *places;

    if (shards <= cursor->shards)
        return;
    places = arena_alloc(arena, shards * sizeof *places);
    for (uint32_t shard = 0; shard < shards; shard++) {
        places[shard] = cursor_place_in(arena, CURSOR_NONE);
        cursor_place_copy(&places[shard], &cursor->places[shard & (cursor->shards - 1)]);
    }
    cursor->places = places;
    cursor->shards = shards;
}

void cursor_provisional_encode(const struct cursor_provisional *entry, struct buffer *out)
{
    buffer_add_varint(out, entry->key.size);
    buffer_add_slice(out, entry->key);
    buffer_add_u64(out, entry->dot.actor);
    buffer_add_varint(out, entry->dot.counter);
}

bool cursor_provisional_next(struct reader *reader, struct cursor_provisional *out)
{
    if (!reader_left(reader))
        return false;
    out->key = reader_slice(reader, reader_varint(reader));
    out->dot.actor = reader_u64(reader);
    out->dot.counter = reader_varint(reader);
    reader->failed |= !out->key.size || !out->dot.counter;
    return !reader->failed;
}

static void head_write(const struct cursor *cursor, struct buffer *out)
{
    buffer_add_u8(out, VERSION_RELATIVE);
    buffer_add_u64(out, cursor->cluster);
    buffer_add_u64(out, cursor->filter);
    buffer_add_varint(out, cursor->epoch);
    buffer_add_varint(out, cursor->shards);
    buffer_add_varint(out, cursor->marked_ms);
    buffer_add_varint(out, cursor->goal_ms);
}

void cursor_encode_relative(const struct cursor *cursor, struct sections *out)
{
    struct table previous = {0};

    head_write(cursor, &out->bytes);
    sections_end(out);
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        cursor_place_encode(&cursor->places[shard], &previous, &out->bytes);
        sections_end(out);
    }
    buffer_add_slice(&out->bytes, cursor->provisional);
    sections_end(out);
    buffer_add_u64(&out->bytes, hash_64(buffer_slice(&out->bytes)));
    sections_end(out);
    table_done(&previous);
}

static int places_read(struct reader *reader, struct table *previous, struct arena *arena,
                       struct cursor *cursor)
{
    cursor->places = arena_alloc(arena, cursor->shards * sizeof *cursor->places);
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        struct cursor_place *place = &cursor->places[shard];

        if (cursor_place_decode(reader, previous, arena, place) || place->state == CURSOR_NOW)
            return ERR_INVALID;
        cursor->runs += place->done.count + place->shown.count + place->due.count +
                        place->goal.count + place->resent.shown.count;
        if (cursor->runs > cursor_runs_max(cursor->shards))
            return ERR_INVALID;
    }
    return 0;
}

int cursor_decode(struct slice bytes, struct arena *arena, struct cursor *out)
{
    struct slice body = slice_of(bytes.data, bytes.size > SUM_SIZE ? bytes.size - SUM_SIZE : 0);
    struct reader reader = reader_of(body);
    struct cursor cursor = {0};
    struct table previous = {0};
    uint8_t version = reader_u8(&reader);
    uint64_t shards;
    int err;

    if ((version != VERSION_ABSOLUTE && version != VERSION_RELATIVE) ||
        hash_64(body) != bytes_u64(body.data + body.size))
        return ERR_INVALID;
    cursor.cluster = reader_u64(&reader);
    cursor.filter = reader_u64(&reader);
    cursor.epoch = reader_varint(&reader);
    shards = reader_varint(&reader);
    cursor.marked_ms = reader_varint(&reader);
    cursor.goal_ms = reader_varint(&reader);
    if (!shards || shards > SHARDS_MAX || shards & (shards - 1) || shards > reader_left(&reader))
        return ERR_INVALID;
    cursor.shards = (uint32_t)shards;
    err = places_read(&reader, version == VERSION_RELATIVE ? &previous : NULL, arena, &cursor);
    table_done(&previous);
    if (err)
        return err;
    cursor.provisional = arena_copy(
        arena, slice_of(body.data + body.size - reader_left(&reader), reader_left(&reader)));
    for (struct cursor_provisional entry; cursor_provisional_next(&reader, &entry);)
        ;
    if (!reader_finished(&reader))
        return ERR_INVALID;
    *out = cursor;
    return 0;
}
