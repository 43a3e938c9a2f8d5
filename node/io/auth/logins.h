// SPDX-License-Identifier: Apache-2.0
// Who is this name and password? Asked by each door: clients, HTTP, and whatever speaks another
// protocol. A process hashes a correct password only once. Any other password is checked by
// the slow hash, in a thread of libuv, and answered later.
//
// One hash is made at a time, and addresses take turns. A wrong password is answered a second late,
// and no name is ever locked out. While an address has too many logins waiting, further ones are
// refused without checking the password. Otherwise the refusal itself would reveal a wrong guess.
#ifndef NODE_IO_AUTH_LOGINS_H
#define NODE_IO_AUTH_LOGINS_H

#include "base/table.h"
#include "net/secret.h"
#include "node/data/security/access.h"
#include "node/io/auth/access_keys.h"
#include "node/io/config/address.h"
#include "node/io/loop/loop.h"

enum {
    LOGINS_MAX = 1024, // that may wait
    LOGINS_EACH = 64,  // of them, from one address
    // Bytes of a request before its client has authenticated, while access is on.
    LOGINS_REQUEST_MAX = 16 << 10
};

// Who a connection speaks for; its bytes are its own.
struct login_user {
    char name[ACCESS_USER_MAX];
    size_t size;    // 0: nobody
    uint64_t proof; // see struct identity
};

static inline struct identity login_identity(const struct login_user *user)
{
    return (struct identity){.user = slice_of(user->name, user->size), .proof = user->proof};
}

// A name that a certificate has proved; one that is too long for a user is nobody.
void login_by_certificate(struct login_user *user, const struct stream *stream);

// A name that a key of this user has proved, for one request.
struct login_user login_by_key(struct slice name);

struct login;

// `user` is nobody when the name or the password is wrong. The login is gone when this returns.
typedef void login_done(void *holder, const struct login_user *user);

struct login_question {
    const char *port;            // for the audit trail
    const struct stream *stream; // that asks
    struct slice name;
    struct slice password;
    login_done *done;
    void *holder;
};

TAILQ_HEAD(login_list, login);

struct logins {
    struct loop *loop;
    struct access_keys keys;   // of users
    struct login_list waiting; // for their hash; the oldest first
    struct login_list late;    // wrong: to be answered once their time has come
    struct login *hashing;     // NULL: none
    uint32_t count;
    char served[ADDRESS_TEXT]; // the address whose turn it was last
    uv_timer_t timer;
    uint8_t key[SECRET_MARK_SIZE];
    struct table known; // the verified password of each user
    size_t known_max;   // entries above which those of removed users are dropped
    bool is_closed;
};

void logins_init(struct logins *logins, struct loop *loop);

// Nobody hears of theirs any more, but holders may still forget them: logins_done once the loop has
// run out.
void logins_close(struct logins *logins);
void logins_done(struct logins *logins);

enum login_state {
    LOGIN_KNOWN,    // *out is who he is
    LOGIN_LATER,    // `done` will be called, never before this returns
    LOGIN_UNCHECKED // the password was not looked at: see logins_refusal
};

// The reason for LOGIN_UNCHECKED: ERR_OVERLOADED, or ERR_NOT_SERVING on a node that is no member.
int logins_refusal(const struct logins *logins, const char **out_text);

// Whether the user may send large requests: access is off, or the user is authenticated.
bool logins_trust(const struct logins *logins, const struct login_user *user);

// Refuses a large request from an untrusted user. Writes the audit line, and gives the error
// and the text that a small request would get, because clients act on both.
int logins_refuse_large(struct logins *logins, const char *port, const struct stream *stream,
                        const struct login_user *user, struct buffer *why);

// With LATER *out_login can be forgotten.
enum login_state logins_ask(struct logins *logins, const struct login_question *question,
                            struct login_user *out, struct login **out_login);

// The holder is gone, and not to be called; accepts NULL.
void login_forget(struct login *login);

#endif
