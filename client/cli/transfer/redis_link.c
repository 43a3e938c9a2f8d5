// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/redis_link.h"

#include "base/err.h"
#include "base/text.h"

#include <errno.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { TIMEOUT_S = 60, RECEIVE_SIZE = 256 << 10, WORDS_MAX = 8 };

static const char not_redis[] = "the server does not speak the Redis protocol";

void redis_link_fail(struct redis_link *link, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (!link->failure[0])
        (void)vsnprintf(link->failure, sizeof link->failure, format, arguments);
    va_end(arguments);
}

static void words_add(struct redis_link *link, const struct slice *words, size_t count)
{
    buffer_add_format(&link->commands, "*%zu\r\n", count);
    for (size_t i = 0; i < count; i++) {
        buffer_add_format(&link->commands, "$%zu\r\n", words[i].size);
        buffer_add_slice(&link->commands, words[i]);
        buffer_add(&link->commands, "\r\n", 2);
    }
}

void redis_link_add(struct redis_link *link, struct slice key, const char *format, ...)
{
    struct slice words[WORDS_MAX];
    char text[96], *rest = text;
    va_list arguments;
    size_t count = 0;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    for (const char *word; count < WORDS_MAX && (word = strsep(&rest, " "));)
        words[count++] = *word == '?' ? key : slice_of_text(word);
    words_add(link, words, count);
}

// The result of send or recv as a size.
static size_t transferred(struct redis_link *link, ssize_t size)
{
    if (size == 0 || (size < 0 && errno != EINTR))
        redis_link_fail(link, "%s",
                        size == 0         ? "Redis has closed the connection"
                        : errno == EAGAIN ? "Redis has not answered for a minute"
                                          : strerror(errno));
    return size > 0 ? (size_t)size : 0;
}

struct resp_token redis_link_reply(struct redis_link *link)
{
    struct buffer *in = &link->received, *out = &link->commands;

    for (size_t at = 0; at < out->size && !link->failure[0];)
        at += transferred(link, send(link->file, out->data + at, out->size - at, MSG_NOSIGNAL));
    out->size = 0;
    link->reply = (struct resp_reader){0};
    while (!link->failure[0]) {
        struct resp_reader whole = {.rest = slice_of(in->data + link->at, in->size - link->at)};
        uint8_t *end;

        resp_skip(&whole, 1);
        if (!whole.err) {
            link->reply.rest = slice_of(in->data + link->at, in->size - link->at - whole.rest.size);
            link->at += link->reply.rest.size;
            break;
        }
        buffer_drop(in, link->at);
        link->at = 0;
        end = buffer_reserve(in, RECEIVE_SIZE);
        if (whole.err == ERR_AGAIN)
            in->size += transferred(link, recv(link->file, end, RECEIVE_SIZE, 0));
        else
            redis_link_fail(link, not_redis);
    }
    return resp_take(&link->reply);
}

struct resp_token redis_link_expect(struct redis_link *link, struct resp_token token, char type)
{
    if (token.type == '-' && text_is_printable(token.text))
        redis_link_fail(link, "Redis answers: %.*s", (int)token.text.size,
                        (const char *)token.text.data);
    else if (token.type != type)
        redis_link_fail(link, not_redis);
    return link->failure[0] ? (struct resp_token){0} : token;
}

struct slice redis_link_call(struct redis_link *link, const char *command, char type)
{
    redis_link_add(link, (struct slice){0}, "%s", command);
    return redis_link_expect(link, redis_link_reply(link), type).text;
}

static void link_connect(struct redis_link *link, const char *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    struct addrinfo *found = NULL;
    char host[256], service[8];
    uint16_t port = 0;
    int err = text_read_address(address, 6379, host, &port) ? EAI_NONAME : 0;

    (void)snprintf(service, sizeof service, "%u", port);
    err = err ? err : getaddrinfo(host, service, &hints, &found);
    if (err) {
        redis_link_fail(link, "%s", gai_strerror(err));
        return;
    }
    for (const struct addrinfo *one = found; one && link->file < 0; one = one->ai_next) {
        int file = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (file >= 0 && !setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) &&
            !setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) &&
            !connect(file, one->ai_addr, one->ai_addrlen))
            link->file = file;
        err = errno == EINPROGRESS ? ETIMEDOUT : errno;
        if (file >= 0 && link->file < 0)
            (void)close(file);
    }
    freeaddrinfo(found);
    if (link->file < 0)
        redis_link_fail(link, "cannot connect to Redis: %s", strerror(err));
}

void redis_link_connect(struct redis_link *link, const char *address, struct slice user)
{
    const char *password = getenv("REDISCLI_AUTH");
    struct slice words[3] = {slice_of_text("AUTH"), user};
    size_t count = user.size ? 3 : 2;

    redis_link_done(link);
    buffer_grow(&link->received, RECEIVE_SIZE);
    link_connect(link, address);
    if (password) {
        words[count - 1] = slice_of_text(password);
        words_add(link, words, count);
        (void)redis_link_expect(link, redis_link_reply(link), '+');
    } else if (user.size) {
        redis_link_fail(link, "set REDISCLI_AUTH to the user's password");
    }
}

void redis_link_done(struct redis_link *link)
{
    if (link->file > 0)
        (void)close(link->file);
    buffer_done(&link->commands);
    buffer_done(&link->received);
    *link = (struct redis_link){.file = -1};
}
