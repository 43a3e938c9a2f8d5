// SPDX-License-Identifier: Apache-2.0
#include "node/resp/session_writes.h"

#include "base/check.h"
#include "node/data/hash.h"
#include "node/data/written_key.h"
#include "node/resp/connection.h"
#include "node/resp/listing/scan.h"
#include "node/resp/own.h"
#include "node/resp/rename.h"
#include "node/resp/script/api.h"
#include "node/resp/task.h"

static void key_add(uint64_t table, uint64_t hash, struct buffer *out)
{
    buffer_add(out, &(struct written_key){table, hash}, sizeof(struct written_key));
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
    for (uint32_t i = keys.first; i < keys.end; i += keys.step)
        key_add(table, hash_64(args->items[i]), out);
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
