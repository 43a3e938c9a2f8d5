// SPDX-License-Identifier: Apache-2.0
// A batch is a sequence of requests for one key that share one read and one proposal. The batches
// of a key form a queue, called its line, and only the first of them runs. Programs (execute.h)
// have one line for each slot instead.
#ifndef NODE_CORE_CONDITIONAL_BATCH_H
#define NODE_CORE_CONDITIONAL_BATCH_H

#include "node/core/conditional/task.h"
#include "node/core/conditional/term.h"

// propose.c has the diagram. Code compares states by this order.
enum batch_state {
    BATCH_QUEUED, // behind another batch
    BATCH_MOVED,  // it asks another leader for the outcome of its proposal (moved.h)
    BATCH_WAITS,  // for a term to begin
    BATCH_READS,
    BATCH_CONFIRMS, // its programs have only read; see execute_is_confirmed
    BATCH_ACCEPTS,
    BATCH_APPLIES
};

// See region_relay_recheck.
struct recheck {
    uint64_t until_us; // 0: it has not begun
    uint32_t current;  // the other owners that have since had no write that the leader lacks
    bool has_passed;
};

struct batch {
    struct poll poll;                // the current round
    const struct batch_steps *steps; // propose.h
    enum batch_state state;
    struct term term;         // in which it reads or proposes
    struct wait_queue tasks;  // in the order of arrival
    uint32_t joined;          // tasks so far, including those that have ended
    struct waiter turn;       // in the key's line
    struct waiter room;       // in the term's queue, while too many proposals are open
    size_t room_size;         // the bytes that it waits for there
    struct waiter open;       // in the term's queue; see batch_is_barred
    struct wait_queue barred; // the batches that wait for its proposal
    struct waiter bar;        // in that queue of another batch
    bool has_lost_task;       // since it made its proposal
    bool checks_clock;        // in place of a diff (clock_check.h)
    bool runs_programs;
    bool is_recovered; // it applies a proposal of an earlier term, and has no tasks
    // The proposal. It outlives its term until a later term shows whether it was decided.
    struct buffer proposal; // a commit (node/data/term.h)
    struct dot dot;         // of its last write; counter 0: this batch has proposed nothing
    uint64_t number;        // in `term`; 0: it is not open there
    struct buffer parts;    // of a program that needs several proposals (overlay_seal_parts)
    size_t parts_at;        // where the next of them begins
    bool region_lags;       // the client's region has missed one of the parts
    size_t region_at;       // where the first part begins that the region has not acknowledged
    struct recheck recheck;
};

#define TERM_LAST ((struct term){UINT64_MAX, UINT64_MAX}) // no owner has promised a later one

static inline bool batch_is_termless(const struct batch *batch)
{
    return batch->term.number == TERM_LAST.number;
}

// Whether its tasks have made a proposal that is not known to be void.
static inline bool batch_has_proposal(const struct batch *batch)
{
    return batch->dot.counter != 0;
}

static inline struct task *batch_first(const struct batch *batch)
{
    return (struct task *)queue_first(&batch->tasks);
}

// A new batch is in no line yet.
struct batch *batch_new(struct node *node, const struct op_form *form,
                        const struct batch_steps *steps, const struct key *key);
void batch_end(struct node *node, struct batch *batch); // it must have no tasks

// Each ends the batch, and its tasks with task_reply_error.
void batch_fail(struct node *node, struct batch *batch, int err, const char *text);
void batch_lacks_majority(struct node *node, struct batch *batch);

// The shard has other owners now. Every `renewed` handler calls this first.
void batch_renew(struct node *node, struct batch *batch);

// Tasks have ended. Unless a proposal is open, the batch ends with its last task.
void batch_shrunk(struct node *node, struct batch *batch);

// The `timed_out` handler. Only tasks time out: a proposal continues without its clients.
void batch_prolong(struct node *node, struct op *op);

// The batch that a new request for the key may join, or NULL.
struct batch *batch_find_open(const struct node *node, const struct key *key, bool is_program);
void batch_add(struct batch *batch, struct task *task);
bool batch_only_reads(const struct batch *batch);

// Lets plain writes pass a batch that waits for a term, unless its proposal may have been accepted.
void batch_withdraw(struct node *node, struct batch *batch);

// Restarts the tasks that have withdrawn, which then queue for their locks again.
void batch_restart_withdrawn(struct node *node, struct batch *batch);

// ---- lines --------------------------------------------------------------------------------------

void line_append(struct node *node, struct batch *batch);
void line_insert(struct batch *before, struct batch *batch);

// The batch that was first starts again afterwards, unless its proposal is already decided.
void line_prepend(struct node *node, struct batch *batch);
void line_leave(struct node *node, struct batch *batch); // the next batch starts in leader_step
bool line_is_first(const struct batch *batch);

// Lets the first batch that waits for room try again in leader_step. Accepts NULL.
void room_offer(struct node *node, const struct wait_queue *waiting);
void room_leave(struct node *node, struct batch *batch);

// ---- proposals ----------------------------------------------------------------------------------

// The term in which the batch reads or proposes, or NULL if another has replaced it.
struct leading *batch_term(const struct node *node, const struct batch *batch);

// Programs and other requests for a Redis key are in different lines, and the key's lock keeps them
// apart. It does not guard a proposal that was recovered, or one of whose tasks has timed out or
// was cancelled. No batch of its slot starts until such a proposal has been applied.
void batch_note_open(struct node *node, struct batch *batch);
bool batch_is_barred(const struct leading *leading, struct batch *batch);

// Such a commit of the key's slot, or of any slot if the key has no name; or NULL.
struct batch *batch_find_unlocked(const struct leading *leading, const struct key *key);

// Whether enough replicas have the decided proposal for the task's W and PW.
bool batch_meets_levels(const struct node *node, const struct batch *batch,
                        const struct task *task);

// The proposal has taken effect: the tasks that were evaluated for it get their replies.
void batch_commit(struct node *node, struct batch *batch);

// The proposal can never take effect: those tasks will be evaluated again.
void batch_void(struct batch *batch);

// Whether a batch in its accept round has the oldest undecided proposal of its term.
bool batch_accepts_first(const struct batch *batch);

// All open proposals of a term, for an acceptor that has missed some.
void batches_list_open(struct node *node, const struct leading *leading, struct acceptor *out);

// Whether clock compaction must wait for a proposal of an earlier era.
bool batches_have_old_write(struct node *node);

#endif
