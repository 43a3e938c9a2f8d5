// SPDX-License-Identifier: Apache-2.0
#include "node/resp/fields.h"
#include "node/resp/gather.h"
#include "node/resp/lock_sets.h"
#include "node/resp/single.h"
#include "node/resp/size.h"

#include <stdlib.h>

// ---- single members -----------------------------------------------------------------------------

void set_sadd(struct task *task)
{
    single_put(task, GROUP_SET);
}

void set_srem(struct task *task)
{
    single_delete(task, GROUP_SET);
}

void set_sismember(struct task *task)
{
    single_look(task, GROUP_SET);
}

void set_smismember(struct task *task)
{
    single_look_all(task, GROUP_SET);
}

// ---- whole sets ---------------------------------------------------------------------------------

static void read_sets(struct task *task, uint32_t arg, uint32_t count,
                      void (*then)(struct task *task))
{
    const struct gather wish = {
        .arg = arg, .count = count, .is_whole = true, .only = GROUP_SET, .then = then};

    gather_start(task, &wish);
}

static void answer_members(struct task *task)
{
    const struct gathered *set = gathered_of(task, 0);
    struct resp_out out;

    if (!set)
        return;
    out = task_out(task);
    resp_set(out, set->count);
    for (const struct record *record = set->first; record; record = record->next)
        resp_text(out, record_name(record));
    task_done(task);
}

void set_smembers(struct task *task)
{
    read_sets(task, 1, 1, answer_members);
}

void set_scard(struct task *task)
{
    size_start(task, GROUP_SET);
}

// ---- several sets -------------------------------------------------------------------------------

struct members {
    struct slice *names; // sorted, each with its kind in front
    uint32_t count;
};

static int name_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

// The union of so many gathered sets.
static struct members members_of(struct task *task, const struct gathered *sets, uint32_t count)
{
    struct members members = {0};
    size_t total = 0;

    for (uint32_t i = 0; i < count; i++)
        total += sets[i].count;
    members.names = arena_alloc(&task->pages, (total + 1) * sizeof *members.names);
    for (size_t i = 0, at = 0; i < count; i++) {
        for (const struct record *record = sets[i].first; record; record = record->next)
            members.names[at++] = record->rest;
    }
    qsort(members.names, total, sizeof *members.names, name_compare);
    for (size_t i = 0; i < total; i++) {
        if (i == 0 || !slice_equal(members.names[i], members.names[i - 1]))
            members.names[members.count++] = members.names[i];
    }
    return members;
}

static void say_members(struct task *task, struct members members)
{
    struct resp_out out = task_out(task);

    resp_set(out, members.count);
    for (uint32_t i = 0; i < members.count; i++)
        resp_text(out, slice_of(members.names[i].data + 1, members.names[i].size - 1));
    task_done(task);
}

// Answers with an error otherwise.
static bool are_all_sets(struct task *task)
{
    for (uint32_t i = 0; i < task->gather->count; i++) {
        if (!gathered_of(task, i))
            return false;
    }
    return true;
}

static void answer_union(struct task *task)
{
    if (are_all_sets(task))
        say_members(task, members_of(task, task->gather->groups, task->gather->count));
}

void set_sunion(struct task *task)
{
    read_sets(task, 1, task->count - 1, answer_union);
}

// ---- intersections and differences --------------------------------------------------------------
//
// The candidates are the members of the smallest set, or of the first for a difference. All sets
// are read side by side until that one has ended. A set that is much larger is then not read any
// further, but probed for each candidate under its lock.

enum {
    FIRST_PAGE = 32,
    PROBE_COST = 2 // in members of a page
};

enum operation { INTERSECTION, INTERSECTION_SIZE, DIFFERENCE };

struct sieve {
    enum operation operation;
    const struct gathered *source;
    struct members candidates;
    uint32_t *matches; // for each candidate, the number of other sets that have it
    uint32_t set;      // that is being compared
    uint32_t probed;   // candidates, in that set
};

// NULL if none has been read to its end.
static const struct gathered *source_find(const struct task *task)
{
    const struct sieve *sieve = task->state;
    const struct gathered *sets = task->gather->groups, *source = NULL;

    for (uint32_t i = 0; i < (sieve->operation == DIFFERENCE ? 1 : task->gather->count); i++) {
        if (!sets[i].more && (!source || sets[i].count < source->count))
            source = &sets[i];
    }
    return source;
}

static uint32_t members_wanted(const struct task *task)
{
    const struct gathered *source = source_find(task);

    return source ? PROBE_COST * source->count : UINT32_MAX;
}

static void answer_sieved(struct task *task, const struct sieve *sieve)
{
    uint32_t wanted = sieve->operation == DIFFERENCE ? 0 : task->gather->count - 1;
    struct members left = {sieve->candidates.names, 0};

    for (uint32_t i = 0; i < sieve->candidates.count; i++) {
        if (sieve->matches[i] == wanted)
            left.names[left.count++] = left.names[i];
    }
    if (sieve->operation == INTERSECTION_SIZE)
        say_number(task, task->number && left.count > task->number ? task->number : left.count);
    else
        say_members(task, left);
}

static void set_compare(struct sieve *sieve, const struct gathered *set)
{
    const struct members *all = &sieve->candidates;

    for (const struct record *record = set->first; record; record = record->next) {
        const struct slice *found =
            bsearch(&record->rest, all->names, all->count, sizeof *found, name_compare);

        if (found)
            sieve->matches[found - all->names] += 1;
    }
}

static bool probe_fits(const struct task *task, uint32_t part)
{
    const struct sieve *sieve = task->state;

    return task->locked[0].size + sieve->candidates.names[sieve->probed + part].size <=
           GROUP_SIZE_MAX;
}

// A candidate that is too long for this key cannot be a member, so its probe is a dummy.
static void probe_make(struct task *task, uint32_t part, struct request *out)
{
    const struct sieve *sieve = task->state;
    struct slice rest = sieve->candidates.names[sieve->probed + part];

    task_record(task, METHOD_GET, task->locked[0],
                probe_fits(task, part) ? rest : slice_of(rest.data, 1), out);
}

static void probe_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct sieve *sieve = task->state;

    sieve->matches[sieve->probed + part] +=
        probe_fits(task, part) && view_of(reply).kind != TYPED_NOTHING;
}

static void sieve_continue(struct task *task);

static void probes_end(struct task *task)
{
    ((struct sieve *)task->state)->probed += task->parts;
    task_unlock(task);
    sieve_continue(task);
}

static void sieve_continue(struct task *task)
{
    static const struct round probes = {.make = probe_make, .take = probe_take, .end = probes_end};
    struct sieve *sieve = task->state;

    for (; sieve->set < task->gather->count; sieve->set++, sieve->probed = 0) {
        const struct gathered *set = &task->gather->groups[sieve->set];
        uint32_t left = sieve->candidates.count - sieve->probed;
        // With a lowered page, as in simulations, even the sets that fit into it are probed.
        bool is_probed = set->more || (task->session->all->sieve_page && set != sieve->source);

        if (is_probed && left > SCAN_ITEMS_MAX && task_read_again_locked(task))
            return;
        if (is_probed && left) {
            task_lock_key(task, task->args[task->gather->arg + sieve->set], LOCK_SHARED);
            task_ask(task, &probes, left < SCAN_ITEMS_MAX ? left : SCAN_ITEMS_MAX);
            task->is_last_round = true; // of this lock
            return;
        }
        if (!is_probed && set != sieve->source)
            set_compare(sieve, set);
    }
    answer_sieved(task, sieve);
}

// If no source fits into the short first page, the read starts over, so that a set of up to a full
// page is still one snapshot.
static void sieve_begin(struct task *task)
{
    struct sieve *sieve = task->state;
    struct gather again = *task->gather;

    if (!are_all_sets(task))
        return;
    sieve->source = source_find(task);
    if (!sieve->source) {
        again.items_max = 0;
        again.wanted = members_wanted;
        gather_start(task, &again);
        return;
    }
    sieve->candidates = members_of(task, sieve->source, 1);
    sieve->matches =
        arena_new(&task->pages, (sieve->candidates.count + 1) * sizeof *sieve->matches);
    sieve_continue(task);
}

static void sieve_start(struct task *task, enum operation operation, uint32_t arg, uint32_t count)
{
    uint32_t page = task->session->all->sieve_page;
    const struct gather wish = {.arg = arg,
                                .count = count,
                                .items_max = page ? page : FIRST_PAGE,
                                .only = GROUP_SET,
                                .then = sieve_begin};
    struct sieve *sieve = task->state = arena_new(&task->arena, sizeof *sieve);

    sieve->operation = operation;
    gather_start(task, &wish);
}

void set_sinter(struct task *task)
{
    sieve_start(task, INTERSECTION, 1, task->count - 1);
}

void set_sdiff(struct task *task)
{
    sieve_start(task, DIFFERENCE, 1, task->count - 1);
}

// SINTERCARD numkeys key... [LIMIT limit]
void set_sintercard(struct task *task)
{
    int64_t keys;

    if (!typed_integer(task->args[1], &keys) || keys <= 0)
        say_error(task, "ERR numkeys should be greater than 0");
    else if (keys > (int64_t)task->count - 2)
        say_error(task, "ERR Number of keys can't be greater than number of args");
    else if (task->count != keys + 2 &&
             (task->count != keys + 4 || !word_is(task->args[keys + 2], "limit")))
        say_syntax(task);
    else if (task->count != keys + 2 &&
             (!typed_integer(task->args[keys + 3], &task->number) || task->number < 0))
        say_error(task, "ERR LIMIT can't be negative");
    else
        sieve_start(task, INTERSECTION_SIZE, 2, (uint32_t)keys);
}
