// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/dynamo_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void respond(void *who, const struct dynamo_response *response)
{
    struct dynamo_client *client = who;

    client->status = response->status;
    client->body.size = 0;
    buffer_add_slice(&client->body, response->body);
    for (size_t i = 0; i < client->body.size; i++) {
        if (client->body.data[i] == '"')
            client->body.data[i] = '\'';
    }
    buffer_add_u8(&client->body, 0);
}

static const char *refusal(void *asker, enum dynamo_right right, struct slice bucket)
{
    const struct dynamo_client *client = asker;
    bool is_about = right == DYNAMO_ANY ? !bucket.size : slice_is(bucket, "$table.plain");

    return is_about && client->denied >> right & 1 ? "no" : NULL;
}

static void warn(void *asker, const char *text)
{
    buffer_add_format(&((struct dynamo_client *)asker)->log, "%s\n", text);
}

void dynamo_client_begin(struct dynamo_client *client, const char *operation, const char *body)
{
    struct buffer text = {0};
    struct buffer target = {0};
    struct dynamo_request request = {.now_ms = client->memory.now_ms + client->ahead_ms,
                                     .expiry_ms = client->memory.now_ms,
                                     .random = ++client->random,
                                     .refusal = refusal,
                                     .warn = warn,
                                     .asker = client};

    buffer_add_slice(&text, slice_of_text(body));
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'')
            text.data[i] = '"';
    }
    buffer_add_format(&target, "DynamoDB_20120810.%s", operation);
    request.target = buffer_slice(&target);
    request.body = buffer_slice(&text);
    dynamo_begin(client->dynamo, &request, respond, client);
    buffer_done(&text);
    buffer_done(&target);
}

void dynamo_client_drain(struct dynamo_client *client)
{
    while (dynamo_memory_step(&client->memory))
        ;
}

void dynamo_client_keep(struct dynamo_client *client, int seconds)
{
    for (int i = 0; i < 4 * seconds; i++) {
        client->memory.now_ms += 250;
        dynamo_tick(client->dynamo, &(struct dynamo_duty){.now_ms = client->memory.now_ms,
                                                          .monotonic_ms = client->memory.now_ms,
                                                          .is_keeper = true});
        dynamo_client_drain(client);
    }
}

const char *dynamo_client_ask(struct dynamo_client *client, const char *operation, const char *body)
{
    client->status = 0;
    dynamo_client_begin(client, operation, body);
    dynamo_client_drain(client);
    assert_int_not_equal(client->status, 0);
    return (const char *)client->body.data;
}

void dynamo_client_assert(struct dynamo_client *client, const char *operation, const char *body,
                          const char *wanted)
{
    const char *is = dynamo_client_ask(client, operation, body);

    if (!strstr(is, wanted))
        fail_msg("%s %s:\n%s\nhas no\n%s", operation, body, is, wanted);
}

int dynamo_client_setup(void **state)
{
    struct dynamo_client *client = calloc(1, sizeof *client);

    dynamo_memory_init(&client->memory, 1);
    client->memory.now_ms = UINT64_C(1700000000000);
    client->dynamo = dynamo_new(&client->memory.store);
    dynamo_client_assert(client, "CreateTable",
                         "{'TableName':'plain','BillingMode':'PAY_PER_REQUEST',"
                         "'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}],"
                         "'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}]}",
                         "'TableStatus':'CREATING'");
    dynamo_client_assert(
        client, "CreateTable",
        "{'TableName':'ranged','BillingMode':'PAY_PER_REQUEST',"
        "'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'},"
        "{'AttributeName':'sk','AttributeType':'N'},"
        "{'AttributeName':'o','AttributeType':'S'}],"
        "'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'},"
        "{'AttributeName':'sk','KeyType':'RANGE'}],"
        "'GlobalSecondaryIndexes':[{'IndexName':'byO','Projection':{'ProjectionType':"
        "'ALL'},'KeySchema':[{'AttributeName':'o','KeyType':'HASH'},"
        "{'AttributeName':'sk','KeyType':'RANGE'}]}],"
        "'LocalSecondaryIndexes':[{'IndexName':'local','Projection':{'ProjectionType':"
        "'KEYS_ONLY'},'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'},"
        "{'AttributeName':'o','KeyType':'RANGE'}]}]}",
        "'TableStatus':'CREATING'");
    *state = client;
    return 0;
}

int dynamo_client_teardown(void **state)
{
    struct dynamo_client *client = *state;

    dynamo_free(client->dynamo);
    dynamo_memory_done(&client->memory);
    buffer_done(&client->body);
    buffer_done(&client->log);
    free(client);
    return 0;
}

void dynamo_client_fill(struct dynamo_client *client)
{
    char text[200];

    for (int i = 0; i < 20; i++) {
        snprintf(text, sizeof text,
                 "{'TableName':'ranged','Item':{'pk':{'S':'p%d'},'sk':{'N':'%d'},'o':{'S':'o%d'}}}",
                 i % 2, i - 5, i % 3);
        dynamo_client_assert(client, "PutItem", text, "{}");
    }
}
