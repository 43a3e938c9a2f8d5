// SPDX-License-Identifier: Apache-2.0
// Transactions over a store in memory. Many tests stop the coordinator after each possible number
// of steps, and let another node act meanwhile.
#include "base/err.h"
#include "base/ledger.h"
#include "node/data/item_mark.h"
#include "tests/lib/dynamo_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define A              "'TableName':'plain','Key':{'pk':{'S':'a'}}"
#define B              "'TableName':'plain','Key':{'pk':{'S':'b'}}"
#define C              "'TableName':'plain','Key':{'pk':{'S':'c'}}"
#define R              "'TableName':'ranged','Key':{'pk':{'S':'r'},'sk':{'N':'1'}}"
#define ITEM(pk, more) "'TableName':'plain','Item':{'pk':{'S':'" pk "'}" more "}"
#define ADD            ",'UpdateExpression':'ADD n :i','ExpressionAttributeValues':{':i':{'N':'1'}}"
#define ITEMS(list)    "{'TransactItems':[" list "]}"
#define ALL_OLD        ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"

// Counts a up, deletes b, creates c, and moves r from x to y in the index byO.
#define MOVE                                                                                       \
    "{'Update':{" A ADD "}},{'Delete':{" B "}},{'Put':{" ITEM(                                     \
        "c", ",'q':{'S':'new'}") "}},"                                                             \
                                 "{'Update':{" R ",'UpdateExpression':'SET o = "                   \
                                 ":o','ExpressionAttributeValues':{':o':{'S':'y'}}}}"

static const char move[] = "{'ClientRequestToken':'t','TransactItems':[" MOVE "]}";
static const char get_all[] = ITEMS("{'Get':{" A "}},{'Get':{" B "}},{'Get':{" C "}}");

// ---- tools --------------------------------------------------------------------------------------

static void write_says(struct dynamo_client *c, const char *body, const char *wanted)
{
    dynamo_client_assert(c, "TransactWriteItems", body, wanted);
}

static bool says(struct dynamo_client *c, const char *operation, const char *body, const char *text)
{
    return strstr(dynamo_client_ask(c, operation, body), text);
}

static void pass(struct dynamo_client *c, int seconds, bool is_keeper)
{
    for (int i = 0; i < 4 * seconds; i++) {
        c->memory.now_ms += 250;
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.now_ms = c->memory.now_ms,
                                                     .monotonic_ms = c->memory.now_ms,
                                                     .is_keeper = is_keeper});
        dynamo_client_drain(c);
    }
}

static int setup(void **state)
{
    struct dynamo_client *c;

    dynamo_client_setup(state);
    c = *state;
    dynamo_client_assert(c, "PutItem", "{" ITEM("a", ",'n':{'N':'1'},'e':{'N':'1700001000'}") "}",
                         "{}");
    dynamo_client_assert(c, "PutItem", "{" ITEM("b", ",'q':{'S':'old'}") "}", "{}");
    dynamo_client_assert(
        c, "PutItem", "{'TableName':'ranged','Item':{'pk':{'S':'r'},'sk':{'N':'1'},'o':{'S':'x'}}}",
        "{}");
    return 0;
}

// Whether `move` has taken effect. Every kind of read must agree on it.
static bool has_moved(struct dynamo_client *c)
{
    bool moved = says(c, "GetItem", "{" A "}", "'n':{'N':'2'}");

    dynamo_client_assert(c, "GetItem", "{" A "}", moved ? "'n':{'N':'2'}" : "'n':{'N':'1'}");
    assert_int_equal(says(c, "GetItem", "{" B "}", "Item"), !moved);
    assert_int_equal(
        says(c, "BatchGetItem", "{'RequestItems':{'plain':{'Keys':[{'pk':{'S':'c'}}]}}}", "new"),
        moved);
    dynamo_client_assert(c, "Scan", "{'TableName':'plain'}", "'ScannedCount':2");
    dynamo_client_assert(c, "Scan", "{'TableName':'plain'}", moved ? "'new'" : "'old'");
    dynamo_client_assert(c, "Query",
                         "{'TableName':'plain','KeyConditionExpression':'pk = :c',"
                         "'ExpressionAttributeValues':{':c':{'S':'c'}}}",
                         moved ? "'Count':1" : "'Count':0");
    dynamo_client_assert(c, "Scan", "{'TableName':'ranged','IndexName':'byO'}", "'Count':1");
    dynamo_client_assert(c, "Scan", "{'TableName':'ranged','IndexName':'byO'}",
                         moved ? "'y'" : "'x'");
    return moved;
}

// A coordinator whose questions the store does not see until it is thawed.
struct frozen {
    struct dynamo *dynamo;
    struct dynamo_memory memory; // only its pending questions
    bool had_ended;
};

static void pending_swap(struct dynamo_memory *a, struct dynamo_memory *b)
{
    struct dynamo_memory was = *a;

    a->pending = b->pending;
    a->pending_count = b->pending_count;
    a->pending_room = b->pending_room;
    b->pending = was.pending;
    b->pending_count = was.pending_count;
    b->pending_room = was.pending_room;
}

// Afterwards, the client talks to another node.
static struct frozen freeze(struct dynamo_client *c)
{
    struct frozen frozen = {.dynamo = c->dynamo, .had_ended = !c->memory.pending_count};

    pending_swap(&c->memory, &frozen.memory);
    c->dynamo = dynamo_new(&c->memory.store);
    return frozen;
}

static void thaw(struct dynamo_client *c, struct frozen *frozen)
{
    dynamo_free(c->dynamo);
    c->dynamo = frozen->dynamo;
    pending_swap(&c->memory, &frozen->memory);
    dynamo_memory_done(&frozen->memory);
    dynamo_client_drain(c);
}

static int refuse_all(struct dynamo_memory *memory, const struct dynamo_question *question,
                      void *what)
{
    (void)memory;
    (void)question;
    (void)what;
    return ERR_CLOSED;
}

static void kill_coordinator(struct dynamo_client *c, struct frozen *frozen)
{
    c->memory.before = refuse_all;
    thaw(c, frozen);
    c->memory.before = NULL;
}

// Calls `test` with `move` frozen after 0, 1, 2, ... steps, each time in a new store.
static void at_each_step(void (*prepare)(struct dynamo_client *c),
                         void (*test)(struct dynamo_client *c, struct frozen *frozen))
{
    bool has_ended = false;
    int steps;

    for (steps = 0; !has_ended; steps++) {
        struct dynamo_client *c;
        struct frozen frozen;
        void *state;

        setup(&state);
        c = state;
        if (prepare)
            prepare(c);
        c->status = 0;
        dynamo_client_begin(c, "TransactWriteItems", move);
        for (int i = 0; i < steps; i++)
            dynamo_memory_step(&c->memory);
        frozen = freeze(c);
        has_ended = frozen.had_ended;
        test(c, &frozen);
        dynamo_client_teardown(&state);
    }
    assert_true(steps > 15);
}

// ---- the API ------------------------------------------------------------------------------------

static void all_actions_take_effect(void **state)
{
    struct dynamo_client *c = *state;

    assert_false(has_moved(c));
    write_says(
        c, "{'ReturnConsumedCapacity':'TOTAL','TransactItems':[" MOVE "]}",
        "{'ConsumedCapacity':[{'TableName':'plain','CapacityUnits':6,'WriteCapacityUnits':6},"
        "{'TableName':'ranged','CapacityUnits':10,'WriteCapacityUnits':10}]}");
    assert_true(has_moved(c));
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 1);
    assert_int_equal(dynamo_memory_count(&c->memory, TRANSACT_BUCKET), 0);
    dynamo_client_assert(c, "TransactGetItems",
                         ITEMS("{'Get':{" A ",'ProjectionExpression':'n'}},{'Get':{" B "}},"
                               "{'Get':{" R ",'ProjectionExpression':'o'}}"),
                         "{'Responses':[{'Item':{'n':{'N':'2'}}},{},{'Item':{'o':{'S':'y'}}}]}");
    assert_int_equal(dynamo_memory_count(&c->memory, "$table."), 3);
}

static void a_repeated_transaction_reports_read_units(void **state)
{
    const char *request = "{'ReturnConsumedCapacity':'TOTAL','ClientRequestToken':'t',"
                          "'TransactItems':[{'Delete':{" A "}}]}";

    write_says(*state, request, "'CapacityUnits':2,'WriteCapacityUnits':2}]}");
    write_says(*state, request, "'CapacityUnits':2,'ReadCapacityUnits':2}]}");
}

#define NUMBER_KEY(n) "{'Delete':{'TableName':'plain','Key':{'pk':{'N':'" n "'}}}}"

static void the_first_invalid_key_cancels(void **state)
{
    write_says(*state, ITEMS(NUMBER_KEY("1") "," NUMBER_KEY("2")), "[ValidationError, None]");
    dynamo_client_assert(
        *state, "TransactGetItems",
        ITEMS("{'Get':{" A "}},{'Get':{'TableName':'plain','Key':{'q':{'S':'a'}}}}"),
        "[None, ValidationError]");
}

static void each_action_gets_its_reason(void **state)
{
    struct dynamo_client *c = *state;

    write_says(c,
               ITEMS("{'Put':{" ITEM(
                   "c", "") "}},"
                            "{'ConditionCheck':{" B ALL_OLD
                            ",'ConditionExpression':'attribute_exists(z)'}},"
                            "{'Update':{" A ",'UpdateExpression':'SET n = n + z'}},"
                            "{'Delete':{" R ",'ConditionExpression':'attribute_exists(z)'}}"),
               "#TransactionCanceledException','Message':'Transaction cancelled, please refer "
               "cancellation reasons for specific reasons [None, ConditionalCheckFailed, "
               "ValidationError, ConditionalCheckFailed]','CancellationReasons':[{'Code':'None'},"
               "{'Code':'ConditionalCheckFailed','Message':'The conditional request failed',"
               "'Item':{'pk':{'S':'b'},'q':{'S':'old'}}},{'Code':'ValidationError','Message':");
    assert_non_null(strstr((char *)c->body.data, "request failed'}]}"));
    assert_false(has_moved(c));
    assert_int_equal(dynamo_memory_count(&c->memory, "$table."), 3);
}

static void invalid_requests_write_nothing(void **state)
{
    static const char *const cases[][2] = {
        {ITEMS(""), "length greater than or equal to 1"},
        {ITEMS("{}"), "can only contain one of"},
        {ITEMS("{'Delete':{" A "},'Put':{" ITEM("c", "") "}}"), "can only contain one of"},
        {ITEMS("{'Delete':{" A "}},{'Put':{" ITEM("a", "") "}}"),
         "multiple operations on one item"},
        {ITEMS("{'Update':{" A "}}"), "updateExpression"},
        {ITEMS("{'ConditionCheck':{" A "}}"), "conditionExpression"},
        {ITEMS("{'Update':{" A ",'UpdateExpression':'REMOVE pk'}}"), "part of the key"},
        {ITEMS("{'Delete':{'TableName':'ranged','Key':{'pk':{'S':'a'}}}}"), "ValidationException"},
        {ITEMS(MOVE ",{'Delete':{'TableName':'none','Key':{}}}"), "ResourceNotFoundException"},
        {"{'ClientRequestToken':'1234567890123456789012345678901234567','TransactItems':[" MOVE
         "]}",
         "less than or equal to 36"},
    };
    struct dynamo_client *c = *state;
    uint64_t version = c->memory.version;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        write_says(c, cases[i][0], cases[i][1]);
    assert_int_equal(c->memory.version, version);
}

// `action` is a format with the item's number, and perhaps the width of a string.
static void many_say(struct dynamo_client *c, const char *action, int count, int size,
                     const char *wanted)
{
    struct buffer body = {0};

    buffer_add_format(&body, "{'TransactItems':[");
    for (int i = 0; i < count; i++) {
        bool puts = strcmp(action, "Put") == 0;

        buffer_add_format(&body, "%s{'%s':{'TableName':'plain','%s':{'pk':{'S':'k%d'}",
                          i ? "," : "", action, puts ? "Item" : "Key", i);
        if (puts)
            buffer_add_format(&body, ",'s':{'S':'%*s'}", size, "");
        buffer_add_format(&body, "}%s}}", strcmp(action, "Update") == 0 ? ADD : "");
    }
    buffer_add(&body, "]}", 3);
    dynamo_client_assert(c, strcmp(action, "Get") ? "TransactWriteItems" : "TransactGetItems",
                         (char *)body.data, wanted);
    buffer_done(&body);
}

static int count_bytes(struct dynamo_memory *memory, const struct dynamo_question *question,
                       void *what)
{
    (void)memory;
    *(size_t *)what += question->value.size;
    return 0;
}

static void limits_are_those_of_amazon(void **state)
{
    struct dynamo_client *c = *state;
    size_t written = 0;

    many_say(c, "Put", 101, 1, "less than or equal to 100");
    many_say(c, "Get", 101, 0, "less than or equal to 100");
    many_say(c, "Put", 1, 400 << 10, "Item size has exceeded");
    many_say(c, "Put", 100, 42000, "larger than 4 MB");
    many_say(c, "Put", 100, 41000, "{}");
    many_say(c, "Get", 100, 0, "'k99'");
    many_say(c, "Put", 1, 300000, "{}");
    many_say(c, "Get", 100, 0, "larger than 4 MB");
    many_say(c, "Put", 10, 400000, "{}");
    dynamo_client_assert(c, "DeleteItem", "{'TableName':'plain','Key':{'pk':{'S':'k99'}}}", "{}");
    c->memory.before = count_bytes;
    c->memory.what = &written;
    many_say(c, "Get", 100, 0, "larger than 4 MB"); // an absent item makes it write marks
    assert_in_range(written, 0, 3 * (4 << 20));     // two copies in a mark, and one to remove it
    many_say(c, "Update", 100, 0, "larger than 4 MB");
    many_say(c, "Delete", 100, 0, "{}");
    assert_int_equal(dynamo_memory_count(&c->memory, "$table."), 3);
}

static void a_token_counts_for_ten_minutes(void **state)
{
    struct dynamo_client *c = *state;
    const char *add = "{'ClientRequestToken':'t','TransactItems':[{'Update':{" A ADD "}}]}";

    write_says(c,
               "{'ClientRequestToken':'t','TransactItems':[{'Update':{" A ADD
               ",'ConditionExpression':'attribute_exists(z)'}}]}",
               "TransactionCanceledException");
    write_says(c, add, "{}");
    c->memory.now_ms += 599000;
    write_says(c,
               "{'TransactItems':[{'Update':{'Key':{'pk':{'S':'a'}}" ADD
               ",'TableName':'plain'}}],'ClientRequestToken':'t'}",
               "{}");
    write_says(c, move, "IdempotentParameterMismatchException");
    dynamo_client_assert(c, "GetItem", "{" A "}", "'n':{'N':'2'}");
    c->memory.now_ms += 2000;
    write_says(c, add, "{}");
    dynamo_client_assert(c, "GetItem", "{" A "}", "'n':{'N':'3'}");
}

static void other_requests_ask_no_more(void **state)
{
    static const struct {
        const char *operation, *body;
        uint64_t questions; // a write reads its table before and after
    } cases[] = {
        {"GetItem", "{" A "}", 1},
        {"PutItem", "{" ITEM("c", "") "}", 3},
        {"DeleteItem", "{" C "}", 3},
        {"UpdateItem", "{" A ADD "}", 4},
        {"TransactGetItems", ITEMS("{'Get':{" A "}},{'Get':{" B "}}"), 6},
    };
    struct dynamo_client *c = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t before = c->memory.asked;

        dynamo_client_ask(c, cases[i].operation, cases[i].body);
        assert_int_equal(c->status, 200);
        assert_int_equal(c->memory.asked - before, cases[i].questions);
    }
}

// ---- coordinators that die ----------------------------------------------------------------------

static void ttl_set(struct dynamo_client *c, const char *table, const char *enabled)
{
    char body[120];

    snprintf(body, sizeof body,
             "{'TableName':'%s','TimeToLiveSpecification':{'AttributeName':'e','Enabled':%s}}",
             table, enabled);
    dynamo_client_assert(c, "UpdateTimeToLive", body, "Enabled");
}

static void ttl_enable(struct dynamo_client *c)
{
    ttl_set(c, "plain", "true");
    pass(c, 3, true);
}

static void swept(struct dynamo_client *c, struct frozen *frozen)
{
    bool moved;

    kill_coordinator(c, frozen);
    moved = has_moved(c);
    assert_true(moved || !frozen->had_ended);
    pass(c, 40, true);
    assert_int_equal(dynamo_memory_count(&c->memory, TRANSACT_BUCKET), moved);
    assert_int_equal(dynamo_memory_count(&c->memory, "$table.plain"), 2);
    assert_int_equal(has_moved(c), moved);
    c->memory.now_ms += 1000000; // a mark would keep item a from expiring
    assert_int_equal(dynamo_memory_count(&c->memory, "$table."), 2);
}

static void the_sweeper_leaves_all_or_nothing(void **state)
{
    (void)state;
    at_each_step(ttl_enable, swept);
}

static void retried(struct dynamo_client *c, struct frozen *frozen)
{
    kill_coordinator(c, frozen);
    if (!says(c, "TransactWriteItems", move, "{}"))
        write_says(c, move, "TransactionInProgressException");
    c->memory.now_ms += 3000;
    write_says(c, move, "{}");
    assert_true(has_moved(c));
}

static void a_retry_takes_effect_once(void **state)
{
    (void)state;
    at_each_step(NULL, retried);
}

// A blind write must not replace the mark, and the coordinator must not undo that write.
static void overtaken(struct dynamo_client *c, struct frozen *frozen)
{
    c->status = 0;
    dynamo_client_begin(c, "PutItem", "{" ITEM("a", ",'n':{'N':'7'}") "}");
    dynamo_client_drain(c);
    pass(c, 1, false);
    if (c->status != 200)
        assert_non_null(strstr((char *)c->body.data, "TransactionConflictException"));
    pass(c, 2, false);
    dynamo_client_assert(c, "PutItem", "{" ITEM("a", ",'n':{'N':'7'}") "}", "{}");
    dynamo_client_assert(c, "DeleteItem", "{" B "}", "{}");
    if (says(c, "GetItem", "{" C "}", "new")) {
        thaw(c, frozen);
        dynamo_client_assert(c, "GetItem", "{" A "}", "'7'");
        return;
    }
    thaw(c, frozen);
    if (c->status == 200) {
        dynamo_client_assert(c, "GetItem", "{" A "}", "'8'");
        dynamo_client_assert(c, "GetItem", "{" C "}", "new");
    } else {
        dynamo_client_assert(c, "GetItem", "{" A "}", "'7'");
        assert_false(says(c, "GetItem", "{" C "}", "new"));
    }
}

static void writes_are_blocked_for_three_seconds(void **state)
{
    (void)state;
    at_each_step(NULL, overtaken);
}

static void stopped(struct dynamo_client *c, struct frozen *frozen)
{
    c->status = 0;
    dynamo_client_begin(c, "DeleteItem", "{" C "}");
    dynamo_client_drain(c);
    kill_coordinator(c, frozen);
    assert_int_not_equal(c->status, 0);
}

static void a_waiting_write_ends_with_its_node(void **state)
{
    (void)state;
    at_each_step(NULL, stopped);
}

// The store answers one question every 700 ms.
static void read_slowly(struct dynamo_client *c, struct frozen *frozen)
{
    kill_coordinator(c, frozen);
    c->memory.now_ms += 4000;
    c->status = 0;
    dynamo_client_begin(c, "TransactGetItems", get_all);
    for (uint64_t ms = 700; !c->status; ms += 700) {
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.monotonic_ms = ms});
        dynamo_memory_step(&c->memory);
    }
    assert_non_null(strstr((char *)c->body.data, "TransactionConflict"));
    dynamo_client_drain(c);
}

static void a_late_read_is_cancelled_in_time(void **state)
{
    (void)state;
    at_each_step(NULL, read_slowly);
}

static void a_silent_store_cannot_delay_the_response(void **state)
{
    struct dynamo_client *c = *state;

    c->status = 0;
    dynamo_client_begin(c, "UpdateItem", "{" A ADD "}");
    for (uint64_t ms = 250; ms < 10000; ms += 250)
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.monotonic_ms = ms});
    assert_int_equal(c->status, 400);
    assert_non_null(strstr((char *)c->body.data, "InternalServerError','message':'TIMEOUT"));
    c->status = 0;
    dynamo_client_drain(c);
    assert_int_equal(c->status, 0);
    assert_false(has_moved(c));
}

static void no_write_begins_after_its_deadline(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "UpdateTimeToLive",
                         "{'TableName':'ranged','TimeToLiveSpecification':"
                         "{'Enabled':true,'AttributeName':'e'}}",
                         "true");
    dynamo_client_assert(c, "GetItem", "{" R "}", "'x'");
    dynamo_client_begin(c, "UpdateItem",
                        "{" R ",'UpdateExpression':'SET e = :e',"
                        "'ExpressionAttributeValues':{':e':{'N':'1700001000'}}}");
    for (int i = 0; i < 2; i++) // the update reads, and is then giving its index entry an expiry
        assert_true(dynamo_memory_step(&c->memory));
    dynamo_client_begin(c, "TransactWriteItems", move);
    for (uint64_t ms = 250; ms < 10000; ms += 250)
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.monotonic_ms = ms});
    dynamo_client_drain(c);
    c->memory.now_ms += 2000000;
    assert_false(has_moved(c));
}

static void status_keep(void *who, const struct dynamo_response *response)
{
    *(int *)who = response->status;
}

static void a_wait_for_memory_counts_towards_the_deadline(void **state)
{
    struct dynamo_client *c = *state;
    struct dynamo_request late = {.target = slice_of_text("DynamoDB_20120810.ListTables"),
                                  .body = slice_of_text("{}"),
                                  .waited_ms = 5000};
    int status = c->status = 0;

    dynamo_client_begin(c, "UpdateItem", "{" A ADD "}");
    dynamo_begin(c->dynamo, &late, status_keep, &status);
    for (uint64_t ms = 250; ms < 5000; ms += 250)
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.monotonic_ms = ms});
    assert_int_equal(status, 500);
    assert_int_equal(c->status, 0);
    dynamo_client_drain(c);
}

static void late_calls_stay_charged_and_reads_are_throttled(void **state)
{
    struct dynamo_client *c = *state;
    struct ledger ledger = {.max = 1 << 20, .ceiling = 1 << 20};
    struct dynamo_request late = {.target = slice_of_text("DynamoDB_20120810.ListTables"),
                                  .body = slice_of_text("{}"),
                                  .weight = 5000};
    int status = 0;

    c->memory.store.account = &(struct account){.ledger = &ledger};
    dynamo_client_begin(c, "GetItem", "{" A "}");
    dynamo_begin(c->dynamo, &late, status_keep, &status);
    ledger.shortages++;
    for (uint64_t ms = 250; ms < 10000; ms += 250)
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.monotonic_ms = ms});
    assert_non_null(strstr((char *)c->body.data, "ProvisionedThroughputExceeded"));
    assert_int_equal(status, 500);
    assert_int_equal(ledger.used, late.weight);
    dynamo_client_drain(c);
    assert_int_equal(ledger.used, 0);
    c->memory.store.account = NULL;
}

static void a_busy_node_stops_reading_at_the_size_limit(void **state)
{
    struct dynamo_client *c = *state;
    struct buffer body = {0};

    buffer_add_format(&body, "{'TransactItems':[");
    for (int i = 0; i < 30; i++) {
        struct buffer put = {0};

        buffer_add_format(&put, "{'TableName':'plain','Item':{'pk':{'S':'%d'},'s':{'S':'%*s'}}}%c",
                          i, 400000, "", 0);
        dynamo_client_assert(c, "PutItem", (char *)put.data, "{}");
        buffer_add_format(&body, "%s{'Get':{'TableName':'plain','Key':{'pk':{'S':'%d'}}}}",
                          i ? "," : "", i);
        buffer_done(&put);
    }
    buffer_add(&body, "]}", 3);
    c->memory.asked = 0;
    for (int i = 0; i < 8; i++)
        dynamo_client_begin(c, "TransactGetItems", (char *)body.data);
    dynamo_client_drain(c);
    assert_non_null(strstr((char *)c->body.data, "larger than 4 MB"));
    assert_in_range(c->memory.asked, 8 * 11, 8 * 25);
    buffer_done(&body);
}

static void a_fast_clock_expires_no_item(void **state)
{
    struct dynamo_client *c = *state;

    ttl_enable(c);
    c->ahead_ms = 2000000;
    assert_false(has_moved(c));
    write_says(c, move, "{}");
    assert_true(has_moved(c));
}

// ---- tables that change -------------------------------------------------------------------------

static void indexed(struct dynamo_client *c, struct frozen *frozen)
{
    dynamo_client_assert(
        c, "UpdateTable",
        "{'TableName':'plain','AttributeDefinitions':[{'AttributeName':'q','AttributeType':'S'}],"
        "'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'byQ','Projection':{"
        "'ProjectionType':'ALL'},'KeySchema':[{'AttributeName':'q','KeyType':'HASH'}]}}]}",
        "byQ");
    pass(c, 6, true);
    thaw(c, frozen);
    dynamo_client_assert(c, "Scan", "{'TableName':'plain','IndexName':'byQ'}",
                         has_moved(c) ? "'new'" : "'old'");
}

// The keeper's first index check begins before the index exists, so only the backfill can help.
static void a_backfill_misses_no_item(void **state)
{
    (void)state;
    at_each_step(NULL, indexed);
}

static void ttl_disabled(struct dynamo_client *c, struct frozen *frozen)
{
    ttl_set(c, "plain", "false");
    pass(c, 6, true);
    thaw(c, frozen);
    c->memory.now_ms += 2000000;
    has_moved(c);
}

static void no_item_keeps_an_old_expiry(void **state)
{
    (void)state;
    at_each_step(ttl_enable, ttl_disabled);
}

static void r_put(struct dynamo_client *c, char o, int expiry)
{
    char body[160];

    snprintf(body, sizeof body,
             "{'TableName':'ranged','Item':{'pk':{'S':'r'},'sk':{'N':'1'},'o':{'S':'%c'},"
             "'e':{'N':'%d'}}}",
             o, expiry);
    dynamo_client_assert(c, "PutItem", body, "{}");
}

static void r_expires(struct dynamo_client *c)
{
    ttl_set(c, "ranged", "true");
    pass(c, 3, true);
    r_put(c, 'x', 1700001000);
}

static void extended(struct dynamo_client *c, struct frozen *frozen)
{
    pass(c, 4, false);
    r_put(c, 'y', 1700009000);
    thaw(c, frozen);
    c->memory.now_ms += 2000000;
    dynamo_client_assert(c, "Scan", "{'TableName':'ranged','IndexName':'byO'}", "'Count':1");
}

static void a_late_put_shortens_no_entry(void **state)
{
    (void)state;
    at_each_step(r_expires, extended);
}

static void deleted(struct dynamo_client *c, struct frozen *frozen)
{
    dynamo_client_assert(c, "DeleteTable", "{'TableName':'ranged'}", "DELETING");
    thaw(c, frozen);
    assert_int_equal(dynamo_memory_count(&c->memory, "$table.ranged"), 0);
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 0);
    if (c->status == 200)
        assert_int_equal(says(c, "GetItem", "{" A "}", "'2'"),
                         says(c, "GetItem", "{" C "}", "new"));
    else
        dynamo_client_assert(c, "GetItem", "{" A "}", "'n':{'N':'1'}");
}

static void a_deleted_table_keeps_nothing(void **state)
{
    (void)state;
    at_each_step(NULL, deleted);
}

// ---- snapshots ----------------------------------------------------------------------------------

// Before each read of b or c, moves the item to the other key if it is there.
static int chase(struct dynamo_memory *memory, const struct dynamo_question *question, void *what)
{
    static const char *const moves[] = {
        ITEMS("{'Delete':{" B ",'ConditionExpression':'attribute_exists(pk)'}},"
              "{'Put':{" ITEM("c", "") "}}"),
        ITEMS("{'Delete':{" C ",'ConditionExpression':'attribute_exists(pk)'}},"
              "{'Put':{" ITEM("b", "") "}}")};
    struct dynamo_client *c = what;
    struct frozen frozen;

    if (question->verb != DYNAMO_GET || !slice_is(question->bucket, "$table.plain"))
        return 0;
    memory->before = NULL;
    frozen = freeze(c);
    dynamo_client_ask(c, "TransactWriteItems",
                      moves[question->group.data[question->group.size - 1] == 'c']);
    dynamo_free(c->dynamo);
    c->dynamo = frozen.dynamo;
    pending_swap(memory, &frozen.memory);
    dynamo_memory_done(&frozen.memory);
    memory->before = chase;
    return 0;
}

static void an_item_that_moves_is_not_missed(void **state)
{
    struct dynamo_client *c = *state;
    int snapshots = 0;

    c->memory.before = chase;
    c->memory.what = c;
    for (int i = 0; i < 20; i++) {
        dynamo_client_ask(c, "TransactGetItems", ITEMS("{'Get':{" B "}},{'Get':{" C "}}"));
        assert_string_not_equal((char *)c->body.data, "{'Responses':[{},{}]}");
        assert_null(strstr((char *)c->body.data, "}}},{'Item'"));
        snapshots += c->status == 200;
    }
    assert_true(snapshots > 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, dynamo_client_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(all_actions_take_effect),
                                       TEST(each_action_gets_its_reason),
                                       TEST(a_repeated_transaction_reports_read_units),
                                       TEST(the_first_invalid_key_cancels),
                                       TEST(invalid_requests_write_nothing),
                                       TEST(limits_are_those_of_amazon),
                                       TEST(a_token_counts_for_ten_minutes),
                                       TEST(other_requests_ask_no_more),
                                       TEST(a_silent_store_cannot_delay_the_response),
                                       TEST(no_write_begins_after_its_deadline),
                                       TEST(a_wait_for_memory_counts_towards_the_deadline),
                                       TEST(late_calls_stay_charged_and_reads_are_throttled),
                                       TEST(a_busy_node_stops_reading_at_the_size_limit),
                                       TEST(a_fast_clock_expires_no_item),
                                       cmocka_unit_test(the_sweeper_leaves_all_or_nothing),
                                       cmocka_unit_test(a_retry_takes_effect_once),
                                       cmocka_unit_test(writes_are_blocked_for_three_seconds),
                                       cmocka_unit_test(a_waiting_write_ends_with_its_node),
                                       cmocka_unit_test(a_late_read_is_cancelled_in_time),
                                       cmocka_unit_test(a_backfill_misses_no_item),
                                       cmocka_unit_test(no_item_keeps_an_old_expiry),
                                       cmocka_unit_test(a_late_put_shortens_no_entry),
                                       cmocka_unit_test(a_deleted_table_keeps_nothing),
                                       TEST(an_item_that_moves_is_not_missed)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
