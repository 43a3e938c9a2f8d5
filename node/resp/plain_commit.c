// SPDX-License-Identifier: Apache-2.0
#include "node/resp/plain_commit.h"

#include "base/check.h"

enum { OTHERS_KEEP = 128 << 10 };

struct committing {
    const struct round *round;
    uint32_t parts;
    uint32_t first, count; // the parts in the present commit
    uint32_t count_max;
    bool is_last_round; // of the command
    bool is_open_ended;
};

bool task_may_commit_keys(const struct task *task, uint32_t step)
{
    struct slice tag = group_tag(task->args[1]);

    for (uint32_t at = 1 + step; at < task->count; at += step) {
        if (task->session->all->shards > SLOTS || !slice_equal(group_tag(task->args[at]), tag))
            return false;
    }
    return task_may_commit(task);
}

static void commit_make(struct task *task, uint32_t part, struct request *out)
{
    struct committing *self = task->committing;
    struct buffer *others = &task->session->all->others;
    const struct slice *prepares = NULL;

    (void)part;
    buffer_reset(others, OTHERS_KEEP);
    for (self->count = 1;; self->count++) {
        self->round->make(task, self->first + self->count - 1, out);
        check((out->method == METHOD_PUT || out->method == METHOD_DELETE) && !out->write.condition);
        prepares = prepares ? prepares : out->write.prepares;
        if (self->first + self->count == self->parts || self->count == self->count_max ||
            others->size >= PLAIN_COMMIT_BYTES)
            break;
        if (self->count == 1)
            plain_commit_begin(self->is_open_ended && self->parts - self->first <= self->count_max,
                               others);
        plain_commit_add(out, others);
    }
    out->write.others = buffer_slice(others);
    out->write.prepares = prepares;
    self->is_last_round |= task->is_last_round;
    task->is_last_round = self->is_last_round && self->first + self->count == self->parts;
}

static void commit_take(struct task *task, uint32_t part, const struct reply *reply)
{
    struct committing *self = task->committing;
    struct reader replaced = reader_of(reply->kv.token);
    struct reply each = *reply;

    (void)part;
    if (reply->err == ERR_TOO_LARGE && self->count > 1) {
        self->count_max = self->count / 2;
        return;
    }
    if (reply->err && !self->round->wants_errors)
        task_fail(task, reply->err, reply->text);
    if (!reply->err && self->count > 1) {
        struct reader followers = replaced;

        (void)reader_slice(&followers, self->count);
        each.kv.number = reader_left(&followers) ? (int64_t)reader_varint(&followers) : 0;
        each.kv.token = reader_slice(&followers, reader_left(&followers));
    }
    for (uint32_t i = 0; i < self->count && self->round->take && !task->err; i++) {
        if (self->count > 1)
            each.kv.replaced = reader_u8(&replaced) == PLAIN_COMMIT_REPLACED;
        self->round->take(task, self->first + i, &each);
    }
    self->first += self->count;
}

static void commit_end(struct task *task);

static const struct round commit_round = {
    .make = commit_make, .take = commit_take, .end = commit_end, .wants_errors = true};

static void commit_end(struct task *task)
{
    const struct committing *self = task->committing;

    if (self->first < self->parts)
        task_ask(task, &commit_round, 1);
    else
        self->round->end(task);
}

void task_ask_commit(struct task *task, const struct round *round, uint32_t parts)
{
    if (parts < 2 || !task_may_commit(task)) {
        task_ask(task, round, parts);
        return;
    }
    if (!task->committing)
        task->committing = arena_alloc(&task->arena, sizeof *task->committing);
    *task->committing =
        (struct committing){.round = round, .parts = parts, .count_max = PLAIN_COMMIT_RECORDS_MAX};
    task_ask(task, &commit_round, 1);
}

void task_ask_open_ended(struct task *task, const struct round *round, uint32_t parts)
{
    task_ask_commit(task, round, parts);
    if (task->round == &commit_round)
        task->committing->is_open_ended = true;
}
