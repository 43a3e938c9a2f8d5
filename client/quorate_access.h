/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Users and permissions in libquorate. Include this header after quorate.h.
 *
 *     struct quorate_client *client;
 *
 *     if (quorate_open("10.0.0.1:7400", NULL, &client) == 0 &&
 *         quorate_use_login(client, "ada", quorate_text(password)) == 0)
 *         quorate_put(client, quorate_key("people", "ada"), quorate_text("countess"), NULL, NULL);
 *
 * Without TLS (quorate_tls.h), the password is sent in clear text. A client with a certificate
 * needs no password: it is authenticated as the user named in the certificate.
 */
#ifndef QUORATE_ACCESS_H
#define QUORATE_ACCESS_H

#ifndef QUORATE_H
#error "include quorate.h before quorate_access.h"
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* Makes every connection of a blocking or attached client log in. Call it before the first request.
   The name and password are copied; if either is wrong, requests fail with QUORATE_DENIED. A
   connection that loses its login is replaced and the request repeated. After a rejected login,
   requests to that node fail at once until the next attempt, 0.25 to 8 seconds later. Returns
   QUORATE_INVALID if the name is empty or longer than 64 bytes, or if requests have already been
   sent. */
int quorate_use_login(struct quorate_client *client, const char *user,
                      struct quorate_bytes password);

/* QUORATE_ADMIN allows every operation within its scope. An admin of all buckets may also manage
   users and cluster members. QUORATE_READ for the bucket "$backup" is the backup permission. */
enum { QUORATE_READ = 1, QUORATE_WRITE = 2, QUORATE_ADMIN = 4 };

struct quorate_right {
    struct quorate_bytes bucket; /* size 0: all buckets */
    struct quorate_bytes prefix; /* only keys with this prefix; size 0: all keys */
    unsigned rights;             /* QUORATE_READ, ... */
};

struct quorate_user {
    const char *name;
    bool has_password; /* false: the user has no password and uses a certificate */
    const struct quorate_right *rights;
    size_t right_count;
};

/* Whether nodes sign causal contexts, so that they can reject forged ones. */
enum quorate_contexts {
    QUORATE_CONTEXTS_PLAIN,
    QUORATE_CONTEXTS_SEALED,     /* contexts are signed; unsigned ones are still accepted */
    QUORATE_CONTEXTS_SEALED_ONLY /* contexts are signed; unsigned ones are rejected */
};

/* A user's access key, without its secret. */
struct quorate_access_key {
    const char *id;
    const char *user;
};

/* The `access` field of a result. */
struct quorate_access {
    bool on;          /* false: access control is off and everything is allowed */
    uint32_t members; /* members of the cluster */
    uint32_t stored;  /* members that have the change; the others get it when they return */
    const struct quorate_user *users; /* quorate_access_show only */
    size_t user_count;
    const struct quorate_access_key *keys; /* quorate_access_show only; sorted by id */
    size_t key_count;
    enum quorate_contexts contexts;
    /* quorate_access_show only: users whose password was hashed at less than the current cost. */
    const char *const *weak_hashes;
    size_t weak_hash_count;
};

/* These calls block, like those in quorate.h. Once access control is on, they require an admin of
   all buckets. */

int quorate_access_show(struct quorate_client *client, struct quorate_result **out);

/* Turns access control on or off. Turning it on fails with QUORATE_PRECONDITION if there is no
   admin, or while a member is down or does not support users. */
int quorate_access_switch(struct quorate_client *client, bool on, struct quorate_result **out);

/* Changes context signing by one step; access control must be on. Fails with QUORATE_PRECONDITION
   while a member is down or has no cluster-key, or if a step is skipped. */
int quorate_access_seal(struct quorate_client *client, enum quorate_contexts contexts,
                        struct quorate_result **out);

/* Adds a user. Pass an empty password for a user who authenticates with a certificate. This call
   sends only a salted hash of the password to the nodes. */
int quorate_user_add(struct quorate_client *client, const char *name, struct quorate_bytes password,
                     struct quorate_result **out);

/* Changes a password. Users may change their own. Connections that logged in with the old password
   lose their permissions. */
int quorate_user_password(struct quorate_client *client, const char *name,
                          struct quorate_bytes password, struct quorate_result **out);

int quorate_user_remove(struct quorate_client *client, const char *name,
                        struct quorate_result **out);

/* Adds to, or takes from, the user's grant for exactly this bucket and prefix. A revoke that takes
   nothing away fails with QUORATE_NOT_FOUND, and its message lists the user's grants. */
int quorate_user_grant(struct quorate_client *client, const char *name,
                       const struct quorate_right *right, struct quorate_result **out);
int quorate_user_revoke(struct quorate_client *client, const char *name,
                        const struct quorate_right *right, struct quorate_result **out);

/* An access key replaces a password for programs that sign their requests, as Amazon DynamoDB
   clients do, or that send a bearer token. */
struct quorate_user_key {
    char id[24];     /* AWS_ACCESS_KEY_ID */
    char secret[48]; /* AWS_SECRET_ACCESS_KEY */
    char token[80];  /* for HTTP: send it after "Authorization: Bearer " */
};

/* Creates an access key. Its secret cannot be retrieved later. The key remains valid when the
   user's password changes. */
int quorate_user_add_key(struct quorate_client *client, const char *name,
                         struct quorate_user_key *key, struct quorate_result **out);
int quorate_user_remove_key(struct quorate_client *client, const char *name, const char *id,
                            struct quorate_result **out);

#ifdef __cplusplus
}
#endif

#endif
