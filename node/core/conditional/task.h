// SPDX-License-Identifier: Apache-2.0
// One client request at the shard's leader. A task sends no messages: its batch does (batch.h).
// It has its own deadline and its own reply, whatever happens to the other tasks of that batch.
#ifndef NODE_CORE_CONDITIONAL_TASK_H
#define NODE_CORE_CONDITIONAL_TASK_H

#include "node/core/conditional/levels.h"
#include "node/core/runtime/queue.h"

// Sets of ranks, which the leader reaches through the task's node (region_relay.c).
struct relaying {
    uint64_t round, repeat_us; // in which they were asked, and when to ask again
    uint32_t asked;
    uint32_t avoided, down; // as that node has reported
};

struct task {
    struct poll poll;      // the replicas' answers are copied here only for the slow log
    struct poll *rounds;   // of its batch
    struct waiter member;  // in its batch
    struct buffer request; // struct request
    struct buffer held;    // the reply that is true if the batch's proposal is decided, or empty
    struct dot dot;        // of its write in that proposal; counter 0: it has none
    uint64_t claim;        // see task_keep_claim
    struct term lock_term; // in which its guarded lock was found intact; or none
    struct program_levels levels;
    bool has_withdrawn; // from its lock, so it must restart before it runs
    struct relaying relay;
    uint32_t late; // the ranks for which its read round has waited in vain (region_wait.c)
};

// Returns 0, or why the request is invalid.
int task_check(struct node *node, const struct request *request, uint32_t shard,
               const char **out_text);

struct task *task_new(struct node *node, const struct op_form *form, const struct origin *origin,
                      const struct request *request, const struct key *key);

void task_set_properties(const struct node *node, struct task *task,
                         const struct bucket_properties *properties);

static inline const struct request *task_request(const struct task *task)
{
    return (const void *)task->request.data;
}

static inline struct task *task_next(const struct task *task)
{
    return (struct task *)queue_next(&task->member);
}

// Keeps a copy of the reply until the outcome of the proposal is known.
void task_hold(struct node *node, struct task *task, const struct reply *reply);

// The task's write has begun, so it holds its keys' locks even if it is cancelled. Otherwise a
// client that disconnects would let plain writes interleave with its commit.
void task_keep_claim(struct task *task);

// The task's commit has been applied, so its locks pass on although its reply is still to come.
void task_pass_lock(struct node *node, struct task *task);

// Discards the held reply and the dot, so that the task can be evaluated again.
void task_reset(struct task *task);

// Gives up the task's lock while it waits for a term, so that plain writes do not wait with it. A
// command that has already read or written under the lock keeps it.
void task_withdraw(struct node *node, struct task *task);

// Ends a write whose client may have been told TIMEOUT, and returns whether it did. If that write
// began now, it could undo the client's next one.
bool task_drop_abandoned(struct node *node, struct task *task);

// Each of the following ends the task.
void task_end(struct node *node, struct task *task); // without a reply
void task_reply(struct node *node, struct task *task, struct reply *reply);
void task_reply_held(struct node *node, struct task *task);
void task_reply_short(struct node *node, struct task *task); // of its levels
void task_restart(struct node *node,
                  struct task *task); // as a new request, perhaps at another node

// A task whose write may have been accepted reports an unknown outcome instead of `err`.
void task_reply_error(struct node *node, struct task *task, int err, const char *text);
void task_time_out(struct node *node, struct task *task);

#endif
