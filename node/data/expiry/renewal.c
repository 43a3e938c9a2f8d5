// SPDX-License-Identifier: Apache-2.0
#include "node/data/expiry/renewal.h"

#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"

#define DROPPED UINT64_MAX

struct renewal {
    struct dot text;
    uint64_t since_ms;
    uint64_t deadline_ms; // 0: never
};

// A malformed renewal applies to nothing and has expired.
static struct renewal renewal_decode(const struct version *version)
{
    struct reader reader = reader_of(version->value);
    bool is_tagged = reader_u8(&reader) == RENEWAL_TAG;
    struct renewal renewal;

    renewal.text.actor = reader_u64(&reader);
    renewal.text.counter = reader_varint(&reader);
    renewal.since_ms = reader_varint(&reader);
    renewal.deadline_ms = reader_varint(&reader);
    if (!is_tagged || !reader_finished(&reader) || renewal.deadline_ms >= EXPIRES_RENEWAL)
        return (struct renewal){.text = version->dot, .deadline_ms = 1};
    return renewal;
}

static struct slice renewal_encode(struct arena *arena, const struct renewal *renewal)
{
    uint8_t *bytes = arena_alloc(arena, 1 + 8 + 3 * VARINT_SIZE_MAX), *at;

    bytes[0] = RENEWAL_TAG;
    bytes_put_u64(bytes + 1, renewal->text.actor);
    at = bytes_put_varint(bytes + 1 + 8, renewal->text.counter);
    at = bytes_put_varint(at, renewal->since_ms);
    at = bytes_put_varint(at, renewal->deadline_ms);
    return slice_of(bytes, (size_t)(at - bytes));
}

bool renewal_read_deadline(const struct version *version, uint64_t *out_ms)
{
    if (!version_is_renewal(version) || version_is_reset(version))
        return false;
    *out_ms = renewal_decode(version).deadline_ms;
    return true;
}

// ---- deadlines ----------------------------------------------------------------------------------

static bool belongs_to_text(const struct version *version, struct dot text)
{
    struct typed_sum sum = {.text = version->dot};

    if (version_is_renewal(version))
        sum.text = renewal_decode(version).text;
    else
        (void)typed_read_sum(version->value, &sum);
    return dot_compare(sum.text, text) == 0;
}

// A sum whose text was deleted belongs to a counter without a text.
static bool renewal_applies(const struct object *object, const struct version *version,
                            struct dot text)
{
    return belongs_to_text(version, text) || (!text.counter && version_is_series(version) &&
                                              !counter_text(object->versions, object->count));
}

static bool is_newer(const struct version *a, const struct version *b)
{
    return a->stamp != b->stamp ? a->stamp > b->stamp : dot_compare(a->dot, b->dot) > 0;
}

// The oldest renewal that is newer than `after`, which may be NULL.
static const struct version *renewal_after(const struct object *object, const struct version *after)
{
    const struct version *next = NULL;

    for (uint32_t i = 0; i < object->count; i++) {
        const struct version *version = &object->versions[i];

        if (version_is_renewal(version) && !version_is_reset(version) &&
            (!after || is_newer(version, after)) && (!next || is_newer(next, version)))
            next = version;
    }
    return next;
}

static uint64_t later_deadline(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms && deadline_outlasts(b_ms, a_ms) ? b_ms : a_ms;
}

// A renewal is needed for as long as it links values to newer renewals.
static uint64_t chain_deadline(const struct object *object, const struct version *first)
{
    struct renewal chain = renewal_decode(first);

    for (const struct version *at = first; (at = renewal_after(object, at));) {
        struct renewal next = renewal_decode(at);

        if (dot_compare(next.text, chain.text) == 0 &&
            deadline_outlasts(chain.deadline_ms, next.since_ms))
            chain.deadline_ms = later_deadline(chain.deadline_ms, next.deadline_ms);
    }
    return chain.deadline_ms;
}

// A PERSIST whose value was deleted concurrently must not stay for ever.
static uint64_t own_deadline(const struct object *object, const struct version *renewal)
{
    uint64_t deadline_ms = chain_deadline(object, renewal);

    for (uint32_t i = 0; i < object->count; i++) {
        if (deadline_ms || !version_is_renewal(&object->versions[i]))
            return deadline_ms;
    }
    return (renewal->stamp >> STAMP_LOGICAL_BITS) + 1;
}

struct renewed renewals_apply(const struct object *object, const struct version *version)
{
    struct renewed renewed = {.deadline_ms = version->expires_ms};
    uint64_t reach_ms = version->expires_ms;

    for (const struct version *at = NULL; (at = renewal_after(object, at));) {
        struct renewal renewal = renewal_decode(at);

        if (!renewal_applies(object, version, renewal.text) ||
            !deadline_outlasts(reach_ms, renewal.since_ms))
            continue;
        // Only its timestamp shows that a sum without a text was created after the deadline.
        if (!renewal.text.counter && is_newer(version, at) &&
            !deadline_outlasts(renewal.deadline_ms, version->stamp >> STAMP_LOGICAL_BITS))
            continue;
        reach_ms = renewed.by ? later_deadline(reach_ms, renewal.deadline_ms) : renewal.deadline_ms;
        renewed.since_ms = renewed.by ? renewed.since_ms : renewal.since_ms;
        renewed.deadline_ms = renewal.deadline_ms;
        renewed.by = at;
    }
    return renewed;
}

uint64_t renewed_deadline(const struct object *object, const struct version *version)
{
    uint64_t stamp_ms = version->stamp >> STAMP_LOGICAL_BITS, deadline_ms = version->expires_ms;
    const struct version *host;

    for (uint32_t i = 0; i < object->count && !deadline_ms; i++)
        deadline_ms = object->versions[i].expires_ms;
    if (!deadline_ms) // no version expires, and none is a renewal
        return 0;
    host = counter_host(object, version);
    if (version_is_reset(version)) // it never expires, but the sweep is to report it
        return reset_is_needed(object, version) ? 0 : EXPIRES_LIFETIME | stamp_ms;
    if (version_is_renewal(version))
        return own_deadline(object, version);
    if (host && deadline_outlasts(deadline_ms = renewals_apply(object, host).deadline_ms, stamp_ms))
        return deadline_ms;
    return renewals_apply(object, version).deadline_ms;
}

// The deadline of a sum can depend on a text, and that of any value on the renewals. Changes of
// `expires_ms` in place must therefore follow this order.
enum role { ROLE_SERIES, ROLE_VALUE, ROLE_RENEWAL };

static enum role role_of(const struct version *version)
{
    if (version_is_renewal(version))
        return ROLE_RENEWAL;
    return version_is_series(version) ? ROLE_SERIES : ROLE_VALUE;
}

// Gives the expired versions of one role the expiry DROPPED. Returns whether any of them remains.
static bool expired_mark(struct object *object, enum role role, uint64_t wall_ms)
{
    bool any_remains = false;

    for (uint32_t i = 0; i < object->count; i++) {
        struct version *version = &object->versions[i];

        if (role_of(version) != role)
            continue;
        if (deadline_outlasts(version_deadline(object, version), wall_ms))
            any_remains = true;
        else
            version->expires_ms = DROPPED;
    }
    return any_remains;
}

uint32_t object_drop_expired(struct object *object, uint64_t wall_ms)
{
    uint32_t count = object->count;
    bool has_value;

    if (count == 1 && !version_is_renewal(object->versions)) {
        object->count = deadline_outlasts(object->versions->expires_ms, wall_ms);
        return !object->count;
    }
    has_value = expired_mark(object, ROLE_SERIES, wall_ms);
    has_value |= expired_mark(object, ROLE_VALUE, wall_ms);
    expired_mark(object, ROLE_RENEWAL, wall_ms);
    object->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (has_value ? object->versions[i].expires_ms != DROPPED
                      : version_is_reset(&object->versions[i]))
            object->versions[object->count++] = object->versions[i];
    }
    return count - object->count;
}

void renewals_resolve(struct object *object, uint64_t wall_ms)
{
    struct version *versions = object->versions;
    bool has_value = false;

    for (int role = ROLE_SERIES; role <= ROLE_VALUE; role++) {
        for (uint32_t i = 0; i < object->count; i++) {
            if ((int)role_of(&versions[i]) != role)
                continue;
            versions[i].expires_ms = renewed_deadline(object, &versions[i]);
            has_value |= deadline_outlasts(versions[i].expires_ms, wall_ms);
        }
    }
    if (!has_value)
        object->count = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        if (version_is_reset(&versions[i]))
            versions[i].expires_ms = 0;
        else if (version_is_renewal(&versions[i]))
            versions[i].expires_ms = renewal_decode(&versions[i]).deadline_ms;
    }
}

// ---- writing ------------------------------------------------------------------------------------

// The latest `since` with which a renewal applies to this value, or can replace this renewal.
static uint64_t since_needed(const struct version *version)
{
    if (version_is_renewal(version))
        return renewal_decode(version).since_ms;
    return version->expires_ms ? version->expires_ms - 1 : UINT64_MAX;
}

struct version renewal_of(struct arena *arena, const struct version *text, uint64_t stamp,
                          uint64_t deadline_ms)
{
    struct renewal renewal = {.text = text->dot, .deadline_ms = deadline_ms};

    return (struct version){
        .stamp = stamp, .expires_ms = EXPIRES_RENEWAL, .value = renewal_encode(arena, &renewal)};
}

void delta_renew(struct arena *arena, struct delta *delta, struct version wanted, uint64_t wall_ms)
{
    struct renewal renewal = {typed_base(delta->versions, delta->count), wall_ms,
                              wanted.expires_ms};
    struct version *versions = arena_alloc(arena, (delta->count + 1) * sizeof *versions);
    uint32_t count = 0, at;

    for (uint32_t i = 0; i < delta->count; i++) {
        const struct version *version = &delta->versions[i];

        if (version_is_reset(version))
            versions[count++] = *version;
        if (!belongs_to_text(version, renewal.text) && !version_is_series(version))
            continue;
        if (since_needed(version) < renewal.since_ms)
            renewal.since_ms = since_needed(version);
        if (version->stamp >= wanted.stamp)
            wanted.stamp = version->stamp + 1;
        if (!version_is_renewal(version))
            versions[count++] = *version;
    }
    for (at = count; at && dot_compare(versions[at - 1].dot, wanted.dot) > 0; at--)
        versions[at] = versions[at - 1];
    versions[at] = (struct version){wanted.dot, wanted.stamp, EXPIRES_RENEWAL,
                                    .value = renewal_encode(arena, &renewal)};
    delta->versions = versions;
    delta->count = count + 1;
    clock_add(&delta->context, wanted.dot);
    clock_add(&delta->dots, wanted.dot);
}
