// SPDX-License-Identifier: Apache-2.0
// The private state of forwarded requests.
#ifndef NODE_CORE_RELAY_STATE_H
#define NODE_CORE_RELAY_STATE_H

#include "node/core/runtime/machine.h"

struct relay_state {
    // Its handlers in forward.c start writes, which call relay.c, so relay.c cannot name it.
    const struct op_form *forward_form;
    struct topology *followed; // the last topology that transition.c has seen
};

#endif
