// SPDX-License-Identifier: Apache-2.0
// Results that Amazon's API reference prescribes, as sequences of requests and expected responses.
#include "node/dynamo/operations/operation.h"
#include "tests/lib/dynamo_client.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

// The response contains `expected`. After a leading '=' it equals the rest, and after a leading '!'
// it is a success that does not contain the rest.
struct step {
    const char *operation;
    const char *body;
    const char *expected;
};

static bool is_expected(struct dynamo_client *client, const struct step *step)
{
    const char *response = dynamo_client_ask(client, step->operation, step->body);

    if (step->expected[0] == '=')
        return strcmp(response, step->expected + 1) == 0;
    if (step->expected[0] == '!')
        return client->status == 200 && !strstr(response, step->expected + 1);
    return strstr(response, step->expected) != NULL;
}

static void run(struct dynamo_client *client, const struct step *steps, size_t count)
{
    int failures = 0;

    for (size_t i = 0; i < count; i++) {
        if (is_expected(client, &steps[i]))
            continue;
        print_error("%s %s\n  expected %s\n  got %s\n", steps[i].operation, steps[i].body,
                    steps[i].expected, (const char *)client->body.data);
        failures++;
    }
    assert_int_equal(failures, 0);
}

#define RUN(client, steps) run(client, steps, sizeof steps / sizeof steps[0])

#define PLAIN          "{'TableName':'plain',"
#define ITEM           PLAIN "'Key':{'pk':{'S':'a'}}"
#define VALUES(list)   ",'ExpressionAttributeValues':{" list "}"
#define DEFINE(n, t)   "{'AttributeName':'" n "','AttributeType':'" t "'}"
#define KEY(n, t)      "{'AttributeName':'" n "','KeyType':'" t "'}"
#define UPDATES(list)  "'GlobalSecondaryIndexUpdates':[" list "]"
#define DROP(name)     "{'Delete':{'IndexName':'" name "'}}"
#define UNITS          "'ProvisionedThroughput':{'ReadCapacityUnits':7,'WriteCapacityUnits':8}"
#define INDEX(name, n) "'IndexName':'" name "','KeySchema':[" KEY(n, "HASH") "]"
#define ADD(name, n)   "{'Create':{" INDEX(name, n) ",'Projection':{'ProjectionType':'KEYS_ONLY'}}}"
#define NEW_TABLE(definitions)                                                                     \
    "{'TableName':'new','BillingMode':'PAY_PER_REQUEST','KeySchema':[" KEY(                        \
        "pk", "HASH") "],'AttributeDefinitions':[" DEFINE("pk", "S") definitions "]"

// ---- items --------------------------------------------------------------------------------------

static void test_removal_creates_no_item(void **state)
{
    static const struct step steps[] = {
        {"UpdateItem", ITEM ",'UpdateExpression':'REMOVE x','ReturnValues':'ALL_NEW'}", "={}"},
        {"UpdateItem", ITEM ",'UpdateExpression':'REMOVE x.y, z[0]'}", "={}"},
        {"UpdateItem", ITEM ",'UpdateExpression':'DELETE x :s'" VALUES("':s':{'SS':['a']}") "}",
         "={}"},
        {"UpdateItem", ITEM ",'AttributeUpdates':{'x':{'Action':'DELETE'}}}", "={}"},
        {"GetItem", ITEM "}", "={}"},
        {"UpdateItem", ITEM "}", "={}"},
        {"GetItem", ITEM "}", "={'Item':{'pk':{'S':'a'}}}"},
        {"UpdateItem", ITEM ",'UpdateExpression':'REMOVE x.y'}", "invalid for update"},
    };

    RUN(*state, steps);
}

#define LACKS_X                                                                                    \
    ",'Expected':{'x':{'ComparisonOperator':'NOT_CONTAINS','AttributeValueList':[{'S':'b'}]}}}"

static void test_absent_attributes(void **state)
{
    static const struct step steps[] = {
        {"UpdateItem", ITEM ",'ConditionExpression':'q = z'}", "ConditionalCheckFailed"},
        {"UpdateItem", ITEM ",'ConditionExpression':'q IN (y, z)'}", "ConditionalCheckFailed"},
        {"UpdateItem", ITEM ",'ConditionExpression':'size(q) = z'}", "ConditionalCheckFailed"},
        {"UpdateItem", ITEM ",'ConditionExpression':'q <> z'}", "={}"},
        {"UpdateItem", ITEM LACKS_X, "ConditionalCheckFailed"},
        {"UpdateItem", ITEM ",'AttributeUpdates':{'x':{'Value':{'S':'a'}}}}", "={}"},
        {"UpdateItem", ITEM LACKS_X, "={}"},
    };

    RUN(*state, steps);
}

static void test_returned_attributes(void **state)
{
    static const struct step steps[] = {
        {"UpdateItem", ITEM ",'ReturnValues':'UPDATED_NEW'}", "={}"},
        {"UpdateItem",
         ITEM ",'ReturnValues':'UPDATED_OLD','UpdateExpression':'SET w = :v'" VALUES(
             "':v':{'L':[{'N':'1'}]}") "}",
         "={}"},
        // An index refers to the list as it was, not to what the same request appends.
        {"UpdateItem",
         ITEM ",'ReturnValues':'ALL_NEW','UpdateExpression':'SET w[5] = pk REMOVE w[1]'}",
         "'w':{'L':[{'N':'1'},{'S':'a'}]}"},
        {"UpdateItem", ITEM ",'ReturnValues':'UPDATED_NEW','UpdateExpression':'REMOVE w'}", "={}"},
    };

    RUN(*state, steps);
}

// ---- queries ------------------------------------------------------------------------------------

#define IS(name, value) "'" name "':{'ComparisonOperator':'EQ','AttributeValueList':[" value "]}"
#define QUERY           "{'TableName':'ranged','KeyConditions':{" IS("pk", "{'S':'p0'}") "}"

static void test_key_conditions(void **state)
{
    static const struct step steps[] = {
        {"Query", QUERY ",'ProjectionExpression':'sk'}", "[{'sk':{'N':'-5'}},"},
        {"Query", QUERY ",'FilterExpression':'o = :o'" VALUES("':o':{'S':'o0'}") "}", "'Count':4"},
        {"Query",
         QUERY ",'ConditionalOperator':'OR','QueryFilter':{" IS("o", "{'S':'o0'}") "," IS(
             "x", "{'S':'x'}") "}}",
         "'Count':4"},
        {"Query",
         "{'TableName':'ranged','ConditionalOperator':'OR','KeyConditions':{" IS(
             "pk", "{'S':'p0'}") "," IS("sk", "{'N':'1'}") "}}",
         "'Count':1,"},
        {"Query", QUERY ",'KeyConditionExpression':'pk = :p'" VALUES("':p':{'S':'p0'}") "}",
         "Can not use both"},
        {"Query", QUERY ",'AttributesToGet':['o'],'FilterExpression':'a = b'}", "Can not use both"},
    };

    dynamo_client_fill(*state);
    RUN(*state, steps);
}

#define BY_Q PLAIN "'IndexName':'byQ'"

static void test_index_contents(void **state)
{
    static const struct step before[] = {
        {"PutItem", PLAIN "'Item':{'pk':{'S':'a'},'q':{'S':''}}}", "={}"},
        {"PutItem", PLAIN "'Item':{'pk':{'S':'b'},'q':{'S':'x'},'r':{'S':'y'}}}", "={}"},
        {"UpdateTable",
         PLAIN "'AttributeDefinitions':[" DEFINE("q", "S") "]," UPDATES(ADD("byQ", "q")) "}",
         "'IndexStatus':'CREATING'"},
    };
    static const struct step after[] = {
        {"Scan", BY_Q "}", "{'Items':[{'pk':{'S':'b'},'q':{'S':'x'}}],'Count':1,"},
        {"Scan", BY_Q ",'ProjectionExpression':'q, pk'}", "'Count':1,"},
        {"Scan", BY_Q ",'ProjectionExpression':'q, r.s'}", "byQ does not project [r]"},
        {"Scan", BY_Q ",'AttributesToGet':['r']}", "byQ does not project [r]"},
        // An item that the index leaves out can still be updated.
        {"UpdateItem", ITEM ",'UpdateExpression':'SET r = pk'}", "={}"},
        {"UpdateItem", ITEM ",'AttributeUpdates':{'q':{'Value':{'N':'1'}}}}", "Type mismatch"},
        {"UpdateTable", PLAIN UPDATES(DROP("byQ")) "}", "'IndexStatus':'DELETING'"},
        {"Scan", BY_Q "}", "does not have the specified index"},
    };
    static const struct step deleted[] = {
        {"DescribeTable", "{'TableName':'plain'}", "!'q'"},
        {"UpdateTable",
         PLAIN "'AttributeDefinitions':[" DEFINE("q", "N") "]," UPDATES(ADD("byQ", "q")) "}",
         DEFINE("q", "N")},
    };
    struct dynamo_client *client = *state;
    char oversized[2200];

    snprintf(oversized, sizeof oversized, PLAIN "'Item':{'pk':{'S':'c'},'q':{'S':'%02049d'}}}", 0);
    dynamo_client_assert(client, "PutItem", oversized, "{}");
    RUN(client, before);
    dynamo_client_keep(client, 4);
    RUN(client, after);
    dynamo_client_keep(client, 4);
    RUN(client, deleted);
}

// The filter is expensive for each item, so pages end early. Together they have every item.
static void test_expensive_filter(void **state)
{
    struct dynamo_client *client = *state;
    const char *response, *start = "null";
    struct arena arena = {0};
    int pages = 0, items = 0;

    for (int i = 0; i < 200; i++)
        dynamo_client_ask(client, "PutItem",
                          arena_text(&arena, PLAIN "'Item':{'pk':{'S':'%d'}}}", i));
    do {
        response = dynamo_client_ask(
            client, "Scan",
            arena_text(&arena,
                       PLAIN "'Select':'COUNT','ExclusiveStartKey':%s,'FilterExpression':"
                             "'NOT contains(:v, pk)'" VALUES("':v':{'S':'%1000000s'}") "}",
                       start, ""));
        items += atoi(response + strlen("{'Count':"));
        start = strstr(response, "{'pk'");
        start = start ? arena_text(&arena, "%.*s", (int)strlen(start) - 1, start) : NULL;
    } while (start && ++pages < 10);
    assert_int_equal(items, 200);
    assert_int_equal(pages, 1);
    arena_done(&arena);
}

static void test_placeholder_limits(void **state)
{
    static const char value[] = PLAIN "'FilterExpression':'a = :v'" VALUES("':v':{'S':'%*s'}") "}";
    static const char name[] =
        PLAIN "'ProjectionExpression':'#n','ExpressionAttributeNames':{'#n':'%*s'}}";
    struct arena arena = {0};

    for (int more = 0; more < 2; more++) {
        dynamo_client_assert(*state, "Scan", arena_text(&arena, value, (2 << 20) - 2 + more, ""),
                             more ? "exceed the limit" : "'Count':0");
        dynamo_client_assert(*state, "Scan", arena_text(&arena, name, 65535 + more, ""),
                             more ? "longer than 65535" : "'Count':0");
    }
    arena_done(&arena);
}

// ---- tables -------------------------------------------------------------------------------------

#define RANGED "{'TableName':'ranged',"

static void test_update_table(void **state)
{
    static const struct step steps[] = {
        {"CreateTable", NEW_TABLE("," DEFINE("pk", "N")) "}", "Duplicate AttributeName"},
        {"UpdateTable", RANGED UPDATES(DROP("local")) "}", "ResourceNotFoundException"},
        {"UpdateTable", RANGED UPDATES("{'Update':{'IndexName':'local'," UNITS "}}") "}",
         "ResourceNotFoundException"},
        {"UpdateTable", RANGED UPDATES("{}") "}", "exactly one of Create, Update and Delete"},
        {"UpdateTable", RANGED UPDATES(ADD("one", "o") "," ADD("two", "o")) "}", "LimitExceeded"},
        {"UpdateTable", RANGED UPDATES(ADD("one", "o") "," DROP("byO")) "}", "LimitExceeded"},
        {"UpdateTable",
         RANGED "'AttributeDefinitions':[" DEFINE("o", "N") "]," UPDATES(ADD("one", "o")) "}",
         "Cannot change the type of the key attribute o"},
        {"UpdateTable", RANGED "'ReplicaUpdates':[{'Create':{'RegionName':'x'}}]," UNITS "}",
         "ReplicaUpdates is not supported"},
        {"UpdateTable",
         RANGED "'BillingMode':'PROVISIONED'," UNITS
                "," UPDATES("{'Update':{'IndexName':'byO'," UNITS "}}") "}",
         "'IndexStatus':'ACTIVE','ProvisionedThroughput':{'ReadCapacityUnits':7,"},
        {"UpdateTable", RANGED "'BillingMode':'PAY_PER_REQUEST'," UPDATES(DROP("byO")) "}",
         "!'ReadCapacityUnits':7"},
    };

    RUN(*state, steps);
}

static void test_index_limit(void **state)
{
    char body[300];

    for (int i = 0; i <= 20; i++) {
        snprintf(body, sizeof body, PLAIN UPDATES(ADD("index%d", "pk")) "}", i);
        dynamo_client_assert(*state, "UpdateTable", body, i < 20 ? "CREATING" : "LimitExceeded");
    }
}

static void test_deletion_protection(void **state)
{
    static const struct step steps[] = {
        {"DescribeTable", "{'TableName':'plain'}", "'DeletionProtectionEnabled':false"},
        {"CreateTable", NEW_TABLE("") ",'DeletionProtectionEnabled':true}",
         "'DeletionProtectionEnabled':true"},
        {"DeleteTable", "{'TableName':'new'}", "protected against deletion"},
        {"UpdateTable", "{'TableName':'new','DeletionProtectionEnabled':false}",
         "'DeletionProtectionEnabled':false"},
        {"DeleteTable", "{'TableName':'new'}", "'DELETING'"},
        {"UpdateTable", PLAIN "'DeletionProtectionEnabled':true}", "'UPDATING'"},
        {"UpdateTable", PLAIN "'BillingMode':'PAY_PER_REQUEST'}", "'UPDATING'"},
        {"DeleteTable", "{'TableName':'plain'}", "protected against deletion"},
    };

    RUN(*state, steps);
}

static int occurrences(struct slice text, const char *part)
{
    const uint8_t *end = text.data + text.size;
    int count = 0;

    for (const uint8_t *at = text.data; (at = memmem(at, (size_t)(end - at), part, strlen(part)));
         at++)
        count++;
    return count;
}

// Returns the stored description of the table "new" in `who`.
static void stored(void *who, const struct dynamo_answer *answer)
{
    buffer_add_slice(who, answer->value);
}

static void test_settings_without_effect(void **state)
{
    static const char *const names[] = {"StreamSpecification", "TableClass", "OnDemandThroughput"};
    static const struct step steps[] = {
        {"CreateTable", NEW_TABLE("") ",'ResourcePolicy':'{}'}", "quorate user grant"},
        {"CreateTable", NEW_TABLE("") ",'SSESpecification':{'Enabled':true}}", "encrypted disks"},
        {"CreateTable", NEW_TABLE("") ",'SSESpecification':{'SSEType':'KMS'}}", "encrypted disks"},
        {"DescribeTable", "{'TableName':'new'}", "ResourceNotFound"},
        {"CreateTable",
         NEW_TABLE("") ",'SSESpecification':{'Enabled':false},"
                       "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'},"
                       "'Novel\\n':1}",
         "!Stream"},
        {"UpdateTable", "{'TableName':'new','SSESpecification':{'Enabled':true}}",
         "encrypted disks"},
        {"UpdateTable", "{'TableName':'new','ResourcePolicy':'{}'}", "quorate user grant"},
        {"UpdateTable",
         "{'TableName':'new','TableClass':'STANDARD','SSESpecification':{'Enabled':false},"
         "'OnDemandThroughput':{'MaxReadRequestUnits':5},'Novel\\n':1}",
         "!SSE"},
        {"UpdateTable", "{'TableName':'new','StreamSpecification':{}}", "must not be null"},
        {"DescribeTable", "{'TableName':'new'}", "!Settings"},
        {"DescribeTable", "{'TableName':'ranged'}",
         "'WarmThroughput':{'Status':'ACTIVE'},'ItemCount':0,'IndexSizeBytes'"},
        {"DescribeTable", "{'TableName':'plain'}",
         "'WarmThroughput':{'Status':'ACTIVE'},'ItemCount':0,'TableSizeBytes'"},
    };
    struct dynamo_client *client = *state;
    struct place place = place_of_table(slice_of_text("new"));
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);
    struct buffer record = {0};

    RUN(client, steps);
    question.then = stored;
    question.who = &record;
    client->memory.store.ask(&client->memory.store, &question);
    dynamo_client_drain(client);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        assert_int_equal(occurrences(buffer_slice(&client->log), names[i]), 1);
        assert_int_equal(occurrences(buffer_slice(&record), names[i]), 1);
    }
    assert_int_equal(occurrences(buffer_slice(&client->log), "Novel"), 1);
    assert_int_equal(occurrences(buffer_slice(&client->log), "Novel\n"), 0);
    buffer_done(&record);
}

#define COUNTED(rest) "{'TableName':'ranged','ReturnConsumedCapacity':'INDEXES'," rest "}"
#define COUNTED_KEY   "'Key':{'pk':{'S':'new'},'sk':{'N':'1'}}"
#define COUNTED_SET(name)                                                                          \
    COUNTED(COUNTED_KEY ",'UpdateExpression':'SET " name " = :v',"                                 \
                        "'ExpressionAttributeValues':{':v':{'S':'other'}}")

static void test_capacity_of_indexes(void **state)
{
    static const struct step steps[] = {
        {"PutItem", COUNTED("'Item':{'pk':{'S':'new'},'sk':{'N':'1'},'o':{'S':'x'}}"),
         "={'ConsumedCapacity':{'TableName':'ranged','CapacityUnits':3,'Table':{'CapacityUnits':1},"
         "'GlobalSecondaryIndexes':{'byO':{'CapacityUnits':1}},"
         "'LocalSecondaryIndexes':{'local':{'CapacityUnits':1}}}}"},
        // The local index has only keys, so it does not change.
        {"UpdateItem", COUNTED_SET("z"), "'GlobalSecondaryIndexes':{'byO':{'CapacityUnits':1}}}}"},
        {"UpdateItem", COUNTED_SET("o"), "'CapacityUnits':5,"},
        {"DeleteItem", COUNTED(COUNTED_KEY), "'CapacityUnits':3,"},
        {"DeleteItem", COUNTED(COUNTED_KEY), "'CapacityUnits':1,'Table':{'CapacityUnits':1}}}"},
    };

    RUN(*state, steps);
}

// The write loses a race, and its second read finds a lease that cannot be verified.
static int fail_second_attempt(struct dynamo_memory *memory, const struct dynamo_question *question,
                               void *what)
{
    static const int errors[] = {ERR_PRECONDITION, ERR_UNVERIFIED, ERR_UNAVAILABLE};
    const bool matches[] = {question->token.size > 0, question->verb == DYNAMO_GET,
                            slice_is(question->bucket, DYNAMO_TABLES_BUCKET), false};
    int *step = what;

    (void)memory;
    return matches[*step] ? errors[(*step)++] : 0;
}

// The item of the first attempt has been freed, so its size must not be counted.
static void test_capacity_of_a_failed_attempt(void **state)
{
    struct dynamo_client *client = *state;
    struct buffer put = {0};
    int step = 0;

    buffer_add_format(&put,
                      "{'TableName':'ranged','Item':{'pk':{'S':'p0'},'sk':{'N':'1'},"
                      "'o':{'S':'x'},'large':{'S':'%0300000d'}}}%c",
                      0, 0);
    dynamo_client_assert(client, "PutItem", (const char *)put.data, "{}");
    buffer_done(&put);
    client->memory.before = fail_second_attempt;
    client->memory.what = &step;
    dynamo_client_assert(client, "BatchWriteItem",
                         "{'ReturnConsumedCapacity':'TOTAL','RequestItems':{"
                         "'plain':[{'PutRequest':{'Item':{'pk':{'S':'a'}}}}],'ranged':"
                         "[{'DeleteRequest':{'Key':{'pk':{'S':'p0'},'sk':{'N':'1'}}}}]}}",
                         "{'TableName':'ranged','CapacityUnits':1}");
    assert_int_equal(step, 3);
    client->memory.before = NULL;
}

static void test_table_id_is_a_uuid(void **state)
{
    struct dynamo_client *client = *state;
    unsigned version, variant;
    uint64_t last;

    dynamo_client_assert(client, "DescribeTable", "{'TableName':'plain'}", "'TableId'");
    assert_int_equal(sscanf(strstr((const char *)client->body.data, "TableId"),
                            "TableId%*3c%*8x-%*4x-%1x%*3x-%1x%*3x-%12" SCNx64, &version, &variant,
                            &last),
                     3);
    assert_int_equal(version, 4);
    assert_in_range(variant, 8, 11);
    assert_int_not_equal(last, 0);
}

#define ARN "'arn:aws:dynamodb:us-east-1:000000000000:table/plain'"

static void test_arns(void **state)
{
    static const struct step steps[] = {
        {"PutItem", "{'TableName':" ARN ",'Item':{'pk':{'S':'a'}}}", "={}"},
        {"DescribeTable", "{'TableName':" ARN "}", "'TableName':'plain'"},
        {"BatchGetItem", "{'RequestItems':{" ARN ":{'Keys':[{'pk':{'S':'a'}}]}}}",
         "{'Responses':{" ARN ":[{'pk':{'S':'a'}}]}"},
        {"ListTagsOfResource", "{'ResourceArn':'arn:aws:dynamodb:x:0:table/other/index/plain'}",
         "ValidationException"},
        {"ListTagsOfResource", "{'ResourceArn':'arn:aws:dynamodb:x:0:table/other'}",
         "ResourceNotFoundException"},
        {"TagResource", "{'ResourceArn':'no arn','Tags':[{'Key':'a','Value':'b'}]}",
         "ValidationException"},
        {"UntagResource", "{'ResourceArn':'arn:aws:s3:::plain','TagKeys':['a']}",
         "ValidationException"},
        {"ListTagsOfResource", "{'ResourceArn':'plain'}", "={'Tags':[]}"},
    };
    static const struct step denied[] = {
        {"Scan", "{'TableName':" ARN "}", "AccessDenied"},
        {"BatchGetItem", "{'RequestItems':{" ARN ":{'Keys':[{'pk':{'S':'a'}}]}}}", "AccessDenied"},
    };
    struct dynamo_client *client = *state;

    RUN(client, steps);
    client->denied = 1 << DYNAMO_READ;
    RUN(client, denied);
}

#define TAG(key) "{'Key':'" key "','Value':''}"
#define X4(text) text text text text
#define ALEF_128 X4(X4(X4("\xd7\x90\xd7\x90")))

static void test_tags(void **state)
{
    static const struct step steps[] = {
        {"TagResource", "{'ResourceArn':" ARN ",'Tags':[" TAG(ALEF_128) "]}", "="},
        {"TagResource", "{'ResourceArn':" ARN ",'Tags':[" TAG(ALEF_128 "a") "]}", "equal to 128"},
        {"TagResource", "{'ResourceArn':" ARN ",'Tags':[" TAG("a") "," TAG("a") "]}", "Duplicate"},
        {"CreateTable", NEW_TABLE("") ",'Tags':[" TAG("a") "," TAG("a") "]}", "Duplicate"},
        {"UntagResource", "{'ResourceArn':" ARN ",'TagKeys':['" ALEF_128 "'],'Tags':[1]}", "="},
        {"ListTagsOfResource", "{'ResourceArn':" ARN "}", "={'Tags':[]}"},
    };
    struct dynamo_client *client = *state;
    char body[200];

    RUN(client, steps);
    for (int i = 0; i <= 50; i++) {
        snprintf(body, sizeof body, "{'ResourceArn':" ARN ",'Tags':[" TAG("k%d") "]}", i);
        dynamo_client_ask(client, "TagResource", body);
        assert_int_equal(client->status, i < 50 ? 200 : 400);
    }
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, dynamo_client_setup, dynamo_client_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_removal_creates_no_item),
        TEST(test_absent_attributes),
        TEST(test_returned_attributes),
        TEST(test_key_conditions),
        TEST(test_index_contents),
        TEST(test_expensive_filter),
        TEST(test_placeholder_limits),
        TEST(test_update_table),
        TEST(test_index_limit),
        TEST(test_deletion_protection),
        TEST(test_settings_without_effect),
        TEST(test_capacity_of_indexes),
        TEST(test_capacity_of_a_failed_attempt),
        TEST(test_table_id_is_a_uuid),
        TEST(test_arns),
        TEST(test_tags),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
