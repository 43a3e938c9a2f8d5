// SPDX-License-Identifier: Apache-2.0
// Keys by which programs show for whom they ask: an id that everybody may see, and a secret. They
// stand in the list of users.
//
// There a key is a person whose name is a colon and its id, as no user's can be. So nodes that know
// no keys keep it and pass it on, and serve nobody by it. A key that was removed never comes back.
#ifndef NODE_DATA_SECURITY_ACCESS_KEY_H
#define NODE_DATA_SECURITY_ACCESS_KEY_H

#include "base/arena.h"
#include "node/data/security/access.h"

enum {
    ACCESS_KEY_ID_MIN = 16, // capital letters and digits
    ACCESS_KEY_ID_MAX = 32,
    ACCESS_KEY_SECRET_MAX = ACCESS_SECRET_MAX - 1 - ACCESS_USER_MAX // bytes, as it is stored
};

struct access_key {
    struct slice id;
    struct slice user;
    struct slice secret; // as it is stored, see node/io/auth/access_keys.h
};

// Whether a person of the list is a key, also one that was removed.
static inline bool access_is_key(const struct access_entry *entry)
{
    return entry->kind == ACCESS_PERSON && entry->user.size && entry->user.data[0] == ':';
}

bool access_key_id_is_good(struct slice id);

// False when it is no key, or was removed. The slices are the entry's.
bool access_key_read(const struct access_entry *entry, struct access_key *out);

// An entry for the list; without a secret the key is removed. Its bytes are in the arena, or the
// key's own; stamp and since are the caller's.
struct access_entry access_key_entry(struct arena *arena, const struct access_key *key);

// False when there is no such key, or its user is gone.
bool access_key_find(const struct access *access, struct slice id, struct access_key *out);

// The next one in the order of their ids; false: there is none after `id`.
bool access_key_after(const struct access *access, struct slice id, struct access_key *out);

#endif
