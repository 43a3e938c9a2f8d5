// SPDX-License-Identifier: Apache-2.0
// The scripts that this node has seen, by user and SHA-1. The least recently used ones are evicted.
#ifndef NODE_RESP_SCRIPT_CACHE_H
#define NODE_RESP_SCRIPT_CACHE_H

#include "node/resp/session.h"

enum { DIGEST_SIZE = 40, SCRIPT_SIZE_MAX = 32 << 10 };

struct digest {
    char hex[DIGEST_SIZE + 1]; // lower case
};

struct digest digest_of(struct slice text);

// In any case of letters. False: the text does not have the size of a digest.
bool digest_read(struct slice text, struct digest *out);

// These act for the session's user. A text that is found is valid until the next call; it has no
// data if there is none.
struct slice cache_find(const struct session *session, const struct digest *digest);
void cache_add(const struct session *session, const struct digest *digest, struct slice text);
void cache_flush(const struct session *session);

// For EVAL or EVALSHA: makes `*text_or_digest` the script's text, and caches it. Returns
// false if the script is too large, or if this node does not have it.
bool cache_resolve(const struct session *session, bool is_digest, struct slice *text_or_digest);

#endif
