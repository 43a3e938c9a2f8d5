// SPDX-License-Identifier: Apache-2.0
// What the operations ask of whoever keeps the records: six questions, each answered once, later.
//
// A record has a name of three parts and a value. All records of one group are read together.
#ifndef NODE_DYNAMO_STORE_H
#define NODE_DYNAMO_STORE_H

#include "node/data/premise.h"
#include "node/data/span.h"

enum dynamo_verb {
    DYNAMO_GET,    // one record
    DYNAMO_PUT,    // writes it, if the condition holds
    DYNAMO_DELETE, // removes it, if the condition holds
    DYNAMO_RANGE,  // records of one group, in any order that stays the same
    DYNAMO_WALK,   // records of a whole bucket, the same
    DYNAMO_SIZE,   // how much a whole bucket holds, approximately
};

// What a read may miss. Only owners answer: a fallback node never counts towards a quorum.
enum dynamo_level {
    DYNAMO_DEFAULT, // what the bucket's properties allow
    DYNAMO_QUORUM,  // nothing that was acknowledged before
    DYNAMO_LATEST,  // the same, and it waits for a conditional write that is under way
};

// Writes are decided one after the other for each record, those without a condition, too.
enum dynamo_condition {
    DYNAMO_ALWAYS,    // unless a transaction has marked the record (node/data/item_mark.h)
    DYNAMO_ABSENT,    // there is no such record
    DYNAMO_UNCHANGED, // nobody has written it since it was read with this token
    DYNAMO_UPDATE,    // the value is a program for dynamo_update, and the answer has the old record
};

enum dynamo_priority {
    DYNAMO_NORMAL,
    DYNAMO_FINISHING, // completes accepted work: it waits out overload, and runs during shutdown
    DYNAMO_PACED,     // background work, which the store may delay
};

// The lock of an item queues its competitors. A DYNAMO_LATEST read acquires it, or fails with
// ERR_CONFLICT after a while. No result depends on the lock, so a store may ignore it.
enum dynamo_lock_mode {
    DYNAMO_UNLOCKED,
    DYNAMO_SHARED,
    DYNAMO_EXCLUSIVE,
    DYNAMO_TRY, // exclusive, without waiting
};

struct dynamo_lock {
    uint64_t id; // 0: it is held for this question only
    enum dynamo_lock_mode mode;
    bool releases;  // after this question
    bool is_bare;   // the question only releases it
    bool is_urgent; // it goes to the front of the queue
    bool discards;  // a read removes the record if it is corrupt on every replica
};

struct dynamo_record {
    struct slice group;
    struct slice rest;
    struct slice value;
    struct slice token;
};

// Good during the call.
struct dynamo_answer {
    int err;          // 0, ERR_PRECONDITION, or why there is no answer
    struct slice why; // with an error: a sentence for people, or nothing
    uint64_t ticket;  // with ERR_UNVERIFIED
    // Of DYNAMO_GET.
    bool found;
    struct slice value;
    struct slice token; // also when nothing was found, and of the record that DYNAMO_PUT wrote
    uint64_t version;   // equal for two reads only if no write came between; tokens may differ
    uint64_t expires_ms;
    // Of DYNAMO_RANGE and DYNAMO_WALK.
    const struct dynamo_record *records;
    uint32_t count;
    bool more; // behind the last of them; there is at least one then
    // Of DYNAMO_SIZE.
    uint64_t total_records, total_bytes;
};

// Good during the call of dynamo_ask: what is needed later is copied.
struct dynamo_question {
    enum dynamo_verb verb;
    enum dynamo_level level; // of reads
    enum dynamo_priority priority;
    bool is_follow_up, may_overfill; // exemptions from quotas, as in struct request
    struct slice prepares;           // of an index entry that precedes its item: the table's bucket
    struct slice bucket;
    struct slice group; // may be empty in DYNAMO_WALK only
    struct slice rest;  // may be empty
    // Of a range: behind the record `rest` of the group; of a walk: behind `group` and `rest`.
    // There need not be such a record any more. Otherwise from the beginning.
    bool behind;
    uint32_t size_max; // bytes of values, about, in an answer to a range or a walk
    // The records of a group come in the order of their rests, at a cost that follows the answer.
    // The members after it apply only then.
    bool is_ordered;
    struct key_span span;       // of the rests of a range, instead of `behind`
    uint32_t segment, segments; // of a walk: one of so many disjoint parts; 0: all
    uint32_t count_max;         // records in the answer; 0: no limit
    struct slice value;
    uint64_t expires_ms; // since 1970; 0: never. It may have passed: then there is nothing to see.
    uint64_t ttl_ms; // instead of expires_ms; it counts in cluster time, not by this node's clock
    enum dynamo_condition condition;
    struct slice token;
    struct dynamo_lock lock;
    struct premise premise; // of a write or a DYNAMO_LATEST read
    uint32_t timeout_ms;    // 0: the store's own limit
    void (*then)(void *who, const struct dynamo_answer *answer);
    void *who;
};

struct account;
struct topology;

struct dynamo_store {
    // Answers by question->then, exactly once and after this call has returned.
    void (*ask)(struct dynamo_store *store, const struct dynamo_question *question);
    // NULL, or returning NULL: the store supports no premises.
    const struct topology *(*topology)(struct dynamo_store *store);
    // Whether DYNAMO_DEFAULT reads of the bucket must not wait for other regions. NULL: never.
    bool (*is_local)(struct dynamo_store *store, struct slice bucket);
    struct account *account; // is charged for the items that calls read; NULL: no limit
};

static inline const struct topology *dynamo_topology(struct dynamo_store *store)
{
    return store->topology ? store->topology(store) : NULL;
}

static inline bool dynamo_is_local(struct dynamo_store *store, struct slice bucket)
{
    return store->is_local && store->is_local(store, bucket);
}

#endif
