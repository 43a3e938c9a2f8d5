// SPDX-License-Identifier: Apache-2.0
// A store of typed buckets in memory, without nodes, siblings or sums: what a session asks is
// answered at once, or held back until the test says so.
#ifndef TESTS_LIB_TYPED_STORE_H
#define TESTS_LIB_TYPED_STORE_H

#include "node/resp/session.h"

struct typed_record {
    struct buffer bucket;
    struct buffer key;
    struct buffer value;
    uint64_t expires_ms;
    uint64_t generation; // what a token says
    uint8_t tree_key[16];
};

struct held_ask {
    uint32_t id;
    struct request request;
    struct arena arena;
};

struct typed_store {
    struct sessions all;
    struct session session;
    struct buffer output;
    struct buffer expected;       // "bucket/name " of each key, and "| " behind those of one time
    struct typed_record *records; // in the order of the tree
    uint32_t count;
    struct topology *topology; // one node, 4 shards
    uint64_t generation;
    uint32_t asked;     // requests, ever
    int fails;          // every request with this error; 0: none
    const char *denied; // a key for which the client has no permission
    bool asks_who;      // only the user "ada" with the password "secret" is served
    bool is_ada;        // the client has logged in
    bool is_read_only;  // the client lacks the permission to write
    bool lacks_lock_sets;
    uint32_t oversized; // so many programs are declined as too large
    bool holds;         // requests are held back
    bool holds_locks;   // so are those that only acquire or release a lock
    bool is_full;       // there is no memory for long answers
    int counts_on;      // so often the owners are still counting
    bool disagrees;     // they never agree how many records there are
    struct held_ask *held;
    uint32_t held_count;
    struct slice deleted; // a page of one record is empty, and ends at this tree key
};

void typed_store_init(struct typed_store *store);
void typed_store_done(struct typed_store *store);

// Answers the request that has been held back at this place.
void typed_store_release(struct typed_store *store, uint32_t at);

// Hands the bytes to the session, what it leaves as well, until it takes no more. Returns what is
// answered since the last time; valid until the next call.
const char *typed_store_say(struct typed_store *store, const char *bytes);

// The same, for bytes that were held back by the session.
const char *typed_store_heard(struct typed_store *store);

#endif
