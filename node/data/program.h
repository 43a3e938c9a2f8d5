// SPDX-License-Identifier: Apache-2.0
// A program is a Redis script, block or command that runs at its shard's leader and takes effect as
// one commit. It travels as the value of a put, or of a latest get if it only reads. Its result is
// the value of the reply's only version.
//
//      client's node                 leader
//      resp/script/submit ─program─▶ core/conditional/execute ─▶ resp/script/executor
//                         ◀─result──         core/overlay ◀──requests──┘
//
// If the program is declined, nothing has happened. The front end then sends it again with a
// program_retry, or runs an unwatched block or a command step by step.
#ifndef NODE_DATA_PROGRAM_H
#define NODE_DATA_PROGRAM_H

#include "node/data/message.h"

// When a program should run at the leader, which needs a majority of the owners.
enum program_need {
    NEED_ALWAYS,
    NEED_CONDITIONAL, // the same; like a conditional write, it ignores a database's higher levels
    NEED_AT_QUORUM,   // unless the client has chosen weaker consistency levels
    NEED_INCREMENT,   // the same, and it always writes
    NEED_MAX          // peers of release 1.2 send this value for NEED_AT_QUORUM
};

// What a program asks for after it was declined.
enum program_retry {
    RETRY_UNCHANGED = 1,    // only a second attempt
    RETRY_IN_PARTS = 2,     // it has larger limits, and may take several commits
    RETRY_WITHOUT_TERM = 4, // it runs at once, and is postponed if it writes
    RETRY_AWAITS_TERM = 8,  // even on stalled disks
    RETRY_ELSEWHERE = 16    // at another owner than the leader
};

struct program {
    struct slice groups; // the low halves of its keys' hashes as u64, in the order of their names
    enum program_need need;
    unsigned retry;     // enum program_retry
    int r, pr;          // the client's levels, for which a put has no place
    bool is_over_quota; // the database is full, so the program must not add data
    struct slice user;  // whose permissions apply
    struct slice code;  // for the executor
};

enum {
    PROGRAM_SIZE_MAX = 16 << 20,
    IN_PARTS_FACTOR = 8, // by which RETRY_IN_PARTS raises that limit, and those on reading
    COMMIT_RECORDS_MAX = 16384,
    COMMIT_BYTES_MAX = 4 << 20, // of keys and values, unless the commit has only one record
};

// The code comes last, so the caller may append more of it.
void program_encode(const struct program *program, struct buffer *out);
int program_decode(struct slice bytes, struct program *out); // ERR_PROTOCOL
void program_set_retry(uint8_t *encoded, unsigned retry);

static inline bool request_is_program(const struct request *request)
{
    return request_write(request)->is_program;
}

// Whether the request acquires a guarded lock set for programs.
static inline bool request_locks_at_leader(const struct request *request)
{
    return request->lock.is_set && request->latest && request->write.value.size;
}

struct program program_of(const struct request *request);

// ---- chains -------------------------------------------------------------------------------------

// A chain is a program whose code is a list of programs, and whose groups include all of theirs.
// The leader runs them in order, and stops before the first that it cannot finish. The chain's
// output has a sized result for each that ran.
struct chain_link {
    struct slice program;
    struct slice key; // by which it would be routed alone
    bool writes;
    bool is_counted; // in an earlier chain, by quotas and statistics
};

void chain_add(const struct chain_link *link, struct buffer *code);
struct reader chain_of(const struct request *request); // empty unless the request is a chain
bool chain_next(struct reader *chain, struct chain_link *out);

// ---- results ------------------------------------------------------------------------------------

// What a program has done to one record. The client's node applies the same to its abandoned puts
// (core/abandoned/abandoned.c).
struct program_effect {
    uint64_t low, high;  // the record's hash
    bool replaces;       // its value; otherwise the value only has a new deadline
    bool removes_others; // the other records of its key are gone too
    uint64_t deadline_ms;
};

void program_effect_encode(const struct program_effect *effect, struct buffer *out);
bool program_effect_next(struct reader *effects, struct program_effect *out);

enum program_outcome {
    PROGRAM_RAN,
    PROGRAM_OVER_QUOTA,
    PROGRAM_UNFINISHED, // the leader has done a part of a long job; it must be sent again at once
    PROGRAM_POSTPONED,  // it must be sent again after a pause
    PROGRAM_CORRUPT,    // the same, while the leader tries to rebuild one of its records
    // It is declined.
    PROGRAM_TOO_LARGE,
    PROGRAM_DISKS_FULL,  // the leader answers ERR_DISK_FULL instead
    PROGRAM_OTHER_LEVEL, // the owners cannot provide its levels; also a reply without a result
    PROGRAM_STALLED,     // stalled disks keep the leader from beginning a term
    PROGRAM_LAGGING      // the leader has missed too much of a key
};

struct program_result {
    enum program_outcome outcome;
    uint8_t acks; // replicas that have its writes, at least; 0: it has written nothing
    struct slice effects;
    struct slice output; // of the executor
};

void program_result_encode(const struct program_result *result, struct buffer *out);

// For a reply without an error. Sets `out` in any case, and returns whether the program ran.
bool program_result_of(const struct reply *reply, struct program_result *out);

// ---- execution ----------------------------------------------------------------------------------

enum execution_end {
    EXECUTION_COMMITS,
    EXECUTION_ABORTS, // its output stands, but its writes are discarded
    EXECUTION_DECLINED,
    EXECUTION_POSTPONED, // it needs a long run
    EXECUTION_DEFERRED   // it must run after the earlier programs of its batch are committed
};

#define DOT_UNCOMMITTED ((struct dot){1, 1}) // of the versions that only an overlay has

enum serving {
    SERVING_DONE,
    SERVING_UNDECLARED, // the key is not among the program's groups
    SERVING_STOPPED     // the core discards this run, which should end now
};

// One run of a program. The core fills in the first part and calls node_settings.execute.
struct execution {
    struct slice bucket, code;
    const struct topology *topology; // without keys it is NULL, as are end_part and refusal
    uint64_t now_ms, expiry_ms;      // as in struct sessions
    uint64_t seed;
    size_t value_max;
    bool may_run_long;
    bool is_oversized; // it has RETRY_IN_PARTS

    // Answers a request at once. The reply is valid until the run ends.
    enum serving (*serve)(struct execution *execution, const struct request *request,
                          struct reply *out);
    // Ends a part of the program, and either keeps or discards the writes since the previous call.
    void (*end_part)(struct execution *execution, bool keeps);
    // Returns 0 if the program's user has the permission for a request.
    int (*refusal)(struct execution *execution, const struct request *request,
                   const char **out_why);
    // Whether the run may allocate so many bytes in all.
    bool (*has_memory)(struct execution *execution, size_t size);
    uint64_t steps; // of work that the last call of `serve` took

    enum execution_end end;
    bool is_unfinished; // it commits only a first step, and must then be sent again
    struct buffer output;
    uint64_t elapsed_us; // of processor time; 0 without a clock
};

// Runs share the event loop with all other requests, so long ones get at most half of it.
enum {
    RUN_SHORT_STEPS = 50000,
    RUN_SHORT_US = 2000,
    RUN_LONG_STEPS = 5000000,
    RUN_LONG_US = 100000,
    RUN_OVERSIZED_US = 400000 // of a script that uses thousands of entries within RUN_LONG_US
};

static inline bool program_is_in_parts(const struct request *request)
{
    return request_is_program(request) && program_of(request).retry & RETRY_IN_PARTS;
}

#endif
