// SPDX-License-Identifier: Apache-2.0
//
// Serves the DynamoDB API at 127.0.0.1:PORT from a store in memory, until it is killed: for suites
// of clients, and as something to compare a node with.
#include "base/check.h"
#include "base/err.h"
#include "node/dynamo/dynamo.h"
#include "node/http/http.h"
#include "tests/lib/dynamo_memory.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { CLIENTS_MAX = 256 };

struct client {
    int fd; // 0: free
    struct buffer input;
    struct http_scan scan;
    size_t size; // of the request that is under way; 0: none
    bool keep_alive;
};

static struct dynamo_memory memory;
static struct dynamo *dynamo;
static struct client clients[CLIENTS_MAX];

static uint64_t now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void hang_up(struct client *client)
{
    close(client->fd);
    buffer_done(&client->input);
    http_scan_done(&client->scan);
    *client = (struct client){0};
}

static void respond(void *who, const struct dynamo_response *answer)
{
    struct client *client = who;
    struct http_response response = {.status = answer->status,
                                     .type = DYNAMO_CONTENT_TYPE,
                                     .body = answer->body,
                                     .keep_alive = client->keep_alive};
    struct buffer bytes = {0};

    http_respond(&response, &bytes);
    for (size_t sent = 0; sent < bytes.size;) {
        ssize_t size = send(client->fd, bytes.data + sent, bytes.size - sent, MSG_NOSIGNAL);

        if (size <= 0)
            break;
        sent += (size_t)size;
    }
    buffer_done(&bytes);
    buffer_drop(&client->input, client->size);
    client->size = 0;
}

// The next request that has arrived, if there is a whole one.
static void serve(struct client *client)
{
    struct http_request http;
    struct dynamo_request request = {.now_ms = now_ms()};
    int err = ERR_AGAIN;

    if (client->size == 0)
        err = http_scan_more(&client->scan, buffer_slice(&client->input), &http, &client->size);
    if (err == ERR_AGAIN)
        return;
    if (err) {
        hang_up(client);
        return;
    }
    memory.now_ms = request.expiry_ms = request.now_ms;
    client->keep_alive = http.keep_alive;
    request.target = http.headers[HEADER_TARGET];
    request.body = http.body;
    request.random = rng_u64(&memory.rng);
    dynamo_begin(dynamo, &request, respond, client);
}

static void receive(struct client *client)
{
    uint8_t *room = buffer_reserve(&client->input, 64 << 10);
    ssize_t size = recv(client->fd, room, 64 << 10, 0);

    if (size <= 0 && client->size == 0) {
        hang_up(client);
        return;
    }
    client->input.size += size > 0 ? (size_t)size : 0;
    serve(client);
}

static void welcome(int listener)
{
    int one = 1;
    int fd = accept(listener, NULL, NULL);

    for (int i = 0; i < CLIENTS_MAX; i++) {
        if (clients[i].fd)
            continue;
        clients[i].fd = fd;
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        http_scan_init(&clients[i].scan, DYNAMO_BODY_SIZE_MAX);
        return;
    }
    close(fd);
}

static void turn(int listener)
{
    struct pollfd polled[CLIENTS_MAX + 1] = {{.fd = listener, .events = POLLIN}};

    for (int i = 0; i < CLIENTS_MAX; i++)
        polled[i + 1] = (struct pollfd){clients[i].fd ? clients[i].fd : -1, POLLIN, 0};
    poll(polled, CLIENTS_MAX + 1, -1);
    if (polled[0].revents)
        welcome(listener);
    for (int i = 0; i < CLIENTS_MAX; i++) {
        if (polled[i + 1].revents)
            receive(&clients[i]);
    }
    while (dynamo_memory_step(&memory))
        ;
}

int main(int argc, char **argv)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    int one = 1;

    if (argc != 2) {
        fprintf(stderr, "usage: %s PORT\n", argv[0]);
        return 2;
    }
    address.sin_port = htons((uint16_t)atoi(argv[1]));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) {
        perror(argv[1]);
        return 1;
    }
    dynamo_memory_init(&memory, now_ms());
    dynamo = dynamo_new(&memory.store);
    printf("serving\n");
    fflush(stdout);
    for (;;)
        turn(listener);
}
