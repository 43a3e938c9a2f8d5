// SPDX-License-Identifier: Apache-2.0
// Who may do what: the users of a cluster, their rights, and whether they are asked for at all.
//
// It is a list of entries, each with a stamp. Of two lists the newer entries make a third, whoever
// merges them in whatever order. So each node has all of it on its own disk, and needs no other one
// to know it or to revoke access.
#ifndef NODE_DATA_SECURITY_ACCESS_H
#define NODE_DATA_SECURITY_ACCESS_H

#include "base/buffer.h"

enum {
    ACCESS_USER_MAX = 64,       // bytes of a name; at least 1
    ACCESS_SECRET_MAX = 128,    // of what is stored of a password
    ACCESS_BYTES_MAX = 1 << 20, // of the whole list
};

enum { ACCESS_READ = 1, ACCESS_WRITE = 2, ACCESS_ADMIN = 4, ACCESS_ALL = 7 };

// The backup permission allows reading all buckets and the list of users. It is stored as read
// permission for this reserved bucket.
#define ACCESS_BACKUP_BUCKET "$backup"

// Whether clients are given contexts with a seal (node/io/loop/seals.h), and have to show one.
enum access_seals {
    SEALS_NONE,
    SEALS_GIVEN, // contexts without one are taken as well
    SEALS_ONLY
};
extern const char *const access_seals_names[]; // "plain", "sealed", "sealed-only", then NULL

enum access_kind {
    ACCESS_SWITCH, // whether anybody is asked; the only entry without a user
    ACCESS_PERSON, // that there is this user, or was
    ACCESS_GRANT   // what he may do in one place; no rights: it was taken back
};

struct access_entry {
    enum access_kind kind;
    struct slice user;
    uint64_t stamp; // of the last change
    // switch, grant
    // A switch that is on has access_switch(seals): to releases that know no seals it is just on.
    unsigned rights;
    // person
    uint64_t since; // grants from before that are another one's of the same name
    bool is_gone;
    struct slice secret; // empty: he has no password, only certificates
    // grant
    struct slice bucket; // empty: all buckets
    struct slice prefix; // of keys
};

// Zeroed: nobody, and nobody is asked.
struct access {
    struct buffer bytes; // encoded; the entries point into it
    struct access_entry *entries;
    uint32_t count;
    uint64_t digest; // 0: no entries
    bool is_on;
    enum access_seals seals; // none unless it is on
};

static inline unsigned access_switch(enum access_seals seals)
{
    return ACCESS_ALL - (unsigned)seals;
}

void access_done(struct access *access);

// ERR_PROTOCOL. `out` is new.
int access_decode(struct slice bytes, struct access *out);

// Neither `a` nor `b`, which stay as they are. ERR_TOO_LARGE.
int access_merge(const struct access *a, const struct access *b, struct access *out);

// With one entry more, or a newer one.
int access_with(const struct access *access, const struct access_entry *entry, struct access *out);

// Like access_with, for a change that grants or revokes the `named` permissions. Those that `entry`
// lacks stay revoked until a change that knows of the revocation grants them again.
int access_change(const struct access *access, const struct access_entry *entry, unsigned named,
                  struct access *out);

// NULL: there is no such user (any more).
const struct access_entry *access_person(const struct access *access, struct slice user);

// What stands under the same name and place as `entry`; NULL: nothing.
const struct access_entry *access_find(const struct access *access,
                                       const struct access_entry *entry);

// Whether a user has one of these rights (ACCESS_*) for a key, or for all keys that begin with
// `key`; an empty bucket means all of them. Who is an admin there may do anything there.
bool access_allows(const struct access *access, struct slice user, unsigned rights,
                   struct slice bucket, struct slice key);

// Whether the user has been granted the backup permission itself.
bool access_backs_up(const struct access *access, struct slice user);

// Whether he has any right in that bucket, for whichever keys.
bool access_enters(const struct access *access, struct slice user, struct slice bucket);

// Appends the names of the rights, such as "read,write".
void access_add_rights(struct buffer *out, unsigned rights);

// Whether somebody may do everything.
bool access_has_admin(const struct access *access);

// ---- who asks -----------------------------------------------------------------------------------

// Zeroed: nobody that we know.
struct identity {
    bool is_node;      // this node itself: may do everything
    struct slice user; // has proved to be this one
    uint64_t proof;    // access_proof of the secret that he knew; 0: by a certificate
};

// By which a password that was changed since is told.
uint64_t access_proof(struct slice secret);

// The user if he is still the one who proved it; NULL: nobody.
const struct access_entry *access_known(const struct access *access, const struct identity *who);

#endif
