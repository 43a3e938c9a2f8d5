// SPDX-License-Identifier: Apache-2.0
// Each database is read in batches of keys, with three pipelined steps:
//
//     SCAN ─▶ TYPE and PTTL of each key ─▶ GET, HSCAN or SSCAN of each key
//
// The last step is repeated for the hashes and sets that have more pages. Its replies are read one
// record at a time, so memory does not grow with the size of a key.
#include "client/cli/transfer/cli_redis.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/data/typed.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define BATCH "256" // keys, fields or members of one page

enum { DATABASES = 16, TIMEOUT_S = 60, REPLY_LINE_MAX = 512, BULK_MAX = 512 << 20 };

// Those before TYPE_LIST are copied.
enum type {
    TYPE_STRING,
    TYPE_HASH,
    TYPE_SET,
    TYPE_LIST,
    TYPE_ZSET,
    TYPE_STREAM,
    TYPE_OTHER,
    TYPES
};
static const char *const type_names[] = {"string", "hash",   "set",  "list",
                                         "zset",   "stream", "other"};

struct pending_key {
    struct slice name;
    enum type type;
    uint64_t expires_ms;
    struct slice cursor; // of the next page; empty: the key is finished
};

struct redis_source {
    FILE *replies;
    struct buffer commands;    // not sent yet
    char line[REPLY_LINE_MAX]; // the last one read, without its end
    const char *failure;       // why the server cannot be read any further
    struct buffer text;        // the last bulk string
    uint32_t databases;        // a bit for each that has keys and has not been begun
    int database;              // that is being read
    char cursor[24];           // of SCAN; empty: the database is finished
    struct arena arena;        // of the batch
    struct pending_key *keys;
    size_t count, at; // `at` is the key whose reply comes next
    int64_t elements; // left in the reply that is being read
    uint64_t unsupported[TYPES];
    uint64_t beyond; // keys in databases that quorate does not have
};

// ---- the protocol -------------------------------------------------------------------------------
//
// After a failure these functions do nothing and return empty results.

static void redis_fail(struct redis_source *redis, const char *why)
{
    if (!redis->failure)
        redis->failure = arena_text(&redis->arena, "%s", why);
}

static void connection_fail(struct redis_source *redis)
{
    redis_fail(redis, feof(redis->replies) ? "Redis has closed the connection"
                      : errno == EAGAIN    ? "Redis has not answered for a minute"
                                           : strerror(errno));
}

static void command_add(struct redis_source *redis, const struct slice *words, size_t count)
{
    buffer_add_format(&redis->commands, "*%zu\r\n", count);
    for (size_t i = 0; i < count; i++) {
        buffer_add_format(&redis->commands, "$%zu\r\n", words[i].size);
        buffer_add_slice(&redis->commands, words[i]);
        buffer_add(&redis->commands, "\r\n", 2);
    }
}

static void command_add_two(struct redis_source *redis, const char *name, struct slice argument)
{
    command_add(redis, (struct slice[]){slice_of_text(name), argument}, 2);
}

static void commands_send(struct redis_source *redis)
{
    for (size_t at = 0; at < redis->commands.size && !redis->failure;) {
        ssize_t sent = send(fileno(redis->replies), redis->commands.data + at,
                            redis->commands.size - at, MSG_NOSIGNAL);

        if (sent < 0)
            connection_fail(redis);
        at += (size_t)sent;
    }
    redis->commands.size = 0;
}

// Reads the first line of a reply, and returns the byte that gives its type.
static char line_read(struct redis_source *redis)
{
    if (redis->commands.size)
        commands_send(redis);
    if (!redis->failure && !fgets(redis->line, sizeof redis->line, redis->replies))
        connection_fail(redis);
    if (redis->failure)
        redis->line[0] = 0;
    redis->line[strcspn(redis->line, "\r\n")] = 0;
    return redis->line[0];
}

// The line that was read must have this type. Returns its number, if the type has one.
static int64_t line_expect(struct redis_source *redis, char type)
{
    int64_t number = 0;

    if (redis->line[0] == '-' && text_is_printable(slice_of_text(redis->line)))
        redis_fail(redis, arena_text(&redis->arena, "Redis answers: %s", redis->line + 1));
    else if (redis->line[0] != type ||
             (type != '+' && !typed_integer(slice_of_text(redis->line + 1), &number)) ||
             number > (type == ':' ? INT64_MAX : BULK_MAX))
        redis_fail(redis, "the server does not speak the Redis protocol");
    return redis->failure ? 0 : number;
}

static int64_t reply_read(struct redis_source *redis, char type)
{
    (void)line_read(redis);
    return line_expect(redis, type);
}

// Appends the bulk string whose first line has been read. Returns false for nil.
static bool bulk_add(struct redis_source *redis, struct buffer *out)
{
    int64_t size = line_expect(redis, '$');

    if (size < 0 || redis->failure)
        return false;
    if (fread(buffer_reserve(out, (size_t)size + 2), (size_t)size + 2, 1, redis->replies) == 1)
        out->size += (size_t)size;
    else
        connection_fail(redis);
    return true;
}

// Valid until the next call.
static struct slice bulk_read(struct redis_source *redis)
{
    redis->text.size = 0;
    (void)line_read(redis);
    (void)bulk_add(redis, &redis->text);
    return buffer_slice(&redis->text);
}

// Reads on from the first line of a page. Returns the next cursor, which is empty at the end.
static struct slice page_begin(struct redis_source *redis, int64_t *out_count)
{
    struct slice cursor;

    (void)line_expect(redis, '*');
    cursor = bulk_read(redis);
    *out_count = reply_read(redis, '*');
    return slice_is(cursor, "0") ? (struct slice){0} : cursor;
}

// ---- batches ------------------------------------------------------------------------------------

// A time to live is converted with the local clock, so the clock of the server does not matter.
static void key_describe(struct source *source, struct pending_key *key)
{
    struct redis_source *redis = source->redis;
    bool exists;
    int64_t ttl_ms;

    (void)reply_read(redis, '+');
    exists = !redis->failure && strcmp(redis->line + 1, "none") != 0;
    while (exists && key->type < TYPE_OTHER && strcmp(redis->line + 1, type_names[key->type]) != 0)
        key->type++;
    ttl_ms = reply_read(redis, ':');
    key->expires_ms = ttl_ms >= 0 ? cli_wall_ms() + (uint64_t)ttl_ms : 0;
    if (!exists || ttl_ms == -2)
        return;
    if (key->type < TYPE_LIST) {
        key->cursor = slice_of_text("0");
    } else if (source_has_prefix(source, key->name)) {
        redis->unsupported[key->type]++;
        source->unsupported++;
    }
}

static void batch_read(struct source *source)
{
    struct redis_source *redis = source->redis;
    struct slice cursor;
    int64_t count;

    arena_reset(&redis->arena);
    buffer_add_format(&redis->commands, "SCAN %s COUNT " BATCH "\r\n", redis->cursor);
    (void)line_read(redis);
    cursor = page_begin(redis, &count);
    (void)snprintf(redis->cursor, sizeof redis->cursor, "%.*s", (int)cursor.size,
                   cursor.size ? (const char *)cursor.data : "");
    if (redis->cursor[strspn(redis->cursor, "0123456789")] || count < 0 || count > 1 << 20)
        redis_fail(redis, "the server's reply to SCAN is malformed");
    redis->count = redis->failure ? 0 : (size_t)count;
    redis->keys = arena_new(&redis->arena, redis->count * sizeof *redis->keys);
    for (size_t i = 0; i < redis->count; i++)
        redis->keys[i].name = arena_copy(&redis->arena, bulk_read(redis));
    for (size_t i = 0; i < redis->count; i++) {
        command_add_two(redis, "TYPE", redis->keys[i].name);
        command_add_two(redis, "PTTL", redis->keys[i].name);
    }
    for (size_t i = 0; i < redis->count; i++)
        key_describe(source, &redis->keys[i]);
    source->done += redis->count;
}

// Drops the finished keys from the batch, and asks for the next page of the others.
static void values_ask(struct redis_source *redis)
{
    size_t kept = 0;

    for (size_t i = 0; i < redis->count; i++) {
        const struct pending_key *key = &redis->keys[i];
        const struct slice scan[] = {slice_of_text(key->type == TYPE_HASH ? "HSCAN" : "SSCAN"),
                                     key->name, key->cursor, slice_of_text("COUNT"),
                                     slice_of_text(BATCH)};

        if (!key->cursor.size)
            continue;
        if (key->type == TYPE_STRING)
            command_add_two(redis, "GET", key->name);
        else
            command_add(redis, scan, sizeof scan / sizeof *scan);
        redis->keys[kept++] = *key;
    }
    redis->count = kept;
    redis->at = 0;
}

// Returns false if all databases have been read.
static bool batch_next(struct source *source)
{
    struct redis_source *redis = source->redis;

    values_ask(redis);
    if (redis->count)
        return true;
    if (!redis->cursor[0] && !redis->databases)
        return false;
    if (!redis->cursor[0]) {
        redis->database = __builtin_ctz(redis->databases);
        redis->databases &= redis->databases - 1;
        (void)strcpy(redis->cursor, "0");
        buffer_add_format(&redis->commands, "SELECT %d\r\n", redis->database);
        (void)reply_read(redis, '+');
    }
    if (!redis->failure) {
        batch_read(source);
        values_ask(redis);
    }
    return true;
}

// ---- records ------------------------------------------------------------------------------------

// Reads a string, whose first line has been read, or the next field or member of a page. Returns
// false if the string no longer exists.
static bool record_read(struct redis_source *redis, const struct pending_key *key,
                        struct record *out)
{
    struct buffer *bytes = &out->bytes;
    bool exists = true;

    buffer_reset(bytes, 1 << 20);
    buffer_add_format(bytes, "$redis.%d", redis->database);
    out->key_at = out->bucket_size = bytes->size;
    out->key_size = key->name.size;
    buffer_add_slice(bytes, key->name);
    out->kind = key->type == TYPE_HASH  ? GROUP_HASH
                : key->type == TYPE_SET ? GROUP_SET
                                        : GROUP_TEXT;
    out->field_at = bytes->size;
    if (key->type != TYPE_STRING) {
        buffer_add_slice(bytes, bulk_read(redis));
        redis->elements -= key->type == TYPE_HASH ? 2 : 1;
    }
    out->field_size = bytes->size - out->field_at;
    out->values[0] = (struct record_value){.at = bytes->size, .expires_ms = key->expires_ms};
    if (key->type == TYPE_HASH)
        (void)line_read(redis);
    if (key->type != TYPE_SET)
        exists = bulk_add(redis, bytes);
    out->values[0].size = bytes->size - out->values[0].at;
    out->count = 1;
    return exists;
}

// Begins the reply for the next key. SOURCE_LATER: it has produced no record yet.
static enum source_step key_read(struct source *source)
{
    struct redis_source *redis = source->redis;
    struct pending_key *key = &redis->keys[redis->at++];

    key->cursor = (struct slice){0};
    if (line_read(redis) == '-' && text_is_printable(slice_of_text(redis->line))) {
        redis->text.size = 0;
        text_add_shown(&redis->text, key->name);
        (void)snprintf(source->why, sizeof source->why, "$redis.%d %.*s: Redis answers: %.300s",
                       redis->database, (int)redis->text.size, (const char *)redis->text.data,
                       redis->line + 1);
        return SOURCE_BAD;
    }
    if (key->type == TYPE_STRING)
        return record_read(redis, key, &source->record) ? SOURCE_RECORD : SOURCE_LATER;
    key->cursor = arena_copy(&redis->arena, page_begin(redis, &redis->elements));
    return SOURCE_LATER;
}

enum source_step redis_source_take(struct source *source)
{
    struct redis_source *redis = source->redis;
    enum source_step step = SOURCE_LATER;

    while (step == SOURCE_LATER && !redis->failure) {
        if (redis->elements > 0) {
            (void)record_read(redis, &redis->keys[redis->at - 1], &source->record);
            step = SOURCE_RECORD;
        } else if (redis->at < redis->count) {
            step = key_read(source);
        } else if (!batch_next(source)) {
            step = SOURCE_ENDED;
        }
    }
    if (!redis->failure)
        return step;
    (void)snprintf(source->why, sizeof source->why, "%s", redis->failure);
    source->err = ERR_CLOSED;
    return SOURCE_WRONG;
}

void redis_source_report(const struct source *source)
{
    const struct redis_source *redis = source->redis;
    struct buffer list = {0};

    for (int type = TYPE_LIST; type < TYPES; type++) {
        if (redis->unsupported[type])
            buffer_add_format(&list, "%" PRIu64 " of type %s, ", redis->unsupported[type],
                              type_names[type]);
    }
    if (redis->beyond)
        buffer_add_format(&list, "%" PRIu64 " in databases above 15, ", redis->beyond);
    if (list.size)
        complain("%s: keys that quorate cannot store were not copied: %.*s%s", source->input.name,
                 (int)list.size - 2, (const char *)list.data,
                 source->cli->partial ? "" : "; --partial accepts this");
    buffer_done(&list);
}

// ---- connecting ---------------------------------------------------------------------------------

static void redis_connect(struct redis_source *redis, const char *host, uint16_t port)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    struct addrinfo *found = NULL;
    int err = getaddrinfo(host, arena_text(&redis->arena, "%u", port), &hints, &found);

    if (err) {
        redis_fail(redis, gai_strerror(err));
        return;
    }
    for (const struct addrinfo *one = found; one && !redis->replies; one = one->ai_next) {
        int file = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (file >= 0 && !setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) &&
            !setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) &&
            !connect(file, one->ai_addr, one->ai_addrlen))
            redis->replies = fdopen(file, "r");
        err = errno == EINPROGRESS ? ETIMEDOUT : errno;
        if (file >= 0 && !redis->replies)
            (void)close(file);
    }
    freeaddrinfo(found);
    if (!redis->replies)
        redis_fail(redis, arena_text(&redis->arena, "cannot connect to Redis: %s", strerror(err)));
}

static void log_in(struct redis_source *redis, struct slice user)
{
    const char *password = getenv("REDISCLI_AUTH");

    if (!password && !user.size)
        return;
    if (!password)
        redis_fail(redis, "set REDISCLI_AUTH to the user's password");
    else if (user.size)
        command_add(redis, (struct slice[]){slice_of_text("AUTH"), user, slice_of_text(password)},
                    3);
    else
        command_add_two(redis, "AUTH", slice_of_text(password));
    (void)reply_read(redis, '+');
}

// INFO has a line such as "db0:keys=3,expires=0" for each database that has keys.
static void databases_read(struct source *source)
{
    struct redis_source *redis = source->redis;
    const char *at;

    command_add_two(redis, "INFO", slice_of_text("keyspace"));
    (void)bulk_read(redis);
    buffer_add_u8(&redis->text, 0);
    if (!strstr((const char *)redis->text.data, "# Keyspace"))
        redis_fail(redis, "the server's reply to INFO has no keyspace section");
    for (at = (const char *)redis->text.data; (at = strstr(at, "\ndb"));) {
        char *end;
        uint64_t database = strtoull(at + 3, &end, 10);
        uint64_t keys = strncmp(end, ":keys=", 6) == 0 ? strtoull(end + 6, &end, 10) : 0;

        if (database < DATABASES)
            redis->databases |= 1u << database;
        *(database < DATABASES ? &source->total : &redis->beyond) += keys;
        at = end;
    }
    source->unsupported = redis->beyond;
}

int redis_source_open(struct source *source, const char *address)
{
    struct redis_source *redis = memory_new(sizeof *redis);
    const char *at = strrchr(address, '@');
    struct slice user = slice_of(address, at ? (size_t)(at - address) : 0);
    char host[256];
    uint16_t port;

    source->redis = redis;
    source->input.name = at ? at + 1 : address;
    if (memchr(user.data, ':', user.size) ||
        text_read_address(source->input.name, 6379, host, &port)) {
        complain("--from-redis: give HOST:PORT or USER@HOST:PORT, and the password in "
                 "REDISCLI_AUTH");
        return ERR_INVALID;
    }
    redis_connect(redis, host, port);
    log_in(redis, user);
    databases_read(source);
    if (!redis->failure)
        return 0;
    complain("%s: %s%s", source->input.name, redis->failure,
             strstr(redis->failure, "NOAUTH") ? " Set REDISCLI_AUTH to the password." : "");
    return ERR_CONNECT;
}

void redis_source_close(struct source *source)
{
    struct redis_source *redis = source->redis;

    if (!redis)
        return;
    if (redis->replies)
        (void)fclose(redis->replies);
    buffer_done(&redis->commands);
    buffer_done(&redis->text);
    arena_done(&redis->arena);
    free(redis);
}
