// SPDX-License-Identifier: Apache-2.0
// The requests of the workload.
#include "sim/faults/dynamo/call.h"

#include <inttypes.h>

#define U "%" PRIu32

static const char *truth(bool value)
{
    return value ? "true" : "false";
}

// ---- items --------------------------------------------------------------------------------------

static void key_add(uint32_t key, struct buffer *out)
{
    buffer_add_format(out, "'p':{'N':'" U "'},'c':{'N':'" U "'}", key % 2, key);
}

static void item_add(const struct call *call, uint32_t key, struct buffer *out)
{
    buffer_add_format(out, "'Item':{");
    key_add(key, out);
    buffer_add_format(out, ",'v':{'N':'" U "'}", call->number);
    if (call->group)
        buffer_add_format(out, ",'g':{'N':'" U "'},'h':{'N':'" U "'}", call->group, call->group);
    if (call->expires_s && key == MODEL_KEY_EXPIRING)
        buffer_add_format(out, ",'e':{'N':'%" PRIu64 "'}", call->expires_s);
    buffer_add_format(out, "}");
}

static void table_add(const struct call *call, struct buffer *out)
{
    buffer_add_format(out, "'TableName':'tab" U "'", call->table);
}

static void item_name(const struct call *call, struct buffer *out)
{
    table_add(call, out);
    buffer_add_format(out, ",'Key':{");
    key_add(call->key, out);
    buffer_add_format(out, "}");
}

static void condition_add(const struct call *call, struct buffer *out)
{
    static const char *const texts[] = {[CALL_IF_ABSENT] = "attribute_not_exists(p)",
                                        [CALL_IF_PRESENT] = "attribute_exists(p)",
                                        [CALL_IF_WRITER] = "v = :x"};

    if (call->condition)
        buffer_add_format(out,
                          ",'ConditionExpression':'%s',"
                          "'ReturnValuesOnConditionCheckFailure':'ALL_OLD'",
                          texts[call->condition]);
}

static void options_add(const struct call *call, struct buffer *out)
{
    condition_add(call, out);
    if (call->condition == CALL_IF_WRITER)
        buffer_add_format(out, ",'ExpressionAttributeValues':{':x':{'N':'" U "'}}", call->writer);
    if (call->wants_old)
        buffer_add_format(out, ",'ReturnValues':'ALL_OLD'");
}

static void get(const struct call *call, struct buffer *out)
{
    item_name(call, out);
    buffer_add_format(out, ",'ConsistentRead':%s", truth(call->is_consistent));
}

static void put(const struct call *call, struct buffer *out)
{
    table_add(call, out);
    buffer_add_format(out, ",");
    item_add(call, call->key, out);
    options_add(call, out);
}

static void update(const struct call *call, struct buffer *out)
{
    item_name(call, out);
    condition_add(call, out);
    buffer_add_format(out,
                      "%s,'UpdateExpression':"
                      "'SET w = if_not_exists(v, :zero), v = :v%s%s ADD n :one',"
                      "'ExpressionAttributeValues':{':zero':{'N':'0'},':one':{'N':'1'},"
                      "':v':{'N':'" U "'}",
                      call->action_count ? "" : ",'ReturnValues':'ALL_NEW'",
                      call->group ? ", g = :g, h = :g" : "",
                      call->expires_s ? ", e = :e" : " REMOVE e", call->number);
    if (call->group)
        buffer_add_format(out, ",':g':{'N':'" U "'}", call->group);
    if (call->expires_s)
        buffer_add_format(out, ",':e':{'N':'%" PRIu64 "'}", call->expires_s);
    if (call->condition == CALL_IF_WRITER)
        buffer_add_format(out, ",':x':{'N':'" U "'}", call->writer);
    buffer_add_format(out, "}");
}

static void erase(const struct call *call, struct buffer *out)
{
    item_name(call, out);
    options_add(call, out);
}

static void scan(const struct call *call, struct buffer *out)
{
    table_add(call, out);
    if (call->index)
        buffer_add_format(out, ",'IndexName':'%s'", call->index == CALL_BY_G ? "byg" : "byh");
    else
        buffer_add_format(out, ",'ConsistentRead':%s", truth(call->is_consistent));
}

static void query(const struct call *call, struct buffer *out)
{
    char hash = "pgh"[call->index];
    uint32_t value = call->index ? call->group : call->key % 2;

    scan(call, out);
    buffer_add_format(out, ",'ScanIndexForward':%s,'KeyConditionExpression':'%c = :k%s'",
                      truth(!call->is_reverse), hash,
                      call->below   ? " AND c BETWEEN :a AND :b"
                      : call->least ? " AND c > :a"
                                    : "");
    buffer_add_format(out, ",'ExpressionAttributeValues':{':k':{'N':'" U "'}", value);
    if (call->below)
        buffer_add_format(out, ",':a':{'N':'" U "'},':b':{'N':'" U "'}", call->least,
                          call->below - 1);
    else if (call->least)
        buffer_add_format(out, ",':a':{'N':'" U "'}", call->least - 1);
    buffer_add_format(out, "}");
    if (call->limit)
        buffer_add_format(out, ",'Limit':" U, call->limit);
    if (!call->start)
        return;
    buffer_add_format(out, ",'ExclusiveStartKey':{'c':{'N':'" U "'},'%c':{'N':'" U "'}",
                      call->start - 1, hash, value);
    if (call->index)
        buffer_add_format(out, ",'p':{'N':'" U "'}", (call->start - 1) % 2);
    buffer_add_format(out, "}");
}

static void batch_get(const struct call *call, struct buffer *out)
{
    buffer_add_format(out, "'RequestItems':{");
    for (uint32_t i = 0; i < CALL_BATCH; i++) {
        uint32_t target = call_batch_target(call, i);

        if (i == 0 || i == CALL_BATCH - 1)
            buffer_add_format(out, "%s'tab" U "':{'ConsistentRead':%s,'Keys':[{", i ? "]}," : "",
                              target / MODEL_KEYS, truth(call->is_consistent));
        else
            buffer_add_format(out, ",{");
        key_add(target % MODEL_KEYS, out);
        buffer_add_format(out, "}");
    }
    buffer_add_format(out, "]}}");
}

static void batch_write(const struct call *call, struct buffer *out)
{
    buffer_add_format(out, "'RequestItems':{");
    for (uint32_t i = 0; i < CALL_BATCH; i++) {
        uint32_t target = call_batch_target(call, i);

        if (i == 0 || i == CALL_BATCH - 1)
            buffer_add_format(out, "%s'tab" U "':[", i ? "]," : "", target / MODEL_KEYS);
        else
            buffer_add_format(out, ",");
        if (call_batch_deletes(call, i)) {
            buffer_add_format(out, "{'DeleteRequest':{'Key':{");
            key_add(target % MODEL_KEYS, out);
            buffer_add_format(out, "}");
        } else {
            buffer_add_format(out, "{'PutRequest':{");
            item_add(call, target % MODEL_KEYS, out);
        }
        buffer_add_format(out, "}}");
    }
    buffer_add_format(out, "]}");
}

// ---- transactions -------------------------------------------------------------------------------

struct call call_of_action(const struct call *call, uint32_t i)
{
    const struct call_action *action = &call->actions[i];
    struct call part = *call;

    part.number = call->repeats ? call->repeats : call->number;
    part.table = action->target / MODEL_KEYS;
    part.key = action->target % MODEL_KEYS;
    part.condition = action->condition;
    part.writer = action->writer;
    part.wants_old = false;
    part.expires_s = action->target == REGISTER_EXPIRING ? call->expires_s : 0;
    return part;
}

static void transact_get(const struct call *call, struct buffer *out)
{
    buffer_add_format(out, "'TransactItems':[");
    for (uint32_t i = 0; i < call->action_count; i++) {
        struct call part = call_of_action(call, i);

        buffer_add_format(out, "%s{'Get':{", i ? "," : "");
        item_name(&part, out);
        buffer_add_format(out, "}}");
    }
    buffer_add_format(out, "]");
}

static void transact_write(const struct call *call, struct buffer *out)
{
    static const struct {
        const char *name;
        void (*request)(const struct call *call, struct buffer *out);
    } verbs[] = {{"Put", put}, {"Update", update}, {"Delete", erase}, {"ConditionCheck", erase}};

    if (call->token)
        buffer_add_format(out, "'ClientRequestToken':'" U "',", call->token);
    buffer_add_format(out, "'TransactItems':[");
    for (uint32_t i = 0; i < call->action_count; i++) {
        struct call part = call_of_action(call, i);

        buffer_add_format(out, "%s{'%s':{", i ? "," : "", verbs[call->actions[i].verb].name);
        verbs[call->actions[i].verb].request(&part, out);
        buffer_add_format(out, "}}");
    }
    buffer_add_format(out, "]");
}

// ---- tables -------------------------------------------------------------------------------------

#define DEFINE(name) "{'AttributeName':'" name "','AttributeType':'N'}"
#define INDEX(name, range)                                                                         \
    "{'IndexName':'by" name "','Projection':{'ProjectionType':'ALL'},"                             \
    "'KeySchema':[{'AttributeName':'" name "','KeyType':'HASH'}" range "]}"

static void nothing(const struct call *call, struct buffer *out)
{
    (void)call;
    (void)out;
}

static void create(const struct call *call, struct buffer *out)
{
    table_add(call, out);
    buffer_add_format(out, ",'BillingMode':'PAY_PER_REQUEST',"
                           "'KeySchema':[{'AttributeName':'p','KeyType':'HASH'},"
                           "{'AttributeName':'c','KeyType':'RANGE'}]");
    if (call->table == MODEL_STABLE || call->wants_index)
        buffer_add_format(out, ",'AttributeDefinitions':[%s,%s,%s],'GlobalSecondaryIndexes':[%s]",
                          DEFINE("p"), DEFINE("c"), DEFINE("g"),
                          INDEX("g", ",{'AttributeName':'c','KeyType':'RANGE'}"));
    else
        buffer_add_format(out, ",'AttributeDefinitions':[%s,%s]", DEFINE("p"), DEFINE("c"));
}

static void alter(const struct call *call, struct buffer *out)
{
    table_add(call, out);
    if (call->enables)
        buffer_add_format(
            out, ",'AttributeDefinitions':[%s],'GlobalSecondaryIndexUpdates':[{'Create':%s}]",
            DEFINE("h"), INDEX("h", ""));
    else
        buffer_add_format(out, ",'GlobalSecondaryIndexUpdates':[{'Delete':{'IndexName':'byh'}}]");
}

static void update_ttl(const struct call *call, struct buffer *out)
{
    table_add(call, out);
    buffer_add_format(out, ",'TimeToLiveSpecification':{'AttributeName':'e','Enabled':%s}",
                      truth(call->enables));
}

static void arn_add(const struct call *call, struct buffer *out)
{
    buffer_add_format(out, "'ResourceArn':'arn:aws:dynamodb:local:000000000000:table/tab" U "'",
                      call->table);
}

static void tag(const struct call *call, struct buffer *out)
{
    arn_add(call, out);
    buffer_add_format(out, ",'Tags':[{'Key':'k','Value':'" U "'}]", call->number);
}

static void untag(const struct call *call, struct buffer *out)
{
    arn_add(call, out);
    buffer_add_format(out, ",'TagKeys':['k']");
}

const struct call_kind call_kinds[] = {
    {"GetItem", 12, false, get, result_get},
    {"PutItem", 20, false, put, result_put},
    {"UpdateItem", 14, false, update, result_update},
    {"DeleteItem", 14, false, erase, result_delete},
    {"Query", 8, false, query, result_query},
    {"Scan", 4, false, scan, result_scan},
    {"BatchGetItem", 3, false, batch_get, result_batch_get},
    {"BatchWriteItem", 4, false, batch_write, result_batch_write},
    {"TransactGetItems", 6, false, transact_get, result_transact_get},
    {"TransactWriteItems", 16, false, transact_write, result_transact_write},
    {"CreateTable", 5, false, create, result_create_table},
    {"DescribeTable", 1, false, table_add, result_describe_table},
    {"ListTables", 1, false, nothing, result_list_tables},
    {"UpdateTable", 2, true, alter, result_update_table},
    {"DeleteTable", 2, false, table_add, result_delete_table},
    {"DescribeTimeToLive", 1, true, table_add, result_describe_ttl},
    {"UpdateTimeToLive", 1, true, update_ttl, result_update_ttl},
    {"TagResource", 1, true, tag, result_tag},
    {"UntagResource", 1, true, untag, result_untag},
    {"ListTagsOfResource", 1, true, arn_add, result_list_tags},
    {"DescribeLimits", 1, false, nothing, result_limits},
    {0},
};

const struct call_kind *call_kind_find(const char *operation)
{
    for (const struct call_kind *kind = call_kinds; kind->operation; kind++) {
        if (strcmp(kind->operation, operation) == 0)
            return kind;
    }
    return NULL;
}
