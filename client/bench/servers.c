// SPDX-License-Identifier: Apache-2.0
#include "client/bench/servers.h"
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/quorate.h"
#include "node/data/group.h"
#include "node/data/region.h"
#include "node/data/status.h"
#include "node/wire/client.h"
#include "node/wire/decoder.h"
#include "node/wire/rpc.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

// Looks up "host:port"; the port may be missing. ERR_INVALID when it is no such text or longer than
// a node's address may be, ERR_CONNECT when the name is not known.
static int address_find(const char *text, struct address *out)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    struct addrinfo *found;
    char host[256];
    char service[8];
    uint16_t port;

    if (strlen(text) > ADDRESS_SIZE_MAX || text_read_address(text, QUORATE_PORT, host, &port))
        return ERR_INVALID;
    (void)snprintf(service, sizeof service, "%u", port);
    // Loopback addresses are known also where no other network is.
    if (getaddrinfo(host, service, &hints, &found) && getaddrinfo(host, service, NULL, &found))
        return ERR_CONNECT;
    *out = (struct address){.size = found->ai_addrlen};
    (void)memcpy(&out->socket, found->ai_addr, found->ai_addrlen);
    (void)snprintf(out->text, sizeof out->text, "%s", text);
    (void)snprintf(out->host, sizeof out->host, "%s", host);
    freeaddrinfo(found);
    return 0;
}

// ---------------------------------------------------------------- one question

// Reads up to the end of a frame. ERR_TIMEOUT, ERR_CLOSED, ERR_PROTOCOL.
static int frame_read(struct line *line, struct buffer *frame)
{
    struct rpc_scan scan;
    size_t size;
    int err = ERR_AGAIN;

    rpc_scan_init(&scan, REPLY_FRAME_MAX, REPLY_VALUES_MAX);
    while (err == ERR_AGAIN) {
        err = line_read(line, frame);
        if (err)
            return err;
        err = frame->size ? rpc_scan_more(&scan, buffer_slice(frame), &size) : ERR_AGAIN;
    }
    frame->size = err ? 0 : size;
    return err ? ERR_PROTOCOL : 0;
}

// What came back. The reply lives in the decoder and in `memory`; reply.err may say that the server
// refused.
struct answered {
    struct wire_decoder decoder;
    struct buffer memory;
    struct reply reply;
    char why[LINE_WHY]; // as in struct line
};

static void answered_done(struct answered *answered)
{
    wire_decoder_done(&answered->decoder);
    buffer_done(&answered->memory);
}

// Asks and waits: for the connection, and for each part of the answer, at most timeout_ms. The
// errors of line_open, and ERR_PROTOCOL.
static int question_ask(const struct door *door, const struct address *address,
                        const struct request *request, uint32_t timeout_ms, struct answered *out)
{
    struct buffer frame = {0};
    struct line line;
    int err = line_open(&line, door, address, timeout_ms);

    *out = (struct answered){0};
    request_encode(1, request, &frame);
    if (!err)
        err = line_send(&line, buffer_slice(&frame));
    if (!err)
        err = frame_read(&line, &out->memory);
    if (!err)
        err = reply_decode(buffer_slice(&out->memory), request->method, &out->decoder, &out->reply);
    if (err)
        answered_done(out);
    line_close(&line);
    (void)memcpy(out->why, line.why, sizeof out->why);
    buffer_done(&frame);
    return err;
}

// ---------------------------------------------------------------- servers

void servers_done(struct servers *servers)
{
    free(servers->addresses);
    free(servers->server_of);
    free(servers->slots);
    topology_free(servers->topology);
    *servers = (struct servers){0};
}

int servers_add(struct servers *servers, const char *text, struct buffer *why)
{
    struct address address;
    int err = address_find(text, &address);

    if (err == ERR_INVALID)
        buffer_add_format(
            why, "%s: endpoints must be HOST:PORT or [IPV6]:PORT, separated by commas", text);
    else if (err)
        buffer_add_format(why, "%s: no such host", text);
    if (err)
        return err;
    servers->addresses =
        memory_grow(servers->addresses, (servers->count + 1) * sizeof *servers->addresses);
    servers->addresses[servers->count++] = address;
    return 0;
}

int servers_read(const char *endpoints, enum spread spread, struct servers *out, struct buffer *why)
{
    char *copy = memory_text(endpoints);
    char *rest = copy;
    char *endpoint;
    int err = 0;

    *out = (struct servers){.spread = spread, .properties = bucket_properties_default};
    while (!err && (endpoint = strsep(&rest, ",")) != NULL)
        err = servers_add(out, endpoint, why);
    free(copy);
    if (err)
        servers_done(out);
    else if (spread == SPREAD_FIRST)
        out->count = 1;
    return err;
}

// ERR_WRONG_CLUSTER when another node answers at the member's address. It is asked without a login,
// so that a stranger never sees the password. A member that is down is no error here.
static int member_check(const struct servers *servers, const struct member *member,
                        uint32_t timeout_ms, struct buffer *why)
{
    const struct address *address = &servers->addresses[servers->count - 1];
    struct door door = servers->door;
    struct answered answered;
    struct request request;
    bool is_stranger;

    door.login.user.size = 0;
    request_init(&request, METHOD_PING);
    if (question_ask(&door, address, &request, timeout_ms, &answered))
        return 0;
    is_stranger = !answered.reply.err && answered.reply.status->id != member->id;
    answered_done(&answered);
    if (!is_stranger || member->role == ROLE_DEAD)
        return 0;
    buffer_add_format(why,
                      "another node answers at %s, the address of %s; use --spread first to send "
                      "all requests to the endpoint",
                      address->text, member->name);
    return ERR_WRONG_CLUSTER;
}

// The members instead of the endpoints, in the order of their ids; those that own nothing too.
static int members_take(struct servers *servers, const struct reply *reply, uint32_t timeout_ms,
                        struct buffer *why)
{
    struct servers members = {
        .spread = servers->spread, .door = servers->door, .properties = servers->properties};
    int err = 0;

    members.topology = topology_clone(reply->cluster.topology);
    members.server_of =
        memory_new(reply->cluster.topology->member_count * sizeof *members.server_of);
    for (uint32_t i = 0; !err && i < reply->cluster.topology->member_count; i++) {
        const char *address = reply->cluster.topology->members[i].client_address;

        // What the record says may be old; gossip knows where the member is now.
        for (uint32_t j = 0; j < reply->cluster.member_count; j++) {
            if (reply->cluster.members[j].member.id == reply->cluster.topology->members[i].id)
                address = reply->cluster.members[j].member.client_address;
        }
        members.server_of[i] = i;
        err = servers_add(&members, address, why);
        if (!err)
            err = member_check(&members, &reply->cluster.topology->members[i], timeout_ms, why);
    }
    if (err) {
        servers_done(&members);
        return err;
    }
    servers_done(servers);
    *servers = members;
    return 0;
}

static int refusal(const struct answered *answered, const struct address *address,
                   struct buffer *why)
{
    const struct reply *reply = &answered->reply;
    int err = reply->err;

    if (!err && reply->method == METHOD_TOPOLOGY &&
        (!reply->cluster.topology || !reply->cluster.topology->epoch))
        err = ERR_NO_CLUSTER;
    if (err == ERR_NO_CLUSTER)
        buffer_add_format(why, "%s is not in a cluster yet: create one with quorate cluster init",
                          address->text);
    else if (err)
        buffer_add_format(why, "%s: %.*s", address->text, (int)reply->text.size,
                          (const char *)reply->text.data);
    return err;
}

// Of one server. `why` is emptied first.
static int learn_from(struct servers *servers, uint32_t which, struct slice bucket,
                      uint32_t timeout_ms, struct buffer *why)
{
    struct address address = servers->addresses[which];
    struct answered answered;
    struct request request;
    int err;

    why->size = 0;
    request_init(&request, METHOD_BUCKET_SHOW);
    request.bucket = bucket;
    err = question_ask(&servers->door, &address, &request, timeout_ms, &answered);
    if (!err) {
        err = refusal(&answered, &address, why);
        servers->properties = answered.reply.rules.properties;
        answered_done(&answered);
    }
    if (!err)
        request_init(&request, METHOD_TOPOLOGY);
    if (!err &&
        (err = question_ask(&servers->door, &address, &request, timeout_ms, &answered)) == 0) {
        err = refusal(&answered, &address, why);
        if (!err && servers->spread == SPREAD_FIRST)
            servers->topology = topology_clone(answered.reply.cluster.topology);
        else if (!err)
            err = members_take(servers, &answered.reply, timeout_ms, why);
        answered_done(&answered);
    }
    if (err && why->size == 0)
        line_complain(&address, answered.why, err, why);
    return err;
}

int servers_learn(struct servers *servers, struct slice bucket, uint32_t timeout_ms,
                  struct buffer *why)
{
    uint32_t count = servers->count;
    int err = ERR_CONNECT;

    for (uint32_t i = 0; err && i < count; i++)
        err = learn_from(servers, i, bucket, timeout_ms, why);
    return err == ERR_TIMEOUT || err == ERR_CLOSED ? ERR_CONNECT : err;
}

// Each then knows the password when all connections come at once, and needs no slow hash for it.
int servers_enter(const struct servers *servers, uint32_t timeout_ms, struct buffer *why)
{
    int err = 0;

    for (uint32_t i = 0; !err && servers->door.login.user.size && i < servers->count; i++) {
        struct line line;

        err = line_open(&line, &servers->door, &servers->addresses[i], timeout_ms);
        line_close(&line);
        if (err == ERR_CONNECT || err == ERR_TIMEOUT || err == ERR_CLOSED)
            err = 0; // the others may do
        if (err)
            line_complain(&servers->addresses[i], line.why, err, why);
    }
    return err;
}

uint32_t servers_owners(const struct servers *servers, struct slice bucket, struct slice name,
                        uint32_t out[REPLICAS_MAX])
{
    const struct topology *topology = servers->topology;
    const uint16_t *owners;
    uint32_t ranks, count = 0;
    struct key key;

    if (servers->slots) {
        out[0] = servers->slots[group_slot(name)];
        return 1;
    }
    if (servers->spread != SPREAD_OWNER || !topology ||
        key_make(topology->seed, topology->shards, bucket, name, &key))
        return 0;
    owners = topology_owners(topology, key.shard);
    ranks =
        servers->region ? topology_region_ranks(topology, key.shard, servers->region) : UINT32_MAX;
    for (uint32_t i = 0; i < topology->replicas; i++) {
        if (ranks >> i & 1)
            out[count++] = servers->server_of[owners[i]];
    }
    return count;
}
