// SPDX-License-Identifier: Apache-2.0
// Gets and their replies in the form that most have, read and written in place. Any other form, and
// whatever is wrong, is left to client.h, which would say the same of these.
#ifndef NODE_WIRE_QUICK_GET_H
#define NODE_WIRE_QUICK_GET_H

#include "base/buffer.h"
#include "node/data/message.h"
#include "node/data/quick_get.h"

// Appends the frame that asks it, as request_encode does.
void quick_get_ask(const struct quick_get *get, struct buffer *out);

// The frame in front of the bytes. Returns its size; 0: it is no quick get, or is not complete,
// and *out is good for nothing.
size_t quick_get_read(struct slice bytes, struct quick_get *out);

// The same as a request, for one that is not answered in place.
void quick_get_request(const struct quick_get *get, struct request *out);

// Appends the reply to one that is answered.
void quick_get_answer(const struct quick_get *get, struct buffer *out);

// The same of a get that was asked as a request. False: the reply says more, and is not written.
bool quick_got_write(uint32_t id, const struct reply *reply, struct buffer *out);

// A reply to any get, of one version at most. Texts are still as they came.
struct quick_got {
    uint32_t id;
    bool found;
    struct slice value; // with found, as the next three
    struct slice dot;
    struct slice stamp;
    uint64_t expires_ms; // 0: never
    struct slice token;
    uint32_t replies;
    uint32_t r;
    bool unanimous;
};

// The frame in front of the bytes. Returns its size; 0: it is no such reply, or is not complete,
// and *out is good for nothing.
size_t quick_got_read(struct slice bytes, struct quick_got *out);

#endif
