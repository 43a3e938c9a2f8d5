// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/write.h"

#include "base/err.h"
#include "node/dynamo/expressions/judge.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/lease.h"
#include "node/dynamo/operations/marks.h"
#include "node/dynamo/operations/program.h"
#include "node/dynamo/operations/recheck.h"

enum { ATTEMPTS_MAX = 1000, SLOW_MS = 1000 };

// Leaves 25 round trips of 200 ms for the index entries, the item and a renewal (recheck.h).
enum { LAST_ATTEMPT_MS = 4000 };

// An index entry of the item.
struct entry {
    const struct table_index *index;
    struct place place;
    struct slice token; // empty until it is known
    bool stays;         // the old item needs it too
    struct write *write;
    struct entry *next;
};

static void start(struct operation *op, struct write *write);
static void attempt(struct operation *op, struct write *write);

static void finish(struct operation *op, struct write *write)
{
    operation_unlock(op, &write->place, &write->lock);
    write->then(op, write);
}

void write_done(struct write *write)
{
    arena_done(&write->arena);
}

static void ask(struct operation *op, const struct write *write, struct dynamo_question *question,
                operation_then *then, void *what)
{
    if (write->is_stored || write->parent)
        question->priority = DYNAMO_FINISHING;
    if (slice_equal(question->bucket, write->place.bucket))
        question->premise = write->premise;
    question->is_follow_up |= write->verifications > 0;
    operation_ask(op, question, then, what);
}

// ---- unknown outcomes ---------------------------------------------------------------------------

bool write_is_repeatable(struct write *write)
{
    struct scope scope = {.arena = &write->arena};
    struct attribute again;

    if (write->is_delegated)
        return program_is_repeatable(write);
    return write->kind != WRITE_UPDATE ||
           (write->condition && !judge_condition(&write->arena, write->condition, &write->new)) ||
           judge_changes(&scope, write->changes, &write->new, &again) ||
           attribute_equal(&write->new, &again);
}

// SDKs retry status 500 by themselves, which would apply an ADD twice.
static void finish_uncertain(struct operation *op, struct write *write, const char *why)
{
    bool repeatable = write_is_repeatable(write);

    write->is_uncertain = true;
    scope_forgive(&write->scope);
    scope_refuse(&write->scope, repeatable ? FAULT_SERVER : FAULT_UNREPEATABLE, "%s%s", why,
                 repeatable ? ""
                            : "; repeating this update may apply it twice: read the item first");
    finish(op, write);
}

void write_finish(struct operation *op, struct write *write, const char *step)
{
    if (!step)
        finish(op, write);
    else
        finish_uncertain(
            op, write, arena_text(&write->arena, "The write may have taken effect, but %s", step));
}

// ---- the table ----------------------------------------------------------------------------------

bool write_table_is_gone(struct arena *arena, const struct table *table,
                         const struct dynamo_answer *answer)
{
    struct table now;

    return !answer->err && (!answer->found ||
                            (table_parse(arena, answer->value, &now) == 0 && now.id != table->id));
}

// The table of a cached description may have been replaced before the request began.
static void finish_tableless(struct operation *op, struct write *write)
{
    scope_forgive(&write->scope);
    if (write->restart) {
        operation_unlock(op, &write->place, &write->lock);
        write->restart(op, write);
        return;
    }
    scope_refuse(&write->scope, FAULT_NOT_FOUND, "Requested resource not found");
    finish(op, write);
}

// The sweep of a deleted table may have passed these records. Only a latest read proves that the
// table is gone: a quorum read can also miss one whose creation is in flight.
static void leftovers_delete(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct write *write = what;
    struct dynamo_question question = operation_question(DYNAMO_DELETE, &write->place);

    if (write_table_is_gone(&write->arena, write->table, answer)) {
        operation_ask(op, &question, operation_ignore, NULL);
        for (const struct entry *one = write->fresh; one; one = one->next) {
            question = operation_question(DYNAMO_DELETE, &one->place);
            operation_ask(op, &question, operation_ignore, NULL);
        }
    }
    if (write->is_stored)
        write_finish(op, write, "the table was deleted meanwhile");
    else
        finish_tableless(op, write);
}

void write_orphaned(struct operation *op, struct write *write)
{
    struct place place = place_of_table(write->table->name);
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);

    write->is_orphaned = true;
    question.level = DYNAMO_LATEST;
    if (write->is_stored || write->fresh)
        ask(op, write, &question, leftovers_delete, write);
    else
        finish_tableless(op, write);
}

static void item_write(struct operation *op, struct write *write);

static void verified(struct operation *op, struct write *write, enum lease_verdict verdict, int err)
{
    if (verdict == LEASE_DELETED) {
        write_orphaned(op, write);
    } else if (verdict == LEASE_UNREAD) {
        operation_store_fault(&write->scope, err);
        finish(op, write);
    } else if (verdict == LEASE_UNFIT) {
        (void)write_check(&write->scope, write);
        finish(op, write);
    } else if (!write->reads) {
        start(op, write);
    } else if (verdict == LEASE_SAME && write->is_judged) {
        item_write(op, write);
    } else {
        write->attempts += write->fresh != NULL;
        attempt(op, write);
    }
}

// A failed condition also depends on the table: the items of a deleted one disappear one by one.
static void conclude(struct operation *op, struct write *write)
{
    if (write->scope.of_store || (write->premise.id && !write->is_contended))
        finish(op, write);
    else
        recheck_after(op, write);
}

// ---- after the item -----------------------------------------------------------------------------

void write_entry(struct arena *arena, const struct table *table, const struct table_index *index,
                 const struct attribute *item, struct buffer *out)
{
    struct attribute entry = {.type = ATTRIBUTE_M};

    table_add_keys(arena, &index->keys, item, &entry);
    table_add_keys(arena, &table->keys, item, &entry);
    attribute_write_members(&entry, out);
}

// Whether the new item gives an entry of the old one an earlier expiry.
static bool is_shortened(const struct operation *op, const struct entry *entry)
{
    const struct write *write = entry->write;
    uint64_t old_ms = table_expires_ms(write->table, &write->old, operation_time_ms(op));
    uint64_t new_ms = table_expires_ms(write->table, &write->new, operation_time_ms(op));

    return entry->stays && new_ms && (!old_ms || old_ms > new_ms);
}

// If the entry's token is known, it is written only if it is unchanged.
static void entry_write(struct operation *op, struct entry *entry, operation_then *then)
{
    struct write *write = entry->write;
    struct dynamo_question question = operation_question(DYNAMO_PUT, &entry->place);
    const struct attribute *lasting =
        !write->is_stored && is_shortened(op, entry) ? &write->old : &write->new;
    struct buffer text = {0};

    write_entry(&write->arena, write->table, entry->index, &write->new, &text);
    question.value = buffer_slice(&text);
    question.expires_ms = table_expires_ms(write->table, lasting, operation_time_ms(op));
    question.condition = entry->token.size ? DYNAMO_UNCHANGED : DYNAMO_ALWAYS;
    question.token = entry->token;
    question.is_follow_up = true;
    if (!write->is_stored && !write->attempts &&
        attribute_item_size(&write->new) > attribute_item_size(&write->old))
        question.prepares = write->place.bucket; // or refused items would leave their entries
    write->entries += then != operation_ignore;
    ask(op, write, &question, then, entry);
    buffer_done(&text);
}

static void entry_rewritten(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct write *write = ((struct entry *)what)->write;

    write->is_contended |= answer->err != 0;
    if (--write->entries == 0)
        conclude(op, write);
}

static void item_stored(struct operation *op, struct write *write)
{
    write->is_stored = true;
    for (struct entry *one = write->fresh; one; one = one->next) {
        if (is_shortened(op, one))
            entry_write(op, one, operation_ignore);
    }
    for (const struct entry *one = write->stale; one; one = one->next) {
        struct dynamo_question question = operation_question(DYNAMO_DELETE, &one->place);

        question.condition = DYNAMO_UNCHANGED;
        question.token = one->token;
        if (one->token.size)
            operation_ask(op, &question, operation_ignore, NULL);
    }
    for (struct entry *one = write->fresh; one && !write->found; one = one->next)
        entry_write(op, one, entry_rewritten);
    if (!write->entries)
        conclude(op, write);
}

// A write that still has to repair index entries (write.h) does not give way to other requests.
static bool must_repair(const struct write *write)
{
    return write->kind == WRITE_RENEW || (write->fresh && write->table->time_to_live.size);
}

static void give_way(struct operation *op, struct write *write)
{
    op->why = "OVERLOADED too many requests are writing the item: nothing was written";
    operation_store_fault(&write->scope, ERR_OVERLOADED);
}

static void item_written(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct write *write = what;
    struct slice why = answer->why.size ? answer->why : slice_of_text(err_text(answer->err));

    if (write->lock.releases &&
        (!answer->err || answer->err == ERR_PRECONDITION || answer->err == ERR_UNVERIFIED))
        write->lock = (struct dynamo_lock){0};
    if (answer->err == ERR_UNVERIFIED) {
        lease_verify(op, write, answer->ticket, verified);
    } else if (answer->err == ERR_PRECONDITION && ++write->attempts < ATTEMPTS_MAX &&
               (!deadline_is_near(op) || !write->reads || must_repair(write))) {
        attempt(op, write);
    } else if (err_outcome_unknown(answer->err)) {
        finish_uncertain(op, write,
                         arena_text(&write->arena, "%s %s", err_code(answer->err),
                                    scope_shown(&write->scope, why)));
    } else if (answer->err == ERR_PRECONDITION) {
        give_way(op, write);
        finish(op, write);
    } else if (answer->err) {
        operation_store_fault(&write->scope, answer->err);
        finish(op, write);
    } else {
        write->token = arena_copy(&write->arena, answer->token);
        item_stored(op, write);
    }
}

// ---- the item -----------------------------------------------------------------------------------

static bool is_abandoned(const struct operation *op, const struct write *write)
{
    return deadline_has_passed(op) && write->kind != WRITE_RENEW;
}

static void item_write(struct operation *op, struct write *write)
{
    struct dynamo_question question =
        operation_question(write->kind == WRITE_DELETE ? DYNAMO_DELETE : DYNAMO_PUT, &write->place);
    struct buffer text = {0};

    if (is_abandoned(op, write)) { // a further attempt only repairs the entries
        int err = must_repair(write) ? ERR_PRECONDITION : ERR_UNAVAILABLE;

        operation_unlock(op, &write->place, &write->lock);
        item_written(op, write, &(struct dynamo_answer){.err = err});
        return;
    }
    if (write->kind != WRITE_DELETE) {
        attribute_write_members(&write->new, &text);
        question.value = buffer_slice(&text);
        question.expires_ms = table_expires_ms(write->table, &write->new, operation_time_ms(op));
    }
    if (write->reads)
        question.condition = write->found ? DYNAMO_UNCHANGED : DYNAMO_ABSENT;
    else if (write->first)
        question.condition = DYNAMO_ABSENT;
    question.token = write->token;
    question.is_follow_up = write->reads || write->parent;
    question.may_overfill = write->kind == WRITE_RENEW || (write->fresh && !write->attempts);
    // A renewal might have no time to queue again, so a slow write keeps its lock to the end. So
    // does one with new entries, which the next writer would otherwise force into a renewal.
    write->lock.releases = write->reads && !write->fresh &&
                           op->age_ms < (write->premise.id ? DEADLINE_COMPETE_MS : SLOW_MS);
    question.lock = write->lock;
    if (write->kind != WRITE_RENEW)
        question.timeout_ms = deadline_write_timeout_ms(op);
    ask(op, write, &question, item_written, write);
    buffer_done(&text);
}

// ---- before the item ----------------------------------------------------------------------------

static void entry_answered(struct operation *op, struct write *write, int err)
{
    if (err && write->scope.fault == FAULT_NONE)
        operation_store_fault(&write->scope, err);
    if (--write->entries)
        return;
    if (write->scope.fault)
        conclude(op, write);
    else
        item_write(op, write);
}

static void entry_put(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct entry *entry = what;

    if (!answer->err)
        entry->token = arena_copy(&entry->write->arena, answer->token);
    entry_answered(op, entry->write, answer->err);
}

static void entry_read(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct entry *entry = what;

    if (!answer->err && answer->found)
        entry->token = arena_copy(&entry->write->arena, answer->token);
    entry_answered(op, entry->write, 0);
}

static struct entry *entry_add(struct write *write, const struct table_index *index,
                               const struct place *place, struct entry **list)
{
    struct entry *entry = arena_alloc(&write->arena, sizeof *entry);

    *entry = (struct entry){.index = index, .place = *place, .write = write, .next = *list};
    *list = entry;
    return entry;
}

static void stale_read(struct operation *op, struct entry *entry)
{
    struct dynamo_question question = operation_question(DYNAMO_GET, &entry->place);

    question.level = DYNAMO_LATEST;
    entry->write->entries++;
    operation_ask(op, &question, entry_read, entry);
}

// Whether an entry that should exist is rewritten. PutItem may repeat a write that left it out.
static bool is_due(const struct operation *op, const struct write *write)
{
    return write->attempts || write->kind != WRITE_UPDATE ||
           table_expires_ms(write->table, &write->old, operation_time_ms(op)) !=
               table_expires_ms(write->table, &write->new, operation_time_ms(op));
}

struct entry_move write_entry_move(struct arena *arena, const struct write *write,
                                   const struct table_index *index)
{
    struct entry_move move = {.had = table_has_keys(&index->keys, &write->old),
                              .has = table_has_keys(&index->keys, &write->new)};

    if (move.had)
        move.old = place_of_entry(arena, write->table, index, &write->old);
    if (move.has)
        move.new = place_of_entry(arena, write->table, index, &write->new);
    move.stays = move.had && move.has && place_equal(&move.old, &move.new);
    return move;
}

static void index_update(struct operation *op, struct write *write, const struct table_index *index)
{
    struct entry_move move = write_entry_move(&write->arena, write, index);

    if (move.had && !move.stays)
        stale_read(op, entry_add(write, index, &move.old, &write->stale));
    if (move.has && (!move.stays || is_due(op, write))) {
        struct entry *entry = entry_add(write, index, &move.new, &write->fresh);

        entry->stays = move.stays;
        entry_write(op, entry, entry_put);
    }
}

static void indexes_update(struct operation *op, struct write *write)
{
    write->entries = 1;
    for (uint32_t i = 0; i < write->table->index_count; i++) {
        if (table_keeps_entries(&write->table->indexes[i]))
            index_update(op, write, &write->table->indexes[i]);
    }
    entry_answered(op, write, 0);
}

// ---- judging ------------------------------------------------------------------------------------

static int size_check(struct write *write)
{
    if (attribute_item_size(&write->new) <= ITEM_SIZE_MAX)
        return 0;
    return scope_invalid(&write->scope, write->kind == WRITE_PUT
                                            ? "Item size has exceeded the maximum allowed size"
                                            : "Item size to update has exceeded the maximum "
                                              "allowed size");
}

static bool creates_nothing(const struct write *write)
{
    return write->old.count == 0 &&
           (write->kind == WRITE_RENEW || judge_only_removes(write->changes));
}

static int new_make(struct write *write)
{
    const struct attribute *from = write->old.count ? &write->old : &write->given;

    write->new = (struct attribute){.type = ATTRIBUTE_M};
    if (write->kind == WRITE_DELETE || creates_nothing(write))
        return 0;
    write->new = write->kind == WRITE_RENEW ? write->old : write->given;
    if (write->kind == WRITE_RENEW)
        return 0;
    if (write->kind == WRITE_UPDATE &&
        (judge_changes(&write->scope, write->changes, from, &write->new) ||
         table_check_update(&write->scope, write->table, from, &write->new)))
        return ERR_INVALID;
    return size_check(write);
}

// Such a write reads the item only for its index entries, so it may remove a corrupt item. Queries
// skip the entries that stay behind. A transaction's actions have no `then`.
static bool is_blind_delete(const struct write *write)
{
    return write->then && write->kind == WRITE_DELETE && !write->condition && !write->wants_old;
}

static int old_read(struct operation *op, struct write *write, const struct dynamo_answer *answer)
{
    write->found = answer->found;
    write->token = arena_copy(&write->arena, answer->token);
    write->old = (struct attribute){.type = ATTRIBUTE_M};
    if (answer->err)
        return operation_store_fault(&write->scope, answer->err);
    if (item_read(&write->arena, write->table, answer,
                  write->kind == WRITE_RENEW ? 0 : op->expiry_ms, &write->old) &&
        !is_blind_delete(write))
        return operation_store_fault(&write->scope, ERR_DAMAGED);
    return 0;
}

static void refuse(struct operation *op, struct write *write)
{
    operation_unlock(op, &write->place, &write->lock);
    write->new = write->old;
    if (write->attempts)
        indexes_update(op, write);
    else
        conclude(op, write);
}

int write_evaluate(struct operation *op, struct write *write, const struct dynamo_answer *answer)
{
    if (old_read(op, write, answer))
        return ERR_INVALID;
    if (is_abandoned(op, write))
        return operation_store_fault(&write->scope, ERR_UNAVAILABLE);
    if (write->condition && !judge_condition(&write->arena, write->condition, &write->old))
        return scope_refuse(&write->scope, FAULT_CONDITION, "The conditional request failed");
    return new_make(write);
}

static void judge(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct write *write = what;

    write->is_judged = answer->err != ERR_UNVERIFIED;
    if (!write->is_judged) {
        lease_verify(op, write, answer->ticket, verified);
    } else if (write_evaluate(op, write, answer)) {
        refuse(op, write);
    } else if ((write->kind == WRITE_DELETE && !write->found) || creates_nothing(write)) {
        operation_unlock(op, &write->place, &write->lock);
        conclude(op, write);
    } else if ((write->attempts || table_has_entries(write->table)) && write->kind != WRITE_RENEW &&
               op->age_ms >= LAST_ATTEMPT_MS) {
        give_way(op, write); // the time that is left may only suffice to repair the entries
        refuse(op, write);
    } else {
        indexes_update(op, write);
    }
}

static void item_fetch(struct operation *op, struct write *write, operation_then *then, void *what)
{
    struct marks_reader reader = {.place = write->place,
                                  .policy = must_repair(write) ? MARKS_PERSIST : MARKS_WRITE,
                                  .priority = write->parent ? DYNAMO_FINISHING : DYNAMO_NORMAL};

    if (!write->lock.mode)
        write->lock = operation_lock(op, DYNAMO_EXCLUSIVE);
    reader.lock = write->lock;
    // A repeated write has had its turn. A job that waited in vain would race the lock's holder.
    reader.lock.is_urgent =
        write->kind == WRITE_RENEW || (write->verifications && write->is_judged);
    reader.lock.discards = is_blind_delete(write);
    reader.premise = write->premise;
    reader.is_repeat = write->verifications;
    arena_reset(&write->arena);
    write->old = (struct attribute){.type = ATTRIBUTE_M};
    write->new = write->given;
    write->stale = write->fresh = NULL;
    write->reads = true;
    marks_get(op, &reader, then, what);
}

static void attempt(struct operation *op, struct write *write)
{
    item_fetch(op, write, judge, write);
}

// ---- evaluation at the leader -------------------------------------------------------------------

// A declined program has the effect of a latest read. A mark needs the lock, and the limits on
// sizes must apply to the item instead of the program.
static void delegated(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    bool is_declined = answer->err == ERR_PRECONDITION;
    struct dynamo_answer read = *answer;
    struct write *write = what;

    write->is_delegated = err_outcome_unknown(answer->err);
    if (answer->err == ERR_DISK_FULL || answer->err == ERR_TOO_LARGE ||
        (is_declined && item_is_mark(answer->value))) {
        op->why = NULL;
        attempt(op, write);
    } else if (is_declined) {
        op->why = NULL;
        read.err = 0;
        write->reads = true;
        judge(op, write, &read);
    } else if (!answer->err && program_needs_old(op, write) &&
               (old_read(op, write, answer) || new_make(write))) {
        write->is_delegated = true;
        finish_uncertain(op, write, "The item was written, but its old value is unreadable");
    } else {
        read.err = answer->err == ERR_CONFLICT ? ERR_OVERLOADED : answer->err; // the lock was taken
        item_written(op, write, &read);
    }
}

static void delegate(struct operation *op, struct write *write)
{
    struct dynamo_question question = operation_question(DYNAMO_PUT, &write->place);
    struct buffer program = {0};

    update_encode(op, write, &program);
    question.value = buffer_slice(&program);
    question.condition = DYNAMO_UPDATE;
    question.lock.mode = DYNAMO_EXCLUSIVE;
    question.timeout_ms = deadline_write_timeout_ms(op);
    ask(op, write, &question, delegated, write);
    buffer_done(&program);
}

// ---- beginning ----------------------------------------------------------------------------------

static bool is_name(const struct path *path, const struct table_key *key)
{
    return key->name.size && path->count == 1 && slice_equal(path->steps[0].name, key->name);
}

// attribute_not_exists(KEY), as those state who create: the only answer that needs the item is no.
static bool wants_none(const struct write *write)
{
    const struct expression *condition = write->condition;
    const struct table_keys *keys = &write->table->keys;

    return condition && condition->kind == CONDITION_NOT_EXISTS && write->kind == WRITE_PUT &&
           !write->wants_old &&
           (is_name(&condition->first->path, &keys->hash) ||
            is_name(&condition->first->path, &keys->range));
}

static int keys_check(struct scope *scope, const struct table *table, const struct change *changes)
{
    for (const struct change *one = changes; one; one = one->next) {
        struct slice name = one->path.steps[0].name;

        if (slice_equal(name, table->keys.hash.name) || slice_equal(name, table->keys.range.name))
            return scope_invalid(scope,
                                 "One or more parameter values were invalid: Cannot update "
                                 "attribute %s. This attribute is part of the key",
                                 scope_shown(scope, name));
    }
    return 0;
}

int write_check(struct scope *scope, const struct write *write)
{
    const struct table *table = write->table;
    int err = write->kind == WRITE_PUT ? table_check_item(scope, table, &write->given)
                                       : table_check_key(scope, &table->keys, &write->given);

    if (!err && attribute_member(&write->given, slice_of_text("")))
        return scope_invalid(scope,
                             "One or more parameter values were invalid: Empty attribute name");
    return err ? err : keys_check(scope, table, write->changes);
}

// Returns whether the write must read the item first.
static bool prepare(struct operation *op, struct write *write)
{
    write->scope.arena = &write->arena;
    write->old = (struct attribute){.type = ATTRIBUTE_M};
    write->new = write->given;
    if (write->place.bucket.size == 0)
        write->place = place_of_item(&op->arena, write->table, &write->given);
    write->first = wants_none(write);
    return (write->condition && !write->first) || write->wants_old || write->kind == WRITE_UPDATE ||
           write->kind == WRITE_RENEW || table_has_entries(write->table);
}

static void start(struct operation *op, struct write *write)
{
    bool needs_item = prepare(op, write);

    if (needs_item && program_suits(write) && !is_abandoned(op, write))
        delegate(op, write);
    else if (needs_item)
        attempt(op, write);
    else if (size_check(write))
        finish(op, write);
    else
        item_write(op, write);
}

void write_begin(struct operation *op, struct write *write)
{
    if (write->kind != WRITE_RENEW)
        write->premise = lease_premise(op, write->table);
    start(op, write);
}

void write_renew_stored(struct operation *op, struct write *renewal)
{
    (void)prepare(op, renewal);
    renewal->old = renewal->new = renewal->parent->new;
    renewal->token = renewal->parent->token;
    renewal->reads = renewal->found = true;
    indexes_update(op, renewal);
}

bool write_read_early(struct operation *op, struct write *write, operation_then *then, void *what)
{
    bool reads = prepare(op, write);

    if (reads)
        item_fetch(op, write, then, what);
    return reads;
}

void write_judge(struct operation *op, struct write *write, const struct dynamo_answer *answer)
{
    judge(op, write, answer);
}
