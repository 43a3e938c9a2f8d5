// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/operation.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "base/ledger.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/schema/known.h"

#include <stdlib.h>

struct kept_table {
    struct known *known;
    struct kept_table *next;
};

// ---- life ---------------------------------------------------------------------------------------

struct operation *operation_new(struct dynamo *dynamo, const struct dynamo_request *request)
{
    struct operation *op = memory_new(sizeof *op);

    op->dynamo = dynamo;
    op->store = dynamo->store;
    op->scope.arena = &op->arena;
    op->now_ms = request->now_ms;
    op->expiry_ms = request->expiry_ms;
    op->age_ms = request->waited_ms;
    op->random = request->random;
    op->open = 1;
    dynamo->operations++;
    if (op->store->account) {
        account_update(op->store->account, &op->weight, request->weight);
        op->shortages = op->store->account->ledger->shortages;
    }
    return op;
}

struct operation *operation_new_own(struct dynamo *dynamo, uint64_t now_ms)
{
    struct operation *op = operation_new(dynamo, &(struct dynamo_request){.now_ms = now_ms});

    op->expiry_ms = dynamo->duty.expiry_ms;
    op->responded = true;
    return op;
}

void operation_leave(struct operation *op)
{
    check(op->open > 0);
    if (--op->open)
        return;
    check(op->responded);
    op->dynamo->operations--;
    op->charged += op->weight;
    if (op->charged)
        account_update(op->store->account, &op->charged, 0);
    for (uint32_t i = 0; i < op->table_count; i++)
        known_leave(op->tables[i]);
    for (const struct kept_table *one = op->kept; one; one = one->next)
        known_leave(one->known);
    buffer_done(&op->body);
    arena_done(&op->arena);
    free(op);
}

// ---- questions ----------------------------------------------------------------------------------

struct pending {
    struct operation *op;
    operation_then *then;
    void *what;
    enum dynamo_verb verb;
    bool is_catalog;
};

struct dynamo_question operation_question(enum dynamo_verb verb, const struct place *place)
{
    return (struct dynamo_question){
        .verb = verb, .bucket = place->bucket, .group = place->group, .rest = place->rest};
}

void operation_note(struct operation *op, const struct dynamo_answer *answer)
{
    if (answer->err && answer->why.size && !op->responded)
        op->why = arena_text(&op->arena, "%s %.*s", err_code(answer->err), (int)answer->why.size,
                             (const char *)answer->why.data);
}

// Calls that grow side by side could all fail halfway, so one at a time may go up to the ceiling.
// So may a large write, which has already waited for its admission, for the items that it replaces.
static bool may_grow(struct operation *op, size_t size)
{
    const struct account *account = op->store->account;
    bool is_replacing = op->charged + size <= op->weight;

    if (size <= LEDGER_TINY || account_admits(account, op->charged, size))
        return true;
    if (!op->dynamo->favored && !is_replacing)
        op->dynamo->favored = op;
    return (is_replacing || op->dynamo->favored == op) &&
           account->ledger->used + size <= account->ledger->ceiling - account->ledger->max / 16;
}

// A call keeps the single items that it reads, but only the last page of a listing. Each byte is
// charged twice, because the response may repeat it. Returns false if there is no memory. The old
// item of a successful write cannot be refused any more.
static bool answer_charge(struct operation *op, const struct dynamo_answer *answer, bool is_written)
{
    size_t size = op->read_bytes + answer->value.size;

    for (uint32_t i = 0; i < answer->count; i++)
        size += answer->records[i].value.size;
    if (2 * size > op->charged) {
        if (!is_written && !may_grow(op, 2 * size - op->charged))
            return false;
        account_update(op->store->account, &op->charged, 2 * size);
    }
    op->read_bytes += answer->value.size;
    return true;
}

bool operation_is_crowded_out(const struct operation *op)
{
    const struct account *account = op->store->account;

    return !op->responded && account && account->ledger->shortages != op->shortages;
}

// The catalog needs the real error, because it falls back on its cache when owners are unavailable.
static bool is_throttled(const struct pending *pending, int err)
{
    return (err == ERR_TIMEOUT || err == ERR_UNAVAILABLE) && !pending->is_catalog &&
           pending->verb != DYNAMO_PUT && pending->verb != DYNAMO_DELETE &&
           operation_is_crowded_out(pending->op);
}

static void answered(void *who, const struct dynamo_answer *answer)
{
    struct pending *pending = who;
    struct operation *op = pending->op;
    struct dynamo_answer refusal;

    if (op->store->account && !op->responded &&
        !answer_charge(op, answer, pending->verb == DYNAMO_PUT && !answer->err)) {
        refusal = (struct dynamo_answer){
            .err = ERR_OVERLOADED,
            .why = slice_of_text("no memory for the items now (buffers-max): retry with backoff")};
        answer = &refusal;
    } else if (answer->err && is_throttled(pending, answer->err)) {
        refusal = (struct dynamo_answer){.err = ERR_OVERLOADED, .why = answer->why};
        answer = &refusal;
    }
    if (pending->then != operation_ignore)
        operation_note(op, answer);
    pending->then(op, pending->what, answer);
    free(pending);
    operation_leave(op);
}

void operation_ask(struct operation *op, const struct dynamo_question *question,
                   operation_then *then, void *what)
{
    struct dynamo_question asked = *question;
    struct pending *pending = memory_new(sizeof *pending); // not in the arena: sweeps ask a lot

    *pending = (struct pending){op, then, what, question->verb,
                                slice_is(question->bucket, DYNAMO_TABLES_BUCKET)};
    asked.then = answered;
    asked.who = pending;
    op->open++;
    op->store->ask(op->store, &asked);
}

void operation_ignore(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    (void)op;
    (void)what;
    (void)answer;
}

struct dynamo_lock operation_lock(struct operation *op, enum dynamo_lock_mode mode)
{
    return (struct dynamo_lock){.id = ++op->dynamo->locks + op->random, .mode = mode};
}

void operation_unlock(struct operation *op, const struct place *place, struct dynamo_lock *lock)
{
    struct dynamo_question question = operation_question(DYNAMO_GET, place);

    question.level = DYNAMO_LATEST;
    question.priority = DYNAMO_FINISHING;
    question.lock = (struct dynamo_lock){lock->id, lock->mode, .releases = true, .is_bare = true};
    if (lock->mode && !op->dynamo->is_ending)
        operation_ask(op, &question, operation_ignore, NULL);
    *lock = (struct dynamo_lock){0};
}

// ---- responses ----------------------------------------------------------------------------------

static const struct {
    int status;
    const char *exception;
    const char *service;
} faults[] = {
#define X(name, status, exception, service) [name] = {status, exception, service},
    FAULT_MAP(X)
#undef X
};

static void respond(struct operation *op, int status)
{
    struct dynamo_response response = {status, buffer_slice(&op->body)};

    check(!op->responded);
    op->responded = true;
    if (op->dynamo->favored == op)
        op->dynamo->favored = NULL;
    op->then(op->who, &response);
    buffer_done(&op->body);
}

void operation_respond(struct operation *op)
{
    respond(op, 200);
}

// Amazon's API spells this member differently in some exceptions.
static const char *message_name(enum fault fault)
{
    return fault == FAULT_SERIALIZATION || fault == FAULT_CANCELED || fault == FAULT_IN_PROGRESS ||
                   fault == FAULT_TOKEN_MISMATCH
               ? "Message"
               : "message";
}

// The body may already contain the item of a failed condition, or a transaction's reasons.
void operation_reject(struct operation *op, const struct scope *scope)
{
    const char *message = scope->of_store && op->why ? op->why : scope->message;
    struct buffer item = op->body;

    check(scope->fault != FAULT_NONE);
    op->body = (struct buffer){0};
    json_open(&op->body, NULL, '{');
    json_name(&op->body, "__type");
    buffer_add_format(&op->body, "\"%s#%s\"", faults[scope->fault].service,
                      faults[scope->fault].exception);
    if (message)
        json_text(&op->body, message_name(scope->fault), message);
    if (item.size) {
        json_name(&op->body, scope->fault == FAULT_CANCELED ? "CancellationReasons" : "Item");
        buffer_add_slice(&op->body, buffer_slice(&item));
    }
    json_close(&op->body, '}');
    buffer_done(&item);
    respond(op, faults[scope->fault].status);
}

int operation_store_fault(struct scope *scope, int err)
{
    enum fault fault = FAULT_SERVER;

    if (err == ERR_OVERLOADED)
        fault = FAULT_THROUGHPUT;
    else if (err == ERR_CONFLICT)
        fault = FAULT_CONFLICT;
    else if (err == ERR_DENIED)
        fault = FAULT_DENIED; // 500 would be asked again
    else if (err == ERR_DISK_FULL)
        fault = FAULT_LIMIT;
    else if (err == ERR_INVALID || err == ERR_TOO_LARGE)
        fault = FAULT_VALIDATION;
    scope->of_store |= scope->fault == FAULT_NONE;
    return scope_refuse(scope, fault, "%s %s%s", err_code(err), err_text(err),
                        err == ERR_OVERLOADED || err == ERR_DISK_FULL
                            ? ", or the table has reached its quota"
                            : "");
}

void operation_fail(struct operation *op, int err)
{
    operation_store_fault(&op->scope, err);
    operation_reject(op, &op->scope);
}

// ---- tables -------------------------------------------------------------------------------------

const struct table *operation_keep(struct operation *op, struct known *known)
{
    struct kept_table *kept = arena_alloc(&op->arena, sizeof *kept);

    *kept = (struct kept_table){known, op->kept};
    op->kept = kept;
    known->uses++;
    return &known->table;
}

void operation_forget_table(struct operation *op, struct slice name)
{
    known_forget(&op->dynamo->known, name);
}
