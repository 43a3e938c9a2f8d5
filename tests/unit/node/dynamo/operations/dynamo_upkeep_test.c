// SPDX-License-Identifier: Apache-2.0
// What the DynamoDB API guarantees across nodes: two front ends over one store, of which one may
// stop, lag behind or do the background work.
#include "base/err.h"
#include "node/dynamo/operations/operation.h"
#include "tests/lib/dynamo_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define PLAIN_KEY  "{'TableName':'plain','Key':{'pk':{'S':'a'}}"
#define RANGED_KEY "{'TableName':'ranged','Key':{'pk':{'S':'a'},'sk':{'N':'1'}}"
#define ADD        ",'UpdateExpression':'ADD n :i','ExpressionAttributeValues':{':i':{'N':'1'}}"

static const char put_plain[] = "{'TableName':'plain','Item':{'pk':{'S':'a'},'q':{'S':'x'}}}";
static const char put_ranged[] =
    "{'TableName':'ranged','Item':{'pk':{'S':'a'},'sk':{'N':'1'},'o':{'S':'x'}}}";
static const char scan_by_o[] = "{'TableName':'ranged','IndexName':'byO'}";
static const char scan_by_q[] = "{'TableName':'plain','IndexName':'byQ'}";
static const char create_by_q[] =
    "{'TableName':'plain','AttributeDefinitions':[{'AttributeName':'q','AttributeType':'S'}],"
    "'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'byQ','Projection':{'ProjectionType':"
    "'ALL'},'KeySchema':[{'AttributeName':'q','KeyType':'HASH'}]}}]}";

// ---- tools --------------------------------------------------------------------------------------

static void restart(struct dynamo_client *c)
{
    dynamo_free(c->dynamo);
    c->dynamo = dynamo_new(&c->memory.store);
}

static void on_another_node(struct dynamo_client *c, void (*act)(struct dynamo_client *c))
{
    struct dynamo *first = c->dynamo;

    c->dynamo = dynamo_new(&c->memory.store);
    act(c);
    dynamo_free(c->dynamo);
    c->dynamo = first;
}

// Something that happens before the questions of one verb about one bucket are carried out.
struct trap {
    enum dynamo_verb verb;
    const char *bucket;
    int skip; // questions that pass first
    int err;  // of all further ones; 0: the next one waits for `meanwhile`
    void (*meanwhile)(struct dynamo_client *c);
    struct dynamo_client *client;
    bool releases; // the last trapped question released its lock
};

static int spring(struct dynamo_memory *memory, const struct dynamo_question *question, void *what)
{
    struct trap *trap = what;

    if (question->verb != trap->verb || !slice_is(question->bucket, trap->bucket) ||
        trap->skip-- > 0)
        return 0;
    trap->releases = question->lock.releases;
    if (trap->meanwhile) {
        memory->before = NULL;
        on_another_node(trap->client, trap->meanwhile);
    }
    return trap->err;
}

static void set(struct dynamo_client *c, struct trap *trap)
{
    c->memory.before = trap ? spring : NULL;
    c->memory.what = trap;
    if (trap)
        trap->client = c;
}

// ---- unparsable items ---------------------------------------------------------------------------

static void garbled(void *who, const struct dynamo_answer *answer)
{
    (void)who;
    assert_int_equal(answer->err, 0);
}

// Overwrites the item that is about to be written, as a native put could.
static int garble(struct dynamo_memory *memory, const struct dynamo_question *question, void *what)
{
    struct dynamo_question put = *question;

    (void)what;
    if (put.verb != DYNAMO_PUT || !slice_is(put.bucket, "$table.ranged"))
        return 0;
    put.condition = DYNAMO_ALWAYS;
    put.value = slice_of_text("no item");
    put.then = garbled;
    memory->before = NULL;
    memory->store.ask(&memory->store, &put);
    return 0;
}

static void only_a_blind_delete_removes_an_unparsable_item(void **state)
{
    struct dynamo_client *c = *state;

    c->memory.before = garble;
    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    dynamo_client_assert(c, "DeleteItem", RANGED_KEY ",'ReturnValues':'ALL_OLD'}", "DAMAGED");
    dynamo_client_assert(c, "DeleteItem", RANGED_KEY "}", "{}");
    assert_int_equal(dynamo_memory_count(&c->memory, "$table.ranged"), 0);
}

// ---- incarnations of a table --------------------------------------------------------------------

static void recreate(struct dynamo_client *c)
{
    dynamo_client_assert(c, "DeleteTable", "{'TableName':'plain'}", "DELETING");
    dynamo_client_assert(c, "CreateTable",
                         "{'TableName':'plain','BillingMode':'PAY_PER_REQUEST',"
                         "'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}],"
                         "'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}]}",
                         "CREATING");
}

static void recreate_and_put(struct dynamo_client *c)
{
    recreate(c);
    dynamo_client_assert(c, "PutItem", put_plain, "{}");
}

static void assert_has_item(struct dynamo_client *c)
{
    dynamo_client_assert(c, "GetItem", PLAIN_KEY ",'ConsistentRead':true}", "'Item'");
}

static void a_cached_description_is_not_trusted(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "GetItem", PLAIN_KEY "}", "{}");
    on_another_node(c, recreate);
    dynamo_client_assert(c, "PutItem", put_plain, "{}");
    on_another_node(c, assert_has_item);
    on_another_node(c, recreate_and_put);
    assert_has_item(c);
}

static void a_write_into_a_deleted_table_is_not_acknowledged(void **state)
{
    struct dynamo_client *c = *state;

    set(c, &(struct trap){DYNAMO_PUT, "$table.plain", .meanwhile = recreate});
    dynamo_client_assert(c, "PutItem", put_plain, "the table was deleted meanwhile");
    assert_int_equal(dynamo_memory_count(&c->memory, "$table.plain"), 0);
}

static void protect(struct dynamo_client *c)
{
    dynamo_client_assert(c, "UpdateTable", "{'TableName':'plain','DeletionProtectionEnabled':true}",
                         "UPDATING");
}

static void deletion_protection_wins_a_race(void **state)
{
    struct dynamo_client *c = *state;

    set(c, &(struct trap){DYNAMO_DELETE, "$tables", .meanwhile = protect});
    dynamo_client_assert(c, "DeleteTable", "{'TableName':'plain'}", "ValidationException");
}

static void concurrent_writes_share_reads_of_the_description(void **state)
{
    struct dynamo_client *c = *state;
    uint64_t before = c->memory.asked;

    for (int i = 0; i < 100; i++)
        dynamo_client_begin(c, "PutItem", put_plain);
    dynamo_client_drain(c);
    assert_in_range(c->memory.asked - before, 102, 120);
}

// ---- unknown outcomes ---------------------------------------------------------------------------

static void only_a_repeatable_write_gets_a_retryable_status(void **state)
{
    static const struct {
        const char *operation, *body;
        int err, status;
    } rows[] = {
        {"UpdateItem", PLAIN_KEY ADD "}", ERR_TIMEOUT, 400},
        {"UpdateItem", PLAIN_KEY ADD "}", ERR_CLOSED, 400},
        {"UpdateItem", PLAIN_KEY ADD "}", ERR_UNAVAILABLE, 500},
        {"UpdateItem", PLAIN_KEY ADD ",'ConditionExpression':'attribute_not_exists(n)'}",
         ERR_TIMEOUT, 500},
        {"UpdateItem",
         PLAIN_KEY ",'UpdateExpression':'SET n = :i','ExpressionAttributeValues':{':i':{'N':'1'}}}",
         ERR_TIMEOUT, 500},
        {"PutItem", put_plain, ERR_TIMEOUT, 500},
    };
    struct dynamo_client *c = *state;

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        set(c, &(struct trap){DYNAMO_PUT, "$table.plain", .err = rows[i].err});
        dynamo_client_assert(c, rows[i].operation, rows[i].body, "InternalServerError");
        assert_int_equal(c->status, rows[i].status);
    }
    set(c, &(struct trap){DYNAMO_GET, "$tables", .skip = 1, .err = ERR_OVERLOADED});
    dynamo_client_assert(c, "UpdateItem", PLAIN_KEY ADD "}", "may have taken effect");
    assert_int_equal(c->status, 400);
}

static void a_batch_does_not_call_an_unknown_outcome_unprocessed(void **state)
{
    struct dynamo_client *c = *state;

    set(c, &(struct trap){DYNAMO_PUT, "$table.plain", .skip = 1, .err = ERR_TIMEOUT});
    dynamo_client_assert(c, "BatchWriteItem",
                         "{'RequestItems':{'plain':[{'PutRequest':{'Item':{'pk':{'S':'a'}}}},"
                         "{'PutRequest':{'Item':{'pk':{'S':'b'}}}}]}}",
                         "InternalServerError");
}

// ---- indexes ------------------------------------------------------------------------------------

static void put_and_delete(struct dynamo_client *c)
{
    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    dynamo_client_assert(c, "DeleteItem", RANGED_KEY "}", "{}");
}

static void a_slow_creator_keeps_its_index_entry(void **state)
{
    struct dynamo_client *c = *state;

    set(c, &(struct trap){DYNAMO_PUT, "$table.ranged", .meanwhile = put_and_delete});
    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    dynamo_client_assert(c, "Scan", scan_by_o, "'Count':1");
}

static void backfill(struct dynamo_client *c)
{
    dynamo_client_assert(c, "UpdateTable", create_by_q, "CREATING");
    dynamo_client_keep(c, 4);
    dynamo_client_assert(c, "Scan", scan_by_q, "'Count':0");
}

static void a_slow_writer_enters_an_index_that_was_backfilled_meanwhile(void **state)
{
    struct dynamo_client *c = *state;

    set(c, &(struct trap){DYNAMO_PUT, "$table.plain", .meanwhile = backfill});
    dynamo_client_assert(c, "PutItem", put_plain, "{}");
    dynamo_client_assert(c, "Scan", scan_by_q, "'Count':1");
}

static void drop_index(struct dynamo_client *c)
{
    dynamo_client_assert(c, "UpdateTable",
                         "{'TableName':'plain','GlobalSecondaryIndexUpdates':"
                         "[{'Delete':{'IndexName':'byQ'}}]}",
                         "DELETING");
    dynamo_client_keep(c, 4);
}

static void recreate_index(struct dynamo_client *c)
{
    drop_index(c);
    backfill(c);
}

static void drop_index_and_refuse_writes(struct dynamo_client *c)
{
    static struct trap trap = {DYNAMO_PUT, "$table.plain", .err = ERR_UNAVAILABLE};

    drop_index(c);
    set(c, &trap);
}

static void a_write_renews_for_a_recreated_index_but_not_for_a_deleted_one(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "UpdateItem", PLAIN_KEY ADD "}", "{}");
    backfill(c);
    set(c, &(struct trap){DYNAMO_PUT, "$table.plain", .meanwhile = recreate_index});
    dynamo_client_assert(c, "PutItem", put_plain, "{}");
    dynamo_client_assert(c, "Scan", scan_by_q, "'Count':1");
    set(c, &(struct trap){DYNAMO_PUT, "$table.plain", .meanwhile = drop_index_and_refuse_writes});
    dynamo_client_assert(c, "PutItem", put_plain, "{}");
}

// Fails if a request asks for an item's lock after it has released one.
static int lock_watch(struct dynamo_memory *memory, const struct dynamo_question *question,
                      void *what)
{
    bool *is_released = what;

    (void)memory;
    assert_false(question->lock.mode && *is_released);
    *is_released |= question->lock.releases;
    return 0;
}

static void assert_indexed_in_one_turn(struct dynamo_client *c)
{
    bool is_released = false;

    c->memory.before = lock_watch;
    c->memory.what = &is_released;
    dynamo_client_drain(c);
    set(c, NULL);
    assert_true(is_released);
    assert_int_equal(c->status, 200);
    assert_int_equal(dynamo_memory_count(&c->memory, "$index.plain.byQ"), 1);
}

static const char set_q[] =
    PLAIN_KEY ",'UpdateExpression':'SET q = :q','ExpressionAttributeValues':{':q':{'S':'x'}}}";

static void an_outdated_description_costs_no_second_turn(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "GetItem", PLAIN_KEY "}", "{}");
    on_another_node(c, backfill);
    dynamo_client_begin(c, "UpdateItem", set_q);
    assert_indexed_in_one_turn(c);
}

static void a_slow_write_renews_its_item_in_the_same_turn(void **state)
{
    struct trap trap = {DYNAMO_PUT, "$table.plain", .meanwhile = backfill};
    struct dynamo_client *c = *state;

    dynamo_client_begin(c, "UpdateItem", set_q);
    for (uint64_t ms = 250; ms < 5000; ms += 250)
        dynamo_tick(c->dynamo, &(struct dynamo_duty){.monotonic_ms = ms});
    set(c, &trap);
    while (c->memory.before)
        assert_true(dynamo_memory_step(&c->memory));
    assert_false(trap.releases);
    assert_indexed_in_one_turn(c);
}

static void backfill_survives_failures_and_the_death_of_its_node(void **state)
{
    struct dynamo_client *c = *state;
    char body[100];

    for (int i = 0; i < 1000; i++) { // several pages
        snprintf(body, sizeof body, "{'TableName':'plain','Item':{'pk':{'S':'%d'},'q':{'S':'x'}}}",
                 i);
        dynamo_client_ask(c, "PutItem", body);
    }
    dynamo_client_assert(c, "UpdateTable", create_by_q, "CREATING");
    for (int life = 0; life < 2; life++) {
        restart(c);
        set(c, &(struct trap){DYNAMO_PUT, "$index.plain.byQ", .skip = 700, .err = ERR_TIMEOUT});
        dynamo_client_keep(c, 4);
        dynamo_client_assert(c, "Scan", scan_by_q, "backfilling");
    }
    set(c, NULL);
    dynamo_client_keep(c, 2);
    dynamo_client_assert(c, "Scan", scan_by_q, "'Count':1000");
}

static void delete_by_q(struct dynamo_client *c)
{
    dynamo_client_assert(
        c, "UpdateTable",
        "{'TableName':'plain','GlobalSecondaryIndexUpdates':[{'Delete':{'IndexName':'byQ'}}]}",
        "DELETING");
}

static void backfill_does_not_revive_a_deleted_index(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_ask(c, "PutItem", put_plain);
    dynamo_client_ask(c, "UpdateTable", create_by_q);
    set(c, &(struct trap){DYNAMO_PUT, "$index.plain.byQ", .meanwhile = delete_by_q});
    dynamo_client_keep(c, 8);
    dynamo_client_assert(c, "Scan", scan_by_q, "does not have the specified index");
    assert_int_equal(dynamo_memory_count(&c->memory, "$index.plain"), 0);
}

static void a_job_leaves_no_entry_of_a_deleted_table(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_ask(c, "PutItem", put_plain);
    dynamo_client_ask(c, "UpdateTable", create_by_q);
    set(c, &(struct trap){DYNAMO_PUT, "$index.plain.byQ", .meanwhile = recreate});
    dynamo_client_keep(c, 4);
    assert_null(c->memory.before);
    assert_int_equal(dynamo_memory_count(&c->memory, "$index.plain"), 0);
}

static void no_answer(void *who, const struct dynamo_answer *answer)
{
    (void)who;
    assert_int_equal(answer->err, 0);
}

static void entries_lose(void *who, const struct dynamo_answer *answer)
{
    struct dynamo_store *store = who;

    for (uint32_t i = 0; i < answer->count; i += 2)
        store->ask(store, &(struct dynamo_question){.verb = DYNAMO_DELETE,
                                                    .bucket = slice_of_text("$index.ranged.byO"),
                                                    .group = answer->records[i].group,
                                                    .rest = answer->records[i].rest,
                                                    .then = no_answer});
}

static void the_background_check_repairs_an_index(void **state)
{
    struct dynamo_client *c = *state;
    struct dynamo_store *store = &c->memory.store;
    uint64_t version;

    dynamo_client_fill(c);
    dynamo_client_keep(c, 2);
    store->ask(store, &(struct dynamo_question){.verb = DYNAMO_WALK,
                                                .bucket = slice_of_text("$index.ranged.byO"),
                                                .size_max = UINT32_MAX,
                                                .then = entries_lose,
                                                .who = store});
    dynamo_client_drain(c);
    set(c, &(struct trap){DYNAMO_PUT, "$table.ranged", .err = ERR_UNAVAILABLE});
    // Both leave an entry behind. The one without an item stays, since a load may add the item.
    dynamo_client_assert(c, "PutItem", put_ranged, "UNAVAILABLE");
    dynamo_client_assert(
        c, "PutItem",
        "{'TableName':'ranged','Item':{'pk':{'S':'p0'},'sk':{'N':'1'},'o':{'S':'x'}}}",
        "UNAVAILABLE");
    set(c, NULL);
    dynamo_client_assert(c, "Scan", scan_by_o, "'Count':10");
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 12);
    dynamo_client_keep(c, 62);
    dynamo_client_assert(c, "Scan", scan_by_o, "'Count':20");
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 21);
    version = c->memory.version;
    dynamo_client_keep(c, 62);
    assert_int_equal(c->memory.version, version); // a correct index is not written to
}

static void remove_pending_entry(struct dynamo_client *c)
{
    size_t before = dynamo_memory_count(&c->memory, "$index.");

    dynamo_client_keep(c, 2);
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), before - 1);
}

static void the_check_does_not_cost_a_slow_writer_its_entry(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    set(c, &(struct trap){DYNAMO_PUT, "$table.ranged", .meanwhile = remove_pending_entry});
    dynamo_client_assert(c, "UpdateItem",
                         RANGED_KEY ",'UpdateExpression':'SET o = :o',"
                                    "'ExpressionAttributeValues':{':o':{'S':'y'}}}",
                         "{}");
    dynamo_client_assert(c, "Scan", scan_by_o, "'o':{'S':'y'}");
}

static void delete_ranged(struct dynamo_client *c)
{
    dynamo_client_assert(c, "DeleteItem", RANGED_KEY "}", "{}");
}

static void the_check_leaves_no_entry_of_an_item_deleted_meanwhile(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    set(c, &(struct trap){DYNAMO_PUT, "$index.ranged.byO", .meanwhile = delete_ranged});
    dynamo_client_keep(c, 2);
    assert_null(c->memory.before);
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 0);
}

static void change_q(struct dynamo_client *c)
{
    dynamo_client_assert(c, "PutItem",
                         "{'TableName':'plain','Item':{'pk':{'S':'a'},'q':{'S':'y'}}}", "{}");
}

static void backfill_leaves_no_entry_of_an_index_key_changed_meanwhile(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_ask(c, "PutItem", put_plain);
    dynamo_client_ask(c, "UpdateTable", create_by_q);
    set(c, &(struct trap){DYNAMO_PUT, "$index.plain.byQ", .meanwhile = change_q});
    dynamo_client_keep(c, 4);
    dynamo_client_assert(c, "Scan", scan_by_q, "'q':{'S':'y'}");
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 1);
}

static void put_ranged_again(struct dynamo_client *c)
{
    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
}

static void delete_and_put_late(struct dynamo_client *c)
{
    static struct trap late = {DYNAMO_DELETE, "$index.ranged.byO", .meanwhile = put_ranged_again};

    delete_ranged(c);
    set(c, &late);
}

static void the_check_keeps_the_entry_of_an_item_created_again(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    set(c, &(struct trap){DYNAMO_PUT, "$index.ranged.byO", .meanwhile = delete_and_put_late});
    dynamo_client_keep(c, 2);
    assert_null(c->memory.before);
    dynamo_client_assert(c, "Scan", scan_by_o, "'Count':1");
}

// ---- TTL and the schedule of jobs ---------------------------------------------------------------

static void ttl_remove(void *who, const struct dynamo_answer *answer)
{
    struct dynamo_store *store = who;
    struct place place = place_of_table(slice_of_text("plain"));
    struct dynamo_question question = operation_question(DYNAMO_PUT, &place);
    struct arena arena = {0};
    struct buffer text = {0};
    struct json *record;

    assert_int_equal(json_read(&arena, answer->value, &record), 0);
    json_write_changed(record, &(struct json_change){.name = "TimeToLive"}, 1, &text);
    question.value = buffer_slice(&text);
    question.then = no_answer;
    store->ask(store, &question);
    buffer_done(&text);
    arena_done(&arena);
}

// Release 0.2 changes no other member of the description.
static void disable_ttl_as_release_0_2(struct dynamo_client *c)
{
    struct place place = place_of_table(slice_of_text("plain"));
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);

    question.then = ttl_remove;
    question.who = &c->memory.store;
    c->memory.store.ask(&c->memory.store, &question);
    dynamo_client_drain(c);
}

static void a_job_expires_no_item_after_an_older_node_disables_ttl(void **state)
{
    struct dynamo_client *c = *state;

    dynamo_client_ask(c, "PutItem",
                      "{'TableName':'plain','Item':{'pk':{'S':'a'},'until':{'N':'1699999999'}}}");
    set(c, &(struct trap){DYNAMO_WALK, "$table.plain", .meanwhile = disable_ttl_as_release_0_2});
    dynamo_client_ask(
        c, "UpdateTimeToLive",
        "{'TableName':'plain','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'until'}}");
    dynamo_client_keep(c, 4);
    dynamo_client_assert(c, "DescribeTimeToLive", "{'TableName':'plain'}", "DISABLED");
    assert_has_item(c);
}

static uint64_t questions_in(struct dynamo_client *c, int seconds)
{
    uint64_t before = c->memory.asked;

    dynamo_client_keep(c, seconds);
    return c->memory.asked - before;
}

static void the_search_for_jobs_pauses_only_between_passes_and_after_errors(void **state)
{
    struct dynamo_client *c = *state;
    char body[250];

    dynamo_client_keep(c, 2); // the check of indexes now pauses for a minute
    assert_int_equal(questions_in(c, 4), 4);
    for (int i = 0; i < 1000; i++) { // several pages
        snprintf(body, sizeof body,
                 "{'TableName':'table%d','BillingMode':'PAY_PER_REQUEST',"
                 "'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}],"
                 "'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}]}",
                 i);
        dynamo_client_assert(c, "CreateTable", body, "CREATING");
    }
    assert_in_range(questions_in(c, 4), 10, 16);
    set(c, &(struct trap){DYNAMO_RANGE, "$tables", .err = ERR_TIMEOUT});
    assert_int_equal(questions_in(c, 4), 4);
}

static void items_outlive_a_disabled_ttl_after_its_node_dies(void **state)
{
    static const char spec[] =
        "{'TableName':'plain','TimeToLiveSpecification':{'Enabled':%s,'AttributeName':'until'}}";
    struct dynamo_client *c = *state;
    char body[200];

    snprintf(body, sizeof body, spec, "true");
    dynamo_client_ask(c, "UpdateTimeToLive", body);
    dynamo_client_ask(c, "PutItem",
                      "{'TableName':'plain','Item':{'pk':{'S':'a'},'until':{'N':'1700000010'}}}");
    set(c, &(struct trap){DYNAMO_WALK, "$table.plain", .err = ERR_SHUTDOWN});
    snprintf(body, sizeof body, spec, "false");
    dynamo_client_assert(c, "UpdateTimeToLive", body, "'Enabled':false");
    set(c, NULL);
    restart(c);
    dynamo_client_keep(c, 20);
    assert_has_item(c);
}

static void assert_checks_after_a_minute(struct dynamo_client *c)
{
    dynamo_client_keep(c, 4);
    set(c, &(struct trap){DYNAMO_WALK, "$table.ranged", .meanwhile = put_ranged_again});
    dynamo_client_keep(c, 50);
    assert_non_null(c->memory.before);
    dynamo_client_keep(c, 12);
    assert_null(c->memory.before);
}

static void a_loss_of_leadership_does_not_postpone_the_next_check(void **state)
{
    struct dynamo_client *c = *state;

    for (int i = 0; i < 400; i++) {
        c->memory.now_ms += 250;
        dynamo_tick(c->dynamo,
                    &(struct dynamo_duty){.monotonic_ms = c->memory.now_ms, .is_keeper = i == 0});
        dynamo_client_drain(c);
    }
    assert_checks_after_a_minute(c);
}

static void an_outage_does_not_postpone_the_next_check(void **state)
{
    struct dynamo_client *c = *state;

    set(c, &(struct trap){DYNAMO_WALK, "$table.ranged", .err = ERR_UNAVAILABLE});
    dynamo_client_keep(c, 100);
    set(c, &(struct trap){DYNAMO_RANGE, "$tables", .err = ERR_UNAVAILABLE});
    dynamo_client_keep(c, 100);
    set(c, NULL);
    assert_checks_after_a_minute(c);
}

static void only_a_stored_item_shortens_the_life_of_its_entry(void **state)
{
    static const char expire[] =
        RANGED_KEY ",'UpdateExpression':'SET e = :e',"
                   "'ExpressionAttributeValues':{':e':{'N':'1700000010'}}}";
    struct dynamo_client *c = *state;

    dynamo_client_ask(
        c, "UpdateTimeToLive",
        "{'TableName':'ranged','TimeToLiveSpecification':{'Enabled':true,'AttributeName':'e'}}");
    dynamo_client_assert(c, "PutItem", put_ranged, "{}");
    set(c, &(struct trap){DYNAMO_PUT, "$table.ranged", .err = ERR_UNAVAILABLE});
    dynamo_client_assert(c, "UpdateItem", expire, "UNAVAILABLE");
    set(c, NULL);
    c->memory.now_ms += 20000;
    dynamo_client_assert(c, "Scan", scan_by_o, "'Count':1");
    dynamo_client_assert(c, "UpdateItem", expire, "{}");
    assert_int_equal(dynamo_memory_count(&c->memory, "$index."), 0);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, dynamo_client_setup, dynamo_client_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cached_description_is_not_trusted),
        TEST(only_a_blind_delete_removes_an_unparsable_item),
        TEST(a_write_into_a_deleted_table_is_not_acknowledged),
        TEST(deletion_protection_wins_a_race),
        TEST(concurrent_writes_share_reads_of_the_description),
        TEST(only_a_repeatable_write_gets_a_retryable_status),
        TEST(a_batch_does_not_call_an_unknown_outcome_unprocessed),
        TEST(a_slow_creator_keeps_its_index_entry),
        TEST(a_slow_writer_enters_an_index_that_was_backfilled_meanwhile),
        TEST(an_outdated_description_costs_no_second_turn),
        TEST(a_write_renews_for_a_recreated_index_but_not_for_a_deleted_one),
        TEST(a_slow_write_renews_its_item_in_the_same_turn),
        TEST(backfill_survives_failures_and_the_death_of_its_node),
        TEST(backfill_does_not_revive_a_deleted_index),
        TEST(a_job_leaves_no_entry_of_a_deleted_table),
        TEST(the_background_check_repairs_an_index),
        TEST(the_check_does_not_cost_a_slow_writer_its_entry),
        TEST(the_check_leaves_no_entry_of_an_item_deleted_meanwhile),
        TEST(backfill_leaves_no_entry_of_an_index_key_changed_meanwhile),
        TEST(the_check_keeps_the_entry_of_an_item_created_again),
        TEST(a_job_expires_no_item_after_an_older_node_disables_ttl),
        TEST(the_search_for_jobs_pauses_only_between_passes_and_after_errors),
        TEST(items_outlive_a_disabled_ttl_after_its_node_dies),
        TEST(a_loss_of_leadership_does_not_postpone_the_next_check),
        TEST(an_outage_does_not_postpone_the_next_check),
        TEST(only_a_stored_item_shortens_the_life_of_its_entry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
