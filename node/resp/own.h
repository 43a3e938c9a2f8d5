// SPDX-License-Identifier: Apache-2.0
// QUORATE: what Redis has no commands for.
//
//     QUORATE LEVEL r [w [pr [pw]]]        of this connection: a level's name, default, a number
//     QUORATE GET key                      [context, value, value, ...]: all that stand together
//     QUORATE PUT key value [CONTEXT c]    replaces what the context has seen
//     QUORATE DEL key [CONTEXT c]
#ifndef NODE_RESP_OWN_H
#define NODE_RESP_OWN_H

#include "node/resp/task.h"

void own_command(struct task *task);

#endif
