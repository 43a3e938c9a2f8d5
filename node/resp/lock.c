// SPDX-License-Identifier: Apache-2.0
#include "node/resp/lock.h"

#include "base/check.h"
#include "base/err.h"
#include "node/resp/lock_sets.h"

#include <stdlib.h>

enum {
    // A command with two locks may work on one key for longer than an idle lock lasts, so it holds
    // both by a lease. The lease outlasts the timeout of one request.
    LEASE_MS = TIMEOUT_MS_DEFAULT + 1000,
    RENEW_MS = 250,
    NOTES_OPEN_MAX = 1024 // releases and renewals of a session without a reply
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
        say_error(task, "ERR TOO_LARGE " GROUP_SIZE_TEXT);
        return false;
    }
    if ((rights & ACCESS_WRITE && is_denied(task, METHOD_PUT, key)) ||
        (rights & ACCESS_READ && is_denied(task, METHOD_GET, key)))
        return false;
    task->is_authorized = true;
    return true;
}

// ---- acquiring ----------------------------------------------------------------------------------

// The start time keeps the ids apart from those of this node's previous process.
uint64_t lock_id_new(struct sessions *all)
{
    return (all->started_ms << 20) + ++all->locks;
}

static void lock_begin(struct task *task, enum lock_mode mode, const struct slice *keys,
                       uint32_t count)
{
    task->lock = (struct lock_use){.id = lock_id_new(task->session->all), .mode = (uint8_t)mode};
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

static void acquire_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (reply->err)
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

int lock_order(struct slice a, struct slice b)
{
    int order = slice_compare(group_tag(a), group_tag(b));

    return order ? order : slice_compare(a, b);
}

void task_lock_both(struct task *task, void (*then)(struct task *task))
{
    struct slice first;

    lock_begin(task, LOCK_EXCLUSIVE, task->args + 1, 2);
    first = task->locked[0];
    if (lock_order(first, task->locked[1]) > 0) {
        task->locked[0] = task->locked[1];
        task->locked[1] = first;
    }
    task->when_locked = then;
    task->renewed_ms = task->session->all->now_ms;
    task_ask(task, &acquire_round, 1);
}

// ---- renewing and releasing ---------------------------------------------------------------------

void lock_note_add(struct session *session, struct lock_note note, struct slice key)
{
    note.lock.is_bare = true;
    note.size = (uint32_t)key.size;
    buffer_add(&session->lock_notes, &note, sizeof note);
    buffer_add_slice(&session->lock_notes, key);
    session->is_due = true;
}

static void notes_add(struct task *task, uint32_t keys, bool releases)
{
    struct lock_note note = {.lock = task->lock, .scope = task->scope};

    note.lock.releases = releases;
    for (uint32_t i = 0; i < (releases && task->locks_leader ? 2 * keys : keys); i++) {
        struct slice key = task->locked[i % keys];
        const struct lock_set *set =
            task->sets ? lock_sets_find(task->sets, task->scope.database, key) : NULL;

        note.lock.id = set ? set->id : task->lock.id;
        note.to_leader = i >= keys;
        lock_note_add(task->session, note, key);
    }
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

// No result is needed: a lock whose release is lost expires. The replies only limit the rate.
void locks_send(struct session *session)
{
    struct buffer *notes = &session->lock_notes, *encoded = &session->all->key;
    struct lock_note note;
    struct request request;

    while (session->notes_at < notes->size && session->notes_open < NOTES_OPEN_MAX) {
        const uint8_t *at = notes->data + session->notes_at; // a reply from within may add more

        memcpy(&note, at, sizeof note);
        session->notes_at += sizeof note + note.size;
        session->notes_open += 1;
        encoded->size = 0;
        group_encode(slice_of(at + sizeof note, note.size), (struct slice){0}, encoded);
        request_init(&request, METHOD_GET);
        scope_route(session->all, &note.scope, &request);
        request.key = buffer_slice(encoded);
        request.lock = note.lock;
        if (request.w == LEVEL_LOCAL)
            request.r = LEVEL_LOCAL;
        else if (request.is_global) // the database's `local` would keep it in this region
            request.r = LEVEL_QUORUM;
        request.latest = note.to_leader;
        request.timeout_ms = note.lease_ms ? note.lease_ms : LEASE_MS;
        request.is_authorized = request.is_continued = request.is_follow_up = true;
        session->all->calls->ask(session->client, TASK_ID_NONE, &request);
    }
    if (session->notes_at < notes->size)
        return;
    buffer_done(notes);
    session->notes_at = 0;
}

// ---- lists of keys ------------------------------------------------------------------------------

void keys_collect(struct task *task, const struct resp_args *args, struct buffer *keys)
{
    struct key_positions positions = command_key_positions(command_for(args), args);

    for (uint32_t i = positions.first; i < positions.end; i += positions.step) {
        struct slice key = args->items[i];

        key.data = memcpy(arena_alloc(&task->arena, key.size + 1), key.data, key.size);
        buffer_add(keys, &key, sizeof key);
    }
}

static int name_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

struct key_list key_list_make(struct task *task, struct buffer *keys)
{
    struct slice *all = (void *)keys->data;
    size_t count = keys->size / sizeof *all;
    struct key_list list = {arena_alloc(&task->arena, keys->size + 1), 0};

    if (count)
        qsort(all, count, sizeof *all, name_compare);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !slice_equal(all[i - 1], all[i]))
            list.keys[list.count++] = all[i];
    }
    buffer_done(keys);
    return list;
}

struct key_list key_list_of_task(struct task *task)
{
    struct buffer keys = {0};

    keys_collect(task, &(struct resp_args){.items = task->args, .count = task->count}, &keys);
    return key_list_make(task, &keys);
}

uint32_t key_list_find(struct key_list list, struct slice key)
{
    const struct slice *found =
        list.count ? bsearch(&key, list.keys, list.count, sizeof key, name_compare) : NULL;

    return found ? (uint32_t)(found - list.keys) : list.count;
}

struct slice key_list_hashes(struct task *task, struct key_list list)
{
    uint8_t *hashes = arena_alloc(&task->arena, list.count * sizeof(uint64_t));

    for (uint32_t i = 0; i < list.count; i++) {
        struct request request;
        struct key key;

        task_request(task, METHOD_GET, list.keys[i], &request);
        check(key_make(task->session->all->seed, 1, request.bucket, request.key, &key) == 0);
        bytes_put_u64(hashes + i * sizeof key.low, key.low);
    }
    return slice_of(hashes, list.count * sizeof(uint64_t));
}

bool key_is_permitted(struct task *task, enum method method, struct slice key)
{
    struct request request;
    const char *why;

    task_request(task, method, key, &request);
    request.is_authorized = false;
    return !task->session->all->calls->refusal(task->session->client, &request, &why);
}

void key_list_authorize(struct task *task, struct key_list *list)
{
    // Each refusal is audited, so the permission that the command is likely to need comes first.
    bool writes = task->command->flags & COMMAND_WRITES && task->command->first;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < list->count; i++) {
        struct slice key = list->keys[i];

        if (key.size <= GROUP_SIZE_MAX &&
            (key_is_permitted(task, writes ? METHOD_PUT : METHOD_GET, key) ||
             key_is_permitted(task, writes ? METHOD_GET : METHOD_PUT, key)))
            list->keys[kept++] = key;
    }
    list->count = kept;
}

bool keys_have_one_tag(const struct slice *keys, struct key_positions positions)
{
    struct slice tag = group_tag(keys[positions.first]);

    for (uint32_t i = positions.first + positions.step; i < positions.end; i += positions.step) {
        if (!slice_equal(group_tag(keys[i]), tag))
            return false;
    }
    return true;
}

bool key_list_is_one_set(const struct session *session, struct key_list list)
{
    return keys_have_one_tag(list.keys, (struct key_positions){0, list.count, 1}) &&
           list.count <= LOCK_SET_KEYS_MAX && session->all->calls->has_lock_sets(session->client);
}

bool task_forgo_atomicity(struct task *task, const char *why)
{
    struct sessions *all = task->session->all;

    if (task->session->block || task->parent) // the block counts as a whole
        return true;
    if (all->requires_atomicity) {
        say_refused(
            task, "NOTSUPPORTED",
            arena_text(&task->arena,
                       "redis-isolated-only is atomic, and '%s' cannot be atomic because %s",
                       task->command->name, why));
        return false;
    }
    all->nonatomic += 1;
    if (all->calls->note_nonatomic)
        all->calls->note_nonatomic(task->session->client, task->command->name, why);
    return true;
}
