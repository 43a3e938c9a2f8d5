// SPDX-License-Identifier: Apache-2.0
// Only a complete owner can tell that a key is absent. Fallback nodes have just the hinted writes.
#ifndef NODE_DATA_ABSENCE_H
#define NODE_DATA_ABSENCE_H

#include "node/data/message.h"

#define ABSENCE_UNKNOWN                                                                            \
    "no owner of the key answered, and the fallback nodes have no value, so the key may exist: "   \
    "try again when the owners are back, or accept the empty result with pr=0"

// Whether a successful read has found nothing, although no owner has answered it.
static inline bool reply_is_inconclusive(const struct reply *reply)
{
    if (reply->err || !reply->fallback_only)
        return false;
    return reply->method == METHOD_GROUP ? !reply->scan.item_count && !reply->scan.count
                                         : !reply->kv.version_count;
}

#endif
