// SPDX-License-Identifier: Apache-2.0
// The front ends of one node in a world (world.h), driven by requests that are written as text:
//
//     native put ["b", "k", "v", {"w": 1}]     a method and its parameters as JSON
//     http GET /kv/b/k HTTP/1.0||              bytes, with | for CR LF
//     dynamo GetItem {"TableName": ...}        an operation and its body
//     redis set k v|get k                      words, with | between pipelined commands
//     resp GET k\r\n                           the bytes of Redis commands
//
// Everything runs in the calling thread and in virtual time, so equal requests do equal work.
#ifndef TESTS_LIB_FRONTS_H
#define TESTS_LIB_FRONTS_H

#include "base/buffer.h"

struct fronts;
struct identity;
struct session;
struct world;

struct fronts *fronts_new(void);
void fronts_free(struct fronts *fronts);

// Runs a request and the work that it leaves behind. The response is valid until the next call.
// That of the native protocol is "OK" or an error code, followed by the encoded reply.
struct slice fronts_run(struct fronts *fronts, struct slice request);

// Whether Redis scripts, blocks and pops run at the leader, as they do by default.
void fronts_use_programs(struct fronts *fronts, bool is_on);

// From now on, this much time passes before the Redis front end gets each reply of the store.
void fronts_delay_redis(struct fronts *fronts, uint64_t us);

// From now on, the Redis connection belongs to this user, whose name must stay valid.
void fronts_log_in(struct fronts *fronts, struct identity who);

struct world *fronts_world(struct fronts *fronts);
struct session *fronts_session(struct fronts *fronts); // of the Redis connection

#endif
