// SPDX-License-Identifier: Apache-2.0
// Recognizes the placeholders of a bucket's class in stored versions.
#ifndef NODE_DATA_PLACEHOLDER_H
#define NODE_DATA_PLACEHOLDER_H

#include "node/data/bucket_class.h"
#include "node/data/typed.h"

static inline bool versions_are_placeholder(struct slice bucket, const struct version *versions,
                                            uint32_t count)
{
    const struct bucket_class *hooks = bucket_class_of(bucket);

    return hooks->is_placeholder && count == 1 && typed_is_text(versions->value) &&
           hooks->is_placeholder(slice_of(versions->value.data + 1, versions->value.size - 1));
}

#endif
