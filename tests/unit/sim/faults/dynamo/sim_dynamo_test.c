// SPDX-License-Identifier: Apache-2.0
// The DynamoDB workload of the simulator: it calls every operation that a node serves, and its
// model tells wrong histories from right ones that look alike.
#include "node/dynamo/dynamo.h"
#include "sim/faults/check/trial.h"
#include "sim/faults/dynamo/model.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEEDS_MAX = 20, CALLS_MAX = 2000, NAME_SIZE = 40 };

struct coverage {
    char operations[CALLS_MAX][NAME_SIZE]; // of each call of the run
    struct buffer succeeded;               // names, each between blanks
};

static void note_call(void *data, uint64_t now_us, int node, const char *text)
{
    struct coverage *coverage = data;
    char name[NAME_SIZE];
    unsigned call, status;

    (void)now_us;
    (void)node;
    if (sscanf(text, "call %u is %39s", &call, name) == 2 && call < CALLS_MAX)
        memcpy(coverage->operations[call], name, sizeof name);
    if (sscanf(text, "call %u returns %u", &call, &status) == 2 && call < CALLS_MAX &&
        status == 200)
        buffer_add_format(&coverage->succeeded, " %s ", coverage->operations[call]);
}

static bool has_succeeded(const struct coverage *coverage, const char *operation)
{
    char word[NAME_SIZE + 2];

    snprintf(word, sizeof word, " %s ", operation);
    return memmem(coverage->succeeded.data, coverage->succeeded.size, word, strlen(word));
}

static void every_operation_has_a_simulated_workload(void **state)
{
    static const char *const knobs[] = {"mix=0", "dynamo=4", "nodes=1"};
    static struct coverage coverage;
    static struct trial trial = {.line = note_call, .data = &coverage};
    static struct trial_result result;
    struct buffer why = {0};
    size_t next = 0;

    (void)state;
    for (size_t i = 0; i < sizeof knobs / sizeof *knobs; i++)
        assert_int_equal(knobs_set_read(&trial.set, slice_of_text(knobs[i]), &why), 0);
    assert_int_equal(knobs_faults_read(&trial.set, "none", &why), 0);
    for (trial.seed = 1; trial.seed <= SEEDS_MAX && dynamo_operation_name(next); trial.seed++) {
        trial_run(&trial, &result);
        assert_string_equal(result.text, "");
        while (dynamo_operation_name(next) && has_succeeded(&coverage, dynamo_operation_name(next)))
            next++;
    }
    buffer_done(&coverage.succeeded);
    if (dynamo_operation_name(next))
        fail_msg("no %s succeeds in the simulator: add it to sim/faults/dynamo/call.c",
                 dynamo_operation_name(next));
}

// ---- the model ----------------------------------------------------------------------------------

// The n-th row is call n.
struct row {
    enum model_effect effect;
    enum model_outcome outcome;
    uint32_t saw;
    uint64_t began, ended;
};

#define PUT(outcome, began, ended)                                                                 \
    {                                                                                              \
        EFFECT_WRITE, OUTCOME_##outcome, SAW_UNKNOWN, began, ended                                 \
    }
#define REPLACE(saw, began, ended)                                                                 \
    {                                                                                              \
        EFFECT_WRITE, OUTCOME_DONE, saw, began, ended                                              \
    }
#define DELETE(outcome, began, ended)                                                              \
    {                                                                                              \
        EFFECT_ERASE, OUTCOME_##outcome, SAW_UNKNOWN, began, ended                                 \
    }
#define SEE(effect, saw, began, ended)                                                             \
    {                                                                                              \
        EFFECT_##effect, OUTCOME_DONE, saw, began, ended                                           \
    }

static const struct {
    const char *finding; // NULL: the history is allowed
    struct row rows[4];
} histories[] = {
    {"stale", {PUT(DONE, 1, 2), PUT(DONE, 3, 4), SEE(READ, 1, 5, 6)}},
    {NULL, {PUT(DONE, 1, 2), PUT(DONE, 3, 7), SEE(READ, 1, 5, 6)}},
    {NULL, {PUT(DONE, 1, 2), PUT(UNKNOWN, 3, 4), SEE(READ, 1, 5, 6)}},
    {"found nothing", {PUT(DONE, 1, 2), SEE(READ, SAW_EMPTY, 5, 6)}},
    {NULL, {DELETE(UNKNOWN, 1, 2), PUT(DONE, 3, 4), SEE(READ, SAW_EMPTY, 5, 6)}},
    {"after its deletion", {PUT(DONE, 1, 2), DELETE(DONE, 3, 4), SEE(READ, SAW_SOME, 5, 6)}},
    {"stale", {PUT(DONE, 1, 2), DELETE(DONE, 3, 4), SEE(GLANCE, 1, 5, 6)}},
    {"no effect", {PUT(REFUSED, 1, 2), SEE(READ, 1, 5, 6)}},
    {NULL, {PUT(UNKNOWN, 1, 2), SEE(READ, 1, 5, 6)}},
    {"not written by then", {PUT(DONE, 7, 8), SEE(READ, 1, 5, 6)}},
    {"not linearizable", {PUT(DONE, 1, 2), REPLACE(1, 3, 6), REPLACE(1, 4, 5)}},
    {NULL, {PUT(DONE, 1, 2), REPLACE(3, 3, 6), REPLACE(1, 4, 5)}},
    {"in an index", {PUT(DONE, 1, 2), SEE(MISS, SAW_EMPTY, 3, 4), SEE(CHECK, 1, 5, 6)}},
    {NULL, {PUT(UNKNOWN, 1, 2), SEE(MISS, SAW_EMPTY, 3, 4), SEE(CHECK, 1, 5, 6)}},
    {NULL, {PUT(DONE, 1, 2), SEE(MISS, SAW_EMPTY, 3, 6), REPLACE(1, 4, 5)}},
};

static void assert_verdict(struct model *model, const char *finding, size_t number)
{
    const struct buffer *text = &model->verdict->text;

    model_judge(model);
    buffer_add_u8(&model->verdict->text, 0);
    if (finding ? !strstr((char *)text->data, finding) : text->size > 1)
        fail_msg("history %zu: '%s'", number, (char *)text->data);
    verdict_done(model->verdict);
    model_clear(model);
}

static void wrong_histories_are_found(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof histories / sizeof *histories; i++) {
        struct verdict verdict = {0};
        struct model model = {.verdict = &verdict};

        for (uint32_t n = 0; n < 4 && histories[i].rows[n].ended; n++) {
            const struct row *row = &histories[i].rows[n];

            model_add_access(&model, &(struct model_access){.call = n + 1,
                                                            .effect = row->effect,
                                                            .outcome = row->outcome,
                                                            .saw = row->saw,
                                                            .began = row->began,
                                                            .ended = row->ended,
                                                            .group = 1});
        }
        assert_verdict(&model, histories[i].finding, i);
    }
}

static void an_addition_must_count_once(void **state)
{
    (void)state;
    for (uint32_t count = 0; count <= 2; count++) {
        struct verdict verdict = {0};
        struct model model = {.verdict = &verdict};

        model_add_access(&model, &(struct model_access){.call = 1, .is_update = true, .ended = 1});
        model_add_item(&model, 0, &(struct model_item){.writer = 1, .count = count});
        assert_verdict(&model, count == 1 ? NULL : "wrong attributes", count);
    }
}

// Rows with the same call are one transaction, or its retries.
static const struct {
    const char *finding;
    struct {
        uint32_t call, target;
        struct row row;
    } rows[6];
} transactions[] = {
    // A transaction with an unknown outcome is applied in full once any of it has been seen.
    {"found nothing",
     {{1, 0, PUT(UNKNOWN, 1, 2)},
      {1, 1, PUT(UNKNOWN, 1, 2)},
      {2, 0, SEE(READ, 1, 3, 4)},
      {3, 1, SEE(READ, SAW_EMPTY, 5, 6)}}},
    {NULL,
     {{1, 0, PUT(UNKNOWN, 1, 2)},
      {1, 1, PUT(UNKNOWN, 1, 2)},
      {2, 0, SEE(READ, 1, 3, 6)},
      {3, 1, SEE(READ, SAW_EMPTY, 5, 6)}}},
    // A snapshot shows half of a transaction.
    {"not serializable",
     {{1, 0, PUT(DONE, 1, 9)},
      {1, 1, PUT(DONE, 1, 9)},
      {2, 0, SEE(CHECK, 1, 3, 4)},
      {2, 1, SEE(CHECK, SAW_EMPTY, 3, 4)}}},
    // Write skew: each changes the item that the other has checked.
    {"not serializable",
     {{1, 0, PUT(DONE, 1, 2)},
      {1, 1, PUT(DONE, 1, 2)},
      {2, 0, SEE(CHECK, 1, 3, 6)},
      {2, 1, PUT(DONE, 3, 6)},
      {3, 1, SEE(CHECK, 1, 4, 5)},
      {3, 0, PUT(DONE, 4, 5)}}},
    {NULL,
     {{1, 0, PUT(DONE, 1, 2)},
      {1, 1, PUT(DONE, 1, 2)},
      {2, 0, SEE(CHECK, 1, 3, 6)},
      {2, 1, PUT(DONE, 3, 6)},
      {3, 1, SEE(CHECK, 2, 4, 5)},
      {3, 0, PUT(DONE, 4, 5)}}},
    // A retry with the same token writes again.
    {"stale",
     {{1, 0, PUT(DONE, 1, 2)},
      {2, 0, PUT(DONE, 3, 4)},
      {1, 0, PUT(DONE, 5, 6)},
      {4, 0, SEE(READ, 1, 7, 8)}}},
    {NULL, {{1, 0, PUT(REFUSED, 1, 2)}, {1, 0, PUT(DONE, 5, 6)}, {4, 0, SEE(READ, 1, 7, 8)}}},
};

static void wrong_transactions_are_found(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof transactions / sizeof *transactions; i++) {
        struct verdict verdict = {0};
        struct model model = {.verdict = &verdict};

        for (uint32_t n = 0; n < 6 && transactions[i].rows[n].call; n++) {
            const struct row *row = &transactions[i].rows[n].row;

            model_add_access(&model,
                             &(struct model_access){.call = transactions[i].rows[n].call,
                                                    .target = transactions[i].rows[n].target,
                                                    .effect = row->effect,
                                                    .outcome = row->outcome,
                                                    .saw = row->saw,
                                                    .began = row->began,
                                                    .ended = row->ended,
                                                    .is_atomic = row->effect != EFFECT_READ});
        }
        assert_verdict(&model, transactions[i].finding, i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_operation_has_a_simulated_workload),
                                       cmocka_unit_test(wrong_histories_are_found),
                                       cmocka_unit_test(wrong_transactions_are_found),
                                       cmocka_unit_test(an_addition_must_count_once)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
