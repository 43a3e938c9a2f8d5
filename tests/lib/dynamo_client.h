// SPDX-License-Identifier: Apache-2.0
// A client of node/dynamo over a store in memory, with two tables: `plain`, and `ranged` with a
// range key and an index of each kind. In all JSON, requests and answers, ' stands for ".
#ifndef TESTS_LIB_DYNAMO_CLIENT_H
#define TESTS_LIB_DYNAMO_CLIENT_H

#include "node/dynamo/dynamo.h"
#include "tests/lib/dynamo_memory.h"

struct dynamo_client {
    struct dynamo_memory memory;
    struct dynamo *dynamo;
    uint64_t ahead_ms; // of the node's own clock, against cluster time
    uint64_t random;
    unsigned denied;    // bits of enum dynamo_right that it has not to `plain`
    int status;         // of the last answer
    struct buffer body; // its text, terminated
    struct buffer log;  // all warnings, one a line
};

// Setup and teardown of cmocka: *state is the client.
int dynamo_client_setup(void **state);
int dynamo_client_teardown(void **state);

// Sends a request without waiting for its answer.
void dynamo_client_begin(struct dynamo_client *client, const char *operation, const char *body);

// Lets the store answer all there is to answer.
void dynamo_client_drain(struct dynamo_client *client);

// Lets time pass while the node does the background work on tables.
void dynamo_client_keep(struct dynamo_client *client, int seconds);

// The answer's text, good until the next one.
const char *dynamo_client_ask(struct dynamo_client *client, const char *operation,
                              const char *body);

// Fails the test when the answer does not have that in it.
void dynamo_client_assert(struct dynamo_client *client, const char *operation, const char *body,
                          const char *wanted);

// Puts 20 items into `ranged`: the i-th has pk p0 or p1 (i modulo 2), sk i - 5, o o0 to o2.
void dynamo_client_fill(struct dynamo_client *client);

#endif
