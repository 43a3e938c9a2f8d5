// SPDX-License-Identifier: Apache-2.0
// Runs share the event loop as in script/local.h.
// A job that must read more and run again keeps its turn until its long runs add up to RUN_LONG_US.
#include "node/resp/locked/atomic.h"

#include "node/data/program.h"
#include "node/resp/lock.h"
#include "node/resp/locked/commit.h"
#include "node/resp/script/bridge.h"
#include "node/resp/script/local.h"

enum {
    FIRST_PAGE = 64,     // records
    RECORDS_MAX = 16384, // that are read of one key
    GONE_MAX = 1024,     // of those; an expired hash can leave many until the next sweep
    BYTES_MAX = 32 << 20,
    SMALL_BYTES = 64 << 10,    // of a result that needs no share of the memory budget
    SMALL_RUN_BYTES = 1 << 20, // the same for a run; there is only one at a time
    MISS_ROUNDS_MAX = 8,       // then the whole key is read
    CONFLICTS_MAX = 8
};

// One for each key, in an array. task->state points to the one that is being read or committed, and
// otherwise to the first, which also has the state of the job as a whole.
struct atomic {
    struct commit commit; // first, because commit.c finds it in task->state
    struct atomic *first, *end;
    struct atomic_job job;
    struct draft draft;
    struct slice answer; // in task->pages
    // Reading.
    bool wants_whole;
    bool has_first_page;
    struct slice after;
    struct draft_record **missed;
    uint32_t records, gone;
    size_t bytes;
    uint32_t miss_rounds;
    uint32_t conflicts;
    uint32_t commit_rank;
    struct atomic *ranked;           // the one whose commit_rank is the index of this one
    uint32_t awaited_targets;        // keys without a commit_rank that receive its stored value
    const struct atomic *renamed_to; // the key that has its stored value after the run, or NULL
    bool is_watched;
    bool run_stores;
    uint64_t waits_since_ms; // for a long run; 0: it has not waited
    uint64_t long_us;        // that its long runs have taken
    uint64_t rest_until_ms;  // that the last of them has set
};

static void run(struct task *task);
static void read_next(struct task *task);
static void commit_next(struct task *task, uint32_t rank);
static void journal_delete(struct task *task);

static enum lock_mode mode_of(const struct task *task)
{
    return task->command->flags & COMMAND_WRITES ? LOCK_EXCLUSIVE : LOCK_SHARED;
}

// The key's own lock takes effect only if the lock set has been lost.
static void turn_to(struct task *task, struct atomic *atomic)
{
    task->state = atomic;
    if (atomic->job.list.count < 2)
        return;
    task_unlock(task);
    task_lock_key(task, atomic->draft.key, mode_of(task));
}

// ---- reading ------------------------------------------------------------------------------------

static void read_levels(struct request *out)
{
    out->r = out->r == LEVEL_ALL ? LEVEL_ALL : LEVEL_QUORUM;
    out->strict = true;
}

static void learn(struct atomic *atomic, const struct scan_item *item)
{
    atomic->records += draft_learn(&atomic->draft, item);
    for (uint32_t i = 0; i < item->version_count; i++)
        atomic->bytes += item->versions[i].value.size;
}

// After a conflict, an absent record may be one that has just expired.
static void learn_reply(struct atomic *atomic, struct slice key, const struct reply *reply)
{
    learn(atomic,
          &(struct scan_item){.key = key,
                              .versions = reply->kv.versions,
                              .version_count = reply->kv.version_count,
                              .token = reply->kv.found || !reply->kv.unanimous || atomic->conflicts
                                           ? reply->kv.token
                                           : (struct slice){0}});
}

static void learn_items(struct atomic *atomic, const struct reply *reply)
{
    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        if (reply->scan.items[i].version_count || atomic->gone++ < GONE_MAX)
            learn(atomic, &reply->scan.items[i]);
    }
}

static void page_make(struct task *task, uint32_t part, struct request *out)
{
    const struct atomic *atomic = task->state;

    (void)part;
    task_request(task, METHOD_GROUP, atomic->draft.key, out);
    read_levels(out);
    out->list.after = atomic->after;
    out->list.items_max = atomic->wants_whole ? 0 : FIRST_PAGE;
}

static void page_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct atomic *atomic = task->state;

    (void)part;
    learn_items(atomic, reply);
    atomic->draft.is_whole = !reply->more;
    atomic->draft.is_paged |= reply->more;
    atomic->after = arena_copy(&task->arena, reply->after);
    atomic->has_first_page = true;
}

static void journal_get_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    rename_journal_request(task, METHOD_GET, ((struct atomic *)task->state)->draft.key, out);
}

static void journal_get_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct draft *draft = &((struct atomic *)task->state)->draft;

    (void)part;
    draft->journal = rename_journal_read(reply);
    draft->journal.target = arena_copy(&task->arena, draft->journal.target);
    draft->knows_journal = true;
}

static const struct round journal_round = {
    .make = journal_get_make, .take = journal_get_take, .end = read_next};

static void page_end(struct task *task);

static const struct round page_round = {.make = page_make, .take = page_take, .end = page_end};

static void page_end(struct task *task)
{
    struct atomic *atomic = task->state;

    if (atomic->records > RECORDS_MAX || (atomic->records > 1 && atomic->bytes > BYTES_MAX))
        atomic->job.give_up(task, "a script or WATCH can read at most 16384 entries and 32 MiB");
    else if (atomic->wants_whole && !atomic->draft.is_whole)
        task_ask(task, &page_round, 1);
    else if (draft_lacks_journal(&atomic->draft))
        task_ask(task, &journal_round, 1);
    else
        read_next(task);
}

static void missed_make(struct task *task, uint32_t part, struct request *out)
{
    task_database(task, METHOD_GET, out);
    read_levels(out);
    out->key = ((struct atomic *)task->state)->missed[part]->key;
}

// The first page has shown the key's type, so a record of another type is simply absent.
static void missed_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct atomic *atomic = task->state;

    if (reply->err && reply->err != ERR_KIND)
        task_fail(task, reply->err, reply->text);
    else
        learn_reply(atomic, atomic->missed[part]->key, reply);
}

static void missed_read(struct task *task)
{
    static const struct round round = {
        .make = missed_make, .take = missed_take, .end = page_end, .wants_errors = true};
    struct atomic *atomic = task->state;
    uint32_t count = 0;

    atomic->missed = arena_alloc(&task->pages, atomic->draft.count * sizeof(void *));
    for (struct draft_record *record = atomic->draft.first; record; record = record->next) {
        if (!record->is_known)
            atomic->missed[count++] = record;
    }
    task_ask(task, &round, count);
}

static void count_make(struct task *task, uint32_t part, struct request *out)
{
    const struct draft *draft = &((struct atomic *)task->state)->draft;

    (void)part;
    task_record(task, METHOD_GROUP, draft->key, slice_of(&draft->wants_count, 1), out);
    read_levels(out);
    out->list.counts = true;
}

// The next run asks again if the owners disagree or are still counting.
static void count_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct atomic *atomic = task->state;

    (void)part;
    if (reply->err && reply->err != ERR_KIND)
        task_fail(task, reply->err, reply->text);
    else if (!reply->err && reply->scan.has_count)
        atomic->draft.stored_count = reply->scan.count;
    else if (!reply->err && reply->more && !reply->after.size)
        atomic->miss_rounds -= 1; // they have made progress
}

static const struct round count_round = {
    .make = count_make, .take = count_take, .end = page_end, .wants_errors = true};

static void span_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    spans_request(&((struct atomic *)task->state)->draft, out);
    read_levels(out);
}

static void span_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct atomic *atomic = task->state;

    (void)part;
    learn_items(atomic, reply);
    spans_learn(&atomic->draft, reply);
}

static const struct round span_round = {.make = span_make, .take = span_take, .end = page_end};

static void forget(struct atomic *atomic)
{
    const struct draft *old = &atomic->draft;

    atomic->draft = (struct draft){.task = old->task,
                                   .key = old->key,
                                   .seed = old->seed,
                                   .wants_journal = old->wants_journal,
                                   .list = old->list,
                                   .drafts = old->drafts};
    atomic->draft.had_conflict = atomic->conflicts > 0;
    atomic->after = (struct slice){0};
    atomic->has_first_page = false;
    atomic->records = atomic->gone = 0;
    atomic->bytes = 0;
}

// Each command of the run is checked as well. A client without any permission must not even lock.
static bool may_use(struct task *task, struct slice key)
{
    const struct session *session = task->session;
    struct request request;
    const char *why;

    task_request(task, METHOD_GET, key, &request);
    return task_authorize(
        task, key, session->all->calls->refusal(session->client, &request, &why) ? ACCESS_WRITE : 0,
        0);
}

static void first_read(struct task *task)
{
    const struct atomic *atomic = task->state;
    struct slice key = atomic->draft.key;

    if (!may_use(task, key))
        return;
    task_lock_key(task, key, mode_of(task));
    task_ask(task, &page_round, 1);
}

// ---- conflicts ----------------------------------------------------------------------------------

// The leader judges a condition by its own read, which can differ from that of another majority.
static void latest_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    task_request(task, METHOD_GET, ((struct atomic *)task->state)->draft.key, out);
    out->r = out->pr = LEVEL_DEFAULT;
    out->latest = true;
}

static void latest_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct atomic *atomic = task->state;
    struct request request;

    if (reply->err && reply->err != ERR_KIND)
        task_fail(task, reply->err, reply->text);
    if (reply->err)
        return;
    latest_make(task, part, &request);
    learn_reply(atomic, request.key, reply);
    atomic->draft.is_whole = atomic->has_first_page = true;
}

static void latest_end(struct task *task)
{
    if (((struct atomic *)task->state)->has_first_page)
        read_next(task);
    else
        task_ask(task, &page_round, 1);
}

static void answer(struct task *task)
{
    const struct atomic *atomic = task->state;

    if (atomic->draft.refused.size)
        refusals_add(task->session, atomic->draft.refused, "scripts cannot call it");
    say_raw(task, atomic->answer);
}

static void committed(struct task *task, bool has_conflict)
{
    static const struct round round = {
        .make = latest_make, .take = latest_take, .end = latest_end, .wants_errors = true};
    struct atomic *atomic = task->state;
    bool is_text = true;

    if (!has_conflict) {
        journal_delete(task);
        return;
    }
    if (atomic->commit.is_later) { // the run cannot be repeated
        if (draft_outlive(&atomic->draft))
            commit_next(task, atomic->commit_rank);
        else
            say_failure(task, ERR_CONFLICT, (struct slice){0});
        return;
    }
    if (++atomic->conflicts > CONFLICTS_MAX) {
        say_failure(task, ERR_OVERLOADED,
                    slice_of_text("the key keeps changing: nothing was written"));
        return;
    }
    for (const struct draft_record *record = atomic->draft.first; record; record = record->next)
        is_text &= record->kind == GROUP_TEXT;
    forget(atomic);
    task_ask(task, &round, is_text);
}

// ---- committing ---------------------------------------------------------------------------------

static void journal_put_make(struct task *task, uint32_t part, struct request *out)
{
    const struct atomic *atomic = task->state;
    uint64_t newest = 0;

    (void)part;
    for (const struct draft_record *record = atomic->draft.first; record; record = record->next)
        newest = record->was.stamp > newest ? record->was.stamp : newest;
    rename_journal_request(task, METHOD_PUT, atomic->draft.key, out);
    rename_journal_value(task, newest, atomic->renamed_to->draft.key, out);
}

static void journal_delete_make(struct task *task, uint32_t part, struct request *out)
{
    (void)part;
    rename_journal_request(task, METHOD_DELETE, ((struct atomic *)task->state)->draft.key, out);
}

// The source of a RENAME is committed under a journal, as in steps 4 to 6 of rename.c.
static bool needs_journal(const struct atomic *atomic)
{
    return atomic->renamed_to && (atomic->draft.present_before > 1 || atomic->draft.journal.exists);
}

static void commit_advance(struct task *task)
{
    commit_next(task, ((struct atomic *)task->state)->commit_rank + 1);
}

static void journal_delete(struct task *task)
{
    static const struct round round = {
        .make = journal_delete_make, .end = commit_advance, .wants_errors = true};

    if (needs_journal(task->state))
        task_ask(task, &round, 1);
    else
        commit_advance(task);
}

static void journal_put(struct task *task)
{
    static const struct round round = {.make = journal_put_make, .end = commit_start};

    if (needs_journal(task->state))
        task_ask(task, &round, 1);
    else
        commit_start(task);
}

static void commit_next(struct task *task, uint32_t rank)
{
    struct atomic *first = ((struct atomic *)task->state)->first, *atomic;

    if (first + rank == first->end) {
        task->state = first;
        answer(task);
        return;
    }
    atomic = first[rank].ranked;
    turn_to(task, atomic);
    atomic->commit = (struct commit){.draft = &atomic->draft,
                                     .is_retry = atomic->conflicts,
                                     .is_watched = atomic->is_watched,
                                     .is_later = rank && task->has_written,
                                     .run_stores = first->run_stores,
                                     .then = committed};
    journal_put(task);
}

// The most urgent renewal is written first, while the run can still be repeated if it is too late.
static void renewal_promote(struct atomic *first)
{
    uint64_t earliest_ms = UINT64_MAX;
    uint32_t rank = 0;

    for (const struct atomic *atomic = first; atomic < first->end; atomic++) {
        uint64_t due_ms = draft_renewal_due_ms(&atomic->draft);

        if (due_ms < earliest_ms) {
            earliest_ms = due_ms;
            rank = atomic->draft.write_rank;
        }
    }
    for (struct atomic *atomic = first; atomic < first->end; atomic++) {
        uint32_t *own = &atomic->draft.write_rank;

        if (*own && *own <= rank)
            *own = *own == rank ? 1 : *own + 1;
    }
}

// Returns the other key whose stored value the run has renamed or copied to this one, or NULL.
static struct atomic *source_of(const struct atomic *target)
{
    const struct draft *origin = target->draft.origin;

    if (!origin || origin == &target->draft || !origin->present_before)
        return NULL;
    return &target->first[key_list_find(target->job.list, origin->key)];
}

static void rank_assign(struct atomic *atomic, uint32_t rank)
{
    atomic->commit_rank = rank;
    atomic->first[rank].ranked = atomic;
}

// A renamed value must reach its new key before it leaves the old one, or a fault would lose it.
// Returns false if keys exchange their values, so that there is no such order.
static bool sources_postpone(struct atomic *first)
{
    uint32_t rank = 0;

    for (const struct atomic *atomic = first; atomic < first->end; atomic++) {
        struct atomic *source = source_of(atomic);

        if (source)
            source->awaited_targets += 1;
        if (source && !atomic->draft.is_copy)
            source->renamed_to = atomic;
    }
    for (uint32_t at = 0; first + at < first->end; at++) {
        struct atomic *next = first[at].ranked;

        while (next && !next->awaited_targets && next->commit_rank <= at) {
            rank_assign(next, rank++);
            next = source_of(next);
            if (next)
                next->awaited_targets -= 1;
        }
    }
    return first + rank == first->end;
}

// Keys are committed in the order of their first writes. Keys that were only read come first
// (PHASE_GONE).
static void commit_all(struct task *task)
{
    struct atomic *first = task->state;
    uint32_t count = (uint32_t)(first->end - first), unwritten = 0;

    renewal_promote(first);
    first->run_stores = false;
    for (struct atomic *atomic = first; atomic < first->end; atomic++) {
        const struct draft *draft = &atomic->draft;

        atomic->renamed_to = NULL;
        rank_assign(atomic, draft->write_rank ? count - first->draft.written + draft->write_rank - 1
                                              : unwritten++);
        for (const struct draft_record *record = draft->first; record && count > 1;
             record = record->next)
            first->run_stores |= record->is.bytes.size && (record->is_replaced || record->is_added);
    }
    if (sources_postpone(first))
        commit_next(task, 0);
    else
        first->job.give_up(task,
                           "a script or watched block cannot swap keys; use MULTI without WATCH");
}

// ---- sharing the loop ---------------------------------------------------------------------------

static bool keeps_turn(const struct atomic *atomic, const struct sessions *all)
{
    return atomic->rest_until_ms == all->rest_until_ms && atomic->long_us < RUN_LONG_US;
}

static bool is_ready(struct task *task)
{
    return local_is_ready(task->session, ((struct atomic *)task->state)->waits_since_ms);
}

static void begin(struct task *task)
{
    const struct atomic *atomic = task->state;

    if (!local_wait_end(task, atomic->waits_since_ms))
        return;
    if (atomic->job.list.count > 1 && !task->set)
        task_lock_set(task, atomic->job.list, mode_of(task), true, first_read);
    else if (atomic->draft.key.data)
        first_read(task);
    else
        run(task);
}

static void begin_when_ready(struct task *task)
{
    static const struct round round = {.end = begin};

    task_ask(task, &round, 0);
    task->is_ready = is_ready;
}

// The lock would expire during the wait, so the job releases it and starts over. If repeated runs
// have used up its turn, it then reads whole keys, so that one run is enough.
static void wait_for_turn(struct task *task)
{
    struct atomic *atomic = task->state;

    if (!atomic->waits_since_ms)
        atomic->waits_since_ms = task->session->all->now_ms;
    task_unlock(task);
    if (task->owns_set)
        task_unlock_set(task);
    for (struct atomic *each = atomic; each < atomic->end; each++) {
        each->wants_whole |=
            atomic->long_us >= RUN_LONG_US && (each->miss_rounds || each->draft.spans.pages);
        forget(each);
    }
    begin_when_ready(task);
}

// ---- running ------------------------------------------------------------------------------------

struct attempt {
    struct budget budget; // first, for run_has_memory
    const struct task *task;
    struct buffer out;
};

// Nothing else allocates during a run, so its memory only has to be free, and is not charged.
static bool run_has_memory(const struct budget *budget)
{
    const struct attempt *once = (const struct attempt *)budget;
    const struct session *session = once->task->session;
    size_t size = budget->lua_bytes + once->task->pages.total + once->out.size;

    return size <= SMALL_RUN_BYTES || session->all->calls->has_room(session->client, size);
}

// Returns whether the draft may be committed.
static bool run_once(struct task *task, struct attempt *once)
{
    struct budget *budget = &once->budget;
    struct atomic *atomic = task->state;
    struct session *session = task->session;
    uint64_t us;
    bool commits;

    budget_begin(budget);
    for (struct atomic *each = atomic; each < atomic->end; each++)
        draft_begin(&each->draft, budget, atomic->job.is_3);
    commits = atomic->job.run(task, &atomic->draft, (struct resp_out){&once->out, session->is_3});
    for (struct atomic *each = atomic; each < atomic->end; each++)
        draft_end(&each->draft);
    atomic->answer = arena_copy(&task->pages, buffer_slice(&once->out));
    buffer_done(&once->out);
    us = budget_elapsed_us(budget);
    if (local_charge(session, us, budget->us_max > RUN_SHORT_US)) {
        atomic->rest_until_ms = session->all->rest_until_ms;
        atomic->long_us += us;
    }
    return commits;
}

static void read_more(struct task *task)
{
    struct atomic *atomic = task->state;

    if (!atomic->has_first_page) {
        forget(atomic);
        first_read(task);
    } else if (atomic->draft.spans.wanted_items && !atomic->draft.wants_whole) {
        task_ask(task, &span_round, 1);
    } else if (atomic->draft.wants_whole || ++atomic->miss_rounds > MISS_ROUNDS_MAX ||
               atomic->draft.misses > RECORDS_MAX) {
        atomic->wants_whole = true;
        task_ask(task, &page_round, 1);
    } else if (atomic->draft.wants_count) {
        task_ask(task, &count_round, 1);
    } else if (!atomic->draft.misses) {
        task_ask(task, &journal_round, 1);
    } else {
        missed_read(task);
    }
}

// Begins to read the first key from `from` on that needs it. Returns false if none does.
static bool read_from(struct task *task, struct atomic *from, const struct atomic *end)
{
    for (struct atomic *atomic = from; atomic < end; atomic++) {
        if (draft_has_missed(&atomic->draft) ||
            (atomic != atomic->first && !atomic->has_first_page)) {
            turn_to(task, atomic);
            read_more(task);
            return true;
        }
    }
    return false;
}

static void read_next(struct task *task)
{
    struct atomic *atomic = task->state;

    if (read_from(task, atomic + 1, atomic->end))
        return;
    task->state = atomic->first;
    run(task);
}

static bool has_room(const struct task *task)
{
    const struct session *session = task->session;

    return session->is_abandoned || task->pages.total <= SMALL_BYTES ||
           (session->all->held + task->pages.total <= session->all->held_max &&
            session->all->calls->has_room(session->client, task->pages.total));
}

static void run(struct task *task)
{
    struct atomic *atomic = task->state;
    const struct sessions *all = task->session->all;
    bool is_long = local_may_run_long(all) || keeps_turn(atomic, all);
    struct attempt once = {.budget = {.cpu_us = all->calls->cpu_us,
                                      .steps_max = is_long ? RUN_LONG_STEPS : RUN_SHORT_STEPS,
                                      .us_max = is_long ? RUN_LONG_US : RUN_SHORT_US,
                                      .has_memory = run_has_memory},
                           .task = task};
    bool commits = run_once(task, &once);

    if (once.budget.lacks_memory) {
        say_failure(task, ERR_OVERLOADED,
                    slice_of_text("no memory to run it now (buffers-max): nothing was written"));
    } else if (read_from(task, atomic, atomic->end)) {
        return;
    } else if (atomic->draft.has_other_key) {
        atomic->job.give_up(task, SCRIPT_KEYS_RULE);
    } else if (once.budget.is_spent && !is_long) {
        wait_for_turn(task);
    } else if (once.budget.is_spent) {
        atomic->job.give_up(task, SCRIPT_TIME_RULE);
    } else if (!has_room(task)) {
        say_failure(task, ERR_OVERLOADED,
                    slice_of_text("no memory for the result: nothing was written"));
    } else if (!commits) {
        answer(task);
    } else if (atomic->draft.obstacle) {
        atomic->job.give_up(task, atomic->draft.obstacle);
    } else {
        commit_all(task);
    }
}

void atomic_start(struct task *task, const struct atomic_job *job)
{
    struct key_list list = job->list;
    uint32_t count = list.count ? list.count : 1;
    struct atomic *first = arena_new(&task->arena, count * sizeof *first);

    first->draft.list = list;
    first->draft.drafts = arena_alloc(&task->arena, count * sizeof(void *));
    for (uint32_t i = 0; i < count; i++) {
        struct atomic *atomic = &first[i];

        atomic->first = first;
        atomic->end = first + count;
        atomic->job = *job;
        atomic->draft.task = task;
        atomic->draft.key = list.count ? list.keys[i] : (struct slice){0};
        atomic->draft.seed = sessions_draw_seed(task->session->all);
        atomic->is_watched = job->is_watched && job->is_watched(task, atomic->draft.key);
        atomic->wants_whole = atomic->is_watched;
        first->draft.drafts[i] = &atomic->draft;
    }
    task->state = first;
    begin_when_ready(task);
}
