// SPDX-License-Identifier: Apache-2.0
// A request in the hands of the shard's leader (leader.c): what it knows of itself, whom it waits
// for, and what its client is told.
#ifndef NODE_CORE_CONDITIONAL_TASK_H
#define NODE_CORE_CONDITIONAL_TASK_H

#include "node/core/quorum/poll.h"
#include "node/core/runtime/machine.h"
#include "node/core/runtime/queue.h"

struct leading;

enum task_state {
    TASK_QUEUED, // behind another one of its key
    TASK_MOVED,  // its shard has moved away while its write was open (leader.c)
    TASK_WAITS,  // for a term
    TASK_READS,
    TASK_ACCEPTS, // the owners do
    TASK_APPLIES  // .. as well
};

struct task {
    struct poll poll;
    enum task_state state;
    struct term term;     // in which it reads or writes
    uint64_t number;      // of its write in the term; 0: none is open
    struct dot dot;       // of the last write that owners were asked to accept; counter 0: none
    uint64_t expires_ms;  // of that
    bool replaces;        // typed buckets: there is a value
    uint64_t inherits_ms; // .. and the expiry of a new one unless the request says when; 0: never
    struct buffer wish;   // struct request
    struct buffer write;  // struct written, encoded
    struct waiter turn;   // in the line of its key
    struct waiter room;   // in its term's queue, after its condition has held
    size_t room_size;     // the bytes that it waits for there
    bool found;           // its term began with it: it has no client
    bool ahead;           // it reads while the write before it is under way ..
    bool handed;          // .. and that is done: `write` has it
};

// 0, or what is wrong with the request.
int task_wish_refusal(struct node *node, const struct request *request, uint32_t shard,
                      const char **out_text);

struct task *task_new(struct node *node, const struct op_form *form, const struct origin *origin,
                      const struct request *request, const struct key *key);

// For a write that a term begins with.
struct task *task_new_found(struct node *node, const struct op_form *form,
                            const struct open_write *write);

// Whether its read or write belongs to this term.
bool task_is_of(const struct task *task, const struct leading *leading);

// All writes that are open in the term, for an owner that has missed some.
void task_opens(struct node *node, const struct leading *leading, struct acceptor *out);

// Whether clock compaction must wait for an undecided write of an earlier era.
bool tasks_have_old_write(struct node *node);
struct request task_wish(const struct task *task); // good as long as the task

// Behind all others of its key: the one in front of it, NULL: there is none.
struct task *task_join(struct node *node, struct task *task);

// In front of all others of its key: what is not being applied begins anew after it.
void task_join_first(struct node *node, struct task *task);
bool task_is_first(const struct task *task);

// Nobody waits for it any more. Whose turn it is then: 0: nobody's.
uint64_t task_step_out(struct node *node, struct task *task);

// Makes its write, with a new dot that counts as issued, from the object that it has read.
void task_write(struct node *node, struct task *task, const struct object *merged);

// The write, in the arena: what is sent may outlive the task.
void task_written(struct node *node, const struct task *task, struct written *out);

// Typed buckets: an addition that this node has made is known to nobody who has answered. Our own
// replica will tell when it is durable; what is written before that would leave it alone, with all
// that was added before in it.
bool task_overlooks(struct node *node, const struct task *task);

// Typed buckets: what the key holds. False when that is of another kind: the client has its reply.
bool task_suits(struct node *node, struct task *task, const struct object *merged);

// Its write is done. It counts among the answers to the next one's read, which may have missed it.
void task_hand_on(struct node *node, struct task *task);

// Merges `write`, its own or the one that it was handed, into an object.
void task_add_write(struct node *node, const struct task *task, struct object *merged);

// NULL, or why the condition does not hold for what a majority has.
const char *task_refusal(struct node *node, const struct task *task, const struct object *merged);

// The client's replies; the task is still to be ended.
void task_reply_read(struct node *node, struct task *task, const struct object *merged,
                     bool unanimous);
void task_reply_refused(struct node *node, struct task *task, const struct object *merged,
                        bool unanimous, const char *why);
void task_reply_failed(struct node *node, struct task *task, int err, const char *text);
void task_reply_written(struct node *node, struct task *task);

#endif
