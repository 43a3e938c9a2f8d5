// SPDX-License-Identifier: Apache-2.0
// Sends the questions of one round, and sets the round's timer.
#ifndef NODE_CORE_FEED_QUESTIONS_H
#define NODE_CORE_FEED_QUESTIONS_H

#include "node/core/feed/changes.h"

// Asks the awaited members, which share the page equally. Half of the timeout is left for others.
void questions_send(struct node *node, struct changes *changes, enum changes_phase phase);

// Returns false if no member is reachable, which requires that this node is no longer one.
bool questions_send_clocks(struct node *node, struct changes *changes, enum changes_phase phase);

// A cursor has a newer topology than this node if the node lags, or if the cluster was rolled back.
// A member answers a question for clocks only at the same epoch, so if all answer, it was rolled
// back. Returns whether the members are being asked.
bool questions_send_epoch(struct node *node, struct changes *changes);

#endif
