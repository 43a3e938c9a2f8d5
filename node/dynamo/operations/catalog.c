// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/catalog.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/hash.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/marks.h"

#include <stdlib.h>
#include <sys/queue.h>

enum {
    REFRESH_MS = 1000, // the age at which a leased description is read again
    LEASED_MS = 2000,  // the age up to which a write relies on it
    WANTED_MS = 60000  // how long it is refreshed after its last use
};

// ---- shared reads -------------------------------------------------------------------------------

struct waiter {
    struct operation *op;
    catalog_then *then;
    void *what;
    STAILQ_ENTRY(waiter) entry;
};
STAILQ_HEAD(waiters, waiter);

// The reads of one description.
struct fetch {
    struct fetch *chained;
    struct waiters served; // by the read in flight
    struct waiters next;
    uint64_t asked_ms;
    size_t name_size;
    uint8_t name[];
};

static struct slice name_of(const struct fetch *fetch)
{
    return slice_of(fetch->name, fetch->name_size);
}

// The link that points to the fetch of this name, or the NULL at the end of its chain.
static struct fetch **link_of(struct dynamo *dynamo, struct slice name)
{
    struct fetch **link = &dynamo->fetches[hash_64(name) % FETCH_CHAINS];

    while (*link && !slice_equal(name_of(*link), name))
        link = &(*link)->chained;
    return link;
}

static void fetch_ask(struct fetch *fetch);

static void fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct fetch *fetch = what;
    struct dynamo *dynamo = op->dynamo;
    struct known *known = NULL;
    struct waiter *waiter;
    int err = answer->err;

    if (!err && answer->found)
        known = known_add(&dynamo->known, answer->value, op->now_ms);
    else if (!err)
        known_forget(&dynamo->known, name_of(fetch));
    if (!err && answer->found && !known)
        err = ERR_DAMAGED;
    if (known)
        known->confirmed_ms = fetch->asked_ms;
    while ((waiter = STAILQ_FIRST(&fetch->served))) {
        STAILQ_REMOVE_HEAD(&fetch->served, entry);
        operation_note(waiter->op, answer);
        waiter->then(waiter->op, waiter->what, known, err);
        operation_leave(waiter->op);
        free(waiter);
    }
    if (known)
        known_leave(known);
    if (!STAILQ_EMPTY(&fetch->next)) {
        fetch_ask(fetch);
        return;
    }
    *link_of(dynamo, name_of(fetch)) = fetch->chained;
    free(fetch);
}

static void fetch_ask(struct fetch *fetch)
{
    struct waiter *first = STAILQ_FIRST(&fetch->next);
    struct place place = place_of_table(name_of(fetch));
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);

    STAILQ_CONCAT(&fetch->served, &fetch->next);
    fetch->asked_ms = marks_now_ms(first->op);
    question.level = DYNAMO_QUORUM;
    question.priority = DYNAMO_FINISHING;
    operation_ask(first->op, &question, fetched, fetch);
}

void catalog_read(struct operation *op, struct slice name, catalog_then *then, void *what)
{
    struct waiter *waiter = memory_new(sizeof *waiter);
    struct fetch **link = link_of(op->dynamo, name);
    struct fetch *fetch = *link;

    *waiter = (struct waiter){.op = op, .then = then, .what = what};
    op->open++;
    if (fetch) {
        STAILQ_INSERT_TAIL(&fetch->next, waiter, entry);
        return;
    }
    fetch = memory_new(sizeof *fetch + name.size);
    fetch->name_size = name.size;
    if (name.size)
        memcpy(fetch->name, name.data, name.size);
    STAILQ_INIT(&fetch->served);
    STAILQ_INIT(&fetch->next);
    STAILQ_INSERT_TAIL(&fetch->next, waiter, entry);
    *link = fetch;
    fetch_ask(fetch);
}

static void refreshed(struct operation *op, void *what, struct known *known, int err)
{
    (void)op;
    (void)what;
    (void)known;
    (void)err; // the next tick tries again
}

// The difference wraps if the clock has been set back, so the description then counts as old.
void catalog_refresh(struct dynamo *dynamo)
{
    uint64_t now_ms = dynamo->duty.now_ms;

    for (uint32_t i = 0; i < dynamo->known.count; i++) {
        const struct known *known = dynamo->known.tables[i];
        struct operation *op;

        if (!known->table.is_leased || now_ms - known->wanted_ms > WANTED_MS ||
            now_ms - known->confirmed_ms < REFRESH_MS || *link_of(dynamo, known->table.name))
            continue;
        op = operation_new_own(dynamo, now_ms);
        catalog_read(op, known->table.name, refreshed, NULL);
        operation_leave(op);
    }
}

// ---- the table of an operation ------------------------------------------------------------------

struct search {
    struct slice name;
    operation_with_table *then;
    void *what;
};

static void found(struct operation *op, struct known *known, const struct search *search)
{
    if (known) {
        check(op->table_count < sizeof op->tables / sizeof op->tables[0]);
        op->tables[op->table_count++] = known;
        if (!op->is_read)
            known->wanted_ms = op->now_ms;
    }
    search->then(op, search->what, known ? &known->table : NULL);
}

static void searched(struct operation *op, void *what, struct known *known, int err)
{
    struct search *search = what;

    if (known)
        known->uses++;
    else if (err && err != ERR_OVERLOADED && op->cache_ms)
        known = known_list_renew(&op->dynamo->known, search->name, op->now_ms);
    if (err && !known)
        operation_fail(op, err);
    else
        found(op, known, search);
}

// The region may not have heard of a new table yet, so only a quorum can say that there is none.
static void searched_nearby(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct search *search = what;
    struct known *known = !answer->err && answer->found
                              ? known_add(&op->dynamo->known, answer->value, op->now_ms)
                              : NULL;

    if (known)
        found(op, known, search);
    else
        catalog_read(op, search->name, searched, search);
}

// A plain read of a table at `local` must not wait for another region to confirm the description.
static void search_nearby(struct operation *op, struct search *search)
{
    struct place place = place_of_table(search->name);
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);

    question.level = DYNAMO_DEFAULT;
    operation_ask(op, &question, searched_nearby, search);
}

void operation_table(struct operation *op, struct slice name, operation_with_table *then,
                     void *what)
{
    struct search *search = arena_alloc(&op->arena, sizeof *search);
    struct known *known = NULL;

    *search = (struct search){name, then, what};
    if (op->cache_ms)
        known = known_list_find(&op->dynamo->known, name, op->now_ms, op->cache_ms);
    if (known)
        found(op, known, search);
    else if (op->cache_ms == KNOWN_MS && op->dynamo->duty.has_regions)
        search_nearby(op, search);
    else
        catalog_read(op, name, searched, search);
}

const struct table *catalog_guess(struct operation *op, struct slice name)
{
    struct known *known = known_list_find(&op->dynamo->known, name, op->now_ms, UINT64_MAX);

    if (!known)
        return NULL;
    (void)operation_keep(op, known);
    known_leave(known);
    known->wanted_ms = op->now_ms;
    return known->table.is_leased && op->now_ms - known->confirmed_ms > LEASED_MS ? NULL
                                                                                  : &known->table;
}

static void searched_briefly(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    if (answer->err)
        search_nearby(op, what);
    else
        searched_nearby(op, what, answer);
}

void catalog_describe(struct operation *op, struct slice name, operation_with_table *then)
{
    enum { QUORUM_WAIT_MS = 1000 };
    struct search *search = arena_alloc(&op->arena, sizeof *search);
    struct place place = place_of_table(name);
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);

    *search = (struct search){name, then, NULL};
    question.level = DYNAMO_QUORUM;
    question.timeout_ms = QUORUM_WAIT_MS;
    if (op->dynamo->duty.has_regions)
        operation_ask(op, &question, searched_briefly, search);
    else
        catalog_read(op, name, searched, search);
}

// ---- consistent reads ---------------------------------------------------------------------------

struct guard {
    struct operation *op;
    void (*begin)(struct operation *op);
    void (*then)(void *who, const struct dynamo_response *response);
    void *who;
    // The response that is held back.
    int status;
    struct buffer body;
    uint32_t checked; // tables of the operation that are still current
};

static void check_next(struct operation *op, struct guard *guard);

static void checked(struct operation *op, void *what, struct known *known, int err)
{
    struct guard *guard = what;
    const struct table *used = &op->tables[guard->checked++]->table;

    if (known && known->table.id == used->id &&
        slice_equal(known->table.time_to_live, used->time_to_live)) {
        check_next(op, guard);
        return;
    }
    buffer_done(&guard->body);
    scope_forgive(&op->scope);
    while (op->table_count)
        known_leave(op->tables[--op->table_count]);
    if (err)
        operation_fail(op, err);
    else
        guard->begin(op);
}

static void check_next(struct operation *op, struct guard *guard)
{
    op->responded = guard->checked == op->table_count;
    if (!op->responded) {
        catalog_read(op, op->tables[guard->checked]->table.name, checked, guard);
        return;
    }
    guard->then(guard->who, &(struct dynamo_response){guard->status, buffer_slice(&guard->body)});
    buffer_done(&guard->body);
}

static void hold_back(void *who, const struct dynamo_response *response)
{
    struct guard *guard = who;
    struct operation *op = guard->op;

    guard->status = response->status;
    guard->body = op->body;
    op->body = (struct buffer){0};
    guard->checked = response->status != 200 && op->scope.of_store ? op->table_count : 0;
    check_next(op, guard);
}

void catalog_guard(struct operation *op, void (*begin)(struct operation *op))
{
    struct guard *guard = arena_alloc(&op->arena, sizeof *guard);

    *guard = (struct guard){.op = op, .begin = begin, .then = op->then, .who = op->who};
    op->then = hold_back;
    op->who = guard;
    op->cache_ms = UINT64_MAX;
}
