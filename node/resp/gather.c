// SPDX-License-Identifier: Apache-2.0
#include "node/resp/gather.h"

#include "base/err.h"
#include "node/data/plain_commit.h"
#include "node/data/sorted/score.h"
#include "node/resp/lock_sets.h"

#include <stdlib.h>

enum { SORTED_MAX = 512 };

static struct slice key_at(const struct task *task, uint32_t at)
{
    return task->args[task->gather->arg + at * (1 + task->gather->gap)];
}

static void read_make(struct task *task, uint32_t part, struct request *out)
{
    const struct gather *gather = task->gather;
    uint32_t at = gather->asked[part];

    task_request(task, METHOD_GROUP, key_at(task, at), out);
    out->list.after = gather->groups[at].after;
    out->list.items_max = gather->groups[at].more ? 0 : gather->items_max;
    out->removes = gather->removes ? REMOVES_KEY : 0;
    out->lock.discards = gather->removes;
    if (!out->lock.mode) // for this page only
        out->lock.mode = gather->fills_commit ? LOCK_EXCLUSIVE : LOCK_SHARED;
}

static void keep_text(struct task *task, const struct typed_view *view, struct record *record)
{
    record->view = *view;
    record->view.text = (struct slice){0};
    if (task->gather->wants_values)
        record->view.text = arena_copy(&task->pages, view->text);
}

static void add_record(struct task *task, struct gathered *group, const struct scan_item *item)
{
    struct record *record;
    struct typed_view view;
    struct slice key, rest;

    typed_view(item->versions, item->version_count, &view);
    if (group_decode(item->key, &key, &rest) ||
        (view.kind == TYPED_NOTHING && !task->gather->wants_tokens))
        return;
    if (view.kind != TYPED_NOTHING && task->gather->only &&
        (rest.size == 0 || rest.data[0] != task->gather->only)) {
        group->is_other = true;
        return;
    }
    record = arena_new(&task->pages, sizeof *record);
    record->rest = arena_copy(&task->pages, rest);
    record->counter = item->version_count ? item->versions->dot.counter : 0;
    task->gather->total += 1;
    task->gather->bytes += rest.size + view.text.size;
    keep_text(task, &view, record);
    if (task->gather->wants_tokens)
        record->token = arena_copy(&task->pages, item->token);
    if (view.kind == TYPED_NOTHING) {
        record->next = group->gone;
        group->gone = record;
        group->gone_count++;
        return;
    }
    if (group->last)
        group->last->next = record;
    else
        group->first = record;
    group->last = record;
    group->count++;
}

// A read of a few records can meet only deleted ones. The key may be written before the next page,
// so that page starts over: it would otherwise miss a new value that lies before the cursor.
// Commands that want causal contexts hold the exclusive lock.
static bool starts_over(const struct gather *gather, const struct gathered *group)
{
    return gather->items_max && gather->items_max <= GATHER_DEADLINE_ITEMS &&
           !gather->wants_tokens && !group->more && !group->first;
}

static void read_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct gathered *group = &task->gather->groups[task->gather->asked[part]];

    for (uint32_t i = 0; i < reply->scan.item_count; i++)
        add_record(task, group, &reply->scan.items[i]);
    if (reply->more && !starts_over(task->gather, group))
        group->after = arena_copy(&task->pages, reply->after);
    group->more = reply->more;
}

static void read_end(struct task *task);

static const struct round read_round = {.make = read_make, .take = read_take, .end = read_end};

static int written_first(const void *a, const void *b)
{
    const struct record *one = *(const struct record *const *)a;
    const struct record *other = *(const struct record *const *)b;

    if (one->view.stamp != other->view.stamp)
        return one->view.stamp < other->view.stamp ? -1 : 1;
    if (one->counter != other->counter)
        return one->counter < other->counter ? -1 : 1;
    return slice_compare(one->rest, other->rest);
}

static int lowest_first(const void *a, const void *b)
{
    const struct record *one = *(const struct record *const *)a;
    const struct record *other = *(const struct record *const *)b;
    double left = 0, right = 0;

    (void)score_parse(one->view.text, &left);
    (void)score_parse(other->view.text, &right);
    return left < right ? -1 : left > right ? 1 : slice_compare(one->rest, other->rest);
}

// Small hashes and sets are shown in the order in which they were written, as programs are used to.
void gathered_sort(struct gathered *group)
{
    struct record *records[SORTED_MAX], *record = group->first;

    if (group->count < 2 || group->count > SORTED_MAX)
        return;
    for (uint32_t i = 0; i < group->count; i++, record = record->next)
        records[i] = record;
    qsort(records, group->count, sizeof records[0],
          gathered_kind(group) == GROUP_SORTED ? lowest_first : written_first);
    for (uint32_t i = 0; i + 1 < group->count; i++)
        records[i]->next = records[i + 1];
    records[group->count - 1]->next = NULL;
    group->first = records[0];
    group->last = records[group->count - 1];
}

static void read_end(struct task *task)
{
    struct gather *gather = task->gather;
    bool wants_more =
        gather->is_whole || (gather->fills_commit && gather->total < PLAIN_COMMIT_RECORDS_MAX);
    uint32_t parts = 0;

    if (gather->wanted)
        gather->least = gather->wanted(task);
    for (uint32_t i = 0; i < gather->count; i++) {
        const struct gathered *group = &gather->groups[i];

        if (group->more && (wants_more || !group->first || group->count < gather->least))
            gather->asked[parts++] = i;
    }
    if (parts && (gather->is_whole || gather->wanted) && task_read_again_locked(task))
        return;
    if (parts) {
        task_ask(task, &read_round, parts);
        return;
    }
    for (uint32_t i = 0; gather->only && i < gather->count; i++)
        gathered_sort(&gather->groups[i]);
    gather->then(task);
}

void gather_place(struct task *task, uint32_t arg, struct slice rest, uint8_t out[TREE_KEY_SIZE])
{
    struct request request;
    struct key key = {0};

    task_record(task, METHOD_GET, task->args[arg], rest, &request);
    (void)key_make(task->session->all->seed, 1, request.bucket, request.key, &key);
    key_tree(&key, out);
}

void gather_start(struct task *task, const struct gather *wish)
{
    struct gather *gather;

    arena_reset(&task->pages);
    gather = arena_alloc(&task->pages, sizeof *gather);
    *gather = *wish;
    gather->groups = arena_new(&task->pages, gather->count * sizeof *gather->groups);
    gather->asked = arena_alloc(&task->pages, gather->count * sizeof *gather->asked);
    for (uint32_t i = 0; i < gather->count; i++)
        gather->asked[i] = i;
    gather->groups[0].after = wish->after;
    task->gather = gather;
    task_ask(task, &read_round, gather->count);
}

int gathered_kind(const struct gathered *group)
{
    return group->first ? record_kind(group->first) : -1;
}

uint64_t records_deadline(const struct record *first)
{
    uint64_t latest_ms = first ? first->view.expires_ms : 0;

    for (const struct record *record = first; record && latest_ms; record = record->next) {
        if (!record->view.expires_ms || record->view.expires_ms > latest_ms)
            latest_ms = record->view.expires_ms;
    }
    return latest_ms;
}

bool gathered_is_mixed(const struct gathered *group)
{
    for (const struct record *record = group->first; record; record = record->next) {
        if (record_kind(record) != record_kind(group->first))
            return true;
    }
    return false;
}

const struct gathered *gathered_of(struct task *task, uint32_t at)
{
    const struct gathered *group = &task->gather->groups[at];

    if (group->first || !group->is_other)
        return group;
    say_failure(task, ERR_KIND, (struct slice){0});
    return NULL;
}
