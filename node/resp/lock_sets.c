// SPDX-License-Identifier: Apache-2.0
// All commands order their locks by database, hash tag and name, and wait for one only while they
// hold no later one, so none deadlock. To acquire many sets in parallel, a round only tries them:
//
//     try all sets ──▶ one is busy: release the later ones ──▶ wait for it ──▶ try 2, 4, 8, ...
//
// The sets before the busy one stay held, so a block always advances. Each attempt has a new id,
// which a late request or release of an earlier one cannot affect.
//
// A guarded set has a lease, which its holder renews. After a long wait, the holder asks whether it
// still has all sets before it uses any, and acquires the lost ones again.
#include "node/resp/lock_sets.h"

#include "base/check.h"
#include "node/resp/text.h"

#include <stdlib.h>

enum {
    LEASE_MS = 1000,   // shorter than a request's timeout, so a paused holder fails no other client
    SETS_PER_MS = 4,   // by which it grows, or renewals would be most of a large block's work
    RENEWALS = 5,      // per lease
    WAIT_MS = 10000,   // for a set, which may queue behind long blocks
    PATIENCE_MS = 300, // for the answer to a try, while later sets are held
    FAULTS_MAX = 3
};

struct acquisition {
    uint32_t first; // the first set of the round; the earlier ones are held
    uint32_t span;  // sets in the round; a single one is awaited
    uint32_t next;  // the first set of the round without an answer
    uint32_t end;   // of the sets that the round can keep
    uint32_t faults;
    bool confirms; // the round asks whether the sets are still held
    int err;       // of the set at `end`
    struct slice why;
    uint64_t began_ms, cut_ms;
    uint64_t moved_ms; // when `next` last changed
};

static uint32_t lease_ms(const struct lock_sets *sets)
{
    return sets->rule == LOCKS_LENIENT ? WAIT_MS : LEASE_MS + sets->count / SETS_PER_MS;
}

static struct lock_use use_of(const struct lock_sets *sets, const struct lock_set *set)
{
    return (struct lock_use){.id = set->id,
                             .mode = (uint8_t)sets->mode,
                             .is_bare = true,
                             .is_set = true,
                             .is_guarded = sets->rule != LOCKS_LENIENT};
}

// ---- holding ------------------------------------------------------------------------------------

static void note_send(struct session *session, const struct lock_sets *sets,
                      const struct lock_set *set, bool releases)
{
    struct lock_note note = {.lock = use_of(sets, set),
                             .scope = sets->scope,
                             .to_leader = set->is_led,
                             .lease_ms = sets->rule == LOCKS_LENIENT ? 0 : lease_ms(sets)};

    note.scope.database = set->database;
    note.lock.releases = releases;
    note.lock.is_guarded &= !releases;
    if (set->id)
        lock_note_add(session, note, set->key);
}

void lock_set_release(struct session *session, const struct lock_sets *sets, struct lock_set *set)
{
    note_send(session, sets, set, true);
    set->id = 0;
}

static void release_from(struct session *session, struct lock_sets *sets, uint32_t first,
                         uint32_t end)
{
    for (uint32_t i = first; i < end; i++)
        lock_set_release(session, sets, &sets->sets[i]);
}

void lock_sets_release(struct session *session, struct lock_sets *sets)
{
    release_from(session, sets, 0, sets->count);
}

void lock_sets_free(struct session *session, struct lock_sets *sets)
{
    session->leases -= sets && sets->rule != LOCKS_LENIENT;
    free(sets);
}

struct lock_set *lock_sets_find(struct lock_sets *sets, uint8_t database, struct slice key)
{
    uint32_t low = 0, high = sets->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        const struct lock_set *set = &sets->sets[middle];
        int order = set->database - database;

        *((order ? order : lock_order(set->key, key)) <= 0 ? &low : &high) = middle;
    }
    if (sets->sets[low].database != database ||
        !slice_equal(group_tag(sets->sets[low].key), group_tag(key)))
        return NULL;
    return &sets->sets[low];
}

// If a lenient set is lost, a request without a lock of its command holds the key while it runs.
void lock_sets_use(struct task *task, struct request *request)
{
    struct lock_sets *sets = task->sets;
    const struct lock_set *set = NULL;
    struct slice key, rest;

    if (request->lock.is_set)
        return;
    request->is_continued = true;
    if (slice_equal(request->bucket, database_bucket(task->scope.database)) &&
        !group_decode(request->key, &key, &rest))
        set = lock_sets_find(sets, task->scope.database, key);
    if (!set)
        return;
    request->lock.id = set->id;
    if (!request->lock.mode)
        request->lock.mode = LOCK_SHARED;
    // At `local`, the set is in the client's region, and the leader need not be.
    request->lock.is_guarded =
        sets->rule != LOCKS_LENIENT &&
        (set->is_led || !task->session->all->has_regions || !request_is_led(request));
    if (sets->rule == LOCKS_LENIENT)
        sets->renewed_ms = task->session->all->now_ms;
}

// A try can wait too, at a leader that is paused or does not know tries. The sets after it are then
// given up, and again at the end of the round, because a release can overtake its acquisition.
static void tries_cut(struct task *task, struct acquisition *self)
{
    if (self->next + 1 < self->end) {
        self->end = self->next + 1;
        self->err = ERR_CONFLICT;
    }
    for (uint32_t i = self->end; i < self->first + task->made; i++)
        note_send(task->session, task->sets, &task->sets->sets[i], true);
    task->parts = task->made;
    self->cut_ms = task->session->all->now_ms;
}

void lock_sets_keep(struct task *task)
{
    struct lock_sets *sets = task->sets;
    struct acquisition *self = sets->acquisition;
    uint64_t now_ms = task->session->all->now_ms;

    if (self && !self->confirms && task->open && now_ms - self->moved_ms >= PATIENCE_MS &&
        now_ms - self->cut_ms >= PATIENCE_MS)
        tries_cut(task, self);
    if (now_ms - sets->renewed_ms < (LEASE_MS + sets->count / SETS_PER_MS) / RENEWALS)
        return;
    sets->renewed_ms = now_ms;
    for (uint32_t i = 0; i < (!self || self->confirms ? sets->count : self->end); i++) {
        if (sets->sets[i].is_answered)
            note_send(task->session, sets, &sets->sets[i], false);
    }
}

// ---- acquiring ----------------------------------------------------------------------------------

static void set_make(struct task *task, uint32_t part, struct request *out)
{
    struct lock_sets *sets = task->sets;
    const struct acquisition *self = sets->acquisition;
    struct lock_set *set = &sets->sets[self->first + part];
    struct slice hashes = {0};

    task->scope.database = set->database;
    if (!self->confirms) {
        hashes = key_list_hashes(task, set->keys);
        set->id = lock_id_new(task->session->all);
        set->is_answered = false;
    }
    task_request(task, METHOD_GET, set->key, out);
    task->scope.database = sets->scope.database;
    out->lock = use_of(sets, set);
    out->lock.tries = self->span > 1;
    out->latest = set->is_led;
    if (set->is_led)
        out->w = task->scope.w;
    out->write.value = hashes;
    out->timeout_ms = lease_ms(sets);
    out->is_authorized = true;
    out->is_continued = self->first + part > 0;
}

// `found` means that the levels of the set's database rule out the leader.
static void set_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct lock_sets *sets = task->sets;
    struct acquisition *self = sets->acquisition;
    uint32_t at = self->first + part;
    struct lock_set *set = &sets->sets[at];
    bool is_declined = !reply->err && reply->kv.found;

    set->is_answered = true;
    if (is_declined || reply->err == ERR_CONFLICT)
        set->id = 0;
    if ((reply->err || is_declined) && at < self->end) {
        self->end = at;
        self->err = reply->err;
        self->why = arena_copy(&task->arena, reply->text);
        task->parts = task->made;
    }
    for (; self->next < self->end && sets->sets[self->next].is_answered; self->next++)
        self->moved_ms = task->session->all->now_ms;
}

static void round_end(struct task *task);

static void round_start(struct task *task, uint32_t first, uint32_t span)
{
    static const struct round round = {
        .make = set_make, .take = set_take, .end = round_end, .wants_errors = true};
    struct lock_sets *sets = task->sets;
    struct acquisition *self = sets->acquisition;

    self->first = self->next = first;
    self->span = span < sets->count - first ? span : sets->count - first;
    self->end = first + self->span;
    self->err = 0;
    self->moved_ms = task->session->all->now_ms;
    for (uint32_t i = first; i < self->end && !self->confirms; i++)
        sets->sets[i].is_answered = false;
    task_ask(task, &round, self->span);
}

// A node that refuses even one request for overload would refuse the command too.
static bool gives_up(struct task *task, struct acquisition *self)
{
    if (!self->err || self->err == ERR_CONFLICT ||
        (self->err == ERR_OVERLOADED && self->span > 1 && !self->confirms))
        return false;
    if (task->sets->rule != LOCKS_LENIENT && self->err != ERR_OVERLOADED &&
        ++self->faults < FAULTS_MAX && task->session->all->now_ms - self->moved_ms < WAIT_MS)
        return false;
    if (err_outcome_unknown(self->err))
        say_failure(task, ERR_UNAVAILABLE,
                    slice_of_text("the keys could not be locked in time: nothing was written"));
    else
        say_failure(task, self->err, self->why);
    return true;
}

static void round_end(struct task *task)
{
    struct lock_sets *sets = task->sets;
    struct acquisition *self = sets->acquisition;
    uint64_t now_ms = task->session->all->now_ms;
    bool has_confirmed = self->confirms;

    release_from(task->session, sets, self->end, self->first + self->span);
    if (gives_up(task, self))
        return;
    self->confirms = self->end == sets->count && sets->count > 1 && !has_confirmed &&
                     now_ms - self->began_ms >= lease_ms(sets) / 2;
    if (self->confirms) {
        round_start(task, 0, sets->count);
    } else if (self->end == sets->count) {
        sets->acquisition = NULL;
        task->when_locked(task);
    } else if (self->err || self->end == self->first + self->span) {
        round_start(task, self->end, self->err ? 1 : 2 * self->span);
    } else {
        for (uint32_t i = self->end; i < sets->count; i++)
            sets->sets[i].is_led &= sets->sets[i].database != sets->sets[self->end].database;
        round_start(task, self->end, self->span);
    }
}

static int key_compare(const void *a, const void *b)
{
    return lock_order(*(const struct slice *)a, *(const struct slice *)b);
}

// Appends a struct lock_set for each tag, or several if one request cannot lock all its keys.
static size_t sets_list(const struct session *session, struct lock_set all, struct buffer *out)
{
    uint32_t keys_max = session->all->calls->has_lock_sets(session->client) ? LOCK_SET_KEYS_MAX : 1;
    struct slice *keys = all.keys.keys;
    size_t key_bytes = 0;

    qsort(keys, all.keys.count, sizeof *keys, key_compare);
    for (uint32_t first = 0, end = 0; first < all.keys.count; first = end) {
        while (end < all.keys.count && slice_equal(group_tag(keys[end]), group_tag(keys[first])))
            end++;
        for (uint32_t at = first; at < end; at += keys_max) {
            struct lock_set set = all;

            set.key = keys[at];
            set.keys = (struct key_list){keys + at, end - at < keys_max ? end - at : keys_max};
            set.is_led &= end - first <= keys_max;
            buffer_add(out, &set, sizeof set);
            key_bytes += set.key.size;
        }
    }
    return key_bytes;
}

void task_lock_sets(struct task *task, struct key_list lists[SESSION_DATABASES],
                    enum lock_rule rule, enum lock_mode mode, void (*then)(struct task *task))
{
    struct session *session = task->session;
    struct buffer list = {0};
    struct lock_sets *sets;
    size_t key_bytes = 0;
    uint8_t *copy;

    for (uint32_t i = 0; i < SESSION_DATABASES; i++) {
        const struct lock_set all = {
            .keys = lists[i], .database = (uint8_t)i, .is_led = rule == LOCKS_LED};

        key_bytes += lists[i].count ? sets_list(session, all, &list) : 0;
    }
    check(list.size && !task->sets && !task->lock.mode);
    task->sets = sets = memory_new(sizeof *sets + list.size + key_bytes);
    task->owns_sets = true;
    task->when_locked = then;
    *sets = (struct lock_sets){.mode = mode,
                               .scope = task->scope,
                               .renewed_ms = session->all->now_ms,
                               .acquisition = arena_new(&task->arena, sizeof *sets->acquisition),
                               .count = (uint32_t)(list.size / sizeof *sets->sets)};
    sets->rule = rule == LOCKS_LENIENT && sets->count > 1 ? LOCKS_GUARDED : rule;
    session->leases += sets->rule != LOCKS_LENIENT;
    copy = (uint8_t *)memcpy(sets->sets, list.data, list.size) + list.size;
    buffer_done(&list);
    for (struct lock_set *set = sets->sets; set < sets->sets + sets->count; set++) {
        set->key.data = memcpy(copy, set->key.data, set->key.size);
        copy += set->key.size;
    }
    sets->acquisition->began_ms = session->all->now_ms;
    if (sets->count > LOCK_SETS_MAX)
        say_refused(task, "NOTSUPPORTED",
                    "a block or command can lock at most 131072 hash tags; send several, or a "
                    "pipeline without MULTI");
    else
        round_start(task, 0, sets->count);
}

// ---- commands -----------------------------------------------------------------------------------

static void command_lock(struct task *task, struct key_list list, enum lock_rule rule)
{
    struct key_list lists[SESSION_DATABASES] = {0};
    const struct command *command = task->command;

    lists[task->scope.database] = list;
    task_keep_args(task);
    task_lock_sets(task, lists, rule,
                   command->flags & COMMAND_WRITES ? LOCK_EXCLUSIVE : LOCK_SHARED, command->start);
}

bool lock_sets_start(struct task *task)
{
    const struct command *command = task->command;
    const struct resp_args args = {.items = task->args, .count = task->count};
    struct key_list list;

    if (command->last >= 0 || command->flags & COMMAND_AT_ONCE || task->sets ||
        !task->session->all->calls->has_lock_sets ||
        (command->start != text_mset &&
         !keys_have_one_tag(task->args, command_key_positions(command, &args))))
        return false;
    list = key_list_of_task(task);
    key_list_authorize(task, &list);
    if (!list.count || (list.count == 1 && group_tag(*list.keys).size == list.keys->size))
        return false;
    command_lock(task, list, LOCKS_LENIENT);
    return true;
}

bool task_read_again_locked(struct task *task)
{
    struct key_list list;

    if (task->command->flags & COMMAND_WRITES || task->is_estimate ||
        !task->session->all->calls->has_lock_sets ||
        (task->sets && (!task->owns_sets || task->sets->rule != LOCKS_LENIENT)))
        return false;
    list = key_list_of_task(task);
    key_list_authorize(task, &list);
    if (!list.count)
        return false;
    task_unlock(task);
    task_unlock_sets(task);
    task->gather = NULL;
    command_lock(task, list, LOCKS_GUARDED);
    return true;
}

void task_unlock_sets(struct task *task)
{
    if (!task->owns_sets)
        return;
    lock_sets_release(task->session, task->sets);
    lock_sets_free(task->session, task->sets);
    task->sets = NULL;
    task->owns_sets = false;
}
