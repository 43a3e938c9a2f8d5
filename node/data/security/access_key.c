// SPDX-License-Identifier: Apache-2.0
// The secret of the entry is: u8 size and name of the key's user, then the key's own secret.
#include "node/data/security/access_key.h"

#include "base/check.h"

bool access_key_id_is_good(struct slice id)
{
    for (size_t i = 0; i < id.size; i++) {
        uint8_t c = id.data[i];

        if ((c < 'A' || c > 'Z') && (c < '0' || c > '9'))
            return false;
    }
    return id.size >= ACCESS_KEY_ID_MIN && id.size <= ACCESS_KEY_ID_MAX;
}

bool access_key_read(const struct access_entry *entry, struct access_key *out)
{
    struct reader reader = reader_of(entry->secret);
    struct slice id, user;

    if (!access_is_key(entry) || entry->is_gone)
        return false;
    id = slice_of(entry->user.data + 1, entry->user.size - 1);
    user = reader_slice(&reader, reader_u8(&reader));
    if (reader.failed || !access_key_id_is_good(id) || !user.size || user.size > ACCESS_USER_MAX ||
        !reader_left(&reader))
        return false;
    *out = (struct access_key){
        .id = id, .user = user, .secret = slice_of(reader.at, reader_left(&reader))};
    return true;
}

struct access_entry access_key_entry(struct arena *arena, const struct access_key *key)
{
    struct access_entry entry = {.kind = ACCESS_PERSON, .is_gone = !key->secret.size};
    struct buffer bytes = {0};

    check(key->user.size <= ACCESS_USER_MAX && key->secret.size <= ACCESS_KEY_SECRET_MAX);
    buffer_add_u8(&bytes, ':');
    buffer_add_slice(&bytes, key->id);
    entry.user = arena_copy(arena, buffer_slice(&bytes));
    bytes.size = 0;
    buffer_add_u8(&bytes, (uint8_t)key->user.size);
    buffer_add_slice(&bytes, key->user);
    buffer_add_slice(&bytes, key->secret);
    if (!entry.is_gone)
        entry.secret = arena_copy(arena, buffer_slice(&bytes));
    buffer_done(&bytes);
    return entry;
}

bool access_key_find(const struct access *access, struct slice id, struct access_key *out)
{
    uint8_t name[1 + ACCESS_KEY_ID_MAX] = ":";
    struct access_entry wanted = {.kind = ACCESS_PERSON, .user = slice_of(name, 1 + id.size)};
    const struct access_entry *found;
    struct access_key key;

    if (!access_key_id_is_good(id))
        return false;
    memcpy(name + 1, id.data, id.size);
    found = access_find(access, &wanted);
    if (!found || !access_key_read(found, &key) || !access_person(access, key.user))
        return false;
    *out = key;
    return true;
}

bool access_key_after(const struct access *access, struct slice id, struct access_key *out)
{
    struct access_key key;

    for (uint32_t i = 0; i < access->count; i++) {
        if (access_key_read(&access->entries[i], &key) && slice_compare(key.id, id) > 0) {
            *out = key;
            return true;
        }
    }
    return false;
}
