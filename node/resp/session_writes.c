// SPDX-License-Identifier: Apache-2.0
#include "node/resp/session_writes.h"

#include "base/check.h"
#include "node/data/hash.h"
#include "node/data/written_key.h"
#include "node/resp/connection.h"
#include "node/resp/fields.h"
#include "node/resp/listing/scan.h"
#include "node/resp/own.h"
#include "node/resp/rename.h"
#include "node/resp/script/api.h"
#include "node/resp/sorted/api.h"
#include "node/resp/task.h"

#include <ctype.h>

static void key_add(uint64_t table, uint64_t hash, struct buffer *out)
{
    struct written_key key = {.table = table, .item = hash};

    buffer_add(out, &key, sizeof key);
}

// The distance between the fields or members of a command that writes only those, or else 0.
static uint32_t member_step(const struct command *command)
{
    void (*start)(struct task *) = command->start;

    if (start == hash_hdel || start == set_sadd || start == set_srem || start == sorted_zrem)
        return 1;
    return command->name[0] == 'h' || start == sorted_zadd || start == sorted_zincrby ? 2 : 0;
}

// Names the parts of a key that a command writes. A very large command or block names whole keys.
static void parts_add(const struct command *command, const struct resp_args *args,
                      struct written_key key, struct buffer *out)
{
    enum { PARTS_MAX = 1 << 16 };
    uint32_t step = member_step(command);
    bool has_scores = command->start == sorted_zadd || command->start == sorted_zincrby;

    if (step && out->size / sizeof key + args->count >= PARTS_MAX)
        step = 0;
    else
        key.adds = command->flags & COMMAND_ADDS || command->start == sorted_zincrby ||
                   command->start == set_sadd;
    if (!step)
        buffer_add(out, &key, sizeof key);
    for (uint32_t at = has_scores ? 3 + args->count % 2 : 2; step && at < args->count; at += step) {
        struct slice before = args->items[at - 1];

        key.member = (uint32_t)hash_64(args->items[at]);
        if (!has_scores || before.size != 2 || !isalpha(before.data[0])) // an option, as in GT CH
            buffer_add(out, &key, sizeof key);
    }
}

// A running flush names no key, because it would block all writes for a long time.
static bool command_writes(const struct command *command, const struct resp_args *args,
                           uint8_t database, bool is_running, struct buffer *out)
{
    struct key_positions keys = command_key_positions(command, args);
    bool names_database = command->start == rename_copy && args->count > 4;
    uint64_t table = names_database || command->start == scan_flushall ? 0 : database + 1u;

    if (!(command->flags & COMMAND_WRITES) ||
        (command->start == own_command && !word_is(args->items[1], "put") &&
         !word_is(args->items[1], "del")))
        return false;
    if (command->flags & COMMAND_ALL && !is_running)
        key_add(table, 0, out);
    for (uint32_t i = keys.first; i < keys.end; i += keys.step) {
        struct written_key key = {.table = table, .item = hash_64(args->items[i])};

        if (is_running)
            buffer_add(out, &key, sizeof key);
        else
            parts_add(command, args, key, out);
    }
    return true;
}

static bool block_writes(struct slice queued, uint8_t database, bool is_running, struct buffer *out)
{
    struct resp_scan scan = {.bulk_max = SIZE_MAX, .size_max = SIZE_MAX};
    struct resp_args args = {0};
    size_t first = out->size / sizeof(struct written_key);
    bool writes = false, selects = false;

    for (size_t at = 0, size = 0; at < queued.size; at += size) {
        check(
            !resp_command_read(&scan, slice_of(queued.data + at, queued.size - at), &args, &size));
        writes |= command_writes(command_for(&args), &args, database, is_running, out);
        selects |= word_is(args.items[0], "select");
    }
    for (size_t i = first; selects && i < out->size / sizeof(struct written_key); i++)
        ((struct written_key *)(void *)out->data)[i].table = 0;
    resp_args_done(&args);
    return writes;
}

bool session_next_writes(const struct session *session, const struct command *command,
                         struct buffer *out)
{
    if (session->multi == MULTI_NONE)
        return command_writes(command, &session->all->args, session->scope.database, false, out);
    return session->multi == MULTI_QUEUES && command->start == connection_exec &&
           block_writes(buffer_slice(&session->queued), session->scope.database, false, out);
}

void session_running_writes(const struct session *session, struct buffer *out)
{
    if (session->multi == MULTI_RUNS)
        (void)block_writes(buffer_slice(&session->queued), session->scope.database, true, out);
    if (session->outer && session->outer->multi == MULTI_RUNS)
        (void)block_writes(buffer_slice(&session->outer->queued), session->scope.database, true,
                           out);
    for (uint32_t i = 0; i < session->count; i++) {
        const struct task *task = task_nth(session, i);

        if (task->is_done || !(task->command->flags & COMMAND_WRITES))
            continue;
        if (task->filter.only)
            key_add(task->scope.database + 1u, task->filter.only, out);
        buffer_add_slice(out, task->written);
        (void)block_writes(pipeline_queued(task), task->scope.database, true, out);
    }
}

void task_keep_written(struct task *task)
{
    struct buffer keys = {0};

    (void)command_writes(task->command, &task->session->all->args, task->scope.database, true,
                         &keys);
    task->written = arena_copy(&task->arena, buffer_slice(&keys));
    buffer_done(&keys);
}
