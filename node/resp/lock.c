// SPDX-License-Identifier: Apache-2.0
#include "node/resp/lock.h"

#include "base/err.h"

enum {
    // A command with two locks may work on one key for longer than an idle lock lasts, so it holds
    // both by a lease. The lease outlasts the timeout of one request.
    LEASE_MS = TIMEOUT_MS_DEFAULT + 1000,
    RENEW_MS = 250
};

// A release or a renewal that is still to be sent; the key follows it.
struct lock_note {
    struct lock_use lock;
    uint32_t size;
    uint8_t database;
    bool is_local;  // the connection has a level `local`
    bool to_leader; // instead of the first owner
};

// ---- permissions --------------------------------------------------------------------------------

static bool is_denied(struct task *task, enum method method, struct slice key)
{
    const struct session *session = task->session;
    struct request request;
    const char *why;
    int err;

    task_request(task, method, key, &request);
    err = session->all->calls->refusal(session->client, &request, &why);
    if (err)
        say_failure(task, err, slice_of_text(why));
    return err;
}

bool task_authorize(struct task *task, struct slice key, unsigned rights, size_t name_size)
{
    if (key.size + name_size > GROUP_SIZE_MAX) {
        say_error(task,
                  "ERR TOO_LARGE a key and a field may have at most %d bytes together, not %zu",
                  GROUP_SIZE_MAX, key.size + name_size);
        return false;
    }
    if ((rights & ACCESS_WRITE && is_denied(task, METHOD_PUT, key)) ||
        (rights & ACCESS_READ && is_denied(task, METHOD_GET, key)))
        return false;
    task->is_authorized = true;
    return true;
}

// ---- acquiring ----------------------------------------------------------------------------------

static void lock_begin(struct task *task, enum lock_mode mode, const struct slice *keys,
                       uint32_t count)
{
    struct sessions *all = task->session->all;

    // The start time keeps the ids apart from those of this node's previous process.
    task->lock =
        (struct lock_use){.id = (all->started_ms << 20) + ++all->locks, .mode = (uint8_t)mode};
    task->locked_count = count;
    for (uint32_t i = 0; i < count; i++)
        task->locked[i] = arena_copy(&task->arena, keys[i]);
}

void task_lock_key(struct task *task, struct slice key, enum lock_mode mode)
{
    lock_begin(task, mode, &key, 1);
}

bool task_lock(struct task *task, unsigned rights)
{
    if (task->lock.mode)
        return true;
    if (!task->is_authorized && !task_authorize(task, task->args[1], rights, 0))
        return false;
    task_lock_key(task, task->args[1], rights & ACCESS_WRITE ? LOCK_EXCLUSIVE : LOCK_SHARED);
    return true;
}

static void acquire_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    task_request(task, METHOD_GET, task->locked[task->acquired], out);
    out->lock.is_bare = true;
    out->timeout_ms = LEASE_MS;
}

// A first owner of release 0.2 has no locks and reads the key instead.
static void acquire_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    task->has_old_owner |= reply->err == ERR_KIND || reply->kv.token.size;
    if (reply->err && reply->err != ERR_KIND)
        task_fail(task, reply->err, reply->text);
}

static void acquire_end(struct task *task);

static const struct round acquire_round = {
    .make = acquire_make, .take = acquire_take, .end = acquire_end, .wants_errors = true};

static void acquire_end(struct task *task)
{
    if (++task->acquired < task->locked_count)
        task_ask(task, &acquire_round, 1);
    else
        task->when_locked(task);
}

// Every command acquires its two locks in the order of the keys, so no two deadlock.
void task_lock_both(struct task *task, void (*then)(struct task *task))
{
    struct slice first;

    lock_begin(task, LOCK_EXCLUSIVE, task->args + 1, 2);
    first = task->locked[0];
    if (slice_compare(first, task->locked[1]) > 0) {
        task->locked[0] = task->locked[1];
        task->locked[1] = first;
    }
    task->when_locked = then;
    task->renewed_ms = task->session->all->now_ms;
    task_ask(task, &acquire_round, 1);
}

// ---- renewing and releasing ---------------------------------------------------------------------

static void notes_add(struct task *task, uint32_t keys, bool releases)
{
    struct session *session = task->session;
    struct lock_note note = {.lock = task->lock, .database = task->scope.database};

    note.lock.is_bare = true;
    note.lock.releases = releases;
    note.is_local = task->scope.r == LEVEL_LOCAL || task->scope.w == LEVEL_LOCAL;
    for (uint32_t i = 0; i < (releases && task->locks_leader ? 2 * keys : keys); i++) {
        note.to_leader = i >= keys;
        note.size = (uint32_t)task->locked[i % keys].size;
        buffer_add(&session->lock_notes, &note, sizeof note);
        buffer_add_slice(&session->lock_notes, task->locked[i % keys]);
    }
    session->is_due = true;
}

void lock_use(struct task *task, struct request *request)
{
    uint64_t now_ms = task->session->all->now_ms;
    bool is_last = task->is_last_round && task->made == task->parts && !task->retries.size;

    request->lock.releases = is_last && task->locked_count == 1;
    // With `local`, the region's first owner is not the leader, and each of them has a lock.
    task->locks_leader |= task->session->all->has_regions && request_is_led(request);
    task->holds_lock = !request->lock.releases || task->locks_leader;
    if (task->acquired && now_ms - task->renewed_ms >= RENEW_MS) {
        task->renewed_ms = now_ms;
        notes_add(task, task->acquired, false);
    }
}

void locks_release(struct task *task)
{
    notes_add(task, task->locked_count, true);
}

void task_unlock(struct task *task)
{
    if (task->holds_lock)
        locks_release(task);
    task->holds_lock = task->locks_leader = task->is_continued = false;
    task->lock = (struct lock_use){0};
}

// No reply is awaited: a lock whose release is lost expires.
void locks_send(struct session *session)
{
    struct buffer notes = session->lock_notes; // a reply from within may add more
    struct buffer *encoded = &session->all->key;
    struct lock_note note;
    struct request request;

    session->lock_notes = (struct buffer){0};
    for (size_t at = 0; at < notes.size; at += sizeof note + note.size) {
        memcpy(&note, notes.data + at, sizeof note);
        encoded->size = 0;
        group_encode(slice_of(notes.data + at + sizeof note, note.size), (struct slice){0},
                     encoded);
        request_init(&request, METHOD_GET);
        request.bucket = database_bucket(note.database);
        request.key = buffer_slice(encoded);
        request.lock = note.lock;
        request.r = note.is_local ? LEVEL_LOCAL : LEVEL_DEFAULT;
        request.latest = note.to_leader;
        request.timeout_ms = LEASE_MS;
        request.is_authorized = request.is_continued = request.is_follow_up = true;
        session->all->calls->ask(session->client, TASK_ID_NONE, &request);
    }
    buffer_done(&notes);
}
