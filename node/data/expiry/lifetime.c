// SPDX-License-Identifier: Apache-2.0
#include "node/data/expiry/lifetime.h"

#include "node/data/counter.h"
#include "node/data/hash.h"

enum { LIFETIME_TAG = 3, PERIOD_SIZE_MIN = 8 + 4 };

struct key lifetime_key(struct arena *arena, const struct key *record)
{
    struct slice group, rest = {0};
    struct key key = *record;
    uint8_t *name = arena_alloc(arena, key.key.size + 1);

    (void)group_decode(key.key, &group, &rest);
    memcpy(name, key.key.data, key.key.size - rest.size);
    name[key.key.size - rest.size] = GROUP_LIFETIME;
    key.key = slice_of(name, key.key.size - rest.size + 1);
    key.high = key_lifetime_high(key.low, key.key);
    return key;
}

// ---- encoding -----------------------------------------------------------------------------------

// Siblings share their older periods. Equal stamps keep the order of their versions' dots.
static void period_insert(struct lifetime *lifetime, const struct period *period)
{
    struct period *at = lifetime->periods, *end = at + lifetime->count;

    for (; at < end && at->stamp <= period->stamp; at++) {
        if (at->stamp != period->stamp || at->since_ms != period->since_ms ||
            at->deadline_ms != period->deadline_ms)
            continue;
        clock_join(&at->seen, &period->seen);
        if (period->closed && (!at->closed || period->closed < at->closed))
            at->closed = period->closed;
        return;
    }
    memmove(at + 1, at, (size_t)(end - at) * sizeof *at);
    *at = *period;
    lifetime->count += 1;
}

struct lifetime lifetime_decode(struct arena *arena, const struct object *stored)
{
    size_t most = versions_size(stored->versions, stored->count) / PERIOD_SIZE_MIN;
    struct lifetime lifetime = {0};

    if (!most)
        return lifetime;
    lifetime.periods = arena_alloc(arena, most * sizeof *lifetime.periods);
    for (uint32_t i = 0; i < stored->count; i++) {
        struct reader reader = reader_of(stored->versions[i].value);
        bool is_valid = reader_u8(&reader) == LIFETIME_TAG;

        while (is_valid && reader_left(&reader)) {
            struct period period = {.stamp = reader_u64(&reader), .seen = clock_in(arena)};

            period.since_ms = reader_varint(&reader);
            period.deadline_ms = reader_varint(&reader);
            period.closed = reader_varint(&reader);
            is_valid = !reader.failed && period.deadline_ms < EXPIRES_LIFETIME &&
                       clock_decode(&reader, &period.seen) == 0;
            if (is_valid)
                period_insert(&lifetime, &period);
        }
    }
    return lifetime;
}

struct slice lifetime_encode(struct arena *arena, const struct lifetime *lifetime)
{
    struct buffer bytes = {0};
    struct slice value;

    buffer_add_u8(&bytes, LIFETIME_TAG);
    for (uint32_t i = 0; i < lifetime->count; i++) {
        buffer_add_u64(&bytes, lifetime->periods[i].stamp);
        buffer_add_varint(&bytes, lifetime->periods[i].since_ms);
        buffer_add_varint(&bytes, lifetime->periods[i].deadline_ms);
        buffer_add_varint(&bytes, lifetime->periods[i].closed);
        clock_encode(&lifetime->periods[i].seen, &bytes);
    }
    value = arena_copy(arena, buffer_slice(&bytes));
    buffer_done(&bytes);
    return value;
}

bool lifetime_attachment_next(struct reader *reader, struct arena *arena, struct object *out)
{
    if (!reader_left(reader))
        return false;
    (void)reader_slice(reader, TREE_KEY_SIZE);
    if (object_decode(reader, arena, out))
        reader->failed = true;
    return !reader->failed;
}

// ---- deadlines ----------------------------------------------------------------------------------

static bool period_is_open(const struct period *period, uint64_t stamp)
{
    return (!period->closed || stamp < period->closed) &&
           deadline_outlasts(period->deadline_ms, stamp >> STAMP_LOGICAL_BITS);
}

// A sum also shares the fate of the text to which it adds.
static bool period_covers(const struct period *period, const struct version *version)
{
    struct typed_sum sum;

    if (period_is_open(period, version->stamp) || clock_contains(&period->seen, version->dot))
        return true;
    return !typed_read_sum(version->value, &sum) && sum.text.counter &&
           clock_contains(&period->seen, sum.text);
}

static uint64_t periods_apply(const struct lifetime *lifetime, uint32_t from, uint32_t to,
                              const struct version *version, uint64_t deadline_ms)
{
    for (uint32_t i = from; i < to; i++) {
        const struct period *period = &lifetime->periods[i];

        if (deadline_outlasts(deadline_ms, period->since_ms) && period_covers(period, version))
            deadline_ms = period->deadline_ms;
    }
    return deadline_ms;
}

static uint64_t own_deadline(const struct lifetime *lifetime, const struct object *member,
                             const struct version *version)
{
    uint32_t count = lifetime->count, next = 0;
    struct renewed renewed = renewals_apply(member, version);
    uint64_t deadline_ms;

    while (renewed.by && next < count && !period_covers(&lifetime->periods[next], renewed.by))
        next += 1;
    deadline_ms = periods_apply(lifetime, 0, next, version, version->expires_ms);
    // A sum that the next period does not cover was written after that had replaced the renewal.
    if (renewed.by && deadline_outlasts(deadline_ms, renewed.since_ms) &&
        (next == count || period_covers(&lifetime->periods[next], version)))
        deadline_ms = renewed.deadline_ms;
    return periods_apply(lifetime, next, count, version, deadline_ms);
}

static uint64_t value_deadline(const struct lifetime *lifetime, const struct object *member,
                               const struct version *version)
{
    const struct version *host = counter_host(member, version);
    uint64_t deadline_ms = own_deadline(lifetime, member, host ? host : version);

    if (host && !deadline_outlasts(deadline_ms, version->stamp >> STAMP_LOGICAL_BITS))
        return own_deadline(lifetime, member, version);
    return deadline_ms;
}

// A renewal ends with the last value of its record. Without any value, it has already expired.
static uint64_t renewal_deadline(const struct lifetime *lifetime, const struct object *member,
                                 const struct version *renewal)
{
    uint64_t own_ms =
        periods_apply(lifetime, 0, lifetime->count, renewal, renewed_deadline(member, renewal));
    uint64_t last_ms = 1;

    for (uint32_t i = 0; i < member->count && last_ms; i++) {
        const struct version *version = &member->versions[i];
        uint64_t deadline_ms =
            version_is_renewal(version) ? 1 : value_deadline(lifetime, member, version);

        last_ms = deadline_outlasts(deadline_ms, last_ms) ? deadline_ms : last_ms;
    }
    return last_ms && deadline_outlasts(own_ms, last_ms) ? last_ms : own_ms;
}

uint64_t lifetime_deadline(const struct lifetime *lifetime, const struct object *member,
                           const struct version *version)
{
    if (version_is_reset(version))
        return version->expires_ms;
    return version_is_renewal(version) ? renewal_deadline(lifetime, member, version)
                                       : value_deadline(lifetime, member, version);
}

struct object lifetime_apply(struct arena *arena, const struct lifetime *lifetime,
                             const struct object *member)
{
    struct object dated = *member;

    if (!lifetime->count || !member->count)
        return dated;
    dated.versions = arena_alloc(arena, dated.count * sizeof *dated.versions);
    for (uint32_t i = 0; i < dated.count; i++) {
        dated.versions[i] = member->versions[i];
        dated.versions[i].expires_ms = lifetime_deadline(lifetime, member, &member->versions[i]);
    }
    return dated;
}

struct object lifetime_surviving(struct arena *arena, const struct lifetime *lifetime,
                                 const struct object *member, uint64_t wall_ms)
{
    struct object left = {arena_alloc(arena, member->count * sizeof *left.versions), 0,
                          member->rest};

    for (uint32_t i = 0; i < member->count; i++) {
        if (deadline_outlasts(lifetime_deadline(lifetime, member, &member->versions[i]), wall_ms))
            left.versions[left.count++] = member->versions[i];
    }
    return left;
}

uint64_t lifetime_end(const struct lifetime *lifetime, const struct object *member)
{
    uint64_t last_ms = 0;

    for (uint32_t i = 0; i < member->count; i++) {
        const struct version *version = &member->versions[i];
        uint64_t end_ms = periods_apply(lifetime, 0, lifetime->count, version, version->expires_ms);

        if (!end_ms || version_is_renewal(version))
            return 0;
        last_ms = end_ms > last_ms ? end_ms : last_ms;
    }
    return last_ms;
}

// A final period that begins and ends later can neither revive nor end such a member.
uint64_t lifetime_digest(struct arena *arena, const struct lifetime *lifetime, uint64_t ended_ms)
{
    struct lifetime early = *lifetime;

    while (early.count && early.periods[early.count - 1].since_ms >= ended_ms &&
           deadline_outlasts(early.periods[early.count - 1].deadline_ms, ended_ms))
        early.count -= 1;
    return hash_64(lifetime_encode(arena, &early));
}

// ---- writing ------------------------------------------------------------------------------------

void lifetime_append(struct arena *arena, struct lifetime *lifetime, struct period period)
{
    struct period *periods = arena_alloc(arena, (lifetime->count + 1) * sizeof *periods);
    struct clock seen = clock_in(arena);

    clock_copy(&seen, &period.seen);
    for (uint32_t i = 0; i < lifetime->count; i++) {
        periods[i] = lifetime->periods[i];
        clock_join(&seen, &periods[i].seen);
        if (period.stamp <= periods[i].stamp)
            period.stamp = periods[i].stamp + 1;
    }
    period.seen = seen;
    periods[lifetime->count++] = period;
    lifetime->periods = periods;
}

bool lifetime_coalesce(struct arena *arena, const struct lifetime *lifetime, struct lifetime *out)
{
    uint32_t count = lifetime->count - 1;
    struct period last = lifetime->periods[count];

    if (!count || !deadline_outlasts(lifetime->periods[count - 1].deadline_ms, last.since_ms))
        return false;
    if (lifetime->periods[count - 1].since_ms < last.since_ms)
        last.since_ms = lifetime->periods[count - 1].since_ms;
    *out = (struct lifetime){arena_alloc(arena, count * sizeof last), count};
    memcpy(out->periods, lifetime->periods, count * sizeof last);
    out->periods[count - 1] = last;
    return true;
}

bool lifetime_close(struct lifetime *lifetime, uint64_t stamp, const struct clock *known,
                    uint64_t wall_ms)
{
    bool has_changed = false;

    for (struct period *at = lifetime->periods; at < lifetime->periods + lifetime->count; at++) {
        if (!period_is_open(at, stamp))
            continue;
        if (!at->closed && deadline_outlasts(at->deadline_ms, wall_ms))
            clock_join(&at->seen, known);
        at->closed = stamp;
        has_changed = true;
    }
    return has_changed;
}

void lifetime_prune(struct lifetime *lifetime)
{
    struct period *periods = lifetime->periods;
    uint32_t ended = lifetime->count - 1, kept = 0;
    uint64_t since_ms = UINT64_MAX;

    while (ended > 0) {
        since_ms = periods[ended].since_ms < since_ms ? periods[ended].since_ms : since_ms;
        if (!deadline_outlasts(periods[--ended].deadline_ms, since_ms))
            break;
    }
    for (uint32_t i = 0; i < lifetime->count; i++) {
        if (i >= ended || !clock_covers(&periods[ended].seen, &periods[i].seen))
            periods[kept++] = periods[i];
    }
    lifetime->count = kept;
}
