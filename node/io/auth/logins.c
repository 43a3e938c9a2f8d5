// SPDX-License-Identifier: Apache-2.0
//   asked ─▶ waiting ─▶ hashing ─▶ right: answered
//      │                     └──▶ late ─▶ answered: nobody
//      └─ known to be wrong ──────▲
//
// What is wrong is answered a second after it was asked, whatever was found out in between: so the
// time does not tell whether there is such a user.
#include "node/io/auth/logins.h"

#include "base/check.h"
#include "base/err.h"
#include "node/io/loop/listener.h"

#include <stdlib.h>

enum { LATE_MS = 1000 };

struct login {
    TAILQ_ENTRY(login) entry;
    struct logins *logins;
    login_done *done;
    void *holder; // NULL: gone
    char address[ADDRESS_TEXT];
    struct buffer source; // for the audit trail
    struct login_user user;
    struct buffer password;
    struct buffer secret; // as it was when this was asked
    uv_work_t work;
    bool is_right;
    uint64_t due_ms; // of the answer, when it is wrong
};

static uint64_t now_ms(void)
{
    return loop_now_us() / 1000;
}

// ---- passwords known again ----------------------------------------------------------------------

struct known_login {
    struct login_user user; // with the proof of the secret that was checked
    uint8_t mark[SECRET_MARK_SIZE];
};

static uint64_t known_id(const struct login_user *user)
{
    return access_proof(slice_of(user->name, user->size));
}

// By a secret that has not changed since; NULL: it is not known.
static const struct known_login *known_find(struct logins *logins, const struct login_user *user)
{
    const struct known_login *known = table_find(&logins->known, known_id(user));

    return known && known->user.size == user->size && known->user.proof == user->proof &&
                   memcmp(known->user.name, user->name, user->size) == 0
               ? known
               : NULL;
}

// Keeps only the users that `node` has, or none if it is NULL.
static void known_prune(struct logins *logins, const struct node *node)
{
    struct table kept = {0};
    struct known_login *known;

    for (size_t at = 0; (known = table_next(&logins->known, &at));) {
        if (node && node_has_user(node, login_identity(&known->user).user))
            table_set(&kept, known_id(&known->user), known);
        else
            free(known);
    }
    table_done(&logins->known);
    logins->known = kept;
    logins->known_max = 2 * kept.count;
}

static void known_add(struct logins *logins, const struct login *login)
{
    struct known_login *known = memory_new(sizeof *known);

    known->user = login->user;
    secret_mark(logins->key, buffer_slice(&login->password), known->mark);
    free(table_remove(&logins->known, known_id(&known->user)));
    table_set(&logins->known, known_id(&known->user), known);
    if (logins->known.count > logins->known_max)
        known_prune(logins, logins->loop->turn.node);
}

// ---- the end of one -----------------------------------------------------------------------------

static void login_free(struct login *login)
{
    login->logins->count--;
    secret_forget(&login->password);
    buffer_done(&login->secret);
    buffer_done(&login->source);
    free(login);
}

static void login_end(struct login *login)
{
    static const struct login_user nobody;
    void *holder = login->holder;
    login_done *done = login->done;
    struct login_user user = login->is_right ? login->user : nobody;

    if (!login->is_right)
        audit_login_failed_by(&login->logins->loop->audit, buffer_slice(&login->source),
                              "wrong name or password");
    login_free(login);
    if (holder)
        done(holder, &user);
}

void login_forget(struct login *login)
{
    if (login)
        login->holder = NULL;
}

// ---- wrong ones ---------------------------------------------------------------------------------

static void on_timer(uv_timer_t *timer);

static void arm_timer(struct logins *logins)
{
    const struct login *first = TAILQ_FIRST(&logins->late);
    uint64_t now = now_ms();

    if (!first || logins->is_closed)
        return;
    uv_update_time(&logins->loop->uv);
    uv_timer_start(&logins->timer, on_timer, first->due_ms > now ? first->due_ms - now : 0, 0);
}

static void on_timer(uv_timer_t *timer)
{
    struct logins *logins = timer->data;
    struct login *login;

    logins->loop->hub.dirty = true;
    while ((login = TAILQ_FIRST(&logins->late)) && login->due_ms <= now_ms()) {
        TAILQ_REMOVE(&logins->late, login, entry);
        login_end(login);
    }
    arm_timer(logins);
}

// Most are late by as much: their place is at the end, or near it.
static void login_delay(struct login *login)
{
    struct logins *logins = login->logins;
    struct login *before = TAILQ_LAST(&logins->late, login_list);

    while (before && before->due_ms > login->due_ms)
        before = TAILQ_PREV(before, login_list, entry);
    if (before)
        TAILQ_INSERT_AFTER(&logins->late, before, login, entry);
    else
        TAILQ_INSERT_HEAD(&logins->late, login, entry);
    arm_timer(logins);
}

// ---- hashing ------------------------------------------------------------------------------------

static void hash_next(struct logins *logins);

static void hash_work(uv_work_t *work)
{
    struct login *login = work->data;

    login->is_right = secret_check(buffer_slice(&login->secret), buffer_slice(&login->password));
}

static void hash_done(uv_work_t *work, int status)
{
    struct login *login = work->data;
    struct logins *logins = login->logins;

    (void)status;
    logins->hashing = NULL;
    if (logins->is_closed) {
        TAILQ_INSERT_TAIL(&logins->late, login, entry);
        return;
    }
    logins->loop->hub.dirty = true;
    if (login->is_right) {
        known_add(logins, login);
        login_end(login);
    } else {
        login_delay(login);
    }
    hash_next(logins);
}

// The oldest of another address than the last one; else the oldest.
static struct login *login_choose(const struct logins *logins)
{
    struct login *login;

    TAILQ_FOREACH(login, &logins->waiting, entry) {
        if (strcmp(login->address, logins->served) != 0)
            return login;
    }
    return TAILQ_FIRST(&logins->waiting);
}

// True when the password is known by now to be right or wrong: then it needs no hash.
static bool login_is_known(struct login *login)
{
    const struct known_login *known = known_find(login->logins, &login->user);
    uint8_t mark[SECRET_MARK_SIZE];

    if (!known || !login->secret.size)
        return false;
    secret_mark(login->logins->key, buffer_slice(&login->password), mark);
    login->is_right = secret_marks_equal(mark, known->mark);
    return true;
}

// Many connections of one client come at once, and one hash is enough for all.
static struct login *login_next(struct logins *logins)
{
    struct login *login;

    while (!logins->hashing && (login = login_choose(logins))) { // an answer may ask anew
        TAILQ_REMOVE(&logins->waiting, login, entry);
        if (!login_is_known(login))
            return login;
        if (login->is_right)
            login_end(login);
        else
            login_delay(login);
    }
    return NULL;
}

static void hash_next(struct logins *logins)
{
    struct login *login = logins->hashing ? NULL : login_next(logins);

    if (!login)
        return;
    memcpy(logins->served, login->address, sizeof logins->served);
    logins->hashing = login;
    login->work.data = login;
    check(uv_queue_work(&logins->loop->uv, &login->work, hash_work, hash_done) == 0);
}

// ---- asking -------------------------------------------------------------------------------------

// Without the port: one machine may use many.
static void address_of(const struct stream *stream, char out[ADDRESS_TEXT])
{
    char *port;

    peer_text(stream, out);
    port = strrchr(out, ':');
    if (port)
        *port = 0;
}

// The user if the name is right; what it takes to prove it is appended to `secret`.
static struct login_user user_named(const struct logins *logins, struct slice name,
                                    struct buffer *secret)
{
    struct login_user user = {.size = name.size};
    struct slice stored;

    if (!name.size || name.size > sizeof user.name || !logins->loop->turn.node)
        return (struct login_user){0};
    memcpy(user.name, name.data, name.size);
    stored = node_secret_of(logins->loop->turn.node, name);
    buffer_add_slice(secret, stored);
    user.proof = access_proof(stored);
    return user;
}

static struct login *login_new(struct logins *logins, const struct login_question *question)
{
    struct login *login = memory_new(sizeof *login);

    login->logins = logins;
    login->done = question->done;
    login->holder = question->holder;
    login->due_ms = now_ms() + LATE_MS;
    address_of(question->stream, login->address);
    login->user = user_named(logins, question->name, &login->secret);
    buffer_add_slice(&login->password, question->password);
    logins->count++;
    return login;
}

static uint32_t count_of(const struct login_list *list, const char *address)
{
    const struct login *login;
    uint32_t count = 0;

    TAILQ_FOREACH(login, list, entry)
        count += strcmp(login->address, address) == 0;
    return count;
}

// One address cannot keep the others out.
static bool is_full(const struct logins *logins, const struct login *login)
{
    return logins->count > LOGINS_MAX ||
           count_of(&logins->waiting, login->address) + count_of(&logins->late, login->address) >=
               LOGINS_EACH;
}

static bool is_outsider(const struct loop *loop)
{
    const struct topology *topology = loop->turn.node ? node_topology(loop->turn.node) : NULL;

    return topology && topology_member(topology, loop->turn.self) < 0;
}

static bool awaits_cluster(const struct loop *loop)
{
    return loop->turn.node && !node_topology(loop->turn.node) && node_asks_who(loop->turn.node);
}

int logins_refusal(const struct logins *logins, const char **out_text)
{
    if (awaits_cluster(logins->loop)) {
        *out_text = "no cluster yet: this node knows no users, so the password was not checked";
        return ERR_NOT_SERVING;
    }
    if (is_outsider(logins->loop)) {
        *out_text = "this node is not a member of the cluster and knows no users; use a member";
        return ERR_NOT_SERVING;
    }
    *out_text = "too many logins are waiting at this node; the password was not checked; retry";
    return ERR_OVERLOADED;
}

bool logins_trust(const struct logins *logins, const struct login_user *user)
{
    struct identity who = login_identity(user);

    return node_knows(logins->loop->turn.node, &who);
}

int logins_refuse_large(struct logins *logins, const char *port, const struct stream *stream,
                        const struct login_user *user, struct buffer *why)
{
    struct identity who = login_identity(user);
    struct request request;
    const char *text;
    int err;

    request_init(&request, METHOD_STATUS); // which every user may send
    err = node_refusal(logins->loop->turn.node, &who, &request, &text);
    check(err);
    audit_denied(&logins->loop->audit, &(struct audit_source){port, stream, who.user}, text);
    buffer_add_format(why, "%s", text);
    return err;
}

// A name that is no user's may be a password that was typed in the wrong place.
static struct slice name_to_log(const struct node *node, struct slice name)
{
    return node && node_has_user(node, name) ? name : (struct slice){0};
}

enum login_state logins_ask(struct logins *logins, const struct login_question *question,
                            struct login_user *out, struct login **out_login)
{
    const struct audit_source source = {question->port, question->stream,
                                        name_to_log(logins->loop->turn.node, question->name)};
    struct login *login;
    const char *why;
    bool known;

    if (logins->is_closed)
        return LOGIN_UNCHECKED;
    login = login_new(logins, question);
    if (is_full(logins, login) || is_outsider(logins->loop) || awaits_cluster(logins->loop)) {
        (void)logins_refusal(logins, &why);
        audit_login_failed(&logins->loop->audit, &source, why);
        login_free(login);
        return LOGIN_UNCHECKED;
    }
    known = login_is_known(login);
    if (login->is_right) {
        *out = login->user;
        login_free(login);
        return LOGIN_KNOWN;
    }
    audit_add_source(&login->source, &source);
    *out_login = login;
    if (known || question->password.size > PASSWORD_MAX) {
        login_delay(login);
    } else {
        TAILQ_INSERT_TAIL(&logins->waiting, login, entry);
        hash_next(logins);
    }
    return LOGIN_LATER;
}

void login_by_certificate(struct login_user *user, const struct stream *stream)
{
    char name[TLS_NAME_SIZE];

    *user = (struct login_user){0};
    tls_name(stream->tls, name);
    if (strlen(name) > sizeof user->name)
        return;
    user->size = strlen(name);
    memcpy(user->name, name, user->size);
}

struct login_user login_by_key(struct slice name)
{
    struct login_user user = {.size = name.size};

    check(name.size <= sizeof user.name);
    memcpy(user.name, name.data, name.size);
    return user;
}

// ---- all of them --------------------------------------------------------------------------------

void logins_init(struct logins *logins, struct loop *loop)
{
    logins->loop = logins->keys.loop = loop;
    TAILQ_INIT(&logins->waiting);
    TAILQ_INIT(&logins->late);
    secret_random(logins->key, sizeof logins->key);
    uv_timer_init(&loop->uv, &logins->timer);
    logins->timer.data = logins;
}

static void list_free(struct login_list *list)
{
    struct login *login;

    while ((login = TAILQ_FIRST(list))) {
        TAILQ_REMOVE(list, login, entry);
        login_free(login);
    }
}

void logins_close(struct logins *logins)
{
    if (!logins->loop)
        return;
    logins->is_closed = true;
    uv_timer_stop(&logins->timer);
}

void logins_done(struct logins *logins)
{
    if (!logins->loop)
        return;
    list_free(&logins->waiting);
    list_free(&logins->late);
    known_prune(logins, NULL);
    access_keys_done(&logins->keys);
}
