// SPDX-License-Identifier: Apache-2.0
#include "node/resp/lock.h"

#include "base/check.h"
#include "base/err.h"

#include <stdlib.h>

enum {
    // A command with two locks may work on one key for longer than an idle lock lasts, so it holds
    // both by a lease. The lease outlasts the timeout of one request.
    LEASE_MS = TIMEOUT_MS_DEFAULT + 1000,
    RENEW_MS = 250,
    SET_WAIT_MS = 10000, // for a lock set, which may queue behind long blocks
    SET_KEEP_MS = 100
};

// A release or a renewal that is still to be sent; the key follows it.
struct lock_note {
    struct lock_use lock;
    uint32_t size;
    struct scope scope;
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
static uint64_t id_new(struct sessions *all)
{
    return (all->started_ms << 20) + ++all->locks;
}

static void lock_begin(struct task *task, enum lock_mode mode, const struct slice *keys,
                       uint32_t count)
{
    task->lock = (struct lock_use){
        .id = task->set ? task->set->lock.id : id_new(task->session->all), .mode = (uint8_t)mode};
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

static void note_add(struct session *session, struct lock_note note, const struct scope *scope,
                     struct slice key)
{
    note.lock.is_bare = true;
    note.size = (uint32_t)key.size;
    note.scope = *scope;
    buffer_add(&session->lock_notes, &note, sizeof note);
    buffer_add_slice(&session->lock_notes, key);
    session->is_due = true;
}

static void notes_add(struct task *task, uint32_t keys, bool releases)
{
    struct lock_note note = {.lock = task->lock};

    note.lock.releases = releases;
    for (uint32_t i = 0; i < (releases && task->locks_leader ? 2 * keys : keys); i++) {
        note.to_leader = i >= keys;
        note_add(task->session, note, &task->scope, task->locked[i % keys]);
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
        scope_route(session->all, &note.scope, &request);
        request.key = buffer_slice(encoded);
        request.lock = note.lock;
        if (request.w == LEVEL_LOCAL)
            request.r = LEVEL_LOCAL;
        else if (request.is_global) // the database's `local` would keep it in this region
            request.r = LEVEL_QUORUM;
        request.latest = note.to_leader;
        request.timeout_ms = LEASE_MS;
        request.is_authorized = request.is_continued = request.is_follow_up = true;
        session->all->calls->ask(session->client, TASK_ID_NONE, &request);
    }
    buffer_done(&notes);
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

static bool is_permitted(struct task *task, enum method method, struct slice key)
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
            (is_permitted(task, writes ? METHOD_PUT : METHOD_GET, key) ||
             is_permitted(task, writes ? METHOD_GET : METHOD_PUT, key)))
            list->keys[kept++] = key;
    }
    list->count = kept;
}

// ---- lock sets ----------------------------------------------------------------------------------

bool keys_have_one_tag(const struct slice *keys, struct key_positions positions)
{
    struct slice tag = group_tag(keys[positions.first]);

    for (uint32_t i = positions.first + positions.step; i < positions.end; i += positions.step) {
        if (!slice_equal(group_tag(keys[i]), tag))
            return false;
    }
    return true;
}

const char *lock_set_obstacle(const struct session *session, struct key_list list)
{
    if (!keys_have_one_tag(list.keys, (struct key_positions){0, list.count, 1}))
        return "its keys do not share a hash tag";
    if (list.count > LOCK_SET_KEYS_MAX)
        return "it has more than 16384 keys";
    if (!session->all->calls->has_lock_sets(session->client))
        return "locking several keys needs a cluster with at most 16384 shards";
    return NULL;
}

bool task_forgo_isolation(struct task *task, const char *why)
{
    struct sessions *all = task->session->all;

    if (all->requires_isolation) {
        say_refused(task, "NOTSUPPORTED",
                    arena_text(&task->arena,
                               "redis-isolated-only is on, and '%s' cannot be isolated because %s",
                               task->command->name, why));
        return false;
    }
    if (task->session->multi == MULTI_RUNS && task->command->first)
        return true; // its block has been counted
    all->unisolated += 1;
    if (all->calls->note_unisolated)
        all->calls->note_unisolated(task->session->client, task->command->name, why);
    return true;
}

bool task_forgo_atomicity(struct task *task, const char *why)
{
    struct sessions *all = task->session->all;

    if (task->session->block) // which has been counted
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

static void set_note(struct session *session, const struct lock_set *set, bool releases)
{
    struct lock_note note = {.lock = set->lock};

    note.lock.releases = releases;
    note_add(session, note, &set->scope, slice_of(set->key, set->key_size));
}

void lock_set_release(struct session *session, const struct lock_set *set)
{
    set_note(session, set, true);
}

void task_unlock_set(struct task *task)
{
    check(task->owns_set);
    lock_set_release(task->session, task->set);
    free(task->set);
    task->set = NULL;
    task->owns_set = false;
}

static void set_make(struct task *task, uint32_t part, struct request *out)
{
    const struct lock_set *set = task->set;

    (void)part;
    task_request(task, METHOD_GET, slice_of(set->key, set->key_size), out);
    out->lock = set->lock;
    out->write.value = set->hashes;
    out->timeout_ms = SET_WAIT_MS;
    out->is_authorized = true;
}

// An overloaded node would refuse the command itself too, and the client can retry it.
static void set_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    task->set->used_ms = task->session->all->now_ms;
    if (!reply->err)
        task->set->hashes = (struct slice){0};
    else if (task->session->all->requires_isolation || reply->err == ERR_OVERLOADED)
        task_fail(task, err_outcome_unknown(reply->err) ? ERR_UNAVAILABLE : reply->err,
                  reply->text);
}

static void set_end(struct task *task)
{
    if (task->set->hashes.size)
        task_unlock_set(task);
    if (task->set || task_forgo_isolation(task, "its keys could not be locked"))
        task->when_locked(task);
}

void task_lock_set(struct task *task, struct key_list list, enum lock_mode mode,
                   void (*then)(struct task *task))
{
    static const struct round round = {
        .make = set_make, .take = set_take, .end = set_end, .wants_errors = true};
    struct sessions *all = task->session->all;
    struct slice hashes = key_list_hashes(task, list);

    check(list.count && !task->set && !task->lock.mode);
    task->set = memory_new(sizeof *task->set + list.keys->size);
    *task->set = (struct lock_set){
        .lock = {.id = id_new(all), .mode = (uint8_t)mode, .is_bare = true, .is_set = true},
        .scope = task->scope,
        .hashes = hashes,
        .key_size = list.keys->size};
    memcpy(task->set->key, list.keys->data, list.keys->size);
    task->owns_set = true;
    task->when_locked = then;
    task_ask(task, &round, 1);
}

bool lock_set_start(struct task *task)
{
    const struct command *command = task->command;
    const struct resp_args args = {.items = task->args, .count = task->count};
    struct key_list list;
    const char *why;

    if (command->last >= 0 || command->flags & COMMAND_AT_ONCE || task->set ||
        !task->session->all->calls->has_lock_sets ||
        !keys_have_one_tag(task->args, command_key_positions(command, &args)))
        return false;
    list = key_list_of_task(task);
    key_list_authorize(task, &list);
    if (!list.count || (list.count == 1 && group_tag(*list.keys).size == list.keys->size))
        return false;
    why = lock_set_obstacle(task->session, list);
    if (why)
        return !task_forgo_isolation(task, why);
    task_keep_args(task);
    task_lock_set(task, list, command->flags & COMMAND_WRITES ? LOCK_EXCLUSIVE : LOCK_SHARED,
                  command->start);
    return true;
}

// If the set is lost, a request without a lock of its command holds the key only while it runs.
void lock_set_use(struct task *task, struct request *request)
{
    struct lock_set *set = task->set;

    if (request->lock.is_set)
        return;
    request->is_continued = true;
    if (!slice_equal(request->bucket, database_bucket(set->scope.database))) {
        lock_set_keep(task);
        return;
    }
    request->lock.id = set->lock.id;
    if (!request->lock.mode)
        request->lock.mode = LOCK_SHARED;
    set->used_ms = task->session->all->now_ms;
}

void lock_set_keep(struct task *task)
{
    uint64_t now_ms = task->session->all->now_ms;

    if (now_ms - task->set->used_ms < SET_KEEP_MS)
        return;
    task->set->used_ms = now_ms;
    set_note(task->session, task->set, false);
}
