// SPDX-License-Identifier: Apache-2.0
#include "node/data/counter.h"

#include "base/buffer.h"
#include "node/data/era.h"

enum { DOT_SIZE_MAX = 8 + VARINT_SIZE_MAX, SUM_SIZE_MAX = 1 + DOT_SIZE_MAX + 2 * 8 };

struct series {
    struct typed_sum sum;
    bool has_origin; // otherwise its own dot is the origin
    uint64_t first_stamp;
    struct dot origin;
    struct slice merged; // the origins of the series that its first sum replaced
};

// An actor has two independent sequences of series: those of its plain increments, and those of its
// commits (core/overlay/seal.c). The latter have odd timestamps, and this bit in a reset's counter.
// A plain series has an even `first_stamp`: see stamp_make in write.c. It is 0 if the series
// began in the format of release 0.4, whose timestamps can be odd.
#define SEEN_OF_COMMITS (UINT64_C(1) << 62)

// What a put or delete has seen of one series.
struct seen {
    struct dot origin;
    uint64_t counter; // 0: nothing
    uint64_t amount;  // two's complement
};

// ---- encoding -----------------------------------------------------------------------------------

static struct dot dot_take(struct reader *reader)
{
    uint64_t actor = reader_u64(reader);

    return (struct dot){actor, reader_varint(reader)};
}

static uint8_t *dot_put(uint8_t *at, struct dot dot)
{
    bytes_put_u64(at, dot.actor);
    return bytes_put_varint(at + 8, dot.counter);
}

static uint8_t *sum_put(uint8_t *at, uint8_t tag, const struct typed_sum *sum)
{
    *at = tag;
    at = dot_put(at + 1, sum->text);
    bytes_put_u64(at, sum->node);
    bytes_put_u64(at + 8, (uint64_t)sum->amount);
    return at + 2 * 8;
}

static bool series_read(const struct version *version, struct series *out)
{
    struct reader reader = reader_of(version->value);

    *out = (struct series){.origin = version->dot};
    if (typed_read_sum(version->value, &out->sum))
        return false;
    if (reader_u8(&reader) != SERIES_TAG)
        return true;
    (void)dot_take(&reader);
    (void)reader_slice(&reader, 2 * 8);
    out->has_origin = true;
    out->first_stamp = reader_u64(&reader);
    out->origin = dot_take(&reader);
    out->merged = reader_slice(&reader, reader_left(&reader));
    return !reader.failed && era_actor_is_of(version->dot.actor, out->origin.actor);
}

bool version_is_series(const struct version *version)
{
    struct series series;

    return version->value.size && version->value.data[0] == SERIES_TAG &&
           series_read(version, &series);
}

uint64_t version_first_stamp(const struct version *version)
{
    struct series series;

    return series_read(version, &series) && series.has_origin ? series.first_stamp : version->stamp;
}

// The entries of a reset; none for any other version. Readers have changed its `expires_ms`.
static struct reader entries_of(const struct version *version)
{
    struct reader reader = reader_of(version->value);

    return reader_u8(&reader) == RESET_TAG ? reader : reader_of((struct slice){0});
}

static bool entry_next(struct reader *entries, struct seen *out)
{
    if (!reader_left(entries))
        return false;
    out->origin = dot_take(entries);
    out->counter = reader_varint(entries);
    out->amount = reader_u64(entries);
    return !entries->failed;
}

// ---- reading ------------------------------------------------------------------------------------

static struct seen seen_of_origin(const struct object *resets, struct dot origin)
{
    struct seen most = {0}, entry;

    for (uint32_t i = 0; i < resets->count; i++) {
        for (struct reader at = entries_of(&resets->versions[i]); entry_next(&at, &entry);) {
            if (dot_compare(entry.origin, origin) == 0 && entry.counter > most.counter)
                most = entry;
        }
    }
    return most;
}

// A reset of the series itself includes the series that were merged into it.
static struct seen seen_of_series(const struct object *resets, const struct series *series)
{
    struct seen seen = seen_of_origin(resets, series->origin);
    struct reader merged = reader_of(seen.counter ? (struct slice){0} : series->merged);

    while (reader_left(&merged) && !merged.failed) {
        struct seen part = seen_of_origin(resets, dot_take(&merged));

        seen.counter |= part.counter;
        seen.amount += part.amount;
    }
    return seen;
}

const struct version *counter_text(const struct version *versions, uint32_t count)
{
    const struct version *newest = NULL;

    for (uint32_t i = 0; i < count; i++) {
        // By dot the later one of equal stamps.
        if (typed_is_text(versions[i].value) && (!newest || versions[i].stamp >= newest->stamp))
            newest = &versions[i];
    }
    return newest;
}

static bool text_is_number(const struct version *text)
{
    int64_t number;

    return typed_integer(slice_of(text->value.data + 1, text->value.size - 1), &number);
}

// A series that began before a text may hold any number of earlier increments, which only a reset
// can tell from the later ones. Without one, the put and the series are concurrent: the put wins.
bool counter_share(const struct object *object, const struct version *text,
                   const struct version *version, int64_t *out)
{
    struct series series;
    struct seen seen;

    if (!series_read(version, &series))
        return false;
    seen = seen_of_series(object, &series);
    *out = (int64_t)((uint64_t)series.sum.amount - seen.amount);
    if (dot_compare(series.sum.text, text ? text->dot : (struct dot){0}) == 0)
        return true;
    if (!series.has_origin || !text)
        return series.has_origin;
    return text_is_number(text) &&
           (seen.counter ? version->stamp : series.first_stamp) > text->stamp;
}

const struct version *counter_host(const struct object *object, const struct version *version)
{
    const struct version *text;
    struct typed_sum sum;

    if (!version_is_series(version) || typed_read_sum(version->value, &sum))
        return NULL;
    text = counter_text(object->versions, object->count);
    return text && dot_compare(sum.text, text->dot) != 0 ? text : NULL;
}

bool sum_is_reset(const struct object *object, const struct version *sum)
{
    struct series series;

    return series_read(sum, &series) && seen_of_series(object, &series).counter;
}

bool reset_is_needed(const struct object *object, const struct version *reset)
{
    struct version copy = *reset;
    const struct object alone = {.versions = &copy, .count = 1};

    for (uint32_t i = 0; i < object->count; i++) {
        if (sum_is_reset(&alone, &object->versions[i]))
            return true;
    }
    return false;
}

bool reset_is_of_commits(const struct version *reset)
{
    struct seen entry;

    for (struct reader at = entries_of(reset); entry_next(&at, &entry);) {
        if (entry.counter & SEEN_OF_COMMITS)
            return true;
    }
    return false;
}

// Whether the object has a version that clients do not know.
static bool needs_flattening(const struct object *object)
{
    for (uint32_t i = 0; i < object->count; i++) {
        struct slice value = object->versions[i].value;

        if (value.size && (value.data[0] == SERIES_TAG || value.data[0] == RESET_TAG))
            return true;
    }
    return false;
}

// A sum that does not count names its own dot as its text. A reset loses its entries.
void counter_flatten(struct arena *arena, struct object *object)
{
    const struct version *text;
    struct version *flat;

    if (!needs_flattening(object))
        return;
    text = counter_text(object->versions, object->count);
    flat = arena_alloc(arena, object->count * sizeof *flat);
    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *version = &object->versions[i];
        struct typed_sum sum;
        uint8_t *bytes;

        flat[i] = *version;
        if (version->value.size && version->value.data[0] == RESET_TAG)
            flat[i].value.size = 1;
        if (typed_read_sum(version->value, &sum))
            continue;
        sum.text = text ? text->dot : (struct dot){0};
        if (!counter_share(object, text, version, &sum.amount))
            sum.text = version->dot;
        bytes = arena_alloc(arena, SUM_SIZE_MAX);
        flat[i].value = slice_of(bytes, (size_t)(sum_put(bytes, SUM_TAG, &sum) - bytes));
    }
    object->versions = flat;
}

// ---- adding -------------------------------------------------------------------------------------

bool sum_is_own(const struct typed_adder *adder, const struct version *version)
{
    struct typed_sum sum;

    if (typed_read_sum(version->value, &sum) || sum.node != adder->node)
        return false;
    return era_actor_is_of(version->dot.actor, adder->actor) ? version->dot.counter >= adder->from
                                                             : adder->settled;
}

// A series belongs to one actor, so that counters order its sums. Any other fold starts a new one.
struct slice counter_continue(struct arena *arena, const struct typed_sum *sum,
                              const struct object *folded, const struct version *next)
{
    struct series series = {.first_stamp = next->stamp, .origin = next->dot}, part;
    bool continues =
        folded->count == 1 && era_actor_is_of(next->dot.actor, folded->versions->dot.actor);
    uint8_t *bytes, *stamp_at, *at;

    if (continues)
        (void)series_read(folded->versions, &series);
    bytes = arena_alloc(arena, SUM_SIZE_MAX + 8 + series.merged.size +
                                   (1 + (size_t)folded->count) * DOT_SIZE_MAX);
    stamp_at = sum_put(bytes, SERIES_TAG, sum);
    at = dot_put(stamp_at + 8, series.origin);
    if (series.merged.size)
        at = (uint8_t *)memcpy(at, series.merged.data, series.merged.size) + series.merged.size;
    for (uint32_t i = 0; !continues && i < folded->count; i++) {
        (void)series_read(&folded->versions[i], &part);
        at = dot_put(at, part.origin);
        if (part.first_stamp < series.first_stamp)
            series.first_stamp = part.first_stamp;
    }
    bytes_put_u64(stamp_at, series.first_stamp);
    return slice_of(bytes, (size_t)(at - bytes));
}

// ---- removing -----------------------------------------------------------------------------------

static struct version reset_make(struct arena *arena, const struct counter_removal *removal,
                                 const struct clock *context)
{
    const struct object *stored = removal->stored;
    uint8_t *bytes =
        arena_alloc(arena, 1 + (size_t)stored->count * (DOT_SIZE_MAX + VARINT_SIZE_MAX + 8));
    uint8_t *at = bytes + 1;

    bytes[0] = RESET_TAG;
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct version *version = &stored->versions[i];
        struct series series;

        if (!series_read(version, &series) || !clock_contains(context, version->dot) ||
            (removal->adder && sum_is_own(removal->adder, version)))
            continue;
        at =
            bytes_put_varint(dot_put(at, series.origin),
                             version->dot.counter | (series.first_stamp % 2 ? SEEN_OF_COMMITS : 0));
        bytes_put_u64(at, (uint64_t)series.sum.amount);
        at += 8;
    }
    return (struct version){removal->dot, removal->stamp, EXPIRES_RENEWAL,
                            .value = slice_of(bytes, (size_t)(at - bytes))};
}

// A later series of an actor comes with the end of its earlier ones, unless the actor erased its
// replica in between. The owners then have that end, but a fallback node may not.
static bool entry_is_superseded(const struct seen *old, const struct version *reset,
                                bool is_fallback)
{
    struct seen entry;

    for (struct reader at = entries_of(reset); entry_next(&at, &entry);) {
        if (entry.counter >= old->counter && !((entry.counter ^ old->counter) & SEEN_OF_COMMITS) &&
            (is_fallback ? dot_compare(entry.origin, old->origin) == 0
                         : era_actor_is_of(entry.origin.actor, old->origin.actor)))
            return true;
    }
    return false;
}

static bool reset_is_superseded(const struct version *old, const struct version *reset,
                                bool is_fallback)
{
    struct seen entry;

    for (struct reader at = entries_of(old); entry_next(&at, &entry);) {
        if (!entry_is_superseded(&entry, reset, is_fallback))
            return false;
    }
    return true;
}

static void version_insert(struct delta *delta, const struct version *version)
{
    uint32_t at = delta->count++;

    for (; at && dot_compare(delta->versions[at - 1].dot, version->dot) > 0; at--)
        delta->versions[at] = delta->versions[at - 1];
    delta->versions[at] = *version;
}

bool counter_remove(struct arena *arena, const struct counter_removal *removal, struct delta *delta)
{
    const struct object *stored = removal->stored;
    struct version reset, *versions;

    if (!stored->count || (stored->count == 1 && typed_is_text(stored->versions->value)))
        return false;
    reset = reset_make(arena, removal, &delta->context);
    versions = arena_alloc(arena, (delta->count + stored->count + 1) * sizeof *versions);
    if (delta->count)
        memcpy(versions, delta->versions, delta->count * sizeof *versions);
    delta->versions = versions;
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct version *old = &stored->versions[i];

        if (version_is_reset(old) && clock_contains(&delta->context, old->dot) &&
            !reset_is_superseded(old, &reset, removal->is_fallback))
            version_insert(delta, old);
    }
    if (reset.value.size == 1)
        return false;
    version_insert(delta, &reset);
    clock_add(&delta->context, reset.dot);
    clock_add(&delta->dots, reset.dot);
    return true;
}

bool counter_seen_partly(const struct object *stored, const struct clock *context)
{
    for (uint32_t i = 0; i < stored->count; i++) {
        struct series series;
        struct reader merged;

        if (!series_read(&stored->versions[i], &series) ||
            clock_contains(context, stored->versions[i].dot))
            continue;
        if (clock_contains(context, series.origin))
            return true;
        for (merged = reader_of(series.merged); reader_left(&merged) && !merged.failed;) {
            if (clock_contains(context, dot_take(&merged)))
                return true;
        }
    }
    return false;
}

bool delta_deletes(const struct delta *delta)
{
    for (uint32_t i = 0; i < delta->count; i++) {
        if (!version_is_reset(&delta->versions[i]))
            return false;
    }
    return true;
}
