// SPDX-License-Identifier: Apache-2.0
// The list is sorted by user, kind, bucket and prefix: a user's entry stands before his grants, and
// all that is his is found by one search. Its bytes are canonical, so equal lists have equal
// digests: u8 version, then of each entry
//
//      u8 kind, u8 size and bytes of the user, varint stamp, then
//      switch: u8 rights
//      person: u8 is_gone, varint since, u8 size and bytes of the secret
//      grant:  u8 rights, u8 size and bytes of the bucket, varint size and bytes of the prefix
//
// Who is gone leaves his entry behind, without which he would come back from a node that was away.
//
// The later of two changes to a grant wins as a whole, and may not know of the other's revocation.
// Each revoked permission therefore has a marker, which removes it from the grant in every merge.
// A marker is stored as a grant without permissions on a reserved bucket. Its stamp is odd while
// the permission is revoked, and even once it has been granted again.
#include "node/data/security/access.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/hash.h"
#include "node/data/key.h"
#include "node/data/security/access_key.h"

#include <stdlib.h>

enum { VERSION = 1 };

const char *const access_seals_names[] = {"plain", "sealed", "sealed-only", NULL};

// ---- bytes --------------------------------------------------------------------------------------

static void short_write(struct slice text, struct buffer *out)
{
    check(text.size <= UINT8_MAX);
    buffer_add_u8(out, (uint8_t)text.size);
    buffer_add_slice(out, text);
}

static void entry_write(const struct access_entry *entry, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)entry->kind);
    short_write(entry->user, out);
    buffer_add_varint(out, entry->stamp);
    if (entry->kind == ACCESS_PERSON) {
        buffer_add_u8(out, entry->is_gone);
        buffer_add_varint(out, entry->since);
        short_write(entry->secret, out);
        return;
    }
    buffer_add_u8(out, (uint8_t)entry->rights);
    if (entry->kind == ACCESS_SWITCH)
        return;
    short_write(entry->bucket, out);
    buffer_add_varint(out, entry->prefix.size);
    buffer_add_slice(out, entry->prefix);
}

static struct slice short_read(struct reader *reader, size_t max)
{
    struct slice text = reader_slice(reader, reader_u8(reader));

    reader->failed |= text.size > max;
    return text;
}

static struct access_entry entry_read(struct reader *reader)
{
    struct access_entry entry = {0};

    entry.kind = (enum access_kind)reader_u8(reader);
    entry.user = short_read(reader, ACCESS_USER_MAX);
    entry.stamp = reader_varint(reader);
    if (entry.kind == ACCESS_PERSON) {
        entry.is_gone = reader_u8(reader) != 0;
        entry.since = reader_varint(reader);
        entry.secret = short_read(reader, ACCESS_SECRET_MAX);
    } else {
        entry.rights = reader_u8(reader);
    }
    if (entry.kind == ACCESS_GRANT) {
        entry.bucket = short_read(reader, BUCKET_SIZE_MAX);
        entry.prefix = reader_slice(reader, reader_varint(reader));
    }
    if (entry.kind > ACCESS_GRANT || entry.rights > ACCESS_ALL ||
        entry.prefix.size > KEY_SIZE_MAX || (entry.kind == ACCESS_SWITCH) != !entry.user.size)
        reader->failed = true;
    return entry;
}

// ---- order --------------------------------------------------------------------------------------

static int entry_order(const struct access_entry *a, const struct access_entry *b)
{
    int order = slice_compare(a->user, b->user);

    if (!order)
        order = (int)a->kind - (int)b->kind;
    if (!order)
        order = slice_compare(a->bucket, b->bucket);
    return order ? order : slice_compare(a->prefix, b->prefix);
}

static int entry_compare(const void *a, const void *b)
{
    return entry_order(a, b);
}

// The first entry that does not stand before this one.
static uint32_t entries_search(const struct access *access, const struct access_entry *entry)
{
    uint32_t low = 0;
    uint32_t high = access->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (entry_order(&access->entries[middle], entry) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct access_entry *access_find(const struct access *access,
                                       const struct access_entry *entry)
{
    uint32_t at = entries_search(access, entry);

    return at < access->count && entry_order(&access->entries[at], entry) == 0
               ? &access->entries[at]
               : NULL;
}

// ---- lists --------------------------------------------------------------------------------------

void access_done(struct access *access)
{
    buffer_done(&access->bytes);
    free(access->entries);
    *access = (struct access){0};
}

static void switch_read(struct access *access, unsigned rights)
{
    unsigned seals = rights ? ACCESS_ALL - rights : SEALS_NONE;

    access->is_on = rights;
    access->seals = seals < SEALS_ONLY ? (enum access_seals)seals : SEALS_ONLY;
}

static void entry_add(struct access *access, const struct access_entry *entry)
{
    const struct access_entry *last = access->count ? &access->entries[access->count - 1] : NULL;

    check(!last || entry_order(last, entry) < 0);
    if ((access->count & (access->count - 1)) == 0) // a power of two is full
        access->entries =
            memory_grow(access->entries, (access->count ? 2 * access->count : 1) * sizeof *entry);
    access->entries[access->count++] = *entry;
    if (entry->kind == ACCESS_SWITCH)
        switch_read(access, entry->rights);
}

static int entries_read(struct reader *reader, struct access *access)
{
    while (reader_left(reader) && !reader->failed) {
        struct access_entry entry = entry_read(reader);

        if (reader->failed ||
            (access->count && entry_order(&access->entries[access->count - 1], &entry) >= 0))
            return ERR_PROTOCOL;
        entry_add(access, &entry);
    }
    return reader->failed ? ERR_PROTOCOL : 0;
}

int access_decode(struct slice bytes, struct access *out)
{
    struct access access = {0};
    struct reader reader;
    int err = bytes.size > ACCESS_BYTES_MAX ? ERR_PROTOCOL : 0;

    if (!err) {
        buffer_add_slice(&access.bytes, bytes);
        reader = reader_of(buffer_slice(&access.bytes));
        if (bytes.size)
            err = reader_u8(&reader) == VERSION ? entries_read(&reader, &access) : ERR_PROTOCOL;
    }
    if (err) {
        access_done(&access);
        return err;
    }
    access.digest = access.count ? hash_64(buffer_slice(&access.bytes)) : 0;
    *out = access;
    return 0;
}

// ---- merging ------------------------------------------------------------------------------------

// Adding and removing a user raise `since`, so either one overrides every password change that did
// not know of it. Of two changes with the same stamp, the one that allows less wins.
static bool is_newer(const struct access_entry *a, const struct access_entry *b)
{
    if (access_is_key(a) && a->is_gone != b->is_gone)
        return a->is_gone; // for ever: nobody may bring back what was removed by sealing it anew
    if (!access_is_key(a) && a->since != b->since)
        return a->since > b->since;
    if (a->stamp != b->stamp)
        return a->stamp > b->stamp;
    if (a->is_gone != b->is_gone)
        return a->is_gone;
    if (a->rights != b->rights)
        return a->rights < b->rights;
    return slice_compare(a->secret, b->secret) > 0;
}

static struct access_entry entry_join(const struct access_entry *a, const struct access_entry *b)
{
    struct access_entry entry = is_newer(a, b) ? *a : *b;

    entry.since = a->since > b->since ? a->since : b->since;
    return entry;
}

// Grants of who is gone, and of those who had the name before, are dropped.
static bool is_void(const struct access_entry *person, const struct access_entry *entry)
{
    return entry->kind == ACCESS_GRANT && (!person || !slice_equal(person->user, entry->user) ||
                                           person->is_gone || entry->stamp < person->since);
}

// The same for keys. Their users stand elsewhere in the lists.
static bool key_is_void(const struct access *a, const struct access *b,
                        const struct access_entry *entry)
{
    struct access_entry user = {.kind = ACCESS_PERSON};
    const struct access_entry *in_a, *in_b;
    struct access_key key;

    if (!access_key_read(entry, &key))
        return false;
    user.user = key.user;
    in_a = access_find(a, &user);
    in_b = access_find(b, &user);
    if (!in_a && !in_b)
        return true;
    user = in_a && in_b ? entry_join(in_a, in_b) : in_a ? *in_a : *in_b;
    return user.is_gone || entry->since < user.since;
}

struct marker {
    struct access_entry entry;
    uint8_t name[2 * sizeof(uint64_t) + 1]; // the hashes of bucket and prefix, and the permission
};

static void marker_init(struct marker *marker, const struct access_entry *grant, unsigned right)
{
    bytes_put_u64(marker->name, hash_64(grant->bucket));
    bytes_put_u64(marker->name + sizeof(uint64_t), hash_64(grant->prefix));
    marker->name[2 * sizeof(uint64_t)] = (uint8_t)right;
    marker->entry = (struct access_entry){.kind = ACCESS_GRANT,
                                          .user = grant->user,
                                          .bucket = slice_of_text("$revoked"),
                                          .prefix = slice_of(marker->name, sizeof marker->name)};
}

// Returns 0 if the list has no such marker, or if it belongs to an earlier user of that name.
static uint64_t marker_stamp(const struct access *access, const struct access_entry *person,
                             const struct marker *marker)
{
    const struct access_entry *found = access_find(access, &marker->entry);

    return found && !is_void(person, found) ? found->stamp : 0;
}

static void revocations_apply(const struct access *a, const struct access *b,
                              const struct access_entry *person, struct access_entry *grant)
{
    for (unsigned right = 1; right <= grant->rights; right *= 2) {
        struct marker marker;
        uint64_t in_a, in_b;

        marker_init(&marker, grant, right);
        in_a = marker_stamp(a, person, &marker);
        in_b = marker_stamp(b, person, &marker);
        if ((in_a > in_b ? in_a : in_b) % 2)
            grant->rights &= ~right;
    }
}

static void entries_merge(const struct access *a, const struct access *b, struct buffer *out)
{
    struct access_entry person = {0};
    uint32_t i = 0;
    uint32_t j = 0;

    while (i < a->count || j < b->count) {
        int order = i == a->count   ? 1
                    : j == b->count ? -1
                                    : entry_order(&a->entries[i], &b->entries[j]);
        struct access_entry entry = order < 0   ? a->entries[i]
                                    : order > 0 ? b->entries[j]
                                                : entry_join(&a->entries[i], &b->entries[j]);

        i += order <= 0;
        j += order >= 0;
        if (entry.kind == ACCESS_PERSON)
            person = entry;
        else if (entry.kind == ACCESS_GRANT)
            revocations_apply(a, b, &person, &entry);
        if (!is_void(&person, &entry) && !key_is_void(a, b, &entry))
            entry_write(&entry, out);
    }
}

int access_merge(const struct access *a, const struct access *b, struct access *out)
{
    struct buffer bytes = {0};
    int err = 0;

    buffer_add_u8(&bytes, VERSION);
    entries_merge(a, b, &bytes);
    if (bytes.size > ACCESS_BYTES_MAX)
        err = ERR_TOO_LARGE;
    else
        check(access_decode(buffer_slice(&bytes), out) == 0);
    buffer_done(&bytes);
    return err;
}

int access_with(const struct access *access, const struct access_entry *entry, struct access *out)
{
    struct access_entry copy = *entry;
    struct access one = {.entries = &copy, .count = 1};

    return access_merge(access, &one, out);
}

int access_change(const struct access *access, const struct access_entry *entry, unsigned named,
                  struct access *out)
{
    const struct access_entry *person = access_person(access, entry->user);
    struct access_entry entries[4] = {*entry};
    struct access news = {.entries = entries, .count = 1};
    struct marker markers[3];

    for (unsigned right = 1; entry->kind == ACCESS_GRANT && right <= ACCESS_ADMIN; right *= 2) {
        struct marker *marker = &markers[news.count - 1];
        bool is_revoked = !(entry->rights & right);
        uint64_t stamp;

        marker_init(marker, entry, right);
        stamp = marker_stamp(access, person, marker);
        if (!(named & right) || (!is_revoked && stamp % 2 == 0))
            continue;
        stamp = stamp > entry->stamp ? stamp : entry->stamp;
        marker->entry.stamp = stamp + (stamp % 2 != is_revoked);
        entries[news.count++] = marker->entry;
    }
    qsort(entries, news.count, sizeof *entries, entry_compare);
    return access_merge(access, &news, out);
}

// ---- rights -------------------------------------------------------------------------------------

const struct access_entry *access_person(const struct access *access, struct slice user)
{
    struct access_entry wanted = {.kind = ACCESS_PERSON, .user = user};
    const struct access_entry *found = user.size ? access_find(access, &wanted) : NULL;

    return found && !found->is_gone && !access_is_key(found) ? found : NULL;
}

static bool begins_with(struct slice text, struct slice prefix)
{
    return text.size >= prefix.size && slice_equal(slice_of(text.data, prefix.size), prefix);
}

static bool grant_covers(const struct access_entry *grant, struct slice bucket, struct slice key)
{
    return (!grant->bucket.size || slice_equal(grant->bucket, bucket)) &&
           begins_with(key, grant->prefix);
}

// The next grant of this user from `at` on; NULL: there is none.
static const struct access_entry *grant_next(const struct access *access, struct slice user,
                                             uint32_t *at)
{
    const struct access_entry *entry = *at < access->count ? &access->entries[*at] : NULL;

    if (!entry || entry->kind != ACCESS_GRANT || !slice_equal(entry->user, user))
        return NULL;
    *at += 1;
    return entry;
}

static uint32_t grants_of(const struct access *access, struct slice user)
{
    struct access_entry first = {.kind = ACCESS_GRANT, .user = user};

    return entries_search(access, &first);
}

bool access_backs_up(const struct access *access, struct slice user)
{
    struct access_entry wanted = {
        .kind = ACCESS_GRANT, .user = user, .bucket = slice_of_text(ACCESS_BACKUP_BUCKET)};
    const struct access_entry *grant = access_find(access, &wanted);

    return grant && grant->rights & ACCESS_READ;
}

bool access_allows(const struct access *access, struct slice user, unsigned rights,
                   struct slice bucket, struct slice key)
{
    uint32_t at = grants_of(access, user);
    const struct access_entry *grant;

    while ((grant = grant_next(access, user, &at))) {
        if (grant->rights & (rights | ACCESS_ADMIN) && grant_covers(grant, bucket, key))
            return true;
    }
    return rights & ACCESS_READ && access_backs_up(access, user);
}

bool access_enters(const struct access *access, struct slice user, struct slice bucket)
{
    uint32_t at = grants_of(access, user);
    const struct access_entry *grant;

    while ((grant = grant_next(access, user, &at))) {
        if (grant->rights && grant_covers(grant, bucket, grant->prefix))
            return true;
    }
    return access_backs_up(access, user);
}

void access_add_rights(struct buffer *out, unsigned rights)
{
    static const char *const names[] = {"read", "write", "admin"};
    size_t start = out->size;

    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        if (rights & 1U << i)
            buffer_add_format(out, "%s%s", out->size > start ? "," : "", names[i]);
    }
}

bool access_has_admin(const struct access *access)
{
    const struct slice all = {0};

    for (uint32_t i = 0; i < access->count; i++) {
        const struct access_entry *entry = &access->entries[i];

        if (entry->kind == ACCESS_PERSON && !entry->is_gone &&
            access_allows(access, entry->user, ACCESS_ADMIN, all, all))
            return true;
    }
    return false;
}

// ---- who asks -----------------------------------------------------------------------------------

uint64_t access_proof(struct slice secret)
{
    uint64_t proof = hash_64(secret);

    return proof ? proof : 1;
}

const struct access_entry *access_known(const struct access *access, const struct identity *who)
{
    const struct access_entry *person = access_person(access, who->user);

    if (!person || (who->proof && who->proof != access_proof(person->secret)))
        return NULL;
    return person;
}
