// SPDX-License-Identifier: Apache-2.0
// Reads of several records of one key in an overlay.
#ifndef NODE_CORE_OVERLAY_LISTING_H
#define NODE_CORE_OVERLAY_LISTING_H

#include "node/core/overlay/records.h"

// Loads records until one of them has a value or none is left. `present` then shows the key's type.
void group_probe(struct overlay *overlay, struct group *group);

// Answers a request with METHOD_GROUP.
void group_list(struct overlay *overlay, struct group *group, const struct request *request,
                struct reply *reply);

// The present value of a record, as a read returns it.
struct scan_item record_item(struct overlay *overlay, const struct record *record);

#endif
