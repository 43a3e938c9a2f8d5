// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/alter.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/fence.h"
#include "node/dynamo/operations/lease.h"

#include <inttypes.h>

static void altered(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct alteration *alteration = what;

    operation_forget_table(op, alteration->name);
    // After a timeout, another attempt could undo the client's next change.
    if (answer->err == ERR_PRECONDITION && !deadline_has_passed(op)) {
        alter(op, alteration);
        return;
    }
    if (answer->err)
        operation_store_fault(&op->scope, answer->err);
    alteration->then(op, alteration, answer->err ? NULL : &alteration->table);
}

// Members of the record that clients do not see.
static const char ALTERED[] = "Altered";
static const char INDEX_CHANGE[] = TABLE_INDEX_CHANGE;
static const char RENEWAL[] = "Renewal";

// An INDEX_CHANGE begins with the ID of the last change that may have created an index.
static struct slice index_creation(const struct table *table)
{
    struct slice id = json_member_text(table->record, INDEX_CHANGE);

    return id.size < TEXT_ID_SIZE ? slice_of_text("0000000000000000")
                                  : slice_of(id.data, TEXT_ID_SIZE);
}

static struct slice change_id(struct operation *op, const struct table *old)
{
    const struct json *updates = json_member(op->request, "GlobalSecondaryIndexUpdates");
    uint64_t creation = 0;
    bool keeps_creation = updates && text_read_id(index_creation(old), &creation) == 0;

    for (const struct json *one = updates ? updates->first : NULL; one; one = one->next)
        keeps_creation &= !json_member(one, "Create");
    return slice_of_text(arena_text(&op->arena, "\"%016" PRIx64 "%016" PRIx64 "\"",
                                    keeps_creation ? creation : op->random, op->random));
}

// Marks a change that jobs must follow with a number that identifies it.
static struct slice marked(struct operation *op, const struct table *old, const struct buffer *text)
{
    struct slice now = slice_of_text(arena_text(&op->arena, "%" PRIu64, op->now_ms));
    struct slice id = change_id(op, old);
    struct json_change changes[] = {{RENEWAL, id}, {ALTERED, now}};
    struct slice copy = arena_copy(&op->arena, buffer_slice(text));
    bool of_indexes = json_member(op->request, "GlobalSecondaryIndexUpdates");
    struct buffer with = {0};
    struct json *record;

    if ((!of_indexes && !json_member(op->request, "TimeToLiveSpecification")) ||
        json_read(&op->arena, copy, &record))
        return copy;
    if (of_indexes)
        changes[0].name = INDEX_CHANGE;
    json_write_changed(record, changes, of_indexes ? 2 : 1, &with);
    copy = arena_copy(&op->arena, buffer_slice(&with));
    buffer_done(&with);
    return copy;
}

static void description_put(struct operation *op, struct alteration *alteration, struct slice text,
                            operation_then *then)
{
    struct place place = place_of_table(alteration->name);
    struct dynamo_question question =
        operation_question(text.size ? DYNAMO_PUT : DYNAMO_DELETE, &place);

    question.condition = DYNAMO_UNCHANGED;
    question.token = alteration->token;
    question.value = text;
    if (alteration->fenced.size)
        question.priority = DYNAMO_FINISHING;
    operation_ask(op, &question, then, alteration);
}

static void fenced(struct operation *op, void *what, int err)
{
    struct alteration *alteration = what;

    if (err)
        altered(op, alteration, &(struct dynamo_answer){.err = err});
    else if (alteration->releases)
        description_put(op, alteration, lease_released(op, &alteration->table), altered);
    else
        description_put(op, alteration, alteration->text, altered);
}

static void revoked(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct alteration *alteration = what;

    if (answer->err) {
        alteration->fenced = (struct slice){0};
        altered(op, alteration, answer);
        return;
    }
    alteration->token = arena_copy(&op->arena, answer->token);
    fence_begin(op, fenced, alteration);
}

// Changes the version of a description that leaders may rely on.
static void version_change(struct operation *op, struct alteration *alteration, struct table old)
{
    bool is_fenced = slice_equal(lease_state(&old), alteration->fenced);

    if (alteration->text.size)
        alteration->text = lease_granted(op, &alteration->table);
    if (old.is_leased) {
        struct slice text = lease_revoked(op, &old, alteration->token);

        check(table_parse(&op->arena, text, &old) == 0);
        description_put(op, alteration, text, revoked);
    } else if (is_fenced) {
        fenced(op, alteration, 0);
    } else {
        fence_begin(op, fenced, alteration);
    }
    alteration->fenced = lease_state(&old);
}

static void alter_put(struct operation *op, struct alteration *alteration, struct slice token,
                      const struct buffer *text)
{
    struct table old = alteration->table;

    alteration->token = arena_copy(&op->arena, token);
    alteration->text = text->size ? marked(op, &old, text) : (struct slice){0};
    if (text->size && table_parse(&op->arena, alteration->text, &alteration->table))
        altered(op, alteration, &(struct dynamo_answer){.err = ERR_INTERNAL});
    else if (lease_state(&old).size && (!text->size || alteration->table.version != old.version))
        version_change(op, alteration, old);
    else
        description_put(op, alteration, alteration->text, altered);
}

static void alter_read(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct alteration *alteration = what;
    struct buffer text = {0};
    struct table *old = &alteration->table;
    int err = answer->err;

    if (err == 0 && answer->found)
        err = table_parse(&op->arena, arena_copy(&op->arena, answer->value), old);
    if (err)
        operation_store_fault(&op->scope, err);
    else if (!answer->found)
        err = scope_refuse(&op->scope, FAULT_NOT_FOUND,
                           "Requested resource not found: Table: %s not found",
                           scope_shown(&op->scope, alteration->name));
    else
        err = alteration->edit(op, alteration, old, &text);
    if (err)
        alteration->then(op, alteration, NULL);
    else
        alter_put(op, alteration, answer->token, &text);
    buffer_done(&text);
}

void alter(struct operation *op, struct alteration *alteration)
{
    struct place place = place_of_table(alteration->name);
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);

    question.level = DYNAMO_LATEST;
    operation_ask(op, &question, alter_read, alteration);
}

struct alteration *alteration_new(struct operation *op, struct slice name)
{
    struct alteration *alteration = arena_new(&op->arena, sizeof *alteration);

    alteration->name = name;
    return alteration;
}

// The empty record makes alter_put revoke and fence, as for a deletion.
static int release_edit(struct operation *op, struct alteration *alteration,
                        const struct table *old, struct buffer *out)
{
    (void)op;
    (void)alteration;
    (void)out;
    return lease_state(old).size ? 0 : ERR_PRECONDITION;
}

static void released(struct operation *op, struct alteration *alteration, const struct table *now)
{
    (void)alteration;
    (void)now; // the leader asks again if the lease stays
    op->dynamo->releases--;
    op->dynamo->has_released = true;
}

void alter_release(struct dynamo *dynamo, struct slice name)
{
    struct operation *op = operation_new_own(dynamo, dynamo->duty.now_ms);
    struct alteration *alteration = alteration_new(op, arena_copy(&op->arena, name));

    alteration->edit = release_edit;
    alteration->then = released;
    alteration->releases = true;
    dynamo->releases++;
    alter(op, alteration);
    operation_leave(op);
}

// Release 0.2 adds an index without marking the change.
bool alter_same_indexes(const struct table *a, const struct table *b)
{
    return a->index_count == b->index_count &&
           slice_equal(json_member_text(a->record, INDEX_CHANGE),
                       json_member_text(b->record, INDEX_CHANGE));
}

bool alter_same_upkeep(const struct table *a, const struct table *b)
{
    return alter_same_indexes(a, b) && slice_equal(alter_renewal(a), alter_renewal(b)) &&
           slice_equal(a->time_to_live, b->time_to_live);
}

bool alter_affects_items(const struct table *old, const struct table *now)
{
    for (uint32_t i = 0; i < now->index_count; i++) {
        if (!table_index(old, now->indexes[i].name)) // release 0.2 does not mark a creation
            return true;
    }
    return !slice_equal(index_creation(old), index_creation(now)) ||
           !slice_equal(old->time_to_live, now->time_to_live) ||
           (alter_renewal(now).size && !slice_equal(alter_renewal(old), alter_renewal(now)));
}

uint64_t alter_index_time(const struct table *table)
{
    const struct json *when = json_member(table->record, ALTERED);
    int64_t ms = 0;

    return when && json_to_integer(when, &ms) && ms > 0 ? (uint64_t)ms : 0;
}

struct slice alter_renewal(const struct table *table)
{
    return json_member_text(table->record, RENEWAL);
}

void alter_end_renewal(const struct table *table, struct buffer *out)
{
    json_write_changed(table->record, &(struct json_change){.name = RENEWAL}, 1, out);
}
