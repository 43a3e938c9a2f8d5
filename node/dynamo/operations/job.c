// SPDX-License-Identifier: Apache-2.0
// A job begins with a linearizable read of the description. Every write that completes afterwards
// sees that description (lease.h), and the job's sweep sees every write that completed before.
//
// It also sees the marks of every transaction that may still commit under the old description. A
// job renews a marked item, which waits for the transaction. The check cannot parse a mark, and so
// leaves such an item and its entries to its next pass.
#include "node/dynamo/operations/job.h"

#include "base/err.h"
#include "node/data/item_mark.h"
#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/sweep.h"
#include "node/dynamo/operations/update.h"
#include "node/dynamo/operations/write.h"

enum {
    JOBS_MAX = 8,             // of one node, besides a check
    SETTLE_MS = 2 * KNOWN_MS, // until cached descriptions have expired
};

struct job {
    struct sweep sweep; // first
    enum job_kind kind;
    struct slice name;
    struct table table;
    const struct table_index *index; // of JOB_INDEX; the one whose entries JOB_CHECK is reading
    struct job *next;
};

static struct job *job_of(struct sweep *sweep)
{
    return (struct job *)(void *)sweep;
}

// A job that was cut short may have added entries behind the sweep that removed its index.
static void job_end(struct operation *op, struct job *job, bool is_complete)
{
    struct job **at = &op->dynamo->jobs;

    while (*at != job)
        at = &(*at)->next;
    *at = job->next;
    if (job->kind == JOB_CHECK)
        op->dynamo->is_checking = false;
    if (!is_complete && job->sweep.has_written && !op->dynamo->is_ending)
        sweep_discard(op, &job->table, false);
}

// ---- what is due --------------------------------------------------------------------------------

// The first global index after `after`, which may be NULL, that is active or that is not.
static const struct table_index *index_next(const struct table *table,
                                            const struct table_index *after, bool is_active)
{
    const struct table_index *end = table->indexes + table->index_count;

    for (const struct table_index *one = after ? after + 1 : table->indexes; one < end; one++) {
        if (one->is_global && (one->status == INDEX_ACTIVE) == is_active)
            return one;
    }
    return NULL;
}

// A time in the future was written by a node whose clock is wrong.
static bool has_settled(const struct table *table, uint64_t now_ms)
{
    uint64_t altered_ms = alter_index_time(table);

    return now_ms >= altered_ms + SETTLE_MS || now_ms + SETTLE_MS < altered_ms;
}

bool job_is_due(const struct table *table, enum job_kind kind, uint64_t now_ms)
{
    if (kind == JOB_RENEW)
        return alter_renewal(table).size;
    if (kind == JOB_CHECK)
        return index_next(table, NULL, true);
    return index_next(table, NULL, false) && has_settled(table, now_ms);
}

static bool is_wanted(const struct sweep *sweep, const struct table *now)
{
    const struct job *job = (const struct job *)(const void *)sweep;
    const struct table_index *index;

    if (!now || now->id != job->table.id)
        return false;
    if (job->kind == JOB_RENEW) // release 0.2 changes the attribute without marking a new renewal
        return slice_equal(alter_renewal(now), alter_renewal(&job->table)) &&
               slice_equal(now->time_to_live, job->table.time_to_live);
    if (!alter_same_indexes(now, &job->table))
        return false;
    if (job->kind == JOB_CHECK)
        return sweep->op->dynamo->duty.is_keeper;
    index = table_index(now, job->index->name);
    return index && index->status == job->index->status;
}

// ---- records ------------------------------------------------------------------------------------

static bool is_entry_of(struct sweep *sweep, const struct table_index *index,
                        const struct dynamo_record *entry, const struct attribute *item)
{
    struct place wanted;

    if (!table_has_keys(&sweep->table->keys, item) || !table_has_keys(&index->keys, item))
        return false;
    wanted = place_of_entry(&sweep->arena, sweep->table, index, item);
    return slice_equal(entry->group, wanted.group) && slice_equal(entry->rest, wanted.rest);
}

// An entry that the job adds for an item as the sweep read it. A client may have deleted or changed
// the item since then, so the job reads the item again and removes an entry that no longer fits.
// A writer that needs this entry stores it again (write.h), which changes its token.
struct filling {
    struct sweep *sweep;
    const struct table_index *index;
    struct place item;
    struct dynamo_record entry; // without its value
};

static void filling_judge(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    const struct filling *filling = what;
    struct sweep *sweep = filling->sweep;
    struct place place = {place_bucket(&sweep->arena, sweep->table, filling->index),
                          filling->entry.group, filling->entry.rest};
    struct dynamo_question question = operation_question(DYNAMO_DELETE, &place);
    struct arena arena = {0};
    struct attribute item;

    question.condition = DYNAMO_UNCHANGED;
    question.token = filling->entry.token;
    if (!answer->err && item_read(&arena, sweep->table, answer, 0, &item) == 0 &&
        !is_entry_of(sweep, filling->index, &filling->entry, &item))
        sweep_ask(op, sweep, &question);
    arena_done(&arena);
    sweep_done_one(op, sweep, answer->err);
}

static void filled(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct filling *filling = what;
    struct sweep *sweep = filling->sweep;
    struct dynamo_question question = operation_question(DYNAMO_GET, &filling->item);

    sweep->has_written |= answer->err != ERR_PRECONDITION;
    if (answer->err) {
        sweep_done_one(op, sweep, answer->err != ERR_PRECONDITION);
        return;
    }
    filling->entry.token = arena_copy(&sweep->arena, answer->token);
    question.level = DYNAMO_LATEST;
    question.priority = sweep->priority;
    operation_ask(op, &question, filling_judge, filling);
}

// An entry that is there already was written by a writer of the item, which knows more.
static void entry_fill(struct operation *op, struct sweep *sweep, const struct table_index *index,
                       const struct attribute *item)
{
    struct dynamo_question question;
    struct buffer text = {0};
    struct filling *filling;
    struct place place;

    if (!table_has_keys(&index->keys, item))
        return;
    place = place_of_entry(&sweep->arena, sweep->table, index, item);
    filling = arena_alloc(&sweep->arena, sizeof *filling);
    *filling = (struct filling){.sweep = sweep,
                                .index = index,
                                .item = place_of_item(&sweep->arena, sweep->table, item),
                                .entry = {.group = place.group, .rest = place.rest}};
    question = operation_question(DYNAMO_PUT, &place);
    write_entry(&sweep->arena, sweep->table, index, item, &text);
    question.value = buffer_slice(&text);
    question.expires_ms = table_expires_ms(sweep->table, item, operation_time_ms(op));
    question.condition = DYNAMO_ABSENT;
    question.priority = sweep->priority;
    sweep_wait(sweep);
    operation_ask(op, &question, filled, filling);
    buffer_done(&text);
}

static void item_renew(struct operation *op, struct sweep *sweep,
                       const struct dynamo_record *record);

// An item that cannot be parsed cannot be served either, so it is left out.
static void item_fill(struct operation *op, struct sweep *sweep, const struct dynamo_record *record)
{
    const struct job *job = job_of(sweep);
    const struct table_index *index = NULL;
    struct attribute item;

    if (job->kind == JOB_INDEX && item_is_marked(sweep->bucket, record->value))
        item_renew(op, sweep, record);
    if (attribute_read_stored(&sweep->arena, record->value, &item) ||
        !table_has_keys(&sweep->table->keys, &item))
        return;
    if (job->kind == JOB_INDEX)
        entry_fill(op, sweep, job->index, &item);
    while (job->kind == JOB_CHECK && (index = index_next(sweep->table, index, true)))
        entry_fill(op, sweep, index, &item);
}

// An item that is rewritten because of a record of the sweep: the item itself, or an index entry.
struct renewal {
    struct write write; // first
    struct sweep *sweep;
    const struct dynamo_record *record;
};

static struct renewal *renewal_new(struct sweep *sweep, const struct dynamo_record *record)
{
    struct renewal *renewal = arena_new(&sweep->arena, sizeof *renewal);
    struct write *write = &renewal->write;
    struct slice keys = record->value;
    struct item_mark mark;

    if (item_mark_read(record->value, &mark) == 0)
        keys = mark.old.value.size ? mark.old.value : mark.new.value;
    if (attribute_read_stored(&sweep->arena, keys, &write->given) ||
        !table_has_keys(&sweep->table->keys, &write->given))
        return NULL;
    write->kind = WRITE_RENEW;
    write->table = sweep->table;
    write->place = place_of_item(&sweep->arena, sweep->table, &write->given);
    renewal->sweep = sweep;
    renewal->record = record;
    sweep_wait(sweep);
    return renewal;
}

// A writer that had stored the entry but not yet the item has now lost its compare-and-set, and
// stores the entry again. That changes the entry's token, as the renewal does if the item needs it.
static void renewed(struct operation *op, struct write *write)
{
    struct renewal *renewal = (struct renewal *)(void *)write;
    bool has_failed = write->scope.fault;

    write_done(write);
    if (!has_failed && write->is_stored && job_of(renewal->sweep)->kind == JOB_CHECK)
        sweep_delete(op, renewal->sweep, renewal->record);
    sweep_done_one(op, renewal->sweep, has_failed);
}

static void item_renew(struct operation *op, struct sweep *sweep,
                       const struct dynamo_record *record)
{
    struct renewal *renewal = renewal_new(sweep, record);

    if (!renewal)
        return;
    renewal->write.then = renewed;
    write_begin(op, &renewal->write);
}

// An entry without an item stays: `quorate load` may be about to restore the item.
static void entry_judge(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct renewal *renewal = what;
    struct sweep *sweep = renewal->sweep;
    struct arena arena = {0};
    struct attribute item;
    bool is_obsolete = !answer->err && item_read(&arena, sweep->table, answer, 0, &item) == 0 &&
                       item.count &&
                       !is_entry_of(sweep, job_of(sweep)->index, renewal->record, &item);

    arena_done(&arena);
    renewal->write.then = renewed;
    if (is_obsolete)
        write_begin(op, &renewal->write);
    else
        sweep_done_one(op, sweep, answer->err);
}

static void entry_check(struct operation *op, struct sweep *sweep,
                        const struct dynamo_record *record)
{
    struct renewal *renewal = renewal_new(sweep, record);
    struct dynamo_question question;

    if (!renewal)
        return;
    question = operation_question(DYNAMO_GET, &renewal->write.place);
    question.level = DYNAMO_QUORUM;
    question.priority = sweep->priority;
    operation_ask(op, &question, entry_judge, renewal);
}

// ---- the end of a sweep -------------------------------------------------------------------------

static int finish_edit(struct operation *op, struct alteration *alteration, const struct table *old,
                       struct buffer *out)
{
    const struct job *job = alteration->what;

    (void)op;
    if (!is_wanted(&job->sweep, old))
        return ERR_INVALID;
    if (job->kind == JOB_RENEW)
        alter_end_renewal(old, out);
    else
        update_set_index(old, job->index->name,
                         job->index->status == INDEX_CREATING ? "\"ACTIVE\"" : NULL, out);
    return 0;
}

// After a failure the job is still due, and is started again.
static void finished(struct operation *op, struct alteration *alteration, const struct table *now)
{
    job_end(op, alteration->what, now);
}

static void swept(struct operation *op, struct sweep *sweep, bool is_complete)
{
    struct job *job = job_of(sweep);
    struct alteration *alteration;

    if (job->kind == JOB_CHECK)
        job->index = index_next(&job->table, job->index, true);
    if (!is_complete || (job->kind == JOB_CHECK && !job->index)) {
        job_end(op, job, is_complete);
    } else if (job->kind == JOB_CHECK) {
        sweep->bucket = place_bucket(&op->arena, &job->table, job->index);
        sweep->each = entry_check;
        sweep_begin(op, sweep);
    } else {
        alteration = alteration_new(op, job->name);
        alteration->edit = finish_edit;
        alteration->then = finished;
        alteration->what = job;
        alter(op, alteration);
    }
}

// ---- the beginning ------------------------------------------------------------------------------

static void described(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct job *job = what;
    bool drops;

    if (answer->err || !answer->found ||
        table_parse(&op->arena, arena_copy(&op->arena, answer->value), &job->table) ||
        !job_is_due(&job->table, job->kind, op->now_ms)) {
        job_end(op, job, false);
        return;
    }
    if (job->kind == JOB_INDEX)
        job->index = index_next(&job->table, NULL, false);
    drops = job->index && job->index->status == INDEX_DELETING;
    job->sweep =
        (struct sweep){.table = &job->table,
                       .bucket = place_bucket(&op->arena, &job->table, drops ? job->index : NULL),
                       .priority = job->kind == JOB_CHECK ? DYNAMO_PACED : DYNAMO_NORMAL,
                       .is_wanted = is_wanted,
                       .each = drops                    ? sweep_delete
                               : job->kind == JOB_RENEW ? item_renew
                                                        : item_fill,
                       .then = swept};
    sweep_begin(op, &job->sweep);
}

void job_start(struct dynamo *dynamo, struct slice table, enum job_kind kind, uint64_t now_ms)
{
    struct place place = place_of_table(table);
    struct dynamo_question question = operation_question(DYNAMO_GET, &place);
    struct operation *op;
    struct job *job;
    uint32_t count = 0;

    for (job = dynamo->jobs; job; job = job->next, count++) {
        if (job->kind == kind && slice_equal(job->name, table))
            return;
    }
    if (kind != JOB_CHECK && count >= JOBS_MAX)
        return;
    op = operation_new_own(dynamo, now_ms);
    job = arena_alloc(&op->arena, sizeof *job);
    *job = (struct job){.kind = kind, .name = arena_copy(&op->arena, table), .next = dynamo->jobs};
    dynamo->jobs = job;
    dynamo->is_checking |= kind == JOB_CHECK;
    question.level = DYNAMO_LATEST;
    operation_ask(op, &question, described, job);
    operation_leave(op);
}

void jobs_start_due(struct dynamo *dynamo, const struct table *table, uint64_t now_ms)
{
    if (job_is_due(table, JOB_RENEW, now_ms))
        job_start(dynamo, table->name, JOB_RENEW, now_ms);
    if (job_is_due(table, JOB_INDEX, now_ms))
        job_start(dynamo, table->name, JOB_INDEX, now_ms);
}
