// SPDX-License-Identifier: Apache-2.0
// Query and Scan by ordered reads: their results against a sorted list, and how much they read.
#include "base/json_tree.h"
#include "tests/lib/dynamo_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ITEMS = 60 };

// Item i has the table's range key keys[i], and the indexes' keys[i / 2].
struct model {
    struct dynamo_client *client;
    struct arena arena;
    struct rng rng;
    struct slice keys[ITEMS];
};

struct asked {
    const char *index; // NULL: the table
    uint32_t condition;
    struct slice first, second;
    uint32_t limit;
    bool reverse;
};

static const char *const conditions[] = {
    "", "= :a", "< :a", "<= :a", "> :a", ">= :a", "BETWEEN :a AND :b", "begins_with"};

static uint32_t draw(struct model *model, uint32_t bound)
{
    return (uint32_t)rng_below(&model->rng, bound);
}

// Many have zeros, and many end near the sizes at which the names of records are cut.
static struct slice key_draw(struct model *model)
{
    static const uint32_t common[] = {0, 0, 315, 331, 996, 1012};
    size_t same = common[draw(model, 6)];
    size_t size = same + 1 + draw(model, 7);
    uint8_t *key = memset(arena_alloc(&model->arena, size), 'a', same);

    for (size_t at = same; at < size; at++)
        key[at] = (uint8_t) "\0\1ab"[draw(model, 4)];
    return slice_of(key, size);
}

static const char *text_of(struct model *model, struct slice key)
{
    struct buffer text = {0};
    const char *kept;

    for (size_t i = 0; i < key.size; i++)
        buffer_add_format(&text, key.data[i] < ' ' ? "\\u%04x" : "%c", key.data[i]);
    kept = arena_text(&model->arena, "{'S':'%.*s'}", (int)text.size, (const char *)text.data);
    buffer_done(&text);
    return kept;
}

#define INDEX(name, hash)                                                                          \
    "{'IndexName':'" name "','Projection':{'ProjectionType':'ALL'},'KeySchema':["                  \
    "{'AttributeName':'" hash "','KeyType':'HASH'},{'AttributeName':'r','KeyType':'RANGE'}]}"

static void table_create(struct dynamo_client *client)
{
    dynamo_client_assert(
        client, "CreateTable",
        "{'TableName':'tab','BillingMode':'PAY_PER_REQUEST','AttributeDefinitions':["
        "{'AttributeName':'p','AttributeType':'S'},{'AttributeName':'c','AttributeType':'S'},"
        "{'AttributeName':'r','AttributeType':'S'}],'KeySchema':["
        "{'AttributeName':'p','KeyType':'HASH'},{'AttributeName':'c','KeyType':'RANGE'}],"
        "'LocalSecondaryIndexes':[" INDEX("local", "p") "],"
                                                        "'GlobalSecondaryIndexes':[" INDEX(
                                                            "global", "p") "]}",
        "ACTIVE");
    assert_null(strstr((const char *)client->body.data, "Sorted"));
}

static void item_put(struct model *model, const char *p, uint32_t i, struct slice c, struct slice r)
{
    dynamo_client_assert(
        model->client, "PutItem",
        arena_text(&model->arena,
                   "{'TableName':'tab','Item':{'p':{'S':'%s'},'c':%s,'r':%s,'i':{'N':'%u'}}}", p,
                   text_of(model, c), text_of(model, r), i),
        "{}");
}

static void model_fill(struct model *model)
{
    for (uint32_t i = 0; i < ITEMS;) {
        bool is_new = true;

        model->keys[i] = key_draw(model);
        for (uint32_t k = 0; k < i; k++)
            is_new &= !slice_equal(model->keys[k], model->keys[i]);
        i += is_new;
    }
    for (uint32_t i = 0; i < ITEMS; i++)
        item_put(model, "p", i, model->keys[i], model->keys[i / 2]);
}

// Follows LastEvaluatedKey to the end, and returns the attribute i of the items.
static uint32_t pages_read(struct model *model, const char *operation, const char *members,
                           uint32_t out[ITEMS])
{
    struct buffer start = {0};
    const struct json *last;
    uint32_t count = 0;

    do {
        char *text = strdup(dynamo_client_ask(
            model->client, operation,
            arena_text(&model->arena, "{'TableName':'tab',%s%.*s}", members, (int)start.size,
                       start.size ? (const char *)start.data : "")));
        struct json *body;

        for (char *at = text; (at = strchr(at, '\''));)
            *at = '"';
        assert_int_equal(model->client->status, 200);
        assert_int_equal(json_read(&model->arena, slice_of_text(text), &body), 0);
        for (const struct json *one = json_member(body, "Items")->first; one; one = one->next) {
            assert_true(count < ITEMS);
            out[count++] = (uint32_t)strtoul(
                (const char *)json_member_text(json_member(one, "i"), "N").data, NULL, 10);
        }
        last = json_member(body, "LastEvaluatedKey");
        start.size = 0;
        buffer_add_format(&start, ",'ExclusiveStartKey':");
        if (last)
            json_write_tree(last, &start);
        free(text);
    } while (last);
    buffer_done(&start);
    return count;
}

static bool matches(const struct asked *asked, struct slice key)
{
    int order = slice_compare(key, asked->first);
    const bool results[] = {true,
                            order == 0,
                            order<0, order <= 0, order> 0,
                            order >= 0,
                            order >= 0 && slice_compare(key, asked->second) <= 0,
                            key.size >= asked->first.size &&
                                memcmp(key.data, asked->first.data, asked->first.size) == 0};

    return results[asked->condition];
}

static const char *query_text(struct model *model, const struct asked *asked)
{
    struct arena *arena = &model->arena;
    const char *condition = conditions[asked->condition];
    char name = asked->index ? 'r' : 'c';

    if (*condition)
        condition = *condition == 'b' ? arena_text(arena, " AND begins_with(%c, :a)", name)
                                      : arena_text(arena, " AND %c %s", name, condition);
    return arena_text(arena,
                      "%s'Limit':%u,'ScanIndexForward':%s,'KeyConditionExpression':'p = :p%s',"
                      "'ExpressionAttributeValues':{':p':{'S':'p'}%s%s}",
                      asked->index ? arena_text(arena, "'IndexName':'%s',", asked->index) : "",
                      asked->limit, asked->reverse ? "false" : "true", condition,
                      *condition ? arena_text(arena, ",':a':%s", text_of(model, asked->first)) : "",
                      strstr(condition, ":b")
                          ? arena_text(arena, ",':b':%s", text_of(model, asked->second))
                          : "");
}

static void query_compare(struct model *model, const struct asked *asked)
{
    uint32_t found[ITEMS], wanted = 0;
    uint32_t count = pages_read(model, "Query", query_text(model, asked), found);
    uint32_t share = asked->index ? 2 : 1;
    bool seen[ITEMS] = {0};

    for (uint32_t i = 0; i < ITEMS; i++)
        wanted += matches(asked, model->keys[i / share]);
    assert_int_equal(count, wanted);
    for (uint32_t at = 0; at < count; at++) {
        struct slice key = model->keys[found[at] / share];
        int order = at ? slice_compare(model->keys[found[at - 1] / share], key) : 0;

        assert_true(matches(asked, key) && !seen[found[at]]);
        assert_true(asked->reverse ? order >= 0 : order <= 0);
        seen[found[at]] = true;
    }
}

static void queries_compare(struct model *model, int count)
{
    static const char *const indexes[] = {NULL, NULL, "global", "global", "local"};

    for (int i = 0; i < count; i++) {
        struct asked asked = {.index = indexes[draw(model, 5)]};

        asked.condition = draw(model, sizeof conditions / sizeof *conditions);
        asked.first = draw(model, 3) ? model->keys[draw(model, ITEMS / 2)] : key_draw(model);
        asked.second = model->keys[draw(model, ITEMS)];
        asked.limit = 1 + draw(model, 12);
        asked.reverse = draw(model, 2);
        if (slice_compare(asked.first, asked.second) > 0)
            asked.second = asked.first;
        query_compare(model, &asked);
    }
}

static void test_queries(void **state)
{
    struct model model = {.client = *state};

    rng_init(&model.rng, 1);
    table_create(model.client);
    model_fill(&model);
    queries_compare(&model, 400);
    arena_done(&model.arena);
}

// Hides the flag that release 0.2 did not write.
static int create_as_release_0_2(struct dynamo_memory *memory,
                                 const struct dynamo_question *question, void *what)
{
    char *flag = memmem(question->value.data, question->value.size, "SortedEntries", 13);

    (void)what;
    assert_non_null(flag);
    *flag = '_';
    memory->before = NULL;
    return 0;
}

static void test_queries_of_an_index_from_release_0_2(void **state)
{
    struct model model = {.client = *state};

    rng_init(&model.rng, 2);
    model.client->memory.before = create_as_release_0_2;
    table_create(model.client);
    model_fill(&model);
    queries_compare(&model, 100);
    arena_done(&model.arena);
}

static void numbered_fill(struct model *model)
{
    table_create(model->client);
    for (uint32_t i = 0; i < ITEMS; i++) {
        struct slice key = slice_of_text(arena_text(&model->arena, "%02u", i));

        item_put(model, i % 2 ? "p" : "q", i, key, slice_of(key.data, 1));
    }
}

static void test_a_query_reads_what_it_returns(void **state)
{
    struct model model = {.client = *state};
    struct dynamo_memory *memory = &model.client->memory;

    numbered_fill(&model);
    for (uint32_t i = 0; i < 4 * 8; i++) {
        struct asked asked = {i & 1 ? "global" : NULL, i / 4, slice_of_text("2"),
                              slice_of_text("4"),      3,     i & 2};

        memory->listed = 0;
        dynamo_client_ask(
            model.client, "Query",
            arena_text(&model.arena, "{'TableName':'tab',%s}", query_text(&model, &asked)));
        assert_non_null(strstr((const char *)model.client->body.data,
                               arena_text(&model.arena, "'Count':%u,", (unsigned)memory->listed)));
    }
    arena_done(&model.arena);
}

static void test_a_scan_keeps_partitions_in_order(void **state)
{
    struct model model = {.client = *state};
    uint32_t found[ITEMS];

    numbered_fill(&model);
    assert_int_equal(pages_read(&model, "Scan", "'Limit':7", found), ITEMS);
    for (uint32_t at = 0; at < ITEMS; at++)
        assert_int_equal(found[at] / 2, at % (ITEMS / 2));
    arena_done(&model.arena);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, dynamo_client_setup, dynamo_client_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_queries),
        TEST(test_queries_of_an_index_from_release_0_2),
        TEST(test_a_query_reads_what_it_returns),
        TEST(test_a_scan_keeps_partitions_in_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
