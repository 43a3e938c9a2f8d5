// SPDX-License-Identifier: Apache-2.0
// Sequences of DynamoDB requests that overlap in time, including those that change tables. The
// input chooses among the alternatives of a grammar. When it runs out, a generator seeded with its
// hash goes on choosing, so every prefix of a corpus file is a whole sequence of its own.
//
// Each request must get one response, which is JSON. Only a write that races DeleteTable, or a
// request that reaches its deadline, may get a server error. In the end every table can be
// described and scanned.
#include "base/check.h"
#include "base/json_tree.h"
#include "node/data/hash.h"
#include "node/dynamo/dynamo.h"
#include "tests/lib/dynamo_memory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { REQUESTS = 80 };

// <name> stands for one of the alternatives of that rule, which | separates, and ' for ".
static const char *const grammar[][2] = {
    {"table", "'one'|'one'|'one'|'two'|'arn:aws:dynamodb:r:0:table/one'"},
    {"in", "'TableName':<table>"},
    {"index", "'IndexName':'gsi'|'IndexName':'lsi'|'IndexName':'new'"},
    {"name", "g|h|l|m|p"},
    {"bool", "true|false"},
    {"word", "{'S':'a'}|{'S':'b'}"},
    {"value", "<word>|<word>|<word>|{'S':''}|{'N':'1700000001'}|{'B':'AA=='}|{'SS':['b','a']}|"
              "{'NS':['2']}|{'NULL':true}|{'L':[]}|{'L':[<word>,<value>]}|{'M':{'m':<value>}}"},
    {"key", "'p':<word>,'c':<word>"},
    {"item", "{<key>}|{<key>,'g':<word>,'h':<value>}|{<key>,'<name>':<value>,'l':{'L':[<value>]}}"},
    {"path", "<name>|<name>|<name>[0]|<name>[3]|<name>.m"},
    {"test", "<path> = :v|<path> IN (:v, <path>)|contains(<path>, :v)|size(<path>) > :v|"
             "attribute_not_exists(<path>) OR <path> = :v|NOT <test>"},
    {"values", "'ExpressionAttributeValues':{':v':<value>}"},
    {"operand", ":v|if_not_exists(<path>, <operand>)|list_append(<path>, <operand>)|<path> + :v"},
    {"update", "SET <path> = <operand>|SET <path> = :v, <path> = <path> REMOVE <path>|"
               "ADD <path> :v|DELETE <path> :v REMOVE <path>"},
    {"compare", "{'ComparisonOperator':'EQ','AttributeValueList':[<word>]}|"
                "{'ComparisonOperator':'NOT_CONTAINS','AttributeValueList':[<value>]}"},
    {"returns", "|,'ReturnValues':'ALL_OLD'|,'ReturnConsumedCapacity':'INDEXES'"},
    {"guard", "<returns>|<returns>|,'ConditionExpression':'<test>',<values>|"
              ",'Expected':{'<name>':<compare>}"},
    {"shown", "||,'ProjectionExpression':'<path>, <path>'|,'AttributesToGet':['<name>']"},
    {"page", "<shown>|<shown>,'Limit':1|,'FilterExpression':'<test>',<values>|,'Select':'COUNT'|"
             ",'ExclusiveStartKey':<item>|,'ConsistentRead':true"},
    {"source", "<in>|<in>,<index>"},
    {"equals", "{'ComparisonOperator':'EQ','AttributeValueList':[<word>]}"},
    {"write", "{'PutRequest':{'Item':<item>}}|{'DeleteRequest':{'Key':{<key>}}}"},
    {"type", "'AttributeType':'S'|'AttributeType':'S'|'AttributeType':'N'"},
    {"hash", "{'AttributeName':'p','KeyType':'HASH'}"},
    {"schema", "'KeySchema':[<hash>,{'AttributeName':'c','KeyType':'RANGE'}]"},
    {"defined",
     "{'AttributeName':'p','AttributeType':'S'},{'AttributeName':'c','AttributeType':'S'}"},
    {"projection",
     "'Projection':{'ProjectionType':'ALL'}|'Projection':{'ProjectionType':'KEYS_ONLY'}|"
     "'Projection':{'ProjectionType':'INCLUDE','NonKeyAttributes':['<name>']}"},
    {"local", "'LocalSecondaryIndexes':[{'IndexName':'lsi',<projection>,"
              "'KeySchema':[<hash>,{'AttributeName':'g','KeyType':'RANGE'}]}]"},
    {"global", "'GlobalSecondaryIndexes':[{'IndexName':'gsi',<projection>,"
               "'KeySchema':[{'AttributeName':'g','KeyType':'HASH'}]}]"},
    {"indexes", "<local>|<global>|<local>,<global>"},
    {"units", "'ProvisionedThroughput':{'ReadCapacityUnits':1,'WriteCapacityUnits':1}"},
    {"billing", "'BillingMode':'PAY_PER_REQUEST'|'BillingMode':'PROVISIONED',<units>"},
    {"setting", "<billing>|'DeletionProtectionEnabled':<bool>|'SSESpecification':{'Enabled':true}|"
                "'WarmThroughput':{}|'Unknown':[1]"},
    {"action", "{'Delete':{<index>}}|{'Update':{<index>,<units>}}|{'Create':{<index>,<projection>,"
               "'KeySchema':[{'AttributeName':'h','KeyType':'HASH'}]}}"},
    {"actions", "<action>|<action>|<action>|<action>,<action>|{}|"},
    {"GetItem", "{<in>,'Key':{<key>}<shown>}"},
    {"PutItem", "{<in>,'Item':<item><guard>}"},
    {"UpdateItem", "{<in>,'Key':{<key>},'UpdateExpression':'<update>',<values><returns>}|"
                   "{<in>,'Key':{<key>},'ReturnValues':'UPDATED_NEW','AttributeUpdates':"
                   "{'<name>':{'Value':<value>},'<name>':{'Action':'DELETE'}}}"},
    {"DeleteItem", "{<in>,'Key':{<key>}<guard>}"},
    {"Query", "{<source>,'KeyConditions':{'p':<equals>}<page>}|"
              "{<in>,<index>,'KeyConditions':{'<name>':<equals>}<page>}"},
    {"Scan", "{<source><page>}"},
    {"BatchGetItem", "{'RequestItems':{<table>:{'Keys':[{<key>},{<key>}]<shown>}}}"},
    {"BatchWriteItem", "{'RequestItems':{<table>:[<write>],<table>:[<write>]}}"},
    {"get",
     "{'Get':{<in>,'Key':{<key>}}}|{'Get':{<in>,'Key':{<key>},'ProjectionExpression':'<path>'}}"},
    {"TransactGetItems", "{'TransactItems':[<get>]}|{'TransactItems':[<get>,<get>]}"},
    {"check",
     "'ConditionExpression':'<test>',<values>,'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"},
    {"step", "{'Put':{<in>,'Item':<item>}}|{'Put':{<in>,'Item':<item>,<check>}}|"
             "{'Delete':{<in>,'Key':{<key>}}}|{'ConditionCheck':{<in>,'Key':{<key>},<check>}}|"
             "{'Update':{<in>,'Key':{<key>},'UpdateExpression':'<update>',<values>}}"},
    {"token", "|,'ClientRequestToken':'<name>'|,'ReturnConsumedCapacity':'INDEXES'"},
    {"TransactWriteItems",
     "{'TransactItems':[<step>]<token>}|{'TransactItems':[<step>,<step>]<token>}"},
    {"CreateTable", "{<in>,<schema>,<billing>,<setting>,'AttributeDefinitions':[<defined>]}|"
                    "{<in>,<schema>,<billing>,<indexes>,"
                    "'AttributeDefinitions':[<defined>,{'AttributeName':'g',<type>}]}"},
    {"DescribeTable", "{<in>}"},
    {"ListTables", "{}|{'Limit':1}|{'ExclusiveStartTableName':'one'}"},
    {"UpdateTable", "{<in>,<setting>}|{<in>,'GlobalSecondaryIndexUpdates':[<actions>]}|"
                    "{<in>,<setting>,'GlobalSecondaryIndexUpdates':[<actions>],"
                    "'AttributeDefinitions':[{'AttributeName':'h',<type>}]}"},
    {"DeleteTable", "{<in>}|{'TableName':'two'}|{'TableName':'none'}"},
    {"DescribeTimeToLive", "{<in>}"},
    {"UpdateTimeToLive",
     "{<in>,'TimeToLiveSpecification':{'Enabled':<bool>,'AttributeName':'<name>'}}"},
    {"TagResource", "{'ResourceArn':<table>,'Tags':[{'Key':'<name>','Value':''}]}"},
    {"UntagResource", "{'ResourceArn':<table>,'TagKeys':['<name>']}"},
    {"ListTagsOfResource", "{'ResourceArn':<table>}"},
    {"DescribeLimits", "{}"},
};

struct run {
    struct reader input;
    struct rng rng;
    struct dynamo_memory memory;
    struct dynamo *dynamo;
    uint32_t requests;
    uint32_t responses;
    int status; // of the last response
};

static size_t choose(struct run *run, size_t count)
{
    return reader_left(&run->input) ? reader_u8(&run->input) % count
                                    : (size_t)rng_below(&run->rng, count);
}

static void generate(struct run *run, struct slice name, struct buffer *out)
{
    size_t rule = 0, count = 1;
    const char *at;

    while (!slice_is(name, grammar[rule][0]))
        check(++rule < sizeof grammar / sizeof grammar[0]); // every operation needs a rule
    for (at = grammar[rule][1]; *at; at++)
        count += *at == '|';
    at = grammar[rule][1];
    for (size_t skipped = count > 1 ? choose(run, count) : 0; skipped; skipped--)
        at = strchr(at, '|') + 1;
    for (; *at && *at != '|'; at++) {
        size_t size = *at == '<' ? strcspn(at + 1, ">") : 0;

        if (size)
            generate(run, slice_of(at + 1, size), out);
        else
            buffer_add_u8(out, (uint8_t)(*at == '\'' ? '"' : *at));
        at += size ? size + 1 : 0;
    }
}

static void responded(void *who, const struct dynamo_response *response)
{
    static const char raced[] = "may have taken effect";
    static const char late[] = "TIMEOUT The request has not ended within";
    struct run *run = who;
    struct arena arena = {0};
    struct json *json;

    check(response->status == 200 || response->status == 400 ||
          memmem(response->body.data, response->body.size, raced, sizeof raced - 1) ||
          memmem(response->body.data, response->body.size, late, sizeof late - 1));
    check(response->body.size == 0 || json_read(&arena, response->body, &json) == 0);
    arena_done(&arena);
    run->status = response->status;
    run->responses++;
}

// Without a body, one is generated.
static void send(struct run *run, const char *operation, const char *body)
{
    struct buffer target = {0}, text = {0};
    struct dynamo_request request = {
        .now_ms = run->memory.now_ms, .expiry_ms = run->memory.now_ms, .random = ++run->requests};

    buffer_add_format(&target, "DynamoDB_20120810.%s", operation);
    if (!body)
        generate(run, slice_of_text(operation), &text);
    request.target = buffer_slice(&target);
    request.body = body ? slice_of_text(body) : buffer_slice(&text);
    dynamo_begin(run->dynamo, &request, responded, run);
    buffer_done(&target);
    buffer_done(&text);
}

static void step(struct run *run, size_t count)
{
    while (count-- && dynamo_memory_step(&run->memory))
        ;
}

static void tick(struct run *run, uint64_t after_ms)
{
    run->memory.now_ms += after_ms;
    dynamo_tick(run->dynamo, &(struct dynamo_duty){.now_ms = run->memory.now_ms,
                                                   .monotonic_ms = run->memory.now_ms,
                                                   .is_keeper = true});
}

static int status_of(struct run *run, const char *operation, const char *body)
{
    send(run, operation, body);
    step(run, SIZE_MAX);
    return run->status;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const tables[] = {"{\"TableName\":\"one\"}", "{\"TableName\":\"two\"}"};
    static const char *const frequent[] = {"PutItem", "UpdateItem", "UpdateTable", "CreateTable",
                                           "TransactWriteItems"};
    struct run run = {.input = reader_of(slice_of(data, size))};
    size_t operations = 0;

    while (dynamo_operation_name(operations))
        operations++;
    rng_init(&run.rng, hash_64(slice_of(data, size)));
    dynamo_memory_init(&run.memory, size);
    run.memory.now_ms = UINT64_C(1700000000000);
    run.dynamo = dynamo_new(&run.memory.store);
    status_of(&run, "CreateTable", NULL);
    for (int i = 0; i < REQUESTS; i++) {
        size_t choice = choose(&run, 2 * operations);

        send(&run, choice < operations ? dynamo_operation_name(choice) : frequent[choice % 5],
             NULL);
        step(&run, choose(&run, 8));
        tick(&run, 250 * choose(&run, 4));
    }
    step(&run, SIZE_MAX);
    for (int i = 0; i < REQUESTS && run.responses < run.requests; i++) { // writes may be waiting
        tick(&run, 250);
        step(&run, SIZE_MAX);
    }
    for (size_t i = 0; i < 2; i++) {
        int described = status_of(&run, "DescribeTable", tables[i]);

        check(status_of(&run, "Scan", tables[i]) == described);
    }
    check(run.responses == run.requests);
    dynamo_free(run.dynamo);
    dynamo_memory_done(&run.memory);
    return 0;
}
