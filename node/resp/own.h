// SPDX-License-Identifier: Apache-2.0
// The QUORATE command: consistency levels, causal contexts and siblings, which Redis lacks.
// own_help in own.c has the syntax.
#ifndef NODE_RESP_OWN_H
#define NODE_RESP_OWN_H

#include "node/resp/task.h"

void own_command(struct task *task);

#endif
