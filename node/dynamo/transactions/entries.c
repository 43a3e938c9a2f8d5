// SPDX-License-Identifier: Apache-2.0
// Index entries follow the rules of write.h, with the commit in place of the item's write. They are
// written once all items are marked, so a transaction that is cancelled by a condition or a
// conflict writes none.
//
// An entry that both the old and the new item have must outlive either, since the transaction may
// still abort. It gets the later expiry first, and the new item's after the commit.
//
// Another writer may abort a slow transaction and extend the entry before the put arrives. An entry
// that expires is therefore read first, and written by a compare-and-set that never shortens it.
#include "base/err.h"
#include "node/dynamo/transactions/transact.h"

enum { WINDOW = 64 }; // entries at once; a transaction can have 4,000
enum { ATTEMPTS_MAX = 20 };

struct transact_entry {
    struct transact_action *action;
    struct place place;
    struct item_image before; // written before the commit; empty: the entry is only read then
    struct item_image after;  // empty: the commit makes the entry obsolete
    struct slice token;
    uint64_t stored_ms; // the expiry that it was given before the commit
    uint32_t attempts;
    struct transact_entry *next;
};

static struct transact_entry *entry_add(struct transact_action *action, const struct place *place)
{
    struct transact_entry *entry = arena_alloc(&action->arena, sizeof *entry);

    *entry = (struct transact_entry){.action = action, .place = *place, .next = action->entries};
    action->entries = entry;
    return entry;
}

static void index_plan(struct operation *op, struct transact_action *action,
                       const struct table_index *index)
{
    struct write *write = &action->write;
    uint64_t old_ms = table_expires_ms(write->table, &write->old, operation_time_ms(op));
    uint64_t new_ms = action->mark.new.expires_ms;
    struct entry_move move = write_entry_move(&action->arena, write, index);
    struct transact_entry *entry;
    struct buffer text = {0};

    if (move.had && !move.stays)
        entry_add(action, &move.old);
    if (!move.has || (move.stays && write->kind == WRITE_UPDATE && old_ms == new_ms))
        return;
    write_entry(&write->arena, write->table, index, &write->new, &text);
    entry = entry_add(action, &move.new);
    entry->after = (struct item_image){arena_copy(&action->arena, buffer_slice(&text)), new_ms};
    entry->before = entry->after;
    if (move.stays && new_ms && (!old_ms || old_ms > new_ms))
        entry->before.expires_ms = old_ms;
    buffer_done(&text);
}

void transact_entries_plan(struct operation *op, struct transact_action *action)
{
    const struct table *table = action->write.table;

    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table_keeps_entries(&table->indexes[i]))
            index_plan(op, action, &table->indexes[i]);
    }
}

// ---- applying -----------------------------------------------------------------------------------

static void feed(struct operation *op, struct transact *transact);

static bool has_committed(const struct transact *transact)
{
    return transact_has_committed(transact->completion.record.state);
}

// Only a new entry that is missing matters. Readers skip an obsolete one.
static void answered(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_entry *entry = what;
    struct transact *transact = entry->action->transact;

    if (!answer->err && (answer->found || entry->before.value.size))
        entry->token = arena_copy(&entry->action->arena, answer->token);
    if (entry->before.value.size && !has_committed(transact))
        transact_fail(op, transact, answer->err);
    transact->open--;
    feed(op, transact);
}

static void ask(struct operation *op, struct transact_entry *entry, struct dynamo_question question,
                operation_then *then)
{
    question.level = DYNAMO_LATEST;
    question.priority = DYNAMO_FINISHING;
    operation_ask(op, &question, then, entry);
}

static struct dynamo_question put_of(const struct transact_entry *entry)
{
    struct dynamo_question question = operation_question(DYNAMO_PUT, &entry->place);

    question.value = entry->before.value;
    question.expires_ms = entry->before.expires_ms;
    return question;
}

static operation_then expiry_fetched;

static void extended(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_entry *entry = what;

    if (answer->err != ERR_PRECONDITION)
        answered(op, entry, answer);
    else if (++entry->attempts < ATTEMPTS_MAX)
        ask(op, entry, operation_question(DYNAMO_GET, &entry->place), expiry_fetched);
    else
        answered(op, entry, &(struct dynamo_answer){.err = ERR_OVERLOADED});
}

static void expiry_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_entry *entry = what;
    struct dynamo_question question = put_of(entry);

    if (answer->err) {
        answered(op, entry, answer);
        return;
    }
    if (answer->found && (!answer->expires_ms || answer->expires_ms > question.expires_ms))
        question.expires_ms = answer->expires_ms;
    question.condition = answer->found ? DYNAMO_UNCHANGED : DYNAMO_ABSENT;
    question.token = answer->token;
    entry->stored_ms = question.expires_ms;
    ask(op, entry, question, extended);
}

static void entry_ask(struct operation *op, struct transact_entry *entry)
{
    struct transact *transact = entry->action->transact;

    if (has_committed(transact) &&
        (!entry->token.size ||
         (entry->after.value.size && entry->after.expires_ms == entry->stored_ms)))
        return;
    transact->open++;
    if (has_committed(transact))
        ask(op, entry, marks_finish(&entry->place, entry->token, &entry->after), answered);
    else if (entry->before.value.size && !entry->before.expires_ms)
        ask(op, entry, put_of(entry), answered);
    else
        ask(op, entry, operation_question(DYNAMO_GET, &entry->place),
            entry->before.value.size ? expiry_fetched : answered);
}

// The first entry of this action or a later one.
static struct transact_entry *first_from(struct transact *transact, struct transact_action *action)
{
    while (action < transact->actions + transact->count && !action->entries)
        action++;
    return action < transact->actions + transact->count ? action->entries : NULL;
}

static void feed(struct operation *op, struct transact *transact)
{
    while (transact->next_entry && transact->open < WINDOW &&
           (!transact->err || has_committed(transact))) {
        struct transact_entry *entry = transact->next_entry;

        transact->next_entry = entry->next ? entry->next : first_from(transact, entry->action + 1);
        entry_ask(op, entry);
    }
    if (!transact->open)
        transact->then(op, transact);
}

void transact_entries_apply(struct operation *op, struct transact *transact, transact_then *then)
{
    transact->then = then;
    transact->next_entry = first_from(transact, transact->actions);
    feed(op, transact);
}

void transact_leftovers_delete(struct operation *op, const struct transact_action *action)
{
    struct dynamo_question question = operation_question(DYNAMO_DELETE, &action->write.place);

    operation_ask(op, &question, operation_ignore, NULL);
    for (const struct transact_entry *one = action->entries; one; one = one->next) {
        question = operation_question(DYNAMO_DELETE, &one->place);
        operation_ask(op, &question, operation_ignore, NULL);
    }
}
