// SPDX-License-Identifier: Apache-2.0
// One call of a simulated DynamoDB client: its request, and what its response means for the model.
//
// Both tables have the keys p and c. The stable table has a global index byg on g and c, and gains
// and loses an index byh on h, a tag, and TTL on e. The other one is created with or without byg.
// An item has these attributes: v, the call that wrote it; w, the v that an update replaced; n, a
// count of updates; g and h, which are equal.
#ifndef SIM_FAULTS_DYNAMO_CALL_H
#define SIM_FAULTS_DYNAMO_CALL_H

#include "base/json_tree.h"
#include "base/rng.h"
#include "sim/faults/dynamo/model.h"

enum call_condition {
    CALL_ALWAYS,
    CALL_IF_ABSENT,
    CALL_IF_PRESENT,
    CALL_IF_WRITER,
    CALL_CONDITIONS
};
enum call_index { CALL_TABLE, CALL_BY_G, CALL_BY_H, CALL_INDEXES };
enum { CALL_BATCH = 3 }; // items

struct call_kind;

enum call_verb { CALL_PUT, CALL_UPDATE, CALL_DELETE, CALL_CHECK, CALL_VERBS };

// One item of a transaction. A TransactGetItems uses only the target.
struct call_action {
    enum call_verb verb;
    uint32_t target; // table * MODEL_KEYS + key
    enum call_condition condition;
    uint32_t writer;
};

struct call {
    uint32_t number; // from 1
    const struct call_kind *kind;
    uint32_t node;
    // The request. Each kind uses some of these.
    uint32_t table;
    uint32_t key;
    uint32_t group;
    enum call_condition condition;
    uint32_t writer; // of CALL_IF_WRITER
    enum call_index index;
    // Of a Query: c is at least `least` and, unless that is 0, below `below`. 0: no Limit, or no
    // ExclusiveStartKey, whose c is otherwise `start` - 1.
    uint32_t least, below, limit, start;
    bool is_reverse;
    bool is_consistent;
    bool wants_old;
    bool wants_index;
    bool enables;       // an index or TTL
    uint64_t expires_s; // 0: never
    struct call_action actions[CALL_BATCH];
    uint32_t action_count;
    uint32_t token;   // ClientRequestToken; 0: none
    uint32_t repeats; // the number of the transaction that this one sends again; 0: none
    // The response.
    bool is_local; // without ConsistentRead, it reads only the replicas of its region
    uint64_t began;
    uint64_t ended;
    int status;                   // 0: the process crashed
    const struct json *body;      // only while the call is recorded
    uint32_t writers[MODEL_KEYS]; // of the items that the response had
};

struct call_kind {
    const char *operation;
    uint32_t weight;
    bool is_of_stable; // it always names the stable table
    void (*request)(const struct call *call, struct buffer *out); // ' stands for "
    void (*record)(struct call *call, struct model *model);
};

// Every operation that the workload calls, up to an entry without a name.
extern const struct call_kind call_kinds[];

// NULL if the workload never calls this operation.
const struct call_kind *call_kind_find(const char *operation);

// Whether the response is this exception, and has this text in its message.
bool call_failed_with(const struct call *call, const char *exception, const char *text);

// The items of a batch are the call's own and the following ones. The last is in the other table.
static inline uint32_t call_batch_target(const struct call *call, uint32_t i)
{
    uint32_t table = (call->table + (i == CALL_BATCH - 1)) % MODEL_TABLES;

    return table * MODEL_KEYS + (call->key + i) % MODEL_KEY_EXPIRING;
}

// The second write of a batch is a deletion.
static inline bool call_batch_deletes(const struct call *call, uint32_t i)
{
    return i == 1 && call_batch_target(call, i) % MODEL_KEYS != MODEL_KEY_KEPT;
}

// An action of a transaction as a call of its own.
struct call call_of_action(const struct call *call, uint32_t i);

// results.c
typedef void call_record(struct call *call, struct model *model);
call_record result_get, result_put, result_update, result_delete, result_query, result_scan;
call_record result_batch_get, result_batch_write, result_transact_get, result_transact_write;
call_record result_create_table, result_describe_table, result_list_tables, result_update_table;
call_record result_delete_table, result_describe_ttl, result_update_ttl;
call_record result_tag, result_untag, result_list_tags, result_limits;

// The value of a numeric attribute; 0 if there is none.
uint32_t call_attribute(const struct json *item, const char *name);

#endif
