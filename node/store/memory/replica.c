// SPDX-License-Identifier: Apache-2.0
// The invariant: floor and dot log are disjoint and together they are the clock. So "is it still
// in the log" can be asked of two clocks, without touching an entry.
#include "node/store/memory/replica.h"

#include "base/buffer.h"
#include "base/check.h"
#include "base/err.h"
#include "node/data/expiry/renewal.h"

#include <stdlib.h>

void replica_done(struct replica *replica)
{
    clock_done(&replica->clock);
    clock_done(&replica->floor);
    for (uint32_t i = 0; i < replica->fill_count; i++)
        clock_done(&replica->fills[i].start);
    timetable_done(&replica->timetable);
    free(replica->fills);
    replica->fills = NULL;
    replica->fill_count = 0;
}

bool replica_is_blank(const struct replica *replica)
{
    return replica->clock.count == 0 && replica->keys == 0 && replica->rests == 0 &&
           !replica->unlisted && replica->fill_count == 0 && !replica->born;
}

// ---------------------------------------------------------------- its record

enum {
    FLAG_BORN = 1,
    FLAG_FILLING = 2,
    FLAG_RESTS = 4,
    FLAG_FILLS = 8,
    FLAG_UNCOUNTED = 16,
    FLAGS = 32
};

void replica_record_encode(const struct replica *replica, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)(replica->born * FLAG_BORN | replica->filling * FLAG_FILLING |
                                 (replica->rests > 0) * FLAG_RESTS |
                                 (replica->fill_count > 0) * FLAG_FILLS |
                                 replica->uncounted * FLAG_UNCOUNTED));
    buffer_add_varint(out, replica->keys);
    buffer_add_varint(out, replica->bytes);
    buffer_add_varint(out, replica->expiring);
    buffer_add_u64(out, replica->digest);
    clock_encode(&replica->clock, out);
    if (replica->rests)
        buffer_add_varint(out, replica->rests);
    if (replica->fill_count)
        buffer_add_u8(out, (uint8_t)replica->fill_count);
    for (uint32_t i = 0; i < replica->fill_count; i++) {
        buffer_add_u8(out, replica->fills[i].moved);
        buffer_add(out, replica->fills[i].cursor, TREE_KEY_SIZE);
        clock_encode(&replica->fills[i].start, out);
    }
}

static bool fill_decode(struct reader *reader, struct fill *out)
{
    static const uint8_t nothing[TREE_KEY_SIZE];
    uint8_t moved = reader_u8(reader);
    struct slice cursor = reader_slice(reader, TREE_KEY_SIZE);

    if (reader->failed || moved > 1 || (!moved && memcmp(cursor.data, nothing, TREE_KEY_SIZE) != 0))
        return false;
    out->moved = moved;
    memcpy(out->cursor, cursor.data, TREE_KEY_SIZE);
    return clock_decode(reader, &out->start) == 0;
}

int replica_record_decode(struct slice body, struct replica *out)
{
    struct reader reader = reader_of(body);
    uint8_t flags = reader_u8(&reader);
    struct replica replica = {.born = flags & FLAG_BORN,
                              .filling = flags & FLAG_FILLING,
                              .uncounted = flags & FLAG_UNCOUNTED};
    uint8_t fills;
    bool sound;

    replica.keys = reader_varint(&reader);
    replica.bytes = reader_varint(&reader);
    replica.expiring = reader_varint(&reader);
    replica.digest = reader_u64(&reader);
    sound = flags < FLAGS && clock_decode(&reader, &replica.clock) == 0;
    replica.rests = flags & FLAG_RESTS ? reader_varint(&reader) : 0;
    fills = flags & FLAG_FILLS ? reader_u8(&reader) : 0;
    sound = sound && !(flags & FLAG_RESTS) == !replica.rests && !(flags & FLAG_FILLS) == !fills &&
            fills <= FILLS_MAX && (fills || !replica.filling);
    if (sound && fills)
        replica.fills = memory_new(FILLS_MAX * sizeof *replica.fills);
    while (sound && replica.fill_count < fills)
        sound = fill_decode(&reader, &replica.fills[replica.fill_count++]);
    if (!sound || !reader_finished(&reader)) {
        replica_done(&replica);
        return ERR_DAMAGED;
    }
    *out = replica;
    return 0;
}

// ---------------------------------------------------------------- fills

bool fill_has_passed(const struct fill *fill, const uint8_t tree_key[TREE_KEY_SIZE])
{
    return fill->moved && memcmp(tree_key, fill->cursor, TREE_KEY_SIZE) <= 0;
}

struct fill *replica_fill(const struct replica *replica)
{
    return replica->filling ? &replica->fills[replica->fill_count - 1] : NULL;
}

bool replica_join_passed(const struct replica *replica, const uint8_t tree_key[TREE_KEY_SIZE],
                         struct clock *into)
{
    bool any = false;

    for (uint32_t i = 0; i < replica->fill_count; i++) {
        if (!fill_has_passed(&replica->fills[i], tree_key))
            continue;
        clock_join(into, &replica->fills[i].start);
        any = true;
    }
    return any;
}

static bool fill_says_nothing(const struct replica *replica, uint32_t index)
{
    const struct fill *fill = &replica->fills[index];
    bool nothing = !fill->moved || clock_covers(&replica->clock, &fill->start);

    // Only a newer one replaces it, so that no two replace each other.
    for (uint32_t i = index + 1; i < replica->fill_count && !nothing; i++) {
        const struct fill *other = &replica->fills[i];

        nothing = fill_has_passed(other, fill->cursor) && clock_covers(&other->start, &fill->start);
    }
    return nothing;
}

void replica_drop_fills(struct replica *replica)
{
    for (uint32_t i = 0; i + replica->filling < replica->fill_count;) {
        if (!fill_says_nothing(replica, i)) {
            i += 1;
            continue;
        }
        clock_done(&replica->fills[i].start);
        replica->fill_count -= 1;
        memmove(&replica->fills[i], &replica->fills[i + 1],
                (replica->fill_count - i) * sizeof *replica->fills);
    }
}

bool replica_has_fill_room(const struct replica *replica)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < replica->fill_count; i++)
        count += !fill_says_nothing(replica, i);
    return count < FILLS_MAX;
}

void replica_begin_fill(struct replica *replica, const struct clock *start)
{
    struct fill *fill;

    replica->filling = false;
    replica_drop_fills(replica);
    check(replica->fill_count < FILLS_MAX);
    if (!replica->fills)
        replica->fills = memory_new(FILLS_MAX * sizeof *replica->fills);
    fill = &replica->fills[replica->fill_count++];
    *fill = (struct fill){0};
    clock_copy(&fill->start, start);
    replica->filling = true;
    replica->changed = true;
}

void replica_gain(struct replica *replica, struct dot_log *log, uint32_t shard,
                  const struct clock *dots)
{
    struct clock folded = clock_below(&replica->clock, clock_folded(dots));
    struct clock gained = {0};

    replica_prune(replica, log, shard, &folded, UINT64_MAX);
    clock_copy(&gained, dots);
    clock_subtract(&gained, &replica->clock);
    clock_join(&replica->clock, &gained);
    clock_join(&replica->floor, &gained);
    clock_done(&gained);
    check_slow(clock_covers(&replica->clock, dots));
    check_slow(clock_covers(&replica->clock, &replica->floor));
    replica->changes += 1;
    replica->changed = true;
}

void replica_end_fill(struct replica *replica, struct dot_log *log, uint32_t shard)
{
    check(replica->filling);
    replica_gain(replica, log, shard, &replica_fill(replica)->start);
    replica->filling = false;
    replica_drop_fills(replica);
}

// ---------------------------------------------------------------- halves

// A cursor in front of a half has passed nothing of it, one behind it all.
static void fills_fit(struct replica *replica, const struct key_range *half)
{
    for (uint32_t i = 0; i < replica->fill_count; i++) {
        struct fill *fill = &replica->fills[i];

        if (!fill->moved)
            continue;
        fill->moved = memcmp(fill->cursor, half->first, TREE_KEY_SIZE) >= 0;
        if (!fill->moved)
            memset(fill->cursor, 0, TREE_KEY_SIZE);
        else if (memcmp(fill->cursor, half->last, TREE_KEY_SIZE) > 0)
            memcpy(fill->cursor, half->last, TREE_KEY_SIZE);
    }
    replica_drop_fills(replica);
}

static struct replica replica_copy(const struct replica *from)
{
    struct replica copy = *from;

    copy.clock = copy.floor = (struct clock){0};
    clock_copy(&copy.clock, &from->clock);
    clock_copy(&copy.floor, &from->floor);
    if (from->fills)
        copy.fills = memory_new(FILLS_MAX * sizeof *copy.fills);
    for (uint32_t i = 0; i < from->fill_count; i++) {
        copy.fills[i] = from->fills[i];
        copy.fills[i].start = (struct clock){0};
        clock_copy(&copy.fills[i].start, &from->fills[i].start);
    }
    return copy;
}

void replica_double(struct replica *replica, const struct key_range halves[2], struct replica *out)
{
    timetable_done(&replica->timetable);
    replica->uncounted |= replica->keys || replica->rests || replica->expiring;
    replica->changes += 1;
    replica->changed = true;
    *out = replica_copy(replica);
    out->keys /= 2;
    out->bytes /= 2;
    replica->keys -= out->keys;
    replica->bytes -= out->bytes;
    fills_fit(replica, &halves[0]);
    fills_fit(out, &halves[1]);
}

// ---------------------------------------------------------------- counts and dots

uint64_t object_bytes(const struct object *object)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < object->count; i++)
        bytes += object->versions[i].value.size;
    return bytes;
}

static bool object_expires(const struct object *object)
{
    for (uint32_t i = 0; i < object->count; i++) {
        if (version_deadline(object, &object->versions[i]))
            return true;
    }
    return false;
}

void replica_account(struct replica *replica, const struct key *key, const struct object *old,
                     const struct object *next)
{
    uint64_t keys = (next->count > 0) - (uint64_t)(old->count > 0);

    replica->keys += keys;
    replica->bytes += object_bytes(next) - object_bytes(old);
    replica->bytes += keys * (key->bucket.size + key->key.size);
    replica->expiring += object_expires(next) - (uint64_t)object_expires(old);
    replica->digest ^=
        object_digest(key->low, key->high, old) ^ object_digest(key->low, key->high, next);
    replica->changed = true;
}

void replica_account_rest(struct replica *replica, bool old, bool next)
{
    replica->rests += next - (uint64_t)old;
    replica->changed |= old != next;
}

void replica_log_dots(struct replica *replica, struct dot_log *log, uint32_t shard,
                      const uint8_t tree_key[TREE_KEY_SIZE], const struct clock *dots)
{
    for (uint32_t i = 0; i < dots->count; i++) {
        const struct run *run = &dots->runs[i];

        for (uint64_t n = 0; n <= run->last - run->first; n++)
            dot_log_note(log, shard, (struct dot){run->actor, run->first + n}, tree_key);
        replica->dots += run->last - run->first + 1;
    }
}

// What may be pruned is what is known, in the clock, and above the floor: then each dot costs one
// removal, however much is known.
bool replica_prune(struct replica *replica, struct dot_log *log, uint32_t shard,
                   const struct clock *known, uint64_t dots_max)
{
    struct clock *gone = &log->scratch;
    bool more;

    if (replica->dots == 0)
        return false;
    clock_copy(gone, &replica->clock);
    clock_subtract(gone, &replica->floor);
    if (known)
        clock_intersect(gone, known);
    more = clock_cut(gone, dots_max);
    dot_log_remove_all(log, shard, gone);
    replica->dots -= clock_size(gone);
    clock_join(&replica->floor, gone);
    check(replica->dots <= log->count);
    return more;
}

bool replica_valid(const struct replica *replica, const struct dot_log *log, uint32_t shard)
{
    struct clock logged = {0};
    bool valid = clock_covers(&replica->clock, &replica->floor);

    clock_copy(&logged, &replica->clock);
    clock_subtract(&logged, &replica->floor);
    valid = valid && clock_size(&logged) == replica->dots;
    for (uint32_t i = 0; i < logged.count && valid; i++) {
        const struct run *run = &logged.runs[i];

        for (uint64_t n = 0; n <= run->last - run->first && valid; n++)
            valid = dot_log_find(log, shard, (struct dot){run->actor, run->first + n}) != NULL;
    }
    clock_done(&logged);
    return valid;
}
