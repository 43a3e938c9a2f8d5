// SPDX-License-Identifier: Apache-2.0
// Sends a command, script or block to its shard's leader as a program (node/data/program.h), and
// answers with the result.
#ifndef NODE_RESP_SCRIPT_SUBMIT_H
#define NODE_RESP_SCRIPT_SUBMIT_H

#include "node/resp/lock.h"
#include "node/resp/script/code.h"

struct submission {
    enum code_kind kind;
    struct slice commands; // of a block; otherwise the task's arguments are the only command
    enum program_need need;
    bool writes;
    bool is_optional;     // it makes at most one write, so it is atomic even if it is declined
    struct key_list list; // in the task's memory: one key, or several fit for a lock set
    struct key_list watched;
    const uint64_t *fingerprints; // by that list
    // Takes the executor's answer. NULL: the client gets it as it is.
    void (*ran)(struct task *task, struct key_list list, struct reader answer);
    // Runs the request under the keys' locks instead. NULL: it can run only at the leader.
    void (*declined)(struct task *task, struct key_list list);
    void *state;          // of the task, for `declined`
    struct slice backlog; // the progress of a script's earlier runs
};

static inline size_t submission_size_max(const struct submission *submission)
{
    return (size_t)PROGRAM_SIZE_MAX * (submission->declined ? 1 : IN_PARTS_FACTOR);
}

static inline bool key_list_fits_program(const struct session *session, struct key_list list)
{
    return list.count == 1 || (list.count && key_list_is_one_set(session, list));
}

// The task keeps its arguments, and its state is taken over.
void submit(struct task *task, const struct submission *submission);

// What the executor reads, and what becomes of its output.
void submission_encode(const struct task *task, const struct submission *submission,
                       struct buffer *out);
void submission_answer(struct task *task, const struct submission *submission,
                       struct reader output);

// ---- for chains (pipeline.c) --------------------------------------------------------------------

struct prepared {
    struct slice program; // empty: the task must start alone
    struct key_list list;
    enum program_need need;
    bool writes;
};

// These encode the program of a task that has not started. The task can still start as usual.
struct prepared submit_prepare(struct task *task, const struct submission *submission);
struct prepared command_prepare(struct task *task);
struct prepared script_prepare(struct task *task); // eval.c
struct prepared block_prepare(struct task *task);  // block.c

void submit_request(struct task *task, const struct prepared *prepared, struct request *out);

// Ends a prepared task with its result or an error.
void submit_deliver(struct task *task, const struct reply *reply);

// Whether a command that writes would run as a program, even alone.
bool submit_is_wanted(const struct command *command, const struct resp_args *args);

#endif
