// SPDX-License-Identifier: Apache-2.0
// Recognizes the provisional values and placeholders of a bucket's class in stored versions.
#ifndef NODE_DATA_PLACEHOLDER_H
#define NODE_DATA_PLACEHOLDER_H

#include "node/data/bucket_class.h"
#include "node/data/typed.h"

static inline bool version_matches(const struct version *version, bool (*hook)(struct slice value))
{
    return hook && typed_is_text(version->value) &&
           hook(slice_of(version->value.data + 1, version->value.size - 1));
}

// Whether the record stands for an absent one: it has no versions, or only placeholders.
static inline bool object_is_absent(struct slice bucket, const struct object *object)
{
    for (uint32_t i = 0; i < object->count; i++) {
        if (!version_matches(&object->versions[i], bucket_class_of(bucket)->is_placeholder))
            return false;
    }
    return true;
}

// The version that awaits its transaction's outcome, or NULL. Such a version never expires.
static inline const struct version *object_provisional(struct slice bucket,
                                                       const struct object *object)
{
    const struct bucket_class *hooks = bucket_class_of(bucket);
    const struct version *latest;

    if (!object->count || !hooks->is_provisional)
        return NULL;
    latest = &object->versions[object_latest(object)];
    return !latest->expires_ms && version_matches(latest, hooks->is_provisional) ? latest : NULL;
}

#endif
