// SPDX-License-Identifier: Apache-2.0
#include "client/bench/slots.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/resp_reader.h"

#include <stdio.h>
#include <stdlib.h>

// ---- the answer ---------------------------------------------------------------------------------

static int64_t take_of(struct resp_reader *cursor, char type)
{
    struct resp_token item = resp_take(cursor);

    if (!cursor->err && item.type != type)
        cursor->err = item.type == '-' ? ERR_METHOD : ERR_PROTOCOL;
    return cursor->err ? 0 : item.number;
}

// The number of the server at that address, which may be a new one.
static uint32_t server_at(struct resp_reader *cursor, struct servers *out, struct slice host,
                          struct buffer *why)
{
    char text[ADDRESS_SIZE_MAX + 1];
    bool is_6 = host.size && memchr(host.data, ':', host.size);
    int64_t port = take_of(cursor, ':');

    snprintf(text, sizeof text, is_6 ? "[%.*s]:%d" : "%.*s:%d", (int)host.size,
             (const char *)host.data, (int)port);
    for (uint32_t i = 0; i < out->count; i++) {
        if (strcmp(out->addresses[i].text, text) == 0)
            return i;
    }
    if (!cursor->err)
        cursor->err = servers_add(out, text, why);
    return cursor->err ? 0 : out->count - 1;
}

static void range_read(struct resp_reader *cursor, struct servers *out, struct buffer *why)
{
    int64_t parts = take_of(cursor, '*');
    int64_t first = take_of(cursor, ':'), last = take_of(cursor, ':');
    int64_t fields = take_of(cursor, '*');
    struct resp_token host = resp_take(cursor);
    uint32_t server = server_at(cursor, out, host.text, why);

    if (!cursor->err && (first < 0 || last >= SLOTS || parts < 3 || fields < 2))
        cursor->err = ERR_PROTOCOL;
    for (int64_t slot = first; slot <= last && !cursor->err; slot++)
        out->slots[slot] = server;
    resp_skip(cursor, fields - 2 + parts - 3);
}

int slots_read(struct slice bytes, struct servers *out, struct buffer *why)
{
    struct resp_reader cursor = {bytes, 0};
    int64_t ranges = take_of(&cursor, '*');

    free(out->slots);
    out->slots = memory_new(SLOTS * sizeof *out->slots);
    for (int64_t i = 0; i < ranges && !cursor.err; i++)
        range_read(&cursor, out, why);
    if (!cursor.err && ranges == 0)
        return ERR_METHOD;
    return cursor.err;
}

// ---- the question -------------------------------------------------------------------------------

static int ask(struct line *line, struct servers *out, struct buffer *why)
{
    static const char question[] = "*2\r\n$7\r\nCLUSTER\r\n$5\r\nSLOTS\r\n";
    struct buffer answer = {0};
    int err = line_send(line, slice_of(question, sizeof question - 1));

    if (!err)
        err = ERR_AGAIN;
    while (err == ERR_AGAIN) {
        err = line_read(line, &answer);
        if (err)
            break;
        out->count = 0;
        err = slots_read(buffer_slice(&answer), out, why);
    }
    if (err == ERR_METHOD && answer.size >= 3 && memcmp(answer.data, "-NO", 3) == 0)
        err = ERR_DENIED; // NOAUTH, NOPERM
    buffer_done(&answer);
    return err;
}

static int learn_from(const struct servers *servers, uint32_t which, uint32_t timeout_ms,
                      struct servers *out, struct buffer *why)
{
    const struct address *address = &servers->addresses[which];
    struct line line;
    int err = line_open(&line, &servers->door, address, timeout_ms);

    why->size = 0;
    if (!err)
        err = ask(&line, out, why);
    line_close(&line);
    if (err == ERR_METHOD && !why->size)
        buffer_add_format(why, "%s: the server is not in a cluster: use --spread first or any",
                          address->text);
    else if (err && !why->size)
        line_complain(address, line.why, err, why);
    return err;
}

int slots_learn(struct servers *servers, uint32_t timeout_ms, struct buffer *why)
{
    struct servers masters = {
        .spread = servers->spread, .door = servers->door, .properties = servers->properties};
    int err = ERR_CONNECT;

    for (uint32_t i = 0; err && err != ERR_METHOD && i < servers->count; i++)
        err = learn_from(servers, i, timeout_ms, &masters, why);
    if (err) {
        servers_done(&masters);
        return err == ERR_CLOSED || err == ERR_TIMEOUT ? ERR_CONNECT : err;
    }
    servers_done(servers);
    *servers = masters;
    return 0;
}
