// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/transactions/completion.h"

#include "base/err.h"

enum { TOKEN_MS = 10 * 60 * 1000 }; // how long a ClientRequestToken is remembered, as at Amazon

static void ask(struct operation *op, const struct completion *completion,
                struct dynamo_question question, operation_then *then, void *what)
{
    question.level = DYNAMO_LATEST;
    question.priority = completion->priority;
    operation_ask(op, &question, then, what);
}

// ---- closing the record -------------------------------------------------------------------------

static void closed(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct completion *completion = what;

    if (answer->err != ERR_PRECONDITION)
        completion->err = answer->err;
    completion->then(op, completion);
}

static void record_close(struct operation *op, struct completion *completion)
{
    struct marks_record_write done = {completion->key, completion->record, completion->token,
                                      TOKEN_MS, .priority = completion->priority};
    struct place place = marks_record_place(completion->key);
    enum transact_state state = completion->record.state;

    done.record.state = TRANSACT_DONE;
    done.record.names = (struct slice){0};
    for (uint32_t i = 0; i < completion->count; i++)
        operation_unlock(op, &completion->items[i].place, &completion->items[i].lock);
    if (completion->finished)
        completion->finished(op, completion);
    if (completion->err || state == TRANSACT_MISSING || state == TRANSACT_DONE)
        completion->then(op, completion);
    else if (state == TRANSACT_COMMITTED && completion->key.data[0] == TRANSACT_KEY_TOKEN)
        marks_record_put(op, &done, closed, completion);
    else
        ask(op, completion, marks_finish(&place, completion->token, &(struct item_image){0}),
            closed, completion);
}

// ---- finishing the items ------------------------------------------------------------------------

static operation_then item_fetched;

static void item_ended(struct operation *op, struct completion *completion, int err)
{
    if (err)
        completion->err = err;
    if (--completion->open == 0)
        record_close(op, completion);
}

static void item_fetch(struct operation *op, struct completion_item *item)
{
    ask(op, item->completion, operation_question(DYNAMO_GET, &item->place), item_fetched, item);
}

static void item_finished(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct completion_item *item = what;

    if (!answer->err || answer->err == ERR_PRECONDITION)
        item->lock = (struct dynamo_lock){0};
    if (answer->err == ERR_PRECONDITION)
        item_fetch(op, item);
    else
        item_ended(op, item->completion, answer->err);
}

static void item_finish(struct operation *op, struct completion_item *item,
                        const struct item_mark *mark, struct slice token)
{
    const struct item_image *image = item_mark_replacement(mark, item->completion->record.state);
    struct dynamo_question question = marks_finish(&item->place, token, image);

    question.priority = item->completion->priority;
    question.lock = item->lock;
    question.lock.releases = item->lock.mode;
    throttle_ask(op, &item->completion->throttle, &question, item_finished, item);
}

static void item_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct completion_item *item = what;
    struct item_mark mark;

    if (item_mark_read(answer->value, &mark) == 0 &&
        mark.attempt == item->completion->record.attempt)
        item_finish(op, item, &mark, answer->token);
    else
        item_ended(op, item->completion, answer->err);
}

static void items_finish(struct operation *op, struct completion *completion)
{
    completion->open = 1;
    for (uint32_t i = 0; i < completion->count; i++) {
        struct completion_item *item = &completion->items[i];

        if (!item->may_be_marked || completion->err || completion->record.state == TRANSACT_DONE)
            continue;
        item->completion = completion;
        completion->open++;
        if (item->mark)
            item_finish(op, item, item->mark, item->token);
        else
            item_fetch(op, item);
    }
    item_ended(op, completion, 0);
}

// ---- deciding -----------------------------------------------------------------------------------

static void decide(struct operation *op, struct completion *completion);

static void record_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct completion *completion = what;
    struct transact_record record;

    completion->err = answer->err;
    if (!completion->err)
        completion->err = transact_record_of(answer->value, completion->record.attempt, &record);
    if (completion->err) {
        items_finish(op, completion);
        return;
    }
    completion->record.state = record.state;
    completion->token = arena_copy(completion->arena, answer->token);
    decide(op, completion);
}

static void record_fetch(struct operation *op, struct completion *completion)
{
    struct place place = marks_record_place(completion->key);

    ask(op, completion, operation_question(DYNAMO_GET, &place), record_fetched, completion);
}

static void aborted(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct completion *completion = what;

    if (answer->err) {
        record_fetch(op, completion);
        return;
    }
    completion->record.state = TRANSACT_ABORTED;
    completion->token = arena_copy(completion->arena, answer->token);
    items_finish(op, completion);
}

// `open` counts the attempts here.
static void decide(struct operation *op, struct completion *completion)
{
    enum { ABORTS_MAX = 2 };
    struct marks_record_write abort = {completion->key, completion->record, completion->token,
                                       .priority = completion->priority};

    abort.record.state = TRANSACT_ABORTED;
    if (completion->record.state == TRANSACT_PREPARING && completion->open++ == ABORTS_MAX)
        completion->err = ERR_UNAVAILABLE;
    if (completion->record.state == TRANSACT_PREPARING && !completion->err)
        marks_record_put(op, &abort, aborted, completion);
    else
        items_finish(op, completion);
}

void completion_begin(struct operation *op, struct completion *completion)
{
    completion->open = 0;
    if (completion->token.size)
        decide(op, completion);
    else
        record_fetch(op, completion);
}

// ---- names --------------------------------------------------------------------------------------

void completion_name_write(const struct place *place, struct buffer *out)
{
    const struct slice parts[] = {place->bucket, place->group, place->rest};

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        buffer_add_varint(out, parts[i].size);
        buffer_add_slice(out, parts[i]);
    }
}

static struct place name_read(struct reader *reader)
{
    struct place place;

    place.bucket = reader_slice(reader, reader_varint(reader));
    place.group = reader_slice(reader, reader_varint(reader));
    place.rest = reader_slice(reader, reader_varint(reader));
    return place;
}

int completion_read(struct arena *arena, const struct dynamo_record *stored, struct completion *out)
{
    struct completion read = {.key = arena_copy(arena, stored->group),
                              .token = arena_copy(arena, stored->token),
                              .arena = arena};
    struct reader names;

    if (!read.key.size || transact_record_read(arena_copy(arena, stored->value), &read.record))
        return ERR_DAMAGED;
    for (names = reader_of(read.record.names); reader_left(&names) && !names.failed; read.count++)
        (void)name_read(&names);
    if (names.failed || read.count > TRANSACT_ITEMS_MAX)
        return ERR_DAMAGED;
    read.items = arena_alloc(arena, (read.count + 1) * sizeof *read.items);
    names = reader_of(read.record.names);
    for (uint32_t i = 0; i < read.count; i++)
        read.items[i] = (struct completion_item){.place = name_read(&names), .may_be_marked = true};
    *out = read;
    return 0;
}
