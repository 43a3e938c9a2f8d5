// SPDX-License-Identifier: Apache-2.0
// A URL shortener. POST stores a URL under a unique short name, and GET of that name redirects to
// the URL. The server is stateless, so several instances can share one cluster.
//
//      cc shorten.c -lquorate -o shorten && ./shorten 8080 127.0.0.1:7400,127.0.0.1:7410
//      curl -d https://example.com/a/long/way http://127.0.0.1:8080/
#define _GNU_SOURCE 1
#include <quorate.h>

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { REQUEST_SIZE = 8192, NAME_SIZE = 5, TRIES = 5 };

static void answer(int to, const char *status, const char *header, const char *text)
{
    dprintf(to, "HTTP/1.1 %s\r\n%sContent-Length: %zu\r\nConnection: close\r\n\r\n%s", status,
            header, strlen(text), text);
}

static void name_make(char name[NAME_SIZE + 1])
{
    static const char letters[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    uint64_t number;

    if (getrandom(&number, sizeof number, 0) != sizeof number)
        abort();
    for (int i = 0; i < NAME_SIZE; i++, number /= 62)
        name[i] = letters[number % 62];
    name[NAME_SIZE] = 0;
}

// Takes the name, if nobody has it. One that has this URL is as good: it may be our own, of a try
// whose outcome nobody told us.
static int name_take(struct quorate_client *client, const char *name, const char *url,
                     bool *out_unknown)
{
    struct quorate_result *result;
    struct quorate_bytes has = {0};
    int err =
        quorate_put_if_absent(client, quorate_key("urls", name), quorate_text(url), NULL, &result);

    if (result->value_count == 1)
        has = result->values[0].value;
    if (has.size == strlen(url) && memcmp(has.data, url, has.size) == 0)
        err = 0;
    *out_unknown = result->unknown;
    quorate_result_free(result);
    return err;
}

static void shorten(struct quorate_client *client, int to, const char *url)
{
    char name[NAME_SIZE + 1];
    char text[NAME_SIZE + 3];
    bool unknown = false;
    int err = -1;

    // It becomes a header of an answer: nothing in it may end a line.
    if (strpbrk(url, " \t\r\n") || (strncmp(url, "http://", 7) && strncmp(url, "https://", 8))) {
        answer(to, "400 Bad Request", "", "post a URL: http://... or https://...\n");
        return;
    }
    for (int i = 0; err && i < TRIES; i++) {
        if (!unknown)
            name_make(name);
        err = name_take(client, name, url, &unknown);
    }
    snprintf(text, sizeof text, "/%s\n", name);
    if (err)
        answer(to, "503 Service Unavailable", "", quorate_err_text(err));
    else
        answer(to, "201 Created", "", text);
}

static void lead(struct quorate_client *client, int to, const char *name)
{
    const struct quorate_get_options owners = {.strict = true};
    struct quorate_result *result;
    struct quorate_bytes value;
    char header[REQUEST_SIZE + 16];
    int err;

    (void)quorate_get(client, quorate_key("urls", name), NULL, &result);
    if (!result->err && !result->found) { // only a quorum of owners can tell that it is missing
        quorate_result_free(result);
        (void)quorate_get(client, quorate_key("urls", name), &owners, &result);
    }
    err = quorate_result_value(result, &value);
    if (!err)
        snprintf(header, sizeof header, "Location: %.*s\r\n", (int)value.size,
                 (const char *)value.data);
    quorate_result_free(result);
    if (!err)
        answer(to, "302 Found", header, "");
    else if (err == QUORATE_NOT_FOUND)
        answer(to, "404 Not Found", "", "no such name\n");
    else
        answer(to, "503 Service Unavailable", "", quorate_err_text(err));
}

// Reads a request with all of its body, which is returned; NULL: none came, or one too long.
static char *request_read(int from, char request[REQUEST_SIZE])
{
    size_t size = 0, wanted = REQUEST_SIZE - 1;
    char *body = NULL;

    while (size < wanted) {
        ssize_t more = read(from, request + size, wanted - size);
        const char *length;

        if (more <= 0)
            return NULL;
        size += (size_t)more;
        request[size] = 0;
        if (body || !(body = strstr(request, "\r\n\r\n")))
            continue;
        body += 4;
        length = strcasestr(request, "\r\nContent-Length:");
        wanted = (size_t)(body - request) + (length ? strtoul(length + 17, NULL, 10) : 0);
        if (wanted >= REQUEST_SIZE)
            return NULL;
    }
    return body;
}

static void serve(struct quorate_client *client, int peer)
{
    char request[REQUEST_SIZE];
    char *body = request_read(peer, request);

    if (body && strncmp(request, "POST / ", 7) == 0)
        shorten(client, peer, body);
    else if (body && strncmp(request, "GET /", 5) == 0)
        lead(client, peer, strtok(request + 5, " "));
    else
        answer(peer, "400 Bad Request", "", "GET /NAME, or POST / with a URL\n");
}

int main(int argc, char **argv)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct timeval patience = {.tv_sec = 2};
    struct quorate_client *client;
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    if (argc != 3 || quorate_open(argv[2], NULL, &client)) {
        fprintf(stderr, "usage: shorten PORT HOST:PORT,...\n");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    address.sin_port = htons((uint16_t)atoi(argv[1]));
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) {
        perror("shorten");
        return 1;
    }
    for (;;) {
        int peer = accept(listener, NULL, NULL);

        setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
        serve(client, peer);
        close(peer);
    }
}
