// SPDX-License-Identifier: Apache-2.0
// A string is one record, so one write commits a run:
//
//     set or deleted           compare-and-set against what was read
//     incremented              an add, which replaces no other node's increments. The coordinator
//                              refuses it unless it holds the value that was read.
//     given another expiry     a renewal, which is part of that add or else a compare-and-set
//
// Before finalization, an expiry rewrites the value, unless one node has all increments.
//
// A hash or set takes one write for each changed record, in the phases below. The lock hides the
// steps from other commands. Writes that can meet a conflict come first, so that the run can be
// repeated.
//
// A run that has found a record absent makes sure that it stays so, as DEL does (rewrite.c), if it
// may write. It need not have called DEL: a script that releases a lock does not, if it finds none.
// For a string, that delete is conditional too, because a lock may just have been renewed.
#include "node/resp/locked/commit.h"
#include "node/data/expiry/renewal.h"

enum phase {
    PHASE_NONE,
    PHASE_GONE,        // changes nothing that the run has seen
    PHASE_CONDITIONAL, // a string is deleted; HSETNX and HINCRBYFLOAT
    PHASE_EXPIRY,      // records that stay get the new expiry
    PHASE_DELETE,
    PHASE_WRITE // after the deletes, because the key may change its type
};

// ---- what a record needs ------------------------------------------------------------------------

static bool changes_expiry(const struct draft_record *record)
{
    return record->was.bytes.size &&
           (record->is.expiry.ttl_ms || record->is.expiry.at_ms != record->was.expiry.at_ms);
}

static enum phase text_phase(const struct draft_record *record)
{
    if (!record->is.bytes.size)
        return record->was.bytes.size ? PHASE_CONDITIONAL : PHASE_NONE;
    return record->is_replaced || record->is_added || changes_expiry(record) ? PHASE_WRITE
                                                                             : PHASE_NONE;
}

static bool may_delete(struct task *task, const struct draft_record *record)
{
    const struct session *session = task->session;
    struct request request;
    const char *why;

    task_database(task, METHOD_DELETE, &request);
    request.key = record->key;
    return task->command->flags & COMMAND_WRITES &&
           !session->all->calls->refusal(session->client, &request, &why);
}

// An incremented field whose expiry changes takes part in two phases.
static bool is_in_phase(const struct commit *commit, const struct draft_record *record, int phase)
{
    if (phase == PHASE_GONE)
        return record->is_gone && !record->is.bytes.size && may_delete(commit->draft->task, record);
    if (record->kind == GROUP_TEXT)
        return phase == (int)text_phase(record);
    if (phase == PHASE_EXPIRY && commit->draft->renews)
        return record == commit->renewed;
    if (!record->is.bytes.size)
        return phase == PHASE_DELETE && record->was.bytes.size;
    if (record->is_conditional && !commit->changes_kind)
        return phase == PHASE_CONDITIONAL;
    if (phase == PHASE_EXPIRY)
        return !record->is_replaced && changes_expiry(record);
    return phase == PHASE_WRITE && (record->is_replaced || record->is_added);
}

static bool has_renewals(const struct commit *commit)
{
    return commit->draft->task->session->all->has_renewals;
}

static enum method method_of(const struct commit *commit, const struct draft_record *record)
{
    if (!record->is.bytes.size && commit->phase != PHASE_EXPIRY)
        return METHOD_DELETE;
    if (commit->phase == PHASE_EXPIRY)
        return METHOD_EXPIRE;
    if (record->is_replaced)
        return METHOD_PUT;
    if (record->kind == GROUP_TEXT && has_renewals(commit))
        return record->is_added ? METHOD_ADD : METHOD_PUT;
    if (record->kind == GROUP_TEXT && changes_expiry(record))
        return record->is_one_sum && !commit->is_retry ? METHOD_ADD : METHOD_PUT;
    return METHOD_ADD;
}

// ---- requests -----------------------------------------------------------------------------------

// A write that states no expiry gets that of the other fields, or the bucket's time to live.
static void expiry_make(const struct commit *commit, const struct draft_record *record,
                        struct request *out)
{
    const struct draft_expiry *expiry =
        record->is.bytes.size ? &record->is.expiry : &commit->draft->expiry;

    if (expiry->ttl_ms) {
        out->write.ttl_ms = expiry->ttl_ms;
        out->set = out->method == METHOD_EXPIRE ? EXPIRE_SET_TTL : 0;
    } else if (expiry->at_ms || expiry->is_set ||
               (record->kind != GROUP_TEXT && commit->had_expiry)) {
        out->write.expires_ms = expiry->at_ms;
        out->set = PUT_SET_EXPIRES;
    }
}

// The increment of a field names the value that the run has read, which the coordinator may lack.
// It cannot if PHASE_EXPIRY has replaced that value by a copy.
static struct slice base_encode(struct task *task, const struct draft_record *record)
{
    struct buffer *value = &task->session->all->value;

    value->size = 0;
    typed_write_sum(&(struct typed_sum){.text = record->base}, value);
    return buffer_slice(value);
}

static void add_make(const struct commit *commit, const struct draft_record *record,
                     struct request *out)
{
    struct slice was = record->was.bytes;

    out->write.amount = record->amount;
    if (record->kind != GROUP_TEXT || !was.size || changes_expiry(record))
        expiry_make(commit, record, out);
    if (record->kind == GROUP_TEXT && was.size)
        out->write.value = slice_of(was.data + 1, was.size - 1);
    if (record->kind != GROUP_TEXT && (commit->draft->renews || !changes_expiry(record)))
        out->write.value = base_encode(commit->draft->task, record);
}

static void write_make(struct task *task, uint32_t part, struct request *out)
{
    const struct commit *commit = task->state;
    const struct draft_record *record = commit->records[part];
    enum method method = method_of(commit, record);

    task_database(task, method, out);
    out->key = record->key;
    out->pw = out->pw == LEVEL_ALL ? LEVEL_ALL : LEVEL_QUORUM;
    if (part == 0 && commit->stores_in.size) // the size quota cannot refuse a later phase
        out->write.prepares = &commit->stores_in;
    if (commit->phase != PHASE_GONE && method != METHOD_EXPIRE)
        out->removes = commit->draft->removes    ? REMOVES_KEY
                       : method == METHOD_DELETE ? REMOVES_RECORD
                                                 : 0;
    out->write.follows_read = method == METHOD_ADD || method == METHOD_EXPIRE;
    if (method == METHOD_ADD) {
        add_make(commit, record, out);
        return;
    }
    if (method != METHOD_DELETE)
        expiry_make(commit, record, out);
    out->write.value = record->is.bytes;
    if (method == METHOD_PUT && !record->is_replaced && !record->is_added && has_renewals(commit))
        out->write.value = slice_of_text(RENEWAL_REQUEST);
    if (method == METHOD_EXPIRE) {
        out->write.value = commit->draft->renews ? (struct slice){0} : record->was.bytes;
        out->write.stamp = record->was.stamp;
        out->write.read_expires_ms = record->was.expiry.at_ms;
    }
    if (commit->phase == PHASE_CONDITIONAL ||
        (record->kind == GROUP_TEXT &&
         (method == METHOD_PUT || (method == METHOD_DELETE && has_renewals(commit))))) {
        out->write.condition = record->was.bytes.size ? CONDITION_UNCHANGED : CONDITION_ABSENT;
        out->w = out->pw = LEVEL_DEFAULT;
    }
    out->write.has_token = method != METHOD_PUT || out->write.condition == CONDITION_UNCHANGED;
    if (out->write.has_token)
        out->write.token = record->token;
}

// An expire finds nothing if the key has expired since it was read.
static void write_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct commit *commit = task->state;

    (void)part;
    if (reply->err == ERR_PRECONDITION || reply->err == ERR_CONFLICT || reply->err == ERR_KIND)
        commit->has_conflict = true;
    else if (reply->err)
        task_fail(task, reply->err, reply->text);
    else if (commit->phase != PHASE_GONE)
        commit->has_written |= commit->phase != PHASE_EXPIRY || reply->kv.found;
    task->has_written = commit->has_written || commit->is_later;
}

// ---- phases -------------------------------------------------------------------------------------

static void phase_next(struct task *task);

static void phase_end(struct task *task)
{
    const struct commit *commit = task->state;

    if (!commit->has_written && (commit->phase != PHASE_GONE || commit->has_conflict))
        commit->then(task, true);
    else if (commit->has_conflict)
        say_failure(task, ERR_CONFLICT, (struct slice){0});
    else
        phase_next(task);
}

static void phase_next(struct task *task)
{
    static const struct round round = {
        .make = write_make, .take = write_take, .end = phase_end, .wants_errors = true};
    struct commit *commit = task->state;
    uint32_t count = 0;

    while (count == 0 && commit->phase < commit->last_phase) {
        commit->phase += 1;
        for (struct draft_record *record = commit->draft->first; record; record = record->next) {
            if (is_in_phase(commit, record, commit->phase))
                commit->records[count++] = record;
        }
    }
    if (count == 0) {
        commit->then(task, false);
        return;
    }
    task_ask(task, &round, count);
    task->is_last_round = commit->phase == commit->last_phase;
}

void commit_start(struct task *task)
{
    struct commit *commit = task->state;
    const struct draft_record *old = NULL;

    if (commit->run_stores)
        commit->stores_in = database_bucket(task->scope.database);
    for (struct draft_record *record = commit->draft->first; record; record = record->next) {
        // A renewal is a compare-and-set already.
        record->is_replaced |= commit->is_watched && record->kind == GROUP_TEXT &&
                               text_phase(record) == PHASE_WRITE &&
                               (record->is_added || !has_renewals(commit));
        if (record->is.bytes.size && (record->is_replaced || record->is_added) &&
            commit->draft->count > 1)
            commit->stores_in = database_bucket(task->scope.database);
        if (record->kind != GROUP_TEXT && record->was.bytes.size &&
            (!commit->draft->is_whole || (record->is.bytes.size && changes_expiry(record))))
            commit->renewed = record;
        commit->had_expiry |= record->was.expiry.at_ms != 0;
        old = record->was.bytes.size ? record : old;
    }
    for (const struct draft_record *record = commit->draft->first; record; record = record->next)
        commit->changes_kind |= old && record->is.bytes.size && record->kind != old->kind;
    for (const struct draft_record *record = commit->draft->first; record; record = record->next) {
        for (int phase = PHASE_WRITE; phase > commit->last_phase; phase--)
            commit->last_phase = is_in_phase(commit, record, phase) ? phase : commit->last_phase;
    }
    commit->records = arena_alloc(&task->pages, commit->draft->count * sizeof(void *));
    phase_next(task);
}
