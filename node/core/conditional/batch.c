// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/batch.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/state.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/era.h"
#include "node/data/group.h"
#include "node/data/hash.h"
#include "node/data/program.h"

#include <stdlib.h>

enum { TASKS_MAX = 128 }; // bounds the work of one step

struct batch *batch_new(struct node *node, const struct op_form *form,
                        const struct batch_steps *steps, const struct key *key)
{
    struct poll *poll = poll_new(node, form, NULL, METHOD_PUT, TIMEOUT_MS_MAX);

    poll->key = op_copy_key(node, &poll->op, key);
    poll_set_owners(node, poll);
    ((struct batch *)poll)->steps = steps;
    return (struct batch *)poll;
}

// The batch continues at the end of the step, so that a long line causes no deep recursion.
static void schedule(struct node *node, const struct op *op)
{
    if (op)
        buffer_add(&node->conditional->turns, &op->id, sizeof op->id);
}

void batch_end(struct node *node, struct batch *batch)
{
    check(!batch_first(batch));
    while (batch->barred.first) {
        schedule(node, queue_first(&batch->barred));
        queue_remove(batch->barred.first);
    }
    queue_remove(&batch->bar);
    queue_remove(&batch->open);
    room_leave(node, batch);
    line_leave(node, batch);
    poll_end(node, &batch->poll);
}

void batch_fail(struct node *node, struct batch *batch, int err, const char *text)
{
    while (batch_first(batch))
        task_reply_error(node, batch_first(batch), err, text);
    batch_end(node, batch);
}

void batch_lacks_majority(struct node *node, struct batch *batch)
{
    batch_fail(node, batch, ERR_UNAVAILABLE, term_shortfall(node, batch->poll.key.shard));
}

void batch_renew(struct node *node, struct batch *batch)
{
    batch->poll.generation = owners_generation(node, batch->poll.key.shard);
    node->conditional->terms_changed = true;
    for (struct task *task = batch_first(batch); task; task = task_next(task)) {
        task->relay = (struct relaying){0}; // the ranks have changed
        task->late = 0;
    }
}

void batch_shrunk(struct node *node, struct batch *batch)
{
    if (!batch_first(batch) && batch->state < BATCH_ACCEPTS) {
        batch_end(node, batch);
    } else if (batch->state == BATCH_READS) { // the next task may not have to wait
        room_leave(node, batch);
        op_look_at(node, &batch->poll.op, node->now_us + 1);
    } else if (batch->number) {
        batch->has_lost_task = true;
    }
}

void batch_prolong(struct node *node, struct op *op)
{
    op_expire_at(node, op, node->now_us + UINT64_C(1000) * TIMEOUT_MS_MAX);
}

// A request must not use a read that began before it arrived: that read can miss a write that was
// acknowledged in between.
static bool is_open(const struct batch *batch)
{
    return batch->state < BATCH_READS && !batch_has_proposal(batch);
}

static uint64_t line_name(const struct key *key, bool is_program)
{
    return is_program ? hash_64(key->bucket) + key->low % SLOTS : line_of(key);
}

struct batch *batch_find_open(const struct node *node, const struct key *key, bool is_program)
{
    const struct wait_queue *line =
        table_find(&node->conditional->lines, line_name(key, is_program));
    struct batch *last = line ? (struct batch *)queue_last(line) : NULL;

    if (!last || !is_open(last) || last->joined >= node_limit(node, TASKS_MAX) ||
        last->runs_programs != is_program)
        return NULL;
    if (is_program && node->topology->shards <= SLOTS)
        return slice_equal(last->poll.key.bucket, key->bucket) ? last : NULL;
    return last->poll.key.low == key->low ? last : NULL;
}

void batch_add(struct batch *batch, struct task *task)
{
    check(is_open(batch) && batch->joined < TASKS_MAX && !batch->is_recovered && !task->held.size);
    queue_remove(&task->member);
    queue_append(&batch->tasks, &task->member, &task->poll.op);
    task->rounds = &batch->poll;
    batch->joined += 1;
    batch->runs_programs = request_is_program(task_request(task));
    batch->poll.explain |= task_request(task)->explain;
}

bool batch_only_reads(const struct batch *batch)
{
    const struct task *task = batch_first(batch);

    while (task && task->poll.op.method == METHOD_GET)
        task = task_next(task);
    return !task;
}

void batch_withdraw(struct node *node, struct batch *batch)
{
    if (batch_has_proposal(batch) || term_leads(node, batch->poll.key.shard))
        return;
    for (struct task *task = batch_first(batch); task; task = task_next(task))
        task_withdraw(node, task);
    queue_wake(node, &batch->poll.op.waiters, 0, NULL);
}

void batch_restart_withdrawn(struct node *node, struct batch *batch)
{
    for (struct task *task = batch_first(batch), *next; task; task = next) {
        next = task_next(task);
        if (task->has_withdrawn)
            task_restart(node, task);
    }
}

// ---- lines --------------------------------------------------------------------------------------

uint64_t line_of(const struct key *key)
{
    return key->low ^ key->high;
}

static struct wait_queue *line_take(struct node *node, const struct batch *batch)
{
    uint64_t name = line_name(&batch->poll.key, batch->runs_programs);
    struct wait_queue *line = table_find(&node->conditional->lines, name);

    if (!line) {
        line = memory_new(sizeof *line);
        table_set(&node->conditional->lines, name, line);
    }
    return line;
}

void line_append(struct node *node, struct batch *batch)
{
    batch->state = BATCH_QUEUED;
    queue_append(line_take(node, batch), &batch->turn, &batch->poll.op);
}

void line_insert(struct batch *before, struct batch *batch)
{
    queue_insert_after(&before->turn, &batch->turn, &batch->poll.op);
}

void line_prepend(struct node *node, struct batch *batch)
{
    struct batch *next;

    queue_prepend(line_take(node, batch), &batch->turn, &batch->poll.op);
    next = (struct batch *)queue_next(&batch->turn);
    if (next && next->state != BATCH_APPLIES) {
        next->state = BATCH_QUEUED;
        next->number = 0;
    }
}

void line_leave(struct node *node, struct batch *batch)
{
    struct wait_queue *line = batch->turn.queue;

    if (line_is_first(batch))
        schedule(node, queue_next(&batch->turn));
    queue_remove(&batch->turn);
    if (line && !line->first)
        free(table_remove(&node->conditional->lines,
                          line_name(&batch->poll.key, batch->runs_programs)));
    queue_wake(node, &batch->poll.op.waiters, 0, NULL);
}

bool line_is_first(const struct batch *batch)
{
    return batch->turn.queue && batch->turn.queue->first == &batch->turn;
}

uint64_t line_last(struct node *node, const struct key *key)
{
    const struct wait_queue *line = table_find(&node->conditional->lines, line_of(key));
    const struct batch *first = line ? (struct batch *)queue_first(line) : NULL;

    if (!first ||
        !(batch_has_proposal(first) || first->is_recovered || term_leads(node, key->shard)))
        return 0;
    return queue_last(line)->id;
}

void room_offer(struct node *node, const struct wait_queue *waiting)
{
    if (waiting)
        schedule(node, queue_first(waiting));
}

void room_leave(struct node *node, struct batch *batch)
{
    const struct wait_queue *waiting = batch->room.queue;

    queue_remove(&batch->room);
    room_offer(node, waiting);
}

// ---- proposals ----------------------------------------------------------------------------------

struct leading *batch_term(const struct node *node, const struct batch *batch)
{
    struct leading *leading = term_find(node, batch->poll.key.shard);

    return leading && term_compare(batch->term, leading->term) == 0 ? leading : NULL;
}

void batch_note_open(struct node *node, struct batch *batch)
{
    check(batch->number && !batch->open.queue);
    queue_append(&batch_term(node, batch)->open, &batch->open, &batch->poll.op);
}

static bool holds_locks(const struct batch *batch)
{
    const struct task *task = batch_first(batch);

    while (task && task->poll.op.origin.kind != ORIGIN_NONE)
        task = task_next(task);
    return !task && !batch->is_recovered && !batch->has_lost_task;
}

struct batch *batch_find_unlocked(const struct leading *leading, const struct key *key)
{
    if (!bucket_class_of(key->bucket)->has_kinds)
        return NULL;
    for (const struct waiter *at = leading->open.first; at; at = at->next) {
        struct batch *open = (struct batch *)at->op;

        if ((!key->key.size || open->poll.key.low % SLOTS == key->low % SLOTS) &&
            !holds_locks(open) && slice_equal(open->poll.key.bucket, key->bucket))
            return open;
    }
    return NULL;
}

bool batch_is_barred(const struct leading *leading, struct batch *batch)
{
    struct batch *open = batch_find_unlocked(leading, &batch->poll.key);

    if (open && batch->bar.queue != &open->barred) {
        queue_remove(&batch->bar);
        queue_append(&open->barred, &batch->bar, &batch->poll.op);
    }
    return open != NULL;
}

bool batch_meets_levels(const struct node *node, const struct batch *batch, const struct task *task)
{
    return batch->state == BATCH_APPLIES
               ? program_may_write(node, &task->levels, &batch->poll)
               : !task->levels.write.replicas && !task->levels.write.is_each;
}

// Tasks are evaluated in order, so those with a held reply come first.
void batch_commit(struct node *node, struct batch *batch)
{
    struct task *task;

    check(batch_has_proposal(batch) || batch->is_recovered || batch->runs_programs);
    while ((task = batch_first(batch)) && task->held.size) {
        if (task->dot.counter && !batch_meets_levels(node, batch, task))
            task_reply_short(node, task);
        else
            task_reply_held(node, task);
    }
    batch->dot = (struct dot){0};
}

void batch_void(struct batch *batch)
{
    check(!batch->number);
    for (struct task *task = batch_first(batch); task; task = task_next(task))
        task_reset(task);
    batch->dot = (struct dot){0};
}

bool batch_accepts_first(const struct batch *batch)
{
    const struct waiter *at = batch->open.queue->first;

    while (((const struct batch *)at->op)->state != BATCH_ACCEPTS)
        at = at->next;
    return at == &batch->open;
}

void batches_list_open(struct node *node, const struct leading *leading, struct acceptor *out)
{
    *out = (struct acceptor){.opens = arena_alloc(&node->arena, OPENS_MAX * sizeof *out->opens)};
    for (const struct waiter *at = leading->open.first; at; at = at->next) {
        const struct batch *batch = (const struct batch *)at->op;

        if (!batch->number)
            continue;
        check(out->count < OPENS_MAX && batch->number > leading->settled);
        out->opens[out->count++] =
            (struct open_write){batch->number, batch->poll.key.low, buffer_slice(&batch->proposal)};
    }
    ids_sort(out->opens, out->count, sizeof *out->opens);
}

// The dots of a proposal are in no shard clock until it is applied.
bool batches_have_old_write(struct node *node)
{
    const uint64_t *ids;
    size_t count;

    if (!node->topology || !era_is_closing(node))
        return false;
    ids = ops_of(node, OP_BATCH, &count);
    for (size_t i = 0; i < count; i++) {
        const struct batch *batch = (const struct batch *)op_find(node, ids[i]);

        if (batch->is_recovered ||
            (batch_has_proposal(batch) && era_of(batch->dot.actor) < node->topology->era))
            return true;
    }
    return false;
}
