// SPDX-License-Identifier: Apache-2.0
// Where requests enter the shard's leader. Each becomes a task and joins a batch, which propose.c
// decides. The leader runs one batch of each key at a time, and different keys in parallel.
#include "node/core/conditional/leader.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/moved.h"
#include "node/core/conditional/programs.h"
#include "node/core/conditional/state.h"
#include "node/core/conditional/termless.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/reply.h"
#include "node/core/time/api.h"
#include "node/data/program.h"

static void task_timed_out(struct node *node, struct op *op)
{
    struct task *task = (struct task *)op;
    struct batch *batch = (struct batch *)task->rounds;

    task_time_out(node, task);
    batch_shrunk(node, batch);
}

static const struct op_form task_form = {
    .kind = OP_TASK,
    .size = sizeof(struct task),
    .buffers = {offsetof(struct task, request), offsetof(struct task, held)},
    .look = termless_task_look,
    .timed_out = task_timed_out,
};

void leader_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties)
{
    struct batch *batch = batch_find_open(node, key, request_is_program(request));
    const char *text = NULL;
    int err = task_check(node, request, key->shard, &text);
    struct task *task;

    if (err) {
        reply_error(node, origin, request->method, err, text);
        return;
    }
    if (origin->kind == ORIGIN_PEER && moved_back(node, key->shard)) {
        moved_send_back(node, origin, request->method);
        return;
    }
    if ((request->method != METHOD_GET || request_is_program(request)) && clocks_wait(node)) {
        clocks_park(node, origin, request);
        return;
    }
    task = task_new(node, &task_form, origin, request, key);
    task_set_properties(node, task, properties);
    if (request_is_program(request) && program_of(request).retry & RETRY_WITHOUT_TERM) {
        termless_start(node, task);
        return;
    }
    if (!term_leads(node, key->shard))
        task_withdraw(node, task);
    else if (request->lock.is_guarded)
        task->lock_term = term_find(node, key->shard)->term;
    if (request_is_program(request))
        termless_watch(node, task);
    if (batch) {
        batch_add(batch, task);
        return;
    }
    batch = batch_new(node, &propose_form,
                      request_is_program(request) ? &program_steps : &key_steps, key);
    batch_add(batch, task);
    line_append(node, batch);
    if (line_is_first(batch))
        propose_start(node, batch);
}

bool leader_take_corrupt(struct node *node, uint64_t *out_low)
{
    struct buffer *groups = &node->conditional->corrupt;

    if (!groups->size)
        return false;
    groups->size -= sizeof *out_low;
    *out_low = bytes_u64(groups->data + groups->size);
    return true;
}
