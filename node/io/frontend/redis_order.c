// SPDX-License-Identifier: Apache-2.0
// The keys that a Redis command or block writes, for overtaken.c.
#include "node/io/frontend/overtaken.h"

#include "base/check.h"
#include "node/data/hash.h"
#include "node/resp/conditional.h"
#include "node/resp/connection.h"
#include "node/resp/fields.h"
#include "node/resp/key.h"
#include "node/resp/listing/scan.h"
#include "node/resp/own.h"
#include "node/resp/rename.h"
#include "node/resp/sorted/api.h"
#include "node/resp/text.h"

#include <assert.h>
#include <ctype.h>

static_assert(KEY_LOG_DATABASES == (1 << SESSION_DATABASES) - 1, "each database has a bit");

static bool is_denied(const struct session *session, uint32_t databases, struct slice name)
{
    const struct port_conn *conn = session->client;
    struct buffer key = {0};
    struct request request;
    bool denied = true;

    if (!node_asks_who(conn->port->loop->turn.node))
        return false;
    group_encode(name, (struct slice){0}, &key);
    request_init(&request, METHOD_PUT);
    request.key = buffer_slice(&key);
    for (; databases && denied; databases &= databases - 1) {
        request.bucket = database_bucket((uint8_t)__builtin_ctz(databases));
        denied = port_conn_is_denied(conn, &request);
    }
    buffer_done(&key);
    return denied;
}

// The distance between the fields or members in a command that writes only those, or else 0.
static uint32_t member_step(const struct command *command)
{
    void (*start)(struct task *) = command->start;

    if (command->name[0] == 'h' || start == sorted_zadd || start == sorted_zincrby)
        return start == hash_hdel ? 1 : 2;
    return start == set_sadd || start == set_srem || start == sorted_zrem;
}

// The commands that create or extend are compare-and-sets, so they are safe beside each other.
static uint8_t kind_of(const struct command *command, const struct resp_args *args)
{
    void (*start)(struct task *) = command->start;

    if (start == text_set) {
        for (uint32_t i = 3; i < args->count; i++) {
            if (word_is(args->items[i], "nx"))
                return LOGGED_CREATES;
        }
        return LOGGED_OTHER;
    }
    if (start == conditional_setnx || start == conditional_hsetnx)
        return LOGGED_CREATES;
    if (start == conditional_append || start == conditional_incrbyfloat ||
        start == conditional_hincrbyfloat)
        return LOGGED_EXTENDS;
    if (start == key_del || start == conditional_getdel || start == hash_hdel ||
        start == set_srem || start == pick_spop || start == sorted_zrem || start == sorted_pop ||
        start == sorted_zmpop || start == sorted_range)
        return LOGGED_REMOVES;
    return LOGGED_OTHER;
}

static void members_add(const struct command *command, const struct resp_args *args,
                        struct logged_key key, struct buffer *out)
{
    uint32_t step = member_step(command), at = command->start == sorted_zincrby ? 3 : 2;
    struct logged_key member = key;

    if (command->start == sorted_zadd) // each member follows its score, and the last one ends it
        at = 3 + args->count % 2;
    member.adds = command->flags & COMMAND_ADDS || command->start == sorted_zincrby ||
                  command->start == set_sadd;
    for (; at < args->count; at += step) {
        struct slice before = args->items[at - 1];
        bool is_option = before.size == 2 && isalpha(before.data[0]); // as in GT CH

        member.name = logged_member(key.name, args->items[at]);
        if (command->start != sorted_zadd || !is_option)
            buffer_add(out, &member, sizeof member);
    }
}

static void keys_add(const struct session *session, const struct command *command,
                     const struct resp_args *args, struct buffer *out)
{
    const struct port_conn *conn = session->client;
    struct key_positions keys = command_key_positions(command, args);
    struct logged_key key = {1u << session->scope.database, 0, conn->number,
                             command->flags & COMMAND_ADDS, kind_of(command, args)};
    // A large command or block logs whole keys, so that its members cannot fill a ring.
    size_t members_max = conn->port->loop->order.own->claims.reach / 16;
    bool logs_members = member_step(command) && out->size / sizeof key + args->count < members_max;

    if (!(command->flags & COMMAND_WRITES) ||
        (command->start == own_command && !word_is(args->items[1], "put") &&
         !word_is(args->items[1], "del")))
        return;
    if (session->has_queued_select || command->start == scan_flushall ||
        (command->start == rename_copy && args->count > 4)) // with the option DB
        key.bucket = KEY_LOG_DATABASES;
    if (command->flags & COMMAND_ALL && session->all->may_flush &&
        !is_denied(session, key.bucket, (struct slice){0}))
        buffer_add(out, &key, sizeof key);
    for (uint32_t i = keys.first; i < keys.end; i += keys.step) {
        key.name = hash_64(args->items[i]);
        key.adds |= logs_members;
        if (is_denied(session, key.bucket, args->items[i]))
            continue;
        buffer_add(out, &key, sizeof key);
        if (logs_members)
            members_add(command, args, key, out);
    }
}

static void block_keys_add(const struct session *session, struct buffer *out)
{
    struct resp_scan scan = {.bulk_max = SIZE_MAX, .size_max = SIZE_MAX};
    struct resp_args args = {0};

    for (size_t at = 0, size = 0; at < session->queued.size; at += size) {
        struct slice rest = slice_of(session->queued.data + at, session->queued.size - at);

        check(resp_command_read(&scan, rest, &args, &size) == 0);
        keys_add(session, command_for(&args), &args, out);
    }
    resp_args_done(&args);
}

// A suspect block is checked as a whole at EXEC. Other blocks are logged as they are queued, which
// saves parsing them again unless their EXEC arrives later.
__attribute__((noinline)) static enum write_verdict order_any(const struct session *session,
                                                              const struct command *command)
{
    struct port_conn *conn = session->client;
    enum write_verdict verdict = WRITE_RUNS;
    struct buffer keys = {0};

    if (command->start == connection_exec && session->multi == MULTI_QUEUES &&
        (conn->is_suspect || session->resumes_multi))
        block_keys_add(session, &keys);
    else if (session->multi == MULTI_NONE || !conn->is_suspect)
        keys_add(session, command, &session->all->args, &keys);
    if (keys.size)
        verdict = port_conn_order(conn, (struct port_write){(const void *)keys.data,
                                                            keys.size / sizeof(struct logged_key)});
    buffer_done(&keys);
    return verdict;
}

enum write_verdict redis_order(struct session *session, const struct command *command)
{
    struct port_conn *conn = session->client;
    struct logged_key key;

    conn->is_logged &= session->was_ordered;
    session->was_ordered = true;
    if (command->last != 1 || member_step(command) || session->has_queued_select ||
        conn->is_suspect)
        return order_any(session, command);
    key.name = hash_64(session->all->args.items[1]);
    key.bucket = 1u << session->scope.database;
    key.writer = conn->number;
    key.adds = command->flags & COMMAND_ADDS;
    key.kind = kind_of(command, &session->all->args);
    if (is_denied(session, key.bucket, session->all->args.items[1]))
        return WRITE_RUNS;
    return port_conn_order(conn, (struct port_write){&key, 1});
}
