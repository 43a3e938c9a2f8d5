// SPDX-License-Identifier: Apache-2.0
// Records what later writes do to abandoned puts, and holds their replies until that is durable.
#ifndef NODE_CORE_ABANDONED_LATER_H
#define NODE_CORE_ABANDONED_LATER_H

#include "node/core/abandoned/list.h"

// Whether a later put of the record has yet to report its dot.
bool is_being_replaced(const struct abandoned_list *list, const struct abandoned *put);

#endif
