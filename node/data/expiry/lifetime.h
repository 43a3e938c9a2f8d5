// SPDX-License-Identifier: Apache-2.0
// The expiry register of a Redis set or hash: one more record in its group, with the suffix "e".
// EXPIRE writes only this record, so it applies to all members or to none. Fields count as members.
//
// A member is stored with the deadline that its key had when it was written. The register is a list
// of periods. Each gives its deadline to the members that it covers and that had not expired by
// `since`. It covers those that its EXPIRE has seen, and all others that are written before the
// deadline, so it commutes with concurrent writes. The periods apply in order:
//
//     SADD a, EXPIRE until 10      a:never           {a} since 0 until 10
//     at 12: SADD b                a:never b:never   the same; b is not covered and has no expiry
//     at 13: EXPIRE until 20       the same          and {a b} since 13 until 20; a has ended
//
// A write that needs another deadline, such as the first one after a DEL, closes the periods first.
// So does the renewal of a single member (renewal.h), which applies before the first period
// that covers it. Each version has the whole list, so concurrent versions merge by union.
//
//     u8 3, then for each period: u64 stamp, varints since, deadline and closed, clock
#ifndef NODE_DATA_EXPIRY_LIFETIME_H
#define NODE_DATA_EXPIRY_LIFETIME_H

#include "node/data/group.h"
#include "node/data/object.h"

// A register's `expires_ms` is this bit plus its last deadline, so it never expires by itself.
#define EXPIRES_LIFETIME (UINT64_C(1) << 61)

struct period {
    uint64_t stamp;
    uint64_t since_ms;
    uint64_t deadline_ms; // 0: never
    uint64_t closed;      // it covers no unseen member with this timestamp or a later one; 0: open
    struct clock seen;
};

struct lifetime {
    struct period *periods; // oldest first
    uint32_t count;
};

static inline bool deadline_outlasts(uint64_t deadline_ms, uint64_t wall_ms)
{
    return !deadline_ms || deadline_ms > wall_ms;
}

static inline bool record_is_lifetime(struct slice bucket, struct slice name)
{
    return bucket_class_of(bucket)->has_kinds && (int)group_kind_of(name) == GROUP_LIFETIME;
}

static inline bool record_is_member(struct slice bucket, struct slice name)
{
    enum group_kind kind = bucket_class_of(bucket)->has_kinds ? group_kind_of(name) : GROUP_TEXT;

    return kind == GROUP_HASH || kind == GROUP_SET || kind == GROUP_SORTED;
}

// The deadline of the key's latest EXPIRE; 0: it has none.
static inline uint64_t lifetime_latest(const struct lifetime *lifetime)
{
    return lifetime->count ? lifetime->periods[lifetime->count - 1].deadline_ms : 0;
}

// Whether a new member should take the deadline `ms` of one live member rather than `other_ms` of
// another. The key's EXPIRE comes first, and then the later deadline. It takes a live member to
// show that an EXPIRE is still running, because the register outlasts a DEL.
static inline bool lifetime_prefers(const struct lifetime *lifetime, uint64_t ms, uint64_t other_ms)
{
    uint64_t key_ms = lifetime_latest(lifetime);

    return other_ms != key_ms && (ms == key_ms || (other_ms && deadline_outlasts(ms, other_ms)));
}

// The key of the register in the group of any record. All results live in the arena.
struct key lifetime_key(struct arena *arena, const struct key *record);

// The periods of all versions of a register. Malformed ones are left out.
struct lifetime lifetime_decode(struct arena *arena, const struct object *stored);
struct slice lifetime_encode(struct arena *arena, const struct lifetime *lifetime);

// When a version of a member expires; 0: never.
uint64_t lifetime_deadline(const struct lifetime *lifetime, const struct object *member,
                           const struct version *version);

// The member with those deadlines in `expires_ms`. Never store the result.
struct object lifetime_apply(struct arena *arena, const struct lifetime *lifetime,
                             const struct object *member);

// The stored versions of a member that have not expired by wall_ms.
struct object lifetime_surviving(struct arena *arena, const struct lifetime *lifetime,
                                 const struct object *member, uint64_t wall_ms);

// When the last version of a member expires, if each is judged alone. Until a renewal is added, any
// merge of such members has then expired too. 0: a version never expires, or is a renewal.
uint64_t lifetime_end(const struct lifetime *lifetime, const struct object *member);

// Two registers with the same digest agree on every lifetime_end up to ended_ms. An EXPIRE that
// begins after that time does not change it.
uint64_t lifetime_digest(struct arena *arena, const struct lifetime *lifetime, uint64_t ended_ms);

// Appends a period, which becomes the newest and has seen all that the others have.
void lifetime_append(struct arena *arena, struct lifetime *lifetime, struct period period);

// Merges the last two periods, or returns false if there is a gap between them. If the first is
// closed, the result revives any member that was written and has expired between the two.
bool lifetime_coalesce(struct arena *arena, const struct lifetime *lifetime, struct lifetime *out);

// Ends the cover for members that are written from `stamp` on. `known` has the members that exist
// at wall_ms, whatever their timestamps. Returns whether any period has changed.
bool lifetime_close(struct lifetime *lifetime, uint64_t stamp, const struct clock *known,
                    uint64_t wall_ms);

// Drops the periods whose members have all ended with a later period.
void lifetime_prune(struct lifetime *lifetime);

// A replica attaches registers to its answer to a read, in tree order. The layout of each is the
// tree key and the object with its full context. Returns false at the end or if it is malformed.
bool lifetime_attachment_next(struct reader *reader, struct arena *arena, struct object *out);

#endif
