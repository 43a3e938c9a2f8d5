// SPDX-License-Identifier: Apache-2.0
// Items, tables and batches as clients ask for them.
#include "base/err.h"
#include "tests/lib/dynamo_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_items(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "PutItem",
                         "{'TableName':'plain','Item':{'pk':{'S':'a'},'n':{'N':'1.0'}}}", "{}");
    dynamo_client_assert(c, "GetItem", "{'TableName':'plain','Key':{'pk':{'S':'a'}}}",
                         "{'Item':{'n':{'N':'1'},'pk':{'S':'a'}}}");
    dynamo_client_assert(c, "GetItem", "{'TableName':'plain','Key':{'pk':{'S':'b'}}}", "{}");
    dynamo_client_assert(
        c, "PutItem",
        "{'TableName':'plain','Item':{'pk':{'S':'a'}},"
        "'ConditionExpression':'attribute_not_exists(pk)'}",
        "ConditionalCheckFailedException','message':'The conditional request failed'}");
    dynamo_client_assert(c, "PutItem",
                         "{'TableName':'plain','Item':{'pk':{'S':'a'}},"
                         "'ReturnValuesOnConditionCheckFailure':'ALL_OLD',"
                         "'ConditionExpression':'attribute_not_exists(pk)'}",
                         "'Item':{'n':{'N':'1'},'pk':{'S':'a'}}}");
    dynamo_client_assert(
        c, "UpdateItem",
        "{'TableName':'plain','Key':{'pk':{'S':'a'}},'ReturnValues':'UPDATED_NEW',"
        "'UpdateExpression':'ADD n :i','ExpressionAttributeValues':{':i':{'N':'2'}}}",
        "{'Attributes':{'n':{'N':'3'}}}");
    dynamo_client_assert(c, "DeleteItem",
                         "{'TableName':'plain','Key':{'pk':{'S':'a'}},'ReturnValues':'ALL_OLD'}",
                         "{'Attributes':{'n':{'N':'3'},'pk':{'S':'a'}}}");
    assert_int_equal(dynamo_memory_count(&c->memory, "$table."), 0);
}

static void test_names(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "ListTables", "{}", "{'TableNames':['plain','ranged']}");
    dynamo_client_assert(c, "ListTables", "{'Limit':1}",
                         "{'TableNames':['plain'],'LastEvaluatedTableName':'plain'}");
    dynamo_client_assert(c, "ListTables", "{'ExclusiveStartTableName':'plain'}",
                         "{'TableNames':['ranged']}");
}

static int refuse_sizes(struct dynamo_memory *memory, const struct dynamo_question *question,
                        void *what)
{
    (void)memory;
    (void)what;
    return question->verb == DYNAMO_SIZE ? ERR_UNAVAILABLE : 0;
}

static void test_item_counts(void **state)
{
    static const char ranged[] = "{'TableName':'ranged'}";
    struct dynamo_client *c = *state;

    dynamo_client_fill(c);
    dynamo_client_assert(
        c, "PutItem", "{'TableName':'ranged','Item':{'pk':{'S':'no index'},'sk':{'N':'1'}}}", "{}");
    dynamo_client_assert(c, "DescribeTable", "{'TableName':'plain'}", "'ItemCount':0");
    dynamo_client_assert(c, "DescribeTable", ranged, "'ItemCount':21");
    dynamo_client_assert(c, "DescribeTable", ranged, "'ItemCount':20"); // of the global index
    assert_null(strstr(dynamo_client_ask(c, "DescribeTable", ranged), "SizeBytes':0"));
    c->memory.before = refuse_sizes;
    dynamo_client_assert(c, "DescribeTable", ranged, "'TableStatus':'ACTIVE'");
    assert_null(strstr(dynamo_client_ask(c, "DescribeTable", ranged), "ItemCount"));
}

static void test_refusals(void **state)
{
    static const char *const rows[][3] = {
        {"Nothing", "{}",
         "{'__type':'com.amazon.coral.service#UnknownOperationException','message':'quorate does "
         "not support the operation in X-Amz-Target: 'DynamoDB_20120810.Nothing''}"},
        {"ExecuteTransaction", "{}", "UnknownOperationException"},
        {"ExecuteStatement", "{}", "ExecuteStatement': PartiQL is not available"},
        {"DescribeContinuousBackups", "{}", "use quorate dump and quorate load"},
        {"EnableKinesisStreamingDestination", "{}", "streams are not available"},
        {"GetItem", "{", "SerializationException"},
        {"GetItem", "{'TableName':1}", "NUMBER_VALUE cannot be converted to String"},
        {"GetItem", "{'TableName':'a'}",
         "2 validation errors detected: Value 'a' at 'tableName' failed to satisfy constraint: "
         "Member must have length greater than or equal to 3; Value null at 'key' failed to "
         "satisfy constraint: Member must not be null"},
        {"GetItem", "{'TableName':'nobody','Key':{'pk':{'S':'a'}}}",
         "{'__type':'com.amazonaws.dynamodb.v20120810#ResourceNotFoundException',"
         "'message':'Requested resource not found'}"},
        {"DescribeTable", "{'TableName':'nobody'}",
         "Requested resource not found: Table: nobody not found"},
        {"GetItem", "{'TableName':'plain','Key':{'pk':{'N':'1'}}}",
         "The provided key element does not match the schema"},
        {"PutItem", "{'TableName':'plain','Item':{'a':{'N':'1'}}}",
         "Missing the key pk in the item"},
        {"PutItem", "{'TableName':'plain','Item':{'pk':{'S':''}}}",
         "cannot contain an empty string"},
        {"PutItem", "{'TableName':'ranged','Item':{'pk':{'S':'a'},'sk':{'N':'1'},'o':{'N':'1'}}}",
         "Type mismatch for Index Key o Expected: S Actual: N IndexName: local"},
        {"PutItem", "{'TableName':'plain','Item':{'pk':{'S':'a'}},'ReturnValues':'ALL_NEW'}",
         "ReturnValues can only be ALL_OLD or NONE"},
        {"PutItem",
         "{'TableName':'plain','Item':{'pk':{'S':'a'}},'ConditionExpression':'a = b',"
         "'Expected':{'a':{'Exists':false}}}",
         "Can not use both expression and non-expression parameters in the same request: "
         "Non-expression parameters: {Expected} Expression parameters: {ConditionExpression}"},
        {"UpdateItem",
         "{'TableName':'plain','Key':{'pk':{'S':'a'}},'UpdateExpression':'SET pk = :a',"
         "'ExpressionAttributeValues':{':a':{'S':'b'}}}",
         "Cannot update attribute pk. This attribute is part of the key"},
        {"PutItem",
         "{'TableName':'plain','Item':{'pk':{'S':'a'}},'ConditionExpression':'a = :a',"
         "'ExpressionAttributeValues':{':a':{'S':'b'},':b':{'S':'b'}}}",
         "Value provided in ExpressionAttributeValues unused in expressions: keys: {:b}"},
        {"CreateTable",
         "{'TableName':'plain','BillingMode':'PAY_PER_REQUEST',"
         "'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}],"
         "'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}]}",
         "ResourceInUseException"},
    };
    struct dynamo_client *c = *state;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        dynamo_client_assert(c, rows[i][0], rows[i][1], rows[i][2]);
        assert_int_equal(c->status, 400);
    }
}

static void test_validation(void **state)
{
    static const char *const rows[][3] = {
        {"UpdateContinuousBackups", "{}", "terraform untaint"},
        {"ListTables", "{'Limit':1.5e2}", "less than or equal to 100"},
        {"ListTables", "{'Limit':1E+99999999999999999999}", "less than or equal to 100"},
        {"ListTables", "{'Limit':0e99999999999999999999}", "greater than or equal to 1"},
        {"ListTables", "{'Limit':190e-2}", "'LastEvaluatedTableName':'plain'"},
        {"ListTables", "{'Limit':0.02e2}", "['plain','ranged']"},
        {"PutItem", "{'TableName':'plain','Item':{'pk':{'S':'a'},'':{'N':'1'}}}",
         "Empty attribute name"},
        {"BatchWriteItem",
         "{'RequestItems':{'plain':[{'PutRequest':{'Item':{'pk':{'S':'a'},'':{'N':'1'}}}}]}}",
         "Empty attribute name"},
        {"UpdateItem",
         "{'TableName':'plain','Key':{'pk':{'S':'a'}},'AttributeUpdates':{'':{'Value':{'N':'1'}}}}",
         "Empty attribute name"},
        {"UpdateItem",
         "{'TableName':'plain','Key':{'pk':{'S':'a'}},'UpdateExpression':'SET n = :a + :a + :a',"
         "'ExpressionAttributeValues':{':a':{'N':'1'}}}",
         "Syntax error"},
        {"TransactWriteItems",
         "{'TransactItems':[{'Delete':{'TableName':'plain','Key':{'pk':{'N':'1'}}}},"
         "{'Put':{'TableName':'plain','Item':{'pk':{'S':'a'}}}}]}",
         "[ValidationError, None]"},
        {"UpdateTable", "{'TableName':'plain','GlobalSecondaryIndexUpdates':[]}",
         "At least one of"},
        {"UpdateTable",
         "{'TableName':'ranged','GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'two',"
         "'Projection':{'ProjectionType':'ALL'},'KeySchema':[{'AttributeName':'pk',"
         "'KeyType':'HASH'},{'AttributeName':'o','KeyType':'HASH'}]}}]}",
         "index keys of several attributes"},
        {"UpdateTable",
         "{'TableName':'plain','BillingMode':'PROVISIONED',"
         "'ProvisionedThroughput':{'ReadCapacityUnits':7,'WriteCapacityUnits':7}}",
         "UPDATING"},
        {"UpdateTable",
         "{'TableName':'plain',"
         "'ProvisionedThroughput':{'ReadCapacityUnits':7,'WriteCapacityUnits':7}}",
         "will not change"},
        {"UpdateTimeToLive",
         "{'TableName':'plain','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}}",
         "'Enabled':true"},
        {"UpdateTimeToLive",
         "{'TableName':'plain','TimeToLiveSpecification':{'Enabled':false,'AttributeName':'u'}}",
         "current AttributeName is t"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        dynamo_client_assert(*state, rows[i][0], rows[i][1], rows[i][2]);
}

// Items of 400 KB are taken, one byte more is not; nor are keys beyond their limits.
static void test_sizes(void **state)
{
    struct dynamo_client *c = *state;
    char *text = malloc(500000);

    for (int more = 0; more < 2; more++) {
        int size = 400 * 1024 - 2 - 1 - 1 + more; // "pk" "a" and "b"

        snprintf(text, 500000, "{'TableName':'plain','Item':{'pk':{'S':'a'},'b':{'S':'%0*d'}}}",
                 size, 0);
        dynamo_client_assert(c, "PutItem", text,
                             more ? "Item size has exceeded the maximum allowed size" : "{}");
        snprintf(text, 500000, "{'TableName':'plain','Item':{'pk':{'S':'%0*d'}}}", 2048 + more, 0);
        dynamo_client_assert(c, "PutItem", text, more ? "maximum size limit of2048 bytes" : "{}");
        snprintf(text, 500000, "{'TableName':'plain','Key':{'pk':{'S':'%0*d'}}}", 2048, 0);
        dynamo_client_assert(c, "GetItem", text, "{'Item':{'pk':{'S':'0000");
    }
    free(text);
}

// What would take a node long is refused at once.
static void test_many(void **state)
{
    struct dynamo_client *c = *state;
    struct buffer text = {0};

    for (int count = 300; count <= 301; count++) {
        text.size = 0;
        buffer_add_format(&text, "{'TableName':'plain','ScanFilter':{");
        for (int i = 0; i < count; i++)
            buffer_add_format(&text, "%s'a%d':{'ComparisonOperator':'NULL'}", i ? "," : "", i);
        buffer_add(&text, "}}", 3);
        dynamo_client_assert(c, "Scan", (char *)text.data,
                             count == 300 ? "'Count':0"
                                          : "ScanFilter has more than 300 conditions");
    }
    for (int count = 100; count <= 101; count++) {
        text.size = 0;
        buffer_add_format(&text,
                          "{'TableName':'plain','ScanFilter':{'a':{'ComparisonOperator':'IN',"
                          "'AttributeValueList':[");
        for (int i = 0; i < count; i++)
            buffer_add_format(&text, "%s{'N':'%d'}", i ? "," : "", i);
        buffer_add(&text, "]}}}", 5);
        dynamo_client_assert(c, "Scan", (char *)text.data,
                             count == 100 ? "'Count':0"
                                          : "Invalid number of argument(s) for the IN");
    }
    buffer_done(&text);
}

// Whoever read an item that somebody else has written since reads it again.
static int come_first(struct dynamo_memory *memory, const struct dynamo_question *question,
                      void *what)
{
    int *times = what;

    if (question->condition == DYNAMO_UNCHANGED && *times > 0) {
        --*times;
        dynamo_memory_touch(memory, question);
    }
    return 0;
}

static void test_races(void **state)
{
    static const char add[] = "{'TableName':'plain','Key':{'pk':{'S':'n'}},"
                              "'UpdateExpression':'SET n = if_not_exists(n, :z) + :i',"
                              "'ExpressionAttributeValues':{':i':{'N':'1'},':z':{'N':'0'}}}";
    struct dynamo_client *c = *state;
    int times = 3;

    dynamo_client_ask(c, "UpdateItem", add);
    c->memory.before = come_first;
    c->memory.what = &times;
    dynamo_client_ask(c, "UpdateItem", add);
    assert_int_equal(times, 0);
    c->memory.before = NULL;
    for (int i = 0; i < 25; i++)
        dynamo_client_begin(c, "UpdateItem", add);
    dynamo_client_drain(c);
    dynamo_client_assert(c, "GetItem", "{'TableName':'plain','Key':{'pk':{'S':'n'}}}",
                         "'n':{'N':'27'}");
}

// ---- time ---------------------------------------------------------------------------------------

static void test_time_to_live(void **state)
{
    static const char get[] = "{'TableName':'plain','Key':{'pk':{'S':'old'}}}";
    static const char spec[] = "{'TableName':'plain','TimeToLiveSpecification':"
                               "{'Enabled':%s,'AttributeName':'until'}}";
    struct dynamo_client *c = *state;
    char body[200];

    dynamo_client_ask(c, "PutItem",
                      "{'TableName':'plain','Item':{'pk':{'S':'old'},'until':{'N':'1700000010'}}}");
    snprintf(body, sizeof body, spec, "true");
    dynamo_client_assert(c, "UpdateTimeToLive", body, "{'TimeToLiveSpecification':{'Enabled':true");
    dynamo_client_assert(c, "UpdateTimeToLive", body, "TimeToLive is already enabled");
    dynamo_client_assert(c, "DescribeTimeToLive", "{'TableName':'plain'}", "'ENABLED'");
    dynamo_client_keep(c, 4);
    c->memory.now_ms += 5999;
    dynamo_client_assert(c, "GetItem", get, "'Item'");
    snprintf(body, sizeof body, spec, "false");
    dynamo_client_ask(c, "UpdateTimeToLive", body);
    c->memory.now_ms -= 250; // the next tick is in the last millisecond of the item
    dynamo_client_keep(c, 4);
    c->memory.now_ms += 5000;
    dynamo_client_assert(c, "GetItem", get, "'Item'");
    snprintf(body, sizeof body, spec, "true");
    dynamo_client_ask(c, "UpdateTimeToLive", body);
    dynamo_client_assert(c, "GetItem", get, "{}");
    dynamo_client_keep(c, 4);
    assert_int_equal(dynamo_memory_count(&c->memory, "$table.plain"), 0);
}

// ---- tables -------------------------------------------------------------------------------------

static void test_deleted_table(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_fill(c);
    dynamo_client_assert(c, "DeleteTable", "{'TableName':'ranged'}", "'TableStatus':'DELETING'");
    assert_int_equal(dynamo_memory_count(&c->memory, "$table.ranged"), 0);
    assert_int_equal(dynamo_memory_count(&c->memory, "$index.ranged"), 0);
    dynamo_client_assert(c, "Scan", "{'TableName':'ranged'}", "ResourceNotFoundException");
}

static void test_new_index(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "PutItem",
                         "{'TableName':'plain','Item':{'pk':{'S':'a'},'q':{'S':'x'}}}", "{}");
    dynamo_client_assert(
        c, "UpdateTable",
        "{'TableName':'plain','AttributeDefinitions':[{'AttributeName':'q',"
        "'AttributeType':'S'}],'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':"
        "'byQ','Projection':{'ProjectionType':'ALL'},'KeySchema':[{'AttributeName':'q',"
        "'KeyType':'HASH'}]}}]}",
        "'IndexStatus':'CREATING'");
    dynamo_client_assert(c, "Scan", "{'TableName':'plain','IndexName':'byQ'}",
                         "Cannot read from backfilling");
    dynamo_client_assert(c, "DescribeTable", "{'TableName':'plain'}", "'IndexStatus':'CREATING'");
    dynamo_client_keep(c, 4);
    dynamo_client_assert(c, "DescribeTable", "{'TableName':'plain'}", "'IndexStatus':'ACTIVE'");
    dynamo_client_assert(c, "Scan", "{'TableName':'plain','IndexName':'byQ'}", "'Count':1");
    dynamo_client_assert(
        c, "UpdateTable",
        "{'TableName':'plain','GlobalSecondaryIndexUpdates':[{'Delete':{'IndexName':"
        "'byQ'}}]}",
        "'IndexStatus':'DELETING'");
    dynamo_client_assert(c, "DescribeTable", "{'TableName':'plain'}", "'IndexStatus':'DELETING'");
    dynamo_client_keep(c, 4);
    assert_null(strstr(dynamo_client_ask(c, "DescribeTable", "{'TableName':'plain'}"), "byQ"));
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 0);
}

// ---- batches ------------------------------------------------------------------------------------

static int overload(struct dynamo_memory *memory, const struct dynamo_question *question,
                    void *what)
{
    int *times = what;

    (void)memory;
    return !slice_is(question->bucket, "$tables") && --*times >= 0 ? ERR_OVERLOADED : 0;
}

static void test_batches(void **state)
{
    static const char put[] = "{'RequestItems':{'plain':["
                              "{'PutRequest':{'Item':{'pk':{'S':'a'}}}},"
                              "{'PutRequest':{'Item':{'pk':{'S':'b'}}}}]}}";
    static const char get[] = "{'RequestItems':{'plain':{'Keys':[{'pk':{'S':'a'}},"
                              "{'pk':{'S':'b'}},{'pk':{'S':'c'}}]}}}";
    struct dynamo_client *c = *state;
    int times = 1;

    dynamo_client_ask(c, "DescribeTable", "{'TableName':'plain'}");
    c->memory.before = overload;
    c->memory.what = &times;
    dynamo_client_assert(c, "BatchWriteItem", put, "{'UnprocessedItems':{'plain':[{'PutRequest'");
    times = 2;
    dynamo_client_assert(c, "BatchWriteItem", put, "ProvisionedThroughputExceededException");
    dynamo_client_assert(c, "BatchWriteItem", put, "{'UnprocessedItems':{}}");
    times = 1;
    dynamo_client_assert(c, "BatchGetItem", get, "'UnprocessedKeys':{'plain':{'Keys':[{'pk'");
    dynamo_client_ask(c, "BatchGetItem", get);
    assert_non_null(strstr((char *)c->body.data, "{'pk':{'S':'a'}}"));
    assert_non_null(strstr((char *)c->body.data, "{'pk':{'S':'b'}}"));
    assert_non_null(strstr((char *)c->body.data, "'UnprocessedKeys':{}"));
    c->memory.before = NULL;
}

// ---- an outage ----------------------------------------------------------------------------------

static int tables_away(struct dynamo_memory *memory, const struct dynamo_question *question,
                       void *what)
{
    (void)memory;
    (void)what;
    return slice_is(question->bucket, "$tables") ? ERR_UNAVAILABLE : 0;
}

static void test_tables_away(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "PutItem", "{'TableName':'plain','Item':{'pk':{'S':'a'}}}", "{}");
    c->memory.before = tables_away;
    c->memory.now_ms += 5000;
    dynamo_client_assert(c, "GetItem", "{'TableName':'plain','Key':{'pk':{'S':'a'}}}", "'Item'");
    dynamo_client_assert(c, "DescribeTable", "{'TableName':'plain'}", "InternalServerError");
    c->memory.before = NULL;
}

#define KEY "'Key':{'pk':{'S':'a'}}"
#define TRANSACT(action, more)                                                                     \
    "{'TransactItems':[{'" action                                                                  \
    "':{'TableName':'ranged','Key':{'pk':{'S':'t'},'sk':{'N':'1'}}" more "}},{'" action            \
    "':{'TableName':'arn:aws:dynamodb:r:1:table/plain','Key':{'pk':{'S':'t'}}" more "}}]}"
#define ARN "{'ResourceArn':'arn:aws:dynamodb:x:0:table/plain'"
static const struct {
    const char *operation;
    const char *body;
    unsigned rights;
} needs[] = {
    {"GetItem", "{'TableName':'plain'," KEY "}", 1 << DYNAMO_READ},
    {"GetItem", "{'TableName':'plain','RequestItems':{}," KEY "}", 1 << DYNAMO_READ},
    {"GetItem", "{'TableName':'plain','ResourceArn':'x/other'," KEY "}", 1 << DYNAMO_READ},
    {"Query",
     "{'TableName':'plain','KeyConditionExpression':'pk=:p',"
     "'ExpressionAttributeValues':{':p':{'S':'a'}}}",
     1 << DYNAMO_READ},
    {"Scan", "{'TableName':'plain'}", 1 << DYNAMO_READ},
    {"BatchGetItem",
     "{'RequestItems':{'ranged':{'Keys':[{'pk':{'S':'a'},'sk':{'N':'1'}}]},"
     "'plain':{'Keys':[{'pk':{'S':'a'}}]}}}",
     1 << DYNAMO_READ},
    {"PutItem", "{'TableName':'plain','Item':{'pk':{'S':'a'}}}", 1 << DYNAMO_WRITE},
    {"DeleteItem", "{'TableName':'plain','ReturnValues':'NONE'," KEY "}", 1 << DYNAMO_WRITE},
    {"UpdateItem", "{'TableName':'plain'," KEY "}", 1 << DYNAMO_WRITE},
    {"UpdateItem", "{'TableName':'plain','ReturnValues':'ALL_NEW'," KEY "}",
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"UpdateItem",
     "{'TableName':'plain'," KEY ",'ConditionExpression':"
     "'attribute_exists(pk) AND NOT (attribute_exists(a.b[1]))'}",
     1 << DYNAMO_WRITE},
    {"UpdateItem", "{'TableName':'plain','Expected':{'a':{'Exists':false}}," KEY "}",
     1 << DYNAMO_WRITE},
    {"UpdateItem", "{'TableName':'plain','Expected':{'pk':{'Value':{'S':'a'}}}," KEY "}",
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"UpdateItem", "{'TableName':'plain','ConditionExpression':'NOT a < pk'," KEY "}",
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"UpdateItem", "{'TableName':'plain','ConditionExpression':'NOT begins_with(a, pk)'," KEY "}",
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"UpdateItem", "{'TableName':'plain','ConditionExpression':'NOT a in (pk)'," KEY "}",
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"BatchWriteItem", "{'RequestItems':{'plain':[{'DeleteRequest':{" KEY "}}]}}",
     1 << DYNAMO_WRITE},
    {"TransactGetItems", TRANSACT("Get", ""), 1 << DYNAMO_READ},
    {"TransactWriteItems", TRANSACT("Delete", ""), 1 << DYNAMO_WRITE},
    {"TransactWriteItems", TRANSACT("Delete", ",'ConditionExpression':'NOT a = b'"),
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"TransactWriteItems", TRANSACT("Delete", ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"),
     1 << DYNAMO_WRITE | 1 << DYNAMO_READ},
    {"TransactWriteItems",
     TRANSACT("ConditionCheck", ",'ConditionExpression':'attribute_not_exists(pk)'"),
     1 << DYNAMO_READ},
    {"DescribeTable", "{'TableName':'plain'}", 1 << DYNAMO_SEE},
    {"ListTagsOfResource", ARN "}", 1 << DYNAMO_SEE},
    {"TagResource", ARN ",'Tags':[{'Key':'a','Value':'b'}]}", 1 << DYNAMO_ADMIN},
    {"UntagResource", ARN ",'TagKeys':['a']}", 1 << DYNAMO_ADMIN},
    {"DescribeTimeToLive", "{'TableName':'plain'}", 1 << DYNAMO_SEE},
    {"UpdateTimeToLive",
     "{'TableName':'plain','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}}",
     1 << DYNAMO_ADMIN},
    {"UpdateTable", "{'TableName':'plain','BillingMode':'PAY_PER_REQUEST'}", 1 << DYNAMO_ADMIN},
    {"DescribeLimits", "{}", 1 << DYNAMO_ANY},
    {"ListTables", "{}", 1 << DYNAMO_ANY},
    {"DeleteTable", "{'TableName':'plain'}", 1 << DYNAMO_ADMIN},
    {"CreateTable",
     "{'TableName':'plain','KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}],'BillingMode':"
     "'PAY_PER_REQUEST','AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}]}",
     1 << DYNAMO_ADMIN},
};

enum { NEEDS = sizeof needs / sizeof *needs };

// Each operation asks for its right to each table that it names, and for no other.
static void test_rights(void **state)
{
    struct dynamo_client *c = *state;

    for (size_t i = 0; i < NEEDS; i++) {
        for (unsigned right = DYNAMO_ANY; right <= DYNAMO_ADMIN; right++) {
            c->denied = 1U << right & needs[i].rights;
            if (c->denied)
                dynamo_client_assert(c, needs[i].operation, needs[i].body,
                                     "com.amazon.coral.service#AccessDeniedException");
        }
        c->denied = ~needs[i].rights;
        dynamo_client_ask(c, needs[i].operation, needs[i].body);
        if (c->status != 200)
            fail_msg("%s: %s", needs[i].operation, (char *)c->body.data);
    }
    for (size_t i = 0; dynamo_operation_name(i); i++) {
        size_t at = 0;

        while (at < NEEDS && strcmp(needs[at].operation, dynamo_operation_name(i)) != 0)
            at++;
        if (at == NEEDS)
            fail_msg("%s is missing in the table", dynamo_operation_name(i));
    }
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, dynamo_client_setup, dynamo_client_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_items),      TEST(test_names),        TEST(test_refusals),
        TEST(test_validation), TEST(test_sizes),        TEST(test_many),
        TEST(test_races),      TEST(test_time_to_live), TEST(test_deleted_table),
        TEST(test_new_index),  TEST(test_batches),      TEST(test_tables_away),
        TEST(test_rights),     TEST(test_item_counts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
