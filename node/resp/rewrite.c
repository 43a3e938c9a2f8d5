// SPDX-License-Identifier: Apache-2.0
// Each write carries the causal context of the read that found the record. If the lock is lost, a
// concurrent write therefore survives instead of being overwritten unseen.
//
// A removal also deletes records that are gone but still on some replica. An earlier delete may
// have reached only a minority, or another node's clock may not have passed the expiry yet.
//
// The commits for a large set are open-ended, so most members never travel to this node. The read
// of the next page passes the deleted range on a quorum, and finds whatever is left in it. It skips
// that range if the previous read has found the replicas in sync.
//
// One request for the first record changes the expiry of the whole key.
#include "node/resp/rewrite.h"

#include "node/data/key.h"
#include "node/resp/plain_commit.h"

enum { SHORT_PAGE_ITEMS = 8 }; // while the coordinator adds members to the commits

struct rewriting {
    struct rewrite wish;
    const struct record **records; // of this page
    struct slice bucket;
    uint8_t after[TREE_KEY_SIZE];
    uint64_t cleared;   // the high half up to which the next read may skip; 0: none
    uint32_t live;      // the first ones; the others are gone
    uint32_t items_max; // of the next page; 0: as many as fit
    bool has_changed;
};

static void record_make(struct task *task, uint32_t part, struct request *out)
{
    const struct rewrite *wish = &task->rewriting->wish;
    const struct record *record = task->rewriting->records[part];

    task_record(task, wish->expires ? METHOD_EXPIRE : METHOD_DELETE, task->args[wish->arg],
                record->rest, out);
    out->write.has_token = true;
    out->write.token = record->token;
    out->removes = wish->expires || wish->spares ? 0 : REMOVES_KEY;
    if (part == 0 && wish->precedes_put)
        out->write.prepares = &task->rewriting->bucket;
    if (!wish->expires)
        return;
    out->set = EXPIRE_SET_TTL;
    task_expiry(task, out);
    out->write.follows_read = true;
    out->write.stamp = record->view.stamp;
    out->write.read_expires_ms = record->view.expires_ms;
}

static void record_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct rewriting *rewriting = task->rewriting;

    rewriting->has_changed |=
        part < rewriting->live && (reply->kv.found || !rewriting->wish.expires);
    rewriting->items_max = !rewriting->wish.expires && reply->kv.number ? SHORT_PAGE_ITEMS : 0;
    if (rewriting->items_max && reply->kv.token.size == sizeof rewriting->cleared)
        rewriting->cleared = bytes_u64(reply->kv.token.data);
}

// Replicas with equal clocks can differ in an expired string, which each removes by itself.
static void cleared_skip(struct task *task)
{
    enum { HALF = TREE_KEY_SIZE / 2 };
    struct rewriting *rewriting = task->rewriting;
    uint64_t read = bytes_u64_big(rewriting->after + HALF), string;
    uint8_t place[TREE_KEY_SIZE];

    gather_place(task, rewriting->wish.arg, (struct slice){0}, place);
    string = bytes_u64_big(place + HALF);
    if (rewriting->cleared > read && (string <= read || string > rewriting->cleared))
        bytes_put_u64_big(rewriting->after + HALF, rewriting->cleared);
    rewriting->cleared = 0;
}

static void page_read(struct task *task, struct slice after);
static void page_end(struct task *task);

static const struct round write_round = {.make = record_make, .take = record_take, .end = page_end};

static void page_end(struct task *task)
{
    struct rewriting *rewriting = task->rewriting;
    const struct gathered *page = &task->gather->groups[0];

    if (rewriting->wish.expires || !page->more || page->after.size != TREE_KEY_SIZE) {
        task->number = rewriting->has_changed;
        rewriting->wish.then(task);
        return;
    }
    memcpy(rewriting->after, page->after.data, TREE_KEY_SIZE);
    cleared_skip(task);
    page_read(task, slice_of(rewriting->after, TREE_KEY_SIZE));
}

static void page_write(struct task *task)
{
    const struct rewrite *wish = &task->rewriting->wish;
    const struct gathered *page = &task->gather->groups[0];
    const struct record **records =
        arena_alloc(&task->pages, (page->count + page->gone_count) * sizeof *records);
    uint32_t count = 0;

    if (page->first && !task->number && wish->approve && !wish->approve(task, page->first))
        return;
    task->number |= page->first != NULL;
    for (const struct record *record = page->first; record; record = record->next) {
        if (wish->keeps_string && !record->rest.size)
            continue;
        if (!wish->spares || !wish->spares(task, record))
            records[count++] = record;
    }
    task->rewriting->live = count;
    for (const struct record *gone = page->gone; gone && !wish->expires; gone = gone->next)
        records[count++] = gone;
    task->rewriting->records = records;
    if (wish->expires)
        task_ask(task, &write_round, count > 0);
    else if (page->more && !wish->spares)
        task_ask_open_ended(task, &write_round, count);
    else
        task_ask_commit(task, &write_round, count);
    task->is_last_round = wish->is_last && (wish->expires || !page->more);
}

static void page_read(struct task *task, struct slice after)
{
    const struct rewrite *all = &task->rewriting->wish;
    uint32_t items_max = task->rewriting->items_max;
    const struct gather wish = {
        .arg = task->rewriting->wish.arg,
        .count = 1,
        .after = after,
        .items_max = items_max,
        .wants_values = task->rewriting->wish.expires,
        .wants_tokens = true,
        .fills_commit = !all->expires && !items_max && task_may_commit(task),
        .removes = all->is_last && !all->approve && !all->spares && !all->expires,
        .then = page_write};

    gather_start(task, &wish);
}

void rewrite_start(struct task *task, const struct rewrite *wish)
{
    task->rewriting = arena_new(&task->arena, sizeof *task->rewriting);
    task->rewriting->wish = *wish;
    task->rewriting->items_max = wish->expires ? 1 : task->session->all->delete_items;
    if (wish->expires && task->options) // a condition on the key's deadline
        task->rewriting->items_max = GATHER_DEADLINE_ITEMS;
    task->rewriting->bucket = database_bucket(task->scope.database);
    task->number = 0;
    page_read(task, (struct slice){0});
}

static bool spares_all(struct task *task, const struct record *record)
{
    (void)task;
    (void)record;
    return true;
}

void rewrite_purge(struct task *task, void (*then)(struct task *task))
{
    rewrite_start(task,
                  &(struct rewrite){.arg = 1, .is_last = true, .spares = spares_all, .then = then});
}
