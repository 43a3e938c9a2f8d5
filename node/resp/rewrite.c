// SPDX-License-Identifier: Apache-2.0
// Each write carries the causal context of the read that found the record. If the lock is lost, a
// concurrent write therefore survives instead of being overwritten unseen.
//
// A removal also deletes records that are gone but still on some replica. An earlier delete may
// have reached only a minority, or another node's clock may not have passed the expiry yet.
//
// A renewal takes effect with its first record. From then on it renews the others as of the old
// deadline, so it also keeps those that expire while it runs.
#include "node/resp/rewrite.h"

#include "node/data/key.h"

struct rewriting {
    struct rewrite wish;
    const struct record **records; // of this page
    struct slice bucket;
    uint8_t after[TREE_KEY_SIZE];
    uint32_t live; // the first ones; the others are gone
    uint64_t old_deadline_ms, new_deadline_ms;
    bool has_changed;
    bool has_missed; // a record had expired since it was read
    bool continues;  // the renewal has taken effect in an earlier round
};

static void record_make(struct task *task, uint32_t part, struct request *out)
{
    const struct rewrite *wish = &task->rewriting->wish;
    const struct record *record = task->rewriting->records[part];
    char memory[VIEW_DIGITS];

    task_record(task, wish->expires ? METHOD_EXPIRE : METHOD_DELETE, task->args[wish->arg],
                record->rest, out);
    out->write.has_token = true;
    out->write.token = record->token;
    if (part == 0 && wish->precedes_put)
        out->write.prepares = &task->rewriting->bucket;
    if (!wish->expires)
        return;
    if (!task->rewriting->continues)
        task_value(task, view_text(&record->view, memory), out);
    out->set = EXPIRE_SET_TTL;
    task_expiry(task, out);
    out->write.follows_read = true;
    out->write.stamp = record->view.stamp;
    out->write.read_expires_ms =
        part < task->rewriting->live ? record->view.expires_ms : task->rewriting->old_deadline_ms;
}

static void record_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct rewriting *rewriting = task->rewriting;

    rewriting->has_changed |=
        part < rewriting->live && (reply->kv.found || !rewriting->wish.expires);
    rewriting->has_missed |= !reply->kv.found;
    if (reply->kv.found)
        rewriting->new_deadline_ms = reply->kv.expires_ms;
}

static void page_read(struct task *task, struct slice after);
static void page_end(struct task *task);

static const struct round write_round = {.make = record_make, .take = record_take, .end = page_end};

static void page_end(struct task *task)
{
    struct rewriting *rewriting = task->rewriting;
    const struct gathered *page = &task->gather->groups[0];

    if (rewriting->wish.expires && rewriting->has_changed && !rewriting->continues &&
        task->session->all->has_renewals) {
        rewriting->continues = true;
        task->expires_ms = rewriting->new_deadline_ms;
        if (rewriting->has_missed) {
            task_ask(task, &write_round, rewriting->live);
            return;
        }
    }
    if (!page->more || page->after.size != TREE_KEY_SIZE) {
        task->number = rewriting->has_changed;
        rewriting->wish.then(task);
        return;
    }
    memcpy(rewriting->after, page->after.data, TREE_KEY_SIZE);
    page_read(task, slice_of(rewriting->after, TREE_KEY_SIZE));
}

static void page_write(struct task *task)
{
    const struct rewrite *wish = &task->rewriting->wish;
    const struct gathered *page = &task->gather->groups[0];
    const struct record **records =
        arena_alloc(&task->pages, (page->count + page->gone_count) * sizeof *records);
    bool writes_gone =
        !wish->expires || (task->rewriting->continues && task->rewriting->old_deadline_ms);
    uint32_t count = 0;

    if (page->first && !task->number && wish->approve && !wish->approve(task, page->first))
        return;
    if (page->first && !task->number)
        task->rewriting->old_deadline_ms = page->first->view.expires_ms;
    task->number |= page->first != NULL;
    for (const struct record *record = page->first; record; record = record->next) {
        if (!wish->spares || !wish->spares(task, record))
            records[count++] = record;
    }
    task->rewriting->live = count;
    for (const struct record *gone = page->gone; gone && writes_gone; gone = gone->next)
        records[count++] = gone;
    task->rewriting->records = records;
    task_ask(task, &write_round, count);
    task->is_last_round = wish->is_last && !page->more;
}

static void page_read(struct task *task, struct slice after)
{
    const struct gather wish = {.arg = task->rewriting->wish.arg,
                                .count = 1,
                                .after = after,
                                .is_one_page = task->rewriting->continues,
                                .wants_values = task->rewriting->wish.expires,
                                .wants_tokens = true,
                                .then = page_write};

    gather_start(task, &wish);
}

void rewrite_start(struct task *task, const struct rewrite *wish)
{
    task->rewriting = arena_new(&task->arena, sizeof *task->rewriting);
    task->rewriting->wish = *wish;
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
