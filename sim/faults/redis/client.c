// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/client.h"

#include "base/check.h"
#include "base/err.h"

#include <inttypes.h>
#include <stdio.h>

enum { TRACE_COMMAND = 60, TRACE_REPLY = 200 }; // bytes shown

static struct sim *sim_of(const struct redis_client *client)
{
    return client->ports->frontend->setup.sim;
}

void redis_client_trace(const struct redis_client *client, uint32_t at,
                        const struct redis_reply *reply)
{
    const char *line = (const char *)client->lines.data;
    char text[TRACE_REPLY + 1] = "";
    size_t size = 0;

    if (!sim_listens(sim_of(client)))
        return;
    for (uint32_t i = 0; i < at; i++)
        line += strlen(line) + 1;
    for (size_t i = 0; i < reply->raw.size && size < TRACE_REPLY; i++) {
        if (reply->raw.data[i] != '\r')
            text[size++] = reply->raw.data[i] == '\n' ? ' ' : (char)reply->raw.data[i];
    }
    sim_line(sim_of(client), -1, "redis %" PRIu32 ": %.*s -> %s", client->numbers[at],
             TRACE_COMMAND, line,
             size                       ? text
             : reply->type == TYPE_LOST ? "no reply"
                                        : "connection refused");
}

static void deliver(struct redis_client *client, const struct redis_reply *reply)
{
    uint32_t at = client->answered;

    redis_client_trace(client, at, reply);
    client->ports->frontend->done += reply->type > TYPE_ERROR;
    if (++client->answered == client->count)
        client->count = client->answered = 0;
    client->reply(client->data, at, reply);
}

void redis_client_disconnect(struct redis_client *client)
{
    struct redis_link *link = client->link;
    struct redis_reply none = {.type = TYPE_LOST};

    if (!link)
        return;
    if (link->is_ended && link->state == LINK_REFUSED)
        none.type = TYPE_UNSENT;
    redis_link_abort(link);
    client->link = NULL;
    while (client->count)
        deliver(client, &none);
}

// False if the reply is incomplete.
static bool take_reply(struct redis_client *client)
{
    const struct redis_link *link = client->link;
    struct slice bytes =
        slice_of(link->output.data + client->parsed, link->received - client->parsed);
    struct redis_reply reply;
    int err;

    arena_reset(&client->arena);
    err = redis_reply_parse(bytes, &client->arena, &reply);
    if (err == ERR_AGAIN)
        return false;
    if (err || !client->count || (client->greetings && reply.type == TYPE_ERROR)) {
        verdict_add(client->ports->frontend->setup.verdict, VERDICT_REDIS,
                    "n%" PRIu32 " sent a malformed or unexpected reply", link->node + 1);
        redis_client_disconnect(client);
        return false;
    }
    client->parsed += reply.raw.size;
    if (client->greetings)
        client->greetings -= 1;
    else
        deliver(client, &reply);
    return true;
}

static void notify(void *data)
{
    struct redis_client *client = data;

    while (client->link && client->parsed < client->link->received && take_reply(client))
        continue;
    if (client->link && client->link->is_ended)
        redis_client_disconnect(client);
}

static void connect_to_node(struct redis_client *client)
{
    bool wants_3 = rng_below(&client->rng, 3) == 0;
    char greeting[32];

    snprintf(greeting, sizeof greeting, "%sSELECT %" PRIu32 "\r\n", wants_3 ? "HELLO 3\r\n" : "",
             client->database);
    client->link = redis_link_open(client->ports, client->node, notify, client);
    client->parsed = 0;
    client->greetings = 1u + wants_3;
    buffer_add_slice(&client->bytes, slice_of_text(greeting));
}

uint32_t redis_client_add(struct redis_client *client, struct slice words)
{
    uint32_t number = (uint32_t)++client->ports->frontend->operations;

    check(client->count < REDIS_PIPELINE_MAX && client->answered == 0);
    if (!client->count)
        client->lines.size = 0;
    if (!client->link)
        connect_to_node(client);
    client->numbers[client->count++] = number;
    buffer_add_slice(&client->lines, words);
    buffer_add_u8(&client->lines, 0);
    redis_command_encode(words, buffer_slice(&client->payload), &client->bytes);
    sim_tell(sim_of(client), -1, "redis %" PRIu32 " to n%" PRIu32 ": %.*s", number,
             client->link->node + 1, words.size < TRACE_COMMAND ? (int)words.size : TRACE_COMMAND,
             (const char *)words.data);
    return number;
}

static void give_up(void *data, uint64_t pipeline)
{
    struct redis_client *client = data;

    if (client->count && client->pipelines == pipeline)
        redis_client_disconnect(client);
}

// One pipeline in eight is split into two segments at any byte.
void redis_client_send(struct redis_client *client, uint64_t patience_us)
{
    struct slice bytes = buffer_slice(&client->bytes);
    size_t first = rng_below(&client->rng, 8) ? 0 : rng_below(&client->rng, bytes.size);

    if (first)
        redis_link_write(client->link, slice_of(bytes.data, first));
    redis_link_write(client->link, slice_of(bytes.data + first, bytes.size - first));
    client->bytes.size = 0;
    sim_call(sim_of(client), sim_now_us(sim_of(client)) + patience_us, give_up, client,
             ++client->pipelines);
}

void redis_client_roam(struct redis_client *client)
{
    redis_client_disconnect(client);
    do
        client->node = (uint32_t)rng_below(&client->rng, sim_nodes(sim_of(client)));
    while (!(client->ports->frontend->nodes >> client->node & 1));
}

void redis_client_done(struct redis_client *client)
{
    buffer_done(&client->payload);
    buffer_done(&client->lines);
    buffer_done(&client->bytes);
    arena_done(&client->arena);
}
