// SPDX-License-Identifier: Apache-2.0
// RENAME locks both keys and then works in this order:
//
//     1. read the source, and the journal of an earlier attempt
//     2. delete the target's records that the source does not have
//     3. write the source's records under the target
//     4. write the journal
//     5. delete the source's records
//     6. delete the journal
//
// A failure before step 5 leaves the source whole, so repeating the command is safe. A failure in
// step 5 leaves part of the source, and a repetition that replaced the target with that part would
// lose the rest. The journal prevents this: it names the target and the newest stamp that was
// copied. While a record of that age is left in the source, step 2 deletes only records of
// another type. A source with one record needs no journal, because one write deletes it.
//
// COPY does steps 1 to 3, and has no journal. RESTORE does steps 2 and 3.
#include "node/resp/rename.h"

#include "base/err.h"
#include "node/data/sorted/score.h"
#include "node/resp/lock.h"
#include "node/resp/rewrite.h"

#include <stdlib.h>

enum { SOURCE = 1, TARGET = 2, ROUND_RECORDS = 1 << 16 };

enum { KEEPS_TARGET = 1, KEEPS_SOURCE = 2, RESTORES = 4 }; // in task->options

struct rename {
    struct record *records; // of the source; their bytes are in task->arena
    struct slice *names;    // their `rest`, sorted
    uint32_t count;
    uint32_t done, next;     // records of this step before the present round, and after it
    uint64_t oldest, newest; // stamps
    bool has_journal;
    bool resumes; // an earlier attempt has copied everything
};

static bool is_for_new_names(const struct task *task)
{
    return task->options & KEEPS_TARGET;
}

static uint32_t target_arg(const struct task *task)
{
    return task->options & RESTORES ? 1 : TARGET;
}

static void say_target_exists(struct task *task)
{
    if (task->options & RESTORES)
        say_error(task, "BUSYKEY Target key name already exists.");
    else
        say_number(task, 0);
}

static void say_renamed(struct task *task)
{
    if (task->options && !(task->options & RESTORES))
        say_number(task, 1);
    else
        say_ok(task);
}

// Runs the round over all records of the source, so many at a time, and then goes on.
static void records_ask(struct task *task, const struct round *round,
                        void (*then)(struct task *task))
{
    struct rename *rename = task->state;
    uint32_t left;

    rename->done = rename->next;
    left = rename->count - rename->done;
    left = left < ROUND_RECORDS ? left : ROUND_RECORDS;
    rename->next = left ? rename->done + left : 0;
    if (left)
        task_ask(task, round, left);
    else
        then(task);
}

// ---- the journal --------------------------------------------------------------------------------

// It is a string under the source's name, in a bucket beside the database.
static void journal_request(struct task *task, enum method method, struct request *out)
{
    task_request(task, method, task->args[SOURCE], out);
    out->bucket =
        slice_of_text(arena_text(&task->arena, "$redis.%u.renames", task->scope.database));
    out->lock = (struct lock_use){0};
    out->r = out->w = LEVEL_QUORUM;
    out->is_follow_up = out->may_overfill = true; // the database's quotas have admitted the command
}

static void journal_get_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    journal_request(task, METHOD_GET, out);
}

static void journal_get_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct rename *rename = task->state;
    struct reader entry = reader_of(view_of(reply).text);
    uint64_t newest = reader_u64(&entry); // stamp among the records that were copied

    (void)part;
    rename->has_journal = reply->kv.found;
    rename->resumes = reply->kv.found && rename->oldest <= newest &&
                      slice_equal(reader_slice(&entry, reader_left(&entry)), task->args[TARGET]);
}

static void journal_put_make(struct task *task, uint32_t part, struct request *out)
{
    struct buffer entry = {0};

    (void)part;
    journal_request(task, METHOD_PUT, out);
    buffer_add_u64(&entry, ((struct rename *)task->state)->newest);
    buffer_add_slice(&entry, task->args[TARGET]);
    task_value(task, buffer_slice(&entry), out);
    buffer_done(&entry);
}

static void journal_delete_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    journal_request(task, METHOD_DELETE, out);
}

// The rename is complete whether or not this succeeds: no record of the journal's age is left.
static void journal_delete(struct task *task)
{
    static const struct round round = {
        .make = journal_delete_make, .end = say_renamed, .wants_errors = true};

    task_ask(task, &round, ((struct rename *)task->state)->has_journal);
}

// ---- the source is deleted ----------------------------------------------------------------------

static void delete_make(struct task *task, uint32_t part, struct request *out)
{
    const struct rename *rename = task->state;
    const struct record *record = &rename->records[rename->done + part];

    task_record(task, METHOD_DELETE, task->args[SOURCE], record->rest, out);
    out->write.has_token = true;
    out->write.token = record->token;
    out->write.is_renamed = record == rename->records;
}

static void source_delete(struct task *task)
{
    static const struct round round = {.make = delete_make, .end = source_delete};

    records_ask(task, &round, journal_delete);
}

static void journal_put(struct task *task)
{
    static const struct round round = {.make = journal_put_make, .end = source_delete};
    struct rename *rename = task->state;

    rename->has_journal |= rename->count > 1;
    task_ask(task, &round, rename->count > 1);
}

// ---- the target is written ----------------------------------------------------------------------

// RENAMENX of a string is a conditional write, so it has one winner even during a partition.
static void write_make(struct task *task, uint32_t part, struct request *out)
{
    const struct rename *rename = task->state;
    const struct record *record = &rename->records[rename->done + part];
    char memory[VIEW_DIGITS];

    task_record(task, METHOD_PUT, task->args[target_arg(task)], record->rest, out);
    task_value(task, view_text(&record->view, memory), out);
    out->set = PUT_SET_EXPIRES;
    out->write.expires_ms = record->view.expires_ms;
    if (is_for_new_names(task) && !record->rest.size) {
        out->write.condition = CONDITION_ABSENT;
        out->w = out->pw = LEVEL_DEFAULT;
    }
}

static void write_take(struct task *task, uint32_t part, const struct reply *reply)
{
    (void)part;
    if (reply->err == ERR_PRECONDITION)
        say_target_exists(task);
    else if (reply->err)
        task_fail(task, reply->err, reply->text);
}

static void target_write(struct task *task)
{
    static const struct round round = {
        .make = write_make, .take = write_take, .end = target_write, .wants_errors = true};

    records_ask(task, &round, task->options & KEEPS_SOURCE ? say_renamed : journal_put);
}

static int name_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

// A record that is about to be overwritten stays, so a reader never finds it missing.
static bool is_spared(struct task *task, const struct record *record)
{
    const struct rename *rename = task->state;

    if (rename->resumes)
        return record_kind(record) == record_kind(&rename->records[0]);
    return bsearch(&record->rest, rename->names, rename->count, sizeof *rename->names,
                   name_compare);
}

static bool may_replace(struct task *task, const struct record *first)
{
    (void)first;
    if (is_for_new_names(task))
        say_target_exists(task);
    return !task->is_done;
}

static void target_clear(struct task *task)
{
    const struct rewrite wish = {.arg = target_arg(task),
                                 .precedes_put = true,
                                 .approve = may_replace,
                                 .spares = is_spared,
                                 .then = target_write};

    rewrite_start(task, &wish);
}

// ---- the source is read -------------------------------------------------------------------------

// Copies the records, which the next read would free. Returns the size of the longest name.
static size_t source_keep(struct task *task, const struct gathered *source)
{
    struct rename *rename = arena_new(&task->arena, sizeof *rename);
    size_t longest = 0;

    task->state = rename;
    rename->records = arena_alloc(&task->arena, source->count * sizeof *rename->records);
    rename->names = arena_alloc(&task->arena, source->count * sizeof *rename->names);
    rename->oldest = UINT64_MAX;
    for (const struct record *record = source->first; record; record = record->next) {
        struct record *kept = &rename->records[rename->count];

        *kept = (struct record){.rest = arena_copy(&task->arena, record->rest),
                                .view = record->view,
                                .token = arena_copy(&task->arena, record->token)};
        kept->view.text = arena_copy(&task->arena, record->view.text);
        rename->names[rename->count++] = kept->rest;
        rename->oldest = kept->view.stamp < rename->oldest ? kept->view.stamp : rename->oldest;
        rename->newest = kept->view.stamp > rename->newest ? kept->view.stamp : rename->newest;
        longest = kept->rest.size > longest ? kept->rest.size : longest;
    }
    qsort(rename->names, rename->count, sizeof *rename->names, name_compare);
    arena_done(&task->pages);
    return longest + (record_kind(rename->records) == GROUP_SORTED ? SCORE_SIZE : 0);
}

static void source_found(struct task *task)
{
    static const struct round round = {
        .make = journal_get_make, .take = journal_get_take, .end = target_clear};
    struct gathered *source = &task->gather->groups[0];
    bool is_string = gathered_kind(source) == GROUP_TEXT;
    bool copies = task->options & KEEPS_SOURCE;

    gathered_sort(source);
    if (!source->first && copies)
        say_number(task, 0);
    else if (!source->first)
        say_error(task, "ERR no such key");
    else if (gathered_is_mixed(source))
        say_failure(task, ERR_KIND, (struct slice){0});
    else if (!slice_equal(task->args[SOURCE], task->args[TARGET])) {
        if (task_authorize(task, task->args[TARGET], 0, source_keep(task, source)))
            task_ask(task, &round, !is_string && !copies);
    } else if (is_for_new_names(task))
        say_number(task, 0);
    else
        say_ok(task);
}

static void source_read(struct task *task)
{
    const struct gather wish = {.arg = SOURCE,
                                .count = 1,
                                .is_whole = true,
                                .wants_values = true,
                                .wants_tokens = true,
                                .then = source_found};

    gather_start(task, &wish);
}

void rename_start(struct task *task)
{
    task->options = strcmp(task->command->name, "renamenx") == 0 ? KEEPS_TARGET : 0;
    if (!task_authorize(task, task->args[SOURCE], ACCESS_READ | ACCESS_WRITE, 0) ||
        !task_authorize(task, task->args[TARGET], ACCESS_WRITE, 0))
        return;
    if (slice_equal(task->args[SOURCE], task->args[TARGET]))
        source_read(task);
    else
        task_lock_both(task, source_read);
}

// Returns false if it has answered with an error.
static bool copy_options_read(struct task *task)
{
    int64_t database = task->scope.database;

    task->options = KEEPS_SOURCE | KEEPS_TARGET;
    for (uint32_t at = 3; at < task->count && !task->is_done; at++) {
        if (word_is(task->args[at], "replace"))
            task->options = KEEPS_SOURCE;
        else if (word_is(task->args[at], "db") && at + 1 < task->count)
            (void)task_integer(task, ++at, &database);
        else
            say_syntax(task);
    }
    if (!task->is_done && database != task->scope.database)
        say_error(task, "ERR COPY to another database is not supported");
    return !task->is_done;
}

void rename_copy(struct task *task)
{
    if (!copy_options_read(task))
        return;
    if (slice_equal(task->args[SOURCE], task->args[TARGET]))
        say_error(task, "ERR source and destination objects are the same");
    else if (task_authorize(task, task->args[SOURCE], ACCESS_READ, 0) &&
             task_authorize(task, task->args[TARGET], ACCESS_WRITE, 0))
        task_lock_both(task, source_read);
}

void rename_restore(struct task *task, const struct gathered *source, bool replaces)
{
    size_t longest = source_keep(task, source);
    const struct rename *rename = task->state;

    task->options = RESTORES | KEEPS_SOURCE | (replaces ? 0 : KEEPS_TARGET);
    for (uint32_t i = 1; i < rename->count; i++) {
        if (slice_equal(rename->names[i - 1], rename->names[i])) {
            say_error(task, "ERR Bad data format: the payload repeats a field or member");
            return;
        }
    }
    if (task_authorize(task, task->args[1], 0, longest) && task_lock(task, ACCESS_WRITE))
        target_clear(task);
}
