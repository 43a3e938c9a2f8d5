// SPDX-License-Identifier: Apache-2.0
// The rounds of a compare-and-set (propose.c). Redis programs use them with steps of their own.
#ifndef NODE_CORE_CONDITIONAL_PROPOSE_H
#define NODE_CORE_CONDITIONAL_PROPOSE_H

#include "node/core/conditional/evaluate.h"

// What differs between a batch for one key and a batch of programs.
struct batch_steps {
    enum message_kind read_answer;
    // Sends the read to a majority at first, and later to all owners that have not answered.
    void (*read_ask)(struct node *node, struct batch *batch, bool is_first);
    // Counts an answer in any round. Returns whether it may change the round's verdict.
    bool (*count)(struct node *node, struct batch *batch, uint32_t rank,
                  const struct message *answer);
    // A majority has answered. If the round continues, the next answer or timer repeats the call.
    void (*read_end)(struct node *node, struct batch *batch);
    void (*apply_end)(struct node *node, struct batch *batch);
    void (*moved_end)(struct node *node, struct batch *batch); // another leader has applied it
};

extern const struct batch_steps key_steps;
extern const struct op_form propose_form;

// The transitions, in the order of events. `start`, `evaluated` and `finish` can end the batch.
void propose_start(struct node *node, struct batch *batch);
void propose_read(struct node *node, struct batch *batch, enum batch_state state);
void propose_evaluated(struct node *node, struct batch *batch, enum evaluation_stop stop);
void propose_accept(struct node *node, struct batch *batch);
void propose_apply(struct node *node, struct batch *batch);
void propose_applied(struct node *node, struct batch *batch);
void propose_finish(struct node *node, struct batch *batch);

// Sends the current round's message to the owners that have not got it, or are late.
void propose_ask(struct node *node, struct batch *batch);

// Addresses a read to the batch's key and term, and sends it to `count` owners.
void propose_send_read(struct node *node, struct batch *batch, struct message read, uint32_t count);

// Stores an answer to a read. Returns false if memory is short; the owner is then asked again.
bool propose_keep(struct node *node, struct batch *batch, uint32_t rank,
                  const struct message *answer);

// Handlers of propose_form that the forms without a term share.
void propose_answered(struct node *node, struct op *op, uint64_t from,
                      const struct message *message);
void propose_settle(struct node *node, struct op *op);

#endif
