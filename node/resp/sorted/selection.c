// SPDX-License-Identifier: Apache-2.0
// Like DEL (rewrite.c), a removal also deletes members that are gone but still on some replica.
#include "node/resp/sorted/selection.h"

#include "node/resp/gather.h"
#include "node/resp/lock_sets.h"

enum { PAGE_EXTRA = 32, GONE_MAX = 1024, POPS_MAX = 1000000 };

struct deletion {
    struct slice key, token;
    struct deletion *next;
    bool is_selected; // otherwise the member is already gone
};

struct key_span selection_everything(bool by_name, bool reverse)
{
    static const uint8_t bounds[2][2] = {{GROUP_ALIAS, GROUP_ALIAS + 1},
                                         {GROUP_SORTED, GROUP_SORTED + 1}};

    return (struct key_span){slice_of(&bounds[by_name][0], 1), slice_of(&bounds[by_name][1], 1),
                             reverse};
}

static bool only_counts(const struct selection *selection)
{
    return !selection->keeps && !selection->deletes;
}

static bool is_complete(const struct selection *selection)
{
    return selection->is_exhausted || selection->count >= selection->limit;
}

// ---- deleting -----------------------------------------------------------------------------------

static void deletion_add(struct task *task, const struct scan_item *item, bool is_selected)
{
    struct selection *selection = task->state;
    struct deletion *deletion = arena_alloc(&task->pages, sizeof *deletion);

    *deletion =
        (struct deletion){arena_copy(&task->pages, item->key),
                          arena_copy(&task->pages, item->token), selection->deletions, is_selected};
    selection->deletions = deletion;
    selection->deletion_count += 1;
}

static void delete_make(struct task *task, uint32_t part, struct request *out)
{
    const struct deletion *deletion = ((struct selection *)task->state)->round[part];

    task_database(task, METHOD_DELETE, out);
    out->key = deletion->key;
    out->removes = deletion->is_selected ? REMOVES_RECORD : 0;
    out->write.has_token = true;
    out->write.token = deletion->token;
}

static void delete_end(struct task *task)
{
    arena_reset(&task->pages);
    selection_run(task, task->state);
}

static void delete_start(struct task *task, struct selection *selection)
{
    static const struct round round = {.make = delete_make, .end = delete_end};

    task_ask(task, &round, selection->deletion_count);
    task->is_last_round = is_complete(selection) && selection->has_members;
    selection->round = arena_alloc(&task->pages, selection->deletion_count * sizeof(void *));
    for (; selection->deletions; selection->deletions = selection->deletions->next)
        selection->round[--selection->deletion_count] = selection->deletions;
}

// ---- reading ------------------------------------------------------------------------------------

static void page_make(struct task *task, uint32_t part, struct request *out)
{
    const struct selection *selection = task->state;

    (void)part;
    task_record(task, METHOD_GROUP, task->args[1], slice_of(selection->span.from.data, 1), out);
    out->list.from = selection->span.from;
    out->list.to = selection->span.to;
    out->list.reverse = selection->span.reverse;
    out->list.items_max = selection->page_size;
    out->list.skip = task->session->all->has_ranks ? selection->skip : 0;
    out->list.counts = task->session->all->has_ranks && only_counts(selection);
}

static void keep(struct task *task, struct slice member, struct slice score)
{
    struct selection *selection = task->state;
    struct selected *kept = arena_alloc(&task->arena, sizeof *kept);
    struct selected **link =
        selection->last && !selection->flips ? &selection->last->next : &selection->first;

    *kept =
        (struct selected){arena_copy(&task->arena, member), arena_copy(&task->arena, score), *link};
    *link = selection->last = kept;
}

static void item_take(struct task *task, const struct scan_item *item)
{
    struct selection *selection = task->state;
    struct typed_view view;
    struct slice group, rest;

    typed_view(item->versions, item->version_count, &view);
    if (view.kind == TYPED_NOTHING) {
        if (selection->deletes && selection->gone_count++ < GONE_MAX)
            deletion_add(task, item, false);
        return;
    }
    selection->has_members = true;
    if (selection->skip) {
        selection->skip -= 1;
        return;
    }
    if (group_decode(item->key, &group, &rest) || !rest.size)
        return;
    selection->count += 1;
    selection->last_member = slice_of(rest.data + 1, rest.size - 1);
    if (selection->keeps)
        keep(task, selection->last_member, view.text);
    if (selection->deletes)
        deletion_add(task, item, true);
}

// The outdated scores of a lagging replica take up room in a page. A first page that falls short is
// read again with more room, so that a small range comes from one request even if the lock is lost.
static bool is_read_again(struct selection *selection, const struct reply *reply)
{
    uint64_t members = 0;

    if (selection->pages++ || !reply->more || selection->page_size == SCAN_ITEMS_MAX)
        return false;
    for (uint32_t i = 0; i < reply->scan.item_count; i++)
        members += reply->scan.items[i].version_count > 0;
    return members < selection->page_size;
}

// A selection that only counts takes whole pages, so that it can continue after its limit.
static void page_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct selection *selection = task->state;

    (void)part;
    if (is_read_again(selection, reply))
        return;
    if (task->session->all->has_ranks)
        selection->skip = 0;
    if (reply->scan.has_count) {
        selection->count = (uint64_t)reply->scan.count;
        selection->has_members = selection->count > 0;
    }
    for (uint32_t i = 0;
         i < reply->scan.item_count && (only_counts(selection) || !is_complete(selection)); i++)
        item_take(task, &reply->scan.items[i]);
    selection->last_member = arena_copy(&task->arena, selection->last_member);
    selection->is_exhausted = !reply->more;
    span_resume(&selection->span, arena_copy(&task->arena, reply->after));
}

static void page_end(struct task *task)
{
    if (is_complete(task->state) || !task_read_again_locked(task))
        selection_run(task, task->state);
}

// Expired members make a page short, so each page is at least twice as large as the previous one.
static void page_start(struct task *task, struct selection *selection)
{
    static const struct round round = {.make = page_make, .take = page_take, .end = page_end};
    uint64_t size = selection->limit - selection->count;
    uint64_t skipped = task->session->all->has_ranks ? 0 : selection->skip;

    if (size < SCAN_ITEMS_MAX)
        size += skipped + (selection->pages ? 2 * selection->page_size + PAGE_EXTRA : 0);
    selection->page_size = size < SCAN_ITEMS_MAX ? (uint32_t)size : SCAN_ITEMS_MAX;
    task_ask(task, &round, 1);
}

static void type_found(struct task *task)
{
    struct selection *selection = task->state;
    int kind = gathered_kind(&task->gather->groups[0]);

    if (kind >= 0 && kind != GROUP_SORTED)
        say_failure(task, ERR_KIND, (struct slice){0});
    else
        selection->then(task);
}

// A pop deletes nothing until it has read everything, so that a failed read loses no member.
void selection_run(struct task *task, struct selection *selection)
{
    static const struct gather any = {.arg = 1, .count = 1, .items_max = 1, .then = type_found};

    task->state = selection;
    selection->is_exhausted |= slice_compare(selection->span.from, selection->span.to) >= 0;
    if (selection->deletes && selection->keeps && selection->count > POPS_MAX)
        say_error(task, "ERR TOO_LARGE '%s' returns at most %d elements", task->command->name,
                  POPS_MAX);
    else if (selection->deletions && (is_complete(selection) || !selection->keeps))
        delete_start(task, selection);
    else if (!is_complete(selection))
        page_start(task, selection);
    else if (!selection->has_members)
        gather_start(task, &any);
    else
        selection->then(task);
}

void selection_write(const struct selection *selection, enum selection_layout layout,
                     struct resp_out out)
{
    resp_array(out, selection->count * (layout == LAYOUT_FLAT ? 2 : 1));
    for (const struct selected *one = selection->first; one; one = one->next) {
        if (layout == LAYOUT_PAIRS)
            resp_array(out, 2);
        resp_text(out, one->member);
        if (layout != LAYOUT_MEMBERS)
            resp_score(out, one->score);
    }
}
