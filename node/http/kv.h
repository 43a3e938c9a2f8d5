// SPDX-License-Identifier: Apache-2.0
// Keys over HTTP: GET, PUT and DELETE of /kv/BUCKET/KEY, for curl and for programs in any language;
// and POST, which adds to a number in a bucket of types.
#ifndef NODE_HTTP_KV_H
#define NODE_HTTP_KV_H

#include "base/arena.h"
#include "node/data/message.h"
#include "node/http/http.h"

#define KV_PATH "/kv/"

// The machine's request for one below KV_PATH; all that it points to is in the arena or borrowed
// from `http`. Otherwise the status to refuse with, and *out_why is a sentence in the arena.
int kv_request(const struct http_request *http, struct arena *arena, struct request *out,
               const char **out_why);

// The value of Allow, after kv_request has refused a method.
const char *kv_methods(const struct request *request);

// What the response depends on, beside the reply.
enum {
    KV_JSON = 1, // a GET is to be answered in JSON whatever there is
    KV_TYPED = 2 // the bucket is one of types
};
unsigned kv_form(const struct http_request *http, const struct request *request);

// The response to its reply. `body` and `headers` are buffers for what has to be written.
void kv_response(const struct reply *reply, unsigned form, struct buffer *headers,
                 struct buffer *body, struct http_response *out);

// Reads a duration of 1 to max_ms. It needs a unit, because a number alone would be taken for
// seconds by some and for milliseconds by others. ERR_INVALID.
int kv_read_time(const char *text, uint64_t max_ms, uint64_t *out_ms);

// The status that stands for an error of the machine.
int kv_status(int err);

#endif
