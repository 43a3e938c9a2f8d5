// SPDX-License-Identifier: Apache-2.0
// The DynamoDB API on simulated nodes that are far apart. All other delays are negligible, so the
// virtual time of a call counts its rounds between nodes. In requests, ' stands for ".
#include "node/core/shard/keeper.h"
#include "node/data/group.h"
#include "node/store/tree/tree_memory.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/inside.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/dynamo/servers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES_MAX = 5, SECOND = 1000000, ROUND_US = 200000 };

#define TABLE "{'TableName':'tab'"
#define TWO   "{'TableName':'two'"
#define SCHEMA                                                                                     \
    ",'BillingMode':'PAY_PER_REQUEST',"                                                            \
    "'AttributeDefinitions':[{'AttributeName':'k','AttributeType':'S'}],"                          \
    "'KeySchema':[{'AttributeName':'k','KeyType':'HASH'}]}"
#define KEY(k) TABLE ",'Key':{'k':{'S':'" k "'}}"
#define PUT(k) TABLE ",'Item':{'k':{'S':'" k "'},'g':{'S':'x'}}}"
#define ADD(k)                                                                                     \
    KEY(k)                                                                                         \
    ",'UpdateExpression':'ADD n :i',"                                                              \
    "'ExpressionAttributeValues':{':i':{'N':'1'}}}"
#define BOTH(a, b) "{'TransactItems':[{" a "},{" b "}]}"

static const char add_to_both[] = BOTH("'Update':" ADD("a"), "'Update':" ADD("b"));
static const char put_both[] = BOTH("'Put':" PUT("a"), "'Put':" PUT("b"));
static const char get_both[] = BOTH("'Get':" KEY("a") "}", "'Get':" KEY("z") "}");
static const char get_a[] = KEY("a") ",'ConsistentRead':true}";
static const char put_in_two[] = BOTH("'Put':" PUT("a"), "'Put':" TWO ",'Item':{'k':{'S':'a'}}}");
static const char create_table[] = TABLE SCHEMA;
static const char create_index[] = TABLE
    ",'AttributeDefinitions':[{'AttributeName':'g','AttributeType':'S'}],"
    "'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'byG','Projection':{'ProjectionType':"
    "'ALL'},'KeySchema':[{'AttributeName':'g','KeyType':'HASH'}]}}]}";

struct call {
    uint32_t node;
    const char *operation, *request;
    uint64_t began_us, took_us;
    int status;
    char response[1024];
};

static struct sim *sim;
static struct frontend *frontend;
static struct server servers[NODES_MAX];
static struct arena arena;
static uint32_t leader, other, third; // `leader` leads the shard of the descriptions
static uint64_t calls;
static struct slice value_read; // by the last native get
static int native_err;          // of the last native request; 1: no reply yet
static bool loses_applies;      // of the table's items

// ---- the cluster --------------------------------------------------------------------------------

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)data;
    frontend_reply(frontend, ticket, reply);
}

static void on_native_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)data;
    (void)ticket;
    native_err = reply->err;
    if (reply->method == METHOD_GET && reply->kv.version_count)
        value_read = arena_copy(&arena, reply->kv.versions->value);
}

static bool on_resume(void *data, uint32_t node)
{
    (void)data;
    return server_resume(&servers[node]);
}

static void on_closed(void *data, uint32_t node)
{
    (void)data;
    frontend_closed(frontend, node);
    server_close(&servers[node]);
}

static bool drops(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)data;
    return loses_applies && from != to && message->kind == MESSAGE_APPLY &&
           slice_is(message->replica.bucket, "$table.tab");
}

static void *on_create(struct frontend *created)
{
    return created;
}

static void on_destroy(void *data)
{
    (void)data;
}

static void pass(uint64_t us)
{
    sim_run(sim, sim_now_us(sim) + us);
}

static void responded(void *who, const struct dynamo_response *response)
{
    struct call *call = who;

    call->status = response->status;
    call->took_us = sim_now_us(sim) - call->began_us;
    snprintf(call->response, sizeof call->response, "%.*s", (int)response->body.size,
             (const char *)response->body.data);
}

static void arrived(void *data, uint64_t number)
{
    struct call *call = data;
    size_t size = strlen(call->request);
    char *body = arena_alloc(&arena, size);
    struct dynamo_request request = {
        .target = slice_of_text(arena_text(&arena, "DynamoDB_20120810.%s", call->operation)),
        .body = slice_of(body, size),
        .now_ms = host_wall_ms(sim, call->node),
        .random = rng_mix(number)};

    for (size_t i = 0; i < size; i++)
        body[i] = (char)(call->request[i] == '\'' ? '"' : call->request[i]);
    call->began_us = sim_now_us(sim);
    dynamo_begin(server_open(&servers[call->node]), &request, responded, call);
}

static struct call *begin(uint32_t node, const char *operation, const char *request)
{
    struct call *call = arena_alloc(&arena, sizeof *call);

    *call = (struct call){.node = node, .operation = operation, .request = request};
    frontend_send(frontend, node, (struct frontend_call){arrived, call, ++calls});
    return call;
}

static struct call *await(struct call *call)
{
    while (!call->status)
        assert_true(sim_step(sim, UINT64_MAX));
    return call;
}

static void assert_says(struct call *call, const char *text)
{
    if (!strstr(await(call)->response, text))
        fail_msg("%s: no %s in %s", call->operation, text, call->response);
}

// Returns the number of rounds.
static uint64_t succeed(uint32_t node, const char *operation, const char *request)
{
    struct call *call = await(begin(node, operation, request));

    if (call->status != 200)
        fail_msg("%s: %s", operation, call->response);
    return call->took_us / ROUND_US;
}

static void cluster_begin(uint32_t nodes, uint32_t shards, uint32_t round_us)
{
    static const struct frontend_workload workload = {.create = on_create, .destroy = on_destroy};
    static uint32_t apart_us[NODES_MAX * NODES_MAX];
    static struct verdict verdict;
    struct sim_settings settings;

    for (uint32_t i = 0; i < nodes * nodes; i++)
        apart_us[i] = i / nodes == i % nodes ? 0 : round_us / 2;
    sim_settings_init(&settings);
    settings.nodes = nodes;
    settings.apart_us = apart_us;
    settings.calls = (struct sim_calls){.reply = on_native_reply,
                                        .local_reply = on_reply,
                                        .resume = on_resume,
                                        .closed = on_closed,
                                        .drops = drops};
    sim = sim_new(&settings);
    frontend =
        frontend_new(&(struct frontend_setup){.sim = sim, .verdict = &verdict}, &workload, NULL);
    pass(2 * SECOND);
    assert_int_equal(sim_init(sim, shards, 3), 0);
    pass(5 * SECOND);
    for (uint32_t node = 0; node < nodes; node++) {
        servers[node] = (struct server){.frontend = frontend, .node = node};
        rng_init(&servers[node].rng, node);
        server_open(&servers[node]);
    }
    succeed(0, "CreateTable", create_table);
    for (leader = 0; !node_keeps_group(host_node(sim, leader), slice_of_text(DYNAMO_TABLES_BUCKET),
                                       slice_of_text(DYNAMO_TABLES_GROUP));)
        leader++;
    other = (leader + 1) % nodes;
    third = (leader + 2) % nodes;
}

static int cluster_end(void **state)
{
    (void)state;
    for (uint32_t node = 0; node < sim_nodes(sim); node++)
        on_closed(NULL, node);
    sim_free(sim);
    frontend_free(frontend);
    arena_done(&arena);
    calls = 0;
    loses_applies = false;
    return 0;
}

// ---- rounds -------------------------------------------------------------------------------------

// Another node needs one more round trip for each step that it forwards to the leader.
static void writes_take_two_rounds_and_transactions_eight(void **state)
{
    (void)state;
    cluster_begin(3, 1, ROUND_US);
    succeed(leader, "TransactWriteItems", put_both); // caches the description and bucket properties
    succeed(other, "TransactWriteItems", put_both);
    pass(10 * SECOND);
    assert_int_equal(succeed(leader, "PutItem", PUT("a")), 2);
    assert_int_equal(succeed(leader, "UpdateItem", ADD("a")), 2);
    assert_int_equal(succeed(leader, "TransactWriteItems", add_to_both), 8);
    assert_int_equal(succeed(other, "PutItem", PUT("a")), 2 + 1);
    assert_int_equal(succeed(other, "UpdateItem", ADD("a")), 2 + 1);
    assert_int_equal(succeed(other, "TransactWriteItems", add_to_both), 8 + 4);
    succeed(leader, "CreateTable", TWO SCHEMA);
    succeed(leader, "TransactWriteItems", put_in_two);
    assert_int_equal(succeed(leader, "TransactWriteItems", put_in_two), 8);
    succeed(leader, "UpdateTable", create_index);
    pass(10 * SECOND);
    succeed(leader, "PutItem", PUT("a"));
    assert_int_equal(succeed(leader, "UpdateItem", ADD("a")), 2);
    assert_int_equal(succeed(leader, "PutItem", PUT("a")), 2 + 3);
    assert_int_equal(succeed(leader, "PutItem", PUT("new")), 2 + 5);
}

// ---- changes of a table -------------------------------------------------------------------------

static const char *const writes[][2] = {
    {"PutItem", PUT("a")}, {"UpdateItem", ADD("a")}, {"TransactWriteItems", add_to_both}};

static void a_table_is_replaced_while_a_node_is_down(void **state)
{
    (void)state;
    cluster_begin(3, 8, 1000);
    succeed(other, "PutItem", PUT("a"));
    host_stop(sim, leader, HOST_KILLED);
    pass(SECOND);
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        succeed(third, "DeleteTable", TABLE "}");
        succeed(third, "CreateTable", create_table);
        succeed(other, writes[i][0], writes[i][1]);
        assert_says(begin(third, "GetItem", get_a), "Item");
        succeed(third, "DeleteTable", TABLE "}");
        assert_says(begin(other, writes[i][0], writes[i][1]), "ResourceNotFound");
        succeed(third, "CreateTable", create_table);
        succeed(other, writes[i][0], writes[i][1]);
    }
}

// Between regions, the rounds of a cleanup and a second attempt could exceed the deadline.
static void a_transaction_on_a_deleted_table_does_not_restart(void **state)
{
    struct call *deletion, *call;

    (void)state;
    cluster_begin(3, 1, ROUND_US);
    succeed(leader, "CreateTable", TWO SCHEMA);
    succeed(other, "TransactWriteItems", put_in_two);
    succeed(other, "TransactWriteItems", put_in_two);
    deletion = begin(leader, "DeleteTable", TWO "}");
    pass(4 * ROUND_US);
    call = begin(other, "TransactWriteItems", put_in_two);
    assert_says(call, "ResourceNotFound");
    assert_says(deletion, "DELETING");
    assert_in_range(call->took_us / ROUND_US, 1, 16);
}

static void cached_descriptions_do_not_miss_a_new_index(void **state)
{
    (void)state;
    cluster_begin(3, 8, 1000);
    succeed(other, "TransactWriteItems", add_to_both);
    succeed(third, "UpdateItem", ADD("c"));
    succeed(leader, "UpdateTable", create_index);
    pass(5 * SECOND);
    succeed(other, "TransactWriteItems", put_both);
    succeed(third, "PutItem", PUT("c"));
    assert_says(begin(leader, "Scan", TABLE ",'IndexName':'byG'}"), "\"Count\":3");
}

static struct records_driver real_driver;
static struct record_question *held_question;
static const struct request *held_request;

// Holds back the first write to the table.
static bool ask_or_hold(struct records *records, struct record_question *question,
                        const struct request *request)
{
    if (held_question || request->method != METHOD_PUT || !slice_is(request->bucket, "$table.tab"))
        return real_driver.ask(records, question, request);
    held_question = question;
    held_request = request;
    return true;
}

static void held_send(void *data, uint64_t number)
{
    (void)number;
    real_driver.ask(data, held_question, held_request);
}

// One intent precedes the deletion, and the other follows a write that began after the deletion.
static void a_transaction_does_not_straddle_the_deletion_of_a_table(void **state)
{
    static struct records_driver holding;
    struct call *transaction;

    (void)state;
    cluster_begin(3, 1, 1000);
    succeed(leader, "CreateTable", TWO SCHEMA);
    holding = real_driver = *servers[other].records.driver;
    holding.ask = ask_or_hold;
    for (int is_replaced = 1; is_replaced >= 0; is_replaced--) {
        servers[other].records.driver = &real_driver;
        succeed(other, "TransactWriteItems", put_in_two);
        servers[other].records.driver = &holding;
        held_question = NULL;
        transaction = begin(other, "TransactWriteItems", put_in_two);
        pass(SECOND / 10);
        succeed(leader, "DeleteTable", TWO "}");
        if (is_replaced)
            succeed(leader, "CreateTable", TWO SCHEMA);
        succeed(leader, "DeleteItem", KEY("a") "}");
        frontend_send(frontend, other,
                      (struct frontend_call){held_send, &servers[other].records, 0});
        assert_says(transaction, is_replaced ? "{}" : "ResourceNotFound");
        assert_says(begin(leader, "GetItem", get_a), is_replaced ? "Item" : "{}");
        if (is_replaced)
            assert_says(begin(leader, "Scan", TWO "}"), "\"Count\":1");
    }
}

static void description_send(uint32_t node, enum method method, enum condition condition)
{
    struct buffer key = {0};
    struct request request;

    group_encode(slice_of_text(DYNAMO_TABLES_GROUP), slice_of_text("tab"), &key);
    request_init(&request, method);
    request.bucket = slice_of_text(DYNAMO_TABLES_BUCKET);
    request.key = buffer_slice(&key);
    if (method == METHOD_PUT)
        request.write.value = value_read;
    if (condition)
        request.write.condition = condition;
    native_err = 1;
    sim_ask(sim, node, sim_ticket(++calls, method), &request);
    buffer_done(&key);
}

static int description_ask(enum method method, enum condition condition)
{
    description_send(third, method, condition);
    while (native_err == 1)
        assert_true(sim_step(sim, UINT64_MAX));
    return native_err;
}

// `load` writes the saved description with a plain put. The items have different leaders.
static void writes_follow_a_loaded_description(void **state)
{
    (void)state;
    cluster_begin(3, 8, 1000);
    assert_int_equal(description_ask(METHOD_GET, CONDITION_NONE), 0);
    for (int item = 0; item < 6; item++) {
        const char *put = arena_text(&arena, PUT("%d"), item);

        succeed(third, "DeleteTable", TABLE "}");
        succeed(third, "CreateTable", create_table);
        succeed(other, "PutItem", put);
        assert_int_equal(description_ask(METHOD_PUT, item % 2 ? CONDITION_PRESENT : CONDITION_NONE),
                         0);
        succeed(other, "PutItem", put);
        assert_says(
            begin(third, "GetItem", arena_text(&arena, KEY("%d") ",'ConsistentRead':true}", item)),
            "Item");
    }
    assert_int_equal(description_ask(METHOD_DELETE, CONDITION_NONE), 0);
    assert_says(begin(other, "PutItem", PUT("5")), "ResourceNotFound");
}

// Whichever table remains has the later writes.
static void a_load_may_lose_its_coordinator_at_any_step(void **state)
{
    for (uint64_t delay_us = 15000;; delay_us += 40000) {
        bool has_ended;

        cluster_begin(3, 8, 20000);
        assert_int_equal(description_ask(METHOD_GET, CONDITION_NONE), 0);
        succeed(third, "DeleteTable", TABLE "}");
        succeed(third, "CreateTable", create_table);
        for (int item = 0; item < 6; item++)
            succeed(other, "UpdateItem", arena_text(&arena, ADD("%d"), item));
        description_send(leader, METHOD_PUT, CONDITION_NONE);
        pass(delay_us);
        has_ended = native_err != 1;
        host_stop(sim, leader, HOST_KILLED);
        pass(5 * SECOND);
        for (int item = 0; item < 6; item++) {
            succeed(other, "PutItem", arena_text(&arena, PUT("%d"), item));
            assert_says(begin(third, "GetItem",
                              arena_text(&arena, KEY("%d") ",'ConsistentRead':true}", item)),
                        "\"g\"");
        }
        assert_int_equal(description_ask(METHOD_PUT, CONDITION_NONE), 0);
        if (has_ended)
            return;
        cluster_end(state);
    }
}

static void a_load_waits_for_a_stuck_write(void **state)
{
    (void)state;
    cluster_begin(3, 1, 1000);
    assert_int_equal(description_ask(METHOD_GET, CONDITION_NONE), 0);
    loses_applies = true;
    begin(leader, "PutItem", PUT("b"));
    pass(SECOND / 10);
    assert_int_equal(description_ask(METHOD_PUT, CONDITION_NONE), ERR_UNAVAILABLE);
    loses_applies = false;
    pass(10 * SECOND);
    assert_int_equal(description_ask(METHOD_PUT, CONDITION_NONE), 0);
}

// The leader still believes in its term and in the description.
static void a_paused_leader_does_not_write_to_a_deleted_table(void **state)
{
    struct call *late;

    (void)state;
    cluster_begin(3, 1, 1000);
    succeed(leader, "PutItem", PUT("a"));
    host_pause(sim, leader);
    late = begin(leader, "PutItem", PUT("a"));
    succeed(other, "DeleteTable", TABLE "}");
    host_resume(sim, leader);
    assert_int_not_equal(await(late)->status, 200);
    pass(5 * SECOND);
    assert_says(begin(leader, "PutItem", PUT("a")), "ResourceNotFound");
}

// There are more shards than fences in flight, and than idle terms that a node keeps.
static void a_change_reaches_many_shards(void **state)
{
    (void)state;
    cluster_begin(3, 1024, 1000);
    succeed(other, "TransactWriteItems", put_both);
    succeed(leader, "DeleteTable", TABLE "}");
    pass(SECOND);
    assert_says(begin(other, "PutItem", PUT("a")), "ResourceNotFound");
}

// The backfill would miss a write that is decided but not applied.
static void a_change_fails_while_a_write_is_stuck(void **state)
{
    uint64_t leased;

    (void)state;
    cluster_begin(3, 1, ROUND_US);
    succeed(leader, "PutItem", PUT("a"));
    leased = succeed(leader, "PutItem", PUT("a"));
    loses_applies = true;
    begin(leader, "PutItem", PUT("b"));
    assert_says(begin(leader, "UpdateTable", create_index), "The table was not changed");
    loses_applies = false;
    succeed(leader, "PutItem", PUT("a"));
    assert_int_equal(succeed(leader, "PutItem", PUT("a")), leased + 2);
    pass(25 * SECOND);
    succeed(leader, "PutItem", PUT("a"));
    assert_int_equal(succeed(leader, "PutItem", PUT("a")), leased);
}

// ---- corruption ---------------------------------------------------------------------------------

// Corrupts every replica of the records that contain this text.
static void records_corrupt(const char *text)
{
    pass(SECOND);
    for (uint32_t node = 0; node < sim_nodes(sim); node++)
        store_checkpoint(host_store(sim, node));
    pass(2 * SECOND);
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        struct tree *tree = sim->hosts[node].tree;
        struct slice record[2] = {0};
        bool any = false;

        while (tree->calls->next(tree, TREE_OBJECTS, record[0], record) == 0) {
            if (memmem(record[1].data, record[1].size, text, strlen(text)))
                any |= tree_memory_flip(tree, TREE_OBJECTS, record[0], record[1].size - 1);
        }
        assert_true(any);
    }
}

// Deleting the corrupt description sends no fence, because its lease is unreadable too.
static void writes_do_not_outlive_a_lost_description(void **state)
{
    (void)state;
    cluster_begin(3, 1, 1000);
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        succeed(other, writes[i][0], writes[i][1]);
        succeed(leader, writes[i][0], writes[i][1]);
        records_corrupt("$tables");
        pass(2 * SECOND);
        assert_int_equal(description_ask(METHOD_DELETE, CONDITION_NONE), 0);
        assert_says(begin(leader, writes[i][0], writes[i][1]), "ResourceNotFound");
        succeed(third, "CreateTable", create_table);
        succeed(other, writes[i][0], writes[i][1]);
        assert_says(begin(third, "GetItem", get_a), "Item");
    }
}

static void a_corrupt_item_is_deleted_from_an_indexed_table(void **state)
{
    (void)state;
    cluster_begin(3, 1, 1000);
    succeed(leader, "UpdateTable", create_index);
    pass(5 * SECOND);
    for (uint32_t node = 0; node < 3; node++) {
        succeed(node, "PutItem", PUT("a"));
        records_corrupt("$table.tab");
        assert_says(begin(node, "DeleteItem", KEY("a") ",'ConditionExpression':'g = k'}"),
                    "InternalServerError");
        assert_says(begin(node, "GetItem", get_a), "DAMAGED");
        succeed(node, "DeleteItem", KEY("a") "}");
        assert_says(begin(node, "GetItem", get_a), "{}");
        assert_says(begin(node, "Scan", TABLE ",'IndexName':'byG'}"), "\"Count\":0");
    }
}

// ---- deadlines ----------------------------------------------------------------------------------

static void assert_in_time(struct call *call)
{
    if (strstr(await(call)->response, "InternalServerError"))
        fail_msg("%s: %s", call->operation, call->response);
}

// SDKs retry status 500. Each update finds n = 1.
static void an_unknown_outcome_is_retried_only_if_that_is_harmless(void **state)
{
    static const struct {
        const char *update, *condition;
        int status;
    } cases[] = {{"ADD n :i", "n = :i", 500},
                 {"SET n = n + :i", "attribute_not_exists(n) OR n = :i", 500},
                 {"ADD n :i SET seen = :i", "attribute_exists(k) AND seen <> :i", 500},
                 {"SET m = n + :i", "attribute_exists(k)", 500},
                 {"ADD n :i", "n >= :i", 400},
                 {"ADD m :i SET n = :i", "n = :i", 400}}; // it only looks guarded

    (void)state;
    cluster_begin(3, 1, 1000);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct call *call;

        loses_applies = false;
        succeed(other, "UpdateItem", arena_text(&arena, ADD("%zu"), i));
        loses_applies = true;
        call = begin(other, "UpdateItem",
                     arena_text(&arena,
                                KEY("%zu") ",'UpdateExpression':'%s','ConditionExpression':'%s',"
                                           "'ExpressionAttributeValues':{':i':{'N':'1'}}}",
                                i, cases[i].update, cases[i].condition));
        assert_says(call, "InternalServerError");
        assert_int_equal(call->status, cases[i].status);
    }
}

// Idle terms end after a minute, which makes the next calls as slow as they can be.
static void a_transaction_that_waits_meets_its_deadline(void **state)
{
    (void)state;
    cluster_begin(5, 16, 250000);
    succeed(leader, "UpdateTable", create_index);
    for (uint32_t i = 0; i < 15; i++) {
        struct call *waiting, *holding;

        pass(125 * SECOND);
        waiting = begin(i % 5, "TransactWriteItems", put_both);
        pass((1 + i / 5) * SECOND / 2);
        holding = begin((i + 1) % 5, "UpdateItem", KEY("a") ",'UpdateExpression':'SET g = k'}");
        pass(2 * SECOND);
        assert_in_time(begin((i + 2) % 5, "TransactGetItems", get_both));
        assert_in_time(waiting);
        assert_in_time(holding);
        pass(5 * SECOND);
        succeed(waiting->node, waiting->operation, waiting->request);
        succeed(leader, "DeleteItem", KEY("a") "}");
    }
}

static struct call *ttl_set(bool is_enabled)
{
    return begin(leader, "UpdateTimeToLive",
                 arena_text(&arena,
                            TABLE ",'TimeToLiveSpecification':{'AttributeName':'e','Enabled':%s}}",
                            is_enabled ? "true" : "false"));
}

// The TTL setting changes during an update, while transactions keep queueing for the item.
static void a_write_that_must_renew_its_item_meets_its_deadline(void **state)
{
    (void)state;
    cluster_begin(3, 1, ROUND_US);
    succeed(other, "TransactWriteItems", add_to_both);
    for (uint32_t i = 0; i < 4; i++) {
        struct call *update;

        ttl_set(i % 2 == 0);
        update = begin(other, "UpdateItem", ADD("a"));
        while (!update->status) {
            begin(i < 2 ? leader : third, "TransactWriteItems", add_to_both);
            pass(ROUND_US / 2);
        }
        assert_says(update, "{}");
        pass(20 * SECOND);
    }
}

// A put gets the item late, and then has to renew it while the table's job wants to do the same.
static void a_queued_indexed_write_meets_its_deadline(void **state)
{
    (void)state;
    cluster_begin(3, 1, ROUND_US);
    succeed(leader, "UpdateTable", create_index);
    for (uint32_t i = 0; i < 30; i++) {
        struct call *queued[6];
        uint32_t written = 0;

        pass(20 * SECOND);
        for (uint32_t k = 0; k < 6; k++) {
            const char *put =
                arena_text(&arena, TABLE ",'Item':{'k':{'S':'a'},'g':{'S':'%u'}}}", 6 * i + k);

            queued[k] =
                k % 2 ? begin(third, "DeleteItem", KEY("a") "}") : begin(other, "PutItem", put);
            pass(i % 6 * SECOND / 10);
        }
        pass(i / 6 * SECOND / 2);
        ttl_set(i % 2 == 0);
        for (uint32_t k = 0; k < 6; k++) {
            assert_in_time(queued[k]);
            written += queued[k]->status == 200;
        }
        assert_true(written > 0);
    }
}

static void a_write_ends_although_its_table_keeps_changing(void **state)
{
    struct call *put;

    (void)state;
    cluster_begin(3, 1, ROUND_US);
    succeed(leader, "UpdateTable", create_index);
    pass(10 * SECOND);
    put = begin(other, "PutItem", PUT("a"));
    for (bool is_enabled = true; !put->status; is_enabled = !is_enabled)
        await(ttl_set(is_enabled));
    assert_says(put, "{}");
}

// The first owner returns while its substitute still has a forwarded write, so both want to lead.
static void leader_returns(void **state, bool is_partition)
{
    for (uint32_t i = 0; i < 24; i++) {
        struct call *puts[6];

        cluster_begin(3, 1, 300000);
        succeed(other, "PutItem", PUT("a"));
        succeed(third, "PutItem", PUT("a"));
        for (uint32_t node = 0; node < 3 && is_partition; node++) {
            net_cut(sim, leader, node, node != leader);
            net_cut(sim, node, leader, node != leader);
        }
        if (!is_partition)
            host_stop(sim, leader, HOST_KILLED);
        pass(is_partition ? 8 * SECOND : SECOND);
        for (uint32_t k = 0; k < 6; k++) {
            if (k == i % 3 && is_partition)
                net_heal(sim);
            else if (k == i % 3)
                host_start(sim, leader);
            puts[k] = begin(k % 2 ? other : third, "PutItem", PUT("a"));
            pass((2 + i / 3) * SECOND / 20);
        }
        for (uint32_t k = 0; k < 6; k++)
            assert_in_time(puts[k]);
        if (i < 23)
            cluster_end(state);
    }
}

static void a_substitute_gives_way_to_a_restarted_leader(void **state)
{
    leader_returns(state, false);
}

static void a_substitute_gives_way_after_a_partition(void **state)
{
    leader_returns(state, true);
}

#define TEST(name) cmocka_unit_test_teardown(name, cluster_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(writes_take_two_rounds_and_transactions_eight),
        TEST(a_table_is_replaced_while_a_node_is_down),
        TEST(a_transaction_on_a_deleted_table_does_not_restart),
        TEST(cached_descriptions_do_not_miss_a_new_index),
        TEST(a_paused_leader_does_not_write_to_a_deleted_table),
        TEST(a_transaction_does_not_straddle_the_deletion_of_a_table),
        TEST(writes_do_not_outlive_a_lost_description),
        TEST(a_corrupt_item_is_deleted_from_an_indexed_table),
        TEST(a_queued_indexed_write_meets_its_deadline),
        TEST(a_write_ends_although_its_table_keeps_changing),
        TEST(writes_follow_a_loaded_description),
        TEST(a_load_may_lose_its_coordinator_at_any_step),
        TEST(a_load_waits_for_a_stuck_write),
        TEST(a_change_reaches_many_shards),
        TEST(a_change_fails_while_a_write_is_stuck),
        TEST(an_unknown_outcome_is_retried_only_if_that_is_harmless),
        TEST(a_transaction_that_waits_meets_its_deadline),
        TEST(a_substitute_gives_way_to_a_restarted_leader),
        TEST(a_substitute_gives_way_after_a_partition),
        TEST(a_write_that_must_renew_its_item_meets_its_deadline)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
