// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/marks.h"

#include "base/check.h"
#include "base/err.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/engine.h"

#include <stdlib.h>

// Requests normally wait for the item's lock, and meet no undecided mark. They do if its writer
// is slow or dead. They then read the record a few times in a row, and afterwards once per tick.
enum {
    QUICK_POLLS = 8,
    WRITE_TICKS = 4,
    PERSIST_TICKS = 28, // more than twice TRANSACT_OVERDUE_MS, for clocks that differ
    FINISHES_MAX = 100  // marks of other transactions that one read removes
};

// ---- records and images -------------------------------------------------------------------------

struct place marks_record_place(struct slice key)
{
    return (struct place){.bucket = slice_of_text(TRANSACT_BUCKET), .group = key};
}

void marks_record_put(struct operation *op, const struct marks_record_write *write,
                      operation_then *then, void *what)
{
    struct place place = marks_record_place(write->key);
    struct dynamo_question question = operation_question(DYNAMO_PUT, &place);
    struct buffer value = {0};

    transact_record_write(&write->record, &value);
    question.value = buffer_slice(&value);
    question.condition = write->token.size ? DYNAMO_UNCHANGED : DYNAMO_ABSENT;
    question.token = write->token;
    // A write acquires no lock, but the leader recognizes a sequence of writes by this ID.
    question.lock = (struct dynamo_lock){.id = write->record.attempt, .mode = DYNAMO_EXCLUSIVE};
    question.ttl_ms = write->ttl_ms;
    question.priority = write->priority;
    question.premise = write->premise;
    operation_ask(op, &question, then, what);
    buffer_done(&value);
}

struct dynamo_question marks_finish(const struct place *place, struct slice token,
                                    const struct item_image *image)
{
    struct dynamo_question question =
        operation_question(image->value.size ? DYNAMO_PUT : DYNAMO_DELETE, place);

    question.value = image->value;
    question.expires_ms = image->value.size ? image->expires_ms : 0;
    question.condition = DYNAMO_UNCHANGED;
    question.token = token;
    question.is_follow_up = question.may_overfill = true;
    return question;
}

uint64_t marks_now_ms(const struct operation *op)
{
    uint64_t tick_ms = op->dynamo->duty.now_ms;

    return tick_ms > op->now_ms ? tick_ms : op->now_ms;
}

uint64_t marks_age_ms(const struct operation *op, const struct transact_record *record)
{
    uint64_t now_ms = marks_now_ms(op);

    return now_ms > record->began_ms ? now_ms - record->began_ms : record->began_ms - now_ms;
}

// ---- one item -----------------------------------------------------------------------------------

struct resolver {
    struct marks_reader reader;
    struct operation *op;
    operation_then *then;
    void *what;
    struct arena arena; // of the mark and its token
    struct item_mark mark;
    struct slice token;
    uint32_t polls;
    uint32_t finishes;
    struct resolver *next_waiting;
};

static void item_fetch(struct resolver *resolver);
static void record_fetch(struct resolver *resolver);

static void deliver(struct resolver *resolver, const struct dynamo_answer *answer)
{
    resolver->then(resolver->op, resolver->what, answer);
    arena_done(&resolver->arena);
    free(resolver);
}

static void image_deliver(struct resolver *resolver, const struct item_image *image)
{
    deliver(resolver,
            &(struct dynamo_answer){.found = image->value.size > 0, .value = image->value});
}

static void give_up(struct resolver *resolver, int err, const char *why)
{
    struct dynamo_answer answer = {.err = err, .why = slice_of_text(why)};

    operation_note(resolver->op, &answer);
    deliver(resolver, &answer);
}

static bool is_late(const struct resolver *resolver)
{
    return deadline_is_near(resolver->op) &&
           (resolver->reader.policy == MARKS_PREPARE || resolver->reader.policy == MARKS_WRITE);
}

static void finished(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct resolver *resolver = what;

    (void)op;
    if (answer->err && answer->err != ERR_PRECONDITION)
        deliver(resolver, answer);
    else if (++resolver->finishes == FINISHES_MAX || (resolver->finishes > 1 && is_late(resolver)))
        give_up(resolver, ERR_OVERLOADED, "too many transactions are using the item");
    else
        item_fetch(resolver);
}

static void aborted(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    (void)op;
    if (answer->err && answer->err != ERR_PRECONDITION)
        deliver(what, answer);
    else
        record_fetch(what);
}

static bool is_older(const struct transact_record *own, const struct transact_record *other)
{
    return !own || own->began_ms < other->began_ms ||
           (own->began_ms == other->began_ms && own->attempt < other->attempt);
}

static uint32_t polls_max(const struct marks_reader *reader, const struct transact_record *other)
{
    if (reader->policy == MARKS_TIDY)
        return 0;
    if (reader->policy == MARKS_PREPARE)
        return is_older(reader->own, other) ? QUICK_POLLS : 0;
    return QUICK_POLLS + (reader->policy == MARKS_WRITE ? WRITE_TICKS : PERSIST_TICKS);
}

static void blocked(struct resolver *resolver, const struct transact_record *record,
                    struct slice token)
{
    struct operation *op = resolver->op;
    struct marks_record_write abort = {resolver->mark.record, *record, token,
                                       .priority = resolver->reader.priority};

    abort.record.state = TRANSACT_ABORTED;
    if (marks_age_ms(op, record) >=
        (resolver->reader.policy == MARKS_TIDY ? DEADLINE_MS : TRANSACT_OVERDUE_MS)) {
        marks_record_put(op, &abort, aborted, resolver);
    } else if (resolver->polls++ >= polls_max(&resolver->reader, record) || is_late(resolver)) {
        give_up(resolver, ERR_CONFLICT, "Transaction is ongoing for the item");
    } else if (resolver->polls <= QUICK_POLLS) {
        record_fetch(resolver);
    } else {
        resolver->next_waiting = op->dynamo->blocked;
        op->dynamo->blocked = resolver;
        op->open++;
    }
}

static void record_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct resolver *resolver = what;
    const struct item_image *image;
    struct transact_record record;
    struct dynamo_question question;

    if (answer->err) {
        deliver(resolver, answer);
        return;
    }
    if (transact_record_of(answer->value, resolver->mark.attempt, &record)) {
        give_up(resolver, ERR_DAMAGED, "the record of a transaction on the item is corrupt");
        return;
    }
    image = item_mark_image(&resolver->mark, record.state);
    // Without its record, the mark may since have been committed and removed.
    if (resolver->reader.policy == MARKS_READ && record.state != TRANSACT_MISSING) {
        image_deliver(resolver, image);
    } else if (record.state == TRANSACT_PREPARING) {
        blocked(resolver, &record, answer->token);
    } else {
        question = marks_finish(&resolver->reader.place, resolver->token,
                                item_mark_replacement(&resolver->mark, record.state));
        question.priority = resolver->reader.priority;
        operation_ask(op, &question, finished, resolver);
    }
}

static void fetch(struct resolver *resolver, const struct place *place, operation_then *then)
{
    struct dynamo_question question = operation_question(DYNAMO_GET, place);

    question.level = DYNAMO_LATEST;
    question.priority = resolver->reader.priority;
    question.lock = resolver->reader.lock;
    question.is_follow_up = resolver->reader.is_repeat;
    if (place == &resolver->reader.place)
        question.premise = resolver->reader.premise;
    operation_ask(resolver->op, &question, then, resolver);
}

// Removing a mark takes three requests. A late transaction needs that time to report its conflict.
static void fetch_in_time(struct resolver *resolver, const struct place *place,
                          operation_then *then)
{
    if (resolver->reader.policy == MARKS_PREPARE && deadline_forbids_marks(resolver->op))
        give_up(resolver, ERR_CONFLICT, "Transaction is ongoing for the item");
    else
        fetch(resolver, place, then);
}

static void record_fetch(struct resolver *resolver)
{
    struct place place = marks_record_place(resolver->mark.record);

    fetch_in_time(resolver, &place, record_fetched);
}

static void item_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct resolver *resolver = what;

    (void)op;
    if (!item_is_marked(resolver->reader.place.bucket, answer->value)) {
        deliver(resolver, answer);
        return;
    }
    arena_reset(&resolver->arena);
    resolver->token = arena_copy(&resolver->arena, answer->token);
    if (item_mark_read(arena_copy(&resolver->arena, answer->value), &resolver->mark))
        give_up(resolver, ERR_DAMAGED, "the transaction mark of the item is corrupt");
    else if (resolver->reader.policy == MARKS_LOCAL)
        image_deliver(resolver, &resolver->mark.old);
    else
        record_fetch(resolver);
}

static void item_fetch(struct resolver *resolver)
{
    fetch_in_time(resolver, &resolver->reader.place, item_fetched);
}

static struct resolver *resolver_new(struct operation *op, const struct marks_reader *reader,
                                     operation_then *then, void *what)
{
    struct resolver *resolver = memory_new(sizeof *resolver);

    *resolver = (struct resolver){.reader = *reader, .op = op, .then = then, .what = what};
    return resolver;
}

// A write joins the queue again while it has time, so that it outlasts an abandoned lock.
static void item_locked(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct resolver *resolver = what;
    bool is_blocked_write = answer->err == ERR_CONFLICT && resolver->reader.policy == MARKS_WRITE;

    if (!is_blocked_write)
        resolver->reader.lock = (struct dynamo_lock){0};
    if (answer->err == ERR_CONFLICT && resolver->reader.policy == MARKS_PERSIST)
        item_fetch(resolver);
    else if (is_blocked_write && !deadline_is_near(op))
        fetch(resolver, &resolver->reader.place, item_locked);
    else if (is_blocked_write)
        give_up(resolver, ERR_OVERLOADED,
                "too many requests are writing the item: nothing was written");
    else
        item_fetched(op, resolver, answer);
}

void marks_get(struct operation *op, const struct marks_reader *reader, operation_then *then,
               void *what)
{
    struct resolver *resolver = resolver_new(op, reader, then, what);

    fetch(resolver, &resolver->reader.place, item_locked);
}

static void waiters_wake(struct dynamo *dynamo, bool fails)
{
    struct resolver *resolver;

    while ((resolver = dynamo->blocked)) {
        struct operation *op = resolver->op;

        dynamo->blocked = resolver->next_waiting;
        if (fails)
            give_up(resolver, ERR_SHUTDOWN, "the node is stopping: nothing was written");
        else
            record_fetch(resolver);
        operation_leave(op);
    }
}

void marks_resume(struct dynamo *dynamo)
{
    waiters_wake(dynamo, false);
}

void marks_abandon(struct dynamo *dynamo)
{
    waiters_wake(dynamo, true);
}

// ---- listings -----------------------------------------------------------------------------------

struct listing {
    enum marks_policy policy;
    struct slice bucket;
    operation_then *then;
    void *what;
    struct arena arena;
    struct dynamo_answer answer; // a copy, if it has marks
    uint32_t open;
};

struct listed {
    struct listing *listing;
    struct dynamo_record *record;
};

static void listing_deliver(struct operation *op, struct listing *listing,
                            const struct dynamo_answer *answer)
{
    listing->then(op, listing->what, answer);
    arena_done(&listing->arena);
    free(listing);
}

static void listed_resolved(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    const struct listed *listed = what;
    struct listing *listing = listed->listing;

    if (answer->err)
        listing->answer = (struct dynamo_answer){.err = answer->err};
    else
        listed->record->value = arena_copy(&listing->arena, answer->value);
    if (--listing->open == 0)
        listing_deliver(op, listing, &listing->answer);
}

static void listed_copy(struct operation *op, struct listing *listing,
                        const struct dynamo_record *from, struct dynamo_record *to)
{
    struct arena *arena = &listing->arena;
    struct marks_reader reader = {.policy = MARKS_READ};
    struct listed *listed;
    struct item_mark mark;

    *to = (struct dynamo_record){.group = arena_copy(arena, from->group),
                                 .rest = arena_copy(arena, from->rest)};
    if (!item_is_marked(listing->bucket, from->value)) {
        to->value = arena_copy(arena, from->value);
        return;
    }
    if (listing->policy == MARKS_LOCAL && item_mark_read(from->value, &mark) == 0) {
        to->value = arena_copy(arena, mark.old.value);
        return;
    }
    listed = arena_alloc(arena, sizeof *listed);
    *listed = (struct listed){listing, to};
    reader.place = (struct place){listing->bucket, to->group, to->rest};
    listing->open++;
    marks_get(op, &reader, listed_resolved, listed);
}

static void listing_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct listing *listing = what;
    struct dynamo_record *records;
    uint32_t plain = 0;

    while (plain < answer->count && !item_is_marked(listing->bucket, answer->records[plain].value))
        plain++;
    if (plain == answer->count) {
        listing_deliver(op, listing, answer);
        return;
    }
    records = arena_alloc(&listing->arena, answer->count * sizeof *records);
    listing->answer =
        (struct dynamo_answer){.records = records, .count = answer->count, .more = answer->more};
    for (uint32_t i = 0; i < answer->count; i++)
        listed_copy(op, listing, &answer->records[i], &records[i]);
    if (!listing->open)
        listing_deliver(op, listing, &listing->answer);
}

void marks_ask(struct operation *op, const struct dynamo_question *question, operation_then *then,
               void *what)
{
    struct marks_reader reader = {.place = {question->bucket, question->group, question->rest},
                                  .policy = MARKS_READ};
    struct listing *listing;

    if (question->level == DYNAMO_DEFAULT && dynamo_is_local(op->store, question->bucket))
        reader.policy = MARKS_LOCAL;
    if (question->verb == DYNAMO_GET) {
        operation_ask(op, question, item_fetched, resolver_new(op, &reader, then, what));
        return;
    }
    listing = memory_new(sizeof *listing);
    *listing = (struct listing){
        .policy = reader.policy, .bucket = question->bucket, .then = then, .what = what};
    operation_ask(op, question, listing_fetched, listing);
}
