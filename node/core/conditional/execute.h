// SPDX-License-Identifier: Apache-2.0
// Runs the programs of a batch (node/data/program.h) in order on one overlay. Their changes form
// one proposal. The batch's read round collects diffs instead of the versions of one record.
#ifndef NODE_CORE_CONDITIONAL_EXECUTE_H
#define NODE_CORE_CONDITIONAL_EXECUTE_H

#include "node/core/conditional/evaluate.h"
#include "node/data/program.h"

// The payload of MESSAGE_DIFF. In BATCH_CONFIRMS it names no keys.
struct slice execute_question(struct node *node, const struct batch *batch);

// Whether the answers show that the batch's proposal of an earlier term was decided.
bool execute_was_decided(struct node *node, const struct batch *batch);

// What has become of the writes that this replica had missed of the batch's keys.
enum missed {
    MISSED_FETCHED,   // the answers have them all
    MISSED_TOO_LARGE, // they do not fit into the answers
    MISSED_REPAIRED   // they did not, but anti-entropy has brought them since
};

enum missed execute_missed(struct node *node, const struct batch *batch);

// Whether no replica of the majority, including this one, has changed since the question.
//
// Otherwise a newer leader may have committed meanwhile, and anti-entropy may have delivered a part
// of that commit. No majority would accept a proposal then, but replies that come without a
// proposal must wait until a majority has confirmed the term again.
bool execute_is_confirmed(struct node *node, const struct batch *batch);

// Whether the read or apply round should wait for more than a majority, because of full disks or a
// program's consistency level.
bool execute_awaits_owners(struct node *node, const struct batch *batch);

// Ends a task whose program has not run.
void execute_decline(struct node *node, struct task *task, enum program_outcome outcome);

// As `evaluate`, but holds every result. If it holds none, it returns why the first task must wait.
enum evaluation_stop execute(struct node *node, struct batch *batch);

#endif
