// SPDX-License-Identifier: Apache-2.0
// Keys over HTTP, for curl and for programs in any language.
//
//     /kv/BUCKET/KEY          GET, PUT and DELETE; in a typed bucket, POST adds to a counter
//     /counters/BUCKET/KEY    the same as /kv/$redis.BUCKET/KEY
//     /sets/BUCKET/KEY        with ?member=, GET, PUT and DELETE; without it, GET returns a page
//     /hashes/BUCKET/KEY      the same with ?field=; POST adds to a field
//     /keys/BUCKET            GET lists keys (listing.h)
//     /buckets/BUCKET         GET shows whether the bucket keeps siblings
//
// A POST with ?method=put or ?method=delete is a put or a delete.
#ifndef NODE_HTTP_KV_H
#define NODE_HTTP_KV_H

#include "base/arena.h"
#include "node/data/message.h"
#include "node/http/http.h"

#define KV_PATH "/kv/"

// What the response depends on, beside the reply.
enum {
    KV_JSON = 1,          // a GET is to be answered in JSON whatever there is
    KV_TYPED = 2,         // the bucket is one of types
    KV_COLLAPSE = 4,      // siblings count as one value if they are all equal
    KV_TAGS = 8,          // the caller must compare the entity tags of If-Match and If-None-Match
    KV_NO_MATCH = 16,     // it has found that the If-Match of a GET is false
    KV_NOT_MODIFIED = 32, // the same for If-None-Match
    KV_SET = 64,
    KV_HASH = 128,
    KV_FIRST_PAGE = 256,  // of a set or hash
    KV_ANY_REPLICAS = 512 // pr=0: an empty result counts even if no owner has answered
};

// Whether the path is one of the above.
bool kv_serves(struct slice path);

// Translates a request for such a path. All that *out points to is in the arena or borrowed from
// `http`. Returns 0, or the status to refuse with, and then *out_why is a sentence in the arena.
int kv_request(const struct http_request *http, struct arena *arena, struct request *out,
               unsigned *out_form, const char **out_why);

// The value of Allow, after kv_request has refused a method.
const char *kv_methods(const struct request *request);

// The response to its reply. `body` and `headers` are buffers for what has to be written.
void kv_response(const struct reply *reply, unsigned form, struct buffer *headers,
                 struct buffer *body, struct http_response *out);

// http_decode into the arena. The copy is followed by a NUL.
int kv_decode(struct slice encoded, bool plus, struct arena *arena, struct slice *out);

// Reads a duration of 1 to max_ms. It needs a unit, because a number alone would be taken for
// seconds by some and for milliseconds by others. ERR_INVALID.
int kv_read_time(const char *text, uint64_t max_ms, uint64_t *out_ms);

// The status that stands for an error of the machine.
int kv_status(int err);

#endif
