// SPDX-License-Identifier: Apache-2.0
// Puts and their replies in the form that most have, read and written in place. Any other form, and
// whatever is wrong, is left to client.h, which would say the same of these.
#ifndef NODE_WIRE_QUICK_PUT_H
#define NODE_WIRE_QUICK_PUT_H

#include "base/buffer.h"
#include "node/data/message.h"
#include "node/wire/rpc.h"

// A put with no more options than these.
struct quick_put {
    uint32_t id;
    int w;               // level
    uint32_t timeout_ms; // 0: the default
    uint32_t ttl_ms;     // 0: none
    enum owners_rule owners;
    enum blind blind;
    enum condition condition;
    bool has_token;
    struct slice token;
    struct slice bucket;
    struct slice key;
    struct slice value;
};

// Appends the frame that asks it. False: the request is no such put, and is not written.
bool quick_put_ask(uint32_t id, const struct request *request, struct buffer *out);

// The frame in front of the bytes. Returns its size; 0: it is no quick put, or is not complete,
// and *out is good for nothing.
size_t quick_put_read(struct slice bytes, struct quick_put *out);

// The same within a stream: 0 as well while its scan is inside a frame, or beyond its limit.
size_t quick_put_next(const struct rpc_scan *scan, struct slice bytes, struct quick_put *out);

void quick_put_request(const struct quick_put *put, struct request *out);

// Answers OVERLOADED to the puts at the front of `rest` that have the bucket and timeout of `like`
// and no smaller value, and removes them. Returns their number, which is at most 256.
uint32_t quick_puts_refuse(const struct rpc_scan *scan, struct slice *rest,
                           const struct quick_put *like, const char *text, struct buffer *out);

// The reply to a put that went well. Its dot is still the text that came.
struct quick_stored {
    uint32_t id;
    struct slice dot;
    struct slice token;
    uint32_t acks;
    uint32_t w;
};

// False: the reply is another one or says more, and is not written.
bool quick_stored_write(uint32_t id, const struct reply *reply, struct buffer *out);

// The frame in front of the bytes. Returns its size; 0: it is no such reply, or is not complete.
size_t quick_stored_read(struct slice bytes, struct quick_stored *out);

#endif
