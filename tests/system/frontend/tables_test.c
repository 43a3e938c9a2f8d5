// SPDX-License-Identifier: Apache-2.0
//
// The DynamoDB API on real nodes: one table for all of them, also when one dies; clients that want
// much at once, or go away. In JSON, requests and answers, ' stands for ".
#include "tests/lib/cluster.h"
#include "tests/lib/http.h"
#include "tests/lib/raw.h"
#include "tests/lib/wait.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

enum { LINES = 20, ADDITIONS = 10, LARGE = 3 << 20 };

static const char *const settings[] = {
    "--http", "127.0.0.1:0",     "--value-max", "1M", "--buffers-max",
    "20M",    "--stall-timeout", "2s",          NULL};

static void add_quoted(struct buffer *out, const char *text)
{
    for (; *text; text++)
        buffer_add_u8(out, *text == '\'' ? '"' : (uint8_t)*text);
}

static void request_make(const char *operation, const char *body, struct buffer *out)
{
    buffer_add_format(out,
                      "POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: DynamoDB_20120810.%s\r\n"
                      "Content-Length: %zu\r\n\r\n",
                      operation, strlen(body));
    add_quoted(out, body);
}

// The answer has that in it; NULL: any answer will do. False when it does not.
static bool says(struct cluster *cluster, uint32_t node, const char *operation, const char *body,
                 const char *wanted)
{
    struct buffer request = {0}, text = {0};
    struct http_answer answer;
    bool has;

    request_make(operation, body, &request);
    http_ask(cluster->nodes[node].http, buffer_slice(&request), &answer);
    if (wanted)
        add_quoted(&text, wanted);
    has = answer.status &&
          (!text.size || memmem(answer.body.data, answer.body.size, text.data, text.size));
    if (!has)
        print_message("%s at n%u: %d %.*s\n", operation, node + 1, answer.status,
                      (int)answer.body.size, (char *)answer.body.data);
    http_answer_done(&answer);
    buffer_done(&request);
    buffer_done(&text);
    return has;
}

static void assert_says(struct cluster *cluster, uint32_t node, const char *operation,
                        const char *body, const char *wanted)
{
    assert_true(says(cluster, node, operation, body, wanted));
}

static void table_make(struct cluster *cluster, uint32_t node)
{
    assert_says(cluster, node, "CreateTable",
                "{'TableName':'things','BillingMode':'PAY_PER_REQUEST','AttributeDefinitions':["
                "{'AttributeName':'h','AttributeType':'S'},{'AttributeName':'r','AttributeType':'N'"
                "}],'KeySchema':[{'AttributeName':'h','KeyType':'HASH'},{'AttributeName':'r',"
                "'KeyType':'RANGE'}]}",
                "'TableName':'things'");
}

// As an SDK does: again as long as the answer is not there.
static void until_says(struct cluster *cluster, uint32_t node, const char *operation,
                       const char *body, const char *wanted)
{
    uint64_t end_ms = wait_now_ms() + CLUSTER_WAIT_MS;

    while (!says(cluster, node, operation, body, wanted)) {
        if (wait_now_ms() > end_ms)
            cluster_fail(cluster, "%s: not in time", operation);
        wait_ms(100);
    }
}

static void one_table_for_all(void **state)
{
    static const char key[] = "{'TableName':'things','Key':{'h':{'S':'a'},'r':{'N':'1'}}}";
    static const char put[] =
        "{'TableName':'things','Item':{'h':{'S':'a'},'r':{'N':'%d'},'v':{'S':'%s'}"
        "},'ConditionExpression':'attribute_not_exists(h)'}";
    struct cluster *cluster = *state;
    char body[400];

    cluster_start(cluster, &(struct cluster_options){.nodes = 5, .settings = settings});
    table_make(cluster, 0);
    for (uint32_t i = 0; i < 5; i++) {
        snprintf(body, sizeof body, put, (int)i, "first");
        assert_says(cluster, i, "PutItem", body, "{}");
        assert_says(cluster, (i + 1) % 5, "PutItem", body, "ConditionalCheckFailedException");
        assert_says(cluster, (i + 2) % 5, "Scan", "{'TableName':'things','Select':'COUNT'}",
                    i == 0   ? "'Count':1"
                    : i == 4 ? "'Count':5"
                             : NULL);
    }
    assert_says(cluster, 3, "ListTables", "{}", "{'TableNames':['things']}");
    assert_says(
        cluster, 1, "Query",
        "{'TableName':'things','KeyConditionExpression':'h = :h AND r > :r','ExpressionAttribute"
        "Values':{':h':{'S':'a'},':r':{'N':'2'}},'ProjectionExpression':'r'}",
        "{'Items':[{'r':{'N':'3'}},{'r':{'N':'4'}}]");
    cluster_node_kill(cluster, 0);
    until_says(cluster, 1, "GetItem", key, "{'Item':{'h':{'S':'a'}");
    until_says(cluster, 2, "DeleteItem", key, "{}");
    until_says(cluster, 4, "GetItem", key, "{}");
    cluster_node_start(cluster, 0);
    until_says(cluster, 0, "DeleteTable", "{'TableName':'things'}", "'DELETING'");
    until_says(cluster, 1, "DescribeTable", "{'TableName':'things'}", "ResourceNotFoundException");
    cluster_pass(cluster);
}

static void additions_at_once(void **state)
{
    static const char add[] = "{'TableName':'things','Key':{'h':{'S':'n'},'r':{'N':'1'}},'Update"
                              "Expression':'ADD n :one','ExpressionAttributeValues':{':one':"
                              "{'N':'1'}}}";
    struct cluster *cluster = *state;
    struct buffer request = {0}, rests[LINES] = {0};
    int lines[LINES];

    cluster_start(cluster, &(struct cluster_options){.settings = settings});
    table_make(cluster, 0);
    request_make("UpdateItem", add, &request);
    for (int i = 0; i < LINES; i++)
        lines[i] = raw_connect(cluster->nodes[i % 3].http);
    for (int i = 0; i < LINES * ADDITIONS; i++)
        assert_true(raw_send(lines[i % LINES], buffer_slice(&request), 1000));
    for (int i = 0; i < LINES * ADDITIONS; i++) {
        struct http_answer answer;

        http_read(lines[i % LINES], &rests[i % LINES], &answer);
        // On a slow machine, the item's queue can take too long. SDKs retry that.
        while (answer.status == 400 &&
               memmem(answer.body.data, answer.body.size, "Throughput", 10)) {
            http_answer_done(&answer);
            assert_true(raw_send(lines[i % LINES], buffer_slice(&request), 1000));
            http_read(lines[i % LINES], &rests[i % LINES], &answer);
        }
        assert_int_equal(answer.status, 200);
        http_answer_done(&answer);
    }
    assert_says(cluster, 0, "GetItem",
                "{'TableName':'things','ConsistentRead':true,'Key':{'h':{'S':'n'},'r':{'N':'1'}}}",
                "'n':{'N':'200'}");
    for (int i = 0; i < LINES; i++) {
        buffer_done(&rests[i]);
        close(lines[i]);
    }
    buffer_done(&request);
    cluster_pass(cluster);
}

static void expired_items_are_gone(void **state)
{
    static const char key[] = "{'TableName':'things','Key':{'h':{'S':'e'},'r':{'N':'1'}}}";
    struct cluster *cluster = *state;
    char body[300];

    cluster_start(cluster, &(struct cluster_options){.settings = settings});
    table_make(cluster, 0);
    assert_says(
        cluster, 0, "UpdateTimeToLive",
        "{'TableName':'things','TimeToLiveSpecification':{'AttributeName':'x','Enabled':true}}",
        "'Enabled':true");
    snprintf(body, sizeof body,
             "{'TableName':'things','Item':{'h':{'S':'e'},'r':{'N':'1'},'x':{'N':'%lld'}}}",
             (long long)time(NULL) + 2);
    until_says(cluster, 0, "PutItem", body, "{}");
    until_says(cluster, 1, "GetItem", key, "{}");
    until_says(cluster, 2, "Scan", "{'TableName':'things'}", "'Count':0");
    cluster_pass(cluster);
}

// A padded read. A write would give up on a silent leader before the second request is refused.
static void large_get(struct buffer *out, size_t size)
{
    struct buffer body = {0};

    add_quoted(&body, "{'TableName':'things','Key':{'h':{'S':'l'},'r':{'N':'1'}},'Unknown':'");
    memset(buffer_reserve(&body, size), 'x', size);
    body.size += size;
    add_quoted(&body, "'}");
    buffer_add_u8(&body, 0);
    request_make("GetItem", (char *)body.data, out);
    buffer_done(&body);
}

static void status_is(int line, int status, const char *text)
{
    struct buffer rest = {0};
    struct http_answer answer;

    http_read(line, &rest, &answer);
    if (answer.status != status || !memmem(answer.body.data, answer.body.size, text, strlen(text)))
        fail_msg("%d: %.*s", answer.status, (int)answer.body.size, (char *)answer.body.data);
    http_answer_done(&answer);
    buffer_done(&rest);
    close(line);
}

// Two large requests wait for owners that say nothing: there is memory for one.
static void bounds(void **state)
{
    struct cluster *cluster = *state;
    struct buffer large = {0};
    int first, second;

    cluster_start(cluster, &(struct cluster_options){.settings = settings});
    table_make(cluster, 0);
    assert_says(cluster, 0, "GetItem", "{'TableName':'things','Key':{'h':{'S':'l'},'r':{'N':'1'}}}",
                "{}");
    large_get(&large, LARGE);
    cluster_node_pause(cluster, 1);
    cluster_node_pause(cluster, 2);
    first = raw_connect(cluster->nodes[0].http);
    assert_true(raw_send(first, buffer_slice(&large), 10000));
    wait_ms(200);
    second = raw_connect(cluster->nodes[0].http);
    assert_true(raw_send(second, buffer_slice(&large), 10000));
    status_is(second, 400, "ProvisionedThroughputExceededException");
    second = raw_connect(cluster->nodes[0].http);
    assert_true(raw_send(second,
                         slice_of_text("POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: "
                                       "x\r\nContent-Length: 16777217\r\n\r\n"),
                         1000));
    status_is(second, 413, "TOO_LARGE");
    close(first); // and nobody waits for the answer
    cluster_node_resume(cluster, 1);
    cluster_node_resume(cluster, 2);
    until_says(cluster, 0, "ListTables", "{}", "{'TableNames':['things']}");
    buffer_done(&large);
    cluster_pass(cluster);
}

// Every answer is an error, or has `wanted` in it.
static void assert_never_stale(struct cluster *cluster, uint32_t node, const char *operation,
                               const char *body, const char *wanted)
{
    struct buffer request = {0};
    struct http_answer answer;

    request_make(operation, body, &request);
    http_ask(cluster->nodes[node].http, buffer_slice(&request), &answer);
    if (answer.status != 500 && !memmem(answer.body.data, answer.body.size, wanted, strlen(wanted)))
        cluster_fail(cluster, "%s %s: %.*s", operation, body, (int)answer.body.size,
                     (char *)answer.body.data);
    http_answer_done(&answer);
    buffer_done(&request);
}

// n1 misses the writes, and then n2 and n3 die. Of the shards that these three own, only a fallback
// node could make up a quorum with n1.
static void fallback_nodes_do_not_count(void **state)
{
    static const char put[] =
        "{'TableName':'things','Item':{'h':{'S':'%d'},'r':{'N':'1'},'v':{'S':'new'}}}";
    static const char get[] =
        "{'TableName':'things','ConsistentRead':%s,'Key':{'h':{'S':'%d'},'r':{'N':'1'}}}";
    struct cluster *cluster = *state;
    char body[200];

    cluster_start(cluster, &(struct cluster_options){.nodes = 4, .settings = settings});
    cluster_node_kill(cluster, 0);
    cluster_wait_state(cluster, 0, "dead");
    table_make(cluster, 1);
    for (int i = 0; i < 30; i++) {
        snprintf(body, sizeof body, put, i);
        until_says(cluster, 3, "PutItem", body, "{}");
    }
    cluster_node_kill(cluster, 1);
    cluster_node_kill(cluster, 2);
    cluster_node_start(cluster, 0);
    cluster_wait_state(cluster, 0, "alive");
    for (int i = 0; i < 60; i++) {
        snprintf(body, sizeof body, get, i < 30 ? "true" : "false", i % 30);
        assert_never_stale(cluster, 3, "GetItem", body, "new");
    }
    assert_never_stale(cluster, 3, "Scan", "{'TableName':'things','ConsistentRead':true}",
                       "\"Count\":30,");
    assert_never_stale(cluster, 0, "DescribeTable", "{'TableName':'things'}", "ACTIVE");
    cluster_node_start(cluster, 1);
    until_says(cluster, 0, "Scan", "{'TableName':'things','Select':'COUNT'}", "'Count':30,");
    cluster_pass(cluster);
}

// No client describes the table, and the node that accepted the index dies at once.
static void backfill_needs_no_prompt(void **state)
{
    struct cluster *cluster = *state;

    cluster_start(cluster, &(struct cluster_options){.settings = settings});
    table_make(cluster, 0);
    until_says(cluster, 0, "PutItem",
               "{'TableName':'things','Item':{'h':{'S':'a'},'r':{'N':'1'},'g':{'S':'x'}}}", "{}");
    assert_says(cluster, 0, "UpdateTable",
                "{'TableName':'things','AttributeDefinitions':[{'AttributeName':'g','AttributeType'"
                ":'S'}],'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'byg','Projection':{"
                "'ProjectionType':'ALL'},'KeySchema':[{'AttributeName':'g','KeyType':'HASH'}]}}]}",
                "CREATING");
    cluster_node_kill(cluster, 0);
    until_says(cluster, 1, "Scan", "{'TableName':'things','IndexName':'byg'}", "'Count':1,");
    cluster_pass(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(one_table_for_all),           CLUSTER_TEST(additions_at_once),
        CLUSTER_TEST(expired_items_are_gone),      CLUSTER_TEST(bounds),
        CLUSTER_TEST(fallback_nodes_do_not_count), CLUSTER_TEST(backfill_needs_no_prompt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
