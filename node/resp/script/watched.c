// SPDX-License-Identifier: Apache-2.0
// WATCH leaves no state at the key's owners. The session keeps a hash of each key's versions,
// and the program of EXEC compares it with what it finds.
//
// The client decides by what it reads between WATCH and MULTI. An ordinary read could return an
// older value than WATCH saw, at a weak level or while a write is in flight, and EXEC would not
// notice. Those reads therefore compare the fingerprint too.
#include "node/resp/script/watched.h"

#include "base/check.h"
#include "base/rng.h"
#include "node/data/hash.h"
#include "node/resp/script/api.h"
#include "node/resp/script/bridge.h"

#include <stdlib.h>

#define KEYS_RULE                                                                                  \
    "WATCH and its block can use one key, or up to 1024 with one hash tag, and no scripts"

struct watched_key {
    struct key_list list;   // it owns the names
    uint64_t *fingerprints; // by that list
    size_t held;            // bytes
    bool is_read;           // false: WATCH has failed, which the client may have ignored
    bool is_over_quota;     // WATCH has answered OK without reading, and EXEC fails
    bool has_changed;
    bool breaks_rule; // KEYS_RULE
    uint8_t database;
};

// Which keys a command names. A related key has the hash tag of the watched ones.
enum { NAMES_WATCHED = 1, NAMES_RELATED = 2, NAMES_OTHER = 4 };

static unsigned keys_named(const struct session *session, const struct command *command,
                           const struct resp_args *args)
{
    const struct watched_key *watch = session->watch;
    struct key_positions keys = command_key_positions(command, args);
    unsigned named = 0;

    for (uint32_t i = keys.first; i < keys.end; i += keys.step) {
        if (session->scope.database != watch->database ||
            !slice_equal(group_tag(args->items[i]), group_tag(watch->list.keys[0])))
            named |= NAMES_OTHER;
        else if (key_list_find(watch->list, args->items[i]) == watch->list.count)
            named |= NAMES_RELATED;
        else
            named |= NAMES_WATCHED;
    }
    return named;
}

static unsigned keys_of_task(const struct task *task)
{
    return keys_named(task->session, task->command,
                      &(struct resp_args){.items = task->args, .count = task->count});
}

// Adds the watched keys to a list. Returns false if the result breaks KEYS_RULE.
static bool list_join(struct task *task, struct key_list *list)
{
    const struct key_list *watched = &task->session->watch->list;
    struct buffer keys = {0};

    buffer_add(&keys, list->keys, list->count * sizeof *list->keys);
    buffer_add(&keys, watched->keys, watched->count * sizeof *list->keys);
    *list = key_list_make(task, &keys);
    return list->count <= SCRIPT_KEYS_MAX && key_list_fits_program(task->session, *list);
}

// ---- fingerprints -------------------------------------------------------------------------------

// Every write has a new dot, even if it stores the same value again.
uint64_t watched_fingerprint(const struct scan_item *item)
{
    struct typed_view view;
    uint64_t sum;

    typed_view(item->versions, item->version_count, &view);
    sum = rng_mix(rng_mix(hash_64(item->key) ^ view.stamp) ^ view.expires_ms);
    for (uint32_t i = 0; i < item->version_count; i++)
        sum += rng_mix(rng_mix(item->versions[i].dot.actor) ^ item->versions[i].dot.counter);
    return sum;
}

static bool watched_key_is(const struct session *session, struct slice key)
{
    return session->watch && key_list_find(session->watch->list, key) < session->watch->list.count;
}

static void key_remember(struct session *session, struct slice key, uint64_t fingerprint)
{
    struct watched_key *watch = session->watch;
    uint32_t at = watch->list.count++;
    struct slice *keys = memory_grow(watch->list.keys, watch->list.count * sizeof key);

    watch->list.keys = keys;
    watch->fingerprints = memory_grow(watch->fingerprints, watch->list.count * sizeof fingerprint);
    for (; at > 0 && slice_compare(keys[at - 1], key) > 0; at--) {
        keys[at] = keys[at - 1];
        watch->fingerprints[at] = watch->fingerprints[at - 1];
    }
    keys[at] = slice_of(memcpy(memory_new(key.size + 1), key.data, key.size), key.size);
    watch->fingerprints[at] = fingerprint;
    watch->held += key.size + sizeof key;
    session->all->held += key.size + sizeof key;
}

// Watches the key, or compares the fingerprint if it is watched already.
static void watched_key_note(struct session *session, struct slice key, uint64_t fingerprint)
{
    struct watched_key *watch = session->watch;
    uint32_t at = key_list_find(watch->list, key);

    if (at == watch->list.count)
        key_remember(session, key, fingerprint);
    else
        watch->has_changed |= watch->fingerprints[at] != fingerprint;
    watch->is_read = true;
}

static void fingerprints_take(struct task *task, struct key_list list, struct reader answer)
{
    for (uint32_t i = 0; i < list.count; i++) {
        uint64_t fingerprint = reader_u64(&answer);

        if (task->session->watch) // an UNWATCH can overtake a read
            watched_key_note(task->session, list.keys[i], fingerprint);
    }
    say_raw(task, reader_slice(&answer, reader_left(&answer)));
}

// Runs the task's command, and reads the fingerprints of its keys at the same moment.
static void fingerprints_read(struct task *task, struct key_list list)
{
    task->scope.database = task->session->watch->database;
    task_keep_args(task);
    submit(task, &(struct submission){.kind = CODE_WATCH,
                                      .need = NEED_ALWAYS,
                                      .is_optional = true,
                                      .list = list,
                                      .watched = list,
                                      .ran = fingerprints_take});
}

// ---- WATCH and UNWATCH --------------------------------------------------------------------------

void watched_key_forget(struct session *session)
{
    struct watched_key *watch = session->watch;

    if (!watch)
        return;
    session->all->held -= watch->held;
    for (uint32_t i = 0; i < watch->list.count; i++)
        free((void *)(uintptr_t)watch->list.keys[i].data);
    free(watch->list.keys);
    free(watch->fingerprints);
    free(watch);
    session->watch = NULL;
}

// The new keys replace those of a WATCH that has failed, but the next EXEC still answers nil.
static void watch_begin(struct session *session)
{
    bool has_failed = session->watch;

    watched_key_forget(session);
    session->watch = memory_new(sizeof *session->watch);
    session->watch->has_changed = has_failed;
    session->watch->database = session->scope.database;
}

static void watch_admit(struct task *task, struct key_list list)
{
    struct session *session = task->session;
    const struct session_calls *calls = session->all->calls;
    const char *why;

    session->watch->is_read = false;
    for (uint32_t i = 0; i < list.count; i++) {
        if (!task_authorize(task, list.keys[i], ACCESS_READ, 0))
            return;
    }
    if (calls->quota_refusal &&
        calls->quota_refusal(session->client, database_bucket(task->scope.database), false, &why)) {
        session->watch->is_over_quota = true;
        say_ok(task);
        return;
    }
    task->is_admitted = true;
    fingerprints_read(task, list);
}

// Only the block fails for unrelated keys or an exceeded rate quota. After an error from WATCH,
// redis-py would return the connection to its pool without UNWATCH.
void watched_watch(struct task *task)
{
    struct session *session = task->session;
    struct key_list list = key_list_of_task(task), all = list;
    struct watched_key *watch = session->watch;

    if (session->multi != MULTI_NONE) {
        say_error(task, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    if (!watch || !(watch->is_read || watch->is_over_quota))
        watch_begin(session);
    watch = session->watch;
    watch->breaks_rule |= watch->database != session->scope.database || !list_join(task, &all);
    if (watch->breaks_rule)
        list.count = 1;
    if (watch->is_over_quota ||
        (watch->is_read && (watch->breaks_rule || all.count == watch->list.count)))
        say_ok(task);
    else
        watch_admit(task, list);
}

void watched_unwatch(struct task *task)
{
    watched_key_forget(task->session);
    say_ok(task);
}

// ---- reads --------------------------------------------------------------------------------------

bool watched_read_start(struct task *task)
{
    const struct watched_key *watch = task->session->watch;
    unsigned named;

    if (!watch->is_read || !task->command->first || task->command->flags & COMMAND_WRITES ||
        !command_is_scriptable(task->command))
        return false;
    named = keys_of_task(task);
    if (named & NAMES_WATCHED && named != NAMES_WATCHED && task->scope.r != LEVEL_ALL)
        task->scope.r = task->scope.pr = LEVEL_QUORUM;
    if (named != NAMES_WATCHED)
        return false;
    fingerprints_read(task, key_list_of_task(task));
    return true;
}

// ---- the block ----------------------------------------------------------------------------------

bool watched_block_accepts(const struct session *session, const struct command *command,
                           const struct resp_args *args)
{
    if (!session->watch->is_read || command->start == watched_unwatch)
        return true;
    return !session->watch->breaks_rule && command_is_scriptable(command) &&
           !(keys_named(session, command, args) & NAMES_OTHER);
}

static void refuse_block(struct task *task)
{
    say_refused(task, "NOTSUPPORTED", KEYS_RULE);
}

const struct command command_unwatchable = {.name = "watch", .start = refuse_block};

void watched_block_admit(struct task *task, struct submission *submission)
{
    const struct watched_key *watch = task->session->watch;
    struct key_list *list = &submission->list;

    if (list->count > 1 || (list->count && !watched_key_is(task->session, *list->keys)))
        key_list_authorize(task, list);
    if (watch->breaks_rule || (watch->is_read && !list_join(task, list))) {
        refuse_block(task);
    } else if (watch->is_over_quota) {
        say_error(task, "TRYAGAIN WATCH exceeded the bucket's rate quota; nothing was done; retry "
                        "with backoff");
    } else if (watch->is_read && !watch->has_changed) {
        task->scope.database = watch->database;
        submission->watched = watch->list;
        submission->fingerprints = watch->fingerprints;
    } else {
        resp_null_array(task_out(task));
        task_done(task);
    }
}
