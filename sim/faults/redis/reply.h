// SPDX-License-Identifier: Apache-2.0
// RESP from the client's side: commands are written, and replies of RESP2 and RESP3 are parsed.
#ifndef SIM_FAULTS_REDIS_REPLY_H
#define SIM_FAULTS_REDIS_REPLY_H

#include "base/arena.h"
#include "base/buffer.h"
#include "sim/faults/redis/history.h"

enum redis_type {
    TYPE_LOST,   // the connection ended without a reply
    TYPE_UNSENT, // the connection was refused
    TYPE_ERROR,
    TYPE_NULL,
    TYPE_NUMBER,
    TYPE_TEXT, // a simple or a bulk string
    TYPE_LIST  // an array, a set, or a map as names and values in turn
};

struct redis_reply {
    enum redis_type type;
    struct slice raw; // all of its bytes
    struct slice text;
    int64_t number;
    struct redis_reply *items;
    uint32_t count;
};

// Parses the first reply of `bytes`, which it points into. ERR_AGAIN: it is incomplete.
// ERR_PROTOCOL: it is not RESP.
int redis_reply_parse(struct slice bytes, struct arena *arena, struct redis_reply *out);

// What a reply promises about its command's effect. Sets `out_error` for errors that the model
// knows.
enum redis_outcome redis_reply_outcome(const struct redis_reply *reply,
                                       enum redis_error *out_error);

bool redis_text_begins(struct slice text, const char *prefix);

// Appends a command, given as words with single spaces between them, as an array of bulk strings.
// The word $payload stands for `payload`, which may contain any bytes.
void redis_command_encode(struct slice words, struct slice payload, struct buffer *out);

#endif
