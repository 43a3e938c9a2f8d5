// SPDX-License-Identifier: Apache-2.0
// A blocking, pipelined connection to a Redis server. After a failure, these functions do nothing
// and return empty results, so the caller can check `failure` once at the end.
#ifndef CLIENT_CLI_TRANSFER_REDIS_LINK_H
#define CLIENT_CLI_TRANSFER_REDIS_LINK_H

#include "base/buffer.h"
#include "node/data/resp_reader.h"

// Zeroed at first.
struct redis_link {
    char failure[400];        // empty: none
    struct resp_reader reply; // the rest of the last reply
    // private
    int file;
    struct buffer commands, received;
    size_t at; // of the next reply in `received`
};

// Connects, and authenticates with the password in REDISCLI_AUTH.
void redis_link_connect(struct redis_link *link, const char *address, struct slice user);
void redis_link_done(struct redis_link *link);

// Records the first failure.
void redis_link_fail(struct redis_link *link, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

// Queues a command whose words are separated by spaces. The word "?" stands for `key`.
void redis_link_add(struct redis_link *link, struct slice key, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Sends the queued commands, waits for the next whole reply and returns its first token. The tokens
// of a reply are valid until the next call.
struct resp_token redis_link_reply(struct redis_link *link);

// Returns the token if it has this type, and fails the link otherwise.
struct resp_token redis_link_expect(struct redis_link *link, struct resp_token token, char type);

// Runs a command while no other is queued, and returns the text of its reply of this type.
struct slice redis_link_call(struct redis_link *link, const char *command, char type);

#endif
